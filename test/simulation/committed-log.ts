/**
 * The committed batches of one partition, as its leaders reported them. Finds differences between them and a log, and
 * checks that the sequence numbers of each producer have no gap and no duplicate.
 */
import * as batch from '../../src/common/records/batch.ts';
import type { Log } from '../../src/server/storage/log/log.ts';

export interface CommittedBatch {
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
  /** Covers everything except for the base offset and the leader epoch. */
  readonly crc: number;
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly firstSequence: number;
}

const READ_BYTES = 2 ** 20;
const NO_PRODUCER = -1;
const SEQUENCE_COUNT = 2 ** 31;

export class CommittedLog {
  readonly #name: string;
  readonly #batches: CommittedBatch[] = [];
  /** The epoch and the next sequence number of each producer. */
  readonly #producers = new Map<number, { epoch: number; next: number }>();
  /** Ranges that a leader committed and pruned before they could be observed. Its followers prune later. */
  readonly unobserved: { from: number; to: number }[] = [];
  endOffset = 0;
  /** The highest leader epoch in which something was committed. */
  leaderEpoch = -1;

  constructor(name: string) {
    this.#name = name;
  }

  get length(): number {
    return this.#batches.length;
  }

  get batches(): readonly CommittedBatch[] {
    return this.#batches;
  }

  /** Adds the batches that a leader committed. Returns an error description if they are invalid. */
  append(batches: readonly CommittedBatch[], leaderEpoch: number, endOffset: number): string | undefined {
    for (const each of batches) {
      const before = this.#batches.at(-1);
      if (before !== undefined && each.base <= before.last) continue;
      if (before !== undefined && each.epoch < before.epoch)
        return `${this.#name}: the leader epoch goes back to ${each.epoch} at offset ${each.base}`;
      const violation = this.#checkSequence(each);
      if (violation !== undefined) return `${this.#name}: ${violation}`;
      this.#batches.push(each);
    }
    this.endOffset = endOffset;
    this.leaderEpoch = Math.max(this.leaderEpoch, leaderEpoch);
    return undefined;
  }

  #checkSequence({ base, last, producerId, producerEpoch, firstSequence }: CommittedBatch): string | undefined {
    if (producerId === NO_PRODUCER || firstSequence < 0) return undefined;
    const known = this.#producers.get(producerId);
    const next = (firstSequence + (last - base) + 1) % SEQUENCE_COUNT;
    this.#producers.set(producerId, { epoch: producerEpoch, next });
    if (known === undefined || known.epoch < producerEpoch) {
      return firstSequence === 0
        ? undefined
        : `producer ${producerId} starts with sequence ${firstSequence} at offset ${base}`;
    }
    if (known.epoch > producerEpoch)
      return `producer ${producerId} goes back to epoch ${producerEpoch} at offset ${base}`;
    return known.next === firstSequence
      ? undefined
      : `producer ${producerId} has sequence ${firstSequence} at offset ${base}, expected ${known.next}`;
  }

  /** Compares batches of a replica with the committed ones. Returns a description of the first difference. */
  findDifference(all: readonly CommittedBatch[]): string | undefined {
    const batches = all.filter(({ base, last }) => !this.unobserved.some(({ from, to }) => base >= from && last < to));
    if (batches.length === 0) return undefined;
    let index = this.#find(batches[0]!.base);
    for (const each of batches) {
      const expected = this.#batches[index++];
      const same =
        expected !== undefined &&
        expected.base === each.base &&
        expected.last === each.last &&
        expected.epoch === each.epoch &&
        expected.crc === each.crc;
      if (!same) {
        return `${this.#name} has ${JSON.stringify(each)} where ${JSON.stringify(expected)} was committed`;
      }
    }
    return undefined;
  }

  /** Returns the index of the batch that contains the offset, or of the next one. */
  #find(offset: number): number {
    let low = 0;
    let high = this.#batches.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#batches[middle]!.last < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Returns the batches of a log that overlap a range of offsets. Calls `visit` with the bytes of each. */
export function batchesBetween(
  log: Log,
  from: number,
  to: number,
  visit: (bytes: Buffer, at: number) => void = () => undefined,
): CommittedBatch[] {
  const found: CommittedBatch[] = [];
  for (let offset = from; offset < to;) {
    const outcome = log.reader.read(offset, { maxBytes: READ_BYTES, minOneBatch: true, upTo: to });
    if (!outcome.ok || outcome.region === undefined) break;
    const { region } = outcome;
    const bytes = Buffer.alloc(region.length);
    region.file.readSync(bytes, region.position);
    region.release();
    const before = offset;
    for (let at = 0; at + batch.LOG_OVERHEAD <= bytes.length && at + batch.batchBytes(bytes, at) <= bytes.length;) {
      const each = describeBatch(bytes, at);
      offset = each.last + 1;
      if (each.last >= from && each.base < to) {
        found.push(each);
        visit(bytes, at);
      }
      at += batch.batchBytes(bytes, at);
    }
    if (offset === before) break;
  }
  return found;
}

export function describeBatch(bytes: Buffer, at: number): CommittedBatch {
  return {
    base: batch.baseOffset(bytes, at),
    last: batch.lastOffset(bytes, at),
    epoch: batch.leaderEpoch(bytes, at),
    crc: batch.storedCrc(bytes, at),
    producerId: batch.producerId(bytes, at),
    producerEpoch: batch.producerEpoch(bytes, at),
    firstSequence: batch.baseSequence(bytes, at),
  };
}
