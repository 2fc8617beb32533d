import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stringifyExactJson } from '../exact-json.ts';
import { formatOf } from '../formats.ts';

const textOf = (json: unknown) => (typeof json === 'string' ? json : JSON.stringify(json));
const parse = (schema: unknown, references: Record<string, unknown> = {}) =>
  formatOf('JSON').parse({
    text: textOf(schema),
    references: Object.entries(references).map(([name, each]) => ({ name, text: textOf(each) })),
  });
const problemOf = (schema: unknown, payload: unknown) =>
  parse(schema)
    .codec()
    .check(Buffer.from(textOf(payload)));
const draft = (name: string) => ({ $schema: `https://json-schema.org/${name}/schema#` });
const [DRAFT_4, DRAFT_2019, DRAFT_2020] = ['draft-04', 'draft/2019-09', 'draft/2020-12'].map(draft);
const STRING = { type: 'string' };

function separates(schema: unknown, valid: unknown, invalid: unknown, references?: Record<string, unknown>): void {
  const codec = parse(schema, references).codec();
  assert.equal(codec.check(Buffer.from(textOf(valid))), undefined, textOf(schema));
  assert.notEqual(codec.check(Buffer.from(textOf(invalid))), undefined, textOf(schema));
}

test('each draft has its own keywords, and unknown keywords and formats have no effect', () => {
  separates({ ...DRAFT_4, minimum: 1, exclusiveMinimum: true, const: 5 }, 2, 1);
  separates({ ...draft('draft-06'), contains: STRING, if: true, else: 1 }, [1, 'a'], [1]);
  separates({ ...STRING, format: 'colour', 'connect.index': 0 }, '"a"', 1);
  const withSibling = { definitions: { a: STRING }, $ref: '#/definitions/a', maxLength: 1 };
  separates(withSibling, '"long"', 1);
  separates({ ...DRAFT_2019, ...withSibling }, '"a"', '"long"');
  separates({ ...DRAFT_2019, contains: STRING, minContains: 2 }, ['a', 'b'], ['a', 1]);
  separates({ ...DRAFT_2020, prefixItems: [true], contains: STRING, unevaluatedItems: false }, [1, 'a'], [1, 'a', 2]);
  const anyOf = [{ properties: { a: STRING } }, { properties: { b: STRING } }];
  separates({ ...DRAFT_2020, anyOf, unevaluatedProperties: false }, { a: 'x', b: 'y' }, { a: 'x', b: 1 });
  separates({ required: ['constructor', '__proto__'] }, '{"constructor":1,"__proto__":1}', {});
});

test('a $ref finds pointers, anchors, ids and registered references', () => {
  separates({ $ref: '#/components/a~1b%20c', components: { 'a/b c': STRING } }, '"a"', 1);
  separates({ ...DRAFT_4, items: { $ref: '#text' }, definitions: { a: { id: '#text', ...STRING } } }, ['a'], [1]);
  separates({ ...DRAFT_2020, $ref: 'urn:a#x', $defs: { a: { $id: 'urn:a', $anchor: 'x', ...STRING } } }, '"a"', 1);
  const references = {
    'common/zip.json': { $ref: '#/definitions/zip', definitions: { zip: STRING } },
    'common/address.json': { properties: { zip: { $ref: 'zip.json' } } },
  };
  for (const $ref of ['common/address.json', './common/address.json#', 'https://example.com/common/address.json']) {
    separates({ $id: 'https://example.com/order.json', items: { $ref } }, [{ zip: 'a' }], [{ zip: 1 }], references);
  }
  for (const [version, anchor, reference] of [
    [DRAFT_2019, { $recursiveAnchor: true }, { $recursiveRef: '#' }],
    [DRAFT_2020, { $dynamicAnchor: 'node' }, { $dynamicRef: '#node' }],
  ]) {
    const tree = { ...anchor, properties: { child: reference } };
    const strict = { ...version, ...anchor, $ref: 'tree', unevaluatedProperties: false };
    separates(strict, { child: { child: {} } }, { child: { other: 1 } }, { tree });
  }
});

test('an invalid schema is rejected with the location and the reason', () => {
  const cases: [unknown, RegExp][] = [
    ['{"type":', /not valid JSON.*column 9/],
    ['[]', /must be a schema/],
    [{ properties: { a: { type: 'text' } } }, /\$\.properties\.a\.type must be one of/],
    [{ required: 'a' }, /required must be an array/],
    [{ minLength: -1 }, /minLength must be an integer/],
    [{ multipleOf: 0 }, /above 0/],
    [{ pattern: '(' }, /not a regular expression/],
    [{ pattern: 'a'.repeat(2001) }, /the limit is 2000/],
    [{ pattern: `(${'a'.repeat(1000)}){1000}` }, /too large/],
    [{ anyOf: Array.from({ length: 501 }, (_, index) => ({ pattern: `a${index}` })) }, /too many/],
    [{ anyOf: Array.from({ length: 9 }, (_, index) => ({ pattern: '\\p{L}'.repeat(300) + index })) }, /too many/],
    [{ $ref: '#/definitions/a' }, /cannot be resolved/],
    [{ $ref: 'https://example.com/a.json' }, /not among the references/],
    [{ anyOf: [{ $ref: '#' }] }, /refers to itself/],
    [`${'{"not":'.repeat(5000)}{}${'}'.repeat(5000)}`, /levels/],
    [{ description: 'a'.repeat(2 ** 20) }, /bytes/],
  ];
  for (const [schema, message] of cases) assert.throws(() => parse(schema), { code: 'INVALID_SCHEMA', message });
});

test('the stored schema keeps key order and numeric precision, and the normalized schema ignores formatting', () => {
  const schema = parse('{ "maximum": 9223372036854775807,\n "properties": { "2": {}, "1": { "minimum": 1.50 } } }');
  assert.equal(schema.canonicalText(), '{"maximum":9223372036854775807,"properties":{"2":{},"1":{"minimum":1.50}}}');
  assert.equal(schema.normalizedText(), '{"maximum":9223372036854775807,"properties":{"1":{"minimum":1.5},"2":{}}}');
});

test('numbers are validated and converted without losing precision', () => {
  separates('{"maximum":9223372036854775807}', '9223372036854775807', '9223372036854775808');
  separates({ multipleOf: 0.01 }, '19.99', '19.991');
  separates({ type: 'integer' }, '1.0', '1.00000000000000000001');
  separates({ uniqueItems: true }, '[9007199254740992,9007199254740993]', '[{"a":1,"b":2},{"b":2,"a":1.0}]');
  const codec = parse(true).codec();
  const payload = Buffer.from('[9007199254740993,19.90,0.10000000000000000001]');
  assert.deepEqual(codec.decode(Buffer.from('[9007199254740993,19.90]')), [9007199254740993n, 19.9]);
  assert.throws(() => codec.decode(payload), /\[2\]: a number cannot hold/);
  assert.equal(stringifyExactJson(codec.decodeJson(payload)), payload.toString());
  assert.deepEqual(codec.encodeJson(codec.decodeJson(payload)), payload);
  assert.equal(
    codec.encode({ a: 2n ** 63n, b: new Date(0) }).toString(),
    '{"a":9223372036854775808,"b":"1970-01-01T00:00:00.000Z"}',
  );
});

test('a value that does not match is rejected with the name of the field', () => {
  const item = {
    anyOf: [{ type: 'null' }, { properties: { price: { minimum: 0 } }, required: ['price'], type: 'object' }],
  };
  const codec = parse({ title: 'Order', properties: { items: { items: item } } }).codec();
  assert.throws(() => codec.encode({ items: [null, { price: -1 }] }), {
    code: 'SERIALIZATION_FAILED',
    message: 'Order.items[1].price must be at least 0',
  });
  assert.throws(() => codec.decode(Buffer.from('{"items":[{}]}')), {
    code: 'DESERIALIZATION_FAILED',
    message: 'Order.items[0].price is required',
  });
  assert.match(codec.check(Buffer.from([0x22, 0xff, 0x22]))!, /UTF-8/);
  for (const text of ['', '{', '['.repeat(100_000)]) assert.match(codec.check(Buffer.from(text))!, /not valid JSON/);
});

test('patterns run in linear time, and only brokers fail on patterns that RE2 cannot run', () => {
  separates({ pattern: '^(a+)+$' }, '"aa"', `"${'a'.repeat(10_000)}!"`);
  separates({ pattern: '^(?!\\.)(?!.*\\.\\.)(?=.*\\d)[a-z.\\d]+$' }, '"a.1"', '"a..1"');
  separates({ pattern: '^[\\s\\u00e9]\\s\\p{L}(?<!x)[^]$' }, '"é\u00a0ü\\n"', '"é xa"');
  separates({ pattern: '^\\p{Letter}\\p{Script=Greek}$' }, '"éα"', '"éa"');
  for (const pattern of ['(?i)[a-\\uffff]!', 'a(?=b)', '(a)\\1', '^(?=a)b|c', '^(ab){2000}$']) {
    for (const schema of [{ pattern }, { not: { pattern } }]) {
      assert.equal(parse(schema).codec().decode(Buffer.from('"x"')), 'x', pattern);
      assert.match(problemOf(schema, '"x"')!, /cannot be enforced/, pattern);
    }
  }
});

test('shared references, long unique arrays and deep values are cheap to validate, and excessive work is rejected', () => {
  const next = (index: number) => ({ $ref: `#/definitions/${index + 1}` });
  const doubling = Array.from({ length: 40 }, (_, index) => ({ allOf: [next(index), next(index)] }));
  separates({ definitions: Object.fromEntries([...doubling, STRING].entries()), ...next(-1) }, '"a"', 1);
  const items = Array.from({ length: 20_000 }, (_, id) => ({ id }));
  separates({ uniqueItems: true }, items, [...items, { id: 0 }]);
  const nested = (inner: string) => `${'['.repeat(300)}${inner}${']'.repeat(300)}`;
  const list = { type: 'array', items: { $ref: '#' } };
  separates({ anyOf: [{ ...list, minItems: 2 }, list] }, nested(''), nested('1'));
  const wide = { items: { allOf: Array.from({ length: 1000 }, () => ({})) } };
  assert.match(problemOf(wide, Array(1000).fill(0))!, /too much work/);
});

test('TypeScript types follow the schema', () => {
  const schema = parse({
    title: 'shop order',
    type: 'object',
    required: ['id'],
    properties: {
      id: { type: 'integer', format: 'int64', description: 'Is */ unique' },
      'paid-by': { enum: ['card', null] },
      tags: { type: 'array', items: { type: ['string', 'number'] } },
      point: { type: 'array', items: [STRING, STRING], minItems: 1, additionalItems: false },
      parts: { type: 'object', additionalProperties: { $ref: '#/definitions/part' } },
    },
    definitions: { part: { oneOf: [STRING, { $ref: '#' }] } },
  });
  assert.equal(
    schema.typeScript({ rootName: 'OrdersValue' }),
    `export type ShopOrder = {
  /** Is * / unique */
  id: number | bigint;
  "paid-by"?: "card" | null;
  tags?: (number | string)[];
  point?: [string, string?];
  parts?: { [name: string]: Part };
};

export type Part = string | ShopOrder;

export type OrdersValue = ShopOrder;
`,
  );
});
