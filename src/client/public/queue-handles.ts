/**
 * The handles that `client.queue()` returns. An application may call it for every request and never close the result,
 * so the client keeps no state for a handle without workers. Handles with the same name and options share one
 * `JobQueue`, and therefore one producer.
 */

import { isDeepStrictEqual } from 'node:util';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { atLeast, checked, fields, optional } from '../base/arguments.ts';
import { clientClosed, queueClosed } from '../base/errors.ts';
import { type Health, stuckAfterMsOf, toHealth } from '../base/health.ts';
import { json } from '../base/serializers.ts';
import { rejectDryRun, rejectUnknownOptions } from '../base/unknown-options.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { JobQueue } from '../queue/job-queue.ts';
import type { Queue, QueueCloseOptions, QueueOptions } from '../queue/queue.ts';
import { JobSnapshots } from './job-snapshots.ts';

/** A `JobQueue`, which is loaded on first use so that other programs do not need its code. */
export type LoadingQueue = Promise<JobQueue<unknown>>;

export interface QueueOwner {
  /** The client must close this queue, unless `onClosed` is called for it. */
  onOpened(queue: LoadingQueue): void;
  onClosed(queue: LoadingQueue): void;
}

interface Shared {
  readonly name: string;
  readonly options: QueueOptions<unknown>;
  readonly queue: LoadingQueue;
  calls: number;
}

/** Above these limits, the least recently used idle queue is closed. It is reopened on its next call. */
const MAX_SHARED = 1000;
const MAX_SHARED_WITH_NAME = 16;
const closeOptions = optional(fields<QueueCloseOptions>({}, { timeoutMs: atLeast(0) }));

export class QueueHandles {
  readonly #cluster: Cluster;
  readonly #owner: QueueOwner;
  /** In the order of their last use. */
  readonly #shared = new Set<Shared>();

  constructor(cluster: Cluster, owner: QueueOwner) {
    this.#cluster = cluster;
    this.#owner = owner;
  }

  create<V, R>(name: string, given: QueueOptions<V>): Queue<V, R> {
    const options = given as QueueOptions<unknown>;
    const snapshots = new JobSnapshots(name, options.value ?? json());
    /** Calls in progress. A call that only waits for a result maps to a function that cancels it. */
    const calls = new Map<Promise<unknown>, (() => void) | undefined>();
    let shared: Shared | undefined;
    /** Workers get a separate queue, because each one sets up its group. */
    let working: LoadingQueue | undefined;
    let isClosed = false;
    let health = (_stuckAfterMs?: number): Health =>
      toHealth(
        isClosed || this.#cluster.closing.aborted
          ? ['closed', 'close() was called']
          : ['starting', 'no worker has started yet'],
        0,
      );

    const call = <T>(run: (queue: JobQueue<unknown>) => Promise<T>, { onlyWaits = false } = {}): Promise<T> => {
      if (this.#cluster.closing.aborted) return Promise.reject(clientClosed());
      if (isClosed) return Promise.reject(queueClosed(name));
      const isFirst = shared === undefined;
      const used = shared !== undefined && this.#shared.delete(shared) ? shared : this.#find(name, options);
      shared = used;
      this.#shared.add(used);
      used.calls++;
      let running = used.queue.then(run);
      // A new handle creates its topic, even if an earlier handle saw a topic that has since been deleted.
      if (isFirst)
        running = running.catch((error) => (isTopicGone(error) ? used.queue.then(run) : Promise.reject(error)));
      return new Promise((resolve, reject) => {
        calls.set(running, onlyWaits ? () => reject(queueClosed(name)) : undefined);
        const end = (): void => {
          used.calls--;
          calls.delete(running);
        };
        running.then(end, end);
        running.then(resolve, reject);
      });
    };

    /** For a method that changes something and takes no options. */
    const change = async <T>(
      method: string,
      unsupported: unknown,
      run: (queue: JobQueue<unknown>) => Promise<T>,
    ): Promise<T> => {
      rejectDryRun(method, unsupported);
      return call(run);
    };

    const close = async (settings?: QueueCloseOptions): Promise<void> => {
      const { clock } = this.#cluster.dependencies;
      const endMs = clock.monotonicMs() + (checked('options', settings, closeOptions)?.timeoutMs ?? Infinity);
      // The handlers that still run can add jobs.
      if (working !== undefined) await this.#close(working, settings);
      isClosed = true;
      if (shared === undefined || calls.size === 0) return;
      const timeoutMs = Math.max(0, Math.ceil(endMs - clock.monotonicMs()));
      if (shared.calls === calls.size && this.#shared.delete(shared))
        return this.#close(shared.queue, timeoutMs < Infinity ? { timeoutMs } : {});
      for (const end of calls.values()) end?.();
      const sending = [...calls.keys()].filter((running) => calls.get(running) === undefined);
      await withTimeout(clock, timeoutMs, Promise.allSettled(sending));
    };

    const queue: Queue<unknown> = {
      name,
      withResult: <Result>() => queue as Queue<unknown, Result>,
      add: async (value, settings, ...rest: unknown[]) => {
        if (typeof value === 'string' && isPlainObject(rest[0])) throw nameBeforeValue();
        const job = [snapshots.value(value), snapshots.options(settings)] as const;
        return call((inner) => inner.add(...job));
      },
      addAll: async (jobs) => {
        const all = snapshots.jobs(jobs);
        return call((inner) => inner.addAll(all));
      },
      process: async (handler, settings) => {
        if (this.#cluster.closing.aborted) throw clientClosed();
        if (isClosed) throw queueClosed(name);
        working ??= this.#open(name, options);
        const inner = await working.catch((error: unknown) => {
          health = () => toHealth(['failed', messageOf(error)], 0);
          throw error;
        });
        health = (stuckAfterMs) => inner.health(stuckAfterMs);
        return inner.process(handler, settings);
      },
      get: (id) => call((inner) => inner.get(id)),
      cancel: (id, unsupported?: unknown) => change('cancel', unsupported, (inner) => inner.cancel(id)),
      retry: (id, unsupported?: unknown) => change('retry', unsupported, (inner) => inner.retry(id)),
      counts: () => call((inner) => inner.counts()),
      list: (settings) => call((inner) => inner.list(settings)),
      result: (id, settings) => call((inner) => inner.result(id, settings), { onlyWaits: true }),
      schedule: async (schedule, when, value, settings) => {
        const declaration = [snapshots.options(when), snapshots.value(value), snapshots.options(settings)] as const;
        return call((inner) => inner.schedule(schedule, ...declaration));
      },
      unschedule: (schedule, unsupported?: unknown) =>
        change('unschedule', unsupported, (inner) => inner.unschedule(schedule)),
      schedules: () => call((inner) => inner.schedules()),
      pause: (unsupported?: unknown) => change('pause', unsupported, (inner) => inner.pause()),
      resume: (unsupported?: unknown) => change('resume', unsupported, (inner) => inner.resume()),
      health: (settings) => health(stuckAfterMsOf(settings)),
      close: async (settings) => {
        await close(settings);
        rejectUnknownOptions(settings, closeOptions);
      },
      [Symbol.asyncDispose]: () => close(),
    };
    return queue as Queue<V, R>;
  }

  #find(name: string, options: QueueOptions<unknown>): Shared {
    const named = [...this.#shared].filter((each) => each.name === name);
    const known = named.find((each) => isSame(each.options, options));
    if (known !== undefined) return known;
    this.#closeIdle(named, MAX_SHARED_WITH_NAME);
    this.#closeIdle([...this.#shared], MAX_SHARED);
    return { name, options: { ...options }, queue: this.#open(name, options), calls: 0 };
  }

  /** Makes room for one more. */
  #closeIdle(queues: readonly Shared[], max: number): void {
    for (const each of queues.filter(({ calls }) => calls === 0).slice(0, Math.max(0, queues.length + 1 - max))) {
      this.#shared.delete(each);
      // The queue has no open calls, so an error while it closes concerns no caller.
      this.#close(each.queue).catch(() => undefined);
    }
  }

  #open(name: string, options: QueueOptions<unknown>): LoadingQueue {
    const queue = import('../queue/job-queue.ts').then(({ JobQueue }) => new JobQueue(this.#cluster, name, options));
    this.#owner.onOpened(queue);
    return queue;
  }

  async #close(queue: LoadingQueue, settings?: QueueCloseOptions): Promise<void> {
    // An invalid option has already been reported by the queue's calls.
    await (await queue.catch(() => undefined))?.close(settings);
    this.#owner.onClosed(queue);
  }
}

/** Serializers are compared by identity, because they can have hidden state. */
function isSame(one: QueueOptions<unknown>, other: QueueOptions<unknown>): boolean {
  return one.value === other.value && isDeepStrictEqual(one, { ...other });
}

/** False for the collection that `map` and `forEach` pass as their third argument. */
function isPlainObject(value: unknown): boolean {
  return Object.prototype.toString.call(value) === '[object Object]';
}

/** Rejects BullMQ's argument order, in which the data could be mistaken for options and lost. */
function nameBeforeValue(): SluiceError {
  return new SluiceError('INVALID_ARGUMENT', 'add takes a value and options, not a name, data and options', {
    remedy: 'Write add(data, { name, delayMs }).',
  });
}

function isTopicGone(error: unknown): boolean {
  return error instanceof SluiceError && error.code.startsWith('UNKNOWN_TOPIC');
}
