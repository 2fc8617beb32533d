/**
 * Maps a job ID to its newest row. Rows store 95 bits of the ID's SHA-256, so long IDs cost no more than short ones.
 */
import { hash } from 'node:crypto';
import type { Offset } from '../../../common/base/units.ts';
import { Column, type JobRows } from './job-rows.ts';

export type IdHash = readonly [number, number, number];

const MIN_SLOTS = 64;
const MAX_LOAD = 0.7;
const MIN_LOAD = 0.1;

export function hashId(id: string): IdHash {
  // A string is much cheaper to allocate than a Buffer.
  const digest = hash('sha256', id, 'binary');
  const word = (at: number): number =>
    digest.charCodeAt(at) |
    (digest.charCodeAt(at + 1) << 8) |
    (digest.charCodeAt(at + 2) << 16) |
    (digest.charCodeAt(at + 3) << 24);
  return [word(0) | (1 << 31), word(4), word(8)];
}

/** A hash table with open addressing and linear probing. Its methods move the `JobRows` cursor. */
export class IdIndex {
  readonly #rows: JobRows;
  /** The first word of each hash; 0 in a free slot. */
  #words = new Int32Array(MIN_SLOTS);
  #offsets = new Float64Array(MIN_SLOTS);
  #size = 0;

  constructor(rows: JobRows) {
    this.#rows = rows;
  }

  find(id: IdHash): Offset | undefined {
    const slot = this.#slotOf(id);
    return this.#words[slot] === 0 ? undefined : this.#offsets[slot];
  }

  /** Returns the row that had the ID. */
  set(id: IdHash, offset: Offset): Offset | undefined {
    const slot = this.#slotOf(id);
    const replaced = this.#words[slot] === 0 ? undefined : this.#offsets[slot];
    if (replaced === undefined) this.#size++;
    this.#words[slot] = id[0];
    this.#offsets[slot] = offset;
    if (this.#size > this.#words.length * MAX_LOAD) this.#resize(this.#words.length * 2);
    return replaced;
  }

  /** Does nothing if a newer row has the id. */
  delete(firstWord: number, offset: Offset): void {
    const words = this.#words;
    const offsets = this.#offsets;
    const mask = words.length - 1;
    let free = firstWord & mask;
    while (words[free] !== 0 && offsets[free] !== offset) free = (free + 1) & mask;
    if (words[free] === 0) return;
    // Shift later entries back, so that probing does not stop early at the gap.
    for (let slot = (free + 1) & mask; words[slot] !== 0; slot = (slot + 1) & mask) {
      if (((slot - words[slot]!) & mask) < ((slot - free) & mask)) continue;
      words[free] = words[slot]!;
      offsets[free] = offsets[slot]!;
      free = slot;
    }
    words[free] = 0;
    if (--this.#size < words.length * MIN_LOAD && words.length > MIN_SLOTS) this.#resize(words.length / 2);
  }

  #slotOf(id: IdHash): number {
    const rows = this.#rows;
    const mask = this.#words.length - 1;
    for (let slot = id[0] & mask; ; slot = (slot + 1) & mask) {
      const word = this.#words[slot];
      if (word === 0) return slot;
      if (word !== id[0] || !rows.seek(this.#offsets[slot]!)) continue;
      if (rows.get(Column.id1) === id[1] && rows.get(Column.id2) === id[2]) return slot;
    }
  }

  #resize(slots: number): void {
    const words = new Int32Array(slots);
    const offsets = new Float64Array(slots);
    for (let old = 0; old < this.#words.length; old++) {
      const word = this.#words[old]!;
      if (word === 0) continue;
      let slot = word & (slots - 1);
      while (words[slot] !== 0) slot = (slot + 1) & (slots - 1);
      words[slot] = word;
      offsets[slot] = this.#offsets[old]!;
    }
    this.#words = words;
    this.#offsets = offsets;
  }
}
