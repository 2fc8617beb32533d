import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CommittedState, MAX_UNCOMMITTED_CHANGES } from './committed-state.ts';

test('after MAX_UNCOMMITTED_CHANGES is exceeded, the state is unreadable until the excess changes are committed', () => {
  let highWatermark = 1;
  const committed = new CommittedState<number[]>([], () => highWatermark);
  for (let end = 1; end <= MAX_UNCOMMITTED_CHANGES + 2; end++) committed.add(end, (state) => state.push(end));
  committed.advance();
  assert.equal(committed.state, undefined);
  highWatermark = 2;
  committed.advance();
  assert.deepEqual(committed.state, [1, 2]);
});

test('the state stays readable with exactly MAX_UNCOMMITTED_CHANGES pending, and catches up once they are committed', () => {
  let highWatermark = 0;
  const committed = new CommittedState({ count: 0 }, () => highWatermark);
  for (const count of [0, MAX_UNCOMMITTED_CHANGES]) {
    for (let left = MAX_UNCOMMITTED_CHANGES; left > 0; left--)
      committed.add(highWatermark + 1, (state) => state.count++);
    committed.advance();
    assert.deepEqual([committed.state, committed.isBehind], [{ count }, true]);
    highWatermark++;
    committed.advance();
    assert.equal(committed.isBehind, false);
  }
});
