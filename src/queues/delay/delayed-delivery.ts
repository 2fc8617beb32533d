import type { Problem, ProblemKind } from '../../base/problem.ts';
import { partitionName } from '../../base/units.ts';
import { DELAYED_DELIVERY_CONFIG } from '../../config/queues.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import {
  needsSchedule,
  PartitionSchedule,
  type ScheduleDependencies,
  type UndelayedRecords,
  type WaitingRecords,
} from './partition-schedule.ts';

const NOTHING_WAITS: WaitingRecords = { count: 0, nextDueMs: undefined, problem: undefined };

const LATE: ProblemKind = {
  check: 'delayed-records',
  severity: 'warning',
  summary: 'Delayed records cannot be delivered yet',
  remedy: 'Solve the problems of these partitions first. The leader keeps the records, and tries again.',
};

/** The schedules of this broker's replicas of topics with `sluice.delayed.delivery.enable`. */
export class DelayedDelivery {
  readonly #dependencies: ScheduleDependencies;
  readonly #schedules = new Map<ServedPartition, PartitionSchedule>();
  readonly #withoutConfig = new WeakSet<Partition>();
  #isClosed = false;

  constructor(dependencies: ScheduleDependencies) {
    this.#dependencies = dependencies;
  }

  /** Starts the schedule of a partition that needs one and has none. */
  onPartitionChanged(partition: Partition): void {
    if (!partition.log.config.delaysDelivery) this.#withoutConfig.add(partition);
    if (this.#isClosed || !needsSchedule(partition) || this.#schedules.has(partition)) return;
    const schedule = new PartitionSchedule(partition, this.#dependencies, this.#findUndelayed(partition));
    partition.log.marks.add(DELAYED_DELIVERY_CONFIG);
    this.#schedules.set(partition, schedule);
    void schedule.run().then(() => {
      this.#schedules.delete(partition);
      this.onPartitionChanged(partition);
    });
  }

  #findUndelayed(partition: Partition): UndelayedRecords | undefined {
    const { config, marks, endOffset } = partition.log;
    const isChangeSeen = this.#withoutConfig.delete(partition);
    // The workers of a queue get no copies, so nothing repeats for them.
    if (config.queue !== undefined) return undefined;
    if (!isChangeSeen)
      return marks.names.includes(DELAYED_DELIVERY_CONFIG) ? undefined : { endOffset, mayBeUpgrade: true };
    // A follower may hear of the change after it has copied later records.
    return partition.isLeader || partition.state.leader < 0 ? { endOffset, mayBeUpgrade: false } : undefined;
  }

  /** Exact at the leader, once it has read its log. */
  waiting(partition: ServedPartition): WaitingRecords {
    return this.#schedules.get(partition)?.waiting ?? NOTHING_WAITS;
  }

  *problems(): Iterable<Problem> {
    for (const [{ topic, partition }, { problem: message }] of this.#schedules) {
      if (message !== undefined) yield { kind: LATE, subject: partitionName(topic, partition), failure: { message } };
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const schedule of this.#schedules.values()) schedule.close();
  }
}
