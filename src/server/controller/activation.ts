/**
 * The records that a controller writes before its first decision, whether the metadata came from Sluice,
 * `kafka-storage`, a Kafka controller or ZooKeeper. Nothing is written if the cluster's invariants already hold.
 *
 * Eligible leader replicas (KIP-966) require that no leader acknowledges records with a smaller ISR than the controller
 * assumes. `min.insync.replicas` is therefore stored cluster-wide, where it overrides each node's config file.
 */

import type { BrokerConfig } from '../config/broker-config.ts';
import { MIN_IN_SYNC } from '../config/min-isr.ts';
import { type MetadataImage, NO_LEADER, topicConfigsOf } from '../metadata/image.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { minInSyncByNode, minInSyncRecords } from './eligible-leaders.ts';
import { clusterMinInSync, keepsEligibleLeaders } from './partition-rules.ts';

export function activationRecords(image: MetadataImage, config: BrokerConfig): MetadataRecord[] {
  if (!keepsEligibleLeaders(image)) return [];
  const byNode = minInSyncByNode(image);
  if (clusterMinInSync(image) !== undefined && byNode.size === 0) return [];
  const value = Math.max(config.get(MIN_IN_SYNC), ...byNode.values());
  // Running brokers may have a higher value in their config files. Storing 1 would weaken their guarantees, whereas
  // merely assuming 1 is safe.
  const keepsFiles = value === 1 && byNode.size === 0 && image.brokers.size > 0;
  // The configs come last, so that the next controller retries a partially written repair.
  return [...dropUnprovenEligibleLeaders(image), ...(keepsFiles ? [] : minInSyncRecords(image, config, value))];
}

/**
 * A leader with a lower `min.insync.replicas` may have acknowledged records that the ELR members lack. Only the last
 * leader is known to have them all.
 */
function dropUnprovenEligibleLeaders(image: MetadataImage): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const { id: topicId, name, partitions } of image.topics.byName.values()) {
    if (topicConfigsOf(image, name).has(MIN_IN_SYNC)) continue;
    for (const [partitionId, { leader, eligibleLeaderReplicas: eligible, lastKnownElr }] of partitions.entries()) {
      if (leader === NO_LEADER && lastKnownElr.length === 0) continue;
      const eligibleLeaderReplicas = leader === NO_LEADER ? eligible.filter((id) => lastKnownElr.includes(id)) : [];
      if (eligibleLeaderReplicas.length === eligible.length) continue;
      records.push(newRecord('partitionChange', { topicId, partitionId, eligibleLeaderReplicas }));
    }
  }
  return records;
}
