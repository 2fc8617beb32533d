/**
 * With `format=csv`, `GET /api/topics/NAME/export` takes `columns`, a list of field paths, and responds with a report. With
 * `id=ID`, it records its outcome.
 */
import type { FilterFailures } from '../../../inspect/search/filter-failures.ts';
import type { ErrorResponse } from '../api-types.ts';

/** `GET /api/exports/ID` */
export type ExportOutcome =
  | { readonly state: 'unknown' | 'running' }
  | { readonly state: 'done'; readonly filterFailures?: FilterFailures | undefined }
  | { readonly state: 'failed'; readonly error: ErrorResponse['error'] };
