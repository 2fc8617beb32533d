import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { measureWork } from './work-time.ts';

const DAY_MS = 86_400_000;

test('time in which the process does not run is not work', async () => {
  await setImmediate();
  const clock = new SimulatedClock();
  const workMs = measureWork(clock);
  assert.equal(workMs(), 0);
  clock.advance(DAY_MS);
  assert.ok(workMs() > 0 && workMs() < DAY_MS / 100, `${workMs()} ms`);
});
