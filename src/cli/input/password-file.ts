import { disk } from '../../base/disk.ts';
import { messageOf } from '../../base/errors.ts';
import { decodeText } from '../../base/text-source.ts';
import { invalidArgument } from './arguments.ts';

const STANDARD_INPUT = '/dev/stdin';

/** The only line of a file, which blank lines may follow. `-` is standard input. Throws INVALID_ARGUMENT. */
export function readPassword(path: string): string {
  let text: string;
  try {
    text = decodeText(disk.readFile(path === '-' ? STANDARD_INPUT : path));
  } catch (error) {
    throw invalidArgument('--password-file', path, messageOf(error));
  }
  const [password = '', ...rest] = text.split(/\r\n|\n|\r/);
  const surplus = rest.findIndex((line) => line.trim() !== '');
  if (surplus !== -1) {
    throw invalidArgument(
      '--password-file',
      path,
      `line ${surplus + 2} has text; only the first line may, with the password`,
    );
  }
  if (password === '') throw invalidArgument('--password-file', path, 'the file is empty');
  return password;
}
