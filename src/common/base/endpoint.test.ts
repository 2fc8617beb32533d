import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatEndpoint } from './endpoint.ts';

test('an IPv6 address is written in brackets before its port', () => {
  assert.equal(formatEndpoint({ host: 'localhost', port: 9092 }), 'localhost:9092');
  assert.equal(formatEndpoint({ host: '::1', port: 9092 }), '[::1]:9092');
  assert.equal(formatEndpoint({ host: '[::1]', port: 9092 }), '[::1]:9092');
});
