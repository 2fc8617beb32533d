/** Follows exports, which the browser downloads in the background, even after the user has left their page. */
import { signal } from '@preact/signals';
import { describeFailures } from '../../../inspect/search/filter-failures.ts';
import type { ExportOutcome } from '../../api/records/export-types.ts';
import { buildUrl } from '../model/url.ts';
import { noteActivity } from './activity.ts';
import { ApiError, asApiError, request } from './api.ts';

const POLL_INTERVAL_MS = 1000;
/** The browser may have blocked the download, or a proxy may have sent it to another console. */
const MAX_UNKNOWN_POLLS = 60;

/** Why the latest export failed or left records out, until the user dismisses the message or exports again. */
export const exportError = signal<ApiError | undefined>(undefined);

export function newExportId(): string {
  return crypto.getRandomValues(new Uint32Array(4)).join('-');
}

export async function followExport(topic: string, id: string): Promise<void> {
  exportError.value = undefined;
  try {
    for (let unknownPolls = 0; unknownPolls < MAX_UNKNOWN_POLLS;) {
      await new Promise((resolve) => setTimeout(resolve, POLL_INTERVAL_MS));
      noteActivity();
      const outcome = await request<ExportOutcome>(buildUrl(['api', 'exports', id]));
      if (outcome.state === 'done') {
        const failures = outcome.filterFailures && describeFailures(outcome.filterFailures);
        if (failures)
          exportError.value = new ApiError(0, 'INCOMPLETE', `${topic} was exported, but the filter ${failures}.`);
        return;
      }
      if (outcome.state === 'unknown') unknownPolls++;
      if (outcome.state !== 'failed') continue;
      const { code, message, remedy } = outcome.error;
      exportError.value = new ApiError(0, code, `The export of ${topic} failed: ${message}`, remedy ?? undefined);
      return;
    }
  } catch (error) {
    const { code, message, remedy } = asApiError(error);
    exportError.value = new ApiError(0, code, `The export of ${topic} may have failed. ${message}`, remedy);
  }
}
