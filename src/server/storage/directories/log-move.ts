/**
 * Copies one partition's log to another log directory while appends and reads continue (KIP-113). The copy catches up
 * in slices and is fsynced. Writes to the log are blocked for the remainder. Once the copy has all written records on
 * disk, `LogMoves` swaps it in, and it takes over the blocked writes. None of this blocks the event loop.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { FileRegion } from '../../../common/base/files/file-region.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { type Backoff, backoffMs, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { Log } from '../log/log.ts';

const SLICE_BYTES = 2 ** 20;
/** Flush the copy after this many bytes, so that the last flush is short. */
const FLUSH_INTERVAL_BYTES = 64 * 2 ** 20;
/**
 * How long the final step may block writes. It doubles after each failed attempt, so that a move to a slow disk also
 * completes.
 */
const WRITE_BLOCK_LIMIT: Backoff = { firstMs: 2000, maxMs: 16_000 };

export interface LogMoveParts {
  readonly current: Log;
  /** An empty log in the other directory. */
  readonly future: Log;
  /** Called after `bytes` were copied. Resolves when more may be copied; undefined if more may be copied now. */
  readonly throttle: (bytes: number) => Promise<void> | undefined;
  /** Resolves with whether the checkpoints of the other directory have the offsets of `future` durably. */
  readonly writeCheckpoints: () => Promise<boolean>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** First offset of a copy: the log's local start offset, or the base offset of a batch that holds it. */
export function firstOffsetToCopy(log: Log): Offset {
  const first = log.reader.read(log.localStartOffset, { maxBytes: 1, minOneBatch: true, upTo: log.endOffset });
  if (!first.ok) throw readFailed(log, first.message);
  first.region?.release();
  return Math.min(first.startOffset, log.localStartOffset);
}

export class LogMove {
  readonly current: Log;
  readonly future: Log;
  readonly #parts: LogMoveParts;
  readonly #buffer = Buffer.allocUnsafe(SLICE_BYTES);
  #truncations: number;
  #unflushedBytes = 0;
  #cancelled = false;
  #wake: () => void = () => undefined;
  readonly #cancellation = new Promise<void>((resolve) => {
    this.#wake = resolve;
  });

  constructor(parts: LogMoveParts) {
    this.current = parts.current;
    this.future = parts.future;
    this.#parts = parts;
    this.#truncations = parts.current.truncations;
  }

  /** Number of offsets that the copy is behind. */
  get lag(): number {
    return Math.max(0, this.current.endOffset - this.future.endOffset);
  }

  get isCancelled(): boolean {
    return this.#cancelled;
  }

  /** Stops the copying. `run` then resolves. */
  cancel(): void {
    this.#cancelled = true;
    this.#wake();
  }

  /** Calls `onComplete` at a point when the copy is complete and durable. Rejects if either log fails. */
  async run(onComplete: () => void): Promise<void> {
    const { handover } = this.current;
    for (let attempt = 1; !this.#cancelled; attempt++) {
      await this.#catchUp();
      await this.#flush();
      await this.#catchUp();
      do await handover.blocked;
      while (handover.blocked !== undefined);
      if (this.#cancelled) return;
      const completed = this.#complete(onComplete);
      const ended = Promise.race([Promise.allSettled([completed]), this.#cancellation]);
      handover.blockWritesUntil(withTimeout(this.#parts.clock, backoffMs(WRITE_BLOCK_LIMIT, attempt), ended));
      if (await completed) return;
    }
  }

  /** Under load there is always another batch, so half a slice is close enough to the end. */
  async #catchUp(): Promise<void> {
    while (!this.#cancelled) {
      const bytes = await this.#copySlice();
      if (bytes === 0) return;
      const pause = this.#parts.throttle(bytes);
      if (pause !== undefined) await Promise.race([pause, this.#cancellation]);
      if (bytes + this.current.handover.segmentBytesFrom(this.#nextOffset) < SLICE_BYTES / 2) return;
    }
  }

  /** The last step. Resolves with false if the log has changed meanwhile. */
  async #complete(onComplete: () => void): Promise<boolean> {
    const { current, future } = this;
    await this.#untilIdle(current);
    while (!this.#cancelled && (await this.#copySlice()) > 0 && current.handover.blocked !== undefined);
    await this.#untilIdle(future);
    if (this.#cancelled || this.#restartIfNeeded()) return false;
    if (this.lag > 0 && !future.writes.hasJob) this.#copyLastGap();
    if (this.lag > 0) return false;
    const { startOffset, config } = current;
    future.setConfig(config);
    for (const name of current.marks.names) future.marks.add(name);
    future.handover.copyBackfills(current.handover);
    future.markCompactedTo(current.compactedTo);
    future.maintenance.advanceStartOffset(startOffset);
    // Records may have been acknowledged as durable, so the copy must be durable before it replaces the log.
    const [isWritten] = await Promise.all([this.#parts.writeCheckpoints(), this.#flush()]);
    if (!isWritten) throw new SluiceError('STORAGE_FAILED', 'the checkpoints cannot be written');
    // A flush would fail if the copy's directory were renamed meanwhile.
    await future.flushes.pending();
    if (this.#cancelled || this.#restartIfNeeded()) return false;
    if (this.lag > 0 || current.writes.hasJob || current.startOffset !== startOffset) return false;
    onComplete();
    return true;
  }

  async #untilIdle({ handover }: Log): Promise<void> {
    await Promise.race([handover.untilIdle(), this.#cancellation]);
  }

  /** Makes the copy the partition's log, and closes the current one. */
  handOver(): void {
    this.future.setConfig(this.current.config);
    this.future.handover.takeOver(this.current.handover);
    void Promise.resolve(this.current.flushes.pending()).then(() => this.current.abandon());
  }

  async #flush(): Promise<void> {
    this.#unflushedBytes = 0;
    if (!this.#cancelled) await this.future.flush();
  }

  /** Copies up to SLICE_BYTES. Resolves with the number of bytes. */
  async #copySlice(): Promise<number> {
    this.#restartIfNeeded();
    if (this.#lacksTier) await this.#startFromTier();
    if (this.#cancelled) return 0;
    await this.current.reader.warm(this.#nextOffset);
    if (this.#cancelled) return 0;
    const region = this.#next();
    if (region === undefined) return 0;
    const bytes = this.#bufferFor(region);
    try {
      await region.file.read(bytes, region.position);
    } finally {
      region.release();
    }
    await this.future.backpressure.untilCapacity(bytes.length);
    if (this.#cancelled) return 0;
    // If the log was truncated during the read, these bytes may be no longer in it.
    const written = this.#restartIfNeeded() ? undefined : this.#append(bytes);
    if (this.future.nextOffset > this.future.endOffset) await Promise.race([written, this.#cancellation]);
    if (this.#cancelled) return 0;
    if (this.#unflushedBytes >= FLUSH_INTERVAL_BYTES) await this.#flush();
    return bytes.length;
  }

  #bufferFor(region: FileRegion): Buffer {
    return region.length <= SLICE_BYTES ? this.#buffer.subarray(0, region.length) : Buffer.allocUnsafe(region.length);
  }

  /** The copy starts below the log start offset if that offset lies inside a batch. */
  get #nextOffset(): Offset {
    return Math.max(this.future.endOffset, this.current.localStartOffset);
  }

  /** Handles a log whose end offset is beyond its last batch. */
  #copyLastGap(): void {
    const region = this.#next();
    region?.release();
    if (region === undefined) this.future.handover.skipTo(this.current.endOffset);
  }

  /** The next bytes to copy, or undefined. */
  #next(): FileRegion | undefined {
    const { current } = this;
    const outcome = current.reader.read(this.#nextOffset, {
      maxBytes: SLICE_BYTES,
      minOneBatch: true,
      upTo: current.endOffset,
    });
    if (!outcome.ok) throw readFailed(current, outcome.message);
    return outcome.region;
  }

  /** If the write is pending, the returned promise waits for it. */
  #append(bytes: Buffer): Promise<void> | undefined {
    const outcome = this.future.appender.appendAsFollower(bytes, {}, 'soon');
    if (!outcome.ok) throw new SluiceError('STORAGE_FAILED', `cannot append to the future log: ${outcome.message}`);
    this.#unflushedBytes += bytes.length;
    return outcome.durable;
  }

  /** Whether the copy is unaware of records that the log has in tiered storage. */
  get #lacksTier(): boolean {
    const { startOffset, localStartOffset } = this.current;
    return startOffset < localStartOffset && startOffset < this.future.startOffset;
  }

  async #startFromTier(): Promise<void> {
    await this.#flush();
    if (!this.#cancelled && this.#lacksTier) this.future.startFromTier(this.current.handover.tierStart());
  }

  /**
   * Starts the copy again if the log was truncated, or its start moved beyond the copy. Returns whether it did, or whether the
   * next slice will.
   */
  #restartIfNeeded(): boolean {
    const { current, future } = this;
    const isTruncated = current.truncations !== this.#truncations;
    const isOvertaken = future.endOffset < current.localStartOffset && future.endOffset < firstOffsetToCopy(current);
    if (!isTruncated && !isOvertaken) return this.#lacksTier;
    this.#truncations = current.truncations;
    this.#parts.logger.info('Restarting the copy of a log that is moving to another directory', {
      log: current.directory,
      isTruncated,
    });
    future.truncateFullyAndStartAt(firstOffsetToCopy(current));
    return true;
  }
}

function readFailed(log: Log, message: string): SluiceError {
  return new SluiceError('STORAGE_FAILED', `${log.directory} cannot be copied: ${message}`);
}

/** The message of an error and of its cause, for logging. */
export function messageWithCause(error: unknown): string {
  return error instanceof SluiceError && error.cause !== undefined
    ? `${error.message}: ${messageOf(error.cause)}`
    : messageOf(error);
}
