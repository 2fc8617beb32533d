/**
 * An in-memory buffer of the active controller's recent metadata records, which the other brokers follow. A broker that
 * is too far behind gets a snapshot of the image. Each controller epoch has its own stream, which followers start from
 * a snapshot. This class handles no requests itself: the Fetch and FetchSnapshot handlers read from it.
 */

import { assert } from '../../../common/base/assert.ts';
import { unpooled } from '../../../common/base/bytes/unpooled.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { MetadataImage } from '../image.ts';
import { NO_CONTROL_RECORDS } from '../quorums/quorum-control-records.ts';
import { encodeSnapshot, type SnapshotId } from '../quorums/snapshot-file.ts';

/** The result of a read at the offset of a follower. */
export type StreamRead =
  /** This node is not the active controller. */
  | { readonly kind: 'closed' }
  /** The follower has records of another epoch or is too far behind, so it must load this snapshot. */
  | { readonly kind: 'snapshot'; readonly id: SnapshotId }
  /**
   * Complete groups of records; empty if there are no newer ones. `end` is the offset after the last committed record.
   */
  | { readonly kind: 'records'; readonly bytes: readonly Buffer[]; readonly end: Offset };

/** Records that were committed together, in batches. */
interface Group {
  readonly firstOffset: Offset;
  readonly bytes: Buffer;
}

interface Snapshot {
  readonly image: MetadataImage;
  content: Promise<Buffer> | undefined;
}

/** Size of the recent records in memory. A follower that is further behind loads a snapshot. */
const MAX_BYTES = 32 * 2 ** 20;
/** Snapshots in memory, so that followers can finish loading an older one. */
const MAX_SNAPSHOTS = 3;

export class RecordStream {
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #listeners = new Set<() => void>();
  readonly #snapshots = new BoundedMap<string, Snapshot>(MAX_SNAPSHOTS);
  #groups: Group[] = [];
  #bytes = 0;
  #image: MetadataImage | undefined;
  #epoch: LeaderEpoch = -1;

  constructor(options: { readonly maxBytes?: number }, dependencies: { readonly clock: Clock }) {
    this.#maxBytes = options.maxBytes ?? MAX_BYTES;
    this.#clock = dependencies.clock;
  }

  /** Whether this node is the active controller. */
  get isOpen(): boolean {
    return this.#image !== undefined;
  }

  /** The epoch of the active controller, or of the last stream if this one is closed. */
  get epoch(): LeaderEpoch {
    return this.#epoch;
  }

  /** Starts the stream of a new controller epoch with its first image. */
  open(image: MetadataImage, epoch: LeaderEpoch): void {
    assert(epoch > this.#epoch, 'each stream has a higher epoch');
    this.close();
    this.#epoch = epoch;
    this.#image = image;
  }

  /** Adds batches that were just committed, and the image that they lead to. */
  publish(bytes: Buffer, image: MetadataImage): void {
    const before = this.#image;
    assert(before !== undefined, 'the stream is open');
    this.#groups.push({ firstOffset: before.offset + 1, bytes: unpooled(bytes) });
    this.#bytes += bytes.length;
    this.#image = image;
    let removed = 0;
    while (this.#bytes > this.#maxBytes && removed < this.#groups.length - 1) {
      this.#bytes -= this.#groups[removed]!.bytes.length;
      removed++;
    }
    if (removed > 0) this.#groups = this.#groups.slice(removed);
    this.#notify();
  }

  /** Ends the stream, because this broker is no longer the controller. Waiting reads return. */
  close(): void {
    if (this.#image === undefined) return;
    this.#image = undefined;
    this.#groups = [];
    this.#bytes = 0;
    this.#snapshots.clear();
    this.#notify();
  }

  /**
   * Reads the records from `offset` on for a follower whose last record has `lastEpoch`. Returns at least one complete
   * group if there is any, and no more than `maxBytes` otherwise.
   */
  read(offset: Offset, lastEpoch: LeaderEpoch, maxBytes: number): StreamRead {
    const image = this.#image;
    if (image === undefined) return { kind: 'closed' };
    const end = image.offset + 1;
    const start = this.#groups[0]?.firstOffset ?? end;
    if (lastEpoch !== this.#epoch || offset < start || offset > end) return this.#offerSnapshot(image);
    const bytes: Buffer[] = [];
    let size = 0;
    for (let at = this.#groupAt(offset); at < this.#groups.length; at++) {
      const group = this.#groups[at]!.bytes;
      if (size > 0 && size + group.length > maxBytes) break;
      bytes.push(group);
      size += group.length;
    }
    return { kind: 'records', bytes, end };
  }

  /** Index of the group that contains `offset`, or of the end. */
  #groupAt(offset: Offset): number {
    let low = 0;
    let high = this.#groups.length;
    if (this.#image !== undefined && offset > this.#image.offset) return high;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (this.#groups[middle]!.firstOffset <= offset) low = middle;
      else high = middle;
    }
    return low;
  }

  #offerSnapshot(image: MetadataImage): StreamRead {
    const id = { offset: image.offset + 1, epoch: this.#epoch };
    const key = keyOf(id);
    this.#snapshots.getOrInsertComputed(key, () => ({ image, content: undefined }));
    return { kind: 'snapshot', id };
  }

  /** Returns the content of a snapshot whose ID `read` returned, or undefined if it is no longer in memory. */
  snapshot(id: SnapshotId): Promise<Buffer> | undefined {
    const snapshot = this.#snapshots.get(keyOf(id));
    if (snapshot === undefined) return undefined;
    const nowMs = this.#clock.wallMs();
    const pause = (): Promise<void> => new Promise((resolve) => this.#clock.afterTurn(resolve));
    snapshot.content ??= encodeSnapshot(
      { image: snapshot.image, quorumRecords: NO_CONTROL_RECORDS },
      { nowMs, lastContainedMs: nowMs },
      pause,
    );
    return snapshot.content;
  }

  /** Calls the listener when there are new records or the stream ends. Returns a function that removes the listener. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }

  #notify(): void {
    for (const listener of [...this.#listeners]) listener();
  }
}

function keyOf({ offset, epoch }: SnapshotId): string {
  return `${offset}-${epoch}`;
}
