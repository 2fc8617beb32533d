/** Which segments are in the tier, according to `__remote_log_metadata`. `TopicCatalog` implements this. */

import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { RemoteSegment, RemoteSegmentState, TopicIdPartition } from '../../storage/remote/remote-segment.ts';
import type { SegmentTraits } from '../../storage/remote/segment-source.ts';
import type { Problem } from '../../system/problem.ts';

export interface Catalog {
  /** Returns at once and loads in the background. Each call needs its own `release`. */
  follow(partition: TopicIdPartition): PartitionCatalog;
  /**
   * The partitions with segments, of existing and of deleted topics, whose metadata partition this broker leads. So each has
   * one responsible broker. Leaves out the metadata partitions that cannot be read now.
   */
  ledPartitions(): Promise<TopicIdPartition[]>;
  /** Deletes the records that only deleted segments need, from the metadata partitions that this broker leads. Never rejects. */
  prune(): Promise<void>;
  /** A chunk of the local file of a metadata partition, for a broker that has none. Empty at its end, or without a file. */
  readFile(metadataPartition: number, position: number): Buffer;
  /** Call it after each change of the cluster's metadata. */
  onMetadataChange(): void;
  problems(): Iterable<Problem>;
  close(): Promise<void>;
}

/**
 * The segments of one partition. Missing knowledge must not look like absence, so every look-up throws a retriable
 * SluiceError REPLICA_NOT_AVAILABLE unless `isLoaded`, and also if it finds that the local files are damaged.
 *
 * The asynchronous methods retry for some time, and then reject with a SluiceError.
 */
export interface PartitionCatalog {
  /** Whether it has reached the end of the topic since the broker started. It may lag, and turns false while it is rebuilt. */
  readonly isLoaded: boolean;
  /** Resolves when it has everything that was committed before the call. A new leader calls it before it acts. */
  catchUp(signal?: AbortSignal): Promise<void>;
  /**
   * Writes a new segment in the state of a started copy. Resolves when the record is committed and this catalog has it.
   * After a rejection, the record may still appear.
   */
  add(segment: RemoteSegment, signal?: AbortSignal): Promise<void>;
  /**
   * Like `add`, for a later state. Rejects with INVALID_REQUEST if the segment cannot reach the state, as when another leader
   * has begun to delete it. It is no error to repeat a step, or to delete a segment that is gone.
   */
  update(segment: RemoteSegment, state: RemoteSegmentState, signal?: AbortSignal): Promise<void>;
  /** Starts to delete an unfinished copy. Resolves with false, and changes nothing, if its leader has finished it first. */
  abandon(segment: RemoteSegment, signal?: AbortSignal): Promise<boolean>;
  /** Like `add`, for the deletion of the topic. The catalog keeps the time while the partition has segments. */
  markDeleted(atMs: number, signal?: AbortSignal): Promise<void>;
  deletedAtMs(): number | undefined;
  /**
   * All segments that end at or after `from`, by start offset: of every lineage, and in every state but that of a finished
   * deletion. The catalog may change between two steps.
   */
  segments(from?: Offset): Iterable<RemoteSegment>;
  /** The copies and deletions that have started and not finished. */
  unfinished(): RemoteSegment[];
  /** The finished copies that have this offset, of all lineages. Those that reach furthest come first. */
  covering(offset: Offset): RemoteSegment[];
  /** The first of `covering` that has this leader epoch at the offset. */
  find(offset: Offset, epoch: LeaderEpoch): RemoteSegment | undefined;
  /** An offset from `from` on, up to which finished copies have all offsets and none of them matches. It reads no file. */
  skip(from: Offset, matches: (traits: SegmentTraits) => boolean): Offset;
  /** The end of the last finished copy that `isInLineage`, with the epoch there. There may be gaps before it. */
  highestOffset(lineage: Lineage): { readonly offset: Offset; readonly epoch: LeaderEpoch } | undefined;
  /** Of the finished copies of all lineages. It reads no file. */
  totals(): SegmentTotals;
  /** Calls `listener` after segments have changed, and when `isLoaded` has. The returned function ends this. */
  onChange(listener: () => void): () => void;
  release(): void;
}

/** The leader epochs of a replica, rising, and the end of its log. */
export interface Lineage {
  readonly epochs: readonly { readonly epoch: LeaderEpoch; readonly startOffset: Offset }[];
  readonly logEndOffset: Offset;
}

export interface SegmentTotals {
  readonly segments: number;
  readonly bytes: number;
}
