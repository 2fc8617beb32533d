/**
 * Runs jobs in worker threads, with a deadline and a limit of memory. The first job starts a thread, and an idle one ends. A
 * second thread starts only if the first is stuck. A subject uses one thread at a time, so it cannot hold up the others.
 */
import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { clipText } from '../../base/clip-text.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { messageOf, systemErrorCode } from '../../base/errors.ts';
import { heapLimits } from '../../base/heap-limits.ts';
import { installedPath, openInstallation } from '../../base/installation.ts';
import type { Logger } from '../../base/logger.ts';
import { invalidSchema, RegistryCode, RegistryError } from '../errors.ts';
import type { Job, JobResult } from './jobs.ts';

/** False in a CommonJS bundle of another program, which does not contain the file of the worker. */
export const hasWorkerFile = import.meta.url !== undefined;

export const THREAD_LIMITS = {
  deadlineMs: 10_000,
  /** After this time, other subjects no longer wait for a job. */
  slowMs: 250,
  idleMs: 60_000,
  maxHeapMiB: 256,
  maxThreads: 2,
  maxWaitingJobs: 1000,
};

export interface JobRunner {
  /** Rejects with a RegistryError. */
  run(job: Job, subject: string): Promise<JobResult>;
  close(): Promise<void>;
}

export interface ThreadPoolOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits?: typeof THREAD_LIMITS;
  /** The file that the threads run. */
  readonly file?: string;
}

interface Task {
  readonly job: Job;
  readonly subject: string;
  readonly resolve: (result: JobResult) => void;
  readonly reject: (error: RegistryError) => void;
}

interface Thread {
  readonly worker: Worker;
  isReady: boolean;
  isSlow: boolean;
  task: Task | undefined;
  timer: Timer | undefined;
}

export class ThreadPool implements JobRunner {
  readonly #options: ThreadPoolOptions;
  readonly #limits: typeof THREAD_LIMITS;
  readonly #threads: Thread[] = [];
  readonly #waiting: Task[] = [];
  readonly #ending = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(options: ThreadPoolOptions) {
    this.#options = options;
    this.#limits = options.limits ?? THREAD_LIMITS;
  }

  get threadCount(): number {
    return this.#threads.length;
  }

  run(job: Job, subject: string): Promise<JobResult> {
    if (this.#isClosed) return Promise.reject(stopping());
    if (this.#waiting.length >= this.#limits.maxWaitingJobs) {
      return Promise.reject(new RegistryError(RegistryCode.busy, 'Too many schemas wait to be checked. Try again.'));
    }
    return new Promise((resolve, reject) => {
      this.#waiting.push({ job, subject, resolve, reject });
      this.#dispatch();
    });
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const task of this.#waiting.splice(0)) task.reject(stopping());
    for (const thread of [...this.#threads]) this.#end(thread, stopping());
    await Promise.all(this.#ending);
  }

  #dispatch(): void {
    const threads = this.#threads;
    for (;;) {
      const idle = threads.find(({ task }) => task === undefined);
      const mayStart = threads.length < this.#limits.maxThreads && threads.every(({ isSlow }) => isSlow);
      if (idle === undefined && !mayStart) return;
      const index = this.#waiting.findIndex(({ subject }) => !threads.some(({ task }) => task?.subject === subject));
      if (index < 0) return;
      const task = this.#waiting.splice(index, 1)[0]!;
      try {
        const thread = idle ?? this.#start();
        thread.task = task;
        if (thread.isReady) this.#send(thread);
      } catch (error) {
        task.reject(this.#failure(error));
      }
    }
  }

  #start(): Thread {
    // The worker's file has the same extension as this one: `.ts` when run from source, `.js` when built.
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'));
    const { file = fileURLToPath(new URL(`./schema-worker${extension}`, import.meta.url)) } = this.#options;
    openInstallation();
    const worker = new Worker(installedPath(file), {
      resourceLimits: heapLimits(this.#limits.maxHeapMiB),
      // Some options of a program, such as --input-type, make a thread fail. Source files may need theirs.
      ...(extension === '.ts' ? {} : { execArgv: [] }),
    });
    const thread: Thread = { worker, isReady: false, isSlow: false, task: undefined, timer: undefined };
    worker.on('message', (message: JobResult | 'ready') => {
      if (!this.#threads.includes(thread)) return;
      // The deadline does not include the start, for which no schema is to blame.
      if (message === 'ready') this.#send(thread);
      else this.#finish(thread, message);
    });
    const ended = (error: unknown): void => {
      if (!this.#threads.includes(thread)) return;
      if (systemErrorCode(error) !== 'ERR_WORKER_OUT_OF_MEMORY') this.#end(thread, this.#failure(error));
      else this.#refuse(thread, `needs more than ${this.#limits.maxHeapMiB} MiB of memory`);
    };
    worker.on('error', ended);
    worker.on('exit', (code) => ended(new Error(`exit code ${code}`)));
    this.#threads.push(thread);
    return thread;
  }

  #send(thread: Thread): void {
    const { slowMs, deadlineMs } = this.#limits;
    thread.isReady = true;
    thread.worker.ref();
    thread.worker.postMessage(thread.task!.job);
    this.#setTimer(thread, slowMs, () => {
      thread.isSlow = true;
      this.#setTimer(thread, deadlineMs - slowMs, () => this.#refuse(thread, `takes more than ${deadlineMs / 1000} s`));
      this.#dispatch();
    });
  }

  #finish(thread: Thread, result: JobResult): void {
    thread.task!.resolve(result);
    thread.task = undefined;
    thread.isSlow = false;
    thread.worker.unref();
    this.#setTimer(thread, this.#limits.idleMs, () => this.#end(thread, stopping()));
    this.#dispatch();
  }

  #setTimer(thread: Thread, delayMs: number, callback: () => void): void {
    thread.timer?.cancel();
    thread.timer = this.#options.clock.after(delayMs, callback, { keepsProcessAlive: false });
  }

  #refuse(thread: Thread, excess: string): void {
    const subject = clipText(thread.task?.subject ?? '');
    this.#options.logger.warn('The check of a schema was stopped', { subject, reason: `it ${excess}` });
    this.#end(thread, invalidSchema(`Checking it ${excess}. Make it smaller or simpler.`));
  }

  #failure(error: unknown): RegistryError {
    this.#options.logger.error('The thread that checks schemas failed', { reason: messageOf(error) });
    return new RegistryError(
      RegistryCode.storeFailed,
      "The schema could not be checked. The broker's log has the reason.",
    );
  }

  #end(thread: Thread, error: RegistryError): void {
    this.#threads.splice(this.#threads.indexOf(thread), 1);
    thread.timer?.cancel();
    thread.task?.reject(error);
    const ending: Promise<unknown> = thread.worker.terminate().finally(() => this.#ending.delete(ending));
    this.#ending.add(ending);
    this.#dispatch();
  }
}

function stopping(): RegistryError {
  return new RegistryError(RegistryCode.busy, 'The broker is stopping. Try again.');
}
