/**
 * Follows the progress of the workload: when each partition was last written to, the gaps between acknowledgements, and
 * how far each reader has come. Keeps times and offsets, no records.
 */
import type { HistoryLine, Partition } from '../checker/history.ts';
import { TransactionProgress } from './transaction-progress.ts';

const MICROSECONDS_PER_MS = 1000;

export class Progress {
  /** Times of acknowledgements in µs, ascending, by partition. */
  readonly #acknowledgementTimes = new Map<Partition, number[]>();
  /** When each send without an acknowledgement was invoked, by value. */
  readonly #inFlight = new Map<number, number>();
  /** When the latest acknowledged send of each partition was invoked. */
  readonly #latestSendTimes = new Map<Partition, number>();
  readonly #highestAcknowledged = new Map<Partition, number>();
  /** The partitions that acknowledged something to each producer. */
  readonly #partitionsByProducer = new Map<string, Set<Partition>>();
  readonly #highestRead = new Map<string, Map<Partition, number>>();
  readonly #lastWriteTimes = new Map<string, number>();
  readonly #lastReadTimes = new Map<string, number>();
  readonly transactions = new TransactionProgress();
  /** How often each note occurred. */
  readonly notes = new Map<string, number>();
  invoked = 0;
  acknowledged = 0;
  polled = 0;

  add(line: HistoryLine): void {
    if (line.type === 'note') {
      const what = typeof line['error'] === 'string' ? `${line.note}: ${line['error']}` : line.note;
      this.notes.set(what, (this.notes.get(what) ?? 0) + 1);
      return;
    }
    // Readers find the values of a transaction only if it commits.
    for (const [partition, offset] of this.transactions.add(line))
      raiseTo(this.#highestAcknowledged, partition, offset ?? -1);
    if (line.type === 'invoke') {
      this.invoked += line.sends?.length ?? 0;
      for (const [, , value] of line.sends ?? []) this.#inFlight.set(value, line.at);
    }
    if (line.type !== 'ok') return;
    for (const send of line.sends ?? []) {
      const [partition, offset, value] = send;
      this.#acknowledge(partition, line.at);
      if (!this.transactions.acknowledge(send)) raiseTo(this.#highestAcknowledged, partition, offset ?? -1);
      this.#partitionsOf(line.process).add(partition);
      raiseTo(this.#latestSendTimes, partition, this.#inFlight.get(value) ?? 0);
      this.#inFlight.delete(value);
    }
    if (line.sends !== undefined) this.#lastWriteTimes.set(line.process, line.at);
    if (line.polls !== undefined) this.#lastReadTimes.set(line.process, line.at);
    for (const [partition, offset] of line.polls ?? []) this.#addRead(line.process, partition, offset);
  }

  #acknowledge(partition: Partition, at: number): void {
    this.acknowledged++;
    const times = this.#acknowledgementTimes.get(partition);
    if (times === undefined) this.#acknowledgementTimes.set(partition, [at]);
    // One line can contain many acknowledgements.
    else if (at > times.at(-1)!) times.push(at);
  }

  #partitionsOf(process: string): Set<Partition> {
    let written = this.#partitionsByProducer.get(process);
    if (written === undefined) {
      written = new Set();
      this.#partitionsByProducer.set(process, written);
    }
    return written;
  }

  /** Whether each of the partitions acknowledged something to this producer. */
  hasWrittenTo(process: string, partitions: readonly Partition[]): boolean {
    const written = this.#partitionsOf(process);
    return partitions.every((partition) => written.has(partition));
  }

  #addRead(process: string, partition: Partition, offset: number): void {
    this.polled++;
    let read = this.#highestRead.get(process);
    if (read === undefined) {
      read = new Map();
      this.#highestRead.set(process, read);
    }
    raiseTo(read, partition, offset);
  }

  /** Whether each partition acknowledged something that was sent after `at`. */
  hasWrittenSince(at: number, partitions: readonly Partition[]): boolean {
    return partitions.every((partition) => (this.#latestSendTimes.get(partition) ?? 0) > at);
  }

  /** When this process last got an acknowledgement, in µs; undefined if it never did. */
  lastWriteBy(process: string): number | undefined {
    return this.#lastWriteTimes.get(process);
  }

  /** When this process last read something, in µs; undefined if it never did. */
  lastReadBy(process: string): number | undefined {
    return this.#lastReadTimes.get(process);
  }

  /** The highest offset of each partition that this process has read. */
  offsetsReadBy(process: string): ReadonlyMap<Partition, number> {
    return this.#highestRead.get(process) ?? new Map();
  }

  /** The highest acknowledged offset of each partition. */
  acknowledgedOffsets(): ReadonlyMap<Partition, number> {
    return new Map(this.#highestAcknowledged);
  }

  /**
   * Whether these processes together have read up to these offsets. The default is everything that was acknowledged.
   */
  hasReadAll(
    processes: readonly string[],
    offsets: ReadonlyMap<Partition, number> = this.#highestAcknowledged,
  ): boolean {
    for (const [partition, offset] of offsets) {
      if (!processes.some((process) => (this.#highestRead.get(process)?.get(partition) ?? -1) >= offset)) return false;
    }
    return true;
  }

  /**
   * The longest time in ms between two acknowledgements of one partition, of the gaps that ended after `from` and began
   * before `to`.
   */
  longestGapMs(
    from: number,
    to: number,
    partitions: readonly Partition[] = [...this.#acknowledgementTimes.keys()],
  ): number {
    let longest = 0;
    for (const partition of partitions) {
      const times = this.#acknowledgementTimes.get(partition) ?? [];
      let before = Number.NEGATIVE_INFINITY;
      for (let index = times.length - 1; index >= 0; index--) {
        const after = times[index]!;
        before = times[index - 1] ?? after;
        if (after < from) break;
        if (before <= to) longest = Math.max(longest, after - before);
      }
    }
    return longest / MICROSECONDS_PER_MS;
  }
}

function raiseTo(highest: Map<Partition, number>, partition: Partition, offset: number): void {
  if (offset > (highest.get(partition) ?? -1)) highest.set(partition, offset);
}
