/** What the registry and the serializers say about schemas and values that they accept. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import { avro, Client, startBroker } from '../../../src/index.ts';

const broker = await startBroker({ schemaRegistry: true });
const client = new Client({ brokers: broker.bootstrapServers });
const registry = new RegistryClient({ url: broker.schemaRegistryUrl! });
after(() => client.close().finally(() => broker.close()));

const payment = (...fields: object[]) =>
  ({
    schemaType: 'AVRO',
    schema: JSON.stringify({ type: 'record', name: 'Payment', fields }),
    references: [],
  }) as const;
const amount = (scale: number) => ({
  name: 'amount',
  type: { type: 'bytes', logicalType: 'decimal', precision: 9, scale },
});

test('compatibility checks and producers warn about a changed decimal scale, and producers reject unknown fields', async (context) => {
  const { mock } = context.mock.method(process, 'emitWarning', () => undefined);
  assert.equal((await registry.register('paid-value', payment(amount(2)))).warnings, undefined);
  const { isCompatible, warnings } = await registry.check('paid-value', payment(amount(4)));
  assert.ok(isCompatible);
  assert.match(String(warnings), /^Payment.amount: .*scale 2 to decimal with scale 4/);
  await using producer = client.producer({ value: avro({ schema: payment(amount(4)).schema }) });
  await producer.sendAll([1, 2].map((amount) => ({ topic: 'paid', value: { amount } })));
  await assert.rejects(producer.send({ topic: 'paid', value: { amount: 1, ntoe: 'a' } }), {
    code: 'SERIALIZATION_FAILED',
    message: /Payment: the schema has no field "ntoe"; it has amount/,
  });
  assert.deepEqual(
    mock.calls.map((call) => call.arguments[0]),
    [`subject paid-value: ${warnings}`],
  );
});

test('a decimal default that is text is reported once by each producer, whether or not it registers the schema', async (context) => {
  const { mock } = context.mock.method(process, 'emitWarning', () => undefined);
  const { schema } = payment({ ...amount(2), default: '0.00' });
  for (const options of [{ schema }, { schema }, {}]) {
    await using producer = client.producer({ value: avro(options) });
    await producer.send({ topic: 'defaults', value: { amount: '1.50' } });
    await assert.rejects(producer.send({ topic: 'defaults', value: {} }), /Payment.amount: the field is missing/);
  }
  const reports = mock.calls.map((call) => /^subject defaults-value: Payment.amount: /.test(String(call.arguments[0])));
  assert.deepEqual(reports, [true, true, true]);
});

test('a default of the wrong type is rejected if old records need it, is otherwise a warning, and can be imported', async () => {
  const [first, second] = [payment(amount(2)), payment(amount(2), { name: 'note', type: 'string', default: null })];
  await registry.register('needed', first);
  await assert.rejects(registry.register('needed', second), /READER_FIELD_INVALID_DEFAULT_VALUE.*union with "null"/);
  assert.match(
    String((await registry.register('unused', second)).warnings),
    /^Payment.note: The default is not a valid/,
  );
  await registry.setMode(':.old:moved', 'IMPORT');
  await registry.register(':.old:moved', { ...first, id: 1 });
  assert.equal((await registry.register(':.old:moved', { ...second, id: 2 })).version, 2);
});

test('a Map that is modified while its record waits for the schema is sent with its original contents', async () => {
  const value = new Map([['a', 1]]);
  await using producer = client.producer({ value: avro({ schema: { type: 'map', values: 'int' } }) });
  const sent = producer.send({ topic: 'counts', value });
  value.clear();
  await sent;
  await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest', value: avro() });
  consumer.assign([{ topic: 'counts', partition: 0 }]);
  const values = [];
  for await (const each of consumer) values.push(each.value);
  assert.deepEqual(values, [{ a: 1 }]);
});

test('a registration warns that migration rules do not run', async () => {
  const ruleSet = {
    migrationRules: [{ name: 'cents', kind: 'TRANSFORM', type: 'JSONATA', mode: 'UPGRADE', expr: '$' }],
  };
  const { warnings } = await registry.register('migrated', { ...payment(amount(2)), ruleSet });
  assert.match(String(warnings), /^migrationRules: .*do not run/);
});
