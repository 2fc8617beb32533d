/**
 * The idempotent and transactional producers of one partition, and its open transactions. The log checks a batch before
 * it writes it (`duplicateOf`, `rejectionOf`) and calls `apply` after the write, so a failed append changes nothing
 * here. The state is held in memory, and rebuilt at startup from snapshots and batches. Kafka's counterpart is
 * ProducerStateManager.
 */
import { assert } from '../../../common/base/assert.ts';
import type { Offset, ProducerId, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { BatchHeader } from '../../../common/records/batch-header.ts';
import { ControlType, controlTypeAt, coordinatorEpochAt } from '../../../common/records/control.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { headerTimestamp } from '../../../common/records/max-timestamp.ts';
import { openRecords } from '../../../common/records/reader.ts';
import type { AppendOrigin } from '../../../common/records/validate.ts';
import { runAtOnce, type Steps } from '../../system/scheduling/steps.ts';
import {
  type AppendedBatch,
  isNextSequence,
  NO_EPOCH,
  NO_OFFSET,
  ProducerEntry,
  sequenceAfter,
} from './producer-entry.ts';

/** Why a batch may not be appended. */
export interface ProducerRejection {
  readonly errorCode: ErrorCode;
  readonly message: string;
}

/** A transaction that a marker has ended in this partition. */
export interface CompletedTransaction {
  readonly producerId: ProducerId;
  readonly firstOffset: Offset;
  /** Offset of the marker. */
  readonly lastOffset: Offset;
  readonly aborted: boolean;
  /** The last stable offset after this transaction ended. The transaction index stores it. */
  readonly lastStableOffset: Offset;
}

/** A producer as DescribeProducers returns it. */
export interface ActiveProducer {
  readonly producerId: ProducerId;
  readonly producerEpoch: number;
  /** -1 if no batch is remembered. */
  readonly lastSequence: number;
  readonly lastTimestamp: Timestamp;
  readonly coordinatorEpoch: number;
  /** -1 if no transaction is open. */
  readonly transactionStartOffset: Offset;
}

interface Transaction {
  readonly producerId: ProducerId;
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
}

interface Marker {
  readonly aborted: boolean;
  readonly coordinatorEpoch: number;
}

/** From this version on a marker has a higher epoch than the batches of its transaction (KIP-890). */
const EPOCH_BUMPING_VERSION = 2;
const MAX_EPOCH = 2 ** 15 - 1;
/** Far more than a marker needs: it is one record of a dozen bytes. */
const MARKER_LIMITS = { maxUncompressedBytes: 64 * 1024 };

const PRODUCERS_PER_STEP = 1000;
/** As Kafka's default for producer.id.expiration.ms. */
const DEFAULT_EXPIRATION_MS = 86_400_000;

export class ProducerStates {
  #endOffset: Offset = 0;
  #expirationMs: number;
  readonly entries = new Map<ProducerId, ProducerEntry>();
  /** Open transactions by first offset, in ascending order because they are inserted in that order. */
  readonly #open = new Map<Offset, Transaction>();
  /**
   * Transactions that ended with a marker at or above the high watermark, which a truncation may still remove, in the order of their
   * markers. During recovery these are all transactions since the snapshot, so applying a batch must not iterate over them.
   */
  #unreplicated: Transaction[] = [];
  #firstUnstable: Offset | undefined;

  constructor(expirationMs = DEFAULT_EXPIRATION_MS) {
    this.#expirationMs = expirationMs;
  }

  /** Every batch below this offset has been applied. */
  get endOffset(): Offset {
    return this.#endOffset;
  }

  /** No batch is missing between the last one that was applied and `offset`. */
  updateEndOffset(offset: Offset): void {
    this.#endOffset = offset;
  }

  /** How long an idle producer is remembered. */
  get expirationMs(): number {
    return this.#expirationMs;
  }

  /** First offset of an open transaction, or of one whose marker is not replicated yet; undefined if there is none. */
  get firstUnstableOffset(): Offset | undefined {
    return this.#firstUnstable;
  }

  /** First offset of an open transaction; undefined if there is none. */
  get firstOpenOffset(): Offset | undefined {
    return this.#open.keys().next().value;
  }

  /** The batch with the sequence numbers of the one at `at`, if it was appended already. */
  duplicateOf(bytes: Buffer, at: number): AppendedBatch | undefined {
    const entry = this.entries.get(batch.producerId(bytes, at));
    if (entry === undefined) return undefined;
    const first = batch.baseSequence(bytes, at);
    const last = sequenceAfter(first, batch.lastOffsetDelta(bytes, at));
    return entry.duplicateOf(batch.producerEpoch(bytes, at), first, last);
  }

  /**
   * Why the batch at `at` may not be appended, or undefined. The batch must have a producer id. `transactionVersion` is
   * for markers: the version in the WriteTxnMarkers request.
   */
  rejectionOf(
    bytes: Buffer,
    at: number,
    rules: { readonly origin: AppendOrigin; readonly transactionVersion: number },
  ): ProducerRejection | undefined {
    if (rules.origin === 'replica') return undefined;
    const entry = this.entries.get(batch.producerId(bytes, at));
    const attributes = batch.attributes(bytes, at);
    if (batch.isControl(attributes)) return this.#markerRejection(bytes, at, entry, rules.transactionVersion);
    if (entry === undefined) return undefined;
    const epoch = batch.producerEpoch(bytes, at);
    if (epoch < entry.epoch) return oldEpoch(entry, epoch);
    if (rules.origin === 'client') {
      const rejection = sequenceRejection(entry, epoch, batch.baseSequence(bytes, at));
      if (rejection !== undefined) return rejection;
    }
    if (entry.transactionStart === NO_OFFSET || batch.isTransactional(attributes)) return undefined;
    const message = `producer ${entry.producerId} writes outside its open transaction`;
    return { errorCode: ErrorCode.INVALID_TXN_STATE, message };
  }

  #markerRejection(
    bytes: Buffer,
    at: number,
    entry: ProducerEntry | undefined,
    transactionVersion: number,
  ): ProducerRejection | undefined {
    const marker = readMarker(bytes, at);
    if (marker === undefined || entry === undefined) return undefined;
    const epoch = batch.producerEpoch(bytes, at);
    if (isEpochTooOld(entry, epoch, transactionVersion)) return oldEpoch(entry, epoch);
    if (entry.coordinatorEpoch <= marker.coordinatorEpoch) return undefined;
    const message = `coordinator epoch ${marker.coordinatorEpoch} is older than ${entry.coordinatorEpoch}`;
    return { errorCode: ErrorCode.TRANSACTION_COORDINATOR_FENCED, message };
  }

  /**
   * Updates the producer of the batch at `at`, which was written to the log. Returns the transaction that it ended.
   * Checks nothing, because followers accept what their leader accepted.
   */
  apply(bytes: Buffer, at: number, header = new BatchHeader().read(bytes, at)): CompletedTransaction | undefined {
    const { producerId, attributes, baseOffset: first, lastOffset, lastOffsetDelta: delta, baseSequence } = header;
    this.#endOffset = lastOffset + 1;
    if (producerId === batch.NO_PRODUCER_ID) return undefined;
    if (batch.isControl(attributes)) return this.#applyMarker(bytes, at);
    const entry = this.#entry(producerId);
    const lastSequence = baseSequence < 0 ? batch.NO_SEQUENCE : sequenceAfter(baseSequence, delta);
    entry.updateEpoch(header.producerEpoch);
    entry.addBatch(lastSequence, lastOffset, delta, header.timestamp);
    if (batch.isTransactional(attributes) && entry.transactionStart === NO_OFFSET) {
      entry.transactionStart = first;
      this.#begin(producerId, first);
    }
    return undefined;
  }

  #applyMarker(bytes: Buffer, at: number): CompletedTransaction | undefined {
    const marker = readMarker(bytes, at);
    if (marker === undefined) return undefined;
    const producerId = batch.producerId(bytes, at);
    const entry = this.#entry(producerId);
    const firstOffset = entry.transactionStart;
    entry.updateEpoch(batch.producerEpoch(bytes, at));
    entry.coordinatorEpoch = marker.coordinatorEpoch;
    entry.lastTimestamp = headerTimestamp(bytes, at);
    entry.transactionStart = NO_OFFSET;
    if (firstOffset === NO_OFFSET) return undefined;
    const lastOffset = batch.lastOffset(bytes, at);
    this.#open.delete(firstOffset);
    // The first unstable offset stays the same until the marker is replicated.
    this.#unreplicated.push({ producerId, firstOffset, lastOffset });
    const next = this.#open.values().next().value;
    const lastStableOffset = next?.firstOffset ?? lastOffset + 1;
    return { producerId, firstOffset, lastOffset, aborted: marker.aborted, lastStableOffset };
  }

  #entry(producerId: ProducerId): ProducerEntry {
    let entry = this.entries.get(producerId);
    if (entry === undefined) {
      entry = new ProducerEntry(producerId);
      this.entries.set(producerId, entry);
    }
    return entry;
  }

  #begin(producerId: ProducerId, firstOffset: Offset): void {
    this.#open.set(firstOffset, { producerId, firstOffset, lastOffset: NO_OFFSET });
    this.#firstUnstable ??= firstOffset;
  }

  #updateFirstUnstable(): void {
    let first = this.#open.keys().next().value;
    for (const { firstOffset } of this.#unreplicated) first = Math.min(first ?? firstOffset, firstOffset);
    this.#firstUnstable = first;
  }

  /** Markers below `offset` are final, because no truncation removes them. */
  replicatedUpTo(offset: Offset): void {
    const oldest = this.#unreplicated[0];
    if (oldest === undefined || oldest.lastOffset >= offset) return;
    this.#unreplicated = this.#unreplicated.filter(({ lastOffset }) => lastOffset >= offset);
    this.#updateFirstUnstable();
  }

  /** Forgets producers that have not written for `expirationMs`, unless they are in a transaction. */
  expire(now: Timestamp, expirationMs = this.#expirationMs): void {
    this.#expirationMs = expirationMs;
    for (const entry of this.entries.values()) {
      if (isExpired(entry, now, expirationMs)) this.entries.delete(entry.producerId);
    }
  }

  /** Replaces all producers by those of a snapshot, or by none. */
  reset(endOffset: Offset, entries: Iterable<ProducerEntry> = []): void {
    runAtOnce(this.resetInSteps(endOffset, entries));
  }

  /** Like `reset`, but yields between groups of producers. The state must not be used until the last step. */
  *resetInSteps(endOffset: Offset, entries: Iterable<ProducerEntry>): Steps<void> {
    this.entries.clear();
    this.#open.clear();
    // After a truncation, markers between the high watermark and the new end may still be removed.
    this.#unreplicated = this.#unreplicated.filter(({ lastOffset }) => lastOffset < endOffset);
    this.#endOffset = endOffset;
    const open: ProducerEntry[] = [];
    for (const entry of entries) {
      this.entries.set(entry.producerId, entry);
      if (entry.transactionStart !== NO_OFFSET) open.push(entry);
      if (this.entries.size % PRODUCERS_PER_STEP === 0) yield;
    }
    open.sort((left, right) => left.transactionStart - right.transactionStart);
    for (const { producerId, transactionStart } of open) {
      this.#open.set(transactionStart, { producerId, firstOffset: transactionStart, lastOffset: NO_OFFSET });
    }
    this.#updateFirstUnstable();
  }

  /** Adopts the producer state of the log from which this one was copied. `other` must not be used afterwards. */
  takeOver(other: ProducerStates): void {
    this.#unreplicated = [...other.#unreplicated];
    this.reset(other.endOffset, [...other.entries.values()]);
  }

  describe(isIncluded: (entry: ProducerEntry) => boolean = () => true): ActiveProducer[] {
    return [...this.entries.values()].filter(isIncluded).map((entry) => ({
      producerId: entry.producerId,
      producerEpoch: entry.epoch,
      lastSequence: entry.lastSequence,
      lastTimestamp: entry.lastTimestamp,
      coordinatorEpoch: entry.coordinatorEpoch,
      transactionStartOffset: entry.transactionStart,
    }));
  }
}

export function isExpired(entry: ProducerEntry, now: Timestamp, expirationMs: number): boolean {
  return entry.transactionStart === NO_OFFSET && now - entry.lastTimestamp >= expirationMs;
}

function oldEpoch(entry: ProducerEntry, epoch: number): ProducerRejection {
  const message = `epoch ${epoch} of producer ${entry.producerId} is older than ${entry.epoch}`;
  return { errorCode: ErrorCode.INVALID_PRODUCER_EPOCH, message };
}

/** With KIP-890 a marker has a new epoch. A retried one has the current epoch, and is written again harmlessly. */
function isEpochTooOld(entry: ProducerEntry, epoch: number, transactionVersion: number): boolean {
  if (transactionVersion < EPOCH_BUMPING_VERSION || epoch !== entry.epoch) return epoch < entry.epoch;
  return entry.transactionStart !== NO_OFFSET && epoch !== MAX_EPOCH;
}

/** A producer whose records were all deleted is unknown and may begin with any sequence number (KIP-360). */
function sequenceRejection(entry: ProducerEntry, epoch: number, first: number): ProducerRejection | undefined {
  assert(epoch >= entry.epoch, 'the epoch is checked before the sequence number');
  if (entry.epoch === NO_EPOCH) return undefined;
  const expected = epoch === entry.epoch ? entry.lastSequence : -1;
  if (isNextSequence(expected, first)) return undefined;
  const message =
    epoch === entry.epoch
      ? `sequence ${first} of producer ${entry.producerId} does not follow ${expected}`
      : `producer ${entry.producerId} must begin epoch ${epoch} with sequence 0, not ${first}`;
  return { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, message };
}

/**
 * The transaction marker in a control batch. Undefined for other control records, for batches that compaction emptied,
 * and for corrupt ones: they are in the log already, and stopping here would make the whole log unusable.
 */
function readMarker(bytes: Buffer, at: number): Marker | undefined {
  if (batch.recordCount(bytes, at) <= 0) return undefined;
  try {
    const cursor = openRecords(bytes, at, MARKER_LIMITS);
    if (!cursor.next()) return undefined;
    const type = controlTypeAt(cursor.bytes, cursor.keyAt, cursor.keyLength);
    if (type !== ControlType.ABORT && type !== ControlType.COMMIT) return undefined;
    const coordinatorEpoch = coordinatorEpochAt(cursor.bytes, cursor.valueAt, cursor.valueLength);
    return { aborted: type === ControlType.ABORT, coordinatorEpoch };
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
    return undefined;
  }
}
