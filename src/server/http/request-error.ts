/** Request errors, and the mapping from cluster and client errors to HTTP status codes. */
import { SluiceError } from '../../common/base/errors.ts';

/** An error with which the HTTP server itself rejects a request. */
export class RequestError extends Error {
  override readonly name = 'RequestError';
  readonly status: number;
  readonly code: string;
  readonly remedy: string | null;

  constructor(status: number, code: string, message: string, remedy: string | null = null) {
    super(message);
    this.status = status;
    this.code = code;
    this.remedy = remedy;
  }
}

export function invalidRequest(message: string, remedy: string | null = null): RequestError {
  return new RequestError(400, 'INVALID_REQUEST', message, remedy);
}

const NOT_FOUND = 404;
const CONFLICT = 409;
const BAD_GATEWAY = 502;
const UNAVAILABLE = 503;

const STATUSES: Readonly<Record<string, number>> = {
  UNKNOWN_TOPIC_OR_PARTITION: NOT_FOUND,
  UNKNOWN_TOPIC_ID: NOT_FOUND,
  GROUP_ID_NOT_FOUND: NOT_FOUND,
  TRANSACTIONAL_ID_NOT_FOUND: NOT_FOUND,
  RESOURCE_NOT_FOUND: NOT_FOUND,
  BROKER_NOT_AVAILABLE: NOT_FOUND,
  JOB_NOT_FOUND: NOT_FOUND,
  SCHEMA_NOT_FOUND: NOT_FOUND,
  // The cluster does not have this feature.
  NO_REGISTRY: NOT_FOUND,
  UNSUPPORTED_VERSION: NOT_FOUND,
  SECURITY_DISABLED: NOT_FOUND,
  TOPIC_ALREADY_EXISTS: CONFLICT,
  DUPLICATE_RESOURCE: CONFLICT,
  NOT_A_QUEUE: CONFLICT,
  NEEDS_SLUICE: CONFLICT,
  QUEUE_FULL: CONFLICT,
  NON_EMPTY_GROUP: CONFLICT,
  GROUP_SUBSCRIBED_TO_TOPIC: CONFLICT,
  REASSIGNMENT_IN_PROGRESS: CONFLICT,
  NO_REASSIGNMENT_IN_PROGRESS: CONFLICT,
  CONCURRENT_TRANSACTIONS: CONFLICT,
  INVALID_TXN_STATE: CONFLICT,
  SCHEMA_INCOMPATIBLE: CONFLICT,
  PREVIEW_OUTDATED: CONFLICT,
  REGISTRY_ACCESS_DENIED: 403,
  REGISTRY_UNREACHABLE: BAD_GATEWAY,
  THROTTLING_QUOTA_EXCEEDED: 429,
  CLUSTER_UNREACHABLE: BAD_GATEWAY,
  BROKER_UNREACHABLE: BAD_GATEWAY,
  BROKER_DISCONNECTED: BAD_GATEWAY,
  CHANNEL_CLOSED: BAD_GATEWAY,
  NOT_A_BROKER: BAD_GATEWAY,
  UNKNOWN_SERVER_ERROR: BAD_GATEWAY,
  REQUEST_TIMED_OUT: 504,
  CLIENT_CLOSED: UNAVAILABLE,
};

function statusOf(error: SluiceError): number {
  const known = STATUSES[error.code];
  if (known !== undefined) return known;
  if (error.code.endsWith('_AUTHORIZATION_FAILED')) return 403;
  return error.retriable ? UNAVAILABLE : 400;
}

/** Returns undefined for an unexpected error, whose message must only be logged. */
export function requestErrorOf(error: unknown): RequestError | undefined {
  if (error instanceof RequestError) return error;
  if (error instanceof SluiceError) return new RequestError(statusOf(error), error.code, error.message, error.remedy);
  return undefined;
}
