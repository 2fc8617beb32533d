import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBudget } from './memory-budget.ts';

function waiter(name: string, log: string[], budget?: MemoryBudget, rest = 0) {
  return {
    onBudget: (finishFrame: boolean) => {
      log.push(finishFrame ? `${name} finishes` : name);
      if (finishFrame) budget?.take(rest);
    },
  };
}

test('a budget without a limit is never exhausted', () => {
  const budget = new MemoryBudget(-1);
  budget.take(2 ** 40);
  assert.equal(budget.exhausted, false);
});

test('connections resume in the order in which they stopped, as far as the budget allows', () => {
  const budget = new MemoryBudget(100);
  const log: string[] = [];
  budget.take(150);
  budget.wait(waiter('a', log), 10);
  const b = waiter('b', log);
  budget.wait(b, 10);
  budget.wait(waiter('c', log), 10);
  assert.deepEqual(log, []);
  budget.release(40);
  assert.deepEqual(log, []);
  budget.leave(b);
  budget.release(20);
  assert.deepEqual(log, ['a', 'c']);
  assert.equal(budget.waiting, 0);
});

test('if incomplete frames hold the whole budget, only the oldest may finish', () => {
  const budget = new MemoryBudget(100);
  const log: string[] = [];
  budget.take(60);
  budget.take(60);
  budget.wait(waiter('a', log, budget, 1000), 60);
  assert.deepEqual(log, []);
  budget.wait(waiter('b', log, budget, 1000), 60);
  assert.deepEqual(log, ['a finishes']);
  assert.equal(budget.usedBytes, 1120);
  budget.release(1060);
  assert.deepEqual(log, ['a finishes', 'b']);
});

test('a connection that must wait again does not block others', () => {
  const budget = new MemoryBudget(100);
  const log: string[] = [];
  const stubborn = {
    onBudget: () => {
      log.push('stubborn');
      budget.take(200);
      budget.wait(stubborn, 200);
    },
  };
  budget.take(100);
  budget.wait(stubborn, 0);
  budget.wait(waiter('next', log), 0);
  budget.release(50);
  assert.deepEqual(log, ['stubborn']);
  budget.release(250);
  assert.deepEqual(log.slice(0, 3), ['stubborn', 'next', 'stubborn']);
});

test('releasing more than was taken is an assertion error', () => {
  const budget = new MemoryBudget(10);
  budget.take(5);
  assert.throws(() => budget.release(6), { name: 'AssertionError' });
});
