/** Fetch (1), versions 4-18: sessions (KIP-227), topic ids from 13, isolation, byte limits and waiting. */

import { partsLength } from '../../../base/file-region.ts';
import { type FetchRequest, type FetchResponse, fetch } from '../../../protocol/apis/fetch.ts';
import { ErrorCode } from '../../../protocol/error-codes.ts';
import { encodeResponseFrame } from '../../../protocol/frames.ts';
import { type FetchDependencies, fetchPartitions, releaseAll } from '../../../replication/fetch-partitions.ts';
import type { FetchParams, PartitionFetch, ReadResult } from '../../../replication/partition-fetch.ts';
import { replicaSelectorOf, selectReplicaInRack } from '../../../replication/replica-selector.ts';
import type { ServedPartition } from '../../../replication/served-partition.ts';
import { FULL_ACCESS } from '../../../security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../security/acl-types.ts';
import { Operation } from '../../../security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { CLOSE, handler, type Outcome, type RequestContext } from '../handler.ts';
import { LeaderHints } from '../leader-hints.ts';
import { fetchMetadata, isMetadataFetch } from './fetch-metadata.ts';

type TopicResponse = FetchResponse['responses'][number];
type PartitionResponse = TopicResponse['partitions'][number];

const READ_COMMITTED = 1;

export const handleFetch = (services: BrokerServices) =>
  handler(fetch, 'checked by the handler', (request, context) => handleRequest(services, request, context), {
    skipsServingGate: true,
  });

async function handleRequest(
  services: BrokerServices,
  request: FetchRequest,
  context: RequestContext,
): Promise<Outcome<FetchResponse>> {
  const roles = services.rolesOf(context.connection.listenerName);
  if (roles.controller && isMetadataFetch(request)) {
    if (!context.access.allows(Operation.clusterAction, ResourceType.cluster, CLUSTER_NAME)) {
      return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, sessionId: 0, responses: [] };
    }
    context.usage?.exempt();
    return fetchMetadata(services, request, context);
  }
  if (!roles.broker) return { errorCode: ErrorCode.INVALID_REQUEST, sessionId: 0, responses: [] };
  if (!services.servingGate.isOpen && !(await services.servingGate.pass())) return CLOSE;
  const { clock } = services;
  const usesTopicIds = context.header.apiVersion >= fetch.since.topicIds;
  const params = paramsOf(request, context, services);
  const { access } = context;
  const isFollower = params.follower !== undefined;
  const mayReplicate = isFollower && access.allows(Operation.clusterAction, ResourceType.cluster, CLUSTER_NAME);
  if (mayReplicate) context.usage?.exempt();
  const findPartition = partitionFinder(services, access, { usesTopicIds, isFollower, mayReplicate });
  const session = services.fetchSessions.begin({
    sessionId: request.sessionId,
    sessionEpoch: request.sessionEpoch,
    usesTopicIds,
    isFollower,
    partitions: partitionsOf(request),
    forgotten: request.forgottenTopicsData,
    watchIdle: mayReplicate ? (each, wake) => watchIdle(findPartition(each), each, wake) : undefined,
  });
  if (session.errorCode !== ErrorCode.NONE) return { errorCode: session.errorCode, sessionId: 0, responses: [] };
  const { partitions, earlyCompletion, onAdded } = session;
  const results = await fetchPartitions(partitions, params, {
    clock,
    cancellation: context.cancellation,
    earlyCompletion,
    onAdded,
    findPartition,
  });
  if (context.cancellation.cancelled) {
    releaseAll(results);
    return { responses: [], sessionId: 0 };
  }
  if (context.usage !== undefined && !isFollower) {
    const body = responsesOf(partitions, results, session.preview(results), context, services);
    const throttleTimeMs = context.usage.countFetched(
      partsLength(encodeResponseFrame(fetch, context.header.apiVersion, 0, { sessionId: 0, ...body })),
    );
    if (throttleTimeMs > 0) {
      releaseAll(results);
      return { throttleTimeMs, sessionId: session.throttledSessionId, responses: [] };
    }
  }
  const { sessionId, included } = session.finish(results);
  if (!isFollower) countBytesSent(partitions, results, included, services);
  const response = responsesOf(partitions, results, included, context, services);
  // Followers know the addresses of brokers from the metadata.
  return { sessionId, ...response, ...(isFollower && { nodeEndpoints: [] }) };
}

/** Finds only partitions that the client may fetch. */
function partitionFinder(
  { replicas, topics }: BrokerServices,
  access: RequestContext['access'],
  request: { readonly usesTopicIds: boolean; readonly isFollower: boolean; readonly mayReplicate: boolean },
): FetchDependencies['findPartition'] {
  const { usesTopicIds, isFollower, mayReplicate } = request;
  const canFetch = (topic: string | undefined): boolean =>
    isFollower ? mayReplicate : topic === undefined || access.allows(Operation.read, ResourceType.topic, topic);
  return ({ topic, topicId, partition }) => {
    const found = usesTopicIds ? replicas.findById(topicId, partition) : replicas.find(topic, partition);
    if (access === FULL_ACCESS) return found;
    const name = usesTopicIds ? topics.topicName(topicId) : topic;
    return canFetch(name) ? found : ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  };
}

function watchIdle(
  found: ServedPartition | ErrorCode,
  position: PartitionFetch,
  wake: () => void,
): (() => void) | undefined {
  if (typeof found === 'number' || !found.isIdleAt(position)) return undefined;
  return found.onReadable(wake, { uncommitted: true });
}

function partitionsOf({ topics }: FetchRequest): PartitionFetch[] {
  const fetches: PartitionFetch[] = [];
  for (const { topic, topicId, partitions } of topics) {
    for (const partition of partitions) {
      fetches.push({
        topic,
        topicId,
        partition: partition.partition,
        offset: partition.fetchOffset,
        maxBytes: partition.partitionMaxBytes,
        // In Fetch, unlike in ListOffsets, every negative epoch means that the client does not know it.
        currentLeaderEpoch: Math.max(-1, partition.currentLeaderEpoch),
        lastFetchedEpoch: partition.lastFetchedEpoch,
        logStartOffset: partition.logStartOffset,
      });
    }
  }
  return fetches;
}

function paramsOf(request: FetchRequest, context: RequestContext, services: BrokerServices): FetchParams {
  const follower = followerOf(request);
  const maxBytes = Math.min(
    request.maxBytes,
    services.config().get('fetch.max.bytes'),
    follower === undefined ? (context.usage?.maxFetchBytes ?? Number.POSITIVE_INFINITY) : Number.POSITIVE_INFINITY,
  );
  return {
    minBytes: Math.min(request.minBytes, maxBytes),
    maxBytes,
    maxWaitMs: request.maxWaitMs,
    isolation: request.isolationLevel === READ_COMMITTED ? 'read_committed' : 'read_uncommitted',
    follower,
    allowsFollowers: context.header.apiVersion >= fetch.since.followerReads,
    selectReplica: follower === undefined ? replicaSelectorFor(request, context, services) : undefined,
  };
}

function followerOf({ replicaId, replicaState }: FetchRequest): FetchParams['follower'] {
  if (replicaState.replicaId >= 0) {
    return { brokerId: replicaState.replicaId, brokerEpoch: replicaState.replicaEpoch };
  }
  return replicaId >= 0 ? { brokerId: replicaId, brokerEpoch: -1 } : undefined;
}

/** Undefined if the consumer reads from the leader in any case. */
function replicaSelectorFor(
  { rackId }: FetchRequest,
  { connection }: RequestContext,
  services: BrokerServices,
): FetchParams['selectReplica'] {
  if (rackId === '' || replicaSelectorOf(services.config().get('replica.selector.class')) !== 'rack') return undefined;
  const { brokers } = services.quorum.image();
  const rackOf = (id: number): string | null | undefined => {
    const broker = brokers.get(id);
    const isReachable = broker?.endpoints.some(({ name }) => name === connection.listenerName) && !broker.fenced;
    return isReachable === true ? broker?.rack : undefined;
  };
  const racks = { brokerId: services.brokerId, rackOf };
  return (leadership, offset) => selectReplicaInRack(leadership, { offset, rack: rackId }, racks, services);
}

function countBytesSent(
  fetches: readonly PartitionFetch[],
  results: readonly ReadResult[],
  included: readonly boolean[],
  { topics, replicas: { statistics } }: BrokerServices,
): void {
  for (let index = 0; index < fetches.length; index++) {
    const records = included[index] === true ? results[index]!.records : undefined;
    if (records === undefined) continue;
    const { topic, topicId } = fetches[index]!;
    statistics.topic(topic === '' ? (topics.topicName(topicId) ?? '') : topic).bytesOut += records.length;
  }
}

/** Groups the included results by topic, in the order in which the partitions were read. */
function responsesOf(
  fetches: readonly PartitionFetch[],
  results: readonly ReadResult[],
  included: readonly boolean[],
  { header: { apiVersion }, connection }: RequestContext,
  { quorum, topics }: BrokerServices,
): Pick<FetchResponse, 'responses' | 'nodeEndpoints'> {
  const hints =
    apiVersion < fetch.since.leaderHints ? undefined : new LeaderHints(quorum.image(), connection.listenerName);
  const responses: (TopicResponse & { readonly partitions: PartitionResponse[] })[] = [];
  const byTopic = new Map<string, PartitionResponse[]>();
  for (let index = 0; index < fetches.length; index++) {
    if (included[index] !== true) continue;
    const { topic, topicId, partition } = fetches[index]!;
    const result = results[index]!;
    const key = apiVersion >= fetch.since.topicIds ? topicId : topic;
    let partitions = byTopic.get(key);
    if (partitions === undefined) {
      partitions = [];
      byTopic.set(key, partitions);
      responses.push({ topic, topicId, partitions });
    }
    const leader = isLedElsewhere(result) ? hints?.leaderOf(topics.topicName(topicId) ?? '', partition) : undefined;
    partitions.push(partitionResponse(partition, result, leader ?? {}, apiVersion));
  }
  return { responses, nodeEndpoints: hints?.endpoints() ?? [] };
}

function isLedElsewhere({ errorCode }: ReadResult): boolean {
  return errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || errorCode === ErrorCode.FENCED_LEADER_EPOCH;
}

function partitionResponse(
  partitionIndex: number,
  result: ReadResult,
  currentLeader: PartitionResponse['currentLeader'],
  version: number,
): PartitionResponse {
  const isUnknownError = result.errorCode === ErrorCode.KAFKA_STORAGE_ERROR && version < fetch.since.storageError;
  return {
    partitionIndex,
    errorCode: isUnknownError ? ErrorCode.NOT_LEADER_OR_FOLLOWER : result.errorCode,
    highWatermark: result.highWatermark,
    lastStableOffset: result.lastStableOffset,
    logStartOffset: result.logStartOffset,
    divergingEpoch: result.divergingEpoch ?? {},
    currentLeader,
    snapshotId: {},
    abortedTransactions: result.abortedTransactions,
    preferredReadReplica: result.preferredReadReplica,
    records: result.records ?? NO_RECORDS,
  };
}

const NO_RECORDS = Buffer.alloc(0);
