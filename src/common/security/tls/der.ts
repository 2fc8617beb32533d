/** Encodes and parses DER, the binary encoding of certificates. */

const LONG_FORM = 0x80;

/** Encodes a value with its tag and length. `parts` form its content, and may themselves be encoded values. */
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

/** Returns the contents of the consecutive values in `bytes`. Throws a RangeError if the last one is truncated. */
export function derValues(bytes: Buffer): Buffer[] {
  return taggedValues(bytes).map(({ content }) => content);
}

export interface TaggedValue {
  readonly tag: number;
  readonly content: Buffer;
}

const MAX_DEPTH = 32;

/**
 * Like `derValues`, but includes the tags. Also accepts indefinite-length values (BER), which some tools write in
 * keystores.
 */
export function taggedValues(bytes: Buffer): TaggedValue[] {
  const values: TaggedValue[] = [];
  for (let at = 0; at < bytes.length;) {
    const { start, end, next } = boundsAt(bytes, at, 0);
    values.push({ tag: bytes[at]!, content: bytes.subarray(start, end) });
    at = next;
  }
  return values;
}

function boundsAt(bytes: Buffer, at: number, depth: number): { start: number; end: number; next: number } {
  const first = bytes.readUInt8(at + 1);
  const more = first < LONG_FORM ? 0 : first - LONG_FORM;
  const start = at + 2 + more;
  if (first === LONG_FORM) {
    if (depth > MAX_DEPTH) throw new RangeError('values are nested too deeply');
    let end = start;
    while (bytes.readUInt16BE(end) !== 0) end = boundsAt(bytes, end, depth + 1).next;
    return { start, end, next: end + 2 };
  }
  const end = start + (first < LONG_FORM ? first : bytes.readUIntBE(at + 2, more));
  if (end > bytes.length) throw new RangeError('a value is longer than the bytes that contain it');
  return { start, end, next: end };
}

/** Decodes the content of an object identifier to dotted notation. */
export function objectIdText(content: Buffer): string {
  const numbers: bigint[] = [];
  let number = 0n;
  for (const byte of content) {
    number = (number << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    numbers.push(number);
    number = 0n;
  }
  const [both = 0n, ...rest] = numbers;
  const first = both < 80n ? both / 40n : 2n;
  return [first, both - first * 40n, ...rest].join('.');
}

export function sequence(...parts: readonly Uint8Array[]): Buffer {
  return der(0x30, ...parts);
}

export function octetString(content: Uint8Array): Buffer {
  return der(0x04, content);
}

/** `unusedBits` is the number of trailing padding bits. */
export function bitString(content: Uint8Array, unusedBits = 0): Buffer {
  return der(0x03, Buffer.of(unusedBits), content);
}

/** An object identifier, such as `2.5.4.3`. */
export function objectId(text: string): Buffer {
  const [first = 0n, second = 0n, ...rest] = text.split('.').map(BigInt);
  return der(0x06, Buffer.from([first * 40n + second, ...rest].flatMap(base128)));
}

/** Seven bits per byte. All but the last one have the highest bit set. */
function base128(value: bigint): number[] {
  const bytes = [Number(value & 0x7fn)];
  for (let rest = value >> 7n; rest > 0n; rest >>= 7n) bytes.unshift(Number(rest & 0x7fn) | 0x80);
  return bytes;
}

/** A time before 2050, with seconds. */
export function utcTime(timeMs: number): Buffer {
  const digits = new Date(timeMs).toISOString().replace(/\D/g, '').slice(2, 14);
  return der(0x17, Buffer.from(`${digits}Z`));
}
