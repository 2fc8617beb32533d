/**
 * Eligible leader replicas are safe only if the controller assumes no higher minimum ISR than a leader enforces. A broker of
 * an earlier release, of Kafka, or with `min.insync.replicas` in its file may enforce 1 where others derive 2. A broker
 * that derives the minimum therefore advertises that, like the option in replica-hosts.ts.
 *
 * A broker's advertisement changes only with a restart. The broker then leads only after an election, which recomputes
 * the eligible leader replicas with its new registration.
 */
import type { BrokerConfig } from '../config/broker-config.ts';
import { MIN_IN_SYNC } from '../config/min-isr.ts';
import type { BrokerImage, MetadataImage } from '../metadata/image.ts';

/** Only advertised, never finalized. */
const FEATURE = { name: 'sluice.derived.min.isr', minSupportedVersion: 0, maxSupportedVersion: 1 };

/** Dynamic per-broker values do not matter here, because they cannot exist together with eligible leader replicas. */
export function minIsrFeatures({ given }: BrokerConfig): BrokerImage['features'] {
  return given.has(MIN_IN_SYNC) ? [] : [FEATURE];
}

/** Fenced brokers count too, because they can return without registering again. */
export function allBrokersDeriveMinIsr({ brokers }: MetadataImage): boolean {
  return brokers.values().every(({ features }) => features.some(({ name }) => name === FEATURE.name));
}
