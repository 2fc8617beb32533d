/**
 * Uploads large segments, or downloads large ranges, in threads of low priority that have their own connections to the store.
 * So no byte of them passes the event loop. The threads decide nothing. They start with their first job, and end when idle.
 */
import { Worker } from 'node:worker_threads';
import type { Clock, Timer } from '../../base/clock.ts';
import type { SluiceErrorCode } from '../../base/error-codes.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { Logger } from '../../base/logging/logger.ts';
import { fileBeside, installedPath, openInstallation } from '../../base/process/installation.ts';
import { onAbort } from '../../base/scheduling/waiting.ts';
import { type PutOptions, storeUnavailable } from '../../object-store/object-store.ts';
import { Operations } from '../../object-store/operations.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import type { CheckedRange } from './range-check.ts';
import type {
  RangeDownload,
  StoreAddress,
  TransferCall,
  TransferFailure,
  TransferJob,
  TransferReport,
} from './transfer-worker.ts';

/** Less than this is not worth the memory of a thread. */
const MIN_BYTES = 2 ** 20;
const MAX_THREADS = 4;
const IDLE_MS = 60_000;

export interface TransferThreadsDependencies {
  /** Half of them get a thread. */
  readonly cores: number;
  readonly hasObjects: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface RunningJob {
  readonly throttle: PutOptions['throttle'];
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
}

interface Thread {
  readonly worker: Worker;
  readonly jobs: Map<number, RunningJob>;
  idleTimer?: Timer;
}

export class TransferThreads {
  readonly #address: StoreAddress;
  readonly #dependencies: TransferThreadsDependencies;
  readonly #threads = new Set<Thread>();
  readonly #operations = new Operations();
  #nextId = 0;
  #hasPut = false;
  /** A CommonJS bundle of another program does not contain the file of the worker. */
  #isUsable = import.meta.url !== undefined;

  constructor(address: StoreAddress, dependencies: TransferThreadsDependencies) {
    this.#address = address;
    this.#dependencies = dependencies;
  }

  /** If not, the caller does the work itself. */
  takes(sizeBytes: number): boolean {
    return this.#isUsable && sizeBytes >= MIN_BYTES;
  }

  /** Like the function `intactBytes`. */
  intactBytes(path: string, length: number, signal?: AbortSignal): Promise<number> {
    return this.#run({ kind: 'check', path, length }, { signal });
  }

  /** Like `ObjectStore.put`, for the first `length` bytes of a file. */
  async put(key: string, path: string, length: number, options: PutOptions): Promise<void> {
    // A new thread cannot know that an empty directory had objects before.
    const hasObjects = this.#hasPut || this.#dependencies.hasObjects();
    await this.#run({ kind: 'put', key, path, length, hasObjects }, options);
    this.#hasPut = true;
  }

  /** Downloads and checks a range, and writes it to its file. Rejects like `ObjectStore.read`, or with CorruptRecords. */
  download(download: RangeDownload, signal: AbortSignal): Promise<CheckedRange> {
    // A message would copy the whole index, of which the entries are a part.
    const range = { ...download.range, entries: Buffer.from(Uint8Array.from(download.range.entries).buffer) };
    return this.#run({ ...download, kind: 'download', range }, { signal });
  }

  /** Aborts all jobs, and does not wait for the threads. */
  close(): void {
    this.#operations.close();
    for (const thread of this.#threads) this.#end(thread);
  }

  #run<Result>(job: TransferJob, { signal, throttle }: PutOptions): Promise<Result> {
    return this.#operations.run(signal, async (stop) => {
      const thread = this.#choose();
      const id = this.#nextId++;
      const result = new Promise((resolve, reject) => thread.jobs.set(id, { throttle, resolve, reject }));
      thread.idleTimer?.cancel();
      thread.worker.ref();
      send(thread, { kind: 'start', id, job });
      const detach = onAbort(stop, ({ reason }) => thread.jobs.get(id)?.reject(reason));
      try {
        return (await result) as Result;
      } catch (error) {
        send(thread, { kind: 'abort', id });
        throw error;
      } finally {
        detach();
        thread.jobs.delete(id);
        if (thread.jobs.size === 0 && this.#threads.has(thread)) this.#rest(thread);
      }
    });
  }

  #choose(): Thread {
    const [leastBusy] = [...this.#threads].sort((left, right) => left.jobs.size - right.jobs.size);
    const isFull = this.#threads.size >= Math.min(MAX_THREADS, this.#dependencies.cores >> 1);
    if (leastBusy !== undefined && (leastBusy.jobs.size === 0 || isFull)) return leastBusy;
    try {
      return this.#start();
    } catch (error) {
      throw this.#giveUp(messageOf(error));
    }
  }

  #start(): Thread {
    openInstallation();
    const file = installedPath(fileBeside(import.meta.url, 'transfer-worker'));
    const thread: Thread = { worker: new Worker(file, { workerData: this.#address }), jobs: new Map() };
    const ended = (reason: string): void => {
      if (!this.#threads.delete(thread)) return;
      thread.idleTimer?.cancel();
      const error = this.#giveUp(reason);
      for (const { reject } of thread.jobs.values()) reject(error);
    };
    thread.worker.on('message', (report: TransferReport) => void receive(thread, report));
    thread.worker.on('error', (error) => ended(messageOf(error)));
    thread.worker.on('exit', (code) => ended(`exit code ${code}`));
    this.#threads.add(thread);
    return thread;
  }

  #giveUp(reason: string): SluiceError {
    this.#isUsable = false;
    this.#dependencies.logger.warn('A thread for tiered storage has failed, so the event loop does its work', {
      reason,
    });
    return storeUnavailable(`a thread for tiered storage has failed: ${reason}`);
  }

  #rest(thread: Thread): void {
    thread.worker.unref();
    thread.idleTimer = this.#dependencies.clock.after(IDLE_MS, () => this.#end(thread), { keepsProcessAlive: false });
  }

  #end(thread: Thread): void {
    this.#threads.delete(thread);
    thread.idleTimer?.cancel();
    thread.worker.unref();
    send(thread, { kind: 'close' });
  }
}

function send({ worker }: Thread, call: TransferCall): void {
  worker.postMessage(call);
}

async function receive(thread: Thread, report: TransferReport): Promise<void> {
  const job = thread.jobs.get(report.id);
  if (job === undefined) return;
  if (report.kind === 'failed') return job.reject(errorOf(report.failure));
  if (report.kind === 'done') return job.resolve(report.result);
  try {
    await job.throttle?.(report.bytes);
    send(thread, { kind: 'continue', id: report.id });
  } catch (error) {
    job.reject(error);
  }
}

function errorOf({ message, code, isCorrupt, details }: TransferFailure): Error {
  if (isCorrupt) return new CorruptRecords(message);
  if (details === undefined) return Object.assign(new Error(message), { code });
  return new SluiceError(code as SluiceErrorCode, message, details);
}
