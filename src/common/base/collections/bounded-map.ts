export interface WeightLimit<Value> {
  readonly maxWeight: number;
  /** Must always return the same weight for a given value. */
  readonly weightOf: (value: Value) => number;
}

/**
 * A map that evicts its oldest entries when it exceeds its size or weight limit. `set` makes an entry the newest, and
 * the newest entry is never evicted, whatever its weight. Reads do not affect the eviction order.
 */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #maxSize: number;
  readonly #limit: WeightLimit<Value> | undefined;
  #weight = 0;
  /**
   * Reused across evictions, because a new iterator would have to skip all evicted entries again. An idle iterator
   * keeps V8's old hash tables alive, so any change that does not evict drops it.
   */
  #oldest: Iterator<Key> | undefined;

  constructor(maxSize: number, limit?: WeightLimit<Value>) {
    super();
    this.#maxSize = maxSize;
    this.#limit = limit;
  }

  get weight(): number {
    return this.#weight;
  }

  override set(key: Key, value: Value): this {
    let oldest = this.#oldest;
    this.delete(key);
    super.set(key, value);
    this.#weight += this.#limit?.weightOf(value) ?? 0;
    while (this.size > 1 && (this.size > this.#maxSize || this.#weight > (this.#limit?.maxWeight ?? 0))) {
      oldest ??= this.keys();
      this.delete(oldest.next().value);
      this.#oldest = oldest;
    }
    return this;
  }

  override delete(key: Key): boolean {
    this.#oldest = undefined;
    if (this.#limit !== undefined && this.has(key)) this.#weight -= this.#limit.weightOf(this.get(key)!);
    return super.delete(key);
  }

  override clear(): void {
    this.#oldest = undefined;
    this.#weight = 0;
    super.clear();
  }

  /** The inherited method would bypass `set`, and with it the limits. */
  override getOrInsertComputed(key: Key, create: (key: Key) => Value): Value {
    if (!this.has(key)) this.set(key, create(key));
    return this.get(key)!;
  }

  override getOrInsert(key: Key, value: Value): Value {
    return this.getOrInsertComputed(key, () => value);
  }
}
