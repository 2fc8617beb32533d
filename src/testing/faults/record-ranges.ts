/** Which records a request writes, and which a response delivers. */

import { splitFetch } from '../../client/consumer/fetching/fetched-batch.ts';
import type { TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { fetch } from '../../common/protocol/apis/fetch.ts';
import type { ProduceRequest, produce } from '../../common/protocol/apis/produce.ts';
import type { ShareFetchRequest, shareFetch } from '../../common/protocol/apis/share-fetch.ts';
import type { SluiceAddJobsRequest, SluiceAddJobsResponse } from '../../common/protocol/apis/sluice-add-jobs.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Decoded } from '../../common/protocol/schema.ts';
import { BATCH_HEADER_BYTES, recordCount } from '../../common/records/batch.ts';
import type { DecodedRequest } from '../../server/broker/requests/dispatch.ts';
import { isInternalTopic } from '../../server/config/system-topics.ts';
import { ClassicGroup } from '../../server/coordinator/group/classic/classic-group.ts';
import { ModernGroup } from '../../server/coordinator/group/modern/modern-group.ts';
import { allGroups } from '../groups.ts';
import { leaderOf } from '../partition-bounds.ts';
import type { RunningCluster } from '../running-cluster.ts';
import type { RecordRange } from './point.ts';
import type { Values } from './split-request.ts';

type FetchResponse = Decoded<typeof fetch.response>;
type FetchedPartition = FetchResponse['responses'][number]['partitions'][number];

/** The broker has not checked the header of the batch yet. */
const MAX_BATCH_RECORDS = 100_000;

/** Newer requests have only the id. Empty for an unknown one. */
export function topicName(cluster: RunningCluster, id: Uuid, name = ''): string {
  return name || (cluster.image?.topics.byId.get(id)?.name ?? '');
}

/** Where the records of a Produce or SluiceAddJobs would be if they were appended now. */
export function rangesToWrite(cluster: RunningCluster, { handler, body }: DecodedRequest): RecordRange[] {
  const batches =
    handler.api.name === 'Produce'
      ? (body as ProduceRequest).topicData.flatMap(({ name, topicId, partitionData }) =>
          partitionData.map(({ index, records }) => ({
            topic: topicName(cluster, topicId, name),
            partition: index,
            records,
          })),
        )
      : [body as SluiceAddJobsRequest];
  return batches.flatMap(({ topic, partition, records }) => {
    const from = leaderOf(cluster, topic, partition)?.log.endOffset;
    if (from === undefined || records === null || records.length < BATCH_HEADER_BYTES) return [];
    return { topic, partition, from, to: from + Math.min(recordCount(records, 0), MAX_BATCH_RECORDS) };
  });
}

/** Where the response says that the records were written. A retried idempotent batch keeps its original offsets. */
export function writtenRanges(cluster: RunningCluster, sent: readonly RecordRange[], response: Values): RecordRange[] {
  return sent.flatMap((range) => {
    if ('jobs' in response) {
      return (response as SluiceAddJobsResponse).jobs.map(({ offset }) => ({ ...range, from: offset, to: offset + 1 }));
    }
    const result = (response as Decoded<typeof produce.response>).responses
      .find(({ name, topicId }) => topicName(cluster, topicId, name) === range.topic)
      ?.partitionResponses.find(({ index }) => index === range.partition);
    if (result?.errorCode !== ErrorCode.NONE) return [];
    return { ...range, from: result.baseOffset, to: result.baseOffset + range.to - range.from };
  });
}

/** A Fetch names no group. It counts for each group that reads the topic and has a member with its client id. */
export function fetchedRanges(cluster: RunningCluster, { header }: DecodedRequest, response: Values): RecordRange[] {
  const groups = allGroups(cluster).filter(
    (group) =>
      (group instanceof ClassicGroup || (group instanceof ModernGroup && group.type === 'consumer')) &&
      group.members.values().some(({ clientId }) => clientId === (header.clientId ?? '')),
  );
  return (response as FetchResponse).responses.flatMap(({ topic: name, topicId, partitions }) => {
    const topic = topicName(cluster, topicId, name);
    if (isInternalTopic(topic)) return [];
    const ranges = partitions.flatMap((each) =>
      visibleRanges({ topic, partition: each.partitionIndex }, each.records, each.abortedTransactions),
    );
    const readers = groups.filter((group) => group.isSubscribedTo(topic));
    return readers.flatMap(({ groupId }) => ranges.map((range) => ({ ...range, group: groupId })));
  });
}

/** The records that a ShareFetch has acquired for its member. */
export function acquiredRanges(cluster: RunningCluster, { body }: DecodedRequest, response: Values): RecordRange[] {
  const group = (body as ShareFetchRequest).groupId ?? '';
  return (response as Decoded<typeof shareFetch.response>).responses.flatMap(({ topicId, partitions }) =>
    partitions.flatMap(({ partitionIndex: partition, records, acquiredRecords }) =>
      visibleRanges({ topic: topicName(cluster, topicId), partition }, records, null).flatMap((range) =>
        acquiredRecords.flatMap(({ firstOffset, lastOffset }) => {
          const [from, to] = [Math.max(range.from, firstOffset), Math.min(range.to, lastOffset + 1)];
          return from < to ? { ...range, group, from, to } : [];
        }),
      ),
    ),
  );
}

/** Without markers and aborted records, which no handler gets. */
function visibleRanges(
  where: TopicPartition,
  bytes: Buffer | null,
  aborted: FetchedPartition['abortedTransactions'],
): RecordRange[] {
  if (bytes === null) return [];
  const source = {
    ...where,
    bytes,
    aborted: aborted ?? [],
    highWatermark: -1,
    checkCrcs: false,
    maxUncompressedBytes: undefined,
  };
  const { batches } = splitFetch(source, { from: 0, before: Number.POSITIVE_INFINITY });
  return batches.map(({ baseOffset, lastOffset }) => ({ ...where, from: baseOffset, to: lastOffset + 1 }));
}
