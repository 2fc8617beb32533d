import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '../public/client.ts';
import { rejectMisspelledFields } from './misspelled-fields.ts';

const RECORD = { topic: 'orders', value: 'a' };
const MISTAKES = { Key: 'key', kye: 'key', header: 'headers', timeStamp: 'timestamp', partitionId: 'partition' };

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
  for (const name of names) rejectMisspelledFields({ ...RECORD, [name]: 1 });
  rejectMisspelledFields(Object.assign(Object.create({ header: () => undefined }), RECORD));
});

test('a producer rejects a misspelled field, and Headers or a Map as headers', async () => {
  await using client = new Client({ brokers: '127.0.0.1:1' });
  const producer = client.producer();
  await assert.rejects(producer.sendAll([RECORD, { ...RECORD, Key: 'a' } as never]), /did you mean key/);
  for (const headers of [new Headers({ a: 'b' }), new Map([['a', 'b']])] as never[]) {
    const message = /headers must be an object or a list, not a (Headers|Map) object/;
    assert.throws(() => producer.write({ ...RECORD, headers }), { code: 'INVALID_ARGUMENT', message });
  }
});
