import assert from 'node:assert/strict';
import { test } from 'node:test';
import { planReplicaChanges } from './replica-changes.ts';

/** Broker 1 is in the first rack of `racks`, and so on. */
function brokersIn(racks: string, { down = [] as number[], hosts = '' } = {}) {
  return Array.from(racks, (rack, at) => {
    const id = at + 1;
    return {
      id,
      rack: rack === '-' ? null : rack,
      host: hosts[at] ?? `host-${id}`,
      port: 1,
      fenced: down.includes(id),
    };
  });
}

function partitionOf(replicas: number[], more = {}) {
  const common = { topic: 'orders', partition: 0, internal: false, bytes: 1 };
  return { ...common, replicas, inSync: replicas, leader: replicas[0]!, ...more };
}

function targetOf(brokers, partition, factor: number, cordonedBrokers: number[] = []) {
  return planReplicaChanges({ brokers, partitions: [partition], cordonedBrokers }, 'orders', factor)[0]!.target;
}

for (const racks of ['------', 'aabbcc', 'abcabc']) {
  test(`raising twelve small topics one by one spreads their replicas over the racks ${racks}`, () => {
    const brokers = brokersIn(racks);
    const partitions = Array.from({ length: 12 }, (_, at) => partitionOf([(at % 6) + 1], { topic: `topic-${at}` }));
    for (const each of partitions) {
      const [{ target }] = planReplicaChanges({ brokers, partitions }, each.topic, 3);
      assert.equal(target[0], each.replicas[0]);
      assert.equal(new Set(target.map((id) => racks[id - 1])).size, new Set(racks).size);
      each.replicas = [...target];
    }
    const counts = brokers.map(({ id }) => partitions.filter(({ replicas }) => replicas.includes(id)).length);
    assert.ok(Math.max(...counts) - Math.min(...counts) <= 2, String(counts));
  });
}

test('raising keeps the replicas of down and cordoned brokers, and gives those brokers no new ones', () => {
  const brokers = brokersIn('-----', { down: [1] });
  assert.deepEqual(targetOf(brokers, partitionOf([2, 1]), 5, [2]), [2, 1, 3, 4, 5]);
  assert.deepEqual(targetOf(brokers, partitionOf([5]), 3, [2]), [5, 3, 4]);
  assert.throws(() => targetOf(brokers, partitionOf([5]), 4, [2]), /only 3 are available for orders-0/);
});

test('raising avoids the rack of a replica that is down, and a host that has a replica', () => {
  assert.deepEqual(targetOf(brokersIn('abac', { down: [1] }), partitionOf([2, 1]), 3), [2, 1, 4]);
  assert.deepEqual(targetOf(brokersIn('---', { hosts: 'xxy' }), partitionOf([1]), 2), [1, 3]);
});

test('raising spreads the leaders of a topic from one broker, and leaves balanced leaders alone', () => {
  const brokers = brokersIn('----');
  const leadersAfter = (leaders: number[]) => {
    const partitions = leaders.map((id, partition) => partitionOf([id], { partition }));
    const moves = planReplicaChanges({ brokers, partitions }, 'orders', 3);
    for (const { replicas, target } of moves) assert.ok(target.includes(replicas[0]!));
    return moves.map(({ target }) => target[0]);
  };
  assert.deepEqual(leadersAfter(Array(8).fill(1)).toSorted(), [1, 1, 2, 2, 3, 3, 4, 4]);
  assert.deepEqual(leadersAfter([3, 1, 4, 2, 3]), [3, 1, 4, 2, 3]);
});

test('lowering removes the replica of a cordoned broker, unless it is the only one in sync or in its rack', () => {
  assert.deepEqual(targetOf(brokersIn('---'), partitionOf([1, 2, 3]), 2, [1]), [2, 3]);
  assert.deepEqual(targetOf(brokersIn('---'), partitionOf([1, 2, 3], { inSync: [1] }), 1, [1]), [1]);
  assert.deepEqual(targetOf(brokersIn('abb'), partitionOf([1, 2, 3]), 2, [1]), [1, 2]);
});

test('lowering keeps in-sync replicas first, then distinct racks, then the preferred leader', () => {
  const brokers = brokersIn('aab');
  assert.deepEqual(targetOf(brokers, partitionOf([3, 1, 2], { inSync: [1, 2], leader: 1 }), 2), [1, 2]);
  assert.deepEqual(targetOf(brokers, partitionOf([1, 2, 3]), 2), [1, 3]);
  assert.deepEqual(targetOf(brokers, partitionOf([1, 2, 3], { leader: 2 }), 2), [1, 3]);
  assert.deepEqual(targetOf(brokers, partitionOf([1, 2, 3], { leader: 3 }), 1), [1]);
});

test('lowering keeps the last in-sync replica of a partition without a leader, and needs no available broker', () => {
  const brokers = brokersIn('---', { down: [2, 3] });
  assert.deepEqual(targetOf(brokers, partitionOf([2, 1, 3], { inSync: [3], leader: -1 }), 2, [1]), [1, 3]);
});

test('lowering spreads the remaining replicas, and leaves alone partitions that have the factor', () => {
  const brokers = brokersIn('---');
  const rotated = (at: number) => [0, 1, 2].map((step) => ((at + step) % 3) + 1);
  const partitions = Array.from({ length: 30 }, (_, partition) => partitionOf(rotated(partition), { partition }));
  partitions.push(partitionOf([1, 2], { partition: 30 }));
  const moves = planReplicaChanges({ brokers, partitions }, 'orders', 2);
  assert.equal(moves.length, 30);
  const counts = brokers.map(({ id }) => moves.filter(({ target }) => target.includes(id)).length);
  assert.ok(Math.max(...counts) - Math.min(...counts) <= 2, String(counts));
});

test('lowering rejects a partition without an in-sync replica, because any replica may be its only complete one', () => {
  const leaderless = partitionOf([1, 2], { inSync: [], leader: -1 });
  assert.throws(() => targetOf(brokersIn('--', { down: [2] }), leaderless, 1), { code: 'LEADER_NOT_AVAILABLE' });
});

test('an empty broker gets only its share of a large topic', () => {
  const brokers = brokersIn('-----');
  const partitions = ['orders', 'idle-1', 'idle-2', 'idle-3'].flatMap((topic) =>
    Array.from({ length: 48 }, (_, partition) => partitionOf([(partition % 4) + 1], { topic, partition })),
  );
  const moves = planReplicaChanges({ brokers, partitions }, 'orders', 2);
  const counts = brokers.map(({ id }) => moves.filter(({ target }) => target.includes(id)).length);
  assert.ok(Math.max(...counts) - Math.min(...counts) <= 2, String(counts));
});

test('lowering spreads a topic whose current or preferred leaders are skewed', () => {
  const brokers = brokersIn('---');
  const countsAfter = (factor: number, replicasOf: (partition: number) => number[]) => {
    const partitions = Array.from({ length: 12 }, (_, partition) =>
      partitionOf(replicasOf(partition), { partition, leader: 1 }),
    );
    const moves = planReplicaChanges({ brokers, partitions }, 'orders', factor);
    return brokers.map(({ id }) => moves.filter(({ target }) => target.includes(id)).length);
  };
  const rotated = (at: number) => [0, 1, 2].map((step) => ((at + step) % 3) + 1);
  for (const replicasOf of [rotated, () => [1, 2, 3]]) {
    assert.deepEqual(countsAfter(1, replicasOf), [4, 4, 4]);
    assert.deepEqual(countsAfter(2, replicasOf), [8, 8, 8]);
  }
});

test('no target includes an unregistered broker, and its replica is replaced only if another one is in sync', () => {
  const plan = (partition, factor: number) =>
    planReplicaChanges({ brokers: brokersIn('aaa'), partitions: [partition] }, 'orders', factor, [8, 9])[0]!.target;
  assert.deepEqual(plan(partitionOf([9, 1], { inSync: [1], leader: 1 }), 3), [1, 2, 3]);
  assert.deepEqual(plan(partitionOf([9, 1, 2], { inSync: [1], leader: 1 }), 2), [1, 2]);
  assert.deepEqual(plan(partitionOf([8, 9, 3], { inSync: [3], leader: 3 }), 2), [3, 1]);
  assert.throws(() => plan(partitionOf([9, 1], { inSync: [1], leader: 1 }), 4), /only 3 are available/);
  assert.throws(() => plan(partitionOf([9, 1], { inSync: [9], leader: -1 }), 3), { code: 'LEADER_NOT_AVAILABLE' });
});
