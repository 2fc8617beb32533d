/**
 * A node's startup and shutdown. Startup can be cancelled between steps, or while a step waits for other nodes. Each
 * step registers its cleanup, and shutdown runs the cleanups in reverse order.
 */
import { SluiceError } from '../../common/base/errors.ts';

const START_CANCELLED = 'START_CANCELLED';

export function isStartCancelled(error: unknown): boolean {
  return error instanceof SluiceError && error.code === START_CANCELLED;
}

export function startCancelled(): SluiceError {
  return new SluiceError(START_CANCELLED, 'the broker was stopped during startup');
}

export class Lifecycle {
  /** Resolves when startup has finished, even if it failed. */
  #running: Promise<void> | undefined;
  #isCancelled = false;
  #isStopping = false;
  readonly #cancelCallbacks: (() => void)[] = [];
  readonly #stops: (() => void | Promise<void>)[] = [];

  get isStopping(): boolean {
    return this.#isStopping;
  }

  async start(steps: () => Promise<void>): Promise<void> {
    const { promise, resolve: finish } = Promise.withResolvers<void>();
    this.#running = promise;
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

  /** `cancel` must interrupt the current step. It is called immediately if startup has already been cancelled. */
  onCancel(cancel: () => void): void {
    if (this.#isCancelled) cancel();
    else this.#cancelCallbacks.push(cancel);
  }

  onStop(stop: () => void | Promise<void>): void {
    this.#stops.push(stop);
  }

  /**
   * Closes a component at shutdown, or earlier to cancel startup. Either way, shutdown waits for it and reports any
   * failure.
   */
  closeOnCancelOrStop(part: { close(): Promise<void> }): void {
    let cancelled: Promise<void> | undefined;
    this.onCancel(() => {
      cancelled = part.close();
      // Shutdown awaits it and reports the error.
      cancelled.catch(() => undefined);
    });
    this.onStop(async () => {
      await cancelled;
      await part.close();
    });
  }

  /** Call this between steps. Throws START_CANCELLED. */
  check(): void {
    if (this.#isCancelled || this.#isStopping) throw startCancelled();
  }

  /** Resolves once no startup step is running. */
  async cancel(): Promise<void> {
    if (this.#running === undefined) return;
    if (!this.#isCancelled) {
      this.#isCancelled = true;
      for (const cancel of this.#cancelCallbacks) cancel();
    }
    await this.#running;
  }

  /** Call it once. Rejects with the first error of a step, after all steps have run. */
  async stop(): Promise<void> {
    const failures: unknown[] = [];
    this.#isStopping = true;
    await this.cancel();
    for (const stop of this.#stops.toReversed()) {
      // A step that fails must not keep the other services open, or the data directories locked.
      try {
        await stop();
      } catch (error) {
        failures.push(error);
      }
    }
    if (failures.length > 0) throw failures[0];
  }
}
