import type { Offset } from '../../../common/base/units.ts';
import type { LogParts } from './log-parts.ts';
import type { TierStart } from './log-trimmer.ts';

type Parts = Pick<LogParts, 'backfills' | 'commits' | 'durability' | 'health' | 'roller' | 'segments' | 'writes'> &
  Pick<
    LogParts,
    | 'clock'
    | 'epochs'
    | 'fileSystem'
    | 'missedBatches'
    | 'name'
    | 'offsets'
    | 'partitionDirectory'
    | 'producers'
    | 'snapshots'
    | 'verifications'
    | 'waitingTails'
  >;

/** What a move between log directories may do to a log and to its copy. */
export class LogHandover {
  readonly #log: Parts;

  constructor(log: Parts) {
    this.#log = log;
  }

  /** Set while appends are only staged in memory. Resolves when writes resume. */
  get blocked(): Promise<void> | undefined {
    return this.#log.writes.blocked;
  }

  blockWritesUntil(end: Promise<unknown>): void {
    this.#log.writes.blockUntil(end);
  }

  /** Waits for the job and the changes that the log's disk is working on. */
  untilIdle(): Promise<unknown> {
    const { writes, fileSystem, partitionDirectory } = this.#log;
    return Promise.all([writes.afterJob(), fileSystem.pendingChanges?.(partitionDirectory.path)]);
  }

  /** The size of the segments that begin at `offset` or later. */
  segmentBytesFrom(offset: Offset): number {
    return this.#log.segments.all.reduce((sum, { baseOffset, size }) => (baseOffset >= offset ? sum + size : sum), 0);
  }

  /** The state before the first segment of a log whose local segments begin after its start. */
  tierStart(): TierStart {
    const { offsets, segments, snapshots, epochs } = this.#log;
    const producers = snapshots.readAtMost(segments.firstOffset)?.entries ?? [];
    return { startOffset: offsets.start, offset: segments.firstOffset, epochs: epochs.entries, producers };
  }

  /** For the copy of a log whose end offset is beyond its last batch. Throws the I/O error. */
  skipTo(endOffset: Offset): void {
    this.#log.roller.roll(endOffset);
    this.#log.offsets.appendedTo(endOffset);
  }

  /** Call when the copy has all batches, before its last flush. Throws the I/O error. */
  copyBackfills(original: LogHandover): void {
    this.#log.backfills.copyFrom(original.#log.backfills);
  }

  /** Takes the state that cannot be derived from the batches. The other log becomes unusable, and its pending flushes succeed. */
  takeOver(other: LogHandover): void {
    const [from, to] = [other.#log, this.#log];
    to.producers.takeOver(from.producers);
    to.verifications.takeOver(from.verifications);
    to.missedBatches.takeOver(from.missedBatches);
    to.writes.takeOver(from.writes);
    to.durability.takeOver(from.durability);
    to.commits.takeOver(from.commits);
    to.offsets.heldTailFrom = from.offsets.heldTailFrom;
    to.waitingTails?.move(from, to);
    if (from.offsets.replicatedTo !== undefined) {
      to.offsets.updateHighWatermark(from.offsets.replicatedTo);
      to.producers.replicatedUpTo(from.offsets.replicatedTo);
    }
    // The batches do not show where an epoch began if its first records were compacted away.
    to.epochs.clear();
    for (const { epoch, startOffset } of from.epochs.entries) to.epochs.assign(epoch, startOffset);
    from.health.supersede();
  }
}
