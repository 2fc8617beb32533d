/**
 * The directories of a simulated disk, and the journal of name changes (create, rename, remove) that are not yet durable.
 * Each change is atomic: a rename removes the old name and adds the new one together. The crash mode decides which
 * changes survive a power loss: `journal` keeps a prefix of the journal; `any` keeps a prefix for each directory, as no
 * common file system reorders changes within one directory; `unordered` keeps any changes.
 */
import type { Random } from '../../../common/base/random.ts';
import type { CrashMode, SimulatedFile } from './simulated-file.test-support.ts';

export type SimulatedNode = SimulatedFile | SimulatedDirectory;

export class SimulatedDirectory {
  /** The entries that processes see. */
  readonly entries = new Map<string, SimulatedNode>();
  /** The entries that survive a power loss. */
  readonly durable = new Map<string, SimulatedNode>();
}

interface Name {
  readonly directory: SimulatedDirectory;
  readonly name: string;
}

/** Removes the name `from` and adds the name `to` for `node`. Either may be absent. */
export interface NameChange {
  readonly from?: Name;
  readonly to?: Name & { readonly node: SimulatedNode };
}

/** Beyond this number the older half is committed, as file systems do every few seconds. */
const MAX_CHANGES = 16_384;

export class NameJournal {
  readonly #mode: CrashMode;
  #changes: NameChange[] = [];

  constructor(mode: CrashMode) {
    this.#mode = mode;
  }

  /** Makes a change visible to processes and adds it to the journal. */
  change(change: NameChange): void {
    apply(change, 'entries');
    this.#changes.push(change);
    if (this.#changes.length <= MAX_CHANGES) return;
    for (const old of this.#changes.splice(0, MAX_CHANGES / 2)) apply(old, 'durable');
  }

  /** The changes that an asynchronous sync covers if it begins now; the argument `among` of `commit`. */
  get pending(): ReadonlySet<NameChange> {
    return new Set(this.#changes);
  }

  /** Makes the changes in one directory durable, with the changes that they depend on. `among` limits both. */
  commit(directory: SimulatedDirectory, among?: ReadonlySet<NameChange>): void {
    const needed = new Set([directory]);
    const committed = new Set<NameChange>();
    for (const change of this.#changes.toReversed()) {
      if (among?.has(change) === false) continue;
      const directories = directoriesOf(change);
      if (this.#mode !== 'journal' && !directories.some((each) => needed.has(each))) continue;
      committed.add(change);
      for (const each of directories) needed.add(each);
    }
    if (committed.size === 0) return;
    for (const change of this.#changes) if (committed.has(change)) apply(change, 'durable');
    this.#changes = this.#changes.filter((change) => !committed.has(change));
  }

  commitAll(): void {
    for (const change of this.#changes) apply(change, 'durable');
    this.#changes = [];
  }

  /** Simulates a power loss: some changes become durable, the others are lost. */
  settle(random: Random): void {
    const changes = this.#changes;
    this.#changes = [];
    if (this.#mode === 'journal') {
      const count = [0, changes.length, random.below(changes.length + 1)][random.below(3)]!;
      for (const change of changes.slice(0, count)) apply(change, 'durable');
      return;
    }
    if (this.#mode === 'unordered') {
      settleEach(changes, random);
      return;
    }
    // Each directory keeps all of its changes, none, or a prefix.
    const cut = new Map<SimulatedDirectory, number>();
    const lost = new Set<SimulatedDirectory>();
    for (const change of changes) {
      const directories = directoriesOf(change);
      for (const directory of directories) if (!cut.has(directory)) cut.set(directory, random.below(3));
      const stops = directories.some(
        (directory) =>
          lost.has(directory) || cut.get(directory) === 0 || (cut.get(directory) === 1 && random.below(4) === 0),
      );
      if (stops) for (const directory of directories) lost.add(directory);
      else apply(change, 'durable');
    }
  }
}

function apply({ from, to }: NameChange, which: 'entries' | 'durable'): void {
  if (from !== undefined) from.directory[which].delete(from.name);
  if (to !== undefined) to.directory[which].set(to.name, to.node);
}

/** Decides for each change whether it survives. A change of a name is lost if an earlier change of that name is. */
function settleEach(changes: readonly NameChange[], random: Random): void {
  const lost = new Map<SimulatedDirectory, Set<string>>();
  const lostIn = (directory: SimulatedDirectory): Set<string> => {
    const known = lost.get(directory) ?? new Set();
    lost.set(directory, known);
    return known;
  };
  // One change in two is lost, or one in eight.
  const oneIn = [2, 8, 2][random.below(3)]!;
  for (const change of changes) {
    const names = [change.from, change.to].flatMap((name) => (name === undefined ? [] : [name]));
    const survives = random.below(oneIn) > 0 && !names.some(({ directory, name }) => lostIn(directory).has(name));
    if (survives) apply(change, 'durable');
    else for (const { directory, name } of names) lostIn(directory).add(name);
  }
}

function directoriesOf({ from, to }: NameChange): SimulatedDirectory[] {
  return [from, to].flatMap((name) => (name === undefined ? [] : [name.directory]));
}
