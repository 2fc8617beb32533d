/** Promotions and failovers with a fault at each step; see mirror-cutover.ts. SLUICE_TRACE=1 prints all events. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { drawLayout, formatLayout, type LayoutChoices } from '../harness/cluster/layouts.ts';
import { simulateCutover, simulateStuckFailover, VICTIMS } from './mirror-cutover.ts';

const SEEDS = atDepth({ quick: 1, thorough: 10 });
const LAYOUTS: LayoutChoices = { nodes: ['one-voter', 'combined', 'dedicated', 'zookeeper'], origin: ['founded'] };
const SHARED_MOMENTS = ['stopping', 'topic stopping', 'sealing', 'topic sealing', 'opening', 'topic open', 'done'];
const MOMENTS = { promote: ['draining', ...SHARED_MOMENTS], failover: SHARED_MOMENTS };
const SHOWN_LINES = 40;

const CASES = (['promote', 'failover'] as const).flatMap((kind) => VICTIMS.map((victim) => ({ kind, victim })));

for (const [index, { kind, victim }] of CASES.entries()) {
  test(`${kind} loses and duplicates nothing if the ${victim} fails at each step`, async () => {
    for (let round = firstSeed; round < firstSeed + SEEDS; round++) {
      const seed = round + index;
      const layout = drawLayout(seed, LAYOUTS);
      const lines: string[] = [];
      const print = (line: string): void => {
        if (process.env['SLUICE_TRACE'] === '1') console.log(line);
        else if (/ -- | error |mirror/i.test(line)) lines.push(line);
      };
      try {
        const moments = await simulateCutover({ seed, layout, kind, victim, print });
        assert.deepEqual(moments.toSorted(), MOMENTS[kind].toSorted());
      } catch (cause) {
        const head = `${cause}\nSLUICE_SEED=${round} repeats this: ${formatLayout(layout)}`;
        throw new Error([head, ...lines.slice(-SHOWN_LINES)].join('\n'), { cause });
      }
    }
  });
}

test('a stuck failover does not block other topics, and later writes to the source are reported', () =>
  simulateStuckFailover({ seed: firstSeed, layout: drawLayout(firstSeed, LAYOUTS), print: () => undefined }));
