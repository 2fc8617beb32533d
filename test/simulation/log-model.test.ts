/**
 * Compares the storage engine with a simple model on simulated disks: long random histories from fixed seeds, and short
 * ones with a power loss at every single disk operation. A failure prints the seed that replays it.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import type { Step } from './log-steps.ts';
import { crashAtEveryOperation, simulate } from './simulate.ts';

const SEEDS = atDepth({ quick: 7, thorough: 20 });
const STEPS_PER_SEED = 1000;

test('logs contain the same records as their model after random appends, deletions, crashes and disk faults', async () => {
  let steps = 0;
  let crashes = 0;
  for (let seed = firstSeed; seed < firstSeed + SEEDS; seed++) {
    const outcome = await simulate(seed, STEPS_PER_SEED);
    steps += outcome.stepsTaken;
    crashes += outcome.crashes;
  }
  assert.ok(steps >= (SEEDS * STEPS_PER_SEED) / 2 && crashes >= 10 * SEEDS, `${steps} steps, ${crashes} crashes`);
});

const history = (...kinds: Step['kind'][]): Step[] => kinds.map((kind, index) => ({ kind, seed: 1000 + index }));

const SHORT_HISTORIES: readonly (readonly [string, readonly Step[]])[] = [
  ['appends and a flush', history('append', 'produce', 'append', 'flush', 'produce', 'append')],
  ['rolled segments', history('append', 'roll', 'produce', 'append', 'roll', 'flush', 'append', 'roll', 'produce')],
  ['a truncation', history('append', 'produce', 'append', 'flush', 'append', 'truncate', 'append', 'roll', 'produce')],
  [
    'truncated segments',
    history('append', 'roll', 'append', 'roll', 'append', 'flush', 'truncate', 'follow', 'append'),
  ],
  ['deleted records', history('append', 'produce', 'append', 'deleteRecords', 'roll', 'retain', 'append', 'flush')],
  [
    'a log that restarts at another offset',
    history('append', 'produce', 'flush', 'truncateFully', 'append', 'flush', 'append'),
  ],
  ['a clean stop', history('append', 'produce', 'roll', 'append', 'restart', 'append', 'flush', 'restart')],
  [
    'background flushes',
    history('produce', 'flushInBackground', 'produce', 'flushInBackground', 'truncate', 'produce', 'flushInBackground'),
  ],
  [
    'aborted transactions',
    history(
      'transact',
      'transact',
      'flushInBackground',
      'transact',
      'transact',
      'flush',
      'transact',
      'roll',
      'transact',
    ),
  ],
  ['journaled appends', history(...Array(14).fill('acknowledge'), 'truncate', 'acknowledge', 'acknowledge')],
  ['a restart after a failed fsync', history('append', 'transact', 'failSync', 'append', 'flush', 'losePower')],
  ['checkpoints', history('append', 'flush', 'time', 'background', 'truncate', 'append', 'roll', 'append', 'time')],
];

for (const [what, steps] of SHORT_HISTORIES) {
  test(`no fsynced record is lost if the power fails at any disk operation of ${what}`, async () => {
    const operations = await crashAtEveryOperation(steps);
    assert.ok(operations > 30, `only ${operations} disk operations`);
  });
}
