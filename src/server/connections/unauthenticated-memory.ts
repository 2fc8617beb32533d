/**
 * Limits request memory on a listener that requires authentication. Until a client has authenticated, its bytes count
 * against a small per-listener limit instead of the global request budget. Nothing waits for this memory: above the
 * limit, the connections that have held some the longest are closed. A legitimate client holds it only briefly.
 */

export interface UnauthenticatedConnection {
  readonly authenticated: boolean;
  /** Closes the connection at once. */
  evict(): void;
}

export class UnauthenticatedMemory {
  readonly #limitBytes: number;
  /** In the order in which they began to hold memory. */
  readonly #heldBytes = new Map<UnauthenticatedConnection, number>();
  #usedBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** `bytes` is negative to release memory. */
  add(holder: UnauthenticatedConnection, bytes: number): void {
    const before = this.#heldBytes.get(holder) ?? 0;
    // A connection that was evicted releases its memory later.
    const after = Math.max(0, before + bytes);
    this.#usedBytes += after - before;
    if (after === 0) this.#heldBytes.delete(holder);
    else this.#heldBytes.set(holder, after);
  }

  evictExcess(): void {
    for (const [holder, bytes] of this.#heldBytes) {
      if (this.#usedBytes <= this.#limitBytes) return;
      this.add(holder, -bytes);
      if (!holder.authenticated) holder.evict();
    }
  }
}
