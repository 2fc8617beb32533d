/** Queues: list, details, dead letters. */

import { listAvailableGroups } from '../../../../client/admin/groups.ts';
import { fields, flag, listOf, text, wholeNumber } from '../../../../client/base/arguments.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { type ListedDeadLetter, listDeadLetters } from '../../../../client/queue/admin/dead-letters.ts';
import { describeQueue, describeQueues } from '../../../../client/queue/admin/queues.ts';
import { redriveDeadLetters } from '../../../../client/queue/admin/redrive.ts';
import { checkTopic } from '../../../../client/queue/queue-definition.ts';
import { recoverWith, SluiceError } from '../../../../common/base/errors.ts';
import type { RecordView } from '../../../../common/records/reader.ts';
import { invalidRequest } from '../../../../server/http/request-error.ts';
import { checkedBody } from '../../../../server/http/validation.ts';
import { planRedrive, previewedEnds } from '../../../inspect/plans/redrive.ts';
import { readGroup } from '../../../inspect/views/group.ts';
import { queueSummary, queueWorkers } from '../../../inspect/views/queue.ts';
import type { DeadLetters, QueueDetails, QueueList, RedriveRequest, RedriveResponse } from '../api-types.ts';
import { READS_TOPIC } from '../missing-permission.ts';
import { previewIn, rejectedOnError } from '../plan-routes.ts';
import type { ApiRequest, Route } from '../route.ts';
import type { BufferedRecord } from '../schemas/packed-records.ts';
import { type Decoded, TopicDecoder } from '../schemas/topic-decoder.ts';

export const queueRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/queues', handle: listQueues },
  { method: 'GET', path: '/api/queues/:id', handle: readQueue },
  {
    method: 'GET',
    path: '/api/queues/:id/dead-letters',
    needs: { ...READS_TOPIC, group: 'Describe and DescribeConfigs' },
    handle: readDeadLetters,
  },
  {
    method: 'POST',
    path: '/api/queues/:id/redrive',
    plan: (request) => planRedrive(request.cluster, ...redriveOf(request)).then(rejectedOnError),
    handle: redrive,
  },
];

async function listQueues({ cluster }: ApiRequest): Promise<QueueList> {
  const listed = await listAvailableGroups(cluster, { types: ['share'] });
  const ids = listed.results.map(({ id }) => id);
  const { results, errors } = await describeQueues(cluster, ids, { wantsFailures: false });
  const missing = [...listed.errors, ...errors].map(({ message }) => message);
  if (listed.uncoordinated !== undefined) missing.push(listed.uncoordinated);
  return { queues: results.map(queueSummary), missing };
}

async function readQueue({ params, cluster, signal }: ApiRequest): Promise<QueueDetails> {
  const queue = await describeQueue(cluster, params['id']!, { signal });
  const topics = [...new Set(queue.partitions.map(({ topic }) => topic))];
  return {
    ...queueSummary(queue),
    queueTopics: await queuesAmong(cluster, topics.length > 0 ? topics : [queue.id], signal),
    partitionList: queue.partitions.map(({ error, startOffset, ...rest }) => {
      return { ...rest, startOffset: startOffset?.toString() ?? null, unavailable: error?.message ?? null };
    }),
    workerList: queueWorkers(queue),
    failures: queue.failures.map((each) => ({ ...each, offset: String(each.offset) })),
  };
}

/** A topic that cannot be checked counts as a queue, whose pages then report the error. */
async function queuesAmong(cluster: Cluster, topics: readonly string[], signal: AbortSignal): Promise<string[]> {
  const checked = await Promise.all(
    topics.map((topic) => checkTopic(cluster, topic, signal).catch(recoverWith({ whyNot: null }))),
  );
  return topics.filter((_, at) => checked[at]!.whyNot === null);
}

/** The same length limit as for undecoded keys and values in the list. */
const MAX_DECODED_CHARS = 1000;
/** Limits the record data retained for decoding one list. Any further records are decoded on their detail page. */
const MAX_KEPT_BYTES = 16 * 1024 * 1024;

async function readDeadLetters({ params, query, cluster, schemas, signal }: ApiRequest): Promise<DeadLetters> {
  const records = new Map<ListedDeadLetter, BufferedRecord>();
  let keptBytes = 0;
  const keep = (deadLetter: ListedDeadLetter, { offset, timestamp, key, value, headers }: RecordView): void => {
    const bytes = (key?.length ?? 0) + (value?.length ?? 0);
    if (keptBytes + bytes > MAX_KEPT_BYTES) return;
    keptBytes += bytes;
    // Copy the data, because a view would retain the entire fetch response.
    const copy = (data: Buffer | null) => data && Buffer.from(data);
    const ids = headers
      .filter((header) => header.key.endsWith('_schema_id'))
      .map((header) => ({ key: header.key, value: copy(header.value) }));
    records.set(deadLetter, {
      partition: deadLetter.partition,
      offset,
      timestamp,
      key: copy(key),
      value: copy(value),
      headers: ids,
    });
  };
  const [named, cursor] = [query.get('topic') ?? undefined, query.get('cursor') ?? undefined];
  const [list, isGroupMissing] = await Promise.all([
    listDeadLetters(cluster, params['id']!, { topic: named, all: query.get('all') === '1', cursor, signal }, keep),
    named !== undefined && isMissing(cluster, params['id']!),
  ]);
  const decoded = new Map<ListedDeadLetter, Decoded | null>();
  // A dead-letter record uses the schema of its source topic.
  for (const topic of new Set(list.letters.map(({ source }) => source.topic))) {
    const deadLetters = list.letters.filter(
      (deadLetter) => deadLetter.source.topic === topic && records.has(deadLetter),
    );
    const decoder = await TopicDecoder.open(schemas, { topic, maxChars: MAX_DECODED_CHARS, signal });
    const results = await decoder.decode(deadLetters.map((deadLetter) => records.get(deadLetter)!));
    for (const [index, result] of results.entries()) decoded.set(deadLetters[index]!, result);
  }
  return {
    topic: list.topic,
    letters: list.letters.map((deadLetter) => {
      // The job's page shows the stack trace.
      const { source, offset, stack: _stack, ...rest } = deadLetter;
      const { key, value } = decoded.get(deadLetter) ?? {};
      return {
        ...rest,
        jobTopic: source.topic,
        deadAt: `${source.partition}-${source.offset}`,
        offset: String(offset),
        decodedKey: key,
        decodedValue: value,
      };
    }),
    hasMore: list.hasMore,
    cursor: list.cursor,
    isGroupMissing,
    unavailablePartitions: list.unavailable.length,
  };
}

function isMissing(cluster: Cluster, group: string): Promise<boolean> {
  return readGroup(cluster, group).then(
    () => false,
    (error: unknown) => error instanceof SluiceError && error.code === 'GROUP_ID_NOT_FOUND',
  );
}

const POSITION = fields<NonNullable<RedriveRequest['records']>[number]>(
  { partition: wholeNumber(0), offset: text },
  {},
);

async function redrive(request: ApiRequest): Promise<RedriveResponse> {
  const [wanted, guards] = redriveOf(request);
  const endOf = previewedEnds(previewIn(request)?.offsets);
  const result = await redriveDeadLetters(request.cluster, wanted, { ...guards, endOf });
  return { ...result, skipped: result.skipped.map((each) => ({ ...each, offset: String(each.offset) })) };
}

function redriveOf({ params, body, signal }: ApiRequest) {
  const {
    topic,
    records: chosen,
    resend,
  } = checkedBody<RedriveRequest>(body, {}, { topic: text, records: listOf(POSITION), resend: flag });
  if (chosen?.some(({ offset }) => !/^\d{1,15}$/.test(offset)))
    throw invalidRequest('offset must be a non-negative integer');
  const records = chosen?.map(({ partition, offset }) => ({ partition, offset: Number(offset) }));
  return [{ group: params['id']!, topic, records, signal }, { onlyPending: !resend }] as const;
}
