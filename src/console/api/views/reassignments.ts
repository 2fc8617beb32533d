/** Reassignments: progress, start and cancel. */

import { partitionName } from '../../../base/units.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { either, fields, listOf, oneOf, text, wholeNumber } from '../../../client/arguments.ts';
import { invalidRequest } from '../../../http/request-error.ts';
import { checkedBody } from '../../../http/validation.ts';
import type { Done, Reassignment, ReassignRequest } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';

export const reassignmentRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/reassignments', handle: listReassignments },
  { method: 'POST', path: '/api/reassignments', handle: reassign },
];

async function listReassignments({ admin }: ApiRequest): Promise<Reassignment[]> {
  const ongoing = await admin.ongoingReassignments();
  if (ongoing.length === 0) return [];
  const topics = [...new Set(ongoing.map(({ topic }) => topic))];
  const directories = await admin.describeLogDirectories({ topics }).catch(() => []);
  const bytes = new Map<string, number>();
  for (const { broker, replicas } of directories) {
    for (const { topic, partition, bytes: size, future } of replicas) {
      if (!future) bytes.set(`${broker} ${partitionName(topic, partition)}`, size);
    }
  }
  return ongoing.map(({ topic, partition, replicas, adding, removing }) => {
    const sizesOf = (ids: readonly number[]): number[] =>
      ids.map((id) => bytes.get(`${id} ${partitionName(topic, partition)}`) ?? 0);
    const size = Math.max(0, ...sizesOf(replicas));
    const copiedBytes = sizesOf(adding).reduce((sum, each) => sum + each, 0);
    const isKnown = directories.length > 0;
    return {
      topic,
      partition,
      replicas,
      adding,
      removing,
      copiedBytes: isKnown ? copiedBytes : null,
      totalBytes: isKnown ? size * adding.length : null,
    };
  });
}

const MOVE = fields<ReassignRequest['moves'][number]>(
  { topic: text, partition: wholeNumber(0), replicas: either('a list or null', listOf(wholeNumber(0)), oneOf(null)) },
  {},
);

async function reassign({ admin, body }: ApiRequest): Promise<Done> {
  const { moves } = checkedBody<ReassignRequest>(body, { moves: listOf(MOVE) }, {});
  if (moves.length === 0) throw invalidRequest('moves must not be empty');
  allOrThrow(await admin.reassignPartitions(moves));
  return {};
}
