/** A map from group, topic and partition to a value. Groups and topics without values are removed. */
export class PartitionMap<Value> {
  readonly #groups = new Map<string, Map<string, Map<number, Value>>>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(group: string, topic: string, partition: number): Value | undefined {
    return this.#groups.get(group)?.get(topic)?.get(partition);
  }

  /** The topics of a group with their partitions. */
  topics(group: string): ReadonlyMap<string, ReadonlyMap<number, Value>> | undefined {
    return this.#groups.get(group);
  }

  groups(): Iterable<string> {
    return this.#groups.keys();
  }

  set(group: string, topic: string, partition: number, value: Value): void {
    const topics = this.#groups.getOrInsertComputed(group, () => new Map());
    const partitions = topics.getOrInsertComputed(topic, () => new Map());
    const sizeBefore = partitions.size;
    this.#size += partitions.set(partition, value).size - sizeBefore;
  }

  delete(group: string, topic: string, partition: number): boolean {
    const topics = this.#groups.get(group);
    const partitions = topics?.get(topic);
    if (topics === undefined || partitions === undefined || !partitions.delete(partition)) return false;
    this.#size--;
    if (partitions.size === 0) topics.delete(topic);
    if (topics.size === 0) this.#groups.delete(group);
    return true;
  }

  /** Calls `visit` for every value of a group, or of all groups. */
  forEachValue(visit: (group: string, topic: string, partition: number, value: Value) => void, group?: string): void {
    for (const name of group === undefined ? this.#groups.keys() : [group]) {
      for (const [topic, partitions] of this.#groups.get(name) ?? []) {
        for (const [partition, value] of partitions) visit(name, topic, partition, value);
      }
    }
  }
}
