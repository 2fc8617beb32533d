/**
 * A process on a simulated host: its clock, and the method through which all events reach it. A suspended process
 * (SIGSTOP) gets its events when it resumes, a killed one never.
 */
import type { Clock, Timer } from '../../src/common/base/clock.ts';
import type { SimulatedClock } from '../../src/common/base/simulated-clock.test-support.ts';
import type { NetworkProcess } from './network-socket.ts';

export class SimulatedProcess implements NetworkProcess {
  readonly host: string;
  readonly clock: Clock;
  readonly #simulatedClock: SimulatedClock;
  readonly #isUp: () => boolean;
  #isKilled = false;
  #hasRun = true;
  #isSuspended = false;
  /** Events that arrived while the process was suspended. */
  #queuedCallbacks: (() => void)[] = [];

  /** The process also ends when `isUp` becomes false, because the host can lose its power while the process runs. */
  constructor(
    host: string,
    world: SimulatedClock,
    { isUp = (): boolean => true, clockAheadMs = (): number => 0 } = {},
  ) {
    this.host = host;
    this.#simulatedClock = world;
    this.#isUp = isUp;
    this.clock = {
      wallMs: () => world.wallMs() + clockAheadMs(),
      monotonicMs: () => world.monotonicMs(),
      after: (delayMs, callback) => world.after(delayMs, () => this.run(callback)),
      every: (periodMs, callback) => this.#every(periodMs, callback),
      afterTurn: (callback) => world.afterTurn(() => this.run(callback)),
    };
  }

  get alive(): boolean {
    return !this.#isKilled && this.#isUp();
  }

  get isSuspended(): boolean {
    return this.#isSuspended;
  }

  run(callback: () => void): void {
    if (!this.alive) return;
    if (this.#isSuspended || this.#queuedCallbacks.length > 0) {
      this.#queuedCallbacks.push(callback);
      return;
    }
    this.#hasRun = true;
    callback();
  }

  /** Whether the process had an event since the last call. */
  takeActivity(): boolean {
    const hasRun = this.#hasRun;
    this.#hasRun = false;
    return hasRun;
  }

  /** A timer that is due several times while the process is suspended fires once, as in Node. */
  #every(periodMs: number, callback: () => void): Timer {
    let timer: Timer;
    let cancelled = false;
    const schedule = (): void => {
      timer = this.#simulatedClock.after(periodMs, () =>
        this.run(() => {
          if (cancelled) return;
          schedule();
          callback();
        }),
      );
    };
    schedule();
    return {
      cancel: () => {
        cancelled = true;
        timer.cancel();
      },
    };
  }

  suspend(): void {
    this.#isSuspended = true;
  }

  resume(): void {
    if (!this.#isSuspended) return;
    this.#isSuspended = false;
    this.#runQueuedCallbacks();
  }

  #runQueuedCallbacks(): void {
    this.#simulatedClock.after(0, () => {
      if (!this.alive || this.#isSuspended) return;
      this.#hasRun = true;
      this.#queuedCallbacks.shift()?.();
      if (this.#queuedCallbacks.length > 0) this.#runQueuedCallbacks();
    });
  }

  kill(): void {
    this.#isKilled = true;
    this.#queuedCallbacks = [];
  }
}
