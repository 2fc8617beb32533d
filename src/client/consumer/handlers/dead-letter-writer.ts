/** Writes records that have permanently failed in a `run` handler to the dead-letter topic. */

import { SluiceError } from '../../../common/base/errors.ts';
import { exactTimestampOf } from '../../../common/base/exact-values.ts';
import { partitionName } from '../../../common/base/units.ts';
import { consumerDeadLetterHeaders } from '../../../common/records/dead-letter.ts';
import { describeError } from '../../base/describe-error.ts';
import { aborted, asSluiceError, invalidOption } from '../../base/errors.ts';
import type { ReceivedRecord } from '../delivery/received-record.ts';

/** The default of `socket.request.max.bytes`, so that only the topic limits the size. */
const MAX_DEAD_LETTER_BYTES = 100 * 2 ** 20;
/** An error may quote the whole record. */
const MAX_ERROR_LENGTH = 4096;
const TOPIC_NAME = /^(?!\.\.?$)[\w.-]{1,249}$/;

type Compression = 'none' | 'gzip';

interface DeadLetterProducer {
  send(
    record: Pick<ReceivedRecord<Buffer | null, Buffer | null>, 'topic' | 'key' | 'value' | 'headers'>,
  ): Promise<{ readonly partition: number }>;
  close(options: { readonly timeoutMs?: number }): Promise<void>;
}

/** Passed in, because the consumer imports neither the producer nor the admin client. */
export interface DeadLetterOutput {
  createProducer(compression: Compression, maxRecordBytes: number): DeadLetterProducer;
  /** Starts to set up the topic in the background, until `signal` fires. */
  openTopic(
    name: string,
    signal: AbortSignal,
  ): { prepare(): Promise<void>; onWritten(partition: number): Promise<void> };
}

interface Source {
  readonly groupId: string | undefined;
  reads(topic: string): boolean;
}

export class DeadLetterWriter {
  readonly topic: string;
  readonly #output: DeadLetterOutput;
  readonly #consumer: Source;
  readonly #closed = new AbortController();
  readonly #setup: ReturnType<DeadLetterOutput['openTopic']>;
  readonly #producers: Partial<Record<Compression, DeadLetterProducer>> = {};

  /** Throws INVALID_OPTION if the topic cannot exist, or if the consumer reads it. */
  constructor(output: DeadLetterOutput, topic: string, consumer: Source) {
    if (!TOPIC_NAME.test(topic)) {
      const remedy = 'Use up to 249 letters, digits, dots, dashes and underscores.';
      throw invalidOption(`deadLetterTopic ${JSON.stringify(topic)} is not a valid topic name`, remedy);
    }
    this.topic = topic;
    this.#output = output;
    this.#consumer = consumer;
    this.#rejectLoop();
    this.#setup = output.openTopic(topic, this.#closed.signal);
  }

  async write<K, V>(record: ReceivedRecord<K, V>, error: unknown): Promise<void> {
    // The subscription may have changed.
    this.#rejectLoop();
    const added = consumerDeadLetterHeaders({
      topic: record.topic,
      partition: record.partition,
      offset: record.offset,
      error: describeError(error, { maxLength: MAX_ERROR_LENGTH }),
      timestamp: exactTimestampOf(record),
      group: this.#consumer.groupId,
    });
    // Use the current time, because retention could immediately delete a dead-letter record with an old timestamp.
    const deadLetter = {
      topic: this.topic,
      key: record.rawKey,
      value: record.rawValue,
      headers: [...record.headers, ...added],
    };
    await this.#setup.prepare();
    const { partition } = await this.#producer('none')
      .send(deadLetter)
      // The record may have fit in its original topic only when compressed.
      .catch((rejection: unknown) =>
        isTooLarge(rejection) ? this.#producer('gzip').send(deadLetter) : Promise.reject(rejection),
      )
      .catch((rejection: unknown) => Promise.reject(this.#notWritten(record, asSluiceError(rejection))));
    await this.#setup.onWritten(partition);
  }

  async close(options: { readonly timeoutMs?: number }): Promise<void> {
    this.#closed.abort();
    await Promise.all(Object.values(this.#producers).map((producer) => producer.close(options)));
  }

  #producer(compression: Compression): DeadLetterProducer {
    // A dead letter that has waited for its topic must not start a producer that nobody closes.
    if (this.#closed.signal.aborted) throw aborted(this.#closed.signal);
    this.#producers[compression] ??= this.#output.createProducer(compression, MAX_DEAD_LETTER_BYTES);
    return this.#producers[compression];
  }

  #rejectLoop(): void {
    if (!this.#consumer.reads(this.topic)) return;
    throw invalidOption(
      `the consumer reads its own deadLetterTopic ${this.topic}, so a failing record would be copied endlessly`,
      'Choose a dead-letter topic that the consumer does not subscribe to.',
    );
  }

  #notWritten<K, V>({ topic, partition, offset }: ReceivedRecord<K, V>, cause: SluiceError): SluiceError {
    const message = `cannot write offset ${offset} of ${partitionName(topic, partition)} to the dead-letter topic ${this.topic}: ${cause.message}`;
    const remedy = isTooLarge(cause)
      ? `Raise max.message.bytes of ${this.topic} above that of ${topic}. The next run starts with this record.`
      : cause.remedy;
    return new SluiceError(cause.code, message, { cause, remedy, retriable: cause.retriable });
  }
}

function isTooLarge(error: unknown): boolean {
  return error instanceof SluiceError && error.code === 'MESSAGE_TOO_LARGE';
}
