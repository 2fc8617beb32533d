import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { failingDisk } from '../directories/failing-file-system.test-support.ts';
import { data, plain } from '../producers/producers.test-support.ts';
import { appendEach, newLog, readAll, testDependencies } from './log.test-support.ts';
import { Log } from './log.ts';
import { BATCH_BYTES, filledLog, logFixture, produce, replicate } from './log-fixture.test-support.ts';

const VALUES = ['a', 'b', 'c', 'd', 'e', 'f'];

async function withLog(run: (log: Log, parent: string) => void, dependencies = testDependencies()): Promise<void> {
  const parent = makeTemporaryDirectory('sluice-kept');
  try {
    mkdirSync(`${parent}/t-0`);
    // Two batches per segment.
    const log = newLog(`${parent}/t-0`, { segmentBytes: 150 }, dependencies);
    appendEach(log, VALUES);
    run(log, parent);
    await log.close();
  } finally {
    rmSync(parent, { recursive: true, force: true });
  }
}

function copiesIn(parent: string): string[] {
  return readdirSync(parent).filter((name) => name !== 't-0');
}

test('committed records are copied byte for byte before a truncation removes them', async () => {
  await withLog((log, parent) => {
    log.updateHighWatermark(5);
    const lost = readAll(log, 1);
    assert.ok(Log.partsOf(log).segments.all.length > 1);
    log.truncateTo(1);
    assert.equal(log.endOffset, 1);
    const [copy, ...others] = copiesIn(parent);
    assert.match(copy!, /^t-0\.[0-9a-f]{32}-stray$/);
    assert.deepEqual(others, []);
    const files = readdirSync(`${parent}/${copy}`).sort();
    assert.equal(files[0], '00000000000000000001.log');
    assert.deepEqual(Buffer.concat(files.map((file) => readFileSync(`${parent}/${copy}/${file}`))), lost);
  });
});

test('a truncation of uncommitted records copies nothing', async () => {
  await withLog((log, parent) => {
    log.updateHighWatermark(3);
    log.truncateTo(3);
    assert.deepEqual(copiesIn(parent), []);
  });
});

test('a log is truncated even if the disk is full', async () => {
  const { fileSystem, faults } = failingDisk();
  await withLog((log) => {
    log.updateHighWatermark(6);
    faults.push({ operation: 'write', suffix: '00000000000000000002.log', code: 'ENOSPC' });
    log.truncateTo(2);
    assert.equal(log.endOffset, 2);
    assert.equal(log.failure, undefined);
  }, testDependencies({ fileSystem }));
});

test('deleted logs, future logs and other topics do not count towards the limit on copies of truncated records', async () => {
  await withLog((log, parent) => {
    for (const id of 'abcd') for (const end of ['delete', 'future', '0']) mkdirSync(`${parent}/t-0.${id}-${end}`);
    log.updateHighWatermark(5);
    log.truncateTo(1);
    assert.equal(copiesIn(parent).filter((name) => name.endsWith('-stray')).length, 1);
  });
});

test('the copy of truncated records is fsynced and logged, and begins with the first truncated segment', () => {
  const { log, takeIo, messages } = filledLog(9);
  takeIo();
  log.truncateTo(4);
  assert.match(takeIo('sync').join(), /^sync 4.log,sync 8.log,sync t-0.\w+-stray/);
  assert.deepEqual([messages[0].offset, messages[0].endOffset, messages[0].bytes], [4, 9, 5 * BATCH_BYTES]);
});

test('a partition keeps at most four copies of truncated records, not counting those made by recovery', () => {
  const { log, fileSystem, messages } = filledLog(5);
  fileSystem.makeDirectory('/t-0.recovery1-stray');
  for (let end = 4; end >= 0; end--) log.truncateTo(end);
  assert.deepEqual(
    messages.map(({ copy }) => copy !== undefined),
    [true, true, true, true, false],
  );
});

test('former logs that are named like copies do not count towards the limit', () => {
  const { log, fileSystem, messages } = filledLog(5);
  for (const id of 'abcd') {
    fileSystem.makeDirectory(`/t-0.${id}-stray`);
    for (const name of ['0.log', '0.index']) fileSystem.open(`/t-0.${id}-stray/${name}`).close();
  }
  log.truncateTo(4);
  assert.equal(messages[0].bytes, BATCH_BYTES);
});

test('an unreadable stray log does not prevent a truncation', async () => {
  const dependencies = testDependencies();
  const fileSystem = Object.create(dependencies.fileSystem, {
    list: {
      value: (path: string) => {
        if (path.endsWith('.a-stray')) throw Object.assign(new Error('denied'), { code: 'EACCES' });
        return dependencies.fileSystem.list(path);
      },
    },
  });
  await withLog(
    (log, parent) => {
      mkdirSync(`${parent}/t-0.a-stray`);
      log.updateHighWatermark(5);
      log.truncateTo(1);
      assert.deepEqual([log.endOffset, log.failure, copiesIn(parent).length], [1, undefined, 2]);
    },
    { ...dependencies, fileSystem },
  );
});

test('a truncation makes no copy for a future log, or of records that a mirror has already saved', () => {
  for (const [directory, savedEpochs, copies] of [
    ['/a/t-0', [1], 0],
    ['/a/t-0', [0], 1],
    ['/a/t-0.a-future', [], 0],
  ]) {
    const { dependencies, messages } = logFixture();
    const log = newLog(directory, { policy: { savedEpochs } }, dependencies);
    produce(log, plain(), 1);
    log.writes.beginEpoch(2);
    log.truncateTo(0);
    assert.equal(messages.length, copies);
  }
});

test('the copy of truncated records is skipped if disk space is insufficient, but other errors abort the truncation', () => {
  const { log, disk, faults, takeIo, messages } = filledLog(3);
  disk.capacityBytes = disk.usedBytes + BATCH_BYTES - 1;
  takeIo();
  log.truncateTo(2);
  assert.match(messages[0].message, /no space/);
  assert.ok(!takeIo('write').includes('write 2.log'));
  for (const code of ['EMFILE', 'EIO']) {
    faults.set('create 1.log', code);
    assert.throws(() => log.truncateTo(1));
    assert.deepEqual([log.endOffset, log.offline], [2, code === 'EIO']);
  }
});

test('the copy of a fully truncated segment keeps its file name, even if the segment begins with an offset gap', () => {
  const { log, takeIo } = logFixture();
  replicate(log, data({ offset: 5 }));
  takeIo();
  log.truncateTo(0);
  assert.deepEqual(
    takeIo('write').filter((name) => name.endsWith('.log')),
    ['write 0.log'],
  );
});

test('there is space to save truncated records if they leave 2 MiB free', () => {
  const { log, disk } = filledLog(9);
  disk.capacityBytes = disk.usedBytes + 2 * 2 ** 20 + 4 * BATCH_BYTES;
  assert.deepEqual([log.hasSpaceToSave(4), log.hasSpaceToSave(5)], [false, true]);
});

for (const [records, highWatermark, offset, waitingBatches, obstacle] of [
  ['saved records', 8, 4, 0],
  ['saved records, which are the whole log,', 8, 1, 0],
  ['uncommitted records', 4, 4, 2],
  ['records without space for a copy', 8, 4, 2, 'space'],
  ['records beyond the limit on copies', 8, 4, 2, 'limit'],
]) {
  test(`the segments of ${records} are removed ${waitingBatches === 0 ? 'at once' : 'after the delay'}`, async () => {
    const { log, disk, fileSystem, run } = logFixture({ segmentBytes: 2 * BATCH_BYTES });
    log.truncateFullyAndStartAt(2);
    for (let at = 2; at < 8; at++) {
      assert.ok(replicate(log, data({ offset: at, sequence: at })).ok);
      await run();
    }
    log.updateHighWatermark(highWatermark);
    if (obstacle === 'space') disk.capacityBytes = disk.usedBytes + BATCH_BYTES - 1;
    if (obstacle === 'limit') for (const id of 'abcd') fileSystem.makeDirectory(`/t-0.${id}-stray`);
    log.truncateTo(offset);
    await run(1);
    const waiting = fileSystem.list('/t-0').filter(({ name }) => name.endsWith('.log.deleted'));
    const bytes = waiting.reduce((sum, { name }) => sum + fileSystem.sizeOf(`/t-0/${name}`), 0);
    assert.equal(bytes, waitingBatches * BATCH_BYTES);
  });
}
