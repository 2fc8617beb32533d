import assert from 'node:assert/strict';
import { test } from 'node:test';
import { heapLimitBytes, processMemoryBytes } from './process-memory.ts';

test('the available memory is that of the machine, or the limit of the container if that is lower', () => {
  const machineBytes = 64 * 2 ** 30;
  assert.equal(processMemoryBytes({ machineBytes, limitBytes: 2 ** 29 }), 2 ** 29);
  assert.equal(processMemoryBytes({ machineBytes, limitBytes: 0 }), machineBytes);
  assert.equal(processMemoryBytes({ machineBytes, limitBytes: 2 ** 64 }), machineBytes);
});

test('the heap limit is the last size of the old generation that the flags give', () => {
  assert.equal(heapLimitBytes('--max-old-space-size=32 --max_old_space_size=64'), 2 ** 26);
  assert.ok(heapLimitBytes('') > 2 ** 26);
});
