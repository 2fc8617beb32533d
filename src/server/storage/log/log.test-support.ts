/** Helpers for the tests of storage: a log in a temporary directory, batches, reads and clocks. */

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { type Clock, systemClock } from '../../../common/base/clock.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import type { Offset } from '../../../common/base/units.ts';
import { batchBytes, lastOffset } from '../../../common/records/batch.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { disk } from '../../system/files/disk.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { testLogConfig, UNFLUSHED } from '../base/log-config.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { createLog } from '../recovery/open-log.ts';
import { withSchedulers } from '../schedulers.ts';
import { Log } from './log.ts';
import type { LogDependencies } from './log-context.ts';

export async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const parent = makeTemporaryDirectory('sluice-storage');
  try {
    await run(`${parent}/t-0`);
  } finally {
    // A log that a failed test left open may still write files.
    rmSync(parent, { recursive: true, force: true, maxRetries: 5 });
  }
}

export function testDependencies(parts: { fileSystem?: FileSystem; clock?: Clock } = {}): LogDependencies {
  return withSchedulers({
    fileSystem: parts.fileSystem ?? disk,
    clock: parts.clock ?? systemClock,
    logger: silentLogger,
    random: seededRandom(1),
  });
}

export function newLog(directory: string, config: Partial<LogConfig> = {}, dependencies = testDependencies()): Log {
  const topicId = 'ckhF3xLEQsqTd6aJf9KTaQ';
  return createLog(
    { directory, topic: 't', partition: 0, topicId, config: { ...testLogConfig, ...config } },
    dependencies,
  );
}

/** Writes the staged batches, and waits until their group commit has ended and the partition has learned of it. */
export async function finishCommit(log: Log): Promise<void> {
  const { clock, commits } = Log.partsOf(log);
  log.writes.writeNow();
  await new Promise(setImmediate);
  const isSimulated = clock instanceof SimulatedClock;
  while (isSimulated ? clock.endTurn() : commits.pending !== undefined) {
    if (!isSimulated) await commits.pending;
    await new Promise(setImmediate);
  }
}

/** Adds the records that a log has before its test begins. Like those of a reopened log, they wait for no commit. */
export function preload(log: Log, batches: readonly Buffer[]): void {
  const { config } = log;
  log.setConfig({ ...config, ...UNFLUSHED });
  for (const batch of batches) assert.ok(log.appender.appendAsFollower(batch).ok);
  log.setConfig(config);
}

export interface RecordsSpec {
  readonly values: readonly string[];
  readonly timestamp?: number;
  readonly producerId?: number;
  readonly producerEpoch?: number;
  readonly baseSequence?: number;
  readonly transactional?: boolean;
  readonly baseOffset?: Offset;
  readonly leaderEpoch?: number;
}

/** In the past, because topics refuse timestamps that are too far in the future. */
export const FIRST_TIMESTAMP = 1_700_000_000_000;

export function buildRecords({ values, timestamp = FIRST_TIMESTAMP, ...rest }: RecordsSpec): Buffer {
  return buildBatch({ ...rest, records: values.map((value) => ({ key: null, value: Buffer.from(value), timestamp })) });
}

/** Reads all batches from the one that holds `from` to `upTo`, at most `maxBytes` at once. */
export function readAll(log: Log, from: Offset, upTo: Offset = log.endOffset, maxBytes = 2 ** 20): Buffer {
  const parts: Buffer[] = [];
  for (let offset = from; offset < upTo;) {
    const outcome = log.reader.read(offset, { maxBytes, minOneBatch: true, upTo });
    assert.ok(outcome.ok, 'a read inside the log succeeds');
    if (outcome.region === undefined) break;
    const bytes = Buffer.alloc(outcome.region.length);
    assert.equal(outcome.region.file.readSync(bytes, outcome.region.position), bytes.length);
    outcome.region.release();
    let end = 0;
    while (end + 12 <= bytes.length && end + batchBytes(bytes, end) <= bytes.length) {
      offset = lastOffset(bytes, end) + 1;
      end += batchBytes(bytes, end);
    }
    assert.ok(end > 0, 'a read returns one whole batch at least');
    parts.push(bytes.subarray(0, end));
  }
  return Buffer.concat(parts);
}

/** Unlike `SimulatedClock`, it jumps to the end of an `advance`. A periodic task then runs once, even if days have passed. */
export class JumpingClock implements Clock {
  wall = FIRST_TIMESTAMP;
  monotonic = 0;
  readonly #timers = new Set<{ atMs: number; periodMs: number | undefined; callback: () => void }>();

  wallMs(): number {
    return this.wall;
  }

  monotonicMs(): number {
    return this.monotonic;
  }

  after(delayMs: number, callback: () => void): { cancel(): void } {
    return this.#add(delayMs, undefined, callback);
  }

  every(periodMs: number, callback: () => void): { cancel(): void } {
    return this.#add(periodMs, periodMs, callback);
  }

  #add(delayMs: number, periodMs: number | undefined, callback: () => void): { cancel(): void } {
    const timer = { atMs: this.monotonic + delayMs, periodMs, callback };
    this.#timers.add(timer);
    return { cancel: () => void this.#timers.delete(timer) };
  }

  afterTurn(callback: () => void): void {
    setImmediate(callback);
  }

  /** Moves the time and runs the timers that are due. */
  advance(ms: number): void {
    this.wall += ms;
    this.monotonic += ms;
    for (const timer of [...this.#timers]) {
      if (timer.atMs > this.monotonic) continue;
      if (timer.periodMs === undefined) this.#timers.delete(timer);
      else timer.atMs = this.monotonic + timer.periodMs;
      timer.callback();
    }
  }
}

/** Appends one batch per value. */
export function appendEach(log: Log, values: readonly string[], spec: Omit<RecordsSpec, 'values'> = {}): void {
  for (const value of values) {
    const outcome = log.appender.appendAsLeader(buildRecords({ ...spec, values: [value] }), {
      leaderEpoch: 0,
      origin: 'client',
    });
    assert.ok(outcome.ok, 'the append is accepted');
  }
}
