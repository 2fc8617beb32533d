/**
 * Expires old offsets and empty groups, and deletes the offsets of deleted groups.
 *
 * An offset expires only if `offsets.retention.minutes` is set, its commit had a retention time, or its topic is gone. Otherwise it
 * becomes *stale* when Kafka would expire it: its group still resumes there, but monitoring ignores it, and it is deleted when
 * memory runs short.
 */

import { pushAll } from '../../../../common/base/collections/push-all.ts';
import type { Timestamp, TopicPartition } from '../../../../common/base/units.ts';
import { REDRIVE_MARK, REDRIVE_SUFFIX, takesDeadLetters } from '../../../../common/config-names/queues.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import { canBeReplaced, type Group } from '../group.ts';
import type { GroupContext } from '../group-type.ts';
import { type CommittedOffset, OFFSET_COMMIT } from './committed-offsets.ts';
import { isDeletedTopic, MAX_TOMBSTONES_PER_SLICE } from './deleted-topics.ts';

interface GroupOffset extends TopicPartition {
  readonly committed: CommittedOffset;
}

interface OldOffset extends GroupOffset {
  /** When its retention time began. */
  readonly sinceMs: Timestamp;
}

/** A slice ends with the group that reaches this limit, or MAX_TOMBSTONES_PER_SLICE. */
const MAX_VISITS_PER_SLICE = 10_000;

/**
 * Creates tombstones for expired offsets, and for empty groups that have no offsets left. The retention time counts
 * from the commit or, for a group that had members, from the time when it became empty (KIP-211).
 */
export function expireOffsets(context: GroupContext): CoordinatorRecord[] {
  const records: CoordinatorRecord[] = [];
  for (const group of context.groups.values()) expireGroup(context, group, records);
  return records;
}

/** Like `expireOffsets`, for one time slice. It begins at `groupIds[from]`, and the next slice begins at `groupIds[next]`. */
export function expireSomeOffsets(
  context: GroupContext,
  groupIds: readonly string[],
  from: number,
): { readonly records: CoordinatorRecord[]; readonly next: number } {
  const records: CoordinatorRecord[] = [];
  let next = from;
  for (
    let visited = 0;
    next < groupIds.length && visited < MAX_VISITS_PER_SLICE && records.length < MAX_TOMBSTONES_PER_SLICE;
  ) {
    const group = context.groups.get(groupIds[next++]!);
    if (group === undefined) continue;
    visited++;
    for (const { size } of context.offsets.topics(group.groupId)?.values() ?? []) visited += size;
    expireGroup(context, group, records);
  }
  return { records, next };
}

/** Creates tombstones for the group's stale offsets, and for the group if it is empty and has no others. */
export function evictStaleOffsets(context: GroupContext, groupId: string): CoordinatorRecord[] {
  const records: CoordinatorRecord[] = [];
  const group = context.groups.get(groupId);
  if (group !== undefined) deleteOffsets(context, group, staleOffsetsOf(context, group), records);
  return records;
}

export function staleOffsetsOf(context: GroupContext, group: Group): OldOffset[] {
  return oldOffsetsOf(context, group).filter((offset) => !mayExpire(context, offset));
}

export function isStale(context: GroupContext, group: Group, offset: GroupOffset): boolean {
  return !mayExpire(context, offset) && unusedSince(context, group, offset) !== undefined;
}

function expireGroup(context: GroupContext, group: Group, records: CoordinatorRecord[]): void {
  const expired = oldOffsetsOf(context, group).filter((offset) => mayExpire(context, offset));
  deleteOffsets(context, group, expired, records);
}

/** Nothing else deletes the offsets of a topic whose deletion the coordinator has missed. */
function mayExpire(context: GroupContext, { topic, committed }: GroupOffset): boolean {
  return (
    committed.expireTimestamp !== -1 ||
    context.config().hasExplicitValue('offsets.retention.minutes') ||
    isDeletedTopic(context, topic, committed.topicId)
  );
}

/** Adds tombstones for these offsets, and for an empty group that has no others. */
function deleteOffsets(
  { offsets }: GroupContext,
  group: Group,
  deleted: readonly GroupOffset[],
  records: CoordinatorRecord[],
): void {
  const { groupId } = group;
  for (const { topic, partition } of deleted)
    records.push(OFFSET_COMMIT.tombstone({ group: groupId, topic, partition }));
  let count = 0;
  for (const { size } of offsets.topics(groupId)?.values() ?? []) count += size;
  const isWithoutOffsets = count === deleted.length && !offsets.hasPendingTransactions(groupId);
  if (isWithoutOffsets && canBeReplaced(group)) pushAll(records, group.tombstones());
}

/** The offsets that are past their retention time, whether they expire or become stale. */
function oldOffsetsOf(context: GroupContext, group: Group): OldOffset[] {
  const old: OldOffset[] = [];
  for (const [topic, partitions] of context.offsets.topics(group.groupId) ?? []) {
    for (const [partition, committed] of partitions) {
      const sinceMs = unusedSince(context, group, { topic, partition, committed });
      if (sinceMs !== undefined) old.push({ topic, partition, committed, sinceMs });
    }
  }
  return old;
}

/** When the retention time of an unused offset began. Undefined unless that time has passed. */
function unusedSince(
  context: GroupContext,
  group: Group,
  { topic, partition, committed }: GroupOffset,
): Timestamp | undefined {
  const { offsets, config, clock } = context;
  const sinceMs = group.retentionStart(committed.commitTimestamp);
  if (sinceMs === undefined) return undefined;
  const { expireTimestamp } = committed;
  const endMs = expireTimestamp === -1 ? sinceMs + config().get('offsets.retention.minutes') * 60_000 : expireTimestamp;
  if (clock.wallMs() < endMs) return undefined;
  const isInUse =
    isRedriveProgress(context, group.groupId, topic) ||
    group.isSubscribedTo(topic) ||
    offsets.hasPendingTransactions(group.groupId, topic, partition);
  return isInUse ? undefined : sinceMs;
}

/**
 * Whether the group's offsets in the topic track which dead-letter records have been redriven. Without them, a redrive
 * would rerun finished jobs. A consumer's dead-letter topic has no config that identifies it, so the offsets are marked.
 */
export function isRedriveProgress(context: GroupContext, groupId: string, topic: string): boolean {
  if (!groupId.endsWith(REDRIVE_SUFFIX)) return false;
  if (takesDeadLetters(topicConfigsOf(context.image(), topic))) return true;
  const offsets = context.offsets.topics(groupId)?.get(topic)?.values() ?? [];
  return [...offsets].some(
    ({ metadata, topicId }) => metadata.startsWith(REDRIVE_MARK) && !isDeletedTopic(context, topic, topicId),
  );
}

/** Creates tombstones for all offsets of a group, including those of open transactions. */
export function deleteGroupOffsets({ offsets }: GroupContext, group: string): CoordinatorRecord[] {
  const records: CoordinatorRecord[] = [];
  offsets.forEachPartition(group, (topic, partition) => {
    records.push(OFFSET_COMMIT.tombstone({ group, topic, partition }));
  });
  return records;
}
