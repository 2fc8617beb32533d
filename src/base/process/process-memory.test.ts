import assert from 'node:assert/strict';
import { test } from 'node:test';
import { processMemoryBytes } from './process-memory.ts';

test('the available memory is that of the machine, or the limit of the container if that is lower', () => {
  const machineBytes = 64 * 2 ** 30;
  assert.equal(processMemoryBytes({ machineBytes, limitBytes: 2 ** 29 }), 2 ** 29);
  assert.equal(processMemoryBytes({ machineBytes, limitBytes: 0 }), machineBytes);
  assert.equal(processMemoryBytes({ machineBytes, limitBytes: 2 ** 64 }), machineBytes);
});
