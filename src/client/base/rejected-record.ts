import { SluiceError } from '../../common/base/errors.ts';

const CODES: ReadonlySet<string> = new Set([
  'MESSAGE_TOO_LARGE',
  'RECORD_TOO_LARGE',
  'RECORD_LIST_TOO_LARGE',
  'INVALID_RECORD',
]);

/** Whether a send has failed because of the record's size or content, so that other records can still succeed. */
export function isRejectedRecord(error: unknown): error is SluiceError {
  return error instanceof SluiceError && CODES.has(error.code);
}
