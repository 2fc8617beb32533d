/**
 * Orders the replays of all coordinators of a broker. They share one event loop, so if all ran at once, every partition
 * would finish last, and each would hold a read buffer. The smallest log goes first, which minimizes the average wait.
 *
 * Large logs have a separate slot, so that a small one never waits for a large one that has already begun.
 */
import type { Clock } from '../../../common/base/clock.ts';

export const MAX_SMALL_LOG_BYTES = 2 * 2 ** 20;
/** A few, so that one is replayed while the others wait for the disk. */
export const MAX_SMALL_LOADS = 3;

export interface QueuedLoad {
  /** Resolves when the replay may begin, or when `leave` is called before that. */
  readonly admitted: Promise<void>;
  /** Frees the load's place in the queue, or its slot. May be called more than once. */
  leave(): void;
}

interface Entry {
  readonly bytes: () => number;
  readonly admit: () => void;
}

const queues = new WeakMap<Clock, LoadQueue>();

export class LoadQueue {
  readonly #waiting = new Set<Entry>();
  readonly #small = new Set<Entry>();
  readonly #large = new Set<Entry>();
  #isDispatchDue = false;

  /** All coordinators with the same clock run on the same event loop. */
  static of(clock: Clock): LoadQueue {
    const queue = queues.get(clock) ?? new LoadQueue();
    queues.set(clock, queue);
    return queue;
  }

  /** `bytes` is a function because compaction may shrink a log while it waits. */
  enter(bytes: () => number): QueuedLoad {
    const { promise: admitted, resolve: admit } = Promise.withResolvers<void>();
    const entry = { bytes, admit };
    this.#waiting.add(entry);
    this.#dispatchSoon();
    const leave = (): void => {
      for (const entries of [this.#waiting, this.#small, this.#large]) entries.delete(entry);
      admit();
      this.#dispatchSoon();
    };
    return { admitted, leave };
  }

  /** One metadata update brings many partitions, and all of them must be in the queue before the smallest is chosen. */
  #dispatchSoon(): void {
    if (this.#isDispatchDue) return;
    this.#isDispatchDue = true;
    void Promise.resolve().then(() => this.#dispatch());
  }

  #dispatch(): void {
    this.#isDispatchDue = false;
    const bySize = Array.from(this.#waiting, (entry) => ({ entry, bytes: entry.bytes() }));
    for (const { entry, bytes } of bySize.sort((left, right) => left.bytes - right.bytes)) {
      const [lane, limit] = bytes <= MAX_SMALL_LOG_BYTES ? [this.#small, MAX_SMALL_LOADS] : [this.#large, 1];
      if (lane.size >= limit) continue;
      this.#waiting.delete(entry);
      lane.add(entry);
      entry.admit();
    }
  }
}
