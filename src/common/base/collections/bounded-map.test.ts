import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BoundedMap } from './bounded-map.ts';

test('evicts the least recently set entries', () => {
  const map = new BoundedMap<string, number>(3);
  for (const key of 'abcdecfg') map.set(key, 1);
  assert.deepEqual([map.getOrInsertComputed('c', () => 2), map.getOrInsertComputed('h', () => 2)], [1, 2]);
  assert.deepEqual([...map.keys()], ['f', 'g', 'h']);
});

test('evicts entries above maxWeight, but always keeps the newest entry', () => {
  const map = new BoundedMap<string, number>(9, { maxWeight: 10, weightOf: (value) => value });
  map.set('a', 4).set('b', 4).set('a', 6).set('c', 1);
  assert.deepEqual([...map.keys(), map.weight], ['a', 'c', 7]);
  assert.deepEqual([...map.set('d', 11).keys()], ['d']);
  map.clear();
  assert.equal(map.weight, 0);
});

test('getOrInsert and getOrInsertComputed respect the size limit', () => {
  const map = new BoundedMap<string, number>(1);
  map.getOrInsert('a', 1);
  map.getOrInsert('b', 2);
  assert.deepEqual([...map], [['b', 2]]);
  map.getOrInsertComputed('c', () => 3);
  assert.deepEqual([...map], [['c', 3]]);
});
