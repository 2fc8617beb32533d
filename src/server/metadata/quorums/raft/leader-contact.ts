/** Tracks whether this node is the leader or in contact with one and, if not, since when and why. */
import type { Clock, Timer } from '../../../../common/base/clock.ts';
import { BoundedMap } from '../../../../common/base/collections/bounded-map.ts';
import { formatEndpoint } from '../../../../common/base/endpoint.ts';
import { messageOf } from '../../../../common/base/errors.ts';
import type { Logger } from '../../../../common/base/logging/logger.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { REJOIN_REMEDY } from './log-comparison.ts';
import type { Peer, PeerResponse } from './messages.ts';
import { latestVoters } from './quorum-history.ts';
import type { Outcome } from './raft-node.ts';
import type { RaftState } from './raft-state.ts';
import { matchesVoter, type ReplicaKey } from './voters.ts';

export interface LeaderContactDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly state: () => RaftState;
  /** Why the last write to the log failed, or undefined if it succeeded. */
  readonly writeProblem: () => string | undefined;
}

/** An election may take this long before the delay is reported. */
const MAX_ELECTION_MS = 3000;
const CHECK_MS = 1000;
const LOG_PERIOD_MS = 30_000;
/** There are few voters and bootstrap servers, but addresses in responses are untrusted input. */
const MAX_PEERS = 64;

export class LeaderContact {
  readonly #self: ReplicaKey;
  readonly #dependencies: LeaderContactDependencies;
  /** The error of the last request, by node id or else by address. */
  readonly #failures = new BoundedMap<BrokerId | string, { readonly peer: Peer; readonly error: unknown }>(MAX_PEERS);
  readonly #timer: Timer;
  #lostMs: number | undefined;
  #fetchedMs: number;
  #loggedMs = Number.NEGATIVE_INFINITY;

  constructor(self: ReplicaKey, dependencies: LeaderContactDependencies) {
    this.#self = self;
    this.#dependencies = dependencies;
    this.#lostMs = this.#fetchedMs = dependencies.clock.monotonicMs();
    this.#timer = dependencies.clock.every(CHECK_MS, () => this.#logProblem(), { keepsProcessAlive: false });
  }

  /** Call it after the state machine has handled the outcome. */
  recordOutcome(peer: Peer, outcome: Outcome): void {
    const key = peer.id ?? formatEndpoint(peer);
    this.#failures.delete(key);
    const error = outcome.kind === 'failure' ? outcome.error : this.#mistakeIn(outcome.response, peer);
    if (outcome.kind === 'failure' || error !== undefined) {
      this.#failures.set(key, { peer, error });
    }
    if (outcome.kind === 'failure') return;
    const { kind, errorCode } = outcome.response;
    const { role } = this.#dependencies.state();
    if (role.kind !== 'follower' || (kind !== 'fetch' && kind !== 'fetchSnapshot')) return;
    if (errorCode === ErrorCode.NONE && role.hasFetched) this.#found();
    else this.#lose();
  }

  /** Detects problems that an operator must fix even though the peer responds. */
  #mistakeIn(response: PeerResponse, { id }: Peer): string | undefined {
    if (response.errorCode === ErrorCode.UNKNOWN_TOPIC_ID) return 'this is not a controller listener';
    const { epoch } = this.#dependencies.state();
    if (response.kind !== 'fetch' || response.epoch >= epoch || response.leader === undefined) return undefined;
    if (id !== undefined && id !== response.leader.id) return undefined;
    return `its leader has epoch ${response.epoch}, but this node has seen epoch ${epoch}. ${REJOIN_REMEDY}`;
  }

  /** Call it after each change of the state. */
  stateChanged({ role }: RaftState): void {
    if (role.kind === 'leader') this.#found();
    else if (role.kind !== 'follower' || !role.hasFetched) this.#lose();
  }

  #found(): void {
    this.#lostMs = undefined;
    this.#fetchedMs = this.#dependencies.clock.monotonicMs();
    this.#loggedMs = Number.NEGATIVE_INFINITY;
  }

  #lose(): void {
    this.#lostMs ??= this.#dependencies.clock.monotonicMs();
  }

  /** The time since this node last stored a response from the leader, or 0 on the leader. */
  get silentMs(): number {
    const { state, clock } = this.#dependencies;
    return state().role.kind === 'leader' ? 0 : clock.monotonicMs() - this.#fetchedMs;
  }

  /** The errors from the peers whose last request failed. */
  get errors(): readonly unknown[] {
    return [...this.#failures.values()].map(({ error }) => error);
  }

  /** Undefined if there is a leader, or an election has just begun. */
  get problem(): string | undefined {
    const lostMs = this.#lostMs;
    return lostMs === undefined || this.#dependencies.clock.monotonicMs() - lostMs < MAX_ELECTION_MS
      ? undefined
      : this.describe();
  }

  /** Why there is no contact with a leader. */
  describe(): string {
    const writeProblem = this.#dependencies.writeProblem();
    if (writeProblem !== undefined) return `this node ${writeProblem}`;
    const voters = this.#voterIds();
    const controllers = voters.length === 0 ? 'controllers' : `controllers ${voters.join(', ')}`;
    const details = [...this.#unreachable(), ...this.#localVote()];
    const cause = details.length === 0 ? 'all respond, but too few of them may vote' : details.join('; ');
    return `there is no active controller, because no majority of the ${controllers} has elected one (${cause})`;
  }

  #voterIds(): BrokerId[] {
    return latestVoters(this.#dependencies.state().history).map(({ id }) => id);
  }

  #unreachable(): string[] {
    const voters = this.#voterIds();
    return [...this.#failures.values()].flatMap(({ peer, error }) => {
      if (peer.id !== undefined && voters.length > 0 && !voters.includes(peer.id)) return [];
      return [`${peer.id === undefined ? formatEndpoint(peer) : `controller ${peer.id}`}: ${messageOf(error)}`];
    });
  }

  #localVote(): string[] {
    const { mayVote, history } = this.#dependencies.state();
    const voter = latestVoters(history).find(({ id }) => id === this.#self.id);
    if (voter === undefined) return [];
    if (!mayVote) return ['this node has lost its metadata, and votes only after a leader has restored it'];
    if (matchesVoter(voter, this.#self)) return [];
    return [`this node has the directory ${this.#self.directoryId}, but the voter has ${voter.directoryId}`];
  }

  #logProblem(): void {
    const { clock, logger, writeProblem } = this.#dependencies;
    const reason = this.problem;
    if (reason === undefined || writeProblem() !== undefined) return;
    if (clock.monotonicMs() - this.#loggedMs < LOG_PERIOD_MS) return;
    this.#loggedMs = clock.monotonicMs();
    logger.warn('Waiting for a majority of the controllers', {
      reason,
      remedy:
        'Start the missing controllers, or correct their addresses. If most of them have permanently lost their metadata, use sluice cluster recover-quorum.',
    });
  }

  close(): void {
    this.#timer.cancel();
  }
}
