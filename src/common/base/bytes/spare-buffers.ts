/**
 * Large buffers that are used again. A new one costs a page fault for each 4 KiB, and many of them start full garbage
 * collections. The references are weak, so a collection frees what is not in use.
 */
export class SpareBuffers {
  /** No more than were in use at once. */
  readonly #spare: WeakRef<ArrayBufferLike>[] = [];

  /** The content is arbitrary. */
  take(length: number): Buffer {
    for (let spare = this.#spare.pop(); spare !== undefined; spare = this.#spare.pop()) {
      const memory = spare.deref();
      if (memory !== undefined && memory.byteLength >= length) return Buffer.from(memory, 0, length);
    }
    return Buffer.allocUnsafeSlow(length);
  }

  /** Only for a result of `take` that nothing reads or writes any more, which is not certain after a failure. */
  giveBack(bytes: Buffer): void {
    this.#spare.push(new WeakRef(bytes.buffer));
  }
}
