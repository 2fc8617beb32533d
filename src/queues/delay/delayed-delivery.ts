import type { Problem, ProblemKind } from '../../base/problem.ts';
import { partitionName } from '../../base/units.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import {
  needsSchedule,
  PartitionSchedule,
  type ScheduleDependencies,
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
    // The workers of a queue get no copies, so nothing repeats for them.
    const isTurnedOn = this.#withoutConfig.delete(partition) && partition.log.config.queue === undefined;
    const undelayedTo = isTurnedOn && partition.isLeader ? partition.highWatermark : undefined;
    const schedule = new PartitionSchedule(partition, this.#dependencies, undelayedTo);
    this.#schedules.set(partition, schedule);
    void schedule.run().then(() => {
      this.#schedules.delete(partition);
      this.onPartitionChanged(partition);
    });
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
