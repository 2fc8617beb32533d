import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, fc } from '../../common/base/random-tests.test-support.ts';
import {
  type PlannedBroker,
  type PlannedPartition,
  planDrain,
  planRebalance,
  type RebalancePlan,
} from './rebalance-plan.ts';

const broker = (id: number, rack: string | null = null, host = `host-${id}`): PlannedBroker => ({ id, rack, host });

function partitionsOf(...replicas: readonly (readonly number[])[]): PlannedPartition[] {
  return replicas.map((ids, partition) => ({ topic: `topic-${partition % 3}`, partition, replicas: ids, bytes: 1 }));
}

/** The partitions after the plan was executed. */
function carriedOut(partitions: readonly PlannedPartition[], { moves }: RebalancePlan): PlannedPartition[] {
  const targets = new Map(moves.map(({ topic, partition, target }) => [`${topic}/${partition}`, target]));
  return partitions.map((each) => ({
    ...each,
    replicas: targets.get(`${each.topic}/${each.partition}`) ?? each.replicas,
  }));
}

function spread(counts: readonly number[]): number {
  return Math.max(...counts) - Math.min(...counts);
}

const replicasOn = (partitions: readonly PlannedPartition[], id: number): number =>
  partitions.filter(({ replicas }) => replicas.includes(id)).length;
const preferredOn = (partitions: readonly PlannedPartition[], id: number): number =>
  partitions.filter(({ replicas }) => replicas[0] === id).length;

/** Number of replicas that move to another broker. */
function movedReplicas({ moves }: RebalancePlan): number {
  return moves.reduce((sum, { replicas, target }) => sum + target.filter((id) => !replicas.includes(id)).length, 0);
}

const clusterOf = (racks: fc.Arbitrary<string | null>) =>
  fc.array(racks, { minLength: 1, maxLength: 8 }).chain((list) => {
    const brokers = list.map((rack, id) => broker(id, rack));
    const replicas = fc.shuffledSubarray(
      brokers.map(({ id }) => id),
      { minLength: 1, maxLength: Math.min(4, brokers.length) },
    );
    return fc.record({ brokers: fc.constant(brokers), replicas: fc.array(replicas, { maxLength: 40 }) });
  });

test('without racks, brokers differ by at most one replica and one preferred leader after a rebalance', async () => {
  await fc.assert(
    fc.property(clusterOf(fc.constant(null)), fc.nat(3), ({ brokers, replicas }, added) => {
      const all = [...brokers, ...Array.from({ length: added }, (_, extra) => broker(100 + extra))];
      const partitions = partitionsOf(...replicas);
      const plan = planRebalance(all, partitions);
      const after = carriedOut(partitions, plan);
      assert.ok(spread(all.map(({ id }) => replicasOn(after, id))) <= 1);
      assert.deepEqual(plan.stuck, []);
      for (const [at, { replicas: now }] of after.entries()) {
        assert.equal(new Set(now).size, now.length);
        assert.equal(now.length, partitions[at]!.replicas.length);
      }
    }),
  );
});

test("moves only the replicas that exceed their broker's fair share", async () => {
  await fc.assert(
    fc.property(clusterOf(fc.constant(null)), fc.nat(3), ({ brokers, replicas }, added) => {
      const all = [...brokers, ...Array.from({ length: added }, (_, extra) => broker(100 + extra))];
      const partitions = partitionsOf(...replicas);
      const counts = all.map(({ id }) => replicasOn(partitions, id));
      const total = counts.reduce((sum, count) => sum + count, 0);
      const floor = Math.floor(total / all.length);
      const above = counts.reduce((sum, count) => sum + Math.max(0, count - floor - 1), 0);
      const below = counts.reduce((sum, count) => sum + Math.max(0, floor - count), 0);
      const exact = total % all.length === 0;
      const least = exact ? counts.reduce((sum, count) => sum + Math.max(0, count - floor), 0) : Math.max(above, below);
      assert.equal(movedReplicas(planRebalance(all, partitions)), least);
    }),
  );
});

test('planning again after a rebalance yields an empty plan, for any rack layout', async () => {
  await fc.assert(
    fc.property(clusterOf(fc.constantFrom('a', 'b', 'c', null)), ({ brokers, replicas }) => {
      const partitions = partitionsOf(...replicas);
      const after = carriedOut(partitions, planRebalance(brokers, partitions));
      assert.deepEqual(planRebalance(brokers, after).moves, []);
    }),
  );
});

test('a rack gets a second replica only if every other rack has one', async () => {
  await fc.assert(
    fc.property(clusterOf(fc.constantFrom('a', 'b', 'c')), ({ brokers, replicas }) => {
      const partitions = partitionsOf(...replicas);
      const racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
      for (const { replicas: now } of carriedOut(partitions, planRebalance(brokers, partitions))) {
        const wanted = Math.min(now.length, new Set(racks.values()).size);
        assert.equal(new Set(now.map((id) => racks.get(id))).size, wanted);
      }
    }),
  );
});

test('with racks of equal size, brokers differ by at most one replica', async () => {
  const racked = fc.tuple(fc.integer({ min: 2, max: 3 }), fc.integer({ min: 1, max: 3 })).chain(([racks, size]) => {
    const brokers = Array.from({ length: racks * size }, (_, id) => broker(id, `rack-${id % racks}`));
    const ids = brokers.map(({ id }) => id);
    const replicas = fc.shuffledSubarray(ids, { minLength: racks, maxLength: racks });
    return fc.record({ brokers: fc.constant(brokers), replicas: fc.array(replicas, { maxLength: 30 }) });
  });
  await fc.assert(
    fc.property(racked, ({ brokers, replicas }) => {
      const partitions = partitionsOf(...replicas);
      const after = carriedOut(partitions, planRebalance(brokers, partitions));
      assert.ok(spread(brokers.map(({ id }) => replicasOn(after, id))) <= 1);
    }),
  );
});

test('preferred leaders differ by at most one if every broker has all partitions', async () => {
  await fc.assert(
    fc.property(fc.array(fc.shuffledSubarray([1, 2, 3], { minLength: 3 }), { maxLength: 20 }), (replicas) => {
      const brokers = [1, 2, 3].map((id) => broker(id));
      const partitions = partitionsOf(...replicas);
      const plan = planRebalance(brokers, partitions);
      assert.equal(movedReplicas(plan), 0);
      const after = carriedOut(partitions, plan);
      assert.ok(spread([1, 2, 3].map((id) => preferredOn(after, id))) <= 1);
    }),
  );
});

test('draining a broker moves all of its replicas, and no others', async () => {
  await fc.assert(
    fc.property(clusterOf(fc.constantFrom('a', 'b', null)), fc.nat(), ({ brokers, replicas }, pick) => {
      const drained = brokers[pick % brokers.length]!.id;
      const staying = brokers.filter(({ id }) => id !== drained);
      const partitions = partitionsOf(...replicas);
      const plan = planDrain(staying, partitions);
      const stuck = new Set(plan.stuck.map(({ partition }) => partition));
      for (const [at, { replicas: now, partition }] of carriedOut(partitions, plan).entries()) {
        const before = partitions[at]!.replicas;
        if (stuck.has(partition)) assert.ok(before.length > staying.length);
        else assert.ok(!now.includes(drained));
        for (const [index, id] of before.entries()) if (id !== drained) assert.equal(now[index], id);
      }
    }),
  );
});

test('a new broker gets its share of every topic rather than all of one topic', () => {
  const partitions = Array.from({ length: 24 }, (_, at) => ({
    topic: at < 12 ? 'empty' : 'full',
    partition: at % 12,
    replicas: [1 + (at % 2), 2 - (at % 2)],
    bytes: at < 12 ? 0 : 1000,
  }));
  const brokers = [broker(1), broker(2), broker(3)];
  const after = carriedOut(partitions, planRebalance(brokers, partitions));
  for (const topic of ['empty', 'full']) {
    assert.equal(
      replicasOn(
        after.filter((each) => each.topic === topic),
        3,
      ),
      8,
    );
  }
});

test("prefers to move a topic's smallest partitions", () => {
  const partitions = [900, 5, 700, 3].map((bytes, partition) => ({ topic: 'a', partition, replicas: [1], bytes }));
  const { moves } = planRebalance([broker(1), broker(2)], partitions);
  assert.deepEqual(
    moves.map(({ partition }) => partition),
    [1, 3],
  );
});

/** Plans the move to two new brokers, and returns the CPU time in milliseconds. */
function cpuMsToPlan(count: number): number {
  const brokers = Array.from({ length: 10 }, (_, id) => broker(id, `rack-${id % 3}`));
  const partitions = Array.from({ length: count }, (_, at) => ({
    topic: `topic-${at % 50}`,
    partition: at,
    replicas: [at % 8, (at + 1) % 8, (at + 2) % 8],
    bytes: at,
  }));
  const before = process.cpuUsage();
  const plan = planRebalance(brokers, partitions);
  const { user, system } = process.cpuUsage(before);
  const after = carriedOut(partitions, plan);
  // With a replica in every rack, each rack can be balanced separately.
  for (const rack of [0, 1, 2]) {
    const members = brokers.filter(({ id }) => id % 3 === rack);
    assert.ok(spread(members.map(({ id }) => replicasOn(after, id))) <= 1);
  }
  return (user + system) / 1000;
}

test('planning time grows almost linearly with the number of partitions', () => {
  const partitions = atDepth({ quick: 250, thorough: 1500 });
  cpuMsToPlan(partitions);
  const few = cpuMsToPlan(partitions);
  const many = cpuMsToPlan(8 * partitions);
  // 8 if it is linear, 64 if every move looks at every partition.
  assert.ok(many / few < 32, `${Math.round(few)} ms for ${partitions}, ${Math.round(many)} ms for ${8 * partitions}`);
});

test('a host gets a second replica only if every other host has one', () => {
  const brokers = [0, 1, 2, 3, 4, 5].map((id) => broker(id, null, `host-${id % 3}`));
  // Everything is on the first two brokers, and the replicas of some partitions share a host.
  const partitions = Array.from({ length: 12 }, (_, partition) => {
    return { topic: 'orders', partition, replicas: partition % 2 === 0 ? [0, 1] : [0, 3], bytes: 10 };
  });
  const { moves } = planRebalance(brokers, partitions);
  const targets = partitions.map(({ partition, replicas }) => {
    return moves.find((move) => move.partition === partition)?.target ?? replicas;
  });
  for (const target of targets) assert.equal(new Set(target.map((id) => id % 3)).size, 2, String(target));
  const counts = brokers.map(({ id }) => targets.flat().filter((each) => each === id).length);
  assert.deepEqual(counts, [4, 4, 4, 4, 4, 4]);
});

test('adds missing replicas in other racks, then balances the brokers', () => {
  const brokers = [broker(1, 'a'), broker(2, 'a'), broker(3, 'b'), broker(4, 'c')];
  const partitions = partitionsOf([1], [1], [1], [1, 2, 3, 4]);
  const plan = planRebalance(brokers, partitions, { minReplicas: 3 });
  const after = carriedOut(partitions, plan);
  for (const { replicas } of after.slice(0, 3)) {
    const racks = replicas.map((id) => brokers.find((each) => each.id === id)!.rack);
    assert.deepEqual(racks.sort(), ['a', 'b', 'c']);
  }
  assert.equal(after[3]!.replicas.length, 4, 'no replica is removed');
  assert.deepEqual(planRebalance(brokers, after, { minReplicas: 3 }).moves, []);
});

test('gives every partition the requested number of replicas on the chosen brokers, and spreads them evenly', async () => {
  await fc.assert(
    fc.property(clusterOf(fc.constant(null)), fc.nat(7), fc.nat(7), ({ brokers, replicas }, left, wanted) => {
      const chosen = brokers.slice(left % brokers.length);
      const count = 1 + (wanted % chosen.length);
      const limits = { minReplicas: count, maxReplicas: count };
      const partitions = partitionsOf(...replicas);
      const after = carriedOut(partitions, planRebalance(chosen, partitions, limits));
      for (const { replicas: now } of after) {
        assert.deepEqual([now.length, chosen.filter(({ id }) => now.includes(id)).length], [count, count]);
      }
      assert.ok(spread(chosen.map(({ id }) => replicasOn(after, id))) <= 1);
      assert.deepEqual(planRebalance(chosen, after, limits).moves, []);
    }),
  );
});

test('removes replicas from excluded brokers and shared hosts first, without copying any data', () => {
  const brokers = [broker(1, null, 'a'), broker(2, null, 'a'), broker(3, null, 'b')];
  const { moves } = planRebalance(brokers, partitionsOf([9, 1, 2, 3]), { maxReplicas: 2 });
  assert.deepEqual(
    moves.map(({ target }) => target),
    [[1, 3]],
  );
});
