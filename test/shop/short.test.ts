/** The actions that run for every change. All have one layout, so the shop is stocked once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ACTIONS } from './actions/all.ts';
import { EXPECTED_FAILURES } from './expected-failures.ts';
import { testAction } from './run-action.ts';

for (const action of ACTIONS) if (action.isShort) testAction(action);

test('each expected failure names actions that exist', () => {
  const names = ACTIONS.map(({ name }) => name);
  for (const name of EXPECTED_FAILURES.flatMap(({ actions }) => actions)) assert.ok(names.includes(name), name);
});
