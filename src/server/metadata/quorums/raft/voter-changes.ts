/**
 * The leader's handling of voter and `kraft.version` changes (KIP-853). Each change must commit before the next begins,
 * so that any two consecutive majorities overlap.
 */
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { epochReply } from './elections.ts';
import { checkLeadership, nextPosition, recordVoterContact, resignationMs } from './leadership.ts';
import { changeRecord, controlBatchOf } from './log-batch.ts';
import type {
  AddVoterRequest,
  ChangeVoterReply,
  EpochReply,
  RemoveVoterRequest,
  UpdateVoterRequest,
  VersionsResponse,
} from './messages.ts';
import { latestKraftVersion, offsetOfVoters } from './quorum-history.ts';
import type { LeaderRole, RaftEvent, VoterChange } from './raft-state.ts';
import type { Turn } from './turn.ts';
import {
  hasChanged,
  isSameReplica,
  majorityOf,
  matchesVoter,
  type Voter,
  type VoterSet,
  withoutVoter,
  withVoter,
} from './voters.ts';

/** A new voter must have fetched within this time. */
const MAX_FETCH_AGE_MS = 3_600_000;

type Kind = ChangeVoterReply['kind'];

/** Returns undefined if the reply follows when the change is committed. */
export function handleAddVoter(turn: Turn, requestId: number, request: AddVoterRequest): ChangeVoterReply | undefined {
  const { replica, endpoints, waitsForCommit } = request;
  const rejected = rejectChange(turn, 'addVoter');
  if (rejected !== undefined) return rejected;
  if (turn.voters.some(({ id }) => id === replica.id)) {
    return changeReply('addVoter', ErrorCode.DUPLICATE_VOTER, `node ${replica.id} is already a voter`);
  }
  const peer = turn.peerOf({ ...replica, endpoints });
  if (peer === undefined) return changeReply('addVoter', ErrorCode.INVALID_REQUEST, 'the voter has no address');
  if (!turn.send(peer, { kind: 'versions' })) {
    return changeReply('addVoter', ErrorCode.REQUEST_TIMED_OUT, 'the new voter is not ready to receive requests');
  }
  beginChange(turn, {
    kind: 'addVoter',
    requestId,
    candidate: { replica, endpoints },
    waitsForCommit,
    offset: -1,
    expiresAtMs: turn.now.ms + turn.options.requestTimeoutMs,
  });
  return undefined;
}

/** Handles the new voter's ApiVersions response. The voter must be caught up, or it would delay later commits. */
export function handleVersions(turn: Turn, { errorCode, kraftVersions }: VersionsResponse): boolean {
  const { role, history } = turn.state;
  if (role.kind !== 'leader' || role.change?.candidate === undefined) return true;
  const { change } = role;
  const { replica, endpoints } = role.change.candidate;
  const known = role.replicas.get(replica.id);
  const isCaughtUp =
    isSameReplica(known?.key, replica) && known!.caughtUpMs >= 0 && known!.fetchedMs > turn.now.ms - MAX_FETCH_AGE_MS;
  const level = latestKraftVersion(history);
  const problem =
    errorCode !== ErrorCode.NONE
      ? { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: 'the new voter did not report its versions' }
      : level < kraftVersions.min || level > kraftVersions.max
        ? {
            errorCode: ErrorCode.INVALID_REQUEST,
            errorMessage: `the new voter does not support kraft.version ${level}`,
          }
        : isCaughtUp
          ? undefined
          : { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: 'the new voter has not caught up yet' };
  if (problem !== undefined) {
    endChange(turn, role, problem);
    return errorCode === ErrorCode.NONE;
  }
  // The leader was the only voter, so its check-quorum timer starts now.
  if (turn.otherVoters.length === 0) turn.update({ role: { ...role, resignAtMs: resignationMs(turn) } });
  const offset = appendVoters(turn, withVoter(turn.voters, { ...replica, endpoints, kraftVersions }));
  const { requestId, waitsForCommit } = change;
  if (!waitsForCommit && requestId !== undefined) {
    turn.outputs.push({ kind: 'changed', requestId, errorCode: ErrorCode.NONE, errorMessage: null });
  }
  beginChange(turn, { ...change, candidate: undefined, offset, requestId: waitsForCommit ? requestId : undefined });
  return true;
}

export function handleRemoveVoter(
  turn: Turn,
  requestId: number,
  { replica }: RemoveVoterRequest,
): ChangeVoterReply | undefined {
  const rejected = rejectChange(turn, 'removeVoter');
  if (rejected !== undefined) return rejected;
  const voter = turn.voters.find((known) => isSameReplica(known, replica));
  if (voter === undefined || turn.voters.length === 1) {
    const reason = voter === undefined ? 'is not a voter' : 'is the only voter';
    return changeReply('removeVoter', ErrorCode.VOTER_NOT_FOUND, `node ${replica.id} with this directory ${reason}`);
  }
  const remaining = withoutVoter(turn.voters, replica.id);
  const absent = remaining.filter((other) => isAbsent(turn, other)).map(({ id }) => id);
  // The change could not be committed, and no leader could be elected to undo it.
  if (remaining.length - absent.length < majorityOf(remaining)) {
    const reason = `the remaining voters would have no majority, because these do not follow the leader: ${absent.join(', ')}. Start or remove them first`;
    return changeReply('removeVoter', ErrorCode.REQUEST_TIMED_OUT, reason);
  }
  beginChange(turn, {
    kind: 'removeVoter',
    requestId,
    candidate: undefined,
    waitsForCommit: true,
    offset: appendVoters(turn, remaining),
    expiresAtMs: turn.now.ms + turn.options.requestTimeoutMs,
  });
  return undefined;
}

/** Whether the voter has stopped fetching, or its node runs with another directory. */
function isAbsent({ state: { role }, options, now }: Turn, voter: Voter): boolean {
  if (role.kind !== 'leader' || matchesVoter(voter, options.self)) return false;
  const replica = role.replicas.get(voter.id);
  if (replica !== undefined && !matchesVoter(voter, replica.key)) return true;
  return now.ms - Math.max(role.sinceMs, replica?.fetchedMs ?? -1) > options.fetchTimeoutMs;
}

/** Returns an error reply if the voters cannot be changed right now. */
function rejectChange(turn: Turn, kind: Kind): ChangeVoterReply | undefined {
  const { role, epoch, history } = turn.state;
  if (role.kind !== 'leader') return changeReply(kind, checkLeadership(turn, epoch), 'this node is not the leader');
  if (!canChange(turn, role)) {
    return changeReply(kind, ErrorCode.REQUEST_TIMED_OUT, 'an earlier voter change is not committed yet');
  }
  const level = latestKraftVersion(history);
  return level > 0
    ? undefined
    : changeReply(kind, ErrorCode.UNSUPPORTED_VERSION, `the voters are fixed while kraft.version is ${level}`);
}

/** Whether all earlier changes are committed, and this leader has committed a record of its own. */
function canChange({ state }: Turn, role: LeaderRole): boolean {
  const isEstablished = state.highWatermark > role.startOffset;
  return role.change === undefined && isEstablished && (offsetOfVoters(state.history) ?? -1) < state.highWatermark;
}

function changeReply(kind: Kind, errorCode: ErrorCode, errorMessage: string | null): ChangeVoterReply {
  return { kind, errorCode, errorMessage };
}

function beginChange(turn: Turn, change: VoterChange): void {
  const { role } = turn.state;
  if (role.kind === 'leader') turn.update({ role: { ...role, change } });
}

/** Abandons a change that was not written, or whose request has timed out. */
export function endChange(
  turn: Turn,
  role: LeaderRole,
  result: { readonly errorCode: ErrorCode; readonly errorMessage: string | null },
): void {
  const requestId = role.change?.requestId;
  if (requestId !== undefined) turn.outputs.push({ kind: 'changed', requestId, ...result });
  turn.update({ role: { ...role, change: undefined } });
}

function appendVoters(turn: Turn, voters: VoterSet): number {
  const batch = controlBatchOf([changeRecord({ voters })], nextPosition(turn));
  turn.append([batch]);
  return batch.baseOffset;
}

export function handleUpdateVoter(turn: Turn, { epoch, voter }: UpdateVoterRequest): EpochReply {
  const errorCode = checkLeadership(turn, epoch);
  const { role, history } = turn.state;
  if (errorCode !== ErrorCode.NONE || role.kind !== 'leader') return epochReply(turn, 'updateVoter', errorCode);
  if (!canChange(turn, role)) return epochReply(turn, 'updateVoter', ErrorCode.REQUEST_TIMED_OUT);
  const level = latestKraftVersion(history);
  const { min, max } = voter.kraftVersions;
  if (level < min || level > max || voter.endpoints.length === 0) {
    return epochReply(turn, 'updateVoter', ErrorCode.INVALID_REQUEST);
  }
  const known = turn.voters.find((other) => matchesVoter(other, voter));
  if (known === undefined) return epochReply(turn, 'updateVoter', ErrorCode.VOTER_NOT_FOUND);
  storeUpdate(turn, role, known, voter);
  recordVoterContact(turn, voter);
  return epochReply(turn, 'updateVoter', ErrorCode.NONE);
}

/** With `kraft.version` 0 the log has no voters, so the leader keeps the update in memory. */
function storeUpdate(turn: Turn, role: LeaderRole, known: Voter, voter: Voter): void {
  if (latestKraftVersion(turn.state.history) === 0) {
    turn.update({ role: { ...role, reportedVoters: withVoter(role.reportedVoters, voter) } });
  } else if (hasChanged(known, voter)) {
    appendVoters(turn, withVoter(turn.voters, voter));
  }
}

/** Raises `kraft.version`. */
export function upgrade(turn: Turn, event: Extract<RaftEvent, { kind: 'upgrade' }>): void {
  const { id: requestId, kraftVersion, validateOnly } = event;
  const { role, history } = turn.state;
  const errorMessage =
    role.kind === 'leader' ? upgradeProblem(turn, role, kraftVersion) : 'this node is not the leader';
  const errorCode = errorMessage === null ? ErrorCode.NONE : ErrorCode.INVALID_UPDATE_VERSION;
  turn.outputs.push({ kind: 'changed', requestId, errorCode, errorMessage });
  if (role.kind !== 'leader' || errorMessage !== null || validateOnly) return;
  if (kraftVersion === latestKraftVersion(history)) return;
  const records = [changeRecord({ kraftVersion }), changeRecord({ voters: role.reportedVoters })];
  turn.append([controlBatchOf(records, nextPosition(turn))]);
}

function upgradeProblem(turn: Turn, { reportedVoters }: LeaderRole, kraftVersion: number): string | null {
  const level = latestKraftVersion(turn.state.history);
  if (kraftVersion < level) return `kraft.version cannot be lowered from ${level} to ${kraftVersion}`;
  const unable = reportedVoters.find(({ kraftVersions: { min, max } }) => kraftVersion < min || kraftVersion > max);
  return kraftVersion === level || unable === undefined
    ? null
    : `voter ${unable.id} has not reported that it supports kraft.version ${kraftVersion}`;
}
