/**
 * Lists a queue's jobs in one state. Dead jobs are read from the dead-letter topic, which retains them longer than the
 * leaders do.
 */

import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import type { DeadLetters, JobList, JobStateCounts, QueueDetails, QueueTarget } from '../../../api/api-types.ts';
import { location, navigate } from '../../browser/location.ts';
import { useResource } from '../../browser/resource.ts';
import { allowsChanges } from '../../browser/session.ts';
import { Button, Check, SearchInput } from '../../components/controls.tsx';
import { useShownData } from '../../components/data-age.tsx';
import { QueryCheck } from '../../components/filter-bar.tsx';
import { Empty, Loaded } from '../../components/messages.tsx';
import { UnavailablePartitions } from '../../components/outage.tsx';
import { Toolbar } from '../../components/page.tsx';
import { type Column, Table } from '../../components/table.tsx';
import { Age, Link, Name, Tag } from '../../components/text.tsx';
import { formatCount, formatZonedTime, UNKNOWN } from '../../model/format.ts';
import { JOB_STATES, jobsUrl, jobUrl, positionOf } from '../../model/jobs.ts';
import { buildUrl } from '../../model/url.ts';
import { visibleLine } from '../../model/visible-text.ts';
import { AddJobDialog } from './add-job.tsx';
import { DEAD_LETTERS_REFRESH_MS, shownCopy, shownValue } from './dead-letters.tsx';
import { JobActions } from './job-actions.tsx';
import { Pages } from './pages.tsx';
import { queueUrl } from './settings.tsx';

interface JobsProps {
  readonly queue: QueueDetails;
  readonly target: QueueTarget;
}

interface Row {
  /** Unique, unlike `id`, which several finished jobs can share. */
  readonly key: string;
  readonly id: string;
  readonly topic: string;
  readonly name: string | null;
  readonly attempts: number | null;
  readonly time: number | null;
  readonly detail: string | null;
  readonly value: ComponentChildren;
  readonly isHandled?: boolean;
  readonly position: string;
}

/** To count or list jobs, each leader scans its table. The console cannot measure that work on another broker. */
const MANY_JOBS = 500_000;
const MANY_JOBS_REFRESH_MS = 30_000;

export function Jobs({ queue, target }: JobsProps) {
  const { path, query } = location.value;
  const state = query['state'] ?? (path[2] === 'dead-letters' ? 'dead' : 'waiting');
  const hasDeadLetters = queue.dead !== null;
  const refreshMs = (queue.unfinished ?? 0) + (queue.delayed ?? 0) < MANY_JOBS ? undefined : MANY_JOBS_REFRESH_MS;
  const { data: known, readAt } = useResource<JobStateCounts>(queueUrl(target, ['counts']), refreshMs);
  useShownData(readAt);
  const [isAdding, setAdding] = useState(false);
  return (
    <>
      <Toolbar>
        <nav class="job-states" aria-label="States">
          {[...JOB_STATES].map(([name, { title }]) => (
            <Link key={name} href={jobsUrl(target.group, name, target.topic)} isCurrent={name === state}>
              {title}{' '}
              <span class="quiet">{formatCount(name === 'dead' && hasDeadLetters ? queue.dead : known?.[name])}</span>
            </Link>
          ))}
        </nav>
        <div class="end job-tools">
          <FindJob target={target} />
          {allowsChanges() && <Button onClick={() => setAdding(true)}>New job</Button>}
        </div>
      </Toolbar>
      {state === 'dead' && hasDeadLetters ? (
        <DeadJobs queue={queue} target={target} />
      ) : (
        <KnownJobs key={state} target={target} state={state} refreshMs={refreshMs} />
      )}
      {isAdding && <AddJobDialog target={target} onClose={() => setAdding(false)} />}
    </>
  );
}

function FindJob({ target }: { target: QueueTarget }) {
  const [id, setId] = useState('');
  const open = (event: Event): void => {
    event.preventDefault();
    if (id !== '') navigate(jobUrl(target, id));
  };
  return (
    <form onSubmit={open}>
      <SearchInput label="Open by ID" value={id} onInput={setId} />
    </form>
  );
}

function KnownJobs({ target, state, refreshMs }: { target: QueueTarget; state: string; refreshMs?: number }) {
  const { cursor } = location.value.query;
  const list = useResource<JobList>(queueUrl(target, ['jobs'], { state, cursor }), refreshMs);
  const rowOf = (job: JobList['jobs'][number]): Row => ({
    ...job,
    key: positionOf(job),
    position: positionOf(job),
    topic: target.topic,
    time: job.finishedAt ?? job.dueAt ?? job.addedAt,
    detail: state === 'done' ? job.result : state === 'running' ? job.progress : job.reason,
    value: shownValue(job),
  });
  return (
    <Loaded resource={list}>
      {({ jobs, cursor: next }) => (
        <>
          <JobTable target={target} state={state} rows={jobs.map(rowOf)} />
          <Pages next={next ?? undefined} />
        </>
      )}
    </Loaded>
  );
}

function DeadJobs({ queue, target }: JobsProps) {
  const { all, cursor } = location.value.query;
  const url = buildUrl(['api', 'queues', queue.id, 'dead-letters'], { all, cursor });
  const list = useResource<DeadLetters>(url, DEAD_LETTERS_REFRESH_MS);
  const rowOf = (deadLetter: DeadLetters['letters'][number]): Row => ({
    key: `${deadLetter.partition}:${deadLetter.offset}`,
    id: deadLetter.jobId,
    topic: deadLetter.jobTopic,
    name: null,
    attempts: deadLetter.deliveryCount,
    time: deadLetter.timestamp,
    detail: deadLetter.reason,
    value: shownCopy(deadLetter),
    isHandled: deadLetter.isHandled,
    position: deadLetter.deadAt,
  });
  return (
    <Loaded resource={list}>
      {({ topic, letters, cursor: next, unavailablePartitions }) => (
        <>
          <UnavailablePartitions count={unavailablePartitions} />
          <JobTable target={target} state="dead" rows={letters.map(rowOf)}>
            <QueryCheck label="Include handled jobs" parameter="all" />
          </JobTable>
          <Pages next={next} />
          {next !== undefined && (
            <p class="quiet">
              <Link href={buildUrl(['topics', topic, 'records'])}>Search the dead letters</Link>
            </p>
          )}
        </>
      )}
    </Loaded>
  );
}

interface JobTableProps {
  readonly target: QueueTarget;
  readonly state: string;
  readonly rows: readonly Row[];
  /** Additional controls above the table. */
  readonly children?: ComponentChildren;
}

function JobTable({ target, state, rows, children }: JobTableProps) {
  const [marked, mark] = useState<readonly string[]>([]);
  const hasActions = allowsChanges() && (JOB_STATES.get(state)?.actions.length ?? 0) > 0;
  const selectable = rows.filter(({ isHandled, topic }) => !isHandled && topic === target.topic);
  // A job that has left the list is no longer selected.
  const selected = selectable.filter(({ key }) => marked.includes(key));
  const selectColumn: Column<Row> = {
    id: 'select',
    title: '',
    width: '2.25rem',
    render: (row) =>
      selectable.includes(row) && (
        <label class="check">
          <input
            type="checkbox"
            aria-label={visibleLine(`Select ${row.id}`)}
            checked={marked.includes(row.key)}
            onChange={({ currentTarget }) =>
              mark(currentTarget.checked ? [...marked, row.key] : marked.filter((key) => key !== row.key))
            }
          />
        </label>
      ),
  };
  return (
    <>
      <div class="toolbar job-selection">
        {hasActions && selectable.length > 0 && (
          <Check
            label={selected.length === 0 ? 'Select all' : `${selected.length} selected`}
            isChecked={selected.length === selectable.length}
            onChange={(isChecked) => mark(isChecked ? selectable.map(({ key }) => key) : [])}
          />
        )}
        <JobActions
          target={target}
          state={selectable.length > 0 ? state : ''}
          jobs={selected}
          onChanged={() => mark([])}
        />
        {children && <div class="end">{children}</div>}
      </div>
      <Table
        label="Jobs"
        rows={rows}
        columns={[...(hasActions ? [selectColumn] : []), ...columnsOf(target, state, rows)]}
        rowKey={({ key }) => key}
        empty={
          <Empty
            title={location.value.query['cursor'] ? 'There are no jobs on this page' : 'No job is in this state'}
          />
        }
      />
    </>
  );
}

function columnsOf({ group, topic: selected }: QueueTarget, state: string, rows: readonly Row[]): Column<Row>[] {
  const isDue = state === 'delayed' || state === 'retrying';
  const hasDetail = rows.some(({ detail, isHandled }) => detail !== null || isHandled);
  const columns: (Column<Row> | false)[] = [
    {
      id: 'id',
      title: 'Job',
      render: ({ id, topic, position }) => (
        <Link href={jobUrl({ group, topic }, id, position)}>
          <Name>{id}</Name>
        </Link>
      ),
    },
    // The dead letters of all the group's topics are in one list, as they are in one count.
    rows.some(({ topic }) => topic !== selected) && {
      id: 'topic',
      title: 'Topic',
      width: '9rem',
      render: ({ topic }) => <Name>{topic}</Name>,
    },
    rows.some(({ name }) => name !== null) && {
      id: 'name',
      title: 'Name',
      width: '9rem',
      from: 'tablet',
      render: ({ name }) => <Name>{name ?? UNKNOWN}</Name>,
    },
    {
      id: 'time',
      title: isDue ? 'Due' : state === 'waiting' || state === 'running' ? 'Last queued' : 'Ended',
      width: isDue ? '16rem' : '8rem',
      from: 'tablet',
      render: ({ time }) => (isDue ? formatZonedTime(time) : <Age time={time} />),
    },
    {
      id: 'attempts',
      title: 'Attempts',
      width: '6rem',
      isNumber: true,
      from: 'desktop',
      render: ({ attempts }) => formatCount(attempts),
    },
    hasDetail && {
      id: 'detail',
      title: state === 'done' ? 'Result' : state === 'running' ? 'Progress' : 'Error',
      render: ({ detail, isHandled }) => (
        <>
          {isHandled && <Tag>Handled</Tag>} <Name>{detail ?? UNKNOWN}</Name>
        </>
      ),
    },
    { id: 'value', title: 'Value', from: hasDetail ? 'tablet' : undefined, render: ({ value }) => value },
  ];
  return columns.filter((column) => column !== false);
}
