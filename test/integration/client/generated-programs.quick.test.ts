/** Generated programs on a simulated cluster: one for each interface in `npm test`, and more in the suite `simulation`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { generateProgram } from '../../simulation/programs/generate-program.ts';
import { APIS } from '../../simulation/programs/program.ts';
import { simulateProgram } from '../../simulation/programs/simulate-program.ts';

const SEEDS = APIS.length * atDepth({ quick: 1, thorough: 30 });

for (const api of APIS) {
  test(`generated programs satisfy the invariants: ${api}`, async () => {
    let records = 0;
    for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
      const program = generateProgram(seed);
      if (program.api !== api) continue;
      const { failure, handled } = await simulateProgram(program);
      assert.equal(
        failure?.stack,
        undefined,
        `${failure}\nreplay it with: npm run simulate -- programs --seed ${seed} --trace`,
      );
      records += handled;
    }
    assert.ok(records > 0);
  });
}
