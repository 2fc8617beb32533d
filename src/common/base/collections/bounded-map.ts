export interface WeightLimit<Value> {
  readonly maxWeight: number;
  /** Must always return the same for a value. */
  readonly weightOf: (value: Value) => number;
}

/**
 * A map that forgets its oldest entries when it has too many, or when their weights add up to too much. `set` makes an entry the
 * newest one, which stays whatever it weighs. Reading is that of a plain Map and does not change the order.
 */
export class BoundedMap<Key, Value> extends Map<Key, Value> {
  readonly #maxSize: number;
  readonly #limit: WeightLimit<Value> | undefined;
  #weight = 0;
  /** A new iterator would skip all evicted entries again. One that rests keeps V8's old tables alive, so only evictions keep it. */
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

  getOrCreate(key: Key, create: (key: Key) => Value): Value {
    if (!this.has(key)) this.set(key, create(key));
    return this.get(key)!;
  }
}
