import assert from 'node:assert/strict';
import { test } from 'node:test';
import { volumeSize } from './volume-size.ts';

/** As reported for a 460 GiB disk behind a bind mount of Docker Desktop. */
const VIRTIOFS = { type: 0x65735546, bsize: 2 ** 20, blocks: 120_699_413, bavail: 1000 };

test('blocks are counted in frsize, not in the transfer size', () => {
  const expected = { totalBytes: 494_384_795_648, usableBytes: 4_096_000 };
  assert.deepEqual(volumeSize({ ...VIRTIOFS, frsize: 4096 }), expected);
});

test('bsize applies if the file system reports no frsize', () => {
  assert.equal(volumeSize({ ...VIRTIOFS, frsize: 0 }).usableBytes, 1000 * 2 ** 20);
});
