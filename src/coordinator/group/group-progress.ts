import type { Offset } from '../../base/units.ts';
import type { GroupShard } from './group-shard.ts';

/** How far a group has read, for its lag. */
export interface GroupProgress {
  readonly groupId: string;
  readonly members: number;
  readonly partitions: readonly { readonly topic: string; readonly partition: number; readonly offset: Offset }[];
}

export function groupProgress({ groups, offsets }: GroupShard): GroupProgress[] {
  return Array.from(groups.values(), ({ groupId, members }) => ({
    groupId,
    members: members.size,
    partitions: [...(offsets.topics(groupId) ?? [])].flatMap(([topic, partitions]) =>
      Array.from(partitions, ([partition, { offset }]) => ({ topic, partition, offset: Number(offset) })),
    ),
  }));
}
