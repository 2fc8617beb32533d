/**
 * Kafka's Uuid: 128 bits, written as 22 characters of URL-safe base64 without padding. Sluice keeps ids as such strings;
 * the protocol has them as 16 bytes.
 */
import type { Random } from './random.ts';

export type Uuid = string;

/** The id that means "none" in the protocol. */
export const ZERO_UUID: Uuid = 'AAAAAAAAAAAAAAAAAAAAAA';
/** Reserved for the metadata topic (org.apache.kafka.common.Uuid). */
export const METADATA_TOPIC_UUID: Uuid = 'AAAAAAAAAAAAAAAAAAAAAQ';
const UUID_BYTES = 16;
const RESERVED_BELOW = 100;

/** A random id (version 4, so never a reserved one). It does not begin with a dash, because tools read that as an option. */
export function newUuid(random: Random): Uuid {
  for (;;) {
    const bytes = random.bytes(UUID_BYTES);
    bytes[6] = (bytes[6]! & 0x0f) | 0x40;
    bytes[8] = (bytes[8]! & 0x3f) | 0x80;
    const text = uuidFromBytes(bytes, 0);
    if (!text.startsWith('-')) return text;
  }
}

/** Reads 16 bytes at `position` as an id. */
export function uuidFromBytes(bytes: Buffer, position: number): Uuid {
  return bytes.toString('base64url', position, position + UUID_BYTES);
}

/** The 16 bytes of an id, or undefined if the text is not an id. */
export function uuidToBytes(text: Uuid): Buffer | undefined {
  if (!/^[A-Za-z0-9_-]{22}$/.test(text)) return undefined;
  return Buffer.from(text, 'base64url');
}

/** Kafka reserves ids below 100 for its own topics and directories. */
export function isReservedUuid(text: Uuid): boolean {
  const bytes = uuidToBytes(text);
  if (bytes === undefined) return false;
  return bytes.readBigUInt64BE(0) === 0n && bytes.readBigUInt64BE(8) < BigInt(RESERVED_BELOW);
}
