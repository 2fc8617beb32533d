/** DescribeShareGroupOffsets (90), versions 0-1: the start offsets of share groups, and from version 1 their lag (KIP-1226). */

import { isQueue } from '../../../../common/config-names/queues.ts';
import {
  type DescribeShareGroupOffsetsRequest,
  type DescribeShareGroupOffsetsResponse,
  describeShareGroupOffsets,
} from '../../../../common/protocol/apis/describe-share-group-offsets.ts';
import { JobAction } from '../../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode, errorMessage } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { toTopicPartitionList } from '../../../coordinator/group/modern/partitions.ts';
import { isRequestError } from '../../../coordinator/group/modern/request-error.ts';
import { ShareGroupService } from '../../../coordinator/group/modern/share/share-group-service.ts';
import { NO_DELIVERY_COMPLETE_COUNT, NO_START_OFFSET } from '../../../coordinator/share/share-state-store.ts';
import { type TopicImage, topicConfigsOf } from '../../../metadata/image.ts';
import { Leaders } from '../../../replication/routing/leaders.ts';
import type { BrokerServices } from '../../services.ts';
import { whyNoShareGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { askQueueLeader } from '../queue-offsets.ts';
import { RepeatLimit } from '../repeat-limit.ts';

type GroupRequest = DescribeShareGroupOffsetsRequest['groups'][number];
type GroupResponse = DescribeShareGroupOffsetsResponse['groups'][number];
type PartitionResponse = GroupResponse['topics'][number]['partitions'][number];

const END_OFFSETS = { connectionClass: 'endOffsets', timeoutMs: 5000 } as const;

interface Lookup {
  readonly services: BrokerServices;
  readonly access: Access;
  readonly leaders: Leaders;
}

export const handleDescribeShareGroupOffsets = (services: BrokerServices) =>
  handler(describeShareGroupOffsets, 'checked by the handler', async (request, { access }) => {
    const dependencies = { ...services, image: () => services.quorum.image(), brokers: services.nodes.brokers };
    const lookup = { services, access, leaders: new Leaders(dependencies, END_OFFSETS) };
    const repeats = new RepeatLimit();
    const groups = request.groups.filter(({ groupId }) => repeats.admits(groupId));
    return { groups: await Promise.all(groups.map((group) => describeGroup(lookup, group))) };
  });

async function describeGroup(lookup: Lookup, { groupId, topics: requested }: GroupRequest): Promise<GroupResponse> {
  const { services, access } = lookup;
  const disabled = whyNoShareGroups(services);
  if (disabled !== undefined)
    return { groupId, topics: [], errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage: disabled };
  if (!access.allows(Operation.describe, ResourceType.group, groupId)) {
    return { groupId, topics: [], errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED };
  }
  const mayDescribe = (name: string): boolean => access.allows(Operation.describe, ResourceType.topic, name);
  let wanted: readonly { readonly topicName: string; readonly partitions: readonly number[] }[] | null = requested;
  if (wanted === null) {
    const initialized = await new ShareGroupService(services).initializedPartitions(groupId);
    if (isRequestError(initialized)) return { groupId, topics: [], ...initialized };
    const { byId } = services.quorum.image().topics;
    wanted = toTopicPartitionList(initialized).flatMap(({ topicId, partitions }) => {
      const topicName = byId.get(topicId)?.name;
      return topicName !== undefined && mayDescribe(topicName) ? [{ topicName, partitions }] : [];
    });
  }
  const repeats = new RepeatLimit();
  const topics = wanted.map(async ({ topicName, partitions: all }) => {
    const partitions = all.filter((partition) => repeats.admits(topicName, partition));
    const isAllowed = mayDescribe(topicName);
    const topic = isAllowed ? services.quorum.image().topics.byName.get(topicName) : undefined;
    if (topic !== undefined) {
      const described = partitions.map((partition) => describePartition(lookup, groupId, topic, partition));
      return { topicName, topicId: topic.id, partitions: await Promise.all(described) };
    }
    const errorCode = isAllowed ? ErrorCode.NONE : ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    return { topicName, partitions: partitions.map((partition) => withoutOffset(partition, errorCode)) };
  });
  return { groupId, topics: await Promise.all(topics) };
}

async function describePartition(
  { services, leaders }: Lookup,
  groupId: string,
  topic: TopicImage,
  partition: number,
): Promise<PartitionResponse> {
  if (topic.partitions[partition] === undefined) return withoutOffset(partition, ErrorCode.NONE);
  if (isQueue(topicConfigsOf(services.quorum.image(), topic.name))) {
    const request = { groupId, topic: topic.name, partition, action: JobAction.summary, offset: 0 };
    const { errorCode, offset = NO_START_OFFSET, count: lag } = await askQueueLeader(services, request);
    if (errorCode !== ErrorCode.NONE) return withoutOffset(partition, errorCode);
    return {
      partitionIndex: partition,
      startOffset: offset,
      leaderEpoch: topic.partitions[partition].leaderEpoch,
      lag,
    };
  }
  const summary = await services.shareStates.readSummary({ groupId, topicId: topic.id, partition });
  // Kafka reports no error here, and so an outage looks like a group without offsets.
  if (!summary.ok) return withoutOffset(partition, summary.errorCode);
  const { startOffset, leaderEpoch, deliveryCompleteCount } = summary;
  const described = { partitionIndex: partition, startOffset, leaderEpoch };
  if (startOffset === NO_START_OFFSET || deliveryCompleteCount === NO_DELIVERY_COMPLETE_COUNT) return described;
  const target = { topic: topic.name, partition };
  await services.replicas.untilChecked([target]);
  const idle = services.replicas.findIdleLeader(topic.name, partition)?.summary;
  const end = idle
    ? { offset: idle.endOffset }
    : await leaders.offset(target, 'latest').catch(() => ErrorCode.NETWORK_EXCEPTION);
  if (typeof end === 'number') return withoutOffset(partition, end);
  return { ...described, lag: end.offset - startOffset - deliveryCompleteCount };
}

function withoutOffset(partitionIndex: number, errorCode: ErrorCode): PartitionResponse {
  const message = errorCode === ErrorCode.NONE ? null : errorMessage(errorCode);
  return { partitionIndex, startOffset: NO_START_OFFSET, errorCode, errorMessage: message };
}
