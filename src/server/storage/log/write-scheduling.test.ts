import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { AssertionError } from '../../../common/base/assert.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { UNFLUSHED } from '../base/log-config.test-support.ts';
import { data, marker, plain } from '../producers/producers.test-support.ts';
import { appendEach, FIRST_TIMESTAMP, newLog, readAll } from './log.test-support.ts';
import { Log } from './log.ts';
import {
  BATCH_BYTES,
  coordinate,
  durableEnd,
  errorOf,
  filledLog,
  logFixture,
  produce,
  replicate,
  stateOf,
  writeControls,
} from './log-fixture.test-support.ts';

describe('staging', () => {
  test('an I/O batch stages the first append of at most eight logs, and the second append of any log', () => {
    const { dependencies } = logFixture();
    const logs = Array.from({ length: 10 }, (_, partition) => newLog(`/new-${partition}`, {}, dependencies));
    for (const log of [...logs, ...logs]) assert.ok(produce(log).ok);
    assert.deepEqual(
      logs.map((log) => log.endOffset),
      [0, 0, 0, 0, 0, 0, 0, 0, 1, 1],
    );
  });

  test('a large batch or a coordinator append is written immediately, after the staged batches', () => {
    const { log, events } = logFixture();
    produce(log);
    produce(log, plain(11_000));
    assert.equal(log.endOffset, 0);
    produce(log, plain(13_000));
    assert.deepEqual([log.endOffset, events], [3, [log.size]]);
    produce(log);
    coordinate(log);
    assert.deepEqual([log.endOffset, log.writes.pending()], [5, undefined]);
  });

  test('staged batches are written early once they reach 256 KiB', () => {
    const { log } = logFixture();
    for (let count = 0; count < 40; count++) produce(log, plain(10 * 1024));
    assert.equal(log.endOffset, 27);
    log.writes.start();
    assert.equal(log.endOffset, 40);
  });

  test('the last request of an I/O batch is staged only if it can share a write', () => {
    for (const earlier of [0, 1]) {
      const { log, clock } = logFixture();
      IoBatch.of(clock).read(() => {
        if (earlier > 0) produce(log);
        IoBatch.of(clock).noteLastRequest();
        produce(log);
        assert.equal(log.endOffset, 1 - earlier);
      }, Buffer.alloc(0));
      assert.equal(log.endOffset, 1 + earlier);
    }
  });

  test("a request's latency includes its immediate write", () => {
    const { log, clock, disk } = logFixture();
    disk.fault = (operation) => void (operation === 'write' && clock.advance(5));
    IoBatch.of(clock).read(() => {
      assert.equal(IoBatch.of(clock).monotonicMs(), 0);
      produce(log, plain(20_000));
      assert.equal(IoBatch.of(clock).monotonicMs(), 5);
    }, Buffer.alloc(0));
  });

  test('a log without a directory writer or listener stages, writes and drops batches', async () => {
    const { dependencies, run } = logFixture();
    const log = newLog('/u-0', {}, { ...dependencies, writer: undefined, diskSpace: undefined });
    produce(log);
    produce(log);
    assert.deepEqual(
      [log.endOffset, log.backpressure.hasCapacity, log.space.isFull, log.backpressure.pauseAfterAppend()],
      [0, true, false, undefined],
    );
    await writeControls(log).useThreadDuring(run());
    produce(log);
    log.abandon();
    assert.deepEqual([log.endOffset, log.nextOffset], [2, 2]);
  });
});

describe('the writer thread', () => {
  test('batches that arrive during a write share the next one, and each append waits only for its own write', async () => {
    const { log, events, run, writer } = logFixture({}, 'always');
    const first = replicate(log, data()).durable;
    await run();
    const second = replicate(log, data({ offset: 1, sequence: 1 }), data({ offset: 2, sequence: 2 })).durable;
    const waits = [first, writeControls(log).afterJob(), second, log.writes.pending()];
    assert.deepEqual([log.endOffset, log.writes.hasJob, writer.backlog.bytes], [0, true, 3 * BATCH_BYTES]);
    await run(1);
    assert.deepEqual(await Promise.all(waits.map(stateOf)), ['resolved', 'resolved', 'pending', 'pending']);
    await run(1);
    assert.deepEqual([await stateOf(second), events], ['resolved', [BATCH_BYTES, 2 * BATCH_BYTES]]);
    assert.deepEqual([log.writes.hasJob, writeControls(log).afterJob(), writer.backlog.bytes], [false, undefined, 0]);
  });

  test('a single write is limited to about 2 MiB', async () => {
    const { log, events, run } = logFixture({}, 'always');
    const records = plain(750_000);
    for (let count = 0; count < 5; count++) produce(log, Buffer.from(records));
    await run(10);
    assert.deepEqual(events, [records.length, 3 * records.length, records.length]);
  });

  test("a follower's write overtakes a producer's, unless it is over four times as large", async () => {
    for (const [bytes, ends] of [
      [3000, [0, 1]],
      [5000, [1, 0]],
    ]) {
      const { log, dependencies, run } = logFixture({}, 'always');
      const follower = newLog('/u-0', {}, dependencies);
      produce(log, plain(1000));
      replicate(follower, plain(bytes));
      await run(1);
      assert.deepEqual([log.endOffset, follower.endOffset], ends);
    }
  });

  for (const [name, act, endOffset] of [
    ['a synchronous append', (log) => appendEach(log, ['v']), 3],
    ['a roll', (log) => log.maintenance.roll(), 2],
    ['a truncation', (log) => log.truncateTo(1), 1],
    ['closing the log', (log) => void log.close(), 2],
  ]) {
    test(`${name} first completes the in-flight write and the staged batches`, async () => {
      const { log, run } = logFixture({}, 'always');
      produce(log);
      await run();
      produce(log);
      act(log);
      assert.deepEqual([log.endOffset, log.nextOffset, log.writes.hasJob], [endOffset, endOffset, false]);
      assert.equal(readAll(log, 0).length, endOffset * BATCH_BYTES);
    });
  }

  test('a write that finishes after an fsync needs another fsync', async () => {
    const { log, run, takeIo } = logFixture(UNFLUSHED, 'always');
    appendEach(log, ['v']);
    void log.flush();
    produce(log);
    await run(1);
    takeIo();
    await Promise.all([log.flush(), run()]);
    assert.deepEqual([takeIo('sync'), log.recoveryPoint], [['sync 0.log'], 2]);
  });

  test('index entries are written separately, and a failed index write is retried after the next append', async () => {
    const { log, run, takeIo, faults } = logFixture({ indexIntervalBytes: 0 }, 'always');
    for (let sequence = 0; sequence < 70; sequence++)
      produce(log, data({ sequence, transactional: true, timestamp: FIRST_TIMESTAMP + sequence }));
    coordinate(log, marker());
    await run(2);
    assert.deepEqual([log.endOffset, takeIo('write')], [71, ['write 0.log', 'write 0.log']]);
    faults.set('write 0.index', 'EAGAIN');
    await run(10);
    assert.deepEqual(takeIo('write'), ['write 0.index']);
    faults.clear();
    produce(log);
    await run(1);
    log.writes.writeNow();
    assert.deepEqual(takeIo('write'), ['write 0.log', 'write 0.index', 'write 0.timeindex', 'write 0.txnindex']);
    appendEach(log, Array(70).fill('v'));
    assert.ok(takeIo('write').includes('write 0.index'), 'synchronous appends write their own entries again');
  });

  test('a log switches to the writer thread after three slow writes, but not after fast ones', () => {
    for (const [writeMs, written] of [
      [20, 3],
      [1, 30],
    ]) {
      const { log, clock, disk } = logFixture({}, 'auto');
      clock.advance(1000);
      disk.fault = (operation) => void (operation === 'write' && clock.advance(writeMs));
      for (let count = 0; count < 30; count++) coordinate(log);
      assert.equal(log.endOffset, written);
    }
  });

  for (const mode of ['auto', 'never']) {
    test(`during writeback, a log uses the writer thread, if enabled, until its queued writes finish (${mode})`, async () => {
      const { log, run } = logFixture({}, mode);
      const writeback = writeControls(log).useThreadDuring(run().then(() => assert.fail('the flush fails')));
      coordinate(log);
      await assert.rejects(writeback);
      coordinate(log);
      assert.equal(log.endOffset, mode === 'auto' ? 0 : 2);
      await run(2);
      coordinate(log);
      assert.equal(log.endOffset, 3);
    });

    test(`for five seconds after a large flush, only large writes use the writer thread, if enabled (${mode})`, async () => {
      const { log, run } = logFixture({}, mode);
      await writeControls(log).useThreadDuring(run());
      await run(4990);
      coordinate(log);
      produce(log, plain(16_000));
      await run();
      assert.equal(log.endOffset, mode === 'auto' ? 1 : 2);
      await run(10);
      produce(log, plain(16_000));
      assert.equal(log.endOffset, 3);
    });
  }

  test('under bulk load, a small batch follows a staged large one into the writer thread', async () => {
    const { log, run } = logFixture({}, 'auto');
    await writeControls(log).useThreadDuring(run());
    produce(log, plain(16_000));
    coordinate(log);
    assert.equal(log.endOffset, 0);
    await run(10);
    assert.equal(log.endOffset, 2);
  });
});

describe('backpressure', () => {
  /** Producers are slowed down from two staged batches on, and the backlog is full at four. */
  function withBacklog(batches: number, mode = 'always') {
    const fixture = logFixture({}, mode);
    Object.assign(fixture.writer.backlog, { maxAdmittedBytes: 1.5 * BATCH_BYTES, maxBytes: 4 * BATCH_BYTES });
    for (let count = 0; count < batches; count++) produce(fixture.log);
    return fixture;
  }

  function assertNoBackpressure({ backpressure }: Log): void {
    assert.deepEqual(
      [backpressure.hasCapacity, backpressure.untilCapacity(1), backpressure.pauseAfterAppend()],
      [true, undefined, undefined],
    );
  }

  test('is not applied with a short backlog, or without the writer thread', () => {
    assertNoBackpressure(withBacklog(1).log);
    assertNoBackpressure(withBacklog(5, 'never').log);
  });

  test('large requests to any log of the directory wait until the backlog is short', async () => {
    const { dependencies, run } = withBacklog(3);
    const { backpressure } = newLog('/u-0', {}, dependencies);
    assert.deepEqual([backpressure.hasCapacity, backpressure.pauseAfterAppend()], [false, undefined]);
    const admitted = backpressure.untilCapacity(1000);
    await run(1);
    assert.equal(await stateOf(admitted), 'pending');
    await run(1);
    assert.deepEqual([await stateOf(admitted), backpressure.hasCapacity], ['resolved', true]);
  });

  for (const outcome of ['written', 'dropped']) {
    test(`a producer is paused until its own batches are ${outcome}, even if the backlog stays long`, async () => {
      const { log, dependencies, faults, run } = withBacklog(3);
      const paused = log.backpressure.pauseAfterAppend();
      await run(1);
      assert.equal(await stateOf(paused), 'pending');
      assert.ok(produce(log).ok && produce(newLog('/u-0', {}, dependencies), plain(1000)).ok);
      if (outcome === 'dropped') faults.set('write 0.log', 'EAGAIN');
      await run(1);
      assert.deepEqual([await stateOf(paused), log.backpressure.hasCapacity], ['resolved', false]);
    });
  }

  test('a stalled disk resumes paused producers, and rejects appends only once the backlog is full', async () => {
    const { log, thread, run } = withBacklog(3);
    thread.jobMs = 10_000;
    const waits = Promise.all([log.backpressure.pauseAfterAppend(), log.backpressure.untilCapacity(1)]);
    await run(5000);
    assert.equal(await stateOf(waits), 'resolved');
    assertNoBackpressure(log);
    assert.deepEqual([produce(log), produce(log)].map(errorOf), [ErrorCode.NONE, ErrorCode.REQUEST_TIMED_OUT]);
    await run(5000);
    assert.ok(produce(log).ok && produce(log).ok, 'a full backlog alone rejects nothing');
  });

  test('a backlog of blocked writes does not pause producers indefinitely', async () => {
    for (const wait of [(log) => log.backpressure.pauseAfterAppend(), (log) => log.backpressure.untilCapacity(1)]) {
      const { log, run } = withBacklog(3);
      writeControls(log).blockUntil(new Promise(() => undefined));
      const paused = wait(log);
      await run(1000);
      assert.deepEqual([await stateOf(paused), log.endOffset], ['resolved', 0]);
    }
  });
});

describe('blocked writes', () => {
  test('batches are staged until writes are unblocked', async () => {
    const { log, clock, run } = logFixture();
    writeControls(log).blockUntil(new Promise((resolve) => clock.after(10, resolve)));
    assert.throws(() => writeControls(log).blockUntil(Promise.resolve()));
    coordinate(log);
    await run(9);
    assert.equal(log.endOffset, 0);
    await run(1);
    assert.equal(log.endOffset, 1);
  });

  test('a blocked log stages at most 32 MiB', async () => {
    const { log } = logFixture({}, 'always');
    writeControls(log).blockUntil(Promise.resolve());
    const records = plain(1_000_000);
    const errors = Array.from({ length: 35 }, () => errorOf(produce(log, Buffer.from(records))));
    assert.equal(errors.indexOf(ErrorCode.REQUEST_TIMED_OUT), 34);
    await new Promise(setImmediate);
    assert.ok(produce(log).ok);
  });

  test('a log in another directory takes over the staged batches and their waiters', async () => {
    const [from, to] = [logFixture({}, 'always'), logFixture()];
    Object.assign(from.writer.backlog, { maxAdmittedBytes: 1 });
    writeControls(from.log).blockUntil(new Promise(() => undefined));
    const { durable } = produce(from.log, data());
    const paused = from.log.backpressure.pauseAfterAppend();
    writeControls(to.log).takeOver(from.log);
    assert.deepEqual([await stateOf(paused), from.writer.backlog.bytes, from.log.nextOffset], ['resolved', 0, 0]);
    assert.equal(produce(to.log, data()).duplicate, true);
    await to.run();
    assert.deepEqual([await stateOf(durable), durableEnd(to.log), to.events], ['resolved', 1, [BATCH_BYTES]]);
  });
});

test("takeOver without staged batches keeps the new log's offsets, and redirects the old log's flushes to it", async () => {
  const [from, to] = [filledLog(1), filledLog(1)];
  writeControls(to.log).takeOver(from.log);
  await to.run();
  assert.deepEqual([to.log.nextOffset, to.log.recoveryPoint], [1, 0]);
  await to.finish(from.log.flush());
  assert.deepEqual([from.log.recoveryPoint, to.log.recoveryPoint], [0, 1]);
  produce(from.log);
  assert.throws(() => writeControls(logFixture().log).takeOver(from.log), AssertionError);
});

test('the writer thread writes index entries only in full blocks, and leaks no file handles', async () => {
  const { log, run, takeIo } = logFixture({ indexIntervalBytes: 0 }, 'always');
  for (const [count, indexWrites] of [
    [64, []],
    [1, ['write 0.index']],
  ]) {
    for (let left = count; left > 0; left--) produce(log);
    await run(10);
    assert.deepEqual(
      takeIo('write').filter((name) => name !== 'write 0.log'),
      indexWrites,
    );
  }
  log.abandon();
  assert.equal(Log.partsOf(log).files.count, 0);
});

test('an append triggers a write when exactly 256 KiB are already staged', () => {
  const { log } = logFixture();
  for (let count = 0; count < 33; count++) produce(log, plain(8192 - 70));
  assert.equal(log.size, 33 * 8192);
});
