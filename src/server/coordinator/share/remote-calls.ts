/** Sends calls to the share coordinator on another broker, which may be Apache Kafka. */
import { messageOf } from '../../../common/base/errors.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { deleteShareGroupState } from '../../../common/protocol/apis/delete-share-group-state.ts';
import { initializeShareGroupState } from '../../../common/protocol/apis/initialize-share-group-state.ts';
import { readShareGroupState } from '../../../common/protocol/apis/read-share-group-state.ts';
import { readShareGroupStateSummary } from '../../../common/protocol/apis/read-share-group-state-summary.ts';
import { writeShareGroupState } from '../../../common/protocol/apis/write-share-group-state.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import { failure, type ShareCall, type ShareCallResult } from './share-calls.ts';

const APIS = {
  initialize: initializeShareGroupState,
  read: readShareGroupState,
  write: writeShareGroupState,
  delete: deleteShareGroupState,
  readSummary: readShareGroupStateSummary,
} as const;

/** All calls have the same kind and group, and are for different partitions. Never rejects. */
export async function sendCalls(
  brokers: Pick<Nodes<BrokerId>, 'request'>,
  { to, timeoutMs }: { readonly to: BrokerId; readonly timeoutMs: number },
  calls: readonly ShareCall[],
): Promise<ShareCallResult[]> {
  const { kind, key } = calls[0]!;
  const byTopic = new Map<Uuid, { partition: number }[]>();
  for (const { key, fields } of calls) {
    const partitions = byTopic.get(key.topicId) ?? [];
    partitions.push({ ...fields, partition: key.partition });
    byTopic.set(key.topicId, partitions);
  }
  const topics = Array.from(byTopic, ([topicId, partitions]) => ({ topicId, partitions }));
  // The five APIs differ only in their additional partition fields, which have the same names in calls and results.
  const api = APIS[kind] as typeof deleteShareGroupState;
  const results = new Map<string, ShareCallResult>();
  try {
    const response = await brokers.request(
      to,
      api,
      { groupId: key.groupId, topics },
      { connectionClass: 'shareState', timeoutMs },
    );
    for (const { topicId, partitions } of response.results) {
      for (const { partition, errorCode, errorMessage, ...fields } of partitions) {
        const isDone = errorCode === ErrorCode.NONE;
        const result = isDone
          ? { ok: true as const, ...fields }
          : failure(errorCode as ErrorCode, errorMessage ?? undefined);
        results.set(`${topicId}:${partition}`, result);
      }
    }
  } catch (error) {
    return calls.map(() => failure(ErrorCode.COORDINATOR_NOT_AVAILABLE, messageOf(error)));
  }
  return calls.map(
    ({ key }) =>
      results.get(`${key.topicId}:${key.partition}`) ??
      failure(ErrorCode.UNKNOWN_SERVER_ERROR, `The response of broker ${to} does not include the partition.`),
  );
}
