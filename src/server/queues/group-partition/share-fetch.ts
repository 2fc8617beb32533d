/**
 * The part of a ShareFetch request that acquires records, waiting if none are available (Kafka's DelayedShareFetch).
 *
 * Waiting fetches are served in arrival order. A member that exceeds its `consumer_byte_rate` or `producer_byte_rate`
 * receives no records, but no throttle time either, because it must keep renewing and acknowledging the records that it
 * holds.
 */
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Cancellation } from '../../replication/reads/fetch-partitions.ts';
import { type Deadlines, type Expiring, NO_DEADLINE } from '../../system/scheduling/deadlines.ts';
import { NOT_LEADER, type ShareError, shareError } from './acknowledgement-batches.ts';
import type { AcquiredRecords, Demand, GroupPartition, WaitingFetch } from './group-partition.ts';

export interface FetchTarget {
  readonly shared: GroupPartition;
  /** The outcome. Both fields stay undefined if the partition has nothing to return. */
  acquired: AcquiredRecords | undefined;
  error: ShareError | undefined;
}

export interface ShareFetchWait {
  readonly minBytes: number;
  readonly maxWaitMs: number;
  readonly cancellation: Cancellation;
  readonly deadlines: Deadlines;
}

export class ShareFetch implements WaitingFetch, Expiring {
  deadlineIndex = NO_DEADLINE;
  isBlocked = false;
  readonly #targets: readonly FetchTarget[];
  readonly #demand: Demand;
  readonly #wait: ShareFetchWait;
  #stopWaiting: (() => void) | undefined;
  /** The member was already throttled when the wait began, so the wait ends no later than the throttling does. */
  #waitsForQuota = false;

  constructor(targets: readonly FetchTarget[], demand: Demand, wait: ShareFetchWait) {
    this.#targets = targets;
    this.#demand = demand;
    this.#wait = wait;
  }

  /** Fills in the outcome of each target. Returns undefined if that completed synchronously. */
  start(): Promise<unknown> | undefined {
    return this.#acquire()?.then(() => this.#storeLocks()) ?? this.#storeLocks();
  }

  #storeLocks(): Promise<unknown> | undefined {
    const commits: Promise<void>[] = [];
    for (const target of this.#targets) {
      const commit = target.acquired?.stored?.then((errorCode) => {
        if (errorCode === ErrorCode.NONE) return;
        target.acquired = undefined;
        target.error = NOT_LEADER;
      });
      if (commit !== undefined) commits.push(commit);
    }
    return commits.length > 1 ? Promise.all(commits) : commits[0];
  }

  #acquire(): Promise<void> | undefined {
    const { maxWaitMs, cancellation, deadlines } = this.#wait;
    const isLast = maxWaitMs <= 0;
    if (cancellation.cancelled || cancellation.stopping || this.#attempt(isLast) || isLast) return undefined;
    return new Promise((resolve) => {
      const stopListening = cancellation.onCancel(() => this.cancel());
      for (const { shared } of this.#targets) shared.waiting.add(this);
      const pauseMs = this.#pauseMs;
      this.#waitsForQuota = pauseMs > 0;
      deadlines.addAfter(this, Math.min(maxWaitMs, pauseMs || Infinity));
      this.#stopWaiting = () => {
        stopListening();
        for (const { shared } of this.#targets) shared.waiting.delete(this);
        deadlines.remove(this);
        resolve();
      };
    });
  }

  get #pauseMs(): number {
    const { quota, readQuota } = this.#demand.member;
    return Math.max(quota?.pauseMs ?? 0, readQuota?.pauseMs ?? 0);
  }

  /**
   * If throttling starts during the wait, nothing signals its end, so the fetch completes and the member fetches again.
   */
  retry(): void {
    if (this.#attempt(false) || (!this.#waitsForQuota && this.#pauseMs > 0)) this.cancel();
  }

  expire(): void {
    this.#attempt(true);
    this.cancel();
  }

  /** Ends the wait without acquiring anything. */
  cancel(): void {
    this.#stopWaiting?.();
    this.#stopWaiting = undefined;
  }

  /**
   * Returns whether the fetch can complete. A persistent error on one partition does not end the wait for the others.
   */
  #attempt(isLast: boolean): boolean {
    const demand = this.#demand;
    const { readQuota } = demand.member;
    // Other members that share the quota may have exhausted it.
    if (readQuota?.pauseMs === 0) readQuota.charge(0);
    if (this.#pauseMs === 0 && (isLast || this.#hasMinBytes())) {
      for (const target of this.#choose()) {
        if (demand.maxRecords <= 0 || demand.maxBytes <= 0) break;
        const outcome = target.error === undefined ? target.shared.acquire(demand) : undefined;
        if (typeof outcome === 'number') target.error = shareError(outcome);
        else target.acquired = outcome;
        if (typeof outcome === 'object') readQuota?.charge(outcome.records.length);
      }
    }
    let errors = 0;
    for (const target of this.#targets) {
      target.error ??= target.shared.error;
      if (target.error !== undefined) errors++;
    }
    return !demand.isEmpty || errors === this.#targets.length || this.#targets.some(({ shared }) => shared.isClosed);
  }

  #hasMinBytes(): boolean {
    let missing = this.#wait.minBytes;
    if (missing <= 1) return true;
    for (const { shared } of this.#targets) if (missing > 0) missing -= shared.readableBytes(missing);
    return missing <= 0;
  }

  /**
   * Returns the partitions that the member may acquire records from now. During the final delivery of a record that was
   * held by a crashed worker, the member holds nothing else from this broker. A poison message therefore cannot use up
   * another record's final attempt.
   */
  #choose(): readonly FetchTarget[] {
    const targets = this.#targets;
    const { member } = this.#demand;
    const { memberId } = member;
    this.#demand.holdsSuspect = targets.some(({ shared }) => shared.queue?.holdsSuspect(member));
    this.#demand.takesSuspect = false;
    this.isBlocked = targets.some(({ shared }) => shared.suspects?.isHeldBy(memberId, 'suspect'));
    if (this.isBlocked) return [];
    const target = targets.find(
      ({ shared, error }) => error === undefined && shared.suspects?.nextSuspect() !== undefined,
    );
    this.isBlocked = target !== undefined || this.#demand.holdsSuspect;
    if (target === undefined) return targets;
    const isFree = !targets.some(({ shared }) => shared.suspects?.isHeldBy(memberId, 'any'));
    if (!isFree && target.shared.suspects?.nextSuspect() !== 'overdue') return [];
    if (isFree) target.shared.suspects?.noteFreeMember();
    this.#demand.takesSuspect = true;
    return [target];
  }
}
