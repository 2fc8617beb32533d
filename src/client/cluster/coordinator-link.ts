/**
 * Finds the coordinator of a group or transactional ID and sends requests to it. Does not retry.
 *
 * The link has one dedicated connection. A broker handles a connection's requests sequentially and holds a JoinGroup
 * for the whole rebalance, so other requests use the client's shared connection in the meantime. Heartbeats also use
 * the shared connection while a commit is slow.
 */

import type { Timer } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../common/protocol/schema.ts';
import { Contact, type Stall } from '../base/contact.ts';
import { debug } from '../base/debug.ts';
import { describeFailure } from '../base/describe-failure.ts';
import { brokerError, clientClosed } from '../base/errors.ts';
import type { Finding } from '../base/health.ts';
import type { BrokerConnection, RequestOptions } from './broker-connection.ts';
import type { Cluster } from './cluster.ts';
import { MAIN_CONNECTION } from './connection-pool.ts';
import { type CoordinatedKind, findCoordinator } from './find-coordinator.ts';

export type Purpose = 'join' | 'heartbeat' | 'offsets' | 'transactions';
/** Error codes that a healthy coordinator returns. */
const EXPECTED: ReadonlySet<number> = new Set([
  ErrorCode.NONE,
  ErrorCode.MEMBER_ID_REQUIRED,
  ErrorCode.REBALANCE_IN_PROGRESS,
  ErrorCode.ILLEGAL_GENERATION,
  ErrorCode.UNKNOWN_MEMBER_ID,
  ErrorCode.FENCED_MEMBER_EPOCH,
  ErrorCode.GROUP_ID_NOT_FOUND,
]);
/** A request that is unanswered for this long is assumed to be held by the coordinator. */
const DEFERRED_AFTER_MS = 500;

interface PendingRequest {
  readonly purpose: Purpose;
  readonly connectionName: string;
  readonly sinceMs: number;
  readonly response: Promise<unknown>;
}

export class CoordinatorLink {
  /** The group id or transactional id. */
  readonly key: string;
  /** Tracks whether the coordinator responds at all. */
  readonly contact = new Contact();
  /** Tracks joins and heartbeats, which can keep failing while commits succeed. */
  readonly #membership = new Contact();
  readonly #kind: CoordinatedKind;
  readonly #cluster: Cluster;
  readonly #connectionName: string;
  readonly #pending = new Set<PendingRequest>();
  #isClosed = false;
  #heldJoins = 0;
  #coordinator: Promise<BrokerId> | undefined;

  constructor(cluster: Cluster, key: string, connectionName: string, kind: CoordinatedKind = 'group') {
    this.key = key;
    this.#kind = kind;
    this.#cluster = cluster;
    this.#connectionName = connectionName;
  }

  /** Sends a request to the coordinator. If it fails, the next request looks for the coordinator again. */
  async request<Req extends Fields, Res extends Fields>(
    purpose: Purpose,
    api: Api<Req, Res>,
    body: EncodableFields<Req> | ((connection: BrokerConnection) => EncodableFields<Req>),
    options: RequestOptions = {},
  ): Promise<DecodedFields<Res>> {
    const sinceMs = this.#cluster.dependencies.clock.monotonicMs();
    for (const contact of this.#contactsOf(purpose)) contact.onAttempt(sinceMs);
    const connectionName = this.#wouldWait(purpose, sinceMs) ? MAIN_CONNECTION : this.#connectionName;
    const response = this.#send(purpose, api as Api, connectionName, (connection) =>
      connection.request(api, typeof body === 'function' ? body(connection) : body, options),
    );
    const pending = { purpose, connectionName, sinceMs, response };
    this.#pending.add(pending);
    try {
      return await response;
    } finally {
      this.#pending.delete(pending);
    }
  }

  /** Whether the coordinator is holding a JoinGroup or SyncGroup request, as it does during a rebalance. */
  get isJoinHeld(): boolean {
    return this.#heldJoins > 0;
  }

  /** For a member that retries a heartbeat after `retryMs`. */
  stall(nowMs: number, retryMs = 0): Stall | undefined {
    return this.#membership.stall(nowMs, `take part in group ${this.key}`, retryMs);
  }

  outage(nowMs: number, retryMs = 0): Finding | undefined {
    const what = `the coordinator of group ${this.key}`;
    return this.contact.outage(nowMs, what) ?? this.#membership.outage(nowMs, what, retryMs);
  }

  #contactsOf(purpose: Purpose): Contact[] {
    return purpose === 'join' || purpose === 'heartbeat' ? [this.contact, this.#membership] : [this.contact];
  }

  #wouldWait(purpose: Purpose, nowMs: number): boolean {
    if (purpose === 'join') return false;
    for (const each of this.#pending) {
      if (each.purpose === 'join') return true;
      const isSlowCommit = each.purpose === 'offsets' && nowMs - each.sinceMs > DEFERRED_AFTER_MS;
      if (purpose === 'heartbeat' && isSlowCommit && each.connectionName !== MAIN_CONNECTION) return true;
    }
    return false;
  }

  /** A commit must not overtake a commit on the other connection, and must not end up behind a later JoinGroup. */
  #predecessors(purpose: Purpose, connectionName: string): Promise<unknown>[] {
    if (purpose !== 'offsets' && purpose !== 'join') return [];
    return [...this.#pending]
      .filter((each) => each.purpose === 'offsets' && (purpose === 'join' || each.connectionName !== connectionName))
      .map(({ response }) => response);
  }

  async #send<T>(
    purpose: Purpose,
    api: Api,
    connectionName: string,
    send: (to: BrokerConnection) => Promise<T>,
  ): Promise<T> {
    const cluster = this.#cluster;
    const predecessors = this.#predecessors(purpose, connectionName);
    const contacts = this.#contactsOf(purpose);
    const about = `${this.#kind} ${this.key}`;
    let timer: Timer | undefined;
    try {
      if (predecessors.length > 0) await Promise.allSettled(predecessors);
      this.#coordinator ??= findCoordinator(cluster, this.key, this.#kind);
      const coordinator = await this.#coordinator;
      if (this.#isClosed && purpose === 'join') throw clientClosed();
      const connection = await cluster.connection(coordinator, connectionName);
      // The response to a join comes only after the rebalance.
      if (purpose === 'join') {
        debug?.(`${about}: sending ${api.name}`);
        this.#heldJoins++;
        timer = cluster.dependencies.clock.after(DEFERRED_AFTER_MS, () => {
          for (const contact of contacts) contact.onSuccess();
        });
      }
      const response = await send(connection);
      const { errorCode = ErrorCode.NONE } = response as { readonly errorCode?: number };
      if (errorCode !== ErrorCode.NONE) debug?.(`${about}: ${api.name} returned ${errorName(errorCode)}`);
      // A member has joined only when its SyncGroup succeeds too. The name keeps the schema out of producer bundles.
      if (errorCode === ErrorCode.NONE && api.name === 'JoinGroup') this.contact.onSuccess();
      else if (EXPECTED.has(errorCode)) for (const contact of contacts) contact.onSuccess();
      else for (const contact of contacts) contact.onFailure(brokerError(errorCode, about));
      return response;
    } catch (error) {
      debug?.(`${about}: ${api.name} failed: ${describeFailure(error)}`);
      for (const contact of contacts) contact.onFailure(error);
      this.forget();
      // After a restart, the metadata can lack the coordinator for a moment. The caller may retry then.
      const isMissing = error instanceof SluiceError && error.code === 'BROKER_NOT_AVAILABLE';
      throw isMissing ? brokerError(ErrorCode.COORDINATOR_NOT_AVAILABLE, about) : error;
    } finally {
      if (timer !== undefined) this.#heldJoins--;
      timer?.cancel();
    }
  }

  /** Looks for the coordinator again before the next request. */
  forget(): void {
    this.#coordinator = undefined;
  }

  /** Calls `forget` if the error code means that the coordinator has moved. */
  forgetAfter(code: number): void {
    if (code === ErrorCode.NOT_COORDINATOR || code === ErrorCode.COORDINATOR_NOT_AVAILABLE) this.forget();
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.#cluster.closeConnections(this.#connectionName);
  }
}
