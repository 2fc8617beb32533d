/**
 * Runs jobs in child processes, with a deadline and a limit of memory. The first job starts a process, and an idle one ends. A
 * second process starts only if the first is stuck. A subject uses one process at a time, so it cannot hold up the others.
 */

import type { Clock, Timer } from '../../base/clock.ts';
import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { fileBeside } from '../../base/process/installation.ts';
import { clipText } from '../../base/text/clip-text.ts';
import { type Ending, LimitedProcess } from '../../base/workers/limited-process.ts';
import { invalidSchema, RegistryCode, RegistryError } from '../errors.ts';
import type { Job, JobResult } from './jobs.ts';

/** False in a CommonJS bundle of another program, which does not contain the file of the worker. */
export const hasWorkerFile = import.meta.url !== undefined;

export const POOL_LIMITS = {
  deadlineMs: 10_000,
  /** After this time, other subjects no longer wait for a job. */
  slowMs: 250,
  startMs: 60_000,
  idleMs: 60_000,
  maxHeapMiB: 256,
  maxProcesses: 2,
  maxWaitingJobs: 1000,
};

export interface JobRunner {
  /** Rejects with a RegistryError. */
  run(job: Job, subject: string): Promise<JobResult>;
  close(): Promise<void>;
}

export interface ProcessPoolOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly limits?: typeof POOL_LIMITS;
  /** The file that the processes run. */
  readonly file?: string;
}

interface Task {
  readonly job: Job;
  readonly subject: string;
  readonly resolve: (result: JobResult) => void;
  readonly reject: (error: RegistryError) => void;
}

interface Worker {
  readonly process: LimitedProcess<Job, JobResult>;
  isReady: boolean;
  isSlow: boolean;
  task: Task | undefined;
  timer: Timer | undefined;
}

export class ProcessPool implements JobRunner {
  readonly #options: ProcessPoolOptions;
  readonly #limits: typeof POOL_LIMITS;
  readonly #workers: Worker[] = [];
  readonly #waiting: Task[] = [];
  readonly #ending = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(options: ProcessPoolOptions) {
    this.#options = options;
    this.#limits = options.limits ?? POOL_LIMITS;
  }

  get processCount(): number {
    return this.#workers.length;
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
    for (const worker of [...this.#workers]) this.#end(worker, stopping());
    await Promise.all(this.#ending);
  }

  #dispatch(): void {
    const workers = this.#workers;
    for (;;) {
      const idle = workers.find(({ task }) => task === undefined);
      const mayStart = workers.length < this.#limits.maxProcesses && workers.every(({ isSlow }) => isSlow);
      if (idle === undefined && !mayStart) return;
      const index = this.#waiting.findIndex(({ subject }) => !workers.some(({ task }) => task?.subject === subject));
      if (index < 0) return;
      const task = this.#waiting.splice(index, 1)[0]!;
      const worker = idle ?? this.#start();
      worker.task = task;
      if (worker.isReady) this.#send(worker);
    }
  }

  #start(): Worker {
    const { startMs, maxHeapMiB } = this.#limits;
    const process = new LimitedProcess<Job, JobResult>({
      file: this.#options.file ?? fileBeside(import.meta.url, 'schema-worker'),
      maxHeapMiB,
      // The deadline does not include the start, for which no schema is to blame.
      onReady: () => this.#send(worker),
      onMessage: (result) => this.#finish(worker, result),
      onEnd: (ending) => {
        if (ending.kind === 'out-of-memory') this.#refuse(worker, `needs more than ${maxHeapMiB} MiB of memory`);
        else this.#fail(worker, ending);
      },
    });
    const worker: Worker = { process, isReady: false, isSlow: false, task: undefined, timer: undefined };
    const reason = `it is not ready after ${startMs / 1000} s`;
    this.#setTimer(worker, startMs, () => this.#fail(worker, { kind: 'not-started', reason }));
    this.#workers.push(worker);
    return worker;
  }

  #send(worker: Worker): void {
    const { slowMs, deadlineMs } = this.#limits;
    worker.isReady = true;
    worker.process.keepAlive(true);
    try {
      worker.process.send(worker.task!.job);
    } catch (error) {
      this.#fail(worker, { kind: 'crashed', reason: messageOf(error) });
      return;
    }
    this.#setTimer(worker, slowMs, () => {
      worker.isSlow = true;
      this.#setTimer(worker, deadlineMs - slowMs, () => this.#refuse(worker, `takes more than ${deadlineMs / 1000} s`));
      this.#dispatch();
    });
  }

  #finish(worker: Worker, result: JobResult): void {
    worker.task!.resolve(result);
    worker.task = undefined;
    worker.isSlow = false;
    worker.process.keepAlive(false);
    this.#setTimer(worker, this.#limits.idleMs, () => this.#end(worker, stopping()));
    this.#dispatch();
  }

  #setTimer(worker: Worker, delayMs: number, callback: () => void): void {
    worker.timer?.cancel();
    worker.timer = this.#options.clock.after(delayMs, callback, { keepsProcessAlive: false });
  }

  #refuse(worker: Worker, excess: string): void {
    const subject = clipText(worker.task?.subject ?? '');
    this.#options.logger.warn('The check of a schema was stopped', { subject, reason: `it ${excess}` });
    this.#end(worker, invalidSchema(`Checking it ${excess}. Make it smaller or simpler.`));
  }

  #fail(worker: Worker, { kind, reason }: Ending): void {
    const { logger } = this.#options;
    const problem = `The process that checks schemas ${kind === 'not-started' ? 'cannot be started' : 'has failed'}`;
    const remedy = 'Let the broker start child processes of Node, and check its limits of processes, files and memory.';
    logger.error(problem, kind === 'not-started' ? { reason, remedy } : { reason });
    this.#end(worker, new RegistryError(RegistryCode.storeFailed, `${problem}. The broker's log has the reason.`));
  }

  #end(worker: Worker, error: RegistryError): void {
    this.#workers.splice(this.#workers.indexOf(worker), 1);
    worker.timer?.cancel();
    worker.task?.reject(error);
    const ending: Promise<unknown> = worker.process.stop().finally(() => this.#ending.delete(ending));
    this.#ending.add(ending);
    this.#dispatch();
  }
}

function stopping(): RegistryError {
  return new RegistryError(RegistryCode.busy, 'The broker is stopping. Try again.');
}
