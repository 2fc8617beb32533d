/**
 * Keeps the locks of records that wait for their turn from expiring, which would use up their deliveries. It acts only when the
 * application makes progress, so a hung application loses its records one lock duration later.
 *
 * If the group does not allow renewals, it returns the records that would wait too long, and limits later fetches to what
 * the application gets through in time.
 */
import type { Clock } from '../../common/base/clock.ts';
import type { RecordLock } from './record-lock.ts';

interface Locked {
  readonly lock: RecordLock;
}

/** Shares of the lock duration. A record reaches the application with at least the rest of it. */
const RENEW_AFTER = 1 / 20;
const RETURN_AFTER = 1 / 2;
/** Without renewals, the records of a fetch should take this share, which leaves a margin for slower ones. */
const FETCH_TARGET = 1 / 3;

export class WaitingRecords {
  readonly #clock: Clock;
  /** The records that the application has not received yet, oldest first. */
  readonly #buffered: readonly Locked[];
  #lockMs = 0;
  #newestExpiryMs = 0;
  #canRenew = true;
  #fetchLimit = Infinity;
  /** Since the buffer was last empty: when the application began, how many records it took, and whether any were returned. */
  #startedMs = 0;
  #taken = 0;
  #hasReturned = false;

  constructor(clock: Clock, buffered: readonly Locked[]) {
    this.#clock = clock;
    this.#buffered = buffered;
  }

  get fetchLimit(): number {
    return this.#fetchLimit;
  }

  onAcquired({ expiresAtMs }: RecordLock): void {
    if (expiresAtMs === this.#newestExpiryMs) return;
    this.#newestExpiryMs = expiresAtMs;
    this.#lockMs = expiresAtMs - this.#clock.monotonicMs();
  }

  onTaken(count: number): void {
    if (this.#taken === 0) this.#startedMs = this.#clock.monotonicMs();
    this.#taken += count;
  }

  /** The application has asked for records, and none are buffered. */
  onDrained(): void {
    if (!this.#canRenew && this.#taken > 0) {
      // An application with a fixed cost per list would gain nothing from shorter ones, so only an overrun lowers the limit.
      const hasOverrun = this.#hasReturned || this.#busyMs() > this.#lockMs;
      this.#fetchLimit = Math.max(hasOverrun ? 1 : this.#fetchLimit, this.#recordsInTime());
    }
    this.#taken = 0;
    this.#hasReturned = false;
  }

  /**
   * The application is about to take records, or has acknowledged or renewed one. If that one came in a list, the rest of
   * `received`, from index `next`, is waiting too.
   */
  onProgress(received?: readonly Locked[], next = 0): void {
    const nowMs = this.#clock.monotonicMs();
    if (received !== undefined) this.#renew(received, next, nowMs);
    this.#renew(this.#buffered, 0, nowMs);
    if (!this.#canRenew) this.#returnOlderThan(RETURN_AFTER, nowMs);
  }

  #renew(records: readonly Locked[], from: number, nowMs: number): void {
    let at = from;
    while (at < records.length && !records[at]!.lock.isHeld) at++;
    const oldest = records[at]?.lock;
    if (oldest === undefined || !this.#isOlder(oldest, RENEW_AFTER, nowMs)) return;
    this.#checkRenewals(oldest);
    if (!this.#canRenew || oldest.isRenewing) return;
    for (const { lock } of records.slice(at))
      if (lock.isHeld && !lock.isRenewing) lock.renew(() => this.#checkRenewals(lock));
  }

  /** Acts on the first rejection at once, because the application's next step may come too late for the buffered records. */
  #checkRenewals({ partition }: RecordLock): void {
    if (!this.#canRenew || !partition.rejectsRenewals) return;
    this.#canRenew = false;
    if (this.#taken + this.#buffered.length > this.#recordsInTime())
      this.#returnOlderThan(RENEW_AFTER, this.#clock.monotonicMs());
  }

  #returnOlderThan(share: number, nowMs: number): void {
    for (const { lock } of this.#buffered) {
      if (!this.#isOlder(lock, share, nowMs)) return;
      this.#hasReturned = true;
      if (lock.isHeld && lock.canHandBack) lock.handBack();
    }
  }

  #isOlder({ expiresAtMs }: RecordLock, share: number, nowMs: number): boolean {
    return expiresAtMs - nowMs < (1 - share) * this.#lockMs;
  }

  #recordsInTime(): number {
    return Math.floor((this.#taken * FETCH_TARGET * this.#lockMs) / this.#busyMs());
  }

  #busyMs(): number {
    return Math.max(1, this.#clock.monotonicMs() - this.#startedMs);
  }
}
