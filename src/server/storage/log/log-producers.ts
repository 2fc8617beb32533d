import type { Offset, ProducerId, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { isInTransaction, NO_OFFSET } from '../producers/producer-entry.ts';
import type { ActiveProducer, ProducerRejection, ProducerStates } from '../producers/producer-state.ts';
import type { VerificationGuard, VerificationRequest } from '../producers/transaction-verification.ts';
import {
  type AppendOutcome,
  type AppendRejected,
  type LeaderAppendOptions,
  rejectAppend,
} from '../record-work/prepare-append.ts';
import type { LogParts } from './log-parts.ts';

type Parts = Pick<LogParts, 'commits' | 'staged'> &
  Pick<LogParts, 'clock' | 'missedBatches' | 'offsets' | 'producers' | 'verifications'>;

const DEFAULT_TRANSACTION_VERSION = 0;

/**
 * Decides whether a producer may append, based on its written, staged and rejected batches and on transaction
 * verification.
 */
export class LogProducers {
  readonly #log: Parts;

  constructor(log: Parts) {
    this.#log = log;
  }

  /** Returns an outcome if a batch is out of sequence or a duplicate, and undefined if the batches can be appended. */
  check(bytes: Buffer, options: LeaderAppendOptions): AppendOutcome | undefined {
    const { staged, offsets, commits, missedBatches } = this.#log;
    for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) {
      const producerId = batch.producerId(bytes, at);
      if (producerId === batch.NO_PRODUCER_ID) continue;
      if (options.origin === 'client' && staged.producers.isContinuedBy(producerId, bytes, at)) continue;
      const producers = staged.producers.statesFor(producerId);
      if (options.origin === 'client') {
        const original = producers.duplicateOf(bytes, at);
        if (original !== undefined) {
          return {
            ok: true,
            firstOffset: original.lastOffset - original.offsetDelta,
            lastOffset: original.lastOffset,
            // Like Kafka, return the original's timestamp whatever the topic's timestamp type is.
            appendTimeMs: original.timestamp,
            startOffset: offsets.start,
            duplicate: true,
            durable: commits.afterCommitOf(original.lastOffset),
          };
        }
      }
      const unverified = this.#checkVerification(producers, bytes, at, options);
      if (unverified !== undefined) return { ok: false, ...unverified };
      const rejection = producers.rejectionOf(bytes, at, {
        origin: options.origin,
        transactionVersion: options.transactionVersion ?? DEFAULT_TRANSACTION_VERSION,
      });
      if (rejection !== undefined) return { ok: false, ...rejection };
      const early = missedBatches.rejectionOf(bytes, at, producers);
      if (early !== undefined) return { ok: false, ...early };
    }
    return undefined;
  }

  /** Why the batch at `at` may not begin a transaction. `rejectionOf` reports an old producer epoch. */
  #checkVerification(
    producers: ProducerStates,
    bytes: Buffer,
    at: number,
    { origin, verification }: LeaderAppendOptions,
  ): ProducerRejection | undefined {
    const { verifications } = this.#log;
    if (verification === undefined && verifications.isIdle) return undefined;
    const attributes = batch.attributes(bytes, at);
    if (batch.isControl(attributes)) return undefined;
    const producerId = batch.producerId(bytes, at);
    const entry = producers.entries.get(producerId);
    const epoch = batch.producerEpoch(bytes, at);
    if (entry !== undefined && epoch < entry.epoch) return undefined;
    if (verification !== undefined && batch.isTransactional(attributes) && !isInTransaction(entry, epoch)) {
      if (!verifications.holds(producerId, verification.guard)) {
        const message = `the transaction coordinator knows no transaction of producer ${producerId} in this partition`;
        return { errorCode: ErrorCode.INVALID_TXN_STATE, message };
      }
    }
    return origin === 'client' ? verifications.sequenceRejection(bytes, at, entry) : undefined;
  }

  /**
   * Call before a producer begins a transaction (KIP-890): verify it with its transaction coordinator and append with
   * the guard. The guard is undefined if the transaction is open here already. Returns INVALID_PRODUCER_EPOCH if the
   * producer epoch is stale.
   */
  beginVerification(request: VerificationRequest): { readonly guard: VerificationGuard | undefined } | AppendRejected {
    const { producerId, producerEpoch } = request;
    const entry = this.#log.staged.producers.statesFor(producerId).entries.get(producerId);
    if (entry !== undefined && producerEpoch < entry.epoch) {
      const message = `epoch ${producerEpoch} of producer ${producerId} is older than ${entry.epoch}`;
      return rejectAppend(ErrorCode.INVALID_PRODUCER_EPOCH, message);
    }
    if (isInTransaction(entry, producerEpoch)) return { guard: undefined };
    return { guard: this.#log.verifications.begin(request, this.#log.clock.wallMs()) };
  }

  /** Whether `batches`, which need not be validated yet, duplicate an earlier append of their producer. */
  hasAppended(batches: Buffer): boolean {
    if (batches.length < batch.BATCH_HEADER_BYTES) return false;
    return this.#log.staged.producers.statesFor(batch.producerId(batches, 0)).duplicateOf(batches, 0) !== undefined;
  }

  /**
   * Records a retriable rejection of `batches`, which need not be validated, so that the producer's later batches
   * cannot overtake them.
   */
  expectRetry(batches: Buffer): void {
    if (batches.length >= batch.BATCH_HEADER_BYTES) this.#log.missedBatches.add(batches, 0);
  }

  get hasForgottenRejections(): boolean {
    return this.#log.missedBatches.hasForgotten;
  }

  /** The number of producers, including those that are being verified. */
  get count(): number {
    return this.#log.producers.entries.size + this.#log.verifications.size;
  }

  knows(producerId: number): boolean {
    const { producers, staged } = this.#log;
    return producers.entries.has(producerId) || staged.producers.has(producerId);
  }

  /** Batches whose write is pending count too. */
  hasOpenTransaction(producerId: number): boolean {
    const entry = this.#log.staged.producers.statesFor(producerId).entries.get(producerId);
    return entry !== undefined && isInTransaction(entry, entry.epoch);
  }

  /** The first offset of the producer's open transaction, or undefined if it has none. Staged batches count too. */
  transactionStartOf(producerId: ProducerId): Offset | undefined {
    const start = this.#log.staged.producers.statesFor(producerId).entries.get(producerId)?.transactionStart;
    return start === NO_OFFSET ? undefined : start;
  }

  /** Cheaper than `active`, for a log with very many producers. */
  ids(): Iterable<ProducerId> {
    return this.#log.producers.entries.keys();
  }

  /** The producers that have an open transaction or a marker in this log. */
  transactional(): ActiveProducer[] {
    return this.#log.producers.describe((entry) => entry.transactionStart !== NO_OFFSET || entry.coordinatorEpoch >= 0);
  }

  active(): ActiveProducer[] {
    return this.#log.producers.describe();
  }

  /**
   * Forgets a producer whose id has been reused. A producer with an open transaction is kept, because its marker must
   * find it.
   */
  forget(producerId: ProducerId): void {
    if (this.transactionStartOf(producerId) === undefined) this.#log.producers.entries.delete(producerId);
  }

  /** Forgets producers and verifications that were idle for producer.id.expiration.ms. */
  expire(nowMs: Timestamp, expirationMs = this.#log.producers.expirationMs): void {
    this.#log.missedBatches.removeWritten();
    this.#log.producers.expire(nowMs, expirationMs);
    this.#log.verifications.expire(nowMs, expirationMs);
  }
}
