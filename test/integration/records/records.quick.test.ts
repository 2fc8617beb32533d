/** Produce and fetch requests to a broker: order, acks, long polls, fetch sessions, deleted topics and durability. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { FileHandle, FileSystem } from '../../../src/common/base/files/file-system.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { deleteTopics } from '../../../src/common/protocol/apis/delete-topics.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import {
  batchOf,
  fetchBody,
  fetchFrom,
  PRODUCE_VERSION_WITH_NAMES,
  produceBody,
  producedOf,
  produceTo,
  readAll,
  valuesIn,
} from '../../harness/protocol/partition-io.ts';
import { type Body, decodeResult, type TestConnection } from '../../harness/protocol/test-connection.ts';
import { type InProcessNode, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

let broker: InProcessNode;
let connection: TestConnection;

before(async () => {
  broker = await startTestBroker();
  connection = broker.connect();
});

after(async () => {
  connection.close();
  await broker.close();
});

test('pipelined requests are appended and answered in order', async () => {
  await makeTopic(connection, 'pipelined', { partitions: 2 });
  const count = 300;
  const frames = Array.from({ length: count }, (_, index) =>
    connection.encode(
      produce,
      PRODUCE_VERSION_WITH_NAMES,
      produceBody({ topic: 'pipelined' }, batchOf([`${index}`]), index % 2 === 0 ? -1 : 1),
    ),
  );
  await connection.write(Buffer.concat(frames));
  for (let index = 0; index < count; index++) {
    const result = decodeResult(produce, PRODUCE_VERSION_WITH_NAMES, await connection.read());
    assert.ok(result.kind === 'response');
    assert.equal(producedOf(result.body).baseOffset, index);
  }
  const expected = Array.from({ length: count }, (_, index) => `${index}`);
  assert.deepEqual(await readAll(connection, { topic: 'pipelined' }), expected);
});

test('acks=0 gets no response, keeps the order, and closes the connection if it fails', async () => {
  await makeTopic(connection, 'silent');
  const silent = broker.connect();
  const frame = (values: readonly string[]) =>
    silent.encode(produce, PRODUCE_VERSION_WITH_NAMES, produceBody({ topic: 'silent' }, batchOf(values), 0));
  await silent.write(Buffer.concat([frame(['a']), frame(['b']), frame(['c'])]));
  // The next response on the connection belongs to the first request with other acks.
  assert.equal((await produceTo(silent, { topic: 'silent' }, batchOf(['d']))).baseOffset, 3);
  assert.deepEqual(await readAll(silent, { topic: 'silent' }), ['a', 'b', 'c', 'd']);
  await silent.write(
    silent.encode(produce, PRODUCE_VERSION_WITH_NAMES, produceBody({ topic: 'nowhere' }, batchOf(['x']), 0)),
  );
  assert.equal((await silent.read()).kind, 'closed');
});

test('a fetch waits until minBytes are appended', async () => {
  await makeTopic(connection, 'awaited');
  const target = { topic: 'awaited' };
  const reader = broker.connect();
  // Longer than the test waits for a response, so only an append can cause one.
  const waiting = fetchFrom(reader, target, 0, { minBytes: 100, maxWaitMs: 3_600_000 });
  await produceTo(connection, target, batchOf(['a']));
  const early = await Promise.race([
    waiting,
    new Promise<'waits'>((resolve) => setTimeout(() => resolve('waits'), 150)),
  ]);
  assert.equal(early, 'waits', 'one small batch is less than 100 bytes');
  await produceTo(connection, target, batchOf(['b']));
  assert.deepEqual(valuesIn((await waiting).records), ['a', 'b']);
  reader.close();
});

test('a waiting fetch is answered immediately when its client half-closes the connection', async () => {
  await makeTopic(connection, 'abandoned');
  const reader = broker.connect();
  // Longer than the test waits for a response.
  const waiting = fetchFrom(reader, { topic: 'abandoned' }, 0, { minBytes: 1, maxWaitMs: 3_600_000 });
  while (!reader.isOpen) await new Promise(setImmediate);
  reader.end();
  assert.equal((await waiting).errorCode, 0);
});

test('a waiting fetch gets an error when its topic is deleted', async () => {
  await makeTopic(connection, 'vanishing');
  const reader = broker.connect();
  const waiting = fetchFrom(reader, { topic: 'vanishing' }, 0, { minBytes: 1, maxWaitMs: 20_000 });
  await new Promise((resolve) => setTimeout(resolve, 50));
  await connection.request(deleteTopics, 5, { topicNames: ['vanishing'], timeoutMs: 30_000 });
  const { errorCode } = await waiting;
  assert.ok(
    [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NOT_LEADER_OR_FOLLOWER].includes(errorCode as 3 | 6),
    `${errorCode}`,
  );
  reader.close();
});

test('a fetch session returns only partitions with new records', async () => {
  await makeTopic(connection, 'session', { partitions: 2 });
  const fetchInSession = (body: Body): Promise<Body> =>
    connection.request(fetch, 11, { ...fetchBody({ topic: 'session' }, 0), ...body });
  const opened = await fetchInSession({ sessionEpoch: 0, topics: [0, 1].map((partition) => topicOf(partition)) });
  assert.ok(Number(opened['sessionId']) > 0);
  const { sessionId } = opened;
  assert.deepEqual((await fetchInSession({ sessionId, sessionEpoch: 1, topics: [] }))['responses'], []);
  await produceTo(connection, { topic: 'session', partition: 1 }, batchOf(['new']));
  const { responses } = await fetchInSession({ sessionId, sessionEpoch: 2, topics: [] });
  const [topic] = responses as [{ partitions: { partitionIndex: number; records: Buffer }[] }];
  assert.deepEqual(
    topic.partitions.map(({ partitionIndex, records }) => [partitionIndex, valuesIn(records)]),
    [[1, ['new']]],
  );
  assert.equal(
    (await fetchInSession({ sessionId, sessionEpoch: 2, topics: [] }))['errorCode'],
    ErrorCode.INVALID_FETCH_SESSION_EPOCH,
  );
});

const topicOf = (partition: number): Body => ({
  topic: 'session',
  partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1000 }],
});

test('a topic that is deleted and recreated under load has no records from the old topic', async () => {
  const rounds = 8;
  const writers = Array.from({ length: 3 }, () => broker.connect());
  let id = await makeTopic(connection, 'reborn');
  let done = false;
  const acknowledged = new Set<string>();
  const write = async (writer: TestConnection): Promise<void> => {
    while (!done) {
      const target = id;
      const { errorCode } = await produceTo(writer, { topicId: target }, batchOf([target, target]));
      if (errorCode === 0) acknowledged.add(target);
      else
        assert.ok(
          [ErrorCode.UNKNOWN_TOPIC_ID, ErrorCode.NOT_LEADER_OR_FOLLOWER].includes(errorCode as 100 | 6),
          `${errorCode}`,
        );
    }
  };
  const writing = writers.map(write);
  for (let round = 0; round < rounds; round++) {
    await until(() => acknowledged.has(id), 'an acknowledged write to the current topic');
    const old = id;
    await connection.request(deleteTopics, 6, { topics: [{ name: 'reborn' }], timeoutMs: 30_000 });
    id = await makeTopic(connection, 'reborn');
    assert.notEqual(id, old);
    assert.equal((await fetchFrom(connection, { topicId: old }, 0)).errorCode, ErrorCode.UNKNOWN_TOPIC_ID);
    const values = new Set(await readAll(connection, { topic: 'reborn' }));
    values.delete(id);
    assert.equal(values.size, 0, `records for ${[...values]} are in ${id}`);
  }
  done = true;
  await Promise.all(writing);
  for (const writer of writers) writer.close();
});

/** The disk, but syncs of the topic's segments are slow or fail, and are counted. */
function slowSyncDisk(behaviour: {
  readonly delayMs: number;
  fails: boolean;
}): FileSystem & { begun: number; ended: number } {
  const counts = { begun: 0, ended: 0 };
  const slowed = (file: FileHandle): FileHandle => {
    const sync = file.sync.bind(file);
    file.sync = async () => {
      counts.begun++;
      await new Promise((resolve) => setTimeout(resolve, behaviour.delayMs));
      if (behaviour.fails) throw Object.assign(new Error('input/output error'), { code: 'EIO' });
      await sync();
      counts.ended++;
    };
    return file;
  };
  const slowedIfNeeded = (path: string, file: FileHandle): FileHandle =>
    /durable-0.*\.log$|sluice-journal-[ab]$/.test(path) ? slowed(file) : file;
  return Object.defineProperties(Object.create(disk) as FileSystem & typeof counts, {
    open: { value: (path: string) => slowedIfNeeded(path, disk.open(path)) },
    openExisting: { value: (path: string) => slowedIfNeeded(path, disk.openExisting(path)) },
    begun: { get: () => counts.begun },
    ended: { get: () => counts.ended },
  });
}

test('a batch is acknowledged after an fsync, and concurrent requests share fsyncs', async () => {
  const behaviour = { delayMs: 120, fails: false };
  const fileSystem = slowSyncDisk(behaviour);
  const durable = await startTestBroker({ fileSystem });
  const client = durable.connect();
  await makeTopic(client, 'durable');
  const target = { topic: 'durable' };
  const endedBefore = fileSystem.ended;
  assert.equal((await produceTo(client, target, batchOf(['first']))).errorCode, 0);
  assert.ok(fileSystem.ended > endedBefore, 'acknowledged before the sync ended');
  const clients = Array.from({ length: 20 }, () => durable.connect());
  for (const each of clients) await each.connect();
  const begunBefore = fileSystem.begun;
  const results = await Promise.all(clients.map((each) => produceTo(each, target, batchOf(['more']))));
  assert.ok(results.every(({ errorCode }) => errorCode === 0));
  const syncs = fileSystem.begun - begunBefore;
  assert.ok(syncs <= 4, `${syncs} syncs for 20 concurrent requests`);
  behaviour.fails = true;
  assert.equal((await produceTo(client, target, batchOf(['lost?']))).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
  for (const each of [client, ...clients]) each.close();
  await durable.close();
});
