import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StagedBatches } from './staged-batches.ts';

const KIB = 1024;

/** Stages batches of these sizes, and returns the memory that then holds them. */
function stage(staged: StagedBatches, ...sizes: number[]): ArrayBufferLike {
  for (const size of sizes) staged.add(Buffer.allocUnsafe(size));
  return staged.view().buffer;
}

test('a staging buffer grows with spare capacity, and the next one starts at the size last needed, up to 256 KiB', () => {
  const staged = new StagedBatches();
  const first = stage(staged, 1);
  assert.equal(stage(staged, 4 * KIB - 1), first);
  assert.equal(stage(staged, 3 * KIB).byteLength, 16 * KIB);
  assert.equal(stage(new StagedBatches(), 4 * KIB), first);
  for (const expected of [8 * KIB, 256 * KIB]) {
    staged.remove(staged.length);
    assert.deepEqual([stage(staged).byteLength, stage(staged, 1).byteLength], [0, expected]);
    stage(staged, 400 * KIB);
  }
});

test('logs share up to 8 MiB of free buffers', () => {
  // Other test files in this process may have filled the pool with buffers of any size.
  for (let bytes = 4 * KIB; bytes <= 8 * KIB * KIB; bytes *= 2)
    for (let taken = 0; taken < 8 * KIB * KIB; taken += bytes) stage(new StagedBatches(), bytes);
  const stageAndWrite = () => {
    const logs = Array.from({ length: 10 }, () => new StagedBatches());
    const buffers = logs.map((staged) => stage(staged, KIB * KIB));
    for (const staged of logs) staged.remove(staged.length);
    return buffers;
  };
  for (let round = 0; round < 2; round++) {
    const earlier = stageAndWrite();
    const reused = stageAndWrite().filter((buffer) => earlier.includes(buffer)).length;
    // The pool may also hold smaller buffers.
    assert.ok(reused === 7 || reused === 8, `${reused} buffers were reused`);
  }
});
