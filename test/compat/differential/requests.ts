/** Record batches and the bodies of Produce and Fetch requests for the differential test. */
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { type BatchSpec, buildBatch, type NewRecord } from '../../../src/common/records/builder.ts';
import { crc32c } from '../../../src/common/records/crc32c.ts';
import type { BrokerClient, BrokerPair, CompareOptions, Responses } from '../../harness/differential/broker-pair.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

export const NEWEST_PRODUCE = produce.request.versions.to;
export const NEWEST_FETCH = fetch.request.versions.to;
const TIMEOUT_MS = 5_000;
const MAX_INT32 = 2 ** 31 - 1;
/** The timestamp of test records. It is constant, so that both brokers get the same bytes. */
export const NOW_MS = Date.now() - 1000;

/** The positions of the header fields in a record batch. */
export const FIELD = {
  baseOffset: 0,
  length: 8,
  leaderEpoch: 12,
  magic: 16,
  checksum: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  recordCount: 57,
} as const;

export const bytesOf = (text: string | null): Buffer | null => (text === null ? null : Buffer.from(text));

/** Makes records with different keys and values. */
export function records(count: number, from = 0, timestamp: number = NOW_MS): NewRecord[] {
  return Array.from({ length: count }, (_, index) => ({
    key: bytesOf(`key-${from + index}`),
    value: bytesOf(`value-${from + index}`),
    timestamp: timestamp + index,
  }));
}

export function batchOf(count: number, more: Partial<BatchSpec> = {}): Buffer {
  return buildBatch({ records: records(count), ...more });
}

/** Changes a copy of a batch and updates its checksum. */
export function changed(bytes: Buffer, change: (copy: Buffer) => void): Buffer {
  const copy = Buffer.from(bytes);
  change(copy);
  copy.writeUInt32BE(crc32c(copy, FIELD.attributes, copy.length), FIELD.checksum);
  return copy;
}

export interface ProduceSpec {
  readonly topic: string;
  readonly records: Buffer | null;
  readonly partition?: number;
  readonly version?: number;
  readonly acks?: number;
  readonly transactionalId?: string | null;
}

export function produceBody(broker: BrokerClient, { topic, records: bytes, ...spec }: ProduceSpec): Body {
  return {
    transactionalId: spec.transactionalId ?? null,
    acks: spec.acks ?? -1,
    timeoutMs: TIMEOUT_MS,
    topicData: [
      {
        name: topic,
        topicId: broker.topicIds.get(topic),
        partitionData: [{ index: spec.partition ?? 0, records: bytes }],
      },
    ],
  };
}

export function compareProduce(
  pair: BrokerPair,
  description: string,
  spec: ProduceSpec,
  options: CompareOptions = {},
): Promise<Responses> {
  return pair.compare(
    description,
    produce,
    spec.version ?? NEWEST_PRODUCE,
    (broker) => produceBody(broker, spec),
    options,
  );
}

export interface FetchPartitionSpec {
  readonly topic: string;
  readonly partition?: number;
  readonly offset?: number;
  readonly maxBytes?: number;
  readonly currentLeaderEpoch?: number;
  readonly lastFetchedEpoch?: number;
}

export interface FetchSpec {
  readonly partitions: readonly FetchPartitionSpec[];
  readonly minBytes?: number;
  readonly maxBytes?: number;
  readonly maxWaitMs?: number;
  readonly isolationLevel?: number;
  readonly sessionId?: number;
  readonly sessionEpoch?: number;
  readonly forgotten?: readonly { readonly topic: string; readonly partitions: readonly number[] }[];
}

export function fetchBody(broker: BrokerClient, spec: FetchSpec): Body {
  const topics = spec.partitions.map((partition) => ({
    topic: partition.topic,
    topicId: broker.topicIds.get(partition.topic) ?? UNKNOWN_ID,
    partitions: [
      {
        partition: partition.partition ?? 0,
        fetchOffset: partition.offset ?? 0,
        partitionMaxBytes: partition.maxBytes ?? 2 ** 20,
        currentLeaderEpoch: partition.currentLeaderEpoch ?? -1,
        lastFetchedEpoch: partition.lastFetchedEpoch ?? -1,
      },
    ],
  }));
  return {
    replicaId: -1,
    maxWaitMs: spec.maxWaitMs ?? 0,
    minBytes: spec.minBytes ?? 0,
    maxBytes: spec.maxBytes ?? MAX_INT32,
    isolationLevel: spec.isolationLevel ?? 0,
    sessionId: spec.sessionId ?? 0,
    sessionEpoch: spec.sessionEpoch ?? -1,
    topics,
    forgottenTopicsData: (spec.forgotten ?? []).map(({ topic, partitions }) => ({
      topic,
      topicId: broker.topicIds.get(topic) ?? UNKNOWN_ID,
      partitions,
    })),
    rackId: '',
  };
}

export const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAB7Q';

export function compareFetch(
  pair: BrokerPair,
  description: string,
  spec: FetchSpec & { readonly version?: number },
  options: CompareOptions = {},
): Promise<Responses> {
  return pair.compare(description, fetch, spec.version ?? NEWEST_FETCH, (broker) => fetchBody(broker, spec), options);
}

/** Compares the stored records of partition 0. */
export function compareRecords(
  pair: BrokerPair,
  description: string,
  topic: string,
  options: CompareOptions = {},
): Promise<Responses> {
  return compareFetch(pair, `${description}, read back`, { partitions: [{ topic }] }, options);
}
