import assert from 'node:assert/strict';
import { readdirSync, statSync, truncateSync, utimesSync } from 'node:fs';
import { describe, it } from 'node:test';
import type { Int64 } from '../../../common/base/bytes/int64.ts';
import { batchBytes } from '../../../common/records/batch.ts';
import { type BatchHeader, BatchWriter } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codecs.ts';
import { setMaxTimestamp } from '../../../common/records/patch-batch.ts';
import { openRecords } from '../../../common/records/reader.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { compactOnce } from '../cleaner/compaction.test-support.ts';
import { openLog } from '../recovery/open-log.ts';
import { TIME_ENTRY_BYTES } from '../segment/time-index.ts';
import { FIRST_TIMESTAMP, JumpingClock, newLog, readAll, testDependencies, withDirectory } from './log.test-support.ts';
import type { Log } from './log.ts';

const CONFIG = { indexIntervalBytes: 100, timestampAfterMaxMs: 2 ** 63, segmentMs: 2 ** 63, retentionMs: 1000 };

type Entry = readonly [timestamp: Int64, key?: string, value?: string | null];

function batchOf(entries: readonly Entry[], header: BatchHeader = {}): Buffer {
  const writer = new BatchWriter();
  for (const [timestamp, key = 'key', value = 'value'] of entries) {
    writer.append(timestamp, Buffer.from(key), value === null ? null : Buffer.from(value));
  }
  return writer.finish(header);
}

function lead(log: Log, entries: readonly Entry[]): void {
  assert.ok(log.appender.appendAsLeader(batchOf(entries), { leaderEpoch: 0, origin: 'client' }).ok);
}

/** Appends what a leader of an earlier version has stored. */
function followWithoutMax(log: Log, timestamp: number): void {
  const bytes = batchOf([[timestamp]], { baseOffset: log.endOffset, leaderEpoch: 0, codec: CODECS.gzip });
  setMaxTimestamp(bytes, 0, -1);
  assert.ok(log.appender.appendAsFollower(bytes).ok);
}

function reopen(directory: string, cleanShutdown: boolean): Promise<Log> {
  const config = { ...testLogConfig, ...CONFIG };
  return openLog({ directory, topic: 't', partition: 0, config, cleanShutdown }, testDependencies());
}

function timeIndexes(directory: string): string[] {
  const names = readdirSync(directory).filter((name) => name.endsWith('.timeindex'));
  return names.sort().map((name) => `${directory}/${name}`);
}

/** Compares searches for each timestamp and its successor with a search in the list. */
async function assertSearches(log: Log, timestamps: readonly Int64[]): Promise<void> {
  const expected = (offset: number) =>
    offset < 0 ? undefined : { offset, timestamp: timestamps[offset], leaderEpoch: 0 };
  const next = (time: Int64): Int64 => (typeof time === 'bigint' ? time + 1n : time + 1);
  for (const target of timestamps.flatMap((time) => [time, next(time)])) {
    const found = await log.reader.offsetForTimestamp(target, log.endOffset);
    assert.deepEqual(found, expected(timestamps.findIndex((time) => time >= target)), `timestamp ${target}`);
  }
  const largest = timestamps.find((time) => timestamps.every((other) => other <= time))!;
  assert.deepEqual(await log.reader.maxTimestampOffset(), expected(timestamps.indexOf(largest)));
}

describe('batches without a maximum timestamp', () => {
  // Two segments of ten batches. The largest timestamp of each is not at its end.
  const timestamps = Array.from(
    { length: 20 },
    (_, index) => FIRST_TIMESTAMP + index * 10 + (index % 10 === 4 ? 55 : 0),
  );

  function fill(directory: string): Log {
    const log = newLog(directory, { ...CONFIG, retentionMs: -1 });
    for (const [index, timestamp] of timestamps.entries()) {
      if (index === 10) log.maintenance.roll();
      followWithoutMax(log, timestamp);
    }
    return log;
  }

  it('are found by time on a follower, and after a recovery', () =>
    withDirectory(async (directory) => {
      const log = fill(directory);
      await assertSearches(log, timestamps);
      await log.close();
      const recovered = await reopen(directory, false);
      await assertSearches(recovered, timestamps);
      await recovered.close();
    }));

  for (const entries of [0, 1]) {
    it(`are found in segments whose time index an earlier version left with ${entries} entries`, () =>
      withDirectory(async (directory) => {
        await fill(directory).close();
        for (const path of timeIndexes(directory)) truncateSync(path, entries * TIME_ENTRY_BYTES);
        const log = await reopen(directory, true);
        lead(log, [[FIRST_TIMESTAMP + 500]]);
        await assertSearches(log, [...timestamps, FIRST_TIMESTAMP + 500]);
        await log.close();
        for (const path of timeIndexes(directory)) assert.ok(statSync(path).size > TIME_ENTRY_BYTES, 'it is rebuilt');
      }));
  }

  it('keep their segment until they are older than retention.ms', () =>
    withDirectory(async (directory) => {
      await fill(directory).close();
      const [first] = timeIndexes(directory);
      truncateSync(first!, TIME_ENTRY_BYTES);
      const written = new Date(timestamps[4]!);
      utimesSync(first!.replace('.timeindex', '.log'), written, written);
      const log = await reopen(directory, true);
      log.updateHighWatermark(log.endOffset);
      assert.equal(log.maintenance.applyRetention(timestamps[4]! + 999), 0);
      assert.equal(log.maintenance.applyRetention(timestamps[4]! + 1001), 1);
      await log.close();
    }));

  it('are found after a compaction', () =>
    withDirectory(async (directory) => {
      const clock = new JumpingClock();
      const log = newLog(directory, { ...CONFIG, compactPolicy: true }, testDependencies({ clock }));
      for (const timestamp of timestamps) followWithoutMax(log, timestamp);
      log.maintenance.roll();
      log.updateHighWatermark(log.endOffset);
      assert.equal((await compactOnce(log, clock))?.recordsKept, 1);
      const last = { offset: 19, timestamp: timestamps[19], leaderEpoch: 0 };
      assert.deepEqual(await log.reader.offsetForTimestamp(FIRST_TIMESTAMP, log.endOffset), last);
      await log.close();
    }));
});

describe('timestamps beyond 2^53', () => {
  const NANOSECONDS = 1_730_176_462_000_000_123n;

  it('are found exactly, even next to ordinary ones and after a restart', () =>
    withDirectory(async (directory) => {
      const close = Array.from({ length: 12 }, (_, index) => [NANOSECONDS + BigInt(3 * index + 1)]);
      const batches = [[FIRST_TIMESTAMP, NANOSECONDS], ...close, [2n ** 63n - 1n, FIRST_TIMESTAMP + 1]];
      let log = newLog(directory, CONFIG);
      for (const times of batches)
        lead(
          log,
          times.map((time) => [time]),
        );
      for (const cleanShutdown of [true, false, undefined]) {
        await assertSearches(log, batches.flat());
        await log.close();
        if (cleanShutdown !== undefined) log = await reopen(directory, cleanShutdown);
      }
    }));

  it('stay exact when compaction rewrites their batch', () =>
    withDirectory(async (directory) => {
      const clock = new JumpingClock();
      const config = { ...CONFIG, compactPolicy: true, deleteRetentionMs: 2 ** 63 };
      const log = newLog(directory, config, testDependencies({ clock }));
      lead(log, [
        [NANOSECONDS, 'a'],
        [FIRST_TIMESTAMP + 1, 'b'],
        [NANOSECONDS + 1n, 'a'],
      ]);
      lead(log, [
        [NANOSECONDS + 2n, 'c', null],
        [-(2n ** 62n) - 1n, 'd'],
        [FIRST_TIMESTAMP + 3, 'e'],
      ]);
      log.maintenance.roll();
      log.updateHighWatermark(log.endOffset);
      await compactOnce(log, clock);
      const bytes = readAll(log, 0);
      const kept: Int64[] = [];
      for (let at = 0; at < bytes.length; at += batchBytes(bytes, at)) {
        for (const records = openRecords(bytes, at); records.next();) kept.push(records.exactTimestamp);
      }
      assert.deepEqual(kept, [
        FIRST_TIMESTAMP + 1,
        NANOSECONDS + 1n,
        NANOSECONDS + 2n,
        -(2n ** 62n) - 1n,
        FIRST_TIMESTAMP + 3,
      ]);
      assert.equal((await log.reader.maxTimestampOffset())?.timestamp, NANOSECONDS + 2n);
      await log.close();
    }));
});
