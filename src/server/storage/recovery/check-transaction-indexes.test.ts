import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { type Logger, silentLogger } from '../../../common/base/logging/logger.ts';
import { setOffsetAndEpoch } from '../../../common/records/batch.ts';
import { offsetFileName } from '../base/log-files.ts';
import { Log } from '../log/log.ts';
import { logFixture, replicate } from '../log/log-fixture.test-support.ts';
import { DIRECTORY, data, marker, plain, simulatedLog } from '../producers/producers.test-support.ts';
import { openLog } from './open-log.ts';

const pathOf = (base: number, suffix = '.txnindex') => `${DIRECTORY}/${offsetFileName(base, suffix)}`;
const begin = (id: number) => data({ id, transactional: true });
const BASES = [0, 3, 5, 8, 9];

/** Restarts a log after `damage`. Returns the segments whose index was rebuilt, and whether all indexes are as before. */
async function restart(damage: (fileSystem: FileSystem) => void, abortMarkers: number[] = []) {
  const { log, fileSystem, dependencies } = simulatedLog(
    [begin(1), begin(2), marker({ id: 2 })],
    [begin(3), marker({ id: 1 })],
    [begin(4), marker({ id: 4, committed: true }), marker({ id: 3 })],
    [plain()],
    [begin(5), marker({ id: 5 })],
  );
  await log.close();
  const indexes = () =>
    BASES.map((base) => fileSystem.exists(pathOf(base)) && fileSystem.readFile(pathOf(base))).join();
  const before = indexes();
  damage(fileSystem);
  const rebuilt: unknown[] = [];
  const logger: Logger = {
    ...silentLogger,
    with: () => logger,
    warn: (message, fields) => void (/transaction index/.test(message) && rebuilt.push(fields?.['segment'])),
  };
  const options = { directory: DIRECTORY, topic: 't', partition: 0, config: log.config, cleanShutdown: true };
  const again = await openLog({ ...options, abortMarkers }, { ...dependencies, logger });
  await again.close();
  assert.equal(Log.partsOf(again).files.count, 0, 'no file stays open');
  return { rebuilt, isIntact: indexes() === before };
}

function remove(bases: number[], suffixes = ['.txnindex']) {
  return (fileSystem: FileSystem): void => {
    for (const base of bases) for (const suffix of suffixes) fileSystem.remove(pathOf(base, suffix));
  };
}

test('intact indexes are not rebuilt, and a missing one means that nothing was aborted', async () => {
  assert.deepEqual(await restart(remove([3])), { rebuilt: [], isIntact: false });
});

test('a missing index is rebuilt if the checkpoint says that its segment has aborts', async () => {
  assert.deepEqual(await restart(remove([0, 5]), [0, 3, 5, 9]), { rebuilt: [0, 5], isIntact: true });
});

test('if all indexes and snapshots are lost, the index is rebuilt for each segment with aborted transactions', async () => {
  const damage = remove(BASES, ['.txnindex', '.index', '.timeindex', '.snapshot']);
  assert.deepEqual(await restart(damage), { rebuilt: [0, 3, 5, 9], isIntact: true });
});

test('an index with a marker of the next segment is rebuilt', async () => {
  const damage = (fileSystem: FileSystem) => fileSystem.replaceFile(pathOf(0), fileSystem.readFile(pathOf(3)));
  assert.deepEqual(await restart(damage), { rebuilt: [0], isIntact: true });
});

test('a corrupt index of a segment without aborts is emptied', async () => {
  const { rebuilt } = await restart((fileSystem) => fileSystem.replaceFile(pathOf(8), Buffer.from('garbage')));
  assert.deepEqual(rebuilt, [8]);
});

test('an index that has lost whole entries is rebuilt if the checkpoint has a later marker', async () => {
  const damage = (fileSystem: FileSystem) => fileSystem.replaceFile(pathOf(3), Buffer.alloc(0));
  assert.deepEqual(await restart(damage, [2, 4, 7, 10]), { rebuilt: [3], isIntact: true });
});

test('a checkpoint that lists a marker which no longer exists changes no index', async () => {
  assert.deepEqual(await restart(() => undefined, [8, 50]), { rebuilt: [], isIntact: true });
});

const ENTRY_BYTES = 34;
const FLUSHED_ABORTS = 130;

/** Crashes a log whose last three aborts are not flushed, and recovers it after `damage` to its transaction index. */
async function crash(damage: (index: Buffer) => Buffer, { cleanShutdown = false } = {}) {
  const aborts = (count: number) => Array.from({ length: count }, (_, id) => [begin(id), marker({ id })]).flat();
  const { log, parts, fileSystem, dependencies } = simulatedLog(aborts(FLUSHED_ABORTS));
  await parts.durability.flush({ withSnapshot: true });
  for (const bytes of aborts(3)) {
    setOffsetAndEpoch(bytes, 0, log.endOffset, 0);
    assert.ok(log.appender.appendAsFollower(bytes).ok);
  }
  if (cleanShutdown) await log.close();
  const stored = {
    recoveryPoint: log.recoveryPoint,
    abortMarkers: [parts.segments.active.transactionIndex.checkpointOffset!],
  };
  log.abandon();
  const before = fileSystem.readFile(pathOf(0));
  fileSystem.replaceFile(pathOf(0), damage(Buffer.from(before)));
  const options = { directory: DIRECTORY, topic: 't', partition: 0, config: log.config, cleanShutdown };
  const again = await openLog({ ...options, ...stored }, dependencies);
  const hasResumed = Log.partsOf(again).durability.resumeSnapshots.bytesToRescan < again.size;
  await again.close();
  return { isIntact: fileSystem.readFile(pathOf(0)).equals(before), hasResumed };
}

test('crash recovery resumes at the snapshot if the index is intact, or lacks only unflushed entries', async () => {
  assert.deepEqual(await crash((index) => index), { isIntact: true, hasResumed: true });
  const flushedOnly = (index: Buffer) => index.subarray(0, FLUSHED_ABORTS * ENTRY_BYTES);
  assert.deepEqual(await crash(flushedOnly), { isIntact: true, hasResumed: true });
});

test('crash recovery repairs an index whose tail is zero-filled from any byte on', async () => {
  for (let from = (FLUSHED_ABORTS - 1) * ENTRY_BYTES; from < (FLUSHED_ABORTS + 2) * ENTRY_BYTES; from++) {
    const { isIntact } = await crash((index) => index.fill(0, from));
    assert.ok(isIntact, `zeros from byte ${from}`);
  }
});

test('an index that has lost flushed entries is rebuilt, after a crash and after a clean shutdown', async () => {
  for (const cleanShutdown of [false, true]) {
    for (const entries of [0, 1, FLUSHED_ABORTS - 1]) {
      const { isIntact } = await crash((index) => index.subarray(0, entries * ENTRY_BYTES), { cleanShutdown });
      assert.ok(isIntact, `${entries} entries remain`);
    }
  }
});

test('crash recovery fsyncs an index that the last process has emptied by a truncation', async () => {
  const { log, reopen, takeIo } = logFixture();
  replicate(log, begin(1));
  replicate(log, marker({ id: 1, offset: 1 }));
  log.truncateTo(1);
  log.abandon();
  takeIo();
  await reopen({ cleanShutdown: false });
  assert.ok(takeIo('sync').includes('sync 0.txnindex'));
});
