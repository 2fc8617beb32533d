/**
 * Config rules that apply when eligible leader replicas (ELR, KIP-966) are enabled: all brokers must use the same
 * `min.insync.replicas`, and changing it clears the ELR.
 */

import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { MIN_IN_SYNC } from '../config/min-isr.ts';
import { resourceOfConfigKey } from '../metadata/config-resource.ts';
import { emptyImage, type MetadataImage, NO_LEADER, RESOURCE_TYPE } from '../metadata/image.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { type ApiError, apiError } from './api-error.ts';
import { clusterMinInSync, ELR_FEATURE, keepsEligibleLeaders } from './partition-rules.ts';

/** For new clusters: enables the feature, with the `min.insync.replicas` of this configuration. */
export function eligibleLeaderRecords(config: BrokerConfig): MetadataRecord[] {
  const image = emptyImage('');
  return [newRecord('featureLevel', { name: ELR_FEATURE, featureLevel: 1 }), ...minInSyncRecords(image, config)];
}

/** Sets `min.insync.replicas` cluster-wide and removes per-broker overrides. */
export function minInSyncRecords(
  image: MetadataImage,
  config: BrokerConfig,
  minInSync = config.get(MIN_IN_SYNC),
): MetadataRecord[] {
  const setMinInSync = (resourceName: string, value: string | null): MetadataRecord =>
    newRecord('config', { resourceType: RESOURCE_TYPE.BROKER, resourceName, name: MIN_IN_SYNC, value });
  const records: MetadataRecord[] = [];
  if (clusterMinInSync(image) === undefined) records.push(setMinInSync('', String(minInSync)));
  for (const id of minInSyncByNode(image).keys()) records.push(setMinInSync(id, null));
  return records;
}

/** The dynamic per-node overrides by node ID, including those of nodes that are not currently registered. */
export function minInSyncByNode(image: MetadataImage): Map<string, number> {
  const values = new Map<string, number>();
  for (const [key, configs] of image.configs) {
    if (!configs.has(MIN_IN_SYNC)) continue;
    const { resourceType, resourceName } = resourceOfConfigKey(key);
    if (resourceType === RESOURCE_TYPE.BROKER && resourceName !== '')
      values.set(resourceName, Number(configs.get(MIN_IN_SYNC)));
  }
  return values;
}

/** An error if the change would give brokers different values of `min.insync.replicas`. */
export function checkMinInSync(
  { resourceType, resourceName }: { readonly resourceType: number; readonly resourceName: string },
  changes: readonly { readonly name: string; readonly value: string | null }[],
): ApiError | undefined {
  const change = changes.find(({ name }) => name === MIN_IN_SYNC);
  if (resourceType !== RESOURCE_TYPE.BROKER || change === undefined) return undefined;
  const condition = 'while eligible leader replicas (ELR) are enabled';
  if (resourceName !== '')
    return apiError(ErrorCode.INVALID_CONFIG, `Broker-level ${MIN_IN_SYNC} cannot be altered ${condition}.`);
  if (change.value !== null) return undefined;
  return apiError(ErrorCode.INVALID_CONFIG, `Cluster-level ${MIN_IN_SYNC} cannot be removed ${condition}.`);
}

/**
 * Clears the ELR after `min.insync.replicas` changes. A leaderless partition keeps its ELR: nothing is committed until
 * one of those replicas leads, so they stay complete, and without them only an unclean election could restore a leader.
 *
 * This does not use ClearElrRecord, because Kafka nodes bump the partition epoch for it and earlier Sluice releases do
 * not.
 */
export function clearElrRecords(image: MetadataImage, changes: readonly MetadataRecord[]): MetadataRecord[] {
  if (!keepsEligibleLeaders(image)) return [];
  const topicNames = changes.flatMap((change) => {
    if (change.kind !== 'config' || change.value.name !== MIN_IN_SYNC) return [];
    return [change.value.resourceType === RESOURCE_TYPE.TOPIC ? change.value.resourceName : ''];
  });
  if (topicNames.length === 0) return [];
  const records: MetadataRecord[] = [];
  const cleared = new Set(topicNames);
  for (const { id: topicId, name, partitions } of image.topics.byName.values()) {
    if (!cleared.has('') && !cleared.has(name)) continue;
    for (const [partitionId, { leader, eligibleLeaderReplicas, lastKnownElr }] of partitions.entries()) {
      if (leader === NO_LEADER || eligibleLeaderReplicas.length + lastKnownElr.length === 0) continue;
      records.push(
        newRecord('partitionChange', { topicId, partitionId, eligibleLeaderReplicas: [], lastKnownElr: [] }),
      );
    }
  }
  return records;
}
