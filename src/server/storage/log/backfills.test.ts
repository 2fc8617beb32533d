import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import { append, compactOnce } from '../cleaner/compaction.test-support.ts';
import { isRetentionDue, summaryIfIdle } from '../directories/unopened-log.ts';
import { buildRecords, JumpingClock, newLog, testDependencies, withDirectory } from './log.test-support.ts';
import type { Log } from './log.ts';
import { baseOffsets, coordinate, errorOf, logFixture, produce, replicate } from './log-fixture.test-support.ts';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const WEEK_MS = 7 * DAY_MS;
/** Stored times are rounded up by this much at most. */
const PRECISION_MS = 5000;

function setUp(...options: Parameters<typeof logFixture>) {
  const fixture = logFixture(...options);
  const { clock, fileSystem } = fixture;
  const aged = (ageMs: number, more = {}) =>
    buildRecords({ values: ['v'], timestamp: clock.wallMs() - ageMs, ...more });
  const files = () => fileSystem.list('/t-0').filter(({ name }) => name.startsWith('sluice-backfill-'));
  return { ...fixture, aged, files };
}

function startAfterRetention(log: Log, nowMs: number): number {
  log.writes.writeNow();
  log.updateHighWatermark(log.endOffset);
  log.maintenance.applyRetention(nowMs);
  return log.startOffset;
}

test('an expired batch is kept for retention.ms from its arrival, however it is written', async () => {
  for (const mode of ['never', 'always'] as const) {
    for (const write of [produce, coordinate, replicate]) {
      const { log, clock, aged, files, run } = setUp({}, mode);
      const arrivalMs = clock.wallMs();
      assert.ok(write(log, aged(30 * DAY_MS, { leaderEpoch: 0 })).ok);
      await run(10);
      assert.equal(startAfterRetention(log, arrivalMs + WEEK_MS), 0);
      assert.equal(startAfterRetention(log, arrivalMs + WEEK_MS + 11), 1);
      assert.deepEqual(files(), []);
    }
  }
});

test('other segments expire by their timestamps, and store nothing', () => {
  for (const [config, ageMs] of [
    [{}, WEEK_MS - 1],
    [{ retentionMs: -1 }, 30 * DAY_MS],
    [{ deletePolicy: false }, 30 * DAY_MS],
  ] as const) {
    const { log, clock, aged, files } = setUp(config);
    coordinate(log, aged(ageMs));
    coordinate(log, buildMarker({ producerId: 1, producerEpoch: 0, committed: false, coordinatorEpoch: 0 }, 1));
    assert.deepEqual(files(), []);
    log.setConfig({ ...log.config, deletePolicy: true, retentionMs: WEEK_MS });
    assert.equal(startAfterRetention(log, clock.wallMs() + 2), 2);
  }
});

test('changing retention.ms changes the hold, and retention.bytes ignores it', () => {
  for (const [change, afterMs, start] of [
    [{ retentionMs: HOUR_MS }, HOUR_MS, 0],
    [{ retentionMs: HOUR_MS }, HOUR_MS + 1, 1],
    [{ retentionMs: 2 * WEEK_MS }, 2 * WEEK_MS, 0],
    [{ retentionBytes: 0 }, 0, 1],
  ] as const) {
    const { log, clock, aged } = setUp();
    coordinate(log, aged(30 * DAY_MS));
    log.setConfig({ ...log.config, ...change });
    assert.equal(startAfterRetention(log, clock.wallMs() + afterMs), start);
  }
});

test('each expired batch extends the hold, until the segment rolls segment.ms after the first, even across a restart', async () => {
  const { log: first, clock, files, finish, reopen } = setUp();
  const inSeconds = () => buildRecords({ values: ['v'], timestamp: 1_700_000_000 });
  coordinate(first, inSeconds());
  clock.advance(6 * DAY_MS);
  coordinate(first, inSeconds());
  const lastMs = clock.wallMs();
  const log = await reopen({ recoveryPoint: 2 });
  assert.equal(files().length, 1);
  const unopened = { ...log, config: log.config, topicId: log.topicId, recoveryPoint: 2 };
  const summary = summaryIfIdle(log, unopened);
  assert.equal(isRetentionDue({ ...unopened, summary }, lastMs + WEEK_MS), false);
  assert.equal(isRetentionDue({ ...unopened, summary }, lastMs + WEEK_MS + PRECISION_MS + 1), true);
  clock.advance(DAY_MS + 1);
  await finish(coordinate(log, inSeconds()).durable);
  assert.deepEqual(baseOffsets(log), [0, 2]);
  assert.equal(startAfterRetention(log, lastMs + WEEK_MS), 0);
  assert.equal(startAfterRetention(log, lastMs + WEEK_MS + PRECISION_MS + 1), 2);
  assert.equal(files().length, 1);
});

test('the hold is durable when the batch is', async () => {
  const { log, aged, finish, takeIo } = setUp();
  await finish(coordinate(log, aged(0)).durable);
  takeIo();
  await finish(coordinate(log, aged(30 * DAY_MS)).durable);
  assert.ok(takeIo('sync').includes('sync t-0'));
});

test('a running backfill renames its file only every few seconds', () => {
  const { log, clock, aged, takeIo } = setUp();
  for (let count = 0; count < 100; count++, clock.advance(100)) coordinate(log, aged(30 * DAY_MS));
  assert.ok(takeIo('rename').length <= 2);
});

test('an expired batch is rejected if its arrival cannot be stored', () => {
  const { log, aged, disk } = setUp();
  disk.fault = (_, path) => (path.includes('sluice-backfill-') ? { code: 'ENOSPC' } : undefined);
  assert.equal(errorOf(coordinate(log, aged(30 * DAY_MS))), ErrorCode.KAFKA_STORAGE_ERROR);
  assert.equal(log.endOffset, 0);
});

test('segments that compaction merges keep the latest hold', () =>
  withDirectory(async (directory) => {
    const clock = new JumpingClock();
    const log = newLog(directory, { compactPolicy: true }, testDependencies({ clock }));
    for (const key of ['a', 'b', 'c']) {
      clock.advance(HOUR_MS);
      append(log, [{ key, value: 'v', timestamp: 1000 }]);
      log.maintenance.roll();
    }
    await compactOnce(log, clock);
    assert.deepEqual(baseOffsets(log), [0, 3]);
    for (let check = 0; check < 2; check++) assert.equal(startAfterRetention(log, clock.wallMs() + WEEK_MS), 0);
    assert.equal(startAfterRetention(log, clock.wallMs() + WEEK_MS + 1), 3);
    await log.close();
  }));
