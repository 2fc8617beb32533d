/** The actions that the short form leaves out. */
import { ACTIONS } from './actions/all.ts';
import { testAction } from './run-action.ts';

for (const action of ACTIONS) if (!action.isShort) testAction(action);
