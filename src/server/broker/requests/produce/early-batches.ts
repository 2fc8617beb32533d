/**
 * Tracks batches that arrived before this broker learned that it leads their partition. A log lets an unknown producer
 * start at any sequence number, so it would accept the next in-flight batch and then reject the retry of the first
 * forever (KAFKA-15591). Later batches are therefore rejected like the first, until the first has been retried.
 *
 * This broker does not know what other brokers have rejected, but the producer does: it retries from its oldest
 * unacknowledged batch. So when in doubt, an unknown producer must start at sequence 0, or with the retry of a batch
 * that was rejected here.
 *
 * Kafka's fix instead requires sequence 0 in an empty log. That protects only the first of several producers, and
 * rejects producers that continue in a recreated topic.
 */
import type { Clock } from '../../../../common/base/clock.ts';
import { BoundedMap } from '../../../../common/base/collections/bounded-map.ts';
import type { Logger } from '../../../../common/base/logging/logger.ts';
import type { ProducerId } from '../../../../common/base/units.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import * as batch from '../../../../common/records/batch.ts';

interface EarlyBatch {
  readonly epoch: number;
  readonly sequence: number;
  readonly atMs: number;
}

/** Errors that the next metadata update may resolve. */
const EARLY_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
]);
/** At most 8 MB. Beyond this, the oldest batch is forgotten. */
const MAX_BATCHES = 10_000;
/** Leaves time for a retry. Otherwise more than MAX_BATCHES producers would evict each other forever. */
const MIN_AGE_MS = 5000;
/** The producer may have abandoned the batch. By this age, its in-flight requests have timed out. */
const MAX_AGE_MS = 30_000;
const MAX_TOPIC_LENGTH = 249;

/** `topic` is the topic name or ID, whichever the request uses. */
export class EarlyBatches {
  readonly #clock: Clock;
  readonly #batches = new BoundedMap<string, EarlyBatch>(MAX_BATCHES);
  readonly #hasOtherBrokers: () => boolean;
  readonly #logger: Logger | undefined;
  #hasForgotten = false;

  constructor(clock: Clock, hasOtherBrokers: () => boolean, logger?: Logger) {
    this.#clock = clock;
    this.#hasOtherBrokers = hasOtherBrokers;
    this.#logger = logger;
  }

  recordRejection(topic: string, partition: number, records: Buffer | null, errorCode: number): void {
    if (!EARLY_ERRORS.has(errorCode) || !hasProducer(records) || topic.length > MAX_TOPIC_LENGTH) return;
    const key = keyOf(topic, partition, records);
    if (this.#follows(key, records) || !this.#freeCapacity()) return;
    const [epoch, sequence] = [batch.producerEpoch(records, 0), batch.baseSequence(records, 0)];
    this.#batches.set(key, { epoch, sequence, atMs: this.#clock.monotonicMs() });
  }

  #freeCapacity(): boolean {
    if (this.#batches.size < MAX_BATCHES) return true;
    this.#hasForgotten = true;
    const [key, { atMs }] = this.#batches.entries().next().value!;
    return this.#clock.monotonicMs() - atMs >= MIN_AGE_MS && this.#batches.delete(key);
  }

  /**
   * Whether these records would overtake a rejected batch. A log that already knows the producer checks the order
   * itself.
   */
  wouldOvertake(
    topic: string,
    target: {
      readonly partition: number;
      readonly log: { readonly producers: { readonly hasForgottenRejections: boolean } };
      wouldAddProducer(producerId: ProducerId): boolean;
    },
    records: Buffer | null,
    isOldUnnamedClient = false,
  ): boolean {
    if (!hasProducer(records) || !target.wouldAddProducer(batch.producerId(records, 0))) return false;
    const key = keyOf(topic, target.partition, records);
    const early = this.#batches.get(key);
    if (this.#follows(key, records)) return true;
    const sequence = batch.baseSequence(records, 0);
    if (sequence === 0) return false;
    if (early?.epoch === batch.producerEpoch(records, 0)) return early.sequence !== sequence;
    if (!this.#hasForgotten && !target.log.producers.hasForgottenRejections && !this.#hasOtherBrokers()) return false;
    // An unnecessary retry makes KafkaJS lose records. Its batches have leader epoch 0, whereas old Java clients send
    // -1.
    if (!isOldUnnamedClient || batch.leaderEpoch(records, 0) !== 0) return true;
    this.#logger?.warn(
      'An unknown KafkaJS producer started at a non-zero sequence number; unless it has been idle for a long time, it may lose records',
      {
        topic,
        partition: target.partition,
        producerId: batch.producerId(records, 0),
        sequence,
        remedy: 'Await the first send to a partition, or use sluice/kafkajs.',
      },
    );
    return false;
  }

  /** Returns whether `records` must wait for an earlier rejected batch. If not, stops tracking that batch. */
  #follows(key: string, records: Buffer): boolean {
    const early = this.#batches.get(key);
    if (early === undefined) return false;
    const isLater = early.epoch === batch.producerEpoch(records, 0) && early.sequence < batch.baseSequence(records, 0);
    if (isLater && this.#clock.monotonicMs() - early.atMs < MAX_AGE_MS) return true;
    this.#batches.delete(key);
    return false;
  }
}

function hasProducer(records: Buffer | null): records is Buffer {
  if (records === null || records.length < batch.BATCH_HEADER_BYTES) return false;
  return batch.producerId(records, 0) !== batch.NO_PRODUCER_ID && batch.baseSequence(records, 0) >= 0;
}

function keyOf(topic: string, partition: number, records: Buffer): string {
  return `${batch.producerId(records, 0)} ${partition} ${topic}`;
}
