/**
 * Paces a disturbance by its clients. One with default settings needs seconds to get over what costs another a millisecond, and
 * would never get on if it were hit as often.
 */

import { systemClock } from '../../common/base/clock.ts';

/** After a recovery, clients work undisturbed for this many times as long. */
const REST_FACTOR = 3;
/** A client that takes longer has probably ended. */
const MAX_RECOVERY_MS = 10_000;

export class Recoveries {
  /** By what was hit, since when. */
  readonly #underWay = new Map<string, number>();
  #restsUntilMs = 0;

  /** Whether the clients may be hit again. */
  get areOver(): boolean {
    const nowMs = systemClock.monotonicMs();
    for (const [name, sinceMs] of this.#underWay) if (nowMs - sinceMs > MAX_RECOVERY_MS) this.#underWay.delete(name);
    return this.#underWay.size === 0 && nowMs >= this.#restsUntilMs;
  }

  begin(name: string): void {
    if (!this.#underWay.has(name)) this.#underWay.set(name, systemClock.monotonicMs());
  }

  end(name: string): void {
    const sinceMs = this.#underWay.get(name);
    if (sinceMs === undefined) return;
    this.#underWay.delete(name);
    const nowMs = systemClock.monotonicMs();
    this.#restsUntilMs = Math.max(this.#restsUntilMs, nowMs + REST_FACTOR * (nowMs - sinceMs));
  }
}
