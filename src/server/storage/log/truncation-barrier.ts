/**
 * Nothing may be appended until a truncation is durable, and the log's journal entries are cancelled: a power loss could otherwise bring
 * the old bytes back after the new ones, or between them. The flush that follows a truncation lifts the barrier. An append that comes
 * first does that work itself, on the event loop, unless the cancellation depends on a running fsync.
 */
import { TruncationPending } from '../base/storage-errors.ts';
import type { Uses } from './log-context.ts';
import { type SyncParts, syncNow } from './sync-now.ts';

export class TruncationBarrier {
  readonly #log: SyncParts & Uses<'checkpoints'>;
  #pending: PromiseWithResolvers<void> | undefined;
  #raises = 0;

  constructor(log: SyncParts & Uses<'checkpoints'>) {
    this.#log = log;
  }

  /** Call after bytes were removed from the end of the log. */
  raise(): void {
    this.#raises++;
    this.#pending ??= Promise.withResolvers();
    this.#log.journal.cancel();
  }

  /** Counts the calls of `raise`, so that a flush which began before the last one cannot lift the barrier. */
  get raises(): number {
    return this.#raises;
  }

  /** Resolves when the barrier is lifted. Undefined if it is not raised. */
  get lifted(): Promise<void> | undefined {
    return this.#pending?.promise;
  }

  /** For a flush that has made the batches, the names and the start offset durable. `raises` is the count from when it began. */
  liftIfUnchanged(raises: number): void {
    if (raises !== this.#raises) return;
    this.#pending?.resolve();
    this.#pending = undefined;
  }

  /** Whether `liftNow` would throw `TruncationPending`, because only a flush can lift the barrier. */
  get needsFlush(): boolean {
    return this.#pending !== undefined && this.#log.journal.cancellationMustWait;
  }

  /** Call before an append. Throws the I/O error. */
  liftNow(): void {
    if (this.#pending === undefined) return;
    const { segments, checkpoints, health } = this.#log;
    if (this.needsFlush) throw new TruncationPending();
    syncNow(this.#log, [segments.active], { doing: 'make a truncation durable', withNames: true });
    try {
      checkpoints.correctStart();
    } catch (error) {
      // Nothing was written, so the next append can try again.
      health.noteError(error, 'checkpoint the log start offset');
      throw error;
    }
    this.liftIfUnchanged(this.#raises);
  }
}
