import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TOPIC } from './simulated-consumers.test-support.ts';
import { SimulatedService } from './simulated-service.test-support.ts';

test('health(), the dead letter and the log name the cause of a long error, even with onError', async () => {
  const logged: unknown[][] = [];
  const world = new SimulatedService(1, { warn: (...parts) => logged.push(parts) });
  world.logs.append(TOPIC, 0, ['a']);
  const error = new Error(`Failed query\nparams: ${'row,'.repeat(4000)}`, { cause: new Error('ECONNREFUSED') });
  const consumer = world.consumer({ until: 'end' });
  let kind = 'transient';
  const running = consumer.run(() => Promise.reject(error), {
    classifyError: () => kind,
    deadLetterTopic: 'failed',
    onError: () => undefined,
  });
  await world.until(() => consumer.health().state === 'retrying');
  assert.match(consumer.health().reason, /^.{900,1100}: ECONNREFUSED\) at offset 0/s);
  kind = 'permanent';
  await world.timeOf(running.then(() => consumer.close()));
  assert.match(world.deadLetters[0]!.error, /^.{4082}: ECONNREFUSED$/s);
  assert.equal(logged.length, 1);
  assert.match(
    logged[0]![0],
    /^a dead letter was written to failed for offset 0 of orders-0: .{900,1000}: ECONNREFUSED$/,
  );
  assert.equal(logged[0]![1], error);
});
