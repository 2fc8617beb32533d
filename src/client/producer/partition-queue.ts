/**
 * The ordered batches of one partition, like a partition's deque in the Java client's `RecordAccumulator`. A retried
 * batch returns to its original position, so that no later batch is sent before it.
 */

import { SluiceError } from '../../common/base/errors.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { BATCH_HEADER_BYTES } from '../../common/records/batch.ts';
import { Contact } from '../base/contact.ts';
import { brokerError } from '../base/errors.ts';
import type { TopicInfo } from '../cluster/metadata-cache.ts';
import type { BatchBuffers } from './batch-buffers.ts';
import type { ResolvedProducerOptions } from './options.ts';
import { type BatchFormat, NO_SEQUENCE, PendingBatch, type ProducerIdentity } from './pending-batch.ts';
import type { RecordUnit } from './producer-record.ts';

/** Sequence numbers wrap after 2^31 - 1. */
const SEQUENCES = 2 ** 31;
/** Initial buffer size of the first batch. */
const MIN_BATCH_BYTES = 1024;
/** Size up to which a batch grows to keep a unit together. */
const MAX_UNIT_BATCH_BYTES = 16 * 1024 * 1024;

/**
 * The records of a batch share its delivery timeout. So a batch accepts records only for this share of the timeout. Otherwise a
 * record that is sent after a process freeze, or late in an outage, would expire immediately.
 */
const OPEN_SHARE_OF_TIMEOUT = 0.1;
/** Without topic IDs, only time distinguishes a deleted partition from a new one that a broker does not know yet. */
const METADATA_LAG_MS = 5000;

export class PartitionQueue {
  readonly topic: string;
  readonly partition: number;
  /** Batches to send, oldest first. Only the last one may be open for further records. */
  readonly waiting: PendingBatch[] = [];
  readonly inFlight = new Set<PendingBatch>();
  readonly contact = new Contact();
  /** The topic for which the last record was assigned to this partition. */
  topicId: Uuid = ZERO_UUID;
  nextSequence = 0;
  /** When the retry backoff ends. */
  notBeforeMs = 0;
  /** The broker to which the last batch was addressed; -1 if there was none. */
  leader: BrokerId = -1;
  /** Number of failed attempts since the last acknowledgement. */
  failures = 0;
  /** Like `failures`, but counts only attempts sent to the current leader. */
  leaderFailures = 0;
  /** When the first of the counted attempts failed. Batches that were opened later have not had all their retries. */
  failingSinceMs = Infinity;
  /** Why the last attempt failed. Reported if the records exceed their delivery timeout. */
  lastFailure: SluiceError | undefined;
  /**
   * Maximum size of a batch before compression: `batchBytes` of the producer, or less if the broker rejected a batch as
   * too large.
   */
  batchBytes: number;
  /**
   * Set while a failed batch is being retried, during which no other batch is sent. The broker remembers only a
   * producer's last five batches, so later batches could evict the failed one and cause a duplicate.
   */
  #recovering = false;
  /**
   * Whether a batch of the current producer id and epoch was acknowledged. Until then only one batch is in flight, because a leader
   * accepts any sequence number as the first one of a producer that it does not know.
   */
  #hasAcknowledgedBatch = false;
  readonly #options: ResolvedProducerOptions;
  readonly #buffers: BatchBuffers | undefined;
  #expectedBytes = MIN_BATCH_BYTES;
  /** Wall-clock time after which the open batch accepts no further records. */
  #openUntilMs = Infinity;

  constructor(topic: string, partition: number, options: ResolvedProducerOptions, buffers?: BatchBuffers) {
    this.topic = topic;
    this.partition = partition;
    this.#options = options;
    // With acks 0 a batch is settled before the socket has sent it.
    this.#buffers = options.acks === 0 ? undefined : buffers;
    this.batchBytes = options.batchBytes;
  }

  get idle(): boolean {
    return this.waiting.length === 0 && this.inFlight.size === 0;
  }

  /** The error for the queue's records if their topic was recreated without this partition. */
  errorIfGone({ id, partitions }: TopicInfo, nowMs: number): SluiceError | undefined {
    if (this.partition < partitions.length) return undefined;
    if (id === ZERO_UUID ? nowMs - this.failingSinceMs < METADATA_LAG_MS : id === this.topicId) return undefined;
    const why = 'the topic was recreated with fewer partitions';
    const { code, message } = brokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `${this.topic}-${this.partition}`, why);
    return new SluiceError(code, message, { retriable: true, remedy: 'Send the records again.' });
  }

  /** The open batch, if a record of at most `recordBytes` fits into it. */
  openBatch(recordBytes: number, unit?: RecordUnit, wallMs = 0): PendingBatch | undefined {
    const last = this.waiting.at(-1);
    if (!last?.open || wallMs > this.#openUntilMs) return undefined;
    const maxBytes = unit !== undefined && unit === last.lastUnit ? MAX_UNIT_BATCH_BYTES : this.batchBytes;
    return last.bytes + recordBytes <= Math.max(maxBytes, recordBytes) ? last : undefined;
  }

  /** Adds a batch for a record of at most `recordBytes`. */
  newBatch(recordBytes: number, nowMs: number, wallMs = 0): PendingBatch {
    this.#openUntilMs = wallMs + this.#options.lingerMs + OPEN_SHARE_OF_TIMEOUT * this.#options.deliveryTimeoutMs;
    // Allocates as much as the previous batch needed, because batches with few records use little of `batchBytes`.
    const capacityBytes = Math.max(recordBytes + BATCH_HEADER_BYTES, Math.min(this.batchBytes, this.#expectedBytes));
    const batch = new PendingBatch(nowMs, capacityBytes, this.#buffers);
    this.waiting.push(batch);
    return batch;
  }

  /** When the next batch may be sent: 0 for now, Infinity if there is none or if it has to wait for batches in flight. */
  readyAtMs(flushing: boolean): number {
    const first = this.waiting[0];
    if (first === undefined || this.#mustWait()) return Infinity;
    const full = !first.open || this.waiting.length > 1 || first.bytes >= this.batchBytes;
    const fullAtMs = full || flushing ? 0 : first.openedAtMs + this.#options.lingerMs;
    return Math.max(fullAtMs, this.notBeforeMs);
  }

  #mustWait(): boolean {
    if (this.inFlight.size === 0) return false;
    return this.#recovering || !this.#hasAcknowledgedBatch || !this.#options.idempotent || this.waiting[0]!.sent;
  }

  /** Counts a failed attempt. Several batches that fail together count once. */
  failed(error: SluiceError, nowMs: number): void {
    this.lastFailure = error;
    if (nowMs < this.notBeforeMs) return;
    this.startFailing(nowMs);
    this.failures++;
    this.leaderFailures++;
  }

  startFailing(nowMs: number): void {
    if (this.failingSinceMs !== Infinity) return;
    this.failingSinceMs = nowMs;
    this.sealOpenBatch();
  }

  /** Makes further records start a new batch, so that they do not fail when the earlier ones run out of retries. */
  sealOpenBatch(): void {
    this.#openUntilMs = -Infinity;
  }

  resetFailures(): void {
    this.failures = 0;
    this.leaderFailures = 0;
    this.failingSinceMs = Infinity;
  }

  /** Sets the leader for the next batches. A new leader ends the backoff that failures of the previous one caused. */
  follow(leader: BrokerId): void {
    if (this.leader === leader) return;
    this.leader = leader;
    this.leaderFailures = 0;
    this.notBeforeMs = 0;
  }

  /** The batch that reaches its delivery timeout first. */
  get oldest(): PendingBatch | undefined {
    for (const batch of this.inFlight) return batch;
    return this.waiting[0];
  }

  /** Splits the next batch if its last unit has made it too large to share with others. */
  separateUnits(format: BatchFormat): void {
    for (let first = this.waiting[0]!; first.bytes > this.#options.sharedRequestBytes; first = this.waiting[0]!) {
      if (!first.hasSeveralUnits || first.sent || first.baseSequence !== NO_SEQUENCE) return;
      first.finish(format);
      this.waiting.splice(0, 1, ...first.split(format, this.batchBytes));
    }
  }

  /** Takes the next batch for sending. */
  take(): PendingBatch {
    const batch = this.waiting.shift()!;
    if (batch.open) this.#expectedBytes = batch.bytes + (batch.bytes >> 3);
    this.#recovering = batch.sent;
    batch.sent = true;
    this.inFlight.add(batch);
    return batch;
  }

  /** Removes a batch that was never sent. */
  drop(batch: PendingBatch): void {
    const index = this.waiting.indexOf(batch);
    if (index >= 0) this.waiting.splice(index, 1);
  }

  /** Gives the parts of a split batch its sequence numbers, which the broker has not accepted. */
  assignSequences(batch: PendingBatch, parts: readonly PendingBatch[], identity: ProducerIdentity): void {
    let sequence = batch.baseSequence;
    for (const part of parts) {
      part.setSequence(identity, sequence);
      sequence = (sequence + part.count) % SEQUENCES;
    }
  }

  /** The base sequence number for the next batch, which has `count` records. */
  takeSequence(count: number): number {
    const sequence = this.nextSequence;
    this.nextSequence = (sequence + count) % SEQUENCES;
    return sequence;
  }

  /** Restarts the sequence for a new producer id or epoch. */
  restart(): void {
    this.nextSequence = 0;
    this.#hasAcknowledgedBatch = false;
  }

  acknowledged(): void {
    this.resetFailures();
    this.lastFailure = undefined;
    this.contact.onSuccess();
    this.#hasAcknowledgedBatch = true;
  }

  /** Puts a failed batch, or the parts of a split one, back before all later batches. */
  requeue(batch: PendingBatch, parts: readonly PendingBatch[] = [batch]): void {
    this.inFlight.delete(batch);
    this.#recovering = true;
    const order = batch.baseSequence;
    let index = 0;
    if (order !== NO_SEQUENCE) {
      while (index < this.waiting.length && precedes(this.waiting[index]!.baseSequence, order)) index++;
    }
    this.waiting.splice(index, 0, ...parts);
  }

  /**
   * Whether the broker may have written the first waiting batch. If it has not, it has not written any later one, because it
   * accepts sequence numbers only without gaps.
   */
  get isUncertain(): boolean {
    return this.waiting[0]?.uncertain === true;
  }

  /** Whether a batch with earlier sequence numbers is waiting or in flight. */
  hasEarlier(batch: PendingBatch): boolean {
    const earlier = (other: PendingBatch): boolean => precedes(other.baseSequence, batch.baseSequence);
    return this.waiting.some(earlier) || [...this.inFlight].some((other) => other !== batch && earlier(other));
  }
}

/** Whether a sequence number comes before another one. They wrap, but those of pending batches are close together. */
function precedes(sequence: number, other: number): boolean {
  if (sequence === NO_SEQUENCE) return false;
  const distance = (other - sequence + SEQUENCES) % SEQUENCES;
  return distance > 0 && distance < SEQUENCES / 2;
}
