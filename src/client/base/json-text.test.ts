import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { fc } from '../../common/base/random-tests.test-support.ts';
import { parseJsonBytes, stringifyJson } from './json-text.ts';

function parse(content: string | Buffer): unknown {
  const bytes = Buffer.concat([Buffer.of(0xff), Buffer.from(content), Buffer.from('1')]);
  return parseJsonBytes(bytes, 1, bytes.length - 1);
}

class Money {
  readonly #cents = 1990;

  get cents(): number {
    return this.#cents;
  }
}

const LOSSY: readonly unknown[] = [
  Number.NaN,
  Infinity,
  -Infinity,
  Object(Number.NaN),
  new Date(Number.NaN),
  new Map([['a', 1]]),
  Object.assign(new Map(), { size2: 1 }),
  new Set(['a']),
  new Error('failed'),
  Object.assign(new RangeError('failed'), { code: 'E_RANGE' }),
  new DOMException('failed'),
  Promise.resolve(1),
  /a/,
  new Money(),
  new (class extends Money {})(),
  new ArrayBuffer(1),
  10n ** 1000n,
  { toJSON: () => new Set() },
  ...runInNewContext('[new Map(), new Date(NaN), Object.assign(new Error(), { code: 1 })]'),
];

class Box {
  readonly content: unknown;

  constructor(content: unknown) {
    this.content = content;
  }
}

test('a value that JSON cannot hold is rejected with its path, at any depth', async () => {
  const steps = fc.array(fc.constantFrom('name', '1', 'content'), { maxLength: 50, size: 'max' });
  await fc.assert(
    fc.property(fc.nat(LOSSY.length - 1), steps, fc.jsonValue(), (index, path, other) => {
      const value = path.reduceRight(
        (inner, step) => (step === 'name' ? { other, name: inner } : step === '1' ? [other, inner] : new Box(inner)),
        LOSSY[index],
      );
      assert.throws(
        () => stringifyJson(value),
        ({ message }: Error) => message.startsWith(`${['$', ...path].join('.')}: JSON cannot hold`),
      );
    }),
    { numRuns: 1000 },
  );
});

test('whatever else JSON.stringify accepts is written and read as by the built-in functions', async () => {
  const leaf = fc.oneof(
    fc.double({ noNaN: true, noDefaultInfinity: true }),
    fc.bigInt(-(10n ** 22n), 10n ** 22n).map(Number),
    fc.bigInt().map((id) => `: ${id},`),
    fc.string({ unit: 'binary' }),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array().map(Buffer.from),
    fc.constantFrom(undefined, null, true, '\ufffd', '\ud800', () => 1, Object('a'), new URL('file:///a')),
    fc.constant(Object.assign(new Error('failed'), { toJSON: (name: string) => name })),
  );
  // A Date that `toJSON` returns would be written as {}, and is rejected.
  const converted = leaf
    .filter((each) => !(each instanceof Date || each instanceof URL || each instanceof Error))
    .map((each) => ({ toJSON: () => each }));
  const value = fc.anything({
    values: [leaf, leaf.map((each) => new Box(each)), converted, converted.map((each) => ({ toJSON: () => [each] }))],
    withNullPrototype: true,
  });
  await fc.assert(
    fc.property(value, (content) => {
      const text = JSON.stringify([content]);
      assert.equal(stringifyJson([content]), text);
      assert.deepEqual(parse(text), JSON.parse(text));
    }),
    { numRuns: 2000 },
  );
});

test('an integer keeps its digits at any position, and the rest of the text is read as by JSON.parse', async () => {
  const integer = fc.oneof(
    fc.bigInt(-(10n ** 30n), 10n ** 30n),
    fc.bigInt(2n ** 53n - 9n, 2n ** 53n + 9n),
    fc.bigInt(-(2n ** 63n), 2n ** 63n).map((id) => BigInt(String(Number(id)))),
  );
  const space = fc.string({ unit: fc.constantFrom(' ', '\n', '\t', '\r'), maxLength: 17 });
  await fc.assert(
    fc.property(integer, fc.json(), space, (id, other, gap) => {
      const expected = String(Number(id)) === String(id) ? Number(id) : id;
      assert.equal(parse(`${gap}${id}${gap}`), expected);
      assert.deepEqual(parse(`[${other},${gap}${id}]`), [JSON.parse(other), expected]);
      const written = stringifyJson({ other, id, ids: [id, 1] });
      assert.equal(written, `{"other":${JSON.stringify(other)},"id":${id},"ids":[${id},1]}`);
      assert.deepEqual(parse(written), { other, id: expected, ids: [expected, 1] });
    }),
    { numRuns: 2000 },
  );
});

test('damaged text with a large integer is accepted exactly if JSON.parse accepts it', async () => {
  const damage = fc.constantFrom('', ',', '"', '\\', '\n', '0', '-', '.', '}', 'e', '\u00a0');
  const isAccepted = (read: () => unknown): boolean => {
    try {
      read();
      return true;
    } catch {
      return false;
    }
  };
  await fc.assert(
    fc.property(fc.json({ stringUnit: 'grapheme-ascii' }), damage, fc.nat(), (other, inserted, at) => {
      const whole = `[1234567890123456789,${other}]`;
      const text = whole.slice(0, at % whole.length) + inserted + whole.slice((at % whole.length) + 1);
      assert.equal(
        isAccepted(() => parse(text)),
        isAccepted(() => JSON.parse(text)),
      );
    }),
    { numRuns: 1000 },
  );
});

test('only integer literals become bigints, up to 1000 digits', () => {
  const decimals =
    '0.1234567890123456789,1234567890123456789.01,1234567890123456789.0e1,1234567890123456789e0,1e1234567890123456789,-0';
  assert.deepEqual(parse(`[9007199254740993,${decimals}]`), [9007199254740993n, ...JSON.parse(`[${decimals}]`)]);
  assert.deepEqual(parse(stringifyJson([5n, 1790000000000000300n])), [5, 1790000000000000300]);
  assert.equal(parse(stringifyJson(1n - 10n ** 1000n)), 1n - 10n ** 1000n);
  assert.throws(() => parse('9'.repeat(1001)), /more than 1000 digits/);
  assert.equal(parse(`" ${'9'.repeat(1001)} "`), ` ${'9'.repeat(1001)} `);
  assert.deepEqual(Object.keys(parse('{"__proto__":{"id":1234567890123456789}}') as object), ['__proto__']);
});

test('an integer with a fraction of zeros keeps its digits', () => {
  assert.equal(parse('1234567890123456789.00'), 1234567890123456789n);
  const numbers = parse('[-1234567890123456789.0, 1790000000000000300.00, 5.00, -0.0]');
  assert.deepEqual(numbers, [-1234567890123456789n, 1790000000000000300, 5, -0]);
});

test('an instance with getters is written if it has a toJSON method or a property, and so is an empty instance', () => {
  const converted = Object.assign(new Money(), { toJSON: () => 1990 });
  const values = [converted, Object.assign(new Money(), { id: 1 }), new (class {})(), runInNewContext('({})'), {}, 1n];
  assert.equal(stringifyJson(values), '[1990,{"id":1},{},{},{},1]');
});

test('invalid UTF-8 is an error', () => {
  assert.throws(() => parse(Buffer.from('"Zo\xeb"', 'latin1')), /not valid UTF-8/);
});

test('toJSON is called once, even that of a bigint, and a cycle is an error', (context) => {
  const toJSON = context.mock.fn(() => 'converted');
  assert.equal(stringifyJson({ price: { toJSON } }), '{"price":"converted"}');
  assert.equal(toJSON.mock.callCount(), 1);
  const order = Object.freeze({ prices: Object.freeze([{ toJSON }]), id: 1n });
  assert.equal(stringifyJson(order), '{"prices":["converted"],"id":1}');
  assert.equal(toJSON.mock.callCount(), 2);
  Object.defineProperty(BigInt.prototype, 'toJSON', { value: toJSON, configurable: true });
  context.after(() => Reflect.deleteProperty(BigInt.prototype, 'toJSON'));
  assert.equal(stringifyJson([1n]), '["converted"]');
  const cycle: unknown[] = [];
  cycle.push(cycle, cycle);
  assert.throws(() => stringifyJson(cycle), /circular/);
});
