/** Inspects and modifies a test cluster's groups directly in their coordinator. */

import { REDRIVE_SUFFIX } from '../common/config-names/queues.ts';
import { subscribedTopicsIn } from '../common/protocol/consumer-protocol.ts';
import { ClassicGroup } from '../server/coordinator/group/classic/classic-group.ts';
import { metadataOf } from '../server/coordinator/group/classic/member.ts';
import type { Group } from '../server/coordinator/group/group.ts';
import type { GroupCoordinator } from '../server/coordinator/group/group-coordinator.ts';
import type { GroupShard } from '../server/coordinator/group/group-shard.ts';
import { ConsumerGroups } from '../server/coordinator/group/modern/consumer/consumer-groups.ts';
import { ModernGroup } from '../server/coordinator/group/modern/modern-group.ts';
import type { TestNode } from './test-node.ts';

export interface WithBrokers {
  readonly brokers: readonly TestNode[];
}

export interface FoundGroup {
  readonly coordinator: GroupCoordinator;
  readonly shard: GroupShard;
  readonly group: Group;
}

/** Also returns undefined while no broker has loaded the group. */
export function findGroup(cluster: WithBrokers, id: string): FoundGroup | undefined {
  for (const { services } of cluster.brokers) {
    const shard = services?.groups.activeStateOf(id);
    const group = shard?.context.groups.get(id);
    if (group !== undefined) return { coordinator: services!.groups, shard: shard!, group };
  }
  return undefined;
}

/** Sorted by id. Omits redrive groups, which have no consumers. */
export function allGroups(cluster: WithBrokers): Group[] {
  const shards = cluster.brokers.flatMap(({ services }) => services?.groups.states() ?? []);
  const groups = shards.flatMap(({ context }) => [...context.groups.values()]);
  return groups
    .filter(({ groupId, protocolType }) => protocolType !== '' || !groupId.endsWith(REDRIVE_SUFFIX))
    .sort((left, right) => (left.groupId < right.groupId ? -1 : 1));
}

/** Whether every member has got its assignment. */
export function isSettled(group: Group): boolean {
  return (
    group.isEmpty ||
    (group.stateName === 'Stable' && !(group instanceof ClassicGroup && group.pendingSyncMembers.size > 0))
  );
}

/** The topics that the members subscribe to by name, including nonexistent ones. */
export function namedTopics(group: Group): string[] {
  if (group instanceof ModernGroup) return [...group.subscriptions.topics()];
  if (!(group instanceof ClassicGroup)) return [];
  return [...group.members.values()]
    .flatMap((member) => subscribedTopicsIn(metadataOf(member, group.protocol)) ?? [])
    .filter((topic) => group.isSubscribedTo(topic));
}

/** Removes a member as if its session had expired. */
export async function removeMember({ coordinator, group }: FoundGroup, memberId: string): Promise<void> {
  const { groupId } = group;
  const reason = "the test expired the member's session";
  if (group instanceof ClassicGroup) {
    await coordinator.leaveGroup(groupId, [{ memberId, groupInstanceId: null, reason }]);
    return;
  }
  const fence = (shard: GroupShard) => {
    const consumers = shard.of(ConsumerGroups);
    const current = consumers.find(groupId);
    const member = current?.members.get(memberId);
    return member === undefined
      ? { records: [], reply: undefined }
      : consumers.fence(current!, [member], reason, undefined);
  };
  await coordinator.write(groupId, fence, () => undefined);
}
