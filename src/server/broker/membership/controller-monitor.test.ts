import assert from 'node:assert/strict';
import { it } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ControllerMonitor } from './controller-monitor.ts';

it('the controller is lost when it is silent for too long, but not if there was no controller meanwhile', () => {
  const clock = new SimulatedClock();
  const events: string[] = [];
  let silentMs: (() => number | undefined) | undefined = () => 0;
  const monitor = new ControllerMonitor(
    { maxSilentMs: 9000 },
    {
      clock,
      logger: silentLogger,
      silentMs: () => silentMs?.(),
      onLost: () => events.push('lost'),
      onRestored: () => events.push('restored'),
    },
  );
  clock.advance(20_000);
  assert.deepEqual(events, [], 'the controller responds');
  silentMs = undefined;
  clock.advance(20_000);
  const electedMs = clock.monotonicMs();
  silentMs = () => clock.monotonicMs() - electedMs + 20_000;
  clock.advance(8500);
  assert.deepEqual(events, [], 'silence before the election does not count');
  clock.advance(1500);
  assert.deepEqual(events, ['lost']);
  clock.advance(5000);
  silentMs = () => 10;
  clock.advance(500);
  assert.deepEqual(events, ['lost', 'restored']);
  monitor.close();
  assert.equal(clock.advance(60_000), undefined);
});
