/** Pure functions that decide which stray logs to restore. */
import { type BrokerId, partitionName, type TopicPartition } from '../../common/base/units.ts';
import type { MetadataImage } from '../../server/metadata/image.ts';
import { isNameShortened } from '../../server/storage/formats.ts';
import type { StoredLog } from './stored-logs.ts';

export interface StrayChoices {
  /** Topics, or names of stray directories. Empty for all. */
  readonly only: readonly string[];
  /** Whether a stray log may replace a log that has records. */
  readonly replace: boolean;
}

export interface Restoration {
  readonly action: 'rename' | 'copy';
  readonly stray: StoredLog;
  readonly target: TopicPartition;
  /** The partition's current logs, which become strays. */
  readonly displaced: readonly StoredLog[];
}

export interface Omission {
  readonly action: 'leave';
  readonly stray: StoredLog;
  readonly reason: keyof typeof REASONS;
}

export type StrayStep = Restoration | Omission;

export const REASONS = {
  'no-topic-id':
    'It has no topic ID, so it may be a copy of truncated records. Read it with sluice log dump --records.',
  'unknown-topic':
    'The metadata has no such topic. If it was not deleted, check that all disks are mounted. If the metadata of a single node is permanently lost, add --rebuild-metadata.',
  'recreated-topic':
    'Its topic was recreated. On a single node, --rebuild-metadata --replace restores the original topic.',
  'not-assigned': 'The partition has no replica on this node.',
  'long-name': 'Its topic name may have been truncated. Rename the directory to TOPIC-PARTITION yourself.',
  'has-records': 'The partition has records. Add --replace to move them aside and restore this log.',
  'larger-stray':
    'The partition has a larger stray log. To restore this one instead, pass its directory name to --only.',
} as const;

export function isChosen({ only }: StrayChoices, { topic, name }: StoredLog): boolean {
  return only.length === 0 || only.includes(topic) || only.includes(name);
}

/**
 * `image` is undefined if the node has no copy of the metadata. Such a node moves any log that it does not host aside
 * again at its next startup.
 */
export function planRestorations(
  logs: readonly StoredLog[],
  { image, nodeId }: { readonly image: MetadataImage | undefined; readonly nodeId: BrokerId },
  choices: StrayChoices,
): StrayStep[] {
  const current = Map.groupBy(
    logs.filter(({ isStray }) => !isStray),
    ({ name }) => name,
  );
  const strays = logs.filter((log) => log.isStray && isChosen(choices, log));
  const taken = new Set<string>();
  const decide = (stray: StoredLog): StrayStep => {
    const target = targetOf(stray, image, nodeId);
    if (typeof target === 'string') return { action: 'leave', stray, reason: target };
    const name = partitionName(target.topic, target.partition);
    if (taken.has(name)) return { action: 'leave', stray, reason: 'larger-stray' };
    taken.add(name);
    const displaced = current.get(name) ?? [];
    // A log from a different topic with the same name would be moved aside at the next startup anyway.
    const competing = displaced.filter(
      ({ topicId = stray.topicId }) => image === undefined || topicId === stray.topicId,
    );
    const isOccupied = stray.isBlank
      ? competing.length > 0
      : !choices.replace && competing.some(({ isBlank }) => !isBlank);
    if (isOccupied) return { action: 'leave', stray, reason: 'has-records' };
    // A follower truncates records that its leader does not have, so keep the stray log if there may be other replicas.
    const isOnlyReplica = image?.topics.byName.get(target.topic)?.partitions[target.partition]?.replicas.length === 1;
    return { action: isOnlyReplica || stray.isBlank ? 'rename' : 'copy', stray, target, displaced };
  };
  const largestFirst = [...strays].sort(
    (left, right) => right.bytes - left.bytes || Number(left.isBlank) - Number(right.isBlank),
  );
  const steps = new Map(largestFirst.map((stray) => [stray, decide(stray)]));
  return strays.map((stray) => steps.get(stray)!).filter(({ action, stray }) => action !== 'leave' || !stray.isBlank);
}

function targetOf(
  stray: StoredLog,
  image: MetadataImage | undefined,
  nodeId: BrokerId,
): TopicPartition | Omission['reason'] {
  const { topicId, partition } = stray;
  if (topicId === undefined) return 'no-topic-id';
  const topic = image?.topics.byId.get(topicId);
  if (topic !== undefined) {
    return topic.partitions[partition]?.replicas.includes(nodeId) ? { topic: topic.name, partition } : 'not-assigned';
  }
  if (mayBeShortened(stray)) return 'long-name';
  if (image === undefined) return { topic: stray.topic, partition };
  return image.topics.byName.has(stray.topic) ? 'recreated-topic' : 'unknown-topic';
}

/** True if the topic name may have been truncated to fit the directory name. */
export function mayBeShortened({ isStray, topic, partition }: StoredLog): boolean {
  return isStray && isNameShortened({ topic: `${topic}__`, partition });
}
