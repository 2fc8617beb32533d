/**
 * Incremental fetch sessions (KIP-227). The broker remembers the partitions that a client fetches. Later requests contain only
 * changed partitions, and responses contain only partitions that have changed for the client. If the cache is full, clients
 * get no session and continue with full fetches.
 */
import type { Clock } from '../../../../common/base/clock.ts';
import type { Random } from '../../../../common/base/random.ts';
import { IoBatch } from '../../../../common/base/scheduling/io-batch.ts';
import type { Offset } from '../../../../common/base/units.ts';
import type { FetchRequest } from '../../../../common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import {
  type Cancellation,
  type FetchDependencies,
  type FetchedPartition,
  FetchedPartitions,
} from '../../../replication/reads/fetch-partitions.ts';
import type { ReadResult } from '../../../replication/reads/partition-fetch.ts';
import { Deadlines } from '../../../system/scheduling/deadlines.ts';
import { noStateLimit, type StateLimit } from '../../../system/state-limits.ts';
import {
  type FetchContext,
  NO_SESSION,
  PartitionsByTopic,
  partitionBytesOf,
  partitionFetchOf,
} from './fetch-context.ts';
import { type FetchingConnection, SessionlessFetches } from './sessionless-fetches.ts';

export type SessionRequest = Pick<FetchRequest, 'sessionId' | 'sessionEpoch' | 'topics' | 'forgottenTopicsData'>;

export interface FetchingClient {
  /** Fetch 13 and later. A session cannot change between names and ids. */
  readonly usesTopicIds: boolean;
  /** The session of a follower may replace the session of a consumer. */
  readonly isFollower: boolean;
  /** False for a client that only claims to be a follower. */
  readonly mayReplicate?: boolean;
  readonly connection: FetchingConnection;
  readonly cancellation?: Cancellation;
}

/** Opens a session. */
const INITIAL_EPOCH = 0;
/** Closes the session, if there is one, and fetches without a session. */
const FINAL_EPOCH = -1;
const MAX_EPOCH = 2 ** 31 - 1;
/** A session can be evicted once it was unused for this time, or its client has disconnected. */
const MIN_EVICTION_MS = 120_000;
const MAX_PARTITIONS_PER_SESSION = 100_000;
/** Includes the objects of the last connection, which a session retains. */
const SESSION_BYTES = 10_000;

export class FetchSessions {
  readonly sessionless: SessionlessFetches;
  readonly #limits: { readonly maxSessions: number };
  readonly #dependencies: FetchDependencies;
  readonly #memory: StateLimit;
  readonly #random: Random;
  /** The least recently used session comes first. */
  readonly #sessions = new Map<number, Session>();

  constructor(
    limits: { readonly maxSessions: number; readonly memory?: StateLimit },
    { clock, random }: { readonly clock: Clock; readonly random: Random },
  ) {
    this.#limits = limits;
    this.#dependencies = { ioBatch: IoBatch.of(clock), deadlines: new Deadlines(clock) };
    this.#random = random;
    this.#memory = limits.memory ?? noStateLimit(clock);
    this.sessionless = new SessionlessFetches(this.#dependencies, this.#memory);
  }

  get size(): number {
    return this.#sessions.size;
  }

  /** Applies the request to its session. The caller must then read the partitions of the context. */
  begin(request: SessionRequest, client: FetchingClient): FetchContext | ErrorCode {
    if (request.sessionEpoch === FINAL_EPOCH || request.sessionEpoch === INITIAL_EPOCH) {
      if (request.sessionId !== NO_SESSION) this.#close(request.sessionId);
      if (request.sessionEpoch === FINAL_EPOCH) return this.sessionless.begin(request.topics, client.connection);
      const session = new Session(client, this.#open, this.#dependencies);
      session.update(request);
      return session;
    }
    const session = this.#sessions.get(request.sessionId);
    if (session === undefined) return ErrorCode.FETCH_SESSION_ID_NOT_FOUND;
    if (session.epoch !== request.sessionEpoch) return ErrorCode.INVALID_FETCH_SESSION_EPOCH;
    if (session.usesTopicIds !== client.usesTopicIds) return ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR;
    session.update(request);
    session.cancellation = client.cancellation;
    const { size } = session.partitions;
    if (size === 0 || !this.#freeCapacity(session)) {
      this.#close(session.id);
      return size === 0 ? this.sessionless.begin([], client.connection) : ErrorCode.FETCH_SESSION_ID_NOT_FOUND;
    }
    session.epoch = session.epoch === MAX_EPOCH ? 1 : session.epoch + 1;
    this.#sessions.delete(session.id);
    this.#noteUse(session);
    return session;
  }

  /** Gives the session an id, if the limits allow it. */
  readonly #open = (session: Session): void => {
    if (!this.#freeCapacity(session)) return;
    do session.id = 1 + this.#random.below(2 ** 31 - 1);
    while (this.#sessions.has(session.id));
    this.#noteUse(session);
  };

  #noteUse(session: Session): void {
    session.lastUsedMs = this.#dependencies.ioBatch.monotonicMs();
    this.#sessions.set(session.id, session);
  }

  #close(id: number): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    this.#memory.release(session.countedBytes);
    // A request that kept waiting would retain the memory.
    session.partitions.completeNow();
    session.partitions.close();
  }

  /** Accounts for a new or changed session, evicting others if necessary. Returns false if it does not fit. */
  #freeCapacity(session: Session): boolean {
    const growth = session.bytes - session.countedBytes;
    if (growth > 0 && !this.#evictFor(session, growth)) return false;
    this.#memory.take(growth);
    session.countedBytes = session.bytes;
    return true;
  }

  #evictFor(session: Session, growth: number): boolean {
    if (session.partitions.size > MAX_PARTITIONS_PER_SESSION) return false;
    const hasMemory = () => this.#memory.hasCapacity(growth, session.isFollower ? 'high' : 'low');
    const fits = () => hasMemory() && (session.id !== NO_SESSION || this.#sessions.size < this.#limits.maxSessions);
    if (!hasMemory()) this.#memory.reportShortage();
    const idleSinceMs = this.#dependencies.ioBatch.monotonicMs() - MIN_EVICTION_MS;
    const evict = (mayEvict: (other: Session) => boolean): void => {
      for (const other of this.#sessions.values()) {
        if (fits()) return;
        if (other !== session && mayEvict(other)) this.#close(other.id);
      }
    };
    evict((other) => other.lastUsedMs <= idleSinceMs || other.cancellation?.cancelled === true);
    if (session.isFollower) evict((other) => !other.isFollower);
    return fits();
  }
}

class Session implements FetchContext {
  /** A session gets its id with the response to its first request. */
  id = NO_SESSION;
  epoch = 1;
  lastUsedMs = 0;
  bytes = SESSION_BYTES;
  /** The part of `bytes` that has been charged to the memory limit. */
  countedBytes = 0;
  /** The cancellation of the connection that last used the session. */
  cancellation: Cancellation | undefined;
  readonly usesTopicIds: boolean;
  readonly isFollower: boolean;
  readonly partitions: FetchedPartitions;
  readonly #byTopic = new PartitionsByTopic();
  readonly #open: (session: Session) => void;

  constructor(client: FetchingClient, open: (session: Session) => void, dependencies: FetchDependencies) {
    this.usesTopicIds = client.usesTopicIds;
    this.isFollower = client.isFollower && client.mayReplicate !== false;
    this.cancellation = client.cancellation;
    this.#open = open;
    this.partitions = new FetchedPartitions(dependencies);
  }

  /** If the request contains a partition twice, the last entry wins, as in Kafka. */
  update({ topics, forgottenTopicsData }: SessionRequest): void {
    const { partitions } = this;
    const overtakes = partitions.hasRequest;
    partitions.completeNow();
    for (const topic of forgottenTopicsData) {
      for (const index of topic.partitions) {
        const known = this.#byTopic.of(topic)?.get(index);
        if (known === undefined) continue;
        partitions.remove(known);
        this.bytes -= partitionBytesOf(topic);
        this.#byTopic.delete(known);
      }
    }
    for (const topic of topics) {
      for (const requested of topic.partitions) {
        const fetch = partitionFetchOf(topic, requested);
        const known = this.#byTopic.of(topic)?.get(fetch.partition);
        if (known === undefined) {
          this.#byTopic.add(partitions.add(fetch));
          this.bytes += partitionBytesOf(topic);
          continue;
        }
        // The client may ignore the previous response if it sent a new offset before receiving it, or is in a new
        // leader epoch.
        if (overtakes || known.fetch.currentLeaderEpoch !== fetch.currentLeaderEpoch) known.sentHighWatermark = -1;
        partitions.move(known, fetch);
      }
    }
  }

  included(): readonly FetchedPartition[] {
    return this.id === NO_SESSION ? this.partitions.active : this.partitions.active.filter(hasChanged);
  }

  finish(included: readonly FetchedPartition[]): number {
    const isFirst = this.id === NO_SESSION;
    for (const partition of included) {
      const result = partition.result!;
      partition.sentHighWatermark = knownHighWatermark(result);
      partition.sentStartOffset = result.logStartOffset;
      // Otherwise busy partitions could use up the byte limit in every response.
      if (!isFirst && result.records !== undefined) this.partitions.readLast(partition);
    }
    if (isFirst) this.#open(this);
    if (this.id === NO_SESSION) this.partitions.close();
    return this.id;
  }

  abandon(): number {
    this.partitions.discard();
    if (this.id === NO_SESSION) this.partitions.close();
    return this.id;
  }
}

function hasChanged({ result, sentHighWatermark, sentStartOffset }: FetchedPartition): boolean {
  if (result === undefined) return false;
  return (
    result.records !== undefined ||
    result.divergingEpoch !== undefined ||
    result.preferredReadReplica >= 0 ||
    result.errorCode !== ErrorCode.NONE ||
    result.highWatermark !== sentHighWatermark ||
    result.logStartOffset !== sentStartOffset
  );
}

/**
 * After an error, the next response without one must include the partition. The same applies after a diverging epoch: a
 * follower ignores the high watermark until it has truncated its log.
 */
function knownHighWatermark({ errorCode, divergingEpoch, highWatermark }: ReadResult): Offset {
  return errorCode === ErrorCode.NONE && divergingEpoch === undefined ? highWatermark : -1;
}
