import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lacksContent, originsOf } from './dead-letter-origins.ts';

function recordWith(...headers: string[]) {
  const dataOf = (text: string) =>
    text.includes('\0') ? { kind: 'binary', text: btoa(text), bytes: text.length } : { kind: 'text', text };
  return {
    key: null,
    value: null,
    headers: headers.map((each) => each.split('=')).map(([key, text]) => ({ key, value: dataOf(text) })),
  };
}

test('reads the original topic and partition of each convention', () => {
  for (const prefix of [
    'dead-letter-',
    '__dlq.errors.',
    '__connect.errors.',
    '__streams.errors.',
    'x-original-',
    'kafka_dlt-original-',
    'kafka_original-',
  ]) {
    const partition = prefix.includes('original') ? '\0\0\x04\x01' : '1025';
    assert.deepEqual(originsOf(recordWith(`${prefix}topic=orders`, `${prefix}partition=${partition}`)), [
      { topic: 'orders', partition: 1025 },
    ]);
  }
});

test('lists the earliest origin first, and ignores invalid values', () => {
  const sets = [
    ['orders', 1],
    ['orders', 2],
    ['retries', -1],
    ['a/b', 3],
  ];
  const headers = sets.flatMap(([topic, partition]) => [
    `dead-letter-topic=${topic}`,
    `dead-letter-partition=${partition}`,
  ]);
  assert.deepEqual(originsOf(recordWith(...headers)), [
    { topic: 'orders', partition: 1 },
    { topic: 'retries', partition: undefined },
  ]);
});

test('distinguishes a dead letter without a copy of its record from a copied null value', () => {
  assert.ok(lacksContent(recordWith('__dlq.errors.topic=jobs')));
  assert.ok(lacksContent(recordWith('__dlq.errors.topic=jobs', 'sluice-dlq-content=too-large')));
  assert.ok(!lacksContent(recordWith('__dlq.errors.topic=jobs', 'sluice-dlq-content=copied')));
  assert.ok(!lacksContent(recordWith('dead-letter-topic=orders')));
});
