/** What a request that waits means for later requests, for quotas, and for the memory and connections that nodes need. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import type { FileHandle, FileSystem } from '../../../src/common/base/files/file-system.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { countingTransport } from '../../../src/common/network/loopback.test-support.ts';
import { alterClientQuotas } from '../../../src/common/protocol/apis/alter-client-quotas.ts';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { saslAuthenticate } from '../../../src/common/protocol/apis/sasl-authenticate.ts';
import { saslHandshake } from '../../../src/common/protocol/apis/sasl-handshake.ts';
import { sluiceRestoreRecords } from '../../../src/common/protocol/apis/sluice-restore-records.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { NO_FSYNC } from '../../../src/server/config/no-fsync.ts';
import { NODE_SOFTWARE } from '../../../src/server/connections/nodes/node-connection.ts';
import type { Partition } from '../../../src/server/replication/partition.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { type Body, decodeResult, type TestConnection } from '../../harness/protocol/test-connection.ts';
import {
  type InProcessNodeOptions,
  isResponding,
  makeTopic,
  startTestBroker,
} from '../../harness/sluice/test-broker.ts';

type Request = readonly [Api, number, Body];

const topic = 'orders';
const UNFLUSHED = { configs: { 'flush.messages': NO_FSYNC['log.flush.interval.messages'] } };
const MIB = 2 ** 20;

async function start(context: TestContext, options: InProcessNodeOptions = {}) {
  let services: BrokerServices;
  let resume = (): void => undefined;
  let resumed = Promise.resolve();
  const withPause = (file: FileHandle): FileHandle => {
    const sync = file.sync.bind(file);
    return file.path.includes(topic) || file.path.includes('sluice-journal')
      ? Object.assign(file, { sync: () => resumed.then(sync) })
      : file;
  };
  const fileSystem: FileSystem = {
    ...disk,
    open: (path) => withPause(disk.open(path)),
    openExisting: (path) => withPause(disk.openExisting(path)),
  };
  const broker = await startTestBroker({
    fileSystem,
    ...options,
    onServices: (each) => {
      services = each;
    },
  });
  const connections: TestConnection[] = [];
  context.after(() => {
    resume();
    for (const each of connections) each.close();
    return broker.close();
  });
  return {
    broker,
    connect: () => connections[connections.push(broker.connect()) - 1]!,
    endOffset: () => (services.replicas.find(topic, 0) as Partition).log.endOffset,
    pauseFlushes: () => {
      resumed = new Promise((resolve) => {
        resume = resolve;
      });
    },
  };
}

function produceOf(acks: number, bytes = 10): Request {
  const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(bytes), timestamp: 1 }] });
  const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
  return [produce, 9, { transactionalId: null, acks, timeoutMs: 30_000, topicData }];
}

function fetchOf(fetchOffset: number, { replicaId = -1, count = 1 } = {}): Request {
  const partitions = Array.from({ length: count }, (_, partition) => ({
    partition,
    fetchOffset,
    partitionMaxBytes: MIB,
  }));
  return [fetch, 11, { replicaId, maxWaitMs: 0, minBytes: 1, sessionEpoch: -1, topics: [{ topic, partitions }] }];
}

/** Sends all requests in one write, and returns the first partition of the last response. */
async function pipeline(connection: TestConnection, requests: readonly Request[]): Promise<Body | undefined> {
  await connection.write(Buffer.concat(requests.map((request) => connection.encode(...request))));
  let last: Body = {};
  for (const [api, version] of requests.filter(([, , { acks }]) => acks !== 0)) {
    const result = decodeResult(api, version, await connection.read());
    if (result.kind !== 'response') return undefined;
    last = result.body;
  }
  const [{ partitions, partitionResponses }] = (last['topics'] ?? last['responses']) as [Record<string, Body[]>];
  return (partitions ?? partitionResponses)![0];
}

function setQuota(connection: TestConnection, entityName: string, key: string, value: number) {
  const entries = [{ entity: [{ entityType: 'client-id', entityName }], ops: [{ key, value, remove: false }] }];
  return connection.request(alterClientQuotas, 1, { entries, validateOnly: false });
}

for (const [name, thread, options] of [
  ['the event loop writes', 'never', UNFLUSHED],
  ['a thread writes', 'always', UNFLUSHED],
  ['the topic is flushed', 'never', {}],
] as const) {
  test(`a request sees the preceding Produce if ${name}`, async (context) => {
    const connection = (await start(context, { config: { 'sluice.log.writer.thread': thread } })).connect();
    await makeTopic(connection, topic, options);
    const latest = { replicaId: -1, topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }] };
    let end = 0;
    for (const usesFastPath of [true, false]) {
      if (!usesFastPath) await setQuota(connection, 'another', 'consumer_byte_rate', 1e9);
      for (const acks of [0, 1, -1]) {
        const afterProduce = (request: Request) => pipeline(connection, [produceOf(acks), request]);
        assert.equal((await afterProduce([listOffsets, 1, latest]))!['offset'], ++end);
        assert.equal((await afterProduce(fetchOf(end)))!['highWatermark'], ++end);
        const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset: ++end }] }];
        assert.equal((await afterProduce([deleteRecords, 2, { topics, timeoutMs: 30_000 }]))!['lowWatermark'], end);
      }
    }
  });
}

test('a request sees the topic created by the preceding request', async (context) => {
  const connection = (await start(context)).connect();
  const topics = [{ name: topic, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
  const last = await pipeline(connection, [[createTopics, 7, { topics, timeoutMs: 30_000 }], produceOf(1)]);
  assert.equal(last!['errorCode'], 0);
});

const SMALL_BUDGET = { 'queued.max.request.bytes': String(MIB), 'socket.request.max.bytes': String(MIB) };

test('waiting Produce requests stay pipelined and do not count against the memory budget', async (context) => {
  const { connect, pauseFlushes, endOffset } = await start(context, { config: SMALL_BUDGET });
  await makeTopic(connect(), topic);
  await setQuota(connect(), 'another', 'consumer_byte_rate', 1e9);
  pauseFlushes();
  void pipeline(connect(), Array(10).fill(produceOf(-1, 300_000)));
  await until(() => endOffset() === 10, 'three times the budget is appended');
});

test('pipelined restore requests for different partitions do not block each other', async (context) => {
  const { connect, pauseFlushes, endOffset } = await start(context);
  const configs = { 'sluice.restore.id': 'backup' };
  const topicId = await makeTopic(connect(), topic, { partitions: 2, configs });
  const records = buildBatch({ records: [{ key: null, value: null, timestamp: 1 }] });
  const body = { topicId, restoreId: 'backup', timeoutMs: 300_000, previousEndOffset: 0, records };
  pauseFlushes();
  void pipeline(
    connect(),
    [1, 0].map((partition) => [sluiceRestoreRecords, 0, { ...body, partition }]),
  );
  await until(() => endOffset() === 1, 'the second request is appended');
});

for (const [quota, value] of [
  ['producer_byte_rate', 1],
  ['request_percentage', 1e-9],
] as const) {
  test(`${quota} throttles a producer before its first response`, async (context) => {
    const { connect, pauseFlushes, endOffset } = await start(context, {
      config: { 'quota.window.size.seconds': '60' },
    });
    await makeTopic(connect(), topic);
    await setQuota(connect(), 'test', quota, value);
    pauseFlushes();
    void pipeline(connect(), Array(10).fill(produceOf(1, 1000)));
    await until(() => endOffset() > 0, 'the first request is appended');
    assert.ok(await isResponding(connect()));
    assert.equal(endOffset(), 1);
  });
}

test("a follower's Fetch does not exempt later requests on its connection from their quota", async (context) => {
  const { connect } = await start(context, { config: { 'quota.window.size.seconds': '60' } });
  await setQuota(connect(), 'test', 'request_percentage', 1e-9);
  const connection = connect();
  assert.equal((await connection.request(...fetchOf(0, { replicaId: 2 })))['throttleTimeMs'], 0);
  assert.ok(Number((await connection.request(metadata, 9, { topics: [] }))['throttleTimeMs']) > 0);
});

test('inter-broker and small requests are served while clients exhaust the memory budget', async (context) => {
  const transport = countingTransport();
  const { connect } = await start(context, { config: SMALL_BUDGET, transport });
  const client = connect();
  await makeTopic(client, topic);
  const unfinished = client.encode(...produceOf(1, 700_000)).subarray(0, 200_000);
  for (const count of [1, 2]) {
    await connect().write(unfinished);
    await until(() => transport.receivedBytes >= count * unfinished.length, 'the request has its memory');
  }
  let isLargeServed = false;
  void pipeline(connect(), [fetchOf(0, { count: 12_000 })]).then(() => {
    isLargeServed = true;
  });
  for (const offset of [0, 1, 2]) assert.equal((await pipeline(client, [produceOf(1)]))!['baseOffset'], offset);
  const follower = connect();
  await follower.request(apiVersions, 3, NODE_SOFTWARE);
  assert.ok(await pipeline(follower, [fetchOf(0, { replicaId: 2, count: 12_000 })]));
  assert.equal(isLargeServed, false);
});

test('on a shared listener, only inter-broker connections can use the reserved file descriptors', {
  skip: process.platform !== 'linux' && 'only Linux reports the limit on open files',
}, async (context) => {
  const limits = '/proc/self/limits';
  const fileSystem: FileSystem = {
    ...disk,
    exists: (path) => path === limits || disk.exists(path),
    readFile: (path) => (path === limits ? Buffer.from('Max open files 224 224') : disk.readFile(path)),
  };
  const config = {
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.jaas.config':
      'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="p" user_node="p" user_app="p";',
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': 'User:node',
    'sluice.authentication.timeout.ms': '600000',
  };
  const { connect, broker } = await start(context, { config, fileSystem });
  const logIn = async (user: string): Promise<TestConnection> => {
    const connection = connect();
    await connection.request(saslHandshake, 1, { mechanism: 'PLAIN' });
    await connection.request(saslAuthenticate, 1, { authBytes: Buffer.from(`\0${user}\0p`) });
    return connection;
  };
  const first = await logIn('app');
  assert.ok(await isResponding(first));
  for (let count = 1; count < 16; count++) assert.ok(await isResponding(await logIn('app')));
  const silent = Array.from({ length: 40 }, connect);
  for (const each of silent) await each.connect();
  await until(() => silent.filter(({ isOpen }) => isOpen).length === 24, 'only the spare places are taken');

  for (const [user, expected] of [
    ['app', 'closed'],
    ['node', 'response'],
  ] as const) {
    const ofSluice = await logIn(user);
    await ofSluice.request(apiVersions, 3, NODE_SOFTWARE);
    assert.equal((await ofSluice.send(metadata, 9, { topics: [] })).kind, expected);
    const ofKafka = await logIn(user);
    assert.equal((await ofKafka.send(...fetchOf(0, { replicaId: 2 }))).kind, expected);
  }
  assert.ok(
    broker.lines.some(({ fields }) => String(fields['reason']).includes('allow at most 16 client connections')),
  );
  assert.ok(await isResponding(first));
  first.end();
  await first.read();
  assert.ok(await isResponding(await logIn('app')));
});
