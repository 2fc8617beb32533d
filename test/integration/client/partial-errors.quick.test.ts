/** For each request that lists partitions, the response rejects the middle one of three, and the caller must learn of it. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inspect } from 'node:util';
import { BrokerConnection } from '../../../src/client/cluster/broker-connection.ts';
import { Kafka } from '../../../src/client/kafkajs/index.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { Client, startBroker } from '../../../src/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';

const broker = await startBroker({
  host: '127.0.0.1',
  config: { ...QUEUE_BROKER_SETTINGS, 'transaction.state.log.num.partitions': 1 },
});
after(() => broker.close());
// With later levels, clients send no AddPartitionsToTxn.
await broker
  .client()
  .admin()
  .updateFeatures([{ name: 'transaction.version', level: 1, change: 'safe-downgrade' }]);
const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: 0, connectionTimeout: 20_000 });

/** A topic with one record in each partition. Groups and transactions have its name. */
async function setUp(context, topic: string) {
  const client = new Client({ brokers: broker.bootstrapServers });
  context.after(() => client.close({ timeoutMs: 2000 }));
  const admin = client.admin();
  const all = (fields = {}) => [0, 1, 2].map((partition) => ({ topic, partition, ...fields }));
  await admin.createTopic({ name: topic, partitions: 3 });
  await client.producer().sendAll(all({ value: 'a' }));
  const consumer = () => {
    const created = client.consumer({ groupId: topic, autoCommit: false, until: 'end' });
    created.assign(all());
    return created;
  };
  const shareConsumer = async () => {
    await admin.resetShareGroupOffsets(topic, all({ offset: 0n }));
    return client.shareConsumer({ groupId: topic, topics: [topic] });
  };
  const dropIn = async (role: string, config?: object) => {
    const created = kafka[role](config);
    context.after(() => created.disconnect());
    await created.connect();
    return created;
  };
  const transact = (work) => client.producer({ transactionalId: topic }).transaction(work);
  const [{ broker: id, path }] = await admin.describeLogDirectories();
  return { topic, client, admin, all, consumer, shareConsumer, dropIn, transact, id, path };
}

/** By the request and its caller. Each call rejects, or resolves with one outcome per partition. */
const CALLS = {
  'Produce: sendAll': ({ client, all }) => client.producer().sendAll(all({ value: 'b' })),
  'Produce: transaction': ({ transact, all }) =>
    transact((open) => all({ value: 'b' }).map((each) => open.write(each))),
  'AddPartitionsToTxn: transaction': ({ transact, all }) => transact((open) => open.sendAll(all({ value: 'b' }))),
  'TxnOffsetCommit: transaction': async ({ transact, consumer }) => {
    const source = consumer();
    await source.run(() => undefined);
    await transact((open) => open.commitOffsets(source));
  },
  'Fetch: run': ({ consumer }) => consumer().run(() => undefined),
  'Fetch: runBatches': ({ consumer }) => consumer().runBatches(() => undefined),
  'ListOffsets: run': ({ consumer }) => consumer().run(() => undefined),
  'ListOffsets: admin': ({ admin, all }) => admin.listOffsets(all({ at: 'latest' })),
  'OffsetCommit: consumer': ({ consumer, all }) => consumer().commit(all({ offset: 1n })),
  'OffsetCommit: admin': ({ admin, topic, all }) => admin.commitGroupOffsets(topic, all({ offset: 1n })),
  'OffsetFetch: consumer': ({ consumer }) => consumer().committed(),
  'OffsetFetch: admin': ({ admin, topic, all }) =>
    admin.commitGroupOffsets(topic, all({ offset: 1n })).then(() => admin.groupOffsets(topic)),
  'OffsetDelete: admin': ({ admin, topic, all }) =>
    admin.commitGroupOffsets(topic, all({ offset: 1n })).then(() => admin.deleteGroupOffsets(topic, all())),
  'OffsetForLeaderEpoch: admin': ({ admin, all }) => admin.offsetsForLeaderEpochs(all({ leaderEpoch: 0 })),
  'DeleteRecords: admin': ({ admin, all }) => admin.deleteRecords(all({ before: 1n })),
  'DescribeProducers: admin': ({ admin, all }) => admin.describeProducers(all()),
  'ElectLeaders: admin': ({ admin, all }) => admin.electLeaders('preferred', all()),
  'AlterPartitionReassignments: admin': ({ admin, all, id }) => admin.reassignPartitions(all({ replicas: [id] })),
  'AlterReplicaLogDirs: admin': ({ admin, all, id, path }) => admin.moveReplicas(all({ broker: id, path })),
  'AlterShareGroupOffsets: admin': ({ admin, topic, all }) => admin.resetShareGroupOffsets(topic, all({ offset: 0n })),
  'DescribeShareGroupOffsets: admin': ({ admin, topic, all }) =>
    admin.resetShareGroupOffsets(topic, all({ offset: 0n })).then(() => admin.groupLag(topic)),
  'ShareFetch: share consumer': async ({ shareConsumer }) => {
    for await (const record of await shareConsumer()) await record.accept();
  },
  'Produce: KafkaJS': async ({ dropIn, topic, all }) =>
    (await dropIn('producer')).send({ topic, messages: all({ value: 'b' }) }),
  'ListOffsets: KafkaJS': async ({ dropIn, topic }) => (await dropIn('admin')).fetchTopicOffsets(topic),
  'OffsetCommit: KafkaJS': async ({ dropIn, topic, all }) =>
    (await dropIn('admin')).setOffsets({ groupId: topic, topic, partitions: all({ offset: '1' }) }),
  'OffsetFetch: KafkaJS': async ({ dropIn, admin, topic, all }) => {
    await admin.commitGroupOffsets(topic, all({ offset: 1n }));
    await (await dropIn('admin')).fetchOffsets({ groupId: topic, topics: [topic] });
  },
  'DeleteRecords: KafkaJS': async ({ dropIn, topic, all }) =>
    (await dropIn('admin')).deleteTopicRecords({ topic, partitions: all({ offset: '1' }) }),
  'AlterPartitionReassignments: KafkaJS': async ({ dropIn, topic, all, id }) =>
    (await dropIn('admin')).alterPartitionReassignments({
      topics: [{ topic, partitionAssignment: all({ replicas: [id] }) }],
    }),
};

function rejectPartition(node: unknown, fields: readonly string[]): void {
  if (typeof node !== 'object' || node === null || ArrayBuffer.isView(node)) return;
  const field = fields.find((name) => name in node);
  if (field !== undefined && (node.partitionIndex ?? node.partition ?? node.partitionId ?? node.index) === 1)
    node[field] = ErrorCode.TOPIC_AUTHORIZATION_FAILED;
  for (const child of Object.values(node)) rejectPartition(child, fields);
}

function inject(context, apis: readonly string[], fields = ['errorCode', 'partitionErrorCode']): void {
  const { request } = BrokerConnection.prototype;
  context.mock.method(BrokerConnection.prototype, 'request', async function (api, ...rest) {
    const response = await request.call(this, api, ...rest);
    if (!apis.includes(api.name)) return response;
    rejectPartition(response, fields);
    // This response identifies partitions only by their order.
    if (api.name === 'SluiceDescribeQueues' && response.partitions.length > 0)
      response.partitions[1] = { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, counts: null };
    return response;
  });
}

for (const [title, call] of Object.entries(CALLS)) {
  test(`${title} reports the rejected partition`, { timeout: 30_000 }, async (context) => {
    const fixture = await setUp(context, title.replaceAll(/\W+/g, '-'));
    inject(context, [title.split(':')[0]!]);
    const result = await call(fixture).catch((error: unknown) => error);
    assert.match(inspect(result, { depth: 6 }), /TOPIC_AUTHORIZATION_FAILED/);
    if (result instanceof Error) return;
    assert.deepEqual(result.map(({ partition, ok }) => `${partition} ${ok}`).sort(), ['0 true', '1 false', '2 true']);
  });
}

test('ShareAcknowledge: accept resolves with false only for the rejected partition', async (context) => {
  const consumer = await (await setUp(context, 'acknowledged')).shareConsumer();
  const records = [];
  while (records.length < 3) records.push(...(await consumer.receive()));
  // Acknowledgments also travel with fetches.
  inject(context, ['ShareAcknowledge', 'ShareFetch'], ['acknowledgeErrorCode', 'errorCode']);
  records.sort((left, right) => left.partition - right.partition);
  assert.deepEqual(await Promise.all(records.map((record) => record.accept())), [true, false, true]);
});

for (const [api, describe] of [
  ['SluiceDescribeQueues', async (admin, id) => (await admin.describeQueue(id)).partitions],
  ['DescribeShareGroupOffsets', (admin, id) => admin.groupLag(id, { partial: true })],
] as const) {
  test(`${api}: a partial description marks only the rejected partition`, async (context) => {
    const { admin, topic, all } = await setUp(context, api);
    await admin.resetShareGroupOffsets(topic, all({ offset: 0n }));
    inject(context, [api]);
    assert.deepEqual(
      (await describe(admin, topic)).map(({ error }) => Boolean(error)),
      [false, true, false],
    );
  });
}
