/** Fetches every replica of the compacted and pruned logs, and checks the invariants on their state. */
import assert from 'node:assert/strict';
import type { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Admin } from '../../../src/client/public/admin/admin.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import * as batch from '../../../src/common/records/batch.ts';
import { decodeJobState } from '../../../src/common/records/job-state-batch.ts';
import { RemoteSegmentState } from '../../../src/server/storage/remote/remote-segment.ts';
import { decodeEvent } from '../../../src/server/tier/catalog/metadata-records.ts';
import { byRecordKey, describeEntry, describeStates, type ReplicaState, replay } from '../checker/replica-state.ts';
import { BALANCES, JOBS, PROFILES } from './state-workload.ts';

const REMOTE_METADATA = '__remote_log_metadata';
const SHARE_SNAPSHOT_KEY = 0;
/** The last Fetch version with topic names. */
const FETCH_VERSION = 12;
const FETCH_BYTES = 2 ** 24;

/** What a record means for the state of each log. Every topic has one partition. */
const ENTRIES = {
  __consumer_offsets: byRecordKey,
  __transaction_state: byRecordKey,
  _schemas: byRecordKey,
  [PROFILES]: byRecordKey,
  [BALANCES]: byRecordKey,
  __share_group_state: (record) => (record.key.readInt16BE(0) === SHARE_SNAPSHOT_KEY ? byRecordKey(record) : undefined),
  [JOBS]: ({ offset, value }, isControl) =>
    isControl && decodeJobState(value).snapshotPart?.isLast ? { key: 'snapshot', offset, value } : undefined,
  [REMOTE_METADATA]: ({ offset, value }) => {
    const { segment, update = segment } = decodeEvent(value);
    const isLive = update?.state <= RemoteSegmentState.COPY_SEGMENT_FINISHED;
    return update && { key: update.segmentId, offset, value: isLive ? value : null };
  },
};
export const STATE_TOPICS = Object.keys(ENTRIES);

export interface StateLog {
  readonly topic: string;
  /** The lowest high watermark, up to which all replicas were replayed. */
  readonly endOffset: number;
  readonly replicas: readonly ({ readonly broker: number } & ReplicaState)[];
  /** Whether compaction or pruning has removed records. */
  readonly hasDropped: boolean;
}

export async function readStateLog(cluster: Cluster, topic: string, brokers: readonly number[]): Promise<StateLog> {
  const logs = await Promise.all(brokers.map((broker) => fetchAll(cluster, topic, broker)));
  const endOffset = Math.min(...logs.map(({ highWatermark }) => highWatermark));
  const recordsIn = (batches) => batches.reduce((sum, bytes) => sum + batch.recordCount(bytes, 0), 0);
  return {
    topic,
    endOffset,
    replicas: logs.map(({ batches }, at) => ({ broker: brokers[at], ...replay(batches, endOffset, ENTRIES[topic]) })),
    hasDropped: logs.some(({ batches, highWatermark }) => recordsIn(batches) < highWatermark),
  };
}

/** Rejects if the replica is pruned meanwhile. */
async function fetchAll(cluster: Cluster, topic: string, broker: number) {
  const fetchAt = async (fetchOffset: number) => {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: FETCH_BYTES }] }];
    const body = { maxWaitMs: 0, minBytes: 0, maxBytes: FETCH_BYTES, topics };
    const { responses } = await cluster.call(broker, fetch, body, { atMostVersion: FETCH_VERSION });
    assert.equal(responses[0].partitions[0].errorCode, 0, `fetch of ${topic} from broker ${broker} at ${fetchOffset}`);
    return responses[0].partitions[0];
  };
  const [{ offset: leaderEnd }] = await new Admin(cluster).listOffsets([{ topic, partition: 0, at: 'latest' }]);
  const batches: Buffer[] = [];
  for (let offset = (await fetchAt(Number(leaderEnd))).logStartOffset; ;) {
    const { records, highWatermark } = await fetchAt(offset);
    assert.ok(highWatermark >= leaderEnd, `broker ${broker} is behind in ${topic}`);
    for (let at = 0; at < records?.length; at += batch.batchBytes(records, at)) {
      batches.push(Buffer.from(records.subarray(at, at + batch.batchBytes(records, at))));
      offset = batch.lastOffset(records, at) + 1;
    }
    if (offset >= highWatermark || !records?.length) return { batches, highWatermark };
  }
}

/** Agreement: all replicas have the same latest value of each key, and the same open transactions. */
export function disagreements({ topic, replicas }: StateLog): string[] {
  const lines = describeStates(replicas);
  return [...new Set(lines.flat())].flatMap((line) => {
    const holders = replicas.filter((_, at) => lines[at].includes(line)).map(({ broker }) => broker);
    return holders.length === replicas.length ? [] : `${topic}: only broker ${holders.join(' and ')} has ${line}`;
  });
}

/** Bounded loss: what was on every disk before the fault is still there, or has been replaced by a later value. */
export function losses(durable: StateLog, { topic, endOffset, replicas }: StateLog): string[] {
  if (endOffset < durable.endOffset) return [`${topic}: ends at ${endOffset}, below the durable ${durable.endOffset}`];
  // Pruning removes every trace of a deleted remote segment, so there a missing key is not a loss.
  const isLost = ({ key, offset, value }, { latest, changing }: ReplicaState) =>
    !changing.has(key) &&
    (latest.has(key) ? latest.get(key).offset < offset : value !== null && topic !== REMOTE_METADATA);
  return replicas.flatMap((replica) =>
    [...durable.replicas[0].latest.values()]
      .filter((entry) => isLost(entry, replica))
      .map((entry) => `${topic}: broker ${replica.broker} has lost ${describeEntry(entry)}`),
  );
}
