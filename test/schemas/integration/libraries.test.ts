/** The schemas of zod and Valibot in producers, consumers and queues. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, test } from 'node:test';
import { toStandardJsonSchema } from '@valibot/to-json-schema';
import * as v from 'valibot';
import { z } from 'zod';
import { RegistryClient } from '../../../src/client/schemas/registry-client.ts';
import {
  Client,
  type Deserializer,
  json,
  jsonSchema,
  type Serde,
  type Serializer,
  type SluiceError,
  type StandardSchema,
  startBroker,
} from '../../../src/index.ts';

const broker = await startBroker({ schemaRegistry: true });
const client = new Client({ brokers: broker.bootstrapServers, retryBackoffMs: 5 });
const registry = new RegistryClient({ url: broker.schemaRegistryUrl! });
after(() => client.close().finally(() => broker.close()));

async function send(topic: string, serializer: Serializer<never>, value: unknown): Promise<void> {
  await using producer = client.producer({ value: serializer as Serializer<unknown>, lingerMs: 0 });
  await producer.send({ topic, partition: 0, value });
}

async function read<V>(topic: string, value: Deserializer<V>): Promise<V[]> {
  await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest', value });
  consumer.assign([{ topic, partition: 0 }]);
  const values: V[] = [];
  for await (const each of consumer) values.push(each.value!);
  return values;
}

/** Registers what the converter of zod writes by itself. */
async function registerUnadjusted(topic: string, schema: z.ZodType): Promise<void> {
  const text = JSON.stringify(z.toJSONSchema(schema, { io: 'input' }));
  await registry.register(`${topic}-value`, { schemaType: 'JSON', schema: text, references: [] });
}

const serdesOf = (schema: StandardSchema): Record<string, Serde<unknown>> => ({
  json: json(schema),
  jsonSchema: jsonSchema({ schema }),
});
const color = z.string().regex(/^#[0-9a-f]{6}$/i);
const date = new Date('2026-01-31T12:00:00Z');

const ZOD_FIELDS: Record<string, [z.ZodType, unknown]> = {
  flag: [color.describe('A color').optional(), '#FFAA00'],
  flags: [z.string().regex(/^a/i).regex(/b$/m).min(2), 'Ab\nc'],
  keys: [z.record(color, z.number()), { '#FFAA00': 1 }],
  trimmed: [z.string().trim().email(), ' ada@example.com '],
  short: [z.string().trim().max(1).nullable(), ' a '],
  lower: [
    z.array(
      z
        .string()
        .toLowerCase()
        .regex(/^[a-z]+$/),
    ),
    ['ADA'],
  ],
  number: [z.coerce.number().int().min(1).default(1), '5'],
  string: [z.coerce.string(), 5],
  boolean: [z.coerce.boolean(), 1],
  date: [z.coerce.date(), date],
  bigint: [z.coerce.bigint(), '5'],
  caught: [z.number().catch(0), 'many'],
  missing: [z.number().catch(0), undefined],
  prepared: [z.preprocess((text) => new Date(String(text)), z.date()), date.toISOString()],
  step: [z.number().multipleOf(0.1), 0.1 + 0.2],
  emoji: [z.string().max(2), '😀'],
  either: [z.xor([color, z.email()]), 'ada@example.com'],
  custom: [z.custom((value) => value === 1), 1],
};
const VALIBOT_FIELDS: Record<string, [v.GenericSchema, unknown]> = {
  flag: [v.pipe(v.string(), v.regex(/^[a-f]+$/i)), 'FF'],
  short: [v.optional(v.pipe(v.string(), v.trim(), v.maxLength(1), v.description('A letter'))), ' a '],
  lower: [v.array(v.pipe(v.string(), v.toLowerCase(), v.regex(/^[a-z]+$/))), ['ADA']],
  number: [v.pipe(v.string(), v.transform(Number), v.minValue(1)), '5'],
  clamped: [v.pipe(v.number(), v.toMinValue(1), v.minValue(1)), 0],
  caught: [v.fallback(v.pipe(v.number(), v.minValue(1)), 1), 'many'],
  items: [v.array(v.fallback(v.number(), 1)), ['many']],
  emoji: [v.pipe(v.string(), v.minLength(2)), '😀'],
  card: [v.pipe(v.string(), v.creditCard()), '4111111111111111'],
};

function column<T>(fields: Record<string, [T, unknown]>, index: 0 | 1): Record<string, T> {
  const entries = Object.entries(fields).map(([name, pair]) => [name, pair[index]]);
  return Object.fromEntries(entries.filter(([, each]) => each !== undefined));
}

const valibotObject = v.object(column(VALIBOT_FIELDS, 0));
for (const [library, schema, value] of [
  ['zod', z.object(column(ZOD_FIELDS, 0)), column(ZOD_FIELDS, 1)],
  ['valibot', valibotObject, column(VALIBOT_FIELDS, 1)],
  ['wrapped-valibot', toStandardJsonSchema(valibotObject), column(VALIBOT_FIELDS, 1)],
] as const) {
  test(`${library}: values that the library accepts are sent, and match the registered schema`, async () => {
    const { value: output } = (schema as StandardSchema)['~standard'].validate(value) as { value: unknown };
    for (const [name, serde] of Object.entries(serdesOf(schema as StandardSchema))) {
      await send(`${library}-${name}`, serde, value);
      assert.deepEqual(await read(`${library}-${name}`, serde), [output]);
    }
    assert.deepEqual(await read(`${library}-jsonSchema`, jsonSchema()), [JSON.parse(JSON.stringify(value))]);
  });
}

test('the registered JSON Schema keeps the zod and Valibot constraints that precede a transformation', async () => {
  const schemas = [
    z.object({ a: z.string().regex(/^a/).max(2).trim(), b: color }),
    v.object({ a: v.pipe(v.string(), v.regex(/^a/), v.maxLength(2), v.trim()), b: v.string() }),
  ];
  for (const [index, schema] of schemas.entries()) {
    const good = { a: 'a', b: '#FFAA00' };
    await send(`kept${index}`, jsonSchema({ schema }), good);
    for (const bad of [{ a: 'b' }, { a: 'aaa' }, { b: 1 }, { b: undefined }])
      await assert.rejects(send(`kept${index}`, jsonSchema(), { ...good, ...bad }), { code: 'SERIALIZATION_FAILED' });
  }
});

test('errors of producers, consumers and queues carry all issues', async () => {
  const hasIssues = (code: string) => (error: SluiceError) => {
    assert.equal(error.code, code);
    assert.match(error.message, /\$\.a: .* \(and 1 more\)/);
    assert.equal(error.issues?.length, 2);
    return true;
  };
  const schemas = [z.object({ a: z.number(), b: z.string() }), v.object({ a: v.number(), b: v.string() })];
  for (const [index, schema] of schemas.entries()) {
    for (const [name, serde] of Object.entries(serdesOf(schema))) {
      const topic = `issues-${name}${index}`;
      await assert.rejects(send(topic, serde, { a: 'x' }), hasIssues('SERIALIZATION_FAILED'));
      await send(topic, name === 'json' ? json() : jsonSchema({ schema: {}, subject: () => 'any' }), { a: 'x' });
      await assert.rejects(read(topic, serde), hasIssues('DESERIALIZATION_FAILED'));
      await using queue = client.queue(`${topic}-jobs`, { value: serde });
      await assert.rejects(queue.add({ a: 'x' }), hasIssues('SERIALIZATION_FAILED'));
    }
  }
});

test('a producer rejects a value that a consumer would reject after JSON serialization', async () => {
  await assert.rejects(send('lost', json(z.object({ at: z.date() })), { at: date }), /\$\.at: .* conversion to JSON/);
  for (const serde of Object.values(serdesOf(z.object({ at: z.coerce.number() }))))
    await assert.rejects(send('lost', serde, { at: date }), /\$\.at: .* conversion to JSON/);
  assert.throws(() => jsonSchema({ schema: z.object({ at: z.date().optional() }) }), /JSON has no date/);
});

test('json() accepts a schema that is a function, and rejects asynchronous checks', async () => {
  const callable = Object.assign(() => 'called', { '~standard': z.number()['~standard'] });
  await assert.rejects(send('callable', json(callable), 'a'), /expected number/);
  await assert.rejects(send('late', json(z.number().refine(async () => true)), 1), /asynchronous/);
  assert.throws(() => json({} as never), { code: 'INVALID_ARGUMENT' });
});

test('a transformation is applied once, even if it mutates the value', async () => {
  const inPlace = (value: { price: number }) => Object.assign(value, { price: Math.round(value.price * 100) });
  for (const [name, serde] of Object.entries(serdesOf(z.preprocess(inPlace, z.object({ price: z.number() }))))) {
    await send(`once-${name}`, serde, { price: 19.99 });
    assert.deepEqual(await read(`once-${name}`, serde), [{ price: 1999 }]);
    await using queue = client.queue(`once-${name}-jobs`, { value: serde });
    const { id } = await queue.add({ price: 19.99 });
    void queue.process((job) => job.value);
    assert.deepEqual(await queue.result(id), { price: 1999 });
  }
});

const before = z.object({ to: z.string(), items: z.array(z.object({ id: z.number() })) });
const later = z.object({
  to: z.string(),
  items: z.array(z.object({ id: z.number(), note: z.string().optional() })),
  language: z.string().default('en'),
});
const oldValue = { to: 'ada', items: [{ id: 1 }] };
const newValue = { to: 'ada', items: [{ id: 1, note: 'a' }], language: 'fr' };

test('an optional field can be deployed in either order, at every compatibility level', async () => {
  const releases = [[before, oldValue] as const, [later, newValue] as const];
  for (const level of ['default', 'FULL_TRANSITIVE'] as const) {
    for (const [index, order] of [releases, releases.toReversed()].entries()) {
      const topic = `order-${level}${index}`;
      if (level !== 'default') await registry.setConfig(`${topic}-value`, { compatibilityLevel: level });
      for (const [schema, value] of order) await send(topic, jsonSchema({ schema }), value);
      assert.deepEqual(await registry.versions(`${topic}-value`), [1, 2]);
      for (const [schema] of releases) {
        const expected = order.map(([, value]) => schema.parse(value));
        assert.deepEqual(await read(topic, jsonSchema({ schema })), expected);
      }
    }
  }
});

test("old and new workers can run each other's jobs", async () => {
  const schemas = [v.object({ to: v.string() }), v.object({ to: v.string(), language: v.optional(v.string(), 'en') })];
  for (const [index, expected] of [{ to: 'ada' }, { to: 'ada', language: 'en' }].entries()) {
    await using worker = client.queue(`releases${index}`, { value: jsonSchema({ schema: schemas[index]! }) });
    await using other = client.queue(`releases${index}`, { value: jsonSchema({ schema: schemas[1 - index]! }) });
    await worker.add({ to: 'first' });
    void worker.process((job) => job.value);
    const { id } = await other.add({ to: 'ada', ...(index === 0 && { language: 'fr' }) });
    assert.deepEqual(await other.result(id), expected);
  }
});

test('a new required field, a changed type, and any new field under STRICT are rejected', async () => {
  await send('refused', jsonSchema({ schema: before }), oldValue);
  const refuses = (schema: z.ZodType) =>
    assert.rejects(send('refused', jsonSchema({ schema }), newValue), { code: 'SCHEMA_INCOMPATIBLE' });
  await refuses(before.extend({ language: z.string() }));
  await refuses(before.extend({ to: z.number() }));
  await registry.setConfig('refused-value', { compatibilityPolicy: 'STRICT' });
  await refuses(later);
});

test("a subject registered with the library's own JSON Schema converter remains usable", async () => {
  // Zod's converter drops the flag.
  const schema = z.object({ name: z.string().regex(/^a.b$/s) });
  for (const topic of ['looser', 'full', 'read-only', 'looked-up']) await registerUnadjusted(topic, schema);
  await send('looser', jsonSchema({ schema: schema.extend({ note: z.string().optional() }) }), { name: 'a\nb' });
  await registry.setConfig('full-value', { compatibilityLevel: 'FULL' });
  await registry.setMode('read-only-value', 'READONLY');
  for (const topic of ['full', 'read-only', 'looked-up']) {
    const serde = jsonSchema({ schema, register: topic !== 'looked-up' });
    await send(topic, serde, { name: 'a-b' });
    await assert.rejects(send(topic, serde, { name: 'a\nb' }), /must match/);
    assert.deepEqual(await registry.versions(`${topic}-value`), [1]);
  }
});

test('with a registry that does not support lenient compatibility, records with a new optional field use the latest version', async () => {
  const proxy = createServer((incoming, response) => {
    const url = broker.schemaRegistryUrl + incoming.url!.replace('lenient=true', '');
    const options = { method: incoming.method, headers: incoming.headers, agent: false };
    incoming.pipe(
      request(url, options, (result) => result.pipe(response.writeHead(result.statusCode!, result.headers))),
    );
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  after(() => proxy.close().closeAllConnections());
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  await registerUnadjusted('foreign', before);
  const warning = once(process, 'warning');
  await send('foreign', jsonSchema({ schema: later, registry: url }), newValue);
  assert.match((await warning)[0].message, /LENIENT/);
  assert.deepEqual(await registry.versions('foreign-value'), [1]);
  assert.deepEqual(await read('foreign', jsonSchema({ schema: later })), [newValue]);
  const required = jsonSchema({ schema: before.extend({ language: z.string() }), registry: url });
  await assert.rejects(send('foreign', required, newValue), { code: 'SCHEMA_INCOMPATIBLE' });
});

test('a producer rejects a pattern that neither Sluice nor its validation library enforces', async () => {
  const pattern = /^(.)\1$/;
  const schema = { type: 'string', pattern: pattern.source };
  const rejection = { code: 'INVALID_SCHEMA', message: /the pattern .* cannot be enforced/ };
  await assert.rejects(send('twins', jsonSchema({ schema }), 'aa'), rejection);
  await assert.rejects(registry.version('twins-value', 'latest'), { code: 'SCHEMA_NOT_FOUND' });
  await send('twins', jsonSchema({ schema: z.string().regex(pattern) }), 'aa');
  await send('twins', jsonSchema({ schema: v.pipe(v.string(), v.regex(pattern)), version: 1 }), 'bb');
  await assert.rejects(send('twins', jsonSchema({ schema: z.string().regex(pattern) }), 'ab'), {
    code: 'SERIALIZATION_FAILED',
  });
  for (const options of [{}, { schema: z.string(), version: 1 }])
    await assert.rejects(send('twins', jsonSchema(options), 'ab'), rejection);
  assert.deepEqual(await read('twins', jsonSchema({ schema })), ['aa', 'bb']);
});

test('json(schema) accepts a bigint only if its field also accepts a number', async () => {
  const ids = [5n, 1790000000000000300n, -1234567890123456789n, 10n ** 24n];
  const Id = z.union([z.number(), z.bigint()]).transform((id) => BigInt(String(id)));
  for (const id of ids) {
    await send('long-ids', json(z.object({ id: Id })), { id });
    for (const serde of [json(z.object({ id: z.bigint() })), json(v.object({ id: v.bigint() }))]) {
      await assert.rejects(send('long-ids', serde, { id }), {
        code: 'SERIALIZATION_FAILED',
        message: /\$\.id: .*must also accept a number/,
      });
    }
  }
  // BigInt(1790000000000000300) is another integer.
  await assert.rejects(send('long-ids', json(z.coerce.bigint()), ids[1]), /the schema replaces this value/);
  assert.deepEqual(
    await read('long-ids', json(z.object({ id: Id }))),
    ids.map((id) => ({ id })),
  );
});

test('a large number in one field does not change the digits of the IDs in others', async () => {
  const [printed, binary] = [1790000000000000300n, 1790000000000000256n];
  const event = { times: [1799430000123000000], id: printed, other: binary };
  await send('large-numbers', jsonSchema({ schema: { type: 'object' } }), event);
  const zod = z.looseObject({ times: z.array(z.number()), id: z.coerce.bigint() });
  const caught = zod.extend({ times: z.array(z.number().catch(0)) });
  for (const schema of [zod, caught, v.looseObject({ times: v.array(v.number()) })])
    assert.deepEqual(await read('large-numbers', jsonSchema({ schema })), [event]);

  const renamed = z.preprocess((each: typeof event) => ({ last: each.times.pop() }), z.object({ last: z.number() }));
  assert.deepEqual(await read('large-numbers', jsonSchema({ schema: renamed })), [{ last: event.times[0] }]);
});
