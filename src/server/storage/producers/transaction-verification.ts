/**
 * Tracks producers that want to start a transaction in this partition while the broker verifies it with their
 * transaction coordinator (KIP-890). Each verification has a guard, which a marker that arrives in the meantime
 * invalidates. Otherwise a late append would start a hanging transaction. Not persisted: after a restart, producers are
 * verified again.
 */
import type { Offset, ProducerId, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import type { ProducerEntry } from './producer-entry.ts';
import type { ProducerRejection } from './producer-state.ts';

/** Identifies one verification. Equal only to itself. */
export type VerificationGuard = object;

/** The first batch of a transaction. */
export interface VerificationRequest {
  readonly producerId: ProducerId;
  readonly producerEpoch: number;
  readonly baseSequence: number;
  /** The producer uses version 2 of the transaction protocol, where every transaction has its own epoch. */
  readonly supportsEpochBump: boolean;
}

interface Verification {
  readonly guard: VerificationGuard;
  readonly supportsEpochBump: boolean;
  readonly beganMs: Timestamp;
  /** The lowest sequence number that waits for the verification. No later batch may be appended before it. */
  lowestSequence: number;
  epoch: number;
}

export class TransactionVerifications {
  readonly #running = new Map<ProducerId, Verification>();
  /** Verifications that were ended by a staged batch, in the order of those batches. */
  readonly #ended: { readonly offset: Offset; readonly producerId: ProducerId; readonly verification: Verification }[] =
    [];

  get size(): number {
    return this.#running.size;
  }

  /** Whether no verification is running. */
  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  /** Returns the guard of the producer's running verification, or begins one. */
  begin({ producerId, producerEpoch, baseSequence, supportsEpochBump }: VerificationRequest, nowMs: Timestamp): object {
    let verification = this.#running.get(producerId);
    if (verification === undefined) {
      const first = { lowestSequence: baseSequence, epoch: producerEpoch };
      verification = { guard: {}, supportsEpochBump, beganMs: nowMs, ...first };
      this.#running.set(producerId, verification);
    }
    if (producerEpoch > verification.epoch) {
      verification.epoch = producerEpoch;
      verification.lowestSequence = baseSequence;
    } else if (producerEpoch === verification.epoch && baseSequence < verification.lowestSequence) {
      verification.lowestSequence = baseSequence;
    }
    return verification.guard;
  }

  /** Whether `guard` belongs to the producer's running verification. */
  holds(producerId: ProducerId, guard: VerificationGuard | undefined): boolean {
    return guard !== undefined && this.#running.get(producerId)?.guard === guard;
  }

  /** Why a producer that is being verified may not begin with the batch at `at`, or undefined. */
  sequenceRejection(bytes: Buffer, at: number, entry: ProducerEntry | undefined): ProducerRejection | undefined {
    const producerId = batch.producerId(bytes, at);
    const verification = this.#running.get(producerId);
    if (verification === undefined) return undefined;
    const first = batch.baseSequence(bytes, at);
    const isUnknown = entry === undefined || entry.batches.length === 0;
    const lowest = verification.supportsEpochBump && isUnknown ? 0 : verification.lowestSequence;
    if (first <= lowest) return undefined;
    const message = `sequence ${first} of producer ${producerId} arrived before sequence ${lowest}`;
    return { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, message };
  }

  /**
   * Call for each batch after its append. It began or ended a transaction, so the verification is over. The batches from
   * `writtenEnd` on are only staged.
   */
  noteAppend(bytes: Buffer, at: number, writtenEnd: Offset): void {
    if (this.isIdle) return;
    const bits = batch.attributes(bytes, at);
    if (!batch.isTransactional(bits)) return;
    const producerId = batch.producerId(bytes, at);
    const verification = this.#running.get(producerId);
    if (verification === undefined) return;
    // If each transaction has its own epoch, a marker with the epoch that is verified ended the previous transaction.
    const hasNextEpoch = verification.supportsEpochBump && verification.epoch === batch.producerEpoch(bytes, at);
    if (batch.isControl(bits) && hasNextEpoch) return;
    this.#running.delete(producerId);
    while (this.#ended.length > 0 && this.#ended[0]!.offset < writtenEnd) this.#ended.shift();
    const offset = batch.baseOffset(bytes, at);
    if (!batch.isControl(bits) && offset >= writtenEnd) this.#ended.push({ offset, producerId, verification });
  }

  /** The staged batches from `writtenEnd` on are dropped, so they have not begun their transactions. */
  resumeFrom(writtenEnd: Offset): void {
    for (const { offset, producerId, verification } of this.#ended.splice(0)) {
      if (offset >= writtenEnd && !this.#running.has(producerId)) this.#running.set(producerId, verification);
    }
  }

  /** Call after a truncation, which makes written batches look like staged ones. */
  forgetEnded(): void {
    this.#ended.length = 0;
  }

  /** Continues the verifications of a log that this one is a copy of, so that their guards stay valid. */
  takeOver(other: TransactionVerifications): void {
    for (const [producerId, verification] of other.#running) this.#running.set(producerId, verification);
    for (const ended of other.#ended) this.#ended.push(ended);
  }

  /** Forgets verifications that never ended. */
  expire(nowMs: Timestamp, expirationMs: number): void {
    for (const [producerId, { beganMs }] of this.#running) {
      if (nowMs - beganMs >= expirationMs) this.#running.delete(producerId);
    }
  }
}
