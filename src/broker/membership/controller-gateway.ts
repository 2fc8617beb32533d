/**
 * Sends requests to the active controller: those of clients in an Envelope, and those of this broker. If this node is the
 * active controller, it handles them itself. If there is none, requests wait for a limited time.
 */

import type { Clock } from '../../base/clock.ts';
import { formatEndpoint } from '../../base/endpoint.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { addressBytes } from '../../base/ip-address.ts';
import type { Logger } from '../../base/logger.ts';
import type { MetadataQuorum } from '../../metadata/quorum.ts';
import type { Channel } from '../../network/channel.ts';
import type { Connection } from '../../network/connection.ts';
import { FRAME_PREFIX_BYTES } from '../../network/frame-reader.ts';
import { envelope } from '../../protocol/apis/envelope.ts';
import { joinParts } from '../../protocol/codec.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame } from '../../protocol/frames.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../protocol/schema.ts';
import { encodePrincipal } from '../../security/principal.ts';
import { principalOf } from '../requests/connection-principal.ts';

export interface ControllerGatewayOptions {
  readonly requestTimeoutMs: number;
  /** How long a request waits for an active controller. */
  readonly maxControllerWaitMs: number;
}

export interface ControllerGatewayDependencies {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly quorum: Pick<MetadataQuorum, 'isActiveController' | 'controllerAddress' | 'controllerProblem'>;
  readonly connect: (address: { readonly host: string; readonly port: number }) => Promise<Channel>;
  /** Handles a request on this node. Neither frame has a size prefix. Resolves to undefined if the request is malformed. */
  readonly handle: (frame: Buffer) => Promise<Buffer | undefined>;
}

/** The controller authorizes a forwarded request by the principal and the address of the client. */
export type ForwardedClient = Pick<Connection, 'state' | 'remoteAddress'>;

const RETRY_MS = 50;
const ENVELOPE_VERSION = envelope.request.versions.to;

export class ControllerGateway {
  readonly #options: ControllerGatewayOptions;
  readonly #dependencies: ControllerGatewayDependencies;
  #channel: { readonly address: string; readonly opening: Promise<Channel> } | undefined;
  #isStopping = false;

  constructor(options: ControllerGatewayOptions, dependencies: ControllerGatewayDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
  }

  get isActiveController(): boolean {
    return this.#dependencies.quorum.isActiveController();
  }

  /**
   * Forwards the request of a client. Neither frame has a size prefix. Resolves to undefined if no controller responded in
   * time, or if this node has become the active controller.
   */
  async forward(frame: Buffer, client: ForwardedClient): Promise<Buffer | undefined> {
    const { requestTimeoutMs: timeoutMs, maxControllerWaitMs } = this.#options;
    const body = {
      requestData: frame,
      requestPrincipal: encodePrincipal(principalOf(client)),
      clientHostAddress: addressBytes(client.remoteAddress),
    };
    const deadlineMs = this.#nowMs() + maxControllerWaitMs;
    while (!this.isActiveController && !this.#isStopping && this.#nowMs() < deadlineMs) {
      try {
        const channel = await this.#open();
        const response = await channel.request(envelope, ENVELOPE_VERSION, body, { timeoutMs });
        if (response.errorCode === ErrorCode.NONE && response.responseData !== null) return response.responseData;
        if (response.errorCode !== ErrorCode.NOT_CONTROLLER) return undefined;
      } catch (error) {
        this.#dependencies.logger.debug('Forwarding a request to the controller failed', { reason: messageOf(error) });
      }
      // No controller can be elected for now.
      if (this.#dependencies.quorum.controllerProblem !== undefined) return undefined;
      await this.#pause();
    }
    return undefined;
  }

  /**
   * Sends a request of this broker, in the latest version. Rejects with a SluiceError if there is no controller in time, or if
   * the connection closed before the response. In the second case the controller may have executed the request.
   */
  async request<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    body: EncodableFields<Req>,
    options: { readonly timeoutMs?: number } = {},
  ): Promise<DecodedFields<Res>> {
    const timeoutMs = options.timeoutMs ?? this.#options.requestTimeoutMs;
    const version = api.request.versions.to;
    const deadlineMs = this.#nowMs() + Math.min(timeoutMs, this.#options.maxControllerWaitMs);
    for (;;) {
      if (this.isActiveController) return this.#handleHere(api, version, body);
      try {
        const channel = await this.#open();
        return await channel.request(api, version, body, { timeoutMs });
      } catch (error) {
        if (!wasNeverSent(error) || this.#isStopping || this.#nowMs() >= deadlineMs) throw error;
      }
      await this.#pause();
    }
  }

  async #handleHere<Req extends Fields, Res extends Fields>(
    api: Api<Req, Res>,
    version: number,
    body: EncodableFields<Req>,
  ): Promise<DecodedFields<Res>> {
    const frame = joinParts(encodeRequestFrame(api, version, { correlationId: 0, clientId: 'controller' }, body));
    const response = await this.#dependencies.handle(frame.subarray(FRAME_PREFIX_BYTES));
    if (response === undefined) throw new SluiceError('NOT_CONTROLLER', `${api.name} got no response`);
    return decodeResponseFrame(api, version, response).body;
  }

  /** Returns the open channel to the active controller, or opens one. Rejects with NO_CONTROLLER if there is none. */
  async #open(): Promise<Channel> {
    const address = this.#dependencies.quorum.controllerAddress();
    if (address === undefined) {
      const reason = this.#dependencies.quorum.controllerProblem ?? 'there is no active controller at the moment';
      throw new SluiceError('NO_CONTROLLER', reason, { retriable: true });
    }
    const key = formatEndpoint(address);
    const known = this.#channel;
    if (known?.address === key) {
      const channel = await known.opening.catch(() => undefined);
      if (channel?.open === true) return channel;
    }
    // Another request may have replaced the channel during the await.
    if (this.#channel === known) {
      if (known !== undefined) closeQuietly(known.opening);
      this.#channel = { address: key, opening: this.#dependencies.connect(address) };
    }
    return this.#channel!.opening;
  }

  #nowMs(): number {
    return this.#dependencies.clock.monotonicMs();
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#dependencies.clock.after(RETRY_MS, resolve);
    });
  }

  /** Requests that the controller has already received still get their responses. */
  stopRetries(): void {
    this.#isStopping = true;
  }

  close(): void {
    this.#isStopping = true;
    if (this.#channel !== undefined) closeQuietly(this.#channel.opening);
  }
}

function closeQuietly(opening: Promise<Channel>): void {
  opening.then(
    (channel) => channel.close(),
    () => undefined,
  );
}

/** Returns true if the controller cannot have executed the request, so that a retry is safe. */
function wasNeverSent(error: unknown): boolean {
  return error instanceof SluiceError && ['NO_CONTROLLER', 'BROKER_UNREACHABLE', 'CHANNEL_CLOSED'].includes(error.code);
}
