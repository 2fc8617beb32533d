/** The error code and message with which a group request is rejected. */
import type { ErrorCode } from '../../../../common/protocol/error-codes.ts';

export interface RequestError {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

export function requestError(errorCode: ErrorCode, errorMessage: string): RequestError {
  return { errorCode, errorMessage };
}

export function isRequestError(outcome: object): outcome is RequestError {
  return 'errorCode' in outcome;
}
