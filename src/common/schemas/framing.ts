/**
 * Confluent's wire format, in which a record identifies its schema with a prefix of the key or value, or with a header.
 * Both contain magic byte 0 and a 4-byte id, or magic byte 1 and a 16-byte GUID. For Protobuf, message indexes follow.
 */
import { SluiceError } from '../base/errors.ts';

export const SCHEMA_ID_HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const;

const ID_MAGIC = 0;
const GUID_MAGIC = 1;
const ID_PREFIX_BYTES = 5;
const GUID_PREFIX_BYTES = 17;
const MAX_MESSAGE_INDEXES = 100;
const MAX_VARINT_BYTES = 5;
const FIRST_MESSAGE: readonly number[] = [0];

export type SchemaId =
  { readonly id: number; readonly guid?: undefined } | { readonly guid: string; readonly id?: undefined };

export interface Frame {
  readonly schemaId: SchemaId;
  readonly place: 'prefix' | 'header';
  /** The buffer that contains the id: the header if there is one, otherwise `data`. */
  readonly idBytes: Buffer;
  /** The end of the id in the prefix or header. Whether message indexes follow depends on the schema type. */
  readonly idEnd: number;
  readonly data: Buffer;
}

/**
 * Finds the schema id of a key or value. `header` is the value of its last `SCHEMA_ID_HEADERS` header, and takes
 * precedence. Returns undefined if the record has no schema id. Does not copy.
 */
export function readFrame(data: Buffer, header?: Buffer | null): Frame | undefined {
  const bytes = header ?? data;
  const place = header === undefined || header === null ? 'prefix' : 'header';
  const id = idAt(bytes, 0, bytes.length);
  if (id !== undefined) return { schemaId: { id }, place, idBytes: bytes, idEnd: ID_PREFIX_BYTES, data };
  if (bytes[0] === GUID_MAGIC && bytes.length >= GUID_PREFIX_BYTES) {
    const guid = formatGuid(bytes.subarray(1, GUID_PREFIX_BYTES));
    return { schemaId: { guid }, place, idBytes: bytes, idEnd: GUID_PREFIX_BYTES, data };
  }
  return undefined;
}

/** The id in the prefix of the key or value at `at`, if it has one. */
export function idAt(bytes: Buffer, at: number, length: number): number | undefined {
  if (length < ID_PREFIX_BYTES || bytes[at] !== ID_MAGIC) return undefined;
  return (bytes[at + 1]! << 24) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 8) | bytes[at + 4]!;
}

/** The payload for a codec of this schema type. Throws DESERIALIZATION_FAILED if the message indexes are corrupt. */
export function payloadOf(frame: Frame, type: string): { payload: Buffer; messageIndexes?: number[] } {
  const { start, messageIndexes } = findPayload(frame, type);
  const payload = frame.data.subarray(start);
  return messageIndexes === undefined ? { payload } : { payload, messageIndexes: [...messageIndexes] };
}

/**
 * Like `payloadOf`, but returns a position in `data` instead of a view. The first message always gets the same index
 * array instance.
 */
export function findPayload(
  { place, idBytes, idEnd }: Frame,
  type: string,
): { start: number; messageIndexes: readonly number[] | undefined } {
  const inPrefix = place === 'prefix';
  if (type !== 'PROTOBUF') return { start: inPrefix ? idEnd : 0, messageIndexes: undefined };
  if ((!inPrefix && idBytes.length === idEnd) || idBytes[idEnd] === 0) {
    return { start: inPrefix ? idEnd + 1 : 0, messageIndexes: FIRST_MESSAGE };
  }
  const { messageIndexes, end } = readMessageIndexes(idBytes, idEnd);
  return { start: inPrefix ? end : 0, messageIndexes };
}

/** The bytes that go before the payload, or into the header. Only Protobuf has `messageIndexes`. */
export function writeSchemaId(schemaId: SchemaId, messageIndexes?: readonly number[]): Buffer {
  const indexes = messageIndexes === undefined ? [] : messageIndexBytes(messageIndexes);
  if (schemaId.guid !== undefined) {
    const guid = parseGuid(schemaId.guid);
    if (guid === undefined) throw new SluiceError('SERIALIZATION_FAILED', `${schemaId.guid} is not a GUID`);
    return Buffer.from([GUID_MAGIC, ...guid, ...indexes]);
  }
  const bytes = Buffer.from([ID_MAGIC, 0, 0, 0, 0, ...indexes]);
  bytes.writeInt32BE(schemaId.id, 1);
  return bytes;
}

/** A count followed by the indexes, all zigzag varints. A count of 0 means the first message. */
function readMessageIndexes(bytes: Buffer, start: number): { messageIndexes: readonly number[]; end: number } {
  let end = start;
  const damaged = () =>
    new SluiceError('DESERIALIZATION_FAILED', 'The message indexes after the schema id are invalid');
  const next = (): number => {
    let zigzag = 0;
    for (let i = 0; i < MAX_VARINT_BYTES && end < bytes.length; i++) {
      const byte = bytes[end++]!;
      zigzag += (byte & 0x7f) * 2 ** (7 * i);
      if (byte >= 0x80) continue;
      if (zigzag % 2 === 0) return zigzag / 2;
      break;
    }
    throw damaged();
  };
  const count = next();
  if (count > MAX_MESSAGE_INDEXES) throw damaged();
  const messageIndexes = count === 0 ? FIRST_MESSAGE : Array.from({ length: count }, next);
  return { messageIndexes, end };
}

function messageIndexBytes(indexes: readonly number[]): number[] {
  if (indexes.length === 1 && indexes[0] === 0) return [0];
  const bytes: number[] = [];
  for (const number of [indexes.length, ...indexes]) {
    let rest = number * 2;
    for (; rest >= 0x80; rest >>>= 7) bytes.push((rest & 0x7f) | 0x80);
    bytes.push(rest);
  }
  return bytes;
}

/** Formats 16 bytes in standard UUID notation. */
export function formatGuid(bytes: Buffer): string {
  const hex = bytes.toString('hex');
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${hex.slice(20)}`;
}

/** Returns undefined if the text is not a GUID. */
export function parseGuid(text: string): Buffer | undefined {
  if (!/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(text)) return undefined;
  return Buffer.from(text.replaceAll('-', ''), 'hex');
}
