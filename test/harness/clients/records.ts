/**
 * Test records, their comparison, and the file format in which client programs read and write them. Each line is a JSON object
 * { p: partition, o: offset, t: timestamp, k: key, v: value, h: [[name, value]] } with keys and values in base64 or null.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';

export interface TestRecord {
  readonly partition: number;
  /** In milliseconds. If it is missing, the client sets the timestamp. */
  readonly timestamp?: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly (readonly [string, Buffer | null])[];
}

export interface ConsumedRecord extends TestRecord {
  readonly offset: number;
  readonly timestamp: number;
}

const LARGE_VALUE_BYTES = 900_000;

/** The headers that a client can send: 'any', 'text' values only, or text values with 'unique' names. */
export type HeaderKinds = 'any' | 'text' | 'unique';

export interface CorpusOptions {
  readonly partitions: number;
  /** The number of ordinary small records, in addition to the special ones. */
  readonly count: number;
  /** Adds a record with a value of 900 KB to partition 0. */
  readonly large?: boolean;
  readonly headers?: HeaderKinds;
  /** Part of the values, so that those of different topics differ. */
  readonly label: string;
  /** The timestamp of the first record; each further one is 10 ms later. If it is missing, the client sets the timestamps. */
  readonly startTimestamp?: number;
}

/** Makes one record of each kind that a client may send, and `count` small ones. The same options give the same records. */
export function makeCorpus(options: CorpusOptions): TestRecord[] {
  const { label, partitions } = options;
  const text = (value: string) => Buffer.from(value);
  const headers: TestRecord['headers'] = [
    ['trace', text(`${label}-1`)],
    [options.headers === 'unique' ? 'second' : 'trace', text('twice')],
  ];
  const bytes = (options.headers ?? 'any') === 'any' ? Buffer.from([0, 1, 255]) : text('ü');
  const special: Omit<TestRecord, 'partition'>[] = [
    { key: text('key'), value: text(`${label} plain`), headers: [] },
    { key: null, value: text(`${label} without a key`), headers },
    { key: text('tombstone'), value: null, headers: [] },
    { key: text('empty'), value: Buffer.alloc(0), headers: [] },
    { key: Buffer.alloc(0), value: text(`${label} with an empty key`), headers: [] },
    { key: text('ключ-鍵-🔑'), value: text(`${label} Grüße, 世界, 🚀 \u0000 zero`), headers: [] },
    { key: Buffer.from([0, 255, 254, 128]), value: Buffer.from(Array.from({ length: 256 }, (_, i) => i)), headers: [] },
    {
      key: text('headers'),
      value: text('h'),
      headers: [
        ['ünï', bytes],
        ['empty', Buffer.alloc(0)],
      ],
    },
  ];
  const records: Omit<TestRecord, 'partition'>[] = [...special];
  for (let i = 0; i < options.count; i++) {
    records.push({
      key: text(`k${i % 17}`),
      value: text(`${label} record ${i} ${'abcdefghij'.repeat(i % 40)}`),
      headers: [],
    });
  }
  if (options.large === true)
    records.push({ key: text('large'), value: halfRandomBytes(LARGE_VALUE_BYTES), headers: [] });
  const start = options.startTimestamp;
  return records.map((record, i) => ({
    ...record,
    partition: record.value !== null && record.value.length === LARGE_VALUE_BYTES ? 0 : i % partitions,
    ...(start === undefined ? {} : { timestamp: start + i * 10 }),
  }));
}

/** Bytes that compress to about half their size. */
function halfRandomBytes(length: number): Buffer {
  const bytes = Buffer.alloc(length);
  let state = 12345;
  for (let i = 0; i < length; i++) {
    state = (Math.imul(state, 1103515245) + 12345) >>> 0;
    bytes[i] = i % 2048 < 1024 ? state >>> 24 : 0x61;
  }
  return bytes;
}

export function writeRecords(file: string, records: readonly TestRecord[]): void {
  const base64 = (bytes: Buffer | null) => (bytes === null ? null : bytes.toString('base64'));
  const lines = records.map((record) =>
    JSON.stringify({
      p: record.partition,
      t: record.timestamp,
      k: base64(record.key),
      v: base64(record.value),
      h: record.headers.map(([name, value]) => [name, base64(value)]),
    }),
  );
  writeFileSync(file, lines.map((line) => `${line}\n`).join(''));
}

interface RecordLine {
  p: number;
  o: number;
  t: number;
  k: string | null;
  v: string | null;
  h: [string, string | null][];
}

export function readRecords(file: string): ConsumedRecord[] {
  const bytes = (text: string | null) => (text === null ? null : Buffer.from(text, 'base64'));
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const { p, o, t, k, v, h } = JSON.parse(line) as RecordLine;
      const headers = h.map(([name, value]) => [name, bytes(value)] as const);
      return { partition: p, offset: o, timestamp: t, key: bytes(k), value: bytes(v), headers };
    });
}

/** Reads records that a client program has to send, which have no offsets yet. */
export function readRecordsToSend(file: string): TestRecord[] {
  return readRecords(file).map(({ offset: _, timestamp, ...rest }) => ({ ...rest, timestamp: timestamp ?? undefined }));
}

/** Groups records by partition and keeps their order. */
export function byPartition<R extends TestRecord>(records: readonly R[]): Map<number, R[]> {
  const partitions = new Map<number, R[]>();
  for (const record of records) {
    const list = partitions.get(record.partition) ?? [];
    list.push(record);
    partitions.set(record.partition, list);
  }
  return partitions;
}

export interface Comparison {
  /** The offset of the first record of each partition. The default is 0. */
  readonly firstOffsets?: ReadonlyMap<number, number>;
  /** What is compared, for assertion messages. */
  readonly subject: string;
}

/** Fails unless `actual` holds `expected` byte for byte, in order per partition, at consecutive offsets. */
export function assertSameRecords(
  actual: readonly ConsumedRecord[],
  expected: readonly TestRecord[],
  comparison: Comparison,
): void {
  const { subject } = comparison;
  const actualByPartition = byPartition(actual);
  for (const [partition, expectedRecords] of byPartition(expected)) {
    const actualRecords = actualByPartition.get(partition) ?? [];
    const first = comparison.firstOffsets?.get(partition) ?? 0;
    assert.equal(
      actualRecords.length,
      expectedRecords.length,
      `${subject}: number of records in partition ${partition}`,
    );
    for (const [i, record] of expectedRecords.entries()) {
      const other = actualRecords[i]!;
      const where = `${subject}: partition ${partition}, record ${i}`;
      assert.equal(other.offset, first + i, `${where}: offset`);
      assertSameBytes(other.key, record.key, `${where}: key`);
      assertSameBytes(other.value, record.value, `${where}: value`);
      assert.deepEqual(headerText(other), headerText(record), `${where}: headers`);
      if (record.timestamp !== undefined) assert.equal(other.timestamp, record.timestamp, `${where}: timestamp`);
    }
  }
  assert.equal(actual.length, expected.length, `${subject}: number of records`);
}

function headerText(record: Pick<TestRecord, 'headers'>): (string | null)[][] {
  return record.headers.map(([name, value]) => [name, value === null ? null : value.toString('hex')]);
}

function assertSameBytes(actual: Buffer | null, expected: Buffer | null, subject: string): void {
  if (actual === null || expected === null) {
    assert.equal(actual === null, expected === null, `${subject}: only one is null`);
  } else if (!actual.equals(expected)) {
    assert.equal(actual.toString('hex').slice(0, 400), expected.toString('hex').slice(0, 400), subject);
    assert.fail(`${subject}: differs after 200 bytes, lengths ${actual.length} and ${expected.length}`);
  }
}
