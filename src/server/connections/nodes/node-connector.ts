/** Opens connections to other nodes: TCP, TLS, login and ApiVersions within one time limit. Remembers what went wrong. */
import type { Clock } from '../../../common/base/clock.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import { type Backoff, backoffMs, sleep } from '../../../common/base/scheduling/waiting.ts';
import { type Channel, type ChannelOptions, connect } from '../../../common/network/channel.ts';
import type { Transport } from '../../../common/network/transport.ts';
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
}

/** A connection that is being opened. */
export interface Attempt {
  readonly connection: Promise<NodeConnection>;
  /** Makes `connection` reject, unless it is open already. */
  stop(): void;
}

interface Problem {
  readonly reason: string;
  /** Attempts in a row that reached the port but did not get a connection. */
  readonly failures: number;
  readonly nextAttemptMs: number;
}

/** Nodes share a network that responds within milliseconds. */
const CONNECT_TIMEOUT_MS = 2000;
const BACKOFF: Backoff = { firstMs: 20, maxMs: 1000 };
const MAX_PROBLEMS = 1000;

export class NodeConnector {
  readonly #options: NodeConnectorOptions;
  readonly #dependencies: NodeConnectorDependencies;
  readonly #attempts = new Set<AbortController>();
  readonly #channels = new Set<Channel>();
  /** By address, the oldest first. */
  readonly #problems = new BoundedMap<string, Problem>(MAX_PROBLEMS);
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
    const timer = this.#dependencies.clock.after(timeoutMs, () => {
      attempt.abort(unreachable(to, `no answer within ${timeoutMs} ms`));
    });
    this.#attempts.add(attempt);
    const connection = this.#open(to, attempt.signal, onClose).finally(() => {
      timer.cancel();
      this.#attempts.delete(attempt);
    });
    return { connection, stop };
  }

  async #open(to: NodeAddress, signal: AbortSignal, onClose: (() => void) | undefined): Promise<NodeConnection> {
    signal.throwIfAborted();
    const { clock } = this.#dependencies;
    const leftMs = (this.#problems.get(formatEndpoint(to))?.nextAttemptMs ?? 0) - clock.monotonicMs();
    if (leftMs > 0) {
      await sleep(clock, leftMs, { signals: [signal] });
      signal.throwIfAborted();
    }
    const startMs = clock.monotonicMs();
    try {
      // A login can wait for something else than the peer, such as an identity provider.
      const connection = await Promise.race([this.#handshake(to, signal, onClose), rejectOnAbort(signal)]);
      this.recordResponse(to);
      return connection;
    } catch (failure) {
      const error = signal.aborted ? (signal.reason as SluiceError) : beforeRequest(to, failure);
      if (!isStopped(error)) this.#recordFailedAttempt(to, error, startMs);
      throw error;
    }
  }

  async #handshake(to: NodeAddress, signal: AbortSignal, onClose: (() => void) | undefined): Promise<NodeConnection> {
    const { clock, transport, security } = this.#dependencies;
    const { host, port, listener } = to;
    const channel = await connect(
      { ...security?.(listener), ...this.#options, host, port, connectTimeoutMs: CONNECT_TIMEOUT_MS, signal },
      { clock, transport },
    );
    const close = (): void => void channel.close(0);
    this.#channels.add(channel);
    channel.onClose(() => this.#channels.delete(channel));
    signal.addEventListener('abort', close);
    if (signal.aborted) close();
    try {
      const connection = await agreeOnVersions(channel);
      channel.onClose((reason) => {
        if (reason?.code === 'REQUEST_TIMED_OUT' || reason?.code === 'MALFORMED_RESPONSE') {
          this.#remember(to, { reason: reason.message, failures: 0, nextAttemptMs: 0 });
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
   * The backoff protects a peer from repeated handshakes and logins. It never delays a failover: a closed port and the first
   * failure cause none, and it counts from the start of the attempt, so it is over after a timeout.
   */
  #recordFailedAttempt(to: Address, error: unknown, startMs: number): void {
    const failures = isRefused(error) ? 0 : (this.#problems.get(formatEndpoint(to))?.failures ?? 0) + 1;
    const pauseMs = failures < 2 ? 0 : backoffMs(BACKOFF, failures - 1);
    this.#remember(to, { reason: messageOf(error), failures, nextAttemptMs: startMs + pauseMs });
  }

  #remember(to: Address, problem: Problem): void {
    const key = formatEndpoint(to);
    this.#problems.set(key, problem);
  }

  recordResponse(from: Address): void {
    if (this.#problems.size > 0) this.#problems.delete(formatEndpoint(from));
  }

  problemWith(address: Address): string | undefined {
    return this.#problems.get(formatEndpoint(address))?.reason;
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

/** Whether the port is closed, so the process of the node is gone. */
export function isRefused(error: unknown): boolean {
  return error instanceof SluiceError && systemErrorCode(error.cause) === 'ECONNREFUSED';
}

export function unreachable(to: Address, why: string, cause?: unknown): SluiceError {
  return new SluiceError('BROKER_UNREACHABLE', `no broker can be reached at ${formatEndpoint(to)}: ${why}`, {
    retriable: true,
    cause,
  });
}

const HANDSHAKE_FAILURES: ReadonlySet<string> = new Set([
  'BROKER_DISCONNECTED',
  'CHANNEL_CLOSED',
  'MALFORMED_RESPONSE',
  'REQUEST_TIMED_OUT',
]);

/** The errors of a channel mean that the peer may have executed the caller's request. That request was not even sent. */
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
