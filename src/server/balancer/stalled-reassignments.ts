/**
 * Detects reassignments that make no progress, and remembers them so that they do not crowd out other reassignments
 * again.
 */
import { type BrokerId, partitionName } from '../../common/base/units.ts';
import { type BalancerReassignment, formatReassignment } from '../metadata/balancer-reassignments.ts';
import type { LoadMeter } from './load-meter.ts';
import type { BalancerSettings } from './settings.ts';

export interface Stall {
  readonly topic: string;
  /** The partition's name. */
  readonly name: string;
  readonly to: BrokerId;
  /** Whether it is too soon to retry the same reassignment. After that, it is merely tried last. */
  readonly isRecent: boolean;
}

/** In multiples of the stall timeout. */
const RETRY_AFTER = 3;
const FORGET_AFTER = 100;

export class StalledReassignments {
  #sizes = new Map<string, { readonly bytes: number | undefined; readonly sinceMs: number }>();
  readonly #stalls = new Map<string, Omit<Stall, 'isRecent'> & { readonly atMs: number }>();
  #measuredMs = 0;
  #stallMs = Infinity;

  /**
   * Must be called after each measurement. A shrinking size also counts as progress, because retention runs during a
   * reassignment.
   */
  observe(
    running: readonly BalancerReassignment[],
    meter: LoadMeter,
    nowMs: number,
    { stallMs }: BalancerSettings,
  ): void {
    const before = this.#sizes;
    this.#sizes = new Map();
    this.#measuredMs = nowMs;
    this.#stallMs = stallMs;
    for (const copy of running) {
      const { topic, partition, to } = copy;
      const name = partitionName(topic, partition);
      const last = before.get(formatReassignment(copy));
      const bytes = meter.brokers.get(to)?.replicas.get(name)?.bytes ?? last?.bytes;
      this.#sizes.set(
        formatReassignment(copy),
        last !== undefined && last.bytes === bytes ? last : { bytes, sinceMs: nowMs },
      );
      if (this.has(copy)) this.#stalls.set(`${name} ${to}`, { topic, name, to, atMs: nowMs });
    }
    for (const [key, { atMs }] of this.#stalls) if (nowMs - atMs > FORGET_AFTER * stallMs) this.#stalls.delete(key);
  }

  has(copy: BalancerReassignment): boolean {
    return this.#measuredMs - (this.#sizes.get(formatReassignment(copy))?.sinceMs ?? Infinity) >= this.#stallMs;
  }

  all(): Stall[] {
    return Array.from(this.#stalls.values(), ({ atMs, ...stall }) => ({
      ...stall,
      isRecent: this.#measuredMs - atMs < RETRY_AFTER * this.#stallMs,
    }));
  }
}
