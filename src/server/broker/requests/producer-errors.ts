import { type ErrorCode as Code, ErrorCode } from '../../../common/protocol/error-codes.ts';

/** Clients that do not know PRODUCER_FENCED yet handle INVALID_PRODUCER_EPOCH in the same way. */
export function errorForVersion(errorCode: Code, apiVersion: number, minFencedVersion: number): Code {
  const isUnknown = errorCode === ErrorCode.PRODUCER_FENCED && apiVersion < minFencedVersion;
  return isUnknown ? ErrorCode.INVALID_PRODUCER_EPOCH : errorCode;
}
