/** Tells an error of one partition from a failure of its disk. */
import { SluiceError, systemErrorCode } from '../../../common/base/errors.ts';

/** These are about the name, type, rights or size of one file, or about another program that uses it. */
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

/** Also true for damaged content. An unknown error counts as one of the disk. */
export function concernsOnePartition(error: unknown): boolean {
  if (error instanceof SluiceError) return error.cause === undefined || concernsOnePartition(error.cause);
  const code = systemErrorCode(error);
  return code !== undefined && (code.startsWith('ERR_') || FILE_ERRORS.has(code));
}
