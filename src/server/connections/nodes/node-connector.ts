/**
 * Opens connections to other nodes, completing TCP, TLS, SASL and ApiVersions within one timeout. Remembers the last
 * failure for each address.
 */

import { isIP } from 'node:net';
import type { Clock } from '../../../common/base/clock.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import { type Backoff, backoffMs, sleep } from '../../../common/base/scheduling/waiting.ts';
import { type Channel, type ChannelOptions, connect } from '../../../common/network/channel.ts';
import type { Transport } from '../../../common/network/transport.ts';
import { ConnectionSetup, type FailureCause } from './connection-setup.ts';
import { agreeOnVersions, type NodeConnection } from './node-connection.ts';

export interface Address {
  readonly host: string;
  readonly port: number;
}

export interface NodeAddress extends Address {
  /** The name of the listener at this address. It selects the settings for TLS and SASL. */
  readonly listener: string;
}

export interface NodeConnectorOptions {
  readonly clientId: string;
  /** Default for requests without a timeout of their own. */
  readonly requestTimeoutMs: number;
}

export interface NodeConnectorDependencies {
  readonly clock: Clock;
  readonly transport: Transport;
  /** How to connect to a listener. Default: without TLS and SASL. */
  readonly security?: (listener: string) => Pick<ChannelOptions, 'tls' | 'sasl'>;
  /** Peers at cached addresses must belong to this cluster. Empty while this node does not belong to one. */
  readonly clusterId?: () => string;
}

/** A connection that is being opened. */
export interface Attempt {
  readonly connection: Promise<NodeConnection>;
  /** Makes `connection` reject, unless it is open already. */
  stop(): void;
}

export interface LinkFailure {
  readonly cause: FailureCause;
  readonly reason: string;
}

interface Problem extends LinkFailure {
  /** Attempts in a row that reached the port but did not get a connection. */
  readonly failures: number;
  readonly nextAttemptMs: number;
}

/** Long enough for a controller election, and too short for a node to return at another address. */
const RECENT_CONTACT_MS = 3000;
const BACKOFF: Backoff = { firstMs: 20, maxMs: 1000 };
const MAX_PROBLEMS = 1000;

export class NodeConnector {
  readonly #options: NodeConnectorOptions;
  readonly #dependencies: NodeConnectorDependencies;
  readonly #attempts = new Set<AbortController>();
  readonly #channels = new Set<Channel>();
  /** By address, the oldest first. */
  readonly #problems = new BoundedMap<string, Problem>(MAX_PROBLEMS);
  /** The IP address of the most recently closed connection, by host name. */
  readonly #lastContacts = new BoundedMap<string, { readonly ip: string | undefined; readonly atMs: number }>(
    MAX_PROBLEMS,
  );
  #isClosed = false;

  constructor(options: NodeConnectorOptions, dependencies: NodeConnectorDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  /** The connection rejects with BROKER_UNREACHABLE, AUTHENTICATION_FAILED, INVALID_CONFIG or CHANNEL_CLOSED. */
  open(to: NodeAddress, timeoutMs: number, onClose?: () => void): Attempt {
    const attempt = new AbortController();
    const stop = (): void => attempt.abort(stopped(to));
    if (this.#isClosed) stop();
    const setup = new ConnectionSetup(this.#dependencies.clock, timeoutMs, (limitMs) => {
      attempt.abort(unreachable(to, `no answer within ${limitMs} ms`));
    });
    this.#attempts.add(attempt);
    const connection = this.#open(to, setup, attempt.signal, onClose).finally(() => {
      setup.end();
      this.#attempts.delete(attempt);
    });
    return { connection, stop };
  }

  async #open(
    to: NodeAddress,
    setup: ConnectionSetup,
    signal: AbortSignal,
    onClose: (() => void) | undefined,
  ): Promise<NodeConnection> {
    signal.throwIfAborted();
    const { clock } = this.#dependencies;
    const leftMs = (this.#problems.get(formatEndpoint(to))?.nextAttemptMs ?? 0) - clock.monotonicMs();
    if (leftMs > 0) {
      await sleep(clock, leftMs, { signals: [signal] });
      signal.throwIfAborted();
    }
    const startMs = clock.monotonicMs();
    try {
      // Authentication can block on something other than the peer, such as an identity provider.
      const connection = await Promise.race([this.#handshake(to, setup, signal, onClose), rejectOnAbort(signal)]);
      this.recordResponse(to);
      return connection;
    } catch (failure) {
      const error = signal.aborted ? (signal.reason as SluiceError) : beforeRequest(to, failure);
      if (!isStopped(error))
        this.#recordFailedAttempt(to, { cause: setup.causeOf(failure), reason: messageOf(error) }, startMs);
      throw error;
    }
  }

  async #handshake(
    to: NodeAddress,
    setup: ConnectionSetup,
    signal: AbortSignal,
    onClose: (() => void) | undefined,
  ): Promise<NodeConnection> {
    const { clock, transport, security } = this.#dependencies;
    const { host, port, listener } = to;
    setup.enter('tcp');
    const channel = await connect(
      // The deadline of `setup` comes first, because it records the cause.
      { ...security?.(listener), ...this.#options, host, port, connectTimeoutMs: setup.timeoutMs + 1, signal },
      { clock, transport, onPhase: (phase) => setup.enter(phase) },
    );
    const close = (): void => void channel.close(0);
    this.#channels.add(channel);
    channel.onClose(() => this.#channels.delete(channel));
    signal.addEventListener('abort', close);
    if (signal.aborted) close();
    try {
      const connection = await agreeOnVersions(channel, this.#dependencies.clusterId?.());
      channel.onClose((reason) => {
        this.#lastContacts.set(host, { ip: channel.remoteAddress, atMs: clock.monotonicMs() });
        if (reason?.code === 'REQUEST_TIMED_OUT' || reason?.code === 'MALFORMED_RESPONSE') {
          const cause = reason.code === 'REQUEST_TIMED_OUT' ? 'timeout' : 'closed';
          this.#remember(to, { cause, reason: reason.message, failures: 0, nextAttemptMs: 0 });
        }
        onClose?.();
      });
      return connection;
    } catch (error) {
      close();
      throw error;
    } finally {
      signal.removeEventListener('abort', close);
    }
  }

  /**
   * The backoff protects a peer from repeated handshakes and authentication attempts. It never delays a failover: a
   * closed port and the first failure cause no backoff, and it is measured from the start of the attempt, so it has
   * already elapsed after a timeout.
   */
  #recordFailedAttempt(to: Address, failure: LinkFailure, startMs: number): void {
    const failures = failure.cause === 'refused' ? 0 : (this.#problems.get(formatEndpoint(to))?.failures ?? 0) + 1;
    const delayMs = failures < 2 ? 0 : backoffMs(BACKOFF, failures - 1);
    this.#remember(to, { ...failure, failures, nextAttemptMs: startMs + delayMs });
  }

  #remember(to: Address, problem: Problem): void {
    const key = formatEndpoint(to);
    this.#problems.set(key, problem);
  }

  recordResponse(from: Address): void {
    if (this.#problems.size > 0) this.#problems.delete(formatEndpoint(from));
  }

  problemWith(address: Address): LinkFailure | undefined {
    return this.#problems.get(formatEndpoint(address));
  }

  isKnownAt(host: string, ip: string): boolean {
    if (isIP(host) !== 0 || host === 'localhost') return true;
    const last = this.#lastContacts.get(host);
    if (last?.ip === ip && this.#dependencies.clock.monotonicMs() - last.atMs <= RECENT_CONTACT_MS) return true;
    return [...this.#channels].some((channel) => channel.host === host && channel.remoteAddress === ip);
  }

  closeConnections(host: string, isStale: (ip: string) => boolean): void {
    for (const channel of this.#channels) {
      if (channel.host === host && isStale(channel.remoteAddress ?? '')) void channel.close();
    }
  }

  stopAttempts(): void {
    for (const attempt of this.#attempts) attempt.abort(stopped());
  }

  close(): void {
    this.#isClosed = true;
    this.stopAttempts();
    for (const channel of this.#channels) void channel.close();
  }
}

/** Whether the port is closed. The node's process is gone, unless the address is stale. */
export function isRefused(error: unknown): boolean {
  return error instanceof SluiceError && systemErrorCode(error.cause) === 'ECONNREFUSED';
}

/** The IP addresses that refused the connection. A host name can have several. */
export function refusingAddresses(error: unknown): string[] {
  const cause = error instanceof SluiceError ? error.cause : undefined;
  const attempts: unknown[] = cause instanceof AggregateError ? cause.errors : [cause];
  return attempts
    .filter((each) => systemErrorCode(each) === 'ECONNREFUSED')
    .map((each) => (each as { readonly address?: string }).address ?? '');
}

export function unreachable(to: Address, why: string, cause?: unknown): SluiceError {
  return new SluiceError(
    'BROKER_UNREACHABLE',
    `connection could not be established to the node at ${formatEndpoint(to)}: ${why}`,
    {
      retriable: true,
      cause,
    },
  );
}

const HANDSHAKE_FAILURES: ReadonlySet<string> = new Set([
  'BROKER_DISCONNECTED',
  'CHANNEL_CLOSED',
  'MALFORMED_RESPONSE',
  'REQUEST_TIMED_OUT',
]);

/**
 * Converts channel errors, which would imply that the peer may have executed the caller's request, although that
 * request was never sent.
 */
function beforeRequest(to: Address, error: unknown): unknown {
  if (!(error instanceof SluiceError) || !HANDSHAKE_FAILURES.has(error.code)) return error;
  return unreachable(to, `the handshake failed: ${error.message}`, error);
}

function stopped(to?: Address): SluiceError {
  const where = to === undefined ? '' : ` to ${formatEndpoint(to)}`;
  return new SluiceError('CHANNEL_CLOSED', `the attempt to connect${where} was stopped`, { retriable: true });
}

function isStopped(error: unknown): boolean {
  return error instanceof SluiceError && error.code === 'CHANNEL_CLOSED';
}

function rejectOnAbort(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
}
