import { alterShareGroupOffsets } from '../../common/protocol/apis/alter-share-group-offsets.ts';
import { describeShareGroupOffsets } from '../../common/protocol/apis/describe-share-group-offsets.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { brokerError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { CoordinatorLink } from '../cluster/coordinator-link.ts';
import { listOffsetsAt } from '../cluster/list-offsets.ts';

let calls = 0;

/**
 * Starts a share group at the earliest offset of each partition in which it has no position yet. Unlike setting
 * `share.auto.offset.reset`, this needs only the permissions that a worker already has. A group with members is left
 * unchanged. With `leavesStartToLeaders`, the partitions are only added to the group, as when a worker joins, and that
 * config determines the start offsets. Returns whether it has changed the group.
 */
export async function startAtEarliest(
  cluster: Cluster,
  groupId: string,
  topicName: string,
  signal: AbortSignal,
  { leavesStartToLeaders = false } = {},
): Promise<boolean> {
  const link = new CoordinatorLink(cluster, groupId, `share-setup-${++calls}`);
  const check = (results: readonly { errorCode: number; errorMessage: string | null }[], harmless: number): void => {
    for (const { errorCode, errorMessage } of results) {
      if (errorCode === ErrorCode.NONE || errorCode === harmless) continue;
      link.forgetAfter(errorCode);
      throw brokerError(errorCode, `group ${groupId}`, errorMessage);
    }
  };
  try {
    const info = await cluster.topic(topicName, { signal });
    const all = info.partitions.map(({ partition }) => partition);
    return await cluster.retrying(signal, async () => {
      const asked = { groups: [{ groupId, topics: leavesStartToLeaders ? null : [{ topicName, partitions: all }] }] };
      const { groups } = await link.request('offsets', describeShareGroupOffsets, asked);
      const known = groups.flatMap(({ topics }) =>
        topics.flatMap((each) => (each.topicName === topicName ? each.partitions : [])),
      );
      check([...groups, ...known], ErrorCode.GROUP_ID_NOT_FOUND);
      const started = new Set(known.filter(({ startOffset }) => startOffset >= 0).map((each) => each.partitionIndex));
      const open = all.filter((each) => !started.has(each)).map((partition) => ({ topic: topicName, partition }));
      if (open.length === 0) return false;
      // An offline partition must not hold up the others. Its next leader moves offset 0 up to the start of the log.
      const online = open.filter(({ partition }) => info.partitions[partition]!.leader >= 0);
      const found = await listOffsetsAt(cluster, online, 'earliest', { signal });
      const earliest = new Map(found.map(({ partition, offset }) => [partition, offset]));
      const partitions = open.map(({ partition }) => ({
        partitionIndex: partition,
        startOffset: leavesStartToLeaders ? -1 : (earliest.get(partition) ?? 0),
      }));
      const altered = await link.request('offsets', alterShareGroupOffsets, {
        groupId,
        topics: [{ topicName, partitions }],
      });
      check([altered, ...altered.responses.flatMap((topic) => topic.partitions)], ErrorCode.NON_EMPTY_GROUP);
      return altered.errorCode === ErrorCode.NONE;
    });
  } finally {
    await link.close();
  }
}
