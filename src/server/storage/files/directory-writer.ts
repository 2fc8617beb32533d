/**
 * Keeps the event loop from blocking on the disk of one log directory. It decides whether the logs write through a
 * thread, queues their jobs, and detects a hung disk. A write on the event loop is cheaper, but cannot be interrupted.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import {
  type FileJob,
  type JobResult,
  MAX_ROUND_JOBS,
  type StartWriteThread,
  totalBytes,
  type WriteThread,
} from '../../system/file-threads/write-thread.ts';
import { DirectoryFile } from './directory-file.ts';
import type { DirectoryFiles } from './directory-files.ts';
import { FlushSlots } from './flush-slots.ts';
import { ROUND_MS, WriteBacklog } from './write-backlog.ts';

/**
 * sluice.log.writer.thread. With `auto`, each directory has a thread if there are several. A single directory uses one
 * only while its disk is slow, and for logs under bulk load.
 */
export type WriterThreadMode = 'auto' | 'always' | 'never';

export interface QueuedJob {
  /** Cost in bytes. A job overtakes more expensive ones, but cannot starve them. Default: 0. */
  readonly cost?: number | undefined;
  /** Called when the job can join a round. Returns undefined if it is no longer needed. Must not modify any log. */
  begin(): FileJob | undefined;
  /** Called once, with undefined if the job did not run. If the disk hangs, that may be after the directory has failed. */
  finish(result: JobResult | undefined): void;
}

export interface DirectoryWriterOptions {
  readonly path: string;
  readonly mode: WriterThreadMode;
  /** The broker has no other log directory. */
  readonly isAlone: boolean;
  /** A job waits for the pending changes to its file. */
  readonly files?: DirectoryFiles | undefined;
  readonly onHang: (error: Error) => void;
}

export interface DirectoryWriterDependencies {
  readonly clock: Clock;
  readonly ioBatch: IoBatch;
  readonly logger: Logger;
  /** Without it, logs write on the event loop. */
  readonly startWriteThread?: StartWriteThread | undefined;
}

/** A write to the page cache takes microseconds. */
const SLOW_WRITE_MS = 10;
/** A single slow write may just have been descheduled. */
const SLOW_WRITES_IN_A_ROW = 3;
/**
 * The kernel throttles a writer by pausing some of its writes, so slow writes also count if they add up to this much of
 * a window.
 */
const MAX_BLOCKED_MS = 250;
const WINDOW_MS = 1000;
/** A prime, so that the samples do not keep missing a pause that comes after a fixed number of pages. */
const WRITES_PER_SAMPLE = 7;
/** On a slow disk, a few writes of this size between two samples would block for a second. */
const ALWAYS_SAMPLED_BYTES = 256 * 1024;
/** A directory counts as slow for this time after its last slow write. */
const SLOW_FOR_MS = 60_000;
/** A directory is under bulk load once it has received this much in large batches within one window. */
const BULK_LOAD_BYTES = 4 * 2 ** 20;
/** Time without progress is counted in checks, so that a pause of the whole process is not mistaken for a hang. */
const CHECK_MS = 1000;
const STALLED_CHECKS = 3;
export const HANG_MS = 30_000;
const CLOSING_HANG_MS = 5000;

const PROBE: QueuedJob = { begin: () => ({ kind: 'probe' }), finish: () => undefined };

export class DirectoryWriter {
  readonly backlog = new WriteBacklog();
  readonly flushSlots = new FlushSlots();
  readonly #options: DirectoryWriterOptions;
  readonly #clock: Clock;
  readonly #ioBatch: IoBatch;
  readonly #logger: Logger;
  readonly #start: StartWriteThread | undefined;
  /** Whether the thread is used only while the disk is slow. */
  readonly #isAdaptive: boolean;
  #isActive: boolean;
  #thread: WriteThread | undefined;
  /** Weighted fair queueing: a job is due when it would finish if all waiting jobs shared the disk equally. */
  #queue: { readonly queued: QueuedJob; readonly dueAt: number }[] = [];
  /** Virtual time of the fair queue: the cumulative cost served per waiting job. */
  #servedCost = 0;
  #round: { readonly queued: QueuedJob; readonly bytes: number }[] = [];
  #finishedCount = 0;
  #isTaskWaiting = false;
  #timer: Timer | undefined;
  #silentChecks = 0;
  /** The number of completed changes at the last check, and how many checks have passed since without progress. */
  #endedChanges = 0;
  #stuckChecks = 0;
  #shortages = 0;
  #hangMs = HANG_MS;
  #slowUntilMs = Number.NEGATIVE_INFINITY;
  #slowWrites = 0;
  /** The current sampling window, which a slow write opens. */
  #window = { endMs: Number.NEGATIVE_INFINITY, slowWrites: 0, blockedMs: 0 };
  #writesUntilSample = 1;
  #wasLastWriteSlow = false;
  /** The large batches of the current window, and whether those of the one before amounted to a bulk load. */
  #load = { endMs: Number.NEGATIVE_INFINITY, bytes: 0, wasBulk: false };
  #isStopped = false;
  /** Resolvers of the pending `perform` calls. */
  readonly #waits = new Set<() => void>();
  readonly #afterRound: (() => void)[] = [];

  constructor(options: DirectoryWriterOptions, dependencies: DirectoryWriterDependencies) {
    const { clock, ioBatch, logger, startWriteThread } = dependencies;
    this.#ioBatch = ioBatch;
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

  get canStartThread(): boolean {
    return this.#start !== undefined;
  }

  get isBusy(): boolean {
    return this.#round.length > 0 || this.#queue.length > 0 || this.#options.files?.isBehind === true;
  }

  /** Whether other work on this disk should use the thread, or wait for it. */
  get isUsed(): boolean {
    return !this.#isStopped && (this.#isActive || this.isBusy);
  }

  /** Whether the thread has made no progress for some seconds. */
  get isStalled(): boolean {
    return this.#silentChecks >= STALLED_CHECKS;
  }

  /** Whether the disk is stalled for a reason other than lack of space, which retention could free. */
  get isHanging(): boolean {
    return this.isStalled && this.#options.files?.changes.lacksSpace !== true;
  }

  /** Whether a batch that is staged now may have to wait long for its write. */
  get isSlow(): boolean {
    return this.#silentChecks > 1 || (this.#wasLastWriteSlow && this.isBusy);
  }

  get isFull(): boolean {
    return this.backlog.bytes >= this.backlog.maxBytes && this.isBusy;
  }

  /**
   * Whether the backlog applies backpressure to producers. It does not while the disk is stalled, because producers
   * need their connections for other disks and leaders.
   */
  get slowsProducers(): boolean {
    return (this.#isActive || this.#round.length > 0) && !this.#isStopped && !this.isStalled;
  }

  /**
   * Counts a large batch that the thread can write without a copy, and returns whether it should. Such a write would occupy the event
   * loop for about a millisecond, but occasional ones do not justify a thread.
   */
  noteLargeBatch(bytes: number): boolean {
    const nowMs = this.#ioBatch.monotonicMs();
    if (nowMs >= this.#load.endMs) {
      const wasBulk = this.#load.bytes >= BULK_LOAD_BYTES && nowMs < this.#load.endMs + WINDOW_MS;
      this.#load = { endMs: nowMs + WINDOW_MS, bytes: 0, wasBulk };
    }
    this.#load.bytes += bytes;
    return this.canStartThread && (this.#load.wasBulk || this.#load.bytes >= BULK_LOAD_BYTES);
  }

  /** Call before a write on the event loop. If it returns true, measure the write for `noteSample`. */
  wantsSample(bytes: number): boolean {
    return this.#isAdaptive && (--this.#writesUntilSample <= 0 || bytes >= ALWAYS_SAMPLED_BYTES);
  }

  noteSample(durationMs: number): void {
    this.#slowWrites = durationMs < SLOW_WRITE_MS ? 0 : this.#slowWrites + 1;
    const nowMs = this.#clock.monotonicMs();
    const isInWindow = nowMs - durationMs < this.#window.endMs;
    if (this.#slowWrites === 0) {
      if (!isInWindow) this.#writesUntilSample = WRITES_PER_SAMPLE;
      return;
    }
    if (!isInWindow) this.#window = { endMs: nowMs + WINDOW_MS, slowWrites: 0, blockedMs: 0 };
    this.#window.slowWrites++;
    this.#window.blockedMs += durationMs;
    const isThrottled = this.#window.slowWrites > 1 && this.#window.blockedMs >= MAX_BLOCKED_MS;
    if (this.#slowWrites < SLOW_WRITES_IN_A_ROW && !isThrottled) return;
    this.#slowUntilMs = nowMs + SLOW_FOR_MS;
    if (this.#isActive) return;
    this.#isActive = true;
    this.#logger.info('The disk is slow; moving its writes to a background thread', {
      writeMs: Math.round(durationMs),
    });
  }

  submit(job: QueuedJob): void {
    this.#queue.push({ queued: job, dueAt: this.#servedCost + (job.cost ?? 0) });
    this.watch();
  }

  /** Starts the jobs that can run. Checks the disk and the backlog every second until there is no work left. */
  watch(): void {
    this.#schedule();
    if (this.#isStopped) return;
    this.#timer ??= this.#clock.every(CHECK_MS, () => this.#check(), { keepsProcessAlive: false });
  }

  #schedule(): void {
    if (this.#isTaskWaiting || this.#round.length > 0 || this.#queue.length === 0) return;
    this.#isTaskWaiting = true;
    this.#ioBatch.write(this.#task);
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
    const { roundBytes } = this.backlog;
    const { length } = this.#queue.sort((a, b) => a.dueAt - b.dueAt);
    this.#queue = this.#queue.filter(({ queued }) => {
      if (jobs.length === MAX_ROUND_JOBS || bytes >= roundBytes) return true;
      const job = this.#isStopped ? undefined : this.#forThread(queued.begin());
      if (job === 'held back') return true;
      this.#servedCost += (queued.cost ?? 0) / length;
      if (job === undefined) skipped.push(queued);
      else {
        const jobBytes = job.kind === 'write' ? totalBytes(job.parts) : 0;
        this.#round.push({ queued, bytes: jobBytes });
        jobs.push(job);
        bytes += jobBytes;
      }
      return false;
    });
    if (jobs.length > 0) {
      // A slow disk already delays acknowledgements. An extra pause while the thread starts would look like a hang.
      const options = { writesWhileStarting: this.#isAdaptive };
      this.#thread ??= this.#start!(this.#options.path, () => this.#collect(), options);
      this.#thread.run(jobs);
    }
    for (const queued of skipped) queued.finish(undefined);
  }

  #forThread(job: FileJob | undefined): FileJob | 'held back' | undefined {
    if (job?.kind !== 'write' || !(job.file instanceof DirectoryFile)) return job;
    const { changes } = this.#options.files!;
    if (changes.failureOf(job.file.known.path) !== undefined) return undefined;
    return changes.blocks(job.file.known.path) ? 'held back' : { ...job, file: job.file.direct! };
  }

  /** Returns false if no job has finished. `finish` may call this again. */
  #collect(): boolean {
    let hasProgress = false;
    while (this.#round.length > 0) {
      const result = this.#thread!.resultOf(this.#finishedCount);
      if (result === undefined) break;
      const { queued, bytes } = this.#round[this.#finishedCount++]!;
      if (this.#finishedCount === this.#round.length) {
        this.#round = [];
        this.#finishedCount = 0;
      }
      hasProgress = true;
      this.#silentChecks = 0;
      // If the writer is not active, the job belongs to a log under bulk load, which is expected to be slow and says
      // nothing about the other logs. Their next write shows whether the whole disk is slow.
      if (this.#isActive) this.noteSample(result.durationMs);
      else if (result.durationMs >= SLOW_WRITE_MS) this.#writesUntilSample = 1;
      this.#wasLastWriteSlow = result.durationMs >= ROUND_MS;
      if (bytes > 0) this.backlog.noteWrite(bytes, result.durationMs);
      queued.finish(result);
    }
    this.backlog.wake({ all: !this.isBusy || this.isStalled });
    this.#schedule();
    if (this.#round.length === 0 && this.#afterRound.length > 0) for (const call of this.#afterRound.splice(0)) call();
    return hasProgress;
  }

  /** Calls `call` when the thread has finished the jobs in progress, or immediately if there are none. */
  afterRound(call: () => void): void {
    if (this.#round.length === 0) call();
    else this.#afterRound.push(call);
  }

  #check(): void {
    const hasChanged = this.#checkChanges();
    if (this.#collect() || this.#isStopped) return;
    if (this.isBusy) {
      if (hasChanged && this.#round.length === 0) this.#silentChecks = 0;
      else this.#noteSilence();
      return;
    }
    this.#silentChecks = 0;
    if (this.#options.files?.background.isBusy === true) {
      // An fsync can take minutes on a healthy disk. A probe shows whether the disk still responds.
      this.submit(PROBE);
      return;
    }
    if (this.#isAdaptive && this.#isActive && this.#clock.monotonicMs() >= this.#slowUntilMs) {
      this.#isActive = false;
      this.#slowWrites = 0;
      this.#logger.info('The disk is fast again');
    } else if (this.#isAdaptive && this.#isActive) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /**
   * Returns whether any change has completed. A hung change fails the directory even if other logs are still writing.
   */
  #checkChanges(): boolean {
    const { files } = this.#options;
    if (files === undefined) return false;
    const hasChanged = files.changes.endedCount > this.#endedChanges;
    this.#endedChanges = files.changes.endedCount;
    this.#stuckChecks = files.isBehind && !hasChanged ? this.#stuckChecks + 1 : 0;
    // Running out of file descriptors or space stalls the directory, but the disk is healthy. Only shutdown times out.
    if (files.changes.shortageCount > this.#shortages && this.#hangMs === HANG_MS) {
      this.#stuckChecks = 0;
      if (this.#round.length === 0) this.#silentChecks = Math.min(this.#silentChecks, STALLED_CHECKS);
    }
    this.#shortages = files.changes.shortageCount;
    this.#failAfter(this.#stuckChecks);
    return hasChanged;
  }

  #noteSilence(): boolean {
    return this.#failAfter(++this.#silentChecks);
  }

  /** Returns true if the directory has failed now. */
  #failAfter(checks: number): boolean {
    if (checks * CHECK_MS <= this.#hangMs) return false;
    const message = `the disk has not finished a write within ${this.#hangMs / 1000} s`;
    this.#options.onHang(Object.assign(new Error(`ETIMEDOUT: ${message}`), { code: 'ETIMEDOUT' }));
    return true;
  }

  /** Blocks the event loop until a job has finished, or for `timeoutMs`. Returns false in the second case. */
  #tryWaitForJob(timeoutMs: number): boolean {
    const { length } = this.#queue;
    this.#beginRound();
    if (this.#round.length === 0) {
      const changes = this.#options.files?.changes;
      if (changes === undefined || length === 0 || this.#queue.length < length) return true;
      const { endedCount } = changes;
      changes.wait(timeoutMs, { isRepeated: true });
      return changes.endedCount > endedCount;
    }
    this.#thread!.wait(this.#finishedCount, timeoutMs);
    return this.#collect();
  }

  /** Blocks the event loop until a job has finished, or the directory has failed because it hangs. */
  waitForJob(): void {
    while (!this.#tryWaitForJob(CHECK_MS)) if (this.#noteSilence()) return;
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
      this.submit({ ...job, finish });
    });
  }

  /** Shortens the timeout after which a hung disk fails the directory. */
  beginClose(): void {
    this.#hangMs = CLOSING_HANG_MS;
  }

  /** Resolves when all jobs are done or the directory has failed. */
  async drain(): Promise<void> {
    const { files } = this.#options;
    while (this.isBusy && !this.#isStopped) await (files?.changes.after(files.path) ?? this.perform(PROBE));
  }

  /** Stops starting new jobs. */
  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
    this.#thread?.close();
    for (const resolve of this.#waits) resolve();
    this.#waits.clear();
    for (const { queued } of this.#queue.splice(0)) queued.finish(undefined);
    this.backlog.wake({ all: true });
  }
}
