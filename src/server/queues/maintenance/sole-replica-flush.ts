/**
 * Flushes single-replica queues shortly after each write, since only the disk protects their jobs from a power failure.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Partition } from '../../replication/partition.ts';

/** Half of the one-second durability target. The other half is left for the flush itself. */
const FLUSH_DELAY_MS = 500;

interface Dependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly logs: { readonly previousBrokerEpoch: number; all(): Iterable<Partition['log']> };
}

export class SoleReplicaFlush {
  readonly #dependencies: Dependencies;
  readonly #stops = new Map<Partition, () => void>();
  readonly #written = new Set<Partition>();
  /** The logs that were loaded after an unclean shutdown. */
  #recovered = new WeakSet<Partition['log']>();
  #timer: Timer | undefined;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  onLogsLoaded(): void {
    const { logs } = this.#dependencies;
    if (logs.previousBrokerEpoch < 0) this.#recovered = new WeakSet(logs.all());
  }

  onPartitionChanged(partition: Partition): void {
    if (partition.log.config.queue === undefined || !partition.isLeader || partition.state.replicas.length > 1) {
      this.onPartitionRemoved(partition);
    } else if (!this.#stops.has(partition)) {
      this.#warnAfterCrash(partition);
      this.#stops.set(
        partition,
        partition.reader.onReadable(() => this.#flushSoon(partition)),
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

  #warnAfterCrash({ log }: Partition): void {
    if (!this.#recovered.delete(log) || log.config.flushMessages === 1) return;
    this.#dependencies.logger.warn(
      'Unclean shutdown: if the machine crashed or lost power, this single-replica queue may have lost its last second of writes',
      {
        topic: log.topic,
        partition: log.partition,
        remedy:
          'Check the most recently added jobs. To prevent such losses, add replicas or set the topic config flush.messages=1.',
      },
    );
  }

  #flushSoon(partition: Partition): void {
    this.#written.add(partition);
    this.#timer ??= this.#dependencies.clock.after(FLUSH_DELAY_MS, () => {
      this.#timer = undefined;
      for (const { log } of this.#written) {
        // A log reports its own flush failure and goes offline.
        if (log.failure === undefined && log.recoveryPoint < log.endOffset) log.flush().catch(() => undefined);
      }
      this.#written.clear();
    });
  }
}
