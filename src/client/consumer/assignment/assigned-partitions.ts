/** The assigned partitions and their state. This file does no I/O. */

import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { OffsetToCommit } from '../../cluster/committed-offsets.ts';
import { AssignedPartition } from './assigned-partition.ts';

export class AssignedPartitions {
  /** The application paused all partitions while it had none, so the next assignment starts paused. */
  isNextPaused = false;
  readonly #byName = new Map<string, AssignedPartition>();
  /** Partitions revoked in the current rebalance. Any that are assigned again keep their paused state. */
  readonly #released = new Map<string, AssignedPartition>();
  #hasEnds: boolean;
  readonly #checksStart: boolean;
  #hasRemovedOpenRecords = false;

  constructor({ hasEnds, checksStart }: { readonly hasEnds: boolean; readonly checksStart: boolean }) {
    this.#checksStart = checksStart;
    this.#hasEnds = hasEnds;
  }

  /** Whether reading stops at the end offset that each partition had when it was assigned. */
  get hasEnds(): boolean {
    return this.#hasEnds;
  }

  removeEnds(): void {
    this.#hasEnds = false;
    for (const each of this.#byName.values()) each.removeEnd();
  }

  get all(): readonly AssignedPartition[] {
    return [...this.#byName.values()];
  }

  get count(): number {
    return this.#byName.size;
  }

  get(topicPartition: TopicPartition): AssignedPartition | undefined {
    return this.#byName.get(partitionName(topicPartition.topic, topicPartition.partition));
  }

  add(topicPartition: TopicPartition): AssignedPartition {
    const name = partitionName(topicPartition.topic, topicPartition.partition);
    const paused = this.#released.get(name)?.paused ?? this.isNextPaused;
    const end = this.#hasEnds ? undefined : Infinity;
    const assigned = new AssignedPartition(topicPartition, { end, paused, checksStart: this.#checksStart });
    this.#byName.set(name, assigned);
    return assigned;
  }

  remove(topicPartition: TopicPartition): void {
    if (this.get(topicPartition)?.progress.hasOpenRecords === true) this.#hasRemovedOpenRecords = true;
    this.#byName.delete(partitionName(topicPartition.topic, topicPartition.partition));
  }

  /** Removes a partition that the next assignment may return. */
  release(assigned: AssignedPartition): void {
    this.remove(assigned);
    this.#released.set(partitionName(assigned.topic, assigned.partition), assigned);
  }

  /** Adds the partitions of an assignment, which ends the rebalance. */
  addAssignment(partitions: readonly TopicPartition[]): AssignedPartition[] {
    const added = partitions.map((each) => this.add(each));
    this.#released.clear();
    if (added.length > 0) this.isNextPaused = false;
    return added;
  }

  /** The assigned and the released partitions. */
  get pausable(): readonly AssignedPartition[] {
    return [...this.#byName.values(), ...this.#released.values()];
  }

  /** Returns false if the partition is neither assigned nor released. */
  setPaused({ topic, partition }: TopicPartition, paused: boolean): boolean {
    const name = partitionName(topic, partition);
    const assigned = this.#byName.get(name) ?? this.#released.get(name);
    assigned?.setPaused(paused);
    return assigned !== undefined;
  }

  /** Whether another member may process records that were delivered here since the last transaction. */
  get hasLostOpenRecords(): boolean {
    return this.#hasRemovedOpenRecords || this.all.some(({ isLost, progress }) => isLost && progress.hasOpenRecords);
  }

  /** The transaction of all delivered records has ended. */
  closeRecords(): void {
    this.#hasRemovedOpenRecords = false;
    for (const each of this.#byName.values()) each.progress.closeRecords();
  }

  /** Ties offsets to the records that the program has read: adds the topic ID and the leader epoch where they are missing. */
  withOrigins(offsets: readonly OffsetToCommit[]): OffsetToCommit[] {
    return offsets.map((each) => {
      const assigned = this.get(each);
      if (assigned === undefined) return each;
      const { offset, leaderEpoch: given = -1 } = each;
      const leaderEpoch = given < 0 ? assigned.progress.epochs.before(offset) : given;
      return { topicId: assigned.topicId, ...each, leaderEpoch };
    });
  }

  /** Copies without the state, for callers outside of the consumer. */
  topicPartitions(): TopicPartition[] {
    return this.all.map(({ topic, partition }) => ({ topic, partition }));
  }
}
