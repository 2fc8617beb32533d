/** Manages the service under test, which is crashed and restarted at a fault point. */

import { callback, checked } from '../../../client/base/arguments.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { QUIET_MS } from '../../faults/disturber.ts';
import type { RunningService, Stoppable } from '../explored-test.ts';
import type { Proxies } from '../proxy/proxies.ts';
import { loopbackDelivery } from '../turns.ts';
import { Instance } from './instance.ts';
import { filterUncaughtErrors, isFailedAssertion, isFailedCall, isFailedSend, isPortTaken } from './uncaught-errors.ts';

export interface CrashOptions {
  /** A response that must reach the service before `stop` is called: a stopping KafkaJS consumer hides commit errors. */
  readonly lastReply?: Promise<unknown> | undefined;
  /** A child process may have exited by itself, and its `stop` may then wait forever for the exit. */
  readonly mayHaveExited?: boolean;
  readonly beforeRestart?: () => Promise<unknown>;
}

/** After this time, a crashed instance that cannot interfere with the next one is left behind. */
export const MAX_STOP_MS = 5000;
/** A successor may wait for a lock that the first instance holds. */
const MAX_SUCCESSOR_START_MS = 10_000;
const MAX_IGNORED_ERRORS = 10;

export class Service {
  /** From a crash until the next instance starts. */
  isDown = false;
  /** Whether the `stop` of the crashed instance has completed. */
  hasStopped = false;
  /** Whether `run.start` has resolved. */
  hasStarted = false;
  /** Resolves when the crashed instance has stopped, or seems to need an answer to its requests to do so. */
  silence: Promise<unknown> = Promise.resolve();
  /** While set, an uncaught error of the service counts as the exit of the service. */
  onExit: (() => void) | undefined;
  /** Set from the fault until the test ends. It is called when `hasFailed` has become true. */
  onFailed: (() => void) | undefined;
  /** The messages of the uncaught errors that the test runner has not seen. */
  readonly ignoredErrors = new Set<string>();
  readonly #proxies: Proxies;
  readonly #onFailure: (error: unknown) => void;
  readonly #instances = new Set<Instance>();
  /** The instances that nobody has stopped, with the results of their starts. */
  readonly #live = new Map<Instance, Promise<Stoppable>>();
  #start: (() => unknown) | undefined;
  #onStarted: (result: Promise<Stoppable>) => void = () => undefined;
  #onAborted: (() => void) | undefined;
  /** Set while two instances run. */
  #onPortTaken: (() => void) | undefined;
  #current: Stoppable | undefined;
  #stopping: Promise<unknown> | undefined;
  #hasEnded = false;
  #removeFilter: (() => void) | undefined;

  /** `onFailure` gets the errors of restarts and assertions, which the test cannot catch. */
  constructor(proxies: Proxies, onFailure: (error: unknown) => void) {
    this.#proxies = proxies;
    this.#onFailure = onFailure;
  }

  get canRestart(): boolean {
    return this.#start !== undefined;
  }

  /** Whether the running code is that of the service, whose waits must not wait for its restart. */
  get isCaller(): boolean {
    return this.#instances.has(Instance.current!);
  }

  get hasFailed(): boolean {
    return this.#live.keys().some(({ state, hasFailed }) => state === 'running' && hasFailed);
  }

  get hasAbandonedInstance(): boolean {
    return [...this.#instances].some(({ isAbandoned }) => isAbandoned);
  }

  async start<T extends Stoppable>(start: () => T | Promise<T>): Promise<RunningService<T>> {
    checked('start', start, callback);
    if (this.#hasEnded) throw runHasEnded();
    if (this.canRestart) {
      throw new SluiceError('INVALID_ARGUMENT', 'this run already has a service', {
        remedy: 'Start all its parts in one function.',
      });
    }
    this.#start = start;
    this.#removeFilter = filterUncaughtErrors((error) => this.#ignores(error));
    // If the service crashes during startup, the next instance determines the result.
    await new Promise((resolve, reject) => {
      this.#onStarted = resolve;
      this.#onAborted = () => reject(runHasEnded());
      void this.#launch();
    });
    this.hasStarted = true;
    const current = () => this.#current as T;
    return {
      get current() {
        return current();
      },
    };
  }

  /** Cuts the service off at once, stops it, and starts it again. */
  async crash({ beforeRestart, ...options }: CrashOptions = {}): Promise<void> {
    await this.#kill(options);
    if (this.#hasEnded) return;
    await beforeRestart?.();
    if (this.#hasEnded) return;
    this.isDown = false;
    this.#proxies.admit();
    await this.#launch().catch(this.#onFailure);
  }

  /**
   * Starts a second instance alongside the first. Resolves to false if that fails, for example because its port is
   * taken.
   */
  startSuccessor(): Promise<boolean> {
    for (const instance of this.#live.keys()) instance.state = 'zombie';
    const started = new Promise<boolean>((resolve) => {
      this.#onPortTaken = () => resolve(false);
      this.#launch().then(
        () => resolve(true),
        () => resolve(false),
      );
    });
    return withTimeout(systemClock, MAX_SUCCESSOR_START_MS, started, () => false);
  }

  /** At the end of the run. An aborted run must have no further effects, so its service crashes. */
  async stop({ isAborted }: { readonly isAborted: boolean }): Promise<void> {
    this.#hasEnded = true;
    if (isAborted) await this.#kill({});
    await this.#stopping;
    const stops = [...this.#live].map(async ([instance, result]) => {
      const started = await result.catch(() => undefined);
      await instance.run(() => started?.stop());
    });
    this.#live.clear();
    await Promise.all(stops);
  }

  /** Closes the proxies, which cuts the connections that the service has left open. */
  async close(): Promise<void> {
    this.isDown = true;
    this.#onAborted?.();
    this.#proxies.close();
    await loopbackDelivery();
    this.#removeFilter?.();
  }

  /**
   * Reports an error that has ended a thread, task or process of the current instance. Returns false if the fault cannot
   * have caused it, so that the test runner must see it.
   */
  attributeError(error: unknown): boolean {
    const instance = Instance.current;
    if (instance === undefined || (instance.state === 'running' && this.onFailed === undefined)) return false;
    // A restart would hide the bug that the assertion has found.
    if (instance.state === 'running' && isFailedAssertion(error)) {
      this.#onFailure(error);
      return true;
    }
    this.#noteIgnored(error);
    instance.hasFailed = true;
    this.onFailed?.();
    return true;
  }

  #launch(): Promise<Stoppable> {
    const instance = new Instance();
    const result = instance.run(async () => {
      const started = (await this.#start!()) as Stoppable;
      const remedy = 'Return an object such as { stop: () => client.close() }.';
      checked("the service's stop", started?.stop, callback, remedy);
      if (instance.state === 'running') this.#current = started;
      return started;
    });
    this.#instances.add(instance);
    this.#live.set(instance, result);
    const onSettled = () => instance.state === 'running' && this.#onStarted(result);
    result.then(onSettled, onSettled);
    return result;
  }

  #kill({ lastReply, mayHaveExited = false }: CrashOptions): Promise<unknown> {
    const victims = [...this.#live];
    this.#live.clear();
    this.isDown = true;
    this.hasStopped = false;
    this.#onPortTaken = undefined;
    for (const [instance] of victims) instance.state = 'crashed';
    this.#proxies.cut();
    const stop = async () => {
      if (lastReply !== undefined) await lastReply.then(loopbackDelivery, () => undefined);
      const stops = victims.map(([instance, result]) => this.#stopCrashed(instance, result, mayHaveExited));
      // The service learns that it is stopping before any of its requests fails.
      systemClock.afterTurn(() => this.#proxies.dropCut({ onlyWaiting: true }));
      await Promise.all(stops);
      // Anything that the instance sent before it stopped must arrive while the service is still marked as down.
      await loopbackDelivery();
      this.hasStopped = true;
    };
    this.#stopping = Promise.all([this.#stopping, stop()]);
    this.silence = withTimeout(systemClock, QUIET_MS, this.#stopping).then(() => this.#proxies.dropCut());
    return this.#stopping.then(() => this.silence).then(loopbackDelivery);
  }

  /** Never rejects: `stop` may well fail without its connections. */
  async #stopCrashed(instance: Instance, result: Promise<Stoppable>, mayHaveExited: boolean): Promise<void> {
    const stopped = result
      .then((started) => instance.run(() => started.stop()))
      .then(
        () => true,
        () => false,
      );
    if (await withTimeout(systemClock, MAX_STOP_MS, stopped)) return;
    instance.isAbandoned = this.#proxies.size > 0;
    // Only connections from this process can be distinguished from those of the next instance.
    if (!instance.isInProcess && !mayHaveExited) await stopped;
  }

  #ignores(error: unknown): boolean {
    const instance = Instance.current;
    if (instance !== undefined && !this.#instances.has(instance)) return false;
    const isOfService =
      instance !== undefined || isFailedSend(error) || (this.#proxies.size > 0 && isFailedCall(error));
    const onExit = isPortTaken(error) ? this.#onPortTaken : isOfService ? this.onExit : undefined;
    onExit?.();
    // A pool that instances share, or a method that the test calls, runs outside the context of any instance.
    const isFromCut = this.isDown && (isFailedSend(error) || (this.#proxies.size > 0 && isFailedCall(error)));
    if (onExit === undefined && !isFromCut) return this.attributeError(error);
    this.#noteIgnored(error);
    return true;
  }

  #noteIgnored(error: unknown): void {
    if (this.ignoredErrors.size < MAX_IGNORED_ERRORS) this.ignoredErrors.add(messageOf(error));
  }
}

function runHasEnded(): SluiceError {
  return new SluiceError('CLIENT_CLOSED', 'this explore run has ended');
}
