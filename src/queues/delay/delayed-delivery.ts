import type { Timer } from '../../base/clock.ts';
import { suppressRepeats } from '../../base/logging/limited-logger.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ServedPartition } from '../../replication/served-partition.ts';
import {
  needsSchedule,
  PartitionSchedule,
  type ScheduleDependencies,
  type WaitingRecords,
} from './partition-schedule.ts';

const CHECK_INTERVAL_MS = 500;
const NOTHING_WAITS: WaitingRecords = { count: 0, nextDueMs: undefined, problem: undefined };

/** The schedules of this broker's replicas of topics with `sluice.delayed.delivery.enable`. */
export class DelayedDelivery {
  readonly #dependencies: ScheduleDependencies;
  readonly #schedules = new Map<ServedPartition, PartitionSchedule>();
  #timer: Timer | undefined;

  constructor({ clock, logger }: ScheduleDependencies) {
    this.#dependencies = { clock, logger: suppressRepeats(logger, clock) };
  }

  start(replicas: { partitions(): Iterable<Partition> }): void {
    this.#timer = this.#dependencies.clock.every(CHECK_INTERVAL_MS, () => {
      for (const partition of replicas.partitions()) this.#check(partition);
    });
  }

  /** Starts the schedule of a partition that needs one and has none. */
  #check(partition: Partition): void {
    if (!needsSchedule(partition) || this.#schedules.has(partition)) return;
    const schedule = new PartitionSchedule(partition, this.#dependencies);
    this.#schedules.set(partition, schedule);
    void schedule.run().then(() => this.#schedules.delete(partition));
  }

  /** Exact at the leader, once it has read its log. */
  waiting(partition: ServedPartition): WaitingRecords {
    return this.#schedules.get(partition)?.waiting ?? NOTHING_WAITS;
  }

  close(): void {
    this.#timer?.cancel();
    for (const schedule of this.#schedules.values()) schedule.close();
  }
}
