import { type AssignedPartition, offsetsToCommit } from './assigned-partition.ts';
import type { AssignedPartitions } from './assigned-partitions.ts';
import type { OffsetManager } from './offset-manager.ts';

/**
 * Commits the start offsets of a consumer whose concurrent handlers each commit only their own partition. Otherwise a quiet
 * partition would never get an offset, and a restart at `latest` would skip the records written in between.
 *
 * The coordinator keeps the offset that it has received last. So a partition's start is committed before its first
 * transaction takes offsets and never after, and each transaction waits for the start commits in flight. After a failure, as
 * with a deleted topic, a transaction waits only for the start of its own partition.
 */
export class StartCommits {
  readonly #assigned: AssignedPartitions;
  readonly #offsetManager: OffsetManager;
  readonly #inTransactions = new WeakSet<AssignedPartition>();
  readonly #pending = new Set<AssignedPartition>();
  #inFlight: Promise<void> | undefined;
  #hasFailed = false;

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
        !this.#pending.has(each) &&
        this.#offsetManager.needsStart(each),
    );
    this.#inTransactions.add(own);
    if (due.length > 0) this.#enqueue(due);
    return this.#hasFailed && !this.#pending.has(own) ? undefined : this.#inFlight;
  }

  #enqueue(partitions: readonly AssignedPartition[]): void {
    const commit = async (previous: Promise<void> | undefined): Promise<void> => {
      await previous;
      const owned = partitions.filter((each) => this.#assigned.get(each) === each);
      this.#hasFailed = !(await this.#offsetManager.tryCommit(offsetsToCommit(owned, 'start'), { isStart: true }));
      for (const each of partitions) this.#pending.delete(each);
      if (this.#inFlight === committing) this.#inFlight = undefined;
    };
    for (const each of partitions) this.#pending.add(each);
    const committing = commit(this.#inFlight);
    this.#inFlight = committing;
  }
}
