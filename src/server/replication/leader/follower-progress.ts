/** The leader's view of one follower's progress, based on its fetches or its replication stream. */
import type { BrokerId, Offset } from '../../../common/base/units.ts';
import type { FollowerDisk } from './follower-disk.ts';

/** The part of a follower's fetch that describes its log. */
export interface FollowerPosition {
  /** The end of its log, from which it fetches. */
  readonly offset: Offset;
  readonly logStartOffset: Offset;
}

/** When a replication stream last got the response to a heartbeat. */
export interface Heartbeats {
  readonly lastMs: number;
}

/** The assumed speed of a transfer whose progress the leader cannot see. */
export const MIN_BYTES_PER_MS = 1000;
/** Progress that takes longer than this indicates a backlog. An idle follower reports every half second. */
const BACKLOG_MS = 1250;
/** Even a healthy follower repeats a position if it adds a partition while a response is in flight. */
const MAX_REPEATED_FETCHES = 3;
const UNKNOWN: Offset = -1;
const NEVER = Number.NEGATIVE_INFINITY;

export class FollowerProgress {
  readonly brokerId: BrokerId;
  endOffset: Offset = UNKNOWN;
  startOffset: Offset = UNKNOWN;
  /** Undefined before its first fetch. */
  brokerEpoch: number | undefined;
  /**
   * Set while a stream replicates the partition. Positions come from either the stream or Fetch, never both, so they
   * stay in order.
   */
  endStream: (() => void) | undefined;
  /** Set with `endStream`: when that stream last acknowledged records of any partition. */
  streamProgress: { readonly lastMs: number } | undefined;
  /** Undefined if the metadata does not name the directory of the replica. */
  disk: FollowerDisk | undefined;
  /** Whether it has been in the ISR at any time since this broker became the leader. */
  wasInSync = false;
  #lastCaughtUpMs = NEVER;
  #lastFetchMs = NEVER;
  /** The time of the last fetch that made progress. At first, the start of the leader epoch. */
  #lastProgressMs = NEVER;
  /** Bytes in the last response. The follower needs time to receive them. */
  #sentBytes = 0;
  /** How often the follower has refetched records that were already sent to it. */
  #repeatedFetches = 0;
  /** The end of the leader's log at the last fetch. */
  #leaderEndOffset: Offset = UNKNOWN;
  /** Set while the partition is idle; see `rest`. */
  #heartbeats: Heartbeats | undefined = undefined;

  constructor(brokerId: BrokerId) {
    this.brokerId = brokerId;
  }

  /**
   * Starts a leader epoch. Followers in the ISR count as caught up at first. Other followers do not, so that they cannot hold
   * back the high watermark. A new leader forgets the positions from earlier epochs in which it led.
   */
  reset(
    epoch: { readonly isNewLeader: boolean; readonly inSync: boolean; readonly leaderEndOffset: Offset },
    nowMs: number,
  ): void {
    this.wake();
    this.#lastCaughtUpMs = epoch.inSync ? nowMs : NEVER;
    this.#lastProgressMs = nowMs;
    this.#sentBytes = 0;
    this.#repeatedFetches = 0;
    this.#lastFetchMs = epoch.inSync && !epoch.isNewLeader ? nowMs : NEVER;
    this.#leaderEndOffset = epoch.isNewLeader ? UNKNOWN : epoch.leaderEndOffset;
    if (!epoch.isNewLeader) return;
    this.endOffset = UNKNOWN;
    this.startOffset = UNKNOWN;
    this.brokerEpoch = undefined;
  }

  /**
   * A follower is caught up if it fetches from the leader's end offset. If it fetches from the end offset at its previous
   * fetch, it was caught up at that time. So a follower that is always one fetch behind a steady stream stays in sync.
   *
   * A follower that fetches the same records again could not write them, for example because its disk is full. This does not
   * count as progress. Returns whether the fetch shows that the follower is busy.
   */
  recordFetch(position: FollowerPosition, brokerEpoch: number, leaderEndOffset: Offset, nowMs: number): boolean {
    const { offset, logStartOffset } = position;
    this.endStream?.();
    if (brokerEpoch !== (this.brokerEpoch ?? brokerEpoch)) this.#onRestart();
    const isStuck = this.#sentBytes > 0 && offset === this.endOffset;
    const isBusy = offset > this.endOffset && nowMs - this.#lastProgressMs > BACKLOG_MS;
    if (offset > this.endOffset) this.disk?.recordProgress(nowMs);
    if (offset !== this.endOffset) this.#repeatedFetches = 0;
    else if (isStuck) this.#repeatedFetches++;
    if (offset >= leaderEndOffset) this.#lastCaughtUpMs = nowMs;
    else if (offset >= this.#leaderEndOffset) this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, this.#lastFetchMs);
    this.endOffset = offset;
    this.startOffset = logStartOffset;
    this.brokerEpoch = brokerEpoch;
    this.#leaderEndOffset = Math.max(leaderEndOffset, this.#leaderEndOffset);
    this.#lastFetchMs = nowMs;
    if (!isStuck) this.#lastProgressMs = nowMs;
    this.#sentBytes = 0;
    return isBusy;
  }

  /** Otherwise the high watermark would wait, as it does in Kafka, while the restarted follower catches up. */
  #onRestart(): void {
    this.wake();
    this.#lastCaughtUpMs = this.#lastFetchMs = NEVER;
  }

  /**
   * A stream has several pushes in flight, so the follower may never reach the leader's end offset as of the previous
   * acknowledgement. The target offset therefore stays fixed until the follower reaches it. Returns whether the
   * follower is busy.
   */
  recordAcknowledgement(endOffset: Offset, startOffset: Offset, leaderEndOffset: Offset, nowMs: number): boolean {
    const isBusy = endOffset > this.endOffset && this.lagMs(nowMs) > BACKLOG_MS;
    if (endOffset > this.endOffset) {
      this.disk?.recordProgress(nowMs);
      this.#lastProgressMs = nowMs;
      this.#repeatedFetches = 0;
    }
    this.endOffset = endOffset;
    this.startOffset = startOffset;
    if (endOffset < this.#leaderEndOffset) return isBusy;
    this.#lastCaughtUpMs = endOffset >= leaderEndOffset ? nowMs : Math.max(this.#lastCaughtUpMs, this.#lastFetchMs);
    this.#leaderEndOffset = leaderEndOffset;
    this.#lastFetchMs = nowMs;
    return isBusy;
  }

  /** The heartbeat of a stream counts as a fetch for the partitions that have nothing to replicate. */
  recordHeartbeat(leaderEndOffset: Offset, nowMs: number): void {
    if (this.endOffset !== leaderEndOffset) return;
    this.#lastCaughtUpMs = this.#lastFetchMs = this.#lastProgressMs = nowMs;
  }

  /**
   * Marks the partition as idle: each heartbeat now counts without a call to `recordHeartbeat`. Call `wake` as soon as
   * the leader's log changes.
   */
  rest(heartbeats: Heartbeats): void {
    this.#heartbeats = heartbeats;
  }

  wake(): void {
    const lastMs = this.#restingHeartbeatMs();
    this.#heartbeats = undefined;
    this.#lastCaughtUpMs = Math.max(this.#lastCaughtUpMs, lastMs);
    this.#lastFetchMs = Math.max(this.#lastFetchMs, lastMs);
    this.#lastProgressMs = Math.max(this.#lastProgressMs, lastMs);
  }

  #restingHeartbeatMs(): number {
    return this.#heartbeats?.lastMs ?? NEVER;
  }

  recordSent(bytes: number): void {
    this.#sentBytes = bytes;
  }

  /** Call at each check of the ISR that finds the follower behind. */
  recordBehind(): void {
    if (this.#sentBytes > 0) this.disk?.recordUnwritten();
  }

  /** Whether the partition has made no progress for too long, although the follower was not busy with other records. */
  isSilent(nowMs: number, silenceMaxMs: number, lastBusyMs = NEVER): boolean {
    const cannotWrite = this.#repeatedFetches > MAX_REPEATED_FETCHES || this.disk?.hangs(silenceMaxMs) === true;
    if (nowMs - lastBusyMs <= silenceMaxMs && !cannotWrite) return false;
    return nowMs - this.#silentSinceMs() > silenceMaxMs + this.#sentBytes / MIN_BYTES_PER_MS;
  }

  /**
   * The partitions of a stream queue behind each other. A backlog is only detected after `BACKLOG_MS`, so until then
   * progress on any partition counts.
   */
  #silentSinceMs(): number {
    const ownMs = Math.max(this.#lastProgressMs, this.#restingHeartbeatMs());
    return Math.max(ownMs, Math.min(this.streamProgress?.lastMs ?? NEVER, ownMs + BACKLOG_MS));
  }

  isCaughtUp(leaderEndOffset: Offset, nowMs: number, lagTimeMaxMs: number): boolean {
    return this.endOffset === leaderEndOffset || this.lagMs(nowMs) <= lagTimeMaxMs;
  }

  /** The time since the follower was last caught up. */
  lagMs(nowMs: number): number {
    return nowMs - Math.max(this.#lastCaughtUpMs, this.#restingHeartbeatMs());
  }
}
