/**
 * DescribeQuorum (55), versions 0-2: the leader, voters and observers of a KRaft quorum. The leader handles it. Without
 * a leader, any node responds with the reason and the voters, even while it is not serving clients.
 */
import {
  type DescribeQuorumRequest,
  type DescribeQuorumResponse,
  describeQuorum,
} from '../../../../common/protocol/apis/describe-quorum.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { describeWithoutLeader } from '../../../metadata/quorums/raft/describe-quorum.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleDescribeQuorum = (services: BrokerServices) =>
  handler(
    describeQuorum,
    [onCluster(Operation.describe)],
    (request, { header }) => {
      const response = describe(services, request);
      return header.apiVersion < describeQuorum.since.nodes ? withoutAddresses(response) : response;
    },
    {
      forController: true,
      // While the metadata is still in ZooKeeper, the leader need not be the active controller.
      handlesLocally: () => isLeader(services) || services.quorum.controllerProblem !== undefined,
      onlyWithRaft: true,
      skipsServingGate: true,
    },
  );

/** Versions 0 and 1 have neither the addresses of the voters nor directory ids. */
function withoutAddresses(response: DescribeQuorumResponse): DescribeQuorumResponse {
  const topics = response.topics.map(({ topicName, partitions }) => ({
    topicName,
    partitions: partitions.map(({ currentVoters, observers, ...partition }) => ({
      ...partition,
      currentVoters: currentVoters.map(({ replicaDirectoryId: _, ...voter }) => voter),
      observers: observers.map(({ replicaDirectoryId: _, ...observer }) => observer),
    })),
  }));
  return { ...response, topics, nodes: [] };
}

function isLeader({ quorum }: BrokerServices): boolean {
  return quorum.peers?.()?.state.role.kind === 'leader';
}

function describe(services: BrokerServices, request: DescribeQuorumRequest): DescribeQuorumResponse {
  const { quorum, brokerId: nodeId } = services;
  const peers = quorum.peers?.();
  const problem = quorum.controllerProblem;
  if (problem !== undefined && !isLeader(services)) return describeWithoutLeader(peers?.state, { nodeId, problem });
  if (peers !== undefined) return peers.describeQuorum(request);
  return { errorCode: ErrorCode.BROKER_NOT_AVAILABLE, errorMessage: 'this node is starting', topics: [], nodes: [] };
}
