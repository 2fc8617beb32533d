/**
 * Incremental fetch sessions (KIP-227). The broker remembers the partitions that a client fetches. Later requests contain only
 * changed partitions, and responses contain only partitions that have changed for the client. If the cache is full, clients
 * get no session and continue with full fetches.
 */
import type { Clock } from '../../base/clock.ts';
import type { Random } from '../../base/random.ts';
import type { Offset } from '../../base/units.ts';
import type { Uuid } from '../../base/uuid.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import type { EarlyCompletion } from '../../replication/fetch-partitions.ts';
import type { PartitionFetch, ReadResult } from '../../replication/partition-fetch.ts';
import { type SessionPartition, SessionPartitions, type WatchIdle } from './session-partitions.ts';

export interface SessionRequest {
  readonly sessionId: number;
  readonly sessionEpoch: number;
  /** Fetch 13 and later. A session cannot change between names and ids. */
  readonly usesTopicIds: boolean;
  /** The session of a follower may replace the session of a consumer. */
  readonly isFollower: boolean;
  readonly partitions: readonly PartitionFetch[];
  readonly forgotten: readonly ForgottenPartitions[];
  /** If given, later requests skip partitions while they are idle. */
  readonly watchIdle?: WatchIdle | undefined;
}

export interface ForgottenPartitions {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partitions: readonly number[];
}

/** The state of one fetch request, with or without a session. */
export interface FetchContext {
  readonly errorCode: ErrorCode;
  /** All partitions to read, including those that the session remembers. An idle one is added when it gets records. */
  readonly partitions: readonly PartitionFetch[];
  readonly onAdded?: (listener: () => void) => () => void;
  /** Requested when the next request of the session arrives. */
  readonly earlyCompletion: EarlyCompletion;
  /** Which of the results the response will include. */
  preview(results: readonly ReadResult[]): readonly boolean[];
  /** The session id of a response without results, if the client is above its quota. `finish` is not called then. */
  readonly throttledSessionId: number;
  /** Call once with the results for `partitions`. Returns the session id and which of the results the response includes. */
  finish(results: readonly ReadResult[]): { readonly sessionId: number; readonly included: readonly boolean[] };
}

interface Session {
  readonly id: number;
  readonly usesTopicIds: boolean;
  readonly isFollower: boolean;
  readonly partitions: SessionPartitions;
  /** Ends the wait of the latest request when the next one arrives. */
  earlyCompletion: NextRequest;
  epoch: number;
  /** Unlike `epoch`, it never wraps around. */
  requestCount: number;
  lastUsedMs: number;
}

class NextRequest implements EarlyCompletion {
  isRequested = false;
  #callback: (() => void) | undefined;

  onRequest(callback: () => void): () => void {
    this.#callback = callback;
    return () => {
      this.#callback = undefined;
    };
  }

  request(): void {
    this.isRequested = true;
    this.#callback?.();
  }
}

const NO_EARLY_COMPLETION: EarlyCompletion = { isRequested: false, onRequest: () => () => undefined };

const NO_SESSION = 0;
/** Opens a session. */
const INITIAL_EPOCH = 0;
/** Closes the session, if there is one, and fetches without a session. */
const FINAL_EPOCH = -1;
const MAX_EPOCH = 2 ** 31 - 1;
/** A session can be evicted once it was unused for this time. A follower can evict a consumer's session earlier. */
const MIN_EVICTION_MS = 120_000;
const MAX_PARTITIONS_PER_SESSION = 100_000;

export class FetchSessions {
  readonly #limits: { readonly maxSessions: number };
  readonly #clock: Clock;
  readonly #random: Random;
  /** The least recently used session comes first. */
  readonly #sessions = new Map<number, Session>();

  constructor(
    limits: { readonly maxSessions: number },
    dependencies: { readonly clock: Clock; readonly random: Random },
  ) {
    this.#limits = limits;
    this.#clock = dependencies.clock;
    this.#random = dependencies.random;
  }

  get size(): number {
    return this.#sessions.size;
  }

  begin(request: SessionRequest): FetchContext {
    if (request.sessionEpoch === FINAL_EPOCH || request.sessionEpoch === INITIAL_EPOCH) {
      this.#close(request.sessionId);
      return request.sessionEpoch === FINAL_EPOCH ? sessionless(request.partitions) : this.#beginFull(request);
    }
    const session = this.#sessions.get(request.sessionId);
    if (session === undefined) return failed(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    if (session.epoch !== request.sessionEpoch) return failed(ErrorCode.INVALID_FETCH_SESSION_EPOCH);
    if (session.usesTopicIds !== request.usesTopicIds) return failed(ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR);
    return this.#beginIncremental(session, request);
  }

  #beginFull(request: SessionRequest): FetchContext {
    // If the request contains a partition twice, the last one counts, as in Kafka.
    const byKey = new Map(request.partitions.map((fetch) => [keyOf(fetch, fetch.partition, request), fetch]));
    return {
      errorCode: ErrorCode.NONE,
      partitions: [...byKey.values()],
      earlyCompletion: NO_EARLY_COMPLETION,
      preview: includeAll,
      throttledSessionId: NO_SESSION,
      finish: (results) => ({ sessionId: this.#open(request, byKey, results), included: includeAll(results) }),
    };
  }

  /** Returns the id of the new session, or 0 if the limits do not allow it. */
  #open(request: SessionRequest, fetches: ReadonlyMap<string, PartitionFetch>, results: readonly ReadResult[]): number {
    if (fetches.size > MAX_PARTITIONS_PER_SESSION || !this.#tryEvict(request)) return NO_SESSION;
    let id: number;
    do id = 1 + this.#random.below(2 ** 31 - 1);
    while (this.#sessions.has(id));
    const partitions = new SessionPartitions();
    let index = 0;
    for (const [key, fetch] of fetches) {
      const result = results[index++]!;
      rememberSent(partitions.put(key, fetch, 0), result);
    }
    const { usesTopicIds, isFollower } = request;
    this.#sessions.set(id, {
      id,
      usesTopicIds,
      isFollower,
      partitions,
      earlyCompletion: new NextRequest(),
      epoch: 1,
      requestCount: 0,
      lastUsedMs: this.#clock.monotonicMs(),
    });
    return id;
  }

  #close(id: number): void {
    this.#sessions.get(id)?.partitions.stopWatching();
    this.#sessions.delete(id);
  }

  /** Removes an old session if there are `maxSessions`. Returns false if none may be removed. */
  #tryEvict({ isFollower }: SessionRequest): boolean {
    if (this.#sessions.size < this.#limits.maxSessions) return true;
    for (const session of this.#sessions.values()) {
      const isIdle = this.#clock.monotonicMs() - session.lastUsedMs >= MIN_EVICTION_MS;
      if (isIdle || (isFollower && !session.isFollower)) {
        this.#close(session.id);
        return true;
      }
      // All later sessions were used more recently.
      if (!isFollower) return false;
    }
    return false;
  }

  #beginIncremental(session: Session, request: SessionRequest): FetchContext {
    const requestNumber = ++session.requestCount;
    updatePartitions(session, request, requestNumber);
    if (session.partitions.size > MAX_PARTITIONS_PER_SESSION) {
      this.#close(session.id);
      return failed(ErrorCode.FETCH_SESSION_ID_NOT_FOUND);
    }
    if (session.partitions.size === 0) {
      this.#close(session.id);
      return sessionless([]);
    }
    session.epoch = session.epoch === MAX_EPOCH ? 1 : session.epoch + 1;
    session.lastUsedMs = this.#clock.monotonicMs();
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    session.earlyCompletion.request();
    session.earlyCompletion = new NextRequest();
    return this.#contextOf(session, requestNumber, request.watchIdle);
  }

  #contextOf(session: Session, requestNumber: number, watchIdle: WatchIdle | undefined): FetchContext {
    let onAdded: (() => void) | undefined;
    const read = session.partitions.beginRequest(session.lastUsedMs, (woken) => {
      read.push(woken);
      partitions.push(woken.fetch);
      onAdded?.();
    });
    const partitions = read.map(({ fetch }) => fetch);
    return {
      errorCode: ErrorCode.NONE,
      earlyCompletion: session.earlyCompletion,
      partitions,
      onAdded: (listener) => {
        onAdded = listener;
        return () => {
          onAdded = undefined;
        };
      },
      preview: (results) => results.map((result, index) => hasChanged(read[index]!, result)),
      throttledSessionId: session.id,
      finish: (results) => {
        const included = results.map((result, index) => noteResult(session, read[index]!, result, requestNumber));
        const isLatest = requestNumber === session.requestCount && this.#sessions.get(session.id) === session;
        if (isLatest) session.partitions.endRequest({ read, results }, this.#clock.monotonicMs(), watchIdle);
        return { sessionId: session.id, included };
      },
    };
  }
}

function updatePartitions(session: Session, request: SessionRequest, requestNumber: number): void {
  for (const topic of request.forgotten) {
    for (const partition of topic.partitions) session.partitions.forget(keyOf(topic, partition, session));
  }
  for (const fetch of request.partitions) {
    session.partitions.put(keyOf(fetch, fetch.partition, session), fetch, requestNumber);
  }
}

/** Returns whether the response must include the partition, and remembers what the client will know from it. */
function noteResult(session: Session, known: SessionPartition, result: ReadResult, requestNumber: number): boolean {
  const isIncluded = hasChanged(known, result);
  // The client ignores this result if it has sent another fetch offset in the meantime.
  const isSuperseded = known.lastRequest > requestNumber;
  if (!isIncluded || isSuperseded) return isIncluded;
  rememberSent(known, result);
  // Otherwise busy partitions could use up the byte limit in every response.
  if (result.records !== undefined) session.partitions.readLast(known);
  return true;
}

function rememberSent(known: SessionPartition, result: ReadResult): void {
  known.highWatermark = knownHighWatermark(result);
  known.logStartOffset = result.logStartOffset;
}

function hasChanged(known: SessionPartition, result: ReadResult): boolean {
  return (
    result.records !== undefined ||
    result.divergingEpoch !== undefined ||
    result.preferredReadReplica >= 0 ||
    result.errorCode !== ErrorCode.NONE ||
    result.highWatermark !== known.highWatermark ||
    result.logStartOffset !== known.logStartOffset
  );
}

/**
 * After an error, the next response without one must include the partition. The same applies after a diverging epoch: a
 * follower ignores the high watermark until it has truncated its log.
 */
function knownHighWatermark({ errorCode, divergingEpoch, highWatermark }: ReadResult): Offset {
  return errorCode === ErrorCode.NONE && divergingEpoch === undefined ? highWatermark : -1;
}

function keyOf(
  { topic, topicId }: { readonly topic: string; readonly topicId: Uuid },
  partition: number,
  { usesTopicIds }: { readonly usesTopicIds: boolean },
): string {
  return `${usesTopicIds ? topicId : topic}/${partition}`;
}

function sessionless(partitions: readonly PartitionFetch[]): FetchContext {
  return {
    errorCode: ErrorCode.NONE,
    partitions,
    earlyCompletion: NO_EARLY_COMPLETION,
    preview: includeAll,
    throttledSessionId: NO_SESSION,
    finish: (results) => ({ sessionId: NO_SESSION, included: includeAll(results) }),
  };
}

function includeAll(results: readonly ReadResult[]): readonly boolean[] {
  return results.map(() => true);
}

function failed(errorCode: ErrorCode): FetchContext {
  return { ...sessionless([]), errorCode };
}
