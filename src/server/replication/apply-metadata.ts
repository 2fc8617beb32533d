/** Applies the cluster metadata to this broker's partitions. */

import type { BrokerId } from '../../common/base/units.ts';
import { ZERO_UUID } from '../../common/base/uuid.ts';
import { TRANSACTION_STATE_TOPIC } from '../../common/config-names/system-topics.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import { changedPartitions, type MetadataDelta } from '../metadata/delta.ts';
import {
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  RESOURCE_TYPE,
  type TopicImage,
  topicConfigsOf,
  UNASSIGNED_DIRECTORY,
} from '../metadata/image.ts';
import { needsCleanElection } from '../state/topic-policy.ts';
import { partitionStateOf } from './partition-state.ts';
import { replicaConfigOf } from './replica-config.ts';
import type { PartitionId, ReplicaConfig, Replicas } from './replicas.ts';

/**
 * A single node needs the outcome of a transaction until its markers are on disk, to rewrite those that a power failure loses.
 * In a topic that opts out of fsync, that takes about 35 seconds, whereas the transaction log would otherwise be
 * compacted within seconds.
 */
const KEPT_OUTCOMES_MS = 60_000;

export interface MetadataTarget {
  readonly brokerId: BrokerId;
  /** The current configuration, including dynamic values. */
  config(): BrokerConfig;
  readonly replicas: Replicas;
}

/** Hosts all partitions that the image assigns to this broker. */
export function applyImage(target: MetadataTarget, image: MetadataImage): void {
  for (const topic of image.topics.byName.values()) {
    const host = hostOf(target, image, topic);
    for (const partition of topic.partitions.keys()) host(partition, false);
  }
  target.replicas.logMissing();
}

export function applyDelta(target: MetadataTarget, delta: MetadataDelta, image: MetadataImage): void {
  // Deletions come first: a topic that was deleted and created again is in both lists.
  for (const topic of delta.deletedTopics) target.replicas.deleteTopic(topic.name);
  for (const topic of delta.createdTopics) {
    const host = hostOf(target, image, topic);
    for (const partition of topic.partitions.keys()) host(partition, true);
  }
  for (const change of delta.changedTopics) {
    const host = hostOf(target, image, change.topic);
    for (const { partition, before, now } of changedPartitions(change)) {
      const isNew = before?.replicas.includes(target.brokerId) !== true;
      if (!now.replicas.includes(target.brokerId)) {
        if (!isNew) target.replicas.removePartition({ topic: change.topic.name, partition });
        continue;
      }
      host(partition, isNew, before);
    }
  }
  // A broker option can be the default of a topic option, so that it affects all topics.
  const hasBrokerChanges = delta.changedConfigs.some(({ resourceType }) => resourceType === RESOURCE_TYPE.BROKER);
  if (hasBrokerChanges) for (const name of image.topics.byName.keys()) configure(target, image, name);
  for (const { resourceType, resourceName } of delta.changedConfigs) {
    if (resourceType === RESOURCE_TYPE.TOPIC) configure(target, image, resourceName);
  }
}

/** Hosts a partition as if it had just been assigned to this broker. */
export function hostPartition(target: MetadataTarget, image: MetadataImage, id: PartitionId): void {
  const topic = image.topics.byId.get(id.topicId);
  if (topic !== undefined) hostOf(target, image, topic)(id.partition, true);
}

function configure(target: MetadataTarget, image: MetadataImage, topic: string): void {
  const partitions = image.topics.byName.get(topic)?.partitions;
  if (partitions === undefined) return;
  const configOf = configsOf(target, image, topic);
  target.replicas.configure(topic, (partition) => configOf(partitions[partition]!));
}

/** Returns a function that hosts a partition of the topic if it has a replica here. */
function hostOf(
  target: MetadataTarget,
  image: MetadataImage,
  topic: TopicImage,
): (partition: number, isNew: boolean, before?: PartitionImage) => void {
  const configOf = configsOf(target, image, topic.name);
  return (partition, isNew, before) => {
    const state = topic.partitions[partition]!;
    if (!state.replicas.includes(target.brokerId)) return;
    const config = configOf(state);
    const id = { topic: topic.name, partition, topicId: topic.id };
    if (config.log.compactPolicy && mayBeGivenBack(state, before, target.brokerId)) target.replicas.discardLog(id);
    if (before !== undefined && isSoleReplica(before, target.brokerId) !== isSoleReplica(state, target.brokerId))
      target.replicas.configurePartition(id, config);
    target.replicas.host(id, partitionStateOf(state), config, {
      isNew,
      isInMissingDirectory: !isNew && isInMissingDirectory(image, state, target.brokerId),
    });
  };
}

/**
 * Whether this broker may have missed the removal of its replica, which is now being added back. The other replicas
 * have not retained tombstones for it since, so its log would resurrect deleted keys. No committed record depends on
 * that log, because the replica cannot be elected.
 */
function mayBeGivenBack(now: PartitionImage, before: PartitionImage | undefined, brokerId: BrokerId): boolean {
  // Without a leader, an unclean election may need this log, so the decision waits for one.
  const isDecided = before?.addingReplicas.includes(brokerId) === true && before.leader !== NO_LEADER;
  if (!now.addingReplicas.includes(brokerId) || isDecided) return false;
  return (
    now.leader !== NO_LEADER && ![...now.isr, ...now.eligibleLeaderReplicas, ...now.lastKnownElr].includes(brokerId)
  );
}

/**
 * Returns true if a partition has no leader, and its replica on this broker is recorded in a directory that the broker does not
 * have. The directory may come back with all acknowledged records, so there must not be an empty log in another directory.
 */
function isInMissingDirectory(
  image: MetadataImage,
  { leader, replicas, directories }: PartitionImage,
  brokerId: BrokerId,
): boolean {
  const directory = directories[replicas.indexOf(brokerId)] ?? ZERO_UUID;
  if (leader !== NO_LEADER || directory === ZERO_UUID || directory === UNASSIGNED_DIRECTORY) return false;
  return image.brokers.get(brokerId)?.logDirs.includes(directory) === false;
}

/** Returns the configuration for each partition of a topic. It is resolved at most once for sole replicas, and once for the others. */
function configsOf(
  target: MetadataTarget,
  image: MetadataImage,
  topic: string,
): (partition: PartitionImage) => ReplicaConfig {
  const resolved = new Map<boolean, ReplicaConfig>();
  return (partition) => {
    const isSole = isSoleReplica(partition, target.brokerId);
    return resolved.getOrInsertComputed(isSole, () => resolveConfig(target, image, topic, isSole));
  };
}

/**
 * During a reassignment, this is true of the only original replica, because the new ones may have no records yet. It is
 * also true of the only target replica, which must have its records on disk before the others are deleted.
 */
function isSoleReplica({ replicas, addingReplicas, removingReplicas }: PartitionImage, brokerId: BrokerId): boolean {
  const isAloneWithout = (others: readonly BrokerId[]): boolean =>
    replicas.length - others.length === 1 && !others.includes(brokerId);
  return isAloneWithout(addingReplicas) || isAloneWithout(removingReplicas);
}

function resolveConfig(target: MetadataTarget, image: MetadataImage, topic: string, isSole: boolean): ReplicaConfig {
  const own = topicConfigsOf(image, topic);
  const resolved = resolveTopicConfig(target.config(), own);
  const prefersAvailability = resolved.get('unclean.leader.election.enable') && !needsCleanElection(topic, own);
  const config = { ...replicaConfigOf(topic, resolved), prefersAvailability };
  if (!isSole) return config;
  const log = { ...config.log };
  if (log.policy.flushesSoleReplica) log.flushMessages = 1;
  if (topic === TRANSACTION_STATE_TOPIC) log.minCompactionLagMs = Math.max(log.minCompactionLagMs, KEPT_OUTCOMES_MS);
  return { ...config, log };
}
