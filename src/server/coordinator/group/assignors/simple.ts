/**
 * The assignor of share groups (KIP-932). Every member gets a partition, so members share partitions if there are more
 * members than partitions. Members keep what they have where the balance allows it.
 */
import type { Uuid } from '../../../../common/base/uuid.ts';
import {
  addPartition,
  type DraftAssignment,
  type GroupAssignment,
  type MemberSpec,
  type TopicPartitions,
} from './assignor.ts';

export const SIMPLE_ASSIGNOR_NAME = 'simple';

export type ShareMemberSpec = Pick<MemberSpec, 'subscribedTopicIds' | 'assignment'>;

interface Seat {
  readonly previous: TopicPartitions;
  readonly draft: DraftAssignment;
  /** How many more partitions the member can take. */
  capacity: number;
}

/**
 * If all members subscribe to the same topics, those topics are balanced together. Otherwise each topic is balanced
 * separately. Each subscriber of a queue gets all its partitions, so that no job waits for a dead or busy worker.
 */
export function assignShared(
  members: ReadonlyMap<string, ShareMemberSpec>,
  assignable: TopicPartitions,
  queues: ReadonlySet<Uuid> = new Set(),
): GroupAssignment {
  const all = Array.from(members, ([memberId, spec]) => ({ memberId, ...spec, draft: new Map() as DraftAssignment }));
  for (const { subscribedTopicIds, draft } of all) {
    for (const topicId of queues)
      if (subscribedTopicIds.has(topicId)) draft.set(topicId, new Set(assignable.get(topicId)));
  }
  const topics = [...assignable]
    .filter(([topicId]) => !queues.has(topicId))
    .map(([topicId, partitions]) => {
      const subscribers = all.filter(({ subscribedTopicIds }) => subscribedTopicIds.has(topicId));
      return { topicId, partitions, subscribers };
    })
    .filter(({ subscribers }) => subscribers.length > 0);
  const isHomogeneous = topics.every(({ subscribers }) => subscribers.length === all.length);
  for (const together of isHomogeneous ? [topics] : topics.map((topic) => [topic])) {
    const seats = (together[0]?.subscribers ?? []).map(({ assignment, draft }) => ({
      previous: assignment,
      draft,
      capacity: 0,
    }));
    spread(new Map(together.map(({ topicId, partitions }) => [topicId, partitions])), seats);
  }
  return new Map(all.map(({ memberId, draft }) => [memberId, draft]));
}

function spread(topics: TopicPartitions, seats: Seat[]): void {
  const holders = new Map<Uuid, Map<number, number>>();
  let partitionCount = 0;
  for (const [topicId, partitions] of topics) {
    holders.set(topicId, new Map(Array.from(partitions, (partition) => [partition, 0])));
    partitionCount += partitions.size;
  }
  if (partitionCount === 0) return;
  const sharing = Math.ceil(seats.length / partitionCount);
  divideCapacity(seats, sharing * partitionCount, topics);
  const give = (seat: Seat, topicId: Uuid, partition: number): void => {
    const counts = holders.get(topicId)!;
    counts.set(partition, counts.get(partition)! + 1);
    addPartition(seat.draft, topicId, partition);
    seat.capacity--;
  };
  for (const seat of seats) {
    for (const [topicId, counts] of holders) {
      for (const partition of seat.previous.get(topicId) ?? []) {
        if (seat.capacity > 0 && (counts.get(partition) ?? sharing) < sharing) give(seat, topicId, partition);
      }
    }
  }
  // Each round adds one holder per partition, so that none is left unassigned. Members take turns, which spreads out
  // each topic.
  const waiting = new Set(seats.filter(({ capacity }) => capacity > 0));
  for (let round = 1; round <= sharing; round++) {
    for (const [topicId, counts] of holders) {
      for (const [partition, count] of counts) {
        const seat = count < round ? firstWithout(waiting, topicId, partition) : undefined;
        if (seat === undefined) continue;
        give(seat, topicId, partition);
        waiting.delete(seat);
        if (seat.capacity > 0) waiting.add(seat);
      }
    }
  }
}

/** The remainder goes to the members that already have the most partitions. */
function divideCapacity(seats: readonly Seat[], total: number, topics: TopicPartitions): void {
  const held = ({ previous }: Seat): number =>
    topics.keys().reduce((sum, topicId) => sum + (previous.get(topicId)?.size ?? 0), 0);
  const ranked = seats.map((seat) => ({ seat, held: held(seat) })).sort((left, right) => right.held - left.held);
  for (const [rank, { seat }] of ranked.entries()) {
    seat.capacity = Math.floor(total / seats.length) + (rank < total % seats.length ? 1 : 0);
  }
}

function firstWithout(seats: Iterable<Seat>, topicId: Uuid, partition: number): Seat | undefined {
  for (const seat of seats) if (!seat.draft.get(topicId)?.has(partition)) return seat;
  return undefined;
}
