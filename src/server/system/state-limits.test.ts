import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import { createStateLimits, StateLimit } from './state-limits.ts';

test('the last quarter of a limit is reserved for high-priority state', () => {
  const limit = new StateLimit(100, { clock: new SimulatedClock(), logger: silentLogger });
  const taken = [
    limit.tryTake(75, 'low'),
    limit.tryTake(1, 'low'),
    limit.tryTake(25, 'high'),
    limit.tryTake(1, 'high'),
  ];
  assert.deepEqual([taken, limit.usedBytes, limit.shortages], [[true, false, true, false], 100, 2]);
});

test('recounting memory usage yields to the event loop, and includes bytes allocated in the meantime', async () => {
  const turns: (() => void)[] = [];
  const clock = Object.assign(new SimulatedClock(), { afterTurn: (run: () => void) => void turns.push(run) });
  const limit = new StateLimit(1e6, { clock, logger: silentLogger });
  const parts: number[] = Array(2500).fill(10);
  limit.take(7);
  limit.recountWith(() => parts.values());
  assert.ok(limit.tryTake(3, 'low'));
  for (const run of turns) await Promise.resolve(run());
  assert.deepEqual([turns.length, limit.usedBytes], [3, 25_003]);
  parts.length = 1;
  assert.equal(limit.usedBytes, 25_003);
  clock.advance(1000);
  assert.equal(limit.usedBytes, 10);
});

test('each state type may use the memory left by other types and replicas, and at least a quarter of its own budget', () => {
  const clock = new SimulatedClock();
  const { metadata, groups, producers } = createStateLimits(1e6, { clock, logger: silentLogger }, () => 40);
  const capacityLater = (): number => {
    clock.advance(1000);
    return producers.freeBytes('high');
  };
  metadata.countWith(() => 200_000);
  assert.equal(capacityLater(), 100_000);
  groups.take(80_000);
  assert.equal(capacityLater(), 60_000);
  groups.take(60_000);
  assert.equal(capacityLater(), 25_000);
  groups.recountWith(() => [0].values());
  assert.equal(capacityLater(), 100_000);
});

test("a container's memory budget caps the total of all state types, but does not scale down their individual limits", () => {
  const clock = new SimulatedClock();
  const { groups, metadata, producers } = createStateLimits(1000, { clock, logger: silentLogger }, () => 0, 300);
  assert.ok(groups.tryTake(140, 'high'));
  assert.equal(metadata.limitFor('high'), 210 - 140);
  metadata.take(70);
  assert.equal(producers.limitFor('high'), 30 / 4);
});
