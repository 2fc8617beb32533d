import type { ImportResult } from '../../api/api-types.ts';
import { plural } from '../model/format.ts';
import { buildUrl } from '../model/url.ts';
import { noteActivity } from './activity.ts';
import { ApiError, asApiError, request } from './api.ts';

const POLL_MS = 500;

interface UploadOptions {
  readonly query: Readonly<Record<string, string | undefined>>;
  /** Stops the import. */
  readonly signal: AbortSignal;
  readonly onProgress: (progress: ImportResult) => void;
  /** Called before the promise rejects, unless it is certain that no record was written. */
  readonly onPartial: () => void;
}

/** Imports a file. Rejects with an ApiError that says what was written, even if the import was stopped or interrupted. */
export async function uploadRecords(topic: string, file: File, options: UploadOptions): Promise<ImportResult> {
  const { query, signal, onProgress, onPartial } = options;
  // `randomUUID` needs HTTPS.
  const id = crypto.getRandomValues(new Uint32Array(4)).join('-');
  const path = ['api', 'topics', topic, 'import'];
  const statusUrl = buildUrl(path, { id });
  let records = 0;
  let isOver = false;
  const poll = async (): Promise<void> => {
    noteActivity();
    const progress = isOver ? undefined : await request<ImportResult>(statusUrl).catch(() => undefined);
    if (isOver) return;
    if (progress !== undefined) {
      records = progress.records;
      onProgress(progress);
    }
    setTimeout(poll, POLL_MS);
  };
  setTimeout(poll, POLL_MS);
  const stop = (): Promise<ImportResult> =>
    request<ImportResult>(statusUrl, { method: 'DELETE', body: {} }).catch((reason) => {
      const known = asApiError(reason);
      if (isOutcome(known) && known.code !== 'NO_SUCH_IMPORT' && known.status !== 401) throw known;
      const part = records === 0 ? 'may have been written' : `was written: at least ${plural(records, 'record')}`;
      const message = `The import was ${signal.aborted ? 'canceled' : 'interrupted'}. Part of the file ${part}.`;
      throw new ApiError(0, 'INTERRUPTED', message, 'Check the topic before you import the file again.');
    });
  try {
    const url = buildUrl(path, { ...query, id });
    return await request<ImportResult>(url, { method: 'POST', body: file, signal }).catch((error: unknown) => {
      if (isOutcome(asApiError(error))) throw error;
      // Closing the upload is not enough, because the console would still import what the network has buffered.
      return stop();
    });
  } catch (error) {
    const status = await request<ImportResult>(statusUrl).catch(() => undefined);
    if (status?.wroteNothing !== true) onPartial();
    throw error;
  } finally {
    isOver = true;
  }
}

/** Whether the error comes from the console. A proxy's 4xx counts too, because such a request never reached it. */
function isOutcome({ status, code }: ApiError): boolean {
  return status !== 0 && (code !== 'FAILED' || status < 500);
}
