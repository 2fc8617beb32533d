import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Operation } from '../../common/security/operations.ts';
import { OPEN_ACCESS, titleOf } from './permissions.ts';

test('without access control everything is allowed and visible', () => {
  assert.ok(OPEN_ACCESS.allows(Operation.delete, undefined) && OPEN_ACCESS.has(Operation.read, 'orders-value'));
});

test("operations are spelled as in Kafka's tools", () => {
  assert.deepEqual([Operation.read, Operation.alterConfigs].map(titleOf), ['Read', 'AlterConfigs']);
});
