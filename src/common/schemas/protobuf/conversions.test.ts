import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, seededRandom } from '../../base/random.ts';
import { forEachSeed } from '../../base/random-tests.test-support.ts';
import { type Field, isMap, isScalar, type Message, SCALAR_NAMES, SCALARS } from './model.ts';
import { protobufFormat } from './protobuf-format.ts';
import { proto2, proto3, randomSchema } from './samples.test-support.ts';
import { randomValue } from './values.test-support.ts';

const parse = (text: string) => protobufFormat.parse({ text });
const withFields = (fields: string) => parse(proto3(`message M { ${fields} }`));

/** Swaps types within their families, makes repeated text fields singular, and adds a field. */
function successorOf(text: string, random: Random): string {
  return text
    .replace(/(map<)?\b(\w+)/g, (all, map: string | undefined, word: string) => {
      if (!isScalar(word) || random.below(3) === 0 || (map && word === 'string')) return all;
      const family = SCALAR_NAMES.filter((name) => SCALARS[name].family === SCALARS[word].family);
      return (map ?? '') + family[random.below(family.length)];
    })
    .replace(/repeated (?=string|bytes)/g, (all) => (random.below(2) === 0 ? all : 'optional '))
    .replace('message M0 {', '$& optional int32 added = 77;');
}

/** A type-independent form of a value: each field is a list, numbers are digits, and texts are bytes. */
function meaningOf(type: Message, value: Record<string, unknown>): unknown {
  const item = (field: Field, each: unknown): unknown => {
    if (field.message !== undefined) return meaningOf(field.message, each as Record<string, unknown>);
    if (field.scalar === 'string' || field.scalar === 'bytes') return Buffer.from(each as string);
    return field.scalar === 'bool' ? String(Number(String(each) === 'true')) : String(each);
  };
  return type.fields.flatMap((field) => {
    const content = value[field.key];
    if (!isMap(field)) return [content ?? []].flat().map((each) => [field.number, item(field, each)]);
    const [keyField, valueField] = field.message!.fields;
    return [
      [
        field.number,
        new Map(Object.entries(content!).map(([k, v]) => [String(item(keyField!, k)), item(valueField!, v)])),
      ],
    ];
  });
}

test('a compatible newer schema decodes the written values, or fails with an error that names the field', () =>
  forEachSeed({ quick: 100, thorough: 3000 }, (seed) => {
    const random = seededRandom(seed);
    const text = randomSchema(seed);
    const [writer, reader] = [parse(text), parse(successorOf(text, random))];
    assert.deepEqual(protobufFormat.compare(reader, writer), []);
    const [written, read] = [writer.file.messages[0]!, reader.file.messages[0]!];
    assert.deepEqual(protobufFormat.warnings!(writer, writer), []);
    const codec = writer.codec({ reader });
    for (let count = 0; count < 5; count++) {
      const value = randomValue(written, random);
      const payload = writer.codec().encode(value);
      const assertSame = (result: unknown) =>
        assert.deepEqual(meaningOf(read, result as Record<string, unknown>), meaningOf(written, value));
      let result: unknown;
      try {
        result = codec.decode(payload);
      } catch (error) {
        assert.match((error as Error).message, /^M0\.(fieldX|j )\d+/);
        assert.notDeepEqual(protobufFormat.warnings!(reader, writer), []);
        // Verify that the error is justified: the reader's schema alone would not decode the same value.
        assert.throws(() => assertSame(reader.codec().decode(payload)));
        continue;
      }
      assertSame(result);
    }
  }));

test('a reader with a different type gets the values that it can represent, and an error for the others', () => {
  const states = (...names: string[]) => `S a = 1; enum S { ${names.map((name, at) => `${name} = ${at};`).join('')} }`;
  for (const [from, to, fits, expected, wrong, message] of [
    ['int64 a = 1;', 'int32 a = 1;', -5, -5, { a: 2 ** 31 }, /^M\.a: .*int32 can hold, but found 2147483648/],
    ['int64 a = 1;', 'uint64 a = 1;', 5, 5n, { a: -1 }, /^M\.a: .*uint64/],
    ['sint64 a = 1;', 'sint32 a = 1;', -5, -5, { a: 2 ** 40 }, /^M\.a: .*too many bits/],
    ['int32 a = 1;', 'bool a = 1;', 1, true, { a: 2 }, /^M\.a: .*bool/],
    ['repeated string a = 1;', 'string a = 1;', ['x'], 'x', { a: ['x', 'y'] }, /^M\.a: the record has 2 values/],
    ['int32 a = 1; int32 b = 2;', 'oneof o { int32 a = 1; int32 b = 2; }', 1, 1, { a: 1, b: 2 }, /^M\.a: .*oneof o/],
    [states('NEW', 'PAID'), states('OPEN', 'LOST', 'PAID'), 'NEW', 'OPEN', { a: 'PAID' }, /^M\.a: PAID has another/],
    [states('NEW', 'PAID'), states('LOST', 'PAID', 'NEW'), 'PAID', 'PAID', { a: 'NEW' }, /^M\.a: NEW has another/],
  ] as const) {
    const writer = withFields(from);
    const convert = (value: object) => writer.codec({ reader: withFields(to) }).decode(writer.codec().encode(value));
    assert.deepEqual(convert({ a: fits }), { a: expected });
    assert.throws(() => convert(wrong), { code: 'DESERIALIZATION_FAILED', message });
  }
});

test('a proto2 string that is not UTF-8 passes validation but cannot be decoded', () => {
  const codec = parse(proto2('message M { optional string a = 1; }')).codec();
  assert.equal(codec.check(Buffer.of(10, 1, 0xe4)), undefined);
  assert.throws(() => codec.decode(Buffer.of(10, 1, 0xe4)), /M\.a: the string is not UTF-8/);
  assert.deepEqual(codec.decode(codec.encode({ a: '\ufeff\ufffd' })), { a: '\ufeff\ufffd' });
});

test('a value that would change when encoded is rejected', () => {
  const codec = withFields('string s = 1; float f = 2; double d = 3; map<int32, bool> m = 4;').codec();
  for (const value of [{ s: '😀'.slice(1) }, { d: 2n ** 53n + 1n }, { m: { 1: true, '01': false } }]) {
    assert.throws(() => codec.encode(value), { message: new RegExp(`^M\\.${Object.keys(value)}`) });
  }
  assert.deepEqual(codec.decodeJson(codec.encode({ f: 1e11, d: 2n ** 60n })), { s: '', f: 1e11, d: 2 ** 60, m: {} });
});

test('class getters are encoded as fields', () => {
  class Order {
    readonly #id = 7;
    get id() {
      return this.#id;
    }
  }
  assert.deepEqual(withFields('int32 id = 1;').codec().encode(new Order()), Buffer.of(8, 7));
});
