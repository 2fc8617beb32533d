import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../base/random.ts';
import { forEachSeed } from '../../base/random-tests.test-support.ts';
import { parseExactJson, stringifyExactJson } from '../exact-json.ts';
import type { SchemaCodec } from '../format.ts';
import { protobufFormat } from './protobuf-format.ts';
import { proto2, proto3, randomSchema, VALID_SCHEMAS } from './samples.test-support.ts';
import { randomValue } from './values.test-support.ts';

const parse = (text: string) => protobufFormat.parse({ text });
const hex = (text: string) => Buffer.from(text.replaceAll(' ', ''), 'hex');
const jsonOf = (codec: SchemaCodec, payload: Buffer) => stringifyExactJson(codec.decodeJson(payload));
const throughBytes = (codec: SchemaCodec, json: string) => jsonOf(codec, codec.encodeJson(parseExactJson(json)));

const ORDER =
  proto3(`package shop; message Order { int64 order_id = 1; repeated Item items = 2; map<int32, bool> flags = 3;
  oneof payment { string card = 4; bytes token = 5; } State state = 6; optional float weight = 7; repeated uint32 sizes = 8;
  message Item { uint32 count = 1; Order order = 2; } } enum State { NEW = 0; DONE = 1; }`);

function wellKnown(type: string): SchemaCodec {
  const files = ['any', 'duration', 'field_mask', 'struct', 'timestamp', 'wrappers'].map(
    (name) => `google/protobuf/${name}`,
  );
  const imports = [...files, 'confluent/type/decimal'].map((file) => `import "${file}.proto";`).join('');
  return parse(
    proto3(`${imports} message M { ${type.includes('.') ? '' : 'google.protobuf.'}${type} v = 1; }`),
  ).codec();
}

test('random values round-trip through bytes and JSON, and validation agrees with decoding on corrupt bytes', () =>
  forEachSeed({ quick: 100, thorough: 1000 }, (seed) => {
    const random = seededRandom(seed);
    const schema = parse(randomSchema(seed));
    const codec = schema.codec();
    const value = randomValue(schema.file.messages[0]!, random);
    const payload = codec.encode(value);
    assert.equal(codec.check(payload), undefined);
    assert.deepEqual(codec.decode(payload), value);
    assert.deepEqual(codec.encodeJson(parseExactJson(jsonOf(codec, payload))), payload);
    for (let i = 0; i < 5; i++) {
      const damaged = Buffer.from(payload.subarray(0, payload.length - random.below(2)));
      damaged[random.below(damaged.length + 1)] = random.below(256);
      const message = codec.check(damaged);
      let failure: string | undefined;
      try {
        codec.encodeJson(codec.decodeJson(damaged));
      } catch (error) {
        assert.equal((error as { code?: string }).code, 'DESERIALIZATION_FAILED');
        failure = (error as Error).message;
      }
      // Only decoding rejects valid Protobuf that has no exact value.
      if (failure !== message) assert.match(failure!, /not UTF-8$|too many bits/);
    }
  }));

test('JSON keeps numeric precision, includes the zero values of fields without presence, and accepts both spellings of a name', () => {
  const codec = parse(ORDER).codec();
  const expected = '{"orderId":9223372036854775807,"items":[],"flags":{},"state":"NEW","weight":0.1,"sizes":[]}';
  assert.equal(throughBytes(codec, '{"order_id":9223372036854775807,"weight":0.1,"card":null}'), expected);
  assert.equal(throughBytes(codec, '{"orderId":"9223372036854775807","weight":0.1,"state":0}'), expected);
  assert.deepEqual(
    codec.encode({ orderId: 150, state: 'NEW', weight: 0, sizes: [1, 2] }),
    hex('089601 3d00000000 42020102'),
  );
});

test('a float field rounds an integer', () => {
  const codec = parse(ORDER).codec();
  for (const weight of [20000001, 20000001n, '20000001'])
    assert.deepEqual(codec.encode({ weight }), codec.encode({ weight: 20000000 }));
});

test('an invalid value is rejected with the path of its field', () => {
  const codec = parse(ORDER).codec();
  const circular: { items: unknown[] } = { items: [] };
  circular.items.push({ order: circular });
  for (const [value, message] of [
    [{ ordrId: 1 }, /^Order\.ordrId: Order has no such field; it has orderId, items/],
    [
      { items: [{}, { count: -1 }] },
      /^Order\.items\[1\]\.count: expected an integer from 0 to 4294967295, but found -1$/,
    ],
    [{ orderId: 1.5 }, /orderId: expected an integer/],
    [{ orderId: '' }, /orderId: expected an integer/],
    [{ orderId: 2 ** 60 }, /orderId: .* lost digits/],
    [{ orderId: 2n ** 63n }, /orderId: expected an integer/],
    [{ orderId: 1, order_id: 1 }, /given twice/],
    [{ card: 5 }, /card: expected a string/],
    [{ token: 'text' }, /token: expected a Buffer/],
    [{ card: '', token: hex('') }, /token: card is set too/],
    [{ state: 'done' }, /state: expected one of NEW, DONE/],
    [{ weight: 1e39 }, /weight: expected a number that fits a float/],
    [{ flags: { x: true } }, /flags\["x"\]: expected an integer/],
    [{ items: {} }, /items: expected an array/],
    [{ sizes: [null] }, /sizes\[0\]: expected an integer/],
    [[], /^Order: expected an object/],
    [circular, /levels of nesting/],
  ] as const) {
    assert.throws(() => codec.encode(value), { code: 'SERIALIZATION_FAILED', message });
  }
  assert.throws(() => codec.encodeJson({ token: 'not base64!' }), /token: expected bytes in base64/);
});

test('decoding follows the Protobuf rules for unknown fields, packed and unpacked fields, and the last member of a oneof', () => {
  const value = parse(ORDER).codec().decode(hex('7801 7b08017c 4001 42020203 220161 2a0162 3009 0801 0802'));
  assert.deepEqual(value, { orderId: 2n, items: [], flags: {}, token: hex('62'), state: 9, sizes: [1, 2, 3] });
  const merged = parse(proto2('message M { optional M m = 1; optional int32 a = 2; optional int32 b = 3; }')).codec();
  assert.deepEqual(merged.decode(hex('0a021001 0a021802')), { m: { a: 1, b: 2 } });
});

test('validation reports what is wrong with a payload', () => {
  const codec = parse(ORDER).codec();
  assert.equal(codec.check(hex('12 03 0a0100')), 'Order.items.count: the bytes have wire type 2, but uint32 has 0');
  assert.equal(codec.check(hex('22 01 ff')), 'Order.card: the string is not UTF-8');
  assert.equal(codec.check(hex('22 ffffffff07')), 'Order.card: the bytes end too early');
  assert.equal(codec.check(hex('00')), 'Order: invalid field number 0');
  assert.match(codec.check(Buffer.alloc(100_000, 0x7b))!, /levels of nesting/);
  const required = parse(proto2('message M { required int32 a = 1; optional M m = 2; }')).codec();
  assert.equal(required.check(hex('0801 1200')), 'M.m: the required field a is missing');
  assert.throws(() => required.encode({}), /required field a is missing/);
});

test('a small payload cannot become a huge value', () => {
  const fields = Array.from({ length: 5000 }, (_, i) => `int32 f${i} = ${i + 2};`).join('');
  const codec = parse(
    proto3(`message M { repeated M m = 1; ${fields.replaceAll('int32', 'optional int32')} }`),
  ).codec();
  assert.throws(() => codec.decode(hex('0a00'.repeat(1000))), /too many fields/);
});

test('fields of proto2 that share a JSON name keep their own names', () => {
  const codec = parse(proto2('message M { optional int32 foo_bar = 1; optional int32 fooBar = 2; }')).codec();
  assert.equal(throughBytes(codec, '{"foo_bar":1,"fooBar":2}'), '{"foo_bar":1,"fooBar":2}');
});

test('groups, extensions and delimited messages are converted', () => {
  const old = protobufFormat.parse(VALID_SCHEMAS['proto2']!).codec();
  const value = { name: '', packed: [], part: [{ x: 1 }], '[more]': ['a'] };
  assert.deepEqual(old.encode(value), hex('0a00 5b08015c a2060161'));
  assert.deepEqual(old.decode(old.encode(value)), value);
  const modern = protobufFormat.parse(VALID_SCHEMAS['edition 2023']!).codec();
  assert.deepEqual(
    modern.encode({ a: 0, b: 0, c: '', d: { c: '' }, e: ['ONE', 1] }),
    hex('1000 1a00 231a0024 2801 2801'),
  );
});

test('well-known types use their standard JSON mapping, and decimals keep their precision', () => {
  for (const [type, ...values] of [
    ['Timestamp', '"2025-12-31T23:59:59.000000001Z"', '"0001-01-01T00:00:00Z"', '{"seconds":1,"nanos":-1}'],
    ['Duration', '"-0.500s"', '"3s"', '{"seconds":1,"nanos":-1}'],
    ['FieldMask', '"a.orderId,b"', '{"paths":["A"]}'],
    ['UInt64Value', '18446744073709551615', '0'],
    ['Struct', '{"a":[1,null,"x",{"__proto__":true}],"b":{}}'],
    ['Value', 'null', '[]'],
    [
      'Any',
      '{"@type":"t/M"}',
      '{"@type":"t/google.protobuf.Duration","value":"1s"}',
      '{"typeUrl":"t/X","value":"AA=="}',
    ],
    ['confluent.type.Decimal', '-12345678901234567890.123456789', '0.05', '128', '-128', '0', '1e-400'],
  ]) {
    for (const value of values) assert.equal(throughBytes(wellKnown(type!), `{"v":${value}}`), `{"v":${value}}`);
  }
  const decimal = wellKnown('confluent.type.Decimal');
  assert.deepEqual(decimal.encode({ v: '19.90' }), hex('0a08 0a0207c6 1004 1802'));
  assert.deepEqual(decimal.decode(decimal.encode({ v: '19.90' })), { v: '19.90' });
  assert.equal(throughBytes(decimal, '{"v":"19.90"}'), '{"v":19.90}');
  const time = wellKnown('Timestamp');
  assert.deepEqual(time.decode(time.encode({ v: new Date(-1) })), { v: { seconds: -1n, nanos: 999_000_000 } });
  assert.deepEqual(time.decode(time.encode({ v: new Temporal.Instant(-1n) })), {
    v: { seconds: -1n, nanos: 999_999_999 },
  });
  assert.equal(throughBytes(time, '{"v":"2025-01-01T01:00:00+01:00"}'), '{"v":"2025-01-01T00:00:00Z"}');
  for (const v of ['2025-02-30T00:00:00Z', 'today', 5])
    assert.throws(() => time.encode({ v }), /M\.v: expected a time/);
});

test('field names and map keys cannot inject code or pollute prototypes', () => {
  const schema = parse(
    proto3(`message constructor { map<string, constructor> a = 1 [json_name = "__proto__"]; string toString = 2;
      int32 b = 3 [json_name = "\\"];throw 1;//"]; }`),
  );
  const inner = '{"__proto__":{},"toString":"","\\"];throw 1;//":0}';
  const json = `{"__proto__":{"__proto__":${inner}},"toString":"x","\\"];throw 1;//":1}`;
  assert.equal(throughBytes(schema.codec(), json), json);
  assert.equal(Object.getPrototypeOf(schema.codec().decode(hex(''))), Object.prototype);
  assert.deepEqual(schema.codec().encode({}), hex(''));
  assert.throws(() => schema.codec().encode({ valueOf: 1 }), /no such field/);
  assert.ok(schema.typeScript().includes('  "\\"];throw 1;//": number;'));
});

test('a message is found by its indexes or its name', () => {
  const schema = parse(ORDER);
  for (const message of ['shop.Order.Item', '.shop.Order.Item', 'Order.Item', [0, 1], [0, 0]]) {
    const { name, messageIndexes } = schema.codec({ message });
    assert.deepEqual({ name, messageIndexes }, { name: 'shop.Order.Item', messageIndexes: [0, 1] });
  }
  assert.throws(() => schema.codec({ message: [1] }), { code: 'DESERIALIZATION_FAILED' });
  assert.throws(() => schema.codec({ message: 'Ordr' }), { remedy: 'Use one of shop.Order, shop.Order.Item.' });
  assert.throws(() => parse(proto3('enum E { A = 0; }')).codec(), /has no message$/);
});

test('TypeScript types describe decoded values', () => {
  const text = proto3(`package p; import "google/protobuf/wrappers.proto"; import "google/protobuf/timestamp.proto";
    message Buffer { repeated Kind kinds = 1; map<int32, bytes> by_id = 2; google.protobuf.Int64Value count = 3;
      google.protobuf.Timestamp at = 4; enum Kind { A = 0; } }`);
  assert.equal(
    parse(text).typeScript({ rootName: 'Root' }),
    `export interface Buffer_0 {
  kinds: Buffer_Kind[];
  byId: { [key: string]: Buffer };
  count?: bigint;
  at?: Timestamp;
}

/** A number is a value that this version of the schema has no name for. */
export type Buffer_Kind = 'A' | number;

export interface Timestamp {
  seconds: bigint;
  nanos: number;
}

export type Root = Buffer_0;
`,
  );
});
