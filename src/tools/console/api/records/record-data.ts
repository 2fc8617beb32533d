/** Classifies keys and values as JSON, text or binary for display. */
import type { ConsumedRecord } from '../../../../client/consumer/fetching/fetched-batch.ts';
import { isText } from '../../../inspect/record-text/is-text.ts';
import { decodedJsonLine, jsonLine, type PrintedPart } from '../../../inspect/record-text/json-line.ts';
import type { BrowsedRecord, DecodedData, RecordData, TransactionOutcome } from '../api-types.ts';
import type { Decoded } from '../schemas/topic-decoder.ts';

/** Longer values are too slow to parse, so they count as JSON if their first and last characters look like JSON. */
const MAX_PARSED_BYTES = 64 * 1024;
const BEGINNING_OF_JSON = /^\s*[[{]/;
const END_OF_JSON = /[\]}]\s*$/;
/** Four characters of base64 stand for three bytes. */
const BASE64_GROUP_BYTES = 3;

/** `maxBytes` limits each key, value and header. */
export function browsedRecord(
  record: ConsumedRecord,
  transaction: TransactionOutcome | null,
  maxBytes: number,
  decoded: Decoded = {},
): BrowsedRecord {
  const { partition, offset, timestamp, exactTimestamp, key, value, headers } = record;
  let bytes = (key?.length ?? 0) + (value?.length ?? 0);
  for (const header of headers) bytes += Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return {
    partition,
    offset: String(offset),
    timestamp,
    ...(exactTimestamp !== undefined && { exactTimestamp: String(exactTimestamp) }),
    key: withDecoded(recordData(key, maxBytes), decoded.key),
    value: withDecoded(recordData(value, maxBytes), decoded.value),
    headers: headers.map((header) => ({ key: header.key, value: recordData(header.value, maxBytes) })),
    bytes,
    transaction,
  };
}

function withDecoded(data: RecordData | null, decoded: DecodedData | undefined): RecordData | null {
  return data === null || decoded === undefined ? data : { ...data, decoded };
}

/** Returns the record with each decoded key and value replaced by its JSON. */
export function decodedRecord(record: ConsumedRecord, { key, value }: Decoded = {}): ConsumedRecord {
  const bytesOf = (data: DecodedData | undefined) =>
    typeof data?.json === 'string' ? Buffer.from(data.json) : undefined;
  return { ...record, key: bytesOf(key) ?? record.key, value: bytesOf(value) ?? record.value };
}

/** A line of `sluice consume --json`, with `--decode` if something is decoded. */
export function recordLine(record: ConsumedRecord, { key, value }: Decoded = {}): string {
  if (key === undefined && value === undefined) return jsonLine(record);
  return decodedJsonLine(record, { key: partOf(key, record.key), value: partOf(value, record.value) });
}

function partOf(data: DecodedData | undefined, bytes: Buffer | null): PrintedPart | undefined {
  if (data === undefined || bytes === null) return undefined;
  const { json, type, reason, message } = data;
  const id = data.id ?? undefined;
  if (json === null) return { kind: 'failed', reason: reason ?? '', bytes, id };
  return { kind: 'decoded', json, type: type!, name: message ?? undefined, id };
}

export function recordData(data: Buffer | null, maxBytes: number): RecordData | null {
  if (data === null) return null;
  const isTruncated = data.length > maxBytes;
  const about = { bytes: data.length, isTruncated };
  if (!isText(data)) {
    const length = isTruncated ? maxBytes - (maxBytes % BASE64_GROUP_BYTES) : data.length;
    return { kind: 'binary', text: data.toString('base64', 0, length), ...about };
  }
  const text = data.toString('utf8', 0, isTruncated ? endOfCharacter(data, maxBytes) : data.length);
  return { kind: isJson(data, text) ? 'json' : 'text', text, ...about };
}

/** The highest position up to `at` that does not split a character. */
function endOfCharacter(data: Buffer, at: number): number {
  let end = at;
  while (end > 0 && (data[end]! & 0xc0) === 0x80) end--;
  return end;
}

/** Only objects and arrays count as JSON. Numbers and quoted strings are easier to read as text. */
function isJson(data: Buffer, text: string): boolean {
  if (!BEGINNING_OF_JSON.test(text)) return false;
  if (data.length > MAX_PARSED_BYTES || data.length > text.length * 4) {
    return END_OF_JSON.test(data.toString('latin1', Math.max(0, data.length - 100)));
  }
  try {
    JSON.parse(data.toString('utf8'));
    return true;
  } catch {
    return false;
  }
}
