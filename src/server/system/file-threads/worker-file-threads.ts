/**
 * File threads for real disks. All directories share the workers, and a new worker starts when calls are queued.
 * Healthy disks therefore need few workers, and a hung disk blocks only those it is already using. If no worker can
 * start, the event loop executes the calls.
 */

import { performance } from 'node:perf_hooks';
import { fileURLToPath } from 'node:url';
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads';
import { queueMicrotask } from '../../../common/base/clock.ts';
import { clearTimeout, setInterval, setTimeout } from '../../../common/base/real-timers.ts';
import { installedPath } from '../process/installation.ts';
import { memoryLimits } from '../process/memory-limits.ts';
import { threadLimits } from '../workers/worker-sizes.ts';
import { type CallMessage, decodeResult, encodeCall, performMessage, type ResultMessage } from './call-message.ts';
import type { CallResult, FileCall, FileThreads, RunningCall } from './file-call.ts';

/** A worker takes about 10 MiB, so a call first waits this long for a busy one. */
const MAX_QUEUED_MS = 2;
/** Beyond the memory budget, a call waits this long. It cannot wait forever, because the busy workers' disk may hang. */
const MAX_QUEUED_OVER_BUDGET_MS = 500;
/** About the time that a worker needs to start. */
const START_INTERVAL_MS = 50;
const IDLE_MS = 60_000;
const PING: FileCall = { kind: 'ping', path: '' };

type OnDone = (result: CallResult) => void;

class FileWorker {
  readonly #channel = new MessageChannel();
  readonly #finished = new Int32Array(new SharedArrayBuffer(4));
  readonly #begun = new Int32Array(new SharedArrayBuffer(4));
  #worker: Worker | undefined;
  #running: { readonly message: CallMessage; readonly onDone: OnDone } | undefined;
  usedMs = 0;

  constructor() {
    const { port1, port2: port } = this.#channel;
    // The worker's file has the same extension as this one: `.ts` when run from source, `.js` when built.
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'));
    try {
      this.#worker = new Worker(installedPath(fileURLToPath(new URL(`./file-worker${extension}`, import.meta.url))), {
        workerData: { port, finished: this.#finished, begun: this.#begun },
        transferList: [port],
        resourceLimits: threadLimits(),
        trackUnmanagedFds: false,
        // It needs no native library.
        env: { ...process.env, SLUICE_NO_FFI: '1' },
      });
    } catch {
      // The process is not allowed to start threads, or already has too many.
      return;
    }
    port1.on('message', (result: ResultMessage) => this.#finish(result)).unref();
    this.#worker.on('error', () => undefined);
    this.#worker.on('exit', () => this.#onExit());
  }

  get hasThread(): boolean {
    return this.#worker !== undefined;
  }

  start(call: FileCall, onDone: OnDone): RunningCall {
    const running = { message: encodeCall(call), onDone };
    this.#running = running;
    Atomics.store(this.#begun, 0, 0);
    const wait = (timeoutMs: number): void => {
      if (this.#running === running) this.#wait(timeoutMs);
    };
    if (this.#worker === undefined) queueMicrotask(() => wait(0));
    else {
      this.#worker.ref();
      this.#channel.port1.postMessage(running.message);
    }
    return { wait };
  }

  #wait(timeoutMs: number): void {
    if (this.#worker === undefined) {
      const result = performMessage(this.#running!.message);
      if (result instanceof Promise) void result.then((late) => this.#finish(late));
      else this.#finish(result);
      return;
    }
    for (;;) {
      const finished = Atomics.load(this.#finished, 0);
      if (this.#receive() || Atomics.wait(this.#finished, 0, finished, timeoutMs) === 'timed-out') return;
    }
  }

  #receive(): boolean {
    const received = receiveMessageOnPort(this.#channel.port1);
    if (received !== undefined) this.#finish(received.message);
    return received !== undefined;
  }

  #finish(result: ResultMessage): void {
    const running = this.#running;
    this.#running = undefined;
    this.usedMs = performance.now();
    // An idle thread does not keep the process alive.
    this.#worker?.unref();
    running?.onDone(decodeResult(result));
  }

  #onExit(): void {
    this.#worker = undefined;
    if (this.#running === undefined || this.#receive()) return;
    const failure = { message: 'EIO: a file thread exited during a call', code: 'EIO' };
    if (Atomics.load(this.#begun, 0) === 0) this.#wait(0);
    else this.#finish({ failure });
  }

  close(): void {
    this.#channel.port1.close();
  }
}

class Workers {
  /** The most recently used one is last. */
  #idle: FileWorker[] = [];
  #sweep: NodeJS.Timeout | undefined;

  get hasIdle(): boolean {
    return this.#idle.length > 0;
  }

  get isUnused(): boolean {
    return this.#sweep === undefined;
  }

  start(call: FileCall, onDone: OnDone): RunningCall {
    const worker = this.#idle.pop() ?? new FileWorker();
    this.#sweep ??= setInterval(() => this.#closeUnused(), IDLE_MS).unref();
    return worker.start(call, (result) => {
      this.#idle.push(worker);
      onDone(result);
    });
  }

  /** Keeps one idle worker. A worker whose thread could not start is dropped, so that the next call tries again. */
  #closeUnused(): void {
    const sinceMs = performance.now() - IDLE_MS;
    this.#idle = this.#idle.filter((worker, index, all) => {
      const isKept = worker.hasThread && (worker.usedMs > sinceMs || index === all.length - 1);
      if (!isKept) worker.close();
      return isKept;
    });
  }
}

class WorkerFileThreads implements FileThreads {
  /** Separate from the background workers, so that the event loop usually finds an idle one. */
  readonly #awaited = new Workers();
  readonly #background = new Workers();
  readonly #queue: { readonly call: FileCall; readonly onDone: OnDone; readonly sinceMs: number }[] = [];
  #timer: NodeJS.Timeout | undefined;
  #nextStartMs = 0;
  #runningCalls = 0;
  #startingWorkers = 0;

  start(call: FileCall, onDone: OnDone): RunningCall {
    // A write is followed by an fsync. Starting their workers one after the other could make a busy follower look hung.
    if (this.#background.isUnused) this.#addWorker();
    return this.#awaited.start(call, onDone);
  }

  run(call: FileCall): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const onDone: OnDone = ({ error, value }) => {
        if (error === undefined) resolve(value);
        else reject(error);
        this.#runningCalls--;
        this.#dispatch();
      };
      this.#queue.push({ call, onDone, sinceMs: performance.now() });
      this.#dispatch();
    });
  }

  #dispatch(): void {
    while (this.#queue.length > 0 && this.#background.hasIdle) {
      const { call, onDone } = this.#queue.shift()!;
      this.#runningCalls++;
      this.#background.start(call, onDone);
    }
    this.#growForQueue();
  }

  /** The calls stay in the queue, because on a busy machine a running worker becomes free long before a new one has started. */
  #growForQueue(): void {
    clearTimeout(this.#timer);
    while (this.#queue.length > this.#startingWorkers) {
      const nowMs = performance.now();
      const isInBudget = this.#runningCalls + this.#startingWorkers < memoryLimits().fileThreads;
      const dueMs =
        this.#queue[this.#startingWorkers]!.sinceMs + (isInBudget ? MAX_QUEUED_MS : MAX_QUEUED_OVER_BUDGET_MS);
      const delayMs = Math.max(dueMs, this.#nextStartMs) - nowMs;
      if (delayMs > 0) {
        this.#timer = setTimeout(() => this.#dispatch(), delayMs);
        return;
      }
      this.#addWorker();
    }
  }

  #addWorker(): void {
    this.#nextStartMs = performance.now() + START_INTERVAL_MS;
    this.#startingWorkers++;
    this.#background.start(PING, () => {
      this.#startingWorkers--;
      this.#dispatch();
    });
  }
}

/** Undefined in another application's CommonJS bundle, which does not include the worker file. */
export const workerFileThreads: FileThreads | undefined =
  import.meta.url === undefined ? undefined : new WorkerFileThreads();
