import type { BrokerId } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { fetch } from '../../../common/protocol/apis/fetch.ts';
import type { Encodable } from '../../../common/protocol/schema.ts';
import type { FollowedPartition } from './followed-partition.ts';

export interface FollowerFetchLimits {
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly partitionMaxBytes: number;
}

/** The partitions whose session state may have changed. All others are unchanged. */
export interface SessionChanges {
  readonly wanted: readonly FollowedPartition[];
  readonly unwanted: readonly FollowedPartition[];
}

export type FetchBody = Encodable<(typeof fetch)['request']>;
type TopicBody = NonNullable<FetchBody['topics']>[number];
type PartitionBody = NonNullable<TopicBody['partitions']>[number];

const NO_SESSION = 0;
const INITIAL_EPOCH = 0;
const FINAL_EPOCH = -1;
const MAX_EPOCH = 2 ** 31 - 1;
/** Followers name topics only by id. Otherwise a deleted topic could be confused with a new one of the same name. */
const NO_NAME = '';

/** The follower's side of an incremental fetch session (KIP-227). Builds requests that contain only changed positions. */
export class FollowerSession {
  readonly #replica: { readonly brokerId: BrokerId; readonly brokerEpoch: () => number };
  #id = NO_SESSION;
  #epoch = INITIAL_EPOCH;
  /** The partitions in the leader's session, by topic id and number. */
  readonly #partitions = new Map<Uuid, Map<number, FollowedPartition>>();
  #partitionCount = 0;
  #requestCount = 0;

  constructor(replica: { readonly brokerId: BrokerId; readonly brokerEpoch: () => number }) {
    this.#replica = replica;
  }

  get isOpen(): boolean {
    return this.#id !== NO_SESSION;
  }

  /** The leader has no session anymore. The next request contains all partitions. */
  reset(): void {
    this.#id = NO_SESSION;
    this.#epoch = INITIAL_EPOCH;
    for (const partitions of this.#partitions.values()) {
      for (const followed of partitions.values()) followed.sentPosition = undefined;
    }
    this.#partitions.clear();
    this.#partitionCount = 0;
  }

  /** Records the session id of a response. It is 0 if the leader did not open a session. */
  open(sessionId: number): void {
    if (this.isOpen || sessionId === NO_SESSION) return;
    this.#id = sessionId;
    this.#epoch = 1;
  }

  find(topicId: Uuid, partition: number): FollowedPartition | undefined {
    return this.#partitions.get(topicId)?.get(partition);
  }

  /**
   * Returns the next request, or undefined if the session would have no partitions. Unless the session is open, `wanted` must
   * contain all partitions to fetch. Request numbers increase. They show whether a response is older than a position that was sent.
   */
  nextRequest(
    { wanted, unwanted }: SessionChanges,
    limits: FollowerFetchLimits,
  ): { readonly number: number; readonly body: FetchBody } | undefined {
    if (!this.isOpen) this.reset();
    const leaving = unwanted.filter((followed) => this.#contains(followed));
    if (wanted.length === 0 && leaving.length === this.#partitionCount) return undefined;
    const number = ++this.#requestCount;
    const topics = this.#sendPositions(wanted, limits, number);
    const forgottenTopicsData = this.#forget(leaving);
    const { brokerId, brokerEpoch } = this.#replica;
    const body: FetchBody = {
      replicaState: { replicaId: brokerId, replicaEpoch: brokerEpoch() },
      maxWaitMs: limits.maxWaitMs,
      minBytes: limits.minBytes,
      maxBytes: limits.maxBytes,
      sessionId: this.#id,
      sessionEpoch: this.#epoch,
      topics,
      forgottenTopicsData,
    };
    if (this.isOpen) this.#epoch = this.#epoch === MAX_EPOCH ? 1 : this.#epoch + 1;
    return { number, body };
  }

  /** The request that closes the session on the leader. */
  lastRequest(): FetchBody {
    const { brokerId, brokerEpoch } = this.#replica;
    const replicaState = { replicaId: brokerId, replicaEpoch: brokerEpoch() };
    return {
      replicaState,
      maxWaitMs: 0,
      minBytes: 0,
      sessionId: this.#id,
      sessionEpoch: FINAL_EPOCH,
      topics: [],
      forgottenTopicsData: [],
    };
  }

  #contains(followed: FollowedPartition): boolean {
    return this.find(followed.partition.topicId, followed.partition.partition) === followed;
  }

  #sendPositions(wanted: readonly FollowedPartition[], limits: FollowerFetchLimits, number: number): TopicBody[] {
    const topics = new Map<Uuid, PartitionBody[]>();
    for (const followed of wanted) {
      if (!followed.hasNewPosition) continue;
      const { topicId, partition } = followed.partition;
      const { position } = followed;
      followed.sentPosition = position;
      followed.sentInRequest = number;
      const known = this.#partitions.getOrInsertComputed(topicId, () => new Map());
      if (!known.has(partition)) this.#partitionCount++;
      known.set(partition, followed);
      const partitions = topics.getOrInsert(topicId, []);
      partitions.push({
        partition,
        currentLeaderEpoch: followed.leaderEpoch,
        fetchOffset: position.offset,
        lastFetchedEpoch: position.lastFetchedEpoch,
        logStartOffset: position.startOffset,
        partitionMaxBytes: limits.partitionMaxBytes,
      });
    }
    return [...topics].map(([topicId, partitions]) => ({ topic: NO_NAME, topicId, partitions }));
  }

  /** Removes partitions from the session, unless the request has just added them in a later leader epoch. */
  #forget(leaving: readonly FollowedPartition[]): NonNullable<FetchBody['forgottenTopicsData']> {
    const forgotten = new Map<Uuid, number[]>();
    for (const followed of leaving) {
      if (!this.#contains(followed)) continue;
      const { topicId, partition } = followed.partition;
      const known = this.#partitions.get(topicId)!;
      followed.sentPosition = undefined;
      known.delete(partition);
      this.#partitionCount--;
      if (known.size === 0) this.#partitions.delete(topicId);
      if (!forgotten.has(topicId)) forgotten.set(topicId, []);
      forgotten.get(topicId)!.push(partition);
    }
    return [...forgotten].map(([topicId, partitions]) => ({ topic: NO_NAME, topicId, partitions }));
  }
}
