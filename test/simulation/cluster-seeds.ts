/** Runs many seeds for the tests of simulated clusters, and checks that enough happened in them. */
import assert from 'node:assert/strict';
import { atDepth, firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { drawLayout, roundLength } from '../harness/cluster/layouts.ts';
import { SIMULATED_LAYOUTS } from './node-properties.ts';
import { simulateCluster, stepCount } from './simulate-cluster.ts';

/** Each round has every pair of values of the layouts. */
const SEEDS = roundLength(SIMULATED_LAYOUTS) * atDepth({ quick: 1, thorough: 3 });

/**
 * Runs the seeds whose cluster has ZooKeeper, or the others, so that two test files share the work. Rejects with the first
 * failure. Returns a summary.
 */
export async function runSeeds({ withZooKeeper }: { readonly withZooKeeper: boolean }): Promise<string> {
  let count = 0;
  let steps = 0;
  let faults = 0;
  let elections = 0;
  let acknowledged = 0;
  let simulatedMs = 0;
  for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
    const layout = drawLayout(seed, SIMULATED_LAYOUTS);
    if (['zookeeper', 'migrating'].includes(layout.nodes) !== withZooKeeper) continue;
    const outcome = await simulateCluster(seed, layout);
    count++;
    steps += stepCount(seed);
    faults += outcome.faults;
    elections += outcome.elections;
    acknowledged += outcome.acknowledged;
    simulatedMs += outcome.simulatedMs;
  }
  const summary = `${count} seeds, ${faults} faults, ${elections} elections, ${acknowledged} records, ${simulatedMs / 1000} s`;
  assert.ok(faults > steps / 8 && elections > 5 * count && acknowledged > steps / 3, summary);
  return summary;
}
