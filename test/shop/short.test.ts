/** The actions that run for every change. All have one layout, so the shop is stocked once. */
import { ACTIONS } from './actions/all.ts';
import { testAction } from './run-action.ts';

for (const action of ACTIONS) if (action.isShort) testAction(action);
