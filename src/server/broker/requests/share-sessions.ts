/**
 * Share sessions (KIP-932): the partitions that a member fetches from this broker, and a counter that ShareFetch and
 * ShareAcknowledge both advance. A session ends with the connection that opened it, but any connection of its principal
 * can use it.
 */
import type { Clock } from '../../../common/base/clock.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { formatPrincipal } from '../../../common/security/principal.ts';
import type { Connection } from '../../connections/connection.ts';
import { sessionKey } from '../../connections/session-slots.ts';
import { type ShareError, shareError } from '../../queues/group-partition/acknowledgement-batches.ts';
import type { GroupPartition, Member, SessionEnd } from '../../queues/group-partition/group-partition.ts';
import type { ShareFetch } from '../../queues/group-partition/share-fetch.ts';
import { Deadlines } from '../../system/scheduling/deadlines.ts';
import { noStateLimit, type StateLimit } from '../../system/state-limits.ts';
import { principalOf } from './connection-principal.ts';

export const OPENING_EPOCH = 0;
export const CLOSING_EPOCH = -1;
const MAX_SESSION_PARTITIONS = 10_000;
const SESSION_BYTES = 1000;
const PARTITION_BYTES = 250;
/** The limit across all sessions. It also counts partitions that do not exist. */
const MAX_PARTITIONS = 500_000;
const MAX_EPOCH = 2 ** 31 - 1;

export interface SessionPartition {
  readonly topicId: Uuid;
  readonly partition: number;
  /** The share partition from which the member last fetched. */
  shared: GroupPartition | undefined;
  /** The next response includes the partition even without records, because it is new, or had an error or a limit. */
  mustReport: boolean;
}

export class ShareSession {
  readonly groupId: string;
  readonly member: Member;
  /** The epoch of the next request. */
  epoch = 1;
  readonly partitions = new Map<string, SessionPartition>();
  readonly fetches = new Set<ShareFetch>();
  /** The open sessions of its connection. */
  readonly siblings: Set<ShareSession>;

  constructor(groupId: string, member: Member, siblings: Set<ShareSession>) {
    this.groupId = groupId;
    this.member = member;
    this.siblings = siblings;
  }
}

export function partitionKey(topicId: Uuid, partition: number): string {
  return `${topicId}:${partition}`;
}

const NO_CAPACITY = shareError(
  ErrorCode.SHARE_SESSION_LIMIT_REACHED,
  'The broker has no memory for more share sessions.',
);
const OTHER_PRINCIPAL = shareError(
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  'Another principal has opened the share session of this member.',
);
const SESSIONS = sessionKey<Set<ShareSession>>('share sessions');

export class ShareSessions {
  /** The timeouts of pending fetches. */
  readonly deadlines: Deadlines;
  readonly #maxSessions: () => number;
  readonly #sessions = new Map<string, ShareSession>();
  readonly #memory: StateLimit;
  #partitionCount = 0;

  constructor({
    maxSessions,
    clock,
    memory,
  }: { readonly maxSessions: () => number; readonly clock: Clock; readonly memory?: StateLimit }) {
    this.#memory = memory ?? noStateLimit(clock);
    this.#maxSessions = maxSessions;
    this.deadlines = new Deadlines(clock);
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Replaces the member's session, if it has one. The member keeps its locks. */
  open(
    groupId: string,
    memberId: string,
    connection: Connection,
    keepsLocks = false,
    quotas?: Pick<Member, 'quota' | 'readQuota'>,
  ): ShareSession | ShareError {
    const key = keyOf(groupId, memberId);
    const previous = this.#sessions.get(key);
    const principal = formatPrincipal(principalOf(connection));
    if (previous !== undefined && previous.member.principal !== principal) return OTHER_PRINCIPAL;
    if (previous === undefined && this.#sessions.size >= this.#maxSessions()) {
      const message = `The broker has ${this.#sessions.size} share sessions. Raise group.share.max.share.sessions.`;
      return shareError(ErrorCode.SHARE_SESSION_LIMIT_REACHED, message);
    }
    if (previous !== undefined) this.#memory.take(sessionBytesOf(key));
    else if (!this.#memory.tryTake(sessionBytesOf(key), 'low')) return NO_CAPACITY;
    if (previous !== undefined) this.#remove(previous);
    const known = connection.state.get(SESSIONS);
    const siblings = known ?? new Set();
    const session = new ShareSession(groupId, { memberId, principal, keepsLocks, ...quotas }, siblings);
    siblings.add(session);
    this.#sessions.set(key, session);
    if (known === undefined) {
      connection.state.set(SESSIONS, siblings);
      connection.onClose(() => {
        for (const each of siblings) this.close(each, 'disconnected');
        // A request that waited for the broker to start can open a session on a closed connection.
        connection.state.delete(SESSIONS);
      });
    }
    return session;
  }

  /** Finds the session of a request that does not open one, and advances its epoch. */
  resume(groupId: string, memberId: string, epoch: number, connection: Connection): ShareSession | ShareError {
    const session = this.#sessions.get(keyOf(groupId, memberId));
    if (session === undefined) return shareError(ErrorCode.SHARE_SESSION_NOT_FOUND);
    if (session.member.principal !== formatPrincipal(principalOf(connection))) return OTHER_PRINCIPAL;
    if (epoch === CLOSING_EPOCH) return session;
    if (epoch !== session.epoch) return shareError(ErrorCode.INVALID_SHARE_SESSION_EPOCH);
    session.epoch = epoch === MAX_EPOCH ? 1 : epoch + 1;
    return session;
  }

  /** Returns an error if adding the partition would exceed a limit. */
  add({ partitions }: ShareSession, topicId: Uuid, partition: number): ShareError | undefined {
    const key = partitionKey(topicId, partition);
    if (partitions.has(key)) return undefined;
    if (partitions.size >= MAX_SESSION_PARTITIONS) {
      return shareError(
        ErrorCode.INVALID_REQUEST,
        `A share session can have at most ${MAX_SESSION_PARTITIONS} partitions.`,
      );
    }
    if (this.#partitionCount >= MAX_PARTITIONS) {
      const message = `A broker's share sessions can have at most ${MAX_PARTITIONS} partitions in total.`;
      return shareError(ErrorCode.SHARE_SESSION_LIMIT_REACHED, message);
    }
    if (!this.#memory.tryTake(PARTITION_BYTES, 'high')) return NO_CAPACITY;
    this.#partitionCount++;
    partitions.set(key, { topicId, partition, shared: undefined, mustReport: true });
    return undefined;
  }

  forget({ partitions }: ShareSession, topicId: Uuid, partition: number): void {
    if (!partitions.delete(partitionKey(topicId, partition))) return;
    this.#partitionCount--;
    this.#memory.release(PARTITION_BYTES);
  }

  /** Releases what the member holds in the partitions of the session. */
  close(session: ShareSession, cause: SessionEnd): void {
    this.#remove(session);
    for (const { shared } of session.partitions.values()) shared?.releaseAll(session.member, cause);
  }

  #remove(session: ShareSession): void {
    const key = keyOf(session.groupId, session.member.memberId);
    this.#sessions.delete(key);
    this.#memory.release(sessionBytesOf(key) + session.partitions.size * PARTITION_BYTES);
    this.#partitionCount -= session.partitions.size;
    session.siblings.delete(session);
    for (const fetch of session.fetches) fetch.cancel();
  }
}

/** The IDs are stored twice: in the session and in its key. */
function sessionBytesOf(key: string): number {
  return SESSION_BYTES + 4 * key.length;
}

function keyOf(groupId: string, memberId: string): string {
  return `${memberId.length}:${memberId}${groupId}`;
}
