/** Describes the record batches of a Fetch response, so that those of two brokers can be compared. */
import * as batch from '../../../src/common/records/batch.ts';
import { crc32c } from '../../../src/common/records/crc32c.ts';
import { readRecords } from '../../../src/common/records/reader.ts';
import type { Comparable } from './compare.ts';

/** A timestamp from this period before now was set by the broker. */
const MAX_APPEND_AGE_MS = 120_000;
const MAX_UNCOMPRESSED_BYTES = 64 * 2 ** 20;

/**
 * `bytes` compares all bytes. `contents` compares the header and the decompressed records, because two implementations of a
 * codec compress differently, and treats all append times as equal.
 */
export type BatchView = 'bytes' | 'contents';

export function describeBatches(bytes: Buffer, view: BatchView): Comparable {
  const batches: Comparable[] = [];
  let at = 0;
  while (at + batch.LOG_OVERHEAD <= bytes.length && at + batch.batchBytes(bytes, at) <= bytes.length) {
    batches.push(view === 'bytes' ? describeBytes(bytes, at) : describeContents(bytes, at));
    at += batch.batchBytes(bytes, at);
  }
  return at === bytes.length ? batches : [...batches, `${bytes.length - at} bytes of an incomplete batch`];
}

function describeBytes(bytes: Buffer, at: number): Comparable {
  return { ...header(bytes, at), bytes: bytes.toString('hex', at, at + batch.batchBytes(bytes, at)) };
}

function header(bytes: Buffer, at: number): Record<string, Comparable> {
  return {
    offset: batch.baseOffset(bytes, at),
    epoch: batch.leaderEpoch(bytes, at),
    magic: batch.magic(bytes, at),
    attributes: batch.attributes(bytes, at),
    lastDelta: batch.lastOffsetDelta(bytes, at),
    baseTime: batch.baseTimestamp(bytes, at),
    maxTime: batch.maxTimestamp(bytes, at),
    producer: `${batch.producerId(bytes, at)}/${batch.producerEpoch(bytes, at)}/${batch.baseSequence(bytes, at)}`,
    count: batch.recordCount(bytes, at),
  };
}

function describeContents(bytes: Buffer, at: number): Comparable {
  const hasAppendTime = batch.usesAppendTime(batch.attributes(bytes, at));
  const time = (value: number): Comparable =>
    hasAppendTime && Math.abs(Date.now() - value) < MAX_APPEND_AGE_MS ? '<append time>' : value;
  const end = at + batch.batchBytes(bytes, at);
  const records = [...readRecords(bytes, at, { maxUncompressedBytes: MAX_UNCOMPRESSED_BYTES })];
  return {
    ...header(bytes, at),
    baseTime: time(batch.baseTimestamp(bytes, at)),
    maxTime: time(batch.maxTimestamp(bytes, at)),
    checksum: crc32c(bytes, at + batch.CRC_START, end) === batch.storedCrc(bytes, at) ? 'valid' : 'invalid',
    records: records.map(({ offset, timestamp, key, value, headers }) => ({
      offset,
      timestamp: time(timestamp),
      key: key === null ? null : key.toString('hex'),
      value: value === null ? null : value.toString('hex'),
      headers: headers.map((each) => `${each.key}=${each.value === null ? null : each.value.toString('hex')}`),
    })),
  };
}
