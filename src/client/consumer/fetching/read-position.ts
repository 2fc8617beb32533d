import type { BrokerId, LeaderEpoch, Offset, TopicPartition } from '../../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import { Contact } from '../../base/contact.ts';
import type { TopicInfo } from '../../cluster/metadata-cache.ts';

/** How far a partition has been fetched. Only the fetcher changes it, except for `before`, `needsRangeCheck`, `paused`, `isHeld` and `deletedTopicId`. */
export interface ReadPosition extends TopicPartition {
  /** Offset of the next fetch. */
  next: Offset;
  /**
   * Id of the topic that the offset belongs to, because another topic may get the same name. ZERO_UUID before the
   * first fetch.
   */
  topicId: Uuid;
  /** Set while the fetcher has moved on to a new topic with this name, and the program is still in the deleted one. */
  deletedTopicId: Uuid | undefined;
  /** Epoch of the leader that wrote the record before `next`; -1 if it is unknown. */
  epoch: LeaderEpoch;
  /** The last leader epoch whose log is known to contain the records before `next`; -1 if there is none. */
  validatedEpoch: LeaderEpoch;
  /** Whether the consumer has not taken the last failure yet. Until then nothing is fetched. */
  hasPendingFailure: boolean;
  /** Fetching ends before this offset; Infinity without an end. */
  before: Offset;
  /**
   * A consumer's position is past `before`, and only a fetch can tell whether it is also beyond the log: `before` may be the
   * last stable offset, and the log may have grown since.
   */
  needsRangeCheck: boolean;
  /** Successive responses without records, although some are expected. */
  emptyResponses: number;
  /** When the broker was first found to be waiting for its object store. Undefined if it is not waiting. */
  tierWaitSinceMs: number | undefined;
  /** How many times in a row a stale leader has reported that the position is not in its log. */
  staleDenials: number;
  /** Size of the batches that are fetched but not taken yet. */
  bufferedBytes: number;
  /** When the partition began its current turn at delivering records. See `FetchBuffer`. */
  turnStartMs: number | undefined;
  /** High watermark in the last response; -1 before the first one. */
  highWatermark: Offset;
  /** Last stable offset with `read_committed`, otherwise the high watermark; -1 before the first response. */
  endOffset: Offset;
  /** The request in flight whose response counts: a fetch, or a lookup that checks or resets the offset. */
  request: { readonly isLongPoll: boolean } | 'lookup' | undefined;
  /** When the last fetch was sent. */
  requestedAtMs: number;
  /** Successive short fetches that have brought no records. */
  shortFetches: number;
  /** End of the backoff after a failure. */
  retryAtMs: number;
  failures: number;
  readonly contact: Contact;
  /** Fetched batches stay in the buffer, and no more are fetched. */
  paused: boolean;
  /** Fetched batches stay in the buffer while handlers have enough records of the partition. Fetching continues. */
  isHeld: boolean;
  /** The consumer does not read from this position any more, so later responses are ignored. */
  isDropped: boolean;
  /** The replica that the leader told this client to fetch from (KIP-392); -1 for the leader itself. */
  preferredReplica: BrokerId;
  /** When to ask the leader for its preferred replica again. */
  preferredReplicaUntilMs: number;
}

/**
 * `epoch` is the epoch of the leader that wrote the record before `next`. It shows whether that record was truncated
 * later.
 */
export function readPosition(
  { topic, partition }: TopicPartition,
  next: Offset,
  before: Offset = Number.POSITIVE_INFINITY,
  epoch: LeaderEpoch = -1,
): ReadPosition {
  return {
    topic,
    partition,
    next,
    topicId: ZERO_UUID,
    deletedTopicId: undefined,
    epoch,
    validatedEpoch: -1,
    hasPendingFailure: false,
    before,
    needsRangeCheck: false,
    emptyResponses: 0,
    tierWaitSinceMs: undefined,
    staleDenials: 0,
    bufferedBytes: 0,
    turnStartMs: undefined,
    highWatermark: -1,
    endOffset: -1,
    request: undefined,
    requestedAtMs: 0,
    shortFetches: 0,
    retryAtMs: 0,
    failures: 0,
    contact: new Contact(),
    paused: false,
    isHeld: false,
    isDropped: false,
    preferredReplica: -1,
    preferredReplicaUntilMs: 0,
  };
}

/**
 * Short fetches do not count, because the next long poll takes over their partitions. Otherwise those partitions could
 * miss every long poll, or wait behind a slow request on the shared connection.
 */
export function isAwaitingResponse({ request }: ReadPosition): boolean {
  return request !== undefined && (request === 'lookup' || request.isLongPoll);
}

export function isFinished(position: ReadPosition): boolean {
  return position.next >= position.before && !position.needsRangeCheck;
}

/** Whether the topic was deleted and created again after this position was found. */
export function isOfDeletedTopic(position: ReadPosition, { id }: TopicInfo): boolean {
  return position.topicId !== id && position.topicId !== ZERO_UUID && id !== ZERO_UUID;
}
