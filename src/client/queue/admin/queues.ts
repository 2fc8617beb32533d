/** Describes share groups as queues. Values that are unavailable, or that Apache Kafka does not report, are null. */
import { SluiceError } from '../../../common/base/errors.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import type { Timestamp, TopicPartition } from '../../../common/base/units.ts';
import { DEAD_LETTER_TOPIC_CONFIG } from '../../../common/config-names/queues.ts';
import type { LeaderCounts } from '../../../common/protocol/apis/sluice-describe-queues.ts';
import { describeConfigs } from '../../admin/configs.ts';
import { fromCoordinator } from '../../admin/coordinators.ts';
import { describeGroup, type GroupMember } from '../../admin/describe-groups.ts';
import { allOrThrow } from '../../admin/outcome.ts';
import type { CallSettings } from '../../admin/topics.ts';
import { unlessAborted } from '../../base/abort.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { QueueOptions, RateLimit } from '../queue.ts';
import { countDeadLetters } from './count-dead-letters.ts';
import { findDeadLetterTopic } from './dead-letter-topic.ts';
import {
  type CountedPartition,
  countPartitions,
  type StoredPosition,
  sharePartitionsOf,
  storedPositions,
} from './queue-counts.ts';

export type CreateQueueOptions = Omit<QueueOptions<unknown>, 'value' | 'setup' | 'plainTopic' | 'producer'>;

export interface JobCounts {
  /**
   * The number of jobs that are waiting, in progress, retrying or about to be dead-lettered. Apache Kafka reports only
   * this count.
   */
  readonly unfinished: number | null;
  readonly waiting: number | null;
  /** The number of `waiting` jobs blocked by an earlier job with the same key. */
  readonly blocked: number | null;
  readonly inProgress: number | null;
  /** The number of failed jobs backing off before their next attempt. */
  readonly retrying: number | null;
  /** The number of jobs that are not yet due. */
  readonly delayed: number | null;
  /** The number of permanently failed jobs whose dead letters have not been written yet. */
  readonly unwritten: number | null;
  /** The number of failed attempts. Like `givenUp`, it is counted from when the leader loaded the queue. */
  readonly failedAttempts: number | null;
  /** The number of jobs that were rejected or exhausted their attempts, whether or not they were dead-lettered. */
  readonly givenUp: number | null;
  /** The timestamp of the oldest unfinished job. */
  readonly oldestTimestamp: Timestamp | null;
  /** When the next delayed job is due. */
  readonly nextDueTimestamp: Timestamp | null;
}

export interface QueuePartition extends TopicPartition, JobCounts {
  /** The offset before which all jobs are finished. Null until a worker has fetched. */
  readonly startOffset: bigint | null;
  /** Why the counts are missing. */
  readonly error: SluiceError | null;
}

export interface JobFailure extends TopicPartition {
  /**
   * The job ID, or its partition and offset if the user lacks permission to read the topic or the leader no longer
   * tracks the job.
   */
  readonly jobId: string;
  readonly offset: bigint;
  readonly attempt: number;
  readonly timestamp: Timestamp;
  /** The failure reason. Empty if the worker gave none, and null if the user lacks permission to read the topic. */
  readonly reason: string | null;
}

/** The counts are summed over the partitions that have no error. */
export interface QueueDescription extends JobCounts {
  readonly id: string;
  readonly workers: readonly GroupMember[];
  /**
   * Whether the queue is paused. This field and the next two are null if the user lacks permission to read the group's
   * configs.
   */
  readonly isPaused: boolean | null;
  readonly rateLimit: RateLimit | null;
  readonly deadLetterTopic: string | null;
  /** The number of the group's dead letters that have not been redriven or skipped. */
  readonly dead: number | null;
  readonly partitions: readonly QueuePartition[];
  /** The most recent failures, newest first. */
  readonly failures: readonly JobFailure[];
  /** Why dead letters cannot be written or delayed jobs cannot be delivered, with the remedy. */
  readonly problems: readonly string[];
  /** Why a count is missing or not exact. */
  readonly notes: readonly string[];
}

export interface QueueResults {
  readonly results: QueueDescription[];
  readonly errors: SluiceError[];
}

/** Groups are read concurrently, so that those waiting for the same unavailable broker time out together. */
const MAX_CONCURRENT_GROUPS = 32;
const MAX_FAILURES = 20;
const KAFKA_NOTE =
  'Apache Kafka reports only the number of unfinished jobs. The other counts require Sluice partition leaders.';
const DEAD_BOUND_NOTE =
  'The dead count may include dead letters of other groups, because some are unread or name another queue.';
const INEXACT_NOTE = 'The waiting count may include delayed jobs until the leader has read the entire backlog.';

/** Rejects with GROUP_ID_NOT_FOUND, UNSUPPORTED_GROUP_TYPE, or COORDINATOR_NOT_AVAILABLE during an outage. */
export async function describeQueue(
  cluster: Cluster,
  id: string,
  { signal }: CallSettings = {},
): Promise<QueueDescription> {
  const { results, errors } = await unlessAborted(describeQueues(cluster, [id], { wantsFailures: true }), [signal]);
  if (errors[0] !== undefined) throw errors[0];
  return results[0]!;
}

export async function describeQueues(
  cluster: Cluster,
  ids: readonly string[],
  options: { readonly wantsFailures: boolean },
): Promise<QueueResults> {
  const errors: SluiceError[] = [];
  const groups = await forGroups(ids, errors, (id) => readGroup(cluster, id));
  const counted = await countPartitions(
    cluster,
    groups.flatMap(({ partitions }) => partitions),
    options,
  );
  let next = 0;
  const withCounts = groups.map((group) => {
    next += group.partitions.length;
    return { ...group, partitions: counted.slice(next - group.partitions.length, next) };
  });
  return { results: await forGroups(withCounts, errors, (group) => completeQueue(cluster, group)), errors };
}

/** Runs `read` for each group. Appends failures to `errors`, and returns the successful results. */
export async function forGroups<G, T>(
  groups: readonly G[],
  errors: SluiceError[],
  read: (group: G) => Promise<T>,
): Promise<T[]> {
  const results: T[] = [];
  const reads = new Semaphore(MAX_CONCURRENT_GROUPS);
  for (const result of await Promise.allSettled(groups.map((group) => reads.run(() => read(group))))) {
    if (result.status === 'fulfilled') results.push(result.value);
    else if (result.reason instanceof SluiceError) errors.push(result.reason);
    else throw result.reason;
  }
  return results;
}

interface ReadGroup {
  readonly id: string;
  readonly workers: readonly GroupMember[];
  readonly partitions: readonly CountedPartition[];
}

async function readGroup(cluster: Cluster, id: string): Promise<ReadGroup> {
  const { type, members } = await fromCoordinator(cluster, { kind: 'group', key: id }, (signal) =>
    describeGroup(cluster, id, { signal }),
  );
  if (type !== 'share') {
    throw new SluiceError('UNSUPPORTED_GROUP_TYPE', `${id} is a ${type} group, but a queue is a share group`, {
      remedy: 'Use "sluice groups describe" to inspect this group, or "sluice queues list" to list the queues.',
    });
  }
  return { id, workers: members, partitions: await sharePartitionsOf(cluster, id) };
}

async function completeQueue(
  cluster: Cluster,
  { id, workers, partitions: counted }: ReadGroup,
): Promise<QueueDescription> {
  const ofKafka = counted.filter(({ counts, error }) => counts === undefined && error === undefined);
  const [positions, { notes, ...settings }] = await Promise.all([
    ofKafka.length === 0 ? [] : storedPositions(cluster, id, ofKafka),
    readSettings(cluster, id),
  ]);
  const partitions = counted.map((each) => partitionOf(each, positions));
  const problems = counted.flatMap(({ counts }) => [
    counts?.deadLetterProblem,
    counts?.delayProblem && `Delayed jobs cannot be delivered: ${counts.delayProblem}`,
  ]);
  const isInexact = counted.some(({ counts }) => counts?.isWaitingExact === false);
  const texts = (all: readonly unknown[]) => [...new Set(all)].filter((each) => typeof each === 'string');
  return {
    id,
    ...totalsOf(partitions),
    ...settings,
    workers,
    partitions,
    failures: await latestFailures(cluster, id, counted),
    problems: texts(problems),
    notes: texts([ofKafka.length > 0 && KAFKA_NOTE, isInexact && INEXACT_NOTE, ...notes]),
  };
}

/** Null if the group has no rate limit. */
export async function readRateLimit(cluster: Cluster, id: string): Promise<RateLimit | null> {
  return rateLimitIn(await groupConfigsOf(cluster, id));
}

async function groupConfigsOf(cluster: Cluster, id: string): Promise<Map<string, string | null>> {
  const [group] = allOrThrow(await describeConfigs(cluster, [{ type: 'group', name: id }], {}));
  return new Map(group!.entries.map(({ name, value }) => [name, value]));
}

function rateLimitIn(configs: ReadonlyMap<string, string | null>): RateLimit | null {
  const max = Number(configs.get('sluice.queue.rate.max'));
  return max > 0 ? { max, perMs: Number(configs.get('sluice.queue.rate.ms')) } : null;
}

type Settings = Pick<QueueDescription, 'isPaused' | 'rateLimit' | 'deadLetterTopic' | 'dead'>;

async function readSettings(cluster: Cluster, id: string): Promise<Settings & { readonly notes: readonly string[] }> {
  let settings: Settings = { isPaused: null, rateLimit: null, deadLetterTopic: null, dead: null };
  try {
    const configs = await groupConfigsOf(cluster, id);
    const deadLetterTopic = configs.get(DEAD_LETTER_TOPIC_CONFIG) || null;
    const rateLimit = rateLimitIn(configs);
    settings = { isPaused: configs.get('sluice.queue.paused') === 'true', rateLimit, deadLetterTopic, dead: null };
    const found = deadLetterTopic === null ? await findDeadLetterTopic(cluster, id) : undefined;
    const topic = deadLetterTopic ?? found?.name;
    if (topic === undefined)
      return { ...settings, notes: ['Without a dead-letter topic, permanently failed jobs are dropped.'] };
    const notes = found
      ? [`Jobs that reach the delivery limit are kept in ${topic}, but rejected jobs are dropped.`]
      : [];
    if (found?.isMissing) return { ...settings, notes };
    const { pending, isExact } = await countDeadLetters(cluster, id, topic, { isQueue: true });
    return { ...settings, deadLetterTopic: topic, dead: pending, notes: isExact ? notes : [...notes, DEAD_BOUND_NOTE] };
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    return { ...settings, notes: [`The dead letters cannot be counted: ${error.message}`] };
  }
}

const UNKNOWN: JobCounts = {
  unfinished: null,
  waiting: null,
  blocked: null,
  inProgress: null,
  retrying: null,
  delayed: null,
  unwritten: null,
  failedAttempts: null,
  givenUp: null,
  oldestTimestamp: null,
  nextDueTimestamp: null,
};

function partitionOf(counted: CountedPartition, positions: readonly StoredPosition[]): QueuePartition {
  const { topic, partition, counts } = counted;
  const stored = positions.find((each) => each.topic === topic && each.partition === partition);
  const start = counts?.startOffset ?? stored?.startOffset ?? -1;
  return {
    topic,
    partition,
    startOffset: start < 0 ? null : BigInt(start),
    ...(counts === undefined ? { ...UNKNOWN, unfinished: unlessNegative(stored?.lag ?? -1) } : jobCountsOf(counts)),
    error: counted.error ?? stored?.error ?? null,
  };
}

function jobCountsOf(counts: LeaderCounts): JobCounts {
  const { waiting, blocked, inProgress, paused, archiving } = counts;
  return {
    unfinished: waiting + blocked + inProgress + paused + archiving,
    waiting: waiting + blocked,
    blocked,
    inProgress,
    retrying: paused,
    delayed: counts.delayed,
    unwritten: archiving,
    failedAttempts: counts.failedAttempts,
    givenUp: counts.dead,
    oldestTimestamp: unlessNegative(counts.oldestTimestamp),
    nextDueTimestamp: unlessNegative(counts.nextDueMs),
  };
}

function unlessNegative(value: number): number | null {
  return value < 0 ? null : value;
}

function totalsOf(partitions: readonly QueuePartition[]): JobCounts {
  const available = partitions.filter(({ error }) => error === null);
  if (available.length === 0 && partitions.length > 0) return UNKNOWN;
  const known = (field: keyof JobCounts): number[] => available.flatMap((each) => each[field] ?? []);
  const total = (field: keyof JobCounts): number => known(field).reduce((sum, each) => sum + each, 0);
  const sum = (field: keyof JobCounts) => (known(field).length < available.length ? null : total(field));
  const earliest = (field: keyof JobCounts) =>
    known(field).reduce<number | null>((least, each) => Math.min(least ?? each, each), null);
  return {
    // Kafka reports no lag for a partition that never had a record.
    unfinished: known('unfinished').length === 0 ? sum('unfinished') : total('unfinished'),
    waiting: sum('waiting'),
    blocked: sum('blocked'),
    inProgress: sum('inProgress'),
    retrying: sum('retrying'),
    delayed: sum('delayed'),
    unwritten: sum('unwritten'),
    failedAttempts: sum('failedAttempts'),
    givenUp: sum('givenUp'),
    oldestTimestamp: earliest('oldestTimestamp'),
    nextDueTimestamp: earliest('nextDueTimestamp'),
  };
}

async function latestFailures(
  cluster: Cluster,
  group: string,
  partitions: readonly CountedPartition[],
): Promise<JobFailure[]> {
  const failures = partitions
    .flatMap(({ topic, partition, counts }) =>
      (counts?.failures ?? []).map(({ offset, deliveryCount: attempt, atMs: timestamp, reason }) => {
        return { topic, partition, offset: BigInt(offset), attempt, timestamp, reason };
      }),
    )
    .sort((left, right) => right.timestamp - left.timestamp)
    .slice(0, MAX_FAILURES);
  const readable = failures.filter(({ reason }) => reason !== null);
  const ids = readable.length === 0 ? [] : await (await import('./job-ids.ts')).jobIdsAt(cluster, group, readable);
  return failures.map((each) => ({
    jobId: ids[readable.indexOf(each)] ?? `${each.partition}-${each.offset}`,
    ...each,
  }));
}
