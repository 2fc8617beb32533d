/**
 * The reassignments that the balancer has started. They are stored in a cluster-wide broker config, because every
 * quorum implementation can store those. The list tells the next balancer which reassignments it may cancel, and tells
 * brokers which replicas to throttle. The balancer therefore never writes Kafka's throttle configs, which belong to the
 * operator.
 */
import type { BrokerId, TopicPartition } from '../../common/base/units.ts';
import { configsOf, isActiveBroker, type MetadataImage, RESOURCE_TYPE } from './image.ts';

export const REASSIGNMENTS_OPTION = 'sluice.balancer.running.copies';

export interface BalancerReassignment extends TopicPartition {
  readonly from: BrokerId;
  readonly to: BrokerId;
  /** The partition's write throughput when the copy started. The copy must be faster, or it never catches up. */
  readonly bytesInPerSecond: number;
}

export function formatReassignment({ topic, partition, from, to, bytesInPerSecond }: BalancerReassignment): string {
  return [topic, partition, from, to, bytesInPerSecond].join(':');
}

/** Skips malformed entries, because an operator can write the option, too. */
export function parseReassignments(entries: readonly string[]): BalancerReassignment[] {
  return entries.flatMap((entry) => {
    const match = /^([^:]+):(\d{1,10}):(\d{1,10}):(\d{1,10}):(\d{1,15})$/.exec(entry);
    if (match === null) return [];
    const [partition, from, to, bytesInPerSecond] = match.slice(2).map(Number) as [number, number, number, number];
    return [{ topic: match[1]!, partition, from, to, bytesInPerSecond }];
  });
}

/** The value of the option; empty if it is not set. */
export function recordedReassignments(image: MetadataImage): string {
  return configsOf(image, RESOURCE_TYPE.BROKER, '').get(REASSIGNMENTS_OPTION) ?? '';
}

/** The balancer's recorded reassignments that have not finished, and that no operator has cancelled or replaced. */
export function runningCopies(image: MetadataImage): BalancerReassignment[] {
  return parseReassignments(recordedReassignments(image).split(',')).filter(({ topic, partition, from, to }) => {
    const state = image.topics.byName.get(topic)?.partitions[partition];
    return state?.addingReplicas.join() === String(to) && state.removingReplicas.join() === String(from);
  });
}

/** The broker that runs the balancer: the active one with the lowest id. */
export function balancerId(image: MetadataImage): BrokerId | undefined {
  const active = [...image.brokers.keys()].filter((id) => isActiveBroker(image, id));
  return active.length === 0 ? undefined : Math.min(...active);
}
