/** Reads bytes from a file or from standard input in chunks, and splits them into lines. */
import { createReadStream, statSync } from 'node:fs';
import { SluiceError } from '../../../common/base/errors.ts';

export const CHUNK_BYTES = 256 * 1024;
/** Longer lines are rejected, because such input is probably binary or uses a different delimiter. */
export const MAX_LINE_BYTES = 64 * 1024 * 1024;
const NEWLINE = Buffer.from('\n');

/** The path that stands for standard input or standard output, as is usual on a command line. */
export const STANDARD_STREAM = '-';

/** Chunks of a file in order. The iteration rejects with the system's error. */
export function readChunks(path: string): AsyncIterable<Buffer> {
  return path === STANDARD_STREAM ? process.stdin : createReadStream(path, { highWaterMark: CHUNK_BYTES });
}

/** The length in bytes, or undefined if it is unknown until the end (pipes, devices). Throws for a directory. */
export function knownLength(path: string): number | undefined {
  if (path === STANDARD_STREAM) return undefined;
  const status = statSync(path);
  if (status.isDirectory()) throw Object.assign(new Error(`${path} is a directory`), { code: 'EISDIR' });
  return status.isFile() ? status.size : undefined;
}

/** The whole content of a file or of standard input. Rejects with the system's error, or INPUT_TOO_LONG. */
export async function readWhole(path: string, maxBytes: number): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of readChunks(path)) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > maxBytes) throw new SluiceError('INPUT_TOO_LONG', `${path} is longer than ${maxBytes} bytes`);
  }
  return Buffer.concat(chunks, bytes);
}

/**
 * Splits chunks into lines without their delimiter (a newline by default) and yields one array of lines per chunk. Lines
 * are views of the chunks and are never decoded. The last line may lack its delimiter, if `acceptsRest` agrees; an empty last
 * line is left out.
 */
export async function* readLines(
  chunks: AsyncIterable<Buffer> | Iterable<Buffer>,
  delimiter: Buffer = NEWLINE,
  acceptsRest: (rest: Buffer) => boolean = () => true,
  maxLineBytes = MAX_LINE_BYTES,
): AsyncGenerator<Buffer[], void, void> {
  const overlap = delimiter.length - 1;
  /** The chunks of an unfinished line. They are joined once, at its end: joining at every chunk takes quadratic time. */
  let held: Buffer[] = [];
  let heldBytes = 0;
  /** The last held bytes: a delimiter may begin there and end in the next chunk. */
  let tail: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const hasLineEnd =
      chunk.includes(delimiter) || Buffer.concat([tail, chunk.subarray(0, overlap)]).includes(delimiter);
    if (hasLineEnd) {
      const bytes = held.length === 0 ? chunk : Buffer.concat([...held, chunk]);
      const { lines, rest } = splitLines(bytes, delimiter, Math.max(0, heldBytes - overlap));
      held = rest.length === 0 ? [] : [rest];
      heldBytes = rest.length;
      tail = rest.subarray(Math.max(0, rest.length - overlap));
      yield lines;
    } else {
      held.push(chunk);
      heldBytes += chunk.length;
      tail = Buffer.concat([tail, chunk.subarray(Math.max(0, chunk.length - overlap))]);
      tail = tail.subarray(Math.max(0, tail.length - overlap));
    }
    if (heldBytes > maxLineBytes) {
      const remedy = 'Specify the delimiter if records do not end with a newline, or send the file as one record.';
      throw new SluiceError('LINE_TOO_LONG', `a line is longer than ${maxLineBytes} bytes`, { remedy });
    }
  }
  const rest = Buffer.concat(held);
  if (rest.length > 0 && acceptsRest(rest)) yield [rest];
}

/** The complete lines, and the bytes after the last delimiter. The search for the first delimiter begins at `searchFrom`. */
function splitLines(bytes: Buffer, delimiter: Buffer, searchFrom: number): { lines: Buffer[]; rest: Buffer } {
  const lines: Buffer[] = [];
  // A search for a number is several times faster than one for a buffer.
  const wanted = delimiter.length === 1 ? delimiter[0]! : delimiter;
  let from = 0;
  for (let at = bytes.indexOf(wanted, searchFrom); at !== -1; at = bytes.indexOf(wanted, from)) {
    lines.push(bytes.subarray(from, at));
    from = at + delimiter.length;
  }
  return { lines, rest: bytes.subarray(from) };
}
