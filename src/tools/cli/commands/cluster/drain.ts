/** `sluice cluster drain` */
import { drainMoves } from '../../../inspect/plans/drain.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { type ReassignmentOptions, runReassignment } from './run-reassignment.ts';

export async function drain(broker: string, options: ReassignmentOptions): Promise<void> {
  const drainedId = wholeNumber('broker', broker);
  await runReassignment(options, (state) => drainMoves(state, drainedId), drainedId);
}
