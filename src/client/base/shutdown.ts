/**
 * The shutdown sequence shared by clients, consumers, producers and queues:
 *
 *   stop ─▶ finishWork ─▶ giveUpWork ─▶ flush ─▶ leave ─▶ close
 *                     ▲ the handlers' time ends               ▲ the deadline: abort
 *
 * A step begins when all parts have finished the previous step, so handlers can use every part, and what they have sent
 * is
 * stored before their offsets are committed.
 */

import type { Clock, Timer } from '../../common/base/clock.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import type { ClientLog } from './client-log.ts';

/** A component that takes part in shutdown. It implements only the steps that it needs. */
export interface Closable {
  /** Stops accepting work. Called on every call to `close`. */
  stop?(): void;
  /**
   * Resolves when the application has finished its in-flight work. Without a deadline, the part may apply its own
   * timeout.
   */
  finishWork?(hasDeadline: boolean): Promise<unknown> | undefined;
  /** Abandons work that is still running, which will be redelivered elsewhere. */
  giveUpWork?(): void;
  flush?(): Promise<unknown> | undefined;
  /** Commits, and leaves the group. */
  leave?(): Promise<unknown>;
  close?(): Promise<unknown>;
  /** The deadline has passed. Replaces all remaining steps, and must not commit. */
  abort?(timeoutMs: number): Promise<unknown> | undefined;
}

/** A part whose code is still being loaded. Undefined means that it could not be created. */
export function lazyClosable(loaded: Promise<{ readonly closable: Closable } | undefined>): Closable {
  const call = (step: (part: Closable) => unknown) => loaded.then((inner) => inner && step(inner.closable));
  return {
    stop: () => void call((part) => part.stop?.()),
    finishWork: (hasDeadline) => call((part) => part.finishWork?.(hasDeadline)),
    giveUpWork: () => void call((part) => part.giveUpWork?.()),
    flush: () => call((part) => part.flush?.()),
    leave: () => call((part) => part.leave?.()),
    close: () => call((part) => part.close?.()),
    abort: (timeoutMs) => call((part) => part.abort?.(timeoutMs)),
  };
}

/**
 * How long to wait for a loop to finish its record if there is no deadline. The loop may itself be awaiting `close`, or
 * may have been abandoned.
 */
export const LOOP_TIMEOUT_MS = 5000;
/** How long to wait for `run` handlers and an open transaction if there is no deadline. */
export const HANDLER_TIMEOUT_MS = 30_000;
/** Time reserved for the remaining steps in case the handlers use up their share. */
const LAST_STEPS_MS = 1000;
const MAX_LAST_STEPS_SHARE = 0.1;
/** How long producers may take after the deadline to report the records that have failed. */
const MAX_ABORT_MS = 50;
/** Longer than the timeouts above, so that only queue jobs can trigger the warning. */
const WARN_AFTER_MS = 2 * HANDLER_TIMEOUT_MS;

export interface ShutdownOptions {
  readonly log: ClientLog;
  /** Called before each step, because handlers may create more parts. */
  readonly parts: () => Iterable<Closable>;
  /**
   * If true, `timeoutMs` applies only to the handlers and the final steps get extra time, so the part commits even with
   * a timeout of 0.
   */
  readonly addsLastSteps?: boolean;
  /** Runs last, even if the deadline has passed. */
  readonly disconnect?: (leftMs: number) => Promise<void>;
}

export class Shutdown {
  readonly #clock: Clock;
  readonly #options: ShutdownOptions;
  readonly #handlersEnd = new Limit();
  readonly #deadline = new Limit();
  readonly #failures: unknown[] = [];
  #timeoutMs = Infinity;
  #done: Promise<void> | undefined;
  #isOver = false;

  constructor(clock: Clock, options: ShutdownOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  get hasBegun(): boolean {
    return this.#done !== undefined;
  }

  /**
   * Rejects with the first error from any step. Later calls only wait for the first call, and can shorten its timeout.
   */
  async close(timeoutMs?: number): Promise<void> {
    if (this.#isOver) return;
    for (const part of this.#options.parts()) part.stop?.();
    if (timeoutMs !== undefined) this.#limit(timeoutMs);
    if (this.#done !== undefined) return this.#done;
    this.#done = this.#run(timeoutMs !== undefined);
    await this.#done;
    if (this.#failures.length > 0) throw this.#failures[0];
  }

  /** Runs the `flush` step early, for a part that closes before the others. Never rejects. */
  async flush(): Promise<void> {
    await this.#step(this.#deadline, (part) => part.flush?.());
  }

  #limit(timeoutMs: number): void {
    const { addsLastSteps } = this.#options;
    const totalMs = addsLastSteps ? timeoutMs + LAST_STEPS_MS : timeoutMs;
    const lastStepsMs = addsLastSteps ? LAST_STEPS_MS : Math.min(LAST_STEPS_MS, timeoutMs * MAX_LAST_STEPS_SHARE);
    this.#handlersEnd.shorten(this.#clock, Math.floor(totalMs - lastStepsMs));
    if (this.#deadline.shorten(this.#clock, totalMs)) this.#timeoutMs = timeoutMs;
  }

  /** Awaits only steps that a part has, so that an idle producer rejects records as soon as `close` is called. */
  async #run(hasDeadline: boolean): Promise<void> {
    const { parts, disconnect } = this.#options;
    const working = this.#step(this.#handlersEnd, (part) => part.finishWork?.(hasDeadline));
    if (working !== undefined) await this.#warnIfLong(working);
    for (const part of parts()) part.giveUpWork?.();
    for (const name of ['flush', 'leave', 'close'] as const) {
      const step = this.#step(this.#deadline, (part) => part[name]?.());
      if (step !== undefined) await step;
    }
    if (this.#deadline.isReached) await this.#abort();
    this.#isOver = true;
    this.#handlersEnd.cancel();
    this.#deadline.cancel();
    await disconnect?.(Math.max(0, this.#deadline.atMs - this.#clock.monotonicMs()));
  }

  async #abort(): Promise<void> {
    const aborting = [...this.#options.parts()].map((part) =>
      part.abort?.(this.#timeoutMs)?.catch((error: unknown) => this.#failures.push(error)),
    );
    await withTimeout(this.#clock, MAX_ABORT_MS, Promise.all(aborting));
    // The interrupted step may be the one that reports a failed record.
    await new Promise<void>((resolve) => this.#clock.afterTurn(resolve));
  }

  #step(limit: Limit, run: (part: Closable) => Promise<unknown> | undefined): Promise<unknown> | undefined {
    if (limit.isReached) return undefined;
    const running = [...this.#options.parts()].flatMap(
      (part) => run(part)?.catch((error: unknown) => this.#failures.push(error)) ?? [],
    );
    return running.length === 0 ? undefined : Promise.race([Promise.all(running), limit.reached]);
  }

  async #warnIfLong(working: Promise<unknown>): Promise<void> {
    const timer = this.#clock.after(WARN_AFTER_MS, () => {
      if (this.#timeoutMs !== Infinity) return;
      this.#options.log.warn(
        'close() is still waiting for running jobs. Pass timeoutMs to limit the wait. A handler must not await close().',
      );
    });
    await working;
    timer.cancel();
  }
}

/** A deadline that can only be moved earlier. */
class Limit {
  atMs = Infinity;
  isReached = false;
  readonly #reached = Promise.withResolvers<void>();
  readonly reached: Promise<void> = this.#reached.promise;
  #timer: Timer | undefined;

  /** Returns false if the current deadline is already at least as early. */
  shorten(clock: Clock, delayMs: number): boolean {
    const atMs = clock.monotonicMs() + delayMs;
    if (atMs >= this.atMs) return false;
    this.atMs = atMs;
    this.cancel();
    this.#timer = clock.after(delayMs, () => {
      this.isReached = true;
      this.#reached.resolve();
    });
    return true;
  }

  cancel(): void {
    this.#timer?.cancel();
  }
}
