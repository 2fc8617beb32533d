/** Best-effort reads across brokers or partitions. They return what is available now and report the rest as errors. */

import { SluiceError } from '../../common/base/errors.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import { formatCounted } from '../../common/base/text/quantities.ts';
import { type BrokerId, partitionName, type TopicPartition } from '../../common/base/units.ts';
import { ping } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { listOffsetsAt } from '../cluster/list-offsets.ts';
import type { FoundOffset, OffsetSpec } from '../cluster/offset-request.ts';
import { isOutage, OUTAGE_REMEDY, unlessSilent } from '../cluster/silent-brokers.ts';

export interface BrokerResults<T> {
  readonly results: T[];
  /** One error per broker whose results are missing. */
  readonly errors: SluiceError[];
}

export interface UnavailablePartition extends TopicPartition {
  /** LEADER_NOT_AVAILABLE, or the reason the leader returned no result. The message does not name the partition. */
  readonly error: SluiceError;
}

export interface PartitionResults<T> {
  readonly results: T[];
  readonly unavailable: UnavailablePartition[];
}

/** Long enough for a new leader to take over from a broker that has just exited. */
const SECOND_ATTEMPT_MS = 300;
/** A new leader with enough in-sync replicas establishes its high watermark within this time. */
const UNKNOWN_END_MS = 2000;
const MAX_NAMED_PARTITIONS = 3;

/** Calls `read` for each broker. Rejects only on non-retriable errors, such as a missing permission. */
export async function fromBrokers<T>(
  cluster: Cluster,
  brokers: readonly BrokerId[],
  read: (broker: BrokerId, signal: AbortSignal) => Promise<readonly T[]>,
): Promise<BrokerResults<T>> {
  const all = await Promise.all(brokers.map((id) => resultOrOutage(cluster, id, (signal) => read(id, signal))));
  return {
    results: all.flatMap((each) => (each instanceof SluiceError ? [] : each)),
    errors: all.filter((each) => each instanceof SluiceError),
  };
}

/** Calls `read` with the partitions of each leader. The results are in the order of the partitions. Rejects like `fromBrokers`. */
export async function fromLeaders<P extends TopicPartition, T extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly P[],
  read: (partitions: readonly P[], signal: AbortSignal, leader: BrokerId) => Promise<readonly T[]>,
): Promise<PartitionResults<T>> {
  const results: T[] = [];
  const attempt = async (wanted: readonly P[]) => {
    const failures = [...(await groupByLeader(cluster, wanted))].map(async ([leader, own]) => {
      const found = leader < 0 ? noLeader() : await resultOrOutage(cluster, leader, (stop) => read(own, stop, leader));
      if (found instanceof SluiceError) return own.map((each) => ({ each, error: found }));
      for (const result of found) results.push(result);
      return [];
    });
    return (await Promise.all(failures)).flat();
  };
  let failed = await attempt(partitions);
  if (failed.length > 0) {
    await sleep(cluster.dependencies.clock, SECOND_ATTEMPT_MS, { signals: [cluster.closing] });
    failed = await attempt(failed.map(({ each }) => each));
  }
  const unavailable = failed.map(({ each: { topic, partition }, error }) => ({ topic, partition, error }));
  return { results: inOrderOf(partitions, results), unavailable: inOrderOf(partitions, unavailable) };
}

/** Returns the partitions whose leader responds. */
export function availablePartitions<P extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly P[],
): Promise<PartitionResults<P>> {
  return fromLeaders(cluster, partitions, async (own, _signal, leader) => {
    await ping(await cluster.connection(leader));
    return own;
  });
}

/** Looks up `at` in each partition. Reports OFFSET_NOT_AVAILABLE where the leader does not know the offset yet. */
export async function availableOffsets(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  at: OffsetSpec,
): Promise<PartitionResults<FoundOffset>> {
  const { clock } = cluster.dependencies;
  const deadlineMs = clock.monotonicMs() + Math.min(UNKNOWN_END_MS, cluster.options.operationTimeoutMs / 2);
  const skipsUnknown = (): boolean => clock.monotonicMs() >= deadlineMs;
  const { results, unavailable } = await fromLeaders(cluster, partitions, (own, signal) =>
    listOffsetsAt(cluster, own, at, { signal, skipsUnknown }),
  );
  const skipped = without(partitions, [...results, ...unavailable]).map(({ topic, partition }) => ({
    topic,
    partition,
    error: unknownEnd(),
  }));
  return { results, unavailable: inOrderOf(partitions, [...unavailable, ...skipped]) };
}

/** Returns the partitions whose leader responds and knows its high watermark. */
export async function readablePartitions<P extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly P[],
): Promise<PartitionResults<P>> {
  const { unavailable } = await availableOffsets(cluster, partitions, 'latest');
  return { results: without(partitions, unavailable), unavailable };
}

function without<P extends TopicPartition>(partitions: readonly P[], others: readonly TopicPartition[]): P[] {
  const names = new Set(others.map(({ topic, partition }) => partitionName(topic, partition)));
  return partitions.filter(({ topic, partition }) => !names.has(partitionName(topic, partition)));
}

/** Whether a partition is leaderless or is led by one of the unresponsive (`silent`) brokers. */
export function isUnavailable({ leader }: { readonly leader: BrokerId }, silent: ReadonlySet<BrokerId>): boolean {
  return leader < 0 || silent.has(leader);
}

/** Builds a single error that says which partitions are missing from a result, and why. */
export function incompleteResult(unavailable: readonly UnavailablePartition[]): SluiceError {
  const reasons = [...new Set(unavailable.map(({ error }) => error.message))].join(', ');
  const verb = unavailable.length === 1 ? 'is' : 'are';
  const message = `${formatPartitions(unavailable)} ${verb} unavailable: ${reasons}`;
  return new SluiceError('LEADER_NOT_AVAILABLE', message, { retriable: true, remedy: OUTAGE_REMEDY });
}

/** `5 partitions (orders-0, orders-1, orders-2, ...)` */
export function formatPartitions(partitions: readonly TopicPartition[]): string {
  const names = partitions
    .slice(0, MAX_NAMED_PARTITIONS)
    .map(({ topic, partition }) => partitionName(topic, partition));
  const more = partitions.length > names.length ? ', ...' : '';
  return `${formatCounted(partitions.length, 'partition')} (${names.join(', ')}${more})`;
}

export function inOrderOf<T extends TopicPartition>(partitions: readonly TopicPartition[], items: readonly T[]): T[] {
  const indexes = new Map(partitions.map(({ topic, partition }, index) => [partitionName(topic, partition), index]));
  return items
    .map((item) => ({ item, index: indexes.get(partitionName(item.topic, item.partition)) ?? 0 }))
    .sort((left, right) => left.index - right.index)
    .map(({ item }) => item);
}

function resultOrOutage<T>(
  cluster: Cluster,
  broker: BrokerId,
  read: (signal: AbortSignal) => Promise<T>,
): Promise<T | SluiceError> {
  return unlessSilent(cluster, broker, read).catch((error: unknown) => {
    if (isOutage(error)) return error as SluiceError;
    throw error;
  });
}

/** Refreshes the metadata first, because a partition with a cached leader may have become leaderless. */
async function groupByLeader<P extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly P[],
): Promise<Map<BrokerId, P[]>> {
  const groups = new Map<BrokerId, P[]>();
  if (partitions.length === 0) return groups;
  await cluster.retrying(undefined, () => cluster.fetchMetadata([...new Set(partitions.map(({ topic }) => topic))]));
  for (const each of partitions) {
    const topic = cluster.lastKnownTopic(each.topic) ?? (await cluster.topic(each.topic));
    // If the partition does not exist, `cluster.leader` rejects with the appropriate error.
    const { leader } = topic.partitions[each.partition] ?? (await cluster.leader(each.topic, each.partition));
    groups.getOrInsert(leader, []).push(each);
  }
  return groups;
}

function unknownEnd(): SluiceError {
  const message = 'the end offset is unknown until more replicas are in sync';
  return new SluiceError('OFFSET_NOT_AVAILABLE', message, { retriable: true, remedy: OUTAGE_REMEDY });
}

function noLeader(): SluiceError {
  return new SluiceError('LEADER_NOT_AVAILABLE', 'no leader', { retriable: true, remedy: OUTAGE_REMEDY });
}
