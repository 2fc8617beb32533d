/** Plans for retrying and cancelling jobs, and for redriving dead letters. */

import type { Cluster } from '../../../client/cluster/cluster.ts';
import { listDeadLetters } from '../../../client/queue/admin/dead-letters.ts';
import { MAX_LISTED_DEAD_LETTERS } from '../../../client/queue/admin/limits.ts';
import { deadLetterTopicOf, type RedriveRequest } from '../../../client/queue/admin/redrive.ts';
import type { SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { readLogRanges } from '../cluster/log-ranges.ts';
import { findJobs, type NamedQueue, type StoredJob, whyNoRetry } from '../job-search.ts';
import { jobNotFound } from '../jobs.ts';
import { deadLetterIdOf, shorten } from '../views/queue.ts';
import type { Plan } from './plan.ts';
import { topicIdentity, UNKNOWN_OFFSET } from './preview.ts';

export interface JobsPlan extends Plan {
  /** Why the remaining jobs cannot be changed. */
  readonly errors: readonly SluiceError[];
}

const MAX_SHOWN_DEAD_LETTERS = 20;
const RUNS_AGAIN =
  'A dead job is appended to its partition with its attempts reset. Every group that reads the topic receives it.';
const RUNS_NOW = 'A delayed or retrying job skips the rest of its delay and goes to the next free worker.';

/** See `findJobs` for `positions`. */
export async function planRetry(
  queue: NamedQueue,
  ids: readonly string[],
  positions?: readonly string[],
): Promise<JobsPlan> {
  const selected = select(ids, await findJobs(queue, ids, positions), (id, job) => whyNoRetry(queue, id, job));
  const { targets } = selected;
  const consequences = [...new Set(targets.map(({ state }) => (state === 'dead' ? RUNS_AGAIN : RUNS_NOW)))];
  return { action: `retry ${formatCounted(targets.length, 'job')} of ${queue.topic}`, consequences, ...selected };
}

export async function planCancel(
  queue: NamedQueue,
  ids: readonly string[],
  positions?: readonly string[],
): Promise<JobsPlan> {
  const selected = select(ids, await findJobs(queue, ids, positions), (id, job) =>
    job && job.finishedAt === undefined ? undefined : jobNotFound(id, 'unfinished job'),
  );
  const consequences = [
    'A cancelled job is not delivered to any group and cannot be retried. If it is running, its abort signal fires.',
    ...(positions === undefined ? ['Any older unfinished job with the same ID is cancelled too.'] : []),
  ];
  return {
    action: `cancel ${formatCounted(selected.targets.length, 'job')} of ${queue.topic}`,
    consequences,
    ...selected,
  };
}

function select(
  ids: readonly string[],
  jobs: ReadonlyMap<string, StoredJob>,
  whyNot: (id: string, job: StoredJob | undefined) => SluiceError | undefined,
) {
  const targets: { job: string; state: string; attempts: number }[] = [];
  const errors: SluiceError[] = [];
  for (const id of new Set(ids)) {
    const job = jobs.get(id);
    const error = whyNot(id, job);
    if (error === undefined) targets.push({ job: id, state: job!.state, attempts: job!.attempts });
    else errors.push(error);
  }
  // IDs can be reused. A job's state is not part of its identity, because workers change it all the time.
  const identity = Object.fromEntries(
    [...jobs].map(([id, job]) => [`job ${id}`, job.uid ?? [job.partition, job.offset]]),
  );
  return { targets, errors, identity };
}

export async function planRedrive(
  cluster: Cluster,
  { group, topic: named, from = group, records }: RedriveRequest,
): Promise<Plan> {
  const consequences = [RUNS_AGAIN];
  const topic = named ?? (await deadLetterTopicOf(cluster, from, undefined));
  const identity = await topicIdentity(cluster, [topic]);
  if (records !== undefined) {
    const targets = records.map((place) => ({ id: deadLetterIdOf(place) }));
    return {
      action: `send ${formatCounted(records.length, 'dead letter')} to ${group} again`,
      targets,
      consequences,
      identity,
    };
  }
  // Read the end offsets first, so that the redrive covers no dead letter that the list lacks.
  const offsets = await endOffsetsOf(cluster, topic);
  const listed = await listDeadLetters(cluster, from, { topic, limit: MAX_LISTED_DEAD_LETTERS });
  const endOf = previewedEnds(offsets);
  const list = {
    ...listed,
    letters: listed.letters.filter(({ partition, offset }) => offset < endOf({ topic, partition })),
  };
  const isComplete = !list.hasMore && list.unavailable.length === 0;
  const count = `${isComplete ? '' : 'at least '}${formatCounted(list.letters.length, 'dead letter')}`;
  const shown = list.letters.length > MAX_SHOWN_DEAD_LETTERS ? ` (the newest ${MAX_SHOWN_DEAD_LETTERS} are shown)` : '';
  const action = `send ${count} to ${group} again${shown}`;
  const targets = list.letters.slice(0, MAX_SHOWN_DEAD_LETTERS).map((deadLetter) => ({
    id: deadLetterIdOf(deadLetter),
    job: deadLetter.jobId,
    reason: shorten(deadLetter.reason),
  }));
  // Omit `targets`, because an empty list would mean that there is nothing to redrive.
  return { action, ...((targets.length > 0 || isComplete) && { targets }), consequences, identity, offsets };
}

async function endOffsetsOf(cluster: Cluster, topic: string): Promise<Plan['offsets']> {
  const [found] = (await cluster.retrying(undefined, () => cluster.fetchMetadata([topic]))).topics;
  const partitions = found?.partitions.map(({ partitionIndex: partition }) => ({ topic, partition })) ?? [];
  const rangeOf = await readLogRanges(cluster, partitions);
  return Object.fromEntries(
    partitions.map((each) => [partitionName(topic, each.partition), rangeOf(each)?.end ?? UNKNOWN_OFFSET]),
  );
}

/** Where a confirmed redrive stops in each partition, so that jobs that have died since the preview stay dead. */
export function previewedEnds(offsets: Plan['offsets']): (partition: TopicPartition) => Offset {
  return ({ topic, partition }) => {
    const end = offsets === undefined ? UNKNOWN_OFFSET : (offsets[partitionName(topic, partition)] ?? 0);
    return end === UNKNOWN_OFFSET ? Number.POSITIVE_INFINITY : end;
  };
}
