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
  const decoder = new TextDecoder(marked ?? encoding, { fatal: true });
  const reader = file.stream().getReader();
  for (let isDone = false; !isDone;) {
    const { done, value } = await reader.read();
    if (signal.aborted) throw new ApiError(0, 'INTERRUPTED', 'The import was canceled. No records were sent.');
    isDone = done;
    try {
      decoder.decode(value, { stream: !done });
    } catch {
      const remedy =
        marked === undefined
          ? 'Set Encoding to that of the file. In Western Europe and the Americas, Excel saves CSV as Windows-1252.'
          : 'The file mixes encodings. Save it as UTF-8.';
      const message = `The file is not ${decoder.encoding.toUpperCase()}. No records were sent.`;
      throw new ApiError(0, 'BAD_ENCODING', message, remedy);
    }
  }
}
