/**
 * What a controller writes before its first decision, wherever the cluster's records came from: Sluice, `kafka-storage`, a
 * controller of Kafka, or ZooKeeper. A cluster that has its invariants gets no records.
 *
 * The invariant of eligible leader replicas (KIP-966) is that no leader acknowledges records with fewer in-sync replicas than
 * the controller assumes. So `min.insync.replicas` is stored for the whole cluster, where it overrides each node's file.
 */
import type { BrokerConfig } from '../config/broker-config.ts';
import { type MetadataImage, NO_LEADER, topicConfigsOf } from '../metadata/image.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { minInSyncByNode, minInSyncRecords } from './eligible-leaders.ts';
import { clusterMinInSync, keepsEligibleLeaders, MIN_IN_SYNC } from './partition-rules.ts';

export function activationRecords(image: MetadataImage, config: BrokerConfig): MetadataRecord[] {
  if (!keepsEligibleLeaders(image)) return [];
  const byNode = minInSyncByNode(image);
  if (clusterMinInSync(image) !== undefined && byNode.size === 0) return [];
  const value = Math.max(config.get(MIN_IN_SYNC), ...byNode.values());
  // Brokers may already run with a higher value in their files. To store 1 would weaken them, and to assume it is safe.
  const keepsFiles = value === 1 && byNode.size === 0 && image.brokers.size > 0;
  // The configs come last, so that the next controller repeats a repair that was written only in part.
  return [...dropUnprovenEligibleLeaders(image), ...(keepsFiles ? [] : minInSyncRecords(image, config, value))];
}

/** A leader with a lower value has acknowledged records that the eligible replicas lack. Only the last leader has them all. */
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
