/** Writes formatted records to a file or standard output, many at a time. Nothing is written after a failure. */
import { Buffer } from 'node:buffer';
import { systemClock } from '../../../common/base/clock.ts';
import { type ByteSink, createByteSink, hasReader, OutputClosedError } from '../../../server/system/files/byte-sink.ts';
import { STANDARD_STREAM } from '../../../server/system/files/byte-source.ts';
import { leaveOutputErrorsToWriter } from './output.ts';

/** Text is written as UTF-8. */
export type OutputPiece = Uint8Array | string;

const LARGE_WRITE_BYTES = 64 * 1024;
const BUFFER_BYTES = 2 * LARGE_WRITE_BYTES;
/** The most UTF-8 bytes that one UTF-16 code unit needs. */
const MAX_BYTES_PER_CHARACTER = 3;
/**
 * A group member can neither commit nor rebalance during a write, so its reader gets small ones until it has proved to be
 * fast. Small writes to a fast pipe would cost about a third more CPU time.
 */
const SMALL_WRITE_BYTES = 4 * 1024;
/** More than a pipe or a socket buffers. */
const FAST_AFTER_BYTES = 2 ** 20;
const SLOW_WRITE_MS = 100;
const YIELD_INTERVAL_MS = 100;
const BLOCKED_AFTER_MS = 300_000;

export interface RecordWriterOptions {
  /** Whether the caller commits what is written. */
  readonly commits?: boolean;
  /** Whether an existing file keeps its content until `close`. */
  readonly replacesAtClose?: boolean;
  /** Called when one write has been waiting for five minutes. */
  readonly onBlocked?: ((blockedMs: number) => void) | undefined;
}

export class RecordWriter {
  readonly #sink: ByteSink;
  readonly #failure = new AbortController();
  readonly #startsSmall: boolean;
  readonly #onBlocked: RecordWriterOptions['onBlocked'];
  /** The unwritten output is in `[#start, #end)`. It is a copy, because a view of a record keeps its whole fetch in memory. */
  #buffer = Buffer.alloc(0);
  #start = 0;
  #end = 0;
  #bytesSinceSlowWrite = 0;
  #yieldedMs = systemClock.monotonicMs();
  #isFlushPlanned = false;
  #flushed: Promise<void> = Promise.resolve();

  /** The path `-` is standard output. Throws OUTPUT_FAILED. */
  constructor(path: string, { commits = false, replacesAtClose, onBlocked }: RecordWriterOptions = {}) {
    this.#onBlocked = onBlocked;
    this.#sink = createByteSink(path, { replacesAtClose });
    this.#startsSmall = commits && hasReader(path);
    if (path === STANDARD_STREAM) leaveOutputErrorsToWriter();
  }

  /** Fires with the error of the first failed write, even if no caller is waiting for that write. */
  get failed(): AbortSignal {
    return this.#failure.signal;
  }

  /** Returns a promise only if the caller must wait before it writes more. Rejects with OUTPUT_FAILED. */
  write(pieces: readonly OutputPiece[]): Promise<void> | undefined {
    if (this.#failure.signal.aborted) return this.#flushed;
    for (const piece of pieces) this.#append(piece);
    const isSmall = this.#startsSmall && this.#bytesSinceSlowWrite < FAST_AFTER_BYTES;
    if (this.#end - this.#start >= (isSmall ? SMALL_WRITE_BYTES : LARGE_WRITE_BYTES)) return this.flush();
    if (this.#isFlushPlanned) return undefined;
    this.#isFlushPlanned = true;
    // Flush after this event loop turn, so that a user who is tailing a topic sees each record immediately. While the
    // reader is busy, records collect here instead, where they count toward the size of a write.
    const flush = (): void => {
      this.#isFlushPlanned = false;
      void this.flush();
    };
    const plan = (): void => systemClock.afterTurn(flush);
    this.#flushed.then(plan, plan);
    return undefined;
  }

  #append(piece: OutputPiece): void {
    const maxBytes = typeof piece === 'string' ? MAX_BYTES_PER_CHARACTER * piece.length : piece.length;
    if (this.#end + maxBytes > this.#buffer.length) {
      const next = Buffer.allocUnsafeSlow(this.#end - this.#start + maxBytes + BUFFER_BYTES);
      this.#end = this.#buffer.copy(next, 0, this.#start, this.#end);
      this.#start = 0;
      this.#buffer = next;
    }
    if (typeof piece === 'string') this.#end += this.#buffer.write(piece, this.#end);
    else {
      this.#buffer.set(piece, this.#end);
      this.#end += piece.length;
    }
  }

  /** Resolves when all records so far are written, so that a consumer may commit them. */
  flush(): Promise<void> {
    if (this.#start === this.#end) return this.#flushed;
    const output = this.#buffer.subarray(this.#start, this.#end);
    this.#start = this.#end;
    this.#flushed = this.#flushed.then(() => this.#writeNow(output));
    this.#flushed.catch((error: unknown) => this.#failure.abort(error));
    return this.#flushed;
  }

  async #writeNow(output: Uint8Array): Promise<void> {
    const startMs = systemClock.monotonicMs();
    const onBlocked = this.#onBlocked;
    const timer = onBlocked && systemClock.after(BLOCKED_AFTER_MS, () => onBlocked(BLOCKED_AFTER_MS));
    try {
      await this.#sink.write(output);
    } finally {
      timer?.cancel();
    }
    // If nothing has been added since, no write needs the buffer any more.
    if (output.buffer === this.#buffer.buffer && output.byteOffset + output.length === this.#end)
      this.#start = this.#end = 0;
    const endMs = systemClock.monotonicMs();
    const isSlow = endMs - startMs > SLOW_WRITE_MS;
    this.#bytesSinceSlowWrite = isSlow ? 0 : this.#bytesSinceSlowWrite + output.length;
    if (endMs - this.#yieldedMs < YIELD_INTERVAL_MS) return;
    // Writes to a terminal, and to a pipe on Windows, are synchronous. A series of them would starve heartbeats and signals.
    this.#yieldedMs = endMs;
    await new Promise<void>((resolve) => systemClock.afterTurn(resolve));
  }

  async close(): Promise<void> {
    await this.flush();
    await this.#sink.close();
  }

  /** Whether the output is an existing file that only `close` changes. */
  get replacesAtClose(): boolean {
    return this.#sink.discard !== undefined;
  }

  /** Removes the records that were meant to replace a file at `close`, unless they have. */
  async discard(): Promise<void> {
    if (!this.replacesAtClose) return;
    await Promise.allSettled([this.flush()]);
    await this.#sink.discard?.();
  }
}

/** Rethrows every error except that of a closed pipe, as after `| head`. */
export function ignoreClosedOutput(error: unknown): void {
  if (!(error instanceof OutputClosedError)) throw error;
}
