import { suppressRepeats } from '../../base/logging/limited-logger.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import {
  needsSchedule,
  PartitionSchedule,
  type ScheduleDependencies,
  type WaitingRecords,
} from './partition-schedule.ts';

const NOTHING_WAITS: WaitingRecords = { count: 0, nextDueMs: undefined, problem: undefined };

/** The schedules of this broker's replicas of topics with `sluice.delayed.delivery.enable`. */
export class DelayedDelivery {
  readonly #dependencies: ScheduleDependencies;
  readonly #schedules = new Map<ServedPartition, PartitionSchedule>();
  #isClosed = false;

  constructor({ clock, logger }: ScheduleDependencies) {
    this.#dependencies = { clock, logger: suppressRepeats(logger, clock) };
  }

  /** Starts the schedule of a partition that needs one and has none. */
  onPartitionChanged(partition: Partition): void {
    if (this.#isClosed || !needsSchedule(partition) || this.#schedules.has(partition)) return;
    const schedule = new PartitionSchedule(partition, this.#dependencies);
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

  close(): void {
    this.#isClosed = true;
    for (const schedule of this.#schedules.values()) schedule.close();
  }
}
