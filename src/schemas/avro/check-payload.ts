/**
 * Checks Avro's binary encoding without building values. avsc trusts the counts in a payload, so it gets only payloads
 * that have passed this check.
 */

import { isUtf8 } from 'node:buffer';
import { MAX_VALUE_DEPTH } from '../limits.ts';
import { ValueError } from '../value-error.ts';
import type { ArrayType, AvroType, MapType, RecordType } from './types.ts';

/** Nulls and records take no bytes of their own, so a few bytes could stand for any number of values. */
const MAX_VALUES_PER_BYTE = 16;
const MAX_VALUES_WITHOUT_BYTES = 1000;
const MAX_INT_BYTES = 5;
const MAX_LONG_BYTES = 10;

/** Throws a ValueError. */
export function checkPayload(type: AvroType, payload: Buffer): void {
  new PayloadChecker(payload).check(type);
}

class PayloadChecker {
  readonly #bytes: Buffer;
  #position = 0;
  #valuesLeft: number;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
    this.#valuesLeft = MAX_VALUES_WITHOUT_BYTES + MAX_VALUES_PER_BYTE * bytes.length;
  }

  check(type: AvroType): void {
    this.#value(type, 0);
    const rest = this.#bytes.length - this.#position;
    if (rest > 0) throw new ValueError(`${rest} ${rest === 1 ? 'byte follows' : 'bytes follow'} the end of the value`);
  }

  #value(type: AvroType, depth: number): void {
    if (--this.#valuesLeft < 0) throw new ValueError('the payload has too many values for its size');
    if (depth > MAX_VALUE_DEPTH) throw new ValueError(`values are nested more than ${MAX_VALUE_DEPTH} levels deep`);
    switch (type.kind) {
      case 'null':
        break;
      case 'boolean':
        if (this.#bytes[this.#skip(1)]! > 1) throw new ValueError('a boolean is neither 0 nor 1');
        break;
      case 'int':
        this.#int();
        break;
      case 'long':
        this.#varint(MAX_LONG_BYTES);
        break;
      case 'float':
        this.#skip(4);
        break;
      case 'double':
        this.#skip(8);
        break;
      case 'fixed':
        this.#skip(type.size);
        break;
      case 'bytes':
        this.#skip(this.#int());
        break;
      case 'string':
        this.#string();
        break;
      case 'enum':
        this.#index(type.symbols.length, 'symbol');
        break;
      case 'union':
        this.#value(type.branches[this.#index(type.branches.length, 'branch')]!, depth + 1);
        break;
      case 'record':
        this.#record(type, depth);
        break;
      default:
        this.#blocks(type, depth);
    }
  }

  #record({ fields }: RecordType, depth: number): void {
    let index = 0;
    try {
      for (; index < fields.length; index++) this.#value(fields[index]!.type, depth + 1);
    } catch (error) {
      throw ValueError.within(`.${fields[index]!.name}`, error);
    }
  }

  #blocks(type: ArrayType | MapType, depth: number): void {
    let index = 0;
    for (let count = this.#int(); count !== 0; count = this.#int()) {
      // A negative count is followed by the size of the block, which readers may use to skip it.
      const size = count < 0 ? this.#int() : undefined;
      const start = this.#position;
      try {
        for (const end = index + Math.abs(count); index < end; index++) {
          if (type.kind === 'map') this.#string();
          this.#value(type.kind === 'map' ? type.values : type.items, depth + 1);
        }
      } catch (error) {
        throw ValueError.within(`[${index}]`, error);
      }
      if (size !== undefined && size !== this.#position - start) throw new ValueError('a block has the wrong size');
    }
  }

  #string(): void {
    const start = this.#skip(this.#int());
    let firstWide = start;
    while (firstWide < this.#position && this.#bytes[firstWide]! < 0x80) firstWide++;
    if (firstWide === this.#position || isUtf8(this.#bytes.subarray(firstWide, this.#position))) return;
    throw new ValueError('a string is not valid UTF-8');
  }

  #index(count: number, what: string): number {
    const index = this.#int();
    if (index < 0 || index >= count) throw new ValueError(`there is no ${what} with the index ${index}`);
    return index;
  }

  #int(): number {
    const zigzag = this.#varint(MAX_INT_BYTES);
    if (zigzag > 0xffffffff) throw new ValueError('an int has more than 32 bits');
    return (zigzag >>> 1) ^ -(zigzag & 1);
  }

  /** The result is exact up to 53 bits. */
  #varint(maxBytes: number): number {
    let value = 0;
    for (let count = 1, factor = 1; count <= maxBytes; count++, factor *= 0x80) {
      const byte = this.#bytes[this.#skip(1)]!;
      if (count === MAX_LONG_BYTES && byte > 1) break;
      value += (byte & 0x7f) * factor;
      if (byte < 0x80) return value;
    }
    throw new ValueError('a number has too many bits');
  }

  /** Returns the position of the skipped bytes. */
  #skip(length: number): number {
    const start = this.#position;
    if (length < 0) throw new ValueError(`a length is negative (${length})`);
    if (length > this.#bytes.length - start) throw new ValueError('the payload ends too early');
    this.#position += length;
    return start;
  }
}
