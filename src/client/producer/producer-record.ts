/** Records to send. A record is checked and measured before the buffer accepts it. */
import type { Int64 } from '../../common/base/bytes/int64.ts';
import { isBytes } from '../../common/base/bytes/is-bytes.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { Timestamp } from '../../common/base/units.ts';
import { BATCH_HEADER_BYTES } from '../../common/records/batch.ts';
import { maxRecordBytesOf, type NewHeader, type NewRecord } from '../../common/records/builder.ts';
import { shown } from '../base/arguments.ts';
import type { OutputDependent } from '../cluster/pending-output.ts';

/** A record to send. Strings are sent as UTF-8. */
export interface ProducerRecord {
  readonly topic: string;
  /** Default: the partitioner chooses. */
  readonly partition?: number;
  readonly key?: Uint8Array | string | null;
  /** Null is a tombstone in compacted topics. A record without a value is rejected. */
  readonly value: Uint8Array | string | null;
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | string | null }[];
  /** Milliseconds since the epoch. Default: the current time. */
  readonly timestamp?: Int64;
  /** Default: the broker accepts or rejects this record independently of others. */
  readonly unit?: RecordUnit;
  /** For a `write` without a callback: who must learn of its failure. */
  readonly dependent?: OutputDependent;
}

/**
 * Consecutive records that belong together. A unit's records for one partition share a batch, even beyond `batchBytes`,
 * and if the broker rejects one of them, none is written. A unit is split only if it is too large for a batch or the
 * buffer is full.
 */
export interface RecordUnit {
  /** Compresses the batches with these records, instead of the producer's codec. */
  readonly codec: number | undefined;
}

const FIXED_BYTES = maxRecordBytesOf({ key: null, value: null });
/** Lengths of name and value. */
const MAX_HEADER_OVERHEAD_BYTES = 10;
/** Kafka's "no timestamp". */
const NO_TIMESTAMP = -1;

/** Upper bound of a record's size in a batch. Throws UNSENDABLE_RECORD if the record is invalid. */
export function recordBytes({ topic, partition, key, value, headers, timestamp }: ProducerRecord): number {
  if (typeof topic !== 'string' || topic === '') throw unsendable(`its topic is ${shown(topic)}, not a name`);
  if (partition !== undefined && partition !== null && !Number.isInteger(partition)) {
    throw unsendable(`its partition is ${shown(partition)}, not a whole number`);
  }
  if (timestamp !== undefined && !isTimestamp(timestamp)) {
    throw unsendable(`its timestamp is ${shown(timestamp)}, not a number of milliseconds`);
  }
  if (value === undefined)
    throw unsendable('it has no value', 'Set its value, or null to delete the key from a compacted topic.');
  let bytes = FIXED_BYTES + contentBytes(key ?? null, 'key') + contentBytes(value, 'value');
  if (headers === undefined) return bytes;
  for (const header of headers) {
    if (typeof header?.key !== 'string') throw unsendable(`the key of a header is ${shown(header?.key)}, not a string`);
    bytes +=
      MAX_HEADER_OVERHEAD_BYTES + Buffer.byteLength(header.key) + contentBytes(header.value ?? null, 'header value');
  }
  return bytes;
}

function isTimestamp(value: Int64): boolean {
  return (Number.isInteger(value) || typeof value === 'bigint') && value >= NO_TIMESTAMP && value < 2 ** 63;
}

/** Throws a SluiceError RECORD_TOO_LARGE. */
export function checkRecordSize(bytes: number, maxRequestBytes: number): void {
  if (bytes + BATCH_HEADER_BYTES <= maxRequestBytes) return;
  const message = `a record of ${bytes} bytes exceeds maxRequestBytes, which is ${maxRequestBytes}`;
  throw new SluiceError('RECORD_TOO_LARGE', message, { remedy: 'Send smaller records, or raise maxRequestBytes.' });
}

export interface OutgoingBatch {
  readonly topic: string;
  readonly count: number;
  /** The size after compression. */
  readonly bytes: number;
  readonly clientId: string | null | undefined;
  readonly transactionalId?: string | undefined;
}

/** Upper bound of the size of a request for one partition, without its batch and its names. */
const FIXED_REQUEST_BYTES = 64;

/**
 * Returns MESSAGE_TOO_LARGE if a request with only this batch would exceed the limit that the broker has announced. The broker would
 * close the connection, which looks like a network failure and would be retried.
 */
export function errorIfOversized(batch: OutgoingBatch, limitBytes: number): SluiceError | undefined {
  const { topic, count, bytes, clientId, transactionalId } = batch;
  const nameBytes = topic.length + Buffer.byteLength(clientId ?? '') + Buffer.byteLength(transactionalId ?? '');
  if (FIXED_REQUEST_BYTES + nameBytes + bytes <= limitBytes) return undefined;
  const what = count === 1 ? 'a record' : `a batch of ${count} records`;
  return new SluiceError(
    'MESSAGE_TOO_LARGE',
    `${what} for topic ${topic} is too large: its ${bytes} bytes do not fit into the broker's request limit of ${limitBytes} bytes`,
    {
      remedy: "Send smaller records, or raise the broker's socket.request.max.bytes and the topic's max.message.bytes.",
    },
  );
}

/** A copy for a record that has to wait, because the caller may reuse its buffers. Invalid parts are left to `recordBytes`. */
export function copyRecord(record: ProducerRecord): ProducerRecord {
  return {
    topic: record.topic,
    partition: record.partition,
    key: copyIfBytes(record.key),
    value: copyIfBytes(record.value),
    headers: record.headers?.map((header) => ({ key: header?.key, value: copyIfBytes(header?.value) })),
    timestamp: record.timestamp,
    unit: record.unit,
    dependent: record.dependent,
  };
}

export function copyIfBytes<T>(content: T): T | Buffer {
  return typeof content === 'object' && isBytes(content) ? Buffer.from(content) : content;
}

export function toNewRecord({ key, value, headers = [] }: ProducerRecord, timestamp: Timestamp): NewRecord {
  return { key: toBytes(key), value: toBytes(value), headers: toHeaders(headers), timestamp };
}

export function toBytes(content: Uint8Array | string | null | undefined): Uint8Array | null {
  return typeof content === 'string' ? Buffer.from(content) : (content ?? null);
}

export function toHeaders(headers: NonNullable<ProducerRecord['headers']>): NewHeader[] {
  return headers.map(({ key, value }) => ({ key, value: toBytes(value) }));
}

function contentBytes(content: Uint8Array | string | null, what: string): number {
  if (content === null) return 0;
  if (typeof content === 'string') return Buffer.byteLength(content);
  if (isBytes(content)) return content.length;
  throw unsendable(`the ${what} is ${shown(content)}, not a string or bytes`);
}

function unsendable(why: string, remedy = 'Fix this field of the record.'): SluiceError {
  return new SluiceError('UNSENDABLE_RECORD', `a record cannot be sent: ${why}`, { remedy });
}
