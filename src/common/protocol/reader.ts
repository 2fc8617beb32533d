/**
 * Reads the primitive types of the protocol from a frame. Anything that exceeds the frame throws MalformedMessage. Byte
 * fields are views of the frame and never copied.
 *
 * Decoding allocates a limited amount of memory. The remaining bytes must be able to hold the elements of an array, and
 * all arrays of a message together may have `maxElements` elements. Unknown tagged fields allocate nothing. So a
 * decoded value needs at most DECODED_BYTES_PER_FRAME_BYTE × frame size, and a frame that declares huge counts is
 * rejected before any allocation.
 */
import type { Int64 } from '../base/bytes/int64.ts';
import { LONG_STRING_BYTES, LongStrings, MAX_SIMILAR_STRINGS } from './long-strings.ts';
import { MalformedMessage, TooManyElements } from './message-errors.ts';
import { readName } from './name-cache.ts';
import { readUuid } from './uuid-cache.ts';
import { type Cursor, readUnsignedVarint, readVarint } from './varint.ts';

/**
 * Maximum heap size of a decoded value per byte of its frame, in addition to DECODED_BASE_BYTES. The worst case is an
 * array of structs with only empty strings and arrays, which take one byte each.
 */
export const DECODED_BYTES_PER_FRAME_BYTE = 64;
export const DECODED_BASE_BYTES = 4096;
/** Maximum number of elements in all arrays of a message, enough for the metadata of about 300,000 partitions. */
export const MAX_ELEMENTS = 2 ** 21;
/** The lower maximum for requests, which never need that many elements. */
export const MAX_REQUEST_ELEMENTS = 2 ** 18;
/** Maximum number of tagged fields in a struct. */
export const MAX_TAGGED_FIELDS = 1024;
const MAX_STRING_BYTES = 0x7fff;
const HIGH_WORD = 0x1_0000_0000;
const NO_BYTES = Buffer.alloc(0);

export class Reader implements Cursor {
  readonly bytes: Buffer;
  at: number;
  readonly end: number;
  /** Azure Event Hubs sends null for non-nullable bytes, for example when authentication fails. */
  readsNullBytesAsEmpty = false;
  /** How many more array elements the message may have. */
  elementsLeft: number;
  private readonly isRequest: boolean;
  private longStrings: LongStrings | undefined;

  constructor(bytes: Buffer, at = 0, end = bytes.length, maxElements = MAX_ELEMENTS) {
    this.bytes = bytes;
    this.at = at;
    this.end = end;
    this.elementsLeft = maxElements;
    this.isRequest = maxElements <= MAX_REQUEST_ELEMENTS;
  }

  remaining(): number {
    return this.end - this.at;
  }

  bool(): boolean {
    return this.int8() !== 0;
  }

  int8(): number {
    const at = this.take(1);
    return (this.bytes[at]! << 24) >> 24;
  }

  int16(): number {
    const at = this.take(2);
    return ((this.bytes[at]! << 24) >> 16) | this.bytes[at + 1]!;
  }

  uint16(): number {
    const at = this.take(2);
    return (this.bytes[at]! << 8) | this.bytes[at + 1]!;
  }

  int32(): number {
    const { bytes } = this;
    const at = this.take(4);
    return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
  }

  /** Returns the nearest number, which is INT64_MAX for the largest 64-bit value. */
  int64(): number {
    const high = this.int32();
    const low = this.int32();
    // Skip the multiplication for 32-bit values, because V8 would box even a small result.
    return high === low >> 31 ? low : high * HIGH_WORD + (low >>> 0);
  }

  exactInt64(): Int64 {
    const value = this.int64();
    return Number.isSafeInteger(value) ? value : this.bytes.readBigInt64BE(this.at - 8);
  }

  /** Returns all 64 bits as a signed integer. */
  wideInt64(): bigint {
    return this.bytes.readBigInt64BE(this.take(8));
  }

  float64(): number {
    return this.bytes.readDoubleBE(this.take(8));
  }

  uuid(): string {
    return readUuid(this.bytes, this.take(16));
  }

  unsignedVarint(): number {
    return readUnsignedVarint(this);
  }

  varint(): number {
    return readVarint(this);
  }

  string(): string {
    return this.text(this.int16());
  }

  nullableString(): string | null {
    const length = this.int16();
    return length === -1 ? null : this.text(length);
  }

  compactString(): string {
    return this.text(readUnsignedVarint(this) - 1);
  }

  compactNullableString(): string | null {
    const length = readUnsignedVarint(this) - 1;
    return length === -1 ? null : this.text(length);
  }

  byteView(): Buffer {
    return this.requiredView(this.int32());
  }

  nullableByteView(): Buffer | null {
    const length = this.int32();
    return length === -1 ? null : this.view(length);
  }

  compactByteView(): Buffer {
    return this.requiredView(readUnsignedVarint(this) - 1);
  }

  compactNullableByteView(): Buffer | null {
    const length = readUnsignedVarint(this) - 1;
    return length === -1 ? null : this.view(length);
  }

  /** Reads the length of an array whose elements have at least `elementBytes` bytes each. */
  count(elementBytes: number): number {
    return this.checkedCount(this.int32(), elementBytes);
  }

  /** Returns -1 if the array is null. */
  nullableCount(elementBytes: number): number {
    const count = this.int32();
    return count === -1 ? -1 : this.checkedCount(count, elementBytes);
  }

  compactCount(elementBytes: number): number {
    return this.checkedCount(readUnsignedVarint(this) - 1, elementBytes);
  }

  compactNullableCount(elementBytes: number): number {
    const count = readUnsignedVarint(this) - 1;
    return count === -1 ? -1 : this.checkedCount(count, elementBytes);
  }

  /** Reads whether a nullable struct is present. */
  present(): boolean {
    return this.int8() >= 0;
  }

  /** Reads whether a nullable struct in a tagged field is present. */
  presentTagged(): boolean {
    return readUnsignedVarint(this) > 0;
  }

  /** Reads the number of tagged fields. Each has at least a tag and a size. */
  taggedCount(): number {
    const count = readUnsignedVarint(this);
    if (count > MAX_TAGGED_FIELDS || count * 2 > this.end - this.at) return this.malformed(`${count} tagged fields`);
    return count;
  }

  /** Reads the size of a tagged field and returns its end. */
  taggedEnd(): number {
    const size = readUnsignedVarint(this);
    if (size > this.end - this.at) return this.malformed(`tagged field of ${size} bytes`);
    return this.at + size;
  }

  /** Checks that a known tagged field has the declared size. */
  closeTagged(end: number): void {
    if (this.at !== end) this.malformed('size of a tagged field does not match its content');
  }

  /** Skips all tagged fields, for structs that have none in this version. */
  skipTagged(): void {
    for (let left = this.taggedCount(); left > 0; left--) {
      readUnsignedVarint(this);
      this.at = this.taggedEnd();
    }
  }

  malformed(what: string): never {
    throw new MalformedMessage(`${what} at byte ${this.at} of ${this.end}`);
  }

  private take(length: number): number {
    const at = this.at;
    if (at + length > this.end) this.malformed(`incomplete: ${length} more bytes expected`);
    this.at = at + length;
    return at;
  }

  private text(length: number): string {
    if (length === 0) return '';
    if (length < 0 || length > MAX_STRING_BYTES) return this.malformed(`string of ${length} bytes`);
    const text = readName(this.bytes, this.take(length), length);
    if (length >= LONG_STRING_BYTES && this.isRequest) this.countLongString(text);
    return text;
  }

  private countLongString(text: string): void {
    this.longStrings ??= new LongStrings();
    if (!this.longStrings.add(text))
      this.malformed(`more than ${MAX_SIMILAR_STRINGS} long strings with the same length and prefix`);
  }

  private requiredView(length: number): Buffer {
    return this.view(length === -1 && this.readsNullBytesAsEmpty ? 0 : length);
  }

  private view(length: number): Buffer {
    if (length === 0) return NO_BYTES;
    if (length < 0) return this.malformed(`byte field of ${length} bytes`);
    const at = this.take(length);
    return this.bytes.subarray(at, at + length);
  }

  private checkedCount(count: number, elementBytes: number): number {
    if (count < 0 || count * elementBytes > this.end - this.at) return this.malformed(`array of ${count} elements`);
    this.elementsLeft -= count;
    if (this.elementsLeft < 0) throw new TooManyElements(`array of ${count} elements exceeds the limit of a message`);
    return count;
  }
}
