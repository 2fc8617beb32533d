import assert from 'node:assert/strict';
import { availableParallelism } from 'node:os';
import { test } from 'node:test';
import { availableCores, coresOfLimit } from './cores.ts';

test('a CPU quota is converted to a number of cores, rounded up', () => {
  assert.equal(coresOfLimit('200000 100000\n'), 2);
  assert.equal(coresOfLimit('150000 100000'), 2);
  assert.equal(coresOfLimit('5000 100000'), 1);
  for (const none of ['max 100000\n', '', undefined]) assert.equal(coresOfLimit(none), Number.POSITIVE_INFINITY);
  const cores = availableCores();
  assert.ok(Number.isInteger(cores) && cores >= 1 && cores <= availableParallelism(), String(cores));
});
