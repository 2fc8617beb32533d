/**
 * The committed records that a truncation removes, and the rules for saving them. That happens after an unclean leader election: the new
 * leader does not have these records, and this replica may hold the last copy. The copy is a set of segments in a `-stray` directory
 * next to the log. Only an operator reads it.
 *
 * Segments are copied and not linked or renamed, because the first one is truncated in place.
 */

import { dirname } from 'node:path';
import type { Offset } from '../../../common/base/units.ts';
import { offsetFileName, parsePartitionDirectory, renamedDirectoryName } from '../base/log-files.ts';
import { isTransient } from '../base/storage-errors.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import type { Segment } from '../segment/segment.ts';
import type { LogParts } from './log-parts.ts';

/** A copy ends with the batch that reaches this size. */
export const MAX_SAVED_BYTES = 256 * 2 ** 20;
/** Per partition, so that repeated unclean elections do not fill the disk. */
const MAX_COPIES = 4;
/** With less free space, a broker rejects records. */
const MIN_FREE_BYTES = 2 * 2 ** 20;
const ID_BYTES = 16;

/** The ids of stray logs that do not count towards `MAX_COPIES`: directories that recovery has set aside, */
export const RECOVERY_ID_PREFIX = 'recovery';
/** the former logs of rebuilt replicas, */
export const REBUILD_ID_PREFIX = 'rebuild';
/** and copies whose truncation has not happened. */
export const SAVING_ID_PREFIX = 'saving';
const UNCOUNTED_PREFIXES = [RECOVERY_ID_PREFIX, REBUILD_ID_PREFIX, SAVING_ID_PREFIX];

/** The bytes of one segment that go into one file of the copy. */
export interface TailPart {
  readonly segment: Segment;
  readonly fileName: string;
  readonly from: number;
  readonly length: number;
}

interface BatchBounds {
  readonly baseOffset: Offset;
  readonly endPosition: number;
}

export class DroppedTail {
  readonly offset: Offset;
  readonly endOffset: Offset;
  /** What is to be copied, up to the size limit. */
  readonly parts: readonly TailPart[];
  readonly #log: LogParts;
  readonly #highWatermark: Offset;
  /** Including what exceeds the limit. */
  readonly #wholeParts: readonly TailPart[];
  /** The first offset beyond the size limit, if there is one. */
  readonly #limitOffset: Offset | undefined;

  /** The records from `offset` on. Throws the I/O error. */
  constructor(log: LogParts, offset: Offset) {
    this.#log = log;
    this.offset = offset;
    this.endOffset = log.offsets.end;
    this.#highWatermark = log.offsets.highWatermark;
    this.#wholeParts = log.segments.between(offset, Infinity).map((segment) => partFrom(segment, offset));
    this.parts = this.#withinLimit();
    this.#limitOffset = this.#firstOffsetAfter(bytesOf(this.parts));
  }

  #withinLimit(): TailPart[] {
    const parts: TailPart[] = [];
    let leftBytes = MAX_SAVED_BYTES;
    for (const part of this.#wholeParts) {
      if (leftBytes <= 0) break;
      const last = part.length > leftBytes ? this.#batchAt(part.segment, part.from + leftBytes - 1) : undefined;
      parts.push(last === undefined ? part : { ...part, length: last.endPosition - part.from });
      leftBytes -= part.length;
    }
    return parts;
  }

  /** Whether a copy would leave the disk usable. Throws the I/O error. */
  get fitsOnDisk(): boolean {
    const { fileSystem, partitionDirectory } = this.#log;
    return bytesOf(this.parts) + MIN_FREE_BYTES <= fileSystem.usableBytes(partitionDirectory.path);
  }

  /** Whether the records should be copied. Logs an error if the partition has too many copies. Throws the I/O error. */
  shouldCopy(): boolean {
    const log = this.#log;
    if (bytesOf(this.parts) === 0) return false;
    const savedEpoch = log.config.policy.savedEpochs?.[log.partition];
    if (savedEpoch !== undefined && log.epochs.epochOf(this.endOffset - 1) <= savedEpoch) return false;
    if (strayIdsOf(log).filter((id) => isCopy(log, id)).length < MAX_COPIES) return true;
    this.#reportDropped('the limit of saved copies for this partition is reached');
    return false;
  }

  /** A path for a copy that counts towards the limit. */
  newCopyPath(): string {
    return strayPath(this.#log, this.#log.random.bytes(ID_BYTES).toString('hex'));
  }

  /** Logs that `path` has the first `bytes` of the records, and returns whether those are all. Call it before the truncation. */
  report(path: string, bytes: number): boolean {
    const isCutShort = bytes < bytesOf(this.parts);
    const droppedFrom = isCutShort ? this.#firstOffsetAfter(bytes) : this.#limitOffset;
    if (bytes === 0) {
      this.#reportDropped('there is no space for a copy');
      return false;
    }
    const copied = `Copied ${this.#records} that the leader does not have`;
    const fields = { ...this.#range, copy: path, bytes };
    const remedy = 'Inspect them with: sluice log dump. This may be the only copy of these records.';
    if (droppedFrom === undefined) {
      this.#log.logger.error(`${copied}, before truncating the log`, { ...fields, remedy });
      return true;
    }
    const reason = isCutShort ? 'there is no space for the rest' : 'it has reached its size limit';
    const droppedOffsets = `${droppedFrom}-${this.endOffset - 1}`;
    this.#log.logger.error(`${copied}, but the copy is incomplete: ${reason}`, { ...fields, droppedOffsets, remedy });
    return false;
  }

  #reportDropped(reason: string): void {
    this.#log.logger.error(`Dropping ${this.#records} that the leader does not have: ${reason}`, this.#range);
  }

  get #records(): string {
    return this.offset < this.#highWatermark ? 'committed records' : 'possibly committed records';
  }

  get #range() {
    return { offset: this.offset, highWatermark: this.#highWatermark, endOffset: this.endOffset };
  }

  /** The first offset whose batch is not within the first `bytes`. Undefined if there is none. */
  #firstOffsetAfter(bytes: number): Offset | undefined {
    let leftBytes = bytes;
    for (const { segment, from, length } of this.#wholeParts) {
      if (leftBytes >= length) leftBytes -= length;
      // A log that is being deleted is closed, and cannot be searched.
      else if (segment.file.isRetired) return Math.max(this.offset, segment.baseOffset);
      else return this.#batchAt(segment, from + leftBytes).baseOffset;
    }
    return undefined;
  }

  /** The batch that contains the byte at `position`. Damage counts as one batch that extends to the end of the segment. */
  #batchAt(segment: Segment, position: number): BatchBounds {
    let batch: BatchBounds | undefined;
    let low = segment.baseOffset;
    for (let high = this.endOffset; low < high;) {
      const middle = Math.floor((low + high) / 2);
      const found = segment.search(middle);
      if (found.outcome === 'found' && found.position + found.bytes <= position) low = middle + 1;
      else {
        high = middle;
        batch = found.outcome === 'found' ? { ...found, endPosition: found.position + found.bytes } : undefined;
      }
    }
    return batch ?? { baseOffset: low, endPosition: segment.size };
  }
}

function partFrom(segment: Segment, offset: Offset): TailPart {
  const found = segment.baseOffset < offset ? segment.search(offset) : undefined;
  const { position, baseOffset } = found?.outcome === 'found' ? found : { position: 0, baseOffset: segment.baseOffset };
  return { segment, fileName: offsetFileName(baseOffset, '.log'), from: position, length: segment.size - position };
}

function bytesOf(parts: readonly TailPart[]): number {
  return parts.reduce((sum, { length }) => sum + length, 0);
}

export function strayPath(log: LogParts, id: string): string {
  return `${dirname(log.partitionDirectory.path)}/${renamedDirectoryName(log, { kind: 'stray', id })}`;
}

/** The ids of the partition's stray logs among `names`, by default those in its log directory. Throws the I/O error. */
export function strayIdsOf(log: LogParts, names: readonly string[] = directoriesBeside(log)): string[] {
  return names.flatMap((name) => {
    const id = name.endsWith('-stray') ? parsePartitionDirectory(name)?.id : undefined;
    return id !== undefined && name === renamedDirectoryName(log, { kind: 'stray', id }) ? id : [];
  });
}

function directoriesBeside({ fileSystem, partitionDirectory, partition }: LogParts): string[] {
  const entries = fileSystem.list(dirname(partitionDirectory.path));
  return entries.flatMap(({ name, directory }) => (directory && name.includes(`-${partition}.`) ? name : []));
}

function isCopy(log: LogParts, id: string): boolean {
  if (UNCOUNTED_PREFIXES.some((prefix) => id.startsWith(prefix))) return false;
  // The former logs that 0.5.0 left are named like copies, but a copy has no indexes or other files.
  try {
    return log.fileSystem.list(strayPath(log, id)).every(({ name }) => name.endsWith('.log'));
  } catch {
    // An operator may have moved or locked it, which is no reason to take the log offline.
    return false;
  }
}

/** Whether a copy that fails with this error is cut short, and the truncation goes ahead. */
export function endsCopy(error: unknown): boolean {
  return isTransient(error) && !isOutOfDescriptors(error);
}
