/**
 * Delivers fetched batches to the program, whole or record by record. Tracks what the program is processing, and
 * since when.
 */

import type { Clock } from '../../../common/base/clock.ts';
import { type Offset, partitionName } from '../../../common/base/units.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import type { ClientLog } from '../../base/client-log.ts';
import { PartitionError } from '../../base/errors.ts';
import type { EventLoopBudget } from '../../base/event-loop-budget.ts';
import type { OffsetToCommit } from '../../cluster/committed-offsets.ts';
import type { AssignedPartition, InProgress, PartialBatch } from '../assignment/assigned-partition.ts';
import type { AssignedPartitions } from '../assignment/assigned-partitions.ts';
import type { Delay } from '../consumer-health.ts';
import { claimTurn } from '../fetching/fetch-buffer.ts';
import { corruptBatchError } from '../fetching/fetch-errors.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';
import type { Fetcher } from '../fetching/fetcher.ts';
import { JoinedBatch, joinBatches, partsOf } from '../fetching/joined-batch.ts';
import { isFinished, type ReadPosition } from '../fetching/read-position.ts';
import { type HandledRecord, HandledRecords } from '../handlers/handled-records.ts';
import type { BatchSizer } from './batch-sizer.ts';
import { KeptBatches } from './kept-batches.ts';

/** Creates the record that the program gets. The record must not depend on the cursor, which moves on. */
export type MakeRecord<R> = (batch: FetchedBatch, cursor: RecordCursor) => R;

/**
 * While the program processes this many records in under a millisecond, the clock is read once for all of them. Reading
 * the clock costs a tenth as much as delivering a small record.
 */
const RECORDS_PER_CLOCK_READING = 16;

/** A record for a handler of `run`. */
export interface HandedOver<R> {
  readonly record: R;
  readonly handled: HandledRecord;
}

/** Collects consecutive records of one partition for a batch handler. */
export interface RecordCollector<R> {
  readonly handled: HandledRecord;
  /** Whether a record of this stored batch would fit. */
  hasRoomFor(batch: FetchedBatch): boolean;
  add(record: R, batch: FetchedBatch): void;
}

interface BatchInDelivery extends PartialBatch {
  /** Undefined before the first record. */
  cursor: RecordCursor | undefined;
  readonly inProgress: InProgress;
  /** The batch continues when the fetch buffer says so. */
  awaitsTurn: boolean;
}

export interface DeliveryParts {
  readonly clock: Clock;
  readonly log: ClientLog;
  readonly budget: EventLoopBudget;
  readonly fetcher: Fetcher;
  readonly assigned: AssignedPartitions;
}

export class RecordDelivery<R> {
  /** Whether the program waits for a record. */
  isWaiting = false;
  /** Holds back all records while it returns false for the next batch. It may throw an error that ends the consumer. */
  isReady: ((batch: FetchedBatch) => boolean) | undefined;
  readonly handled: HandledRecords;
  readonly kept = new KeptBatches(() => this.#notifyProcessed());
  readonly #clock: Clock;
  readonly #budget: EventLoopBudget;
  readonly #fetcher: Fetcher;
  readonly #assigned: AssignedPartitions;
  readonly #makeRecord: MakeRecord<R>;
  #open: BatchInDelivery | undefined;
  /** Partly delivered batches of partitions that are paused, held or waiting for their turn. */
  #pausedBatches: BatchInDelivery[] = [];
  #inProgress: InProgress | undefined;
  /** An error that `takeFurtherBatch` encountered. It is thrown to the application after the transaction. */
  #postponed: { readonly error: unknown } | undefined;
  /** Since when `isReady` holds back the next batch. */
  #notReadySinceMs: number | undefined;
  #waitingForProcessed: (() => void)[] = [];
  /** When the program last asked for a record; undefined if the clock was not read then. */
  #lastCallMs: number | undefined;
  #clockReadMs = -Infinity;
  /** The latest clock reading, against which the turns of partitions are measured. */
  #turnClockMs = -Infinity;
  #callsWithoutClock = 0;

  constructor({ clock, log, budget, fetcher, assigned }: DeliveryParts, make: MakeRecord<R>) {
    this.handled = new HandledRecords(log, {
      rewind: (assigned) => {
        this.discard(assigned);
        this.#refetch(assigned);
      },
      onSettled: () => this.#notifyProcessed(),
      wakeReader: () => this.#fetcher.wakeReader(),
    });
    this.#budget = budget;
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
    this.#clockReadMs = this.#turnClockMs = nowMs;
    this.#lastCallMs = nowMs;
    return this.#budget.isSpent(nowMs);
  }

  /**
   * The program commits everything that was delivered. Marks it as processed, so that no automatic commit sets a lower
   * offset.
   */
  markDeliveredProcessed(): void {
    if (this.#inProgress !== undefined) markProcessed(this.#inProgress);
    const own = this.handled.ofCaller();
    if (own !== undefined) markProcessed(own);
    for (const { progress } of this.#assigned.all) progress.confirmDelivered();
  }

  /** The loop of the program has ended. It is unknown whether the last record or batch was processed. */
  endLoop(): void {
    this.#inProgress?.assigned.progress.onLoopEnded(this.#inProgress);
    this.clearInProgress();
  }

  /** The program commits these offsets itself. Records before them count as processed. */
  markProcessedBefore(offsets: readonly OffsetToCommit[]): void {
    for (const { offset, ...topicPartition } of offsets) {
      const assigned = this.#assigned.get(topicPartition);
      if (assigned === undefined) continue;
      const last =
        this.#inProgress?.assigned === assigned
          ? this.#inProgress
          : (assigned.progress.unconfirmed ?? this.handled.onlyRecordOf(assigned));
      assigned.progress.confirmBefore(offset, last);
    }
  }

  /** A new loop of the program starts with the record or batch at which the last one ended, unless that was committed. */
  redeliverUnconfirmed(): void {
    for (const assigned of this.#assigned.all) {
      const last = assigned.progress.takeUnconfirmed();
      if (last === undefined || assigned.isRevoked || assigned.position !== last.position) continue;
      const { position, first, leaderEpoch } = last;
      const [batch, ...others] = partsOf(last.batch);
      this.discard(assigned);
      assigned.progress.redeliverFrom(first);
      if (others.length > 0 || !batch?.isIntact()) {
        this.#refetch(assigned);
        continue;
      }
      const rest = first > batch.baseOffset ? batch.from(first) : batch;
      const inProgress = { assigned, position, batch: rest, first, next: first, leaderEpoch };
      this.#pausedBatches.push({ assigned, position, batch: rest, cursor: undefined, inProgress, awaitsTurn: false });
    }
  }

  /** Ends waiting for the record or batch in progress, whether it was processed or not. */
  clearInProgress(): void {
    this.#inProgress = undefined;
    this.#notifyProcessed();
  }

  /** Stops waiting for the application and its handlers. No commit advances past their unfinished records. */
  abandon(): void {
    this.handled.abandon();
    this.kept.giveBack();
    this.endLoop();
  }

  #notifyProcessed(): void {
    if (this.#waitingForProcessed.length === 0) return;
    for (const resolve of this.#waitingForProcessed.splice(0)) resolve();
  }

  /** Like `takeRecord`, but the record counts as processed only after the handler has finished. */
  takeForHandler(maxWaiting: number): HandedOver<R> | undefined {
    const record = this.takeRecord();
    if (record === undefined) return undefined;
    const handled = this.handled.add(this.#inProgress!, maxWaiting);
    this.#inProgress = undefined;
    return { record, handled };
  }

  /**
   * Delivers the buffered records that follow one from `takeForHandler`, which holds their partition. Returns false if waiting
   * would bring no more records.
   */
  collect(collector: RecordCollector<R>): boolean {
    const { assigned, position } = collector.handled.window;
    if (this.#open !== undefined) this.#pausedBatches.push(this.#open);
    this.#open = this.#takePaused((each) => each.position === position);
    this.#callsWithoutClock = 0;
    try {
      for (;;) {
        if (this.#open === undefined) {
          const batch = this.#fetcher.takeNextOf(position, (next) => collector.hasRoomFor(next) && this.#mayJoin(next));
          if (batch === undefined) return position.bufferedBytes === 0 && !isFinished(position);
          this.#open = openBatch(assigned, position, batch);
        }
        const open = this.#open;
        if (!collector.hasRoomFor(open.batch)) return false;
        const record = this.#nextRecord(open);
        if (record === undefined) this.#open = undefined;
        else collector.add(record, open.batch);
      }
    } catch (error) {
      // The corrupt batch is fetched again, and fails the loop after the records before it.
      if (error instanceof PartitionError) return false;
      throw error;
    } finally {
      this.#inProgress = undefined;
    }
  }

  /** Like `takeJoinedBatch`, but only the records that the handler resolves count as processed. */
  takeBatchForHandler(): HandledRecord | undefined {
    if (this.takeJoinedBatch() === undefined) return undefined;
    const handled = this.handled.addBatch(this.#inProgress!);
    this.#inProgress = undefined;
    return handled;
  }

  /** Resolves when the program is not processing records of these partitions. */
  async whenProcessed(partitions: readonly AssignedPartition[]): Promise<void> {
    const isProcessing = (): boolean =>
      (this.#inProgress !== undefined && partitions.includes(this.#inProgress.assigned)) ||
      partitions.some((each) => this.kept.holds(each)) ||
      [...this.handled.active].some(({ window }) => partitions.includes(window.assigned));
    this.handled.onChange?.();
    while (isProcessing()) {
      await new Promise<void>((resolve) => this.#waitingForProcessed.push(resolve));
    }
  }

  hasRecordInProgress(): boolean {
    return this.#inProgress !== undefined || this.handled.active.size > 0;
  }

  /** The record or batch that has been in progress the longest. */
  longestProcessing(): Delay | undefined {
    if (this.#inProgress !== undefined)
      return { what: `the loop has been processing ${nameOf(this.#inProgress)}`, durationMs: this.processingMs() };
    // A handler that waits for its dependency to recover is stuck only if a single call hangs.
    return this.#longestHandled(({ state }) => state.busySinceMs);
  }

  /** The record that has been failing with transient errors the longest. */
  longestRetrying(): Delay | undefined {
    return this.#longestHandled(({ state }) => state.retryingSinceMs);
  }

  #longestHandled(sinceMsOf: (record: HandledRecord) => number | undefined): Delay | undefined {
    let oldest: HandledRecord | undefined;
    let oldestMs = Infinity;
    for (const each of this.handled.active) {
      const sinceMs = sinceMsOf(each) ?? Infinity;
      if (sinceMs < oldestMs) [oldest, oldestMs] = [each, sinceMs];
    }
    return oldest && { what: oldest.activity, durationMs: this.#clock.monotonicMs() - oldestMs };
  }

  schemaWait(): Delay | undefined {
    if (this.#notReadySinceMs === undefined || this.#open === undefined) return undefined;
    const what = `records of topic ${this.#open.batch.topic} have been waiting for the schema registry`;
    return { what, durationMs: this.#clock.monotonicMs() - this.#notReadySinceMs };
  }

  /** Resets the time that counts against `maxPollIntervalMs`. */
  touch(): void {
    this.#lastCallMs = this.#clock.monotonicMs();
    this.#budget.start(this.#lastCallMs);
  }

  /**
   * How long the program has been processing the last record or batch. If the clock was not read when it asked for that, the
   * time counts from the first call of this method. With handlers, it is the longest running call.
   */
  processingMs(): number {
    const nowMs = this.#clock.monotonicMs();
    if (this.handled.active.size > 0) return this.handled.longestCallMs(nowMs);
    if (this.isWaiting) return 0;
    this.#lastCallMs ??= nowMs;
    return nowMs - this.#lastCallMs;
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
    const position = assigned.positionForRedelivery(assigned.progress.delivered);
    const hasUnfinished = this.handled.hasUnfinished(assigned);
    this.handled.move(assigned, position);
    assigned.progress.refetchFrom(position, { hasUnfinished });
    this.#fetcher.add([position]);
  }

  /** The next batch, or the rest of one whose first records were delivered. Throws like `takeRecord`. */
  takeBatch(): FetchedBatch | undefined {
    const postponed = this.#postponed;
    this.#postponed = undefined;
    if (postponed !== undefined) throw postponed.error;
    const open = this.#currentBatch();
    if (open === undefined) return undefined;
    this.#open = undefined;
    const { assigned, batch } = open;
    const rest = assigned.progress.delivered > batch.baseOffset ? batch.from(assigned.progress.delivered) : batch;
    this.#onDelivered(open, rest === batch ? batch.baseOffset : assigned.progress.delivered, batch.lastOffset + 1);
    return rest;
  }

  /**
   * Like `takeBatch`, but also joins the partition's other buffered batches and uses the latest high watermark. Under
   * live traffic each response has only a few records, so a handler with a fixed cost per call would otherwise fall
   * behind.
   */
  takeJoinedBatch(sizer?: BatchSizer): FetchedBatch | undefined {
    const first = this.takeBatch();
    if (first === undefined) return undefined;
    const inProgress = this.#inProgress!;
    const { assigned, position } = inProgress;
    let leftRecords = (sizer?.maxRecords(first.topic) ?? Infinity) - first.recordCount;
    const following = this.#fetcher.takeFollowing(position, first, (batch) => {
      leftRecords -= batch.recordCount;
      return leftRecords >= 0 && this.#mayJoin(batch);
    });
    for (const each of following) recordEpochs(assigned, each);
    const batch = joinBatches(position, [first, ...following]);
    assigned.progress.markDelivered(batch.lastOffset + 1);
    this.#inProgress = { ...inProgress, batch, next: batch.lastOffset + 1, leaderEpoch: batch.leaderEpoch };
    sizer?.onDelivered(batch, inProgress.first);
    return batch;
  }

  #mayJoin(batch: FetchedBatch): boolean {
    try {
      return this.isReady?.(batch) !== false;
    } catch {
      // The error is thrown again when this batch is the next one.
      return false;
    }
  }

  /**
   * Takes the next batch for the current transaction and keeps the batch in progress. Returns undefined if a `seek` has
   * moved away from that batch.
   */
  takeFurtherBatch(): FetchedBatch | undefined {
    const last = this.#inProgress;
    if (last === undefined || last.assigned.isRevoked || this.kept.isDisturbed) return undefined;
    const { checkpoint } = last.assigned.progress;
    try {
      const batch = this.takeBatch();
      if (batch === undefined) return undefined;
      // Taking the next batch may have applied a reset to a lower offset.
      if (last.next <= last.assigned.progress.delivered) markProcessed(last);
      this.kept.add(last, checkpoint);
      this.touch();
      return batch;
    } catch (error) {
      this.#postponed = { error };
      return undefined;
    }
  }

  /**
   * The batch whose records are being delivered. Moves on to another one if its partition is paused, revoked or at
   * another position.
   */
  #currentBatch(): BatchInDelivery | undefined {
    if (this.isWaiting) this.#turnClockMs = this.#clock.monotonicMs();
    for (;;) {
      this.#open ??= this.#takeResumed() ?? this.#takeFetched();
      const open = this.#open;
      if (open === undefined) return undefined;
      if (open.assigned.isRevoked || open.assigned.position !== open.position) {
        // Otherwise `skipGaps` would mistake the rest of the batch for a gap in the log, and its offsets would be
        // committed.
        this.#fetcher.drop([open.position]);
        this.#open = undefined;
      } else if (open.assigned.paused || open.position.isHeld) {
        this.#pausedBatches.push(open);
        this.#open = undefined;
      } else if (
        !claimTurn(open.position, this.#turnClockMs) &&
        open.cursor !== undefined &&
        open.inProgress.next <= open.batch.lastOffset
      ) {
        this.#fetcher.endTurn(open.position, open.batch);
        open.awaitsTurn = true;
        this.#pausedBatches.push(open);
        this.#open = undefined;
      } else return open.cursor !== undefined || this.#mayOpen(open.batch) ? open : undefined;
    }
  }

  #mayOpen(batch: FetchedBatch): boolean {
    const isReady = this.isReady?.(batch) !== false;
    this.#notReadySinceMs = isReady ? undefined : (this.#notReadySinceMs ?? this.#clock.monotonicMs());
    return isReady;
  }

  /** Whether the partition is read to its end and all of its records are delivered. */
  isAtEnd(assigned: AssignedPartition): boolean {
    const { position } = assigned;
    if (position === undefined || !isFinished(position) || assigned.end === undefined) return false;
    if (position.bufferedBytes > 0 || position.hasPendingFailure || this.handled.hasUnfinished(assigned)) return false;
    return !this.#hasPartialBatch(assigned);
  }

  #hasPartialBatch(assigned: AssignedPartition): boolean {
    return this.#open?.assigned === assigned || this.#pausedBatches.some((each) => each.assigned === assigned);
  }

  #takeResumed(): BatchInDelivery | undefined {
    return this.#takePaused(
      ({ assigned, position, awaitsTurn }) =>
        (!awaitsTurn && !assigned.paused && !position.isHeld) || assigned.isRevoked,
    );
  }

  #takePaused(matches: (batch: BatchInDelivery) => boolean): BatchInDelivery | undefined {
    const at = this.#pausedBatches.findIndex(matches);
    return at < 0 ? undefined : this.#pausedBatches.splice(at, 1)[0];
  }

  #takeFetched(): BatchInDelivery | undefined {
    const nowMs = this.#turnClockMs;
    for (;;) {
      const found = this.#fetcher.takeInTurn(nowMs);
      if (found === undefined) return undefined;
      if (found.kind === 'failure') throw found.failure;
      const { position } = found;
      const assigned = this.#assigned.get(position);
      // The partition was revoked, or the program called seek, after this batch was fetched.
      if (assigned?.position !== position) continue;
      if (found.kind === 'continue') {
        const partial = this.#takePaused((each) => each.position === position);
        if (partial === undefined) continue;
        partial.awaitsTurn = false;
        return partial;
      }
      if (found.kind === 'reset') {
        this.handled.forget(assigned);
        assigned.progress.onReset(found.to);
        continue;
      }
      return openBatch(assigned, position, found.batch);
    }
  }

  #onDelivered({ assigned, inProgress }: BatchInDelivery, first: Offset, next: Offset): void {
    assigned.progress.markDelivered(next);
    inProgress.first = first;
    inProgress.next = next;
    this.#inProgress = inProgress;
  }

  /** Discards partly delivered batches of a partition that is revoked or continues at another position. */
  discard(assigned: AssignedPartition): void {
    const error = this.#postponed?.error;
    if (error instanceof PartitionError && this.#assigned.get(error) === assigned) this.#postponed = undefined;
    if (this.#open?.assigned === assigned) this.#open = undefined;
    this.#pausedBatches = this.#pausedBatches.filter((each) => each.assigned !== assigned);
    if (this.#inProgress?.assigned === assigned) this.clearInProgress();
    this.handled.forget(assigned);
  }

  /** Advances past offsets without records in the partitions whose records are all processed. */
  skipGaps(partitions: readonly AssignedPartition[] = this.#assigned.all): void {
    for (const assigned of partitions) {
      if (this.handled.hasUnfinished(assigned)) continue;
      if (this.#inProgress?.assigned !== assigned && !this.#hasPartialBatch(assigned)) assigned.progress.skipGaps();
    }
  }

  /**
   * The offsets after everything delivered to a loop. With handlers, the offsets after the processed records and the
   * caller's own record.
   */
  deliveredOffsets(): OffsetToCommit[] {
    this.skipGaps();
    const own = this.#inProgress ?? this.handled.ofCaller();
    return this.#assigned.all.flatMap((assigned) => {
      const hasUnfinished = this.handled.hasUnfinished(assigned);
      return assigned.progress.deliveredOffset(own?.assigned === assigned ? own : undefined, { hasUnfinished }) ?? [];
    });
  }
}

function markProcessed(delivered: InProgress): void {
  delivered.assigned.progress.markProcessed(delivered.position, delivered);
}

function nameOf({ assigned, first }: InProgress): string {
  return `offset ${first} of ${partitionName(assigned.topic, assigned.partition)}`;
}

function openBatch(assigned: AssignedPartition, position: ReadPosition, batch: FetchedBatch): BatchInDelivery {
  recordEpochs(assigned, batch);
  const { baseOffset: first, leaderEpoch } = batch;
  const inProgress = { assigned, position, batch, first, next: first, leaderEpoch };
  return { assigned, position, batch, cursor: undefined, inProgress, awaitsTurn: false };
}

function recordEpochs({ progress: { epochs } }: AssignedPartition, batch: FetchedBatch): void {
  if (!(batch instanceof JoinedBatch)) {
    epochs.add(batch.leaderEpoch, batch.baseOffset, batch.lastOffset);
    return;
  }
  for (const part of batch.parts) epochs.add(part.leaderEpoch, part.baseOffset, part.lastOffset);
  // It may end with transaction markers or aborted records of a later leader.
  epochs.add(batch.leaderEpoch, batch.lastOffset);
}
