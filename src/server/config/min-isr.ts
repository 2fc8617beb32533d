/**
 * The minimum ISR of a partition. Kafka's default is 1, with which a single replica can acknowledge records and then lose
 * its disk. Sluice derives the default from the partition's replica count instead. It stores nothing, so the default
 * follows a reassignment, and tools that manage a topic's configs can neither see it as drift nor erase it.
 */
import type { BrokerConfig } from './broker-config.ts';

export const MIN_IN_SYNC = 'min.insync.replicas';

/** The value of `min.insync.replicas`, or `derived` if the replica count decides. */
export type MinIsrSetting = number | 'derived';

/** An acknowledged record is on two disks. */
export const DERIVED_MIN_ISR = 2;
/** With fewer replicas, the derived minimum would stop writes whenever a broker restarts. */
const MIN_REPLICAS_TO_DERIVE = 3;

/** How many of a partition's `replicas` must be in sync to commit a record. */
export function minIsrOf(setting: MinIsrSetting, replicas: number): number {
  if (setting === 'derived') return replicas >= MIN_REPLICAS_TO_DERIVE ? DERIVED_MIN_ISR : 1;
  return Math.max(1, Math.min(setting, replicas));
}

/**
 * The setting of a topic without a value of its own, given the brokers' `value`. A cluster-wide 1 does not turn off the
 * derived minimum, because a cluster with eligible leader replicas stores that value by itself.
 */
export function inheritedMinIsr(value: number, derives: boolean): MinIsrSetting {
  return derives && value === 1 ? 'derived' : value;
}

/** Whether this broker leaves the minimum ISR to its default. */
export function derivesMinIsr({ given, dynamic }: BrokerConfig): boolean {
  return !given.has(MIN_IN_SYNC) && !dynamic.perBroker.has(MIN_IN_SYNC);
}
