import type { PartitionReader } from './partition-reader.ts';

type Changes = Pick<PartitionReader, 'onNextChange' | 'noteChange'>;

/**
 * What a periodic task must visit, with one item for a partition. If time alone cannot give the task anything to do for an item, the
 * task lets it rest. The next change of the partition brings it back, so the cost of the task does not grow with idle partitions.
 */
export class WatchList<Item> {
  readonly #awake = new Set<Item>();
  readonly #changesOf: (item: Item) => Changes;
  readonly #onWake: ((item: Item) => void) | undefined;

  constructor(changesOf: (item: Item) => Changes, onWake?: (item: Item) => void) {
    this.#changesOf = changesOf;
    this.#onWake = onWake;
  }

  /** The items that do not rest. */
  get awake(): ReadonlySet<Item> {
    return this.#awake;
  }

  add(item: Item): void {
    this.#awake.add(item);
  }

  rest(item: Item): void {
    if (!this.#awake.delete(item)) return;
    this.#changesOf(item).onNextChange(() => {
      this.#awake.add(item);
      this.#onWake?.(item);
    });
  }

  delete(item: Item): void {
    // This makes the partition forget the listener of a resting item.
    this.#changesOf(item).noteChange();
    this.#awake.delete(item);
  }
}
