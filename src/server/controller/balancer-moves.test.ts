import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MOVE_ACTION, type SluiceMoveRequest } from '../../common/protocol/apis/sluice-move.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { recordedReassignments } from '../metadata/balancer-reassignments.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { applyBalancerMoves } from './balancer-moves.ts';
import { config, imageOf, TOPIC, TOPIC_ID } from './image.test-support.ts';
import type { Decision } from './pending-image.ts';
import { alterPartitionReassignments } from './reassignments.ts';

const { LEAD, COPY, CANCEL } = MOVE_ACTION;
const START = imageOf({ brokers: [1, 2, 3, 4, 5, 6], fenced: [6], partitions: [{ replicas: [1, 2, 3], isr: [1, 2] }] });

const stateOf = (image: MetadataImage) => image.topics.byName.get(TOPIC)!.partitions[0]!;
const after = (image: MetadataImage, { records }: Decision<unknown>): MetadataImage =>
  applyRecords(image, records, image.offset + records.length, image.epoch).image;

function send(image: MetadataImage, move: Partial<SluiceMoveRequest['moves'][number]>, brokerId = 1) {
  const partition = { topicId: TOPIC_ID, partition: 0, partitionEpoch: stateOf(image).partitionEpoch };
  const moves = [{ ...partition, action: COPY, from: 1, to: 4, bytesInPerSecond: 7, ...move }];
  const decision = applyBalancerMoves(image, { brokerId, brokerEpoch: brokerId * 10, moves }, config);
  return { ...decision, image: after(image, decision), refusal: decision.result.results?.[0]?.refusal };
}

test('a leadership move also makes the new leader the preferred replica', () => {
  const { leader, replicas } = stateOf(send(START, { action: LEAD, to: 2 }).image);
  assert.deepEqual([leader, replicas], [2, [2, 1, 3]]);
});

test('a replica move is recorded, and cancelling it restores the replicas and removes the record', () => {
  for (const from of [1, 3]) {
    const copying = send(START, { from }).image;
    assert.equal(recordedReassignments(copying), `orders:0:${from}:4:7`);
    const cancelled = send(copying, { action: CANCEL }).image;
    assert.deepEqual([stateOf(cancelled).replicas, recordedReassignments(cancelled)], [[1, 2, 3], '']);
  }
});

test('a manual reassignment that replaces a balancer move is neither cancelled nor changed', () => {
  const copying = send(START, {}).image;
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas: [5, 2, 3] }] }];
  const request = { timeoutMs: 0, allowReplicationFactorChange: true, topics };
  const replaced = after(copying, alterPartitionReassignments(copying, request, config));
  for (const action of [LEAD, COPY, CANCEL]) {
    const { image, refusal } = send(replaced, { action, to: 2 });
    assert.match(refusal!, /being reassigned|has not started/);
    assert.deepEqual([stateOf(image), recordedReassignments(image)], [stateOf(replaced), '']);
  }
});

test('rejects moves from another broker, from a stale plan, or to an unavailable or lagging broker', () => {
  assert.equal(send(START, {}, 2).result.errorCode, ErrorCode.INVALID_REQUEST);
  const refused = [
    { partitionEpoch: 99 },
    { partition: 9 },
    { to: 6 },
    { to: 2 },
    { from: 5 },
    { action: LEAD, to: 3 },
    { action: 9 },
  ];
  for (const move of refused) {
    const { records, refusal } = send(START, move);
    assert.deepEqual([records, typeof refusal], [[], 'string']);
  }
});
