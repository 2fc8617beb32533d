import type { Clock, Timer } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { FileSystem } from '../../base/files/file-system.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { isOutOfDescriptors } from '../log/descriptor-shortage.ts';

const RETRY_MS = 1000;

/** Removes the directories of deleted logs after a delay. If the broker stops before, the next start removes them. */
export class DelayedRemovals {
  readonly #timers = new Set<Timer>();
  #isStopped = false;
  readonly #dependencies: { readonly fileSystem: FileSystem; readonly clock: Clock; readonly logger: Logger };

  constructor(dependencies: { readonly fileSystem: FileSystem; readonly clock: Clock; readonly logger: Logger }) {
    this.#dependencies = dependencies;
  }

  remove(path: string, delayMs: number): void {
    const { fileSystem, clock, logger } = this.#dependencies;
    const timer = clock.after(delayMs, () => {
      this.#timers.delete(timer);
      fileSystem.removeTree(path).catch((error: unknown) => {
        if (isOutOfDescriptors(error) && !this.#isStopped) this.remove(path, RETRY_MS);
        else logger.warn('Cannot remove a deleted log; the next start tries again', { path, error: messageOf(error) });
      });
    });
    this.#timers.add(timer);
  }

  stop(): void {
    this.#isStopped = true;
    for (const timer of this.#timers) timer.cancel();
    this.#timers.clear();
  }
}
