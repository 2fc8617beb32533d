import { createHash } from 'node:crypto';
import type { QuotaWindows } from '../../common/security/quotas/quota-windows.ts';
import { heapBudgetBytes } from './process/process-memory.ts';

/** As in Kafka, a client's quota usage expires after an hour without requests. */
const MIN_IDLE_MS = 3_600_000;
const MAX_METERS = 20_000;
/** The share of the heap for each kind of quota. */
const HEAP_SHARE = 0.01;
const METER_BYTES = 1024;
/** A client id can have 32 KiB. */
const MAX_KEY_LENGTH = 200;

/** Remembers what each client has used, at least as long as that can affect its throttle time. */
export function recentMeters<Meter>({ count, sizeMs }: QuotaWindows, create: () => Meter): RecentMap<Meter> {
  const maxSize = Math.min(MAX_METERS, Math.floor((heapBudgetBytes() * HEAP_SHARE) / METER_BYTES / 2));
  return new RecentMap({ idleMs: Math.max(MIN_IDLE_MS, count * sizeMs), maxSize }, create);
}

/**
 * Creates a value for each key when it is first used. Drops values that were not used for `idleMs` to 2 × `idleMs`, and the
 * least recently used ones if there are too many.
 */
export class RecentMap<Value> {
  readonly #limits: { readonly idleMs: number; readonly maxSize: number };
  readonly #create: () => Value;
  #recent = new Map<string, Value>();
  /** Values that were not used since `#sinceMs`. */
  #older = new Map<string, Value>();
  #sinceMs = 0;

  /** There are at most twice `maxSize` values. */
  constructor(limits: { readonly idleMs: number; readonly maxSize: number }, create: () => Value) {
    this.#limits = limits;
    this.#create = create;
  }

  get(name: string, nowMs: number): Value {
    const key = name.length <= MAX_KEY_LENGTH ? name : createHash('sha256').update(name).digest('base64');
    if (nowMs - this.#sinceMs >= this.#limits.idleMs || this.#recent.size >= this.#limits.maxSize) {
      this.#older = this.#recent;
      this.#recent = new Map();
      this.#sinceMs = nowMs;
    }
    return this.#recent.getOrInsertComputed(key, () => this.#older.get(key) ?? this.#create());
  }
}
