/**
 * Limits how many logs of a directory fsync their files at a time. libuv's thread pool has one FIFO queue, so the fsyncs of hundreds of
 * partitions would otherwise delay every journal commit, read from disk, DNS lookup, SCRAM login and flush of the metadata log.
 *
 * Topics take turns, so that a coordinator does not wait for all partitions of a wide topic.
 */
import { Fifo } from '../../../common/base/collections/fifo.ts';

const DEFAULT_POOL_THREADS = 4;
/** Leaves one thread for the journal. */
export const MAX_FLUSHES = Math.max(DEFAULT_POOL_THREADS, Number(process.env['UV_THREADPOOL_SIZE']) || 0) - 1;

export class FlushSlots {
  /** By topic. The first queue has the next turn. */
  readonly #waiting = new Map<string, Fifo<() => void>>();
  #taken = 0;

  async run<Result>(topic: string, work: () => Promise<Result>): Promise<Result> {
    if (++this.#taken > MAX_FLUSHES)
      await new Promise<void>((resolve) => this.#waiting.getOrInsertComputed(topic, () => new Fifo()).push(resolve));
    try {
      return await work();
    } finally {
      this.#release();
    }
  }

  #release(): void {
    this.#taken--;
    const [next] = this.#waiting;
    if (next === undefined) return;
    const [topic, queue] = next;
    queue.shift()!();
    this.#waiting.delete(topic);
    if (queue.length > 0) this.#waiting.set(topic, queue);
  }
}
