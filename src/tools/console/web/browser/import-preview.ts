import { useEffect, useState } from 'preact/hooks';
import { isWorkbook, SAVE_AS_CSV } from '../../../inspect/record-text/workbooks.ts';
import type { ImportPreview } from '../../api/api-types.ts';
import { buildUrl } from '../model/url.ts';
import { type ApiError, asApiError, request } from './api.ts';
import { useSettled } from './settled.ts';

const FIRST_SAMPLE_BYTES = 64 * 1024;
const SAMPLE_GROWTH = 8;

type Query = Readonly<Record<string, string | undefined>>;

export interface PreviewState {
  readonly preview?: ImportPreview | undefined;
  /** Why there is no preview. */
  readonly error?: ApiError | undefined;
  /** True while the preview of the current settings is loading. The other fields may describe the previous ones. */
  readonly isPending: boolean;
  readonly reload: () => void;
}

/** Previews the import of a file, and does so again whenever the file or the settings change. */
export function useImportPreview(topic: string, file: File | undefined, query: Query): PreviewState {
  const wanted = JSON.stringify(query);
  const isSettled = useSettled(wanted) === wanted;
  const [loaded, setLoaded] = useState<{ file: File; of: string } & Pick<PreviewState, 'preview' | 'error'>>();
  const current = loaded?.file === file ? loaded : undefined;
  const isPending = file !== undefined && current?.of !== wanted;
  useEffect(() => {
    if (!isPending || !isSettled) return;
    const outdated = new AbortController();
    void fetchPreview(topic, file, query, outdated.signal)
      .then(
        (preview) => ({ preview }),
        (error) => ({ error: asApiError(error) }),
      )
      .then((result) => outdated.signal.aborted || setLoaded({ file, of: wanted, ...result }));
    return () => outdated.abort();
  }, [file, wanted, isPending, isSettled]);
  return { preview: current?.preview, error: current?.error, isPending, reload: () => setLoaded(undefined) };
}

/** Uploads only the beginning of the file, and more if that has no complete record. */
async function fetchPreview(topic: string, file: File, query: Query, signal: AbortSignal): Promise<ImportPreview> {
  if (isWorkbook(file.name)) return rejected(`${file.name} is an Excel workbook.`, SAVE_AS_CSV);
  for (let bytes = FIRST_SAMPLE_BYTES; ; bytes *= SAMPLE_GROWTH) {
    const isPartial = bytes < file.size;
    const url = buildUrl(['api', 'topics', topic, 'import', 'preview'], {
      ...query,
      partial: isPartial ? '1' : undefined,
    });
    // `fetch` would report a file that has changed as a network error.
    const sample = await file
      .slice(0, bytes)
      .arrayBuffer()
      .catch(() => undefined);
    if (sample === undefined) return rejected(`${file.name} has changed, or cannot be read.`, 'Choose it again.');
    const preview = await request<ImportPreview>(url, { method: 'POST', body: new Blob([sample]), signal });
    if (!isPartial || preview.records.length > 0 || preview.error !== undefined) return preview;
  }
}

function rejected(message: string, remedy: string): ImportPreview {
  return { records: [], error: { code: 'BAD_INPUT', message, remedy } };
}
