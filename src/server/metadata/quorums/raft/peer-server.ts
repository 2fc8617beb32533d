/** Serves requests from other quorum nodes and from tools, using Kafka's protocol and error codes. */
import type { Clock } from '../../../../common/base/clock.ts';
import { METADATA_TOPIC_UUID, ZERO_UUID } from '../../../../common/base/uuid.ts';
import type { AddRaftVoterRequest, AddRaftVoterResponse } from '../../../../common/protocol/apis/add-raft-voter.ts';
import type {
  BeginQuorumEpochRequest,
  BeginQuorumEpochResponse,
} from '../../../../common/protocol/apis/begin-quorum-epoch.ts';
import type {
  DescribeQuorumRequest,
  DescribeQuorumResponse,
} from '../../../../common/protocol/apis/describe-quorum.ts';
import type {
  EndQuorumEpochRequest,
  EndQuorumEpochResponse,
} from '../../../../common/protocol/apis/end-quorum-epoch.ts';
import type { FetchRequest, FetchResponse } from '../../../../common/protocol/apis/fetch.ts';
import type { FetchSnapshotRequest, FetchSnapshotResponse } from '../../../../common/protocol/apis/fetch-snapshot.ts';
import type {
  RemoveRaftVoterRequest,
  RemoveRaftVoterResponse,
} from '../../../../common/protocol/apis/remove-raft-voter.ts';
import type {
  UpdateRaftVoterRequest,
  UpdateRaftVoterResponse,
} from '../../../../common/protocol/apis/update-raft-voter.ts';
import type { VoteRequest, VoteResponse } from '../../../../common/protocol/apis/vote.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { METADATA_TOPIC } from '../metadata-log.ts';
import type { SnapshotId } from '../snapshot-file.ts';
import { describeQuorum } from './describe-quorum.ts';
import type { FetchReply, Leader, PeerReply, PeerRequest } from './messages.ts';
import { onMetadata } from './peer-client.ts';
import { latestKraftVersion, latestVoters } from './quorum-history.ts';
import type { RaftNode } from './raft-node.ts';
import type { RaftState } from './raft-state.ts';
import type { Endpoint, ReplicaKey } from './voters.ts';

export interface PeerServerDependencies {
  readonly clock: Clock;
  readonly node: RaftNode;
  /** Resolves with whether the node's epoch, vote and leader are durable. */
  readonly isElectionStored: () => Promise<boolean>;
  /** Returns whole batches, at least one if there is any. */
  readonly readLog: (offset: number, maxBytes: number) => Promise<Buffer>;
  /** Undefined if the snapshot does not exist. */
  readonly readSnapshot: (
    id: SnapshotId,
    position: number,
    maxBytes: number,
  ) => Promise<{ readonly bytes: Buffer; readonly size: number } | undefined>;
}

/** Lets a waiting fetch end early. */
export interface FetchCancellation {
  readonly cancelled: boolean;
  onCancel(callback: () => void): () => void;
}

const MAX_PART_BYTES = 8 * 2 ** 20;

export class PeerServer {
  readonly #clusterId: string;
  readonly #dependencies: PeerServerDependencies;

  constructor(options: { readonly clusterId: string }, dependencies: PeerServerDependencies) {
    this.#clusterId = options.clusterId;
    this.#dependencies = dependencies;
  }

  get state(): RaftState {
    return this.#dependencies.node.state;
  }

  /** The finalized level of `kraft.version`. */
  get kraftVersion(): number {
    return latestKraftVersion(this.state.history);
  }

  /** The addresses of the voters. */
  get controllers(): readonly { readonly id: number; readonly host: string; readonly port: number }[] {
    return latestVoters(this.state.history).flatMap(({ id, endpoints: [endpoint] }) =>
      endpoint === undefined ? [] : [{ id, host: endpoint.host, port: endpoint.port }],
    );
  }

  /** Raises `kraft.version`. */
  upgrade(
    kraftVersion: number,
    { validateOnly }: { readonly validateOnly: boolean },
  ): Promise<{ readonly errorCode: ErrorCode; readonly errorMessage: string | null }> {
    return new Promise((resolve) => {
      this.#dependencies.node.upgrade({ kraftVersion, validateOnly }, (reply) => {
        const { errorCode, errorMessage } = reply ?? { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, errorMessage: null };
        resolve({ errorCode, errorMessage });
      });
    });
  }

  async vote(request: VoteRequest, listener: string): Promise<VoteResponse> {
    const { partition, errorCode } = this.#find(request);
    if (partition === undefined) return { errorCode, topics: [] };
    const { replicaEpoch: epoch, replicaId, replicaDirectoryId, voterDirectoryId, preVote } = partition;
    const reply = await this.#answer({
      kind: 'vote',
      epoch,
      candidate: { id: replicaId, directoryId: replicaDirectoryId },
      voter: receiverOf(request.voterId, voterDirectoryId),
      end: { epoch: partition.lastOffsetEpoch, endOffset: partition.lastOffset },
      preVote,
    });
    if (reply?.kind !== 'vote') return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, topics: [] };
    const answer = { partitionIndex: 0, ...headerOf(reply), voteGranted: reply.granted };
    return { errorCode: ErrorCode.NONE, topics: onMetadata(answer), nodeEndpoints: nodesOf(reply.leader, listener) };
  }

  async beginQuorumEpoch(request: BeginQuorumEpochRequest, listener: string): Promise<BeginQuorumEpochResponse> {
    const { partition, errorCode } = this.#find(request);
    if (partition === undefined) return { errorCode, topics: [] };
    const { leaderId, leaderEpoch: epoch, voterDirectoryId } = partition;
    return this.#answerEpoch(listener, {
      kind: 'beginEpoch',
      epoch,
      leader: { id: leaderId, endpoints: namedInUpperCase(request.leaderEndpoints) },
      voter: receiverOf(request.voterId, voterDirectoryId),
    });
  }

  async endQuorumEpoch(request: EndQuorumEpochRequest, listener: string): Promise<EndQuorumEpochResponse> {
    const { partition, errorCode } = this.#find(request);
    if (partition === undefined) return { errorCode, topics: [] };
    const { leaderId, leaderEpoch: epoch, preferredCandidates, preferredSuccessors } = partition;
    const successors =
      preferredCandidates.length > 0
        ? preferredCandidates.map(({ candidateId: id, candidateDirectoryId: directoryId }) => ({ id, directoryId }))
        : preferredSuccessors.map((id) => ({ id, directoryId: ZERO_UUID }));
    const leader = { id: leaderId, endpoints: namedInUpperCase(request.leaderEndpoints) };
    return this.#answerEpoch(listener, { kind: 'endEpoch', epoch, leader, successors });
  }

  async #answerEpoch(
    listener: string,
    request: Extract<PeerRequest, { kind: 'beginEpoch' | 'endEpoch' }>,
  ): Promise<BeginQuorumEpochResponse> {
    const reply = await this.#answer(request);
    if (reply === undefined || !('leader' in reply)) return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, topics: [] };
    const topics = onMetadata({ partitionIndex: 0, ...headerOf(reply) });
    return { errorCode: ErrorCode.NONE, topics, nodeEndpoints: nodesOf(reply.leader, listener) };
  }

  /** Waits for new records for up to `maxWaitMs`. */
  async fetch(request: FetchRequest, listener: string, cancellation: FetchCancellation): Promise<FetchResponse> {
    const partition = request.topics[0]?.partitions[0];
    if (!this.#isLocalCluster(request.clusterId)) return fetchError(ErrorCode.INCONSISTENT_CLUSTER_ID);
    if (partition?.partition !== 0 || request.maxWaitMs < 0) return fetchError(ErrorCode.INVALID_REQUEST);
    const { node, readLog } = this.#dependencies;
    // Brokers in ZooKeeper mode send no epochs (`StreamFollower`), and can reach a Raft log during a migration to KRaft.
    const isWithoutEpochs = partition.currentLeaderEpoch < 0;
    let stopListening = (): void => undefined;
    const reply = await new Promise<FetchReply | undefined>((resolve) => {
      const endWait = node.fetch(
        {
          kind: 'fetch',
          epoch: isWithoutEpochs ? node.state.epoch : partition.currentLeaderEpoch,
          replica: { id: request.replicaState.replicaId, directoryId: partition.replicaDirectoryId },
          offset: partition.fetchOffset,
          lastEpoch: isWithoutEpochs ? Math.max(0, partition.lastFetchedEpoch) : partition.lastFetchedEpoch,
          highWatermark: partition.highWatermark,
        },
        cancellation.cancelled ? 0 : request.maxWaitMs,
        resolve,
      );
      stopListening = cancellation.onCancel(endWait);
    });
    // The cancellation lives as long as the connection.
    stopListening();
    if (reply === undefined) return fetchError(ErrorCode.KAFKA_STORAGE_ERROR);
    const { position, errorCode, highWatermark, startOffset, leader } = reply;
    const hasRecords = errorCode === ErrorCode.NONE && position.kind === 'records';
    const records = hasRecords ? await readLog(partition.fetchOffset, request.maxBytes) : Buffer.alloc(0);
    if (!(await this.#dependencies.isElectionStored())) return fetchError(ErrorCode.KAFKA_STORAGE_ERROR);
    const answer = {
      partitionIndex: 0,
      errorCode,
      highWatermark,
      logStartOffset: startOffset,
      currentLeader: { leaderId: leader?.id ?? -1, leaderEpoch: reply.epoch },
      divergingEpoch: position.kind === 'diverging' ? position.end : {},
      snapshotId: position.kind === 'snapshot' ? { endOffset: position.id.offset, epoch: position.id.epoch } : {},
      abortedTransactions: null,
      records,
    };
    return {
      sessionId: 0,
      responses: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_UUID, partitions: [answer] }],
      nodeEndpoints: nodesOf(leader, listener),
    };
  }

  async fetchSnapshot(request: FetchSnapshotRequest, listener: string): Promise<FetchSnapshotResponse> {
    const [topic] = request.topics;
    const partition = topic?.partitions[0];
    if (!this.#isLocalCluster(request.clusterId)) return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, topics: [] };
    if (topic === undefined || partition === undefined) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] };
    const { snapshotId, position, currentLeaderEpoch: epoch, replicaDirectoryId } = partition;
    const id = { offset: snapshotId.endOffset, epoch: snapshotId.epoch };
    const replica = { id: request.replicaId, directoryId: replicaDirectoryId };
    const reply = await this.#answer({ kind: 'fetchSnapshot', epoch, replica, id, position });
    if (reply?.kind !== 'fetchSnapshot') return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, topics: [] };
    const maxBytes = Math.max(1, Math.min(request.maxBytes, MAX_PART_BYTES));
    const isKnown = topic.name === METADATA_TOPIC && partition.partition === 0;
    const part =
      reply.errorCode === ErrorCode.NONE && isKnown && id.offset > 0
        ? await this.#dependencies.readSnapshot(id, Math.max(0, position), maxBytes)
        : undefined;
    const errorCode = !isKnown
      ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
      : reply.errorCode !== ErrorCode.NONE
        ? reply.errorCode
        : part === undefined
          ? ErrorCode.SNAPSHOT_NOT_FOUND
          : position < 0 || position >= part.size
            ? ErrorCode.POSITION_OUT_OF_RANGE
            : ErrorCode.NONE;
    const answer = {
      index: partition.partition,
      errorCode,
      snapshotId,
      currentLeader: { leaderId: reply.leader?.id ?? -1, leaderEpoch: reply.epoch },
      size: part?.size ?? 0,
      position,
      unalignedRecords: part !== undefined && errorCode === ErrorCode.NONE ? part.bytes : Buffer.alloc(0),
    };
    return {
      errorCode: ErrorCode.NONE,
      topics: [{ name: topic.name, partitions: [answer] }],
      nodeEndpoints: nodesOf(reply.leader, listener),
    };
  }

  describeQuorum(request: DescribeQuorumRequest): DescribeQuorumResponse {
    const { node, clock } = this.#dependencies;
    const now = { ms: clock.monotonicMs(), timestamp: clock.wallMs() };
    return describeQuorum(request, node.state, now);
  }

  async updateRaftVoter(request: UpdateRaftVoterRequest, listener: string): Promise<UpdateRaftVoterResponse> {
    if (!this.#isLocalCluster(request.clusterId)) return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID };
    const { minSupportedVersion: min, maxSupportedVersion: max } = request.kRaftVersionFeature;
    const reply = await this.#answer({
      kind: 'updateVoter',
      epoch: request.currentLeaderEpoch,
      voter: {
        id: request.voterId,
        directoryId: request.voterDirectoryId,
        endpoints: namedInUpperCase(request.listeners),
        kraftVersions: { min, max },
      },
    });
    if (reply === undefined || !('leader' in reply)) return { errorCode: ErrorCode.KAFKA_STORAGE_ERROR };
    const { errorCode, leaderId, leaderEpoch } = headerOf(reply);
    const [node] = nodesOf(reply.leader, listener);
    const currentLeader = { leaderId, leaderEpoch, host: node?.host ?? '', port: node?.port ?? 0 };
    return { errorCode, currentLeader };
  }

  addRaftVoter(request: AddRaftVoterRequest): Promise<AddRaftVoterResponse> {
    const { clusterId, voterId, voterDirectoryId, listeners, ackWhenCommitted } = request;
    const replica = { id: voterId, directoryId: voterDirectoryId };
    const endpoints = namedInUpperCase(listeners);
    return this.#changeVoters(clusterId, { kind: 'addVoter', replica, endpoints, waitsForCommit: ackWhenCommitted });
  }

  removeRaftVoter({ clusterId, voterId, voterDirectoryId }: RemoveRaftVoterRequest): Promise<RemoveRaftVoterResponse> {
    const replica = { id: voterId, directoryId: voterDirectoryId };
    return this.#changeVoters(clusterId, { kind: 'removeVoter', replica });
  }

  #changeVoters(
    clusterId: string | null,
    request: Extract<PeerRequest, { kind: 'addVoter' | 'removeVoter' }>,
  ): Promise<AddRaftVoterResponse> {
    const { id, directoryId } = request.replica;
    if (!this.#isLocalCluster(clusterId)) {
      const errorMessage = `the cluster id ${clusterId} does not match the id of this cluster, ${this.#clusterId}`;
      return Promise.resolve({ errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, errorMessage });
    }
    if (id < 0 || directoryId === ZERO_UUID) {
      const errorMessage = 'the request needs the id and the directory id of a voter';
      return Promise.resolve({ errorCode: ErrorCode.INVALID_REQUEST, errorMessage });
    }
    return new Promise((resolve) => {
      this.#dependencies.node.changeVoters(request, (reply) => {
        resolve(reply ?? { errorCode: ErrorCode.KAFKA_STORAGE_ERROR, errorMessage: null });
      });
    });
  }

  async #answer(request: Parameters<RaftNode['answer']>[0]): Promise<PeerReply | undefined> {
    const reply = this.#dependencies.node.answer(request);
    return (await this.#dependencies.isElectionStored()) ? reply : undefined;
  }

  #isLocalCluster(clusterId: string | null): boolean {
    return clusterId === null || clusterId === this.#clusterId;
  }

  /** The request for the metadata partition, or why there is none. */
  #find<Partition extends { readonly partitionIndex: number }>(request: {
    readonly clusterId: string | null;
    readonly topics: readonly { readonly topicName: string; readonly partitions: readonly Partition[] }[];
  }): { readonly partition: Partition | undefined; readonly errorCode: ErrorCode } {
    if (!this.#isLocalCluster(request.clusterId)) {
      return { partition: undefined, errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID };
    }
    const [topic] = request.topics;
    const partition = topic?.partitions[0];
    const isMetadata =
      request.topics.length === 1 &&
      topic?.topicName === METADATA_TOPIC &&
      topic.partitions.length === 1 &&
      partition?.partitionIndex === 0;
    return isMetadata
      ? { partition, errorCode: ErrorCode.NONE }
      : { partition: undefined, errorCode: ErrorCode.INVALID_REQUEST };
  }
}

function fetchError(errorCode: ErrorCode): FetchResponse {
  return { errorCode, sessionId: 0, responses: [] };
}

/** Older API versions do not identify the recipient. */
function receiverOf(id: number, directoryId: string): ReplicaKey | undefined {
  return id < 0 ? undefined : { id, directoryId };
}

function headerOf(reply: Extract<PeerReply, { leader: unknown }>): {
  readonly errorCode: ErrorCode;
  readonly leaderId: number;
  readonly leaderEpoch: number;
} {
  return { errorCode: reply.errorCode, leaderId: reply.leader?.id ?? -1, leaderEpoch: reply.epoch };
}

/** The address of the leader on the listener of the request. */
function nodesOf(
  leader: Leader | undefined,
  listener: string,
): { readonly nodeId: number; readonly host: string; readonly port: number }[] {
  const endpoint = leader?.endpoints.find(({ name }) => name === listener) ?? leader?.endpoints[0];
  if (leader === undefined || endpoint === undefined) return [];
  return [{ nodeId: leader.id, host: endpoint.host, port: endpoint.port }];
}

function namedInUpperCase(endpoints: readonly Endpoint[]): Endpoint[] {
  return endpoints.map(({ name, host, port }) => ({ name: name.toUpperCase(), host, port }));
}
