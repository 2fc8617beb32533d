/**
 * Measures how fast a log is compacted, and how much that slows down another log: batches of 16 KiB are appended to it and
 * read again as fast as possible, before and during the compaction. Compares a compaction in a worker thread with one in
 * the main thread. Run: node dist/bench/compaction.js [MiB of the log] [codec]
 */
import { rmSync } from 'node:fs';
import { systemClock } from '../src/common/base/clock.ts';
import { silentLogger } from '../src/common/base/logging/logger.ts';
import { seededRandom, systemRandom } from '../src/common/base/random.ts';
import { buildBatch } from '../src/common/records/builder.ts';
import { type CleaningEngine, InlineEngine } from '../src/server/storage/cleaner/cleaning-engine.ts';
import { defaultCleanerSettings, LogCleaner } from '../src/server/storage/cleaner/log-cleaner.ts';
import { WorkerEngine } from '../src/server/storage/cleaner/worker-engine.ts';
import type { Log } from '../src/server/storage/log/log.ts';
import { defaultLogConfig } from '../src/server/storage/log/log-config.ts';
import { createLog } from '../src/server/storage/log/open-log.ts';
import { disk } from '../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../src/server/system/files/temporary-directory.ts';

const MIB = 2 ** 20;
const VALUE_BYTES = 180;
const RECORDS_PER_BATCH = 80;
/** Only the last of these records remains. */
const RECORDS_PER_KEY = 4;
const BASELINE_MS = 3000;

const dependencies = { fileSystem: disk, clock: systemClock, logger: silentLogger, random: systemRandom };

function newLog(path: string, compactPolicy: boolean): Log {
  const config = { ...defaultLogConfig, compactPolicy, deletePolicy: !compactPolicy, segmentBytes: 64 * MIB };
  return createLog({ directory: path, topic: 't', partition: 0, config }, dependencies);
}

async function fill(log: Log, bytes: number, codec: number): Promise<void> {
  const random = seededRandom(1);
  const keys = Math.ceil(bytes / (VALUE_BYTES + 30) / RECORDS_PER_KEY);
  for (let written = 0; written < bytes; ) {
    const records = Array.from({ length: RECORDS_PER_BATCH }, () => ({
      key: Buffer.from(`user-${String(random.below(keys)).padStart(11, '0')}`),
      value: random.bytes(VALUE_BYTES / 2).toString('hex'),
      timestamp: Date.now(),
    }));
    const values = records.map((record) => ({ ...record, value: Buffer.from(record.value) }));
    const batch = buildBatch({ codec, records: values });
    log.appender.appendAsLeader(batch, { leaderEpoch: 0, origin: 'client' });
    written += batch.length;
  }
  log.upkeep.roll();
  await log.flush();
}

interface OtherLogMeasurement {
  readonly mebibytesPerSecond: number;
  /** Time of one append and read. */
  readonly p99Ms: number;
  readonly maxMs: number;
}

/** Appends and reads one batch per turn of the event loop until `isOver`. */
async function appendAndRead(log: Log, isOver: () => boolean): Promise<OtherLogMeasurement> {
  const batch = buildBatch({
    records: [{ key: Buffer.from('k'), value: Buffer.alloc(16 * 1024), timestamp: Date.now() }],
  });
  const target = Buffer.alloc(2 * batch.length);
  const turns: number[] = [];
  const start = performance.now();
  let bytes = 0;
  for (let before = start; !isOver(); ) {
    const outcome = log.appender.appendAsLeader(Buffer.from(batch), { leaderEpoch: 0, origin: 'client' });
    if (!outcome.ok) throw new Error(outcome.message);
    const read = log.reader.read(outcome.firstOffset, {
      maxBytes: target.length,
      minOneBatch: true,
      upTo: log.endOffset,
    });
    if (read.ok && read.region !== undefined) {
      await read.region.file.read(target.subarray(0, read.region.length), read.region.position);
      read.region.release();
    }
    bytes += batch.length;
    await new Promise((resolve) => setImmediate(resolve));
    const now = performance.now();
    turns.push(now - before);
    before = now;
    // Old data is not read again, and would fill the page cache.
    if (turns.length % 10_000 === 0) log.truncateFullyAndStartAt(log.endOffset);
  }
  const seconds = (performance.now() - start) / 1000;
  turns.sort((left, right) => left - right);
  return {
    mebibytesPerSecond: bytes / MIB / seconds,
    p99Ms: turns[Math.floor(turns.length * 0.99)]!,
    maxMs: turns.at(-1)!,
  };
}

async function measure(name: string, engine: () => CleaningEngine, mebibytes: number, codec: number): Promise<void> {
  const path = makeTemporaryDirectory('sluice-bench');
  try {
    const log = newLog(`${path}/compacted-0`, true);
    const otherLog = newLog(`${path}/other-0`, false);
    await fill(log, mebibytes * MIB, codec);
    const alone = await appendAndRead(otherLog, timeIsUp(BASELINE_MS));
    const sizeBefore = log.size;
    const cleaner = new LogCleaner(
      { settings: () => defaultCleanerSettings, logs: () => [log], engine, onCleaned: async () => undefined },
      dependencies,
    );
    const start = performance.now();
    let seconds = 0;
    const passes = cleaner.cleanAll().then(() => {
      seconds = (performance.now() - start) / 1000;
    });
    const together = await appendAndRead(otherLog, () => seconds > 0);
    await passes;
    report(name, { sizeBefore, sizeAfter: log.size, seconds }, alone, together);
    await log.close();
    await otherLog.close();
  } finally {
    rmSync(path, { recursive: true, force: true });
  }
}

function timeIsUp(ms: number): () => boolean {
  const end = performance.now() + ms;
  return () => performance.now() >= end;
}

function report(
  name: string,
  { sizeBefore, sizeAfter, seconds }: { sizeBefore: number; sizeAfter: number; seconds: number },
  alone: OtherLogMeasurement,
  together: OtherLogMeasurement,
): void {
  const side = ({ mebibytesPerSecond, p99Ms, maxMs }: OtherLogMeasurement): string =>
    `${mebibytesPerSecond.toFixed(0)} MiB/s (p99 ${p99Ms.toFixed(2)} ms, worst ${maxMs.toFixed(1)} ms)`;
  const sizes = `${(sizeBefore / MIB).toFixed(0)} -> ${(sizeAfter / MIB).toFixed(0)} MiB in ${seconds.toFixed(1)} s`;
  console.log(`${name}: ${(sizeBefore / MIB / seconds).toFixed(0)} MiB/s (${sizes})`);
  console.log(`  the other log: before ${side(alone)}, during the compaction ${side(together)}`);
}

const mebibytes = Number(process.argv[2] ?? 512);
const codec = Number(process.argv[3] ?? 0);
await measure('in a worker thread', () => new WorkerEngine(), mebibytes, codec);
await measure('in this thread', () => new InlineEngine({ clock: systemClock }), mebibytes, codec);
