import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePoint } from '../../faults/point.ts';
import { SearchProgress } from './search-progress.ts';
import { SYNTAXES } from './syntax.ts';

/** Thirty runs of one second each. */
function outputOf(isTerminal: boolean): string[] {
  const written: string[] = [];
  let nowMs = 0;
  const output = { isTerminal, syntax: SYNTAXES.python, write: (text) => written.push(text) };
  const progress = new SearchProgress(output, { monotonicMs: () => nowMs });
  for (let done = 0; done < 30; done++) {
    nowMs += 1000;
    progress.onPoint(parsePoint(`fail-send bills-0@${done}`)!, { done, total: 30, runsLeft: 30 - done });
  }
  return written;
}

test('a terminal gets one line that each run updates', () => {
  assert.equal(outputOf(true)[10], '\r\x1b[Kexplore: 10 of 30 fault points in 11 s, about 20 s left\r');
});

test('a log gets occasional plain lines that say where to continue', () => {
  assert.deepEqual(outputOf(false), [
    'explore: 2 of 30 fault points in 3 s, about 28 s left; next: start_at="fail-send bills-0@2"\n',
    'explore: 22 of 30 fault points in 23 s, about 8 s left; next: start_at="fail-send bills-0@22"\n',
  ]);
});
