import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ResponseMemory } from './response-memory.ts';

test('a response gets the buffer of an earlier one only after its release, and if it fits', () => {
  const memory = new ResponseMemory();
  const [first, second] = [memory.lease(), memory.lease()];
  const { buffer } = first.take(100_000);
  assert.notEqual(memory.lease().take(100_000).buffer, buffer);
  first.release();
  assert.equal(second.take(90_000).buffer, buffer);
  first.release();
  assert.notEqual(memory.lease().take(90_000).buffer, buffer);
  second.release();
  assert.equal(memory.lease().take(500_000).length, 500_000);
});
