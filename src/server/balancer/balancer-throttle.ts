/** Throttles the replicas that this broker copies for the balancer, independently of Kafka's replication throttles. */
import type { BrokerId, TopicPartition } from '../../common/base/units.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import {
  type BalancerReassignment,
  parseReassignments,
  REASSIGNMENTS_OPTION,
} from '../metadata/balancer-reassignments.ts';
import type { ReplicationThrottle } from '../replication/throttle.ts';

/**
 * Returns a function that looks up a replica's throttle. All balancer reassignments to this broker share one throttle.
 */
export function balancerThrottle(
  brokerId: BrokerId,
  config: () => BrokerConfig,
  createThrottle: (bytesPerSecond: () => number) => ReplicationThrottle,
): (partition: TopicPartition) => ReplicationThrottle | undefined {
  let parsed: { readonly source: BrokerConfig; readonly copies: readonly BalancerReassignment[] } | undefined;
  const copies = (): readonly BalancerReassignment[] => {
    const source = config();
    if (parsed?.source !== source) {
      parsed = {
        source,
        copies: parseReassignments(source.get(REASSIGNMENTS_OPTION)).filter(({ to }) => to === brokerId),
      };
    }
    return parsed.copies;
  };
  const throttle = createThrottle(() =>
    copies().reduce(
      (sum, copy) => sum + copy.bytesInPerSecond,
      config().get('sluice.balancer.throttle.bytes.per.second'),
    ),
  );
  return ({ topic, partition }) =>
    copies().some((copy) => copy.topic === topic && copy.partition === partition) ? throttle : undefined;
}
