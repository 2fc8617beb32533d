/** What `consume` prints with a format, `produce` must read back or reject. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { textLines } from '../../../server/system/files/text-source.ts';
import type { InputRecord } from '../../inspect/record-text/input-record.ts';
import { parseJsonRecord } from '../../inspect/record-text/json-record.ts';
import { outputBytes } from '../output/output-bytes.test-support.ts';
import { recordFormatter, TOKENS, writtenAs } from '../output/record-format.ts';
import type { UnpackedRecord } from '../output/record-unpack.ts';
import { createRecordParser } from './record-parser.ts';
import { INPUT_TOKENS } from './record-template.ts';

/** The table of formats in the manual is generated from these. */
const DOCUMENTED = Object.entries(TOKENS).flatMap(([name, token]) => writtenAs(name, token));
const SEPARATORS = [
  ' ',
  '\\t',
  ':',
  '=',
  '/',
  '-',
  ',',
  '"',
  'a',
  '0',
  '= ',
  '::',
  '\\n',
  '\\0',
  ';\\n',
  '\\r\\n',
  '→',
];

const anyBytes = fc.oneof(
  fc.uint8Array({ maxLength: 12 }).map((each) => Buffer.from(each)),
  fc.string({ unit: fc.constantFrom(...' \t\r\n\0:=/-,;"\\a0→똠😀', 'null') }).map((each) => Buffer.from(each)),
  fc.constant(null),
);
/** Plain tokens escape nothing, so the manual limits them to data without the separators. */
const plainBytes = fc.string({ unit: fc.constantFrom(...'xyz똠'), minLength: 1 }).map((each) => Buffer.from(each));

function recordsFor(tokens: readonly string[]) {
  const bytesFor = (...plain: string[]) => (plain.some((each) => tokens.includes(each)) ? plainBytes : anyBytes);
  const record = fc.record({
    topic: fc.constant('orders'),
    partition: fc.nat(1000),
    offset: fc.nat(),
    leaderEpoch: fc.nat(9),
    // The numbers in between are taken for seconds.
    timestamp: fc.oneof(fc.nat(1e9 - 1), fc.integer({ min: 1e10 + 1, max: 4e12 })),
    key: bytesFor('%k'),
    value: bytesFor('%v', '%s'),
    headers: fc.array(fc.record({ key: fc.string(), value: anyBytes }), { maxLength: 2 }),
  });
  return fc.array(record, { minLength: 1, maxLength: 4 }) as fc.Arbitrary<unknown> as fc.Arbitrary<UnpackedRecord[]>;
}

async function produce(format: string, input: Buffer | string): Promise<InputRecord[]> {
  const { delimiter, isDelimiterExact, acceptsRest, parse } = createRecordParser({ format });
  const chunks = (async function* () {
    yield Buffer.from(input);
  })();
  const records: InputRecord[] = [];
  for await (const lines of textLines(chunks, { delimiter: isDelimiterExact ? delimiter : undefined, acceptsRest }))
    records.push(...lines.map((line) => (format === 'json' ? parseJsonRecord(line) : parse(line))));
  return records;
}

function consume(format: string, records: readonly UnpackedRecord[]): Buffer {
  return outputBytes(records.flatMap(recordFormatter(format)));
}

/** The parts of a record that the tokens print. */
function printedParts(tokens: readonly string[], record: UnpackedRecord): InputRecord {
  const parts: Record<string, unknown> = { key: null };
  for (const token of tokens.filter((each) => each !== '%%')) {
    const { part } = INPUT_TOKENS.get(token)!;
    parts[part] = record[part] ?? (token.endsWith('{json}') ? null : Buffer.alloc(0));
    if (token === '%T{s}') parts[part] = record.timestamp - (record.timestamp % 1000);
  }
  return parts as InputRecord;
}

function isRejected(format: string): boolean {
  try {
    createRecordParser({ format });
    return false;
  } catch (error) {
    assert.ok(error instanceof SluiceError && error.code === 'INVALID_ARGUMENT', String(error));
    return true;
  }
}

async function assertRoundTrip(format: string, tokens: readonly string[], records: UnpackedRecord[]): Promise<void> {
  const expected = records.map((record) => printedParts(tokens, record));
  assert.deepEqual(await produce(format, consume(format, records)), expected, format);
}

test('each documented token round-trips, or is rejected and not documented for produce', async () => {
  for (const token of DOCUMENTED.filter((each) => each !== '%%')) {
    const tokens = /^%[vs]/.test(token) ? ['%k{json}', token] : [token, '%v{hex}'];
    const format = `${tokens.join(' ')}\\n`;
    assert.equal(isRejected(format), !INPUT_TOKENS.has(token), format);
    if (isRejected(format)) continue;
    await fc.assert(
      fc.property(recordsFor(tokens), (records) => assertRoundTrip(format, tokens, records)),
      { numRuns: 15 },
    );
  }
});

test('any template round-trips or is rejected', async () => {
  const readable = [...INPUT_TOKENS.keys()];
  const others = fc.array(
    fc.oneof(
      { weight: 9, arbitrary: fc.constantFrom(...readable.filter((each) => !/^%[vs]/.test(each))) },
      { weight: 1, arbitrary: fc.constantFrom(...DOCUMENTED.filter((each) => each !== '%%')) },
    ),
    { maxLength: 3 },
  );
  const value = fc.constantFrom(...readable.filter((each) => /^%[vs]/.test(each)));
  const cases = fc.tuple(others, value, fc.nat(3)).chain(([list, token, at]) => {
    const tokens = list.toSpliced(at, 0, token);
    return fc.tuple(
      fc.constant(tokens),
      fc.tuple(...tokens.map(() => fc.constantFrom(...SEPARATORS))),
      recordsFor(tokens),
    );
  });
  let accepted = 0;
  await fc.assert(
    fc.property(cases, async ([tokens, separators, records]) => {
      const format = tokens.map((token, index) => token + separators[index]).join('');
      if (isRejected(format)) return;
      accepted++;
      // With `%k:%v::`, a record with an empty value seems to end early. Such input is rejected.
      const { delimiter } = createRecordParser({ format });
      const printed = records.map((record) => consume(format, [record]));
      const mayEndEarly =
        delimiter.length > 1 && printed.some((each) => each.indexOf(delimiter) < each.length - delimiter.length);
      await assertRoundTrip(format, tokens, records).catch((error: unknown) => {
        if (!(mayEndEarly && error instanceof SluiceError && error.code === 'BAD_INPUT')) throw error;
      });
    }),
    { numRuns: 500 },
  );
  assert.ok(accepted > 100, `only ${accepted} templates were accepted`);
});

test('the named formats round-trip or are rejected', async () => {
  assert.ok(isRejected('key-value'));
  await fc.assert(
    fc.property(recordsFor([]), recordsFor(['%v']), async (any, plain) => {
      const whole = any.map(({ offset: _, leaderEpoch: __, ...rest }) => ({
        ...rest,
        headers: rest.headers.map((each) => ({ ...each })),
      }));
      assert.deepEqual(await produce('json', consume('json', any)), whole);
      assert.deepEqual(
        await produce('value', consume('value', plain)),
        plain.map(({ value }) => ({ value })),
      );
    }),
    { numRuns: 50 },
  );
});

test('rejects input that does not match the format', async () => {
  for (const [format, input, message] of [
    ['%v{base64}\\n', 'not base64\n', /is not base64/],
    ['%v{hex}\\n', 'abc\n', /is not hexadecimal/],
    ['%v{hex}\\n', '0x12\n', /is not hexadecimal/],
    ['%v{json}\\n', 'text\n', /is not JSON/],
    ['%v{base32}\\n', 'a\n', /%v\{base32\} is not a field/],
    ['%T{s} %v\\n', '2026-05-01 a\n', /not a timestamp in seconds/],
    ['%v;\\n', 'a\nb\nc\n', /does not end with the terminator in --format/],
    ['%v;\\n', 'a;\r\nb;\r\n', /does not end with the terminator in --format/],
  ] as const) {
    await assert.rejects(produce(format, input), { message }, format);
  }
  assert.throws(() => createRecordParser({ format: '%v\\n', delimiter: ';' }), /already ends each record/);
});

test('the last record may be unterminated, and a final line break is not a record', async () => {
  for (const input of ['a;b', 'a;b;', 'a;b;\n'])
    assert.deepEqual(
      (await produce('%v;', input)).map(({ value }) => String(value)),
      ['a', 'b'],
    );
});
