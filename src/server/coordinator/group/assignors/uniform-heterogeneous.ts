/**
 * The `uniform` assignor for members with different subscriptions. Members keep the partitions of topics that they
 * still subscribe to, unassigned partitions go to the least loaded subscribers, and then partitions move from the most
 * to the least loaded subscribers until the loads are balanced. Balance has priority over stickiness. The result is
 * exactly balanced among members with the same subscriptions and nearly balanced among members whose subscriptions
 * overlap.
 */
import type { Uuid } from '../../../../common/base/uuid.ts';
import {
  addPartition,
  compareUuids,
  type DraftAssignment,
  draftOf,
  type GroupAssignment,
  type GroupSpec,
  removePartition,
} from './assignor.ts';
import { MemberLoadBalancer } from './member-load-balancer.ts';

/**
 * Balancing rounds over all topics. Each round roughly halves the remaining imbalance; overlapping subscriptions need a
 * few.
 */
const MAX_ROUNDS = 16;
const NO_MEMBER = -1;

interface Topic {
  readonly id: Uuid;
  /** Member indexes, ascending. */
  readonly subscribers: number[];
  /** Member index by partition, or NO_MEMBER. */
  readonly owners: Int32Array;
}

interface Plan {
  readonly topics: ReadonlyMap<Uuid, Topic>;
  readonly drafts: readonly DraftAssignment[];
  /** Number of partitions by member index. */
  readonly loads: Int32Array;
  readonly balancer: MemberLoadBalancer;
}

export function assignHeterogeneous(spec: GroupSpec): GroupAssignment {
  const topics = topicsOf(spec);
  if (topics.size === 0) return new Map();
  const loads = new Int32Array(spec.members.size);
  const drafts = [...spec.members.values()].map(({ assignment }) => draftOf(assignment));
  const plan: Plan = { topics, drafts, loads, balancer: new MemberLoadBalancer(loads) };
  keepSubscribedPartitions(spec, plan);
  const sorted = [...topics.values()].sort(compareTopics);
  for (const topic of sorted) assignUnassignedPartitions(plan, topic);
  balanceTopics(
    plan,
    sorted.filter(({ subscribers }) => subscribers.length > 1),
  );
  return new Map([...spec.members.keys()].map((memberId, index) => [memberId, drafts[index]!]));
}

function topicsOf(spec: GroupSpec): Map<Uuid, Topic> {
  const topics = new Map<Uuid, Topic>();
  let index = 0;
  for (const { subscribedTopicIds } of spec.members.values()) {
    for (const id of subscribedTopicIds) {
      const topic = topics.getOrInsertComputed(id, () => ({
        id,
        subscribers: [],
        owners: new Int32Array(spec.partitionCount(id)).fill(NO_MEMBER),
      }));
      topic.subscribers.push(index);
    }
    index++;
  }
  return topics;
}

/** Orders topics by partitions per subscriber, highest first, because their partitions are the hardest to place. */
function compareTopics(left: Topic, right: Topic): number {
  const leftShare = left.owners.length / left.subscribers.length;
  const rightShare = right.owners.length / right.subscribers.length;
  return (
    rightShare - leftShare || left.subscribers.length - right.subscribers.length || compareUuids(left.id, right.id)
  );
}

function keepSubscribedPartitions(spec: GroupSpec, plan: Plan): void {
  let index = 0;
  for (const member of spec.members.values()) {
    for (const [topicId, partitions] of member.assignment) {
      if (!member.subscribedTopicIds.has(topicId)) {
        plan.drafts[index]!.delete(topicId);
        continue;
      }
      const { owners } = plan.topics.get(topicId)!;
      for (const partition of partitions) owners[partition] = index;
      plan.loads[index] = plan.loads[index]! + partitions.size;
    }
    index++;
  }
}

function assignUnassignedPartitions(plan: Plan, topic: Topic): void {
  if (!topic.owners.includes(NO_MEMBER)) return;
  plan.balancer.start(topic.subscribers);
  for (const [partition, owner] of topic.owners.entries()) {
    if (owner === NO_MEMBER) move(plan, topic, partition, plan.balancer.nextLeastLoaded());
  }
}

function balanceTopics(plan: Plan, topics: readonly Topic[]): void {
  let lastChanged: Topic | undefined;
  for (let round = 0; round < MAX_ROUNDS; round++) {
    for (const topic of topics) {
      // Every topic has been visited since the last change, so the assignment is final.
      if (topic === lastChanged) return;
      const moved = balanceTopic(plan, topic);
      if (moved || lastChanged === undefined) lastChanged = topic;
    }
  }
}

function balanceTopic(plan: Plan, topic: Topic): boolean {
  const { balancer } = plan;
  if (balancer.start(topic.subscribers) <= 1) return false;
  const owned = partitionsByOwner(topic);
  let moved = false;
  while (!balancer.isBalanced()) {
    const partition = nextToMove(balancer, owned);
    if (partition === undefined) break;
    const receiver = balancer.nextLeastLoaded();
    // The two selections have updated the loads of the ranges. A difference of one cannot be improved.
    if (balancer.isBalanced()) break;
    move(plan, topic, partition, receiver);
    moved = true;
  }
  return moved;
}

function partitionsByOwner(topic: Topic): Map<number, number[]> {
  const owned = new Map<number, number[]>();
  for (const [partition, owner] of topic.owners.entries()) {
    owned.getOrInsert(owner, []).push(partition);
  }
  return owned;
}

/** Returns the last partition of the most loaded member that has partitions of this topic. */
function nextToMove(balancer: MemberLoadBalancer, owned: ReadonlyMap<number, number[]>): number | undefined {
  for (;;) {
    const giver = balancer.nextMostLoaded();
    if (giver === undefined) return undefined;
    const partition = owned.get(giver)?.pop();
    if (partition !== undefined) return partition;
    balancer.excludeMostLoaded();
  }
}

function move(plan: Plan, topic: Topic, partition: number, to: number): void {
  const from = topic.owners[partition]!;
  if (from !== NO_MEMBER) {
    removePartition(plan.drafts[from]!, topic.id, partition);
    plan.loads[from] = plan.loads[from]! - 1;
  }
  addPartition(plan.drafts[to]!, topic.id, partition);
  plan.loads[to] = plan.loads[to]! + 1;
  topic.owners[partition] = to;
}
