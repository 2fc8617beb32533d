import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { DIRECTORY, simulatedDirectory } from '../producers/producers.test-support.ts';
import { appendEach, FIRST_TIMESTAMP, newLog, testDependencies } from './log.test-support.ts';
import { BATCH_BYTES, filledLog, produce } from './log-fixture.test-support.ts';

const SEGMENTS = 200;
const HOUR_MS = 3_600_000;
const NOW_MS = new SimulatedClock().wallMs();

/** A log with one record in each hourly segment, of which ten are within its retention. Each rename takes 0.1 ms. */
function agedLog(pendingChanges = () => undefined) {
  const clock = new SimulatedClock();
  const { disk, fileSystem } = simulatedDirectory();
  const dependencies = testDependencies({ fileSystem: Object.assign(fileSystem, { pendingChanges }), clock });
  const log = newLog(DIRECTORY, { retentionMs: -1 }, dependencies);
  for (let hour = 0; hour < SEGMENTS; hour++) {
    appendEach(log, ['v'], { timestamp: NOW_MS - (SEGMENTS - hour) * HOUR_MS });
    log.maintenance.roll();
  }
  // Records that arrive expired would be kept.
  log.setConfig({ ...log.config, retentionMs: 10 * HOUR_MS });
  disk.fault = (operation) => void (operation === 'rename' && clock.advance(0.1));
  const count = (suffix) => fileSystem.list(DIRECTORY).filter(({ name }) => name.endsWith(suffix)).length;
  return { log, clock, count };
}

test('retention deletes only a few segments in each turn of the event loop, and removes their snapshots', async () => {
  const { log, clock, count } = agedLog();
  let isDone = false;
  void log.maintenance.applyRetentionInSlices(NOW_MS).then(() => {
    isDone = true;
  });
  for (let before = 0; !isDone; clock.endTurn()) {
    await setImmediate();
    assert.ok(log.startOffset - before <= 16, `${log.startOffset - before} segments in one turn`);
    before = log.startOffset;
  }
  assert.deepEqual([log.startOffset, count('.log'), count('.snapshot')], [SEGMENTS - 10, 11, 11]);
});

test('retention waits for the pending renames of a slow disk, and stops if the log is closed meanwhile', async () => {
  let finishRenames = () => undefined;
  let isSlow = false;
  const { log, clock } = agedLog(() => (isSlow ? new Promise((resolve) => (finishRenames = resolve)) : undefined));
  isSlow = true;
  const deleting = log.maintenance.applyRetentionInSlices(NOW_MS);
  await setImmediate();
  clock.endTurn();
  await setImmediate();
  assert.equal(log.startOffset, 8);
  log.abandon();
  finishRenames();
  await deleting;
  assert.equal(log.startOffset, 8);
});

test('retention deletes a segment exactly at its limit, and logs why', () => {
  for (const [config, upTo, reason, count] of [
    [{ retentionMs: 3 }, undefined, 'time retention', 1],
    [{ retentionMs: 2 }, undefined, 'time retention', 2],
    [{ retentionMs: 0 }, 7, 'time retention', 1],
    [{ retentionMs: -1, retentionBytes: BATCH_BYTES }, undefined, 'size retention', 2],
    [{ retentionBytes: BATCH_BYTES + 1 }, undefined, 'size retention', 1],
  ]) {
    const { log, messages } = filledLog(9, config);
    assert.equal(log.maintenance.applyRetention(FIRST_TIMESTAMP + 10, upTo), count);
    assert.deepEqual(messages, [{ message: 'Deleting segments', reason, count, upTo: 4 * count }]);
    const newest = log.maintenance.newestSegments(1);
    assert.deepEqual([newest.count, newest.starts], [3 - count, [8]]);
    assert.equal(log.maintenance.firstActiveTimestamp(), FIRST_TIMESTAMP + 8);
  }
});

test('retention waits for compaction, and keeps the segment that the writer thread is using', async () => {
  const { log, run } = filledLog(5, {}, 'always');
  produce(log);
  await run();
  const applyRetention = async () => log.maintenance.applyRetention(Infinity);
  assert.equal(await log.compaction.run(() => false, applyRetention), 0);
  assert.equal(await applyRetention(), 1);
});

test('deleted files are removed after file.delete.delay.ms, largest first, unless the log was closed', async () => {
  for (const isClosed of [false, true]) {
    const { log, run, takeIo, fileSystem } = filledLog(9, {
      fileDeleteDelayMs: 10,
      policy: { retentionHolds: ['hold'] },
    });
    log.maintenance.advanceStartOffset(8);
    log.maintenance.applyRetention(0);
    await run(9);
    if (isClosed) log.abandon();
    takeIo();
    await run(1);
    assert.deepEqual(takeIo('remove').slice(0, 2), isClosed ? [] : ['remove 0.log.deleted', 'remove 4.log.deleted']);
    assert.equal(
      fileSystem.list('/t-0').some(({ name }) => name.endsWith('.deleted')),
      isClosed,
    );
  }
});

test('an I/O error during a deletion takes the log offline', async () => {
  for (const operation of ['rename 0.log', 'remove 0.log.deleted']) {
    const { log, run, faults, messages } = filledLog(5, { fileDeleteDelayMs: 0 });
    faults.set(operation, 'EIO');
    log.maintenance.applyRetention(Infinity);
    await run();
    assert.equal(log.maintenance.advanceStartOffset(5), ErrorCode.KAFKA_STORAGE_ERROR);
    await assert.rejects(log.close(), { code: 'STORAGE_FAILED', cause: log.failure });
    assert.equal(messages.filter(({ error }) => /EIO/.test(error)).length, 1);
  }
});
