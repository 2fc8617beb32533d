/** Accounts for one window in the heap budget shared by all windows, and limits how many new records it may take. */
import { MAX_REASON_LENGTH } from '../../../common/protocol/apis/delivery-failure.ts';
import type { StateLimit } from '../../system/state-limits.ts';
import { RecordState } from '../group-partition/record-ranges.ts';
import type { ShareWindow } from './share-window.ts';

/**
 * A share partition takes no new records once this many are locked, backing off, blocked by their key or waiting to be
 * dead-lettered. Its persisted state has at most twice as many ranges, so it fits in a 1 MiB batch.
 */
export const MAX_UNFINISHED_RECORDS = 12_000;
/**
 * Two ranges and a key. Each record is charged this worst case, because acknowledgements determine how ranges split and
 * cannot be rejected.
 */
export const RECORD_BYTES = 400;
/** The last quarter of the budget is reserved for windows up to this size. */
export const SMALL_WINDOW_RECORDS = 100;
/** Every window may hold this many records, so that no group depends on another group's progress. */
export const MIN_WINDOW_RECORDS = 4;

export class WindowMemory {
  readonly #window: ShareWindow;
  readonly #limit: StateLimit;
  #bytes = 0;

  constructor(window: ShareWindow, limit: StateLimit) {
    this.#window = window;
    this.#limit = limit;
    window.onChanged = () => this.#count();
    this.#count();
  }

  capacity(): number {
    const unfinished = this.#window.unfinishedCount;
    if (unfinished >= MAX_UNFINISHED_RECORDS) return 0;
    const ifSmall = Math.min(this.#limit.freeBytes('high') / RECORD_BYTES, SMALL_WINDOW_RECORDS - unfinished);
    const capacity = Math.max(0, this.#limit.freeBytes('low') / RECORD_BYTES, ifSmall, MIN_WINDOW_RECORDS - unfinished);
    if (capacity < 1) this.#limit.reportShortage();
    return Math.min(Math.floor(capacity), MAX_UNFINISHED_RECORDS - unfinished);
  }

  close(): void {
    this.#window.onChanged = undefined;
    this.#setBytes(0);
  }

  #count(): void {
    const reasonBytes = this.#window.count(RecordState.archiving) * MAX_REASON_LENGTH;
    // State written by Kafka can contain arbitrarily large gaps.
    this.#setBytes(Math.min(this.#window.unfinishedCount, MAX_UNFINISHED_RECORDS) * RECORD_BYTES + reasonBytes);
  }

  #setBytes(bytes: number): void {
    this.#limit.take(bytes - this.#bytes);
    this.#bytes = bytes;
  }
}
