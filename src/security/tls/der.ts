/** Encodes and splits values in DER, the binary form of certificates. */

const LONG_FORM = 0x80;

/** A value with its tag and length. `parts` are its content, which may be other values. */
export function der(tag: number, ...parts: readonly Uint8Array[]): Buffer {
  const content = Buffer.concat(parts);
  return Buffer.concat([Buffer.of(tag, ...lengthBytes(content.length)), content]);
}

function lengthBytes(length: number): number[] {
  if (length < LONG_FORM) return [length];
  const bytes: number[] = [];
  for (let rest = length; rest > 0; rest >>= 8) bytes.unshift(rest & 0xff);
  return [LONG_FORM | bytes.length, ...bytes];
}

/** The contents of the values that follow each other in `bytes`. Throws a RangeError if the last one is incomplete. */
export function derValues(bytes: Buffer): Buffer[] {
  const values: Buffer[] = [];
  for (let at = 0; at < bytes.length; ) {
    const first = bytes.readUInt8(at + 1);
    const more = first < LONG_FORM ? 0 : first - LONG_FORM;
    const start = at + 2 + more;
    at = start + (first < LONG_FORM ? first : bytes.readUIntBE(at + 2, more));
    if (at > bytes.length) throw new RangeError('a value is longer than the bytes that contain it');
    values.push(bytes.subarray(start, at));
  }
  return values;
}

export function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(0x30, ...parts);
}

export function octetString(content: Uint8Array): Buffer {
  return der(0x04, content);
}

/** `unusedBits` is the number of bits at the end that do not count. */
export function bitString(content: Uint8Array, unusedBits = 0): Buffer {
  return der(0x03, Buffer.of(unusedBits), content);
}

/** An object identifier, such as `2.5.4.3`. */
export function objectId(text: string): Buffer {
  const [first = 0, second = 0, ...rest] = text.split('.').map(Number);
  return der(0x06, Buffer.of(first * 40 + second, ...rest.flatMap(base128)));
}

/** Seven bits per byte. All but the last one have the highest bit set. */
function base128(value: number): number[] {
  const bytes = [value & 0x7f];
  for (let rest = value >> 7; rest > 0; rest >>= 7) bytes.unshift((rest & 0x7f) | 0x80);
  return bytes;
}

/** A time before 2050, with seconds. */
export function utcTime(timeMs: number): Buffer {
  const digits = new Date(timeMs).toISOString().replace(/\D/g, '').slice(2, 14);
  return der(0x17, Buffer.from(`${digits}Z`));
}
