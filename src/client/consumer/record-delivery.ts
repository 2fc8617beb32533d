/**
 * Delivers fetched batches to the program, whole or record by record. Tracks what the program is processing, and
 * since when.
 */
import type { Clock } from '../../common/base/clock.ts';
import type { Offset } from '../../common/base/units.ts';
import { CorruptRecords } from '../../common/records/corrupt-records.ts';
import type { RecordCursor } from '../../common/records/record-cursor.ts';
import {
  type AssignedPartition,
  type AssignedPartitions,
  applyReset,
  type InProgress,
  markProcessed,
  type PartialBatch,
  skipGaps,
  startAt,
} from './assigned-partitions.ts';
import type { FetchedBatch } from './fetched-batch.ts';
import { corruptBatchError, type Fetcher } from './fetcher.ts';
import type { OffsetToCommit } from './group/committed-offsets.ts';
import { isFinished, readPosition } from './read-position.ts';

/** Creates the record that the program gets. The record must not depend on the cursor, which moves on. */
export type MakeRecord<R> = (batch: FetchedBatch, cursor: RecordCursor) => R;

/**
 * Delivery yields to the event loop after this time. Otherwise a program that always finds a buffered record would
 * starve timers and sockets.
 */
const MAX_TURN_MS = 15;
/**
 * While the program processes this many records in under a millisecond, the clock is read once for all of them. Reading
 * the clock costs a tenth as much as delivering a small record.
 */
const RECORDS_PER_CLOCK_READING = 16;

/** A record that a handler processes while the program reads records of other partitions. */
export interface HandledRecord {
  readonly batch: FetchedBatch;
  readonly offset: Offset;
  /** Whether another member may process the record already, or soon. Then there is no point in another attempt. */
  readonly isRevoked: boolean;
  /** The record is processed. The next record of the partition can be delivered. */
  finish(): void;
  /** The record is not processed. The next loop starts with it. */
  giveUp(): void;
}

interface BatchInDelivery extends PartialBatch {
  /** Undefined before the first record. */
  cursor: RecordCursor | undefined;
  readonly inProgress: InProgress;
}

export class RecordDelivery<R> {
  /** Whether the program waits for a record. */
  isWaiting = false;
  /** Holds back all records while it returns false for the next batch. It may throw an error that ends the consumer. */
  isReady: ((batch: FetchedBatch) => boolean) | undefined;
  readonly #clock: Clock;
  readonly #fetcher: Fetcher;
  readonly #assigned: AssignedPartitions;
  readonly #makeRecord: MakeRecord<R>;
  #open: BatchInDelivery | undefined;
  /** Partly delivered batches of paused and held partitions. */
  #pausedBatches: BatchInDelivery[] = [];
  #inProgress: InProgress | undefined;
  /** Records that handlers process, at most one of each partition. */
  readonly #handled = new Set<InProgress>();
  #waitingForProcessed: (() => void)[] = [];
  /** When the program last asked for a record; undefined if the clock was not read then. */
  #lastCallMs: number | undefined;
  #clockReadMs = -Infinity;
  #callsWithoutClock = 0;
  #turnBeganMs = -Infinity;

  constructor(clock: Clock, fetcher: Fetcher, assigned: AssignedPartitions, make: MakeRecord<R>) {
    this.#clock = clock;
    this.#makeRecord = make;
    this.#fetcher = fetcher;
    this.#assigned = assigned;
    this.#lastCallMs = clock.monotonicMs();
  }

  /**
   * The program asks for more, so the last record or batch is processed. Returns true if the event loop should run
   * first.
   */
  onNextCall(): boolean {
    if (this.#inProgress !== undefined) markProcessed(this.#inProgress);
    this.clearInProgress();
    if (this.#callsWithoutClock > 0) {
      this.#callsWithoutClock--;
      this.#lastCallMs = undefined;
      return false;
    }
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#clockReadMs < 1) this.#callsWithoutClock = RECORDS_PER_CLOCK_READING - 1;
    this.#clockReadMs = nowMs;
    this.#lastCallMs = nowMs;
    return nowMs - this.#turnBeganMs > MAX_TURN_MS;
  }

  /**
   * The program commits everything that was delivered. Marks it as processed, so that no automatic commit sets a lower
   * offset.
   */
  markDeliveredProcessed(): void {
    if (this.#inProgress !== undefined) markProcessed(this.#inProgress);
    for (const assigned of this.#assigned.all) {
      const left = assigned.unconfirmed;
      if (left !== undefined && left.next === assigned.delivered) markProcessed(left);
      assigned.unconfirmed = undefined;
    }
  }

  /** The loop of the program has ended. It is unknown whether the last record or batch was processed. */
  endLoop(): void {
    const last = this.#inProgress;
    if (last !== undefined && last.assigned.processed !== last.next) last.assigned.unconfirmed = last;
    this.clearInProgress();
  }

  /** The program commits these offsets itself. Records before them count as processed. */
  markProcessedBefore(offsets: readonly OffsetToCommit[]): void {
    for (const { offset, ...topicPartition } of offsets) {
      const assigned = this.#assigned.get(topicPartition);
      if (assigned === undefined) continue;
      const last = this.#inProgress?.assigned === assigned ? this.#inProgress : assigned.unconfirmed;
      if (last === undefined || offset < last.next) continue;
      markProcessed(last);
      assigned.unconfirmed = undefined;
    }
  }

  /** A new loop of the program starts with the record or batch at which the last one ended, unless that was committed. */
  redeliverUnconfirmed(): void {
    for (const assigned of this.#assigned.all) {
      const last = assigned.unconfirmed;
      assigned.unconfirmed = undefined;
      if (last === undefined || assigned.isRevoked || assigned.position !== last.position) continue;
      const { position, batch, first, leaderEpoch } = last;
      this.discard(assigned);
      assigned.delivered = first;
      if (!batch.isIntact()) {
        this.#refetch(assigned);
        continue;
      }
      const rest = first > batch.baseOffset ? batch.from(first) : batch;
      const inProgress = { assigned, position, batch: rest, first, next: first, leaderEpoch };
      this.#pausedBatches.push({ assigned, position, batch: rest, cursor: undefined, inProgress });
    }
  }

  /** Ends waiting for the record or batch in progress, whether it was processed or not. */
  clearInProgress(): void {
    this.#inProgress = undefined;
    this.#notifyProcessed();
  }

  /** Like `clearInProgress`, and also for the records that handlers process. */
  clearAll(): void {
    this.#handled.clear();
    this.clearInProgress();
  }

  #notifyProcessed(): void {
    if (this.#waitingForProcessed.length === 0) return;
    for (const resolve of this.#waitingForProcessed.splice(0)) resolve();
  }

  /** Passes the last delivered record to a handler, so that the program can ask for records of other partitions. */
  handOver(): HandledRecord {
    const record = this.#inProgress;
    if (record === undefined) throw new Error('no record was delivered');
    this.#inProgress = undefined;
    this.#handled.add(record);
    record.position.isHeld = true;
    const { assigned, position } = record;
    const end = (settle: () => void): void => {
      position.isHeld = false;
      if (!this.#handled.delete(record)) return;
      settle();
      this.#notifyProcessed();
      this.#fetcher.wakeReader();
    };
    return {
      batch: record.batch,
      offset: record.first,
      get isRevoked() {
        return assigned.isRevoked || assigned.isLost;
      },
      finish: () => end(() => markProcessed(record)),
      giveUp: () =>
        end(() => {
          assigned.unconfirmed = record;
        }),
    };
  }

  /** Resolves when the program is not processing records of these partitions. */
  async whenProcessed(partitions: readonly AssignedPartition[]): Promise<void> {
    const isProcessing = (): boolean =>
      [this.#inProgress, ...this.#handled].some((each) => each !== undefined && partitions.includes(each.assigned));
    while (isProcessing()) {
      await new Promise<void>((resolve) => this.#waitingForProcessed.push(resolve));
    }
  }

  /** Resets the time that counts against `maxPollIntervalMs`. */
  touch(): void {
    this.#lastCallMs = this.#clock.monotonicMs();
  }

  /**
   * How long the program has been processing the last record or batch. If the clock was not read when it asked for that, the
   * time counts from the first call of this method.
   */
  processingMs(): number {
    if (this.isWaiting) return 0;
    const nowMs = this.#clock.monotonicMs();
    this.#lastCallMs ??= nowMs;
    return nowMs - this.#lastCallMs;
  }

  async yieldToEventLoop(): Promise<void> {
    await new Promise<void>((resolve) => this.#clock.afterTurn(resolve));
    this.#turnBeganMs = this.#clock.monotonicMs();
  }

  /**
   * The next record; undefined if none is buffered. Throws a PartitionError, after which the partition continues at
   * the same position.
   */
  takeRecord(): R | undefined {
    for (;;) {
      const open = this.#currentBatch();
      if (open === undefined) return undefined;
      const record = this.#nextRecord(open);
      if (record !== undefined) return record;
      this.#open = undefined;
    }
  }

  #nextRecord(open: BatchInDelivery): R | undefined {
    const { batch } = open;
    try {
      open.cursor ??= batch.cursor();
      const { cursor } = open;
      while (cursor.next()) {
        if (!batch.includes(cursor.offset)) continue;
        this.#onDelivered(open, cursor.offset, cursor.offset + 1);
        return this.#makeRecord(batch, cursor);
      }
      return undefined;
    } catch (error) {
      if (!(error instanceof CorruptRecords)) throw error;
      this.#open = undefined;
      this.#refetch(open.assigned);
      throw corruptBatchError(batch, error);
    }
  }

  /** The buffered batches cannot be used. Fetches again from the program's position. */
  #refetch(assigned: AssignedPartition): void {
    if (assigned.position !== undefined) this.#fetcher.drop([assigned.position]);
    const { checkpoint } = assigned;
    startAt(assigned, readPosition(assigned, assigned.delivered, assigned.end));
    // An aborted transaction must still return to its first record.
    assigned.checkpoint = checkpoint;
    this.#fetcher.add([assigned.position!]);
  }

  /** The next batch, or the rest of one whose first records were delivered. Throws like `takeRecord`. */
  takeBatch(): FetchedBatch | undefined {
    const open = this.#currentBatch();
    if (open === undefined) return undefined;
    this.#open = undefined;
    const { assigned, batch } = open;
    const rest = assigned.delivered > batch.baseOffset ? batch.from(assigned.delivered) : batch;
    this.#onDelivered(open, rest === batch ? batch.baseOffset : assigned.delivered, batch.lastOffset + 1);
    return rest;
  }

  /**
   * The batch whose records are being delivered. Moves on to another one if its partition is paused, revoked or at
   * another position.
   */
  #currentBatch(): BatchInDelivery | undefined {
    for (;;) {
      this.#open ??= this.#takeResumed() ?? this.#takeFetched();
      const open = this.#open;
      if (open === undefined) return undefined;
      if (open.assigned.isRevoked || open.assigned.position !== open.position) {
        // Otherwise `skipGaps` would take the rest of the batch for offsets without records, and they would be committed.
        this.#fetcher.drop([open.position]);
        this.#open = undefined;
      } else if (open.assigned.paused || open.position.isHeld) {
        this.#pausedBatches.push(open);
        this.#open = undefined;
      } else return open.cursor !== undefined || this.isReady?.(open.batch) !== false ? open : undefined;
    }
  }

  /** Whether the partition is read to its end and all of its records are delivered. */
  isAtEnd(assigned: AssignedPartition): boolean {
    const { position } = assigned;
    if (position === undefined || !isFinished(position) || assigned.end === undefined) return false;
    if (position.bufferedBytes > 0 || position.hasPendingFailure || position.isHeld) return false;
    return this.#open?.assigned !== assigned && !this.#pausedBatches.some((each) => each.assigned === assigned);
  }

  #takeResumed(): BatchInDelivery | undefined {
    const at = this.#pausedBatches.findIndex(
      ({ assigned, position }) => (!assigned.paused && !position.isHeld) || assigned.isRevoked,
    );
    return at < 0 ? undefined : this.#pausedBatches.splice(at, 1)[0];
  }

  #takeFetched(): BatchInDelivery | undefined {
    for (;;) {
      const found = this.#fetcher.take();
      if (found === undefined) return undefined;
      if (found.kind === 'failure') throw found.failure;
      const { position } = found;
      const assigned = this.#assigned.get(position);
      // The partition was revoked, or the program called seek, after this batch was fetched.
      if (assigned?.position !== position) continue;
      if (found.kind === 'reset') {
        applyReset(assigned, found.to);
        continue;
      }
      const { batch } = found;
      const { baseOffset: first, leaderEpoch } = batch;
      const inProgress = { assigned, position, batch, first, next: first, leaderEpoch };
      return { assigned, position, batch, cursor: undefined, inProgress };
    }
  }

  #onDelivered({ assigned, inProgress }: BatchInDelivery, first: Offset, next: Offset): void {
    assigned.delivered = next;
    assigned.hasOpenRecords = true;
    inProgress.first = first;
    inProgress.next = next;
    this.#inProgress = inProgress;
  }

  /** Discards partly delivered batches of a partition that is revoked or continues at another position. */
  discard(assigned: AssignedPartition): void {
    if (this.#open?.assigned === assigned) this.#open = undefined;
    this.#pausedBatches = this.#pausedBatches.filter((each) => each.assigned !== assigned);
    if (this.#inProgress?.assigned === assigned) this.clearInProgress();
  }

  /** See `skipGaps` in assigned-partitions.ts. */
  skipGaps(partitions: readonly AssignedPartition[] = this.#assigned.all): void {
    for (const assigned of partitions) {
      const open = this.#pausedBatches.find((each) => each.assigned === assigned) ?? this.#open;
      if (!assigned.isRevoked || open?.assigned !== assigned) skipGaps(assigned, this.#inProgress, open);
    }
  }

  /** Offsets after everything that was delivered, processed or not. */
  deliveredOffsets(): OffsetToCommit[] {
    this.skipGaps();
    return this.#assigned.all
      .filter(({ delivered, committed }) => delivered >= 0 && delivered !== committed)
      .map((assigned) => {
        const { topic, partition, delivered: offset } = assigned;
        const inProgress = this.#inProgress?.assigned === assigned ? this.#inProgress : undefined;
        return { topic, partition, offset, leaderEpoch: inProgress?.leaderEpoch ?? assigned.processedEpoch };
      });
  }
}
