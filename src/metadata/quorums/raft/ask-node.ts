/** Asks another controller which cluster it belongs to, before this node has joined one. */

import type { BrokerId, LeaderEpoch } from '../../../base/units.ts';
import { METADATA_TOPIC_UUID } from '../../../base/uuid.ts';
import type { Nodes } from '../../../network/nodes/node-client.ts';
import type { NodeConnection } from '../../../network/nodes/node-connection.ts';
import { describeCluster } from '../../../protocol/apis/describe-cluster.ts';
import { fetch } from '../../../protocol/apis/fetch.ts';
import { ErrorCode } from '../../../protocol/error-codes.ts';
import { METADATA_TOPIC } from '../metadata-log.ts';
import type { Address } from './messages.ts';

export interface NodeAnswer {
  /** Empty if the directories of the node are new. */
  readonly clusterId: string;
  /** 0 if the cluster has never had a leader. */
  readonly epoch: LeaderEpoch;
  /** The ids of the voters that the node knows. */
  readonly voters: readonly BrokerId[];
}

/** The endpoint type of DescribeCluster for controllers. */
const CONTROLLERS = 2;
const CONNECT_TIMEOUT_MS = 2000;
const TIMEOUT_MS = 1000;

/** Resolves to undefined if the node does not answer, or is not a controller. */
export async function askNode(
  address: Address,
  controllers: Pick<Nodes<Address>, 'connect'>,
): Promise<NodeAnswer | undefined> {
  let channel: NodeConnection | undefined;
  try {
    channel = await controllers.connect(address, { timeoutMs: CONNECT_TIMEOUT_MS });
    const request = { endpointType: CONTROLLERS };
    const options = { timeoutMs: TIMEOUT_MS };
    const { errorCode, clusterId, brokers } = await channel.request(describeCluster, request, options);
    if (errorCode !== ErrorCode.NONE) return undefined;
    const voters = brokers.map(({ brokerId }) => brokerId);
    return { clusterId, epoch: clusterId === '' ? 0 : await epochOf(channel), voters };
  } catch {
    return undefined;
  } finally {
    void channel?.close();
  }
}

/** Every node answers a fetch with the epoch that it knows. */
async function epochOf(channel: NodeConnection): Promise<LeaderEpoch> {
  const partition = {
    partition: 0,
    currentLeaderEpoch: 0,
    fetchOffset: 0,
    lastFetchedEpoch: 0,
    logStartOffset: -1,
    partitionMaxBytes: 0,
  };
  const { responses } = await channel.request(
    fetch,
    {
      maxWaitMs: 0,
      minBytes: 0,
      topics: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_UUID, partitions: [partition] }],
      forgottenTopicsData: [],
    },
    { timeoutMs: TIMEOUT_MS },
  );
  return responses[0]?.partitions[0]?.currentLeader.leaderEpoch ?? 0;
}
