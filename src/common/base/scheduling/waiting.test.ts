import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import type { Clock } from '../clock.ts';
import { backoffMs, Sleeper, sleep, withTimeout } from './waiting.ts';

/** A clock whose timers fire only when the test says so. */
function manualClock(): { clock: Clock; timers: Set<() => void> } {
  const timers = new Set<() => void>();
  const after = (_: number, callback: () => void) => {
    timers.add(callback);
    return { cancel: () => void timers.delete(callback) };
  };
  return { clock: { after } as unknown as Clock, timers };
}

test('an abort signal ends a sleep and cancels its timer, even if it was already aborted', async () => {
  const { clock, timers } = manualClock();
  const stop = new AbortController();
  const sleeps = [1, 2, 3].map(() => sleep(clock, 1000, { signals: [undefined, stop.signal] }));
  assert.equal(getEventListeners(stop.signal, 'abort').length, 1);
  stop.abort();
  await Promise.all([...sleeps, sleep(clock, 1000, { signals: [stop.signal] })]);
  assert.equal(timers.size, 0);
});

test('withTimeout propagates the outcome of a promise that settles in time, and clears its timer', async () => {
  const { clock, timers } = manualClock();
  assert.equal(await withTimeout(clock, 1000, Promise.resolve(7)), 7);
  await assert.rejects(withTimeout(clock, 1000, Promise.reject(new Error('early'))), /early/);
  assert.equal(timers.size, 0);
});

test('after the timeout, the result is what onTimeout returns or throws, and a later failure is ignored', async () => {
  const { clock, timers } = manualClock();
  const { promise: work, reject: fail } = Promise.withResolvers();
  const returning = withTimeout(clock, 1000, work, () => 'late');
  const throwing = withTimeout(clock, 1000, work, () => assert.fail('too late'));
  for (const fire of timers) fire();
  fail(new Error('ignored'));
  assert.equal(await returning, 'late');
  await assert.rejects(throwing, /too late/);
});

test('wake() interrupts the current sleep, but has no effect on a later one', async () => {
  const { clock, timers } = manualClock();
  const sleeper = new Sleeper();
  sleeper.wake();
  const sleeping = sleeper.sleep(clock, 1000);
  assert.equal(await Promise.race([sleeping, 'asleep']), 'asleep');
  sleeper.wake();
  await sleeping;
  assert.equal(timers.size, 0);
});

test('a backoff doubles up to its maximum', () => {
  const pauses = [1, 2, 3, 4, 5000].map((failures) => backoffMs({ firstMs: 10, maxMs: 50 }, failures));
  assert.deepEqual(pauses, [10, 20, 40, 50, 50]);
});
