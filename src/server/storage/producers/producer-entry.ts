/**
 * What a partition remembers of one idempotent or transactional producer: its epoch, its last five batches (a client
 * has at most five requests in flight, KIP-98), and where its open transaction began.
 */
import type { Offset, ProducerId, Timestamp } from '../../../common/base/units.ts';
import { NO_SEQUENCE, NO_TIMESTAMP } from '../../../common/records/batch.ts';

/** Kafka's ProducerStateEntry.NUM_BATCHES_TO_RETAIN. */
export const MAX_BATCHES = 5;
export const NO_EPOCH = -1;
export const NO_OFFSET: Offset = -1;
const MAX_SEQUENCE = 2 ** 31 - 1;
const SEQUENCES = 2 ** 31;

export interface AppendedBatch {
  lastSequence: number;
  lastOffset: Offset;
  /** Last offset minus first offset. */
  offsetDelta: number;
  timestamp: Timestamp;
}

/** The sequence number `by` after `sequence`. 0 follows 2^31-1. */
export function sequenceAfter(sequence: number, by: number): number {
  const next = sequence + by;
  return next > MAX_SEQUENCE ? next - SEQUENCES : next;
}

/** The sequence number `by` before `sequence`. */
export function sequenceBefore(sequence: number, by: number): number {
  return sequence >= by ? sequence - by : sequence - by + SEQUENCES;
}

/** Whether a batch that begins with `next` may follow one that ended with `last`. */
export function isNextSequence(last: number, next: number): boolean {
  return next === last + 1 || (next === 0 && last === MAX_SEQUENCE);
}

/** Whether the producer has an open transaction with this epoch. */
export function isInTransaction(entry: ProducerEntry | undefined, epoch: number): boolean {
  return entry !== undefined && entry.transactionStart !== NO_OFFSET && entry.epoch === epoch;
}

export class ProducerEntry {
  readonly producerId: ProducerId;
  epoch = NO_EPOCH;
  /** Epoch of the transaction coordinator that wrote the last marker, or -1. */
  coordinatorEpoch = -1;
  lastTimestamp: Timestamp = NO_TIMESTAMP;
  /** First offset of the open transaction, or -1. */
  transactionStart: Offset = NO_OFFSET;
  /** Oldest first, all of the current epoch. */
  readonly batches: AppendedBatch[] = [];

  constructor(producerId: ProducerId) {
    this.producerId = producerId;
  }

  get lastSequence(): number {
    return this.batches.at(-1)?.lastSequence ?? NO_SEQUENCE;
  }

  /** The batch with exactly these sequence numbers, if it was appended already. */
  duplicateOf(epoch: number, firstSequence: number, lastSequence: number): AppendedBatch | undefined {
    if (epoch !== this.epoch) return undefined;
    // The newest first: a producer that expired and started again uses the same sequence numbers.
    for (let index = this.batches.length - 1; index >= 0; index--) {
      const batch = this.batches[index]!;
      if (batch.lastSequence !== lastSequence) continue;
      if (sequenceBefore(batch.lastSequence, batch.offsetDelta) === firstSequence) return batch;
    }
    return undefined;
  }

  /** Sequence numbers start again with a new epoch. */
  updateEpoch(epoch: number): void {
    if (epoch === this.epoch) return;
    this.batches.length = 0;
    this.epoch = epoch;
  }

  addBatch(lastSequence: number, lastOffset: Offset, offsetDelta: number, timestamp: Timestamp): void {
    const { batches } = this;
    if (batches.length < MAX_BATCHES) batches.push({ lastSequence, lastOffset, offsetDelta, timestamp });
    else {
      // Reuses the oldest object, without `shift`, because this runs for every batch that is appended.
      const oldest = batches[0]!;
      for (let index = 1; index < MAX_BATCHES; index++) batches[index - 1] = batches[index]!;
      batches[MAX_BATCHES - 1] = oldest;
      oldest.lastSequence = lastSequence;
      oldest.lastOffset = lastOffset;
      oldest.offsetDelta = offsetDelta;
      oldest.timestamp = timestamp;
    }
    this.lastTimestamp = timestamp;
  }
}
