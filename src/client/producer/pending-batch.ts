/**
 * A batch of records for one partition, like `ProducerBatch` in the Java client. It starts open for appends, is then
 * closed and sent, and is finally settled with an outcome.
 */

import { assert } from '../../common/base/assert.ts';
import type { Int64 } from '../../common/base/bytes/int64.ts';
import type { SluiceError } from '../../common/base/errors.ts';
import type { Offset, ProducerId, Timestamp } from '../../common/base/units.ts';
import { BatchWriter, type NewHeader } from '../../common/records/builder.ts';
import { setProducer } from '../../common/records/patch-batch.ts';
import { openRecords, viewRecord } from '../../common/records/reader.ts';
import type { ExternalCodec, FindCodec } from '../base/external-codec.ts';
import type { OutputDependent } from '../cluster/pending-output.ts';
import type { BatchBuffers } from './batch-buffers.ts';
import type { RecordUnit } from './producer-record.ts';

/** What the broker returned for a batch. */
export interface AcknowledgedBatch {
  readonly ok: true;
  /** Offset of the first record; -1 if the broker did not return it, with acks 0 or for a duplicate. */
  readonly baseOffset: Offset;
  /** Log append time; -1 if the records keep their timestamps. */
  readonly appendTimestamp: Timestamp;
  /** Start of the partition's log; -1 if the broker did not return it. */
  readonly logStartOffset: Offset;
}

/** The result of a batch: acknowledged or failed. */
export type BatchOutcome = AcknowledgedBatch | { readonly ok: false; readonly error: SluiceError };

/** Called with the result of the batch in which the record was sent, and the index of the record in it. */
export type RecordListener = (outcome: BatchOutcome, index: number) => void;

export interface BatchFormat {
  readonly codec: number;
  readonly level: number | undefined;
  /** Whether the batch belongs to a transaction. */
  readonly transactional: boolean;
  readonly findCodec?: FindCodec;
}

/** Producer id and epoch. */
export interface ProducerIdentity {
  readonly id: ProducerId;
  readonly epoch: number;
}

export const NO_SEQUENCE = -1;
/** If a batch is too large and one record has this share of it, that record is most likely too large by itself. */
const OVERSIZED_RECORD_SHARE = 0.9;

export class PendingBatch {
  readonly openedAtMs: number;
  /** If set, the closed batch is uncompressed and the sender applies this codec. */
  externalCodec: ExternalCodec | undefined;
  /** Share of the producer's buffer that the batch occupies until it is settled. */
  reservedBytes = 0;
  baseSequence = NO_SEQUENCE;
  /** Whether it was sent at least once. */
  sent = false;
  /** Whether the broker may have written the last attempt. Under a new producer epoch it could write the batch again. */
  uncertain = false;
  /** Whether any broker may have written any attempt. A leader may lack a batch that an earlier leader has. */
  everUncertain = false;
  outcome: BatchOutcome | undefined;
  /** Number of records without a callback. `flush` reports their failure. */
  unreported = 0;
  /** The `dependent` of each such record, by index. */
  dependents: (OutputDependent | undefined)[] | undefined;
  /** The unit of the last record. */
  lastUnit: RecordUnit | undefined;
  /** The units by the index of their first record. Created for the first one. */
  #units: Map<number, RecordUnit | undefined> | undefined;
  /** Whether the batch contains part of a unit that was too large for one batch. */
  #hasDividedUnit = false;
  #codec: number | undefined;
  #writer: BatchWriter | undefined;
  #bytes: Buffer | undefined;
  readonly #buffers: BatchBuffers | undefined;
  /** The buffer to release after the acknowledgement, once closed. */
  #buffer: Buffer | undefined;
  #recordCount = 0;
  /** Size before compression, once closed. */
  #uncompressedBytes = 0;
  #settledPromise: Promise<BatchOutcome> | undefined;
  #resolveSettled: ((outcome: BatchOutcome) => void) | undefined;
  /** By the index of the record. Created for the first record with a callback. */
  #listeners: (RecordListener | undefined)[] | undefined;
  /** Indexes of records that were withdrawn. Created for the first one. */
  #withdrawn: Set<number> | undefined;

  /** Without `buffers`, the batch allocates its own memory. */
  constructor(nowMs: number, capacityBytes: number, buffers?: BatchBuffers) {
    this.openedAtMs = nowMs;
    this.#buffers = buffers;
    this.#writer = new BatchWriter({ capacityBytes, buffer: buffers?.take(capacityBytes) });
  }

  get count(): number {
    return this.#recordCount - (this.#withdrawn?.size ?? 0);
  }

  get open(): boolean {
    return this.#writer !== undefined;
  }

  get hasSeveralUnits(): boolean {
    return this.#units !== undefined && this.#units.size > 1;
  }

  /** Size so far; after compression once the batch is closed. */
  get bytes(): number {
    return this.#writer?.bytes ?? this.#bytes!.length;
  }

  /** Adds a record and returns its index. */
  append(
    timestamp: Int64,
    key: Uint8Array | null,
    value: Uint8Array | null,
    headers: readonly NewHeader[] | undefined,
  ): number {
    assert(this.#writer !== undefined, 'only an open batch takes records');
    this.#writer.append(timestamp, key, value, headers);
    return this.#recordCount++;
  }

  /** The records from this index on belong to the unit. Records of a unit cannot be withdrawn. */
  beginUnit(unit: RecordUnit | undefined, index: number): void {
    this.lastUnit = unit;
    this.#units ??= new Map();
    this.#units.set(index, unit);
    this.#codec = unit?.codec ?? this.#codec;
  }

  /** Counts a record without a callback. */
  addUnreported(index: number, dependent: OutputDependent | undefined): void {
    this.unreported++;
    if (dependent === undefined) return;
    this.dependents ??= [];
    this.dependents[index] = dependent;
  }

  /** Calls the listener when the batch is settled. It must not throw. */
  onSettled(index: number, listener: RecordListener): void {
    this.#listeners ??= [];
    this.#listeners[index] = listener;
  }

  /**
   * Removes a record from the open batch and calls its listener with the outcome. The bytes are removed later, in
   * `finish`, so that batches without withdrawn records have no overhead.
   */
  withdraw(index: number, outcome: BatchOutcome): void {
    assert(this.#writer !== undefined, 'records can be withdrawn from an open batch only');
    this.#withdrawn ??= new Set();
    this.#withdrawn.add(index);
    const listener = this.#listeners?.[index];
    if (listener === undefined) return;
    this.#listeners![index] = undefined;
    listener(outcome, index);
  }

  /** Writes the batch again without the withdrawn records. */
  #removeWithdrawn(withdrawn: ReadonlySet<number>): void {
    const kept = new BatchWriter({ capacityBytes: this.#writer!.bytes });
    const listeners: (RecordListener | undefined)[] = [];
    const cursor = openRecords(this.#writer!.finish({}), 0);
    for (let index = 0; cursor.next(); index++) {
      if (withdrawn.has(index)) continue;
      const { key, value, headers } = viewRecord(cursor);
      listeners.push(this.#listeners?.[index]);
      kept.append(cursor.exactTimestamp, key, value, headers);
    }
    this.#writer = kept;
    this.#listeners = listeners;
    this.dependents &&= Array.from(this.dependents).filter((_, index) => !withdrawn.has(index));
    this.#recordCount = kept.count;
    this.#withdrawn = undefined;
  }

  /** The bytes to send. The first call closes and compresses the batch, and sets its producer and sequence number if given. */
  finish(
    format: BatchFormat,
    sequence?: { readonly identity: ProducerIdentity; readonly baseSequence: number },
  ): Buffer {
    if (this.#bytes === undefined) {
      if (this.#withdrawn !== undefined) this.#removeWithdrawn(this.#withdrawn);
      // Avoid object spread here, because V8 reads the resulting objects slowly.
      const { level, transactional } = format;
      const codec = this.#codec ?? format.codec;
      this.externalCodec = format.findCodec?.(codec);
      this.#uncompressedBytes = this.#writer!.bytes;
      this.#buffer = this.#writer!.buffer;
      this.#bytes = this.#writer!.finish({
        codec: this.externalCodec === undefined ? codec : 0,
        level,
        transactional,
        producerId: sequence?.identity.id,
        producerEpoch: sequence?.identity.epoch,
        baseSequence: sequence?.baseSequence,
      });
      this.#writer = undefined;
      this.baseSequence = sequence?.baseSequence ?? NO_SEQUENCE;
    }
    return this.#bytes;
  }

  /** Sets the producer and the sequence number of a closed batch. */
  setSequence(identity: ProducerIdentity, baseSequence: number): void {
    assert(this.#bytes !== undefined, 'only a closed batch has a sequence');
    this.baseSequence = baseSequence;
    setProducer(this.#bytes, 0, { id: identity.id, epoch: identity.epoch, baseSequence });
  }

  /** Size before compression. */
  get uncompressedBytes(): number {
    return this.#writer?.bytes ?? this.#uncompressedBytes;
  }

  /** Whether to split this closed batch if it is too large. Not if that would write a unit without its oversized record. */
  get isWorthSplitting(): boolean {
    if (this.count < 2) return false;
    if (this.#units?.size !== 1 || this.#hasDividedUnit) return true;
    const cursor = openRecords(this.#bytes!, 0);
    while (cursor.next()) {
      if (cursor.recordEnd - cursor.recordAt > OVERSIZED_RECORD_SHARE * this.#uncompressedBytes) return false;
    }
    return true;
  }

  /**
   * Splits this closed batch into closed ones: in two between its units if it has several, else into parts of at most `maxBytes`
   * before compression, each with at least one record. Listeners of this batch get the results of the parts.
   */
  split(format: BatchFormat, maxBytes: number): PendingBatch[] {
    if (this.hasSeveralUnits) {
      const middle = [...this.#units!.keys()][this.#units!.size >> 1]!;
      const halves = [this.#newPart(maxBytes), this.#newPart(maxBytes)];
      this.#distribute(format, halves, (index) => halves[index < middle ? 0 : 1]!);
      return halves;
    }
    this.#hasDividedUnit = true;
    const parts: PendingBatch[] = [];
    this.#distribute(format, parts, (_, bytes) => {
      const last = parts.at(-1);
      if (last === undefined || last.bytes + bytes > maxBytes) parts.push(this.#newPart(maxBytes));
      return parts.at(-1)!;
    });
    return parts;
  }

  /**
   * Splits this closed batch into the records with these indexes, together with their units, and the others. Returns
   * undefined and changes nothing if one of the two parts would be empty.
   */
  separate(
    format: BatchFormat,
    indexes: ReadonlySet<number>,
  ): { readonly refused: PendingBatch; readonly kept: PendingBatch } | undefined {
    const units = this.#unitOfEachRecord();
    const rejectedUnits = new Set([...indexes].map((index) => units[index]));
    const isRejected = units.map((unit, index) => (unit === undefined ? indexes.has(index) : rejectedUnits.has(unit)));
    if (!isRejected.includes(true) || !isRejected.includes(false)) return undefined;
    const [refused, kept] = [this.#newPart(this.bytes), this.#newPart(this.bytes)];
    this.#distribute(format, [refused, kept], (index) => (isRejected[index] ? refused : kept));
    return { refused, kept };
  }

  #unitOfEachRecord(): (RecordUnit | undefined)[] {
    let unit: RecordUnit | undefined;
    return Array.from({ length: this.count }, (_, index) => {
      if (this.#units?.has(index)) unit = this.#units.get(index);
      return unit;
    });
  }

  #newPart(capacityBytes: number): PendingBatch {
    const part = new PendingBatch(this.openedAtMs, capacityBytes);
    // If an earlier attempt was written, the broker recognizes the sequence numbers of the parts.
    part.uncertain = this.uncertain;
    part.everUncertain = this.everUncertain;
    part.#hasDividedUnit = this.#hasDividedUnit;
    return part;
  }

  /** Moves each record with its listener to the part that `choose` returns, and closes the parts. */
  #distribute(
    format: BatchFormat,
    parts: readonly PendingBatch[],
    choose: (index: number, bytes: number) => PendingBatch,
  ): void {
    const units = this.#unitOfEachRecord();
    const cursor = openRecords(this.#bytes!, 0);
    for (let index = 0; cursor.next(); index++) {
      const part = choose(index, cursor.recordEnd - cursor.recordAt);
      const { key, value, headers } = viewRecord(cursor);
      const partIndex = part.append(cursor.exactTimestamp, key, value, headers);
      if (units[index] !== part.lastUnit) part.beginUnit(units[index], partIndex);
      const listener = this.#listeners?.[index];
      if (listener === undefined) part.addUnreported(partIndex, this.dependents?.[index]);
      else part.onSettled(partIndex, listener);
    }
    for (const part of parts) {
      part.finish(format);
      part.reservedBytes = Math.floor((this.reservedBytes * part.count) / this.count);
      this.reservedBytes -= part.reservedBytes;
      this.#recordCount -= part.count;
    }
    this.#replaceWith(parts);
  }

  #replaceWith(parts: readonly PendingBatch[]): void {
    const resolve = this.#resolveSettled;
    this.#listeners = undefined;
    this.#bytes = undefined;
    if (resolve === undefined) return;
    void Promise.all(parts.map((part) => part.settled())).then((outcomes) => {
      resolve(outcomes.find(({ ok }) => !ok) ?? outcomes[0]!);
    });
  }

  /** An attempt failed, but the broker may have written the batch. */
  markUncertain(): void {
    this.uncertain = true;
    this.everUncertain = true;
  }

  settle(outcome: BatchOutcome): void {
    assert(this.outcome === undefined, 'a batch is settled once');
    this.outcome = outcome;
    // After an attempt without a response, a socket may still refer to the buffer.
    if (outcome.ok && !this.everUncertain && this.#buffer !== undefined) this.#buffers?.release(this.#buffer);
    this.#buffer = undefined;
    this.#bytes = undefined;
    this.#writer = undefined;
    this.#resolveSettled?.(outcome);
    const listeners = this.#listeners;
    this.#listeners = undefined;
    listeners?.forEach((listener, index) => void listener?.(outcome, index));
  }

  /**
   * Resolves with the result, even if the batch failed. Created on demand, because most batches do not need a promise.
   */
  settled(): Promise<BatchOutcome> {
    this.#settledPromise ??= new Promise((resolve) => {
      if (this.outcome === undefined) this.#resolveSettled = resolve;
      else resolve(this.outcome);
    });
    return this.#settledPromise;
  }
}
