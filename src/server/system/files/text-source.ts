/**
 * Reads text from a file or from standard input. Lines end with LF or CRLF, or with CR in a text without any LF. All commands
 * that read text use these functions.
 */
import { isUtf8 } from 'node:buffer';
import { SluiceError } from '../../../common/base/errors.ts';
import { CHUNK_BYTES, readChunks, readLines, readWhole } from './byte-source.ts';
import { decodeText, toUtf8 } from './text-decoding.ts';

/** Longer input is rejected. */
const MAX_TEXT_BYTES = 64 * 1024 * 1024;
/** How much of a line an error message shows. */
const MAX_SHOWN_CHARACTERS = 60;
const CARRIAGE_RETURN = 0x0d;
const LINE_FEED = 0x0a;

/** The text of a whole file or of standard input. Rejects with the system's error, INPUT_TOO_LONG or BAD_ENCODING. */
export async function readText(path: string): Promise<string> {
  return decodeText(await readWhole(path, MAX_TEXT_BYTES));
}

export interface LineOptions {
  /** Ends each line; default LF or CRLF, and CR if the text has no LF. */
  readonly delimiter?: Buffer;
  /** The WHATWG name of the encoding of text without a byte-order mark. By default, such text is not converted. */
  readonly encoding?: string;
  /** Gets the rest of the input after the last `delimiter`, and returns whether it is a line. By default it is. */
  readonly acceptsRest?: (rest: Buffer) => boolean;
  /** Called with the number of the first line in which a CR stays, unless there is a `delimiter`. */
  readonly onCarriageReturn?: (line: number) => void;
  /** Leaves the CR of a CRLF in its line, because it is content inside a quoted CSV cell. */
  readonly keepsCarriageReturns?: boolean;
  readonly maxLineBytes?: number;
}

/**
 * The lines of a file or of standard input as UTF-8, one batch per chunk. The iteration rejects with the system's error,
 * LINE_TOO_LONG or BAD_ENCODING.
 */
export function readTextLines(path: string, options?: LineOptions): AsyncGenerator<Buffer[], void, void> {
  return textLines(readChunks(path), options);
}

/** Like `readTextLines`, for text from any source. */
export async function* textLines(
  chunks: AsyncIterable<Buffer>,
  options: LineOptions = {},
): AsyncGenerator<Buffer[], void, void> {
  const { delimiter } = options;
  let hasCarriageReturns = false;
  let hasLineFeeds = false;
  let { onCarriageReturn } = options;
  let linesBefore = 0;
  const watched = async function* (): AsyncGenerator<Buffer, void, void> {
    for await (const chunk of toUtf8(chunks, options.encoding)) {
      hasCarriageReturns ||= chunk.includes(CARRIAGE_RETURN);
      hasLineFeeds ||= chunk.includes(LINE_FEED);
      yield chunk;
    }
  };
  for await (const lines of readLines(watched(), delimiter, options.acceptsRest, options.maxLineBytes)) {
    // One search per chunk is cheaper than checking the end of every line.
    if (delimiter !== undefined || !hasCarriageReturns || (hasLineFeeds && options.keepsCarriageReturns)) yield lines;
    else if (hasLineFeeds) {
      const trimmed = lines.map(withoutCarriageReturn);
      const index = onCarriageReturn === undefined ? -1 : trimmed.findIndex((line) => line.includes(CARRIAGE_RETURN));
      if (index !== -1) {
        onCarriageReturn?.(linesBefore + index + 1);
        onCarriageReturn = undefined;
      }
      yield trimmed;
    } else {
      // Without LF, the only line is the whole text.
      yield* readLines(lines.flatMap(chunksOf), Buffer.of(CARRIAGE_RETURN));
    }
    linesBefore += lines.length;
  }
}

/** Splitting a long text at once would hold an object for each of its lines. */
function chunksOf(text: Buffer): Buffer[] {
  const length = Math.ceil(text.length / CHUNK_BYTES);
  return Array.from({ length }, (_, index) => text.subarray(index * CHUNK_BYTES, (index + 1) * CHUNK_BYTES));
}

function withoutCarriageReturn(line: Buffer): Buffer {
  return line[line.length - 1] === CARRIAGE_RETURN ? line.subarray(0, -1) : line;
}

/** An error for text that is not UTF-8, with its beginning. */
export function badEncoding(what: string, bytes: Buffer, remedy = 'Save the file as UTF-8.'): SluiceError {
  return new SluiceError('BAD_ENCODING', `${what}: ${shownText(bytes)}`, { remedy });
}

/** The beginning of a line for an error message. Bytes that are not UTF-8 are shown as Latin-1, the most likely encoding. */
export function shownText(bytes: Buffer): string {
  const beginning = isUtf8(bytes) ? bytes.toString('utf8') : bytes.toString('latin1', 0, MAX_SHOWN_CHARACTERS);
  return beginning.slice(0, MAX_SHOWN_CHARACTERS).replace(/\p{Cc}/gu, ' ');
}
