/**
 * Limits the heap that clients can fill with sessions, waiting requests, groups and so on. Each kind of state has its own share
 * of the heap limit, so that a flood of one kind leaves room for the others. Sizes are estimates that err on the high side.
 */
import type { Clock } from '../../common/base/clock.ts';
import { suppressRepeats } from '../../common/base/logging/limited-logger.ts';
import { type Logger, silentLogger } from '../../common/base/logging/logger.ts';
import { TurnBudget } from './scheduling/turn-budget.ts';

/**
 * docs/reference/limits.md has the same shares, and links here for the estimated sizes:
 *
 * - fetchSessions: 0.9 kB for each partition of a session, or of a connection's last Fetch.
 * - waitingRequests: Produce, Fetch and OffsetCommit. If a Fetch may not wait and finds nothing, its consumer is paused for 100
 *   ms.
 * - shareSessions: 0.25 kB for each partition. sharePartitions: 5 kB for each partition that a group reads.
 * - shareWindows: 0.4 kB for each record that is locked, has failed or waits for its key; 1.4 kB for a pending dead letter.
 * - jobTables: 0.1 kB for each unfinished or kept job, in each group.
 * - groups: 3.5 kB for a group, from 2 kB for a member, 0.4 kB for an offset, and the stored state of share partitions.
 * - transactionalIds: 0.6 kB each. transactionalOffsets: 0.9 kB for each offset in an open transaction.
 * - producers: 0.7 kB for each id in each replica, and for each verification. Rejected first batches, which later ones must not
 *   overtake, have another 1 kB for each replica and 8 MB. Beyond that, an unknown producer retries once unless it begins with
 *   sequence 0.
 * - metadata: 0.4 kB for a topic, 0.6 kB for a partition, from 0.1 kB for a config, and up to 1.5 kB for an ACL, quota, user or
 *   token. The active controller rejects a request as a whole, and does not check one that only validates.
 * - schemas: the text and 1 kB for each version, also a soft-deleted one; configs, modes and contexts.
 */
export const HEAP_PERCENT = {
  fetchSessions: 10,
  waitingRequests: 8,
  shareSessions: 2,
  sharePartitions: 4,
  shareWindows: 6,
  jobTables: 20,
  groups: 14,
  transactionalIds: 4,
  transactionalOffsets: 5,
  producers: 10,
  metadata: 20,
  clientMetrics: 2,
  schemas: 10,
} as const;

export type StateLimits = Readonly<Record<keyof typeof HEAP_PERCENT, StateLimit>>;

/** The last quarter of a limit is reserved for high-priority state, such as followers and existing groups. */
export type Priority = 'low' | 'high';

/** The share of the heap for all kinds of state and the replicas combined. */
const TOTAL_SHARE = 0.7;
/** The share of its own limit that each kind keeps, however much the others use. */
const GUARANTEED_SHARE = 0.25;
const REPLICA_BYTES = 9000;
const LOW_PRIORITY_SHARE = 0.75;
const RECOUNT_MS = 1000;
/** A recount takes at most a twentieth of the time. */
const RECOUNT_INTERVAL_FACTOR = 20;
/** A recount lets other work run after this much state, or after a thousand parts. A smaller one ends at once, even in a busy turn. */
const SLICE_BYTES = 4 * 2 ** 20;
const MIN_PART_BYTES = SLICE_BYTES / 1000;

interface Dependencies {
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Total {
  readonly kinds: StateLimit[];
  /** The ratio of the budget to the heap limit. */
  readonly budgetShare: number;
  limitBytes(): number;
}

/**
 * `budgetBytes` is the heap's share of a container's memory. It limits only the total, so a small broker can still spend its
 * budget on the one or two kinds of state that its clients need.
 */
export function createStateLimits(
  heapBytes: number,
  { clock, logger }: Dependencies,
  replicas = () => 0,
  budgetBytes = heapBytes,
): StateLimits {
  const total: Total = {
    kinds: [],
    budgetShare: budgetBytes < heapBytes ? budgetBytes / heapBytes : 1,
    limitBytes: () => budgetBytes * TOTAL_SHARE - replicas() * REPLICA_BYTES,
  };
  const limits = Object.entries(HEAP_PERCENT).map(([kind, percent]) => {
    const dependencies = { clock, logger: suppressRepeats(logger.with({ kind }), clock) };
    return [kind, new StateLimit(Math.floor((heapBytes * percent) / 100), dependencies, total)];
  });
  return Object.fromEntries(limits);
}

export function noStateLimit(clock: Clock): StateLimit {
  return new StateLimit(Number.POSITIVE_INFINITY, { clock, logger: silentLogger });
}

/**
 * The heap limit for one kind of state. Its owner either releases the bytes that it takes, or lets the limit recount
 * them.
 */
export class StateLimit {
  readonly limitBytes: number;
  /** How many times something was rejected, evicted or throttled. */
  shortages = 0;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #total: Total | undefined;
  #leftBytes = Number.POSITIVE_INFINITY;
  #nextTotalMs = Number.NEGATIVE_INFINITY;
  #usedBytes = 0;
  #count: (() => number) | undefined;
  #parts: (() => Iterator<number>) | undefined;
  #nextRecountMs = Number.NEGATIVE_INFINITY;
  #onGrowth: (() => void) | undefined;

  constructor(limitBytes: number, { clock, logger }: Dependencies, total?: Total) {
    this.limitBytes = limitBytes;
    this.#clock = clock;
    this.#logger = logger;
    this.#total = total;
    total?.kinds.push(this);
  }

  get usedBytes(): number {
    if (this.#parts !== undefined && this.#clock.monotonicMs() >= this.#nextRecountMs) this.#recount(this.#parts());
    return this.#usedBytes + (this.#count?.() ?? 0);
  }

  #guaranteedBytes(): number {
    return this.limitBytes * GUARANTEED_SHARE * (this.#total?.budgetShare ?? 1);
  }

  limitFor(priority: Priority): number {
    const bytes = Math.min(this.limitBytes, Math.max(this.#guaranteedBytes(), this.#leftByOthers()));
    return bytes * (priority === 'high' ? 1 : LOW_PRIORITY_SHARE);
  }

  #leftByOthers(): number {
    if (this.#total === undefined || this.#clock.monotonicMs() < this.#nextTotalMs) return this.#leftBytes;
    this.#nextTotalMs = this.#clock.monotonicMs() + RECOUNT_MS;
    // Recounts are expensive, so the previous counts are used while they show enough free capacity.
    const isShort = this.#leftBytes < this.limitBytes;
    this.#leftBytes = this.#total.limitBytes();
    for (const kind of this.#total.kinds)
      if (kind !== this) this.#leftBytes -= isShort ? kind.usedBytes : kind.#usedBytes + (kind.#count?.() ?? 0);
    return this.#leftBytes;
  }

  hasCapacity(bytes: number, priority: Priority): boolean {
    // The guaranteed share does not depend on the other kinds, so the usual request needs no reading of the clock.
    const guaranteedBytes = this.#guaranteedBytes() * LOW_PRIORITY_SHARE;
    return this.usedBytes + bytes <= guaranteedBytes || bytes <= this.freeBytes(priority);
  }

  /** Negative above the limit. */
  freeBytes(priority: Priority): number {
    return this.limitFor(priority) - this.usedBytes;
  }

  /** Reserves the bytes if they fit within the limit, and otherwise reports a shortage. */
  tryTake(bytes: number, priority: Priority): boolean {
    const hasCapacity = this.hasCapacity(bytes, priority);
    if (hasCapacity) this.take(bytes);
    else this.reportShortage();
    this.#onGrowth?.();
    return hasCapacity;
  }

  /** Sets the one listener that is called after each `tryTake`, so that the owner can free state before the limit is reached. */
  onGrowth(listener: () => void): void {
    this.#onGrowth = listener;
  }

  take(bytes: number): void {
    this.#usedBytes += bytes;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
  }

  reportShortage(): void {
    this.shortages++;
    this.#logger.warn('Client state has reached its share of the heap', {
      limitBytes: Math.floor(this.limitFor('high')),
      remedy: 'Find the clients that create it, or raise --max-old-space-size in NODE_OPTIONS.',
    });
  }

  /** For state that tracks its own size. Bytes reserved with `take` are counted in addition. */
  countWith(count: () => number): void {
    this.#count = count;
  }

  /**
   * For state that also changes without requests, through loading, replication, truncation and expiry. `parts` yields
   * the size of every part of the state. The sum replaces the bytes taken so far, so those code paths need not maintain
   * the count.
   */
  recountWith(parts: () => Iterator<number>): void {
    this.#parts = parts;
  }

  #recount(parts: Iterator<number>): void {
    const bytesBefore = this.#usedBytes;
    let totalBytes = 0;
    let workMs = 0;
    const countSlice = (): void => {
      const startMs = this.#clock.monotonicMs();
      for (let sliceBytes = 0; sliceBytes < SLICE_BYTES;) {
        const { done, value } = parts.next();
        if (done === true) {
          this.#usedBytes += totalBytes - bytesBefore;
          this.#nextRecountMs = startMs + Math.max(RECOUNT_MS, workMs * RECOUNT_INTERVAL_FACTOR);
          return;
        }
        totalBytes += value;
        sliceBytes += Math.max(MIN_PART_BYTES, value);
      }
      workMs += this.#clock.monotonicMs() - startMs;
      void TurnBudget.of(this.#clock).next('counting the state of clients').then(countSlice);
    };
    this.#nextRecountMs = Number.POSITIVE_INFINITY;
    countSlice();
  }
}
