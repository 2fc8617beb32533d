/** Saves a dropped tail on the event loop, for Raft and mirror failback. Followers use tail-saver.ts. */

import { basename } from 'node:path';
import type { Offset } from '../../../common/base/units.ts';
import { DroppedTail, endsCopy, type TailPart } from './dropped-tail.ts';
import type { LogParts } from './log-parts.ts';
import { fullDiskError } from './log-space.ts';

const CHUNK_BYTES = 2 ** 20;

/**
 * Copies the records from `offset` on, and returns whether the copy is complete. Does not throw if the disk is full: the log is
 * truncated anyway.
 */
export function keepRecords(log: LogParts, offset: Offset): boolean {
  // A log that is being moved to this directory is not the replica.
  if (basename(log.partitionDirectory.path) !== log.name) return false;
  const tail = new DroppedTail(log, offset);
  if (!tail.shouldCopy()) return false;
  const path = tail.newCopyPath();
  const progress = { bytes: 0 };
  try {
    log.fileSystem.makeDirectory(path);
    copyParts(log, tail.parts, { path, progress });
    syncCopy(log, path);
  } catch (error) {
    if (!endsCopy(error)) throw error;
    // Even if all bytes were written, they may not be durable.
    tail.report(path, progress.bytes);
    return false;
  }
  return tail.report(path, progress.bytes);
}

function copyParts(
  { fileSystem }: LogParts,
  parts: readonly TailPart[],
  { path, progress }: { readonly path: string; readonly progress: { bytes: number } },
): void {
  // A pending write cannot report a full disk, and would keep the truncation from freeing space.
  const usableBytes = fileSystem.usableBytes(path);
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  for (const { segment, fileName, from, length } of parts) {
    const source = segment.file.use();
    const target = fileSystem.open(`${path}/${fileName}`);
    try {
      for (let done = 0; done < length;) {
        const count = source.readSync(chunk.subarray(0, length - done), from + done);
        if (count === 0) return;
        if (progress.bytes + count > usableBytes) throw fullDiskError();
        target.writeSync([chunk.subarray(0, count)], done);
        done += count;
        progress.bytes += count;
      }
    } finally {
      target.close();
    }
  }
}

/** Call only after all writes: queued behind a slow fsync, they would exceed the limit on pending changes. */
function syncCopy({ fileSystem }: LogParts, path: string): void {
  for (const { name } of fileSystem.list(path)) {
    const target = fileSystem.openExisting(`${path}/${name}`);
    try {
      target.syncNow();
    } finally {
      target.close();
    }
  }
  fileSystem.syncDirectory(path);
}
