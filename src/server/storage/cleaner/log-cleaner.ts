/**
 * Compacts a broker's logs one at a time, the dirtiest first, until none is dirty enough. Then it waits for
 * log.cleaner.backoff.ms. It reports a log that cannot be compacted once and skips it until the next startup.
 *
 * The internal topics that brokers replay go first, at most once per backoff, and include their active segment
 * (`EagerCompaction`).
 */

import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { ByteRate } from '../../system/scheduling/byte-rate.ts';
import type { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import type { Log } from '../log/log.ts';
import type { DirtyRange } from '../log/log-compaction.ts';
import type { StorageDependencies } from '../log/log-context.ts';
import { ChunkBuffers } from './chunk-reader.ts';
import { type CleaningEngine, InlineEngine } from './cleaning-engine.ts';
import { type Compaction, type CompactionTools, compact } from './compact-log.ts';
import { dirtyBytes, EagerCompaction, isEager, maxKeySlots } from './eager-compaction.ts';
import { KEY_ENTRY_BYTES } from './key-map.ts';
import { Pacing } from './pacing.ts';
import { RemovalLimits, type ReplicaProgress } from './removal-limits.ts';
import { ENGINE_ENDED } from './worker-engine.ts';

/** Kafka's options log.cleaner.*, read before each compaction. */
export interface CleanerSettings {
  readonly enabled: boolean;
  readonly dedupeBufferBytes: number;
  readonly loadFactor: number;
  readonly ioBufferBytes: number;
  readonly maxBytesPerSecond: number;
  readonly backoffMs: number;
}

export const defaultCleanerSettings: CleanerSettings = {
  enabled: true,
  dedupeBufferBytes: 128 * 2 ** 20,
  loadFactor: 0.9,
  ioBufferBytes: 512 * 1024,
  maxBytesPerSecond: Number.MAX_VALUE,
  backoffMs: 15_000,
};

export interface LogCleanerOptions {
  readonly settings: () => CleanerSettings;
  readonly logs: () => Iterable<Log>;
  readonly engine: () => CleaningEngine;
  /** Fraction of time that the broker is busy, from 0 to 1. Compaction slows down when it is high. Default: 0. */
  readonly busyShare?: () => number;
  /** How far the other replicas have compacted a log. Never rejects. Default: there are no other replicas. */
  readonly otherReplicas?: (log: Log) => Promise<readonly ReplicaProgress[]>;
  /**
   * Whether a log has to wait for its first high watermark. Until its broker has registered, its end may be uncommitted, and must
   * not supersede committed records. Default: all records are committed.
   */
  readonly awaitsHighWatermarks?: boolean;
  /** The log was compacted, so its checkpoint must be written. */
  readonly onCleaned: (log: Log) => Promise<void>;
}

interface Candidate {
  readonly log: Log;
  readonly range: DirtyRange;
}

/** log.cleaner.io.buffer.size covers two chunks: one is read while the other is processed. */
const BUFFERS = 2;
const MIN_CHUNK_BYTES = 64 * 1024;
/** Six words per key must fit into one typed array. */
const MAX_SLOTS = 2 ** 29;
const MEBIBYTE = 2 ** 20;
/** Warning threshold. Replicas compact at different times, so retaining tombstones for less than this is normal. */
const MAX_QUIET_RETENTION_MS = 3_600_000;
/** Compacting an internal log of this size in time slices takes less CPU time than starting a thread. */
const MAX_ROUTINE_BYTES = 4 * MEBIBYTE;
/** An internal log with more uncompacted bytes at startup, as Kafka leaves them, does not wait for the backoff. */
export const MIN_BACKLOG_BYTES = 4 * MEBIBYTE;
const BACKLOG_DELAY_MS = 500;
/** Starting a thread and compiling its code costs as much as compacting a million records, so a busy cleaner keeps it. */
const MAX_ENGINE_IDLE_MS = 60_000;
const NOT_ASKED: readonly ReplicaProgress[] = [{ cleanedTo: 0, reason: 'the other replicas were not asked' }];

export class LogCleaner {
  /** Number of compactions since startup. */
  compactions = 0;
  failures = 0;
  readonly #options: LogCleanerOptions;
  readonly #clock: Clock;
  readonly #budget: TurnBudget;
  readonly #logger: Logger;
  readonly #random: Random;
  readonly #throttle: ByteRate;
  readonly #pacing: Pacing;
  readonly #eager: EagerCompaction;
  readonly #uncleanable = new WeakSet<Log>();
  readonly #removalLimits = new WeakMap<Log, RemovalLimits>();
  readonly #heldMs = new WeakMap<Log, number>();
  #engine: CleaningEngine | undefined;
  #engineUsedMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #running: Promise<void> | undefined;
  #stopped = false;
  #lastRunMs: number;
  #lastEagerRunMs = Number.NEGATIVE_INFINITY;
  /** Long internal logs that were found at startup still wait for their first compaction attempt. */
  #hasStartupBacklog = false;
  /** Ends a compaction's wait for the throttle or for other replicas. */
  #wake: () => void = () => undefined;

  constructor(options: LogCleanerOptions, dependencies: StorageDependencies) {
    this.#budget = dependencies.budget;
    this.#options = options;
    this.#clock = dependencies.clock;
    this.#lastRunMs = dependencies.clock.monotonicMs();
    this.#logger = dependencies.logger;
    this.#random = dependencies.random;
    this.#eager = new EagerCompaction(dependencies.clock);
    this.#throttle = new ByteRate(dependencies.clock, () => options.settings().maxBytesPerSecond);
    this.#pacing = new Pacing({ busyShare: options.busyShare ?? (() => 0) }, dependencies);
  }

  /** The time since the cleaner last looked for a dirty log. */
  get msSinceLastRun(): number {
    return Math.round(this.#clock.monotonicMs() - this.#lastRunMs);
  }

  hasGivenUp(log: Log): boolean {
    return this.#uncleanable.has(log);
  }

  /** How long past their expiry the last compaction retained tombstones or markers for other replicas. */
  heldMs(log: Log): number {
    return log.config.compactPolicy ? (this.#heldMs.get(log) ?? 0) : 0;
  }

  /** Checks for dirty logs periodically. */
  start(): void {
    this.#hasStartupBacklog = this.#options.settings().enabled && [...this.#options.logs()].some(isLong);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#stopped) return;
    const delayMs = Math.min(this.#options.settings().backoffMs, this.#hasStartupBacklog ? BACKLOG_DELAY_MS : Infinity);
    this.#timer = this.#clock.after(delayMs, () => this.#run(this.cleanAll()));
  }

  /** Compacts these logs regardless of their dirty ratio, each as if it were the given time. Never rejects. */
  async cleanNow(times: ReadonlyMap<Log, Timestamp>): Promise<void> {
    while (this.#running !== undefined) await this.#running;
    this.#timer?.cancel();
    if (!this.#stopped) this.#run(this.#cleanEach(times));
    await this.#running;
  }

  async #cleanEach(times: ReadonlyMap<Log, Timestamp>): Promise<void> {
    const settings = this.#options.settings();
    for (const [log, atMs] of times) {
      if (settings.enabled && !this.#stopped && !this.#uncleanable.has(log)) await this.#clean(log, settings, atMs);
    }
    await this.#closeEngine();
  }

  /** The next compaction may be hours away, so release the thread and its memory. */
  async #closeEngine(): Promise<void> {
    await this.#engine?.close();
    this.#engine = undefined;
  }

  #run(cleaning: Promise<unknown>): void {
    this.#running = cleaning
      .catch((error: unknown) => this.#logger.error('Compaction failed', { error: messageOf(error) }))
      .then(() => {
        this.#running = undefined;
        this.#schedule();
      });
  }

  /** Stops the running compaction. Never rejects. */
  async close(): Promise<void> {
    this.#stopped = true;
    this.#timer?.cancel();
    this.#wake();
    const engine = this.#engine;
    this.#engine = undefined;
    await engine?.close();
    await this.#running;
  }

  /** Compacts until no log is dirty enough. Returns the number of compactions. One call at a time. */
  async cleanAll(): Promise<number> {
    let compactions = 0;
    this.#lastEagerRunMs = Number.NEGATIVE_INFINITY;
    for (;;) {
      const settings = this.#options.settings();
      compactions += await this.#cleanEagerLogs(settings);
      const candidate = settings.enabled ? await this.#dirtiest() : undefined;
      if (candidate === undefined || this.#stopped) break;
      if (!(await this.#clean(candidate.log, settings))) break;
      compactions++;
    }
    const nextRunMs = this.#clock.monotonicMs() + this.#options.settings().backoffMs;
    if (nextRunMs - this.#engineUsedMs > MAX_ENGINE_IDLE_MS) await this.#closeEngine();
    return compactions;
  }

  #lacksHighWatermark(log: Log): boolean {
    return this.#options.awaitsHighWatermarks === true && !log.compaction.hasHighWatermark;
  }

  #isBrokerStarting(): boolean {
    const logs = [...this.#options.logs()];
    return logs.some(isEager) && logs.every((log) => this.#lacksHighWatermark(log));
  }

  /** Returns the number of compactions. The backoff bounds the rate of rolls, and leaves time for the other logs. */
  async #cleanEagerLogs(settings: CleanerSettings): Promise<number> {
    const before = this.compactions;
    const isBackingOff = this.#clock.monotonicMs() - this.#lastEagerRunMs < settings.backoffMs;
    if (!settings.enabled) this.#hasStartupBacklog = false;
    if (!settings.enabled || isBackingOff) return 0;
    let needsAnotherPass = this.#isBrokerStarting();
    try {
      // Coordinators load the smallest log first, so the two meet in the middle.
      for (const log of [...this.#options.logs()].filter(isEager).sort((left, right) => right.size - left.size)) {
        if (this.#stopped) break;
        const wasReplayed = log.reader.isReplaying;
        await this.#cleanIfDue(log, settings);
        // A replay postpones or interrupts the compaction.
        if ((wasReplayed || log.reader.isReplaying) && isLong(log)) needsAnotherPass = true;
      }
    } finally {
      this.#hasStartupBacklog &&= needsAnotherPass;
    }
    this.#lastEagerRunMs = this.#clock.monotonicMs();
    return this.compactions - before;
  }

  async #cleanIfDue(log: Log, settings: CleanerSettings): Promise<void> {
    if (!log.compaction.isWritable || this.#uncleanable.has(log)) return;
    const reason = this.#eager.reasonFor(log);
    if (reason === undefined || this.#lacksHighWatermark(log)) return;
    await log.compaction.roll();
    const range = await this.#rangeOf(log, this.#clock.wallMs(), true);
    if (range === undefined || (range.upTo <= range.from && reason === 'history')) return;
    await this.#clean(log, settings, this.#clock.wallMs());
  }

  async #dirtiest(): Promise<Candidate | undefined> {
    const nowMs = this.#clock.wallMs();
    this.#lastRunMs = this.#clock.monotonicMs();
    let best: Candidate | undefined;
    for (const log of [...this.#options.logs()]) {
      if (this.#budget.isSpent()) await this.#budget.next('choosing a log to compact');
      if (!log.config.compactPolicy || this.#uncleanable.has(log)) continue;
      const rolling = this.#lacksHighWatermark(log) ? undefined : log.compaction.rollIfOverdue();
      if (rolling !== undefined) await rolling;
      const range = await this.#rangeOf(log, nowMs);
      if (range !== undefined && (best === undefined || range.ratio > best.range.ratio)) best = { log, range };
    }
    return best;
  }

  async #rangeOf(log: Log, nowMs: number, isForced = false): Promise<DirtyRange | undefined> {
    if (this.#lacksHighWatermark(log)) return undefined;
    try {
      return await log.compaction.findDirtyRange(nowMs, isForced);
    } catch (error) {
      if (!isOutOfDescriptors(error)) this.#giveUpOn(log, error);
      return undefined;
    }
  }

  /** Returns false if the log is still dirty, so that the cleaner waits before it tries again. */
  async #clean(log: Log, settings: CleanerSettings, forcedAtMs?: Timestamp): Promise<boolean> {
    const mustAsk = !isEager(log) || this.#eager.mayRemoveTombstonesOrMarkers(log);
    const others = mustAsk
      ? await this.#unlessClosed(this.#options.otherReplicas?.(log) ?? Promise.resolve([]))
      : NOT_ASKED;
    // The log may have changed while the replicas were asked.
    const range = await this.#rangeOf(log, forcedAtMs ?? this.#clock.wallMs(), forcedAtMs !== undefined);
    if (others === undefined || range === undefined || this.#stopped) return false;
    const limits = this.#removalLimits.get(log) ?? new RemovalLimits();
    this.#removalLimits.set(log, limits);
    const slowest = Math.min(...others.map(({ cleanedTo }) => cleanedTo));
    const removal = limits.next({ own: range.from, slowest }, this.#clock.wallMs());
    const engine = this.#engineFor(log);
    const startedMs = this.#clock.monotonicMs();
    try {
      const tools = { ...this.#toolsFor(log, engine, settings), removal, nowMs: forcedAtMs ?? this.#clock.wallMs() };
      const compaction = await compact(log, range, tools);
      if (compaction === undefined) return false;
      this.compactions++;
      if (engine === this.#engine) this.#engineUsedMs = this.#clock.monotonicMs();
      this.#eager.onCompacted(log, compaction);
      this.#report(log, range, compaction, this.#clock.monotonicMs() - startedMs);
      const behind = others.filter(({ cleanedTo }) => cleanedTo < range.from);
      this.#reportRetained(log, compaction, behind);
      await this.#options.onCleaned(log);
      return true;
    } catch (error) {
      if (this.#stopped) return false;
      if (!(error instanceof SluiceError) || error.code !== ENGINE_ENDED) {
        this.#giveUpOn(log, error);
        return true;
      }
      this.failures++;
      this.#logger.error('Compaction failed and will be retried', { error: error.message });
      return false;
    }
  }

  #engineFor(log: Log): CleaningEngine {
    if (isRoutine(log, log.size)) return new InlineEngine(this.#budget);
    this.#engine ??= this.#options.engine();
    return this.#engine;
  }

  #toolsFor(log: Log, engine: CleaningEngine, settings: CleanerSettings): Omit<CompactionTools, 'nowMs'> {
    const { dedupeBufferBytes, loadFactor, ioBufferBytes } = settings;
    return {
      engine,
      buffers: new ChunkBuffers(Math.max(MIN_CHUNK_BYTES, Math.floor(ioBufferBytes / BUFFERS))),
      random: this.#random,
      slots: Math.min(MAX_SLOTS, maxKeySlots(log), Math.floor(dedupeBufferBytes / KEY_ENTRY_BYTES)),
      loadFactor: Math.min(1, loadFactor),
      throttle: (bytes) => this.#wait(bytes, log),
      isStopped: () => this.#stopped || !log.config.compactPolicy,
    };
  }

  #wait(bytes: number, log: Log): Promise<void> | undefined {
    const rate = this.#throttle.spend(bytes);
    // A broker may be busy because it replays these logs, and compacting them is the cheaper way to shorten that.
    const pause = isEager(log) ? undefined : this.#pacing.pause();
    if (rate === undefined && pause === undefined) return undefined;
    return this.#unlessClosed(Promise.all([rate, pause]).then(() => undefined));
  }

  #unlessClosed<Result>(wait: Promise<Result>): Promise<Result | undefined> {
    const woken = new Promise<undefined>((resolve) => {
      this.#wake = () => resolve(undefined);
    });
    return Promise.race([wait, woken]);
  }

  #giveUpOn(log: Log, error: unknown): void {
    this.failures++;
    this.#uncleanable.add(log);
    const { topic, partition } = log;
    this.#logger.error('Cannot compact a log; marking it as uncleanable until the broker restarts', {
      topic,
      partition,
      error: messageOf(error),
    });
  }

  #reportRetained(log: Log, { heldBatches, heldMs }: Compaction, behind: readonly ReplicaProgress[]): void {
    this.#heldMs.set(log, behind.length === 0 ? 0 : heldMs);
    if (heldBatches === 0 || behind.length === 0) return;
    const message = 'Keeping expired tombstones and transaction markers for other replicas';
    const { topic, partition } = log;
    const fields = { topic, partition, heldBatches, heldMs, reason: behind.map(({ reason }) => reason).join('; ') };
    const remedy = 'Let that replica catch up and compact, or reassign it to another broker.';
    if (heldMs <= MAX_QUIET_RETENTION_MS) this.#logger.info(message, fields);
    else this.#logger.warn(message, { ...fields, remedy });
  }

  #report(log: Log, range: DirtyRange, compaction: Compaction, tookMs: number): void {
    const { topic, partition } = log;
    const { bytesRead, bytesWritten, recordsWithoutKey, segmentsBefore, segmentsAfter, keys } = compaction;
    this.#logger[isRoutine(log, bytesRead) ? 'debug' : 'info']('Compacted a log', {
      topic,
      partition,
      from: range.from,
      upTo: compaction.upTo,
      keys,
      segmentsBefore,
      segmentsAfter,
      mebibytesRead: toMebibytes(bytesRead),
      mebibytesWritten: toMebibytes(bytesWritten),
      recordsRead: compaction.recordsRead,
      recordsKept: compaction.recordsKept,
      seconds: Math.round(tookMs / 100) / 10,
    });
    if (recordsWithoutKey > 0) this.#logger.warn('Records without a key were dropped', { topic, recordsWithoutKey });
  }
}

function isRoutine(log: Log, bytes: number): boolean {
  return isEager(log) && bytes <= MAX_ROUTINE_BYTES;
}

function toMebibytes(bytes: number): number {
  return Math.round((bytes / MEBIBYTE) * 10) / 10;
}

function isLong(log: Log): boolean {
  return isEager(log) && dirtyBytes(log) >= MIN_BACKLOG_BYTES;
}
