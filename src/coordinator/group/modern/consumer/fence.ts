/** Removes members that leave, whose session expired or that were too slow. */

import { pushAll } from '../../../../base/push-all.ts';
import type { GroupRecord, GroupResult } from '../../records.ts';
import { metadataHash } from '../metadata-hash.ts';
import { Subscriptions } from '../subscriptions.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerGroupContext } from './context.ts';
import { type ConsumerMember, patternOf } from './member.ts';
import { epochRecord, memberTombstones, patternTombstone, targetEpochRecord } from './records.ts';
import { cancelTimers } from './timer-keys.ts';

/**
 * The partitions of fenced members go to other members with the next target assignment, which another member's
 * heartbeat computes.
 */
export function fenceMembers<Reply>(
  context: ConsumerGroupContext,
  group: ConsumerGroup,
  members: readonly ConsumerMember[],
  { reason, reply }: { readonly reason: string; readonly reply: Reply },
): GroupResult<Reply> {
  if (members.length === 0) return { records: [], reply };
  const { groupId } = group;
  for (const { memberId } of members) cancelTimers(context, groupId, memberId);
  const downgrade = context.protocolChange.downgrade(group, new Set(members.map(({ memberId }) => memberId)));
  if (downgrade !== undefined) return { ...downgrade, reply };
  context.rebalances.started(groupId, reason);
  const records: GroupRecord[] = [];
  const subscriptions = new Subscriptions(group.subscriptions);
  for (const member of members) {
    pushAll(records, memberTombstones(groupId, member.memberId));
    subscriptions.replace(member, undefined);
  }
  for (const pattern of new Set(members.map(patternOf))) {
    if (pattern === undefined || subscriptions.subscribers(pattern) > 0) continue;
    records.push(patternTombstone(groupId, pattern));
    subscriptions.resolve(group.resolved.get(pattern), undefined);
  }
  const epoch = group.groupEpoch + 1;
  records.push(epochRecord(groupId, epoch, metadataHash(subscriptions.topics(), context.image())));
  // An empty group needs no assignment. With timestamp 0 the next member need not wait for the assignment interval.
  if (members.length === group.members.size) records.push(targetEpochRecord(groupId, epoch, 0));
  return { records, reply };
}
