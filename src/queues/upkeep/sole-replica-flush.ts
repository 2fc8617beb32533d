/** Without a second replica, only the disk protects accepted jobs from a power failure. */
import type { Clock, Timer } from '../../base/clock.ts';
import type { Partition } from '../../replication/partition.ts';

/** The flush itself gets the other half of a second. */
const FLUSH_DELAY_MS = 500;

export class SoleReplicaFlush {
  readonly #clock: Clock;
  readonly #stops = new Map<Partition, () => void>();
  readonly #written = new Set<Partition>();
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  onPartitionChanged(partition: Partition): void {
    if (partition.log.config.queue === undefined || !partition.isLeader || partition.state.replicas.length > 1) {
      this.onPartitionRemoved(partition);
    } else if (!this.#stops.has(partition)) {
      this.#stops.set(
        partition,
        partition.onReadable(() => this.#flushSoon(partition)),
      );
      this.#flushSoon(partition);
    }
  }

  onPartitionRemoved(partition: Partition): void {
    this.#stops.get(partition)?.();
    this.#stops.delete(partition);
    this.#written.delete(partition);
  }

  close(): void {
    this.#timer?.cancel();
    for (const partition of this.#stops.keys()) this.onPartitionRemoved(partition);
  }

  #flushSoon(partition: Partition): void {
    this.#written.add(partition);
    this.#timer ??= this.#clock.after(FLUSH_DELAY_MS, () => {
      this.#timer = undefined;
      for (const { log } of this.#written) {
        // A log whose flush fails reports that itself, and goes offline.
        if (log.failure === undefined && log.recoveryPoint < log.endOffset) log.flush().catch(() => undefined);
      }
      this.#written.clear();
    });
  }
}
