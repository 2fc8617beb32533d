/**
 * Runs the work on schemas and filters in threads with a deadline and a memory limit. Both come from users, and the console often
 * runs in the process of a broker. A thread has one job at a time, so ending it fails no other job.
 */
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import type { Clock, Timer } from '../../../base/clock.ts';
import { messageOf, SluiceError } from '../../../base/errors.ts';
import { heapLimits } from '../../../base/heap-limits.ts';
import { installedPath, openInstallation } from '../../../base/installation.ts';
import { aborted } from '../../../client/errors.ts';
import { errorData, errorFrom, type FromThread, type Job, type Lookup, type ToThread } from './thread-messages.ts';

const MAX_THREADS = 2;
const MAX_WAITING_JOBS = 100;
/** For the work between two messages of a thread. Waiting for the registry does not count. */
export const MAX_WORK_MS = 10_000;
const MAX_HEAP_MIB = 256;
const MAX_IDLE_MS = 60_000;

export interface JobContext {
  /** Answers the thread's questions to the registry. */
  readonly lookUp: (lookup: Lookup) => Promise<unknown>;
  /** A job does not begin after it has fired. */
  readonly signal?: AbortSignal | undefined;
}

export class SchemaThreads {
  readonly #threads: SchemaThread[];
  /** The last one has worked most recently, so it has the schemas in its cache. */
  readonly #free: SchemaThread[];
  readonly #waiting: ((thread: SchemaThread) => void)[] = [];
  #isClosed = false;

  constructor(clock: Clock) {
    this.#threads = Array.from({ length: MAX_THREADS }, () => new SchemaThread(clock));
    this.#free = [...this.#threads];
  }

  /** Rejects with the job's error, or with REQUEST_TIMED_OUT if its thread was ended. */
  async run(job: Job, { lookUp, signal }: JobContext): Promise<unknown> {
    if (this.#waiting.length >= MAX_WAITING_JOBS) {
      throw new SluiceError('THROTTLING_QUOTA_EXCEEDED', 'too many requests wait for schemas', {
        remedy: 'Try again.',
      });
    }
    const thread = this.#free.pop() ?? (await new Promise<SchemaThread>((resolve) => this.#waiting.push(resolve)));
    try {
      if (signal?.aborted) throw aborted(signal);
      if (this.#isClosed) throw new SluiceError('CLIENT_CLOSED', 'the console is closed');
      return await thread.run(job, lookUp);
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free.push(thread);
      else next(thread);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#threads.map((thread) => thread.end('the console is closed')));
  }
}

interface RunningJob {
  readonly lookUp: JobContext['lookUp'];
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  openLookups: number;
}

/** Starts its worker for the first job, and again after that has ended. */
class SchemaThread {
  readonly #clock: Clock;
  #worker: Worker | undefined;
  #job: RunningJob | undefined;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  run(job: Job, lookUp: JobContext['lookUp']): Promise<unknown> {
    return new Promise((resolve, reject) => {
      this.#worker ??= this.#start();
      this.#job = { lookUp, resolve, reject, openLookups: 0 };
      this.#send({ job });
    });
  }

  async end(reason: string): Promise<void> {
    const [worker, job] = [this.#worker, this.#job];
    this.#worker = this.#job = undefined;
    this.#timer?.cancel();
    const remedy = 'Use a simpler filter or schema, or the command line.';
    job?.reject(
      new SluiceError('REQUEST_TIMED_OUT', `the work on a schema or filter was stopped: ${reason}`, { remedy }),
    );
    await worker?.terminate();
  }

  #start(): Worker {
    // The worker's file has the same extension as this one: `.ts` when run from source, `.js` when built.
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'));
    openInstallation();
    const file = installedPath(fileURLToPath(new URL(`./console-worker${extension}`, import.meta.url)));
    const worker = new Worker(file, { resourceLimits: heapLimits(MAX_HEAP_MIB) });
    const isCurrent = (): boolean => this.#worker === worker;
    worker.on('message', (message: FromThread) => isCurrent() && this.#receive(message));
    worker.on('error', (error) => isCurrent() && void this.end(messageOf(error)));
    worker.on('exit', (code) => isCurrent() && void this.end(`its thread ended with code ${code}`));
    return worker;
  }

  #send(message: ToThread): void {
    this.#worker?.postMessage(message);
    this.#setTimer();
  }

  #receive(message: FromThread): void {
    const job = this.#job;
    if (job === undefined) return;
    if ('lookup' in message) {
      job.openLookups++;
      void this.#answer(job, message.number, message.lookup);
    } else {
      this.#job = undefined;
      if (message.error === undefined) job.resolve(message.result);
      else job.reject(errorFrom(message.error));
    }
    this.#setTimer();
  }

  async #answer(job: RunningJob, number: number, lookup: Lookup): Promise<void> {
    const worker = this.#worker;
    const outcome = await job.lookUp(lookup).then(
      (result) => ({ result }),
      (error: unknown) => ({ error: errorData(error) }),
    );
    job.openLookups--;
    // Also after the job's end, because the thread's cache may keep the open question for the next job.
    if (this.#worker === worker) this.#send({ number, ...outcome });
  }

  #setTimer(): void {
    this.#timer?.cancel();
    if (this.#worker === undefined || (this.#job?.openLookups ?? 0) > 0) return;
    const waitMs = this.#job === undefined ? MAX_IDLE_MS : MAX_WORK_MS;
    this.#timer = this.#clock.after(waitMs, () => void this.end(`it took more than ${waitMs / 1000} s`));
  }
}
