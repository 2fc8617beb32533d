/**
 * Limits the memory of all indexes together. A search loads a whole index. If the total exceeds the limit, indexes that
 * were not searched recently are evicted.
 */

export interface Evictable {
  /** Every search sets it; `IndexMemory` clears it. */
  wasSearched: boolean;
  readonly heldBytes: number;
  /** Releases the memory. The next search loads the file again. */
  evict(): void;
}

export class IndexMemory {
  readonly #limitBytes: number;
  readonly #held = new Set<Evictable>();
  #totalBytes = 0;

  constructor(options: { readonly limitBytes: number }) {
    this.#limitBytes = options.limitBytes;
  }

  get totalBytes(): number {
    return this.#totalBytes;
  }

  /** The memory of an index changed by `changeBytes`. */
  changed(index: Evictable, changeBytes: number): void {
    this.#totalBytes += changeBytes;
    if (index.heldBytes === 0) {
      this.#held.delete(index);
      return;
    }
    this.#held.add(index);
    if (changeBytes > 0 && this.#totalBytes > this.#limitBytes) this.#evictOthers(index);
  }

  /** Second chance: an index that was searched since the last check moves to the end of the queue. */
  #evictOthers(newest: Evictable): void {
    let candidates = 2 * this.#held.size;
    for (const index of this.#held) {
      if (candidates-- <= 0 || this.#totalBytes <= this.#limitBytes) return;
      if (index === newest || index.wasSearched) {
        index.wasSearched = false;
        this.#held.delete(index);
        this.#held.add(index);
      } else {
        index.evict();
      }
    }
  }
}
