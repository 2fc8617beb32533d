import type { ComponentChildren } from 'preact';
import type { QueueDetails, QueueTarget } from '../../../api/api-types.ts';
import { location, setQuery } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { Select } from '../../components/controls.tsx';
import { HistoryChart, HistoryCharts } from '../../components/history-chart.tsx';
import { Empty, Message } from '../../components/messages.tsx';
import { UnavailablePartitions } from '../../components/outage.tsx';
import { type Metric, Metrics, Page, Section } from '../../components/page.tsx';
import { partitionKey } from '../../components/partition-columns.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { type Tab, Tabs } from '../../components/tabs.tsx';
import { Age, Badge, Link, Name } from '../../components/text.tsx';
import { Coverage } from '../../components/visibility.tsx';
import { formatCount, formatExactDuration, formatShort, formatZonedTime } from '../../model/format.ts';
import { jobUrl, positionOf } from '../../model/jobs.ts';
import { buildUrl, type Query, recordUrl } from '../../model/url.ts';
import { visibleText } from '../../model/visible-text.ts';
import { ConfigView } from '../config-view.tsx';
import { DeadLetterList } from '../topics/dead-letters.tsx';
import { CountLink, countColumns, formatOldest, hasOnlyLag } from './columns.tsx';
import { RedriveAll } from './dead-letters.tsx';
import { Jobs } from './jobs.tsx';
import { Schedules } from './schedules.tsx';
import { isPlain, QueueSettings, targetOf } from './settings.tsx';

type Failure = QueueDetails['failures'][number];
type Partition = QueueDetails['partitionList'][number];
type Worker = QueueDetails['workerList'][number];

const TABS: readonly Tab<QueueDetails>[] = [
  ['', 'Overview', (queue) => <QueueOverview queue={queue} />],
  ['jobs', 'Jobs', (queue) => <OfTopic queue={queue}>{(target) => <Jobs queue={queue} target={target} />}</OfTopic>],
  ['schedules', 'Schedules', (queue) => <OfTopic queue={queue}>{(target) => <Schedules target={target} />}</OfTopic>],
  ['config', 'Configuration', (queue) => <ConfigView type="group" name={queue.id} />],
];

const PLAIN_TABS: readonly Tab<QueueDetails>[] = [
  ['', 'Dead letters', (queue) => <PlainDeadLetters queue={queue} />],
  ['overview', 'Overview', (queue) => <QueueOverview queue={queue} />],
  ['config', 'Configuration', (queue) => <ConfigView type="group" name={queue.id} />],
];

export function QueuePage({ params }: { params: Query }) {
  const { id = '', tab = '' } = params;
  const queue = useResource<QueueDetails>(buildUrl(['api', 'queues', id]));
  const isQueue = queue.data === undefined || !isPlain(queue.data);
  return (
    <Page
      title={id}
      parent={{ title: 'Queues', href: '/queues' }}
      actions={
        queue.data &&
        isQueue && (
          <>
            <QueueSettings queue={queue.data} />
            <RedriveAll queue={queue.data} />
          </>
        )
      }
    >
      <Tabs
        label="Queue"
        tabs={isQueue ? TABS : PLAIN_TABS}
        current={isQueue ? (tab === 'dead-letters' ? 'jobs' : tab) : plainTabOf(tab)}
        path={['queues', id]}
        resource={queue}
      >
        {tab !== 'config' && <Coverage of={['topics']} />}
      </Tabs>
    </Page>
  );
}

/** Links from the list of queues lead to the jobs in a state. */
function plainTabOf(tab: string): string {
  if (tab !== 'jobs' && tab !== 'dead-letters') return tab;
  return (location.value.query['state'] ?? 'dead') === 'dead' ? '' : 'overview';
}

function PlainDeadLetters({ queue }: { queue: QueueDetails }) {
  const { id, deadLetterTopic, notes } = queue;
  return (
    <>
      <QueueProblems queue={queue} />
      {deadLetterTopic === null ? (
        <Empty title="No dead letters to show">
          <p class="quiet">{visibleText(notes.join(' '))}</p>
        </Empty>
      ) : (
        <DeadLetterList group={id} topic={deadLetterTopic} />
      )}
    </>
  );
}

function QueueProblems({ queue }: { queue: QueueDetails }) {
  return (
    <>
      {queue.problems.map((problem) => (
        <Message key={problem} tone="bad">
          <p>{visibleText(problem)}</p>
        </Message>
      ))}
    </>
  );
}

function OfTopic({ queue, children }: { queue: QueueDetails; children: (target: QueueTarget) => ComponentChildren }) {
  const topics = queue.queueTopics;
  const target = targetOf(queue, location.value.query['topic']);
  return (
    <>
      {topics.length > 1 && (
        <Select
          label="Topic"
          value={target.topic}
          options={topics.map((topic) => [topic, topic] as const)}
          onChange={(topic) => setQuery({ topic, cursor: undefined })}
        />
      )}
      {children(target)}
    </>
  );
}

const failureColumns = ({ id: group, queueTopics }: QueueDetails): Column<Failure>[] => [
  { id: 'time', title: 'Failed', width: '8rem', from: 'tablet', render: ({ timestamp }) => <Age time={timestamp} /> },
  {
    id: 'job',
    title: 'Job',
    width: '30%',
    render: ({ topic, jobId, ...place }) => (
      <Link
        href={
          queueTopics.includes(topic)
            ? jobUrl({ group, topic }, jobId, positionOf(place))
            : recordUrl(topic, place.partition, place.offset)
        }
      >
        <Name>{jobId}</Name>
      </Link>
    ),
  },
  { id: 'attempt', title: 'Attempt', width: '6rem', isNumber: true, from: 'tablet', render: ({ attempt }) => attempt },
  {
    id: 'reason',
    title: 'Reason',
    wraps: true,
    render: ({ reason }) =>
      reason ? (
        <Name>{reason}</Name>
      ) : (
        <span class="quiet">{reason === null ? 'Requires permission to read the topic' : 'No reason given'}</span>
      ),
  },
];

const PARTITION_COLUMN: Column<Partition> = {
  id: 'partition',
  title: 'Partition',
  render: ({ topic, partition, unavailable }) => (
    <>
      <Link href={buildUrl(['topics', topic])}>
        <Name>{`${topic}-${partition}`}</Name>
      </Link>{' '}
      {unavailable !== null && <Badge tone="bad">{visibleText(unavailable)}</Badge>}
    </>
  ),
};

const WORKER_COLUMNS: readonly Column<Worker>[] = [
  { id: 'client', title: 'Client', render: ({ clientId }) => <Name>{clientId}</Name> },
  { id: 'host', title: 'Host', render: ({ host }) => <Name>{host}</Name> },
  { id: 'id', title: 'Member', from: 'desktop', render: ({ id }) => <Name>{id}</Name> },
  { id: 'partitions', title: 'Partitions', width: '7rem', isNumber: true, render: ({ partitions }) => partitions },
];

function QueueOverview({ queue }: { queue: QueueDetails }) {
  const { id, failures, partitionList, workerList } = queue;
  return (
    <>
      <UnavailablePartitions count={queue.unavailablePartitions} />
      <QueueProblems queue={queue} />
      {queue.isPaused && (
        <Message tone="warning">
          <p>The queue is paused. No jobs are delivered to its workers.</p>
        </Message>
      )}
      {queue.rateLimit && (
        <Message tone="quiet">
          <p>{`At most ${formatCount(queue.rateLimit.max)} jobs start within ${formatExactDuration(queue.rateLimit.perMs)}.`}</p>
        </Message>
      )}
      <Metrics metrics={metricsOf(queue)} />
      {queue.notes.map((note) => (
        <Message key={note} tone="quiet">
          <p>{visibleText(note)}</p>
        </Message>
      ))}
      <HistoryCharts>
        <HistoryChart title="Unfinished jobs" series="lag" group={id} format={formatShort} />
      </HistoryCharts>
      {failures.length > 0 && (
        <Section title="Latest failures">
          <Table
            label="Latest failures"
            rows={failures}
            columns={failureColumns(queue)}
            rowKey={({ topic, partition, offset, attempt }) => `${topic} ${partition} ${offset} ${attempt}`}
          />
        </Section>
      )}
      <Section title="Partitions" aside={<Link href={buildUrl(['groups', id])}>Reset or delete the group</Link>}>
        <Table<Partition>
          label="Partitions"
          rows={partitionList}
          columns={[PARTITION_COLUMN, ...countColumns(partitionList)]}
          rowKey={partitionKey}
        />
      </Section>
      <Section title="Workers">
        <Table
          label="Workers"
          rows={workerList}
          columns={WORKER_COLUMNS}
          rowKey={(worker) => worker.id}
          empty={<p class="quiet">No worker is running.</p>}
        />
      </Section>
    </>
  );
}

function metricsOf(queue: QueueDetails): Metric[] {
  const { blocked, dead, unwritten, failedAttempts, nextDueTimestamp } = queue;
  const link = (state: string, count: number | null) =>
    isPlain(queue) && state !== 'dead' ? (
      formatCount(count)
    ) : (
      <CountLink queue={queue.id} state={state} count={count} />
    );
  const deadLetters: Metric = {
    label: 'Dead',
    value: link('dead', dead),
    note: unwritten ? `${formatCount(unwritten)} more to be written` : 'Not retried yet',
    tone: dead ? 'warning' : undefined,
  };
  if (hasOnlyLag(queue)) return [{ label: 'Unfinished', value: formatCount(queue.unfinished) }, deadLetters];
  return [
    {
      label: 'Waiting',
      value: link('waiting', queue.waiting),
      note: blocked ? `${formatCount(blocked)} blocked by a job with the same key` : 'Ready for a worker',
    },
    { label: 'In progress', value: link('running', queue.inProgress), note: 'Held by workers' },
    {
      label: 'Retrying',
      value: link('retrying', queue.retrying),
      note: `Failed attempts: ${formatCount(failedAttempts)}`,
    },
    {
      label: 'Delayed',
      value: link('delayed', queue.delayed),
      note: nextDueTimestamp === null ? 'Scheduled for later' : `Next: ${formatZonedTime(nextDueTimestamp)}`,
    },
    deadLetters,
    { label: 'Oldest', value: formatOldest(queue), note: 'Age of the oldest unfinished job' },
  ];
}
