import assert from 'node:assert/strict';
import { describe, mock, test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import { int32, storedRecord, string } from '../../../common/protocol/schema.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { SOLE_LEADER, TestReplica } from '../../replication/partition.test-support.ts';
import { logFixture } from '../../storage/log/log-fixture.test-support.ts';
import { Coordinator } from './coordinator.ts';
import { formatOf, recordKind } from './record-kind.ts';
import { LOAD_RETRY_MS } from './shard.ts';

const TOPIC = '__consumer_offsets';
const KEY = { name: 'k' };
const kindOf = (type: number) =>
  recordKind(
    storedRecord(type, 'CountKey', '0', 'none', { name: string('0') }),
    storedRecord(type, 'CountValue', '0-1', 'none', { count: int32('0+') }),
    1,
  );
const COUNT = kindOf(3);
const format = formatOf([COUNT]);

class Counter extends Coordinator {
  shardOptions = {
    format,
    createState: () => ({
      count: 0,
      replay({ value }) {
        this.count = value.count;
      },
      onUnloaded: mock.fn(),
    }),
    codec: () => 0,
    loadChunkBytes: () => 4096,
    commitTimeoutMs: () => 1000,
  };
  set = (key, count) => this.write(key, () => ({ records: [COUNT.record(KEY, { count })], reply: 'ok' }), errorName);
  get = (key) => this.read(key, ({ count }) => count, errorName);
}

const newReplica = (setup = {}) => new TestReplica({ state: SOLE_LEADER, ...setup });

/** This broker leads partition 0, which stores the key `b`, and not partition 1, which stores `a`. */
function setUp(replica = newReplica()) {
  const topics = new Map([[TOPIC, { partitions: [{ leader: 1 }, { leader: 2 }] }]]);
  const image = { topics: { byName: topics } };
  const hosted = [replica.partition];
  const counter = new Counter({
    clock: replica.clock,
    logger: silentLogger,
    brokerId: 1,
    topic: TOPIC,
    config: () => loadBrokerConfig({ overrides: {} }),
    image: () => image,
    findPartition: (index) => hosted[index] ?? ErrorCode.KAFKA_STORAGE_ERROR,
  });
  counter.start();
  return { counter, replica, topics, image, hosted };
}

describe('a coordinator', () => {
  test('serves the keys of the partitions that it leads, and keeps their state across metadata updates', async () => {
    const { counter, replica, topics } = setUp();
    const [reply] = await Promise.all([counter.set('b', 5), replica.settle()]);
    assert.deepEqual([reply, await counter.get('b')], ['ok', 5]);
    assert.deepEqual([await counter.set('a', 5), await counter.get('a')], ['NOT_COORDINATOR', 'NOT_COORDINATOR']);
    counter.loadPartitions();
    assert.deepEqual([counter.activeStateOf('b').count, counter.activeStateOf('a')], [5, undefined]);
    assert.deepEqual([counter.loadingPartitions, [...counter.problems()]], [0, []]);
    topics.clear();
    assert.equal(counter.partitionFor('a'), 97 % 50, 'without the topic, its configured partition count applies');
  });

  for (const [event, change, remaining = 0] of [
    ['another broker is elected', ({ topics }) => topics.get(TOPIC).partitions.reverse()],
    ['the replica stops leading', ({ replica }) => replica.elect(2, { replicas: [1, 2], inSyncReplicas: [2] })],
    ['the replica goes offline', ({ hosted }) => hosted.pop()],
    ['the topic is deleted', ({ topics }) => topics.clear()],
    ['the topic is recreated', ({ hosted }) => hosted.fill(newReplica().partition), 1],
    ['it is closed', ({ counter }) => counter.close()],
  ]) {
    test(`unloads a partition when ${event}`, async () => {
      const { counter, ...parts } = setUp();
      await parts.replica.settle();
      const [state] = counter.states();
      change({ counter, ...parts });
      counter.loadPartitions();
      assert.deepEqual([state.onUnloaded.mock.callCount(), counter.states().length], [1, remaining]);
    });
  }

  test('reacts only to metadata updates of its own topic', () => {
    const none = { createdTopics: [], deletedTopics: [], changedTopics: [] };
    for (const kind of Object.keys(none)) {
      const { counter, topics, image } = setUp();
      topics.clear();
      for (const names of [['other'], ['other', TOPIC]]) {
        counter.onMetadataUpdate({ ...none, [kind]: names.map((name) => ({ name, topic: { name } })) }, image);
        assert.equal(counter.states().length, names.includes(TOPIC) ? 0 : 1);
      }
    }
  });

  test('reports a partition that it cannot load', async () => {
    const { counter, replica } = setUp(newReplica({ recordEpochs: [0] }));
    assert.deepEqual([counter.loadingPartitions, counter.activeStateOf('b')], [1, undefined]);
    await replica.settle();
    const [{ kind, subject, failure }] = counter.problems();
    assert.deepEqual([kind.check, subject], ['coordinator-state', `${TOPIC}-0`]);
    assert.match(failure.message, /too short/);
    const [state] = counter.states();
    replica.clock.advance(LOAD_RETRY_MS);
    assert.equal(counter.states()[0], state, 'corrupt records are not read again');
  });

  test('retries a load that a transient storage error has stopped', async () => {
    const { counter: previous, replica } = setUp();
    await Promise.all([previous.set('b', 5), replica.settle()]);
    previous.close();
    const failed = { ok: false, errorCode: ErrorCode.KAFKA_STORAGE_ERROR, message: 'too many open files' };
    const read = mock.method(replica.log.reader, 'read', () => failed);
    const { counter } = setUp(replica);
    const retry = async () => {
      await replica.settle();
      replica.clock.advance(LOAD_RETRY_MS);
      await replica.settle();
    };
    await retry();
    assert.match([...counter.problems()][0].failure.message, /too many open files/);
    read.mock.restore();
    await retry();
    assert.deepEqual([await counter.get('b'), [...counter.problems()]], [5, []]);
  });

  test('reloads a partition whose log has dropped records that were already replayed', async () => {
    const { log, faults, run } = logFixture({}, 'always');
    const { counter, replica } = setUp(newReplica({ log }));
    const reply = counter.set('b', 5);
    faults.set('write 0.log', 'EAGAIN');
    await run(1);
    await replica.settle();
    assert.deepEqual([await reply, await counter.get('b')], ['NOT_COORDINATOR', 0]);
  });
});

describe("a coordinator's records", () => {
  const decode = (...parts) => format.decode(...parts.map((hex) => (hex === null ? null : Buffer.from(hex, 'hex'))));

  test('have the key prefixed with the record type, and the value with the version', () => {
    for (const [record, hex] of [
      [COUNT.record(KEY, { count: 5 }), '000100000005'],
      [COUNT.record(KEY, {}, 0), '000000000000'],
      [COUNT.tombstone(KEY), null],
    ]) {
      const { key, value } = format.encode(record);
      assert.deepEqual([key.toString('hex'), value?.toString('hex') ?? null], ['000300016b', hex]);
      assert.deepEqual(format.decode(key, value), record);
      assert.deepEqual([COUNT.has(record), kindOf(4).has(record)], [true, false]);
    }
    assert.throws(() => formatOf([COUNT, kindOf(3)]));
  });

  test('are skipped if their type or version is unknown, and rejected if they are malformed', () => {
    assert.equal(decode('0004', null), undefined);
    for (const value of ['0002', 'ffff']) assert.equal(decode('000300016b', value), undefined);
    for (const key of [null, '00', '0003']) assert.throws(() => decode(key, null), CorruptRecords);
    for (const value of ['00', '000100']) assert.throws(() => decode('000300016b', value), CorruptRecords);
  });
});
