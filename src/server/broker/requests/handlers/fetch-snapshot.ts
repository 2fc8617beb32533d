/** FetchSnapshot (59): a part of a metadata snapshot. The response to a metadata fetch contains the id of the snapshot. */

import {
  type FetchSnapshotRequest,
  type FetchSnapshotResponse,
  fetchSnapshot,
} from '../../../../common/protocol/apis/fetch-snapshot.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { isForRaftLog } from '../fetch/fetch-metadata.ts';
import { handler } from '../handler.ts';
import { rejectsMetadata } from '../private-metadata.ts';
import { onCluster } from '../required-permissions.ts';

type PartitionRequest = FetchSnapshotRequest['topics'][number]['partitions'][number];
type PartitionResponse = FetchSnapshotResponse['topics'][number]['partitions'][number];

const MAX_PART_BYTES = 8 * 2 ** 20;

export const handleFetchSnapshot = (services: BrokerServices) =>
  handler(
    fetchSnapshot,
    [onCluster(Operation.clusterAction)],
    async (request, { connection }): Promise<FetchSnapshotResponse> => {
      if (rejectsMetadata(services, connection.listenerName))
        return { errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED, topics: [] };
      const { clusterId } = request;
      const peers = isForRaftLog(services, { connection }) ? services.quorum.peers?.() : undefined;
      if (peers !== undefined) return peers.fetchSnapshot(request, connection.listenerName);
      if (clusterId !== null && clusterId !== services.quorum.image().clusterId) {
        return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, topics: [] };
      }
      const topic = request.topics[0];
      const requested = topic?.partitions[0];
      if (topic === undefined || requested === undefined) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] };
      const partition = await readSnapshot(services, requested, Math.min(request.maxBytes, MAX_PART_BYTES));
      return { errorCode: ErrorCode.NONE, topics: [{ name: topic.name, partitions: [partition] }] };
    },
    { interBroker: true },
  );

async function readSnapshot(
  services: BrokerServices,
  requested: PartitionRequest,
  maxBytes: number,
): Promise<PartitionResponse> {
  const { quorum } = services;
  const { snapshotId, position } = requested;
  const responseOf = (fields: Partial<PartitionResponse>): PartitionResponse => ({
    index: requested.partition,
    errorCode: ErrorCode.NONE,
    snapshotId,
    currentLeader: { leaderId: quorum.controllerId(), leaderEpoch: quorum.controllerEpoch() },
    size: 0,
    position,
    unalignedRecords: Buffer.alloc(0),
    ...fields,
  });
  if (!quorum.stream.isOpen) return responseOf({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER });
  const content = await quorum.stream.snapshot({ offset: snapshotId.endOffset, epoch: snapshotId.epoch });
  if (content === undefined) return responseOf({ errorCode: ErrorCode.SNAPSHOT_NOT_FOUND });
  if (position < 0 || position >= content.length) return responseOf({ errorCode: ErrorCode.POSITION_OUT_OF_RANGE });
  const unalignedRecords = content.subarray(position, position + Math.max(1, maxBytes));
  return responseOf({ size: content.length, unalignedRecords });
}
