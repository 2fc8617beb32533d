import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyImage } from '../../image.ts';
import { type MetadataRecord, newRecord } from '../../records.ts';
import { Absence } from './absence.ts';

const topicId = 'AAAAAAAAAAAAAAAAAAAAZA';
const change = (fields: object, brokerId = 1) =>
  newRecord('brokerRegistrationChange', { brokerId, brokerEpoch: 1, ...fields });
const STOPS = change({ inControlledShutdown: 1 });
const FENCED = change({ fenced: 1 });
const SERVES = change({ fenced: -1 });
const REGISTERS = newRecord('registerBroker', {
  brokerId: 1,
  brokerEpoch: 2,
  incarnationId: topicId,
  endPoints: [],
  features: [],
  rack: null,
  fenced: true,
});
const DELETED = newRecord('removeTopic', { topicId });
const assigned = (replicas: number[], partitionId = 0) =>
  newRecord('partitionChange', { topicId, partitionId, replicas });

function isRemovedBy(...records: MetadataRecord[]): boolean {
  const absence = new Absence(1, emptyImage(''));
  for (const record of records) absence.apply(record);
  return absence.hasRemoved(topicId, 0);
}

test('a deletion or reassignment counts from the stop of the broker to its next start', () => {
  assert.ok(isRemovedBy(STOPS, DELETED, FENCED, REGISTERS, SERVES));
  assert.ok(isRemovedBy(FENCED, assigned([2, 3]), REGISTERS, SERVES));
  assert.ok(isRemovedBy(FENCED, DELETED, REGISTERS, REGISTERS, SERVES), 'the first start was interrupted');
});

test('a removal that the broker has seen itself, or at an earlier start, does not count', () => {
  assert.ok(!isRemovedBy(DELETED, STOPS, FENCED, REGISTERS, SERVES));
  assert.ok(!isRemovedBy(change({ fenced: 1 }, 2), DELETED));
  assert.ok(!isRemovedBy(FENCED, DELETED, REGISTERS, SERVES, REGISTERS, SERVES));
});

test('a reassignment counts only for its partition, and only without this broker', () => {
  assert.ok(!isRemovedBy(FENCED, assigned([2, 3], 1), assigned([1, 2])));
});
