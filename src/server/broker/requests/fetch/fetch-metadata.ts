/**
 * Fetch (1) for `__cluster_metadata-0`. Brokers follow the metadata with it. There are no fetch sessions for this
 * partition.
 *
 * In a KRaft quorum, `quorum.peers` answers from the Raft log. Otherwise the records come from `quorum.stream`, which
 * keeps the recent ones in memory and is open only on the active controller.
 */
import { METADATA_TOPIC_UUID } from '../../../../common/base/uuid.ts';
import type { FetchRequest, FetchResponse } from '../../../../common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { MetadataQuorum } from '../../../metadata/quorum.ts';
import type { BrokerServices } from '../../services.ts';
import type { RequestContext } from '../handler.ts';
import { rejectsMetadata } from '../private-metadata.ts';

type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

export function isMetadataFetch({ topics }: FetchRequest): boolean {
  return topics.length === 1 && topics[0]!.topicId === METADATA_TOPIC_UUID;
}

export async function fetchMetadata(
  services: BrokerServices,
  request: FetchRequest,
  context: RequestContext,
): Promise<FetchResponse> {
  const isRejected = (): boolean => rejectsMetadata(services, context.connection.listenerName);
  const response = isRejected() ? undefined : await fetchRecords(services, request, context);
  // Mirror credentials may have been stored while the fetch was waiting.
  if (response !== undefined && !isRejected()) return response;
  return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, sessionId: 0, responses: [] };
}

async function fetchRecords(
  services: BrokerServices,
  request: FetchRequest,
  context: RequestContext,
): Promise<FetchResponse> {
  const { quorum } = services;
  if (isForRaftLog(services, context)) return fetchLog(services, request, context);
  const { clusterId, replicaState } = request;
  if (clusterId !== null && clusterId !== quorum.image().clusterId) {
    return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, sessionId: 0, responses: [] };
  }
  if (quorum.stream.isOpen && replicaState.replicaId >= 0) recordFollower(services, request, context);
  const partition = await readMetadata(services, request, context);
  return {
    sessionId: 0,
    responses: [{ topic: '', topicId: METADATA_TOPIC_UUID, partitions: [partition] }],
  };
}

/**
 * Whether the request is for the KRaft log. During a ZooKeeper to KRaft migration, brokers follow the ZooKeeper
 * controller on its inter-broker listener, and the new quorum's leader on its controller listener.
 */
export function isForRaftLog(
  { quorum, rolesOf }: BrokerServices,
  { connection }: Pick<RequestContext, 'connection'>,
): boolean {
  if (quorum.peers === undefined) return false;
  return !quorum.stream.isOpen || !rolesOf(connection.listenerName).broker;
}

/** The nodes of a KRaft quorum replicate the log itself. */
async function fetchLog(
  services: BrokerServices,
  request: FetchRequest,
  context: RequestContext,
): Promise<FetchResponse> {
  const { quorum, brokerLiveness, controller } = services;
  const peers = quorum.peers?.();
  if (peers === undefined) return { errorCode: ErrorCode.BROKER_NOT_AVAILABLE, sessionId: 0, responses: [] };
  const { replicaId: brokerId, replicaEpoch: brokerEpoch } = request.replicaState;
  if (quorum.isActiveController() && !quorum.stream.isOpen && brokerId >= 0) {
    brokerLiveness.recordFetch(brokerId, context.connection);
    const committed = Math.min(request.topics[0]!.partitions[0]?.highWatermark ?? -1, quorum.image().offset + 1);
    controller.recordMetadataOffset({ brokerId, brokerEpoch }, committed - 1);
  }
  return peers.fetch(request, context.connection.listenerName, context.cancellation);
}

/** The fetch shows the controller that a broker is alive, and which metadata it has. */
function recordFollower(
  services: BrokerServices,
  { replicaState, topics }: FetchRequest,
  context: RequestContext,
): void {
  const { replicaId: brokerId, replicaEpoch: brokerEpoch } = replicaState;
  services.brokerLiveness.recordFetch(brokerId, context.connection);
  const partition = topics[0]!.partitions[0];
  if (partition?.lastFetchedEpoch !== services.quorum.stream.epoch) return;
  services.controller.recordMetadataOffset({ brokerId, brokerEpoch }, partition.fetchOffset - 1);
}

/** If the follower is up to date, waits for new records for up to `maxWaitMs`. */
async function readMetadata(
  services: BrokerServices,
  request: FetchRequest,
  context: RequestContext,
): Promise<PartitionResponse> {
  const { quorum, clock } = services;
  const partition = request.topics[0]!.partitions[0];
  const maxBytes = Math.min(request.maxBytes, services.config().get('fetch.max.bytes'));
  if (partition === undefined) return responseOf(quorum, { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION });
  const deadlineMs = clock.monotonicMs() + request.maxWaitMs;
  for (;;) {
    const result = quorum.stream.read(partition.fetchOffset, partition.lastFetchedEpoch, maxBytes);
    if (result.kind === 'closed') return responseOf(quorum, { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
    if (result.kind === 'snapshot') {
      const { offset, epoch } = result.id;
      return responseOf(quorum, { snapshotId: { endOffset: offset, epoch }, highWatermark: offset });
    }
    const remainingMs = deadlineMs - clock.monotonicMs();
    const { cancelled, stopping } = context.cancellation;
    if (result.bytes.length > 0 || remainingMs <= 0 || cancelled || stopping) {
      return responseOf(quorum, { highWatermark: result.end, records: Buffer.concat(result.bytes) });
    }
    await untilChanged(services, context, remainingMs);
  }
}

/** Resolves when the metadata has changed, the time is up, or the connection closes. */
function untilChanged({ quorum, clock }: BrokerServices, context: RequestContext, remainingMs: number): Promise<void> {
  return new Promise((resolve) => {
    const finish = (): void => {
      timer.cancel();
      unsubscribe();
      removeCallback();
      resolve();
    };
    const timer = clock.after(remainingMs, finish);
    const unsubscribe = quorum.stream.onChange(finish);
    const removeCallback = context.cancellation.onCancel(finish);
  });
}

function responseOf(quorum: MetadataQuorum, fields: Partial<PartitionResponse>): PartitionResponse {
  return {
    partitionIndex: 0,
    errorCode: ErrorCode.NONE,
    highWatermark: -1,
    divergingEpoch: {},
    currentLeader: { leaderId: quorum.controllerId(), leaderEpoch: quorum.controllerEpoch() },
    snapshotId: {},
    abortedTransactions: null,
    records: Buffer.alloc(0),
    ...fields,
  };
}
