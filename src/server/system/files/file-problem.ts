import { messageOf, systemErrorCode } from '../../../common/base/errors.ts';

const PROBLEMS: Readonly<Record<string, string>> = {
  ENOENT: 'the file does not exist',
  EISDIR: 'it is a directory, not a file',
  EACCES: 'permission denied',
};

/** Why a file cannot be opened. Node's own message would repeat the path, or name a system call. */
export function fileProblem(error: unknown): string {
  return PROBLEMS[systemErrorCode(error) ?? ''] ?? messageOf(error);
}
