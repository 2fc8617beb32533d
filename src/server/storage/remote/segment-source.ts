/** What a reader needs to know about the segments of one partition that are in an object store. */
import type { Int64 } from '../../../common/base/bytes/int64.ts';
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import type { EpochStart } from '../directories/checkpoint-file.ts';

export interface SegmentSource {
  /** The segment with `offset`, or the next one if a gap is known to be there. Undefined means "not known now". */
  find(offset: Offset): FoundSegment | undefined;
  /**
   * An offset from `from` on, up to which all records are known to be in segments that do not match. `matches` also gets the
   * largest values of several segments. It spares a search the look at each of many thousands.
   */
  skip?(from: Offset, matches: (traits: SegmentTraits) => boolean): Offset;
  /** The last offset in the store: -1 if there is none, undefined if that is not known now. */
  highestOffset(): Offset | undefined;
}

export type SegmentTraits = Pick<StoredSegment, 'maxTimestamp' | 'mayHaveAborts'>;

export interface FoundSegment {
  readonly segment: StoredSegment;
  /** Exclusive. The segment's records from here on may belong to a history that an unclean election has replaced. */
  readonly endOffset: Offset;
}

export interface StoredSegment {
  /** Unique on this broker. It names the segment in the cache and in messages. */
  readonly name: string;
  readonly baseOffset: Offset;
  readonly lastOffset: Offset;
  readonly sizeBytes: number;
  readonly maxTimestamp: Int64;
  /** False only if the transaction index is known to be empty. */
  readonly mayHaveAborts: boolean;
  /** The leader epoch that readers see in the batch at `offset`; -1 keeps the stored one, which no checksum covers. */
  epochAt(offset: Offset): LeaderEpoch;
  /** Without it, no thread downloads the segment. */
  readonly object?: StoredObject;
  readIndexes(signal: AbortSignal): Promise<StoredIndexes>;
  /** `memory` is as for `ObjectStore.read`. */
  readRange(position: number, length: number, signal: AbortSignal, memory?: Buffer): Promise<Buffer>;
}

/** What a thread needs in place of `readRange` and `epochAt`. */
export interface StoredObject {
  readonly url: string;
  readonly key: string;
  readonly epochs: readonly EpochStart[];
  /** Sees the error of a download, and throws it or another one. */
  readonly onFailure?: (error: unknown) => never;
}

/** The content of Kafka's index files. */
export interface StoredIndexes {
  readonly offset: Buffer;
  readonly timestamp: Buffer;
  readonly transaction: Buffer;
}
