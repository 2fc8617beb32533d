import { assert } from '../../../common/base/assert.ts';
import type { Offset } from '../../../common/base/units.ts';
import { deserializersOf, type ReceivedRecord } from '../delivery/received-record.ts';
import type { HandedOver } from '../delivery/record-delivery.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';
import { type BatchCopies, readAgain } from './batch-copies.ts';
import type { FailedCall } from './failure-policy.ts';
import type { HandledRecord } from './handled-records.ts';

/** The unit of work of a handler: a record or a batch. `handled.delivered` has the offsets of the current call. */
export interface Task<Input> {
  readonly handled: HandledRecord;
  readonly isBatch: boolean;
  /** What the current call gets. */
  readonly inputKind: FailedCall['input'];
  /** Adds records that have arrived, and returns how much longer to wait for more. */
  fill(): number;
  /** The argument of the next call, unaffected by earlier calls. */
  input(): Input;
  /** The first record of the current call, as it is stored. */
  original(): ReceivedRecord<unknown, unknown>;
  /** Continues with the first half of the current records. */
  split(): void;
  /** Where the remaining parts of a split batch begin and end. */
  boundaries(): Offset[];
  /** Restores the splits of an earlier delivery. Has no effect after the first call. */
  splitAt(boundaries: ReadonlySet<Offset>): void;
  /** The current records are processed. Returns false if they were the last ones. */
  advance(): boolean;
}

export class RecordTask<K, V> implements Task<ReceivedRecord<K, V>> {
  readonly handled: HandledRecord;
  readonly isBatch = false;
  readonly inputKind = 'record';
  readonly #record: ReceivedRecord<K, V>;
  readonly #copies: BatchCopies;
  readonly #copy: FetchedBatch;

  constructor({ record, handled }: HandedOver<ReceivedRecord<K, V>>, copies: BatchCopies) {
    this.handled = handled;
    this.#record = record;
    this.#copies = copies;
    this.#copy = copies.of(handled.batch);
  }

  fill(): number {
    return 0;
  }

  input(): ReceivedRecord<K, V> {
    return this.handled.state.failures.total === 0 ? this.#record : this.original();
  }

  original(): ReceivedRecord<K, V> {
    return readAgain(this.#copy, deserializersOf(this.#record), this.handled.delivered)[0]!;
  }

  split(): void {
    assert(false, 'a single record is not split');
  }

  boundaries(): Offset[] {
    return [];
  }

  splitAt(): void {
    // A single record spans no boundary.
  }

  advance(): boolean {
    const { offset, batch, window } = this.handled;
    // If the partition runs one record at a time, no handler needs the copy after that of the last record.
    if (window.maxWaiting === 0 && offset === this.#copy.lastOffset) this.#copies.release(batch);
    return false;
  }
}
