/** About a minute at the usual interval, so a pause of the client stops counting soon. */
const MAX_GAPS = 20;
/** Some clients send their first heartbeat right after a rebalance, or send several in a row. */
const MIN_GAPS = 2;
const MIN_OBSERVED_MS = 2000;

/**
 * A member's actual heartbeat interval, which the classic protocol does not send. The estimate is the longest recent gap
 * between heartbeats, because one that is too short could get a live member removed.
 */
export class ObservedInterval {
  readonly #gapsMs: number[] = [];
  #observedMs = 0;

  add(gapMs: number): void {
    if (this.#gapsMs.push(gapMs) > MAX_GAPS) this.#gapsMs.shift();
    this.#observedMs += gapMs;
  }

  get longestMs(): number {
    return Math.max(0, ...this.#gapsMs);
  }

  get isKnown(): boolean {
    return this.#gapsMs.length >= MIN_GAPS && this.#observedMs >= MIN_OBSERVED_MS;
  }
}
