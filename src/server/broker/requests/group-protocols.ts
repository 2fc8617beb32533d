import { GROUP_VERSION_FEATURE, SHARE_VERSION_FEATURE, STREAMS_VERSION_FEATURE } from '../../metadata/records.ts';
import type { BrokerServices } from '../services.ts';

/** The level of `group.version` that enables the consumer group protocol of KIP-848. */
const CONSUMER_PROTOCOL_LEVEL = 1;

/** Whether the configuration and the finalized features of the cluster allow the protocol of KIP-848. */
export function servesConsumerProtocol({ config, quorum }: BrokerServices): boolean {
  const level = quorum.image().features.get(GROUP_VERSION_FEATURE) ?? 0;
  return level >= CONSUMER_PROTOCOL_LEVEL && config().get('group.coordinator.rebalance.protocols').includes('consumer');
}

/** Returns why the cluster serves no share groups, with the remedy, or undefined if it does. */
export function whyNoShareGroups({ quorum }: BrokerServices): string | undefined {
  if ((quorum.image().features.get(SHARE_VERSION_FEATURE) ?? 0) > 0) return undefined;
  return disabledMessage('Share groups', `${SHARE_VERSION_FEATURE}=2`);
}

/** Returns why the cluster serves no streams groups, with the remedy, or undefined if it does. */
export function whyNoStreamsGroups({ config, quorum }: BrokerServices): string | undefined {
  if (!config().get('group.coordinator.rebalance.protocols').includes('streams')) {
    return 'Streams groups are disabled on this broker. Add streams to group.coordinator.rebalance.protocols.';
  }
  if ((quorum.image().features.get(STREAMS_VERSION_FEATURE) ?? 0) > 0) return undefined;
  return disabledMessage('Streams groups', `${STREAMS_VERSION_FEATURE}=1`);
}

function disabledMessage(groups: string, level: string): string {
  return `${groups} are disabled in this cluster. When all brokers are upgraded, run: sluice cluster features --upgrade ${level}`;
}
