/**
 * One file of a simulated disk. It holds the content that processes see (the page cache), the content that is durable,
 * and the changes between the two in order. `survivor` decides which of these changes survive a power loss. Names belong
 * to simulated-directory.test-support.ts.
 */
import { PagedBytes } from '../../../common/base/bytes/paged-bytes.test-support.ts';
import type { Random } from '../../../common/base/random.ts';

/**
 * What a power loss may do to unsynced changes:
 * - `journal`: a prefix of the changes to a file survives, and the last of them may be cut at any byte. The file may
 *   still have the size of a later change, with zeros in place of the lost bytes, as on ext4 and XFS.
 * - `any`: each change survives, is lost or is cut on its own. Lost bytes before a surviving change read as zeros.
 * - `unordered`: like `any`, and name changes are lost independently too, even within one directory.
 */
export type CrashMode = 'journal' | 'any' | 'unordered';

/** A write of `bytes` at `at`, or a truncation to length `at` if `bytes` is undefined. */
interface Change {
  readonly at: number;
  readonly bytes: Buffer | undefined;
}

const SECTOR_BYTES = 512;
/** Beyond these limits the older half of the changes becomes durable, like the write-back of a kernel. */
const MAX_PENDING_BYTES = 4 * 2 ** 20;
const MAX_PENDING_CHANGES = 65_536;

export class SimulatedFile {
  modifiedMs: number;
  readonly #cached: PagedBytes;
  readonly #durable: PagedBytes;
  #pending: Change[] = [];
  #pendingBytes = 0;
  /** The number of changes that have left `#pending`; the `upTo` of `settle` counts from the first change ever. */
  #settled = 0;

  /** `content` must not change afterwards. */
  constructor(modifiedMs: number, content?: Buffer) {
    this.modifiedMs = modifiedMs;
    this.#cached = new PagedBytes(content);
    this.#durable = new PagedBytes(content);
  }

  get length(): number {
    return this.#cached.length;
  }

  get isDirty(): boolean {
    return this.#pending.length > 0;
  }

  write(bytes: Uint8Array, at: number): void {
    const copy = Buffer.from(bytes);
    this.#cached.write(copy, at);
    this.#note({ at, bytes: copy });
  }

  truncate(length: number): void {
    if (length === this.#cached.length) return;
    this.#cached.resize(length);
    this.#note({ at: length, bytes: undefined });
  }

  #note(change: Change): void {
    this.#pending.push(change);
    this.#pendingBytes += change.bytes?.length ?? 0;
    if (this.#pendingBytes > MAX_PENDING_BYTES || this.#pending.length > MAX_PENDING_CHANGES) {
      this.settle(this.#settled + Math.ceil(this.#pending.length / 2));
    }
  }

  /** Reads into `target` from `at` on; returns the number of bytes read. */
  read(target: Uint8Array, at: number): number {
    return this.#cached.read(target, at);
  }

  /** A copy of the content that processes see. */
  content(): Buffer {
    return this.#cached.toBuffer();
  }

  /** The number of changes so far, as an argument for `settle` and `drop`. */
  get changes(): number {
    return this.#settled + this.#pending.length;
  }

  /** Makes the first `upTo` changes durable. */
  settle(upTo: number): void {
    for (const change of this.#take(upTo)) apply(this.#durable, change);
  }

  /**
   * A failed sync: the writes among the first `upTo` changes never become durable, but stay visible until the power fails.
   * Truncations are journaled, and a file system that cannot write its journal accepts no more changes.
   */
  drop(upTo: number): void {
    for (const change of this.#take(upTo)) if (change.bytes === undefined) apply(this.#durable, change);
  }

  #take(upTo: number): Change[] {
    const count = Math.max(0, upTo - this.#settled);
    const taken = this.#pending.splice(0, count);
    for (const { bytes } of taken) this.#pendingBytes -= bytes?.length ?? 0;
    this.#settled += taken.length;
    return taken;
  }

  /** The content after a power loss. */
  survivor(random: Random, mode: CrashMode): Buffer {
    const survivor = new PagedBytes(this.#durable.toBuffer());
    if (mode === 'journal') keepPrefix(survivor, this.#pending, random);
    else for (const change of this.#pending) keepSome(survivor, change, random);
    return survivor.toBuffer();
  }
}

function apply(content: PagedBytes, { at, bytes }: Change): void {
  if (bytes === undefined) content.resize(at);
  else content.write(bytes, at);
}

function keepPrefix(survivor: PagedBytes, changes: readonly Change[], random: Random): void {
  // Real disks mostly lose all unsynced changes or none, so these two cases are more likely than a prefix.
  const whole = [0, changes.length, random.below(changes.length + 1), random.below(changes.length + 1)][
    random.below(4)
  ]!;
  for (const change of changes.slice(0, whole)) apply(survivor, change);
  const torn = changes[whole];
  if (torn?.bytes === undefined) return;
  survivor.write(torn.bytes.subarray(0, random.below(torn.bytes.length + 1)), torn.at);
  if (random.below(2) === 0) keepSizeOnly(survivor, changes.slice(whole, whole + 1 + random.below(changes.length)));
}

/** The journal has committed the file's size, but the data was not written. */
function keepSizeOnly(survivor: PagedBytes, changes: readonly Change[]): void {
  for (const { at, bytes } of changes)
    survivor.resize(bytes === undefined ? at : Math.max(survivor.length, at + bytes.length));
}

function keepSome(survivor: PagedBytes, change: Change, random: Random): void {
  const { at, bytes } = change;
  const fate = random.below(4);
  if (fate === 0) return;
  if (fate === 1 || bytes === undefined) {
    apply(survivor, change);
  } else if (fate === 2) {
    survivor.write(bytes.subarray(0, random.below(bytes.length + 1)), at);
  } else {
    // The new length survives, but only some of the sectors.
    if (at + bytes.length > survivor.length) survivor.resize(at + bytes.length);
    for (let from = 0; from < bytes.length;) {
      const to = Math.min(bytes.length, from + SECTOR_BYTES - ((at + from) % SECTOR_BYTES));
      if (random.below(2) === 0) survivor.write(bytes.subarray(from, to), at + from);
      from = to;
    }
  }
}
