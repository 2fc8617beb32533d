/** A write thread for real disks. If its worker cannot start or exits, the event loop runs the jobs. */

import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { queueMicrotask, systemClock } from '../../../common/base/clock.ts';
import { installedPath, openInstallation } from '../process/installation.ts';
import { threadLimits } from '../workers/worker-sizes.ts';
import { Counter, type RoundMemory, WriteRound } from './write-round.ts';
import type { FileJob, JobResult, StartWriteThread, WriteThread, WriteThreadOptions } from './write-thread.ts';

/** While the worker is starting, the event loop stops taking jobs after this much time in one turn. */
const SLICE_MS = 100;

/** Undefined in another application's CommonJS bundle, which does not include the worker file. */
export const startWriteThread: StartWriteThread | undefined =
  import.meta.url === undefined ? undefined : (...parameters) => new WorkerWriteThread(...parameters);

class WorkerWriteThread implements WriteThread {
  readonly #round: WriteRound;
  readonly #onProgress: () => void;
  readonly #writesWhileStarting: boolean;
  #worker: Worker | undefined;
  /** The value of the counters when this round began. */
  #first = 0;
  #count = 0;
  /** The jobs of this round that the event loop has done before it submitted the rest. */
  #ownCount = 0;
  #isSubmitted = true;
  #sentMemory: RoundMemory | undefined;
  #isClosed = false;

  constructor(directory: string, onProgress: () => void, { writesWhileStarting = false }: WriteThreadOptions = {}) {
    this.#writesWhileStarting = writesWhileStarting;
    this.#round = new WriteRound(directory);
    this.#onProgress = onProgress;
    // The worker's file has the same extension as this one: `.ts` when run from source, `.js` when built.
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'));
    const workerData = { directory, table: this.#round.table };
    openInstallation();
    try {
      this.#worker = new Worker(installedPath(fileURLToPath(new URL(`./write-worker${extension}`, import.meta.url))), {
        workerData,
        resourceLimits: threadLimits(),
      });
    } catch {
      // The process is not allowed to start threads, or already has too many.
      return;
    }
    this.#worker.on('message', () => this.#report());
    this.#worker.on('error', () => undefined);
    this.#worker.on('exit', () => {
      this.#worker = undefined;
      if (this.#isSubmitted) this.#finishHere();
      this.#report();
    });
  }

  run(jobs: readonly FileJob[]): void {
    this.#round.fill(jobs);
    this.#first = Atomics.load(this.#round.counters, Counter.submitted);
    this.#count = jobs.length;
    this.#ownCount = 0;
    this.#isSubmitted = false;
    if (this.#writesHere()) systemClock.afterTurn(this.#writeSlice);
    else this.#submit();
  }

  #writesHere(): boolean {
    if (!this.#writesWhileStarting || this.#worker === undefined) return false;
    return Atomics.load(this.#round.counters, Counter.hasStarted) === 0;
  }

  readonly #writeSlice = (): void => {
    if (this.#isSubmitted) return;
    for (let spentMs = 0; spentMs < SLICE_MS && this.#ownCount < this.#count && this.#writesHere();) {
      spentMs += this.#round.perform(this.#ownCount++);
    }
    if (this.#ownCount < this.#count && this.#writesHere()) systemClock.afterTurn(this.#writeSlice);
    else this.#submit();
    this.#report();
  };

  /** Gives the worker the rest of the round. */
  #submit(): void {
    const { counters, memory } = this.#round;
    this.#isSubmitted = true;
    if (this.#ownCount === this.#count) return;
    if (memory !== this.#sentMemory) {
      this.#sentMemory = memory;
      this.#worker?.postMessage(memory);
      Atomics.store(counters, Counter.hasNewMemory, 1);
    }
    Atomics.store(counters, Counter.firstIndex, this.#ownCount);
    Atomics.add(counters, Counter.submitted, this.#count - this.#ownCount);
    Atomics.notify(counters, Counter.submitted);
    if (this.#worker !== undefined) this.#worker.ref();
    else {
      this.#finishHere();
      queueMicrotask(this.#onProgress);
    }
  }

  #finishedCount(): number {
    return (Atomics.load(this.#round.counters, Counter.finished) - this.#first + this.#ownCount) | 0;
  }

  #finishHere(): void {
    for (let index = this.#finishedCount(); index < this.#count; index++) {
      this.#round.perform(index);
      Atomics.add(this.#round.counters, Counter.finished, 1);
    }
  }

  #report(): void {
    const isFinished = this.#finishedCount() === this.#count;
    // An idle thread does not keep the process alive.
    if (isFinished) this.#worker?.unref();
    if (isFinished && this.#isClosed) void this.#worker?.terminate();
    this.#onProgress();
  }

  resultOf(index: number): JobResult | undefined {
    return index < this.#finishedCount() ? this.#round.resultOf(index) : undefined;
  }

  wait(index: number, timeoutMs: number): void {
    const { counters } = this.#round;
    if (!this.#isSubmitted) this.#submit();
    for (let finished = this.#finishedCount(); finished <= index; finished = this.#finishedCount()) {
      const counted = (this.#first + finished - this.#ownCount) | 0;
      if (Atomics.wait(counters, Counter.finished, counted, timeoutMs) === 'timed-out') return;
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#worker?.unref();
    if (this.#finishedCount() === this.#count) void this.#worker?.terminate();
  }
}
