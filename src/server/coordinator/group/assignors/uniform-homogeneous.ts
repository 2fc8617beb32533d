/**
 * The `uniform` assignor for members with the same subscriptions. The quota of every member is partitions / members,
 * and the remainder gives some members one more. Members keep their partitions up to the quota; all other partitions go
 * to members below the quota.
 */
import type { Uuid } from '../../../../common/base/uuid.ts';
import {
  addPartition,
  type DraftAssignment,
  draftOf,
  type GroupAssignment,
  type GroupSpec,
  type MemberSpec,
  removePartition,
  type TopicPartitions,
} from './assignor.ts';

interface UnassignedPartition {
  readonly topicId: Uuid;
  readonly partition: number;
}

interface UnfilledMember {
  readonly memberId: string;
  readonly missing: number;
}

/** State of one assignment. */
interface AssignmentState {
  readonly spec: GroupSpec;
  readonly topicIds: ReadonlySet<Uuid>;
  readonly quota: number;
  /** Number of members that may still get one partition more than `quota`. */
  extra: number;
  readonly unassigned: UnassignedPartition[];
  readonly unfilled: UnfilledMember[];
  readonly result: Map<string, TopicPartitions>;
}

export function assignHomogeneous(spec: GroupSpec): GroupAssignment {
  const [first] = spec.members.values();
  const topicIds = first!.subscribedTopicIds;
  if (topicIds.size === 0) return new Map();
  const unassigned: UnassignedPartition[] = [];
  let total = 0;
  for (const topicId of topicIds) {
    const count = spec.partitionCount(topicId);
    for (let partition = 0; partition < count; partition++) {
      if (!spec.isAssigned(topicId, partition)) unassigned.push({ topicId, partition });
    }
    total += count;
  }
  const members = spec.members.size;
  const state: AssignmentState = {
    spec,
    topicIds,
    quota: Math.floor(total / members),
    extra: total % members,
    unassigned,
    unfilled: [],
    result: new Map(),
  };
  keepUpToQuota(state);
  fillMembers(state);
  return state.result;
}

function keepUpToQuota(state: AssignmentState): void {
  let remainingMembers = state.spec.members.size;
  for (const [memberId, member] of state.spec.members) {
    let extra = state.extra > 0;
    const keeping = keep(state, member, state.quota + (extra ? 1 : 0));
    let missing = keeping.missing;
    // A member that does not already own an extra partition leaves it to a later member, if more members remain than
    // extra partitions.
    if (missing > 0 && extra && remainingMembers > state.extra) {
      missing--;
      extra = false;
    }
    if (missing > 0) state.unfilled.push({ memberId, missing });
    if (extra) state.extra--;
    remainingMembers--;
    state.result.set(memberId, keeping.assignment);
  }
}

/**
 * Keeps a member's partitions up to the quota; the others become unassigned. Returns the same object if all are kept.
 */
function keep(
  state: AssignmentState,
  member: MemberSpec,
  quota: number,
): { assignment: TopicPartitions; missing: number } {
  let missing = quota;
  let draft: DraftAssignment | undefined;
  for (const [topicId, partitions] of member.assignment) {
    if (!state.topicIds.has(topicId)) {
      draft ??= draftOf(member.assignment);
      draft.delete(topicId);
    } else if (partitions.size <= missing) {
      missing -= partitions.size;
    } else {
      for (const partition of partitions) {
        if (missing > 0) {
          missing--;
          continue;
        }
        draft ??= draftOf(member.assignment);
        removePartition(draft, topicId, partition);
        state.unassigned.push({ topicId, partition });
      }
    }
  }
  return { assignment: draft ?? member.assignment, missing };
}

function fillMembers(state: AssignmentState): void {
  let next = 0;
  for (const { memberId, missing } of state.unfilled) {
    const draft = draftOf(state.result.get(memberId)!);
    for (let given = 0; given < missing && next < state.unassigned.length; given++, next++) {
      const { topicId, partition } = state.unassigned[next]!;
      addPartition(draft, topicId, partition);
    }
    state.result.set(memberId, draft);
  }
}
