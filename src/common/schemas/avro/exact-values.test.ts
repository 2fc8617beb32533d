import assert from 'node:assert/strict';
import { test } from 'node:test';
import avsc from 'avsc';
import { type Random, seededRandom } from '../../base/random.ts';
import { forEachSeed } from '../../base/random-tests.test-support.ts';
import { Decimal } from '../decimal.ts';
import { parseExactJson, stringifyExactJson } from '../exact-json.ts';
import { avroFormat } from './avro-format.ts';

const record = (name: string, ...fields: object[]) => ({ type: 'record', name, fields });
const parse = (...fields: object[]) => avroFormat.parse({ text: JSON.stringify(record('R', ...fields)) });
const holding = (type: unknown) => parse({ name: 'v', type });
const long = (logicalType: string) => ({ type: 'long', logicalType });
const decimal = (scale: number) => ({ type: 'bytes', logicalType: 'decimal', precision: 12, scale });
const debezium = (type: string, name: string) => ({ type, 'connect.name': `io.debezium.time.${name}` });
const DATE = { type: 'int', logicalType: 'date' };
const TIME = { type: 'int', logicalType: 'time-millis' };
const [MILLIS, MICROS, NANOS] = ['millis', 'micros', 'nanos'].map((unit) => long(`timestamp-${unit}`));

function carry(value: unknown, writer: unknown, reader = writer): unknown {
  const codec = holding(writer).codec({ reader: holding(reader) });
  return (codec.decode(codec.encode({ v: value })) as { v: unknown }).v;
}

/** A regular expression means that an error is expected. */
function assertCarried(value: unknown, expected: unknown, writer: unknown, reader = writer): void {
  if (expected instanceof RegExp)
    assert.throws(() => carry(value, writer, reader), new RegExp(`R\\.v: .*${expected.source}`));
  else assert.deepEqual(carry(value, writer, reader), expected);
}

test('a reader with a different scale, unit or type gets the same value or an error', () => {
  assertCarried('19.99', '19.9900', decimal(2), decimal(4));
  assertCarried('-19.99', '-19.99', decimal(4), ['null', decimal(2)]);
  assertCarried('19.991', /19.9910, which the reader's decimal with scale 2/, decimal(4), decimal(2));
  assertCarried('19.99', /has string/, 'string', decimal(2));
  assertCarried(-5000n, new Date(-5), MICROS, MILLIS);
  assertCarried(5001n, /cannot hold exactly/, MICROS, MILLIS);
  assertCarried(new Date('2300-01-01'), /cannot hold exactly/, MILLIS, NANOS);
  assertCarried(5, 5000n, TIME, long('time-micros'));
  assertCarried('2026-01-31', /has date/, DATE, MILLIS);
  assertCarried(5n, /has local-timestamp-micros/, long('local-timestamp-micros'), MICROS);
  assertCarried(5n, new Date(5), 'long', MILLIS);
  assertCarried(5n, 5000n, debezium('long', 'Timestamp'), debezium('long', 'MicroTimestamp'));
  assertCarried(2n ** 53n + 1n, /cannot hold exactly/, 'long', 'double');
  assertCarried(16777217, { double: 16777217 }, 'int', ['float', 'double']);
  assertCarried(Buffer.of(0xff), /not UTF-8/, 'bytes', 'string');
});

test('a union selects the branch that holds the value exactly, regardless of branch order', () => {
  const cases: [branches: unknown[], value: unknown, expected: unknown][] = [
    [['float', 'double'], 0.1, { double: 0.1 }],
    [['float', 'int'], 16777217, { int: 16777217 }],
    [['float', 'long'], 16777217, 16777217n],
    [['int', 'long'], 2 ** 40, 2n ** 40n],
    [['int', 'double'], -0, { double: -0 }],
    [['float', decimal(2)], 19.99, '19.99'],
    [[decimal(2), 'string'], '007', { string: '007' }],
    [[DATE, 'string'], '20260131', { string: '20260131' }],
    [[DATE, MICROS], new Date(5), 5000n],
    [['int', MILLIS], 2 ** 40, /32 bits/],
  ];
  for (const [branches, value, expected] of cases) {
    for (const union of [branches, branches.toReversed()]) assertCarried(value, expected, union);
  }
  const codec = holding(['double', 'long']).codec();
  assert.deepEqual(codec.decode(codec.encodeJson(parseExactJson('{"v":9007199254740993}'))), { v: 9007199254740993n });
});

test('a value that would change when encoded is rejected', () => {
  for (const value of ['20260131', 20260131, new Date('2026-01-31T00:00+01:00')])
    assertCarried(value, /a date such as/, DATE);
  for (const value of ['2026-01-31', 20484, new Date('2026-01-31')]) assertCarried(value, '2026-01-31', DATE);
  for (const value of ['2026', '20260131', '20260131120000']) assertCarried(value, /a time such as/, MILLIS);
  assertCarried('1767225600000', new Date('2026-01-01'), MILLIS);
  assertCarried('1230', /a time such as/, TIME);
  assertCarried('2026-01-31T12:00+02:00', /without an offset/, long('local-timestamp-millis'));
  assertCarried(2n ** 53n + 1n, /one of/, ['float', 'double']);
  assertCarried(2n ** 53n + 1n, /holds exactly/, 'double');
  assertCarried('😀'.slice(0, 1), /surrogate/, 'string');
  assertCarried(new Map([['a', 1]]), /found a Map/, record('I', { name: 'a', type: ['null', 'int'] }));
  assertCarried(new Set(['a']), /found a Set/, { type: 'map', values: 'int' });
});

test('a float field rounds an integer', () => {
  for (const value of [20000001, 20000001n]) assertCarried(value, 20000000, 'float');
  assertCarried(20000001, 20000000, ['null', 'float']);
});

test('a property that is not in the schema is rejected unless it holds no data', () => {
  const note = record('I', { name: 'note', type: ['null', 'string'] });
  assertCarried({ ntoe: 'a' }, /no field "ntoe"; it has note.*avro\(\{ schema \}\) on the consumer/, note);
  assertCarried({ note: 'a', other: null }, /no field "other"/, ['null', note]);
  assertCarried({ unset: undefined, method: () => 1 }, { note: null }, note);
});

test('a decimal that does not mean what it says is reported by its field, and a text default is never written or read', () => {
  const warnings = (field: object) => avroFormat.warnings!(parse({ name: 'v', ...field }), undefined).join('\n');
  const readOldRecord = (field: object) =>
    parse()
      .codec({ reader: parse({ name: 'v', ...field }) })
      .decode(Buffer.alloc(0));
  for (const field of [
    { type: decimal(2), default: '0.00' },
    { type: ['null', decimal(2)], default: 'null' },
    { type: { type: 'array', items: decimal(2) }, default: ['-1.5'] },
  ]) {
    assert.match(warnings(field), /^R\.v: Avro takes the characters of the default/);
    const codec = parse({ name: 'v', ...field }).codec();
    assert.throws(() => codec.encode({}), /R\.v: the field is missing, and its default is text/);
    assert.throws(() => readOldRecord(field), /R\.v: the record lacks this field, and its default is text/);
  }
  assert.deepEqual(readOldRecord({ type: decimal(2), default: '\u0000' }), { v: '0.00' });
  assert.deepEqual(readOldRecord({ type: ['null', decimal(2)], default: null }), { v: null });
  const mistaken = parse({ name: 'v', type: decimal(2), default: '0.00' });
  const complete = holding(decimal(2)).codec({ reader: mistaken });
  assert.deepEqual(complete.decode(complete.encode({ v: '1.50' })), { v: '1.50' });
  const digits = { type: decimal(2), default: '2' };
  assert.match(warnings(digits), /^R\.v: Avro takes/);
  const codec = parse({ name: 'v', ...digits }).codec();
  assert.deepEqual(codec.decode(codec.encode({})), { v: '0.50' });
  for (const quoted of [{ precision: '12' }, { scale: '2' }])
    assert.match(warnings({ type: ['null', { ...decimal(2), ...quoted }] }), /^R\.v: .*plain bytes/);
  assert.equal(warnings({ type: decimal(2), default: '\u0000' }), '');
  assert.equal(warnings({ type: ['null', decimal(2)], default: null }), '');
  assert.equal(warnings({ type: ['string', decimal(2)], default: '0.00' }), '');
});

test('encoding is reentrant from a getter, and two reader fields can resolve to the same writer field', () => {
  const codec = holding('string').codec({
    reader: parse({ name: 'w', type: 'bytes', aliases: ['v'] }, { name: 'v', type: 'string' }),
  });
  const bytes = codec.encodeAfter!(Buffer.of(7), {
    get v() {
      return codec.encode({ v: 'a' }).toString('hex');
    },
  });
  assert.deepEqual(codec.decodeFrom!(bytes, 1), { w: Buffer.from('0261'), v: '0261' });
});

test('a schema change causes a warning only if it changes how values are interpreted', () => {
  const warnings = (earlier: unknown, proposed: unknown) =>
    avroFormat.warnings!(holding(proposed), holding(earlier)).join('\n');
  const list = (items: unknown) => ['null', 'R', { type: 'array', items }];
  assert.match(
    warnings(list(decimal(2)), list(decimal(4))),
    /^R\.v\[\]: .*scale 2 to decimal with scale 4\. .*convert.*$/,
  );
  assert.match(warnings(DATE, MILLIS), /from date to timestamp-millis\. Sluice's consumers reject/);
  assert.match(warnings(long('time-micros'), ['null', TIME]), /from time-micros to time-millis/);
  assert.match(warnings('long', MILLIS), /not converted/);
  assert.match(warnings('long', 'double'), /reject those that would change/);
  assert.equal(warnings('int', ['null', 'long']) + warnings(list(MILLIS), list(MILLIS)), '');
});

test("JSON shows Debezium's dates and decimals, and applications get the underlying types", () => {
  const fields = [
    { name: 'scale', type: 'int' },
    { name: 'value', type: 'bytes' },
  ];
  const variable = {
    ...record('VariableScaleDecimal', ...fields),
    'connect.name': 'io.debezium.data.VariableScaleDecimal',
  };
  const fixed = (scale: string) => ({
    type: 'bytes',
    'connect.name': 'org.apache.kafka.connect.data.Decimal',
    'connect.parameters': { scale },
  });
  const cases: [type: unknown, value: unknown, json: string][] = [
    [debezium('int', 'Date'), 20484, '"2026-01-31"'],
    [debezium('long', 'MicroTime'), 1n, '"00:00:00.000001"'],
    [debezium('long', 'Timestamp'), 1n, '"1970-01-01T00:00:00.001"'],
    [debezium('long', 'NanoTimestamp'), 1n, '"1970-01-01T00:00:00.000000001"'],
    [debezium('string', 'Date'), 'a', '"a"'],
    [fixed('2'), Buffer.of(7, 0xcf), '19.99'],
    [fixed('-2'), Buffer.of(7), '700'],
    [variable, { scale: 3, value: Buffer.of(7, 0xcf) }, '1.999'],
  ];
  for (const [type, v, json] of cases) {
    const codec = holding(['null', type]).codec();
    const payload = codec.encode({ v });
    assert.deepEqual(codec.decode(payload), { v });
    assert.equal(stringifyExactJson(codec.decodeJson(payload)), `{"v":${json}}`);
    assert.deepEqual(codec.encodeJson(parseExactJson(`{"v":${json}}`)), payload);
  }
});

test('numbers and strings of every length are encoded exactly as avsc encodes them', () => {
  const fields = [
    { name: 'n', type: 'long' },
    { name: 'i', type: 'int' },
    { name: 's', type: 'string' },
  ];
  const [codec, other] = [parse(...fields).codec(), avsc.Type.forSchema(record('R', ...fields) as avsc.Schema)];
  for (let size = 0; size < 1500; size++) {
    const n = [1, -1, 1][size % 3]! * 2 ** (size % 49) - (size % 2);
    const value = { n, i: n | 0, s: 'abcdefg'.repeat(size).slice(0, size) + ['', '', 'ä', '\ufffd', '😀'][size % 5] };
    assert.deepEqual(codec.encode(value), other.toBuffer(value));
    assert.deepEqual(codec.decode(other.toBuffer(value)), { ...value, n: BigInt(n) });
  }
});

/** `meaning` returns the same text for the same value, regardless of its type. */
interface Scalar {
  readonly type: unknown;
  readonly values: readonly unknown[];
  meaning(value: never): string;
}

const INTS = [0, -1, 1000, 2 ** 24 + 1, 2 ** 31 - 1, -(2 ** 31), 2 ** 31];
const LONGS = [0n, -1n, -7_000_000n, 2n ** 53n, 2n ** 53n + 1n, 2n ** 63n - 1n, -(2n ** 63n), 2n ** 63n];
const FLOATS = [0.5, -0, 2 ** -149, 2 ** 127, 2 ** 24 + 1, Number.MAX_VALUE, Number.NaN, -Infinity, 2n ** 53n + 1n];
const numeric = (type: unknown, values: unknown[]): Scalar => ({
  type,
  values,
  meaning(given: number | object) {
    const value = typeof given === 'object' ? Object.values(given)[0] : given;
    return Object.is(value, -0) ? '-0' : String(Number.isInteger(value) ? BigInt(value) : value);
  },
});
const timed = (type: unknown, what: string, nanos: bigint, values: unknown[] = LONGS): Scalar => ({
  type,
  values,
  meaning: (value: bigint | Date) =>
    `${what} ${value instanceof Date ? BigInt(+value) * 1_000_000n : BigInt(value) * nanos}`,
});
const hex = (value: string) =>
  typeof value === 'string' && Buffer.from(value).toString() !== value ? value : Buffer.from(value).toString('hex');
const DATES = [new Date(-1), new Date('2026-01-31'), new Date(8.64e15), ...LONGS];
const FAMILIES: readonly (readonly Scalar[])[] = [
  [
    numeric('int', INTS),
    numeric('long', [...INTS, ...LONGS]),
    numeric('float', FLOATS),
    numeric('double', [...FLOATS, 0.1, Number.MIN_VALUE]),
    numeric(['float', 'double'], [...FLOATS, 0.1]),
    numeric(['float', 'int', 'double', 'long'], [...FLOATS, ...INTS, ...LONGS, 0.1]),
  ],
  [
    timed(MILLIS, 'instant', 1_000_000n, DATES),
    timed(MICROS, 'instant', 1000n, DATES),
    timed(NANOS, 'instant', 1n, DATES),
    timed(long('local-timestamp-micros'), 'local', 1000n),
    timed(TIME, 'time', 1_000_000n, INTS),
    timed(long('time-micros'), 'time', 1000n),
    { type: DATE, values: ['0000-01-01', '2024-02-29', '2025-02-29', '+275760-09-13', '20260131'], meaning: String },
  ],
  [0, 2, 4, 12].map((scale) => ({
    type: decimal(scale),
    values: ['0', '19.99', '-1.28', '128', '0.0001', '-999999999999', '0.999999999999', 19.9],
    meaning: (value) => Decimal.parse(String(value))!.normalized,
  })),
  [
    { type: 'string', values: ['', '\0', '\ufeffä😀\ufffd', '\ud83d', 'a'.repeat(64)], meaning: hex },
    { type: 'bytes', values: [Buffer.of(), Buffer.of(0xff), Buffer.from('ä')], meaning: hex },
  ],
];

/** A type, its next version, a value, and a check of the decoded result. */
interface Evolution {
  readonly writer: unknown;
  readonly reader: unknown;
  readonly value: unknown;
  check(read: never): void;
}

function evolution(random: Random, depth: number): Evolution {
  const pick = <T>(items: readonly T[]) => items[random.below(items.length)]!;
  if (depth === 0) {
    const family = pick(FAMILIES);
    const [from, to] = [pick(family), pick(family)];
    const value = pick(from.values);
    const written = from.type === 'float' ? Math.fround(Number(value)) : value;
    return {
      writer: from.type,
      reader: to.type,
      value,
      check: (read) => assert.equal(to.meaning(read), from.meaning(written as never)),
    };
  }
  const { writer, reader, value, check } = evolution(random, depth - 1);
  const optional = (type: unknown) => [...new Set(['null', type].flat())];
  return pick<Evolution>([
    { writer: pick([writer, optional(writer)]), reader: optional(reader).reverse(), value, check },
    {
      writer: { type: 'array', items: writer },
      reader: { type: 'array', items: reader },
      value: [value, value],
      check: (read) => check(read[1]),
    },
    {
      writer: { type: 'map', values: writer },
      reader: { type: 'map', values: reader },
      value: { key: value },
      check: (read) => check(read['key']),
    },
    {
      writer: record(`T${depth}`, { name: 'gone', type: 'long' }, { name: 'old', type: writer }),
      reader: record(
        `T${depth}`,
        { name: 'added', type: 'int', default: 7 },
        { name: 'kept', type: reader, aliases: ['old'] },
      ),
      value: { gone: -(2n ** 63n), old: value },
      check({ kept, ...others }: { kept: never }) {
        assert.deepEqual(others, { added: 7 });
        check(kept);
      },
    },
  ]);
}

test('a compatible newer schema reads boundary values exactly, or fails with an error that names the field', async () => {
  const counts = { equal: 0, refused: 0 };
  await forEachSeed({ quick: 1000, thorough: 30_000 }, (seed) => {
    const random = seededRandom(seed);
    const { writer, reader, value, check } = evolution(random, random.below(4));
    if (avroFormat.compare(holding(reader), holding(writer)).length > 0) return;
    let read: unknown;
    try {
      read = carry(value, writer, reader);
    } catch (error) {
      assert.match((error as Error).message, /^R\.v\S*: /);
      counts.refused++;
      return;
    }
    check(read as never);
    counts.equal++;
  });
  assert.ok(counts.equal > counts.refused && counts.refused > 100, JSON.stringify(counts));
});

test('a Temporal.Instant is written exactly, or rejected', () => {
  const precise = new Temporal.Instant(-1_000_001_000n);
  assertCarried(precise, -1_000_001_000n, NANOS);
  assertCarried(precise, -1_000_001n, MICROS);
  assertCarried(precise, -1_000_001n, ['null', 'string', MICROS, record('Empty')]);
  assertCarried(precise, /rounded to whole milliseconds/, MILLIS);
  assertCarried(precise.round('millisecond'), new Date(-1000), ['null', MILLIS]);
  assertCarried(Temporal.Instant.from('1969-12-31T00:00Z'), '1969-12-31', DATE);
  assertCarried(new Temporal.Instant(1n), /an instant at midnight in UTC/, DATE);
  for (const type of ['string', 'long', record('Empty'), { type: 'map', values: 'int' }])
    assertCarried(precise, /a Temporal.Instant/, type);
});
