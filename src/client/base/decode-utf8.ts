import { isUtf8 } from 'node:buffer';

/** Undefined if the bytes are not valid UTF-8. Decoding replaces invalid bytes with U+FFFD, so only such text is validated. */
export function decodeUtf8(bytes: Buffer, start: number, end: number): string | undefined {
  const text = bytes.toString('utf8', start, end);
  return text.includes('\ufffd') && !isUtf8(bytes.subarray(start, end)) ? undefined : text;
}
