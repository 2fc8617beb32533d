/**
 * A client connection to a broker. Requests are pipelined, and responses are matched by correlation id. It does not
 * retry or reconnect: after any error the channel is closed, and its owner opens another one.
 */
import type { ConnectionOptions } from 'node:tls';
import { type Clock, nextTick, type Timer } from '../base/clock.ts';
import { formatEndpoint } from '../base/endpoint.ts';
import type { SluiceErrorCode } from '../base/error-codes.ts';
import { messageOf, SluiceError, systemErrorCode } from '../base/errors.ts';
import { IoBatch } from '../base/scheduling/io-batch.ts';
import { decodeResponseFrame, encodeRequestFrame, responseCorrelationId } from '../protocol/frames.ts';
import { UnencodableMessage, UnsupportedField } from '../protocol/message-errors.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../protocol/schema.ts';
import { type FrameAllocator, freshMemory, unpooledMemory } from './frame-memory.ts';
import { FRAME_PREFIX_BYTES, FrameReader } from './frame-reader.ts';
import type { ResolveOptions } from './host-resolver.ts';
import { MemoryBudget } from './memory-budget.ts';
import { IssuerError, logIn, type SaslLogin } from './sasl-login.ts';
import {
  type ConnectListener,
  type ConnectPhase,
  nodeTransport,
  type Transport,
  type TransportSocket,
} from './transport.ts';
import type { UpgradedConnection, UpgradeReceiver } from './upgrade.ts';

export interface ChannelOptions extends ResolveOptions {
  readonly host: string;
  readonly port: number;
  readonly clientId: string | null;
  /**
   * Default for requests without a timeout of their own. If a response does not arrive in time, the channel is closed.
   */
  readonly requestTimeoutMs: number;
  /** Default 10 s (`socket.connection.setup.timeout.ms`). As in Kafka, it does not include the DNS lookup. */
  readonly connectTimeoutMs?: number;
  /** Default 256 MiB. */
  readonly maxResponseBytes?: number;
  readonly tls?: ConnectionOptions;
  /** How to authenticate, if the broker uses SASL. */
  readonly sasl?: SaslLogin | undefined;
  /** Called between connecting and authenticating. It throws to keep the credentials from this peer. */
  readonly checkPeer?: (channel: Channel, login: SaslLogin) => void;
  /** Aborts connecting and authenticating. Ignored once the channel is open. */
  readonly signal?: AbortSignal;
}

export interface ChannelDependencies {
  readonly clock: Clock;
  readonly transport?: Transport;
  /** `handshake` starts when the socket is ready for requests. */
  readonly onPhase?: (phase: ConnectPhase | 'handshake') => void;
}

/** Observes one request, for an application that instruments its requests. */
export interface RequestTrace {
  onSent(correlationId: number): void;
  /** `bytes` is the size of the response without its length prefix. */
  onResponse?(bytes: number): void;
}

export interface ChannelRequestOptions {
  readonly timeoutMs?: number;
  readonly silenceMs?: number;
  readonly trace?: RequestTrace;
  /** Provides the memory for the response, whose byte fields are views of it. Default: new memory. */
  readonly memory?: FrameAllocator;
}

export interface Channel {
  readonly host: string;
  readonly port: number;
  /** The IP address that `host` resolved to. */
  readonly remoteAddress?: string;
  /** DNS has not confirmed the address, so the peer may belong to another cluster. */
  readonly usesCachedAddress?: boolean;
  /** False after the channel has failed or was closed. */
  readonly open: boolean;
  /** Number of requests without a response. */
  readonly requestsInFlight: number;
  /** Bytes of requests that the kernel has not taken yet. */
  readonly queuedBytes: number;
  /**
   * Sends a request and resolves with the body of its response. Rejects with a SluiceError: REQUEST_TIMED_OUT,
   * BROKER_DISCONNECTED, MALFORMED_RESPONSE or CHANNEL_CLOSED. Except for CHANNEL_CLOSED, the broker may have executed
   * the request. With `silenceMs`, the request also times out if the connection receives nothing for this time.
   */
  request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
    options?: ChannelRequestOptions,
  ): Promise<DecodedFields<Res>>;
  /** Sends a request without a response (Produce with acks=0). Throws CHANNEL_CLOSED. */
  send<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
    trace?: RequestTrace,
  ): void;
  /** Calls `listener` once when the channel closes, or at once if it is closed. The reason is undefined after `close`. */
  onClose(listener: (reason: SluiceError | undefined) => void): void;
  /**
   * Rejects the requests in flight, sends the bytes that were written, and closes the connection. Waits for the broker
   * to close its side, for one second or `timeoutMs`, whichever is shorter.
   */
  close(timeoutMs?: number): Promise<void>;
  /**
   * For a channel that has state on the broker. It reauthenticates (KIP-368) before its SASL session expires, instead
   * of closing.
   */
  keepLoggedIn?(): void;
  /** Passes all later bytes to `receiver`. The channel must be open, and have no request in flight. */
  upgrade?(receiver: UpgradeReceiver): UpgradedConnection<Buffer>;
}

const CONNECT_TIMEOUT_MS = 10_000;
/** glibc waits 5 s for each DNS server, and tries at most three. */
const LOOKUP_TIMEOUT_MS = 15_000;
/**
 * The timeout for a token function. Applications set the other timeouts too low for an identity provider, or disable
 * them.
 */
const CREDENTIALS_TIMEOUT_MS = 30_000;
const MAX_RESPONSE_BYTES = 268_435_456;
/**
 * The socket reads responses up to this size directly into their memory. Otherwise the first quarter of each fetch response
 * would be copied twice and leave garbage.
 */
const EAGER_RESPONSE_BYTES = 16 * 1024 * 1024;
/** How long `close` waits for the broker to close its side. */
const CLOSE_TIMEOUT_MS = 1_000;
const MAX_CORRELATION_ID = 2 ** 31 - 1;

/** A SASL session can expire. Its channel is replaced earlier, after this share of the session's lifetime. */
const SESSION_LIFETIME_SHARE = 0.85;

/**
 * Opens a channel. Rejects with SluiceError BROKER_UNREACHABLE, whose cause is the system's error, or with
 * AUTHENTICATION_FAILED.
 */
export async function connect(options: ChannelOptions, dependencies: ChannelDependencies): Promise<Channel> {
  const channel = await openChannel(options, dependencies);
  const { sasl, signal } = options;
  if (sasl === undefined) return channel;
  signal?.addEventListener('abort', channel.stopConnecting);
  if (signal?.aborted === true) channel.stopConnecting();
  try {
    options.checkPeer?.(channel, sasl);
    await channel.logIn(sasl);
    return channel;
  } catch (error) {
    void channel.close();
    throw error;
  } finally {
    signal?.removeEventListener('abort', channel.stopConnecting);
  }
}

function openChannel(options: ChannelOptions, dependencies: ChannelDependencies): Promise<BrokerChannel> {
  return new Promise((resolve, reject) => {
    const channel: BrokerChannel = new BrokerChannel(options, dependencies, (error) => {
      if (error === undefined) resolve(channel);
      else reject(error);
    });
  });
}

interface PendingRequest {
  readonly correlationId: number;
  readonly apiName: string;
  readonly sentMs: number;
  readonly timeoutMs: number;
  readonly silenceMs: number;
  readonly memory: FrameAllocator | undefined;
  /** Decodes the response and resolves the request. Throws if it is malformed. */
  accept(frame: Buffer): void;
  reject(error: SluiceError): void;
}

/** Fetched records can wait for a paused partition or a slow handler for any length of time. */
function memoryFor(request: PendingRequest | undefined): FrameAllocator {
  const hasRecords = request?.apiName === 'Fetch' || request?.apiName === 'ShareFetch';
  return request?.memory ?? (hasRecords ? unpooledMemory : freshMemory);
}

class BrokerChannel implements Channel {
  readonly host: string;
  readonly port: number;
  readonly #options: ChannelOptions;
  readonly #clock: Clock;
  readonly #socket: TransportSocket;
  readonly #received = new MemoryBudget(-1);
  readonly #reader: FrameReader;
  readonly #uncork = (): void => this.#uncorkSocket();
  readonly stopConnecting = (): void => {
    const error = this.#unreachable('the connection attempt was aborted');
    this.#fail(error);
    this.#stopAuthentication?.(error);
  };
  /** Aborts authentication, even while it is waiting for a token. */
  #stopAuthentication: ((error: SluiceError) => void) | undefined;
  #settleConnect: ((error?: SluiceError) => void) | undefined;
  #connectTimer: Timer | undefined;
  #state: 'connecting' | 'open' | 'closing' | 'closed' = 'connecting';
  #reason: SluiceError | undefined;
  #isRetired = false;
  #reauthenticates = false;
  #sessionTimer: Timer | undefined;
  /**
   * Set during reauthentication. Requests wait for it, because the broker accepts no other requests in the meantime.
   */
  #reauthentication: Promise<void> | undefined;
  #receiver: Pick<UpgradeReceiver, 'onData' | 'readInto'> | undefined;
  #closeListeners: ((reason: SluiceError | undefined) => void)[] = [];
  readonly #gone = Promise.withResolvers<void>();
  #pending: PendingRequest[] = [];
  #nextCorrelationId = 0;
  /** Time of the last received bytes. */
  #lastReceivedMs = 0;
  #isCorked = false;
  /** Set while the broker throttles this client. `held` has the requests to send when the throttle time ends. */
  #throttle:
    | { readonly untilMs: number; readonly timer: Timer; readonly held: Buffer[]; heldBytes: number }
    | undefined;
  /** The only timer, for the earliest deadline of all requests. */
  #deadline: { readonly timer: Timer; readonly atMs: number } | undefined;

  constructor(options: ChannelOptions, deps: ChannelDependencies, settle: (error?: SluiceError) => void) {
    this.#options = options;
    this.host = options.host;
    this.port = options.port;
    this.#clock = deps.clock;
    const maxBytes = options.maxResponseBytes ?? MAX_RESPONSE_BYTES;
    const limits = { minBytes: FRAME_PREFIX_BYTES, maxBytes: () => maxBytes, eagerBytes: EAGER_RESPONSE_BYTES };
    // Responses arrive in the order of their requests.
    const take = (bytes: number): Buffer => memoryFor(this.#pending[0]).take(bytes);
    this.#reader = new FrameReader(limits, this.#received, { take });
    this.#settleConnect = settle;
    this.#armConnectTimer('tcp');
    const { signal } = options;
    this.#socket = (deps.transport ?? nodeTransport).connect(options, this.#listener(deps));
    signal?.addEventListener('abort', this.stopConnecting);
    if (signal?.aborted === true) this.stopConnecting();
  }

  #armConnectTimer(phase: 'dns' | 'tcp'): void {
    const { connectTimeoutMs = CONNECT_TIMEOUT_MS } = this.#options;
    const timeoutMs = phase === 'dns' ? Math.max(LOOKUP_TIMEOUT_MS, connectTimeoutMs) : connectTimeoutMs;
    this.#connectTimer?.cancel();
    this.#connectTimer = this.#clock.after(timeoutMs, () => {
      if (phase === 'tcp') return this.#fail(this.#unreachable(`no answer within ${timeoutMs} ms`));
      const cause = Object.assign(new Error(`the DNS lookup timed out after ${timeoutMs} ms`), { code: 'EAI_AGAIN' });
      this.#fail(this.#unreachable(cause.message, cause));
    });
  }

  get remoteAddress(): string {
    return this.#socket.remoteAddress;
  }

  get usesCachedAddress(): boolean {
    return this.#socket.usesCachedAddress === true;
  }

  get open(): boolean {
    return this.#state === 'open' && !this.#isRetired;
  }

  keepLoggedIn(): void {
    this.#reauthenticates = true;
  }

  async logIn(sasl: SaslLogin): Promise<void> {
    const { host, port } = this;
    const timer = this.#clock.every(CREDENTIALS_TIMEOUT_MS, () => {
      // Requests have their own time limit.
      if (this.#pending.length > 0) return;
      const message = `the credentials function for ${sasl.mechanism} did not return within ${CREDENTIALS_TIMEOUT_MS} ms`;
      this.#stopAuthentication?.(new IssuerError('REQUEST_TIMED_OUT', message, { retriable: true }));
    });
    try {
      const lifetimeMs = await new Promise<number>((resolve, reject) => {
        this.#stopAuthentication = reject;
        logIn({ host, port, request: (...call) => this.#request(...call) }, sasl).then(resolve, reject);
      });
      this.#onAuthenticated(sasl, lifetimeMs);
    } finally {
      timer.cancel();
    }
  }

  /** `lifetimeMs` is 0 if the session has no limit. */
  #onAuthenticated(sasl: SaslLogin, lifetimeMs: number): void {
    if (lifetimeMs <= 0 || !this.open) return;
    this.#sessionTimer = this.#clock.after(SESSION_LIFETIME_SHARE * lifetimeMs, () => {
      if (this.#reauthenticates) this.#reauthentication = this.#reauthenticate(sasl);
      else this.#retire();
    });
  }

  async #reauthenticate(sasl: SaslLogin): Promise<void> {
    try {
      await this.logIn(sasl);
    } catch {
      // If the failure persists, the next channel reports it when it authenticates.
      this.#retire();
    }
    this.#reauthentication = undefined;
  }

  /** Sends no further request, and closes after the responses to those in flight. The owner opens another channel. */
  #retire(): void {
    this.#isRetired = true;
    if (this.#pending.length === 0) void this.close();
  }

  get requestsInFlight(): number {
    return this.#pending.length;
  }

  get queuedBytes(): number {
    return this.#socket.writableLength + (this.#throttle?.heldBytes ?? 0);
  }

  request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
    options?: ChannelRequestOptions,
  ): Promise<DecodedFields<Res>> {
    if (this.#reauthentication === undefined) return this.#request(api, version, body, options);
    return this.#reauthentication.then(() => this.#request(api, version, body, options));
  }

  #request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
    options: ChannelRequestOptions = {},
  ): Promise<DecodedFields<Res>> {
    if (!this.open) return Promise.reject(this.#closedError());
    const { timeoutMs = this.#options.requestTimeoutMs, silenceMs = Number.POSITIVE_INFINITY, trace, memory } = options;
    return new Promise((resolve, reject) => {
      const correlationId = this.#write(api, version, body, this.#pending.length === 0);
      trace?.onSent(correlationId);
      const sentMs = Math.max(this.#clock.monotonicMs(), this.#throttle?.untilMs ?? 0);
      const accept = (frame: Buffer): void => {
        const response = decodeResponseFrame(api, version, frame).body;
        this.#pause((response as { readonly throttleTimeMs?: number }).throttleTimeMs ?? 0);
        resolve(response);
        trace?.onResponse?.(frame.length);
      };
      this.#pending.push({ correlationId, apiName: api.name, sentMs, timeoutMs, silenceMs, memory, accept, reject });
      this.#armDeadline(sentMs + Math.min(timeoutMs, silenceMs));
    });
  }

  send<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
    trace?: RequestTrace,
  ): void {
    if (!this.open) throw this.#closedError();
    const correlationId = this.#write(api, version, body);
    trace?.onSent(correlationId);
  }

  onClose(listener: (reason: SluiceError | undefined) => void): void {
    if (this.#state === 'closing' || this.#state === 'closed') listener(this.#reason);
    else this.#closeListeners.push(listener);
  }

  close(timeoutMs: number = Infinity): Promise<void> {
    if (this.#state === 'open') {
      this.#sendHeld();
      this.#shut(undefined, this.#closedError());
      this.#uncorkSocket();
      this.#socket.end();
      const timer = this.#clock.after(Math.min(CLOSE_TIMEOUT_MS, timeoutMs), () => this.#socket.destroy());
      void this.#gone.promise.then(() => timer.cancel());
    }
    return this.#gone.promise;
  }

  upgrade(receiver: UpgradeReceiver): UpgradedConnection<Buffer> {
    const socket = this.#socket;
    const ioBatch = IoBatch.of(this.#clock);
    const read = (chunk: Buffer): void => {
      try {
        receiver.onData(chunk);
      } catch (error) {
        this.#fail(this.#error('MALFORMED_RESPONSE', `sent an invalid frame: ${messageOf(error)}`, false, error));
      }
    };
    this.#receiver = { onData: (chunk) => ioBatch.read(read, chunk), readInto: () => receiver.readInto?.() };
    this.onClose((reason) => receiver.onClose(reason?.code === 'MALFORMED_RESPONSE' ? reason : undefined));
    void this.#gone.promise.then(() => receiver.onSocketClosed?.());
    return {
      queuedBytes: () => socket.writableLength,
      send: (parts) => {
        if (this.#state !== 'open') return;
        const bytes = parts.length === 1 ? parts[0]! : Buffer.concat(parts);
        const taken = socket.writeNow?.(bytes, 0, bytes.length) ?? 0;
        if (taken < bytes.length) socket.write(bytes.subarray(taken));
      },
      close: () => this.#fail(this.#closedError()),
    };
  }

  /**
   * Encodes the request first, so that an invalid body leaves the channel intact. Returns the correlation ID. `isAlone`
   * means that no other request is in flight, so this one is sent without waiting to be coalesced.
   */
  #write<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
    isAlone = false,
  ): number {
    const correlationId = this.#nextCorrelationId;
    const frame = this.#encode(api, version, correlationId, body);
    this.#nextCorrelationId = correlationId === MAX_CORRELATION_ID ? 0 : correlationId + 1;
    if (this.#throttle !== undefined) {
      this.#throttle.held.push(...frame);
      for (const { length } of frame) this.#throttle.heldBytes += length;
    } else if (isAlone && frame.length === 1) this.#sendNow(frame[0]!);
    else this.#send(frame);
    return correlationId;
  }

  /** Bypasses the Node.js stream, which saves about 3% of the CPU time of a small Produce request. */
  #sendNow(bytes: Buffer): void {
    const taken = this.#socket.writeNow?.(bytes, 0, bytes.length) ?? 0;
    if (taken < bytes.length) this.#send([bytes.subarray(taken)]);
  }

  #send(frames: readonly Buffer[]): void {
    if (!this.#isCorked) {
      // Requests of the same turn of the event loop are sent with one system call.
      this.#isCorked = true;
      this.#socket.cork();
      nextTick(this.#uncork);
    }
    for (const bytes of frames) this.#socket.write(bytes);
  }

  /** The broker mutes a client that exceeds its quota for this long, so a request would only time out (KIP-219). */
  #pause(throttleTimeMs: number): void {
    if (throttleTimeMs <= 0) return;
    const untilMs = this.#clock.monotonicMs() + throttleTimeMs;
    if (this.#throttle !== undefined && this.#throttle.untilMs >= untilMs) return;
    this.#throttle?.timer.cancel();
    const timer = this.#clock.after(throttleTimeMs, () => this.#sendHeld(), { keepsProcessAlive: false });
    const { held, heldBytes } = this.#throttle ?? { held: [], heldBytes: 0 };
    this.#throttle = { untilMs, timer, held, heldBytes };
  }

  #sendHeld(): void {
    const throttle = this.#throttle;
    this.#throttle = undefined;
    throttle?.timer.cancel();
    if (throttle !== undefined && throttle.held.length > 0) this.#send(throttle.held);
  }

  #encode<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    correlationId: number,
    body: EncodableFields<Req>,
  ): ReturnType<typeof encodeRequestFrame> {
    try {
      return encodeRequestFrame(api, version, { correlationId, clientId: this.#options.clientId }, body);
    } catch (error) {
      if (!(error instanceof UnencodableMessage)) throw error;
      if (!(error instanceof UnsupportedField)) {
        throw new SluiceError('INVALID_ARGUMENT', `a value does not fit into a ${api.name} request: ${error.message}`, {
          cause: error,
        });
      }
      throw new SluiceError(
        'UNSUPPORTED_VERSION',
        `an option of ${api.name} is not offered by this cluster: ${error.message}`,
        {
          remedy: 'Upgrade the broker, or remove this option.',
          cause: error,
        },
      );
    }
  }

  #uncorkSocket(): void {
    if (!this.#isCorked) return;
    this.#isCorked = false;
    this.#socket.uncork();
  }

  #listener({ onPhase }: ChannelDependencies): ConnectListener {
    return {
      onPhase: (phase) => {
        if (phase !== 'tls') this.#armConnectTimer(phase);
        onPhase?.(phase);
      },
      onConnect: () => {
        onPhase?.('handshake');
        this.#onConnect();
      },
      onData: (chunk) => this.#onData(chunk),
      readInto: () => (this.#receiver ?? this.#reader).readInto?.(),
      onEnd: () => this.#fail(this.#error('BROKER_DISCONNECTED', 'closed the connection', true)),
      onDrain: () => undefined,
      onClose: (error) => {
        const why = error === undefined ? 'closed the connection' : `dropped the connection: ${describe(error)}`;
        if (this.#state === 'connecting') this.#fail(this.#unreachable(describe(error), error));
        else this.#fail(this.#error('BROKER_DISCONNECTED', why, true, error));
        this.#state = 'closed';
        this.#reader.discard();
        this.#gone.resolve();
      },
    };
  }

  #onConnect(): void {
    if (this.#state !== 'connecting') return;
    this.#state = 'open';
    this.#endConnecting();
  }

  #endConnecting(error?: SluiceError): void {
    this.#connectTimer?.cancel();
    this.#options.signal?.removeEventListener('abort', this.stopConnecting);
    this.#settleConnect?.(error);
    this.#settleConnect = undefined;
  }

  #onData(chunk: Buffer): void {
    if (this.#state !== 'open') return;
    if (this.#receiver !== undefined) {
      this.#receiver.onData(chunk);
      return;
    }
    this.#lastReceivedMs = this.#clock.monotonicMs();
    this.#reader.push(chunk);
    try {
      for (let frame = this.#reader.next(); frame !== undefined; frame = this.#reader.next()) {
        this.#received.release(frame.length + FRAME_PREFIX_BYTES);
        this.#onResponse(frame);
        if (this.#state !== 'open') return;
      }
      this.#reader.settle();
    } catch (error) {
      this.#fail(this.#error('MALFORMED_RESPONSE', `sent an invalid response: ${messageOf(error)}`, false, error));
    }
  }

  #onResponse(frame: Buffer): void {
    const request = this.#pending[0];
    const correlationId = responseCorrelationId(frame);
    if (request === undefined) throw new Error(`correlation id ${correlationId} does not match any request`);
    if (correlationId !== request.correlationId) {
      throw new Error(`correlation id ${correlationId} instead of ${request.correlationId}`);
    }
    request.accept(frame);
    this.#pending.shift();
    if (this.#isRetired && this.#pending.length === 0) void this.close();
  }

  /** Closes the channel after an error and rejects all requests with its reason. */
  #fail(reason: SluiceError): void {
    if (this.#state === 'closing' || this.#state === 'closed') return;
    this.#shut(reason, reason);
    this.#socket.destroy();
  }

  #shut(reason: SluiceError | undefined, forRequests: SluiceError): void {
    this.#state = 'closing';
    this.#reason = reason;
    this.#sessionTimer?.cancel();
    this.#deadline?.timer.cancel();
    this.#throttle?.timer.cancel();
    this.#endConnecting(forRequests);
    // Initial authentication is left running, because the reason it cannot get a token is more useful than the broker's
    // disconnect.
    if (this.#reauthentication !== undefined) this.#stopAuthentication?.(forRequests);
    const pending = this.#pending;
    this.#pending = [];
    for (const request of pending) request.reject(forRequests);
    for (const listener of this.#closeListeners.splice(0)) listener(reason);
  }

  #armDeadline(atMs: number): void {
    if (this.#deadline !== undefined && this.#deadline.atMs <= atMs) return;
    this.#deadline?.timer.cancel();
    const timer = this.#clock.after(atMs - this.#clock.monotonicMs(), () => this.#onDeadline());
    this.#deadline = { timer, atMs };
  }

  /** The request that armed this timer has usually been answered by now, so look for the next deadline. */
  #onDeadline(): void {
    this.#deadline = undefined;
    const nowMs = this.#clock.monotonicMs();
    let nextMs = Number.POSITIVE_INFINITY;
    for (const { apiName, sentMs, timeoutMs, silenceMs } of this.#pending) {
      const atMs = Math.min(sentMs + timeoutMs, Math.max(sentMs, this.#lastReceivedMs) + silenceMs);
      if (atMs <= nowMs) {
        const limitMs = atMs === sentMs + timeoutMs ? timeoutMs : silenceMs;
        const what = `did not answer ${apiName} within ${limitMs} ms`;
        this.#fail(this.#error('REQUEST_TIMED_OUT', what, true));
        return;
      }
      nextMs = Math.min(nextMs, atMs);
    }
    if (nextMs !== Number.POSITIVE_INFINITY) this.#armDeadline(nextMs);
  }

  #unreachable(why: string, cause?: Error): SluiceError {
    return new SluiceError(
      'BROKER_UNREACHABLE',
      `connection could not be established to the node at ${formatEndpoint(this)}: ${why}`,
      {
        retriable: true,
        cause,
        remedy:
          'Check that the address is correct, that a broker is running there, and that no firewall blocks the connection.',
      },
    );
  }

  #error(code: SluiceErrorCode, what: string, retriable: boolean, cause?: unknown): SluiceError {
    return new SluiceError(code, `the broker at ${formatEndpoint(this)} ${what}`, { retriable, cause });
  }

  #closedError(): SluiceError {
    const message = `the channel to ${formatEndpoint(this)} is closed`;
    return new SluiceError('CHANNEL_CLOSED', message, { retriable: true, cause: this.#reason });
  }
}

/** An AggregateError for several addresses has a code but no message. */
function describe(error: Error | undefined): string {
  if (error === undefined) return 'the connection was closed';
  return error.message === '' ? (systemErrorCode(error) ?? error.name) : error.message;
}
