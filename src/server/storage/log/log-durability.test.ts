import assert from 'node:assert/strict';
import { describe, mock, test } from 'node:test';
import { data, marker } from '../producers/producers.test-support.ts';
import { createLog, openLog } from '../recovery/open-log.ts';
import { appendEach, newLog } from './log.test-support.ts';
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
  stateOf,
} from './log-fixture.test-support.ts';
import { LogTrimmer } from './log-trimmer.ts';

const STORAGE_FAILED = { code: 'STORAGE_FAILED' };
const TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAg';

/** Flushes the log, and returns the names of the files that this has fsynced. */
async function flushedFiles({ log, takeIo, finish }, flush = () => log.flush()): Promise<string[]> {
  takeIo();
  await finish(flush());
  return takeIo('sync').map((name) => name.slice('sync '.length) || '/');
}

/** Runs `action` while the next asynchronous fsync is in progress. */
function duringSync(disk, action: () => unknown): void {
  disk.syncDelay = () => {
    disk.syncDelay = undefined;
    action();
  };
}

describe('a flush', () => {
  test('fsyncs exactly the files that have changed', async () => {
    const fixture = logFixture({ indexIntervalBytes: 0 });
    const { log } = fixture;
    const abort = (sequence) => coordinate(log, data({ sequence, transactional: true })) && coordinate(log, marker());
    for (const [change, files] of [
      [() => undefined, ['partition.metadata', 't-0', '/']],
      [() => coordinate(log), ['0.log', 'leader-epoch-checkpoint.async.tmp', 't-0']],
      [() => abort(0), ['0.log', 't-0', '0.txnindex', 't-0']],
      [() => abort(1), ['0.log', '0.txnindex']],
      [
        () => coordinate(log) && log.maintenance.roll(),
        ['0.log', 't-0', '0.index', '0.timeindex', '6.snapshot', 't-0'],
      ],
      [() => log.setTopicId(TOPIC_ID), ['partition.metadata', 't-0']],
      [() => log.marks.add('queue'), ['t-0']],
      [() => log.marks.add('queue'), []],
      [() => log.writes.beginEpoch(1), []],
    ]) {
      change();
      assert.deepEqual(await flushedFiles(fixture), files, String(change));
      assert.deepEqual(await flushedFiles(fixture), []);
    }
    const reopened = await fixture.reopen();
    assert.deepEqual([reopened.topicId, reopened.marks.names], [TOPIC_ID, ['queue']]);
    assert.deepEqual(await flushedFiles({ ...fixture, log: reopened }), []);
  });

  test('has nothing to do after the whole volume was synced', async () => {
    const fixture = logFixture({ indexIntervalBytes: 0 });
    replicate(fixture.log, data({ transactional: true }), marker({ offset: 1 }));
    const { segments, partitionDirectory, epochs } = Log.partsOf(fixture.log);
    segments.active.finishIndexes();
    epochs.writeTemporary(2);
    epochs.renameTemporary();
    for (const part of [segments.active, partitionDirectory]) {
      assert.equal(part.isUnsynced, true);
      part.noteSynced();
      assert.equal(part.isUnsynced, false);
    }
    assert.deepEqual(await flushedFiles(fixture), []);
    fixture.log.marks.add('queue');
    assert.deepEqual([partitionDirectory.isUnsynced, await flushedFiles(fixture)], [true, ['t-0']]);
  });

  test('reports its progress to the background flush', async () => {
    const { log, disk, clock, run } = filledLog(2);
    const { durability } = Log.partsOf(log);
    const progress = () => [durability.unflushedBytes / BATCH_BYTES, durability.lastFlushMs, !!durability.pending];
    assert.deepEqual(progress(), [2, 0, false]);
    disk.syncDelay = (path) => (path.endsWith('.log') ? new Promise((resolve) => clock.after(5, resolve)) : undefined);
    assert.equal(log.flush(), log.flush());
    assert.deepEqual(progress(), [2, 0, true]);
    await run();
    coordinate(log);
    assert.deepEqual(progress(), [1, 0, true]);
    await run(5);
    assert.deepEqual(progress(), [1, 5, false]);
    log.maintenance.roll();
    coordinate(log);
    assert.deepEqual(progress(), [1, 5, false]);
  });

  test('required by flush.messages blocks the commit', async () => {
    const { log, run } = logFixture({ flushMessages: 2 });
    const onFlushed = mock.fn();
    Object.assign(log.writes.listener, { onFlushed });
    assert.deepEqual([coordinate(log).durable, log.committableOffset], [undefined, 1]);
    const [second, third] = [1, 2, 3].map(() => coordinate(log).durable);
    assert.deepEqual([third, log.committableOffset], [undefined, 0]);
    await run();
    assert.deepEqual([await stateOf(second), log.committableOffset, onFlushed.mock.callCount()], ['resolved', 4, 2]);
  });

  test('is retried a second after the write of a later batch has failed it', async () => {
    const { log, faults, run } = logFixture({ flushMessages: 2 }, 'always');
    produce(log);
    await run(10);
    faults.set('write 0.log', 'ENOSPC');
    const { durable } = produce(log);
    await run(10);
    assert.deepEqual([await stateOf(durable), durableEnd(log)], ['rejected', 0]);
    await run(1000);
    assert.deepEqual([durableEnd(log), log.committableOffset], [1, 1]);
  });

  test('required by flush.messages leaves out the leader epochs, for which the recovery point still waits', async () => {
    const fixture = logFixture();
    const { log, faults, finish } = fixture;
    faults.set('create leader-epoch-checkpoint.async.tmp', 'ENOSPC');
    assert.deepEqual(await flushedFiles(fixture, () => produce(log).durable), [
      '0.log',
      'partition.metadata',
      't-0',
      '/',
    ]);
    assert.deepEqual(await flushedFiles(fixture, () => produce(log, undefined, 1).durable), ['0.log']);
    await assert.rejects(finish(log.flush()), { ...STORAGE_FAILED, retriable: true });
    assert.deepEqual([log.committableOffset, log.recoveryPoint], [2, 0]);
    faults.clear();
    await finish(log.flush());
    assert.equal(log.recoveryPoint, 2);
  });

  test('required by flush.messages does not wait for a running flush to write the leader epochs', async (context) => {
    const { log, fileSystem, run } = filledLog(1);
    context.mock.method(fileSystem, 'replaceFileAsync', () => new Promise(() => undefined));
    const flushed = log.flush();
    await run();
    const { durable } = produce(log);
    await run();
    assert.deepEqual([await stateOf(flushed), await stateOf(durable)], ['pending', 'resolved']);
  });

  test('is awaited only by the duplicates and follower appends that depend on it', async () => {
    const { log, run } = logFixture({ flushMessages: 2 }, 'always');
    const send = (sequence) => produce(log, data({ sequence })).durable !== undefined;
    assert.deepEqual([0, 1, 2, 0, 1, 2].map(send), [false, true, false, true, true, false]);
    await run(10);
    assert.deepEqual([0, 1, 2].map(send), [false, false, false]);
    const [first, , last] = [3, 4, 5].map((offset) =>
      replicate(log, data({ offset })).durable.then(() => durableEnd(log)),
    );
    await run(10);
    assert.deepEqual([await first, await last], [3, 6]);
  });

  test('does not cover records that replace truncated ones', async () => {
    const { log, disk, finish } = filledLog(3);
    duringSync(disk, () => log.truncateTo(1) && coordinate(log));
    assert.equal(await finish(log.flush().then(() => log.recoveryPoint)), 0);
    assert.equal(log.recoveryPoint, 2);
  });

  for (const [event, act, outcome, offline] of [
    ['is deleted', (log) => log.abandon(), 'rejected', false],
    ['has moved to another directory', (log) => Log.partsOf(log).health.supersede(), 'resolved', false],
    ['is in use', () => undefined, 'rejected', true],
  ]) {
    test(`that hits an I/O error is ${outcome} if the log ${event}`, async () => {
      const { log, disk, faults, run } = filledLog(1);
      faults.set('create leader-epoch-checkpoint.async.tmp', 'EIO');
      duringSync(disk, () => act(log));
      const flushed = log.flush();
      await run();
      assert.deepEqual([await stateOf(flushed), log.offline, log.recoveryPoint], [outcome, offline, 0]);
      assert.match(produce(log).message, offline ? /failed: EIO/ : outcome === 'resolved' ? /moved/ : /closed/);
    });
  }

  test('waits for file descriptors, and then fsyncs the files that it could not open', async () => {
    const { log, faults, run, takeIo } = filledLog(1);
    faults.set('read partition.metadata', 'ENFILE');
    const flushed = log.flush();
    await run(200);
    faults.clear();
    await run(100);
    assert.equal(await stateOf(flushed), 'resolved');
    assert.ok(takeIo('sync').includes('sync partition.metadata'));
  });

  test('fails until a changed start offset is checkpointed', async () => {
    for (const change of [(log) => log.maintenance.advanceStartOffset(1), (log) => log.truncateTo(1)]) {
      const { log, finish } = filledLog(2);
      assert.equal(await log.maintenance.persistStartOffset(), false);
      const results = [false, true];
      log.hosting.listeners.writeStartOffset = async () => results.shift();
      await finish(log.flush());
      change(log);
      await assert.rejects(finish(log.flush()), /start offset/);
      await finish(log.flush());
      assert.deepEqual(results, []);
      results.push(true);
      assert.equal(await log.maintenance.persistStartOffset(), true);
    }
  });
});

describe('a truncation', () => {
  for (const [name, truncate, expected, remaining] of [
    ['to an earlier segment', (trimmer) => trimmer.truncateTo(1), 'rename 8, rename 4, sync t-0, truncate 0', 0],
    ['within the active segment', (trimmer) => trimmer.truncateTo(8), 'truncate 8', 8],
    [
      "to a segment's base offset",
      (trimmer) => trimmer.truncateFully(4, 4),
      'rename 0, rename 8, sync t-0, truncate 4',
      4,
    ],
    ['to the first offset', (trimmer) => trimmer.truncateFully(0, 0), 'rename 8, rename 4, sync t-0, truncate 0', 0],
    ['to a lower start', (trimmer) => trimmer.truncateFully(2, 2), 'rename 0, rename 4, rename 8, create 2', 2],
    ['to the end', (trimmer) => trimmer.truncateFully(9, 9), 'create 9, rename 0, rename 4, rename 8', 9],
  ]) {
    test(`${name} changes files in an order that leaves no gap after a crash`, async () => {
      const { log, takeIo, run } = filledLog(9);
      const { offsets, snapshots } = Log.partsOf(log);
      const trimmer = new LogTrimmer(Log.partsOf(log));
      const calls = [];
      log.hosting.listeners.onTruncated = async () => void calls.push('truncated');
      offsets.compactionReached(8);
      trimmer.settleSwap = () => calls.push('swap');
      log.onTrim(() => calls.push('trim'));
      log.updateHighWatermark(0);
      Log.partsOf(log).gaps.forbidNewGaps();
      takeIo();
      truncate(trimmer);
      const changes = takeIo('rename', 'create', 'truncate', 'sync').filter((name) => /\.log$|t-0/.test(name));
      assert.equal(changes.join(', ').replaceAll('.log', ''), expected);
      assert.deepEqual(
        [calls, log.truncations, offsets.cleanedTo],
        [['swap', 'trim', 'truncated'], 1, Math.min(8, remaining)],
      );
      assert.deepEqual([log.highWatermark, snapshots.offsets], [log.startOffset, remaining === 8 ? [4, 8] : []]);
      await run();
      takeIo();
      coordinate(log);
      assert.deepEqual(takeIo('sync'), [], 'a background flush has made it durable');
    });
  }

  for (const [operation, code, offline] of [
    ['create 20.log', 'ENOSPC', false],
    ['create 20.log', 'EIO', true],
    ['rename 0.log', 'EIO', true],
  ]) {
    test(`that fails with ${code} in ${operation} leaves the log ${offline ? 'offline' : 'online'}`, () => {
      const { log, faults } = filledLog(5);
      faults.set(operation, code);
      assert.throws(() => log.truncateFullyAndStartAt(20), offline ? STORAGE_FAILED : { code });
      assert.deepEqual([log.offline, log.endOffset], [offline, 5]);
    });
  }

  test('lets appends continue before the leader epochs are written, but not before it is durable', async (context) => {
    const { log, fileSystem, finish, takeIo } = filledLog(3);
    context.mock.method(fileSystem, 'replaceFileAsync', () => new Promise(() => undefined));
    log.updateHighWatermark(0);
    log.truncateTo(1);
    takeIo();
    const synced = log.afterTruncationSync();
    assert.equal(await stateOf(synced), 'pending');
    await finish(synced);
    const syncs = takeIo('sync');
    assert.ok(syncs.includes('sync 0.log') && syncs.includes('sync t-0'), String(syncs));
    assert.ok(coordinate(log).ok);
    assert.deepEqual([takeIo('sync'), log.recoveryPoint], [[], 0]);
  });

  test('survives a power failure before the leader epochs are written', async (context) => {
    const { log, disk, dependencies, fileSystem, finish } = logFixture();
    for (const leaderEpoch of [0, 0, 1]) produce(log, undefined, leaderEpoch);
    await finish(log.flush());
    context.mock.method(fileSystem, 'replaceFileAsync', () => new Promise(() => undefined));
    log.updateHighWatermark(0);
    log.truncateTo(1);
    await finish(log.afterTruncationSync());
    produce(log, undefined, 2);
    log.writes.writeNow();
    Log.partsOf(log).segments.active.file.use().syncNow();
    disk.losePower();
    const { directory, topic, partition, config } = log;
    const options = { directory, topic, partition, config, recoveryPoint: 3 };
    const recovered = await finish(openLog(options, { ...dependencies, fileSystem: disk.boot() }));
    assert.deepEqual(
      [recovered.endOffset, recovered.epochs.epochOf(0), recovered.epochs.epochOf(1), recovered.epochs.latest],
      [2, 0, 2, 2],
    );
  });

  test('whose flush fails does not keep its caller waiting', async () => {
    const { log, faults, finish } = filledLog(3);
    log.updateHighWatermark(0);
    log.truncateTo(1);
    faults.set('sync 0.log', 'EIO');
    await finish(log.afterTruncationSync());
    assert.equal(log.offline, true);
  });

  test('corrects the checkpointed recovery point before the next roll, unless that was done in the background', async () => {
    for (const [isWritten, truncatesAgain, writes] of [
      [true, false, 0],
      [false, false, 1],
      [true, true, 1],
    ]) {
      const { log } = filledLog(3);
      const { checkpoints } = Log.partsOf(log);
      const { listeners } = log.hosting;
      listeners.writeRecoveryPointNow = mock.fn();
      listeners.onTruncated = async () => isWritten;
      const rewriting = checkpoints.rewriteAfterTruncation();
      listeners.onTruncated = undefined;
      if (truncatesAgain) log.truncateTo(2);
      await rewriting;
      appendEach(log, Array(9).fill('v'));
      assert.equal(listeners.writeRecoveryPointNow.mock.callCount(), writes);
    }
  });
});

for (const [name, config, act] of [
  ['after a truncation', {}, (log) => log.truncateTo(3) && coordinate(log)],
  ['before a roll', { syncsBeforeRoll: true }, (log) => coordinate(log)],
  ['before a gap', {}, (log) => replicate(log, data({ offset: 2 ** 32 }))],
]) {
  test(`a failed fsync ${name} takes the log offline, unless the cause is file descriptor exhaustion`, () => {
    for (const code of ['ENOSPC', 'EMFILE']) {
      const { log, faults } = filledLog(4, config);
      faults.set('sync 0.log', code);
      assert.deepEqual([act(log).ok, log.offline], [false, code === 'ENOSPC']);
    }
  });
}

describe('a producer snapshot from which recovery resumes', () => {
  const flush = (log: Log) => Log.partsOf(log).durability.flush({ withSnapshot: true });
  const toRescan = (log: Log) => Log.partsOf(log).durability.resumeSnapshots.bytesToRescan / BATCH_BYTES;

  test("is written by a flush that fsyncs the indexes, and replaces older snapshots except the previous one and the one at the segment's base offset", async () => {
    const fixture = filledLog(5);
    const { log } = fixture;
    for (const [unscanned, offsets] of [
      [2, [4, 6]],
      [1, [4, 6, 7]],
      [1, [4, 7, 8]],
    ]) {
      coordinate(log);
      assert.equal(toRescan(log), unscanned);
      assert.ok((await flushedFiles(fixture, () => flush(log))).includes('4.index'));
      assert.deepEqual([toRescan(log), Log.partsOf(log).snapshots.offsets], [0, offsets]);
    }
    log.truncateTo(7);
    await fixture.run();
    assert.equal(toRescan(log), 3);
  });

  test('lets recovery skip earlier batches, which are still deduplicated', async () => {
    const { log, finish, reopen } = filledLog(3);
    await finish(flush(log));
    coordinate(log);
    log.abandon();
    const recovered = await reopen({ cleanShutdown: false, recoveryPoint: 3 });
    assert.deepEqual([toRescan(recovered), recovered.recoveryPoint], [1, 4]);
    assert.equal(produce(recovered, data()).duplicate, true);
    assert.equal((await recovered.reader.maxTimestampOffset()).offset, 2);
    recovered.maintenance.roll();
    assert.equal(toRescan(recovered), 0);
  });

  for (const [event, prepare, offsets, warnings] of [
    ['an index cannot be written', ({ faults }) => faults.set('write 0.index', 'ENOSPC'), [], 1],
    ['it cannot be written', ({ faults }) => faults.set('write 2.snapshot', 'ENOSPC'), [], 1],
    [
      'the segment rolls meanwhile',
      ({ log, disk }) => duringSync(disk, () => appendEach(log, ['a', 'b', 'c'])),
      [4],
      0,
    ],
  ]) {
    test(`is skipped if ${event}`, async () => {
      const fixture = filledLog(2);
      prepare(fixture);
      await fixture.finish(flush(fixture.log));
      assert.deepEqual([Log.partsOf(fixture.log).snapshots.offsets, fixture.messages.length], [offsets, warnings]);
    });
  }
});

describe('closing and opening', () => {
  test('closing fsyncs the active indexes and a snapshot, and closes every file', async () => {
    for (const [count, files] of [
      [0, []],
      [2, ['0.index', '0.timeindex', '2.snapshot', 't-0']],
    ]) {
      const fixture = filledLog(count);
      await flushedFiles(fixture);
      assert.deepEqual(await flushedFiles(fixture, () => fixture.log.close()), files);
      assert.equal(Log.partsOf(fixture.log).files.count, 0);
    }
  });

  test('missing records below the recovery point count as lost, unless a truncation can explain them', async () => {
    for (const [options, isLost] of [
      [{ recoveryPoint: 4 }, false],
      [{ recoveryPoint: 6 }, true],
      [{ recoveryPoint: 6, cleanShutdown: false, highWatermark: 6 }, true],
      [{ recoveryPoint: 6, cleanShutdown: false, highWatermark: 5 }, false],
      [{ recoveryPoint: 5, cleanShutdown: false, highWatermark: 5 }, false],
    ]) {
      const { log, finish, fileSystem, reopen } = filledLog(6);
      await finish(log.close());
      fileSystem.remove(pathOf('4.log'));
      const reopened = await reopen(options);
      assert.deepEqual(reopened.reader.lostRecords, isLost ? [{ endOffset: 6, wereLast: true }] : []);
      assert.equal(Log.partsOf(reopened).checkpoints.isRecoveryPointTooHigh, options.recoveryPoint > 4);
    }
  });

  test('a corrupt partition.metadata is tolerated only after a crash, and an I/O error always fails the open', async () => {
    const { overwrite, reopen, faults, messages } = filledLog(1);
    overwrite('partition.metadata', 0, 0);
    await assert.rejects(reopen(), { code: 'CORRUPT_PARTITION_METADATA', remedy: /topic id/ });
    assert.equal((await reopen({ cleanShutdown: false })).topicId, undefined);
    assert.match(messages[0].error, /no valid topic id/);
    faults.set('sync 0.log', 'EIO');
    await assert.rejects(reopen({ cleanShutdown: false }), { code: 'EIO' });
    await reopen({ cleanShutdown: false, durableLater: true });
    faults.set('read partition.metadata', 'EACCES');
    await assert.rejects(reopen({ cleanShutdown: false }), { code: 'EACCES' });
  });

  test('a log is created only in an empty directory, which a failure leaves empty', () => {
    const { dependencies, faults, fileSystem } = logFixture();
    assert.throws(() => newLog('/t-0', {}, dependencies), { code: 'DIRECTORY_NOT_EMPTY' });
    for (const operation of ['create 0.index', 'write partition.metadata.new']) {
      faults.set(operation, 'ENOSPC');
      assert.throws(() => newLog('/u-0', {}, dependencies), { code: 'ENOSPC' });
      assert.deepEqual(fileSystem.list('/u-0'), []);
    }
  });

  test('a failure to write a config marker file is logged, and the marker stays in effect in memory', () => {
    const { log, faults, messages } = logFixture();
    faults.set('create sluice-has-b', 'ENOSPC');
    for (const name of ['a', 'b']) log.marks.add(name);
    assert.deepEqual([log.marks.names, messages.map(({ reason }) => reason)], [['a', 'b'], ['ENOSPC']]);
  });
});

test('neither a flush retry nor a delayed deletion keeps the process alive or outlives the log', async (context) => {
  const { log, clock, faults, run, takeIo } = filledLog(5, { flushMessages: 6 });
  const after = context.mock.method(clock, 'after');
  faults.set('write 4.log', 'ENOSPC');
  produce(log);
  log.maintenance.applyRetention(Infinity, 4);
  await run();
  assert.deepEqual(
    after.mock.calls.map((call) => call.arguments[2]),
    Array(2).fill({ keepsProcessAlive: false }),
  );
  log.abandon();
  takeIo();
  await run(60_000);
  assert.deepEqual([takeIo('create', 'sync', 'remove'), clock.nextMs], [[], undefined]);
});

test('no operation leaks a file descriptor', async () => {
  const { log, fileSystem, finish } = logFixture({ indexIntervalBytes: 0 });
  const opens = ['open', 'openExisting', 'openReadOnly'].map((method) => mock.method(fileSystem, method));
  replicate(log, data({ transactional: true }), marker({ offset: 1 }), data({ offset: 2, id: 1 }));
  log.setTopicId(TOPIC_ID);
  log.truncateTo(2);
  const { epochs, indexes } = Log.partsOf(log);
  epochs.writeTemporary(2);
  epochs.renameTemporary();
  await finish(log.close());
  for (const { result } of opens.flatMap((open) => open.mock.calls))
    assert.throws(() => result.size(), { code: 'EBADF' }, result.path);
  assert.equal(indexes.totalBytes, 0);
});

test('a log that ends below its recovery point can roll and close without checkpoint files', async () => {
  const { reopen, finish } = filledLog(1);
  const log = await reopen({ recoveryPoint: 5 });
  log.maintenance.roll();
  await finish(log.close());
  assert.deepEqual(baseOffsets(log), [0, 1]);
});

test('the checkpoint of the start offset is corrected once after a truncation, and not after a failed write', async () => {
  for (const isFlushed of [false, true]) {
    const { log, faults, run } = filledLog(2);
    const writeStartOffsetNow = mock.fn();
    Object.assign(log.hosting.listeners, { writeStartOffsetNow, writeStartOffset: async () => true });
    faults.set('write 0.log', 'EAGAIN');
    const failTwice = () => assert.ok(!coordinate(log).ok && !coordinate(log).ok);
    failTwice();
    log.truncateTo(1);
    if (isFlushed) await run();
    failTwice();
    assert.equal(writeStartOffsetNow.mock.callCount(), isFlushed ? 0 : 1);
  }
});

test('a truncation that waits for file descriptors blocks appends, and a later I/O error fails the log', async () => {
  const { log, faults, run } = filledLog(5);
  log.hosting.listeners.onFailure = mock.fn();
  faults.set('sync t-0', 'EMFILE');
  log.truncateTo(1);
  await run(200);
  assert.match(produce(log).message, /waiting for file descriptors/);
  faults.set('sync t-0', 'EIO');
  assert.throws(() => log.maintenance.roll(), { code: 'EIO' });
  assert.ok(log.offline);
  await run(200);
  assert.equal(log.hosting.listeners.onFailure.mock.callCount(), 1);
});

test('a flush that starts during another one waits for it, even if it has nothing more to fsync', async () => {
  const { log, disk, clock, run } = filledLog(1);
  disk.syncDelay = (path) => (path.endsWith('.log') ? new Promise((resolve) => clock.after(5, resolve)) : undefined);
  void log.flush();
  await run();
  const second = log.flush();
  await run();
  assert.equal(await stateOf(second), 'pending');
  log.setConfig({ ...log.config, syncsBeforeRoll: true });
  disk.fault = (operation) => (operation === 'sync' ? { code: 'EIO' } : undefined);
  assert.throws(() => log.maintenance.roll(), { code: 'EIO' }, 'a roll does not rely on the running fsync either');
});

test('three logs of a directory fsync at a time, and the appends to a waiting log share its fsync', async () => {
  const { disk, clock, run, dependencies, takeIo } = logFixture();
  const logs = Array.from({ length: 4 }, (_, index) => newLog(`/u-${index}`, {}, dependencies));
  for (const log of logs) appendEach(log, ['a']);
  await run();
  disk.syncDelay = () => new Promise((resolve) => clock.after(10, resolve));
  takeIo();
  for (const log of logs) appendEach(log, ['b']);
  await run(5);
  appendEach(logs[3]!, ['c']);
  await run(14);
  assert.deepEqual([takeIo('sync').length, durableEnd(logs[3]!)], [3, 1]);
  await run(100);
  assert.deepEqual([takeIo('sync').length, durableEnd(logs[3]!)], [1, 3]);
});

test('the fsyncs of a wide topic do not hold up those of another topic', async () => {
  const { disk, clock, run, dependencies, log: model } = logFixture();
  const create = (topic, partition) =>
    createLog({ directory: `/${topic}-${partition}`, topic, partition, config: model.config }, dependencies);
  const wide = Array.from({ length: 100 }, (_, partition) => create('wide', partition));
  const offsets = create('offsets', 0);
  disk.syncDelay = () => new Promise((resolve) => clock.after(10, resolve));
  for (const log of wide) produce(log);
  await run(1);
  const done = coordinate(offsets).durable.then(() => wide.filter((log) => durableEnd(log) > 0).length);
  await run(1000);
  assert.ok((await done) <= 6, `${await done} partitions came first`);
});

test('a log can begin at any offset without a topic id, and flush.messages=0 requires no flush', async () => {
  const fixture = logFixture({ flushMessages: 0 });
  const log = createLog(
    { directory: '/u-0', topic: 'u', partition: 0, config: fixture.log.config, startOffset: 5 },
    fixture.dependencies,
  );
  log.writes.beginEpoch(0);
  assert.deepEqual([log.recoveryPoint, await flushedFiles({ ...fixture, log })], [5, ['u-0', '/']]);
  assert.equal(fixture.fileSystem.exists('/u-0/partition.metadata'), false);
  const { firstOffset, startOffset, durable } = produce(log);
  assert.deepEqual([firstOffset, startOffset, durable], [5, 5, undefined]);
});
