/** The metrics of the whole cluster. Only the active controller reports them, so that sums over all nodes are right. */
import type { BrokerServices } from '../../../broker/services.ts';
import { type Family, family, single } from '../../../http/metrics/exposition.ts';
import { NO_LEADER } from '../../../metadata/image.ts';
import { METRICS } from './catalogue.ts';

export function clusterFamilies({ quorum }: Pick<BrokerServices, 'quorum'>): Family[] {
  if (!quorum.isActiveController()) {
    const zeros = [METRICS.activeController, METRICS.offlinePartitions, METRICS.activeBrokers, METRICS.fencedBrokers];
    return zeros.map((metric) => single(metric, 0));
  }
  const { brokers, topics } = quorum.image();
  // A broker can have replicas without being registered.
  const ids = new Set(brokers.keys());
  let offline = 0;
  for (const { partitions } of topics.byName.values()) {
    for (const { leader, replicas } of partitions) {
      if (leader === NO_LEADER) offline++;
      for (const id of replicas) ids.add(id);
    }
  }
  const isUp = (id: number): boolean => brokers.get(id)?.fenced === false;
  const active = [...ids].filter(isUp).length;
  return [
    single(METRICS.activeController, 1),
    single(METRICS.offlinePartitions, offline),
    single(METRICS.activeBrokers, active),
    single(METRICS.fencedBrokers, brokers.size - active),
    single(METRICS.brokers, active),
    family(METRICS.brokerUp, ids, (id) => [[id], isUp(id) ? 1 : 0]),
  ];
}
