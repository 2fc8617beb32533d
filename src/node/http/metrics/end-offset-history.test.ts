import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EndOffsetHistory } from './end-offset-history.ts';

test('a record is as old as the time since the end of its partition passed it', () => {
  const history = new EndOffsetHistory();
  history.record('orders', 0, 10, 1000);
  history.record('orders', 0, 10, 2000);
  history.record('orders', 0, 20, 5000);
  assert.equal(history.recordsAfter('orders', 0, 5), 15);
  assert.equal(history.ageOf('orders', 0, 5, 9000), 8);
  assert.equal(history.ageOf('orders', 0, 10, 9000), 4);
  assert.equal(history.ageOf('orders', 0, 20, 9000), 0);
  assert.equal(history.ageOf('orders', 1, 0, 9000), undefined);
});

test('a partition that was created again begins anew', () => {
  const history = new EndOffsetHistory();
  history.record('orders', 0, 100, 1000);
  history.record('orders', 0, 3, 2000);
  assert.equal(history.recordsAfter('orders', 0, 1), 2);
  assert.equal(history.ageOf('orders', 0, 1, 3000), 1);
});

test('old observations become sparse, and their number stays limited', () => {
  const history = new EndOffsetHistory();
  for (let second = 0; second < 10_000; second++) history.record('orders', 0, second, second * 1000);
  for (const ageSeconds of [10, 100, 1000, 5000, 9000]) {
    const age = history.ageOf('orders', 0, 9999 - ageSeconds, 9_999_000)!;
    assert.ok(age > 0.8 * ageSeconds && age <= ageSeconds, `a record of ${ageSeconds} s seems to be ${age} s old`);
  }
});

test('forgets only deleted topics', () => {
  const history = new EndOffsetHistory();
  for (const topic of ['a', 'a-1']) history.record(topic, 1, 5, 0);
  history.forgetDeletedTopics((topic) => topic === 'a-1');
  assert.deepEqual([history.recordsAfter('a', 1, 0), history.recordsAfter('a-1', 1, 0)], [undefined, 5]);
});
