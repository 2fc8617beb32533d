/**
 * Decides whether a partition has enough in-sync replicas. Metrics, `doctor`, the CLI and the console all share this
 * logic.
 */

import type { BrokerId } from '../../common/base/units.ts';
import { type MinIsrSetting, minIsrOf } from '../config/min-isr.ts';

export interface PartitionReplicas {
  readonly replicas: readonly BrokerId[];
  readonly inSync: readonly BrokerId[];
  /** The replicas that a reassignment is adding. */
  readonly adding?: readonly BrokerId[] | undefined;
}

export interface HealthOptions {
  readonly minIsr?: MinIsrSetting | undefined;
  /** Brokers that do not respond. They stay in the ISR until a controller removes them. */
  readonly silent?: ReadonlySet<BrokerId> | undefined;
}

export interface PartitionHealth {
  readonly replicationFactor: number;
  readonly isUnderReplicated: boolean;
  readonly isUnderMinIsr: boolean;
  readonly isAtMinIsr: boolean;
}

/** As in Kafka (KIP-352), replicas that a reassignment is still adding do not make a partition under-replicated. */
export function partitionHealth(
  { replicas, inSync, adding }: PartitionReplicas,
  { minIsr = 1, silent }: HealthOptions = {},
): PartitionHealth {
  const replicationFactor = replicas.filter((id) => !adding?.includes(id)).length;
  const inSyncCount = inSync.filter((id) => !silent?.has(id)).length;
  // A replica that is being added counts toward the minimum once it is in sync.
  const required = minIsrOf(minIsr, replicas.filter((id) => !adding?.includes(id) || inSync.includes(id)).length);
  return {
    replicationFactor,
    isUnderReplicated: inSyncCount < replicationFactor,
    isUnderMinIsr: inSyncCount < required,
    isAtMinIsr: inSyncCount === required,
  };
}
