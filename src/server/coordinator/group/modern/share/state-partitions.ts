/**
 * Which partitions of a share group have a state in the share coordinators. The group records its intention before it
 * calls them, so it knows of every state that may exist:
 *
 *    (none) ──> initializing ──> initialized ──> deleting ──> (none)
 *
 * A partition whose start offset is being altered is both initializing and initialized.
 */
import type { Uuid } from '../../../../../common/base/uuid.ts';
import { union } from '../../../transaction/partitions-by-topic.ts';
import type { TopicPartitions } from '../../assignors/assignor.ts';

export interface StatePartitions {
  readonly initializing: TopicPartitions;
  /** Only these are assigned to members. */
  readonly initialized: TopicPartitions;
  readonly deleting: ReadonlySet<Uuid>;
}

export const NO_STATE_PARTITIONS: StatePartitions = {
  initializing: new Map(),
  initialized: new Map(),
  deleting: new Set(),
};

export function withInitializing(state: StatePartitions, partitions: TopicPartitions): StatePartitions {
  const deleting = new Set([...state.deleting].filter((topicId) => !partitions.has(topicId)));
  return { ...state, initializing: union(state.initializing, partitions), deleting };
}

export function withInitialized(state: StatePartitions, partitions: TopicPartitions): StatePartitions {
  const initializing = new Map<Uuid, ReadonlySet<number>>();
  for (const [topicId, numbers] of state.initializing) {
    const remaining = [...numbers].filter((partition) => !partitions.get(topicId)?.has(partition));
    if (remaining.length > 0) initializing.set(topicId, new Set(remaining));
  }
  return { ...state, initializing, initialized: union(state.initialized, partitions) };
}

export function withDeleting(state: StatePartitions, topicIds: readonly Uuid[]): StatePartitions {
  return { ...withoutTopics(state, topicIds), deleting: new Set([...state.deleting, ...topicIds]) };
}

/** Keeps a topic that is being initialized again. */
export function withDeleted(state: StatePartitions, topicIds: readonly Uuid[]): StatePartitions {
  return { ...state, deleting: withoutTopics(state, topicIds).deleting };
}

export function withoutTopics(state: StatePartitions, topicIds: readonly Uuid[]): StatePartitions {
  const removed = new Set(topicIds);
  const keep = (all: TopicPartitions) => new Map([...all].filter(([topicId]) => !removed.has(topicId)));
  return {
    initializing: keep(state.initializing),
    initialized: keep(state.initialized),
    deleting: new Set([...state.deleting].filter((topicId) => !removed.has(topicId))),
  };
}

/** All topics that may have a state. */
export function topicsWithState({ initializing, initialized, deleting }: StatePartitions): Set<Uuid> {
  return new Set([...initializing.keys(), ...initialized.keys(), ...deleting]);
}
