import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newRecord } from '../records.ts';
import { TransactionFilter } from './metadata-batches.ts';

test('a transaction can have more records than a call can have arguments', () => {
  const transactions = new TransactionFilter();
  transactions.filter([newRecord('beginTransaction', { name: null })]);
  transactions.filter(new Array(200_000).fill(newRecord('noOp', {})));
  assert.equal(transactions.filter([newRecord('endTransaction', {})]).length, 200_000);
});
