/** Numbers the lines of an imported file, and checks that they are text. */
import { isUtf8 } from 'node:buffer';
import { SluiceError } from '../../../common/base/errors.ts';
import { notText } from '../../../server/system/files/text-decoding.ts';
import { badEncoding, type LineOptions, textLines } from '../../../server/system/files/text-source.ts';
import type { InputTerms } from './input-record.ts';

export interface NumberedLines {
  /** The number of the first of these lines. A file begins with line 1. */
  readonly firstLine: number;
  readonly lines: readonly Buffer[];
  /** Set instead of any lines if the line `firstLine` exceeds `maxLineBytes`. It ends the input. */
  readonly tooLong?: SluiceError;
}

const TOO_LONG_REMEDY =
  "Check the file's format. JSON needs one record per line, and jq -c '.[]' converts an array to that. The limit depends on the available memory.";

export async function* numberedLines(
  chunks: AsyncIterable<Buffer>,
  options: LineOptions,
): AsyncGenerator<NumberedLines, void, void> {
  let firstLine = 1;
  try {
    for await (const lines of textLines(chunks, options)) {
      yield { firstLine, lines };
      firstLine += lines.length;
    }
  } catch (error) {
    const isTooLong = error instanceof SluiceError && error.code === 'LINE_TOO_LONG';
    if (!isTooLong || options.maxLineBytes === undefined) throw error;
    yield { firstLine, lines: [], tooLong: new SluiceError(error.code, error.message, { remedy: TOO_LONG_REMEDY }) };
  }
}

/** Throws BAD_ENCODING. Only for the first line, which shows whether the file is text. A later record may contain NUL. */
export function checkIsText(line: Buffer, terms: InputTerms): void {
  if (line.includes(0))
    throw new SluiceError('BAD_ENCODING', notText().message, { remedy: `For UTF-16, ${terms.utf16}.` });
}

/** Throws BAD_ENCODING. */
export function checkUtf8(line: Buffer, terms: InputTerms): void {
  if (!isUtf8(line)) throw badEncoding('the line is not UTF-8', line, terms.encoding);
}
