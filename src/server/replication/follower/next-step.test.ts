import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import { nextStep } from './next-step.ts';

/** Every log has the offsets 10 to 19, unless its row says otherwise. */
const PLAIN = {
  config: testLogConfig,
  size: 1000,
  startOffset: 10,
  endOffset: 20,
  nextOffset: 20,
  compactedTo: 0,
  highWatermark: 10,
  hasSpaceToSave: () => true,
};
const COMPACTED = { compactedTo: 15 };
const FULL = { highWatermark: 18, hasSpaceToSave: () => false };
const QUEUE = { config: { ...testLogConfig, queue: {} } };

const diverged = (offset, startOffset = 0) => ({ kind: 'diverged', offset, startOffset });
const outOfRange = (startOffset, endOffset) => ({ kind: 'outOfRange', startOffset, endOffset });
const matched = (startOffset) => ({ kind: 'matched', startOffset });
const appended = (highWatermark) => ({ kind: 'appended', highWatermark });

for (const [situation, given, leader, expected] of [
  ['a plain log diverges', {}, diverged(12), 'truncate 12'],
  ['a log diverges at the end of its compacted range', COMPACTED, diverged(15), 'truncate 15'],
  ['a log diverges within its compacted range', COMPACTED, diverged(14), 'rebuild 14'],
  ['committed records above that range cannot be saved', { ...COMPACTED, ...FULL }, diverged(17), 'rebuild 17'],
  ['a full disk loses only uncommitted records', { ...COMPACTED, ...FULL }, diverged(18), 'truncate 18'],
  ['a plain log on a full disk diverges', FULL, diverged(17), 'truncate 17'],
  ['a failback cut the compacted range', { ...COMPACTED, precedesFailback: true }, diverged(14), 'failBack 14'],
  ['a queue is pruned as far as its leader', QUEUE, diverged(12, 10), 'truncate 12'],
  ['a queue is pruned further than its leader', QUEUE, diverged(19, 9), 'rebuild 19'],
  ['such a queue loses its snapshot', { ...QUEUE, prunedWith: 15, ledFrom: 0 }, diverged(14, 9), 'rebuild 14'],
  ['such a queue loses only later records', { ...QUEUE, prunedWith: 15 }, diverged(15, 9), 'saveAndTruncate 15'],
  ['it led when it took those records', { ...QUEUE, prunedWith: 15, ledFrom: 15 }, diverged(15, 9), 'truncate 15'],
  ['such a queue loses only an empty epoch', QUEUE, diverged(20, 9), 'truncate 20'],
  ["the leader's log ends earlier", {}, outOfRange(0, 12), 'truncate 12'],
  ["the leader's log ends within the compacted range", COMPACTED, outOfRange(0, 12), 'rebuild 12'],
  ["the leader's log starts after the end", COMPACTED, outOfRange(21, 30), 'restart 21'],
  ['the leader has the fetch offset again', {}, outOfRange(20, 20), 'continue'],
  ['a complete queue starts later than its leader', QUEUE, matched(9), 'continue'],
  ['an empty queue starts later than its leader', { ...QUEUE, size: 0 }, matched(9), 'rebuild 20'],
  ['a partial copy starts later than its leader', { ...QUEUE, isBeingRebuilt: true }, matched(9), 'rebuild 20'],
  ['a partial copy starts with its leader', { ...QUEUE, isBeingRebuilt: true }, matched(10), 'continue'],
  ['an empty plain log starts later than its leader', { size: 0 }, matched(9), 'continue'],
  ['a copy has yet to reach the end of the compacted range', { compactedTo: 25 }, appended(21), 'continue'],
  ['the leader ends before the range that was copied as compacted', { compactedTo: 25 }, appended(20), 'rebuild 20'],
  ['a copy has reached the end of the compacted range', { compactedTo: 20 }, appended(20), 'continue'],
]) {
  test(`if ${situation}: ${expected}`, () => {
    const { isBeingRebuilt = false, precedesFailback = false, ledFrom = Infinity, ...log } = { ...PLAIN, ...given };
    assert.equal(
      Object.values(nextStep({ log, isBeingRebuilt, precedesFailback, ledFrom }, leader)).join(' '),
      expected,
    );
  });
}
