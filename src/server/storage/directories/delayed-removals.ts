import { dirname } from 'node:path';
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import { ownerRemedy } from '../../system/files/foreign-owner.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';

const RETRY_MS = 1000;
/** Thousands of concurrent removals would flood the event loop with callbacks and make flushes wait for a thread. */
const MAX_REMOVALS_PER_DIRECTORY = 2;

/** Removes the directories of deleted logs after a delay. If the broker stops first, the next startup removes them. */
export class DelayedRemovals {
  readonly #timers = new Set<Timer>();
  /** One limit per log directory, because a disk may hang. */
  readonly #limits = new Map<string, Semaphore>();
  #isStopped = false;
  readonly #dependencies: { readonly fileSystem: FileSystem; readonly clock: Clock; readonly logger: Logger };

  constructor(dependencies: { readonly fileSystem: FileSystem; readonly clock: Clock; readonly logger: Logger }) {
    this.#dependencies = dependencies;
  }

  get isStopped(): boolean {
    return this.#isStopped;
  }

  remove(path: string, delayMs: number): void {
    const { clock, logger } = this.#dependencies;
    const timer = clock.after(delayMs, () => {
      this.#timers.delete(timer);
      this.#removeInTurn(path).catch((error: unknown) => {
        if (isOutOfDescriptors(error) && !this.#isStopped) this.remove(path, RETRY_MS);
        else
          logger.warn('Cannot remove the files of a deleted log; retrying at the next startup', {
            path,
            error: messageOf(error),
            remedy: ownerRemedy(error),
          });
      });
    });
    this.#timers.add(timer);
  }

  #removeInTurn(path: string): Promise<void> {
    const limit = this.#limits.getOrInsertComputed(dirname(path), () => new Semaphore(MAX_REMOVALS_PER_DIRECTORY));
    return limit.run(async () => {
      if (!this.#isStopped) await this.#dependencies.fileSystem.removeTree(path);
    });
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }
}
