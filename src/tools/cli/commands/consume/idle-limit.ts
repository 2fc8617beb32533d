/**
 * `--idle`: ends a read when no record has arrived for some time. Only the time spent waiting for the brokers counts,
 * not the time that the caller takes for a batch, or that a member takes to join its group.
 */

import { formatPartitions } from '../../../../client/admin/availability.ts';
import { OUTAGE_REMEDY } from '../../../../client/cluster/silent-brokers.ts';
import type { Clock, Timer } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { formatCounted } from '../../../../common/base/text/quantities.ts';
import { printWarning } from '../../output/output.ts';
import { describeHiddenRecords } from './open-transactions.ts';
import type { PartitionLag, RecordSource } from './record-source.ts';

/** The limit has ended a read that was not complete. */
export class StalledReadError extends SluiceError {
  constructor(message: string, remedy: string) {
    super('REQUEST_TIMED_OUT', message, { retriable: true, remedy });
  }
}

/** A classic group waits up to 45 s for a member that has died. */
const MIN_JOIN_TIMEOUT_MS = 60_000;
/** How long unread records may stay unread after the limit. A short limit can expire during an ordinary fetch. */
const GRACE_MS = 2000;
const POLL_INTERVAL_MS = 50;

export class IdleLimit<Batch> {
  readonly #clock: Clock;
  readonly #idleMs: number | undefined;
  readonly #source: RecordSource<Batch>;
  #timer: Timer | undefined;
  #failure: StalledReadError | undefined;

  /** Without `idleMs`, there is no limit. */
  constructor(clock: Clock, idleMs: number | undefined, source: RecordSource<Batch>) {
    this.#clock = clock;
    this.#idleMs = idleMs;
    this.#source = source;
  }

  /** Passes on the batches of the source. Rejects with a StalledReadError. */
  async *batches(): AsyncGenerator<Batch> {
    try {
      this.#start();
      for await (const batch of this.#source.batches) {
        this.#timer?.cancel();
        yield batch;
        this.#start();
      }
    } finally {
      this.#timer?.cancel();
    }
    if (this.#failure !== undefined) throw this.#failure;
  }

  #start(joiningSinceMs = this.#clock.monotonicMs()): void {
    const idleMs = this.#idleMs;
    if (idleMs === undefined) return;
    const status = this.#source.status();
    const timeoutMs = Math.max(idleMs, MIN_JOIN_TIMEOUT_MS);
    if (status.state !== 'joining') this.#after(idleMs, () => this.#expire());
    else if (this.#clock.monotonicMs() - joiningSinceMs >= timeoutMs) this.#stop(joinTimeout(timeoutMs, status.reason));
    else this.#after(POLL_INTERVAL_MS, () => this.#start(joiningSinceMs));
  }

  /** The grace period restarts while the lag changes, as it does while a reader skips aborted transactions. */
  #expire(earlier?: { readonly lag: number; readonly sinceMs: number }): void {
    const status = this.#source.status();
    const open = status.state === 'joining' ? [] : status.lags.filter(({ lag }) => lag !== 0);
    const lag = open.reduce((sum, each) => sum + (each.lag ?? 0), 0);
    const nowMs = this.#clock.monotonicMs();
    const sinceMs = earlier?.lag === lag ? earlier.sinceMs : nowMs;
    if (status.state === 'joining') this.#start();
    else if (open.length === 0) {
      const hidden = describeHiddenRecords(status);
      if (hidden !== undefined) printWarning(hidden);
      this.#stop();
    } else if (nowMs - sinceMs < GRACE_MS) this.#after(POLL_INTERVAL_MS, () => this.#expire({ lag, sinceMs }));
    else if (lag > 0) this.#stop(unreadRecords(open, lag));
    else {
      printWarning(`${formatPartitions(open)} did not respond, so records may remain unread`);
      this.#stop();
    }
  }

  #after(delayMs: number, callback: () => void): void {
    this.#timer = this.#clock.after(delayMs, callback);
  }

  #stop(failure?: StalledReadError): void {
    this.#failure = failure;
    void this.#source.close();
  }
}

function joinTimeout(timeoutMs: number, reason: string): StalledReadError {
  const remedy =
    'Run sluice doctor, and look for members that block the rebalance with sluice groups describe --members.';
  return new StalledReadError(`could not join the group within ${timeoutMs / 1000} s: ${reason}`, remedy);
}

function unreadRecords(partitions: readonly PartitionLag[], count: number): StalledReadError {
  const behind = formatPartitions(partitions.filter(({ lag }) => lag !== undefined));
  const message = `records have stopped arriving, but ${behind} still had ${formatCounted(count, 'unread record')}`;
  return new StalledReadError(message, OUTAGE_REMEDY);
}
