/**
 * The partitions that members owned before a rebalance, which sticky assignors start from. Resolves conflicting
 * claims.
 */
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { JoinedMember, PartitionCounts, PreviousAssignment } from './assignor.ts';

export interface OwnedPartitions {
  /** By member id: existing partitions of subscribed topics that no other member has a better claim to. */
  readonly byMember: ReadonlyMap<string, readonly TopicPartition[]>;
  /**
   * Names of partitions that two members claim for the same generation. They stay unassigned until both have revoked
   * them.
   */
  readonly contested: ReadonlySet<string>;
}

interface Claim {
  readonly memberId: string;
  readonly generation: number;
}

/** The claim with the highest generation wins. Two claims for the same generation are both ignored. */
export function ownedPartitions(
  members: readonly JoinedMember[],
  topics: PartitionCounts,
  previousOf: (member: JoinedMember) => PreviousAssignment,
): OwnedPartitions {
  const claims = new Map<string, Claim>();
  const contested = new Set<string>();
  const previous = members.map((member) => ({ member, ...previousOf(member) }));
  for (const { member, partitions, generation } of previous) {
    for (const each of partitions) {
      if (!exists(each, topics) || !member.topics.includes(each.topic)) continue;
      const name = partitionName(each.topic, each.partition);
      const other = claims.get(name);
      if (other !== undefined && other.generation === generation && other.memberId !== member.memberId) {
        contested.add(name);
      } else if (other === undefined || generation > other.generation) {
        contested.delete(name);
        claims.set(name, { memberId: member.memberId, generation });
      }
    }
  }
  const byMember = new Map<string, readonly TopicPartition[]>();
  for (const { member, partitions } of previous) {
    const own = partitions.filter(({ topic, partition }) => {
      const name = partitionName(topic, partition);
      return claims.get(name)?.memberId === member.memberId && !contested.has(name);
    });
    byMember.set(member.memberId, own);
  }
  return { byMember, contested };
}

function exists({ topic, partition }: TopicPartition, topics: PartitionCounts): boolean {
  return partition < (topics.get(topic) ?? 0);
}
