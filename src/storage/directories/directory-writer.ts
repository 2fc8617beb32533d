/**
 * Keeps the event loop from waiting for the disk of one log directory. It decides whether the logs write in a thread, queues
 * their jobs, and notices if the disk hangs. A write on the event loop costs less, but nothing can interrupt it.
 */
import type { Clock, Timer } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { WakeUp } from '../../base/wake-up.ts';
import {
  type FileJob,
  type JobResult,
  MAX_ROUND_JOBS,
  type StartWriteThread,
  type WriteThread,
} from '../../base/write-thread.ts';

/** sluice.log.writer.thread. With `auto`, one of several directories always has a thread, and a single one while it is slow. */
export type WriterThreadMode = 'auto' | 'always' | 'never';

export interface QueuedJob {
  /** Called when the job's round begins. Undefined if it is no longer needed. It must not change any log. */
  begin(): FileJob | undefined;
  /** Called once, with undefined if the job did not run. If the disk hangs, that may be after the directory has failed. */
  finish(result: JobResult | undefined): void;
}

export interface DirectoryWriterOptions {
  readonly path: string;
  readonly mode: WriterThreadMode;
  /** The broker has no other log directory. */
  readonly isAlone: boolean;
  readonly onHang: (error: Error) => void;
}

export interface DirectoryWriterDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Without it, logs write on the event loop. */
  readonly startWriteThread?: StartWriteThread | undefined;
}

/** Limit of the records that wait for one directory. */
export const MAX_QUEUED_BYTES = 64 * 2 ** 20;
/** A round takes no more jobs when it has so many bytes. */
export const ROUND_BYTES = 2 * 2 ** 20;
/** A write to the page cache takes microseconds. */
const SLOW_WRITE_MS = 10;
/** One slow write may only have lost the processor. */
const SLOW_WRITES_IN_A_ROW = 3;
const WRITES_PER_SAMPLE = 8;
/** A directory counts as slow for this time after its last slow write. */
const SLOW_FOR_MS = 60_000;
/** The time without progress is counted in checks, so that a pause of the whole process does not count. */
const CHECK_MS = 1000;
const STALLED_CHECKS = 3;
export const HANG_MS = 30_000;
const CLOSING_HANG_MS = 5000;

export class DirectoryWriter {
  /** Bytes of the records that wait in the logs of this directory. */
  queuedBytes = 0;
  readonly #options: DirectoryWriterOptions;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #start: StartWriteThread | undefined;
  /** Whether the speed of the disk decides about the thread. */
  readonly #isAdaptive: boolean;
  #isActive: boolean;
  #thread: WriteThread | undefined;
  #queue: QueuedJob[] = [];
  #round: QueuedJob[] = [];
  #finishedCount = 0;
  #isTaskWaiting = false;
  #timer: Timer | undefined;
  #silentChecks = 0;
  #hangMs = HANG_MS;
  #slowUntilMs = Number.NEGATIVE_INFINITY;
  #slowWrites = 0;
  #writesUntilSample = 1;
  #isStopped = false;
  /** Ends the waits of `perform`. */
  readonly #waits = new Set<() => void>();
  readonly #afterRound: (() => void)[] = [];

  constructor(options: DirectoryWriterOptions, { clock, logger, startWriteThread }: DirectoryWriterDependencies) {
    this.#options = options;
    this.#clock = clock;
    this.#logger = logger;
    this.#start = options.mode === 'never' ? undefined : startWriteThread;
    this.#isAdaptive = this.#start !== undefined && options.mode === 'auto' && options.isAlone;
    this.#isActive = this.#start !== undefined && !this.#isAdaptive;
  }

  /** Whether the logs write in the thread. */
  get isActive(): boolean {
    return this.#isActive;
  }

  get isBusy(): boolean {
    return this.#round.length > 0 || this.#queue.length > 0;
  }

  /** Whether other work on this disk should use the thread, or wait for it. */
  get isUsed(): boolean {
    return !this.#isStopped && (this.#isActive || this.isBusy);
  }

  /** Whether the thread has made no progress for some seconds. */
  get isStalled(): boolean {
    return this.#silentChecks >= STALLED_CHECKS;
  }

  /** Whether other work on this disk would probably keep the event loop waiting. */
  get isSlow(): boolean {
    return this.#silentChecks > 1 || this.#clock.monotonicMs() < this.#slowUntilMs;
  }

  get isFull(): boolean {
    return this.queuedBytes >= MAX_QUEUED_BYTES && this.isBusy;
  }

  /** Call before a write on the event loop. If it returns true, measure the write for `noteSample`. */
  wantsSample(): boolean {
    return this.#isAdaptive && --this.#writesUntilSample <= 0;
  }

  noteSample(durationMs: number): void {
    this.#slowWrites = durationMs < SLOW_WRITE_MS ? 0 : this.#slowWrites + 1;
    if (this.#slowWrites === 0) this.#writesUntilSample = WRITES_PER_SAMPLE;
    if (this.#slowWrites < SLOW_WRITES_IN_A_ROW) return;
    this.#slowUntilMs = this.#clock.monotonicMs() + SLOW_FOR_MS;
    if (this.#isActive) return;
    this.#isActive = true;
    this.#logger.info('The disk is slow; a thread writes to it', { writeMs: Math.round(durationMs) });
  }

  submit(job: QueuedJob): void {
    this.#queue.push(job);
    if (!this.#isStopped)
      this.#timer ??= this.#clock.every(CHECK_MS, () => this.#check(), { keepsProcessAlive: false });
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isTaskWaiting || this.#round.length > 0 || this.#queue.length === 0) return;
    this.#isTaskWaiting = true;
    WakeUp.of(this.#clock).write(this.#task);
  }

  readonly #task = (): void => {
    this.#isTaskWaiting = false;
    this.#beginRound();
  };

  #beginRound(): void {
    if (this.#round.length > 0) return;
    const jobs: FileJob[] = [];
    const skipped: QueuedJob[] = [];
    let bytes = 0;
    for (const queued of this.#queue) {
      if (jobs.length === MAX_ROUND_JOBS || bytes >= ROUND_BYTES) break;
      const job = this.#isStopped ? undefined : queued.begin();
      (job === undefined ? skipped : this.#round).push(queued);
      if (job !== undefined) jobs.push(job);
      if (job?.kind === 'write') bytes += job.bytes.length;
    }
    this.#queue = this.#queue.slice(jobs.length + skipped.length);
    if (jobs.length > 0) {
      this.#thread ??= this.#start!(this.#options.path, () => this.#collect());
      this.#thread.run(jobs);
    }
    for (const queued of skipped) queued.finish(undefined);
  }

  /** Returns false if no job has finished. `finish` may call this again. */
  #collect(): boolean {
    let hasProgress = false;
    while (this.#round.length > 0) {
      const result = this.#thread!.resultOf(this.#finishedCount);
      if (result === undefined) break;
      const queued = this.#round[this.#finishedCount++]!;
      if (this.#finishedCount === this.#round.length) {
        this.#round = [];
        this.#finishedCount = 0;
      }
      hasProgress = true;
      this.#silentChecks = 0;
      this.noteSample(result.durationMs);
      queued.finish(result);
    }
    this.#schedule();
    if (this.#round.length === 0 && this.#afterRound.length > 0) for (const call of this.#afterRound.splice(0)) call();
    return hasProgress;
  }

  /** Calls `call` when the thread has finished the jobs that it has begun, at once if there are none. */
  afterRound(call: () => void): void {
    if (this.#round.length === 0) call();
    else this.#afterRound.push(call);
  }

  #check(): void {
    if (this.#collect()) return;
    if (this.isBusy) {
      this.#noteSilence();
      return;
    }
    this.#silentChecks = 0;
    if (this.#isAdaptive && !this.isSlow) {
      this.#isActive = false;
      this.#slowWrites = 0;
      this.#logger.info('The disk is fast again');
    } else if (this.#isAdaptive) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Returns true if the directory has failed now. */
  #noteSilence(): boolean {
    if (++this.#silentChecks * CHECK_MS <= this.#hangMs) return false;
    const message = `the disk has not finished a write within ${this.#hangMs / 1000} s`;
    this.#options.onHang(Object.assign(new Error(`ETIMEDOUT: ${message}`), { code: 'ETIMEDOUT' }));
    return true;
  }

  /** Blocks the event loop until a job has finished, or for `timeoutMs`. */
  #waitForJob(timeoutMs: number): boolean {
    this.#beginRound();
    if (this.#round.length === 0) return true;
    this.#thread!.wait(this.#finishedCount, timeoutMs);
    return this.#collect();
  }

  /** Blocks the event loop until a job has finished, or the directory has failed because it hangs. */
  waitForJob(): void {
    while (!this.#waitForJob(CHECK_MS)) if (this.#noteSilence()) return;
  }

  /**
   * Slows producers down to the speed of the disk by blocking the event loop. If other directories would suffer from that,
   * the queue stays full.
   */
  waitForRoom(): void {
    const { isAlone } = this.#options;
    while (this.isFull && !this.#isStopped && (isAlone || !this.isSlow)) {
      if (isAlone) this.waitForJob();
      else if (!this.#waitForJob(SLOW_WRITE_MS)) this.#slowUntilMs = this.#clock.monotonicMs() + CHECK_MS;
    }
  }

  /**
   * Resolves when the disk has done the jobs before this call and accepts changes, or the directory has failed. File work
   * that begins then will hardly meet a hanging disk. Undefined if the logs write on the event loop.
   */
  probe(): Promise<void> | undefined {
    return this.isUsed ? this.perform({ begin: () => ({ kind: 'probe' }), finish: () => undefined }) : undefined;
  }

  /** Resolves when `job` has finished, or the directory has failed. In that case the job may still be running. */
  perform(job: QueuedJob): Promise<void> {
    return new Promise((resolve) => {
      this.#waits.add(resolve);
      const finish = (result: JobResult | undefined): void => {
        job.finish(result);
        this.#waits.delete(resolve);
        resolve();
      };
      this.submit({ begin: () => job.begin(), finish });
    });
  }

  /** From now on, a shorter hang is enough to fail the directory. */
  beginClose(): void {
    this.#hangMs = CLOSING_HANG_MS;
  }

  /** Resolves when all jobs are done or the directory has failed. */
  async drain(): Promise<void> {
    if (this.#thread === undefined && !this.isBusy) return;
    do await this.probe();
    while (this.isBusy && !this.#isStopped);
  }

  /** Begins no more jobs. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#thread?.close();
    for (const resolve of this.#waits) resolve();
    this.#waits.clear();
    for (const queued of this.#queue.splice(0)) queued.finish(undefined);
  }
}
