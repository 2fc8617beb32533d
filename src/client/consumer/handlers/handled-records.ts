/**
 * Tracks the records delivered to `run` handlers. They can finish in any order, but the offset to commit advances only
 * to the first unfinished record of a partition:
 *
 *   offset   4     5        6     7        8     9
 *            done  running  done  waiting  done  waiting
 *                  ▲ commit                ▲ last started
 *
 * If the partition is revoked now, 7 still runs and 9 does not, so the next owner gets no duplicates.
 *
 * With `runBatches`, one entry stands for all records of a batch: see `selectRange`.
 *
 * A handler of KafkaJS's API gets a whole batch as one entry, and finishes it step by step: see `resolve` and
 * `endBatch`.
 */

import { type LeaderEpoch, type Offset, partitionName } from '../../../common/base/units.ts';
import type { ClientLog } from '../../base/client-log.ts';
import { describeError } from '../../base/describe-error.ts';
import type { AssignedPartition, InProgress } from '../assignment/assigned-partition.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';
import type { ReadPosition } from '../fetching/read-position.ts';
import { HandlerState } from './handler-state.ts';

/** How many records may follow an unfinished one. They would all be processed again after a crash. */
export const MAX_RECORDS_AHEAD = 10_000;

export interface HandledHost {
  /** Delivers the partition again from `assigned.progress.delivered`. */
  rewind(assigned: AssignedPartition): void;
  onSettled(): void;
  /** The partition is not held any more, or has no unfinished records. */
  wakeReader(): void;
}

/** The unfinished records of one partition, since it has started at its position. */
interface Window {
  readonly assigned: AssignedPartition;
  position: ReadPosition;
  /** How many records may wait for a handler. With 0, the partition has one record at a time. */
  readonly maxWaiting: number;
  /** In offset order. Abandoned records stay in the set. */
  readonly unfinished: Set<HandledRecord>;
  last: InProgress | undefined;
  deliveredCount: number;
  waiting: number;
  /** The number of keys that are too far behind for the partition to deliver more records. */
  holds: number;
  givenUp: number;
  firstGivenUp: Offset;
  lastStarted: Offset;
  /** Whether these records are delivered again because a transaction has failed. */
  isRewound: boolean;
}

export class HandledRecord {
  readonly delivered: InProgress;
  readonly window: Window;
  /** The record that was delivered before, if it belongs to the window. */
  readonly previous: { readonly next: Offset; readonly leaderEpoch: LeaderEpoch } | undefined;
  readonly sequence: number;
  readonly state = new HandlerState();
  /** Whether later records may have been delivered along with it. */
  isRange = false;

  constructor(delivered: InProgress, window: Window) {
    this.delivered = delivered;
    this.window = window;
    this.previous = window.last;
    this.sequence = window.deliveredCount++;
  }

  get batch(): FetchedBatch {
    return this.delivered.batch;
  }

  get offset(): Offset {
    return this.delivered.first;
  }

  /** For example `offset 3 of orders-0`. */
  get name(): string {
    const { assigned, first, next } = this.delivered;
    const offsets = this.isRange && next - first > 1 ? `offsets ${first} to ${next - 1}` : `offset ${first}`;
    return `${offsets} of ${partitionName(assigned.topic, assigned.partition)}`;
  }

  /** What the handler is doing, for `health`. */
  get activity(): string {
    const { total, lastError } = this.state.failures;
    return total === 0
      ? `the handler has been processing ${this.name}`
      : `the handler has been failing (${describeError(lastError)}) at ${this.name}`;
  }

  /** Sets the records of a batch that the next call gets. The records before them must be processed. */
  selectRange(first: Offset, next: Offset, leaderEpoch: LeaderEpoch): void {
    this.isRange = true;
    Object.assign(this.delivered, { first, next, leaderEpoch });
  }

  /** Whether its partition continues at another position. */
  get isSought(): boolean {
    return this.window.assigned.position !== this.window.position;
  }

  get isRewound(): boolean {
    return this.window.isRewound;
  }

  /** Whether another member may process the record already, or soon. */
  get isRevoked(): boolean {
    return this.window.assigned.isRevoked;
  }
}

export class HandledRecords {
  /** Called when `decide` may have another result. */
  onChange: (() => void) | undefined;
  /** Returns the record of the handler that is calling, if that is known. */
  findCaller: (() => HandledRecord | undefined) | undefined;
  /** The consumer is closing without waiting for the handlers, whose results are ignored. */
  isAbandoned = false;
  readonly #abandoning = new AbortController();
  /** Waiting and running records, including those from before a seek. */
  readonly active = new Set<HandledRecord>();
  readonly #windows = new Map<AssignedPartition, Window>();
  /** Partitions for which a handler is currently processing a batch. */
  readonly #inBatch = new Set<AssignedPartition>();
  readonly #host: HandledHost;
  readonly #log: ClientLog;

  constructor(log: ClientLog, host: HandledHost) {
    this.#log = log;
    this.#host = host;
  }

  get abandoned(): AbortSignal {
    return this.#abandoning.signal;
  }

  /** Whether later records have started, which would run again if this one were given up. */
  holdsBackCommit({ window, offset }: HandledRecord): boolean {
    if (this.isAbandoned || window.assigned.isLost || !this.#isCurrent(window)) return false;
    return offset < window.lastStarted && offset < window.firstGivenUp;
  }

  add(inProgress: InProgress, maxWaiting: number): HandledRecord {
    const { assigned, position, batch, first, next, leaderEpoch } = inProgress;
    let window = this.#windows.get(assigned);
    if (window?.position !== position || window.maxWaiting !== maxWaiting) {
      window = emptyWindow(assigned, position, maxWaiting);
      this.#windows.set(assigned, window);
    }
    // `inProgress` changes with the next record of its batch.
    const record = new HandledRecord({ assigned, position, batch, first, next, leaderEpoch }, window);
    window.last = record.delivered;
    window.unfinished.add(record);
    window.waiting++;
    this.active.add(record);
    this.#updateHold(window);
    return record;
  }

  /** Decides what to do with a waiting record. With `isStopping`, it starts as few records as possible. */
  decide({ window, offset, isRevoked }: HandledRecord, isStopping: boolean): 'start' | 'wait' | 'giveUp' {
    const { assigned, position } = window;
    if (this.isAbandoned || assigned.isLost || assigned.position !== position) return 'giveUp';
    if (offset > window.firstGivenUp) return 'giveUp';
    if (isStopping || isRevoked) return offset < window.lastStarted && !assigned.paused ? 'start' : 'giveUp';
    return assigned.paused ? 'wait' : 'start';
  }

  start(record: HandledRecord, nowMs: number): void {
    const { window } = record;
    record.state.start(nowMs);
    window.waiting--;
    window.lastStarted = Math.max(window.lastStarted, record.offset);
    this.#updateHold(window);
  }

  /** A started record waits again, because its partition was paused before a retry. */
  putBack(record: HandledRecord): void {
    record.state.putBack();
    record.window.waiting++;
    this.#updateHold(record.window);
  }

  /** The partition of the record delivers nothing while it has a hold. */
  changeHolds({ window }: HandledRecord, change: 1 | -1): void {
    window.holds += change;
    this.#updateHold(window);
  }

  finish(record: HandledRecord): void {
    if (!this.active.delete(record)) return;
    const { window } = record;
    window.unfinished.delete(record);
    if (this.#isCurrent(window)) {
      const first = firstOf(window);
      const processed = first === undefined ? window.last : first.previous;
      if (processed !== undefined) window.assigned.progress.markProcessed(window.position, processed);
    }
    this.#onSettled(window);
  }

  /** The selected range of a batch is processed, and the rest of the batch follows. */
  finishRange(record: HandledRecord): void {
    const { window, delivered } = record;
    if (this.active.has(record) && this.#isCurrent(window))
      window.assigned.progress.markProcessed(window.position, delivered);
  }

  /** Marks the record as unprocessed. It is redelivered along with all later records. */
  giveUp(record: HandledRecord): void {
    if (!this.active.delete(record)) return;
    const { window } = record;
    if (record.state.phase === 'waiting') window.waiting--;
    window.givenUp++;
    window.firstGivenUp = Math.min(window.firstGivenUp, record.offset);
    this.#onSettled(window);
  }

  /** The partition delivers nothing more until `endBatch`, not even after a seek. */
  addBatch(inProgress: InProgress): HandledRecord {
    this.#inBatch.add(inProgress.assigned);
    return this.add(inProgress, 0);
  }

  hasBatch(assigned: AssignedPartition): boolean {
    return this.#inBatch.has(assigned);
  }

  /** The records before `next` are processed. A commit finds their leader epoch in the partition's `epochs`. */
  resolve({ window }: HandledRecord, next: Offset): void {
    if (!this.#isCurrent(window)) return;
    // A handler may resolve an offset beyond its batch, which skips the records in between.
    window.assigned.progress.markDelivered(next);
    window.assigned.progress.markProcessed(window.position, { next, leaderEpoch: -1 });
  }

  /**
   * Delivery resumes after the last resolved offset, however the batch ended, so no later batch can overtake the
   * remainder.
   */
  endBatch(batch: HandledRecord): void {
    if (!this.active.delete(batch)) return;
    const { assigned } = batch.window;
    const { processed, delivered } = assigned.progress;
    const hasRest = this.#isCurrent(batch.window) && (processed !== delivered || delivered !== batch.delivered.next);
    this.#inBatch.delete(assigned);
    this.#windows.delete(assigned);
    if (hasRest) {
      assigned.progress.redeliverFrom(processed);
      this.#host.rewind(assigned);
    }
    if (assigned.position !== undefined) assigned.position.isHeld = false;
    this.#host.onSettled();
    this.#host.wakeReader();
  }

  #onSettled(window: Window): void {
    const isOver = window.unfinished.size === window.givenUp;
    if (isOver && window.givenUp > 0 && this.#isCurrent(window)) this.#redeliver(window);
    if (isOver) window.last = undefined;
    this.#updateHold(window);
    this.#host.onSettled();
    if (isOver) this.#host.wakeReader();
  }

  #redeliver(window: Window): void {
    const { assigned, position } = window;
    const first = firstOf(window)!;
    warnOfRepeats(window, this.#log);
    this.#windows.delete(assigned);
    position.isHeld = false;
    assigned.progress.markUnprocessed(first.offset);
    if (window.maxWaiting === 0 && first.state.phase !== 'waiting' && !first.isRange) {
      assigned.progress.onHandlerFailed(first.delivered);
    } else {
      assigned.progress.redeliverFrom(first.offset);
      this.#host.rewind(assigned);
    }
  }

  #isCurrent(window: Window): boolean {
    return this.#windows.get(window.assigned) === window && window.assigned.position === window.position;
  }

  #updateHold(window: Window): void {
    if (!this.#isCurrent(window)) return;
    const { position, maxWaiting } = window;
    const first = firstOf(window);
    const wasHeld = position.isHeld;
    position.isHeld =
      first !== undefined &&
      (window.waiting >= maxWaiting ||
        window.holds > 0 ||
        window.givenUp > 0 ||
        window.deliveredCount - first.sequence > MAX_RECORDS_AHEAD);
    if (wasHeld && !position.isHeld) this.#host.wakeReader();
  }

  #unfinishedWindow(assigned: AssignedPartition): Window | undefined {
    const window = this.#windows.get(assigned);
    return window !== undefined && window.unfinished.size > 0 && this.#isCurrent(window) ? window : undefined;
  }

  hasUnfinished(assigned: AssignedPartition): boolean {
    return this.#unfinishedWindow(assigned) !== undefined;
  }

  /** The unfinished record of a partition that processes one record at a time. */
  onlyRecordOf(assigned: AssignedPartition): InProgress | undefined {
    const window = this.#unfinishedWindow(assigned);
    return window?.maxWaiting === 0 ? firstOf(window)!.delivered : undefined;
  }

  /** Whether every record before it is processed, and its partition has not moved. */
  isNextToCommit(record: HandledRecord): boolean {
    return this.#isCurrent(record.window) && firstOf(record.window) === record;
  }

  /** Whether an earlier record of its partition is unfinished. */
  hasOvertaken(record: HandledRecord): boolean {
    return this.#isCurrent(record.window) && firstOf(record.window) !== record;
  }

  /** Call before the partition returns to its checkpoint. */
  markRewound(assigned: AssignedPartition): void {
    const window = this.#windows.get(assigned);
    if (window !== undefined) window.isRewound = true;
  }

  /** The calling handler's record, if committing it would not skip another unfinished record. */
  ofCaller(): InProgress | undefined {
    const record = this.findCaller?.();
    if (record?.state.phase !== 'running') return undefined;
    return this.onlyRecordOf(record.window.assigned) === record.delivered ? record.delivered : undefined;
  }

  /** The record of the calling handler is committed when it is processed. Returns false if no running handler is calling. */
  requestCommitOfCaller(): boolean {
    const record = this.findCaller?.();
    if (record?.state.phase !== 'running') return false;
    this.#requestCommit(record);
    return true;
  }

  /**
   * No handler commits a dead-lettered record. Include it in the previous record's commit, so that it is not
   * dead-lettered twice.
   */
  onDeadLetter(record: HandledRecord): void {
    if (record.window.assigned.progress.hasRequested(record.offset)) this.#requestCommit(record);
  }

  #requestCommit({ window, delivered }: HandledRecord): void {
    if (this.#isCurrent(window)) window.assigned.progress.requestCommit(delivered.next);
  }

  longestCallMs(nowMs: number): number {
    let oldestMs = nowMs;
    for (const { state } of this.active) if (state.phase === 'running') oldestMs = Math.min(oldestMs, state.calledMs);
    return nowMs - oldestMs;
  }

  /** Call before the partition gets a position that continues after its delivered records. */
  move(assigned: AssignedPartition, position: ReadPosition): void {
    const window = this.#unfinishedWindow(assigned);
    if (window === undefined) return;
    position.isHeld = window.position.isHeld;
    window.position = position;
  }

  /** The partition continues elsewhere or is gone, so its unfinished records do not change its offsets any more. */
  forget(assigned: AssignedPartition): void {
    this.#windows.delete(assigned);
    this.onChange?.();
  }

  /** The windows are kept, so that no commit advances past their records. */
  abandon(): void {
    if (!this.isAbandoned) for (const window of this.#windows.values()) warnOfRepeats(window, this.#log);
    this.isAbandoned = true;
    this.#abandoning.abort();
    this.active.clear();
    this.onChange?.();
  }
}

function firstOf({ unfinished }: Window): HandledRecord | undefined {
  return unfinished.values().next().value;
}

function warnOfRepeats(window: Window, log: ClientLog): void {
  const first = firstOf(window);
  if (first === undefined) return;
  const count = window.deliveredCount - first.sequence - window.unfinished.size;
  if (count === 0) return;
  const { topic, partition, paused } = window.assigned;
  const cause = `offset ${first.offset} ${paused ? 'is held back by a pause' : 'has not finished'}`;
  log.warn(`${count} finished records of ${partitionName(topic, partition)} will run again, because ${cause}`);
}

function emptyWindow(assigned: AssignedPartition, position: ReadPosition, maxWaiting: number): Window {
  return {
    assigned,
    position,
    maxWaiting,
    unfinished: new Set(),
    last: undefined,
    deliveredCount: 0,
    waiting: 0,
    holds: 0,
    givenUp: 0,
    firstGivenUp: Infinity,
    lastStarted: -1,
    isRewound: false,
  };
}
