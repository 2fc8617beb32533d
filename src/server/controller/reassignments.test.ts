import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../common/base/random-tests.test-support.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import type { MetadataImage, PartitionImage } from '../metadata/image.ts';
import { alterPartition } from './alter-partition.ts';
import { after, config, type ImageSpec, imageOf, partitionOf, TOPIC, TOPIC_ID } from './image.test-support.ts';
import { alterPartitionReassignments, isReassigning, listPartitionReassignments } from './reassignments.ts';

function reassign(
  image: MetadataImage,
  replicas: number[] | null,
  options: { partition?: number; factor?: boolean } = {},
) {
  const { partition: partitionIndex = 0, factor: allowReplicationFactorChange = true } = options;
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex, replicas }] }];
  const request = { timeoutMs: 1, allowReplicationFactorChange, topics };
  const { records, result } = alterPartitionReassignments(image, request, config);
  return { image: after(image, records), records, code: errorName(result.responses[0]!.partitions[0]!.errorCode ?? 0) };
}

/** Applies the request of the leader for this ISR. */
function withIsr(image: MetadataImage, isr: readonly number[]): MetadataImage {
  const { leader, leaderEpoch, partitionEpoch } = partitionOf(image);
  const newIsrWithEpochs = isr.map((brokerId) => ({ brokerId, brokerEpoch: brokerId * 10 }));
  const partition = {
    partitionIndex: 0,
    leaderEpoch,
    newIsr: [],
    newIsrWithEpochs,
    leaderRecoveryState: 0,
    partitionEpoch,
  };
  const request = {
    brokerId: leader,
    brokerEpoch: leader * 10,
    topics: [{ topicId: TOPIC_ID, partitions: [partition] }],
  };
  return after(image, alterPartition(image, request, config).records);
}

function stateOf(
  image: MetadataImage,
): Pick<PartitionImage, 'replicas' | 'isr' | 'addingReplicas' | 'removingReplicas' | 'leader'> {
  const { replicas, isr, addingReplicas, removingReplicas, leader } = partitionOf(image);
  return { replicas, isr, addingReplicas, removingReplicas, leader };
}

const FIVE: ImageSpec = { brokers: [1, 2, 3, 4, 5], partitions: [{ replicas: [1, 2, 3] }] };

test('replicas are added first, and old ones are removed when the new ones are in sync', () => {
  const started = reassign(imageOf(FIVE), [2, 3, 4]);
  assert.deepEqual(stateOf(started.image), {
    replicas: [2, 3, 4, 1],
    isr: [1, 2, 3],
    addingReplicas: [4],
    removingReplicas: [1],
    leader: 1,
  });
  const done = withIsr(started.image, [1, 2, 3, 4]);
  assert.deepEqual(stateOf(done), {
    replicas: [2, 3, 4],
    isr: [2, 3, 4],
    addingReplicas: [],
    removingReplicas: [],
    leader: 2,
  });
});

test('a reassignment that only reorders the replicas completes immediately', () => {
  const { image } = reassign(imageOf(FIVE), [3, 2, 1]);
  assert.deepEqual(partitionOf(image).replicas, [3, 2, 1]);
  assert.equal(isReassigning(partitionOf(image)), false);
  assert.equal(partitionOf(image).leader, 1, 'the leader is still in sync');
});

test('replicas are removed when all remaining ones are in sync', () => {
  const spec: ImageSpec = { brokers: [1, 2, 3], partitions: [{ replicas: [1, 2, 3], isr: [1, 3] }] };
  const started = reassign(imageOf(spec), [1, 2]);
  assert.deepEqual(partitionOf(started.image).removingReplicas, [3]);
  const done = withIsr(started.image, [1, 2, 3]);
  assert.deepEqual(
    [partitionOf(done).replicas, partitionOf(done).isr],
    [
      [1, 2],
      [1, 2],
    ],
  );
});

test('a cancelled reassignment restores the replicas', () => {
  const { image } = reassign(reassign(imageOf(FIVE), [4, 5, 3]).image, null);
  assert.deepEqual(stateOf(image), { ...stateOf(imageOf(FIVE)), replicas: [3, 1, 2] });
});

test('a new reassignment removes the replicas that the previous one was adding', () => {
  const first = reassign(imageOf(FIVE), [1, 2, 4]).image;
  const second = reassign(first, [1, 2, 5]).image;
  assert.deepEqual(partitionOf(second).replicas, [1, 2, 5, 3]);
  assert.deepEqual([partitionOf(second).addingReplicas, partitionOf(second).removingReplicas], [[5], [3]]);
  assert.deepEqual(partitionOf(reassign(second, null).image).replicas, [1, 2, 3]);
});

test('replicas that both reassignments add must still join the ISR', () => {
  const first = reassign(imageOf(FIVE), [1, 2, 4]).image;
  const second = reassign(first, [1, 4, 5]).image;
  assert.deepEqual(partitionOf(second).addingReplicas, [4, 5]);
  assert.equal(isReassigning(partitionOf(withIsr(second, [1, 2, 3, 5]))), true);
  assert.deepEqual(partitionOf(withIsr(second, [1, 2, 3, 4, 5])).replicas, [1, 4, 5]);
});

test('a cancellation is rejected if only added replicas are in sync, because it would lose records', () => {
  const spec = {
    brokers: [1, 2, 3, 4],
    partitions: [{ replicas: [3, 4, 1, 2], isr: [3], leader: 3, addingReplicas: [3, 4], removingReplicas: [1, 2] }],
  };
  assert.equal(reassign(imageOf(spec), null).code, 'INVALID_REPLICA_ASSIGNMENT');
  const lossy = reassign(imageOf({ ...spec, unclean: true }), null);
  assert.equal(lossy.code, 'NONE');
  assert.deepEqual([partitionOf(lossy.image).replicas, partitionOf(lossy.image).isr], [[1, 2], [1]]);
});

for (const { name, replicas, code, options, spec = FIVE } of [
  { name: 'no replicas', replicas: [], code: 'INVALID_REPLICA_ASSIGNMENT' },
  { name: 'an unknown broker', replicas: [1, 9], code: 'INVALID_REPLICA_ASSIGNMENT' },
  { name: 'a duplicate broker', replicas: [1, 1], code: 'INVALID_REPLICA_ASSIGNMENT' },
  {
    name: 'a forbidden change of the replication factor',
    replicas: [1, 2],
    options: { factor: false },
    code: 'INVALID_REPLICATION_FACTOR',
  },
  {
    name: 'an unknown partition',
    replicas: [1],
    options: { partition: 4 },
    code: 'UNKNOWN_TOPIC_OR_PARTITION',
  },
  { name: 'an unknown topic', replicas: [1], spec: { brokers: [1] }, code: 'UNKNOWN_TOPIC_OR_PARTITION' },
  { name: 'a cancellation without a reassignment', replicas: null, code: 'NO_REASSIGNMENT_IN_PROGRESS' },
] as const satisfies readonly {
  readonly name: string;
  readonly code: string;
  readonly spec?: ImageSpec;
  readonly [option: string]: unknown;
}[]) {
  test(`${name} is rejected with ${code}`, () => {
    const outcome = reassign(imageOf(spec), replicas === null ? null : [...replicas], options);
    assert.equal(outcome.code, code);
    assert.deepEqual(outcome.records, []);
  });
}

test("if replication factor changes are disallowed, a new assignment must match the running reassignment's target size", () => {
  const first = reassign(imageOf(FIVE), [1, 2, 4, 5]).image;
  assert.equal(reassign(first, [1, 2, 3], { factor: false }).code, 'INVALID_REPLICATION_FACTOR');
  assert.equal(reassign(first, [1, 2, 3, 4], { factor: false }).code, 'NONE');
});

test('a partition that occurs twice in a request gets the second assignment', () => {
  const image = imageOf(FIVE);
  const partitions = [
    [1, 2, 4],
    [1, 2, 5],
  ].map((replicas) => ({ partitionIndex: 0, replicas }));
  const request = { timeoutMs: 1, allowReplicationFactorChange: true, topics: [{ name: TOPIC, partitions }] };
  const { records } = alterPartitionReassignments(image, request, config);
  assert.deepEqual(partitionOf(after(image, records)).addingReplicas, [5]);
});

test('running reassignments are listed for all or some topics', () => {
  const { image } = reassign(imageOf({ ...FIVE, partitions: [{ replicas: [1, 2] }, { replicas: [2, 3] }] }), [1, 4]);
  const moving = { partitionIndex: 0, replicas: [1, 4, 2], addingReplicas: [4], removingReplicas: [2] };
  const found = { errorCode: ErrorCode.NONE, errorMessage: null, topics: [{ name: TOPIC, partitions: [moving] }] };
  assert.deepEqual(listPartitionReassignments(image, { timeoutMs: 1, topics: null }), found);
  const named = (partitionIndexes: number[], name = TOPIC) =>
    listPartitionReassignments(image, { timeoutMs: 1, topics: [{ name, partitionIndexes }] }).topics;
  assert.deepEqual(named([0, 1, 9]), found.topics);
  assert.deepEqual(named([1]), []);
  assert.deepEqual(named([0], 'none'), []);
});

test('after any sequence of reassignments, the partition has an in-sync leader and the last assignment', async () => {
  const brokers = [1, 2, 3, 4, 5];
  const target = fc.shuffledSubarray(brokers, { minLength: 1 });
  const step = fc.oneof(fc.record({ move: target }), fc.constant({ cancel: true }), fc.record({ synced: fc.nat(31) }));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), target, (steps, last) => {
      let image = imageOf(FIVE);
      const check = (): void => {
        const { replicas, isr, leader, addingReplicas, removingReplicas } = partitionOf(image);
        assert.ok(isr.includes(leader), 'the leader is in sync');
        assert.ok(isr.every((id) => replicas.includes(id)));
        assert.equal(new Set(replicas).size, replicas.length);
        for (const id of [...addingReplicas, ...removingReplicas]) assert.ok(replicas.includes(id));
        assert.ok(replicas.some((id) => !removingReplicas.includes(id)));
      };
      for (const each of steps) {
        if ('move' in each) image = reassign(image, each.move).image;
        else if ('cancel' in each) image = reassign(image, null).image;
        else {
          const { replicas, leader } = partitionOf(image);
          image = withIsr(
            image,
            replicas.filter((id) => id === leader || (each.synced >> (id - 1)) & 1),
          );
        }
        check();
      }
      image = reassign(image, last).image;
      check();
      image = withIsr(image, partitionOf(image).replicas);
      check();
      assert.deepEqual(partitionOf(image).replicas, last);
      assert.deepEqual([...partitionOf(image).isr].sort(), [...last].sort());
      assert.equal(isReassigning(partitionOf(image)), false);
    }),
  );
});

test('the error for a duplicate replica names the broker', () => {
  const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, replicas: [1, 1] }] }];
  const request = { timeoutMs: 1, allowReplicationFactorChange: true, topics };
  const { responses } = alterPartitionReassignments(imageOf(FIVE), request, config).result;
  assert.equal(responses[0]?.partitions[0]?.errorMessage, 'The assignment includes broker 1 twice.');
});
