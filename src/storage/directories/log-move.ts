/**
 * Copies one partition's log to another log directory while it is appended to and read (KIP-113). The copy catches up
 * in slices and is made durable. Then the rest is copied synchronously, and in the same synchronous operation
 * `LogMoves` puts the copy in the log's place.
 */
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { FileRegion } from '../../base/files/file-region.ts';
import type { Logger } from '../../base/logging/logger.ts';
import type { Offset } from '../../base/units.ts';
import { Log } from '../log/log.ts';
import type { WriteTime } from '../log/log-writes.ts';
import { tierStartOf } from '../log/tier-start.ts';

const SLICE_BYTES = 2 ** 20;
/** Flush the copy after so many bytes, so that the last flush is short. */
const FLUSH_INTERVAL_BYTES = 64 * 2 ** 20;
/** How much may be copied and how much synced synchronously at the end. */
const MAX_SYNC_COPY_BYTES = 2 * 2 ** 20;
const MAX_SYNC_FLUSH_BYTES = 8 * 2 ** 20;
/** How long the last step blocks for each disk. It doubles after each miss, so that a move to a slow disk ends too. */
const FIRST_WAIT_MS = 50;
const MAX_WAIT_MS = 800;
/** Between further attempts, so that they take a small part of the event loop's time. */
const RETRY_MS = 10_000;

export interface LogMoveParts {
  readonly current: Log;
  /** An empty log in the other directory. */
  readonly future: Log;
  /** Called after `bytes` were copied. Resolves when more may be copied; undefined if more may be copied now. */
  readonly throttle: (bytes: number) => Promise<void> | undefined;
  readonly logger: Logger;
}

/** First offset of a copy: the log's local start offset, or the base offset of a batch that holds it. */
export function firstOffsetToCopy(log: Log): Offset {
  const first = log.read(log.localStartOffset, { maxBytes: 1, minOneBatch: true, upTo: log.endOffset });
  if (!first.ok) throw readFailed(log, first.message);
  first.region?.release();
  return Math.min(first.startOffset, log.localStartOffset);
}

export class LogMove {
  readonly current: Log;
  readonly future: Log;
  readonly #throttle: LogMoveParts['throttle'];
  readonly #logger: Logger;
  readonly #buffer = Buffer.allocUnsafe(SLICE_BYTES);
  #truncations: number;
  #unflushedBytes = 0;
  /** The copy at the last attempt. If the next one repeated the syncs, a slow disk would be late again. */
  #synced: { readonly endOffset: Offset; readonly truncations: number } | undefined;
  #cancelled = false;
  #wake: () => void = () => undefined;
  readonly #cancellation = new Promise<void>((resolve) => {
    this.#wake = resolve;
  });

  constructor(parts: LogMoveParts) {
    this.current = parts.current;
    this.future = parts.future;
    this.#throttle = parts.throttle;
    this.#logger = parts.logger;
    this.#truncations = Log.partsOf(parts.current).offsets.truncations;
  }

  /** Number of offsets that the copy is behind. */
  get lag(): number {
    return Math.max(0, this.current.endOffset - this.future.endOffset);
  }

  get isCancelled(): boolean {
    return this.#cancelled;
  }

  /** Stops the copying. `run` then resolves with false. */
  cancel(): void {
    this.#cancelled = true;
    this.#wake();
  }

  /**
   * Copies until nothing is left, and then calls `onCaughtUp` synchronously, and again later if that returns false.
   * Resolves with false if it was cancelled. Rejects if one of the logs fails.
   */
  async run(onCaughtUp: (waitMs: number) => unknown): Promise<boolean> {
    let waitMs = FIRST_WAIT_MS;
    while (!this.#cancelled) {
      // Under load there is always another batch. A slice that is less than half full is close enough to the end.
      while (!this.#cancelled && (await this.#copySlice()) >= SLICE_BYTES / 2);
      if (this.#cancelled) return false;
      await Promise.race([this.#untilWritten(), this.#cancellation]);
      // A roll or flush.messages may have begun a flush, which would fail if the copy's directory were renamed meanwhile.
      await Log.partsOf(this.future).durability.pendingFlushes();
      if (this.#cancelled) return false;
      if (this.#unflushedBytes > MAX_SYNC_FLUSH_BYTES) await this.#flush();
      else if (this.#copyRest(waitMs) && onCaughtUp(waitMs) !== false) return true;
      else if (waitMs < MAX_WAIT_MS) waitMs *= 2;
      else if (this.#isDiskLate) await this.#pause();
    }
    return false;
  }

  get #isDiskLate(): boolean {
    return [this.current, this.future].some(
      (log) => log.isWriting || Log.partsOf(log).fileSystem.pendingChanges?.(log.directory) !== undefined,
    );
  }

  #pause(): Promise<void> {
    const { clock } = Log.partsOf(this.current);
    const over = new Promise<void>((resolve) => clock.after(RETRY_MS, resolve, { keepsProcessAlive: false }));
    return Promise.race([over, this.#cancellation]);
  }

  /** The last step is not repeated while a disk hangs. */
  async #untilWritten(): Promise<void> {
    for (const log of [this.current, this.future]) {
      const { writer, fileSystem } = Log.partsOf(log);
      await log.pendingWrite();
      await fileSystem.pendingChanges?.(log.directory);
      if (writer?.isBusy === true) await writer.perform({ begin: () => undefined, finish: () => undefined });
    }
  }

  async #flush(): Promise<void> {
    this.#unflushedBytes = 0;
    await this.future.flush();
  }

  /** Copies up to SLICE_BYTES. Resolves with the number of bytes. */
  async #copySlice(): Promise<number> {
    this.#restartIfNeeded();
    if (this.#lacksTier) await this.#startFromTier();
    if (this.#cancelled) return 0;
    await this.current.warm(this.#nextOffset);
    if (this.#cancelled) return 0;
    const region = this.#next();
    if (region === undefined) return 0;
    const bytes = this.#bufferFor(region);
    try {
      await region.file.read(bytes, region.position);
    } finally {
      region.release();
    }
    await this.future.pressure.untilRoom(bytes.length);
    if (this.#cancelled) return 0;
    // If the log was truncated during the read, these bytes may be no longer in it.
    const written = this.#restartIfNeeded() ? undefined : this.#append(bytes, 'soon');
    if (this.future.nextOffset > this.future.endOffset) await Promise.race([written, this.#cancellation]);
    if (this.#cancelled) return 0;
    if (this.#unflushedBytes >= FLUSH_INTERVAL_BYTES) await this.#flush();
    const pause = this.#throttle(bytes.length);
    if (pause !== undefined) await Promise.race([pause, this.#cancellation]);
    return bytes.length;
  }

  /** Copies the rest synchronously. Returns false if that is too much, or a disk takes longer than `waitMs`. */
  #copyRest(waitMs: number): boolean {
    let left = MAX_SYNC_COPY_BYTES;
    if (![this.future, this.current].every((log) => Log.partsOf(log).writes.tryWriteNow(waitMs))) return false;
    while (!this.#restartIfNeeded() && this.lag > 0) {
      const region = this.#next();
      if (region === undefined) {
        this.#copyLastGap();
        break;
      }
      if (region.length > left) {
        region.release();
        return false;
      }
      const bytes = this.#bufferFor(region);
      region.file.readSync(bytes, region.position);
      region.release();
      left -= bytes.length;
      void this.#append(bytes, 'now');
    }
    if (this.lag > 0) return false;
    // Records may have been acknowledged as durable, so the copy must be durable before it replaces the log.
    const { endOffset, recoveryPoint, truncations } = this.future;
    const isSynced = this.#synced?.endOffset === endOffset && this.#synced.truncations === truncations;
    if (endOffset > recoveryPoint && !isSynced) this.future.flushNow();
    this.#synced = { endOffset, truncations };
    return true;
  }

  #bufferFor(region: FileRegion): Buffer {
    return region.length <= SLICE_BYTES ? this.#buffer.subarray(0, region.length) : Buffer.allocUnsafe(region.length);
  }

  /** The copy begins below the log's start if that lies inside a batch. */
  get #nextOffset(): Offset {
    return Math.max(this.future.endOffset, this.current.localStartOffset);
  }

  /** No batch is left, but the log ends later than its last one. */
  #copyLastGap(): void {
    const { writes, offsets } = Log.partsOf(this.future);
    this.future.writeNow();
    writes.roll(this.current.endOffset);
    offsets.appendedTo(this.current.endOffset);
  }

  /** The next bytes to copy, or undefined. */
  #next(): FileRegion | undefined {
    const { current } = this;
    const outcome = current.read(this.#nextOffset, {
      maxBytes: SLICE_BYTES,
      minOneBatch: true,
      upTo: current.endOffset,
    });
    if (!outcome.ok) throw readFailed(current, outcome.message);
    return outcome.region;
  }

  /** If the write is pending, the result waits for it. */
  #append(bytes: Buffer, time: WriteTime): Promise<void> | undefined {
    const outcome = this.future.appendAsFollower(bytes, {}, time);
    if (!outcome.ok) throw new SluiceError('STORAGE_FAILED', `the copy was refused: ${outcome.message}`);
    this.#unflushedBytes += bytes.length;
    return outcome.durable;
  }

  /** Whether the copy knows nothing of records that the log has in the tier. */
  get #lacksTier(): boolean {
    const { startOffset, localStartOffset } = this.current;
    return startOffset < localStartOffset && startOffset < this.future.startOffset;
  }

  async #startFromTier(): Promise<void> {
    await this.#flush();
    if (!this.#cancelled && this.#lacksTier) this.future.startFromTier(tierStartOf(Log.partsOf(this.current)));
  }

  /**
   * Starts the copy again if the log was truncated, or its start moved beyond the copy. Returns whether it did, or whether the
   * next slice will.
   */
  #restartIfNeeded(): boolean {
    const { current, future } = this;
    const isTruncated = Log.partsOf(current).offsets.truncations !== this.#truncations;
    const isOvertaken = future.endOffset < current.localStartOffset && future.endOffset < firstOffsetToCopy(current);
    if (!isTruncated && !isOvertaken) return this.#lacksTier;
    this.#truncations = Log.partsOf(current).offsets.truncations;
    this.#logger.info('Copying a log again from its start', { log: current.directory, isTruncated });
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
