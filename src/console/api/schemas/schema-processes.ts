/**
 * Runs the work on schemas and filters in child processes with a deadline and a memory limit. Both come from users, and the
 * console often runs in the process of a broker. A worker has one job at a time, so ending it fails no other job.
 */
import type { Clock, Timer } from '../../../base/clock.ts';
import { SluiceError } from '../../../base/errors.ts';
import { fileBeside } from '../../../base/process/installation.ts';
import { type Ending, LimitedProcess } from '../../../base/workers/limited-process.ts';
import { aborted } from '../../../client/errors.ts';
import { errorData, errorFrom, type FromWorker, type Job, type Lookup, type ToWorker } from './worker-messages.ts';

const MAX_PROCESSES = 2;
const MAX_WAITING_JOBS = 100;
/** For the work between two messages of a worker. Waiting for the registry does not count. */
export const MAX_WORK_MS = 10_000;
const MAX_HEAP_MIB = 256;
const MAX_IDLE_MS = 60_000;

export interface JobContext {
  /** Answers the worker's questions to the registry. */
  readonly lookUp: (lookup: Lookup) => Promise<unknown>;
  /** A job does not begin after it has fired. */
  readonly signal?: AbortSignal | undefined;
}

export class SchemaProcesses {
  readonly #workers: SchemaProcess[];
  /** The last one has worked most recently, so it has the schemas in its cache. */
  readonly #free: SchemaProcess[];
  readonly #waiting: ((worker: SchemaProcess) => void)[] = [];
  #isClosed = false;

  constructor(clock: Clock) {
    this.#workers = Array.from({ length: MAX_PROCESSES }, () => new SchemaProcess(clock));
    this.#free = [...this.#workers];
  }

  /** Rejects with the job's error, or with REQUEST_TIMED_OUT if its worker was ended. */
  async run(job: Job, { lookUp, signal }: JobContext): Promise<unknown> {
    if (this.#waiting.length >= MAX_WAITING_JOBS) {
      throw new SluiceError('THROTTLING_QUOTA_EXCEEDED', 'too many requests wait for schemas', {
        remedy: 'Try again.',
      });
    }
    const worker = this.#free.pop() ?? (await new Promise<SchemaProcess>((resolve) => this.#waiting.push(resolve)));
    try {
      if (signal?.aborted) throw aborted(signal);
      if (this.#isClosed) throw new SluiceError('CLIENT_CLOSED', 'the console is closed');
      return await worker.run(job, lookUp);
    } finally {
      const next = this.#waiting.shift();
      if (next === undefined) this.#free.push(worker);
      else next(worker);
    }
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#workers.map((worker) => worker.end('the console is closed')));
  }
}

interface RunningJob {
  readonly lookUp: JobContext['lookUp'];
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  openLookups: number;
}

/** Starts its process for the first job, and again after that has ended. */
class SchemaProcess {
  readonly #clock: Clock;
  #worker: LimitedProcess<ToWorker, FromWorker> | undefined;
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

  async end(reason: string, remedy = 'Use a simpler filter or schema, or the command line.'): Promise<void> {
    const [worker, job] = [this.#worker, this.#job];
    this.#worker = this.#job = undefined;
    this.#timer?.cancel();
    job?.reject(
      new SluiceError('REQUEST_TIMED_OUT', `the work on a schema or filter was stopped: ${reason}`, { remedy }),
    );
    await worker?.stop();
  }

  #start(): LimitedProcess<ToWorker, FromWorker> {
    return new LimitedProcess({
      file: fileBeside(import.meta.url, 'console-worker'),
      maxHeapMiB: MAX_HEAP_MIB,
      onMessage: (message) => this.#receive(message),
      onEnd: (ending) => void this.#explain(ending),
    });
  }

  #explain({ kind, reason }: Ending): Promise<void> {
    if (kind === 'out-of-memory') return this.end(`it needs more than ${MAX_HEAP_MIB} MiB of memory`);
    if (kind === 'crashed') return this.end(`its process has failed (${reason})`);
    const remedy = 'Let the console start child processes of Node, or use the command line.';
    return this.end(`its process cannot be started (${reason})`, remedy);
  }

  #send(message: ToWorker): void {
    this.#worker?.send(message);
    this.#setTimer();
  }

  #receive(message: FromWorker): void {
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
    // Also after the job's end, because the worker's cache may keep the open question for the next job.
    if (this.#worker === worker) this.#send({ number, ...outcome });
  }

  #setTimer(): void {
    this.#timer?.cancel();
    this.#worker?.keepAlive(this.#job !== undefined);
    if (this.#worker === undefined || (this.#job?.openLookups ?? 0) > 0) return;
    const waitMs = this.#job === undefined ? MAX_IDLE_MS : MAX_WORK_MS;
    const end = (): void => void this.end(`it took more than ${waitMs / 1000} s`);
    this.#timer = this.#clock.after(waitMs, end, { keepsProcessAlive: false });
  }
}
