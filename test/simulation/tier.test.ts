/** Tiered topics in simulated clusters; see tier-run.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../src/base/random-tests.test-support.ts';
import { Log } from '../../src/storage/log/log.ts';
import { drawLayout, formatLayout, PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { SIMULATED_LAYOUTS } from './node-properties.ts';
import { simulateTier } from './tier-run.ts';

const SEEDS = atDepth({ quick: 1, thorough: 20 });
const OUTAGE_MINUTES = atDepth({ quick: 2, thorough: 60 });
const COMBINED = { ...PLAIN_LAYOUT, nodes: 'combined' } as const;
const SINGLE = { ...PLAIN_LAYOUT, nodes: 'single' } as const;

test('tiered topics lose nothing and leave nothing over while brokers and the store fail', async (context) => {
  const total = { localDeletions: 0, remoteBatches: 0 };
  for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
    const layout = drawLayout(seed, SIMULATED_LAYOUTS);
    const { localDeletions, remoteBatches } = await simulateTier(seed, layout).catch((cause: unknown) => {
      const command = `npm run simulate -- tier --layout ${formatLayout(layout)} --seed ${seed} --trace`;
      throw new Error(`replay it with: ${command}`, { cause });
    });
    total.localDeletions += localDeletions;
    total.remoteBatches += remoteBatches;
  }
  context.diagnostic(JSON.stringify(total));
  assert.ok(total.localDeletions > 10 * SEEDS && total.remoteBatches > 50 * SEEDS, JSON.stringify(total));
});

test(`a store that is away for ${OUTAGE_MINUTES} minutes delays only the uploads`, async () => {
  const { finishedCopies } = await simulateTier(1, SINGLE, { steps: 0, outageMs: OUTAGE_MINUTES * 60_000 });
  assert.ok(finishedCopies >= 12, `${finishedCopies} copies`);
});

test('a seed with tiered topics repeats exactly', async () => {
  assert.deepEqual(await simulateTier(1, COMBINED, { steps: 10 }), await simulateTier(1, COMBINED, { steps: 10 }));
});

test('a seed finds the bug: a local segment may go as soon as its upload begins', async (context) => {
  const { closedSegment } = Log.prototype;
  context.mock.method(Log.prototype, 'closedSegment', async function (this: Log, baseOffset: number) {
    const segment = await closedSegment.call(this, baseOffset);
    if (segment !== undefined) this.markTiered(segment.nextOffset);
    return segment;
  });
  await assert.rejects(simulateTier(1, COMBINED), /has no local record at .* the tier has no finished copy/);
});
