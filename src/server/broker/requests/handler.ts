import type { TopicPartition } from '../../../common/base/units.ts';
import type { Reader } from '../../../common/protocol/reader.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../../common/protocol/schema.ts';
import type { Access } from '../../../common/security/access.ts';
import type { Connection } from '../../connections/connection.ts';
import type { Reply, ReplySlot } from '../../connections/reply-queue.ts';
import type { Cancellation } from '../../replication/reads/fetch-partitions.ts';
import type { RequestUsage } from '../quotas/client-quotas.ts';
import type { RequestErrors } from './request-errors.ts';
import type { RequiredPermissions } from './required-permissions.ts';

export interface RequestHeader {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  readonly clientId: string | null;
}

export interface RequestContext {
  readonly header: RequestHeader;
  readonly connection: Connection;
  /** Cancels waiting requests when their connection closes. */
  readonly cancellation: Cancellation;
  readonly access: Access;
  /** Undefined if the client has no quota, and for requests of brokers. */
  readonly usage?: RequestUsage | undefined;
  /** A handler with `releaseRequest` sets this before it returns if it still needs the bytes of the request. */
  needsRequestUntil?: Promise<unknown> | undefined;
}

/** A request on the fast path (fast-path.ts). It is valid only until the handler returns. */
export interface FastPathRequest extends RequestHeader {
  readonly isFlexible: boolean;
  readonly connection: Connection;
  readonly access: Access;
  /** For a handler that fails after it has returned. */
  readonly failures: { replyTo(api: Api, header: RequestHeader, request: unknown, error: unknown): Reply };
  readonly errors: RequestErrors | undefined;
  /** Whether the handler may keep the decoded request while it waits. The memory budget does not count it on this path. */
  readonly mayBeKept: boolean;
  /** Set by `accept` if the client has a quota. The handler then passes its response through throttle-response.ts. */
  readonly usage: RequestUsage | undefined;
  /** Whether the client has all the permissions that the handler declares. If not, the handler must not accept the request. */
  isAuthorized(request: unknown): boolean;
  /** Accepts the request. The handler must then complete the slot exactly once, now or later. */
  accept(): ReplySlot;
}

/** Sends no response: Produce with acks=0. */
export const NO_REPLY = Symbol('no reply');
/** Closes the connection. If a client expects no response, only this shows it that a request failed. */
export const CLOSE = Symbol('close');

export type Outcome<Response> = Response | typeof NO_REPLY | typeof CLOSE;

/**
 * Handles the requests of one API. Dispatch calls `handle` in the order in which the requests of a connection arrive. If
 * they are pipelined (pipelining.ts), a handler must do its work before its first `await` to keep that order.
 */
export interface Handler {
  readonly api: Api;
  readonly permissions: RequiredPermissions;
  readonly traits: HandlerTraits;
  handle(request: unknown, context: RequestContext): Outcome<unknown> | Promise<Outcome<unknown>>;
}

export interface CheckedRequest {
  /** The request without the items that a check rejected. Undefined if nothing is left to handle. */
  readonly request: unknown;
  /** The errors for those items, as a response. Undefined if there are none. */
  readonly denied: Readonly<Record<string, unknown>> | undefined;
}

export interface HandlerTraits<Request = never> {
  /**
   * The partitions in a request. Dispatch waits for any of their logs that are not open yet. Do not use with pipelined
   * APIs.
   */
  readonly partitionsOf?: (request: Request) => readonly TopicPartition[];
  /**
   * The fast path, which serves common requests straight from the read buffer. It must read the whole body and change
   * nothing before it calls `accept`. If it does not accept, `handle` gets the request. The bytes are valid only until
   * it returns.
   */
  readonly fastPath?: (body: Reader, request: FastPathRequest) => void;
  /** Only the active controller can handle the request. Other brokers forward it. */
  readonly forController?: boolean;
  /** With `forController`: returns true while this node responds itself, although it is not the active controller. */
  readonly handlesLocally?: (request: never) => boolean;
  /** With `handlesLocally`: ApiVersions lists the API even if the controller lacks it. */
  readonly worksWithAnyController?: boolean;
  /**
   * With `forController`: checks a client's request on the node that has received it. Returns undefined if there is nothing
   * to check.
   */
  readonly checkBeforeForwarding?: (request: never, access: Access) => Promise<CheckedRequest> | undefined;
  /**
   * With `forController`: delays relaying the controller's response until the promise resolves. Returns undefined for
   * no delay. Never rejects.
   */
  readonly afterForwarding?: (request: Request, response: never) => Promise<void> | undefined;
  /**
   * Only nodes send this request, to the listener of a controller. It is handled even before the broker serves clients.
   */
  readonly interBroker?: boolean;
  /** Only clusters with a KRaft quorum of several controllers have this API. */
  readonly onlyWithRaft?: boolean;
  /** ApiVersions lists the API only for Sluice clients and nodes, so that other clients see only Kafka's APIs. */
  readonly onlyForSluice?: boolean;
  /** Clients may send the request before they authenticate. Any other request at that point closes the connection. */
  readonly beforeAuthentication?: boolean;
  /** The handler itself waits for the serving gate, because it must handle some requests earlier. */
  readonly skipsServingGate?: boolean;
  /**
   * For a handler that no longer needs the request's bytes once `handle` returns: drops all views of them from the
   * decoded request, so that the memory is freed while the response is pending.
   */
  readonly releaseRequest?: (request: never) => void;
}

export function handler<Req extends Fields, Res extends Fields>(
  api: Api<Req, Res>,
  permissions: RequiredPermissions,
  handle: (
    request: DecodedFields<Req>,
    context: RequestContext,
  ) => Outcome<EncodableFields<Res>> | Promise<Outcome<EncodableFields<Res>>>,
  traits: HandlerTraits<DecodedFields<Req>> = {},
): Handler {
  // Dispatch does not know these types. It is still safe, because it decodes and encodes with the same `api`.
  return { api, permissions, traits, handle: handle as Handler['handle'] } as unknown as Handler;
}
