import { assert } from '../../../common/base/assert.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { CompactionMark } from './compaction-mark.ts';

/**
 * Owns the offsets of a log and their order:
 *
 *     start <= local start <= end        start <= high watermark <= end        recovery point <= durable end <= end
 *
 * Records leave a log in three ways, which this class checks and `LogTrimmer` carries out:
 * - Retention deletes only below the high watermark, and local retention only below `tieredTo`.
 * - Compaction replaces segments only below both the recovery point and `compactedTo`.
 * - Truncation lowers every offset to the new end. A follower that would go below `compactedTo` is rebuilt instead.
 *
 * The order is asserted whenever records leave, and not on the append path.
 */
export class LogOffsets {
  readonly mark: CompactionMark;
  #cleanedTo: Offset | undefined;
  #start: Offset = 0;
  #localStart: Offset = 0;
  #end: Offset = 0;
  #recoveryPoint: Offset = 0;
  #durableEnd: Offset = 0;
  #replicatedTo: Offset | undefined;
  #truncations = 0;
  /** The start of a tail that is waiting to be saved. Compaction stops, and retention deletes only below it. A truncation clears it. */
  heldTailFrom: Offset | undefined;
  /** The first offset that each retention hold protects. */
  holds: Map<string, Offset> | undefined;
  /** Local records below this offset are known to be in tiered storage too. Not persisted. */
  tieredTo: Offset = 0;
  /** Called when records were removed from either end. The rest of the log may not have changed yet. */
  onTrim: (() => void) | undefined;
  /** Called when the end or the high watermark may have changed. It must not use the log. */
  onChange: (() => void) | undefined;

  constructor(mark: CompactionMark, cleanedTo: Offset | undefined) {
    this.mark = mark;
    this.#cleanedTo = cleanedTo;
  }

  /** Offset of the partition's first record: Kafka's logStartOffset. */
  get start(): Offset {
    return this.#start;
  }

  /** Offset of the first record that can be read from the segments: Kafka's localLogStartOffset. */
  get localStart(): Offset {
    return this.#localStart;
  }

  /** Offset of the next record. */
  get end(): Offset {
    return this.#end;
  }

  /** The batches below this offset are in flushed segments, and the files that describe them are durable too. */
  get recoveryPoint(): Offset {
    return this.#recoveryPoint;
  }

  /** The batches below this offset survive a power failure, in their segment or in the journal. */
  get durableEnd(): Offset {
    return Math.max(this.#durableEnd, this.#recoveryPoint);
  }

  /**
   * Everything below this offset is replicated. If no high watermark was reported, there are no other replicas, and it
   * is the end offset.
   */
  get highWatermark(): Offset {
    return this.#replicatedTo ?? this.#end;
  }

  /** The high watermark if the log's owner reported one. */
  get replicatedTo(): Offset | undefined {
    return this.#replicatedTo;
  }

  /** Where the next compaction begins, as in the cleaner checkpoint. Undefined if this replica has never compacted. */
  get cleanedTo(): Offset | undefined {
    return this.#cleanedTo;
  }

  /** A truncation below this offset may remove the replacements of records that compaction has dropped. */
  get compactedTo(): Offset {
    // Kafka and earlier versions leave only the cleaner checkpoint, which a truncation can outdate.
    const cleanedTo = this.#cleanedTo ?? 0;
    return Math.max(this.mark.offset, cleanedTo <= this.#end ? cleanedTo : 0);
  }

  /** Counts truncations, so that asynchronous work can detect that the log was truncated while it waited. */
  get truncations(): number {
    return this.#truncations;
  }

  /** Resets the offsets to those of an empty log that starts at `offset`. */
  reset(offset: Offset): void {
    this.restore({ start: offset, localStart: offset, end: offset, recoveryPoint: offset });
  }

  /** For recovery, and for an empty log that is attached to tiered records. */
  restore({
    start = this.#start,
    localStart = this.#localStart,
    end = this.#end,
    recoveryPoint = this.#recoveryPoint,
  }): void {
    this.#start = start;
    this.#localStart = localStart;
    this.#end = end;
    this.#recoveryPoint = recoveryPoint;
    this.onChange?.();
  }

  appendedTo(end: Offset): void {
    this.#end = end;
    this.onChange?.();
  }

  durableTo(offset: Offset): void {
    this.#durableEnd = Math.max(this.#durableEnd, offset);
  }

  flushedTo(offset: Offset): void {
    this.#recoveryPoint = Math.max(this.#recoveryPoint, offset);
  }

  /** The high watermark may move backwards after a truncation. */
  updateHighWatermark(offset: Offset): void {
    this.#replicatedTo = offset;
    this.onChange?.();
  }

  compactionReached(offset: Offset): void {
    this.#cleanedTo = offset;
  }

  assertReplaceableBelow(offset: Offset): void {
    assert(offset <= Math.min(this.#recoveryPoint, this.compactedTo), 'only a flushed and marked range is compacted');
  }

  assertDeletableBelow(offset: Offset): void {
    assert(offset <= this.highWatermark, 'retention deletes only committed records');
  }

  #assertOrder(): void {
    assert(this.#start <= this.#localStart && this.#localStart <= this.#end, 'start <= local start <= end');
    assert(this.#start <= this.highWatermark && this.highWatermark <= this.#end, 'start <= high watermark <= end');
    assert(this.durableEnd <= this.#end, 'recovery point <= durable end <= end');
  }

  /** Retention or DeleteRecords removed the records below `offset`. */
  advanceStart(offset: Offset): void {
    this.#start = Math.max(this.#start, offset);
    this.#localStart = Math.max(this.#localStart, offset);
    this.#boundHighWatermark();
    this.onTrim?.();
  }

  /** Local retention removed the segments below `offset`, which stay in tiered storage. */
  advanceLocalStart(offset: Offset): void {
    assert(offset <= Math.max(this.tieredTo, this.#localStart), 'only records in tiered storage leave the local files');
    this.#localStart = Math.max(this.#localStart, offset);
    this.onTrim?.();
  }

  /** All segments are gone, and the next one begins at `offset`. */
  startAgain(offset: Offset, start: Offset): void {
    assert(start <= offset, 'the local files do not begin before the partition');
    this.#start = start;
    this.#localStart = offset;
    this.truncateTo(offset, offset);
  }

  /** Later appends go to the segment at `activeBaseOffset`, and are not compacted. The caller lowers `mark`, which needs I/O. */
  truncateTo(end: Offset, activeBaseOffset: Offset): void {
    this.#cleanedTo &&= Math.min(this.#cleanedTo, activeBaseOffset);
    this.#truncations++;
    this.holds = this.heldTailFrom = undefined;
    this.tieredTo = 0;
    this.#start = Math.min(this.#start, end);
    this.#localStart = Math.min(this.#localStart, end);
    this.#end = end;
    this.#recoveryPoint = Math.min(this.#recoveryPoint, end);
    this.#durableEnd = Math.min(this.#durableEnd, end);
    this.#boundHighWatermark();
    this.onTrim?.();
  }

  #boundHighWatermark(): void {
    this.onChange?.();
    if (this.#replicatedTo !== undefined)
      this.#replicatedTo = Math.min(Math.max(this.#replicatedTo, this.#start), this.#end);
    this.#assertOrder();
  }
}
