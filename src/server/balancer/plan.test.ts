import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, seededRandom } from '../../common/base/random.ts';
import { forEachSeed } from '../../common/base/random-tests.test-support.ts';
import type { BrokerState, ClusterState, Move, PartitionState, PlanSettings } from './cluster-model.ts';
import { nextMoves } from './next-moves.ts';
import { planSteps } from './plan.ts';

function planMoves(...input: Parameters<typeof planSteps>) {
  for (const steps = planSteps(...input); ;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

const SETTINGS: PlanSettings = {
  tolerancePercent: 20,
  minTolerance: { stored: 10, traffic: 10, requests: 10 },
  maxDiskPercent: 85,
  maxAwayMs: 1000,
  maxReplicasPerBroker: 1000,
};

type BrokerSpec = Partial<BrokerState> & { readonly totalBytes?: number };
type PartitionSpec = Partial<PartitionState> & Pick<PartitionState, 'replicas'>;

/** The ids of the brokers begin with 1. Each has one disk, which holds only its replicas. */
function clusterOf(brokers: readonly BrokerSpec[], specs: readonly PartitionSpec[]): ClusterState {
  const partitions = specs.map((spec, partition): PartitionState => {
    const isr = spec.replicas.filter((id) => brokers[id - 1]!.awayMs === undefined);
    const name = { topic: 't', partition, name: `t-${partition}` };
    const load = { bytes: 0, bytesInPerSecond: 0, bytesOutPerSecond: 0, requestsPerSecond: 0 };
    return { ...name, ...load, isr, leader: isr[0] ?? -1, adding: [], removing: [], moves: 'freely', ...spec };
  });
  const states = brokers.map(({ totalBytes = 1e12, ...spec }, index): BrokerState => {
    const id = index + 1;
    const own = partitions.filter(({ replicas }) => replicas.includes(id));
    const usedBytes = own.reduce((sum, { bytes = 0 }) => sum + bytes, 0);
    const disks = [{ totalBytes, usedBytes, isCordoned: false, partitions: new Set(own.map(({ name }) => name)) }];
    return {
      id,
      rack: null,
      host: `h${id}`,
      isHostExclusive: false,
      isExcluded: false,
      awayMs: undefined,
      disks,
      ...spec,
    };
  });
  return { brokers: states, partitions, wait: undefined };
}

const times = <T>(count: number, value: T): T[] => Array.from({ length: count }, () => value);
const summary = (cluster: ClusterState): string[] =>
  planMoves(cluster, SETTINGS).moves.map(({ kind, from, to, cause }) => `${kind} ${from}>${to} ${cause}`);
const notesOf = (cluster: ClusterState): string => planMoves(cluster, SETTINGS).notes.join('\n');

test('moves leadership but no data if that evens out the requests', () => {
  const cluster = clusterOf(times(3, {}), times(6, { replicas: [1, 2, 3], bytes: 1000, requestsPerSecond: 100 }));
  assert.deepEqual(summary(cluster).sort(), [...times(2, 'leader 1>2 requests'), ...times(2, 'leader 1>3 requests')]);
  assert.equal(
    planMoves(cluster, SETTINGS).moves[0]!.reason,
    'broker 1 handles 600 requests/s, broker 2 only 0 requests/s',
  );
});

test('balances by bytes when replica counts are equal', () => {
  const partitions = [...times(2, { replicas: [1], bytes: 1000 }), ...times(2, { replicas: [2], bytes: 1 })];
  assert.deepEqual(summary(clusterOf(times(2, {}), partitions)), ['copy 1>2 stored']);
});

test('does not move a partition that would overload any broker, and reports why', () => {
  const cluster = clusterOf(times(3, {}), [{ replicas: [1, 2, 3], bytesOutPerSecond: 9000 }]);
  assert.deepEqual(summary(cluster), []);
  assert.match(notesOf(cluster), /^Broker 1 transfers .* no currently allowed move/);
});

test('replaces a replica after the timeout, in an unused rack, starting with the smallest ISR', () => {
  const brokers = (awayMs: number) => [
    { rack: 'a', awayMs },
    { rack: 'b' },
    { rack: 'c' },
    { rack: 'b' },
    { rack: 'a' },
  ];
  const partitions = [{ replicas: [1, 2, 3] }, { replicas: [1, 2, 3], isr: [2] }];
  assert.deepEqual(summary(clusterOf(brokers(999), partitions)), []);
  const { moves } = planMoves(clusterOf(brokers(1000), partitions), SETTINGS);
  assert.deepEqual(
    moves.map(({ partition, to }) => `${partition.name} to ${to}`),
    ['t-1 to 5', 't-0 to 5'],
  );
  assert.deepEqual(planMoves(clusterOf(brokers(1e9), partitions), { ...SETTINGS, maxAwayMs: -1 }).moves, []);
});

test('does not replace offline replicas while half of the brokers are offline', () => {
  const cluster = clusterOf([{ awayMs: 5000 }, { awayMs: 1 }, {}, {}], [{ replicas: [1, 3] }]);
  assert.deepEqual(summary(cluster), []);
  assert.match(notesOf(cluster), /2 of 4 brokers are offline/);
});

test("does not rebalance while a broker's load is unknown, and assigns no replacement replicas to that broker", () => {
  const partitions = times(6, { replicas: [1, 2], bytes: 1000, requestsPerSecond: 100 });
  const cluster = clusterOf([{}, {}, {}, { disks: undefined }], partitions);
  assert.deepEqual(summary(cluster), []);
  assert.match(notesOf(cluster), /broker 4 does not report its load/);
  assert.deepEqual(
    summary(clusterOf([{ awayMs: 5000 }, {}, {}, { disks: undefined }], partitions)),
    times(6, 'copy 1>3 away'),
  );
});

test('moves only as much as necessary off a full disk, and does not refill it', () => {
  const partitions = [...times(9, { replicas: [1], bytes: 100 }), ...times(9, { replicas: [2], bytes: 100 })];
  assert.deepEqual(summary(clusterOf([{ totalBytes: 1000 }, {}], partitions)), ['copy 1>2 disk']);
});

test('moves an out-of-sync replica off a full disk, unless another replica is out of sync', () => {
  const movesWith = (isr: number[]) =>
    summary(clusterOf([{ totalBytes: 100 }, {}, {}, {}], [{ replicas: [2, 3, 1], isr, bytes: 100 }]));
  assert.deepEqual(movesWith([2, 3]), ['copy 1>4 disk']);
  assert.deepEqual(movesWith([2, 1]), []);
  assert.deepEqual(movesWith([2]), []);
});

test('separates replicas that share a rack', () => {
  assert.deepEqual(summary(clusterOf([{ rack: 'a' }, { rack: 'a' }, { rack: 'b' }], [{ replicas: [1, 2] }])), [
    'copy 2>3 rack',
  ]);
});

test('limits concurrent moves, and finishes leadership transfers before starting balancing reassignments', () => {
  const { moves } = planMoves(
    clusterOf(times(3, {}), times(90, { replicas: [1, 2], bytes: 1000, requestsPerSecond: 100 })),
    SETTINGS,
  );
  assert.deepEqual(
    nextMoves(moves, 2).map(({ kind }) => kind),
    times(20, 'leader'),
  );
  const copies = moves.filter(({ kind }) => kind === 'copy');
  assert.deepEqual([nextMoves(copies, 2), nextMoves(copies, -1)], [copies.slice(0, 2), []]);
});

function randomCluster(random: Random, hasTrouble: boolean): { brokers: BrokerSpec[]; partitions: PartitionSpec[] } {
  const isRare = (): boolean => hasTrouble && random.below(12) === 0;
  const racks = hasTrouble ? random.below(4) : 0;
  const isHostExclusive = random.below(2) === 0;
  const brokers = times(3 + random.below(6), 0).map(
    (): BrokerSpec => ({
      ...(racks > 0 && { rack: `r${random.below(racks)}` }),
      ...(isRare() && { awayMs: random.below(3000) }),
      ...(hasTrouble && { host: `h${random.below(12)}`, isHostExclusive, totalBytes: 2000 + random.below(30_000) }),
      isExcluded: isRare(),
    }),
  );
  const skewed = (max: number): number => Math.round(max * random.fraction() ** 3);
  const partitions = times(60 + random.below(40), 0).map((): PartitionSpec => {
    const replicas = [
      ...new Set(times(1 + random.below(3), 0).map(() => 1 + Math.floor(brokers.length * random.fraction() ** 2))),
    ];
    const isr = replicas.filter((id) => brokers[id - 1]!.awayMs === undefined && !isRare());
    const rates = { bytesInPerSecond: skewed(500), bytesOutPerSecond: skewed(1000), requestsPerSecond: skewed(300) };
    return { replicas, isr, leader: isr[0] ?? -1, bytes: skewed(1000), moves: isRare() ? 'never' : 'freely', ...rates };
  });
  return { brokers, partitions };
}

function carryOut(partitions: PartitionSpec[], { kind, partition, from, to }: Move): void {
  const replace = (id: number): number => (kind === 'copy' && id === from ? to : id);
  partitions[partition.partition] = {
    ...partitions[partition.partition]!,
    replicas: partition.replicas.map(replace),
    isr: [...new Set([...partition.isr.map(replace), to])],
    leader: from === partition.leader ? to : partition.leader,
  };
}

function assertAllowed(before: ClusterState, after: ClusterState, { kind, partition, from, to, cause }: Move): void {
  const { replicas, isr, moves, leader } = partition;
  const target = after.brokers[to - 1]!;
  const moved = after.partitions[partition.partition]!;
  const places = (ids: readonly number[], place: 'rack' | 'host') =>
    new Set(ids.map((id) => before.brokers[id - 1]![place])).size;
  assert.ok(target.awayMs === undefined && !target.isExcluded && moves === 'freely' && leader > 0);
  assert.equal(new Set(moved.replicas).size, replicas.length);
  assert.ok(moved.replicas.includes(moved.leader));
  if (cause === 'away') assert.ok(before.brokers[from - 1]!.awayMs! >= SETTINGS.maxAwayMs);
  else {
    const isInSync = replicas.every((id) => isr.includes(id) || (cause === 'disk' && id === from));
    assert.ok(isInSync && before.brokers.every(({ awayMs }) => awayMs === undefined));
    for (const place of ['rack', 'host'] as const) assert.ok(places(moved.replicas, place) >= places(replicas, place));
  }
  if (kind === 'leader') return;
  assert.ok(target.disks![0]!.usedBytes <= target.disks![0]!.totalBytes * 0.8);
  if (target.isHostExclusive)
    assert.ok(moved.replicas.every((id) => id === to || after.brokers[id - 1]!.host !== target.host));
}

/** Applies the first moves of each plan, as the balancer does, until a plan is empty. */
function settle(brokers: readonly BrokerSpec[], partitions: PartitionSpec[]): void {
  const seen = new Set<string>();
  for (;;) {
    const cluster = clusterOf(brokers, partitions);
    const placement = JSON.stringify(partitions.map(({ leader, replicas }) => [leader, replicas.toSorted()]));
    assert.ok(!seen.has(placement), 'no placement comes back');
    assert.ok(seen.add(placement).size < 300, 'the moves end');
    const moves = nextMoves(planMoves(cluster, SETTINGS).moves, 5);
    if (moves.length === 0) return;
    for (const move of moves) carryOut(partitions, move);
    const after = clusterOf(brokers, partitions);
    for (const move of moves) assertAllowed(cluster, after, move);
  }
}

test('in random clusters, every move obeys the constraints, and balancing terminates', () =>
  forEachSeed({ quick: 10, thorough: 600 }, (seed) => {
    const { brokers, partitions } = randomCluster(seededRandom(seed), true);
    settle(brokers, partitions);
  }));

test('random loads converge near the average, and noise causes no further moves', () =>
  forEachSeed({ quick: 3, thorough: 150 }, (seed) => {
    const random = seededRandom(seed);
    const { brokers, partitions } = randomCluster(random, false);
    settle(brokers, partitions);
    const loads = planMoves(clusterOf(brokers, partitions), SETTINGS).brokers.map(({ now }) => now);
    for (const measure of ['stored', 'traffic', 'requests'] as const) {
      const values = loads.map((load) => load[measure]);
      assert.ok(Math.max(...values) * values.length <= 1.5 * values.reduce((a, b) => a + b), `${measure}: ${values}`);
    }
    const noise = (rate = 0): number => rate * (0.95 + random.fraction() / 10);
    const made = new Set<string>();
    for (let round = 0; round < 50; round++) {
      const noisy = partitions.map((each) => ({
        ...each,
        bytesInPerSecond: noise(each.bytesInPerSecond),
        bytesOutPerSecond: noise(each.bytesOutPerSecond),
        requestsPerSecond: noise(each.requestsPerSecond),
      }));
      for (const move of nextMoves(planMoves(clusterOf(brokers, noisy), SETTINGS).moves, 2)) {
        const { kind, partition, from, to } = move;
        assert.ok(!made.has(`${kind} ${partition.name} ${to}>${from}`), 'no move is undone');
        made.add(`${kind} ${partition.name} ${from}>${to}`);
        carryOut(partitions, move);
      }
    }
    assert.ok(made.size <= 15, `${made.size} moves`);
  }));
