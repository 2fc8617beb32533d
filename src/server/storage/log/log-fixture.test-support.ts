/** A log with a simulated disk, clock and writer thread. */

import assert from 'node:assert/strict';
import { type Logger, silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { simulatedWriteThreads } from '../../system/file-threads/simulated-write-thread.test-support.ts';
import { type DiskOperation, SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { offsetFileName } from '../base/log-files.ts';
import { DirectoryWriter, type WriterThreadMode } from '../files/directory-writer.ts';
import type { ReserveUse } from '../files/disk-space.ts';
import { data, plain } from '../producers/producers.test-support.ts';
import type { AppendOutcome } from '../record-work/prepare-append.ts';
import { type OpenLogOptions, openLog } from '../recovery/open-log.ts';
import { withSchedulers } from '../schedulers.ts';
import { FIRST_TIMESTAMP, newLog } from './log.test-support.ts';
import { Log } from './log.ts';

export const BATCH_BYTES = plain().length;

export function logFixture(config: Partial<LogConfig> = {}, mode: WriterThreadMode = 'never') {
  const random = seededRandom(1);
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ random, rules: 'linux', nowMs: () => clock.wallMs() });
  const fileSystem = disk.boot();
  const messages: Record<string, unknown>[] = [];
  const note = (message: string, fields = {}): void => void messages.push({ message, ...fields });
  const logger: Logger = { ...silentLogger, info: note, warn: note, error: note, with: () => logger };
  const thread = { jobMs: 1 };
  const writer = new DirectoryWriter(
    { path: '/', mode, isAlone: true, onHang: assert.fail },
    withSchedulers({
      clock,
      logger,
      startWriteThread: simulatedWriteThreads(clock, { durationMs: () => thread.jobMs }),
    }),
  );
  const diskSpace = {
    isFull: false,
    reservedFor: [] as ReserveUse[],
    isAvailable: () => !diskSpace.isFull,
    take: () => !diskSpace.isFull,
    hasReserveFor: (use: ReserveUse) => diskSpace.reservedFor.includes(use),
    noteFull: () => void Object.assign(diskSpace, { isFull: true }),
  };
  const dependencies = withSchedulers({ fileSystem, clock, logger, random, diskSpace, writer });
  const log = newLog('/t-0', config, dependencies);
  /** What the log has reported: the size of each write, or a drop. */
  const events: (number | 'dropped')[] = [];
  log.writes.listener = { onWritten: (bytes) => events.push(bytes), onDropped: () => events.push('dropped') };

  /** Error codes by the name of the disk operation, such as `write 0.log` or `sync t-0`. */
  const faults = new Map<string, string>();
  const operations: string[] = [];
  disk.fault = (operation, path) => {
    const name = `${operation} ${path.replace(/.*\/(0+(?=\d))?/, '')}`;
    operations.push(name);
    return faults.has(name) ? { code: faults.get(name)! } : undefined;
  };
  /** The names of the disk operations of these kinds since the last call. */
  const takeIo = (...kinds: DiskOperation[]): string[] =>
    operations.splice(0).filter((name) => kinds.some((kind) => name.startsWith(kind)));

  /** Runs all work that is due within `ms`. By default, the writer thread starts its jobs but finishes none. */
  const run = async (ms = 0): Promise<void> => {
    const untilMs = clock.monotonicMs() + ms;
    do await new Promise(setImmediate);
    while (clock.endTurn() || clock.fireNext(untilMs));
    clock.advance(untilMs - clock.monotonicMs());
  };
  const finish = async <Result>(work: Promise<Result>): Promise<Result> => (await Promise.all([work, run()]))[0];
  /** Closes the log, unless it was abandoned, and opens its directory again. */
  const reopen = async (options: Partial<OpenLogOptions> = {}): Promise<Log> => {
    await finish(log.close());
    const { directory, topic, partition, config } = log;
    return finish(openLog({ directory, topic, partition, config, cleanShutdown: true, ...options }, dependencies));
  };
  const overwrite = (name: string, position: number, ...bytes: number[]): void =>
    fileSystem.open(pathOf(name)).writeSync([Buffer.from(bytes)], position);
  const actions = { takeIo, run, finish, reopen, overwrite };
  return { ...dependencies, ...actions, dependencies, log, disk, thread, events, messages, faults };
}

/** Has `count` batches of one record, 1 ms apart. A segment holds four, and indexes all but its first. */
export function filledLog(count: number, config: Partial<LogConfig> = {}, mode?: WriterThreadMode) {
  const fixture = logFixture({ segmentBytes: 4 * BATCH_BYTES, indexIntervalBytes: 0, ...config }, mode);
  for (let sequence = 0; sequence < count; sequence++) {
    assert.ok(coordinate(fixture.log, data({ sequence, timestamp: FIRST_TIMESTAMP + sequence })).ok);
    fixture.log.writes.writeNow();
  }
  return fixture;
}

/** The path of a fixture's file, such as `4.index`. */
export function pathOf(name: string): string {
  return `/t-0/${name.replace(/^\d+/, (offset) => offsetFileName(Number(offset), ''))}`;
}

/** Appends like a produce request, whose write may be staged. */
export function produce(log: Log, records = plain(), leaderEpoch = 0): AppendOutcome {
  return log.appender.appendAsLeader(records, { leaderEpoch, origin: 'client' }, 'batched');
}

/** Appends like a coordinator, whose write is staged only for the writer thread. */
export function coordinate(log: Log, records = plain()): AppendOutcome {
  return log.appender.appendAsLeader(records, { leaderEpoch: 0, origin: 'coordinator' }, 'soon');
}

/** Appends like a replica fetcher. */
export function replicate(log: Log, ...batches: Buffer[]): AppendOutcome {
  return log.appender.appendAsFollower(Buffer.concat(batches), {}, 'soon');
}

/** The controls that replica moves, the background flush and the cleaner use, which `Log` does not expose. */
export function writeControls(log: Log) {
  const { writes, durability, commits } = Log.partsOf(log);
  return {
    blockUntil: (end: Promise<unknown>) => writes.blockUntil(end),
    useThreadDuring: (flush: Promise<unknown>) => writes.useThreadDuring(flush),
    afterJob: () => writes.afterJob(),
    rollSoon: () => writes.rollSoon(),
    takeOver(other: Log): void {
      writes.takeOver(Log.partsOf(other).writes);
      durability.takeOver(Log.partsOf(other).durability);
      commits.takeOver(Log.partsOf(other).commits);
    },
  };
}

export function errorOf(outcome: { ok: true } | { ok: false; errorCode: ErrorCode }): ErrorCode {
  return outcome.ok ? ErrorCode.NONE : outcome.errorCode;
}

export function durableEnd(log: Log): number {
  return Log.partsOf(log).offsets.durableEnd;
}

export function baseOffsets(log: Log): number[] {
  return log.maintenance.segmentSummaries().map(({ baseOffset }) => baseOffset);
}

/** The state of a promise once the current microtasks have run. */
export function stateOf(promise: Promise<unknown> | undefined): Promise<string> {
  assert.ok(promise instanceof Promise, 'there is something to wait for');
  const settled = promise.then(() => 'resolved').catch(() => 'rejected');
  return Promise.race([settled, new Promise<string>((resolve) => setImmediate(resolve, 'pending'))]);
}
