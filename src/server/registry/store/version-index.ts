import type { SchemaVersion } from './registry-state.ts';

const NONE: readonly SchemaVersion[] = [];

/** A secondary index of versions. It is built on the first lookup, so that startup pays only for the indexes in use. */
export class VersionIndex<Key> {
  readonly #all: () => Iterable<SchemaVersion>;
  readonly #keysOf: (version: SchemaVersion) => Iterable<Key>;
  #lists: Map<Key, SchemaVersion[]> | undefined;

  constructor(all: () => Iterable<SchemaVersion>, keysOf: (version: SchemaVersion) => Iterable<Key>) {
    this.#all = all;
    this.#keysOf = keysOf;
  }

  get(key: Key): readonly SchemaVersion[] {
    if (this.#lists === undefined) {
      this.#lists = new Map();
      for (const version of this.#all()) this.replace(undefined, version);
    }
    return this.#lists.get(key) ?? NONE;
  }

  replace(before: SchemaVersion | undefined, after: SchemaVersion | undefined): void {
    const lists = this.#lists;
    if (lists === undefined) return;
    for (const key of before === undefined ? [] : this.#keysOf(before)) {
      const list = lists.get(key)!;
      if (list.length === 1) lists.delete(key);
      else list.splice(list.indexOf(before!), 1);
    }
    for (const key of after === undefined ? [] : this.#keysOf(after)) {
      lists.getOrInsert(key, []).push(after!);
    }
  }

  clear(): void {
    this.#lists = undefined;
  }
}
