import { SluiceError } from '../base/errors.ts';

const START_CANCELLED = 'START_CANCELLED';

export function isStartCancelled(error: unknown): boolean {
  return error instanceof SluiceError && error.code === START_CANCELLED;
}

export function startCancelled(): SluiceError {
  return new SluiceError(START_CANCELLED, 'the broker was stopped during its start');
}

/** A start of several steps that can be cancelled between two steps, or while a step waits for other nodes. */
export class CancellableStart {
  /** Resolves when the current start has ended, even if it failed. */
  #running: Promise<void> | undefined;
  #isCancelled = false;
  readonly #cancelCallbacks: (() => void)[] = [];

  async run(steps: () => Promise<void>): Promise<void> {
    let finish: () => void = () => undefined;
    this.#running = new Promise((resolve) => {
      finish = resolve;
    });
    try {
      await steps();
    } catch (error) {
      // Cancelling closes the quorum that a step waits for.
      const isQuorumClosed = error instanceof SluiceError && error.code === 'QUORUM_CLOSED';
      throw this.#isCancelled && isQuorumClosed ? startCancelled() : error;
    } finally {
      this.#running = undefined;
      finish();
    }
  }

  /** `cancel` must end the current step. */
  onCancel(cancel: () => void): void {
    this.#cancelCallbacks.push(cancel);
  }

  /** Call this between steps. Throws START_CANCELLED. */
  check(): void {
    if (this.#isCancelled) throw startCancelled();
  }

  /** Resolves when no step is running any more. */
  async cancel(): Promise<void> {
    if (this.#running === undefined) return;
    if (!this.#isCancelled) {
      this.#isCancelled = true;
      for (const cancel of this.#cancelCallbacks) cancel();
    }
    await this.#running;
  }
}
