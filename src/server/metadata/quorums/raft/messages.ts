/**
 * The messages that quorum nodes exchange. They are independent of API versions: `peer-client.ts` and `peer-server.ts`
 * convert them to and from Kafka's messages.
 */
import type { Address } from '../../../../common/base/endpoint.ts';
import type { BrokerId, LeaderEpoch, Offset } from '../../../../common/base/units.ts';
import type { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { SnapshotId } from '../snapshot-file.ts';
import type { LogBatch } from './log-batch.ts';
import type { EpochEnd, FetchPosition } from './log-summary.ts';
import type { Endpoint, ReplicaKey, Voter } from './voters.ts';

/** The receiver of a request. The id of a bootstrap server is unknown. */
export interface Peer extends Address {
  readonly id: BrokerId | undefined;
}

export interface Leader {
  readonly id: BrokerId;
  /** Empty if unknown. */
  readonly endpoints: readonly Endpoint[];
}

export interface VoteRequest {
  readonly kind: 'vote';
  readonly epoch: LeaderEpoch;
  readonly candidate: ReplicaKey;
  /** The voter whose vote is requested. Undefined in version 0. */
  readonly voter: ReplicaKey | undefined;
  /** The end of the candidate's log. */
  readonly end: EpochEnd;
  /** Asks whether the candidate would win, without raising the epoch (KIP-996). */
  readonly preVote: boolean;
}

/** A new leader announces itself. */
export interface BeginEpochRequest {
  readonly kind: 'beginEpoch';
  readonly epoch: LeaderEpoch;
  readonly leader: Leader;
  readonly voter: ReplicaKey | undefined;
}

/** A leader resigns. */
export interface EndEpochRequest {
  readonly kind: 'endEpoch';
  readonly epoch: LeaderEpoch;
  readonly leader: Leader;
  /** The other voters; those with the longest logs first. */
  readonly successors: readonly ReplicaKey[];
}

export interface FetchRequest {
  readonly kind: 'fetch';
  readonly epoch: LeaderEpoch;
  readonly replica: ReplicaKey;
  /** The follower's log end offset. On a voter, everything below it is durable. */
  readonly offset: Offset;
  readonly lastEpoch: LeaderEpoch;
  /** The high watermark that the follower knows, or -1. */
  readonly highWatermark: Offset;
}

export interface FetchSnapshotRequest {
  readonly kind: 'fetchSnapshot';
  readonly epoch: LeaderEpoch;
  readonly replica: ReplicaKey;
  readonly id: SnapshotId;
  readonly position: number;
}

/** A voter reports its current addresses and versions. */
export interface UpdateVoterRequest {
  readonly kind: 'updateVoter';
  readonly epoch: LeaderEpoch;
  readonly voter: Voter;
}

export interface AddVoterRequest {
  readonly kind: 'addVoter';
  readonly replica: ReplicaKey;
  readonly endpoints: readonly Endpoint[];
  /** Whether the response waits until the change is committed. */
  readonly waitsForCommit: boolean;
}

export interface RemoveVoterRequest {
  readonly kind: 'removeVoter';
  readonly replica: ReplicaKey;
}

/** Asks a new voter which levels of `kraft.version` it supports. */
export interface VersionsRequest {
  readonly kind: 'versions';
}

export type PeerRequest =
  | VoteRequest
  | BeginEpochRequest
  | EndEpochRequest
  | FetchRequest
  | FetchSnapshotRequest
  | UpdateVoterRequest
  | AddVoterRequest
  | RemoveVoterRequest
  | VersionsRequest;

/** Every response carries the sender's view of the leader, so a node can learn of a new leader from any peer. */
interface ReplyHeader {
  readonly errorCode: ErrorCode;
  readonly epoch: LeaderEpoch;
  readonly leader: Leader | undefined;
}

export interface VoteReply extends ReplyHeader {
  readonly kind: 'vote';
  readonly granted: boolean;
}

export interface EpochReply extends ReplyHeader {
  readonly kind: 'beginEpoch' | 'endEpoch' | 'updateVoter';
}

export interface FetchReply extends ReplyHeader {
  readonly kind: 'fetch';
  readonly position: FetchPosition;
  /** -1 if unknown. */
  readonly highWatermark: Offset;
  readonly startOffset: Offset;
}

/** Has no snapshot bytes: the caller of the state machine reads and adds them. */
export interface FetchSnapshotReply extends ReplyHeader {
  readonly kind: 'fetchSnapshot';
}

export interface ChangeVoterReply {
  readonly kind: 'addVoter' | 'removeVoter';
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

/** A response as the state machine produces it. For a fetch, the records are added later. */
export type PeerReply = VoteReply | EpochReply | FetchReply | FetchSnapshotReply | ChangeVoterReply;

export interface FetchResponse extends FetchReply {
  readonly batches: readonly LogBatch[];
}

export interface FetchSnapshotResponse extends FetchSnapshotReply {
  readonly id: SnapshotId;
  readonly size: number;
  readonly position: number;
  readonly bytes: Buffer;
}

export interface VersionsResponse {
  readonly kind: 'versions';
  readonly errorCode: ErrorCode;
  readonly kraftVersions: { readonly min: number; readonly max: number };
}

/** A response as the requesting node receives it. */
export type PeerResponse =
  VoteReply | EpochReply | FetchResponse | FetchSnapshotResponse | ChangeVoterReply | VersionsResponse;
