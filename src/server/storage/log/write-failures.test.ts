import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { UNFLUSHED } from '../base/log-config.test-support.ts';
import { data, marker, plain } from '../producers/producers.test-support.ts';
import { appendEach, FIRST_TIMESTAMP } from './log.test-support.ts';
import {
  BATCH_BYTES,
  coordinate,
  errorOf,
  filledLog,
  logFixture,
  produce,
  replicate,
  stateOf,
} from './log-fixture.test-support.ts';

const { NONE, KAFKA_STORAGE_ERROR } = ErrorCode;
const QUEUE = { queue: { keepIdsMs: 0, keepFinishedMs: 0, keepFinishedJobs: 0, maxJobs: 10 } };

for (const mode of ['never', 'always']) {
  describe(`sluice.log.writer.thread=${mode}`, () => {
    for (const [failure, errors, offline] of [
      ['a transient write error', { 'write 1.log': 'EAGAIN' }, false],
      ['a failed roll', { 'create 1.log': 'EMFILE' }, false],
      ['an I/O error', { 'write 1.log': 'EIO' }, true],
      ['a torn write', { 'write 1.log': 'EAGAIN', 'truncate 1.log': 'EAGAIN' }, true],
    ]) {
      test(`${failure} drops all staged batches and leaves the log ${offline ? 'offline' : 'online'}`, async () => {
        const { log, faults, events, writer, run } = logFixture({ segmentBytes: BATCH_BYTES }, mode);
        appendEach(log, ['v']);
        for (const [operation, code] of Object.entries(errors)) faults.set(operation, code);
        produce(log, plain(), 1);
        produce(log, plain(), 2);
        const waits = [log.flush(), log.writes.pending()];
        await run(10);
        assert.deepEqual(await Promise.all(waits.map(stateOf)), ['rejected', 'resolved']);
        assert.deepEqual([events, log.offline], [[BATCH_BYTES, 'dropped'], offline]);
        assert.deepEqual([log.nextOffset, log.epochs.latest, writer.backlog.bytes], [1, 0, 0]);
        faults.clear();
        assert.equal(errorOf(produce(log)), offline ? KAFKA_STORAGE_ERROR : NONE);
        await run(10);
        assert.deepEqual(events.slice(2), offline ? [] : [BATCH_BYTES]);
      });
    }

    test('the rollback of a failed write is durable before the next write', async () => {
      const { log, faults, takeIo, run } = logFixture(UNFLUSHED, mode);
      faults.set('write 0.log', 'EAGAIN');
      coordinate(log);
      await run(1);
      assert.deepEqual([takeIo('truncate'), log.epochs.entries], [['truncate 0.log'], []]);
      faults.clear();
      for (const expected of [['sync 0.log', 'sync t-0', 'write 0.log'], ['write 0.log']]) {
        coordinate(log);
        await run(1);
        assert.deepEqual(takeIo('sync', 'write'), expected);
      }
    });

    test('staged records do not use the reserve of a disk that has filled up', async () => {
      const { log, diskSpace, events, takeIo, run } = logFixture({ segmentBytes: BATCH_BYTES }, mode);
      appendEach(log, ['v']);
      produce(log);
      takeIo();
      diskSpace.isFull = true;
      await run(10);
      assert.deepEqual([events.at(-1), takeIo('write', 'create'), log.offline], ['dropped', [], false]);
    });

    for (const [name, config, reservedFor, takesRecords, takesMarkers] of [
      ['an ordinary topic accepts nothing', {}, ['append', 'jobState'], false, false],
      ['an internal topic uses the reserve', { policy: { usesDiskReserve: true } }, ['append'], true, true],
      ['an internal topic without a reserve accepts nothing', { policy: { usesDiskReserve: true } }, [], false, false],
      ['a queue accepts only control batches', QUEUE, ['append', 'jobState'], false, true],
      ['a queue without a reserve accepts nothing', QUEUE, ['append'], false, false],
    ]) {
      test(`on a full disk, ${name}`, async () => {
        const { log, diskSpace, run } = logFixture(config, mode);
        assert.deepEqual([log.space.isFull, log.space.allowsClaimedWrites], [false, true]);
        Object.assign(diskSpace, { isFull: true, reservedFor });
        assert.deepEqual([log.space.isFull, log.space.allowsClaimedWrites], [!takesRecords, takesMarkers]);
        assert.equal(replicate(log, marker()).ok, takesMarkers);
        assert.equal(replicate(log, marker({ offset: 1 }), data({ offset: 2 })).ok, takesRecords);
        const accepted = log.nextOffset;
        await run(10);
        assert.deepEqual([log.endOffset, log.offline], [accepted, false]);
      });
    }
  });
}

test('an immediate write is rejected if the staged batches before it are dropped', () => {
  const { log, faults, events } = logFixture({ segmentMs: 10 });
  produce(log);
  produce(log, data({ timestamp: FIRST_TIMESTAMP + 11 }));
  faults.set('create 1.log', 'EMFILE');
  assert.equal(errorOf(coordinate(log)), KAFKA_STORAGE_ERROR);
  assert.deepEqual([log.nextOffset, events], [1, ['dropped', BATCH_BYTES]], 'the drop is reported first');
});

test('an onDropped listener can append at the offsets of the dropped batches', async () => {
  const { log, faults, events, run } = logFixture({}, 'always');
  log.writes.listener.onDropped = () => {
    faults.clear();
    assert.equal(produce(log, data()).firstOffset, 0);
  };
  faults.set('write 0.log', 'EAGAIN');
  produce(log, data());
  await run(10);
  assert.deepEqual(events, [BATCH_BYTES]);
});

for (const [name, act, warnings] of [
  ['the disk fills up', ({ diskSpace }) => diskSpace.noteFull(), 1],
  ['the log is deleted', ({ log }) => log.abandon(), 0],
  ['the directory stops', ({ writer }) => writer.stop(), 0],
]) {
  test(`a queued background write is skipped if ${name} first`, async () => {
    const fixture = logFixture({}, 'always');
    const { log, events, messages, takeIo, run } = fixture;
    produce(log);
    log.writes.start();
    act(fixture);
    await run(10);
    assert.deepEqual([events, takeIo('write'), log.writes.hasJob, messages.length], [['dropped'], [], false, warnings]);
  });
}

test('deleting a log drops the records of an in-flight write without waiting for it', async () => {
  const { log, events, run } = logFixture({}, 'always');
  produce(log);
  await run();
  log.abandon();
  assert.throws(() => log.maintenance.roll(), { code: 'STORAGE_FAILED' });
  assert.ok(log.writes.hasJob);
  await run(1);
  assert.deepEqual([log.endOffset, log.nextOffset, events], [0, 0, ['dropped']]);
});

test('a rejected append does not require a flush of the records before it', () => {
  const { log, diskSpace } = filledLog(2, UNFLUSHED);
  log.setConfig({ ...log.config, flushMessages: 1 });
  diskSpace.isFull = true;
  assert.deepEqual([produce(log).ok, log.committableOffset], [false, 2]);
});

test('records that replace dropped or truncated ones get their own required flush', async () => {
  for (const remove of [({ log }) => log.truncateTo(0), ({ faults }) => faults.set('write 0.log', 'EAGAIN')]) {
    const { log, faults, run } = logFixture();
    produce(log);
    remove({ log, faults });
    await run();
    faults.clear();
    assert.equal(await stateOf(produce(log).durable), 'pending');
  }
});

test('expectRetry and hasAppended need only a complete batch header', () => {
  for (const length of [60, 61]) {
    const { log } = logFixture();
    log.producers.expectRetry(data().subarray(0, length));
    assert.equal(produce(log, data({ sequence: 1 })).ok, length < 61);
    produce(log, data({ id: 1 }));
    assert.equal(log.producers.hasAppended(data({ id: 1 }).subarray(0, length)), length === 61);
  }
});

test('only ENOSPC marks the disk as full, and the end of an outage is logged with its duration', () => {
  for (const [code, remedy] of [
    ['ENOSPC', /Free space/],
    ['EMFILE', /ulimit/],
  ]) {
    const { log, faults, clock, messages, diskSpace } = logFixture();
    faults.set('write 0.log', code);
    for (const ms of [5, 59_999, 1]) {
      clock.advance(ms);
      coordinate(log);
    }
    assert.deepEqual([diskSpace.isFull, messages.length], [code === 'ENOSPC', 2]);
    assert.match(messages[0].remedy, remedy);
    faults.clear();
    diskSpace.isFull = false;
    coordinate(log);
    assert.equal(messages[2].forMs, 60_000);
  }
});
