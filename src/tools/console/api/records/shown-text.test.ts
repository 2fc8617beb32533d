/** What the view of a record shows finds that record, in the console's batches and in the single records of `consume`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitFetch } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { fc } from '../../../../common/base/random-tests.test-support.ts';
import { buildBatch } from '../../../../common/records/builder.ts';
import { compileFieldFilter } from '../../../inspect/field-filter/field-filter.ts';
import { readableJson } from '../../../inspect/record-text/json-escapes.ts';
import { formatSearchLine, parseSearchLine } from '../../../inspect/search/search-line.ts';
import { compileTextFilter } from '../../../inspect/search/text-filter.ts';
import { hexDump, indentJson } from '../../web/model/record-text.ts';
import { visibleText } from '../../web/model/visible-text.ts';
import { recordData } from './record-data.ts';
import { RecordFilter } from './record-filter.ts';

const text = fc.string({
  unit: fc.constantFrom(...'abB7 ßà😀"\\/{}[],:.*\n\r\t\x1b\x7f\u202e', 'key:', 'a == '),
  maxLength: 8,
});
const scalar = fc.oneof(text, fc.integer(), fc.constantFrom(null, true, 1.5));
const jsonWith = (name: fc.Arbitrary<string>) =>
  fc.letrec((tie) => ({
    value: fc.oneof({ maxDepth: 3 }, scalar, fc.array(tie('value'), { maxLength: 3 }), tie('object')),
    object: fc.dictionary(name, tie('value'), { maxKeys: 3 }),
  })).object;
/** Writers differ in their spaces, and in what they escape. */
const space = fc.constantFrom('', '', ' ', '\r\n\t');
const json = fc.tuple(jsonWith(text), space, space, fc.boolean()).map(([value, before, after, escapes]) =>
  JSON.stringify(value)
    .replace(/"(?:[^"\\]|\\.)*"|([{}[\],:])/g, (token, mark) => (mark ? `${before}${mark}${after}` : token))
    .replaceAll('à', escapes ? '\\u00e0' : 'à'),
);
const field = fc
  .oneof(json, json, text, fc.uint8Array({ maxLength: 40, size: 'max' }))
  .map((each) => Buffer.from(each));
const header = fc.record({ key: text, value: field });
const record = fc.record({
  key: field,
  value: field,
  headers: fc.array(header, { maxLength: 2 }),
  timestamp: fc.constant(1),
});

interface Stored {
  readonly key: Buffer | null;
  readonly value: Buffer;
  readonly headers: { key: string; value: Buffer }[];
  readonly timestamp: number;
}

/** The offsets that a line finds. Fails if the two tools disagree. */
function search(records: readonly Stored[], line: string, ignoresCase = false): number[] {
  const texts = { ...parseSearchLine(line), ignoresCase };
  assert.equal(texts.filter, '');
  const bytes = Buffer.concat([
    buildBatch({ baseOffset: 0, records: records.slice(0, 1) }),
    buildBatch({ baseOffset: 1, records: records.slice(1) }),
  ]);
  const source = { topic: 't', partition: 0, bytes, highWatermark: records.length, aborted: [] };
  const { batches } = splitFetch(
    { ...source, checkCrcs: true, maxUncompressedBytes: undefined },
    { from: 0, before: Infinity },
  );
  const [inBatches, oneByOne] = [new RecordFilter(texts), compileTextFilter(texts)];
  const found = batches.flatMap((batch) => Array.from(inBatches.matches(batch), ({ offset }) => offset));
  assert.deepEqual(
    found,
    records.flatMap((each, offset) => (oneByOne(each, {}) ? [offset] : [])),
    line,
  );
  return found;
}

/** All of the view, each of its lines, and a range of its characters or bytes. */
function selections(bytes: Buffer, start: number, length: number): string[] {
  const { kind, text } = recordData(bytes, Infinity)!;
  const range = (units: string[]): string[] => units.slice(start % Math.max(1, units.length - 1)).slice(0, length);
  if (kind === 'binary') {
    const pairs = range(bytes.toString('hex').match(/../g)!);
    return [hexDump(text), ...hexDump(text).split('\n'), ...(pairs.length > 1 ? [pairs.join(' ')] : [])];
  }
  const shown =
    kind === 'json'
      ? indentJson(readableJson(text))
          .map((part) => part.text)
          .join('')
      : readableJson(text);
  return [shown, ...shown.split('\n'), range([...shown]).join('')].map(visibleText);
}

test('searching for text copied from a displayed record finds that record', async () => {
  const records = fc.array(record, { minLength: 2, maxLength: 4 });
  await fc.assert(
    fc.property(records, fc.nat(), fc.integer({ min: 1, max: 30 }), fc.boolean(), (log, start, length, ignoresCase) => {
      const offset = start % log.length;
      const { key, value, headers } = log[offset]!;
      const copied = [key, value, ...headers.map((each) => each.value)].flatMap((each) =>
        selections(each, start, length),
      );
      for (const selection of [...copied, ...headers.map((each) => visibleText(each.key))]) {
        const pasted = selection.replaceAll('\n', ' ').trim();
        // If the text reads as a term or a condition, the page offers the line that quotes it.
        const line = parseSearchLine(pasted).text === pasted ? pasted : formatSearchLine({ text: pasted });
        assert.ok(search(log, line, ignoresCase).includes(offset), JSON.stringify(line));
      }
    }),
  );
});

test('conditions on field paths match the record, and their negations do not', async () => {
  const conditions = (path: string, value: unknown): string[] =>
    typeof value === 'object' && value !== null
      ? Object.entries(value).flatMap(([name, each]) =>
          conditions(Array.isArray(value) ? `${path}[${name}]` : `${path}.${name}`, each),
        )
      : [`${path.slice(1)} == ${JSON.stringify(value)}`];
  await fc.assert(
    fc.property(jsonWith(fc.constantFrom('items', 'b', 'r', 'size', 'type', 'values', 'map', '_id')), (value) => {
      const line = conditions('', value).join(' && ');
      fc.pre(line !== '');
      const stored = {
        key: null,
        value: Buffer.from(JSON.stringify(value)),
        headers: [],
        partition: 0,
        offset: 0,
        timestamp: 0,
      };
      const finds = (each: string): boolean => compileFieldFilter(parseSearchLine(each).filter).matches(stored);
      assert.deepEqual([finds(line), finds(`!(${line})`)], [true, false], line);
    }),
  );
});

test('a text search does not match records whose displayed text differs', () => {
  const values = ['{"id":47,"a":"red lamp"}', '{"id" : 48,"a":"redlamp"}', '"id":47', 'AB', '\0AB'];
  const log = values.map((value) => ({ key: null, value: Buffer.from(value), headers: [], timestamp: 1 }));
  const lines = ['"id": 47', '"id": 48,', '"id": 4 7', 'red lamp', '41 42', '41'];
  assert.deepEqual(
    lines.map((line) => search(log, line)),
    [[0], [1], [], [0], [4], []],
  );
});
