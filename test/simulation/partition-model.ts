/**
 * A model of one partition: the appended batches, which of them must survive a crash, and what each producer may send
 * next. It knows nothing of files.
 *
 * It checks these guarantees of a log:
 *
 * - While a process runs, and after a clean stop or SIGKILL, the log has exactly the appended batches, byte for byte.
 * - After a power loss, the log has everything that a completed flush covered. After that come complete batches in
 *   order, from the state of the log at one moment since the flush: never a missing batch, a mix of two states or a part of a
 *   batch.
 * - The log start offset never falls below a durable value (a flush after a deletion, a completed DeleteRecords, a
 *   clean stop), and never exceeds the requested one.
 * - The producer state matches the remaining batches: the last batch of a producer is recognized as a duplicate, and a
 *   gap in its sequence numbers is rejected.
 */
import assert from 'node:assert/strict';

export interface ModelBatch {
  readonly base: number;
  readonly last: number;
  readonly epoch: number;
  readonly bytes: Buffer;
  /** -1 if the batch has no producer id. */
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly firstSequence: number;
  readonly lastSequence: number;
}

/** The state of the log at one moment. */
interface Version {
  readonly batches: readonly ModelBatch[];
  readonly end: number;
  /** The highest possible start offset. */
  maxStart: number;
}

/** The state of a log after it was opened. */
export interface LogState {
  readonly start: number;
  readonly end: number;
  /** The batches from the one with the start offset to the end. */
  readonly batches: readonly ModelBatch[];
}

/** The last batches of a producer, oldest first. */
interface ProducerModel {
  epoch: number;
  batches: { readonly batch: ModelBatch; isCertain: boolean }[];
  /** Whether the log may have forgotten the producer, because its batches were deleted or compacted away. */
  mayBeForgotten: boolean;
}

export type ExpectedOutcome =
  | { readonly kind: 'appended' }
  | { readonly kind: 'duplicate'; readonly batch: ModelBatch }
  | { readonly kind: 'rejected' }
  /** The log may have forgotten the producer or the batch. */
  | { readonly kind: 'duplicate or rejected' | 'duplicate, appended or rejected'; readonly batch: ModelBatch }
  | { readonly kind: 'appended or rejected' | 'anything: appended or rejected' };

const MAX_BATCHES_PER_PRODUCER = 5;
const MAX_VERSIONS = 64;

export class PartitionModel {
  /** All batches up to the end. Those below the start offset stay as long as the producer state can depend on them. */
  batches: ModelBatch[] = [];
  start = 0;
  end = 0;
  /** The epoch of the newest batch or leader. */
  epoch = 0;
  /** Everything below this offset was flushed. */
  durableEnd = 0;
  durableStart = 0;
  /**
   * The log was truncated below its start offset. Until the next flush, a power loss can restore records below the
   * earlier start, whose epochs are forgotten.
   */
  startMovedBack = false;
  readonly producers = new Map<number, ProducerModel>();
  /** Earlier states that a power loss can restore, oldest first. */
  #versions: Version[] = [];
  /** The highest possible start offset, because a change of it was interrupted. */
  #maxStart = 0;
  /** Producers whose state is unknown until their next batch. */
  readonly #unknownProducers = new Set<number>();
  /** Forgotten producers that used the same sequence numbers again, which real producers never do. */
  readonly #restartedProducers = new Set<number>();
  /** Rises with every change that a flush in progress does not cover. */
  #generation = 0;

  appended(batch: ModelBatch): void {
    assert.ok(batch.base >= this.end);
    this.batches.push(batch);
    this.end = batch.last + 1;
    this.epoch = Math.max(this.epoch, batch.epoch);
    if (batch.producerId >= 0) this.#addProducerBatch(batch, true);
  }

  /** A full disk rejected these batches. The log removed what was written of them, but a power loss can restore it. */
  rejected(batches: readonly ModelBatch[]): void {
    const { producerId } = batches[0]!;
    // If the log has forgotten the producer, it now waits for the retry of this batch.
    if (this.producers.get(producerId)?.mayBeForgotten === true) this.#unknownProducers.add(producerId);
    if (batches[0]!.base < this.end) return;
    const end = batches.at(-1)!.last + 1;
    this.#versions.push({ batches: [...this.batches, ...batches], end, maxStart: this.#maxStart });
    this.#generation++;
  }

  #addProducerBatch(batch: ModelBatch, isCertain: boolean): void {
    let producer = this.producers.get(batch.producerId);
    if (producer === undefined || producer.epoch !== batch.producerEpoch) {
      producer = { epoch: batch.producerEpoch, batches: [], mayBeForgotten: false };
      this.producers.set(batch.producerId, producer);
    }
    producer.mayBeForgotten = false;
    this.#unknownProducers.delete(batch.producerId);
    // The log had forgotten the producer, which started again with another sequence number.
    const before = producer.batches.at(-1)?.batch.lastSequence;
    if (before !== undefined && before !== batch.firstSequence - 1) {
      producer.batches.length = 0;
      this.#restartedProducers.add(batch.producerId);
    }
    producer.batches.push({ batch, isCertain });
    if (producer.batches.length > MAX_BATCHES_PER_PRODUCER) producer.batches.shift();
  }

  /** Returns how the log must respond to an idempotent batch. */
  expect(producerId: number, producerEpoch: number, firstSequence: number, lastSequence: number): ExpectedOutcome {
    if (this.#unknownProducers.has(producerId) || this.#restartedProducers.has(producerId))
      return { kind: 'anything: appended or rejected' };
    const producer = this.producers.get(producerId);
    if (producer === undefined) return { kind: 'appended' };
    if (producerEpoch === producer.epoch) {
      for (const { batch, isCertain } of producer.batches) {
        if (batch.firstSequence !== firstSequence || batch.lastSequence !== lastSequence) continue;
        if (producer.mayBeForgotten) return { kind: 'duplicate, appended or rejected', batch };
        return { kind: isCertain ? 'duplicate' : 'duplicate or rejected', batch };
      }
    }
    const expected = producerEpoch === producer.epoch ? producer.batches.at(-1)!.batch.lastSequence + 1 : 0;
    const next = producerEpoch >= producer.epoch && firstSequence === expected;
    if (next) return { kind: 'appended' };
    return { kind: producer.mayBeForgotten ? 'appended or rejected' : 'rejected' };
  }

  /** Returns the index of the batch that contains the offset, or of the next one. */
  indexOf(offset: number, batches: readonly ModelBatch[] = this.batches): number {
    let low = 0;
    let high = batches.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (batches[middle]!.last < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the batches that a reader from the start offset must get. */
  readableBatches(): readonly ModelBatch[] {
    return this.batches.slice(this.indexOf(this.start));
  }

  #saveVersion(): void {
    this.#versions.push({ batches: this.batches.slice(), end: this.end, maxStart: this.#maxStart });
    if (this.#versions.length > MAX_VERSIONS) this.#versions.shift();
    this.#generation++;
  }

  truncatedTo(offset: number): void {
    if (offset >= this.end) return;
    this.#saveVersion();
    const kept = this.batches.slice(0, this.indexOf(offset));
    const removed = this.batches[kept.length];
    this.end = removed === undefined ? Math.min(offset, this.end) : Math.min(offset, removed.base);
    this.batches = kept;
    this.start = Math.min(this.start, this.end);
    this.durableEnd = Math.min(this.durableEnd, this.end);
    this.durableStart = Math.min(this.durableStart, this.end);
    this.#rebuildProducers();
  }

  truncatedFullyTo(offset: number): void {
    this.#saveVersion();
    this.startMovedBack ||= offset < this.start;
    this.batches = [];
    // A crash can leave the old log without its first segments.
    this.#maxStart = Math.max(this.#maxStart, offset, this.end);
    this.start = offset;
    this.end = offset;
    // Until the next flush, all, some or none of the old segments can exist.
    this.durableEnd = 0;
    this.durableStart = 0;
    this.producers.clear();
    this.#restartedProducers.clear();
  }

  startMovedTo(offset: number): void {
    this.start = Math.max(this.start, offset);
    this.#maxStart = Math.max(this.#maxStart, this.start);
  }

  /** A crash interrupted a deletion, so the new start offset is unknown. */
  startMayMoveTo(offset: number): void {
    this.#maxStart = Math.max(this.#maxStart, offset);
  }

  /** Call it before a flush starts, and its result after the flush succeeded. */
  beginFlush(): (durableStart: number) => void {
    const { end } = this;
    const generation = this.#generation;
    const versions = this.#versions.length;
    return (durableStart) => {
      if (generation !== this.#generation) return;
      this.#versions.splice(0, versions);
      this.durableEnd = Math.max(this.durableEnd, end);
      this.#maxStart = this.start;
      this.startMovedBack = false;
      this.durableStart = Math.max(this.durableStart, Math.min(durableStart, this.start));
    };
  }

  /** After a clean stop, everything is durable. */
  stoppedCleanly(): void {
    this.startMovedBack = false;
    this.#versions = [];
    this.durableEnd = this.end;
    this.durableStart = this.start;
  }

  /** Checks a log that was opened after a clean stop or SIGKILL. */
  recoveredWithoutLoss(found: LogState): void {
    assert.ok(
      found.start >= this.durableStart,
      `the start offset ${found.start} is below the durable ${this.durableStart}`,
    );
    assert.ok(found.start <= this.#maxStart, `the start offset ${found.start} is above ${this.#maxStart}`);
    const isEmpty = this.readableBatches().length === 0 && found.start === found.end;
    // A log without batches that was truncated below its start can be at either offset.
    if (!isEmpty) assert.equal(found.end, this.end, 'no appended record is lost after SIGKILL');
    this.end = found.end;
    assertSame(found.batches, this.batches.slice(this.indexOf(found.start)));
    this.start = found.start;
    this.#maxStart = found.start;
    this.#rebuildProducers();
  }

  /** Checks a log that was opened after a power loss, and continues with its state. */
  recoveredFromPowerLoss(found: LogState): void {
    const versions: Version[] = [
      { batches: this.batches, end: this.end, maxStart: this.#maxStart },
      ...this.#versions.toReversed(),
    ];
    assert.ok(
      found.end >= this.durableEnd,
      `the log ends at ${found.end}, but it was flushed up to ${this.durableEnd}`,
    );
    assert.ok(
      found.start >= this.durableStart,
      `the start offset ${found.start} is below the durable ${this.durableStart}`,
    );
    const matching = versions.filter((candidate) => this.#matches(found, candidate));
    const [version] = matching;
    assert.ok(
      version !== undefined,
      `the log never had this state: ${describe(found)} of ${versions.map(describeVersion).join(' | ')}`,
    );
    this.batches = version.batches.slice(0, this.indexOf(found.end, version.batches));
    this.start = found.start;
    this.end = found.end;
    this.durableEnd = found.end;
    this.durableStart = found.start;
    this.#maxStart = found.start;
    this.#versions = [];
    this.#generation++;
    this.#rebuildProducers();
    if (found.batches.length > 0) return;
    // An empty log can match several states, and can know the producers of any of them.
    for (const { batches } of matching) for (const { producerId } of batches) this.#unknownProducers.add(producerId);
  }

  #matches(found: LogState, version: Version): boolean {
    // The start offset has a checkpoint file of its own, so it can be newer than the log.
    if (found.start > Math.max(version.maxStart, this.#maxStart)) return false;
    // The log was truncated below its durable start offset, so no batch is left.
    if (found.start === found.end && found.end > version.end) return true;
    const from = this.indexOf(found.start, version.batches);
    const expected = version.batches.slice(from, from + found.batches.length);
    if (!isSame(found.batches, expected)) return false;
    const endsAt = expected.at(-1)?.last;
    // An empty log can be at any offset between its start and its end.
    return endsAt === undefined ? found.end === found.start : endsAt + 1 === found.end;
  }

  /** Rebuilds the producer state as a log does from its files. */
  #rebuildProducers(): void {
    const known = [...this.batches];
    this.producers.clear();
    for (const batch of known) if (batch.producerId >= 0) this.#addProducerBatch(batch, false);
    for (const producer of this.producers.values()) {
      const newest = producer.batches.at(-1)!;
      newest.isCertain = newest.batch.last >= this.start;
      producer.mayBeForgotten = !newest.isCertain;
    }
  }

  /** Called when a response shows whether the log still knows a producer. */
  settleProducer(producerId: number, known: boolean): void {
    const producer = this.producers.get(producerId);
    if (producer === undefined) return;
    if (known) producer.mayBeForgotten = false;
    else this.producers.delete(producerId);
  }
}

function isSame(actual: readonly ModelBatch[], expected: readonly ModelBatch[]): boolean {
  return (
    actual.length === expected.length && actual.every((batch, index) => batch.bytes.equals(expected[index]!.bytes))
  );
}

function assertSame(actual: readonly ModelBatch[], expected: readonly ModelBatch[]): void {
  const difference = actual.findIndex((batch, index) => expected[index]?.bytes.equals(batch.bytes) !== true);
  assert.ok(difference < 0, `the batch at ${actual[difference]?.base} is not the one that was appended`);
  assert.equal(actual.length, expected.length, 'number of batches that can be read');
}

function describe({ start, end, batches }: LogState): string {
  return `start ${start}, end ${end}, ${batches.map(describeBatch).join(' ')}`;
}

function describeVersion({ batches, end, maxStart }: Version): string {
  return `start ≤ ${maxStart}, end ${end}, ${batches.slice(-40).map(describeBatch).join(' ')}`;
}

function describeBatch({ base, last, epoch }: ModelBatch): string {
  return `${base}-${last}@${epoch}`;
}
