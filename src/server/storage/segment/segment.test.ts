import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { batchBytes } from '../../../common/records/batch.ts';
import { appendEach, FIRST_TIMESTAMP } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { BATCH_BYTES, coordinate, filledLog, logFixture, pathOf } from '../log/log-fixture.test-support.ts';
import { data, plain } from '../producers/producers.test-support.ts';
import { BatchCursor, intactBytes, nextBatch, nextBatchAsync } from './batch-cursor.ts';
import { searchBatch } from './batch-search.ts';
import { EntryFile } from './entry-file.ts';
import { IndexMemory } from './index-memory.ts';
import { OpenFiles } from './open-files.ts';

/** A closed segment of four batches that an earlier process wrote. */
async function coldSegment(config = {}) {
  const fixture = filledLog(5, config);
  const log = await fixture.reopen();
  const contentOf = (name: string) => fixture.fileSystem.readFile(pathOf(name)).toString('hex');
  fixture.takeIo();
  return { ...fixture, log, contentOf, segment: Log.partsOf(log).segments.all[0] };
}

describe('scanning batches', () => {
  const THIRD = 2 * BATCH_BYTES;
  for (const [damage, apply, to = 3 * BATCH_BYTES] of [
    ['another magic byte', (file) => file.writeSync([Buffer.of(1)], THIRD + 16)],
    ['a length below that of a header', (file) => file.writeSync([Buffer.of(48)], THIRD + 11)],
    ['a length beyond the segment', () => undefined, 3 * BATCH_BYTES - 1],
    ['an incomplete header', () => undefined, THIRD + 60],
    ['a header that the file lacks', (file) => file.truncateSync(THIRD + 60)],
  ]) {
    test(`stops at a batch with ${damage}`, async () => {
      const file = filledLog(3).fileSystem.open(pathOf('0.log'));
      apply(file);
      assert.deepEqual(searchBatch(file, 2, { from: 0, to }), { outcome: 'corrupt', position: THIRD });
      for (const next of [nextBatch, nextBatchAsync]) {
        const cursor = new BatchCursor({ from: 0, to });
        while (await next(cursor, file));
        assert.equal(cursor.position, THIRD);
      }
    });
  }

  test('finds every batch with any window size, including one that is only a header', () => {
    const empty = data({ offset: 2 }).subarray(0, 61).fill(49, 11, 12);
    const batches = [data(), data({ offset: 1, value: 'v'.repeat(5000) }), empty];
    const file = logFixture().fileSystem.open('/file');
    file.writeSync(batches, 0);
    const range = { from: 0, to: file.size() };
    for (const windowBytes of [1, 61, 100, 200, range.to - 1, range.to]) {
      const cursor = new BatchCursor({ ...range, windowBytes, need: batchBytes });
      for (const [index, expected] of batches.entries()) {
        const { hasNextInWindow } = cursor;
        assert.equal(cursor.next(), hasNextInWindow ? 'batch' : 'read');
        assert.ok(hasNextInWindow || nextBatch(cursor, file));
        assert.deepEqual(cursor.bytes.subarray(cursor.at, cursor.at + cursor.size), expected);
        assert.deepEqual(searchBatch(file, index, range), {
          outcome: 'found',
          position: cursor.position,
          baseOffset: index,
          bytes: expected.length,
        });
      }
      assert.deepEqual([cursor.next(), searchBatch(file, 3, range)], ['end', { outcome: 'absent' }]);
    }
  });
});

describe('indexes', () => {
  test('have an entry whenever more than index.interval.bytes were appended', () => {
    const { log } = filledLog(8, { segmentBytes: 1000, indexIntervalBytes: 2 * BATCH_BYTES });
    const { offsetIndex, timeIndex } = Log.partsOf(log).segments.active;
    assert.deepEqual(
      [3, 4, 7].map((batches) => offsetIndex.offsetFrom(batches * BATCH_BYTES)),
      [3, 6, undefined],
    );
    assert.deepEqual(
      [2, 3].map((batches) => offsetIndex.boundaryAtMost(batches * BATCH_BYTES)),
      [0, 3 * BATCH_BYTES],
    );
    assert.deepEqual([timeIndex.count, timeIndex.lastEntry()], [2, { timestamp: FIRST_TIMESTAMP + 6, offset: 6 }]);
  });

  test('are not rewritten if they are intact, and are checked only once', async () => {
    const { segment, takeIo } = await coldSegment();
    await segment.loadLargest();
    assert.deepEqual([segment.isReady, segment.timeIndex.file.inMemory, segment.lacksTimes], [false, false, false]);
    for (const kinds of [['write', 'truncate'], ['read']]) {
      segment.check();
      segment.checkTimes();
      await segment.loadLargest();
      assert.deepEqual(takeIo(...kinds), []);
      for (const { file } of [segment.offsetIndex, segment.timeIndex]) file.evict();
    }
    assert.equal(segment.isReady, false);
  });

  for (const [field, name, position, use] of [
    ['offset', '0.index', 8, 'check'],
    ['position', '0.index', 12, 'check'],
    ['timestamp', '0.timeindex', 12, 'checkTimes'],
    ['offset', '0.timeindex', 20, 'checkTimes'],
    ['last timestamp', '0.timeindex', 24, 'largestTimestamp'],
    ['last offset', '0.timeindex', 32, 'largestTimestamp'],
  ]) {
    test(`are rebuilt if ${name} has a corrupt ${field}`, async () => {
      const { segment, overwrite, contentOf } = await coldSegment();
      const intact = contentOf(name);
      overwrite(name, position, 0xff);
      assert.equal(segment.positionToResume(2), undefined);
      segment[use]();
      assert.deepEqual([contentOf(name), segment.lacksTimes, segment.isReady], [intact, false, true]);
    });
  }

  test('are rebuilt at startup if a file ends with a partial entry', async () => {
    const { overwrite, contentOf, reopen } = await coldSegment();
    for (const name of ['0.index', '0.timeindex']) {
      const intact = contentOf(name);
      overwrite(name, 100, 1);
      assert.ok(Log.partsOf(await reopen()).segments.all[0].hasIndexes);
      assert.equal(contentOf(name), intact);
    }
  });

  test('that lack the last timestamps are completed, and retention uses the modification time until then', async () => {
    const { fileSystem, reopen, contentOf } = await coldSegment({ indexIntervalBytes: BATCH_BYTES });
    const intact = contentOf('0.timeindex');
    fileSystem.open(pathOf('0.timeindex')).truncateSync(12);
    fileSystem.setModifiedMs(pathOf('0.log'), FIRST_TIMESTAMP + 50);
    const [segment] = Log.partsOf(await reopen()).segments.all;
    assert.equal(segment.retentionTimestamp(), FIRST_TIMESTAMP + 50);
    await segment.loadLargest();
    assert.deepEqual([segment.retentionTimestamp(), contentOf('0.timeindex')], [FIRST_TIMESTAMP + 3, intact]);
    fileSystem.remove(pathOf('0.log'));
    assert.throws(() => segment.modifiedMs(), { code: 'SEGMENT_MISSING' });
  });
});

test('recovery resumes only after an intact batch that ends exactly at the offset', () => {
  const { log, overwrite } = filledLog(2);
  coordinate(log, data({ id: 1, count: 2 }));
  const { active } = Log.partsOf(log).segments;
  overwrite('0.log', BATCH_BYTES - 1, 1);
  assert.deepEqual(
    [1, 2, 3, 4, 5].map((offset) => active.positionToResume(offset)),
    [undefined, 2 * BATCH_BYTES, undefined, log.size, undefined],
  );
});

test("a truncation restores the segment's timestamps, and resets its age if it becomes empty", async () => {
  const { segment, clock, takeIo } = await coldSegment({ indexIntervalBytes: 1000 });
  clock.advance(100);
  segment.truncateTo(2, 50);
  assert.deepEqual(segment.largestTimestamp(), { timestamp: FIRST_TIMESTAMP + 1, offset: 1 });
  assert.deepEqual([segment.ageMs(FIRST_TIMESTAMP + 5, clock), segment.createdMs, segment.lacksTimes], [5, 0, false]);
  for (const sync of ['sync', 'syncIndexesNow']) {
    assert.ok(segment.isUnsynced);
    await segment[sync]();
    await segment[sync]();
  }
  assert.deepEqual(takeIo('sync'), ['sync 0.log', 'sync 0.timeindex']);
  segment.truncateTo(0, 70);
  assert.deepEqual([segment.ageMs(FIRST_TIMESTAMP, clock), segment.retentionTimestamp()], [30, clock.wallMs()]);
});

test('a read-ahead covers 4 MiB, and is repeated when less than 1 MiB of it remains', async () => {
  const { log: first, reopen } = logFixture();
  for (let count = 0; count < 7; count++) coordinate(first, plain(900_000));
  const log = await reopen();
  coordinate(log);
  const { active } = Log.partsOf(log).segments;
  const cached = () => [0, 1, 2, 3, 4, 5, 6, 7].filter((offset) => active.isCached(active.positionOf(offset)));
  assert.equal(log.reader.warm(7), undefined);
  await log.reader.warm(1);
  assert.deepEqual(cached(), [1, 2, 3, 4, 7]);
  await log.reader.warm(5);
  assert.deepEqual(cached(), [5, 6, 7]);
});

describe('an entry file', () => {
  /** Its entries are the numbers from 0 on. */
  function entryFile(stored: number, fileBytes = 4 * stored) {
    const { fileSystem, takeIo, faults } = logFixture();
    const memory = new IndexMemory({ limitBytes: 2 ** 20 });
    const slot = new OpenFiles({ limit: 16 }, { fileSystem }).slot({ path: '' }, 'entries');
    slot.use().writeSync([entries(stored)], 0);
    const file = new EntryFile({ slot, entryBytes: 4, fileBytes }, memory);
    const growTo = (count: number) => {
      for (; file.count < count; file.added()) {
        const at = file.beginEntry();
        file.newEntryBytes.writeInt32BE(file.count, at);
      }
    };
    takeIo();
    return { file, growTo, memory, fileSystem, takeIo, faults };
  }
  const entries = (count: number) =>
    Buffer.from(Int32Array.from({ length: count }, (_, index) => index).buffer).swap32();

  test('is written 64 entries at a time, and accounts for its memory', async () => {
    const { file, growTo, memory, takeIo } = entryFile(0);
    for (const count of [63, 64]) {
      growTo(count);
      assert.equal(file.isFlushDue, count === 64);
    }
    growTo(260);
    assert.deepEqual([await file.readAll(), memory.totalBytes], [entries(260), 1024]);
    assert.deepEqual(
      [1, 256, 258].map((index) => file.entry(index).toString('hex')),
      ['00000001', '00000100', '00000102'],
    );
    await file.warmEnds();
    assert.deepEqual(takeIo('read', 'write'), Array(4).fill('write entries'));
    assert.throws(() => file.seal());
    for (const count of [258, 256, 10, 0]) {
      file.truncate(count);
      assert.deepEqual([await file.readAll(), takeIo('truncate').length], [entries(count), count < 256 ? 1 : 0]);
    }
    assert.equal(memory.totalBytes, 0);
  });

  test('ignores partial and missing entries, and trim() removes the trailing bytes', async () => {
    const { file } = entryFile(3, 18);
    assert.equal(file.count, 4);
    file.slot.use().truncateSync(10);
    assert.deepEqual(await file.readAll(), entries(2));
    for (const isDirty of [true, false]) {
      file.trim();
      assert.deepEqual([file.slot.use().size(), file.isDirty], [8, isDirty]);
      await file.sync();
    }
  });

  test('stays correct if it is flushed or loaded during asynchronous I/O', async () => {
    const { file, growTo, memory } = entryFile(2);
    const loading = file.loadAsync();
    growTo(3);
    const { bytes, position } = file.unwritten();
    file.flush();
    growTo(4);
    file.noteWritten(bytes, position);
    await loading;
    await Promise.all([file.loadAsync(), file.loadAsync()]);
    assert.deepEqual([memory.totalBytes, await file.readAll(), file.hasUnwritten], [12, entries(4), true]);
  });

  test('appends to the new file after it is replaced on disk', async () => {
    const { file, growTo, fileSystem, memory } = entryFile(0);
    growTo(70);
    fileSystem.replaceFile('/entries', entries(2));
    file.replacedBy(entries(2));
    assert.deepEqual([file.isDirty, memory.totalBytes], [false, 8]);
    growTo(3);
    file.flush();
    assert.deepEqual(fileSystem.readFile('/entries'), entries(3));
    file.slot.retire();
    await assert.rejects(file.readAll(), { code: 'STORAGE_FAILED' });
  });
});

describe('a retry after running out of file descriptors', () => {
  for (const [index, check, unavailable] of [
    ['0.index', 'check', '0.log'],
    ['0.index', 'check', '0.index'],
    ['0.timeindex', 'checkTimes', '0.timeindex'],
  ]) {
    test(`rebuilds a corrupt ${index} and keeps all batches, if ${unavailable} could not be opened`, async () => {
      const { segment, overwrite, contentOf, faults } = await coldSegment();
      const intact = contentOf(index);
      overwrite(index, 12, 0xff);
      for (const slot of [segment.file, segment.offsetIndex.file.slot, segment.timeIndex.file.slot]) slot.close();
      faults.set(`read ${unavailable}`, 'EMFILE');
      assert.throws(() => segment[check](), { code: 'EMFILE' });
      faults.clear();
      segment[check]();
      assert.deepEqual([segment.size, contentOf(index)], [4 * BATCH_BYTES, intact]);
    });
  }

  test('fsyncs the index that could not be opened', () => {
    const { log, faults, takeIo } = filledLog(5);
    const [segment] = Log.partsOf(log).segments.all;
    segment.offsetIndex.file.slot.close();
    faults.set('read 0.index', 'EMFILE');
    assert.throws(() => segment.syncIndexesNow(), { code: 'EMFILE' });
    faults.clear();
    segment.syncIndexesNow();
    assert.deepEqual(takeIo('sync'), ['sync 0.index', 'sync 0.timeindex']);
  });
});

test('checksum verification stops at the first mismatch, and reads nothing once it is aborted', async () => {
  const { segment, overwrite, takeIo } = await coldSegment();
  overwrite('0.log', 2 * BATCH_BYTES - 1, 1);
  assert.equal(await intactBytes(segment.file.use(), segment.size), BATCH_BYTES);
  takeIo();
  await assert.rejects(intactBytes(segment.file.use(), segment.size, AbortSignal.abort()));
  assert.deepEqual(takeIo('read'), []);
});

test('the first batch with the largest timestamp is remembered, whether appended or scanned', () => {
  const { log } = logFixture();
  for (const timestamp of [0, 5, 5, 5]) appendEach(log, ['v'], { timestamp });
  const { active } = Log.partsOf(log).segments;
  for (const end of [4, 3]) {
    log.truncateTo(end);
    assert.deepEqual([active.largestTimestamp(), active.ageMs(7)], [{ timestamp: 5, offset: 1 }, 7]);
  }
  log.truncateTo(1);
  assert.equal(active.retentionTimestamp(), 0);
});

test('a new segment needs no I/O before a search, and clearing its empty indexes opens no file', () => {
  const { log, takeIo } = logFixture();
  const { active } = Log.partsOf(log).segments;
  takeIo();
  assert.deepEqual([active.isReady, active.isUnsynced, active.lacksTimes], [true, false, false]);
  assert.deepEqual([active.firstTimestamp(), active.largestTimestamp().timestamp], [-1, -1]);
  active.clearIndexes();
  assert.deepEqual(takeIo('read'), []);
});

test('resumeAt truncates the indexes at the offset, and the remaining entries need no validation', async () => {
  const { segment, fileSystem } = await coldSegment();
  segment.resumeAt(2, 2 * BATCH_BYTES);
  assert.deepEqual([segment.size, segment.isReady, segment.largestTimestamp().offset], [2 * BATCH_BYTES, true, 1]);
  assert.deepEqual(
    ['0.index', '0.timeindex'].map((name) => fileSystem.sizeOf(pathOf(name))),
    [8, 12],
  );
  segment.distrustIndexes();
  assert.equal(segment.positionToResume(1), undefined);
});

test('index entries that are cleared while being written do not reappear', () => {
  const { file } = Log.partsOf(filledLog(3).log).segments.active.offsetIndex;
  const { bytes, position } = file.unwritten();
  file.truncate(0);
  file.noteWritten(bytes, position);
  assert.equal(file.count, 0);
});
