/**
 * Limits how many logs of a directory fsync their segments on libuv's thread pool. The pool has one FIFO queue, so the fsyncs of hundreds
 * of partitions would otherwise delay every read from disk, DNS lookup, SCRAM login and flush of the metadata log.
 */
import { Fifo } from '../../../common/base/collections/fifo.ts';

const DEFAULT_POOL_THREADS = 4;
/** Two for each thread, so that a thread finds its next fsync without waiting for the event loop. */
const MAX_FLUSHES = 2 * Math.max(DEFAULT_POOL_THREADS, Number(process.env['UV_THREADPOOL_SIZE']) || 0);

export class FlushSlots {
  readonly #waiting = new Fifo<() => void>();
  #taken = 0;

  /** Returns a promise if the caller must wait for its slot. */
  take(): Promise<void> | undefined {
    if (++this.#taken <= MAX_FLUSHES) return undefined;
    return new Promise((resolve) => this.#waiting.push(resolve));
  }

  release(): void {
    this.#taken--;
    this.#waiting.shift()?.();
  }
}
