/** Reads files that an option names. */
import { STANDARD_STREAM } from '../../base/byte-source.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { fileProblem } from '../../base/file-problem.ts';
import { readText } from '../../base/text-source.ts';

/** Throws INVALID_ARGUMENT for a file that cannot be read or is not text. */
export async function readTextFile(option: string, path: string): Promise<string> {
  try {
    return await readText(path);
  } catch (error) {
    throw invalidFile(option, path, fileProblem(error), error);
  }
}

/** Throws INVALID_ARGUMENT, with the line, for a file that is not JSON. */
export async function readJsonFile(option: string, path: string): Promise<unknown> {
  const text = await readTextFile(option, path);
  try {
    return JSON.parse(text);
  } catch (error) {
    throw invalidFile(option, path, jsonProblem(text, error), error);
  }
}

function invalidFile(option: string, path: string, message: string, error: unknown): SluiceError {
  const remedy = error instanceof SluiceError ? error.remedy : undefined;
  return new SluiceError('INVALID_ARGUMENT', `${option} ${path}: ${message}`, { cause: error, remedy });
}

export function unreadableFile(
  path: string,
  error: unknown,
  code: 'FILE_UNREADABLE' | 'CONFIG_UNREADABLE' = 'FILE_UNREADABLE',
): SluiceError {
  const name = path === STANDARD_STREAM ? 'standard input' : path;
  return new SluiceError(code, `cannot read ${name}: ${fileProblem(error)}`, { cause: error });
}

/** The error message of JSON.parse. If it contains a position, a line and a column replace it. */
function jsonProblem(text: string, error: unknown): string {
  if (text.trim() === '') return 'the file is empty';
  const message = messageOf(error).replace(/\s+/g, ' ');
  const position = / in JSON at position (\d+)/.exec(message);
  if (position === null) return message;
  const before = text.slice(0, Number(position[1])).split('\n');
  return message.replace(position[0], ` at line ${before.length}, column ${before.at(-1)!.length + 1}`);
}
