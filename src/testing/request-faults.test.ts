import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../common/protocol/error-codes.ts';
import { RequestFaults } from './request-faults.ts';

test('a fault delays the given number of requests before they are handled or rejected', async () => {
  const delays: number[] = [];
  const faults = new RequestFaults(['Produce', 'Fetch', 'ApiVersions'], async (ms) => void delays.push(ms));
  faults.add({ requests: 'Produce', delayMs: 300, times: 1 });
  faults.add({ delayMs: 50, error: 'NOT_LEADER_OR_FOLLOWER' });
  assert.equal(await faults.intercept('Produce'), undefined);
  assert.equal(await faults.intercept('Produce'), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(faults.intercept('ApiVersions'), undefined);
  assert.deepEqual(delays, [300, 50]);
  faults.clear();
  assert.equal(faults.intercept('Fetch'), undefined);
});

test('a fault for zero requests affects none', () => {
  const faults = new RequestFaults(['Produce'], async () => undefined);
  faults.add({ disconnect: true, times: 0 });
  assert.equal(faults.intercept('Produce'), undefined);
});
