import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, fc } from '../../base/random-tests.test-support.ts';
import { Decimal } from '../decimal.ts';
import { jsonSchemaFormat } from './json-schema.ts';

const parse = (schema: object) => jsonSchemaFormat.parse({ text: JSON.stringify(schema) });
const NUMBER = { type: 'number' };

test('large counts are validated, as are keywords of later drafts in a schema without $schema', () => {
  for (const [schema, valid, invalid] of [
    [{ pattern: '^[a-z]{1,1024}$' }, 'a'.repeat(1024), '123'],
    [{ pattern: '^.{0,65535}$' }, '😀'.repeat(65535), 'a'.repeat(65536)],
    [{ prefixItems: [NUMBER], items: false }, [1], ['a']],
    [{ allOf: [{ properties: { a: { items: [NUMBER] } } }], unevaluatedProperties: false }, { a: [1] }, { b: 1 }],
    [{ dependentRequired: { a: ['b'] } }, { a: 1, b: 1 }, { a: 1 }],
    [{ contains: NUMBER, maxContains: 1 }, [1], [1, 2]],
    [{ $defs: { a: NUMBER }, $ref: '#/$defs/a', maximum: 1 }, 1, 2],
  ] as const) {
    const codec = parse(schema).codec();
    assert.deepEqual(codec.decode(codec.encode(valid)), valid);
    assert.throws(() => codec.encode(invalid), { code: 'SERIALIZATION_FAILED' });
    assert.deepEqual(parse(schema).warnings(), []);
  }
});

test('a schema is accepted with a warning if a part of it has no effect', () => {
  for (const [schema, warning] of [
    [{ properties: { a: { pattern: '(a)\\1' } } }, /properties\.a: the pattern .* is not checked/],
    [{ patternProperties: { 'a(?=b)': false } }, /is not checked/],
    [{ $schema: 'http://json-schema.org/draft-07/schema#', prefixItems: [NUMBER] }, /prefixItems has no effect/],
    [{ definitions: { a: NUMBER }, $ref: '#/definitions/a', maximum: 1 }, /maximum has no effect beside/],
    [{ prefixItems: 5 }, /prefixItems must be an array/],
    [{ properties: { a: { ...NUMBER, default: 'x' } } }, /a\.default must be number/],
    [{ format: 'colour' }, /format colour is not checked/],
  ] as const)
    assert.match(parse(schema).warnings(true).join(), warning);
});

test('formats are checked on request', () => {
  for (const [format, valid, ...invalid] of [
    ['date', '2024-02-29', '2026-02-29', '20260131', '2026-13-01'],
    ['time', '15:59:60-08:00', '12:00:60Z', '12:00:00'],
    ['date-time', '2026-01-31T10:00:00.123456Z', '2026-01-31', '2026-01-31T24:00:00Z'],
    ['duration', 'P1DT2H', 'P', 'P1DT'],
    ['email', 'a.b+c@example.com', 'a..b@example.com', 'ab'],
    ['hostname', 'a-b.example', 'a-.example', ''],
    ['ipv4', '127.0.0.1', '127.0.0.256'],
    ['ipv6', '::1', ':::1'],
    ['uri', 'urn:a%20b', '/a', 'urn:a b'],
    ['uri-reference', '../a#b', '%x'],
    ['uuid', '123e4567-e89b-12d3-a456-426614174000', '123'],
  ]) {
    const codec = parse({ format }).codec({ checkFormats: true });
    assert.equal(codec.decode(codec.encode(valid)), valid);
    for (const text of invalid)
      assert.throws(() => codec.decode(parse({ format }).codec().encode(text)), /must have the format/, text);
  }
});

test('a number is rounded only on request', () => {
  for (const text of ['12345678901234567.89', '1e400', '-1E-400', '9007199254740993.0']) {
    const payload = Buffer.from(`{"a": ${text}}`);
    assert.throws(() => parse({}).codec({ validate: false }).decode(payload), /\$\.a: a number cannot hold/);
    assert.deepEqual(parse({}).codec({ longNumbers: 'string' }).decode(payload), { a: text });
    assert.deepEqual(parse({}).codec({ longNumbers: 'round' }).decode(payload), { a: Number(text) });
  }
  assert.deepEqual(parse({}).codec().decode(Buffer.from('[0.10000000000000001,0.10000000000000000555]')), [0.1, 0.1]);
});

interface Shape {
  readonly schema: object;
  readonly successor: object;
  readonly values: fc.Arbitrary<unknown>;
}

const integers = fc.oneof(fc.maxSafeInteger(), fc.bigInt(), fc.constantFrom(2 ** 53, 2 ** 60, -(2n ** 63n), 1e21, -0));
const texts = fc.oneof(fc.string({ unit: 'binary', maxLength: 4 }), fc.constantFrom('\ud800', '\ufffd', ':1e5', '\0"'));
const LOSSY = [
  Number.NaN,
  1 / 0,
  new Map([[1, 2]]),
  new Set([1]),
  new Date(Number.NaN),
  [undefined],
  /a/,
  Object.create(Object.defineProperty({}, 'cents', { get: () => 1990 })),
  new Uint8Array(1),
];
const closed = (properties: object) => ({ type: 'object', properties, additionalProperties: false });

function shapes(depth: number): fc.Arbitrary<Shape> {
  const scalars = fc.constantFrom<Shape[]>(
    { schema: { type: 'integer' }, successor: NUMBER, values: integers },
    {
      schema: NUMBER,
      successor: { type: ['number', 'null'] },
      values: fc.double({ noNaN: true, noDefaultInfinity: true }),
    },
    { schema: { type: 'string', maxLength: 4 }, successor: { type: 'string' }, values: texts },
    { schema: {}, successor: {}, values: fc.constantFrom<unknown[]>(null, true, ...LOSSY) },
  );
  if (depth === 0) return scalars;
  const around = (wrap: (inner: object) => object, inner: Shape, values: Shape['values']): Shape => ({
    schema: wrap(inner.schema),
    successor: wrap(inner.successor),
    values,
  });
  const inner = shapes(depth - 1);
  return fc.oneof(
    scalars,
    inner.map((each) => around((items) => ({ type: 'array', items }), each, fc.array(each.values, { maxLength: 3 }))),
    inner.map((each) => around((one) => ({ anyOf: [{ type: 'null' }, one] }), each, fc.option(each.values))),
    fc.tuple(inner, fc.constantFrom('a', '__proto__', 'toJSON', '1')).map(([each, name]) => ({
      schema: closed({ [name]: each.schema }),
      successor: closed({ [name]: each.successor, added: NUMBER }),
      values: each.values.map((value) => ({ [name]: value })),
    })),
  );
}

/** JSON does not distinguish 1 from 1n. A number stands for the digits that it prints. */
function comparable(value: unknown): unknown {
  if (Number.isInteger(value) && !Object.is(value, -0)) return Decimal.of(value as number).toBigInt();
  if (typeof value !== 'object' || value === null) return value;
  return [Array.isArray(value), Object.entries(value).map(([name, part]) => [name, comparable(part)])];
}

const isLossy = (value: unknown): boolean =>
  (LOSSY as unknown[]).includes(value) || (typeof value === 'object' && Object.values(value ?? {}).some(isLossy));

test("values round-trip through a schema and its next version, or serialization fails with the field's name", async () => {
  const cases = shapes(3).chain((shape) => fc.tuple(fc.constant(shape), fc.array(shape.values, { minLength: 5 })));
  const property = fc.property(cases, ([shape, fields]) => {
    const [writer, reader] = [parse(closed({ field: shape.schema })), parse(closed({ field: shape.successor }))];
    assert.deepEqual(jsonSchemaFormat.compare(reader, writer), []);
    for (const field of fields) {
      const encode = () => writer.codec().encode({ field });
      if (isLossy(field)) assert.throws(encode, { code: 'SERIALIZATION_FAILED', message: /^\$\.field/ });
      else
        for (const each of [writer, reader])
          assert.deepEqual(comparable(each.codec().decode(encode())), comparable({ field }));
    }
  });
  await fc.assert(property, { numRuns: atDepth({ quick: 60, thorough: 5000 }) });
});

test('a number beyond 2^53 is written with the digits that it prints', () => {
  const ids = [1790000000000000300, 2 ** 60, 1e21];
  assert.equal(
    String(
      parse({ items: { type: 'integer' } })
        .codec()
        .encode(ids),
    ),
    JSON.stringify(ids),
  );
});

test('a validation library gets an integer as a number that could change its digits only if it rejects the bigint', () => {
  const payload = Buffer.from('[1000000000000000000,1790000000000000256,1790000000000000300,1790000000000000301]');
  const decode = (isAccepted: boolean) =>
    parse({})
      .codec({ trySchema: (output) => (isAccepted ? { output } : { rejected: [[]] }) })
      .decode(payload);
  assert.deepEqual(decode(true), [1e18, 1790000000000000256n, 1790000000000000300n, 1790000000000000301n]);
  assert.deepEqual(decode(false), [1e18, 1790000000000000300, 1790000000000000300, 1790000000000000301n]);
});

test('a broker rejects a value to which an unenforceable pattern applies, but readers and writers skip the pattern', () => {
  const pattern = '^user-(?!admin$)[a-z]+$';
  for (const rule of [{ pattern }, { not: { pattern } }, { oneOf: [{ pattern }, NUMBER] }]) {
    const codec = parse({ properties: { name: rule } }).codec();
    const payload = codec.encode({ name: 'user-admin', id: 2n ** 60n });
    assert.deepEqual(codec.decode(payload), { name: 'user-admin', id: 2n ** 60n });
    assert.ok(codec.check(payload)!.includes(pattern));
    assert.equal(codec.check(Buffer.from('{"other":"user-admin"}')), undefined);
  }
  const byName = parse({ patternProperties: { [pattern]: NUMBER } }).codec();
  assert.ok(byName.check(Buffer.from('{"a":1}'))!.includes(pattern));
});
