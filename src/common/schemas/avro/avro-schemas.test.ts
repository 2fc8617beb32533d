import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../base/errors.ts';
import { seededRandom } from '../../base/random.ts';
import { fc, forEachSeed } from '../../base/random-tests.test-support.ts';
import { MAX_INCOMPATIBILITIES } from '../limits.ts';
import { type AvroSchema, avroFormat } from './avro-format.ts';
import { RandomSchemas } from './random-schemas.test-support.ts';

const parse = (schema: unknown) => avroFormat.parse({ text: JSON.stringify(schema) });
const record = (name: string, fields: Record<string, unknown>) => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]) => ({ name: field, type })),
});

function parseIfValid(text: string): AvroSchema | undefined {
  try {
    return avroFormat.parse({ text });
  } catch (error) {
    if (error instanceof SluiceError && error.code === 'INVALID_SCHEMA') return undefined;
    throw error;
  }
}

test('an invalid schema is rejected with the location and the reason', () => {
  const cases: [unknown, RegExp][] = [
    [record('Order', { id: 'integer' }), /at Order\.id: the type "integer" is unknown/],
    [record('Order', { items: { type: 'array', items: record('Item', { 'a-b': 'int' }) } }), /Order\.items\[\]\.a-b/],
    [record('Order', { note: [null, 'string'] }), /null is not a type/],
    [record('x(){};', {}), /is not a valid name/],
    [['int', 'int'], /contains int twice/],
    [['int', ['long']], /another union/],
    [{ type: 'enum', name: 'E', symbols: ['A'], default: 'B' }, /"B" is not a symbol of E/],
    [{ type: 'fixed', name: 'F', size: -1 }, /needs a "size"/],
    [record('A', { a: record('B', {}), b: record('B', { c: 'int' }) }), /B has two different definitions/],
    [JSON.parse(`${'{"type":"array","items":'.repeat(101)}"int"${'}'.repeat(101)}`), /more than 100 levels/],
    [{ type: 'int', doc: 'x'.repeat(2 ** 20) }, /the limit is 1048576/],
  ];
  for (const [schema, message] of cases) assert.throws(() => parse(schema), { code: 'INVALID_SCHEMA', message });
  assert.throws(() => avroFormat.parse({ text: '{\n "type" "int"}' }), /not JSON.* line 2, column 9/);
  assert.throws(() => avroFormat.parse({ text: '['.repeat(100_000) }), { code: 'INVALID_SCHEMA' });
});

test('the canonical text refers to referenced types by name and keeps attributes; the normalized text sorts them', () => {
  const references = [{ name: 'shop.Money', text: JSON.stringify(record('shop.Money', { cents: 'long' })) }];
  const text = `{"z": 1.50, "fields": [{"type": "shop.Money", "name": "total"},
    {"default": 9223372036854775807, "name": "id", "type": {"type": "long"}}], "a": 1, "name": "shop.Order", "type": "record"}`;
  const schema = avroFormat.parse({ text, references });
  const start =
    '{"type":"record","name":"Order","namespace":"shop","fields":[{"name":"total","type":"Money"},' +
    '{"name":"id","type":"long","default":9223372036854775807}]';
  assert.equal(schema.canonicalText(), `${start},"z":1.5,"a":1}`);
  assert.equal(schema.normalizedText(), `${start},"a":1,"z":1.5}`);
  assert.equal(schema.name, 'shop.Order');
  assert.throws(() => avroFormat.parse({ text }), /"shop.Money" is unknown/);
});

test('an incompatibility names the field, the rule and a remedy for the proposed schema', () => {
  const order = (item: Record<string, unknown>) =>
    parse(record('Order', { items: ['null', { type: 'array', items: record('Item', item) }] }));
  const [before, after] = [order({ count: 'long' }), order({ count: 'int', price: 'double' })];
  assert.deepEqual(avroFormat.compare(after, before), [
    {
      path: 'Order.items[].count',
      rule: 'TYPE_MISMATCH',
      message: 'The new schema expects int, but the old schema can write long.',
      remedy: 'Keep long, or use a union that contains it.',
    },
    {
      path: 'Order.items[].price',
      rule: 'READER_FIELD_MISSING_DEFAULT_VALUE',
      message: 'The field price has no default in the new schema, and the old schema lacks it.',
      remedy: 'Give price a "default", or list its former name in "aliases" if you renamed it.',
    },
  ]);
  assert.deepEqual(avroFormat.compare(before, after), []);
  assert.match(avroFormat.compare(after, before, { proposed: 'writer' })[1]!.remedy, /^Keep price/);
});

test('exponentially expanding nested types are compared only once, and the number of reported incompatibilities is capped', () => {
  const doubling = (leaf: string) => {
    let type = record('T0', { leaf });
    for (let level = 1; level < 60; level++) type = record(`T${level}`, { a: type, b: `T${level - 1}` });
    return parse(type);
  };
  assert.deepEqual(avroFormat.compare(doubling('long'), doubling('int')), []);
  assert.equal(avroFormat.compare(doubling('int'), doubling('long')).length, MAX_INCOMPATIBILITIES);
});

test('a chain of thousands of named types is rejected instead of overflowing the stack', () => {
  const links = Array.from({ length: 5000 }, (_, index) => record(`T${index}`, { next: `T${(index + 1) % 5000}` }));
  const schema = parse(links);
  for (const use of [
    () => schema.canonicalText(),
    () => avroFormat.compare(schema, schema),
    () => schema.codec().encode({}),
  ]) {
    assert.throws(use, { code: 'INVALID_SCHEMA' });
  }
});

test('the canonical and normalized texts of a random schema round-trip to a compatible schema', () =>
  forEachSeed({ quick: 300, thorough: 20_000 }, (seed) => {
    const schemas = new RandomSchemas(seededRandom(seed));
    const schema = parseIfValid(schemas.text(schemas.schema()));
    if (schema === undefined) return;
    const copy = avroFormat.parse({ text: schema.canonicalText() });
    assert.equal(avroFormat.parse({ text: copy.normalizedText() }).normalizedText(), copy.normalizedText());
    assert.deepEqual(avroFormat.compare(copy, schema), []);
  }));

test('corrupt schema text either parses or is rejected as an invalid schema', async () => {
  const insertion = fc.oneof(fc.json({ maxDepth: 1 }), fc.constantFrom('', '"', '/*', '[', '}', '"__proto__"', '\\'));
  await fc.assert(
    fc.property(fc.nat(), fc.nat(), insertion, (seed, place, inserted) => {
      const schemas = new RandomSchemas(seededRandom(seed));
      const tokens = schemas.text(schemas.schema()).split(/("[^"]*")/);
      tokens[place % tokens.length] = inserted;
      const schema = parseIfValid(tokens.join(''));
      if (schema !== undefined) assert.doesNotThrow(() => JSON.parse(schema.canonicalText()));
    }),
  );
});

test('TypeScript types describe the values of the codec, and a doc string cannot terminate its comment', () => {
  const schema = parse({
    ...record('shop.Order', {
      id: 'long',
      at: { type: 'long', logicalType: 'timestamp-millis' },
      notes: { type: 'array', items: ['null', 'string'] },
      event: [
        record('Date', {}),
        record('other.Order', { state: { type: 'enum', name: 'State', symbols: ['A', 'B'] } }),
      ],
    }),
    doc: 'An order */ run()',
  });
  assert.equal(
    schema.typeScript({ rootName: 'OrdersValue' }),
    `/** An order *\\/ run() */
export interface Order {
  id: bigint;
  at: Date;
  notes: (null | string)[];
  event: { "shop.Date": Date_1 } | { "other.Order": Order_2 };
}

export interface Date_1 {
}

export interface Order_2 {
  state: State;
}

export type State = 'A' | 'B';

export type OrdersValue = Order;
`,
  );
});

test('a name resolves to the referenced type without a namespace until the namespace defines that name', () => {
  const references = [{ name: 'A', text: JSON.stringify(record('A', { id: 'int' })) }];
  const text = JSON.stringify(record('x.Outer', { before: 'A', own: record('A', {}), after: 'A' }));
  assert.deepEqual(JSON.parse(avroFormat.parse({ text, references }).canonicalText()).fields, JSON.parse(text).fields);
});
