/**
 * The file work that comes with appends, as jobs for the writer thread: index entries, and what a roll would write. If such a
 * job fails, the next roll does the same work on the event loop and handles the error.
 */
import type { Offset } from '../../base/units.ts';
import type { QueuedJob } from '../directories/directory-writer.ts';
import { encodeSnapshot } from '../producers/producer-snapshot.ts';
import type { EntryFile } from '../segment/entry-file.ts';
import type { DurableParts, LogDurability } from './log-durability.ts';

export interface UpkeepParts extends DurableParts {
  readonly durability: LogDurability;
}

/** Writes an index whose entries fill a block. Throws the system's error. */
export function indexJob({ segments }: UpkeepParts): QueuedJob | undefined {
  const { offsetIndex, timeIndex, transactionIndex } = segments.active;
  if (offsetIndex.file.isFlushDue) return flushJob(offsetIndex.file);
  if (timeIndex.file.isFlushDue) return flushJob(timeIndex.file);
  return transactionIndex.file.hasUnwritten ? flushJob(transactionIndex.file) : undefined;
}

/** The next job that a roll to `base` would do itself; undefined if only the new files are left. Throws the system's error. */
export function rollJob(log: UpkeepParts, base: Offset): QueuedJob | undefined {
  const { segments, snapshots, offsets, checkpoints, durability } = log;
  const { active } = segments;
  // After a truncation, the roll has to correct other files first.
  if (durability.isTruncationUnsynced || checkpoints.isRecoveryPointTooHigh || active.size === 0) return undefined;
  active.indexLargestTimestamp();
  const indexes = [active.offsetIndex.file, active.timeIndex.file];
  const unwritten = [...indexes, active.transactionIndex.file].find((index) => index.hasUnwritten);
  if (unwritten !== undefined) return flushJob(unwritten);
  const unsynced = offsets.recoveryPoint >= offsets.end ? indexes.find((index) => index.isDirty) : undefined;
  if (unsynced !== undefined) return syncJob(log, unsynced);
  return base > (snapshots.latest ?? -1) ? snapshotJob(log, base) : undefined;
}

/** Writes the entries that an index has in memory. They stay there if that fails. Throws the system's error. */
export function flushJob(index: EntryFile): QueuedJob {
  const file = index.slot.borrow();
  const { bytes, position } = index.unwritten();
  return {
    begin: () => ({ kind: 'write', file, bytes, position, isAppend: false }),
    finish: (result) => {
      if (result !== undefined && result.error === undefined) index.noteWritten(bytes, position);
      index.slot.giveBack();
    },
  };
}

function syncJob({ health }: UpkeepParts, index: EntryFile): QueuedJob {
  const file = index.slot.borrow();
  return {
    begin: () => ({ kind: 'sync', file }),
    finish: (result) => {
      index.slot.giveBack();
      if (result?.error !== undefined) health.fail(result.error, 'make an index durable');
      else if (result !== undefined) index.isDirty = false;
    },
  };
}

function snapshotJob({ snapshots, producers }: UpkeepParts, offset: Offset): QueuedJob {
  const bytes = encodeSnapshot(producers.entries);
  const file = snapshots.create(offset);
  return {
    begin: () => ({ kind: 'write', file, bytes, position: 0, isAppend: false }),
    finish: (result) => {
      file.close();
      if (result !== undefined && result.error === undefined) snapshots.noteWritten(offset);
    },
  };
}
