/** Reads like a `read_uncommitted` consumer, which gets the markers too. */
import type { PartitionResponse } from '../../client/consumer/fetch-request.ts';
import { brokerError, permanentBrokerError } from '../../client/errors.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import { type LeaderEpoch, type Offset, partitionName } from '../../common/base/units.ts';
import { ZERO_UUID } from '../../common/base/uuid.ts';
import { fetch } from '../../common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { PARTIAL, wholeBatchBytes } from '../../common/records/bounds.ts';
import type { TopicIdPartition } from '../storage/remote/remote-segment.ts';
import type { ClusterJob } from './job.ts';

export const FETCH_BYTES = 4 * 2 ** 20;
const FETCH_WAIT_MS = 500;
/** From this version on, the leader compares the epoch of the last fetched batch with its log (KIP-595). */
const DIVERGENCE_VERSION = 12;

export interface FetchPosition {
  readonly fetchOffset: Offset;
  readonly lastEpoch: LeaderEpoch;
  readonly maxBytes: number;
}

/** Below `endOffset`, it retries a response without records. */
export function fetchBatches(
  { cluster, signal }: Pick<ClusterJob, 'cluster' | 'signal'>,
  { topic, topicId, partition, endOffset }: TopicIdPartition & { readonly endOffset: Offset },
  { fetchOffset, lastEpoch, maxBytes }: FetchPosition,
): Promise<PartitionResponse> {
  const name = partitionName(topic, partition);
  const expectsRecords = fetchOffset < endOffset;
  const attempt = async (): Promise<PartitionResponse> => {
    if ((await cluster.topic(topic, { signal })).id !== topicId) {
      throw permanentBrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topic}`);
    }
    const { leader, leaderEpoch: currentLeaderEpoch } = await cluster.leader(topic, partition, signal);
    const connection = await cluster.connection(leader);
    const atMostVersion = topicId === ZERO_UUID ? fetch.before.topicIds : Infinity;
    const lastFetchedEpoch = connection.versions.choose(fetch, atMostVersion) >= DIVERGENCE_VERSION ? lastEpoch : -1;
    const partitions = [{ partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, partitionMaxBytes: maxBytes }];
    const limits = { maxWaitMs: expectsRecords ? FETCH_WAIT_MS : 0, minBytes: 1, maxBytes };
    const body = { ...limits, topics: [{ topic, topicId, partitions }], forgottenTopicsData: [] };
    const { errorCode, responses, throttleTimeMs } = await connection.request(fetch, body, { atMostVersion });
    if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, name);
    if (throttleTimeMs > 0) await sleep(cluster.dependencies.clock, throttleTimeMs, { signals: [signal] });
    const found = responses[0]?.partitions[0];
    if (found !== undefined) {
      if (found.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return found;
      if (found.errorCode !== ErrorCode.NONE) throw brokerError(found.errorCode, name);
      const hasBatch = found.records !== null && wholeBatchBytes(found.records, 0) !== PARTIAL;
      if (hasBatch || !expectsRecords || found.divergingEpoch.endOffset >= 0) return found;
    }
    throw brokerError(ErrorCode.OFFSET_NOT_AVAILABLE, name, `the leader returns no records at offset ${fetchOffset}`);
  };
  return cluster.retrying({ signal, onFailure: () => cluster.forgetTopic(topic) }, attempt);
}
