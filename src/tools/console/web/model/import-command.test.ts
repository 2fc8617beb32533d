import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importCommand } from './import-command.ts';

const options = { target: '--brokers a:9092', topic: 'orders', keepsPartitions: true } as const;

test('the command sends the same file in the same format', () => {
  assert.equal(
    importCommand({ ...options, file: 'orders.txt', format: 'lines' }),
    'sluice produce --brokers a:9092 -- orders orders.txt',
  );
  assert.equal(
    importCommand({ ...options, file: "Zoe's orders.jsonl", format: 'jsonl' }),
    String.raw`sluice produce --format json --keep-partitions --brokers a:9092 -- orders 'Zoe'\''s orders.jsonl'`,
  );
  assert.equal(importCommand({ ...options, file: 'orders.csv', format: 'csv' }), null);
});
