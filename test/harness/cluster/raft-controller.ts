/** Asks for the state of a Raft quorum with DescribeQuorum, because Metadata responses name any broker as the controller. */
import { describeQuorum } from '../../../src/common/protocol/apis/describe-quorum.ts';
import type { TestConnection } from '../protocol/test-connection.ts';
import { sendRequest } from './cluster-view.ts';

interface QuorumState {
  readonly leaderId: number;
  readonly highWatermark: number;
  readonly currentVoters: readonly { readonly replicaId: number; readonly logEndOffset: number }[];
}

/** Returns undefined if the broker does not respond. Closes the connection. */
export async function activeRaftController(connection: TestConnection): Promise<number | undefined> {
  return (await quorumState(connection))?.leaderId;
}

/** The ids of the voters that have all committed records. Closes the connection. */
export async function currentVoters(connection: TestConnection): Promise<number[]> {
  const state = await quorumState(connection);
  if (state === undefined || state.highWatermark < 0) return [];
  return state.currentVoters.flatMap((each) => (each.logEndOffset >= state.highWatermark ? [each.replicaId] : []));
}

async function quorumState(connection: TestConnection): Promise<QuorumState | undefined> {
  const body = { topics: [{ topicName: '__cluster_metadata', partitions: [{ partitionIndex: 0 }] }] };
  const response = await sendRequest(connection, describeQuorum, 0, body);
  const [topic] = (response?.['topics'] ?? []) as { readonly partitions: readonly QuorumState[] }[];
  return topic?.partitions[0];
}
