/** `sluice cluster drain` */
import { planDrain } from '../../../../client/admin/rebalance-plan.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { type ReassignmentOptions, runReassignment } from './run-reassignment.ts';

/** Moves all replicas off a broker, including replicas of internal topics. */
export async function drain(broker: string, options: ReassignmentOptions): Promise<void> {
  const drainedId = wholeNumber('broker', broker);
  await runReassignment(
    options,
    ({ brokers, partitions, cordonedBrokers = [] }) =>
      planDrain(
        brokers.filter(({ id, fenced }) => id !== drainedId && !fenced && !cordonedBrokers.includes(id)),
        partitions.filter(({ replicas }) => replicas.includes(drainedId)),
      ),
    drainedId,
  );
}
