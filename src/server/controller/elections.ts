/**
 * Elects leaders when a broker leaves, joins or restarts. Only replicas with all acknowledged records are elected,
 * unless the topic allows unclean elections.
 */
import type { BrokerId } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import {
  isActiveBroker,
  type MetadataImage,
  NO_LEADER,
  type PartitionImage,
  type TopicImage,
} from '../metadata/image.ts';
import { endsStep, type MetadataRecord, newRecord } from '../metadata/records.ts';
import { runAtOnce, type Steps } from '../system/scheduling/steps.ts';
import { directoryOf, isKnownDirectory, isOnlineDirectory } from './log-directories.ts';
import { changePartition, type Election, type PartitionTarget, partitionChangeRecord } from './partition-change.ts';
import { type PartitionRules, partitionRules } from './partition-rules.ts';

/**
 * - `removed`: the broker leaves the in-sync replicas and its leaderships.
 * - `unclean`: the same, and its logs in `logDirs` (default: all its logs) may have lost their last records.
 * - `added`: the broker may lead, even if it is still fenced in the image.
 */
export type BrokerChange =
  | { readonly removed: BrokerId }
  | { readonly unclean: BrokerId; readonly logDirs?: readonly Uuid[] }
  | { readonly added: BrokerId };

interface PartitionEntry {
  readonly topic: TopicImage;
  readonly partitionId: number;
  readonly partition: PartitionImage;
}

/** The changes to all partitions that the broker change affects. */
export function electionRecords(image: MetadataImage, change: BrokerChange, config: BrokerConfig): MetadataRecord[] {
  return runAtOnce(electionRecordsInSteps(image, change, config));
}

export function* electionRecordsInSteps(
  image: MetadataImage,
  change: BrokerChange,
  config: BrokerConfig,
): Steps<MetadataRecord[]> {
  const gone = 'added' in change ? undefined : 'removed' in change ? change.removed : change.unclean;
  const added = 'added' in change ? change.added : undefined;
  return yield* changePartitionsWhereInSteps(
    image,
    config,
    ({ partition }) => isAffected(partition, change),
    ({ partition }, rules) => ({
      isr: partition.isr.filter((id) => id !== gone),
      unclean: mayMissRecords(partition, change) ? gone : undefined,
      election: electionFor(rules),
    }),
    (id) => id !== gone && (id === added || isActiveBroker(image, id)),
  );
}

/** A log in a directory that the broker no longer has is unchanged since the broker last used it. */
function mayMissRecords(partition: PartitionImage, change: BrokerChange): boolean {
  if (!('unclean' in change)) return false;
  const directory = directoryOf(partition, change.unclean);
  return change.logDirs === undefined || !isKnownDirectory(directory) || change.logDirs.includes(directory);
}

/** Elects leaders for partitions without one, for example when a controller starts. */
export function leaderlessRecords(image: MetadataImage, config: BrokerConfig): MetadataRecord[] {
  return changePartitionsWhere(
    image,
    config,
    ({ partition }) => partition.leader === NO_LEADER,
    (_entry, rules) => ({ election: electionFor(rules) }),
  );
}

/**
 * The partition changes for a broker that restarts unfenced. `image` contains its new registration. The broker regains
 * leadership where no other replica is in sync, with a new leader epoch because it may have lost the tail of its log.
 */
export function restartRecords(image: MetadataImage, brokerId: BrokerId, config: BrokerConfig): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  // Rules are built once per topic, so `isUp` reads this variable to get the answer for the current partition.
  let isOnlyCandidate = false;
  const isUp = (id: BrokerId): boolean => (id === brokerId ? isOnlyCandidate : isActiveBroker(image, id));
  const rulesByTopic = new Map<TopicImage, PartitionRules>();
  for (const entry of allPartitions(image)) {
    const { topic, partitionId, partition } = entry;
    const { isr, leader, replicas } = partition;
    const mayReturn = leader === NO_LEADER && replicas.includes(brokerId);
    if (!isr.includes(brokerId) && !mayReturn) continue;
    const hasDirectory = isOnlineDirectory(image, brokerId, directoryOf(partition, brokerId));
    isOnlyCandidate = hasDirectory && (leader === NO_LEADER || (isr.length === 1 && isr[0] === brokerId));
    const rules = rulesByTopic.getOrInsertComputed(topic, () => partitionRules(image, topic, config, isUp));
    const target = isOnlyCandidate ? isr : isr.filter((id) => id !== brokerId);
    const change = changePartition(topic, partitionId, { isr: target, election: electionFor(rules) }, rules);
    if (change !== undefined) records.push(change.record);
    const after = change?.partition ?? partition;
    if (after.leader === brokerId && after.leaderEpoch === partition.leaderEpoch) {
      records.push(newRecord('partitionChange', { topicId: topic.id, partitionId, leader: brokerId }));
    }
  }
  return records;
}

/** Changes the partitions that `isAffectedEntry` selects to the target that `targetOf` returns. */
export function changePartitionsWhere(
  image: MetadataImage,
  config: BrokerConfig,
  isAffectedEntry: (entry: PartitionEntry) => boolean,
  targetOf: (entry: PartitionEntry, rules: PartitionRules) => PartitionTarget,
  isUp?: (brokerId: BrokerId) => boolean,
): MetadataRecord[] {
  return runAtOnce(changePartitionsWhereInSteps(image, config, isAffectedEntry, targetOf, isUp));
}

function* changePartitionsWhereInSteps(
  image: MetadataImage,
  config: BrokerConfig,
  isAffectedEntry: (entry: PartitionEntry) => boolean,
  targetOf: (entry: PartitionEntry, rules: PartitionRules) => PartitionTarget,
  isUp?: (brokerId: BrokerId) => boolean,
): Steps<MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  let rules: { readonly topic: TopicImage; readonly of: PartitionRules } | undefined;
  for (const entry of allPartitions(image)) {
    if (!isAffectedEntry(entry)) continue;
    if (rules?.topic !== entry.topic) {
      rules = { topic: entry.topic, of: partitionRules(image, entry.topic, config, isUp) };
    }
    const record = partitionChangeRecord(entry.topic, entry.partitionId, targetOf(entry, rules.of), rules.of);
    if (record !== undefined && endsStep(records.push(record))) yield;
  }
  return records;
}

/** All partitions of the cluster. */
export function* allPartitions(image: MetadataImage): Generator<PartitionEntry> {
  for (const topic of image.topics.byId.values()) {
    const { partitions } = topic;
    for (let partitionId = 0; partitionId < partitions.length; partitionId++) {
      yield { topic, partitionId, partition: partitions[partitionId]! };
    }
  }
}

export function electionFor({ uncleanElection }: PartitionRules): Election {
  return uncleanElection ? 'unclean' : 'online';
}

function isAffected({ isr, leader, replicas, eligibleLeaderReplicas }: PartitionImage, change: BrokerChange): boolean {
  if ('removed' in change) return isr.includes(change.removed) || leader === change.removed;
  if ('unclean' in change) return isr.includes(change.unclean) || eligibleLeaderReplicas.includes(change.unclean);
  return leader === NO_LEADER && replicas.includes(change.added);
}
