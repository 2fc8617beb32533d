/**
 * The loop behind `consumer.run`. Processes the records of each partition in order, one at a time, and several partitions at
 * once. A record counts as processed when its handler has resolved or when it is in the dead-letter topic, so that every
 * record is processed at least once.
 *
 * `kafkajs/batch-runner.ts` is the loop for programs of kafkajs. Here the consumer tracks and commits the processed records;
 * there the handler gets whole batches and decides itself which offsets are processed.
 */
import { assert } from '../../common/base/assert.ts';
import { messageOf, SluiceError } from '../../common/base/errors.ts';
import { exactTimestampOf } from '../../common/base/exact-values.ts';
import { backoffMs, sleep } from '../../common/base/scheduling/waiting.ts';
import type { Offset } from '../../common/base/units.ts';
import { callback as aFunction, fields, text, wholeNumber } from '../arguments.ts';
import type { Cluster } from '../cluster.ts';
import type { Consumer } from '../consumer/consumer.ts';
import type { FetchedBatch } from '../consumer/fetched-batch.ts';
import type { HandledRecord } from '../consumer/record-delivery.ts';
import { Producer } from '../producer/producer.ts';
import { deserializersOf, ReceivedRecord } from './received-record.ts';

export type RecordHandler<K, V> = (record: ReceivedRecord<K, V>) => unknown;

export interface RunOptions<K = unknown, V = unknown> {
  /** How many partitions are processed at the same time. Default 1. */
  readonly concurrency?: number;
  /** How many times the handler is called again after it has failed. Default 5. */
  readonly retries?: number;
  /** Delay before the first retry. It doubles with each one. Default 200. */
  readonly retryBackoffMs?: number;
  /** Longest delay between retries. Default 10000. */
  readonly retryBackoffMaxMs?: number;
  /**
   * Gets the records whose retries have all failed, unchanged and with headers that name the error and the origin. The
   * consumer then continues with the next record.
   */
  readonly deadLetterTopic?: string;
  /** Called after each failure of the handler, for logs and metrics. */
  readonly onError?: (error: unknown, record: ReceivedRecord<K, V>, failures: number) => void;
}

export const runOptions = fields<RunOptions>(
  {},
  {
    concurrency: wholeNumber(1),
    retries: wholeNumber(0),
    retryBackoffMs: wholeNumber(0),
    retryBackoffMaxMs: wholeNumber(0),
    deadLetterTopic: text,
    onError: aFunction,
  },
);

const DEFAULTS = { concurrency: 1, retries: 5, retryBackoffMs: 200, retryBackoffMaxMs: 10_000 };

export class HandlerRunner<K, V> {
  readonly #cluster: Cluster;
  readonly #consumer: Consumer<ReceivedRecord<K, V>>;
  readonly #handler: RecordHandler<K, V>;
  readonly #options: RunOptions<K, V> & typeof DEFAULTS;
  readonly #running = new Set<Promise<void>>();
  /**
   * Each batch as it was before its first handler ran. A handler may overwrite the bytes of its record, and a second fetch would
   * not find a record that compaction or retention has removed meanwhile.
   */
  readonly #copies = new WeakMap<FetchedBatch, FetchedBatch>();
  /** The copy of a batch that is finished. New memory for each batch would cost more than the copying. */
  #spare: FetchedBatch | undefined;
  /** The first error that ends the loop. */
  #failure: { readonly error: unknown } | undefined;
  #deadLetters: Producer | undefined;

  constructor(
    cluster: Cluster,
    consumer: Consumer<ReceivedRecord<K, V>>,
    handler: RecordHandler<K, V>,
    options: RunOptions<K, V>,
  ) {
    this.#cluster = cluster;
    this.#consumer = consumer;
    this.#handler = handler;
    const given = Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
    this.#options = { ...DEFAULTS, ...given };
  }

  async run(): Promise<void> {
    try {
      for await (const record of this.#consumer.recordsUntil(() => this.#failure !== undefined)) {
        this.#start(record, this.#consumer.handOver());
        while (this.#running.size >= this.#options.concurrency) await Promise.race(this.#running);
      }
    } finally {
      await Promise.all(this.#running);
      await this.#deadLetters?.close();
    }
    if (this.#failure !== undefined) throw this.#failure.error;
  }

  #start(record: ReceivedRecord<K, V>, handled: HandledRecord): void {
    const processing = this.#process(record, handled)
      .then(
        (isProcessed) => (isProcessed ? handled.finish() : handled.giveUp()),
        (error: unknown) => {
          handled.giveUp();
          this.#failure ??= { error };
          this.#consumer.wakeLoop();
        },
      )
      .finally(() => this.#running.delete(processing));
    this.#running.add(processing);
  }

  /** Resolves with false if another member has to process the record. Rejects if all retries have failed. */
  async #process(first: ReceivedRecord<K, V>, handled: HandledRecord): Promise<boolean> {
    const { retries, retryBackoffMs: firstMs, retryBackoffMaxMs: maxMs, deadLetterTopic, onError } = this.#options;
    const { clock, random } = this.#cluster.dependencies;
    const stored = this.#copyOf(handled.batch);
    let record = first;
    for (let failures = 1; ; failures++) {
      let deadLetter: { readonly topic: string; readonly error: unknown } | undefined;
      try {
        await this.#handler(record);
        if (handled.offset === stored.lastOffset) this.#releaseCopy(handled.batch);
        return true;
      } catch (error) {
        onError?.(error, record, failures);
        // A record that cannot be deserialized would fail again on every retry.
        const isPermanent = error instanceof SluiceError && error.code === 'DESERIALIZATION_FAILED';
        if (failures > retries || isPermanent) {
          if (deadLetterTopic === undefined) throw error;
          deadLetter = { topic: deadLetterTopic, error };
        }
      }
      record = readAgain(first, stored, handled.offset);
      if (deadLetter !== undefined) {
        await this.#sendDeadLetter(deadLetter.topic, record, deadLetter.error);
        return true;
      }
      await sleep(clock, backoffMs({ firstMs, maxMs }, failures, random), { signals: [this.#consumer.closing] });
      if (this.#consumer.closing.aborted || handled.isRevoked) return false;
      this.#consumer.stillWorking();
    }
  }

  #copyOf({ whole }: FetchedBatch): FetchedBatch {
    let copy = this.#copies.get(whole);
    if (copy === undefined) {
      copy = whole.copy(this.#spare);
      this.#spare = undefined;
      this.#copies.set(whole, copy);
    }
    return copy;
  }

  /** The handlers of a batch run one after the other, so none needs the copy after that of the last record. */
  #releaseCopy({ whole }: FetchedBatch): void {
    this.#spare = this.#copies.get(whole);
    this.#copies.delete(whole);
  }

  async #sendDeadLetter(topic: string, record: ReceivedRecord<K, V>, error: unknown): Promise<void> {
    this.#deadLetters ??= new Producer(this.#cluster, { lingerMs: 0 });
    const origin = { topic: record.topic, partition: `${record.partition}`, offset: `${record.offset}` };
    const details = { ...origin, error: messageOf(error) };
    await this.#deadLetters.send({
      topic,
      key: record.rawKey,
      value: record.rawValue,
      timestamp: record.timestamp < 0 ? undefined : exactTimestampOf(record),
      headers: [
        ...record.headers,
        ...Object.entries(details).map(([name, value]) => ({ key: `dead-letter-${name}`, value: Buffer.from(value) })),
      ],
    });
  }
}

/** The record with new bytes and a new deserialized value, because the handler may have changed them. */
function readAgain<K, V>(record: ReceivedRecord<K, V>, stored: FetchedBatch, offset: Offset): ReceivedRecord<K, V> {
  const batch = stored.copy();
  const cursor = batch.cursor();
  do assert(cursor.next(), 'a record is in its batch');
  while (cursor.offset !== offset);
  return new ReceivedRecord(batch, cursor, deserializersOf(record));
}
