/**
 * Detects a connection that leads to another broker of the same cluster, as after a stale DNS record or load balancer rule.
 * Node IDs cannot show that, because gateways rewrite them, so the evidence is in the responses.
 *
 * A client refreshes its metadata after NOT_LEADER_OR_FOLLOWER or NOT_COORDINATOR. After an ordinary leader change, it then sends
 * the request elsewhere. If it keeps coming back for seconds, the cluster and the peer disagree about who the peer is. A new
 * connection starts without evidence, which limits the rate of reconnects.
 */
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Api } from '../../common/protocol/schema.ts';

const MIN_REJECTIONS = 3;
const MIN_DURATION_MS = 4000;
/** Longer than the backoff between retries. */
const MAX_GAP_MS = 60_000;
const MAX_SUBJECTS = 1000;

/** The requests that a client sends to the leader or coordinator that the cluster has named. */
const ROUTED_APIS: ReadonlySet<string> = new Set(
  `Produce Fetch ListOffsets OffsetForLeaderEpoch DeleteRecords ShareFetch ShareAcknowledge SluiceJobs SluiceAddJobs
  JoinGroup SyncGroup Heartbeat ConsumerGroupHeartbeat ShareGroupHeartbeat OffsetCommit OffsetFetch DescribeGroups
  ConsumerGroupDescribe InitProducerId AddOffsetsToTxn AddPartitionsToTxn TxnOffsetCommit EndTxn`.split(/\s+/),
);

/** A response, or one of its groups, topics or partitions. The APIs name the same things differently. */
interface Entry {
  readonly errorCode?: number;
  readonly partitionErrorCode?: number;
  readonly groupId?: string;
  readonly name?: string;
  readonly topic?: string;
  readonly topicId?: string;
  readonly index?: number;
  readonly partition?: number;
  readonly partitionIndex?: number;
  readonly acquiredRecords?: readonly unknown[];
  readonly responses?: readonly Entry[];
  readonly groups?: readonly Entry[];
  readonly topics?: readonly Entry[];
  readonly resultsByTopicV3AndBelow?: readonly Entry[];
  readonly partitions?: readonly Entry[];
  readonly partitionResponses?: readonly Entry[];
  readonly resultsByPartition?: readonly Entry[];
}

interface Rejections {
  readonly count: number;
  readonly firstMs: number;
  readonly lastMs: number;
}

export function isRouted(api: Api): boolean {
  return ROUTED_APIS.has(api.name);
}

export class MisdirectedRequests {
  /** By API and partition or group, because a follower accepts fetches for some partitions and rejects the others. */
  readonly #rejections = new Map<string, Rejections>();
  #lastRejectionMs = -Infinity;
  /** Acquired records show that the peer is their leader, and a reconnect would release their locks. */
  #hasAcquired = false;

  /** Call for each response of a routed API. */
  suggestWrongBroker(api: Api, response: Entry, nowMs: number): boolean {
    this.#hasAcquired ||= api.name === 'ShareFetch' && hasAcquiredRecords(response);
    if (this.#hasAcquired) return false;
    if (nowMs - this.#lastRejectionMs > MAX_GAP_MS) {
      if (this.#rejections.size > 0) this.#rejections.clear();
      if (!hasRejection(response)) return false;
    }
    return this.#record(api.name, response, nowMs);
  }

  #record(parent: string, entry: Entry, nowMs: number): boolean {
    const subject = `${parent}/${nameOf(entry)}`;
    let isPersistent = false;
    if (isRejected(entry)) isPersistent = this.#onRejected(subject, nowMs);
    else this.#rejections.delete(subject);
    for (const child of childrenOf(entry)) isPersistent = this.#record(subject, child, nowMs) || isPersistent;
    return isPersistent;
  }

  #onRejected(subject: string, nowMs: number): boolean {
    const known = this.#rejections.get(subject);
    if (known === undefined && this.#rejections.size >= MAX_SUBJECTS) return false;
    const { count, firstMs } =
      known !== undefined && nowMs - known.lastMs <= MAX_GAP_MS ? known : { count: 0, firstMs: nowMs };
    this.#rejections.set(subject, { count: count + 1, firstMs, lastMs: nowMs });
    this.#lastRejectionMs = nowMs;
    return count + 1 >= MIN_REJECTIONS && nowMs - firstMs >= MIN_DURATION_MS;
  }
}

function hasRejection(entry: Entry): boolean {
  return isRejected(entry) || childrenOf(entry).some(hasRejection);
}

function hasAcquiredRecords(entry: Entry): boolean {
  return Boolean(entry.acquiredRecords?.length) || childrenOf(entry).some(hasAcquiredRecords);
}

function isRejected({ errorCode, partitionErrorCode }: Entry): boolean {
  const code = errorCode ?? partitionErrorCode;
  return code === ErrorCode.NOT_LEADER_OR_FOLLOWER || code === ErrorCode.NOT_COORDINATOR;
}

const NO_ENTRIES: readonly Entry[] = [];

function childrenOf(entry: Entry): readonly Entry[] {
  if (entry.groups?.length) return entry.groups;
  const topics = entry.responses ?? entry.topics ?? entry.resultsByTopicV3AndBelow;
  return topics ?? entry.partitions ?? entry.partitionResponses ?? entry.resultsByPartition ?? NO_ENTRIES;
}

function nameOf(entry: Entry): string | number {
  const partition = entry.partitionIndex ?? entry.index ?? entry.partition;
  return partition ?? (entry.groupId || entry.name || entry.topic || entry.topicId || '');
}
