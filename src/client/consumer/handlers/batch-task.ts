import type { Clock } from '../../../common/base/clock.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { ConsumerCore } from '../consumer-core.ts';
import { type Deserializers, deserializersOf, type ReceivedRecord } from '../delivery/received-record.ts';
import type { HandedOver, RecordCollector } from '../delivery/record-delivery.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';
import { type BatchCopies, readAgain } from './batch-copies.ts';
import type { FailedCall } from './failure-policy.ts';
import type { HandledRecord } from './handled-records.ts';
import type { Task } from './task.ts';

export interface BatchSettings<K, V> {
  readonly clock: Clock;
  readonly consumer: ConsumerCore<ReceivedRecord<K, V>>;
  readonly copies: BatchCopies;
  readonly maxRecords: number;
  readonly maxWaitMs: number;
}

/**
 * A batch of `runBatches`. It grows until its first call. If it fails permanently, it is bisected in offset order until the
 * poison record is alone. Spring Kafka asks the handler for the index of that record instead, which a bulk insert does not know.
 */
export class BatchTask<K, V> implements Task<ReceivedRecord<K, V>[]>, RecordCollector<ReceivedRecord<K, V>> {
  readonly handled: HandledRecord;
  readonly isBatch = true;
  readonly #settings: BatchSettings<K, V>;
  readonly #dueAtMs: number;
  readonly #records: ReceivedRecord<K, V>[] = [];
  readonly #parts: { readonly copy: FetchedBatch; readonly deserializers: Deserializers<K, V> }[] = [];
  #lastPart: FetchedBatch | undefined;
  /** The size of the stored batches after the first, most of which may belong to earlier tasks. */
  #addedBytes = 0;
  /** The index of the first record that is not processed. */
  #start = 0;
  /** A stack with the ends of the remaining ranges, the current one on top. Empty before the first call. */
  readonly #ends: number[] = [];

  constructor({ record, handled }: HandedOver<ReceivedRecord<K, V>>, settings: BatchSettings<K, V>) {
    this.handled = handled;
    this.#settings = settings;
    this.#dueAtMs = settings.clock.monotonicMs() + settings.maxWaitMs;
    this.add(record, handled.batch);
  }

  fill(): number {
    const { clock, consumer } = this.#settings;
    return this.#ends.length === 0 && consumer.collect(this) ? this.#dueAtMs - clock.monotonicMs() : 0;
  }

  hasRoomFor(batch: FetchedBatch): boolean {
    const { maxRecords, consumer } = this.#settings;
    return (
      this.#records.length < maxRecords && (batch === this.#lastPart || this.#addedBytes < consumer.maxCollectedBytes)
    );
  }

  add(record: ReceivedRecord<K, V>, batch: FetchedBatch): void {
    this.#records.push(record);
    if (batch === this.#lastPart) return;
    if (this.#lastPart !== undefined) this.#addedBytes += batch.byteLength;
    this.#lastPart = batch;
    this.#parts.push({ copy: this.#settings.copies.of(batch), deserializers: deserializersOf(record) });
  }

  input(): ReceivedRecord<K, V>[] {
    if (this.#ends.length > 0) return this.#readAgain();
    this.#ends.push(this.#records.length);
    this.#selectRange();
    return [...this.#records];
  }

  original(): ReceivedRecord<K, V> {
    return this.#readAgain()[0]!;
  }

  get inputKind(): FailedCall['input'] {
    if (this.#size() === 1) return 'record';
    return this.#isSplit() ? 'part' : 'batch';
  }

  #isSplit(): boolean {
    return this.#size() < this.#records.length;
  }

  split(): void {
    this.#ends.push(this.#start + Math.ceil(this.#size() / 2));
    this.#selectRange();
  }

  boundaries(): Offset[] {
    if (!this.#isSplit()) return [];
    return [this.#offsetAt(this.#start), ...this.#ends.map((end) => this.#offsetAt(end - 1) + 1)];
  }

  splitAt(boundaries: ReadonlySet<Offset>): void {
    if (this.#ends.length > 0) return;
    this.#ends.push(this.#records.length);
    for (let end = this.#records.length - 1; end > 0; end--)
      if (boundaries.has(this.#offsetAt(end)) || boundaries.has(this.#offsetAt(end - 1) + 1)) this.#ends.push(end);
    this.#selectRange();
  }

  advance(): boolean {
    if (this.#ends.length === 1) return false;
    this.#settings.consumer.handled.finishRange(this.handled);
    this.#start = this.#ends.pop()!;
    this.#selectRange();
    return true;
  }

  #size(): number {
    return this.#ends.at(-1)! - this.#start;
  }

  #offsetAt(index: number): Offset {
    return Number(this.#records[index]!.offset);
  }

  #selectRange(): void {
    const last = this.#records[this.#ends.at(-1)! - 1]!;
    this.handled.selectRange(this.#offsetAt(this.#start), Number(last.offset) + 1, last.leaderEpoch);
  }

  #readAgain(): ReceivedRecord<K, V>[] {
    return this.#parts.flatMap(({ copy, deserializers }) => readAgain(copy, deserializers, this.handled.delivered));
  }
}
