import assert from 'node:assert/strict';
import { describe, mock, test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { attributes, codecOf, recordCount } from '../../../common/records/batch.ts';
import { CODECS } from '../../../common/records/compression/codecs.ts';
import { SOLE_LEADER, TestReplica } from '../../replication/partition.test-support.ts';
import { readAll } from '../../storage/log/log.test-support.ts';
import { BATCH_BYTES, logFixture, stateOf } from '../../storage/log/log-fixture.test-support.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { LoadQueue } from './load-queue.ts';
import { MAX_LOAD_WAIT_MS, Shard } from './shard.ts';

const PRODUCER = { producerId: 7, producerEpoch: 0 };

/** Lists what it has replayed. */
function newState() {
  const applied: string[] = [];
  return {
    applied,
    replay: (record, { offset, producerId }) => applied.push(`${record}@${offset}${producerId < 0 ? '' : ' pending'}`),
    endTransaction: (producerId, committed) => applied.push(`${committed ? 'commit' : 'abort'} ${producerId}`),
    onLoaded: mock.fn(),
    onUnloaded: mock.fn(),
  };
}

function throwBug(): never {
  throw new Error('bug');
}

/** By default, the partition has one follower, which fetches only in `commit`. */
function setUp(replica = new TestReplica(), options = {}) {
  const logged = [];
  const note = (_message, fields) => void logged.push(fields);
  const logger = { ...silentLogger, info: note, warn: note, error: note, with: mock.fn(() => logger) };
  const [latest, committed, reload] = [newState(), newState(), mock.fn()];
  const defaults = {
    format: {
      encode: (record) => ({ key: Buffer.from('key'), value: Buffer.from(record) }),
      decode: (_key, value) => (String(value) === 'unknown' ? undefined : String(value)),
    },
    createState: (timers) => Object.assign(latest, { timers }),
    createCommittedState: () => committed,
    codec: () => 0,
    loadChunkBytes: () => 100,
    commitTimeoutMs: () => 1000,
  };
  const { clock, partition, log } = replica;
  const shard = new Shard(partition, { ...defaults, ...options }, { clock, logger }, reload);
  const actions = {
    write: (records, { transaction, ...result } = {}) =>
      shard.write(() => ({ records, reply: 'ok', ...result }), errorName, transaction),
    read: (method = 'read') => shard[method](({ applied }) => applied.join(), errorName),
    end: (committed) => shard.endTransaction({ ...PRODUCER, committed, coordinatorEpoch: 0 }, 0).then(errorName),
    load: () => Promise.all([shard.load(), replica.settle()]),
    async commit(offset = log.nextOffset) {
      replica.followerFetch(offset);
      await replica.settle();
    },
  };
  return { ...actions, shard, replica, clock, log, latest, committed, logger, logged, reload };
}

async function loaded(...setup) {
  const fixture = setUp(...setup);
  await fixture.load();
  return fixture;
}

const withRecord = (setup = {}) => new TestReplica({ recordEpochs: [0], ...setup });

describe('requests', () => {
  test('a write is replayed immediately, but acknowledged and readable only once it is committed', async () => {
    const { shard, write, read, commit, latest, logged } = await loaded();
    const replies = [write(['a', 'b']), write([]), read('readLatest'), shard.untilCommitted()];
    assert.deepEqual([latest.applied, await read()], [['a@0', 'b@1'], '']);
    assert.equal(await shard.readLatest(() => ['unaffected'], errorName).then(String), 'unaffected');
    await commit(1);
    assert.equal(await stateOf(Promise.race(replies)), 'pending');
    await commit();
    assert.deepEqual(await Promise.all(replies), ['ok', 'ok', 'a@0,b@1', undefined]);
    assert.deepEqual([await read(), logged], ['a@0,b@1', []]);
    const operation = mock.fn();
    await shard.readLatest(operation, errorName);
    assert.equal(operation.mock.callCount(), 1, 'equal states are not compared');
  });

  test('a state machine only has to implement `replay`, and without createCommittedState, reads wait for pending writes to commit', async () => {
    const createState = () => ({ applied: [], replay: () => undefined });
    for (const createCommittedState of [undefined, createState]) {
      const options = { createState, createCommittedState };
      const { shard, replica, write, end, read, commit } = await loaded(undefined, options);
      const replies = [write(['a'], { transaction: PRODUCER }), end(true), read()];
      assert.equal(await stateOf(replies[2]), createCommittedState ? 'resolved' : 'pending');
      await commit();
      assert.deepEqual(await Promise.all(replies), ['ok', 'NONE', '']);
      shard.close();
      assert.deepEqual([shard.failure, (await loaded(replica, options)).shard.phase], [undefined, 'active']);
    }
  });

  test('a write that times out stays in the log, and `untilCommitted` keeps waiting for it', async () => {
    const { shard, write, clock, commit, latest, committed } = await loaded();
    const onWriteCompleted = mock.fn();
    const [reply, wait] = [write(['a'], { onWriteCompleted }), shard.untilCommitted()];
    clock.advance(1000);
    assert.deepEqual([await reply, await stateOf(wait)], ['COORDINATOR_NOT_AVAILABLE', 'pending']);
    assert.deepEqual(onWriteCompleted.mock.calls[0].arguments, [ErrorCode.COORDINATOR_NOT_AVAILABLE, true]);
    await commit();
    assert.deepEqual([await stateOf(wait), latest.applied, committed.applied], ['resolved', [], ['a@0']]);
  });

  for (const [kind, applied, error] of [
    ['record', 'a@0', 'NOT_COORDINATOR'],
    ['marker', 'commit 7', 'KAFKA_STORAGE_ERROR'],
  ]) {
    test(`a ${kind} whose flush fails on a full disk is committed once there is space, and not before`, async () => {
      const replica = new TestReplica({ state: SOLE_LEADER });
      const { shard, clock, write, end, read } = await loaded(replica);
      const reply = kind === 'record' ? write(['a']) : end(true);
      replica.log.writes.writeNow();
      // Only a checkpoint that must precede the acknowledgment can fail a flush temporarily.
      replica.log.hosting.replaceEarlierStart();
      replica.log.hosting.listeners.writeStartOffset = async () => replica.disk.capacityBytes === Infinity;
      replica.fillDisk();
      await replica.settle();
      const wait = shard.untilCommitted();
      assert.deepEqual([await reply, await read(), await stateOf(wait)], [error, '', 'pending']);
      replica.disk.capacityBytes = Infinity;
      clock.advance(1000);
      await replica.settle();
      assert.deepEqual([await read(), await stateOf(wait)], [applied, 'resolved']);
      const next = write(['b']);
      await replica.settle();
      assert.deepEqual([await next, await read(), shard.failure], ['ok', `${applied},b@1`, undefined]);
    });
  }

  test('a rejected append changes nothing, and its error is mapped to a coordinator error code', async () => {
    const { replica, write, end, latest, logged } = await loaded();
    for (const [expected, causes] of Object.entries({
      COORDINATOR_NOT_AVAILABLE: ['UNKNOWN_TOPIC_OR_PARTITION', 'NOT_ENOUGH_REPLICAS', 'REQUEST_TIMED_OUT'],
      NOT_COORDINATOR: ['NOT_LEADER_OR_FOLLOWER', 'KAFKA_STORAGE_ERROR'],
      UNKNOWN_SERVER_ERROR: ['MESSAGE_TOO_LARGE', 'RECORD_LIST_TOO_LARGE', 'INVALID_FETCH_SIZE'],
      COORDINATOR_LOAD_IN_PROGRESS: ['NETWORK_EXCEPTION'],
      INVALID_PRODUCER_EPOCH: ['INVALID_PRODUCER_EPOCH'],
    })) {
      for (const cause of causes) {
        replica.partition.append = () => ({ ok: false, errorCode: ErrorCode[cause], message: 'why' });
        const onWriteCompleted = mock.fn();
        assert.deepEqual([await write(['a'], { onWriteCompleted }), await end(true)], [expected, cause]);
        assert.deepEqual(onWriteCompleted.mock.calls[0].arguments, [ErrorCode[expected], false]);
      }
    }
    assert.deepEqual([latest.applied, logged], [[], [{ reason: 'why' }]]);
  });

  test('writes require min.insync.replicas, and transactional writes require verification', async () => {
    const { replica, write, end } = await loaded(new TestReplica({ minInSyncReplicas: 2 }));
    assert.equal(await write(['a'], { transaction: { ...PRODUCER, verification: {} } }), 'INVALID_TXN_STATE');
    replica.update({ inSyncReplicas: [1] });
    assert.deepEqual([await write(['a']), await end(true)], ['COORDINATOR_NOT_AVAILABLE', 'NOT_ENOUGH_REPLICAS']);
  });

  test('a request that throws does not affect other requests, and is logged with its stack trace', async () => {
    const { shard, write, logged, logger } = await loaded();
    void write(['a']);
    for (const method of ['write', 'read', 'readLatest'])
      assert.equal(await shard[method](throwBug, errorName), 'UNKNOWN_SERVER_ERROR');
    shard.runTask('task', throwBug);
    assert.equal(shard.phase, 'active');
    assert.match(logged[0].stack, /throwBug/);
    assert.deepEqual(logger.with.mock.calls[0].arguments, [{ topic: 't', partition: 0 }]);
  });

  test('large writes are split into batches of 512 KiB in the configured codec', async () => {
    const { write, log } = await loaded(undefined, { codec: () => CODECS.gzip });
    void write([600, 200, 200, 200].map((size) => 'x'.repeat(size * 1024)));
    assert.deepEqual(
      [0, 1, 3].map((offset) => recordCount(readAll(log, offset), 0)),
      [1, 2, 1],
    );
    assert.equal(codecOf(attributes(readAll(log, 0), 0)), CODECS.gzip);
  });
});

describe('loading', () => {
  test('the next shard replays the same records and markers, and skips unknown record types', async () => {
    const { replica, write, end, commit, latest, committed, clock } = await loaded();
    const transaction = PRODUCER;
    const replies = [write(['a'], { transaction }), end(true), write(['b'], { transaction }), end(false)];
    const expected = ['a@0 pending', 'commit 7', 'b@2 pending', 'abort 7'];
    await commit(3);
    assert.deepEqual([latest.applied, committed.applied], [expected, expected.slice(0, 3)]);
    assert.deepEqual([await replies[1], await stateOf(replies[3])], ['NONE', 'pending']);
    void write(['unknown']);
    clock.advance(10);
    const next = await loaded(replica);
    assert.deepEqual([next.latest.applied, next.committed.applied], [expected, expected.slice(0, 3)]);
    assert.deepEqual([next.latest.onLoaded.mock.callCount(), next.logged], [1, [{ records: 5, ms: 0 }]]);
    assert.deepEqual((await loaded(replica, { skipsReplay: true })).latest.applied, []);
  });

  test('a load includes staged records, and a shard that skips the replay is active immediately', async () => {
    const { shard, replica } = setUp(undefined, { skipsReplay: true });
    void shard.load();
    assert.equal(shard.phase, 'active');
    replica.stage();
    assert.deepEqual((await loaded(replica)).latest.applied, ['v@0']);
  });

  test("reads wait until the previous coordinator's records are committed, unless the ISR is below min.insync.replicas", async () => {
    const { shard, replica, read, commit } = await loaded(withRecord({ minInSyncReplicas: 2 }));
    const reply = read();
    assert.deepEqual([shard.mayLackAcknowledged, await stateOf(reply)], [true, 'pending']);
    replica.update({ inSyncReplicas: [1] });
    assert.equal(await read(), '');
    replica.update({ inSyncReplicas: [1, 2] });
    await commit();
    assert.deepEqual([shard.mayLackAcknowledged, await reply], [false, 'v@0']);
  });

  test('requests wait for a short load, and are rejected during a long one', async () => {
    for (const [loadMs, expected] of [
      [MAX_LOAD_WAIT_MS - 1, 'v@0'],
      [MAX_LOAD_WAIT_MS, 'COORDINATOR_LOAD_IN_PROGRESS'],
    ]) {
      const { shard, replica, clock, read, end, latest } = setUp(withRecord({ state: SOLE_LEADER }));
      const others = [0, 0, 0].map((bytes) => LoadQueue.of(clock).enter(() => bytes));
      void shard.load();
      const reply = read();
      shard.runTask('task', () => ({ records: ['task'] }));
      clock.advance(loadMs);
      await replica.settle();
      assert.equal(await end(true), 'COORDINATOR_LOAD_IN_PROGRESS');
      others[0].leave();
      assert.equal(await reply, expected);
      await LoadQueue.of(clock).enter(() => 1000).admitted;
      await replica.settle();
      clock.advance(250);
      assert.deepEqual(latest.applied, ['v@0', 'task@1']);
    }
  });

  test('a shard that is closed at any step of its load replays nothing more and stays closed', async () => {
    for (let steps = 0; ; steps++) {
      const { shard, replica, log, latest } = setUp(withRecord());
      replica.stage();
      const loading = shard.load();
      log.writes.writeNow();
      for (let step = 0; step < steps; step++) await Promise.resolve();
      if (shard.phase !== 'loading') return assert.equal(latest.applied.length, 2);
      shard.close();
      latest.applied.length = 0;
      await loading;
      assert.deepEqual([shard.phase, latest.applied, latest.onUnloaded.mock.callCount()], ['closed', [], 0]);
    }
  });

  test('a log that cannot be read fails the shard', async () => {
    const { shard, replica, load } = setUp(withRecord());
    replica.failLog();
    await load();
    assert.match(shard.failure, /^Cannot load.*the disk is broken/);
  });
});

describe('closing', () => {
  test('closing fails all requests, stops all tasks and notifies the state once', async () => {
    const { shard, write, read, end, latest, clock } = await loaded();
    const never = mock.fn();
    const pending = [write(['a'], { onWriteCompleted: never }), shard.untilCommitted()];
    latest.timers.schedule('timer', 10, never);
    shard.close();
    shard.close();
    shard.runTask('task', never);
    assert.deepEqual(
      await Promise.all([pending[0], write(['b']), read(), end(true)]),
      Array(4).fill('NOT_COORDINATOR'),
    );
    await pending[1];
    assert.deepEqual([never.mock.callCount(), latest.onUnloaded.mock.callCount(), latest.timers.size], [0, 1, 0]);
    assert.equal(clock.nextMs, undefined);
  });

  for (const [state, method, failure] of [
    ['latest', 'replay', 'Cannot replay new coordinator records: bug'],
    ['latest', 'endTransaction', 'Cannot end a transaction: bug'],
    ['committed', 'replay', 'Cannot apply committed coordinator records: bug'],
  ]) {
    test(`the shard closes if ${method} throws in the ${state} state`, async () => {
      const fixture = await loaded();
      fixture[state][method] = throwBug;
      const reply = method === 'replay' ? fixture.write(['a']) : fixture.end(true);
      await fixture.commit();
      assert.deepEqual(
        [await reply, fixture.shard.failure, fixture.logged[0].reason],
        ['NOT_COORDINATOR', failure, 'bug'],
      );
    });
  }

  test('the shard closes if onWriteCompleted throws', async () => {
    const { shard, write } = await loaded();
    await write([], { onWriteCompleted: throwBug });
    assert.equal(shard.phase, 'closed');
  });

  test('the shard closes if a failed flush takes the log offline', async () => {
    const { shard, replica, write } = await loaded(new TestReplica());
    const reply = write(['a']);
    replica.log.writes.writeNow();
    replica.failLog();
    await replica.settle();
    assert.deepEqual([await reply, shard.failure], ['NOT_COORDINATOR', 'Cannot flush coordinator records']);
  });

  test('dropped batches close the shard only if it has replayed them', async () => {
    for (const isOwn of [false, true]) {
      const { log, faults, run } = logFixture({}, 'always');
      const { shard, replica, write, reload } = await loaded(new TestReplica({ log }));
      void (isOwn ? write(['a']) : replica.stage());
      faults.set('write 0.log', 'EAGAIN');
      await run(1);
      await replica.settle();
      assert.deepEqual([shard.phase, reload.mock.callCount()], isOwn ? ['closed', 1] : ['active', 0]);
    }
  });
});

describe('tasks', () => {
  async function withTask(records: string[]) {
    const fixture = await loaded(new TestReplica({ minInSyncReplicas: 2, config: { maxMessageBytes: 100 } }));
    const runs: number[] = [];
    const task = () => {
      runs.push(fixture.clock.monotonicMs());
      return { records };
    };
    return { ...fixture, timers: fixture.latest.timers, runs, task };
  }
  const TOO_LARGE = ['x'.repeat(100)];

  test('a task whose records are rejected is retried with backoff', async () => {
    const { shard, clock, task, runs } = await withTask(TOO_LARGE);
    shard.runTask('task', task);
    clock.advance(10_000);
    assert.deepEqual(runs, [0, 100, 300, 700, 1500, 3100, 6100, 9100]);
  });

  test('a retry waits until enough replicas are in sync', async () => {
    const { shard, replica, clock, task, runs } = await withTask(['a']);
    replica.update({ inSyncReplicas: [1] });
    shard.runTask('task', task);
    clock.advance(500);
    replica.update({ inSyncReplicas: [1, 2] });
    clock.advance(5000);
    assert.deepEqual(runs, [0, 600]);
  });

  test('a key has one timer, which runs once', async () => {
    const { timers, clock, task, runs } = await withTask([]);
    for (const key of ['replaced', 'canceled', 'early']) timers.schedule(key, 10, task);
    timers.schedule('replaced', 20, task);
    for (const key of ['canceled', 'unknown']) timers.cancel(key);
    timers.runNow('early', task);
    assert.deepEqual([timers.size, timers.has('replaced'), clock.nextMs], [1, true, 20]);
    clock.advance(1000);
    assert.deepEqual([runs, timers.has('replaced')], [[0, 20], false]);
  });

  test('a failed write restores the timers that its request canceled, unless it rescheduled them', async () => {
    const { shard, timers, clock, task, runs } = await withTask([]);
    for (const [key, ms] of Object.entries({ earlier: 300, soon: 60, late: 500, replaced: 600 }))
      timers.schedule(key, ms, task);
    clock.advance(50);
    timers.cancel('earlier');
    await shard.write(() => {
      for (const key of ['soon', 'late', 'replaced']) timers.cancel(key);
      timers.schedule('replaced', 700, task);
      return { records: TOO_LARGE };
    }, errorName);
    clock.advance(1000);
    assert.deepEqual(runs, [150, 500, 750]);
  });

  test('only background tasks yield to a busy event loop, and they can be canceled meanwhile', async () => {
    const { replica, timers, clock, task, runs } = await withTask([]);
    while (!TurnBudget.of(clock).isSpent());
    for (const key of ['continued', 'canceled']) timers.continueLater(key, task);
    for (const ms of [59_999, 60_000]) timers.schedule(`after ${ms}`, ms, task);
    clock.advance(60_001);
    timers.cancel('canceled');
    await replica.settle();
    assert.deepEqual(runs, [59_999, 60_001, 60_001]);
  });
});

test('a load is queued by the size of the records after the start offset, and frees its slot when closed', async () => {
  for (const [startOffset, bytes] of [
    [0, 4 * BATCH_BYTES],
    [2, 256],
    [4, undefined],
  ]) {
    const { shard, log, clock, replica } = setUp(new TestReplica({ recordEpochs: [0, 0, 0, 0], state: SOLE_LEADER }));
    log.maintenance.advanceStartOffset(startOffset);
    const leave = mock.fn();
    const enter = mock.method(LoadQueue.of(clock), 'enter', () => ({ admitted: new Promise(() => undefined), leave }));
    void shard.load();
    await replica.settle();
    shard.close();
    assert.deepEqual([enter.mock.calls[0]?.arguments[0](), leave.mock.callCount()], [bytes, bytes ? 1 : 0]);
  }
});
