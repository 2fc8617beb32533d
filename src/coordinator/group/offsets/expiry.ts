/** Expires old offsets and empty groups, and deletes the offsets of deleted topics and groups. */

import { pushAll } from '../../../base/push-all.ts';
import type { Timestamp } from '../../../base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import type { Group } from '../group.ts';
import { type GroupRecord, groupTombstone } from '../records.ts';
import type { CommittedOffset } from './committed-offsets.ts';
import type { OffsetContext } from './context.ts';

/**
 * Creates tombstones for expired offsets, and for empty groups that have no offsets left. The retention time counts
 * from the commit or, for a group that had members, from the time when it became empty (KIP-211).
 */
export function expireOffsets(context: OffsetContext): GroupRecord[] {
  const records: GroupRecord[] = [];
  for (const group of context.groups.values()) {
    const isWithoutOffsets = expireGroupOffsets(context, group, records);
    if (isWithoutOffsets && group.isEmpty) pushAll(records, group.tombstones());
  }
  return records;
}

/** Adds tombstones for the group's expired offsets. Returns whether the group has no offsets left. */
function expireGroupOffsets(context: OffsetContext, group: Group, records: GroupRecord[]): boolean {
  const { offsets, settings, clock } = context;
  const { groupId } = group;
  const nowMs = clock.wallMs();
  const { offsetsRetentionMs } = settings();
  let isWithoutOffsets = !offsets.hasPendingTransactions(groupId);
  for (const [topic, partitions] of offsets.topics(groupId) ?? []) {
    const inUse = group.isSubscribedTo(topic);
    for (const [partition, committed] of partitions) {
      const retentionStart = group.retentionStart(committed.commitTimestamp);
      const canDelete =
        !inUse &&
        isExpired(committed, retentionStart, { nowMs, offsetsRetentionMs }) &&
        !offsets.hasPendingTransactions(groupId, topic, partition);
      if (canDelete) records.push(groupTombstone('offsetCommit', { group: groupId, topic, partition }));
      else isWithoutOffsets = false;
    }
  }
  return isWithoutOffsets;
}

function isExpired(
  { expireTimestamp }: CommittedOffset,
  retentionStart: Timestamp | undefined,
  { nowMs, offsetsRetentionMs }: { readonly nowMs: Timestamp; readonly offsetsRetentionMs: number },
): boolean {
  if (retentionStart === undefined) return false;
  return expireTimestamp === -1 ? nowMs - retentionStart >= offsetsRetentionMs : nowMs >= expireTimestamp;
}

/** Creates tombstones for the offsets of deleted topics. Offsets of a new topic with the same name are kept. */
export function deleteTopicOffsets(
  { offsets }: OffsetContext,
  topics: readonly { readonly name: string; readonly id: Uuid }[],
): GroupRecord[] {
  const records: GroupRecord[] = [];
  for (const { name, id } of topics) {
    offsets.forEachOffsetOfTopic(name, (group, partition, { topicId }) => {
      if (topicId !== ZERO_UUID && topicId !== id) return;
      records.push(groupTombstone('offsetCommit', { group, topic: name, partition }));
    });
  }
  return records;
}

/** Creates tombstones for all offsets of a group, including those of open transactions. */
export function deleteGroupOffsets({ offsets }: OffsetContext, group: string): GroupRecord[] {
  const records: GroupRecord[] = [];
  offsets.forEachPartition(group, (topic, partition) => {
    records.push(groupTombstone('offsetCommit', { group, topic, partition }));
  });
  return records;
}
