import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rejectMisspelledFields } from './misspelled-fields.ts';

const RECORD = { topic: 'orders', value: 'a' };
const MISTAKES = {
  Key: 'key',
  partitionKey: 'key',
  Headers: 'headers',
  PartitionKey: 'key',
  partition_key: 'key',
  PARTITION_KEY: 'key',
  'partition-key': 'key',
  partition_id: 'partition',
  header: 'headers',
  timeStamp: 'timestamp',
  partitionId: 'partition',
  keys: 'key',
  partitions: 'partition',
  timestampMs: 'timestamp',
};

test('a listed name in any case style is rejected if the field that it stands for is absent', () => {
  for (const [name, field] of Object.entries(MISTAKES)) {
    const message = new RegExp(`${name}; did you mean ${field}\\?`);
    assert.throws(() => rejectMisspelledFields({ ...RECORD, [name]: 1 }), { code: 'UNSENDABLE_RECORD', message });
    rejectMisspelledFields({ ...RECORD, [name]: 1, [field]: null });
    rejectMisspelledFields({ ...RECORD, [name]: undefined });
  }
});

test('other extra fields and inherited ones are allowed', () => {
  const names = ['id', 'type', 'time', 'offset', 'size', 'rawKey', 'exactTimestamp', 'timestampType', 'position'];
  for (const name of [...names, 'raw_key', 'timestamp_type', 'leader_epoch', 'headerId', 'readers', 'pkey', '_key'])
    rejectMisspelledFields({ ...RECORD, [name]: 1 });
  rejectMisspelledFields(Object.assign(Object.create({ header: () => undefined }), RECORD));
});
