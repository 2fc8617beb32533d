import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { UNFLUSHED } from '../base/log-config.test-support.ts';
import { maxSegmentMs } from '../base/log-config.ts';
import { data, plain } from '../producers/producers.test-support.ts';
import { appendEach, FIRST_TIMESTAMP, readAll } from './log.test-support.ts';
import { Log } from './log.ts';
import {
  BATCH_BYTES,
  baseOffsets,
  coordinate,
  durableEnd,
  filledLog,
  logFixture,
  pathOf,
  produce,
  replicate,
  writeControls,
} from './log-fixture.test-support.ts';

const at = (...offsets: number[]) => offsets.map((offset) => data({ offset }));
const aged = (...ages: number[]) => ages.map((ms, sequence) => data({ sequence, timestamp: FIRST_TIMESTAMP + ms }));
const MAX_DELTA = 2 ** 31 - 1;

for (const mode of ['never', 'always']) {
  describe(`sluice.log.writer.thread=${mode}`, () => {
    for (const [limit, config, ages, expected] of [
      ['segment.bytes', { segmentBytes: 3 * BATCH_BYTES }, [0, 0, 0, 0, 0, 0, 0], [0, 3, 6]],
      ['segment.ms', { segmentMs: 10 }, [0, 10, 11, 0], [0, 2]],
    ]) {
      test(`staged batches are split exactly at ${limit}, and closed segments are flushed`, async () => {
        const { log, run } = logFixture(config, mode);
        for (const records of aged(...ages)) produce(log, records);
        await run(10);
        assert.deepEqual([baseOffsets(log), readAll(log, 0).length], [expected, ages.length * BATCH_BYTES]);
        assert.ok(log.recoveryPoint >= expected.at(-1));
      });
    }

    const smallIndexes = { indexIntervalBytes: 0, indexMaxBytes: 36 };
    for (const [title, config, batches, expected] of [
      ['a full offset index rolls the segment', smallIndexes, at(0, 1, 2, 3, 4, 5), [0, 5]],
      [
        'a full time index rolls the segment',
        smallIndexes,
        [0, 1, 2, 3].map((offset) => data({ offset, timestamp: offset })),
        [0, 3],
      ],
      ['a gap stays inside a new segment whose indexes reach across it', {}, at(0, MAX_DELTA + 1), [0, 1]],
      ['a new segment begins after a gap that its indexes cannot span', {}, at(0, MAX_DELTA + 2), [0, MAX_DELTA + 2]],
      ['a segment holds the largest relative offset', {}, at(0, MAX_DELTA), [0]],
      ['an empty segment rolls for an offset that it cannot hold', {}, at(MAX_DELTA + 1), [0, MAX_DELTA + 1]],
    ]) {
      test(title, async () => {
        const { log, run } = logFixture(config, mode);
        for (const records of batches) {
          assert.ok(replicate(log, records).ok);
          await run(1);
        }
        assert.deepEqual([baseOffsets(log), readAll(log, 0)], [expected, Buffer.concat(batches)]);
      });
    }
  });
}

test('a roll requested during a background write happens once, before the next write', async () => {
  const { log, run } = logFixture({}, 'always');
  produce(log);
  await run();
  writeControls(log).rollSoon();
  produce(log);
  produce(log);
  assert.deepEqual(baseOffsets(log), [0]);
  await run(10);
  assert.deepEqual(baseOffsets(log), [0, 1]);
  writeControls(log).rollSoon();
  writeControls(log).rollSoon();
  assert.deepEqual(baseOffsets(log), [0, 1, 3]);
});

test('a roll writes the indexes and a producer snapshot before it creates the next segment', () => {
  const { log, takeIo } = logFixture();
  appendEach(log, ['v']);
  takeIo();
  log.maintenance.roll();
  assert.match(takeIo('write', 'create').join(), /write 0.timeindex.*write 1.snapshot.*create 1.log/);
});

for (const [name, config, prepare, synced] of [
  ['nothing by default', {}, () => undefined, []],
  ['the segment if the log requires that', { syncsBeforeRoll: true }, () => undefined, ['sync 0.log']],
  [
    'the indexes of a flushed segment',
    { syncsBeforeRoll: true },
    ({ log, run }) => Promise.all([log.flush(), run()]),
    ['sync 0.timeindex'],
  ],
  ['a preceding truncation', {}, ({ log }) => log.truncateTo(1), ['sync 0.log', 'sync t-0']],
]) {
  test(`a roll fsyncs ${name}`, async () => {
    const fixture = logFixture(config);
    appendEach(fixture.log, ['a', 'b']);
    await prepare(fixture);
    fixture.takeIo();
    fixture.log.maintenance.roll();
    assert.deepEqual(fixture.takeIo('sync'), synced);
  });
}

describe('in a log that fsyncs each write', () => {
  /** Its segment is full and flushed, and an asynchronous fsync takes 5 ms. */
  async function dueForRoll() {
    const fixture = filledLog(4);
    const { log, disk, clock, finish, takeIo } = fixture;
    await finish(log.flush());
    disk.syncDelay = () => new Promise((resolve) => clock.after(5, resolve));
    takeIo();
    return fixture;
  }

  test('an append that rolls waits for the indexes instead of fsyncing them on the event loop', async () => {
    const { log, run, takeIo } = await dueForRoll();
    const durable = [produce(log), coordinate(log)].map((outcome) => outcome.ok && outcome.durable);
    await run(9);
    assert.deepEqual([takeIo('sync', 'create'), log.endOffset], [['sync 0.index'], 4]);
    await Promise.all([...durable, run(100)]);
    const io = takeIo('sync', 'create').filter((name) => /index|log/.test(name) && !/^create .*index/.test(name));
    assert.deepEqual(io, ['sync 0.timeindex', 'create 4.log', 'sync 4.log']);
    assert.deepEqual([baseOffsets(log), durableEnd(log)], [[0, 4], 6]);
  });

  test('appends stop waiting for the indexes once they fill the backlog', async () => {
    const { log, run, takeIo, writer } = await dueForRoll();
    produce(log);
    await run(1);
    writer.backlog.bytes += writer.backlog.maxAdmittedBytes;
    produce(log);
    assert.deepEqual(
      [takeIo('sync'), baseOffsets(log), log.endOffset],
      [['sync 0.index', 'sync 0.timeindex'], [0, 4], 5],
    );
    await run(100);
    assert.equal(durableEnd(log), 6);
  });

  test('an append that waits for the indexes fails if their fsync does', async () => {
    const { log, run, faults } = await dueForRoll();
    faults.set('sync 0.index', 'EIO');
    const outcome = produce(log);
    await Promise.all([assert.rejects(outcome.ok ? outcome.durable! : Promise.resolve()), run(100)]);
    assert.deepEqual([baseOffsets(log), log.offline], [[0], true]);
  });
});

test('max.compaction.lag.ms limits the age of a segment only in a compacted topic', () => {
  const limit = (compactPolicy, maxCompactionLagMs) =>
    maxSegmentMs({ segmentMs: 10, compactPolicy, maxCompactionLagMs });
  assert.deepEqual([limit(true, 5), limit(true, 20), limit(true, 0), limit(false, 5)], [5, 10, 10, 10]);
});

test('a failed roll leaves no segment files, and a roll replaces stale ones', () => {
  const { log, faults, fileSystem, overwrite, messages } = filledLog(1);
  faults.set('create 1.index', 'EAGAIN');
  assert.throws(() => log.maintenance.roll(), { code: 'EAGAIN' });
  assert.equal(fileSystem.exists(pathOf('1.log')), false);
  faults.clear();
  overwrite('1.txnindex', 0, 1);
  log.maintenance.roll();
  assert.equal(fileSystem.exists(pathOf('1.txnindex')), false);
  assert.deepEqual(
    messages.map(({ file }) => file),
    [undefined, pathOf('1.txnindex')],
  );
});

describe('gaps between segments', () => {
  const markersOf = (fileSystem) =>
    fileSystem
      .list('/t-0')
      .flatMap(({ name }) => /gaps-below-(.*)/.exec(name)?.[1] ?? [])
      .join();

  test('a single marker file records the offset below which gaps are expected', async () => {
    const { log, fileSystem } = filledLog(5);
    const { gaps } = Log.partsOf(log);
    for (const [change, expected] of [
      [() => log.truncateTo(3), ''],
      [() => replicate(log, ...at(10)), '0'],
      [() => gaps.allowBelow(11), '11'],
      [() => gaps.allowBelow(3), '11'],
      [() => replicate(log, ...at(11, 20)) && log.truncateTo(15), '15'],
      [() => replicate(log, ...at(2 ** 32)), `${2 ** 32}`],
      [() => log.truncateTo(4), '4'],
      [() => log.truncateTo(2), '0'],
    ]) {
      await change();
      log.maintenance.roll();
      assert.equal(markersOf(fileSystem), expected, String(change));
    }
  });

  test('if a crash leaves several gap marker files, the highest offset applies and the others are removed', async () => {
    const { reopen, fileSystem } = filledLog(5);
    for (const limit of [9, 10, 'x', 2]) fileSystem.open(`/t-0/sluice-gaps-below-${limit}`);
    const log = await reopen();
    assert.deepEqual(
      [10, 11].map((offset) => Log.partsOf(log).gaps.isKnown(offset)),
      [true, false],
    );
    log.truncateFullyAndStartAt(20);
    assert.equal(markersOf(fileSystem), 'x,4');
  });

  test('a lost tail is not taken for a gap in a log that copied compacted batches before a restart', async () => {
    const { log, reopen, fileSystem } = logFixture();
    replicate(log, ...at(5));
    const restarted = await reopen();
    replicate(restarted, ...at(6));
    restarted.maintenance.roll();
    replicate(restarted, ...at(7));
    restarted.abandon();
    fileSystem.open(pathOf('0.log')).truncateSync(BATCH_BYTES);
    const recovered = await reopen({ cleanShutdown: false, recoveryPoint: 6 });
    assert.equal(recovered.endOffset, 6);
  });

  test('the latest data loss is tracked separately for the middle and the tail of the log', () => {
    const { log } = logFixture();
    for (const [endOffset, wereLast] of [
      [9, true],
      [4, false],
      [6, false],
      [5, false],
    ])
      Log.partsOf(log).gaps.noteLost({ endOffset, wereLast });
    assert.deepEqual(
      log.reader.lostRecords.map(({ endOffset }) => endOffset),
      [9, 6],
    );
  });
});

test('an empty segment accepts any batch without a roll or a flush, regardless of its age', async () => {
  const { log, run, takeIo } = logFixture({ ...UNFLUSHED, segmentBytes: 10, segmentMs: 10, delaysDelivery: true });
  await run(100);
  assert.ok(coordinate(log).ok);
  await run();
  assert.deepEqual([baseOffsets(log), takeIo('sync')], [[0], []]);
});

test("with LogAppendTime, every batch gets the broker's timestamp, which also drives time-based rolls", async () => {
  const { log, clock } = logFixture({ timestampType: 'LogAppendTime', segmentMs: 10 });
  coordinate(log);
  clock.advance(11);
  coordinate(log, Buffer.concat([plain(), plain()]));
  log.maintenance.advanceStartOffset(2);
  assert.deepEqual([baseOffsets(log), (await log.reader.maxTimestampOffset()).offset], [[0, 1], 2]);
});

test('only the first roll of a compacted log has to write its gap marker', () => {
  const { log, takeIo } = logFixture({ compactPolicy: true });
  for (const [offset, synced] of [['sync t-0'], []].entries()) {
    replicate(log, ...at(offset));
    log.maintenance.roll();
    assert.deepEqual(takeIo('sync'), synced);
  }
});

test('segment.jitter.ms makes a segment roll earlier', () => {
  const { log } = logFixture({ segmentMs: 10_000, segmentJitterMs: 5000 });
  const { jitterMs } = Log.partsOf(log).segments.active;
  assert.ok(jitterMs > 0 && jitterMs < 5000);
  for (const records of aged(0, 10_000 - jitterMs, 10_001 - jitterMs)) coordinate(log, records);
  assert.deepEqual(baseOffsets(log), [0, 2]);
});
