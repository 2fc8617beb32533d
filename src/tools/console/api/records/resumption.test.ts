import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Resumption } from './resumption.ts';
import { MAX_PINNED_PARTITIONS, parseStart } from './search-start.ts';

const at = (...offsets: number[]) => new Map(offsets.entries());

test('a live view resumes at its positions, and reads a partition that was added from its start', () => {
  assert.equal(new Resumption(undefined, at(5, 0), [], 99).formatStart(at(7, 0)), 'oldest~0.7~1.0');
});

test('an unavailable partition keeps its position, or else resumes at the time when the view began', () => {
  assert.equal(new Resumption(parseStart('oldest~0.5~1.3'), at(5), [1], 99).formatStart(at(7)), 'oldest~0.7~1.3');
  assert.equal(new Resumption(undefined, at(5), [1], 99).formatStart(at(7)), 'time:99~0.7');
  assert.equal(new Resumption(parseStart('time:42~0.5'), at(5), [1], 99).formatStart(at(7)), 'time:42~0.7');
});

test('a new partition that has no leader yet is still read from its start', () => {
  assert.equal(new Resumption(parseStart('oldest'), at(0), [1], 99).formatStart(at(7)), 'oldest~0.7');
});

test('the URL of a large topic is bounded, and prefers the partitions that have advanced', () => {
  const initial = at(...Array<number>(2000).fill(1));
  const text = new Resumption(undefined, initial, [], 99).formatStart(new Map(initial).set(1999, 8));
  const { base, continued } = parseStart(text);
  assert.deepEqual([base, continued.size, continued.get(1999)], [{ at: 'time', time: 99 }, MAX_PINNED_PARTITIONS, 8]);
});
