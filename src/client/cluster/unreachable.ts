/** Explains why no broker can be reached at an address. */
import { SluiceError, systemErrorCode } from '../../common/base/errors.ts';
import { permissionRemedy } from '../../common/base/node-flags.ts';
import { FrameRejected } from '../../common/network/frame-reader.ts';
import { IssuerError } from '../../common/network/sasl-login.ts';
import { type Endpoint, formatEndpoint } from '../base/bootstrap.ts';
import { WrongPeerError } from './peer-check.ts';

/** An address, and why connecting to it failed. */
export interface FailedAttempt {
  readonly endpoint: Endpoint;
  readonly error: unknown;
  readonly isBootstrap?: boolean;
}

const SYSTEM_REASONS: Readonly<Record<string, string>> = {
  ENOTFOUND: 'the name does not resolve',
  EAI_AGAIN: 'the name does not resolve: no response from the DNS server',
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'no route to host',
  ETIMEDOUT: 'no response',
  ECONNRESET: 'connection closed by the server',
  EPIPE: 'connection closed by the server',
  ERR_ACCESS_DENIED: "denied by Node's --permission flag",
};

const REASONS: Readonly<Record<string, string>> = {
  AUTHENTICATION_FAILED: 'authentication failed',
  BROKER_UNREACHABLE: 'no response',
  BROKER_DISCONNECTED: 'connection closed by the server',
  CHANNEL_CLOSED: 'connection closed by the server',
  REQUEST_TIMED_OUT: 'accepts connections but does not respond',
  NOT_A_BROKER: 'not a Kafka broker',
};

const OTHER_CLUSTER_REMEDY =
  'Check the address, and that the broker was started with its data directory. If the cluster was replaced on purpose, restart the application.';

/** Whether a connection could not be opened, so that no request was sent. */
export function isUnreachable(error: unknown): error is SluiceError {
  return error instanceof SluiceError && (error.code === 'CLUSTER_UNREACHABLE' || error.code === 'BROKER_UNREACHABLE');
}

export function isAuthenticationFailure(error: unknown): error is SluiceError {
  return error instanceof SluiceError && error.code === 'AUTHENTICATION_FAILED';
}

/** Whether the other side closed the connection, as a listener with TLS does for a client without it. */
export function wasClosedByBroker(error: unknown): boolean {
  return reasonOf(error) === REASONS.BROKER_DISCONNECTED;
}

export function noBrokerReachable(attempts: readonly FailedAttempt[]): SluiceError {
  const tried = attempts.map(({ endpoint, error }) => `${formatEndpoint(endpoint)}${inBrackets(reasonOf(error))}`);
  const denied = permissionRemedy(attempts.at(-1)?.error);
  const remedy = attempts.some(({ error }) => isOfOtherCluster(error))
    ? OTHER_CLUSTER_REMEDY
    : 'Check the bootstrap servers, and that at least one of them is running.';
  return new SluiceError('CLUSTER_UNREACHABLE', `no broker responds at ${[...new Set(tried)].join(', ')}`, {
    // A process cannot gain a permission.
    retriable: denied === undefined,
    remedy: denied ?? remedy,
    cause: attempts.at(-1)?.error,
  });
}

export function isIssuerDown(error: unknown): error is IssuerError {
  return error instanceof IssuerError && error.retriable;
}

/** The credentials were not rejected, so the error code is not AUTHENTICATION_FAILED. */
export function issuerUnreachable(cause: IssuerError): SluiceError {
  const code = cause.code === 'REQUEST_TIMED_OUT' ? cause.code : 'CLUSTER_UNREACHABLE';
  return new SluiceError(code, `cannot authenticate: ${cause.message}`, {
    retriable: true,
    remedy: cause.remedy,
    cause,
  });
}

/**
 * Clients connect to the address that a broker advertises, which may differ from the bootstrap server that they found
 * it through.
 */
export function advertisedAddressUnreachable(broker: number, error: unknown): unknown {
  if (!(error instanceof SluiceError) || error.code !== 'BROKER_UNREACHABLE') return error;
  const { code, message, retriable, cause } = error;
  const remedy = isOfOtherCluster(error)
    ? OTHER_CLUSTER_REMEDY
    : `Broker ${broker} advertises this address (advertised.listeners). Check that the broker is running and that this machine can reach the address.`;
  return new SluiceError(code, message, { retriable, cause, remedy });
}

function isOfOtherCluster(error: unknown): boolean {
  return error instanceof WrongPeerError && error.resolvedCluster !== undefined;
}

function inBrackets(reason: string | undefined): string {
  return reason === undefined ? '' : ` (${reason})`;
}

function reasonOf(error: unknown): string | undefined {
  if (error instanceof WrongPeerError) return error.reason;
  const code = systemCodeOf(error);
  if (code !== undefined && Object.hasOwn(SYSTEM_REASONS, code)) return SYSTEM_REASONS[code];
  return error instanceof SluiceError ? REASONS[error.code] : undefined;
}

/** Finds the operating system error code anywhere in the cause chain. */
export function systemCodeOf(error: unknown): string | undefined {
  for (let each = error; each instanceof Error; each = each.cause) {
    const code = each instanceof SluiceError ? undefined : systemErrorCode(each);
    if (code !== undefined) return code;
    if (each instanceof AggregateError && each.errors.length > 0) return systemCodeOf(each.errors[0]);
  }
  return undefined;
}

/** The first four bytes that other servers send. Read as the size of a frame, they exceed every limit. */
const GREETINGS = [
  ['HTTP', 'a web server'],
  ['SSH-', 'an SSH server'],
  ['\u0015\u0003', 'a server with TLS'],
  ['220', 'a mail or file server'],
] as const;

/**
 * The error for a server that does not respond to the first request like a Kafka broker. `cause` is a
 * MALFORMED_RESPONSE.
 */
export function notABroker(endpoint: Endpoint, cause: SluiceError): SluiceError {
  const size = cause.cause instanceof FrameRejected ? cause.cause.declaredSize : undefined;
  const first = Buffer.alloc(4);
  if (size !== undefined) first.writeInt32BE(size);
  const known = GREETINGS.find(([greeting]) => first.toString('latin1').startsWith(greeting))?.[1];
  const address = formatEndpoint(endpoint);
  const message = `${address} is not a Kafka broker${known === undefined ? '' : `, but ${known}`}`;
  return new SluiceError('NOT_A_BROKER', message, { remedy: 'Check host and port.', cause });
}
