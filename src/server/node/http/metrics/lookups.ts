/** Values that come from a disk or from another node. A scrape must respond even if those hang. */
import type { Clock } from '../../../../common/base/clock.ts';
import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';

/** Long enough for a healthy disk or node, so that the values belong to this scrape and not to the one before. */
export const MAX_LOOKUP_WAIT_MS = 250;

export class Lookups<Key> {
  readonly #clock: Clock;
  readonly #running = new Set<Key>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Starts `lookUp`, which stores its own result, and resolves when it ends or after MAX_LOOKUP_WAIT_MS. If the last one
   * for this key still runs, it resolves at once: a hanging disk then keeps one thread, and delays one scrape. Never rejects.
   */
  async run(key: Key, lookUp: () => Promise<void>): Promise<void> {
    if (this.#running.has(key)) return;
    this.#running.add(key);
    // The broker reports failed disks and lost connections by itself.
    const ended = lookUp()
      .catch(() => undefined)
      .then(() => void this.#running.delete(key));
    await withTimeout(this.#clock, MAX_LOOKUP_WAIT_MS, ended);
  }
}
