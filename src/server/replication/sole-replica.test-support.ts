import { systemClock } from '../../common/base/clock.ts';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { BusyFollowers } from './leader/busy-followers.ts';
import type { LeaderEnvironment } from './leader/leadership.ts';

/** Stub dependencies for the leader of a partition without followers, whose ISR never changes. */
export const SOLE_REPLICA: LeaderEnvironment = {
  clock: systemClock,
  logger: silentLogger,
  brokers: { localBrokerEpoch: () => -1, epochOf: () => undefined, isActive: () => false },
  proposals: { submit: () => undefined },
  lagTimeMaxMs: () => 30_000,
  busyFollowers: new BusyFollowers(),
  silenceMaxMs: () => Number.POSITIVE_INFINITY,
};
