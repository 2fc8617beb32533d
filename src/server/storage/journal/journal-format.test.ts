import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../common/base/random.ts';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import {
  BLOCK_BYTES,
  COMMIT_HEADER_BYTES,
  commitAt,
  entriesOf,
  finishCommit,
  newRound,
  writeEntryHeader,
} from './journal-format.ts';

const ROUND = newRound(1, seededRandom(1));
const bytes = (maxLength: number) => fc.uint8Array({ maxLength }).map((array) => Buffer.from(array));
const entries = fc.array(
  fc.record({ logId: fc.string(), baseOffset: fc.maxSafeNat(), position: fc.nat(), batches: bytes(3000) }),
  { maxLength: 5 },
);

function encode(list): Buffer {
  const commit = Buffer.alloc(5 * BLOCK_BYTES, 0xee);
  let at = COMMIT_HEADER_BYTES;
  for (const entry of list) {
    at = writeEntryHeader(commit, at, entry, entry.batches.length);
    at += entry.batches.copy(commit, at);
  }
  return finishCommit(commit, at, ROUND);
}

test('a commit fills whole blocks, decodes to its entries, and belongs to one round', async () => {
  await fc.assert(
    fc.property(entries, (list) => {
      const blocks = encode(list);
      assert.equal(blocks.length % BLOCK_BYTES, 0);
      assert.deepEqual(
        [...entriesOf(commitAt(blocks, ROUND)!)],
        list.map((entry) => ({ ...entry })),
      );
      assert.equal(commitAt(blocks, newRound(1, seededRandom(2))), undefined);
    }),
  );
});

test('a commit with a flipped bit or a missing end is invalid', async () => {
  await fc.assert(
    fc.property(entries, fc.nat(), (list, place) => {
      const commit = commitAt(encode(list), ROUND)!;
      assert.equal(commitAt(commit.subarray(0, place % commit.length), undefined), undefined);
      commit[place % commit.length]! ^= 1 << (place % 8);
      assert.equal(commitAt(commit, undefined), undefined);
    }),
  );
});

test('entries stay within their commit, whatever its bytes are', async () => {
  await fc.assert(
    fc.property(bytes(200), (content) => {
      const commit = Buffer.concat([
        Buffer.alloc(COMMIT_HEADER_BYTES),
        content.map((byte) => (byte < 200 ? 0 : byte % 8)),
      ]);
      assert.ok(entriesOf(commit).reduce((sum, { batches }) => sum + batches.length, 0) <= content.length);
    }),
  );
});
