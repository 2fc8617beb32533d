/** Simulates metadata quorums under random faults from fixed seeds, also with known bugs of Raft, which it must find. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forEachSeed } from '../../src/common/base/random-tests.test-support.ts';
import { PLANTED_BUGS } from '../../src/server/metadata/quorums/raft/planted-bugs.test-support.ts';
import { runRaftHistory } from '../../src/server/metadata/quorums/raft/raft-history.test-support.ts';

/** Some history up to this seed must show a planted bug. */
const MAX_SEEDS = 40;

test('a quorum keeps its committed records under any faults, and recovers from them', async () => {
  await forEachSeed({ quick: 20, thorough: 60 }, (seed) => void runRaftHistory(seed));
});

for (const { title, expectedMessage, options } of PLANTED_BUGS) {
  test(`the simulation finds that ${title}`, () => {
    const isFound = Array.from({ length: MAX_SEEDS }).some((_, index) => {
      try {
        runRaftHistory(index + 1, options);
        return false;
      } catch (error) {
        if (error instanceof assert.AssertionError) return expectedMessage.test(error.message);
        throw error;
      }
    });
    assert.ok(isFound, `none of ${MAX_SEEDS} histories failed with ${expectedMessage}`);
  });
}
