/** `avro()`, `protobuf()` and `jsonSchema()` with a broker and its registry, and the HTTP client below them. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { inspect } from 'node:util';
import { withClusterCredentials } from '../../../src/client/schemas/cluster-credentials.ts';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { avro, buffer, Client, type Deserializer, jsonSchema, protobuf, startBroker } from '../../../src/index.ts';
import { startRegistryProxy } from '../../harness/protocol/registry-proxy.ts';

const broker = await startBroker({ schemaRegistry: true });
const url = broker.schemaRegistryUrl!;
const client = new Client({ brokers: broker.bootstrapServers, retryBackoffMs: 5 });
const registry = new RegistryClient({ url });
after(() => client.close().finally(() => broker.close()));

type Order = { id: bigint; note?: string };
const record = (name: string, ...fields: object[]) => ({ type: 'record', name, fields });
const ID = { name: 'id', type: 'long' };
const ORDER = record('shop.Order', ID);
const PROTO = 'syntax = "proto3"; package shop; message Other { bool on = 1; } message Order { int64 id = 1; }';
const BIG = 2n ** 62n + 1n;

async function read<V>(topic: string, value: Deserializer<V>) {
  await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest', isolation: 'read_committed', value });
  consumer.assign([{ topic, partition: 0 }]);
  const records = [];
  for await (const each of consumer) records.push(each);
  return records;
}
const valuesOf = async <V>(topic: string, value: Deserializer<V>) =>
  (await read(topic, value)).map((each) => each.value);

async function write(topic: string, ...ids: bigint[]): Promise<void> {
  await using producer = client.producer({ value: avro<Order>({ schema: ORDER }) });
  await producer.sendAll(ids.map((id) => ({ topic, value: { id } })));
}

for (const framing of ['prefix', 'header'] as const) {
  test(`values round-trip in all formats with the schema ID in the ${framing}`, async () => {
    const object = { type: 'object', properties: { id: { type: 'integer' } }, required: ['id'] };
    for (const [name, writer, reader, value] of [
      ['avro', avro({ schema: ORDER, framing }), avro(), { id: BIG }],
      ['protobuf', protobuf({ schema: PROTO, message: 'shop.Order', framing }), protobuf(), { id: BIG }],
      ['json', jsonSchema({ schema: object, framing }), jsonSchema(), { id: 7 }],
    ] as const) {
      const topic = `${name}-${framing}`;
      await using producer = client.producer({ key: avro<string>({ schema: '"string"', framing }), value: writer });
      const headers = { __value_schema_id: 'of another record' };
      await producer.sendAll([
        { topic, key: 'k', value, headers },
        { topic, value: null },
      ]);
      await assert.rejects(producer.send({ topic, value: { id: 'x' } }), {
        code: 'SERIALIZATION_FAILED',
        message: /id/,
      });
      await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest', key: avro(), value: reader });
      consumer.assign([{ topic, partition: 0 }]);
      const found = [];
      for await (const batch of consumer.batches())
        found.push(...batch.records.map((each) => [each.key, each.value, each.headers.length]));
      assert.deepEqual(found, [
        ['k', value, framing === 'header' ? 2 : 0],
        [null, null, 0],
      ]);
    }
  });
}

test('serializer options select the subject, version, references and value representation', async () => {
  const send = async (topic: string, serde: ReturnType<typeof avro<unknown>>, value: unknown = { id: 1n }) => {
    await using producer = client.producer({ value: serde });
    await producer.send({ topic, value });
  };
  await assert.rejects(send('options', avro({ schema: ORDER, register: false })), { code: 'SCHEMA_NOT_FOUND' });
  await assert.rejects(send('options', avro()), { code: 'SCHEMA_NOT_FOUND' });
  await assert.rejects(send('options', avro({ schema: '{' })), { code: 'INVALID_SCHEMA' });
  await send('options', avro({ schema: ORDER }));
  await send('options', avro({ schema: ORDER, register: false }));
  await send('options', avro());
  await assert.rejects(send('options', jsonSchema()), { code: 'INVALID_SCHEMA', message: /type AVRO, not JSON/ });
  const stricter = record('shop.Order', ID, { name: 'note', type: 'string' });
  await assert.rejects(send('options', avro({ schema: stricter })), { code: 'SCHEMA_INCOMPATIBLE', message: /note/ });
  const newer = record('shop.Order', ID, { name: 'note', type: 'string', default: '-' });
  assert.deepEqual(await valuesOf('options', avro({ schema: newer })), Array(3).fill({ id: 1n, note: '-' }));
  assert.deepEqual(await valuesOf('options', avro({ check: (order) => (order as Order).id })), [1n, 1n, 1n]);

  for (const subject of ['record', 'topic-record', () => ':.eu:named'] as const)
    await send('names', avro({ schema: ORDER, subject }));
  for (const subject of ['shop.Order', 'names-shop.Order', ':.eu:named'])
    assert.deepEqual(await registry.versions(subject), [1]);

  const invoice = record('shop.Invoice', { name: 'order', type: 'shop.Order' });
  for (const reference of [{ subject: 'options-value', version: 1 }, { schema: ORDER }]) {
    await send('invoices', avro({ schema: invoice, references: [{ name: 'shop.Order', ...reference }] }), {
      order: { id: 2n },
    });
  }
  assert.deepEqual(await valuesOf('invoices', avro()), Array(2).fill({ order: { id: 2n } }));
});

test('errors describe invalid options without revealing credentials', () => {
  assert.throws(() => avro(ORDER as never), { code: 'INVALID_OPTION', remedy: /\{ schema \}/ });
  assert.throws(() => avro({ shema: ORDER } as never), /did you mean schema/);
  assert.throws(() => avro({ subject: 'record' }), /requires a schema/);
  assert.throws(() => avro({ registry: 'me:secret@localhost:8081' }), {
    message: '"[hidden]@localhost:8081" is not a valid registry URL',
  });
  assert.doesNotMatch(inspect(avro({ registry: 'http://me:secret@localhost' }), { depth: 9 }), /secret/);
});

test('records keep their order and content while the registry is unavailable, and later records need no request', async () => {
  await using proxy = await startRegistryProxy(url);
  proxy.intercept = () => (proxy.requests.length < 2 ? 503 : undefined);
  await using producer = client.producer({ value: avro<Order>({ registry: proxy.url, schema: ORDER }) });
  const [topic, value] = ['ordered', { id: 0n }];
  assert.equal(producer.write({ topic, value }), false);
  value.id++;
  const sent = [
    producer.send({ topic, value }),
    producer.send({ topic, value: null }),
    producer.sendAll([{ topic, value: { id: 2n } }]),
  ];
  producer.write({ topic, value: { id: 'wrong' as never } });
  await assert.rejects(producer.flush(), { code: 'SERIALIZATION_FAILED' });
  await Promise.all(sent);
  assert.equal(producer.write({ topic, value: { id: 3n } }), true);
  await producer.flush();
  assert.deepEqual(await valuesOf(topic, avro({ registry: proxy.url })), [
    { id: 0n },
    { id: 1n },
    null,
    { id: 2n },
    { id: 3n },
  ]);
  assert.equal(proxy.requests.length, 3, String(proxy.requests));
});

test('closing stops waiting for an unresponsive registry', async () => {
  await using proxy = await startRegistryProxy(url);
  proxy.intercept = () => true;
  await write('hanging', 1n);
  const value = avro<Order>({ registry: proxy.url, schema: ORDER });
  const producer = client.producer({ value });
  const sent = assert.rejects(producer.send({ topic: 'hanging', value: { id: 2n } }), { code: 'DELIVERY_TIMED_OUT' });
  const consumer = client.consumer({ groupId: 'hanging', topics: ['hanging'], offsetReset: 'earliest', value });
  const running = consumer.run(() => assert.fail('the record has no schema yet'));
  await until(() => proxy.requests.length === 2);
  await Promise.all([producer.close({ timeoutMs: 1 }), consumer.close(), running, sent]);
  await using next = client.consumer({ groupId: 'hanging' });
  assert.ok((await next.committed([{ topic: 'hanging', partition: 0 }]))[0]!.offset <= 0n);
});

test('a consumer waits for an unavailable registry, stops if access is denied, and reports only invalid records', async () => {
  await using proxy = await startRegistryProxy(url);
  await write('mixed', 1n);
  await using raw = client.producer();
  const unknown = Buffer.from([0, 0, 9, 9, 9, 2]);
  for (const value of ['text', unknown, unknown]) await raw.send({ topic: 'mixed', value });
  await write('mixed', 2n);
  const value = avro<Order>({ registry: { url: proxy.url, operationTimeoutMs: 500 } });
  proxy.intercept = () => 401;
  await assert.rejects(read('mixed', value), { code: 'REGISTRY_ACCESS_DENIED' });
  proxy.intercept = () => (proxy.requests.length < 6 ? 503 : undefined);
  await using consumer = client.consumer({
    groupId: 'mixed',
    topics: ['mixed'],
    offsetReset: 'earliest',
    until: 'end',
    value,
  });
  const ids: bigint[] = [];
  await consumer.run((each) => ids.push(each.value!.id), { deadLetterTopic: 'mixed-dead' });
  assert.deepEqual(ids, [1n, 2n]);
  assert.deepEqual(await valuesOf('mixed-dead', buffer), [Buffer.from('text'), unknown, unknown]);
  proxy.intercept = undefined;
  proxy.requests.length = 0;
  await read('mixed', avro({ registry: proxy.url }));
  assert.equal(proxy.requests.filter((each) => each.includes('/592137?')).length, 1, 'a miss is cached');
});

test('a transaction includes the records that wait for their schema, and aborts if they get none', async () => {
  await using producer = client.producer({ transactionalId: 'schemas', value: avro<Order>() });
  await write('input', 1n, 2n);
  await write('output', 0n);
  await assert.rejects(producer.send({ topic: 'output', value: { id: 9n } }), { code: 'NO_TRANSACTION' });
  const failing = producer.transaction(({ write }) => {
    write({ topic: 'input', value: { id: 9n } });
    write({ topic: 'no-subject', value: { id: 9n } });
  });
  await assert.rejects(failing, { code: 'TRANSACTION_ABORTED', message: /no-subject/ });
  const options = {
    groupId: 'copy',
    topics: ['input'],
    offsetReset: 'earliest',
    until: 'end',
    autoCommit: false,
    isolation: 'read_committed',
  } as const;
  await using consumer = client.consumer({ ...options, value: avro<Order>() });
  await producer.process(consumer, (batch, { write }) => {
    for (const { value } of batch) write({ topic: 'output', value });
  });
  assert.deepEqual(await valuesOf('output', avro()), [{ id: 0n }, { id: 1n }, { id: 2n }]);
});

test("jobs with IDs, scheduled jobs and job listings use their queue's schema", async () => {
  await using queue = client.queue('typed-jobs', { value: avro<Order>({ schema: ORDER, framing: 'header' }) });
  await queue.schedule('often', { everyMs: 100 }, { id: 2n });
  await queue.add({ id: 1n }, { id: 'first', delayMs: 3_600_000 });
  await using reader = client.queue('typed-jobs', { value: avro<Order>() });
  assert.deepEqual((await reader.list({ state: 'delayed' })).jobs[0]?.value, { id: 1n });
  const stop = new AbortController();
  await reader.process((job) => stop.abort(job.value), { signal: stop.signal });
  await queue.unschedule('often');
  assert.deepEqual(stop.signal.reason, { id: 2n });
});

test('jobs and share consumer records wait for the registry without using up an attempt', async () => {
  await using proxy = await startRegistryProxy(url);
  const value = avro<Order>({ registry: proxy.url, schema: ORDER, framing: 'header' });
  await using queue = client.queue('jobs', { value });
  await queue.addAll([{ value: { id: 1n } }, { value: { id: 2n } }]);
  proxy.intercept = () => 403;
  await assert.rejects(
    queue.process(() => assert.fail('no job can be read')),
    { code: 'REGISTRY_ACCESS_DENIED' },
  );
  await using refused = client.shareConsumer({ groupId: 'jobs', topics: ['jobs'], value });
  await assert.rejects(refused.receive(), { code: 'REGISTRY_ACCESS_DENIED' });
  await refused.close();
  let failures = 0;
  proxy.intercept = () => (failures++ % 2 === 0 ? 503 : undefined);
  await using shared = client.shareConsumer({ groupId: 'jobs', topics: ['jobs'], value, maxRecords: 1 });
  const [first] = await shared.receive();
  assert.deepEqual([first!.value, first!.deliveryCount, await first!.accept()], [{ id: 1n }, 1, true]);
  await shared.close();
  const stop = new AbortController();
  const jobs: unknown[] = [];
  await queue.process((job) => stop.abort(jobs.push([job.value, job.attempt])), { signal: stop.signal });
  assert.deepEqual(jobs, [[{ id: 2n }, 1]]);
});

test('a job whose schema the worker cannot find uses all its attempts, and the error lists the possible causes', async () => {
  await using queue = client.queue('hidden', { value: avro<Order>({ schema: ORDER }), attempts: 2, backoff: 1 });
  await using raw = client.queue('hidden', { value: buffer });
  await raw.addAll([{ value: Buffer.from([0, 0, 9, 9, 9, 2]) }, { value: Buffer.from('text') }]);
  const stop = new AbortController();
  const failures: string[] = [];
  await queue.process(() => assert.fail('no job can be read'), {
    signal: stop.signal,
    onError: (error, job) => {
      const cause = /may not read its subject|has no schema id/.exec((error as Error).message)?.[0];
      if (failures.push(`${job.attempt} ${cause}`) === 3) stop.abort();
    },
  });
  assert.deepEqual(failures.sort(), ['1 has no schema id', '1 may not read its subject', '2 may not read its subject']);
});

test('the HTTP client tries all URLs, sends each only its own credentials, and rejects non-registry responses', async () => {
  await using one = await startRegistryProxy(url);
  await using other = await startRegistryProxy(url);
  one.intercept = () => 503;
  const both = new RegistryClient({
    url: `${one.url.replace('//', '//me:a%40,b@')},${other.url}`,
  });
  await both.contexts();
  assert.deepEqual([one.authorizations[0], other.authorizations[0]], [`Basic ${btoa('me:a@,b')}`, undefined]);
  other.requests.length = 0;
  const single = new RegistryClient({ url: one.url, auth: { token: async () => 'abc' } });
  for (const [status, body, code] of [
    [307, '', 'REGISTRY_REFUSED'],
    [404, '<html>', 'REGISTRY_REFUSED'],
    [200, '<html>', 'MALFORMED_RESPONSE'],
    [200, '[1]', 'MALFORMED_RESPONSE'],
    [200, `["${'x'.repeat(33 << 20)}"]`, 'MALFORMED_RESPONSE'],
  ] as const) {
    one.intercept = (_, response) =>
      Boolean(response.writeHead(status, { location: other.url }).end(body)) || undefined;
    await assert.rejects(single.subjects(), { code });
  }
  assert.deepEqual([one.authorizations.at(-1), other.requests], ['Bearer abc', []]);
});

test('the SASL password is not sent to a remote registry over plain HTTP', () => {
  const sasl = { mechanism: 'SCRAM-SHA-256', username: 'me', password: 'secret' } as const;
  assert.throws(() => withClusterCredentials('http://registry.example', { sasl }), { code: 'REGISTRY_ACCESS_DENIED' });
  for (const own of ['https://registry.example', 'http://[::1]:8081']) {
    assert.deepEqual(withClusterCredentials(own, { sasl }).auth, { username: 'me', password: 'secret' });
  }
});
