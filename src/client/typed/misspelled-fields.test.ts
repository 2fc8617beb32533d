import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rejectMisspelledFields } from './misspelled-fields.ts';

const RECORD = { topic: 'orders', value: 'a' };
const MISTAKES = {
  Key: 'key',
  kye: 'key',
  PartitionKey: 'key',
  partition_key: 'key',
  PARTITION_KEY: 'key',
  'partition-key': 'key',
  partition_id: 'partition',
  header: 'headers',
  timeStamp: 'timestamp',
  partitionId: 'partition',
};

test('a near miss of an absent field is rejected, and partitionKey always is', () => {
  for (const [name, field] of Object.entries(MISTAKES)) {
    const message = new RegExp(`${name}; did you mean ${field}\\?`);
    assert.throws(() => rejectMisspelledFields({ ...RECORD, [name]: 1 }), { code: 'UNSENDABLE_RECORD', message });
    rejectMisspelledFields({ ...RECORD, [name]: 1, [field]: null });
    rejectMisspelledFields({ ...RECORD, [name]: undefined });
  }
  assert.throws(() => rejectMisspelledFields({ ...RECORD, key: 'a', partitionKey: 'b' }), /partitionKey/);
});

test('other extra fields and inherited ones are allowed', () => {
  const names = ['id', 'type', 'time', 'offset', 'size', 'rawKey', 'exactTimestamp', 'timestampType', 'position'];
  for (const name of [...names, 'raw_key', 'timestamp_type', 'leader_epoch'])
    rejectMisspelledFields({ ...RECORD, [name]: 1 });
  rejectMisspelledFields(Object.assign(Object.create({ header: () => undefined }), RECORD));
});
