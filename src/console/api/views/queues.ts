/** Queues: list, details, dead letters. */

import { listDeadLetters } from '../../../client/admin/dead-letters.ts';
import { listAvailableGroups } from '../../../client/admin/groups.ts';
import { describeQueue, describeQueues, type QueueDescription } from '../../../client/admin/queues.ts';
import { fields, listOf, text, wholeNumber } from '../../../client/arguments.ts';
import { invalidRequest } from '../../../http/request-error.ts';
import { checkedBody } from '../../../http/validation.ts';
import type {
  DeadLetters,
  QueueDetails,
  QueueList,
  QueueSummary,
  RedriveRequest,
  RedriveResponse,
} from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

export const queueRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/queues', handle: listQueues },
  { method: 'GET', path: '/api/queues/:id', handle: readQueue },
  { method: 'GET', path: '/api/queues/:id/dead-letters', handle: readDeadLetters },
  { method: 'POST', path: '/api/queues/:id/redrive', handle: redrive },
];

async function listQueues({ cluster }: ApiRequest): Promise<QueueList> {
  const listed = await listAvailableGroups(cluster, { types: ['share'] });
  const ids = listed.results.map(({ id }) => id);
  const { results, errors } = await describeQueues(cluster, ids, { wantsFailures: false });
  const missing = [...listed.errors, ...errors].map(({ message }) => message);
  if (listed.uncoordinated !== undefined) missing.push(listed.uncoordinated);
  return { queues: results.map(summaryOf), missing };
}

function summaryOf({ workers, partitions, failures: _, ...rest }: QueueDescription): QueueSummary {
  const unavailablePartitions = partitions.filter(({ error }) => error !== null).length;
  return { ...rest, workers: workers.length, unavailablePartitions };
}

async function readQueue({ params, cluster, signal }: ApiRequest): Promise<QueueDetails> {
  const queue = await describeQueue(cluster, params['id']!, { signal });
  return {
    ...summaryOf(queue),
    partitionList: queue.partitions.map(({ error, startOffset, ...rest }) => {
      return { ...rest, startOffset: startOffset?.toString() ?? null, unavailable: error?.message ?? null };
    }),
    workerList: queue.workers.map(({ id, clientId, host, assignment }) => {
      return { id, clientId, host, partitions: assignment.length };
    }),
    failures: queue.failures.map((each) => ({ ...each, offset: String(each.offset) })),
  };
}

async function readDeadLetters({ params, query, cluster, signal }: ApiRequest): Promise<DeadLetters> {
  const list = await listDeadLetters(cluster, params['id']!, { all: query.get('all') === '1', signal });
  return {
    topic: list.topic,
    letters: list.letters.map(({ source: _, ...each }) => ({ ...each, offset: String(each.offset) })),
    hasMore: list.hasMore,
    unavailablePartitions: list.unavailable.length,
  };
}

const POSITION = fields<NonNullable<RedriveRequest['records']>[number]>(
  { partition: wholeNumber(0), offset: text },
  {},
);

async function redrive({ params, body, admin, signal }: ApiRequest): Promise<RedriveResponse> {
  const chosen = checkedBody<RedriveRequest>(body, {}, { records: listOf(POSITION) }).records;
  if (chosen?.some(({ offset }) => !/^\d{1,15}$/.test(offset))) throw invalidRequest('offset must be an offset');
  const records = chosen?.map(({ partition, offset }) => ({ partition, offset: Number(offset) }));
  const result = await admin.redriveDeadLetters({ group: params['id']!, records, signal });
  return { ...result, skipped: result.skipped.map((each) => ({ ...each, offset: String(each.offset) })) };
}
