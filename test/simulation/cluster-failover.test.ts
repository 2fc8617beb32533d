/** How long writes are interrupted when one of three brokers is killed; see cluster-failover.ts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { type Failover, measureFailovers } from './cluster-failover.ts';

const CLUSTERS = atDepth({ quick: 2, thorough: 40 });
const KILLS = 8;
/** How long processes wait for the processor in half of the clusters. */
const MAX_STALL_MS = 100;

async function measure(
  maxStallMs: number,
  first: number,
): Promise<{ readonly median: number; readonly worst: Failover }> {
  const failovers: Failover[] = [];
  for (let seed = first; seed < first + CLUSTERS / 2; seed++) {
    const found = await measureFailovers({ seed, kills: KILLS, maxStallMs }).catch((error: unknown) => {
      throw new Error(`SLUICE_SEED=${seed} repeats this`, { cause: error });
    });
    failovers.push(...found);
  }
  failovers.sort((left, right) => left.gapMs - right.gapMs);
  return { median: failovers[failovers.length >> 1]!.gapMs, worst: failovers.at(-1)! };
}

test('writes continue within 300 ms after any broker was killed, and within a second on busy machines', async (context) => {
  for (const { maxStallMs, medianMs, worstMs } of [
    { maxStallMs: 0, medianMs: 200, worstMs: 300 },
    { maxStallMs: MAX_STALL_MS, medianMs: 300, worstMs: 1000 },
  ]) {
    const { median, worst } = await measure(maxStallMs, firstSeed);
    const summary = `stalls up to ${maxStallMs} ms: median ${Math.round(median)} ms, worst ${JSON.stringify(worst)}`;
    context.diagnostic(summary);
    assert.ok(median <= medianMs && worst.gapMs <= worstMs, summary);
  }
});
