import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../common/base/errors.ts';
import { decodeRecord, encodeRecord, newRecord } from './records.ts';

const TOPIC_ID = 'AQIDBAUGBwgJCgsMDQ4PEA';

test('a record is framed by version, type and schema version', () => {
  const bytes = encodeRecord(newRecord('topic', { name: 'ab', topicId: TOPIC_ID }));
  assert.equal(bytes.toString('hex'), `01020003${Buffer.from('ab').toString('hex')}0102030405060708090a0b0c0d0e0f1000`);
});

test('records are encoded and decoded unchanged, and missing fields have defaults', () => {
  const change = newRecord('partitionChange', { partitionId: 3, topicId: TOPIC_ID, leader: 1 });
  assert.equal(change.version, 2);
  assert.deepEqual(decodeRecord(encodeRecord(change)), change);
  assert.ok(change.kind === 'partitionChange' && change.value.isr === null);
  const none = newRecord('partitionChange', { partitionId: 3, topicId: TOPIC_ID });
  assert.ok(none.kind === 'partitionChange' && none.value.leader === -2 && none.value.leaderRecoveryState === -1);
});

test('unknown and damaged records are rejected and never skipped', () => {
  const rejection = (hex: string): string => {
    try {
      decodeRecord(Buffer.from(hex, 'hex'));
    } catch (error) {
      assert.ok(error instanceof SluiceError);
      return error.code;
    }
    return 'none';
  };
  assert.equal(rejection('017f0000'), 'UNSUPPORTED_METADATA', 'an unknown type');
  assert.equal(rejection('01020900'), 'UNSUPPORTED_METADATA', 'a later version');
  assert.equal(rejection('02020000'), 'UNSUPPORTED_METADATA', 'a later frame version');
  assert.equal(rejection('010200ff'), 'CORRUPT_METADATA', 'a truncated record');
  assert.equal(rejection(''), 'CORRUPT_METADATA', 'nothing');
  assert.equal(rejection('0114000000'), 'CORRUPT_METADATA', 'bytes after the record');
});

test('all new records of a kind have the same field order, because mixed object shapes are slow', () => {
  const topicId = '75rX1EzDRSu9_lw7dS6ASg';
  const orders = [
    newRecord('partitionChange', { topicId, partitionId: 1, leader: 2, isr: [2] }),
    newRecord('partitionChange', { isr: [2], leader: 2, partitionId: 1, topicId, replicas: undefined }),
    newRecord('partitionChange', { topicId }),
  ].map(({ value }) => Object.keys(value));
  assert.deepEqual(orders[1], orders[0]);
  assert.deepEqual(orders[2], orders[0]);
});
