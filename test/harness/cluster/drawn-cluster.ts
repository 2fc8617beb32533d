/** Chooses the cluster of a test from its seed and from the environment. */
import { DIMENSIONS, drawLayout, formatLayout, type Layout, type LayoutChoices, narrowChoices } from './layouts.ts';
import type { ClusterSetup } from './start-cluster.ts';

/** Layouts without ZooKeeper whose partitions have several replicas. */
export const KRAFT_NODES: readonly Layout['nodes'][] = ['one-voter', 'combined', 'dedicated', 'all-cores'];

/** For tests with many clients. Six brokers overload a small machine, and Apache Kafka takes half a minute to start. */
export const LIGHT_LAYOUTS = {
  nodes: KRAFT_NODES.filter((nodes) => nodes !== 'all-cores'),
  origin: DIMENSIONS.origin.filter((origin) => !origin.startsWith('kafka-')),
} satisfies LayoutChoices;

/**
 * SLUICE_LAYOUT narrows the choices or replaces them, for example with `zookeeper,secured`. SLUICE_CLUSTER_SYSTEM=kafka takes
 * Apache Kafka instead of Sluice.
 */
export function clusterUnderTest(seed: number, choices: LayoutChoices): ClusterSetup {
  const system = process.env['SLUICE_CLUSTER_SYSTEM'] ?? 'sluice';
  if (system === 'kafka') return { system };
  if (system !== 'sluice') throw new Error(`SLUICE_CLUSTER_SYSTEM=${system}: use sluice or kafka`);
  return { layout: drawLayout(layoutSeed(seed), layoutsUnderTest(choices)) };
}

/** SLUICE_LAYOUT_SEED keeps the layouts while the faults change. */
export function layoutSeed(seed: number): number {
  return Number(process.env['SLUICE_LAYOUT_SEED'] ?? seed);
}

export function layoutsUnderTest(choices: LayoutChoices, wanted = process.env['SLUICE_LAYOUT']): LayoutChoices {
  return narrowChoices(wanted, choices);
}

/** Returns the environment variables that reproduce a test run. */
export function describeSetup(seed: number, setup: ClusterSetup): string {
  const cluster =
    'layout' in setup ? `SLUICE_LAYOUT=${formatLayout(setup.layout)}` : `SLUICE_CLUSTER_SYSTEM=${setup.system}`;
  return `SLUICE_SEED=${seed} ${cluster}`;
}
