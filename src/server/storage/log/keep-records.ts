/**
 * Copies committed records before a truncation removes them. That happens after an unclean leader election: the new
 * leader does not have these records, and this replica may hold the last copy. The copy is a segment in a separate
 * `-stray` directory next to the log. Only an operator reads it.
 */

import { basename, dirname } from 'node:path';
import type { Offset } from '../../../common/base/units.ts';
import { offsetFileName, parsePartitionDirectory, renamedDirectoryName } from '../base/log-files.ts';
import { isTransient } from '../base/storage-errors.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import type { LogParts } from './log-parts.ts';

/** The broker waits for the copy, so it keeps only about this many bytes of the truncated records. */
const MAX_KEPT_BYTES = 256 * 2 ** 20;
/** Per partition, so that repeated unclean elections do not fill the disk. */
const MAX_COPIES = 4;
/** Prefix of the ids of directories that recovery has set aside. They do not count towards `MAX_COPIES`. */
export const RECOVERY_ID_PREFIX = 'recovery';
/** Nor do the former logs of rebuilt replicas. */
export const REBUILD_ID_PREFIX = 'rebuild';
/** With less free space, a broker rejects records. */
const MIN_FREE_BYTES = 2 * 2 ** 20;
const CHUNK_BYTES = 2 ** 20;
const ID_BYTES = 16;

/**
 * Copies the records from `offset` on, and returns whether the copy is complete. Does not throw if the disk is full: the log is
 * truncated anyway.
 */
export function keepRecords(log: LogParts, offset: Offset): boolean {
  const { partitionDirectory, name, offsets, fileSystem, logger } = log;
  const parent = dirname(partitionDirectory.path);
  // A log that is being moved to this directory is not the replica.
  if (basename(partitionDirectory.path) !== name) return false;
  const savedEpoch = log.config.policy.savedEpochs?.[log.partition];
  if (savedEpoch !== undefined && log.epochs.epochOf(offsets.end - 1) <= savedEpoch) return false;
  const range = { offset, highWatermark: offsets.highWatermark, endOffset: offsets.end };
  const records = offset < offsets.highWatermark ? 'committed records' : 'possibly committed records';
  try {
    const copies = fileSystem.list(parent).filter((entry) => entry.directory && isCopyOf(log, entry.name)).length;
    if (copies >= MAX_COPIES) {
      logger.error(
        `Dropping ${records} that the leader does not have: the limit of saved copies for this partition is reached`,
        range,
      );
      return false;
    }
    const id = log.random.bytes(ID_BYTES).toString('hex');
    const path = `${parent}/${renamedDirectoryName(log, { kind: 'stray', id })}`;
    fileSystem.makeDirectory(path);
    const bytes = copySegments(log, offset, path);
    logger.error(`Copied ${records} that the leader does not have, before truncating the log`, {
      ...range,
      copy: path,
      bytes,
      remedy: 'Inspect them with: sluice log dump. This may be the only copy of these records.',
    });
    return bytes < MAX_KEPT_BYTES;
  } catch (error) {
    if (!isTransient(error) || isOutOfDescriptors(error)) throw error;
    logger.error(`Dropping ${records} that the leader does not have: there is no space for a copy`, range);
    return false;
  }
}

/** Whether `keepRecords` would leave the disk usable. Throws the I/O error. */
export function hasSpaceToKeep({ segments, fileSystem, partitionDirectory }: LogParts, offset: Offset): boolean {
  let bytes = 0;
  for (const segment of segments.between(offset, Infinity)) {
    const found = segment.baseOffset < offset ? segment.search(offset) : undefined;
    bytes += segment.size - (found?.outcome === 'found' ? found.position : 0);
  }
  return Math.min(bytes, MAX_KEPT_BYTES) + MIN_FREE_BYTES <= fileSystem.usableBytes(partitionDirectory.path);
}

function isCopyOf(log: LogParts, directoryName: string): boolean {
  const id = parsePartitionDirectory(directoryName)?.id;
  if (id === undefined || id.startsWith(RECOVERY_ID_PREFIX) || id.startsWith(REBUILD_ID_PREFIX)) return false;
  if (directoryName !== renamedDirectoryName(log, { kind: 'stray', id })) return false;
  // The former logs that 0.5.0 left are named like copies, but a copy has no indexes or other files.
  try {
    const files = log.fileSystem.list(`${dirname(log.partitionDirectory.path)}/${directoryName}`);
    return files.every(({ name }) => name.endsWith('.log'));
  } catch {
    // An operator may have moved or locked it, which is no reason to take the log offline.
    return false;
  }
}

function copySegments({ segments, offsets, fileSystem }: LogParts, offset: Offset, path: string): number {
  // A pending write cannot report a full disk, and would keep the truncation from freeing space.
  const usableBytes = fileSystem.usableBytes(path);
  let copied = 0;
  for (const [index, segment] of segments.all.entries()) {
    const end = segments.all[index + 1]?.baseOffset ?? offsets.end;
    if (end <= offset || copied >= MAX_KEPT_BYTES) continue;
    const found = segment.baseOffset < offset ? segment.search(offset) : undefined;
    const first = found?.outcome === 'found' ? found : { position: 0, baseOffset: segment.baseOffset };
    const source = segment.file.use();
    const target = fileSystem.open(`${path}/${offsetFileName(first.baseOffset, '.log')}`);
    try {
      const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
      for (let at = first.position; at < segment.size && copied < MAX_KEPT_BYTES; ) {
        const length = source.readSync(chunk.subarray(0, Math.min(CHUNK_BYTES, segment.size - at)), at);
        if (length === 0) break;
        if (copied + length > usableBytes) throw Object.assign(new Error('ENOSPC: no space'), { code: 'ENOSPC' });
        target.writeSync([chunk.subarray(0, length)], at - first.position);
        at += length;
        copied += length;
      }
    } finally {
      target.close();
    }
  }
  // Fsync only after all writes: queued behind a slow fsync, they would exceed the limit on pending changes.
  for (const { name } of fileSystem.list(path)) {
    const target = fileSystem.openExisting(`${path}/${name}`);
    try {
      target.syncNow();
    } finally {
      target.close();
    }
  }
  fileSystem.syncDirectory(path);
  return copied;
}
