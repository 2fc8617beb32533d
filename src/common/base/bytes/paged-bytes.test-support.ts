/**
 * The contents of a simulated file. Full pages are shared with the buffers that were written, and are copied on write.
 * A large file therefore occupies memory only once, even though the simulation keeps several versions of it.
 */
export const PAGE_BYTES = 64 * 1024;
const MIN_PAGE_BYTES = 256;

interface Page {
  /** Can be shorter than a page. The rest reads as zeros. */
  readonly bytes: Buffer;
  readonly isShared: boolean;
}

export class PagedBytes {
  /** A missing page reads as zeros. */
  readonly #pages: (Page | undefined)[] = [];
  #length = 0;

  /** `bytes` must not change afterwards. */
  constructor(bytes?: Buffer) {
    if (bytes !== undefined) this.write(bytes, 0);
  }

  get length(): number {
    return this.#length;
  }

  /** `bytes` must not change afterwards. */
  write(bytes: Buffer, at: number): void {
    this.#length = Math.max(this.#length, at + bytes.length);
    for (let from = 0; from < bytes.length;) {
      const index = Math.floor((at + from) / PAGE_BYTES);
      const inPage = (at + from) % PAGE_BYTES;
      const part = bytes.subarray(from, from + PAGE_BYTES - inPage);
      if (part.length === PAGE_BYTES) this.#pages[index] = { bytes: part, isShared: true };
      else this.#writablePage(index, inPage + part.length).set(part, inPage);
      from += part.length;
    }
  }

  /** Pages grow by doubling, so that appends rarely copy. */
  #writablePage(index: number, minBytes: number): Buffer {
    const page = this.#pages[index];
    if (page !== undefined && !page.isShared && page.bytes.length >= minBytes) return page.bytes;
    const doubled = 2 * (page?.bytes.length ?? 0);
    const bytes = Buffer.alloc(Math.min(PAGE_BYTES, Math.max(minBytes, doubled, MIN_PAGE_BYTES)));
    page?.bytes.copy(bytes);
    this.#pages[index] = { bytes, isShared: false };
    return bytes;
  }

  /** Added bytes read as zeros. */
  resize(length: number): void {
    if (length < this.#length) {
      const index = Math.floor(length / PAGE_BYTES);
      const page = this.#pages[index];
      this.#pages.splice(index);
      if (page !== undefined) this.#pages[index] = { ...page, bytes: page.bytes.subarray(0, length % PAGE_BYTES) };
    }
    this.#length = length;
  }

  /** Reads into `target`, starting at position `at`. Returns the number of bytes read. */
  read(target: Uint8Array, at: number): number {
    const count = Math.max(0, Math.min(target.length, this.#length - at));
    for (let to = 0; to < count;) {
      const inPage = (at + to) % PAGE_BYTES;
      const wanted = Math.min(count - to, PAGE_BYTES - inPage);
      const stored = this.#pages[Math.floor((at + to) / PAGE_BYTES)]?.bytes.subarray(inPage, inPage + wanted);
      if (stored !== undefined) target.set(stored, to);
      const storedBytes = stored?.length ?? 0;
      if (storedBytes < wanted) target.fill(0, to + storedBytes, to + wanted);
      to += wanted;
    }
    return count;
  }

  /** A copy of all bytes. */
  toBuffer(): Buffer {
    const bytes = Buffer.allocUnsafe(this.#length);
    this.read(bytes, 0);
    return bytes;
  }
}
