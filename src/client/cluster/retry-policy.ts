/**
 * Decides which failures are retried. Connections, authentication and lookups follow the same rules in producers,
 * consumers
 * and the admin client. A call retries until its timeout. A consumer or worker retries forever, and `health()` names
 * the cause.
 *
 * | Failure                                 | Here                       | Java's client      | franz-go            |
 * | --------------------------------------- | -------------------------- | ------------------ | ------------------- |
 * | connection lost, even during SASL       | retried                    | retried            | retried             |
 * | error that Kafka calls retriable        | retried (1)                | retried (1)        | retried             |
 * | token function throws                   | retried                    | renewal is retried | retried (2)         |
 * | SASL fails with "Too many connects"     | retried                    | `poll` throws      | retried (2)         |
 * | other SASL or certificate failure       | fatal until first success  | `poll` throws      | retried (2)         |
 * | REBOOTSTRAP_REQUIRED                    | retried                    | retried            | retried             |
 * | unexpected error for a whole fetch      | retried                    | retried            | retried             |
 * | UNKNOWN_SERVER_ERROR for a partition    | retried                    | retried            | reported, retried   |
 * | other unexpected error for a partition  | retried                    | `poll` throws      | reported, retried   |
 * | not authorized (`FINAL_BROKER_ERRORS`)  | fatal                      | `poll` throws      | reported, retried   |
 *
 * (1) CORRUPT_MESSAGE is thrown: by Java at once, and here if it lasts.
 * (2) A poll reports it only if it ends the session of the group.
 *
 * See Java's `NetworkClient`, `ExpiringCredentialRefreshingLogin`, `FetchSessionHandler` and `FetchCollector`, and
 * franz-go's `source.go` and `consumer_group.go`.
 *
 * With those two clients, an application can poll again after an error. Here an error ends the loop, so few are fatal.
 */
import { SluiceError } from '../../common/base/errors.ts';
import { ErrorCode, type ErrorName, errorName, isRetriable } from '../../common/protocol/error-codes.ts';
import { brokerError, temporary } from '../base/errors.ts';

/** Errors that persist until someone changes the application or the cluster. */
const FINAL_BROKER_ERRORS: ReadonlySet<string> = new Set<ErrorName>([
  // Permissions
  'TOPIC_AUTHORIZATION_FAILED',
  'GROUP_AUTHORIZATION_FAILED',
  'CLUSTER_AUTHORIZATION_FAILED',
  // Options
  'INVALID_TOPIC_EXCEPTION',
  'INVALID_GROUP_ID',
  'INVALID_SESSION_TIMEOUT',
  'INVALID_REGULAR_EXPRESSION',
  'INVALID_REQUEST',
  'UNSUPPORTED_ASSIGNOR',
  // Other members
  'INCONSISTENT_GROUP_PROTOCOL',
  'GROUP_ID_NOT_FOUND',
  'GROUP_MAX_SIZE_REACHED',
  'FENCED_INSTANCE_ID',
  'UNRELEASED_INSTANCE_ID',
  // Old brokers
  'UNSUPPORTED_VERSION',
  'UNSUPPORTED_COMPRESSION_TYPE',
  'UNSUPPORTED_FOR_MESSAGE_FORMAT',
  // Only after the client has given up waiting for the topic
  'UNKNOWN_TOPIC_OR_PARTITION',
]);

/** Amazon MSK rate-limits authentication and rejects excess attempts with the same error code as a wrong password. */
const AUTHENTICATION_RATE_LIMIT = /too many connects/i;

export function isFinal(error: unknown): boolean {
  if (!(error instanceof SluiceError)) return true;
  if (error.retriable || error.code === 'MALFORMED_RESPONSE') return false;
  // Client-side errors indicate an application mistake or a failed first authentication.
  return FINAL_BROKER_ERRORS.has(error.code) || !Object.hasOwn(ErrorCode, error.code);
}

export function isFinalCode(code: number): boolean {
  return !isRetriable(code as ErrorCode) && FINAL_BROKER_ERRORS.has(errorName(code));
}

/**
 * Marks a connection failure as retriable if it may be transient. `isEstablished` means that the client has connected
 * before, so its configuration is known to be correct.
 */
export function judgeConnectFailure(error: unknown, isEstablished: boolean): unknown {
  if (!(error instanceof SluiceError) || error.retriable) return error;
  if (error.code !== 'AUTHENTICATION_FAILED' && error.code !== 'NOT_A_BROKER') return error;
  return isEstablished || AUTHENTICATION_RATE_LIMIT.test(error.message) ? temporary(error) : error;
}

/** The error of a request for metadata, a coordinator or a producer id. Unlike a write, such a request is always safe to retry. */
export function lookupError(code: number, about: string, brokerMessage?: string | null): SluiceError {
  const error = brokerError(code, about, brokerMessage);
  return code === ErrorCode.UNKNOWN_SERVER_ERROR || code === ErrorCode.REBOOTSTRAP_REQUIRED ? temporary(error) : error;
}
