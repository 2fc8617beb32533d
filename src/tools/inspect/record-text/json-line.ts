/** Writes records as JSON. */
import { decodeUtf8 } from '../../../client/base/decode-utf8.ts';
import type { ConsumedRecord } from '../../../client/consumer/fetching/fetched-batch.ts';
import type { DecodedContent, UndecodedContent } from '../../../client/schemas/record-decoder.ts';
import type { Int64 } from '../../../common/base/bytes/int64.ts';
import { exactTimestampOf } from '../../../common/base/exact-values.ts';
import { stringifyWithBigints } from '../../../common/base/text/json-number.ts';

/** `type` is any string because the console has decoders that are not schema types. */
export type PrintedPart = UndecodedContent | (Omit<DecodedContent, 'type'> & { readonly type: string });

/** Formats a record as a line of `consume --json` output, which `parseJsonRecord` can read back. */
export function jsonLine(record: ConsumedRecord): string {
  const { topic, partition, offset, headers } = record;
  const timestamp = exactTimestampOf(record);
  const line = {
    topic,
    partition,
    offset,
    timestamp,
    key: jsonValue(record.key),
    value: jsonValue(record.value),
    headers: jsonHeaders(headers),
  };
  return `${stringify(line)}\n`;
}

/** Like `jsonLine`, with decoded parts as JSON values, and the field `decoded` for their schemas and errors. */
export function decodedJsonLine(
  record: ConsumedRecord,
  { key, value }: Record<'key' | 'value', PrintedPart | undefined>,
): string {
  const { topic, partition, offset, headers } = record;
  const timestamp = exactTimestampOf(record);
  const before = stringify({ topic, partition, offset, timestamp }).slice(0, -1);
  const decoded = { key: key && schemaOf(key), value: value && schemaOf(value) };
  const after = JSON.stringify({ headers: jsonHeaders(headers), decoded }).slice(1);
  return `${before},"key":${jsonText(record.key, key)},"value":${jsonText(record.value, value)},${after}\n`;
}

function stringify<Line extends { readonly timestamp: Int64 }>(line: Line): string {
  return typeof line.timestamp === 'bigint' ? stringifyWithBigints(line) : JSON.stringify(line);
}

function schemaOf(part: PrintedPart): object {
  const { id, guid } = part;
  return part.kind === 'decoded' ? { type: part.type, name: part.name, id, guid } : { id, guid, error: part.reason };
}

/** Decoded JSON is emitted verbatim, because reparsing it would lose numeric precision. */
export function jsonText(bytes: Buffer | null, part: PrintedPart | undefined): string {
  return part?.kind === 'decoded' ? part.json : JSON.stringify(jsonValue(bytes));
}

export function jsonHeaders(headers: ConsumedRecord['headers']) {
  return headers.map(({ key, value }) => ({ key, value: jsonValue(value) }));
}

/** Bytes that are not UTF-8 become `{"base64": ...}`, so that no information is lost. */
export function jsonValue(bytes: Buffer | null): string | { readonly base64: string } | null {
  if (bytes === null) return null;
  return decodeUtf8(bytes, 0, bytes.length) ?? { base64: bytes.toString('base64') };
}
