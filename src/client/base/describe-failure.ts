/** Describes why a request to the cluster has failed, for logs. */
import { SluiceError } from '../../common/base/errors.ts';
import { describeError } from './describe-error.ts';

const MAX_LENGTH = 500;

/** One line with the message and the code. Undefined stands for a request without a response. */
export function describeFailure(error: unknown): string {
  if (error === undefined) return 'there is no response';
  const isOwn = error instanceof SluiceError;
  // The client's own messages already summarize their causes.
  const text = describeError(isOwn ? error.message : error, { maxLength: MAX_LENGTH });
  return text.replace(/\s*\n\s*/g, ' ') + (isOwn ? ` (${error.code})` : '');
}
