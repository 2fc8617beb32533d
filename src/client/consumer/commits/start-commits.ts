import { type AssignedPartition, offsetsToCommit } from '../assignment/assigned-partition.ts';
import type { AssignedPartitions } from '../assignment/assigned-partitions.ts';
import type { OffsetManager } from './offset-manager.ts';

/**
 * Commits the start offsets of a consumer whose concurrent handlers each commit only their own partition. Otherwise a quiet
 * partition would never get an offset, and a restart at `latest` would skip the records written in between.
 *
 * The coordinator keeps the offset that it has received last. So a partition's start is committed before its first
 * transaction takes offsets and never after. Each topic has its own commit, so that a deleted one delays no other.
 */
export class StartCommits {
  readonly #assigned: AssignedPartitions;
  readonly #offsetManager: OffsetManager;
  readonly #inTransactions = new WeakSet<AssignedPartition>();
  readonly #inFlight = new Map<AssignedPartition, Promise<void>>();

  constructor(assigned: AssignedPartitions, offsetManager: OffsetManager) {
    this.#assigned = assigned;
    this.#offsetManager = offsetManager;
  }

  /** Returns what a transaction has to wait for before it sends the offset of this partition. */
  beforeTransaction(own: AssignedPartition): Promise<void> | undefined {
    if (!this.#offsetManager.startDependsOnTime) return undefined;
    const due = this.#assigned.all.filter(
      (each) =>
        !each.isLost &&
        !this.#inTransactions.has(each) &&
        !this.#inFlight.has(each) &&
        this.#offsetManager.needsStart(each),
    );
    this.#inTransactions.add(own);
    for (const partitions of Map.groupBy(due, ({ topic }) => topic).values()) this.#commit(partitions);
    return this.#inFlight.get(own);
  }

  #commit(partitions: readonly AssignedPartition[]): void {
    const committing = this.#offsetManager
      .tryCommit(offsetsToCommit(partitions, 'start'), { isStart: true })
      .then(() => {
        for (const each of partitions) this.#inFlight.delete(each);
      });
    for (const each of partitions) this.#inFlight.set(each, committing);
  }
}
