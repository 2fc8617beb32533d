/** Counts one window against the heap that all windows share, and says how many fresh records it may take. */
import { MAX_REASON_LENGTH } from '../../../common/protocol/apis/delivery-failure.ts';
import type { StateLimit } from '../../system/state-limits.ts';
import { RecordState } from '../group-partition/record-ranges.ts';
import type { ShareWindow } from './share-window.ts';

/**
 * With this many records that are locked, paused, or wait for their key or their dead letter, a share partition takes no fresh
 * ones. Its stored state has at most twice as many ranges, and so fits into a batch of 1 MiB.
 */
export const MAX_UNFINISHED_RECORDS = 12_000;
/** Two ranges and a key. Acknowledgements decide how ranges split, and cannot be refused, so each record counts in full. */
export const RECORD_BYTES = 400;
/** The last quarter of the limit is for windows up to this size. */
export const SMALL_WINDOW_RECORDS = 100;
/** A window may always have this many, so that no group depends on the progress of another. */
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

  room(): number {
    const unfinished = this.#window.unfinishedCount;
    if (unfinished >= MAX_UNFINISHED_RECORDS) return 0;
    const ifSmall = Math.min(this.#limit.freeBytes('high') / RECORD_BYTES, SMALL_WINDOW_RECORDS - unfinished);
    const room = Math.max(0, this.#limit.freeBytes('low') / RECORD_BYTES, ifSmall, MIN_WINDOW_RECORDS - unfinished);
    if (room < 1) this.#limit.reportShortage();
    return Math.min(Math.floor(room), MAX_UNFINISHED_RECORDS - unfinished);
  }

  close(): void {
    this.#window.onChanged = undefined;
    this.#setBytes(0);
  }

  #count(): void {
    const reasonBytes = this.#window.count(RecordState.archiving) * MAX_REASON_LENGTH;
    // A state that Kafka has stored can have a gap of any size.
    this.#setBytes(Math.min(this.#window.unfinishedCount, MAX_UNFINISHED_RECORDS) * RECORD_BYTES + reasonBytes);
  }

  #setBytes(bytes: number): void {
    this.#limit.take(bytes - this.#bytes);
    this.#bytes = bytes;
  }
}
