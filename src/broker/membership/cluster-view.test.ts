import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestController } from '../replication-tests/test-controller.test-support.ts';
import { brokersForClients } from './cluster-view.ts';

test('clients get fenced brokers only if there are no others', () => {
  const controller = new TestController();
  const listed = (): number[] => brokersForClients(controller.image, 'PLAINTEXT').map(({ id }) => id);
  for (const id of [1, 2, 3]) controller.register(id);
  controller.unfence(2);
  assert.deepEqual(listed(), [2]);
  controller.fence(2);
  assert.deepEqual(listed(), [1, 2, 3]);
});
