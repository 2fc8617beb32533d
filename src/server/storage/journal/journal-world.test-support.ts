/** A broker's logs on a simulated disk, with a journal whose files hold a few commits. */
import assert from 'node:assert/strict';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { type Logger, silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { simulatedFileThreads } from '../../system/file-threads/simulated-file-threads.test-support.ts';
import { simulatedWriteThreads } from '../../system/file-threads/simulated-write-thread.test-support.ts';
import { type CrashMode, SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { JOURNAL_FILES } from '../base/log-files.ts';
import { readEntries } from '../cleaner/compaction.test-support.ts';
import { defaultCleanerSettings } from '../cleaner/log-cleaner.ts';
import { LogManager } from '../directories/log-manager.ts';
import type { Log } from '../log/log.ts';
import { withSchedulers } from '../schedulers.ts';
import { BLOCK_BYTES } from './journal-format.ts';

export const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';
export const COMMITS_PER_FILE = 7;
export const MAX_AGE_MS = 20_000;
const NEVER_MS = 2 ** 50;
const MAX_TURNS = 5000;

export interface WorldOptions {
  readonly seed?: number;
  readonly mode?: CrashMode;
  readonly directories?: readonly string[];
  readonly config?: Partial<LogConfig>;
  /** File operations take this long in threads. By default, there are no threads. */
  readonly threadMs?: () => number;
  readonly maxFileBytes?: number;
}

export class JournalWorld {
  readonly disk: SimulatedDisk;
  readonly config: LogConfig;
  readonly directories: readonly string[];
  /** The warnings and errors of the current process. */
  problems: Record<string, unknown>[] = [];
  clock = new SimulatedClock();
  fileSystem!: FileSystem;
  manager!: LogManager;
  readonly #options: WorldOptions;
  /** Directory IDs by topic, as in the cluster's metadata. A move from a failing disk can leave a log in both directories. */
  readonly #assigned = new Map<string, string | undefined>();
  #starts = 0;

  constructor(options: WorldOptions = {}) {
    this.#options = options;
    this.directories = options.directories ?? ['/a'];
    const random = seededRandom(options.seed ?? 1);
    this.disk = new SimulatedDisk({ random, mode: options.mode ?? 'any', delaysAsync: true });
    const limits = { segmentMs: NEVER_MS, retentionMs: -1, fileDeleteDelayMs: 1000 };
    this.config = { ...testLogConfig, ...limits, ...options.config };
  }

  static async started(options?: WorldOptions): Promise<JournalWorld> {
    const world = new JournalWorld(options);
    await world.start();
    return world;
  }

  /** Kills the process, if there is one, and starts another. The power fails after `maxOperations` disk operations. */
  async start(maxOperations = Infinity): Promise<void> {
    const { disk } = this;
    const { threadMs, maxFileBytes = (COMMITS_PER_FILE + 1) * BLOCK_BYTES } = this.#options;
    for (const { id, logs } of this.manager?.directories() ?? [])
      for (const { topic } of logs) this.#assigned.set(topic, id);
    const fileSystem = disk.boot();
    const clock = new SimulatedClock();
    const problems: Record<string, unknown>[] = [];
    Object.assign(this, { fileSystem, clock, problems });
    disk.crashAt = disk.operations + maxOperations;
    const note = (message: string, fields = {}): void => void problems.push({ message, ...fields });
    const logger: Logger = { ...silentLogger, warn: note, error: note, with: () => logger };
    this.manager = new LogManager(
      {
        directories: this.directories,
        nodeId: 1,
        clusterId: 'world',
        configOf: () => this.config,
        assignedDirectory: ({ topic }) => this.#assigned.get(topic),
        journalLimits: { maxFileBytes, maxAgeMs: MAX_AGE_MS },
        // Only the journal frees its entries.
        backgroundFlushMs: NEVER_MS,
        retentionCheckMs: NEVER_MS,
        firstRetentionMs: NEVER_MS,
        cleaner: () => ({ ...defaultCleanerSettings, enabled: false }),
        minLogsInBulk: ++this.#starts % 2 === 0 ? 1 : undefined,
        writerThread: threadMs === undefined ? 'never' : 'always',
      },
      withSchedulers({
        fileSystem,
        clock,
        logger,
        random: seededRandom((this.#options.seed ?? 1) * 1000 + this.#starts),
        startWriteThread: threadMs && simulatedWriteThreads(clock, { durationMs: threadMs }),
        fileThreads: threadMs && simulatedFileThreads({ clock, fileSystem }, threadMs),
      }),
    );
    await this.run(this.manager.open());
  }

  async losePowerAndStart(): Promise<void> {
    this.disk.losePower();
    await this.start();
  }

  /** Runs the pending events once, and moves the time to the next timer if nothing else is pending. */
  async turn(): Promise<void> {
    await new Promise(setImmediate);
    const hasEvents = this.clock.endTurn() || this.disk.pending > 0;
    this.disk.completePending(1 + this.disk.random.below(3));
    if (!hasEvents) this.clock.fireNext(this.clock.monotonicMs() + 20);
  }

  /** Runs events until the promise settles. */
  async run<Result>(promise: Promise<Result>): Promise<Result> {
    let isSettled = false;
    const done = () => {
      isSettled = true;
    };
    promise.then(done, done);
    for (let turn = 0; !isSettled; turn++) {
      if (!this.disk.isUp) throw new Error('the process has died');
      assert.ok(turn < MAX_TURNS, 'an operation never finishes');
      await this.turn();
      if (turn % 50 === 49) this.clock.advance(100);
    }
    return promise;
  }

  /** Lets time pass, and runs events until none is pending. */
  async settle(ms = 0): Promise<void> {
    for (let leftMs = ms; leftMs > 0; leftMs -= 1000) {
      await this.settle();
      this.clock.advance(Math.min(leftMs, 1000));
    }
    for (let turn = 0, idleTurns = 0; idleTurns < 3 && turn < MAX_TURNS && this.disk.isUp; turn++) {
      await new Promise(setImmediate);
      const isBusy =
        this.clock.endTurn() || this.disk.pending > 0 || this.clock.fireNext(this.clock.monotonicMs() + 20);
      idleTurns = isBusy ? 0 : idleTurns + 1;
      this.disk.completePending();
    }
  }

  log(topic = 't'): Log {
    return this.manager.getOrCreate({ topic, partition: 0 }, TOPIC_ID, this.config);
  }

  /** Appends a record like a produce request, and returns the promise for its acknowledgment. */
  send(log: Log, value: string, key = value): Promise<void> {
    const records = [{ key: Buffer.from(key), value: Buffer.from(value), timestamp: this.clock.wallMs() }];
    const outcome = log.appender.appendAsLeader(
      buildBatch({ records }),
      { leaderEpoch: 0, origin: 'client' },
      'batched',
    );
    return outcome.ok ? outcome.durable! : Promise.reject(new Error(outcome.message));
  }

  async write(log: Log, ...values: string[]): Promise<void> {
    for (const value of values) await this.run(this.send(log, value));
  }

  /** A log whose next write goes to the journal. It has the record `first`. */
  async journaledLog(topic = 't'): Promise<Log> {
    const log = this.log(topic);
    await this.write(log, 'first');
    await this.settle();
    return log;
  }

  values(topic = 't'): string[] {
    return readEntries(this.log(topic)).map((entry) => entry.slice(entry.indexOf('=') + 1));
  }

  /** The paths of the journal files that exist. */
  journalPaths(): string[] {
    const paths = this.directories.flatMap((directory) => JOURNAL_FILES.map((name) => `${directory}/${name}`));
    return paths.filter((path) => this.disk.find(path) !== undefined);
  }

  journalHas(text: string): boolean {
    return this.journalPaths().some((path) => this.disk.find(path).content().includes(text));
  }

  /** The names of the files and directories that `steps` fsyncs. */
  async syncsOf(steps: () => Promise<unknown>): Promise<string[]> {
    const names: string[] = [];
    this.disk.fault = (operation, path) =>
      void (operation === 'sync' && names.push(path.replace(/.*\/(0+(?=\d))?/, '')));
    await steps();
    this.disk.fault = undefined;
    return names;
  }
}
