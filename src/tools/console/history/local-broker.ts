/** Reads the partitions that a broker leads from its memory, which costs far less than requests to itself. */
import type { BrokerServices } from '../../../server/broker/services.ts';
import type { LocalBroker } from './leader-counts.ts';

export function localBroker({ quorum, replicas, brokerId }: BrokerServices): LocalBroker {
  return {
    topics: () => quorum.image().topics.byName.values(),
    logOf(topic, partition) {
      const unopened = replicas.findUnopened(topic, partition);
      if (unopened !== undefined) return unopened.pending.state.leader === brokerId ? unopened.summary : undefined;
      const { leadership, log } = replicas.findOpen(topic, partition) ?? {};
      if (leadership === undefined || log === undefined || log.offline) return undefined;
      // A new leader does not know the high watermark until it has reached the start of its epoch.
      if (log.highWatermark < leadership.epochStartOffset) return undefined;
      return { endOffset: log.highWatermark, size: log.size };
    },
  };
}
