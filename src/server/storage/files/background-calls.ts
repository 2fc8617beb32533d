/**
 * The asynchronous file operations of one directory. Each runs after the pending changes to its file, and has its own
 * concurrency limit.
 */
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import type { FileCall, FileThreads } from '../../system/file-threads/file-call.ts';
import type { ChangeQueue } from './change-queue.ts';
import { MAX_FLUSHES } from './flush-slots.ts';

/** Threads for each kind of work, so that slow syncs of segments do not delay reads. `FlushSlots` leaves one sync for the journal. */
const MAX_THREADS = { sync: MAX_FLUSHES + 1, read: 3, removal: 1, space: 1, copy: 1 } as const;
export type WorkClass = keyof typeof MAX_THREADS;

export class BackgroundCalls {
  readonly #changes: ChangeQueue;
  readonly #threads: FileThreads;
  readonly #onActivity: () => void;
  readonly #semaphores = new Map<WorkClass, Semaphore>();
  readonly #rejections = new Set<(error: Error) => void>();

  constructor(changes: ChangeQueue, threads: FileThreads, onActivity: () => void) {
    this.#changes = changes;
    this.#threads = threads;
    this.#onActivity = onActivity;
  }

  get isBusy(): boolean {
    return this.#rejections.size > 0;
  }

  /** Runs the call after the pending changes that affect `path`. Rejects with the I/O error. */
  run(workClass: WorkClass, path: string | undefined, callOf: () => FileCall): Promise<unknown> {
    return this.after(path, () =>
      this.#runLimited(workClass, () => {
        if (this.#changes.failure !== undefined) throw this.#changes.failure;
        return this.#threads.run(callOf());
      }),
    );
  }

  /** Rejects as soon as the directory fails, even if `work` hangs. */
  after<Value>(path: string | undefined, work: () => Promise<Value>): Promise<Value> {
    const begin = async (): Promise<Value> => {
      if (path !== undefined) await this.#changes.after(path);
      const failure = this.#changes.failureOf(path);
      if (failure !== undefined) throw failure;
      return work();
    };
    return new Promise((resolve, reject) => {
      this.#rejections.add(reject);
      this.#onActivity();
      begin()
        .finally(() => this.#rejections.delete(reject))
        .then(resolve, reject);
    });
  }

  /** Closes an unlinked file, which takes as long as removing it. Works even after the directory has failed. */
  closeRemoved(call: FileCall): void {
    this.#runLimited('removal', () => this.#threads.run(call)).catch(() => undefined);
  }

  #runLimited(name: WorkClass, work: () => Promise<unknown>): Promise<unknown> {
    const semaphore = this.#semaphores.get(name) ?? new Semaphore(MAX_THREADS[name]);
    this.#semaphores.set(name, semaphore);
    return semaphore.run(work);
  }

  stop(failure: Error): void {
    for (const reject of this.#rejections) reject(failure);
    this.#rejections.clear();
  }
}
