/** Batches in the form in which kafkajs passes them to handlers. */
import type { Offset } from '../../base/units.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import type { ConsumedRecord, FetchedBatch } from '../consumer/fetched-batch.ts';
import { corruptBatchError } from '../consumer/fetcher.ts';
import type { Batch, IHeaders, KafkaMessage } from './kafkajs-types.ts';
import { toKafkaJSError } from './to-kafkajs-error.ts';

export interface HandlerBatch extends Batch {
  /** Offset after the last record of the batch. */
  readonly next: Offset;
  /** The same batch without the messages before this offset. */
  from(offset: Offset): HandlerBatch;
}

/** Throws a KafkaJSNonRetriableError if the records are corrupt. */
export function toHandlerBatch(fetched: FetchedBatch): HandlerBatch {
  const messages: KafkaMessage[] = [];
  try {
    for (const record of fetched.records()) messages.push(kafkaMessage(record));
  } catch (error) {
    throw toKafkaJSError(error instanceof CorruptRecords ? corruptBatchError(fetched, error) : error);
  }
  return handlerBatch(fetched, messages);
}

function handlerBatch(fetched: FetchedBatch, messages: KafkaMessage[]): HandlerBatch {
  const { topic, partition, lastOffset, highWatermark } = fetched;
  const lagBehind = (offset: number): string => String(Math.max(0, highWatermark - 1 - offset));
  return {
    topic,
    partition,
    highWatermark: String(highWatermark),
    messages,
    next: lastOffset + 1,
    from: (first) =>
      handlerBatch(
        fetched,
        messages.filter(({ offset }) => Number(offset) >= first),
      ),
    isEmpty: () => messages.length === 0,
    firstOffset: () => messages[0]?.offset ?? null,
    lastOffset: () => String(lastOffset),
    offsetLag: () => lagBehind(lastOffset),
    offsetLagLow: () => (messages.length === 0 ? '0' : lagBehind(Number(messages[0]!.offset))),
  };
}

function kafkaMessage({ key, value, timestamp, offset, headers }: ConsumedRecord): KafkaMessage {
  return {
    key,
    value,
    timestamp: String(timestamp),
    attributes: 0,
    offset: String(offset),
    headers: headers.length === 0 ? {} : headersByName(headers),
  };
}

/** A header name that occurs several times gets a list of values. */
function headersByName(list: ConsumedRecord['headers']): IHeaders {
  // In an object, names such as `constructor` and `__proto__` have a value already.
  const headers = new Map<string, IHeaders[string]>();
  for (const { key, value } of list) {
    const known = headers.get(key);
    const each = value ?? undefined;
    if (known === undefined) headers.set(key, each);
    else if (each !== undefined) headers.set(key, [...(Array.isArray(known) ? known : [known]), each]);
  }
  return Object.fromEntries(headers);
}
