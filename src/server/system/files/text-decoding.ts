/** Turns users' files into text. The encoding is the one that a byte-order mark or the caller names, and is never guessed. */
import type * as Library from '@exodus/bytes/encoding.js';
import { SluiceError } from '../../../common/base/errors.ts';
import { loadPackage } from '../../../common/base/process/load-package.ts';

type Decoder = InstanceType<typeof Library.TextDecoder>;

/** That of UTF-8 is the longest. */
const MAX_MARK_BYTES = 3;
const SAVE_AS_UTF_8 = 'Save the file as UTF-8.';

/** Node's decoders deviate from the standard: its euc-kr lacks the 8,822 syllables of CP949, and its windows-1252 the euro sign. */
const library = () => loadPackage('@exodus/bytes/encoding.js') as typeof Library;

/**
 * Decodes a whole file and drops its byte-order mark, which overrides `encoding`. Throws BAD_ENCODING, without the text, which may
 * be a secret. With `fatal: false`, invalid bytes become U+FFFD instead.
 */
export function decodeText(bytes: Buffer, { encoding = 'utf-8', fatal = true } = {}): string {
  const { getBOMEncoding, TextDecoder } = library();
  const name = getBOMEncoding(bytes) ?? encoding;
  // Only the lenient result shows where a problem is.
  const text = new TextDecoder(name).decode(bytes);
  if (text.includes('\0')) throw notText(lineAt(text, '\0'));
  try {
    return fatal && text.includes('\ufffd') ? decoderOf(name).decode(bytes) : text;
  } catch {
    throw new SluiceError('BAD_ENCODING', `line ${lineAt(text, '\ufffd')} is not ${name.toUpperCase()}`, {
      remedy: SAVE_AS_UTF_8,
    });
  }
}

function lineAt(text: string, character: string): number {
  return text.slice(0, text.indexOf(character)).split(/\r\n?|\n/).length;
}

/** The error for text with a NUL character. */
export function notText(line?: number): SluiceError {
  const where = line === undefined ? 'the line' : `line ${line}`;
  const message = `${where} contains NUL bytes, so the file is binary, or UTF-16 without a byte-order mark`;
  return new SluiceError('BAD_ENCODING', message, { remedy: SAVE_AS_UTF_8 });
}

export function hasByteOrderMark(bytes: Buffer): boolean {
  return library().getBOMEncoding(bytes) !== null;
}

/**
 * Drops the byte-order mark, and converts to UTF-8 from the encoding that the mark, or else `encoding`, names. Other input may be
 * binary, and passes unchanged.
 */
export async function* toUtf8(chunks: AsyncIterable<Buffer>, encoding?: string): AsyncGenerator<Buffer, void, void> {
  let decoder: Decoder | undefined;
  let isFirst = true;
  for await (let chunk of withWholeMark(chunks)) {
    if (isFirst) {
      isFirst = false;
      const marked = library().getBOMEncoding(chunk);
      const name = marked ?? encoding;
      if (marked === 'utf-8') chunk = chunk.subarray(MAX_MARK_BYTES);
      else if (name !== undefined) decoder = decoderOf(name);
    }
    yield decoder === undefined ? chunk : decodeChunk(decoder, chunk, true);
  }
  if (decoder !== undefined) yield decodeChunk(decoder, Buffer.alloc(0), false);
}

/** Joins the first chunks while they may be part of a mark. Marks have no ASCII bytes, so a short line from a terminal does not wait. */
async function* withWholeMark(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer, void, void> {
  let held: Buffer | undefined = Buffer.alloc(0);
  for await (const chunk of chunks) {
    const bytes: Buffer = held?.length ? Buffer.concat([held, chunk]) : chunk;
    const waits: boolean = held !== undefined && bytes.length < MAX_MARK_BYTES && bytes.every((byte) => byte > 0x7f);
    held = waits ? bytes : undefined;
    if (!waits) yield bytes;
  }
  if (held?.length) yield held;
}

function decodeChunk(decoder: Decoder, bytes: Buffer, stream: boolean): Buffer {
  try {
    return Buffer.from(decoder.decode(bytes, { stream }));
  } catch (cause) {
    throw new SluiceError('BAD_ENCODING', `the input is not ${decoder.encoding}`, {
      cause,
      remedy: 'Specify the encoding of the input.',
    });
  }
}

/** Windows code pages, as Python, Java and iconv name them. The WHATWG Encoding Standard has them under other labels. */
const CODE_PAGES: ReadonlyMap<string, string> = new Map([
  ['874', 'windows-874'],
  ['932', 'shift_jis'],
  ['936', 'gbk'],
  ['949', 'euc-kr'],
  ['950', 'big5'],
]);

/** Throws a RangeError for an unknown encoding. */
export function decoderOf(encoding: string): Decoder {
  const codePage = /^(?:cp|ms|windows)-?(\d+)$/i.exec(encoding)?.[1] ?? '';
  return new (library().TextDecoder)(CODE_PAGES.get(codePage) ?? encoding, { fatal: true });
}
