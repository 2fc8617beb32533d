/** The leader role: writes the epoch's first records, tracks follower progress and advances the high watermark. */
import type { BrokerId, LeaderEpoch, Offset } from '../../../../common/base/units.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { ControlType, quorumControlValue } from '../../../../common/records/control.ts';
import { type ControlRecord, changeRecord, controlBatchOf, type LogBatch } from './log-batch.ts';
import { findPosition } from './log-summary.ts';
import type { EpochReply, FetchReply, FetchRequest, FetchSnapshotReply, FetchSnapshotRequest } from './messages.ts';
import { latestKraftVersion, offsetOfVoters } from './quorum-history.ts';
import type { LeaderRole, RaftState, Replica } from './raft-state.ts';
import type { Turn } from './turn.ts';
import { hasChanged, isVoter, majorityOf, matchesVoter, type ReplicaKey, type Voter, withVoter } from './voters.ts';

/** A leader resigns if a majority has not fetched within this multiple of the fetch timeout (check quorum). */
const RESIGN_FACTOR = 1.5;
export const KRAFT_VERSION_FEATURE = 'kraft.version';
/** The levels of `kraft.version` that this release supports. */
export const SUPPORTED_KRAFT_VERSIONS = { min: 0, max: 1 };

/** This node as a voter. */
export function localVoter({ options }: Turn): Voter {
  return { ...options.self, endpoints: options.endpoints, kraftVersions: SUPPORTED_KRAFT_VERSIONS };
}

/** The deadline by which a majority of the voters must fetch, or the leader resigns. */
export function resignationMs({ now, options }: Turn): number {
  return now.ms + RESIGN_FACTOR * options.fetchTimeoutMs;
}

export function becomeLeader(turn: Turn, grantedBy: readonly BrokerId[]): void {
  const { options, state, voters } = turn;
  const { self, endpoints } = options;
  const role: LeaderRole = {
    kind: 'leader',
    startOffset: state.log.endOffset,
    sinceMs: turn.now.ms,
    replicas: new Map(),
    fetched: new Set(),
    resignAtMs: resignationMs(turn),
    change: undefined,
    reportedVoters: withVoter(voters, localVoter(turn)),
  };
  turn.enter(role, { epoch: state.epoch, vote: undefined, leader: { id: self.id, endpoints } });
  turn.update({ failedElections: 0 });
  turn.append([firstBatch(turn, grantedBy)]);
}

/**
 * Records from earlier epochs commit only together with one from the current epoch, so a new leader writes one
 * immediately. It also writes the voter set if that is known only from the bootstrap snapshot, or if the leader's
 * addresses or versions have changed.
 */
function firstBatch(turn: Turn, grantedBy: readonly BrokerId[]): LogBatch {
  const { voters, state, options } = turn;
  const type = ControlType.LEADER_CHANGE;
  const value = quorumControlValue(type, {
    version: 0,
    leaderId: options.self.id,
    voters: voters.map(({ id }) => ({ voterId: id })),
    grantingVoters: grantedBy.map((voterId) => ({ voterId })),
  });
  const records: ControlRecord[] = [{ type, value }];
  const kraftVersion = latestKraftVersion(state.history);
  const known = voters.find((voter) => matchesVoter(voter, options.self));
  const own = localVoter(turn);
  const isOutdated = offsetOfVoters(state.history) === -1 || (known !== undefined && hasChanged(known, own));
  // A sole voter needs no listener. Without one it keeps its former addresses, because Kafka requires some.
  if (kraftVersion > 0 && isOutdated && own.endpoints.length > 0) {
    records.push(changeRecord({ kraftVersion }), changeRecord({ voters: withVoter(voters, own) }));
  }
  return controlBatchOf(records, nextPosition(turn));
}

/** The position of the next batch that the leader writes. */
export function nextPosition({ state, now }: Turn): { baseOffset: Offset; epoch: LeaderEpoch; timestamp: number } {
  return { baseOffset: state.log.endOffset, epoch: state.epoch, timestamp: now.timestamp };
}

/**
 * Whether the leader has committed a record in its own epoch, and so knows everything that earlier leaders committed. A
 * starting node must not treat the metadata below an older high watermark as complete, because it sets aside the logs
 * of unknown topics.
 */
export function isEstablished({ role, highWatermark }: Pick<RaftState, 'role' | 'highWatermark'>): boolean {
  return role.kind === 'leader' && highWatermark > role.startOffset;
}

/** Resigns, naming the voters with the longest logs as preferred successors. */
export function resign(turn: Turn): void {
  const { role } = turn.state;
  if (role.kind !== 'leader') return;
  const endOf = ({ id }: ReplicaKey): Offset => role.replicas.get(id)?.endOffset ?? -1;
  const successors = [...turn.otherVoters]
    .sort((left, right) => endOf(right) - endOf(left) || left.id - right.id)
    .map(({ id, directoryId }) => ({ id, directoryId }));
  answerChange(turn, role, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  turn.enter(
    { kind: 'resigned', electionAtMs: turn.randomElectionAt(), successors, acknowledged: new Set() },
    turn.state,
  );
}

/** Responds to the request that is waiting for a voter change. */
export function answerChange(turn: Turn, { change }: LeaderRole, errorCode: ErrorCode): void {
  if (change?.requestId === undefined) return;
  turn.outputs.push({ kind: 'changed', requestId: change.requestId, errorCode, errorMessage: null });
}

/** Checks a request that only the leader of the epoch may handle. */
export function checkLeadership({ state }: Turn, epoch: LeaderEpoch): ErrorCode {
  if (epoch < state.epoch) return ErrorCode.FENCED_LEADER_EPOCH;
  if (epoch > state.epoch) return ErrorCode.UNKNOWN_LEADER_EPOCH;
  return state.role.kind === 'leader' ? ErrorCode.NONE : ErrorCode.NOT_LEADER_OR_FOLLOWER;
}

export function handleFetch(turn: Turn, request: FetchRequest): FetchReply {
  const { epoch, replica, offset, lastEpoch } = request;
  const isInvalid = offset < 0 || lastEpoch < 0 || lastEpoch > epoch;
  const errorCode = isInvalid ? ErrorCode.INVALID_REQUEST : checkLeadership(turn, epoch);
  const { log } = turn.state;
  const position = errorCode === ErrorCode.NONE ? findPosition(log, offset, lastEpoch) : { kind: 'records' as const };
  if (errorCode === ErrorCode.NONE && position.kind === 'records') recordFetch(turn, replica, offset);
  return {
    kind: 'fetch',
    errorCode,
    position,
    epoch: turn.state.epoch,
    leader: turn.state.leader,
    highWatermark: errorCode === ErrorCode.NONE && isEstablished(turn.state) ? turn.state.highWatermark : -1,
    startOffset: log.startOffset,
  };
}

/** A follower whose log ends at `offset` has all earlier records. */
function recordFetch(turn: Turn, key: ReplicaKey, offset: Offset): void {
  const { role, log } = turn.state;
  if (role.kind !== 'leader' || key.id < 0 || key.id === turn.options.self.id) return;
  const { ms } = turn.now;
  const known = role.replicas.get(key.id);
  const isSame = known?.key.directoryId === key.directoryId;
  const reachedPreviousEnd = isSame && known.leaderEndOffset > 0 && offset >= known.leaderEndOffset;
  const caughtUpMs =
    offset >= log.endOffset ? ms : reachedPreviousEnd ? known.fetchedMs : isSame ? known.caughtUpMs : -1;
  const replica: Replica = {
    key,
    endOffset: offset,
    fetchedMs: ms,
    caughtUpMs,
    leaderEndOffset: log.endOffset,
    acceptedMs: ms,
  };
  turn.update({ role: { ...role, replicas: new Map(role.replicas).set(key.id, replica) } });
  recordVoterContact(turn, key);
  advanceHighWatermark(turn);
}

/** Postpones the resignation whenever a majority of the voters has fetched. */
export function recordVoterContact(turn: Turn, key: ReplicaKey): void {
  const { role } = turn.state;
  const { voters, options } = turn;
  if (role.kind !== 'leader' || !isVoter(voters, key)) return;
  const fetched = new Set(role.fetched).add(key.id);
  const others = majorityOf(voters) - (isVoter(voters, options.self) ? 1 : 0);
  const hasMajority = fetched.size >= others;
  const resignAtMs = hasMajority ? resignationMs(turn) : role.resignAtMs;
  turn.update({ role: { ...role, fetched: hasMajority ? new Set() : fetched, resignAtMs } });
}

/** Commits the records that are durable on a majority of the voters. */
export function advanceHighWatermark(turn: Turn): void {
  const { role, log, highWatermark } = turn.state;
  if (role.kind !== 'leader') return;
  const ends = turn.voters
    .map((voter) => {
      if (matchesVoter(voter, turn.options.self)) return log.flushedOffset;
      const replica = role.replicas.get(voter.id);
      return replica !== undefined && matchesVoter(voter, replica.key) ? replica.endOffset : -1;
    })
    .sort((left, right) => right - left);
  const committed = ends[majorityOf(turn.voters) - 1] ?? -1;
  if (committed <= role.startOffset || committed <= highWatermark) return;
  turn.update({ highWatermark: committed });
  completeChange(turn, role, committed);
}

/** Completes a voter change once it is committed. A leader that has removed itself then resigns. */
function completeChange(turn: Turn, role: LeaderRole, committed: Offset): void {
  const { change } = role;
  if (change !== undefined && change.offset >= 0 && change.offset < committed) {
    answerChange(turn, role, ErrorCode.NONE);
    turn.update({ role: { ...role, change: undefined } });
  }
  const votersOffset = offsetOfVoters(turn.state.history) ?? -1;
  if (votersOffset < committed && !isVoter(turn.voters, turn.options.self)) resign(turn);
}

export function handleFetchSnapshot(turn: Turn, { epoch, replica }: FetchSnapshotRequest): FetchSnapshotReply {
  const errorCode = checkLeadership(turn, epoch);
  if (errorCode === ErrorCode.NONE) recordVoterContact(turn, replica);
  return { kind: 'fetchSnapshot', errorCode, epoch: turn.state.epoch, leader: turn.state.leader };
}

/** Handles a voter's acknowledgement of BeginQuorumEpoch or EndQuorumEpoch. */
export function handleEpochReply(turn: Turn, from: BrokerId | undefined, reply: EpochReply): boolean {
  const { role } = turn.state;
  if (reply.errorCode !== ErrorCode.NONE) return false;
  if (from === undefined) return true;
  if (role.kind === 'resigned') {
    turn.update({ role: { ...role, acknowledged: new Set(role.acknowledged).add(from) } });
  } else if (role.kind === 'leader') {
    const voter = turn.voters.find(({ id }) => id === from);
    const unknown = { endOffset: -1, fetchedMs: -1, caughtUpMs: -1, leaderEndOffset: -1 };
    const key = { id: from, directoryId: voter?.directoryId ?? '' };
    const replica = { ...unknown, key, ...role.replicas.get(from), acceptedMs: turn.now.ms };
    turn.update({ role: { ...role, replicas: new Map(role.replicas).set(from, replica) } });
  }
  return true;
}
