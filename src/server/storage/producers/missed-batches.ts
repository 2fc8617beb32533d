/**
 * Remembers the first batch of a new producer if the log could not accept it. An unknown producer may start with any
 * sequence number (KIP-360), so its next in-flight batch would be accepted, and the retry of the first would then be
 * permanently out of order. Kafka prevents this only for transactions. The state is not persisted.
 */
import type { ProducerId } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import type { ProducerRejection, ProducerStates } from './producer-state.ts';

/** Memory limit per log, regardless of client behavior. */
const MAX_BYTES = 1024;
const PRODUCER_BYTES = 128;

export class MissedBatches {
  /** Set when the limit was reached. From then on, `EarlyBatches` preserves the order, at the cost of a retry. */
  hasForgotten = false;
  readonly #written: ProducerStates;
  #first: Map<ProducerId, { readonly epoch: number; readonly sequence: number }> | undefined;

  constructor(written: ProducerStates) {
    this.#written = written;
  }

  /** The batch at `at` was rejected or dropped, and its producer will send it again. Reads only its header. */
  add(bytes: Buffer, at: number): void {
    const producerId = batch.producerId(bytes, at);
    const epoch = batch.producerEpoch(bytes, at);
    const sequence = batch.baseSequence(bytes, at);
    if (producerId === batch.NO_PRODUCER_ID || sequence < 0 || this.#written.entries.has(producerId)) return;
    this.#first ??= new Map();
    const known = this.#first.get(producerId);
    if (known !== undefined && (known.epoch > epoch || (known.epoch === epoch && known.sequence <= sequence))) return;
    if (known === undefined && this.#first.size * PRODUCER_BYTES >= MAX_BYTES) this.hasForgotten = true;
    else this.#first.set(producerId, { epoch, sequence });
  }

  /** Why the batch at `at` must wait for an earlier one, or undefined. `producers` includes the staged batches. */
  rejectionOf(bytes: Buffer, at: number, producers: ProducerStates): ProducerRejection | undefined {
    if (this.#first === undefined) return undefined;
    const producerId = batch.producerId(bytes, at);
    const missed = this.#first.get(producerId);
    if (missed === undefined || producers.entries.has(producerId)) return undefined;
    const sequence = batch.baseSequence(bytes, at);
    if (missed.epoch !== batch.producerEpoch(bytes, at) || sequence <= missed.sequence) return undefined;
    const message = `sequence ${sequence} of producer ${producerId} arrived before sequence ${missed.sequence}`;
    return { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, message };
  }

  /** Call before producers expire: those that have written may begin with any sequence number again afterwards. */
  removeWritten(): void {
    if (this.#first === undefined) return;
    for (const producerId of this.#first.keys())
      if (this.#written.entries.has(producerId)) this.#first.delete(producerId);
    if (this.#first.size === 0) this.clear();
  }

  /** Call after a truncation, because another leader may have accepted the batches. */
  clear(): void {
    this.#first = undefined;
  }

  /** Adopts the state of the log from which this one was copied. */
  takeOver(other: MissedBatches): void {
    this.#first = other.#first;
    this.hasForgotten = other.hasForgotten;
  }
}
