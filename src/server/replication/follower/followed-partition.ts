import type { BrokerId, LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { Partition } from '../partition.ts';
import { type FollowerEvent, type FollowerState, nextState } from './follower-state.ts';

export interface FetchPosition {
  readonly offset: Offset;
  readonly startOffset: Offset;
  readonly lastFetchedEpoch: LeaderEpoch;
}

const MIN_BACKOFF_MS = 50;
/** The minimum time between two log messages with the same reason. */
const LOG_INTERVAL_MS = 60_000;
/** Long enough for producers to find a new leader. */
const FULL_DISK_BACKOFF_MS = 10_000;

/**
 * The state of fetching one partition from its leader, in one leader epoch. Lag, a pending write, the backoff and the throttle are
 * independent of its `FollowerState`.
 */
export class FollowedPartition {
  readonly partition: Partition;
  readonly leaderEpoch: LeaderEpoch;
  /** The position that the leader's fetch session contains; undefined if it does not contain the partition. */
  sentPosition: FetchPosition | undefined;
  /** The number of the request that sent it. */
  sentInRequest = 0;
  retryAtMs = Number.NEGATIVE_INFINITY;
  #state: FollowerState = 'probing';
  #isCaughtUp = false;
  /**
   * A writer thread is still writing records of the partition. A fetch would report them as replicated, or request them
   * again.
   */
  #isWriting = false;
  /** Once a follower has caught up, the high watermark waits for it for replica.lag.time.max.ms, even outside the ISR. */
  #awaitedUntilMs = Number.NEGATIVE_INFINITY;
  #streamAtMs = Number.NEGATIVE_INFINITY;
  readonly #brokerId: BrokerId;
  #backoffMs = MIN_BACKOFF_MS;
  #fullSinceMs: number | undefined;
  #lastLogged: { readonly reason: string; readonly atMs: number } | undefined;

  constructor(partition: Partition, brokerId: BrokerId) {
    this.#brokerId = brokerId;
    this.partition = partition;
    this.leaderEpoch = partition.state.leaderEpoch;
  }

  get state(): FollowerState {
    return this.#state;
  }

  /** Whether the state is one in which the partition is fetched. */
  get usesFetch(): boolean {
    return this.#state === 'probing' || this.#state === 'replicating';
  }

  /** The last response contained all committed records that were missing. */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  get isWriting(): boolean {
    return this.#isWriting;
  }

  /** The earliest time to move to the stream. */
  get streamAtMs(): number {
    return this.#streamAtMs;
  }

  transition(event: Exclude<FollowerEvent, 'leaveStream'>): void {
    this.#state = nextState(this.#state, event);
  }

  leaveStream(rejoinAtMs: number): void {
    this.#state = nextState(this.#state, 'leaveStream');
    this.#streamAtMs = rejoinAtMs;
  }

  catchUp(): void {
    this.#isCaughtUp = true;
  }

  /** Pass `awaitedUntilMs` if the leader may still be waiting for this follower. */
  fallBehind(awaitedUntilMs = this.#awaitedUntilMs): void {
    this.#isCaughtUp = false;
    this.#awaitedUntilMs = awaitedUntilMs;
  }

  /** The partition is not fetched until `write` resolves, and `onWritten` is called. */
  async pauseFor(write: Promise<void>, onWritten: () => void): Promise<void> {
    this.#isWriting = true;
    await write;
    this.#isWriting = false;
    onWritten();
  }

  /** False if this broker leads the partition now, or if there is a newer leader epoch. */
  get isCurrent(): boolean {
    const { state, isLeader } = this.partition;
    return !isLeader && state.leaderEpoch === this.leaderEpoch;
  }

  get position(): FetchPosition {
    const { endOffset, startOffset, epochs } = this.partition.log;
    return { offset: endOffset, startOffset, lastFetchedEpoch: epochs.latest };
  }

  /** Whether the next request must send the position to the leader's session. */
  get hasNewPosition(): boolean {
    const { sentPosition } = this;
    const { endOffset, startOffset, epochs } = this.partition.log;
    return (
      sentPosition === undefined ||
      sentPosition.offset !== endOffset ||
      sentPosition.startOffset !== startOffset ||
      sentPosition.lastFetchedEpoch !== epochs.latest
    );
  }

  isReady(nowMs: number): boolean {
    if (!this.usesFetch || this.#isWriting) return false;
    return nowMs >= this.retryAtMs && !this.isThrottled(nowMs);
  }

  /** A replica that producers may be waiting for is never throttled. */
  isThrottled(nowMs: number): boolean {
    const { throttle, commits } = this.partition;
    if (this.#isCaughtUp || nowMs < this.#awaitedUntilMs || throttle.follower?.isExceeded() !== true) return false;
    return !this.partition.isInSync && !commits.isUnderMinIsr;
  }

  /**
   * Whether the replica should stop fetching because it cannot write: it would rejoin the ISR before the next records
   * arrive, and then delay them. On a full disk the pause is limited, because fetches also deliver the deletions that
   * free space.
   */
  shouldPause(nowMs: number): boolean {
    const { log } = this.partition;
    // A fetch would report the records that are not durable as replicated.
    if (log.isRetryingCommit) return true;
    if (log.writer?.isStalled || log.writer?.isFull) return true;
    if (!log.space.isFull || this.partition.state.inSyncReplicas.includes(this.#brokerId)) return false;
    this.#fullSinceMs ??= nowMs;
    return nowMs - this.#fullSinceMs < FULL_DISK_BACKOFF_MS;
  }

  backOff(nowMs: number, maxBackoffMs: number): void {
    this.retryAtMs = nowMs + Math.min(this.#backoffMs, maxBackoffMs);
    this.#backoffMs = Math.min(2 * this.#backoffMs, Math.max(maxBackoffMs, MIN_BACKOFF_MS));
  }

  /** Returns true if a failure with this reason should be logged, which is at most once a minute. */
  shouldLog(reason: string, nowMs: number): boolean {
    if (this.#lastLogged?.reason === reason && nowMs - this.#lastLogged.atMs < LOG_INTERVAL_MS) return false;
    this.#lastLogged = { reason, atMs: nowMs };
    return true;
  }

  /** Resets the backoff. Returns true if a failure was logged before. */
  recordSuccess(): boolean {
    this.#backoffMs = MIN_BACKOFF_MS;
    const wasLogged = this.#lastLogged !== undefined;
    this.#lastLogged = undefined;
    return wasLogged;
  }
}
