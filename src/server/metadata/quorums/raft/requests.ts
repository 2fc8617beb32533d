/** The timers of each role, and the requests that it sends. */
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { becomeProspective, becomeUnattached, loseElection } from './elections.ts';
import { localVoter, resign } from './leadership.ts';
import { durableEnd, latestEpoch } from './log-summary.ts';
import type { FetchRequest, Peer, PeerRequest } from './messages.ts';
import { latestKraftVersion } from './quorum-history.ts';
import type { Follower, LeaderRole, Resigned, Votes } from './raft-state.ts';
import type { Turn } from './turn.ts';
import { endChange } from './voter-changes.ts';
import { hasChanged, isVoter, type Voter } from './voters.ts';

/** The backoff after a response from a node that does not know the leader. */
const DISCOVERY_RETRY_MS = 100;

/** Runs the timers that are due. Every transition starts new ones, in the future. */
export function runTimers(turn: Turn): void {
  while (runTimer(turn));
}

function runTimer(turn: Turn): boolean {
  const { role, epoch } = turn.state;
  if (role.kind === 'leader') return runLeaderTimer(turn, role);
  const waits = role.kind === 'unattached' || role.kind === 'follower';
  if (waits && !turn.isVoter) return false;
  if (turn.now.ms < role.electionAtMs) {
    turn.wakeAt(role.electionAtMs);
    return false;
  }
  if (role.kind === 'prospective') loseElection(turn);
  else if (role.kind === 'resigned') becomeUnattached(turn, epoch + 1);
  else becomeProspective(turn);
  return true;
}

function runLeaderTimer(turn: Turn, role: LeaderRole): boolean {
  const { ms } = turn.now;
  const { change } = role;
  if (change !== undefined && change.requestId !== undefined && ms >= change.expiresAtMs) {
    const result = { errorCode: ErrorCode.REQUEST_TIMED_OUT, errorMessage: 'the change is not committed yet' };
    if (change.offset < 0) endChange(turn, role, result);
    else {
      // The record is written, so the change may still be committed.
      turn.outputs.push({ kind: 'changed', requestId: change.requestId, ...result });
      turn.update({ role: { ...role, change: { ...change, requestId: undefined } } });
    }
    return true;
  }
  if (change?.requestId !== undefined) turn.wakeAt(change.expiresAtMs);
  if (turn.otherVoters.length === 0) return false;
  if (ms >= role.resignAtMs) {
    resign(turn);
    return true;
  }
  turn.wakeAt(role.resignAtMs);
  return false;
}

export function sendRequests(turn: Turn): void {
  const { role } = turn.state;
  if (role.kind === 'unattached') findLeader(turn);
  else if (role.kind === 'follower') fetchFromLeader(turn, role);
  else if (role.kind === 'leader') announceEpoch(turn, role);
  else if (role.kind === 'resigned') announceResignation(turn, role);
  else requestVotes(turn, role.votes, role.kind === 'prospective');
}

function requestVotes(turn: Turn, votes: Votes, preVote: boolean): void {
  const { epoch, log } = turn.state;
  const candidate = turn.options.self;
  const end = durableEnd(log);
  for (const voter of turn.otherVoters) {
    if (votes.has(voter.id)) continue;
    sendTo(turn, voter, { kind: 'vote', epoch, candidate, voter: keyOfVoter(voter), end, preVote });
  }
}

/** Every voter must learn of the leader, even one that cannot discover it by itself. */
function announceEpoch(turn: Turn, { replicas }: LeaderRole): void {
  const { epoch, leader } = turn.state;
  const periodMs = turn.options.fetchTimeoutMs / 2;
  for (const voter of turn.otherVoters) {
    const acceptedMs = replicas.get(voter.id)?.acceptedMs ?? Number.NEGATIVE_INFINITY;
    if (acceptedMs + periodMs > turn.now.ms) turn.wakeAt(acceptedMs + periodMs);
    else sendTo(turn, voter, { kind: 'beginEpoch', epoch, leader: leader!, voter: keyOfVoter(voter) });
  }
}

function announceResignation(turn: Turn, { acknowledged, successors }: Resigned): void {
  const { epoch } = turn.state;
  const leader = { id: turn.options.self.id, endpoints: turn.options.endpoints };
  for (const voter of turn.otherVoters) {
    if (!acknowledged.has(voter.id)) sendTo(turn, voter, { kind: 'endEpoch', epoch, leader, successors });
  }
}

function sendTo(turn: Turn, voter: Voter, request: PeerRequest): void {
  const peer = turn.peerOf(voter);
  if (peer !== undefined) turn.send(peer, request);
}

function keyOfVoter({ id, directoryId }: Voter): { id: number; directoryId: string } {
  return { id, directoryId };
}

/**
 * Sends one fetch at a time. The offset of a fetch acknowledges all records before it, so a controller makes them durable
 * first.
 */
function fetchFromLeader(turn: Turn, role: Follower): void {
  const { leader, log, epoch } = turn.state;
  const peer = leader === undefined ? undefined : turn.peerOf(leader);
  if (peer === undefined) {
    findLeader(turn);
    return;
  }
  if (hasRequestInFlight(turn) || role.snapshot?.isComplete === true) return;
  if (turn.options.isController && log.flushedOffset < log.endOffset) return;
  if (!turn.isReady(peer)) {
    findLeader(turn);
    return;
  }
  if (turn.now.ms >= role.reportAtMs) {
    turn.update({ role: { ...role, reportAtMs: turn.now.ms + turn.options.fetchTimeoutMs } });
    const report = reportFor(turn, role);
    if (report !== undefined) {
      turn.send(peer, report);
      return;
    }
  }
  const replica = turn.options.self;
  if (role.snapshot === undefined) turn.send(peer, nextFetch(turn));
  else turn.send(peer, { kind: 'fetchSnapshot', epoch, replica, ...role.snapshot });
}

/** What to tell the leader about this node: its current addresses, or that it wants to become a voter. */
function reportFor(turn: Turn, { hasReported }: Follower): PeerRequest | undefined {
  const { epoch, history, mayVote } = turn.state;
  const { self, endpoints, isController, isNamedVoter, joinsAutomatically } = turn.options;
  const own = localVoter(turn);
  const known = turn.voters.find(({ id }) => id === self.id);
  const level = latestKraftVersion(history);
  if (known !== undefined && isVoter([known], self)) {
    // While the log is being restored, later records may still replace this voter.
    if (turn.state.asksToVote && mayVote) turn.update({ asksToVote: false });
    const mustReport = level === 0 ? !hasReported : hasChanged(known, own);
    return mustReport ? { kind: 'updateVoter', epoch, voter: own } : undefined;
  }
  if (level === 0 || !isController) return undefined;
  // A voter with the same id but another directory has lost its log, and this node takes its place.
  if (known !== undefined && isNamedVoter && mayVote) turn.update({ asksToVote: true });
  if (!joinsAutomatically && !turn.state.asksToVote) return undefined;
  return known === undefined
    ? { kind: 'addVoter', replica: self, endpoints, waitsForCommit: false }
    : { kind: 'removeVoter', replica: keyOfVoter(known) };
}

/** Any node's fetch response names the leader that it knows. */
function findLeader(turn: Turn): void {
  if (hasRequestInFlight(turn)) return;
  const ready = knownNodes(turn).filter((peer) => turn.isReady(peer));
  const peer = ready[Math.floor(turn.randomBelow(ready.length))];
  if (peer !== undefined) turn.send(peer, nextFetch(turn));
}

function knownNodes(turn: Turn): Peer[] {
  const { bootstrapServers, endpoints } = turn.options;
  const voters = turn.otherVoters.map((voter) => turn.peerOf(voter)).filter((peer) => peer !== undefined);
  const servers = bootstrapServers
    .filter(({ host, port }) => ![...voters, ...endpoints].some((known) => known.host === host && known.port === port))
    .map((address) => ({ id: undefined, ...address }));
  return [...voters, ...servers];
}

function hasRequestInFlight({ state }: Turn): boolean {
  return state.peers.values().some(({ requestId }) => requestId !== undefined);
}

function nextFetch({ state, options }: Turn): FetchRequest {
  const { epoch, log, highWatermark } = state;
  return {
    kind: 'fetch',
    epoch,
    replica: options.self,
    offset: log.endOffset,
    lastEpoch: latestEpoch(log),
    highWatermark,
  };
}

/** The backoff after a failure, or after an unusable response. */
export function retryDelayMs(turn: Turn, wasAnswered: boolean): number {
  return wasAnswered ? DISCOVERY_RETRY_MS : Math.max(1, turn.options.retryBackoffMs);
}
