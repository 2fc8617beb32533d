/**
 * Turns a request frame into a response: decodes the request, finds its handler, and encodes the result. Like Kafka, it closes
 * the connection after a malformed request or an unsupported version. Only ApiVersions gets a response in that case, because
 * clients use it to find a supported version.
 */

import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { ReplyPart } from '../../../common/base/files/file-region.ts';
import type { LogFields, Logger } from '../../../common/base/logging/logger.ts';
import { clipText } from '../../../common/base/text/clip-text.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { FRAME_PREFIX_BYTES } from '../../../common/network/frame-reader.ts';
import { apiVersions } from '../../../common/protocol/apis/api-versions.ts';
import { produce } from '../../../common/protocol/apis/produce.ts';
import { decoderFor, joinParts } from '../../../common/protocol/codec.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import {
  decodeRequestHeader,
  decodeResponseFrame,
  encodeRequestFrame,
  encodeResponseFrame,
  type RequestHeader,
} from '../../../common/protocol/frames.ts';
import { TooManyElements } from '../../../common/protocol/message-errors.ts';
import { MAX_REQUEST_ELEMENTS, Reader } from '../../../common/protocol/reader.ts';
import { includesVersion } from '../../../common/protocol/versions.ts';
import { type Access, FULL_ACCESS } from '../../../common/security/access.ts';
import type { Connection, RequestHandler } from '../../connections/connection.ts';
import type { Reply } from '../../connections/reply-queue.ts';
import type { Replicas } from '../../replication/replicas.ts';
import type { Rejections } from '../../system/rejections.ts';
import type { RequestAudit } from '../audit/request-audit.ts';
import type { ClientQuotas, RequestUsage } from '../quotas/client-quotas.ts';
import { throttleOnArrival, throttleResponse, throttleWrite } from '../quotas/throttle-response.ts';
import { cancellationOf } from './cancellation.ts';
import { checkPermissions, merge } from './check-permissions.ts';
import { type DecodedRequests, MAX_SMALL_ELEMENTS } from './decoded-requests.ts';
import { tooManyElements } from './element-limit.ts';
import { errorResponse } from './error-response.ts';
import { type CheckedRequest, CLOSE, type Handler, NO_REPLY, type Outcome, type RequestContext } from './handler.ts';
import type { HandlerFailures } from './handler-failures.ts';
import { type ListenerRoles, serves } from './listener-apis.ts';
import { peerRoleOf } from './peer-role.ts';
import { hasError, type RequestErrors } from './request-errors.ts';
import type { ServingGate } from './serving-gate.ts';

export { DecodedRequests } from './decoded-requests.ts';

/** Forwards requests that only the active controller can handle. */
export interface ControllerForwarder {
  readonly isActiveController: boolean;
  /** Neither frame has a size prefix. `client` sent the request. Resolves to undefined if no controller responded. */
  forward(frame: Buffer, client: Connection): Promise<Buffer | 'close' | undefined>;
}

export interface DispatchDependencies {
  readonly logger: Logger;
  readonly failures: HandlerFailures;
  /** Default: errors are not counted. */
  readonly errors?: RequestErrors | undefined;
  readonly rejections?: Rejections;
}

export interface RequestInterceptor {
  /** False while there is nothing to intercept. */
  readonly isActive: boolean;
  /**
   * Called with each request and its API name before the handler. Returns undefined to let the request proceed
   * normally.
   */
  intercept(name: string, request: DecodedRequest, route: Route): Promise<Reply> | undefined;
}

/** Handles a request as usual. */
export type Route = (request: DecodedRequest) => Reply | Promise<Reply>;

export interface AccessControl {
  accessOf(connection: Connection): Access;
  /** Requests can name topics by id, but ACLs have names. */
  topicName(id: Uuid): string | undefined;
}

export interface Authenticator {
  /** Handles a message that has no request header. Undefined if the frame is a request. */
  handleBareMessage(frame: Buffer, connection: Connection): Promise<Reply> | undefined;
  hasExpired(connection: Connection): boolean;
}

export interface DispatchOptions {
  readonly authenticator?: Authenticator;
  /** Default: every listener serves every API. */
  readonly rolesOf?: (listener: string) => ListenerRoles;
  /** Default: every client may do everything. */
  readonly accessControl?: AccessControl;
  /** Default: changes are not recorded. */
  readonly audit?: RequestAudit | undefined;
  /** Default: clients have no quotas. */
  readonly quotas?: ClientQuotas;
  /** The array elements in a client's request. Default: MAX_REQUEST_ELEMENTS. */
  readonly maxElements?: number;
  /** Default: decoded requests are not charged to a budget. */
  readonly decodedRequests?: DecodedRequests;
  /** Only for tests of clients. */
  readonly interceptor?: RequestInterceptor;
  /** Default: this broker handles all requests. */
  readonly controllerGateway?: ControllerForwarder;
  /** Default: requests do not wait. */
  readonly servingGate?: ServingGate;
  /** Default: all logs are open. */
  readonly replicas?: Pick<Replicas, 'hasUnopened' | 'untilOpen'>;
  /** Returns why the controller cannot change metadata now. Clients get this text as the error message. */
  readonly controllerProblem?: () => string | undefined;
}

export function createDispatch(
  handlers: readonly Handler[],
  dependencies: DispatchDependencies,
  options: DispatchOptions = {},
): RequestHandler {
  const dispatch = new Dispatch(handlers, dependencies, options);
  return (frame, connection) => dispatch.handleFrame(frame, connection);
}

const NO_BYTES = Buffer.alloc(0);
const MAX_CONTROLLER_CHANGES = 2;

type Values = Readonly<Record<string, unknown>>;

export interface DecodedRequest {
  readonly handler: Handler;
  readonly header: RequestHeader;
  readonly body: unknown;
  /** Empty after the handler has released the request. */
  frame: Buffer;
  readonly connection: Connection;
  readonly usage: RequestUsage | undefined;
}

class Dispatch {
  readonly #handlersByKey: ReadonlyMap<number, Handler>;
  readonly #dependencies: DispatchDependencies;
  readonly #options: DispatchOptions;
  readonly #isFlexible = (apiKey: number, apiVersion: number): boolean | undefined => {
    const api = this.#handlersByKey.get(apiKey)?.api;
    return api === undefined ? undefined : includesVersion(api.request.flexible, apiVersion);
  };
  readonly #routeIntercepted: Route = (request) => this.#route(request);

  constructor(handlers: readonly Handler[], dependencies: DispatchDependencies, options: DispatchOptions) {
    this.#handlersByKey = new Map(handlers.map((handler) => [handler.api.key, handler]));
    this.#dependencies = dependencies;
    this.#options = options;
  }

  handleFrame(frame: Buffer, connection: Connection): Reply | Promise<Reply> {
    const { authenticator, rolesOf, decodedRequests } = this.#options;
    const bareReply = connection.authenticated ? undefined : authenticator?.handleBareMessage(frame, connection);
    if (bareReply !== undefined) return bareReply;
    let request: DecodedRequest;
    let chargedElements: number;
    try {
      const header = decodeRequestHeader(frame, this.#isFlexible);
      const handler = this.#handlersByKey.get(header.apiKey);
      if (handler === undefined) return this.#closeConnection(connection, `API key ${header.apiKey} is not supported`);
      const { api } = handler;
      if (rolesOf !== undefined && !serves(rolesOf(connection.listenerName), handler)) {
        const role = handler.traits.interBroker === true ? 'controller' : 'broker';
        return this.#closeConnection(connection, `${api.name} must be sent to a ${role} listener`);
      }
      if (!includesVersion(api.request.versions, header.apiVersion)) {
        if (api.key === apiVersions.key) return unsupportedApiVersions(header);
        const reason = `${api.name} version ${header.apiVersion} is not supported`;
        const fields = { clientId: clipText(header.clientId ?? ''), remedy: versionRemedy(api, header.apiVersion) };
        return this.#closeConnection(connection, reason, fields);
      }
      if (!connection.authenticated && handler.traits.beforeAuthentication !== true) {
        return this.#closeConnection(connection, `${api.name} before authentication`);
      }
      if (handler.traits.beforeAuthentication !== true && authenticator?.hasExpired(connection) === true) {
        return this.#closeConnection(connection, 'the SASL session expired without re-authentication');
      }
      const decoded = this.#decodeBody(handler, header, frame, connection);
      if (decoded === 'close') return decoded;
      if (decoded === 'later') return decodedRequests!.defer(connection, () => this.handleFrame(frame, connection));
      const { body } = decoded;
      chargedElements = decoded.chargedElements;
      request = { handler, header, body, frame, connection, usage: this.#usageOf(handler, header, connection) };
    } catch (error) {
      return this.#closeConnection(connection, `malformed request: ${messageOf(error)}`);
    }
    if (!this.#admits(request)) return 'close';
    const reply = this.#begin(request);
    decodedRequests?.charge(chargedElements, reply);
    return reply;
  }

  /** Returns `later` if the heap has no room for the request now, and `close` if it has too many elements. Throws MalformedMessage. */
  #decodeBody(
    handler: Handler,
    header: RequestHeader,
    frame: Buffer,
    connection: Connection,
  ): { readonly body: unknown; readonly chargedElements: number } | 'later' | 'close' {
    const { api, traits } = handler;
    const { decodedRequests } = this.#options;
    // Requests to and from controllers may describe the whole cluster. A follower's Fetch lists only hosted partitions.
    const maxElements = (traits.interBroker ? undefined : this.#options.maxElements) ?? MAX_REQUEST_ELEMENTS;
    const isCharged = decodedRequests?.covers(handler, connection) === true;
    const mustBeSmall = isCharged && decodedRequests.isFull;
    const limit = mustBeSmall ? MAX_SMALL_ELEMENTS : maxElements;
    const reader = new Reader(frame, header.bodyAt, frame.length, limit);
    try {
      const body = decoderFor(api.request, header.apiVersion)(reader);
      return { body, chargedElements: isCharged ? limit - reader.elementsLeft : 0 };
    } catch (error) {
      if (!(error instanceof TooManyElements)) throw error;
      if (mustBeSmall) return 'later';
      const rejection = tooManyElements(api.name, connection.remoteAddress, maxElements);
      this.#dependencies.rejections?.record(rejection);
      this.#closeConnection(connection, rejection.reason);
      return 'close';
    }
  }

  #admits({ handler, body, connection, usage }: DecodedRequest): boolean {
    if (connection.admitAs === undefined || !connection.authenticated) return true;
    const role = peerRoleOf(handler, body, this.#options.accessControl?.accessOf(connection) ?? FULL_ACCESS);
    if (role === 'node') usage?.exempt();
    return role === 'unknown' || connection.admitAs(role);
  }

  #begin(request: DecodedRequest): Reply | Promise<Reply> {
    const { interceptor, audit } = this.#options;
    const { connection, usage, frame, header, body } = request;
    const { api } = request.handler;
    if (usage !== undefined) {
      // As in Kafka, the time of requests without a response does not count.
      if (expectsNoResponse(request)) usage.exempt();
      throttleWrite(connection, usage, api.key, frame.length);
    }
    const reply = interceptor?.intercept(api.name, request, this.#routeIntercepted) ?? this.#route(request);
    if (usage !== undefined) throttleOnArrival(connection, usage, usage.countTime());
    return audit?.covers(api) === true ? audit.follow({ api, header, body, connection }, reply) : reply;
  }

  /** Only clients have quotas: a throttled broker could be fenced. */
  #usageOf({ traits }: Handler, { clientId }: RequestHeader, connection: Connection): RequestUsage | undefined {
    if (traits.interBroker === true || !connection.authenticated) return undefined;
    return this.#options.quotas?.usageOf(connection, clientId ?? '');
  }

  /** Waits until the broker serves clients if the API requires it. Then handles or forwards the request. */
  #route(request: DecodedRequest): Reply | Promise<Reply> {
    const { traits } = request.handler;
    const { servingGate, controllerGateway, accessControl } = this.#options;
    if (servingGate?.isOpen === false && traits.interBroker !== true && traits.skipsServingGate !== true) {
      return servingGate.pass().then((isOpen) => (isOpen ? this.#route(request) : 'close'));
    }
    if (traits.forController !== true || traits.handlesLocally?.(request.body as never) === true)
      return this.#handle(request);
    // Without a gateway, the request was forwarded by a node that has already checked it.
    const check = controllerGateway === undefined ? undefined : traits.checkBeforeForwarding;
    const checking = check?.(request.body as never, accessControl?.accessOf(request.connection) ?? FULL_ACCESS);
    return checking === undefined ? this.#toController(request) : this.#toControllerAfter(checking, request);
  }

  /** The controller gets only those parts of the request that have passed the check. */
  async #toControllerAfter(checking: Promise<CheckedRequest>, request: DecodedRequest): Promise<Reply> {
    const { api } = request.handler;
    const { header } = request;
    try {
      const { request: body, denied } = await checking;
      if (denied === undefined) return await this.#toController(request);
      if (body === undefined) return this.#encode(request, denied);
      const frame = withoutSize(encodeRequestFrame(api, header.apiVersion, header, body as Values));
      const reply = await this.#toController({ ...request, body, frame, usage: undefined });
      if (typeof reply === 'string') return reply;
      this.#countErrors(request, denied);
      return this.#encodeCounted(
        request,
        merge(decodeResponseFrame(api, header.apiVersion, withoutSize(reply)).body, denied),
      );
    } catch (error) {
      return this.#fail(request, error);
    }
  }

  #toController(request: DecodedRequest): Reply | Promise<Reply> {
    const { controllerGateway } = this.#options;
    return controllerGateway === undefined
      ? this.#handleAsController(request)
      : this.#askController(request, controllerGateway, MAX_CONTROLLER_CHANGES);
  }

  /**
   * If the controller resigns during the request, retries with its successor, because some clients do not retry on
   * NOT_CONTROLLER.
   */
  async #askController(request: DecodedRequest, gateway: ControllerForwarder, changesLeft: number): Promise<Reply> {
    const response = gateway.isActiveController ? undefined : await gateway.forward(request.frame, request.connection);
    // If no controller responds, the handler of this broker responds with NOT_CONTROLLER.
    const hasController = response !== undefined || gateway.isActiveController;
    const reply = response === undefined ? await this.#handleAsController(request) : this.#relay(request, response);
    const mayHaveResigned = hasController && !gateway.isActiveController;
    if (!mayHaveResigned || typeof reply === 'string') return reply;
    const { api, traits } = request.handler;
    const { apiVersion } = request.header;
    const { body } = decodeResponseFrame(api, apiVersion, withoutSize(reply));
    if (changesLeft > 0 && hasError(api, apiVersion, body, ErrorCode.NOT_CONTROLLER))
      return this.#askController(request, gateway, changesLeft - 1);
    return traits.afterForwarding?.(request.body as never, body as never)?.then(() => reply) ?? reply;
  }

  /** Relays the controller's response, applying its throttle time to the client's connection with this broker. */
  #relay(request: DecodedRequest, response: Buffer | 'close'): Reply {
    if (response === 'close') return response;
    if (request.usage === undefined) return withSize(response);
    const { handler, header } = request;
    return this.#encodeCounted(request, decodeResponseFrame(handler.api, header.apiVersion, response).body);
  }

  #handle(request: DecodedRequest): Reply | Promise<Reply> {
    const { handler, header, connection, usage } = request;
    const { accessControl } = this.#options;
    try {
      const access = accessControl?.accessOf(connection) ?? FULL_ACCESS;
      const isLimited = accessControl !== undefined && access !== FULL_ACCESS;
      const checked = isLimited
        ? checkPermissions(handler, request.body, header.apiVersion, { access, topicName: accessControl.topicName })
        : { request: request.body, denied: undefined };
      const cancellation = cancellationOf(connection);
      const context: RequestContext = { header, connection, cancellation, access, usage, needsRequestUntil: undefined };
      const outcome = checked.request === undefined ? NO_REPLY : this.#callHandler(handler, checked.request, context);
      if (handler.traits.releaseRequest !== undefined) recycle(request, context);
      if (checked.denied !== undefined) return this.#addDenied(request, checked, outcome);
      if (!(outcome instanceof Promise)) return this.#encode(request, outcome);
      return outcome.then(
        (settled) => this.#encode(request, settled),
        (error: unknown) => this.#fail(request, error),
      );
    } catch (error) {
      return this.#fail(request, error);
    }
  }

  #callHandler(handler: Handler, request: unknown, context: RequestContext): ReturnType<Handler['handle']> {
    const { replicas } = this.#options;
    const { partitionsOf } = handler.traits;
    const opening =
      partitionsOf && replicas?.hasUnopened ? replicas.untilOpen(partitionsOf(request as never)) : undefined;
    return opening === undefined
      ? handler.handle(request, context)
      : opening.then(() => handler.handle(request, context));
  }

  /** Adds the errors for the parts of the request that the client was not authorized for. */
  async #addDenied(
    request: DecodedRequest,
    checked: CheckedRequest,
    handling: Outcome<unknown> | Promise<Outcome<unknown>>,
  ): Promise<Reply> {
    try {
      const outcome = await handling;
      if (outcome === CLOSE || expectsNoResponse(request)) return 'close';
      const isPartlyHandled = checked.request !== undefined && outcome !== NO_REPLY;
      return this.#encode(request, isPartlyHandled ? merge(outcome as Values, checked.denied) : checked.denied);
    } catch (error) {
      return this.#fail(request, error);
    }
  }

  #handleAsController(request: DecodedRequest): Reply | Promise<Reply> {
    const { handler, header, body } = request;
    // Clients would retry a retriable error without ever showing the reason, so they get a fatal one. Brokers should
    // retry.
    const reason = handler.traits.interBroker === true ? undefined : this.#options.controllerProblem?.();
    if (reason === undefined || handler.traits.handlesLocally?.(request.body as never) === true)
      return this.#handle(request);
    const response = errorResponse(handler.api, header.apiVersion, body, ErrorCode.UNKNOWN_SERVER_ERROR, {
      message: reason,
    });
    this.#countErrors(request, response);
    return replyOf(handler.api, header, response);
  }

  #encode(request: DecodedRequest, outcome: Outcome<unknown>): Reply {
    this.#countErrors(request, outcome);
    return this.#encodeCounted(request, outcome);
  }

  #countErrors({ handler, header }: DecodedRequest, outcome: Outcome<unknown>): void {
    this.#dependencies.errors?.countIn(handler.api, header.apiVersion, outcome);
  }

  /**
   * Encodes a response whose errors were already counted. Errors of forwarded requests are counted on the controller.
   */
  #encodeCounted(request: DecodedRequest, outcome: Outcome<unknown>): Reply {
    try {
      const { handler, header, connection, usage } = request;
      return replyOf(handler.api, header, throttleResponse(connection, usage, outcome));
    } catch (error) {
      return this.#fail(request, error);
    }
  }

  #fail({ handler, header, body }: DecodedRequest, error: unknown): Reply {
    return this.#dependencies.failures.replyTo(handler.api, header, body, error);
  }

  #closeConnection(connection: Connection, reason: string, fields?: LogFields): Reply {
    this.#dependencies.logger.warn('Connection closed because of an invalid request', {
      peer: formatEndpoint({ host: connection.remoteAddress, port: connection.remotePort }),
      listener: connection.listenerName,
      reason,
      ...fields,
    });
    return 'close';
  }
}

/**
 * Recycles the request's frame. After a failure the frame may still be in use, so it is left to the garbage collector.
 */
function recycle(request: DecodedRequest, { needsRequestUntil }: RequestContext): void {
  const release = (): void => {
    const { handler, body, frame, connection, usage } = request;
    handler.traits.releaseRequest?.(body as never);
    request.frame = NO_BYTES;
    // Freeing the memory resumes other connections, whose work must not be charged to this request.
    usage?.endWork();
    connection.recycle(frame);
  };
  if (needsRequestUntil === undefined) release();
  else needsRequestUntil.then(release).catch(() => undefined);
}

/** True for Produce with acks=0, whose client notices a failure only if the connection closes. */
export function expectsNoResponse({ handler, body }: DecodedRequest): boolean {
  return handler.api.key === produce.key && (body as { readonly acks: number }).acks === 0;
}

function withSize(response: Buffer): readonly ReplyPart[] {
  const size = Buffer.allocUnsafe(FRAME_PREFIX_BYTES);
  size.writeInt32BE(response.length);
  return [size, response];
}

function withoutSize(parts: readonly ReplyPart[]): Buffer {
  return joinParts(parts).subarray(FRAME_PREFIX_BYTES);
}

function replyOf(api: Handler['api'], header: RequestHeader, outcome: Outcome<unknown>): Reply {
  if (outcome === NO_REPLY) return 'none';
  if (outcome === CLOSE) return 'close';
  return encodeResponseFrame(api, header.apiVersion, header.correlationId, outcome as Record<string, unknown>);
}

/** A client that sends an unsupported version has usually been configured with a fixed Kafka version. */
function versionRemedy({ name, request }: Handler['api'], version: number): string {
  const { from, to } = request.versions;
  const step = version < from ? 'Upgrade the client, or raise' : 'Upgrade the broker, or lower';
  return `${step} the Kafka version in the client's configuration. This broker supports ${name} versions ${from} to ${to}.`;
}

/** Every client can read version 0. It contains only the supported versions of ApiVersions (KIP-511). */
function unsupportedApiVersions(header: RequestHeader): readonly ReplyPart[] {
  const { from, to } = apiVersions.request.versions;
  return encodeResponseFrame(apiVersions, 0, header.correlationId, {
    errorCode: ErrorCode.UNSUPPORTED_VERSION,
    apiKeys: [{ apiKey: apiVersions.key, minVersion: from, maxVersion: to }],
  });
}
