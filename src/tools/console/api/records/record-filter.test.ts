import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitFetch } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { fc } from '../../../../common/base/random-tests.test-support.ts';
import { buildBatch, type NewRecord } from '../../../../common/records/builder.ts';
import { CODECS } from '../../../../common/records/compression/codecs.ts';
import { compileTextFilter, type SearchTexts } from '../../../inspect/search/text-filter.ts';
import { RecordFilter } from './record-filter.ts';

/** Few letters, so that texts also occur in other fields and across the ends of records and batches. */
const text = fc.string({ unit: fc.constantFrom('a', 'b', 'é'), maxLength: 4 });
const bytes = fc.option(text.map((each) => Buffer.from(each)));
const record = fc.record({
  key: bytes,
  value: bytes,
  timestamp: fc.constant(1),
  headers: fc.array(fc.record({ key: text, value: bytes }), { maxLength: 2 }),
});
const batches = fc.array(
  fc.record({ records: fc.array(record, { minLength: 1, maxLength: 5 }), codec: fc.constantFrom(0, CODECS.gzip) }),
  { minLength: 1, maxLength: 5 },
);

test('a filter finds the records in the requested offset range whose fields match the search strings', async () => {
  await fc.assert(
    fc.property(batches, text, text, text, fc.option(text), fc.nat(4), (logs, key, value, name, header, from) => {
      let baseOffset = 0;
      const expected: number[] = [];
      const buffers = logs.map(({ records, codec }) => {
        for (const [index, each] of records.entries()) {
          if (baseOffset + index >= from && matches(each, { key, value, name, header }))
            expected.push(baseOffset + index);
        }
        const built = buildBatch({ baseOffset, records, codec });
        baseOffset += records.length;
        return built;
      });
      const source = { topic: 't', partition: 0, bytes: Buffer.concat(buffers), highWatermark: baseOffset };
      const window = { from, before: Infinity };
      const fetched = splitFetch({ ...source, aborted: [], checkCrcs: true, maxUncompressedBytes: undefined }, window);
      const filter = new RecordFilter({ key, value, header: header === null ? name : `${name}=${header}` });
      const found = fetched.batches.flatMap((batch) => Array.from(filter.matches(batch), ({ offset }) => offset));
      assert.deepEqual(found, expected);
    }),
  );
});

interface Texts {
  readonly key: string;
  readonly value: string;
  readonly name: string;
  readonly header: string | null;
}

function matches(record: NewRecord, { key, value, name, header }: Texts): boolean {
  const contains = (field: Uint8Array | null, wanted: string): boolean =>
    field !== null && String(field).includes(wanted);
  return (
    (key === '' || contains(record.key, key)) &&
    (value === '' || contains(record.value, value)) &&
    ((name === '' && header === null) ||
      record.headers!.some(
        (each) => (name === '' || each.key === name) && (header === null || each.value?.toString() === header),
      ))
  );
}

test('a filter can ignore case, including for non-ASCII text, and can match the whole key', () => {
  const records = ['user-1', 'user-12', 'USER-1', 'Ärger', 'ΟΔΟΣ Α', null].map((key) => {
    const field = key === null ? null : Buffer.from(key);
    return { key: field, value: field, timestamp: 1, headers: [{ key: 'Trace', value: field }] };
  });
  const source = { topic: 't', partition: 0, bytes: buildBatch({ baseOffset: 0, records }), highWatermark: 6 };
  const [batch] = splitFetch(
    { ...source, aborted: [], checkCrcs: true, maxUncompressedBytes: undefined },
    { from: 0, before: 6 },
  ).batches;
  const find = (texts: SearchTexts): number[] =>
    Array.from(new RecordFilter(texts).matches(batch!), ({ offset }) => offset);
  assert.deepEqual(find({ key: 'user-1' }), [0, 1]);
  assert.deepEqual(find({ key: 'user-1', isKeyExact: true }), [0]);
  assert.deepEqual(find({ key: 'user-1', ignoresCase: true }), [0, 1, 2]);
  assert.deepEqual(find({ key: 'User-1', isKeyExact: true, ignoresCase: true }), [0, 2]);
  assert.deepEqual(find({ value: 'äRG', ignoresCase: true }), [3]);
  assert.deepEqual(find({ header: 'trace=οδος α', ignoresCase: true }), [4]);
});

test('a header term matches the whole name and the whole value', () => {
  const headers = [
    ['trace', '7'],
    ['trace', 'abc-17'],
    ['traceparent', '7'],
    ['trace', ''],
    ['trace', '\0\xff'],
  ];
  const records = headers.map(([key, value]) => {
    return { key: null, value: null, timestamp: 1, headers: [{ key: key!, value: Buffer.from(value!, 'latin1') }] };
  });
  const source = { topic: 't', partition: 0, bytes: buildBatch({ baseOffset: 0, records }), highWatermark: 5 };
  const [batch] = splitFetch(
    { ...source, aborted: [], checkCrcs: true, maxUncompressedBytes: undefined },
    { from: 0, before: 5 },
  ).batches;
  const cases = { 'trace=7': [0], trace: [0, 1, 3, 4], 'trace=': [3], '=7': [0, 2], 'trace=00 ff': [4], race: [] };
  for (const [header, expected] of Object.entries(cases)) {
    const inBatch = Array.from(new RecordFilter({ header }).matches(batch!), ({ offset }) => offset);
    const oneByOne = records.flatMap((each, offset) => (compileTextFilter({ header })(each, {}) ? [offset] : []));
    assert.deepEqual([inBatch, oneByOne], [expected, expected], header);
  }
});

test('text is found in the key or value even if JSON escapes its characters', () => {
  const values = [
    'Müller',
    'Miller',
    String.raw`"M\u00fcller"`,
    String.raw`M\u00FCLLER`,
    String.raw`a\/b \u00e4`,
    null,
  ];
  const records = values.map((value) => ({
    key: Buffer.from(value === null ? String.raw`M\u00fcller` : 'other'),
    value: value === null ? null : Buffer.from(value),
    timestamp: 1,
  }));
  const source = { topic: 't', partition: 0, bytes: buildBatch({ baseOffset: 0, records }), highWatermark: 6 };
  const [batch] = splitFetch(
    { ...source, aborted: [], checkCrcs: true, maxUncompressedBytes: undefined },
    { from: 0, before: 6 },
  ).batches;
  for (const [texts, expected] of [
    [{ text: 'Müller' }, [0, 2, 5]],
    [{ value: 'Müller' }, [0, 2]],
    [{ value: 'müller', ignoresCase: true }, [0, 2, 3]],
    [{ key: 'Müller', isKeyExact: true }, [5]],
    [{ text: 'a/b' }, [4]],
    [{ text: 'u00fc', key: 'other' }, [2]],
  ] as [SearchTexts, number[]][]) {
    const inBatch = Array.from(new RecordFilter(texts).matches(batch!), ({ offset }) => offset);
    const oneByOne = records.flatMap((each, offset) =>
      compileTextFilter(texts)({ ...each, headers: [] }, {}) ? [offset] : [],
    );
    assert.deepEqual([inBatch, oneByOne], [expected, expected], JSON.stringify(texts));
  }
});
