import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deserialize, serialize } from 'node:v8';
import { type BufferedRecord, packRecords, unpackRecords } from './packed-records.ts';

test('a worker receives records of any partitions, in any order, unchanged', () => {
  const headers = [
    { key: 'größe', value: Buffer.from([0xff, 0]) },
    { key: '', value: null },
  ];
  const records: BufferedRecord[] = [
    { partition: 7, offset: Number.MAX_SAFE_INTEGER, timestamp: -1, key: null, value: Buffer.alloc(0), headers },
    { partition: 0, offset: 3, timestamp: 1.8e18, key: Buffer.alloc(0), value: null, headers: [] },
    { partition: 0, offset: 2, timestamp: 0, key: Buffer.from('k'), value: Buffer.alloc(70_000, 'v'), headers },
  ];
  for (const sent of [records, []]) assert.deepEqual(unpackRecords(deserialize(serialize(packRecords(sent)))), sent);
});
