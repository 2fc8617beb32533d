/** Storage errors: their remedies, and whether one is transient or affects only one partition. */

import { SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import { diskErrorText, diskRemedy } from '../../system/files/disk-remedy.ts';
import { ownerRemedy } from '../../system/files/foreign-owner.ts';

export function foreignDirectory(path: string, theirs: string, ours: string): SluiceError {
  return new SluiceError('FOREIGN_LOG_DIRECTORY', `${path} belongs to ${theirs}, not to ${ours}`, {
    remedy: 'Check log.dirs, node.id and which disk is mounted where.',
  });
}

export function copiedDirectory(path: string, directoryId: string): SluiceError {
  const message = `${path} has the directory id ${directoryId}, which is also used by another directory in log.dirs`;
  return new SluiceError('FOREIGN_LOG_DIRECTORY', message, {
    remedy: 'One of them is a copy of the other. Remove the copy from log.dirs.',
  });
}

export function duplicatePartition(name: string, first: string, second: string): SluiceError {
  return new SluiceError('DUPLICATE_PARTITION', `${name} has a log in both ${first} and ${second}`, {
    remedy: 'Move the older copy out of its log directory.',
  });
}

export function sameNameOnDisk(topic: string, other: string, path: string): SluiceError {
  return new SluiceError(
    'STORAGE_FAILED',
    `the topics ${topic} and ${other} differ only in case, which the file system of ${path} ignores`,
    {
      remedy: 'Delete one of the topics, or move its replicas to another broker.',
    },
  );
}

export function noLogDirectory(
  directories: readonly { readonly path: string; readonly failure: Error | undefined }[],
): SluiceError {
  const reasons = directories.map(({ path, failure }) => diskErrorText(failure, path));
  const [first] = directories;
  const remedy = first?.failure instanceof SluiceError ? first.failure.remedy : diskRemedy(first?.failure, first!.path);
  return new SluiceError('NO_LOG_DIRECTORY', `no log directory can be used (${reasons.join('; ')})`, {
    remedy:
      ownerRemedy(first?.failure, first!.path) ?? remedy ?? 'Repair the disk, or remove its directory from log.dirs.',
    cause: first?.failure,
  });
}

export function tooManyOpenFiles(doing: string, cause: unknown): SluiceError {
  return new SluiceError('STORAGE_FAILED', `cannot ${doing}: too many open files`, {
    remedy: diskRemedy(cause, ''),
    cause,
  });
}

const SEGMENT_MISSING = 'SEGMENT_MISSING';

/** A segment file was deleted while the broker was running. Its records are lost, but the rest of the log is usable. */
export function segmentMissing(path: string, cause: unknown): SluiceError {
  return new SluiceError(SEGMENT_MISSING, `${path} no longer exists`, {
    remedy: 'Restore the file, or restart the broker so that consumers skip the lost records.',
    cause,
  });
}

export function isSegmentMissing(error: unknown): error is SluiceError {
  return error instanceof SluiceError && error.code === SEGMENT_MISSING;
}

/** A transient error that ends with the running flush, and needs no warning. */
export class TruncationPending extends Error {
  readonly code = 'EAGAIN';
  override readonly message = 'a truncation is waiting for an fsync';
}

export function storageFailed(message: string, cause?: unknown): SluiceError {
  return new SluiceError('STORAGE_FAILED', message, { cause });
}

/** Errors about the name, type, permissions or size of one file, or about another process that is using it. */
const FILE_ERRORS = new Set([
  'EACCES',
  'EBUSY',
  'EEXIST',
  'EFBIG',
  'EINVAL',
  'EISDIR',
  'ELOOP',
  'ENAMETOOLONG',
  'ENOENT',
  'ENOTDIR',
  'ENOTEMPTY',
  'EPERM',
]);

/** Also true for corrupt data. An unknown error is treated as a disk failure. */
export function concernsOnePartition(error: unknown): boolean {
  if (error instanceof SluiceError) return error.cause === undefined || concernsOnePartition(error.cause);
  const code = systemErrorCode(error);
  return code !== undefined && (code.startsWith('ERR_') || FILE_ERRORS.has(code));
}

const TRANSIENT_ERRORS = new Set(['ENOSPC', 'EDQUOT', 'EMFILE', 'ENFILE', 'ENOMEM', 'EAGAIN', 'EINTR']);

/** Whether the same call can succeed later, because a resource such as disk space is exhausted, but nothing is broken. */
export function isTransient(error: unknown): boolean {
  const code = systemErrorCode(error);
  return code !== undefined && TRANSIENT_ERRORS.has(code);
}
