/** A connection to a broker, with the API versions that both sides support. */

import { type Clock, unmovedClock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import type { Channel } from '../../common/network/channel.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { sluiceQuery } from '../../common/protocol/apis/sluice-query.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../common/protocol/schema.ts';
import { type Endpoint, formatEndpoint } from '../base/bootstrap.ts';
import { clientClosed } from '../base/errors.ts';
import type { ConnectionOptions } from '../base/options.ts';
import { type BrokerVersions, HANDSHAKE_TIMEOUT_MS, HANDSHAKE_VERSIONS, requestApiVersions } from './api-versions.ts';
import { withCertificateProblem } from './certificate-errors.ts';
import type { ClientDependencies } from './dependencies.ts';
import { isRouted, MisdirectedRequests } from './misdirected-requests.ts';
import { checkClusterId, clusterToExpect, type ExpectedPeer } from './peer-check.ts';
import { notABroker } from './unreachable.ts';

export interface RequestOptions {
  readonly timeoutMs?: number;
  /** Caps the request version when later versions need fields that the caller lacks, such as a topic ID. */
  readonly atMostVersion?: number;
}

/** Errors for which falling back to another ApiVersions version would not help. */
const FINAL_FAILURES: ReadonlySet<string> = new Set(['REQUEST_TIMED_OUT', 'AUTHENTICATION_FAILED']);

/**
 * A frozen process, as on AWS Lambda, sends no keep-alive probes and does not see that its connections were closed. A request
 * on such a connection would time out, or be lost with `acks: 0`. Brokers close idle connections after 10 minutes, and AWS NAT
 * gateways after 350 s. The limit is longer than the default interval between metadata requests.
 */
const MAX_IDLE_MS = 330_000;

export class BrokerConnection {
  readonly endpoint: Endpoint;
  readonly versions: BrokerVersions;
  readonly #channel: Channel;
  readonly #clock: Clock;
  /** Wall-clock time, because the monotonic clock may stop during a freeze. */
  #lastUsedMs: number;
  readonly #misdirected = new MisdirectedRequests();
  #isRetired = false;
  #hasBrokerState = false;

  private constructor(endpoint: Endpoint, channel: Channel, versions: BrokerVersions, clock: Clock) {
    this.#clock = unmovedClock(clock);
    this.#lastUsedMs = this.#clock.wallMs();
    this.endpoint = endpoint;
    this.#channel = channel;
    this.versions = versions;
  }

  /**
   * Connects and requests the broker's API versions. Rejects with BROKER_UNREACHABLE, NOT_A_BROKER or another reason,
   * and with CLIENT_CLOSED when the signal fires before the connection is open. With `expected`, it also verifies the peer.
   */
  static async open(
    endpoint: Endpoint,
    options: ConnectionOptions & { readonly signal?: AbortSignal },
    { connect, clock }: Pick<ClientDependencies, 'connect' | 'clock'>,
    expected?: ExpectedPeer,
  ): Promise<BrokerConnection> {
    const { signal } = options;
    const verifiesPeer = expected === undefined || clusterToExpect(endpoint, expected.clusterId, clock) !== undefined;
    let failure: unknown;
    // A broker that does not support this version of ApiVersions may respond in another layout or close the
    // connection, so the next version needs a new connection.
    for (const version of HANDSHAKE_VERSIONS) {
      const channel = await connect({ ...options, host: endpoint.host, port: endpoint.port, verifiesPeer }).catch(
        (error: unknown) => {
          throw signal?.aborted === true ? clientClosed() : error;
        },
      );
      // Closes without waiting, because the broker may never respond. Only the handshake can be lost.
      const detach = signal === undefined ? undefined : onAbort(signal, () => void channel.close(0));
      let versions: BrokerVersions | undefined;
      try {
        versions = await requestApiVersions(channel, version);
        const connection = new BrokerConnection(endpoint, channel, versions, clock);
        if (expected !== undefined) {
          const body = { topics: [], allowAutoTopicCreation: false };
          const requestMetadata = () => connection.request(metadata, body, { timeoutMs: HANDSHAKE_TIMEOUT_MS });
          await checkClusterId(
            { endpoint, usesCachedAddress: connection.usesCachedAddress, requestMetadata },
            expected.clusterId,
            clock,
          );
        }
        return connection;
      } catch (error) {
        if (signal?.aborted === true) {
          await channel.close(0);
          throw clientClosed();
        }
        void channel.close();
        if (versions !== undefined) throw error;
        // With TLS 1.3, the broker rejects a client certificate only after the client considers itself connected.
        failure ??= withCertificateProblem(error, endpoint);
        if (isFinalFailure(failure)) break;
      } finally {
        detach?.();
      }
    }
    if (!(failure instanceof SluiceError) || failure.code !== 'MALFORMED_RESPONSE') throw failure;
    throw notABroker(endpoint, failure);
  }

  get usesCachedAddress(): boolean {
    return this.#channel.usesCachedAddress === true;
  }

  get usable(): boolean {
    if (!this.#channel.open || this.#isRetired) return false;
    return this.#hasBrokerState || this.hasPendingRequests || this.#clock.wallMs() - this.#lastUsedMs < MAX_IDLE_MS;
  }

  /** Marks the connection unusable so that callers open a new one. In-flight requests still complete. */
  retire(): void {
    this.#isRetired = true;
  }

  /** Whether a request has no response yet. */
  get hasPendingRequests(): boolean {
    return this.#channel.requestsInFlight > 0;
  }

  /** Size of the requests that are not written to the socket yet. */
  get queuedBytes(): number {
    return this.#channel.queuedBytes;
  }

  /**
   * Sends a request in the highest common version and resolves with the response. Rejects like `Channel.request`, and
   * with UNSUPPORTED_VERSION. Only after that error and CHANNEL_CLOSED is it certain that the broker did not process
   * the request.
   */
  request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    body: EncodableFields<Req>,
    options: RequestOptions = {},
  ): Promise<DecodedFields<Res>> {
    let version: number;
    try {
      version = this.versions.choose(api, options.atMostVersion);
    } catch (error) {
      return Promise.reject(this.versions.isController ? controllerPort(this.endpoint, api) : error);
    }
    this.#lastUsedMs = this.#clock.wallMs();
    const response = this.#channel.request(api, version, body, options);
    // The caller handles a failure.
    if (isRouted(api))
      response.then(
        (each) => this.#checkPeer(api, each),
        () => undefined,
      );
    return response;
  }

  #checkPeer(api: Api, response: object): void {
    if (this.#misdirected.suggestWrongBroker(api, response, this.#clock.monotonicMs())) this.retire();
  }

  /** Sends a request that has no response. */
  send<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    body: EncodableFields<Req>,
    options: RequestOptions = {},
  ): void {
    this.#lastUsedMs = this.#clock.wallMs();
    this.#channel.send(api, this.versions.choose(api, options.atMostVersion), body);
  }

  /** See `Channel.keepLoggedIn`. */
  keepLoggedIn(): void {
    this.#hasBrokerState = true;
    this.#channel.keepLoggedIn?.();
  }

  onClose(listener: () => void): void {
    this.#channel.onClose(listener);
  }

  /** See `Channel.close`. */
  close(timeoutMs?: number): Promise<void> {
    return this.#channel.close(timeoutMs);
  }
}

/** Sends the cheapest request that requires no permissions. */
export async function ping(connection: BrokerConnection): Promise<void> {
  await connection.request(metadata, { topics: [], allowAutoTopicCreation: false });
}

function isFinalFailure(error: unknown): boolean {
  return error instanceof SluiceError && FINAL_FAILURES.has(error.code);
}

function controllerPort(endpoint: Endpoint, api: Api): SluiceError {
  const message = `${formatEndpoint(endpoint)} is a controller listener, which does not serve ${api.name} requests`;
  return new SluiceError('UNSUPPORTED_VERSION', message, {
    remedy: 'Connect to a broker listener, that is, one not listed in controller.listener.names.',
  });
}

export function isSluice(connection: BrokerConnection): boolean {
  return connection.versions.serves(sluiceQuery);
}
