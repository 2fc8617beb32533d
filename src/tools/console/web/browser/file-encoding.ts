import { ApiError } from './api.ts';

const BYTE_ORDER_MARKS = [
  ['utf-8', [0xef, 0xbb, 0xbf]],
  ['utf-16le', [0xff, 0xfe]],
  ['utf-16be', [0xfe, 0xff]],
] as const;
/** Enough for a topic name of the maximum length. */
const HEAD_BYTES = 512;
/** `kcat -J` writes binary keys and values into its JSON unescaped, and the import restores them. */
const KCAT_RECORD = /^\{"topic":"[^"]*","partition":\d+,"offset":\d+,"tstype":/;

interface CheckOptions {
  /** As in the import, a byte-order mark overrides it. */
  readonly encoding: string;
  readonly isJson: boolean;
  readonly signal: AbortSignal;
}

/** Reads the whole file, because an upload is imported as it arrives and cannot be taken back. Rejects with ApiError. */
export async function checkEncoding(file: Blob, { encoding, isJson, signal }: CheckOptions): Promise<void> {
  const head = new Uint8Array(await file.slice(0, HEAD_BYTES).arrayBuffer());
  if (isJson && KCAT_RECORD.test(new TextDecoder().decode(head))) return;
  const [marked] = BYTE_ORDER_MARKS.find(([, mark]) => mark.every((byte, at) => head[at] === byte)) ?? [];
  const chosen = marked ?? encoding;
  // Windows-1252 accepts any bytes, but its accents are almost never valid UTF-8.
  if (marked === undefined && chosen !== 'utf-8' && (await contentAs('utf-8', file, signal)) === 'other') {
    const message = `The file is UTF-8, which ${chosen.toUpperCase()} would garble. No records were sent.`;
    const remedy = 'Set Encoding to UTF-8. To convert the file anyway, use the equivalent command.';
    throw new ApiError(0, 'BAD_ENCODING', message, remedy);
  }
  if ((await contentAs(chosen, file, signal)) !== 'invalid') return;
  const remedy =
    marked === undefined
      ? 'Set Encoding to that of the file. In Western Europe and the Americas, Excel saves CSV as Windows-1252.'
      : 'The file mixes encodings. Save it as UTF-8.';
  throw new ApiError(0, 'BAD_ENCODING', `The file is not ${chosen.toUpperCase()}. No records were sent.`, remedy);
}

async function contentAs(encoding: string, file: Blob, signal: AbortSignal): Promise<'ascii' | 'other' | 'invalid'> {
  const decoder = new TextDecoder(encoding, { fatal: true });
  const reader = file.stream().getReader();
  let isAscii = true;
  for (let isDone = false; !isDone;) {
    const { done, value } = await reader.read();
    if (signal.aborted) throw new ApiError(0, 'INTERRUPTED', 'The import was canceled. No records were sent.');
    isDone = done;
    try {
      const text = decoder.decode(value, { stream: !done });
      isAscii &&= !/\P{ASCII}/u.test(text);
    } catch {
      return 'invalid';
    }
  }
  return isAscii ? 'ascii' : 'other';
}
