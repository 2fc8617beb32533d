/**
 * Sends requests to the active controller: those of clients in an Envelope, and those of this broker. If this node is the
 * active controller, it handles them itself. If there is none, requests wait for a limited time.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { addressBytes } from '../../../common/base/ip-address.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { retry } from '../../../common/base/scheduling/retry.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { FRAME_PREFIX_BYTES } from '../../../common/network/frame-reader.ts';
import { alterPartition } from '../../../common/protocol/apis/alter-partition.ts';
import { brokerHeartbeat } from '../../../common/protocol/apis/broker-heartbeat.ts';
import { envelope } from '../../../common/protocol/apis/envelope.ts';
import { joinParts } from '../../../common/protocol/codec.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame } from '../../../common/protocol/frames.ts';
import type { Api, DecodedFields, Fields } from '../../../common/protocol/schema.ts';
import { encodePrincipal } from '../../../common/security/principal.ts';
import type { Connection } from '../../connections/connection.ts';
import type { ConnectionClass } from '../../connections/nodes/connection-classes.ts';
import type { NodeRequestOptions, Nodes } from '../../connections/nodes/node-client.ts';
import type { PeerVersions, RequestBody } from '../../connections/nodes/node-connection.ts';
import type { Address } from '../../connections/nodes/node-connector.ts';
import type { MetadataQuorum } from '../../metadata/quorum.ts';
import { clientAddressOf, principalOf } from '../requests/connection-principal.ts';

export interface ControllerGatewayOptions {
  readonly requestTimeoutMs: number;
  /** How long a request waits for an active controller. */
  readonly maxControllerWaitMs: number;
}

export interface ControllerGatewayDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly quorum: Pick<MetadataQuorum, 'isActiveController' | 'controllerAddress' | 'controllerProblem'>;
  /** The listeners at which the active controller is reached. They change when the metadata leaves ZooKeeper. */
  readonly controllers: () => Omit<Nodes<Address>, 'connect'>;
  /** Handles a request on this node. Neither frame has a size prefix. Resolves to undefined if the request is malformed. */
  readonly handle: (frame: Buffer) => Promise<Buffer | undefined>;
}

/** The controller authorizes a forwarded request by the principal and the address of the client. */
export type ForwardedClient = Pick<Connection, 'state' | 'remoteAddress'>;

const RETRY_MS = 50;
const CONNECTION_CLASS_BY_API: ReadonlyMap<number, ConnectionClass> = new Map([
  [brokerHeartbeat.key, 'heartbeat'],
  [alterPartition.key, 'isrChange'],
]);
const CONNECTION_CLASSES: readonly ConnectionClass[] = ['heartbeat', 'isrChange', 'controller', 'forwarding'];

export class ControllerGateway {
  readonly #options: ControllerGatewayOptions;
  readonly #dependencies: ControllerGatewayDependencies;
  /** The address of the last request. */
  #address: string | undefined;
  #isStopping = false;

  constructor(options: ControllerGatewayOptions, dependencies: ControllerGatewayDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  get isActiveController(): boolean {
    return this.#dependencies.quorum.isActiveController();
  }

  /** The versions of the active controller. Undefined if this node is the controller, or has no connection to it. */
  controllerVersions(): PeerVersions | undefined {
    const { quorum, controllers } = this.#dependencies;
    const address = this.isActiveController ? undefined : quorum.controllerAddress();
    return address === undefined ? undefined : controllers().versionsOf(address);
  }

  /**
   * Forwards the request of a client. Neither frame has a size prefix. Resolves to undefined if no controller responded in
   * time, or if this node has become the active controller. Resolves to `close` if the controller is too old for the
   * version of the request: the client then connects again and learns the versions that work now.
   */
  async forward(frame: Buffer, client: ForwardedClient): Promise<Buffer | 'close' | undefined> {
    const { requestTimeoutMs: timeoutMs, maxControllerWaitMs } = this.#options;
    const body = {
      requestData: frame,
      requestPrincipal: encodePrincipal(principalOf(client)),
      clientHostAddress: addressBytes(clientAddressOf(client)),
    };
    const deadlineMs = this.#nowMs() + maxControllerWaitMs;
    while (!this.isActiveController && !this.#isStopping && this.#nowMs() < deadlineMs) {
      try {
        const response = await this.#send(envelope, body, {
          connectionClass: 'forwarding',
          timeoutMs,
          orderKey: client,
        });
        if (response.errorCode === ErrorCode.NONE && response.responseData !== null) return response.responseData;
        if (response.errorCode === ErrorCode.UNSUPPORTED_VERSION) return 'close';
        if (response.errorCode !== ErrorCode.NOT_CONTROLLER) return undefined;
      } catch (error) {
        this.#dependencies.logger.debug('Forwarding a request to the controller failed', { reason: messageOf(error) });
      }
      // No controller can be elected for now.
      if (this.#dependencies.quorum.controllerProblem !== undefined) return undefined;
      await sleep(this.#dependencies.clock, RETRY_MS);
    }
    return undefined;
  }

  /**
   * Sends a request of this broker. Rejects with a SluiceError if there is no controller in time, or if
   * the connection closed before the response. In the second case the controller may have executed the request.
   */
  async request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    body: RequestBody<Req>,
    options: { readonly timeoutMs?: number } = {},
  ): Promise<DecodedFields<Res>> {
    const timeoutMs = options.timeoutMs ?? this.#options.requestTimeoutMs;
    const connectionClass = CONNECTION_CLASS_BY_API.get(api.key) ?? 'controller';
    const endMs = this.#nowMs() + timeoutMs;
    const deadlineMs = this.#nowMs() + Math.min(timeoutMs, this.#options.maxControllerWaitMs);
    const shouldRetry = (error: unknown) => wasNeverSent(error) && !this.#isStopping && this.#nowMs() < deadlineMs;
    return retry({ clock: this.#dependencies.clock, backoff: RETRY_MS, shouldRetry }, () => {
      if (this.isActiveController) return this.#handleHere(api, body);
      return this.#send(api, body, { connectionClass, timeoutMs: Math.max(1, Math.round(endMs - this.#nowMs())) });
    });
  }

  async #handleHere<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    request: RequestBody<Req>,
  ): Promise<DecodedFields<Res>> {
    // The request is handled locally, so use the latest version.
    const version = api.request.versions.to;
    const body = typeof request === 'function' ? request(version) : request;
    const frame = joinParts(encodeRequestFrame(api, version, { correlationId: 0, clientId: 'controller' }, body));
    const response = await this.#dependencies.handle(frame.subarray(FRAME_PREFIX_BYTES));
    if (response === undefined) throw new SluiceError('NOT_CONTROLLER', `${api.name} got no response`);
    return decodeResponseFrame(api, version, response).body;
  }

  /** Rejects with NO_CONTROLLER if there is no active controller. */
  async #send<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    body: RequestBody<Req>,
    options: NodeRequestOptions,
  ): Promise<DecodedFields<Res>> {
    const address = this.#dependencies.quorum.controllerAddress();
    if (address === undefined) {
      const reason = this.#dependencies.quorum.controllerProblem ?? 'there is no active controller at the moment';
      throw new SluiceError('NO_CONTROLLER', reason, { retriable: true });
    }
    const key = formatEndpoint(address);
    const controllers = this.#dependencies.controllers();
    // The previous controller may be hung. Disconnecting lets the requests that are waiting on it go to the new one.
    if (this.#address !== key) controllers.disconnect(CONNECTION_CLASSES);
    this.#address = key;
    return controllers.request(address, api, body, options);
  }

  #nowMs(): number {
    return this.#dependencies.clock.monotonicMs();
  }

  /** Requests that the controller has already received still get their responses. */
  stopRetries(): void {
    this.#isStopping = true;
  }

  close(): void {
    this.#isStopping = true;
    this.#dependencies.controllers().disconnect(CONNECTION_CLASSES);
  }
}

/** Returns true if the controller cannot have executed the request, so that a retry is safe. */
function wasNeverSent(error: unknown): boolean {
  return error instanceof SluiceError && ['NO_CONTROLLER', 'BROKER_UNREACHABLE', 'CHANNEL_CLOSED'].includes(error.code);
}
