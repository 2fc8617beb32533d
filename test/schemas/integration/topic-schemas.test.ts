/** Topics that demand a schema. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { decodeResponseFrame } from '../../../src/common/protocol/frames.ts';
import { type BatchHeader, buildBatch, type NewRecord } from '../../../src/common/records/builder.ts';
import { CODECS } from '../../../src/common/records/compression/codecs.ts';
import { writeSchemaId } from '../../../src/common/schemas/framing.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { findTarget } from '../../../src/server/queues/dead-letters/dead-letter-target.ts';
import { produceBody, producedOf } from '../../harness/protocol/partition-io.ts';
import { recordSchema, registryAt } from '../../harness/protocol/registry-requests.ts';
import type { Body, TestConnection } from '../../harness/protocol/test-connection.ts';
import { type InProcessNode, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const VERSION = 9;
const BY_ID = { 'confluent.value.schema.validation': 'true' };
const BY_PAYLOAD = { 'sluice.value.schema.payload.validation': 'true' };
/** Of `recordSchema`. */
const PAYLOAD = Buffer.from([2]);

let broker: InProcessNode;
let services: BrokerServices;
let connection: TestConnection;
let registry: ReturnType<typeof registryAt>;

before(async () => {
  const config = {
    'transaction.state.log.num.partitions': '1',
    'offsets.topic.num.partitions': '1',
    'group.initial.rebalance.delay.ms': '0',
  };
  broker = await startTestBroker({ schemaRegistry: true, config, onServices: (each) => (services = each) });
  connection = broker.connect();
  registry = registryAt(broker.schemaRegistryUrl!);
});

after(async () => {
  connection.close();
  await broker.close();
});

const framed = (id: number, payload: Buffer | string = PAYLOAD, indexes?: number[]): Buffer =>
  Buffer.concat([writeSchemaId({ id }, indexes), Buffer.from(payload)]);

function batchOf(records: readonly Partial<NewRecord>[], header: BatchHeader = {}): Buffer {
  return buildBatch({
    ...header,
    records: records.map((each) => ({ key: null, value: null, timestamp: Date.now(), ...each })),
  });
}

/** Returns one line for each refused record. */
async function rejections(
  topic: string,
  records: readonly Partial<NewRecord>[],
  header?: BatchHeader,
  to = connection,
): Promise<string[]> {
  const response = producedOf(await to.request(produce, VERSION, produceBody({ topic }, batchOf(records, header))));
  const errors = (response as unknown as { recordErrors: Body[] }).recordErrors;
  assert.equal(response.errorCode, errors.length === 0 ? ErrorCode.NONE : ErrorCode.INVALID_RECORD);
  return errors.map((each) => `${each['batchIndex']}: ${each['batchIndexErrorMessage']}`);
}

test('a value must refer to a version of its subject, by prefix or header, with every codec', async () => {
  await makeTopic(connection, 'orders', { configs: BY_ID });
  const { id, guid } = await registry.register('orders-value', recordSchema('Order'));
  const other = await registry.register('other-value', recordSchema('Other'));
  const byHeader = (named: string) => ({
    value: PAYLOAD,
    headers: [{ key: '__value_schema_id', value: writeSchemaId({ guid: named }) }],
  });
  const good = [{ value: framed(id, 'anything') }, byHeader(guid), { key: Buffer.from('tombstone') }];
  const bad = [
    { value: Buffer.from('text') },
    { value: Buffer.alloc(0) },
    { value: framed(other.id) },
    { value: framed(-1) },
    byHeader(other.guid),
  ];
  for (const codec of Object.values(CODECS)) {
    assert.deepEqual(await rejections('orders', good, { codec }), []);
    assert.deepEqual(await rejections('orders', [...good, ...bad], { codec }), [
      '3: the topic requires a schema, but the value has no schema id',
      '4: the topic requires a schema, but the value has no schema id',
      `5: the value has schema ${other.id}, which is not registered in the subject orders-value`,
      '6: the value has schema -1, which is not registered in the subject orders-value',
      `7: the value has schema ${other.guid}, which is not registered in the subject orders-value`,
    ]);
  }
  await registry.send('DELETE', '/subjects/orders-value');
  await services.registry.store.catchUp();
  assert.equal((await rejections('orders', good)).length, 2);
  assert.equal(services.topicSchemas.rejectedBatches.get('orders'), 6);
});

test('keys have their own configs, and subjects can be named after records', async () => {
  const { id } = await registry.register('shop.Item', recordSchema('shop.Item'));
  const misnamed = await registry.register('shop.Thing', recordSchema('shop.Misnamed'));
  const strategy = 'confluent.key.subject.name.strategy';
  const configs = (name: string) => ({ 'confluent.key.schema.validation': 'true', [strategy]: name });
  await makeTopic(connection, 'any', { configs: configs('io.confluent.kafka.serializers.subject.RecordNameStrategy') });
  await makeTopic(connection, 'own', { configs: configs('TopicRecordNameStrategy') });
  await assert.rejects(
    makeTopic(connection, 'custom', { configs: configs('com.example.Strategy') }),
    /one of TopicNameStrategy/,
  );
  const records = [id, misnamed.id].map((each) => ({ key: framed(each), value: Buffer.from('text') }));
  assert.match((await rejections('any', records)).join(), /^1: the key has schema \d+, which is not/);
  assert.equal((await rejections('own', records)).length, 2);
  await registry.register('own-shop.Item', recordSchema('shop.Item'));
  assert.equal((await rejections('own', records)).length, 1);
});

test('payloads must match their schema in all formats, even through references', async () => {
  await makeTopic(connection, 'strict', { configs: BY_PAYLOAD });
  await registry.send('PUT', '/config/strict-value', { compatibility: 'NONE' });
  await registry.register('Part', recordSchema('Part'));
  const avro = await registry.register('strict-value', ['null', 'Part'], {
    references: [{ name: 'Part', subject: 'Part', version: 1 }],
  });
  const json = await registry.register('strict-value', { type: 'object', required: ['count'] }, { schemaType: 'JSON' });
  const text = 'syntax = "proto3"; message First {} message Second { string name = 1; }';
  const protobuf = await registry.register('strict-value', text, { schemaType: 'PROTOBUF' });
  const good = [framed(avro.id, '\x02\x02'), framed(json.id, '{"count":1}'), framed(protobuf.id, '\x0a\x01a', [1])];
  const bad = [
    framed(avro.id, '\x02'),
    framed(json.id, '{}'),
    framed(protobuf.id, '\x0a\x09a', [1]),
    framed(protobuf.id, '', [7]),
    framed(protobuf.id, ''),
  ];
  const found = await rejections(
    'strict',
    [...good, ...bad].map((value) => ({ value })),
  );
  assert.deepEqual(
    found.map((line) => line[0]),
    ['3', '4', '5', '6', '7'],
    found.join('\n'),
  );
  assert.match(found[1]!, /the value does not match schema \d+: .*count/);
});

test('a very large schema can be required by its ID, and a child process checks its payloads', async () => {
  const { id } = await registry.register('large-value', { ...recordSchema('Large'), doc: 'x'.repeat(200_000) });
  await makeTopic(connection, 'large', { configs: BY_ID });
  assert.deepEqual(await rejections('large', [{ value: framed(id) }]), []);
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  await client.admin().alterConfigs([{ type: 'topic', name: 'large', set: BY_PAYLOAD }]);
  for (const codec of Object.values(CODECS)) {
    const found = await rejections('large', [{ value: framed(id) }, { value: framed(id, '') }, { value: framed(id) }], {
      codec,
    });
    assert.match(found.join('\n'), /^1.*the value does not match schema[^\n]*$/);
    assert.deepEqual(await rejections('large', [{ value: framed(id) }], { codec }), []);
  }
});

test('a batch that is corrupt or too large when decompressed is rejected, and config changes apply immediately', async () => {
  await makeTopic(connection, 'later');
  const records = [{ value: Buffer.from('text') }];
  assert.deepEqual(await rejections('later', records), []);
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  await client.admin().alterConfigs([{ type: 'topic', name: 'later', set: BY_ID }]);
  assert.equal((await rejections('later', Array(500).fill(records[0]))).length, 100);
  const send = async (bytes: Buffer | null) =>
    producedOf(await connection.request(produce, VERSION, produceBody({ topic: 'later' }, bytes)));
  assert.equal((await send(batchOf(records).fill(1, 70))).errorCode, ErrorCode.CORRUPT_MESSAGE);
  for (const bytes of [null, Buffer.alloc(0), Buffer.concat([batchOf(records), batchOf(records)])])
    assert.equal((await send(bytes)).errorCode, ErrorCode.INVALID_RECORD);
  const huge = batchOf([{ value: Buffer.alloc(17 * 2 ** 20) }], { codec: CODECS.zstd });
  assert.match(JSON.stringify(await send(huge)), /the records cannot be read/);
});

test('requests stay in order behind one that is waiting for a schema, even across topics', async () => {
  await makeTopic(connection, 'waiting', { configs: BY_ID });
  await makeTopic(connection, 'plain');
  const partitionData = [{ index: 0, records: batchOf([{ value: framed(9999) }]) }];
  const request = (...names: string[]) =>
    connection.encode(produce, VERSION, {
      acks: 1,
      timeoutMs: 30_000,
      topicData: names.map((name) => ({ name, partitionData })),
    });
  await connection.write(Buffer.concat([request('plain', 'waiting'), request('plain'), request('plain')]));
  for (const offset of [0, 1, 2]) {
    const result = await connection.read();
    assert.ok(result.kind === 'frame');
    assert.equal(producedOf(decodeResponseFrame(produce, VERSION, result.frame).body as Body).baseOffset, offset);
  }
});

test('a transaction with a rejected record can be aborted, and the next one commits', async () => {
  await makeTopic(connection, 'payments', { configs: BY_PAYLOAD });
  const { id } = await registry.register('payments-value', recordSchema('Payment'));
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  const producer = client.producer({ transactionalId: 'payments' });
  const send = (value: Buffer) => producer.transaction((transaction) => transaction.send({ topic: 'payments', value }));
  await assert.rejects(send(framed(id, '')), /does not match schema/);
  await send(framed(id));
  const values = [];
  for await (const { value } of client.consumer({
    topics: ['payments'],
    groupId: 'g',
    offsetReset: 'earliest',
    until: 'end',
  }))
    values.push(value);
  assert.deepEqual(values, [framed(id)]);
});

test('a topic that requires a schema does not accept dead letters', async () => {
  await makeTopic(connection, 'dlq.jobs', { configs: { ...BY_ID, 'errors.deadletterqueue.group.enable': 'true' } });
  const target = findTarget(
    services.quorum.image(),
    services.config(),
    { topic: 'dlq.jobs', isDefault: false },
    { topic: 'jobs', partition: 0 },
  );
  assert.match(target.kind === 'retry' ? target.problem : '', /requires a schema/);
});

test('with the registry disabled, validation uses the schemas of another registry', async () => {
  await using other = await startTestBroker();
  const to = other.connect();
  await makeTopic(to, 'orders', { configs: BY_ID });
  const records = [{ value: framed(7) }];
  assert.equal((await rejections('orders', records, {}, to)).length, 1, 'there is no topic _schemas');
  await makeTopic(to, '_schemas', { configs: { 'cleanup.policy': 'compact' } });
  const version = { subject: 'orders-value', version: 1 };
  const key = Buffer.from(JSON.stringify({ keytype: 'SCHEMA', ...version, magic: 1 }));
  const value = Buffer.from(JSON.stringify({ ...version, id: 7, schema: '"int"', deleted: false }));
  await rejections('_schemas', [{ key, value }], {}, to);
  assert.deepEqual(await rejections('orders', records, {}, to), []);
  to.close();
});

test('an idempotent producer keeps its order when the child process rejects records, and reports the reason once', async () => {
  const schema = JSON.stringify({ type: 'string', pattern: '^[0-9]+$' });
  const { id } = await registry.register('digits-value', schema, { schemaType: 'JSON' });
  await makeTopic(connection, 'digits', { configs: BY_PAYLOAD });
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  const producer = client.producer();
  const sends = [];
  for (const text of ['x', '1', '2', 'x', '3', '4']) {
    const sent = producer.send({ topic: 'digits', value: framed(id, `"${text}"`) });
    sends.push(
      sent.then(
        ({ offset }) => Number(offset),
        (error: Error) => error.message,
      ),
    );
    if (text === 'x' || text === '2') await sends.at(-1);
  }
  const results = await Promise.all(sends);
  assert.deepEqual(
    results.filter((each) => typeof each === 'number'),
    [0, 1, 2, 3],
  );
  assert.equal(String(results[0]).split('does not match').length, 2, String(results[0]));
});
