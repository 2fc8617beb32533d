/** The derived minimum ISR, while replica counts change and brokers disagree about it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import type { StepKind } from './cluster-steps.ts';
import type { QuorumKind } from './cluster-world.ts';
import { startScriptedCluster } from './scripted-cluster.ts';
import { randomClusterHistory, runClusterHistory } from './simulate-cluster.ts';

const SEEDS = atDepth({ quick: 6, thorough: 30 });
const STEPS = 60;
const QUORUMS: readonly QuorumKind[] = ['one-voter', 'raft', 'zookeeper'];
/** No step loses data, because a partition may be down to one replica. */
const KINDS = Object.entries({
  produce: 12,
  commit: 2,
  wait: 3,
  resize: 4,
  toggleMinIsr: 2,
  cutOffFollowers: 2,
  stop: 2,
  kill: 1,
  suspend: 1,
  isolate: 1,
  hideIsrExpansionFromLeader: 1,
}).flatMap(([kind, weight]) => Array.from({ length: weight }, () => kind as StepKind));

test('eligible leader replicas have every committed record, whichever brokers derive the minimum', async (context) => {
  let acknowledged = 0;
  for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
    const history = randomClusterHistory(seed, STEPS, QUORUMS[seed % QUORUMS.length], KINDS);
    const outcome = await runClusterHistory({ ...history, derivesMinIsr: true });
    if (outcome.failure !== undefined)
      throw new Error(`SLUICE_SEED=${seed} repeats this: ${outcome.failure.message}`, { cause: outcome.failure });
    acknowledged += outcome.acknowledged;
  }
  context.diagnostic(`${SEEDS} seeds, ${acknowledged} records`);
  assert.ok(acknowledged > SEEDS * 10);
});

test('a partition commits while its new replicas cannot copy anything, and needs them once they have joined', async (context) => {
  const { run, world, leader, state, commitsWithin } = await startScriptedCluster(context, {
    hasWorkload: false,
    replicaCount: 1,
  });
  const others = world.brokers.filter((host) => host !== leader);
  const replicas = [leader, ...others].map(({ brokerId }) => brokerId);
  for (const { name } of others) world.network.block(name, leader.name);
  await world.runUntilSettled(run.admin.reassignPartitions([{ topic: 'orders', partition: 0, replicas }]), 5000);
  await world.runFor(1000);
  assert.deepEqual([state().addingReplicas.length, await commitsWithin(250)], [2, true]);
  world.network.heal();
  await run.expectSoon('the reassignment completes', () => state().addingReplicas.length === 0);
  await run.stopNodes(others);
  assert.equal(await commitsWithin(2000), false);
});
