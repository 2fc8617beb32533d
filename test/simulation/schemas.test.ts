/** Registrations that race while leaders fail; see schema-races.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { RegistryError } from '../../src/server/registry/errors.ts';
import { SchemaCache } from '../../src/server/registry/store/schema-cache.ts';
import { drawLayout, formatLayout, PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { SIMULATED_LAYOUTS } from './node-properties.ts';
import { simulateSchemaRaces } from './schema-races.ts';

const SEEDS = atDepth({ quick: 3, thorough: 40 });
/** About one seed in ten finds the injected bug, and any change of timing draws them anew. */
const MAX_SEEDS_FOR_BUG = 100;

test('registrations through all brokers lose nothing and share no id while leaders fail', async (context) => {
  const total = { acknowledged: 0, leaderFaults: 0 };
  for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
    const layout = drawLayout(seed, SIMULATED_LAYOUTS);
    const { acknowledged, leaderFaults } = await simulateSchemaRaces(seed, layout).catch((cause: unknown) => {
      throw new Error(`SLUICE_SEED=${seed} repeats this: ${formatLayout(layout)}`, { cause });
    });
    total.acknowledged += acknowledged;
    total.leaderFaults += leaderFaults;
  }
  context.diagnostic(JSON.stringify(total));
  assert.ok(total.acknowledged > 10 * SEEDS && total.leaderFaults > 2 * SEEDS, JSON.stringify(total));
});

test('the simulation detects an injected bug: a leader acts on a stale schema cache', async (context) => {
  context.mock.method(SchemaCache.prototype, 'isAtEndOf', () => true);
  context.mock.method(SchemaCache.prototype, 'catchUp', oneInTwo(SchemaCache.prototype.catchUp));
  const layout = { ...PLAIN_LAYOUT, nodes: 'combined' } as const;
  await assert.rejects(async () => {
    for (let seed = 2; seed <= 2 * MAX_SEEDS_FOR_BUG; seed += 2) {
      // The bug also makes the leader refuse good commands. Such a seed ends before the invariants can find it.
      await simulateSchemaRaces(seed, layout).catch((error: unknown) => {
        if (!(error instanceof RegistryError)) throw error;
      });
    }
  }, /has two schemas|has lost version/);
});

function oneInTwo(catchUp: (this: SchemaCache) => Promise<void>): (this: SchemaCache) => Promise<void> {
  let calls = 0;
  return function () {
    return calls++ % 2 === 0 ? catchUp.call(this) : Promise.resolve();
  };
}
