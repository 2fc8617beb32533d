/** Sends a quorum node's requests to its peers, using Kafka's protocol. */

import { messageOf, SluiceError } from '../../../../common/base/errors.ts';
import type { Logger } from '../../../../common/base/logging/logger.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { METADATA_TOPIC_UUID, ZERO_UUID } from '../../../../common/base/uuid.ts';
import { addRaftVoter } from '../../../../common/protocol/apis/add-raft-voter.ts';
import { apiVersions } from '../../../../common/protocol/apis/api-versions.ts';
import { beginQuorumEpoch } from '../../../../common/protocol/apis/begin-quorum-epoch.ts';
import { endQuorumEpoch } from '../../../../common/protocol/apis/end-quorum-epoch.ts';
import { fetch } from '../../../../common/protocol/apis/fetch.ts';
import { fetchSnapshot } from '../../../../common/protocol/apis/fetch-snapshot.ts';
import { removeRaftVoter } from '../../../../common/protocol/apis/remove-raft-voter.ts';
import { updateRaftVoter } from '../../../../common/protocol/apis/update-raft-voter.ts';
import { vote } from '../../../../common/protocol/apis/vote.ts';
import { ErrorCode, errorName } from '../../../../common/protocol/error-codes.ts';
import type { Api, DecodedFields, Fields } from '../../../../common/protocol/schema.ts';
import type { ConnectionClass } from '../../../connections/nodes/connection-classes.ts';
import type { Nodes } from '../../../connections/nodes/node-client.ts';
import { NODE_SOFTWARE, type RequestBody } from '../../../connections/nodes/node-connection.ts';
import { type Address, isRefused } from '../../../connections/nodes/node-connector.ts';
import { METADATA_TOPIC } from '../metadata-log.ts';
import { splitBatches } from './log-batch.ts';
import type {
  AddVoterRequest,
  BeginEpochRequest,
  EndEpochRequest,
  FetchRequest,
  FetchSnapshotRequest,
  Leader,
  Peer,
  PeerRequest,
  PeerResponse,
  RemoveVoterRequest,
  UpdateVoterRequest,
  VoteRequest,
} from './messages.ts';
import type { Outcome } from './raft-node.ts';
import { keyOf } from './turn.ts';

export interface PeerClientOptions {
  readonly clusterId: string;
  /** The name of the listener whose addresses other nodes return. */
  readonly listener: string;
  /** The epoch of this broker, -1 before it has registered. */
  readonly brokerEpoch: () => number;
  readonly requestTimeoutMs: number;
  readonly fetchMaxBytes: number;
  readonly fetchSnapshotMaxBytes: number;
}

export interface PeerClientDependencies {
  readonly logger: Logger;
  readonly controllers: Nodes<Address>;
}

/** How long the leader waits for new records. */
const MAX_WAIT_MS = 500;

/**
 * Requests that block on the peer or have large responses use separate connections, so they cannot delay an election.
 */
const CONNECTION_CLASS_BY_API: ReadonlyMap<number, ConnectionClass> = new Map([
  [fetch.key, 'metadataLog'],
  [fetchSnapshot.key, 'metadataLog'],
  [addRaftVoter.key, 'voterChange'],
  [removeRaftVoter.key, 'voterChange'],
  [updateRaftVoter.key, 'voterChange'],
]);

export class PeerClient {
  readonly #options: PeerClientOptions;
  readonly #dependencies: PeerClientDependencies;
  #isClosed = false;

  constructor(options: PeerClientOptions, dependencies: PeerClientDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** Resolves with the response or the reason for the failure. */
  send(to: Peer, request: PeerRequest): Promise<Outcome> {
    return this.#request(to, request).then(
      (response) => ({ kind: 'response', response }),
      (error: unknown) => {
        const { logger } = this.#dependencies;
        logger.debug('A request to a controller failed', {
          to: keyOf(to),
          request: request.kind,
          reason: messageOf(error),
        });
        return { kind: 'failure', refused: isRefused(error), error };
      },
    );
  }

  async #request(to: Peer, request: PeerRequest): Promise<PeerResponse> {
    switch (request.kind) {
      case 'vote':
        return this.#vote(to, request);
      case 'beginEpoch':
        return this.#beginEpoch(to, request);
      case 'endEpoch':
        return this.#endEpoch(to, request);
      case 'fetch':
        return this.#fetch(to, request);
      case 'fetchSnapshot':
        return this.#fetchSnapshot(to, request);
      case 'updateVoter':
        return this.#updateVoter(to, request);
      case 'addVoter':
      case 'removeVoter':
        return this.#changeVoters(to, request);
      default:
        return this.#versions(to);
    }
  }

  async #call<Req extends Fields, Res extends Fields>(
    to: Peer,
    api: Api<Req, Res>,
    body: RequestBody<Req>,
    { timeoutMs = this.#options.requestTimeoutMs }: { readonly timeoutMs?: number } = {},
  ): Promise<DecodedFields<Res>> {
    if (this.#isClosed) throw new SluiceError('CHANNEL_CLOSED', 'the quorum was closed');
    const connectionClass = CONNECTION_CLASS_BY_API.get(api.key) ?? 'election';
    return this.#dependencies.controllers.request(to, api, body, { connectionClass, timeoutMs });
  }

  async #vote(to: Peer, { epoch, candidate, voter, end, preVote }: VoteRequest): Promise<PeerResponse> {
    const partition = {
      partitionIndex: 0,
      replicaEpoch: epoch,
      replicaId: candidate.id,
      replicaDirectoryId: candidate.directoryId,
      voterDirectoryId: voter?.directoryId ?? ZERO_UUID,
      lastOffsetEpoch: end.epoch,
      lastOffset: end.endOffset,
      preVote,
    };
    const { clusterId } = this.#options;
    const body = { clusterId, voterId: voter?.id ?? -1, topics: onMetadata(partition) };
    const response = await this.#call(to, vote, body).catch((error: unknown) => {
      if (preVote && error instanceof SluiceError && error.code === 'UNSUPPORTED_VERSION') return undefined;
      throw error;
    });
    // Kafka 3 has no pre-vote (KIP-996). Count it as granted: only the real election reveals such a voter's vote.
    if (response === undefined)
      return { kind: 'vote', granted: true, errorCode: ErrorCode.NONE, epoch, leader: undefined };
    const answer = partitionIn(response);
    return { kind: 'vote', granted: answer.voteGranted, ...this.#header(answer, response.nodeEndpoints) };
  }

  async #beginEpoch(to: Peer, { epoch, leader, voter }: BeginEpochRequest): Promise<PeerResponse> {
    const voterDirectoryId = voter?.directoryId ?? ZERO_UUID;
    const response = await this.#call(to, beginQuorumEpoch, {
      clusterId: this.#options.clusterId,
      voterId: voter?.id ?? -1,
      topics: onMetadata({ partitionIndex: 0, voterDirectoryId, leaderId: leader.id, leaderEpoch: epoch }),
      leaderEndpoints: leader.endpoints,
    });
    return { kind: 'beginEpoch', ...this.#header(partitionIn(response), response.nodeEndpoints) };
  }

  async #endEpoch(to: Peer, { epoch, leader, successors }: EndEpochRequest): Promise<PeerResponse> {
    const preferredCandidates = successors.map(({ id, directoryId }) => {
      return { candidateId: id, candidateDirectoryId: directoryId };
    });
    const response = await this.#call(to, endQuorumEpoch, {
      clusterId: this.#options.clusterId,
      topics: onMetadata({
        partitionIndex: 0,
        leaderId: leader.id,
        leaderEpoch: epoch,
        preferredSuccessors: successors.map(({ id }) => id),
        preferredCandidates,
      }),
      leaderEndpoints: leader.endpoints,
    });
    return { kind: 'endEpoch', ...this.#header(partitionIn(response), response.nodeEndpoints) };
  }

  async #fetch(to: Peer, { epoch, replica, offset, lastEpoch, highWatermark }: FetchRequest): Promise<PeerResponse> {
    const { clusterId, brokerEpoch, fetchMaxBytes, requestTimeoutMs } = this.#options;
    const partition = {
      partition: 0,
      currentLeaderEpoch: epoch,
      fetchOffset: offset,
      lastFetchedEpoch: lastEpoch,
      logStartOffset: -1,
      partitionMaxBytes: 0,
      replicaDirectoryId: replica.directoryId,
      highWatermark,
    };
    const body = {
      clusterId,
      replicaState: { replicaId: replica.id, replicaEpoch: brokerEpoch() },
      maxWaitMs: MAX_WAIT_MS,
      minBytes: 0,
      maxBytes: fetchMaxBytes,
      topics: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_UUID, partitions: [partition] }],
      forgottenTopicsData: [],
    };
    const response = await this.#call(to, fetch, body, { timeoutMs: MAX_WAIT_MS + requestTimeoutMs });
    checkError(response.errorCode);
    const answer = response.responses[0]?.partitions[0];
    if (answer === undefined) throw malformed();
    const { divergingEpoch, snapshotId } = answer;
    const position =
      divergingEpoch.epoch >= 0
        ? { kind: 'diverging' as const, end: { epoch: divergingEpoch.epoch, endOffset: divergingEpoch.endOffset } }
        : snapshotId.endOffset >= 0
          ? { kind: 'snapshot' as const, id: { offset: snapshotId.endOffset, epoch: snapshotId.epoch } }
          : { kind: 'records' as const };
    const header = { errorCode: answer.errorCode, ...answer.currentLeader };
    return {
      kind: 'fetch',
      ...this.#header(header, response.nodeEndpoints),
      position,
      highWatermark: answer.highWatermark,
      startOffset: answer.logStartOffset,
      batches: answer.records === null ? [] : splitBatches(answer.records),
    };
  }

  async #fetchSnapshot(to: Peer, { epoch, replica, id, position }: FetchSnapshotRequest): Promise<PeerResponse> {
    const partition = {
      partition: 0,
      currentLeaderEpoch: epoch,
      snapshotId: { endOffset: id.offset, epoch: id.epoch },
      position,
      replicaDirectoryId: replica.directoryId,
    };
    const response = await this.#call(to, fetchSnapshot, {
      clusterId: this.#options.clusterId,
      replicaId: replica.id,
      maxBytes: this.#options.fetchSnapshotMaxBytes,
      topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
    });
    checkError(response.errorCode);
    const answer = response.topics[0]?.partitions[0];
    if (answer === undefined) throw malformed();
    const header = { errorCode: answer.errorCode, ...answer.currentLeader };
    return {
      kind: 'fetchSnapshot',
      ...this.#header(header, response.nodeEndpoints),
      id: { offset: answer.snapshotId.endOffset, epoch: answer.snapshotId.epoch },
      size: answer.size,
      position: answer.position,
      bytes: answer.unalignedRecords ?? Buffer.alloc(0),
    };
  }

  async #updateVoter(to: Peer, { epoch, voter }: UpdateVoterRequest): Promise<PeerResponse> {
    const { id, directoryId, endpoints, kraftVersions } = voter;
    const { errorCode, currentLeader } = await this.#call(to, updateRaftVoter, {
      clusterId: this.#options.clusterId,
      currentLeaderEpoch: epoch,
      voterId: id,
      voterDirectoryId: directoryId,
      listeners: endpoints,
      kRaftVersionFeature: { minSupportedVersion: kraftVersions.min, maxSupportedVersion: kraftVersions.max },
    });
    const { leaderId, host, port } = currentLeader;
    const nodes = host === '' ? [] : [{ nodeId: leaderId, host, port }];
    return { kind: 'updateVoter', ...this.#header({ errorCode, ...currentLeader }, nodes) };
  }

  async #changeVoters(to: Peer, request: AddVoterRequest | RemoveVoterRequest): Promise<PeerResponse> {
    const { clusterId, requestTimeoutMs } = this.#options;
    const { id: voterId, directoryId: voterDirectoryId } = request.replica;
    const key = { clusterId, voterId, voterDirectoryId };
    const response =
      request.kind === 'removeVoter'
        ? await this.#call(to, removeRaftVoter, key)
        : await this.#call(to, addRaftVoter, (version) => ({
            ...key,
            timeoutMs: requestTimeoutMs,
            listeners: request.endpoints,
            // A version 0 leader always waits for the commit. The request may then time out, but the change proceeds.
            ackWhenCommitted: request.waitsForCommit || version === 0,
          }));
    const { errorCode, errorMessage } = response;
    return { kind: request.kind, errorCode: errorCode as ErrorCode, errorMessage };
  }

  async #versions(to: Peer): Promise<PeerResponse> {
    const { errorCode, supportedFeatures } = await this.#call(to, apiVersions, NODE_SOFTWARE);
    const range = supportedFeatures.find(({ name }) => name === 'kraft.version');
    const kraftVersions = { min: range?.minVersion ?? 0, max: range?.maxVersion ?? 0 };
    return { kind: 'versions', errorCode: errorCode as ErrorCode, kraftVersions };
  }

  /** Extracts the leader information that every response carries. */
  #header(
    { errorCode, leaderId, leaderEpoch }: Readonly<Record<'errorCode' | 'leaderId' | 'leaderEpoch', number>>,
    nodes: readonly { readonly nodeId: BrokerId; readonly host: string; readonly port: number }[],
  ): { readonly errorCode: ErrorCode; readonly epoch: number; readonly leader: Leader | undefined } {
    const node = nodes.find(({ nodeId }) => nodeId === leaderId);
    const endpoints = node === undefined ? [] : [{ name: this.#options.listener, host: node.host, port: node.port }];
    const leader = leaderId < 0 ? undefined : { id: leaderId, endpoints };
    return { errorCode: errorCode as ErrorCode, epoch: leaderEpoch, leader };
  }

  close(): void {
    this.#isClosed = true;
    this.#dependencies.controllers.disconnect(['election', 'metadataLog', 'voterChange']);
  }
}

export function onMetadata<Partition>(
  partition: Partition,
): { readonly topicName: string; readonly partitions: Partition[] }[] {
  return [{ topicName: METADATA_TOPIC, partitions: [partition] }];
}

function partitionIn<Partition>(response: {
  readonly errorCode: number;
  readonly topics: readonly { readonly partitions: readonly Partition[] }[];
}): Partition {
  checkError(response.errorCode);
  const partition = response.topics[0]?.partitions[0];
  if (partition === undefined) throw malformed();
  return partition;
}

/** Throws on a top-level error, such as INCONSISTENT_CLUSTER_ID. */
function checkError(errorCode: number): void {
  if (errorCode === ErrorCode.NONE) return;
  const name = errorName(errorCode);
  const isEmpty = errorCode === ErrorCode.BROKER_NOT_AVAILABLE;
  const message = isEmpty ? 'it is running, but has no metadata' : `the controller rejected the request: ${name}`;
  throw new SluiceError(name, message, { retriable: true });
}

function malformed(): SluiceError {
  return new SluiceError('MALFORMED_RESPONSE', 'the response has no metadata partition');
}
