/**
 * The rows of a job table, sorted by offset, in pages of typed arrays. A column is allocated only in pages that use it.
 */

import { endianness } from 'node:os';
import { assert } from '../../../common/base/assert.ts';
import { countWhile } from '../../../common/base/collections/binary-search.ts';
import type { Offset } from '../../../common/base/units.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';

/** Snapshots store the columns in this order. */
const TYPES = {
  offset: Float64Array,
  isRemoved: Uint8Array,
  state: Uint8Array,
  priority: Uint8Array,
  attempts: Uint8Array,
  losses: Uint8Array,
  timeMs: Float64Array,
  keyHash: Int32Array,
  /** The hash of the job ID. `id0` is 0 only if the job has no ID. */
  id0: Int32Array,
  id1: Int32Array,
  id2: Int32Array,
  maxAttempts: Uint8Array,
  backoffMs: Int32Array,
  /** 0 if the job has no custom backoff. */
  backoffMultiplier: Float64Array,
  backoffMaxMs: Int32Array,
  /**
   * The offsets of the state records that hold these details. 0 means none, because no such record can be at offset 0.
   */
  reason: Float64Array,
  progress: Float64Array,
  result: Float64Array,
  /** 1: the finished job is retained only for its ID. 2: the job was retried and has a later row. */
  isExpired: Uint8Array,
};

export const Column = Object.fromEntries(Object.keys(TYPES).map((name, at) => [name, at])) as Readonly<
  Record<keyof typeof TYPES, number>
>;

type Values = Float64Array | Int32Array | Uint8Array;

const TYPE_AT = Object.values(TYPES);
const PAGE_ROWS = 1024;

class Page {
  readonly offsets = new Float64Array(PAGE_ROWS);
  readonly columns: (Values | undefined)[] = TYPE_AT.map((_, at) => (at === Column.offset ? this.offsets : undefined));
  /** Includes removed rows. */
  length = 0;
  liveRows = 0;

  column(column: number): Values {
    this.columns[column] ??= new TYPE_AT[column]!(PAGE_ROWS);
    return this.columns[column];
  }

  isRemoved(at: number): boolean {
    return this.columns[Column.isRemoved]?.[at] === 1;
  }

  takeRowsOf(other: Page): void {
    for (let at = 0; at < other.length; at++) {
      if (other.isRemoved(at)) continue;
      for (let column = 0; column < TYPE_AT.length; column++) {
        const value = other.columns[column]?.[at];
        if (value) this.column(column)[this.length] = value;
      }
      this.liveRows = ++this.length;
    }
  }
}

/** `get`, `set` and `remove` operate on the cursor, which is positioned by `append`, `seek` and `seekFrom`. */
export class JobRows {
  size = 0;
  #pages: Page[] = [];
  #page: Page | undefined;
  #at = 0;

  get offset(): Offset {
    return this.#page!.offsets[this.#at]!;
  }

  get(column: number): number {
    return this.#page!.columns[column]?.[this.#at] ?? 0;
  }

  set(column: number, value: number): void {
    const page = this.#page!;
    if (value !== 0 || page.columns[column] !== undefined) page.column(column)[this.#at] = value;
  }

  append(offset: Offset): void {
    let page = this.#pages.at(-1);
    assert(page === undefined || page.offsets[page.length - 1]! < offset, 'rows are appended in offset order');
    if (page === undefined || page.length === PAGE_ROWS) {
      page = new Page();
      this.#pages.push(page);
    }
    this.#page = page;
    this.#at = page.length++;
    page.offsets[this.#at] = offset;
    page.liveRows++;
    this.size++;
  }

  remove(): void {
    this.set(Column.isRemoved, 1);
    this.#page!.liveRows--;
    this.size--;
  }

  seek(offset: Offset): boolean {
    return this.#locate(offset) && this.offset === offset && !this.#page!.isRemoved(this.#at);
  }

  /** Finds the first row from `offset` on. */
  seekFrom(offset: Offset): boolean {
    for (let from = offset; this.#locate(from);) {
      const page = this.#page!;
      for (; page.liveRows > 0 && this.#at < page.length; this.#at++) if (!page.isRemoved(this.#at)) return true;
      from = page.offsets[page.length - 1]! + 1;
    }
    return false;
  }

  /** Like `seekFrom`, but also finds removed rows. */
  #locate(offset: Offset): boolean {
    const current = this.#page;
    if (current !== undefined && this.offset <= offset) {
      if (this.offset === offset) return true;
      if (++this.#at < current.length && this.offset >= offset) return true;
    }
    const pages = this.#pages;
    const page = pages[countWhile(pages.length, (at) => pages[at]!.offsets[pages[at]!.length - 1]! < offset)];
    this.#page = page;
    if (page !== undefined) this.#at = countWhile(page.length, (at) => page.offsets[at]! < offset);
    return page !== undefined;
  }

  /** The lowest value above 0; Infinity if there is none. */
  lowest(column: number): number {
    let lowest = Infinity;
    for (const page of this.#pages) {
      const values = page.columns[column];
      for (let at = 0; values !== undefined && at < page.length; at++) {
        if (values[at]! > 0 && !page.isRemoved(at)) lowest = Math.min(lowest, values[at]!);
      }
    }
    return lowest;
  }

  /** Frees empty pages, and merges adjacent pages that fit in one. */
  compact(): void {
    const kept: Page[] = [];
    let merged: Page | undefined;
    for (const page of this.#pages) {
      if (page.liveRows === 0) continue;
      const previous = kept.at(-1);
      if (previous === undefined || previous.liveRows + page.liveRows > PAGE_ROWS) kept.push(page);
      else {
        if (previous !== merged) merged = withoutRemoved(previous);
        merged.takeRowsOf(page);
        kept[kept.length - 1] = merged;
      }
    }
    this.#pages = kept;
    this.#page = undefined;
  }

  /** Drops removed rows at the end, so that their offsets can be appended again. */
  trimEnd(): void {
    this.compact();
    if (this.#pages.length > 0) this.#pages.push(withoutRemoved(this.#pages.pop()!));
  }

  /** Copies of the columns of each page. */
  *save(): Generator<Buffer[]> {
    for (const page of this.#pages) {
      if (page.liveRows === 0) continue;
      const { columns, length } = page.liveRows < page.length ? withoutRemoved(page) : page;
      yield columns.map((values) =>
        values === undefined ? Buffer.alloc(0) : swapIfBigEndian(values.slice(0, length)),
      );
    }
  }

  /** Appends a page produced by `save`. */
  restore(columns: readonly Buffer[]): void {
    const page = new Page();
    const length = (columns[Column.offset]?.length ?? 0) / Float64Array.BYTES_PER_ELEMENT;
    const fits = (bytes: Buffer, at: number) =>
      [0, length * (TYPE_AT[at]?.BYTES_PER_ELEMENT ?? 0)].includes(bytes.length);
    if (!Number.isInteger(length) || length < 1 || length > PAGE_ROWS || !columns.every(fits)) {
      throw new CorruptRecords('the job snapshot contains an invalid page');
    }
    for (const [column, bytes] of columns.entries()) {
      if (bytes.length === 0) continue;
      bytes.copy(new Uint8Array(page.column(column).buffer));
      swapIfBigEndian(page.column(column));
    }
    page.liveRows = page.length = length;
    this.size += length;
    this.#pages.push(page);
  }
}

function withoutRemoved(page: Page): Page {
  const copy = new Page();
  copy.takeRowsOf(page);
  return copy;
}

function swapIfBigEndian(values: Values): Buffer {
  const bytes = Buffer.from(values.buffer);
  if (values.BYTES_PER_ELEMENT === 1 || endianness() === 'LE') return bytes;
  return values.BYTES_PER_ELEMENT === 4 ? bytes.swap32() : bytes.swap64();
}
