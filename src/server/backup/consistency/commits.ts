/** Finds transaction commit markers in a log's batches, and converts them to abort markers. */
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import type { Offset, ProducerId, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { ControlType, controlTypeOf, coordinatorEpochOf } from '../../../common/records/control.ts';
import { type RecordView, readRecords } from '../../../common/records/reader.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import type { RecordFile } from '../manifest.ts';

/** The part of a committed transaction in one partition. */
export interface Commit {
  readonly producerId: ProducerId;
  /** The marker's producer epoch. `offset` and `timestamp` are also the marker's. */
  readonly epoch: number;
  readonly offset: Offset;
  readonly timestamp: Timestamp;
  /** The timestamp of the transaction's first batch, or of the marker if that is earlier. */
  readonly beganAt: Timestamp;
  /** The offset of the transaction's first batch, or 0 if that batch was not read. */
  readonly firstOffset: Offset;
  /**
   * True if no other transaction from the producer has this epoch (KIP-890). Otherwise, nothing identifies which
   * markers belong together.
   */
  readonly hasOwnEpoch: boolean;
}

const MAX_MARKER_BYTES = 4096;
const MAX_OPEN_TRANSACTIONS = 100_000;

export class CommitFinder {
  readonly #open = new BoundedMap<ProducerId, { epoch: number; timestamp: Timestamp; firstOffset: Offset }>(
    MAX_OPEN_TRANSACTIONS,
  );

  /** Must be called with the batches of one log, in order. */
  next(bytes: Buffer, at: number): Commit | undefined {
    const bits = batch.attributes(bytes, at);
    if (!batch.isTransactional(bits)) return undefined;
    const producerId = batch.producerId(bytes, at);
    const seen = { epoch: batch.producerEpoch(bytes, at), timestamp: batch.maxTimestamp(bytes, at) };
    const first = this.#open.get(producerId) ?? {
      ...seen,
      firstOffset: batch.isControl(bits) ? 0 : batch.baseOffset(bytes, at),
    };
    if (!batch.isControl(bits)) {
      this.#open.set(producerId, first);
      return undefined;
    }
    this.#open.delete(producerId);
    if (controlTypeOf(markerIn(bytes, at)?.key ?? null) !== ControlType.COMMIT) return undefined;
    const beganAt = Math.min(first.timestamp, seen.timestamp);
    return {
      ...seen,
      producerId,
      offset: batch.baseOffset(bytes, at),
      beganAt,
      firstOffset: first.firstOffset,
      hasOwnEpoch: seen.epoch > first.epoch,
    };
  }
}

export function withUndoneCommits(files: readonly RecordFile[], offsets: readonly Offset[]): RecordFile[] {
  return files.map((file) => {
    const own = offsets.filter((offset) => offset >= file.baseOffset && offset < file.endOffset);
    return own.length === 0 ? file : { ...file, undoneCommits: [...(file.undoneCommits ?? []), ...own] };
  });
}

/** Builds the abort marker that a restore writes in place of the commit marker at `at`. */
export function abortInsteadOf(bytes: Buffer, at: number): Buffer {
  const producer = { producerId: batch.producerId(bytes, at), producerEpoch: batch.producerEpoch(bytes, at) };
  const coordinatorEpoch = coordinatorEpochOf(markerIn(bytes, at)!.value);
  const marker = buildMarker({ ...producer, committed: false, coordinatorEpoch }, batch.maxTimestamp(bytes, at));
  batch.setOffsetAndEpoch(marker, 0, batch.baseOffset(bytes, at), batch.leaderEpoch(bytes, at));
  return marker;
}

/** Undefined if compaction has emptied the batch. */
function markerIn(bytes: Buffer, at: number): RecordView | undefined {
  const [marker] = readRecords(bytes, at, { maxUncompressedBytes: MAX_MARKER_BYTES });
  return marker;
}
