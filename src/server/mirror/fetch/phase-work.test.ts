import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { PhaseWork } from './phase-work.ts';

it('a paused mirror truncates a log only after it is resumed', async () => {
  const partition = {
    partition: 0,
    state: { leaderEpoch: 1 },
    log: { writes: { pending: () => undefined }, flush: () => undefined },
  };
  const cuts: number[] = [];
  const work = new PhaseWork(partition as never, async (_, offset) => void cuts.push(offset));
  for (const isPaused of [true, false]) {
    work.advance({ phase: 'cutting', cutAt: [7] } as never, isPaused);
    await nextTurn();
    assert.deepEqual(cuts, isPaused ? [] : [7]);
  }
});
