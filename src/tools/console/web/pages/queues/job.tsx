/** The page of one job. */
import { useState } from 'preact/hooks';
import type { JobDetails, QueueDetails, QueueTarget } from '../../../api/api-types.ts';
import { location } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { JsonText, PlainText } from '../../components/code.tsx';
import { Button } from '../../components/controls.tsx';
import { Loaded, Message } from '../../components/messages.tsx';
import { Columns, type Fact, Facts, Page, Section } from '../../components/page.tsx';
import { Badge, Link, Name } from '../../components/text.tsx';
import { useSeesAll } from '../../components/visibility.tsx';
import { formatBytes, formatZonedTime } from '../../model/format.ts';
import { JOB_STATES, jobsUrl, positionOf } from '../../model/jobs.ts';
import { hexDump } from '../../model/record-text.ts';
import { buildUrl, type Query, recordUrl } from '../../model/url.ts';
import { visibleLine, visibleText } from '../../model/visible-text.ts';
import { RedriveDialog } from './dead-letters.tsx';
import { JobActions } from './job-actions.tsx';
import { queueUrl } from './settings.tsx';

const REFRESH_MS = 2000;

export function JobPage({ params: { id: group = '' } }: { params: Query }) {
  const { id = '', topic = group, at } = location.value.query;
  const target = { group, topic };
  const job = useResource<JobDetails>(queueUrl(target, ['job'], { id, at }), REFRESH_MS);
  const queue = useResource<QueueDetails>(buildUrl(['api', 'queues', group])).data;
  const mayBeHidden = !useSeesAll('topics') && job.error?.code === 'JOB_NOT_FOUND';
  return (
    <Page
      title={`Job ${job.data?.id ?? id}`}
      parent={{ title: visibleLine(`Jobs of ${group}`), href: jobsUrl(group, job.data?.state, topic) }}
      actions={job.data && <Actions target={target} job={job.data} />}
    >
      <Loaded resource={job}>{(data) => <Job job={data} target={target} queue={queue} />}</Loaded>
      {mayBeHidden && (
        <p class="quiet">The job may still be in a dead-letter topic that you have no permission to read.</p>
      )}
    </Page>
  );
}

function Actions({ target, job: { id, state, letter, partition, offset } }: { target: QueueTarget; job: JobDetails }) {
  const [isOpen, setOpen] = useState(false);
  const position = positionOf({ partition, offset });
  if (!letter?.isHandled) return <JobActions target={target} state={state} jobs={[{ id, position }]} />;
  const records = [{ partition: letter.partition, offset: letter.offset }];
  return (
    <>
      {allowsChanges() && <Button onClick={() => setOpen(true)}>Send again anyway</Button>}
      {isOpen && <RedriveDialog id={target.group} body={{ records, resend: true }} onClose={() => setOpen(false)} />}
    </>
  );
}

interface JobProps {
  readonly job: JobDetails;
  readonly target: QueueTarget;
  readonly queue: QueueDetails | undefined;
}

function Job({ job, target, queue }: JobProps) {
  const { state, result, progress, failures } = job;
  const note = noteOf(job, queue);
  const record =
    job.letter?.hasCopy && queue?.deadLetterTopic
      ? { topic: queue.deadLetterTopic, ...job.letter }
      : { ...target, ...job };
  return (
    <>
      {note !== undefined && (
        <Message tone="quiet">
          <p>{note}</p>
        </Message>
      )}
      <Columns>
        <div class="job-part">
          <Facts facts={factsOf(job)} />
          <Section
            title="Value"
            aside={<Link href={recordUrl(record.topic, record.partition, record.offset)}>Show the record</Link>}
          >
            <Value job={job} />
          </Section>
        </div>
        <div class="job-part">
          {result !== null && <JsonSection title="Result" json={result} />}
          {progress !== null && state !== 'done' && <JsonSection title="Progress" json={progress} />}
          {failures.length > 0 && <Failures job={job} />}
        </div>
      </Columns>
    </>
  );
}

function noteOf({ state, letter }: JobDetails, queue: QueueDetails | undefined): string | undefined {
  if (letter?.isHandled) return "This is the job's dead-letter record. It has already been redriven or skipped.";
  if (letter !== null) return "This is the job's dead-letter record, which only includes the last failure.";
  if (state !== 'waiting') return undefined;
  if (queue?.isPaused) return 'The job is waiting because the queue is paused.';
  return queue?.workers === 0 ? 'The job is waiting because no worker is running.' : undefined;
}

function factsOf(job: JobDetails): Fact[] {
  const { title, tone } = JOB_STATES.get(job.state)!;
  const time = (at: number | null) => (at === null ? null : formatZonedTime(at));
  const name = (text: string | null) => (text === null ? null : <Name>{text}</Name>);
  const facts: Fact[] = [
    ['State', job.letter?.isHandled ? <Badge tone="quiet">Handled</Badge> : <Badge tone={tone}>{title}</Badge>],
    ['Name', name(job.name)],
    ['Key', name(job.key)],
    ['Attempts', job.attempts],
    ['Priority', job.priority],
    ['Last queued', time(job.addedAt)],
    ['Due', time(job.dueAt)],
    ['Ended', time(job.finishedAt)],
  ];
  return facts.filter(([, value]) => value !== null);
}

function Value({ job: { value, decodedValue, binaryValue, valueBytes } }: { job: JobDetails }) {
  if (value === null) return <p class="quiet">The job has no value, or its record is no longer retained.</p>;
  const { json, reason, subject, version, isTruncated } = decodedValue ?? {};
  const notes = [
    reason && `Not decoded: ${reason}`,
    json && subject && `Decoded with version ${version} of ${subject}`,
    isTruncated && 'Open the record for the full value',
    formatBytes(valueBytes),
  ];
  const plain = binaryValue === null ? <Text text={value} /> : <pre class="payload">{hexDump(binaryValue)}</pre>;
  return (
    <div class="data">
      {json ? <JsonText json={json} /> : plain}
      <p class="quiet small">{visibleText(notes.filter(Boolean).join(' · '))}</p>
    </div>
  );
}

function Text({ text }: { text: string }) {
  try {
    JSON.parse(text);
    return <JsonText json={text} />;
  } catch {
    return <PlainText text={text} />;
  }
}

function JsonSection({ title, json }: { title: string; json: string }) {
  return (
    <Section title={title}>
      <div class="data">
        <Text text={json} />
      </div>
    </Section>
  );
}

/** Lists failures newest first, with only the newest stack trace expanded. */
function Failures({ job: { failures } }: { job: JobDetails }) {
  return (
    <Section title="Failed attempts">
      {[...failures].reverse().map(({ attempt, reason, stack }, at) => (
        <div key={`${attempt} ${failures.length - at}`} class="job-failure">
          <p>
            <span class="quiet">Attempt {attempt}</span>{' '}
            <bdi>{visibleText(reason || 'The worker gave no reason.')}</bdi>
          </p>
          {stack !== undefined && (
            <details open={at === 0}>
              <summary>Stack trace</summary>
              <div class="data">
                <pre class="payload">{visibleText(stack)}</pre>
              </div>
            </details>
          )}
        </div>
      ))}
    </Section>
  );
}
