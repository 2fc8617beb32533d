/** Tiered topics in simulated clusters; see tier-run.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { LogMaintenance } from '../../src/server/storage/log/log-maintenance.ts';
import { drawLayout, formatLayout, PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { SIMULATED_LAYOUTS } from './node-properties.ts';
import { sumOfCounts, type TierCounts } from './tier-counts.ts';
import { simulateTier } from './tier-run.ts';

const ALL_SEEDS = 60;
const SEEDS = atDepth({ quick: 1, thorough: ALL_SEEDS });
const OUTAGE_MINUTES = atDepth({ quick: 2, thorough: 60 });
const COMBINED = { ...PLAIN_LAYOUT, nodes: 'combined' } as const;
const SINGLE = { ...PLAIN_LAYOUT, nodes: 'single' } as const;

test('tiered topics lose nothing and leave nothing behind while brokers and the object store fail', async (context) => {
  const all: TierCounts[] = [];
  for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
    const layout = drawLayout(seed, SIMULATED_LAYOUTS);
    const { counts } = await simulateTier(seed, layout).catch((cause: unknown) => {
      const command = `npm run simulate -- tier --layout ${formatLayout(layout)} --seed ${seed} --trace`;
      throw new Error(`replay it with: ${command}`, { cause });
    });
    all.push(counts);
  }
  const total = sumOfCounts(all);
  const summary = JSON.stringify(total);
  context.diagnostic(summary);
  assert.ok(total.localDeletions > 10 * SEEDS && total.remoteBatches > 20 * SEEDS, summary);
  // A few seeds take only some kinds of steps.
  if (SEEDS >= ALL_SEEDS) assert.ok(!Object.values(total).includes(0), summary);
});

test(`an object store outage of ${OUTAGE_MINUTES} minutes delays only the uploads`, async () => {
  const { counts } = await simulateTier(1, SINGLE, { steps: 0, outageMs: OUTAGE_MINUTES * 60_000 });
  assert.ok(counts.finishedCopies >= 12, `${counts.finishedCopies} copies`);
});

test('a seed with tiered topics is deterministic', async () => {
  assert.deepEqual(await simulateTier(1, COMBINED, { steps: 10 }), await simulateTier(1, COMBINED, { steps: 10 }));
});

test('the simulation detects an injected bug: a local segment may be deleted as soon as its upload begins', async (context) => {
  const { closedSegment } = LogMaintenance.prototype;
  context.mock.method(
    LogMaintenance.prototype,
    'closedSegment',
    async function (this: LogMaintenance, baseOffset: number) {
      const segment = await closedSegment.call(this, baseOffset);
      if (segment !== undefined) this.markTiered(segment.nextOffset);
      return segment;
    },
  );
  await assert.rejects(simulateTier(1, COMBINED), /has no local record at .* the tier has no finished copy/);
});
