/**
 * Remembers when segments received batches that had already expired, so that retention counts from their arrival. Otherwise a
 * backfill would be acknowledged and then deleted at the next retention check.
 *
 * Each replica decides by itself, before it writes a batch. A segment's times are the name of an empty file,
 * `sluice-backfill-OFFSET-FIRST_MS-LAST_MS`, which is durable after the log's next flush. The file applies to whichever segment
 * contains OFFSET, so it outlives compaction. A file that a truncation has outdated only delays a deletion.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { headerTimestamp } from '../../../common/records/max-timestamp.ts';
import type { Uses } from './log-context.ts';
import type { LogSegments } from './log-segments.ts';

type Parts = Uses<'clock' | 'config' | 'fileSystem' | 'ioBatch' | 'partitionDirectory'> & {
  readonly segments: LogSegments;
};

interface Backfill {
  readonly offset: Offset;
  /** When the first expired batch arrived. */
  readonly firstMs: Timestamp;
  /** When the last one arrived. */
  lastMs: Timestamp;
  /** `lastMs` in the file name, where it is rounded up. */
  readonly storedMs: Timestamp;
}

const FILE_NAME = /^sluice-backfill-(\d{1,16})-(\d{1,16})-(\d{1,16})$/;
/** A running backfill renames its file at most this often. */
const PRECISION_MS = 5000;

export class Backfills {
  readonly #log: Parts;
  /** Sorted by offset. */
  #all: readonly Backfill[];

  constructor(log: Parts, fileNames: readonly string[]) {
    this.#log = log;
    this.#all = fileNames.flatMap(parseName).sort((left, right) => left.offset - right.offset);
  }

  /** When the last expired batch arrived in the segment at `index`. Undefined if none did. */
  lastArrivalMs(index: number): Timestamp | undefined {
    return latestOf(this.#ofSegment(index))?.lastMs;
  }

  /** Whether the active segment must end. Expired timestamps may never advance by segment.ms, and then its hold would not end. */
  isRollDue(): boolean {
    const backfill = this.#ofActive();
    return backfill !== undefined && this.#nowMs() - backfill.firstMs > this.#log.config.segmentMs;
  }

  /** Call before the batches in the first `length` bytes are written to the active segment. Throws the I/O error. */
  prepareWrite(bytes: Buffer, length: number): void {
    const { deletePolicy, retentionMs } = this.#log.config;
    if (!deletePolicy || retentionMs < 0) return;
    const nowMs = this.#nowMs();
    if (!hasBatchBefore(bytes, length, nowMs - retentionMs)) return;
    const known = this.#ofActive();
    if (known !== undefined && nowMs <= known.storedMs) known.lastMs = Math.max(known.lastMs, nowMs);
    else this.#store(backfillOf(this.#log.segments.active.baseOffset, known?.firstMs ?? nowMs, nowMs), known);
  }

  /** Removes the files of deleted segments, and all but the latest of segments that compaction has merged. Throws the I/O error. */
  prune(): void {
    if (this.#all.length === 0) return;
    const { all, active } = this.#log.segments;
    const needed = all.map((segment, index) =>
      latestOf(this.#ofSegment(index).filter(({ offset }) => segment !== active || offset === active.baseOffset)),
    );
    this.#keepOnly(new Set(needed));
  }

  /**
   * For the copy of a log in another directory, which has just received all of its old batches: replaces those arrival times with
   * the original's. Throws the I/O error.
   */
  copyFrom(original: Backfills): void {
    const { segments } = original.#log;
    const copies = this.#log.segments.all.flatMap(({ baseOffset }, index, all) => {
      // The two logs may have rolled at different offsets.
      const overlapping = segments.between(baseOffset, all[index + 1]?.baseOffset ?? Infinity);
      const latest = latestOf(overlapping.flatMap((each) => original.#ofSegment(segments.indexOf(each.baseOffset))));
      return latest === undefined ? [] : [{ ...latest, offset: baseOffset }];
    });
    this.#keepOnly(new Set());
    for (const copy of copies) this.#store(copy, undefined);
  }

  #keepOnly(needed: ReadonlySet<Backfill | undefined>): void {
    for (const each of this.#all) if (!needed.has(each)) this.#log.fileSystem.remove(this.#path(each));
    this.#all = this.#all.filter((each) => needed.has(each));
  }

  #store(backfill: Backfill, replaced: Backfill | undefined): void {
    const { fileSystem, partitionDirectory } = this.#log;
    const isRenamed = replaced !== undefined && fileSystem.exists(this.#path(replaced));
    if (isRenamed) fileSystem.rename(this.#path(replaced), this.#path(backfill));
    else fileSystem.open(this.#path(backfill)).close();
    partitionDirectory.noteChange();
    const others = this.#all.filter((each) => each !== replaced);
    this.#all = [...others, backfill].sort((left, right) => left.offset - right.offset);
  }

  #ofActive(): Backfill | undefined {
    if (this.#all.length === 0) return undefined;
    const { baseOffset } = this.#log.segments.active;
    const last = this.#all[this.#countBelow(baseOffset + 1) - 1];
    return last?.offset === baseOffset ? last : undefined;
  }

  #ofSegment(index: number): readonly Backfill[] {
    if (this.#all.length === 0) return this.#all;
    const { all } = this.#log.segments;
    const to = all[index + 1]?.baseOffset ?? Infinity;
    return this.#all.slice(this.#countBelow(all[index]!.baseOffset), this.#countBelow(to));
  }

  #countBelow(offset: Offset): number {
    let low = 0;
    let high = this.#all.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#all[middle]!.offset < offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Like retention, this follows the producers' time when a test cluster's clock has been advanced. */
  #nowMs(): Timestamp {
    return Math.floor(this.#log.clock.unmoved?.wallMs() ?? this.#log.ioBatch.wallMs());
  }

  #path({ offset, firstMs, storedMs }: Backfill): string {
    return `${this.#log.partitionDirectory.path}/sluice-backfill-${offset}-${firstMs}-${storedMs}`;
  }
}

/** Markers and batches that compaction has emptied hold nothing that a client could miss. */
function hasBatchBefore(bytes: Buffer, length: number, limitMs: Timestamp): boolean {
  for (let at = 0; at < length; at += batch.batchBytes(bytes, at)) {
    const timestamp = headerTimestamp(bytes, at);
    if (timestamp < 0 || timestamp >= limitMs) continue;
    if (batch.recordCount(bytes, at) > 0 && !batch.isControl(batch.attributes(bytes, at))) return true;
  }
  return false;
}

function backfillOf(offset: Offset, firstMs: Timestamp, lastMs: Timestamp): Backfill {
  return { offset, firstMs, lastMs, storedMs: Math.ceil(lastMs / PRECISION_MS) * PRECISION_MS };
}

function parseName(name: string): Backfill[] {
  const match = FILE_NAME.exec(name);
  if (match === null) return [];
  const storedMs = Number(match[3]);
  return [{ offset: Number(match[1]), firstMs: Number(match[2]), lastMs: storedMs, storedMs }];
}

function latestOf(backfills: readonly Backfill[]): Backfill | undefined {
  return backfills.reduce<Backfill | undefined>(
    (latest, each) => (latest === undefined || each.lastMs > latest.lastMs ? each : latest),
    undefined,
  );
}
