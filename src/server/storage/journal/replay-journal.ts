/**
 * After a crash, writes the journal's batches back to their segments, fsyncs those, and deletes the journal. Log recovery then finds
 * the files as if the broker had been killed without a power failure. Replay can be repeated, so a crash during it is harmless.
 */
import { messageOf, SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import type { FileHandle, FileSystem, Volume } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { mark } from '../../../common/base/marks.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { partitionName } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum } from '../../../common/records/bounds.ts';
import { LOG_SUFFIX, offsetFileName, parsePartitionDirectory } from '../base/log-files.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import { isFullDisk } from '../files/disk-space.ts';
import type { StoredEntry } from './journal-format.ts';
import { journalPaths, readJournal } from './read-journal.ts';

export interface ReplayDependencies {
  readonly fileSystem: FileSystem;
  readonly logger: Logger;
  readonly volume: Volume;
  /** From this many segments, one sync of the volume replaces their fsyncs. */
  readonly minSegmentsInBulk: number;
}

/** A log that has the token of some entries. */
interface Target {
  readonly name: string;
  readonly directory: string;
  readonly tokenPath: string;
  /** The journal files that have its entries. */
  readonly files: Set<string>;
  /** The segments that replay has written to. */
  readonly segments: Set<string>;
  /** A program that does not know the journal has written other records in the place of an entry. */
  hasDiverged?: true;
  failure?: unknown;
}

const PARALLEL_SYNCS = 8;
/** A length in a damaged header must not decide how much memory is allocated. */
const MAX_CHECKED_BYTES = 32 * 2 ** 20;

/**
 * Resolves with the I/O errors of the logs that could not be restored, by partition name. Those must stay offline, and their
 * journal files are kept for the next startup. Rejects if the journal cannot be read or deleted.
 */
export async function replayJournal(
  directory: string,
  dependencies: ReplayDependencies,
): Promise<Map<string, unknown>> {
  const { fileSystem, logger } = dependencies;
  const paths = journalPaths(directory, fileSystem);
  if (paths.length === 0) return new Map();
  const targets = writeEntries(directory, dependencies);
  await syncSegments(targets, dependencies);
  const isKept = (path: string): boolean =>
    targets.some(({ failure, files }) => failure !== undefined && files.has(path));
  // Recovery may truncate the restored logs, and the next replay must not undo that.
  if (paths.some(isKept)) for (const target of targets) await attempt(target, () => removeToken(target, fileSystem));
  for (const path of paths) if (!isKept(path)) await fileSystem.removeAsync(path);
  await fileSystem.syncDirectoryAsync(directory);
  for (const { name } of targets.filter(({ hasDiverged }) => hasDiverged))
    logger.warn('Ignoring journal entries, because another program has changed their log since the crash', { name });
  if (targets.length > 0) logger.info('Replayed the journal', { logs: targets.length });
  return new Map(targets.flatMap(({ name, failure }) => (failure === undefined ? [] : [[name, failure]])));
}

function writeEntries(directory: string, { fileSystem, logger }: ReplayDependencies): Target[] {
  const directoriesByName = Map.groupBy(logDirectoriesIn(directory, fileSystem), ({ name }) => name);
  const targets = new Map<string, Target | undefined>();
  const findTarget = (logId: string): Target | undefined => {
    const [name = '', token] = logId.split('/');
    const found = directoriesByName.get(name)?.find(({ path }) => hasFile(path, token, fileSystem));
    return (
      found && {
        name,
        directory: found.path,
        tokenPath: `${found.path}/${token}`,
        files: new Set(),
        segments: new Set(),
      }
    );
  };
  for (const { path, entries, damagedAt } of readJournal(directory, fileSystem)) {
    for (const position of damagedAt)
      logger.error('The journal is damaged; acknowledged records may be lost', {
        path,
        position,
        remedy: 'Check the disk. Partitions with other replicas get their records back from those.',
      });
    for (const [logId, ofLog] of Map.groupBy(entries, (entry) => entry.logId)) {
      const target = targets.getOrInsertComputed(logId, findTarget);
      if (target === undefined) continue;
      target.files.add(path);
      try {
        for (const run of contiguousRuns(ofLog)) restore(target, run, fileSystem);
      } catch (error) {
        noteFailure(target, error);
      }
    }
  }
  return [...targets.values()].filter((target) => target !== undefined);
}

/** A move's copy is the partition's log before its new name is durable. */
function logDirectoriesIn(directory: string, fileSystem: FileSystem): { name: string; path: string }[] {
  return fileSystem.list(directory).flatMap((entry) => {
    const parsed = entry.directory ? parsePartitionDirectory(entry.name) : undefined;
    if (parsed?.kind !== 'live' && parsed?.kind !== 'future') return [];
    return [
      { name: partitionName(parsed.partition.topic, parsed.partition.partition), path: `${directory}/${entry.name}` },
    ];
  });
}

/** A directory that cannot be read may have the token, so its entries are kept: writing them fails with the same error. */
function hasFile(directory: string, name: string | undefined, fileSystem: FileSystem): boolean {
  try {
    return fileSystem.sizeOf(`${directory}/${name}`) !== undefined;
  } catch {
    return true;
  }
}

/** Merges adjacent entries of one log, so that a log with thousands of them costs a few system calls. */
function contiguousRuns(entries: readonly StoredEntry[]): StoredEntry[] {
  const runs: StoredEntry[][] = [];
  for (const entry of entries) {
    const last = runs.at(-1)?.at(-1);
    const continues = last?.baseOffset === entry.baseOffset && last.position + last.batches.length === entry.position;
    if (continues) runs.at(-1)!.push(entry);
    else runs.push([entry]);
  }
  return runs.map((run) => ({ ...run[0]!, batches: Buffer.concat(run.map(({ batches }) => batches)) }));
}

/** Never creates a segment or leaves a hole: retention has deleted such a segment, or a truncation has shortened it. */
function restore(target: Target, { baseOffset, position, batches }: StoredEntry, fileSystem: FileSystem): void {
  const path = `${target.directory}/${offsetFileName(baseOffset, LOG_SUFFIX)}`;
  if (target.failure !== undefined || target.hasDiverged || (fileSystem.sizeOf(path) ?? -1) < position) return;
  const file = fileSystem.openExisting(path);
  try {
    const buffer = Buffer.allocUnsafe(batches.length);
    const stored = buffer.subarray(0, file.readSync(buffer, position));
    const isIntact = stored.equals(batches);
    // A power failure usually leaves zeros in the place of the missing bytes.
    const hasOtherBytes = !isIntact && stored.some((byte, at) => byte !== 0 && byte !== batches[at]);
    const length = hasOtherBytes ? bytesBeforeOtherBatch(file, position, batches) : batches.length;
    if (length < batches.length) target.hasDiverged = true;
    else if (!isIntact) mark('journal restores batches');
    target.segments.add(path);
    try {
      // Intact bytes are written too. After a failed fsync, Linux serves pages that are not on disk and no longer dirty.
      file.writeSync([batches.subarray(0, length)], position);
    } catch (error) {
      // A copy-on-write file system needs space to overwrite. The broker must start, so that retention can free some.
      if (!isIntact || !isFullDisk(error)) throw error;
    }
  } finally {
    file.close();
  }
}

/** A stored batch with the same checksum is overwritten too, because the checksum does not cover its base offset. */
function bytesBeforeOtherBatch(file: FileHandle, position: number, batches: Buffer): number {
  if (isInsideBatch(file, position)) return 0;
  const size = file.size();
  const header = Buffer.allocUnsafe(batch.BATCH_HEADER_BYTES);
  for (let at = 0; at < batches.length && position + at + header.length <= size; at += batch.batchBytes(batches, at)) {
    file.readSync(header, position + at);
    const length = batch.batchBytes(header, 0);
    const isPlausible = length >= header.length && position + at + length <= size && length <= MAX_CHECKED_BYTES;
    if (!isPlausible || batch.storedCrc(header, 0) === batch.storedCrc(batches, at)) continue;
    const other = Buffer.allocUnsafe(length);
    file.readSync(other, position + at);
    if (matchesChecksum(other, 0)) return at;
  }
  return batches.length;
}

/** Everything before an entry was durable, so only another program can have written a batch across its beginning. */
function isInsideBatch(file: FileHandle, position: number): boolean {
  const header = Buffer.allocUnsafe(batch.BATCH_HEADER_BYTES);
  let at = 0;
  while (at < position && file.readSync(header, at) === header.length && batch.batchBytes(header, 0) >= header.length)
    at += batch.batchBytes(header, 0);
  return at > position;
}

async function syncSegments(targets: readonly Target[], dependencies: ReplayDependencies): Promise<void> {
  const { fileSystem, volume, logger, minSegmentsInBulk } = dependencies;
  const isMany = targets.reduce((count, { segments }) => count + segments.size, 0) >= minSegmentsInBulk;
  const isVolumeSynced =
    isMany &&
    (await volume.sync().catch((error: unknown) => {
      logger.warn('Syncing the volume failed; syncing each log instead', { error: messageOf(error) });
      return false;
    }));
  await inParallel(targets, { limit: PARALLEL_SYNCS }, (target) =>
    attempt(target, async () => {
      if (isVolumeSynced && volume.contains(target.directory)) return;
      for (const path of target.segments) {
        const file = fileSystem.openExisting(path);
        await file.sync().finally(() => file.close());
      }
    }),
  );
}

async function removeToken({ tokenPath, directory }: Target, fileSystem: FileSystem): Promise<void> {
  fileSystem.remove(tokenPath);
  await fileSystem.syncDirectoryAsync(directory);
}

/** Skips a log that has failed. */
async function attempt(target: Target, work: () => Promise<void>): Promise<void> {
  if (target.failure === undefined) await work().catch((error: unknown) => noteFailure(target, error));
}

function noteFailure(target: Target, error: unknown): void {
  if (systemErrorCode(error) === undefined || isOutOfDescriptors(error)) throw error;
  target.failure = isFullDisk(error) ? noSpaceToReplay(error) : error;
}

function noSpaceToReplay(cause: unknown): SluiceError {
  return new SluiceError('STORAGE_FAILED', `the disk was too full to replay the journal: ${messageOf(cause)}`, {
    remedy:
      'Free up space on the disk, then restart the broker. The journal keeps the latest records until then, so do not delete its files.',
    cause,
  });
}
