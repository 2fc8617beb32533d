/** Expires old offsets and empty groups, and deletes the offsets of deleted groups. */

import { pushAll } from '../../../../common/base/collections/push-all.ts';
import type { Timestamp } from '../../../../common/base/units.ts';
import { REDRIVE_SUFFIX, takesDeadLetters } from '../../../../common/config-names/queues.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import { canBeReplaced, type Group } from '../group.ts';
import type { GroupContext } from '../group-type.ts';
import { type CommittedOffset, OFFSET_COMMIT } from './committed-offsets.ts';

/**
 * Creates tombstones for expired offsets, and for empty groups that have no offsets left. The retention time counts
 * from the commit or, for a group that had members, from the time when it became empty (KIP-211).
 */
export function expireOffsets(context: GroupContext): CoordinatorRecord[] {
  const records: CoordinatorRecord[] = [];
  for (const group of context.groups.values()) {
    const isWithoutOffsets = expireGroupOffsets(context, group, records);
    if (isWithoutOffsets && canBeReplaced(group)) pushAll(records, group.tombstones());
  }
  return records;
}

/** Adds tombstones for the group's expired offsets. Returns whether the group has no offsets left. */
function expireGroupOffsets(context: GroupContext, group: Group, records: CoordinatorRecord[]): boolean {
  const { offsets, config, clock } = context;
  const { groupId } = group;
  const nowMs = clock.wallMs();
  const offsetsRetentionMs = config().get('offsets.retention.minutes') * 60_000;
  let isWithoutOffsets = !offsets.hasPendingTransactions(groupId);
  for (const [topic, partitions] of offsets.topics(groupId) ?? []) {
    const inUse = isRedriveProgress(context, groupId, topic) || group.isSubscribedTo(topic);
    for (const [partition, committed] of partitions) {
      const retentionStart = group.retentionStart(committed.commitTimestamp);
      const canDelete =
        !inUse &&
        isExpired(committed, retentionStart, { nowMs, offsetsRetentionMs }) &&
        !offsets.hasPendingTransactions(groupId, topic, partition);
      if (canDelete) records.push(OFFSET_COMMIT.tombstone({ group: groupId, topic, partition }));
      else isWithoutOffsets = false;
    }
  }
  return isWithoutOffsets;
}

/** Whether the group's offsets in the topic say which dead letters were sent again. Without them, a redrive repeats finished jobs. */
export function isRedriveProgress(context: GroupContext, groupId: string, topic: string): boolean {
  return groupId.endsWith(REDRIVE_SUFFIX) && takesDeadLetters(topicConfigsOf(context.image(), topic));
}

function isExpired(
  { expireTimestamp }: CommittedOffset,
  retentionStart: Timestamp | undefined,
  { nowMs, offsetsRetentionMs }: { readonly nowMs: Timestamp; readonly offsetsRetentionMs: number },
): boolean {
  if (retentionStart === undefined) return false;
  return expireTimestamp === -1 ? nowMs - retentionStart >= offsetsRetentionMs : nowMs >= expireTimestamp;
}

/** Creates tombstones for all offsets of a group, including those of open transactions. */
export function deleteGroupOffsets({ offsets }: GroupContext, group: string): CoordinatorRecord[] {
  const records: CoordinatorRecord[] = [];
  offsets.forEachPartition(group, (topic, partition) => {
    records.push(OFFSET_COMMIT.tombstone({ group, topic, partition }));
  });
  return records;
}
