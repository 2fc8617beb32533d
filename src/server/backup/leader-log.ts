/** Asks one leader about one partition, as a consumer. Each request names the leader epoch, and none is retried. */
import type { BrokerConnection } from '../../client/broker-connection.ts';
import { brokerError, permanentBrokerError } from '../../client/errors.ts';
import { type LeaderEpoch, type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import { fetch } from '../../common/protocol/apis/fetch.ts';
import { listOffsets } from '../../common/protocol/apis/list-offsets.ts';
import { offsetForLeaderEpoch } from '../../common/protocol/apis/offset-for-leader-epoch.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import * as batch from '../../common/records/batch.ts';
import { BROKEN, PARTIAL, wholeBatchBytes } from '../../common/records/bounds.ts';
import { ListOffsetsTimestamp } from '../replication/offset-lookup.ts';

const READ_BYTES = 2 ** 20;
/** For records that the leader must download first. */
const TIER_WAIT_MS = 500;
export const NO_BATCHES: Buffer = Buffer.alloc(0);

interface Target extends TopicPartition {
  readonly topicId: Uuid;
  readonly leaderEpoch: LeaderEpoch;
}

export class LeaderLog {
  readonly leaderEpoch: LeaderEpoch;
  readonly #connection: BrokerConnection;
  readonly #target: Target;
  readonly #name: string;

  constructor(connection: BrokerConnection, target: Target) {
    this.leaderEpoch = target.leaderEpoch;
    this.#connection = connection;
    this.#target = target;
    this.#name = partitionName(target.topic, target.partition);
  }

  /** Whole batches from the one that has `offset`, or from the next one. Empty at the end of the log. */
  async read(offset: Offset, maxBytes = READ_BYTES): Promise<Buffer> {
    const found = await this.#fetch(offset, maxBytes, 0);
    if (found !== undefined) return found;
    const from = Math.max(offset, await this.offset('earliest'));
    if (from >= (await this.offset('latest'))) return NO_BATCHES;
    const later = await this.#fetch(from, maxBytes, TIER_WAIT_MS);
    if (later !== undefined) return later;
    throw brokerError(ErrorCode.OFFSET_NOT_AVAILABLE, this.#name, `the leader returns no records at offset ${from}`);
  }

  async #fetch(fetchOffset: Offset, maxBytes: number, maxWaitMs: number): Promise<Buffer | undefined> {
    const { topic, topicId, partition, leaderEpoch: currentLeaderEpoch } = this.#target;
    const partitions = [{ partition, currentLeaderEpoch, fetchOffset, partitionMaxBytes: maxBytes }];
    const body = {
      maxWaitMs,
      minBytes: 1,
      maxBytes,
      topics: [{ topic, topicId, partitions }],
      forgottenTopicsData: [],
    };
    const atMostVersion = topicId === ZERO_UUID ? fetch.before.topicIds : Infinity;
    const response = this.#require(await this.#connection.request(fetch, body, { atMostVersion }));
    const found = response.responses[0]?.partitions[0];
    if (found === undefined || found.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return undefined;
    const batches = usableBatches(this.#require(found).records, this.#name);
    return batches.length > 0 ? batches : undefined;
  }

  /** A new leader refuses `latest` until it knows its high watermark (KIP-207). */
  async offset(at: 'earliest' | 'latest'): Promise<Offset> {
    const { topic: name, partition: partitionIndex, leaderEpoch: currentLeaderEpoch } = this.#target;
    const topics = [
      { name, partitions: [{ partitionIndex, currentLeaderEpoch, timestamp: ListOffsetsTimestamp[at] }] },
    ];
    const body = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: TIER_WAIT_MS };
    const response = await this.#connection.request(listOffsets, body);
    return this.#require(response.topics[0]?.partitions[0]).offset;
  }

  /** The last epoch up to this one, and where it ends. Undefined if the leader cannot tell. */
  async endOfEpoch(leaderEpoch: LeaderEpoch): Promise<{ leaderEpoch: LeaderEpoch; endOffset: Offset } | undefined> {
    const { topic, partition, leaderEpoch: currentLeaderEpoch } = this.#target;
    if (currentLeaderEpoch < 0 || !this.#connection.versions.serves(offsetForLeaderEpoch)) return undefined;
    const topics = [{ topic, partitions: [{ partition, currentLeaderEpoch, leaderEpoch }] }];
    const response = await this.#connection.request(offsetForLeaderEpoch, { replicaId: -1, topics });
    const found = this.#require(response.topics[0]?.partitions[0]);
    return found.endOffset < 0 ? undefined : found;
  }

  #require<Part extends { readonly errorCode: number }>(part: Part | undefined): Part {
    if (part?.errorCode === ErrorCode.NONE) return part;
    throw brokerError(part?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR, this.#name);
  }
}

/** The fetched batches before one that is cut or unreadable. Throws if the first is unreadable. Reads no checksum. */
export function usableBatches(records: Buffer | null, name: string): Buffer {
  if (records === null) return NO_BATCHES;
  let end = 0;
  let size = wholeBatchBytes(records, 0);
  for (; size > 0 && batch.magic(records, end) === batch.MAGIC_V2; size = wholeBatchBytes(records, end)) end += size;
  if (end > 0 || size === PARTIAL) return end === records.length ? records : records.subarray(0, end);
  const reason = size === BROKEN ? 'a batch is damaged' : 'records have the format of Kafka before 0.11';
  throw permanentBrokerError(ErrorCode.INVALID_RECORD, name, reason);
}
