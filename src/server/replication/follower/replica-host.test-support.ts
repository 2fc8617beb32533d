/** Real partitions on a simulated disk, with ways to stall or break their logs. */

import assert from 'node:assert/strict';
import { setImmediate } from 'node:timers/promises';
import type { LogFields, Logger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import { preload } from '../../storage/log/log.test-support.ts';
import { Log } from '../../storage/log/log.ts';
import { createLog } from '../../storage/recovery/open-log.ts';
import { withSchedulers } from '../../storage/schedulers.ts';
import { SharedFrames } from '../../system/file-threads/shared-frames.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { BusyFollowers } from '../leader/busy-followers.ts';
import { Partition } from '../partition.ts';
import type { PartitionState } from '../partition-state.ts';
import { SOLE_REPLICA } from '../sole-replica.test-support.ts';

export const TOPIC_ID = 'qqqqqqqqqqqqqqqqqqqqqg';
export const EPOCH = 5;

export interface PartitionSpec extends Partial<PartitionState> {
  /** The leader epoch of each record in the log. */
  readonly epochs?: readonly number[];
  readonly disk?: string;
  readonly config?: object;
  readonly minInSyncReplicas?: number;
}

/** Broker 1. By default, its partitions are in-sync followers of broker 2. */
export class ReplicaHost {
  readonly clock = new SimulatedClock();
  /** Enabled before any component asks for them. */
  readonly sharedFrames = SharedFrames.of(this.clock, { totalBytes: 16 * 2 ** 20, minBytes: 256 * 1024 });
  readonly busyFollowers = new BusyFollowers();
  /** The epoch with which the other brokers are registered. */
  peerEpoch = 20;
  readonly #lines: { readonly level: string; readonly fields: LogFields }[] = [];
  readonly logger: Logger = this.#loggerWith({});
  readonly #fileSystem = new SimulatedDisk({ random: seededRandom(1) }).boot();
  #partitionCount = 0;

  /** Creates the next partition of topic `t`. */
  partition({ epochs = [], disk = '/a', minInSyncReplicas = 1, config, ...state }: PartitionSpec = {}): Partition {
    const log = this.log(this.#partitionCount++, disk);
    log.setConfig({ ...log.config, ...config });
    const batches = epochs.map((leaderEpoch, offset) => batch(offset, { leaderEpoch }));
    preload(log, batches);
    const initial = { leader: 2, leaderEpoch: EPOCH, partitionEpoch: 0, replicas: [1, 2, 3], inSyncReplicas: [1, 2] };
    const brokers = { localBrokerEpoch: () => 10, epochOf: () => this.peerEpoch, isActive: () => true };
    return new Partition(
      { topicId: TOPIC_ID, log, brokerId: 1, state: { ...initial, ...state }, minInSyncReplicas },
      { ...SOLE_REPLICA, clock: this.clock, busyFollowers: this.busyFollowers, brokers },
    );
  }

  log(partition: number, disk: string): Log {
    return createLog(
      { directory: `${disk}/t-${partition}`, topic: 't', partition, config: testLogConfig },
      withSchedulers({
        fileSystem: this.#fileSystem,
        clock: this.clock,
        logger: SOLE_REPLICA.logger,
        random: seededRandom(1),
      }),
    );
  }

  /** Runs everything that does not wait for a timer. */
  async settle(): Promise<void> {
    do await setImmediate();
    while (this.clock.endTurn());
  }

  async advance(ms: number): Promise<void> {
    const untilMs = this.clock.monotonicMs() + ms;
    do await this.settle();
    while (this.clock.fireNext(untilMs));
    this.clock.advance(untilMs - this.clock.monotonicMs());
  }

  /** One field of each message that was logged at this level. */
  logged(level: 'info' | 'warn' | 'error', field = 'reason'): unknown[] {
    return this.#lines.filter((line) => line.level === level).map(({ fields }) => fields[field]);
  }

  #loggerWith(shared: LogFields): Logger {
    const at = (level: string) => (_: string, fields?: LogFields) =>
      void this.#lines.push({ level, fields: { ...shared, ...fields } });
    const withFields = (fields: LogFields) => this.#loggerWith({ ...shared, ...fields });
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), with: withFields };
  }
}

/** A batch of exactly `bytes` bytes with one record. */
export function batch(baseOffset: number, { leaderEpoch = EPOCH, bytes = 100 } = {}): Buffer {
  const build = (valueBytes: number) =>
    buildBatch({ baseOffset, leaderEpoch, records: [{ key: null, value: Buffer.alloc(valueBytes), timestamp: 1 }] });
  const overhead = bytes < 120 ? 68 : bytes < 8200 ? 70 : 72;
  const built = build(bytes - overhead);
  assert.equal(built.length, bytes);
  return built;
}

export function updateState(partition: Partition, changes: Partial<PartitionState>): void {
  partition.update({ ...partition.state, partitionEpoch: partition.state.partitionEpoch + 1, ...changes });
}

/** Shadows properties, including getters. */
export function override(target: object, values: Readonly<Record<string, unknown>>): void {
  for (const [name, value] of Object.entries(values))
    Object.defineProperty(target, name, { value, configurable: true });
}

/** Appends stay unwritten until the result is resolved, as with a slow writer thread. */
export function holdWrites({ log }: Partition): PromiseWithResolvers<void> {
  const hold = Promise.withResolvers<void>();
  const parts = Log.partsOf(log);
  override(parts, { writer: { isFull: false, backlog: { bytes: 0 } } });
  parts.writes.blockUntil(hold.promise.then(() => override(parts, { writer: undefined })));
  return hold;
}

/** The next append requires an fsync, as with flush.messages. Settling the result ends that fsync. */
export function holdNextFlush({ log }: Partition): PromiseWithResolvers<void> {
  const flush = Promise.withResolvers<void>();
  const pending = [flush.promise];
  override(Log.partsOf(log).commits, { commitIfDue: () => pending.shift() });
  return flush;
}

export function failLog({ log }: Partition): void {
  Log.partsOf(log).health.fail(new Error('EIO'), 'append');
}

/** Gives the partition a replication throttle that the test controls. */
export function throttle(partition: Partition, side: 'leader' | 'follower'): { isExceeded: boolean; bytes: number } {
  const quota = { isExceeded: true, bytes: 0 };
  const record = (bytes: number) => {
    quota.bytes += bytes;
  };
  override(partition, { throttle: { [side]: { isExceeded: () => quota.isExceeded, record } } });
  return quota;
}
