/** ListOffsets (2), versions 1-11: offsets for timestamps, including the special ones. */

import { systemErrorCode } from '../../../../common/base/errors.ts';
import {
  type ListOffsetsRequest,
  type ListOffsetsResponse,
  listOffsets,
} from '../../../../common/protocol/apis/list-offsets.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { CorruptRecords } from '../../../../common/records/corrupt-records.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { ListOffsetsTimestamp, type OffsetLookup } from '../../../replication/reads/offset-lookup.ts';
import type { Isolation } from '../../../replication/reads/partition-fetch.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onTopics } from '../required-permissions.ts';

type PartitionRequest = ListOffsetsRequest['topics'][number]['partitions'][number];
type PartitionResponse = ListOffsetsResponse['topics'][number]['partitions'][number];

const READ_COMMITTED = 1;
const CONSUMER = -1;
/** The replica id of Kafka's debugging tools, which may read from any replica. */
const DEBUGGING_REPLICA = -2;
/** Larger requests yield to the event loop, because the first lookup in a new partition may have to create its log. */
const MAX_LOOKUPS_AT_ONCE = 32;

const MIN_TIMESTAMP_VERSIONS: ReadonlyMap<number, number> = new Map([
  [ListOffsetsTimestamp.maxTimestamp, listOffsets.since.maxTimestamp],
  [ListOffsetsTimestamp.earliestLocal, listOffsets.since.earliestLocal],
  [ListOffsetsTimestamp.latestTiered, listOffsets.since.latestTiered],
  [ListOffsetsTimestamp.earliestPendingUpload, listOffsets.since.earliestPendingUpload],
]);

export const handleListOffsets = (services: BrokerServices) =>
  handler(
    listOffsets,
    [onTopics(Operation.describe, 'topics')],
    async (request, context): Promise<ListOffsetsResponse> => {
      const isolation = isolationOf(request);
      const allowsFollowers = request.replicaId === DEBUGGING_REPLICA;
      const version = context.header.apiVersion;
      const { timeoutMs } = request;
      if (services.replicas.hasUnopened) await loadLogs(services, request);
      const counts = countPartitions(request);
      const budget = TurnBudget.of(services.clock);
      const lookups: { name: string; responses: Promise<PartitionResponse>[] }[] = [];
      let begun = 0;
      for (const { name, partitions } of request.topics) {
        const ownCounts = counts.get(name)!;
        const responses: Promise<PartitionResponse>[] = [];
        for (const partition of partitions) {
          const count = ownCounts.get(partition.partitionIndex);
          // The response contains one error for a partition that the request contains several times.
          if (count === undefined) continue;
          ownCounts.delete(partition.partitionIndex);
          if (++begun > MAX_LOOKUPS_AT_ONCE && budget.isSpent()) await budget.next('ListOffsets');
          const response =
            count > 1
              ? Promise.resolve(errorResponse(partition, ErrorCode.INVALID_REQUEST))
              : lookUpOffset(services, { name, partition, isolation, version, allowsFollowers, timeoutMs });
          // It may reject several event loop iterations before it is awaited.
          response.catch(() => undefined);
          responses.push(response);
        }
        lookups.push({ name, responses });
      }
      const topics = lookups.map(async ({ name, responses }) => ({ name, partitions: await Promise.all(responses) }));
      return { topics: (await Promise.all(topics)).filter(({ partitions }) => partitions.length > 0) };
    },
  );

/**
 * Monitoring polls the start, end and max-timestamp offsets of all partitions, so those lookups do not open the logs.
 */
function loadLogs({ replicas }: BrokerServices, { topics }: ListOffsetsRequest): Promise<unknown> {
  const all = topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, timestamp }) => ({ topic, partition, timestamp })),
  );
  return Promise.all([
    replicas.untilChecked(all.filter(({ timestamp }) => isBound(timestamp))),
    replicas.untilNewestKnown(all.filter(({ timestamp }) => timestamp === ListOffsetsTimestamp.maxTimestamp)),
    replicas.untilOpen(all.filter(({ timestamp }) => needsOpenLog(timestamp))),
  ]);
}

function needsOpenLog(timestamp: PartitionRequest['timestamp']): boolean {
  return !isBound(timestamp) && timestamp !== ListOffsetsTimestamp.maxTimestamp;
}

function isBound(timestamp: PartitionRequest['timestamp']): boolean {
  return timestamp === ListOffsetsTimestamp.earliest || timestamp === ListOffsetsTimestamp.latest;
}

/** Undefined if the lookup needs the open log. */
function lookUpUnopened(
  { replicas, brokerId }: BrokerServices,
  topic: string,
  { partitionIndex, timestamp, currentLeaderEpoch }: PartitionRequest,
): OffsetLookup | Code | undefined {
  const unopened = replicas.findUnopened(topic, partitionIndex);
  if (unopened === undefined || needsOpenLog(timestamp)) return undefined;
  const { summary, pending } = unopened;
  const { leader, leaderEpoch } = pending.state;
  if (currentLeaderEpoch !== -1 && currentLeaderEpoch !== leaderEpoch)
    return currentLeaderEpoch < leaderEpoch ? ErrorCode.FENCED_LEADER_EPOCH : ErrorCode.UNKNOWN_LEADER_EPOCH;
  if (leader !== brokerId || summary === undefined) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
  if (!isBound(timestamp)) return unopened.newest ?? ErrorCode.NOT_LEADER_OR_FOLLOWER;
  const isEnd = timestamp === ListOffsetsTimestamp.latest || summary.startOffset === summary.endOffset;
  return isEnd
    ? { offset: summary.endOffset, timestamp: -1, leaderEpoch }
    : { offset: summary.startOffset, timestamp: -1, leaderEpoch: summary.startEpoch };
}

function isolationOf({ replicaId, isolationLevel }: ListOffsetsRequest): Isolation | 'log_end' {
  if (replicaId !== CONSUMER) return 'log_end';
  return isolationLevel === READ_COMMITTED ? 'read_committed' : 'read_uncommitted';
}

function countPartitions(request: ListOffsetsRequest): Map<string, Map<number, number>> {
  const counts = new Map<string, Map<number, number>>();
  for (const { name, partitions } of request.topics) {
    const own = counts.get(name) ?? new Map<number, number>();
    for (const { partitionIndex } of partitions) own.set(partitionIndex, (own.get(partitionIndex) ?? 0) + 1);
    counts.set(name, own);
  }
  return counts;
}

async function lookUpOffset(
  services: BrokerServices,
  query: {
    readonly name: string;
    readonly partition: PartitionRequest;
    readonly isolation: Isolation | 'log_end';
    readonly version: number;
    readonly allowsFollowers: boolean;
    readonly timeoutMs: number;
  },
): Promise<PartitionResponse> {
  const { partition } = query;
  const isSpecial = partition.timestamp < 0;
  const minVersion = MIN_TIMESTAMP_VERSIONS.get(Number(partition.timestamp)) ?? 0;
  if (partition.timestamp < ListOffsetsTimestamp.earliestPendingUpload || (isSpecial && query.version < minVersion)) {
    return errorResponse(partition, ErrorCode.UNSUPPORTED_VERSION);
  }
  const bound = lookUpUnopened(services, query.name, partition);
  if (typeof bound === 'number') return errorResponse(partition, bound);
  if (bound !== undefined) return foundResponse(partition, query.version, bound);
  const found = services.replicas.find(query.name, partition.partitionIndex);
  if (typeof found === 'number') return errorResponse(partition, found);
  const epochError = found.checkLeaderEpoch(partition.currentLeaderEpoch, query);
  if (epochError !== ErrorCode.NONE) return errorResponse(partition, epochError);
  const outcome = await found.reader
    .lookUpOffset(partition.timestamp, query.isolation, query.timeoutMs)
    .catch((error: unknown) => {
      if (error instanceof CorruptRecords) return ErrorCode.CORRUPT_MESSAGE;
      if (systemErrorCode(error) !== undefined) return ErrorCode.KAFKA_STORAGE_ERROR;
      throw error;
    });
  if (typeof outcome === 'number') {
    const isKnown = outcome !== ErrorCode.OFFSET_NOT_AVAILABLE || query.version >= listOffsets.since.offsetNotAvailable;
    return errorResponse(partition, isKnown ? outcome : ErrorCode.LEADER_NOT_AVAILABLE);
  }
  return foundResponse(partition, query.version, outcome);
}

function foundResponse(
  partition: PartitionRequest,
  version: number,
  { offset, timestamp, leaderEpoch }: Required<Pick<PartitionResponse, 'offset' | 'timestamp' | 'leaderEpoch'>>,
): PartitionResponse {
  return {
    partitionIndex: partition.partitionIndex,
    errorCode: ErrorCode.NONE,
    timestamp,
    offset,
    leaderEpoch: version < listOffsets.since.leaderEpoch ? -1 : leaderEpoch,
  };
}

function errorResponse(partition: PartitionRequest, errorCode: Code): PartitionResponse {
  return { partitionIndex: partition.partitionIndex, errorCode, timestamp: -1, offset: -1, leaderEpoch: -1 };
}
