/** The election and ISR rules for a topic's partitions, derived from the image and the configuration. */

import type { BrokerId } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { inheritedMinIsr, MIN_IN_SYNC, type MinIsrSetting } from '../config/min-isr.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import {
  configsOf,
  isActiveBroker,
  type MetadataImage,
  type PartitionImage,
  RESOURCE_TYPE,
  type TopicImage,
  topicConfigsOf,
} from '../metadata/image.ts';
import { ELR_FEATURE, supports } from '../metadata/metadata-version.ts';
import { needsCleanElection } from '../state/topic-policy.ts';
import { defaultDirectory, isOnlineDirectory } from './log-directories.ts';
import { allBrokersDeriveMinIsr } from './min-isr-feature.ts';

export { ELR_FEATURE };

export interface PartitionRules {
  /** Never higher than the setting that any leader enforces. */
  readonly minIsr: MinIsrSetting;
  readonly eligibleLeaders: boolean;
  /** Whether shrinking the ISR bumps the leader epoch. */
  readonly isrShrinkEndsEpoch: boolean;
  /** Whether the topic allows unclean leader election. */
  readonly uncleanElection: boolean;
  /** Whether the broker is active and registered with the log directory of the replica. */
  mayLead(brokerId: BrokerId, directory: Uuid): boolean;
  isRegistered(brokerId: BrokerId): boolean;
  defaultDirectory(brokerId: BrokerId): Uuid;
}

export function keepsEligibleLeaders(image: MetadataImage): boolean {
  return (image.features.get(ELR_FEATURE) ?? 0) >= 1;
}

/** The cluster-wide `min.insync.replicas`, if one is stored. */
export function clusterMinInSync(image: MetadataImage): number | undefined {
  const stored = configsOf(image, RESOURCE_TYPE.BROKER, '').get(MIN_IN_SYNC);
  return stored === undefined ? undefined : Number(stored);
}

/** The replica count that the controller bases a minimum ISR on. A leader counts at least these replicas. */
export function ownReplicaCount(partition: Pick<PartitionImage, 'replicas' | 'addingReplicas'>): number {
  return partition.replicas.length - partition.addingReplicas.length;
}

/** `isUp` replaces the state in the image, for example while a broker is being fenced. */
export function partitionRules(
  image: MetadataImage,
  topic: TopicImage,
  config: BrokerConfig,
  isUp: (brokerId: BrokerId) => boolean = (id) => isActiveBroker(image, id),
): PartitionRules {
  const own = topicConfigsOf(image, topic.name);
  const topicConfig = resolveTopicConfig(config, own);
  // `config` reflects a new cluster-wide value only once it is committed, but decisions must follow log order.
  const minIsr = own.has(MIN_IN_SYNC)
    ? topicConfig.get(MIN_IN_SYNC)
    : inheritedMinIsr(clusterMinInSync(image) ?? config.get(MIN_IN_SYNC), allBrokersDeriveMinIsr(image));
  return {
    minIsr,
    eligibleLeaders: keepsEligibleLeaders(image),
    isrShrinkEndsEpoch: !supports(image, 'isrShrinkInSameEpoch'),
    uncleanElection: topicConfig.get('unclean.leader.election.enable') && !needsCleanElection(topic.name, own),
    mayLead: (id, directory) => isUp(id) && isOnlineDirectory(image, id, directory),
    isRegistered: (id) => image.brokers.has(id),
    defaultDirectory: (id) => defaultDirectory(image, id),
  };
}
