/** DescribeTopicPartitions (75), version 0: topics in pages, so that the size of a response is limited. */
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import {
  type DescribeTopicPartitionsRequest,
  type DescribeTopicPartitionsResponse,
  describeTopicPartitions,
} from '../../../../common/protocol/apis/describe-topic-partitions.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { type Access, allowedBits } from '../../../../common/security/access.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation, TOPIC_OPERATIONS } from '../../../../common/security/operations.ts';
import { isInternalTopic } from '../../../config/system-topics.ts';
import { topicNameProblem } from '../../../controller/topic-names.ts';
import type { TopicImage } from '../../../metadata/image.ts';
import { type PartitionAddress, partitionsOf } from '../../membership/cluster-view.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

type TopicResponse = DescribeTopicPartitionsResponse['topics'][number];

export const handleDescribeTopicPartitions = (services: BrokerServices) =>
  handler(describeTopicPartitions, 'checked by the handler', (request, { access }): DescribeTopicPartitionsResponse => {
    const canDescribe = (name: string): boolean => access.allows(Operation.describe, ResourceType.topic, name);
    const { byName } = services.quorum.image().topics;
    const { cursor } = request;
    if (cursor !== null && isInvalid(cursor, request.topics)) return invalidRequest(request);
    const limit = Math.min(request.responsePartitionLimit, services.config().get('max.request.partition.size.limit'));
    const requested =
      request.topics.length === 0
        ? [...byName.keys()].filter((name) => access.has(Operation.describe, ResourceType.topic, name))
        : request.topics.map(({ name }) => name);
    const names = [...new Set(requested)].filter((name) => cursor === null || name >= cursor.topicName).sort();
    const topics: TopicResponse[] = [];
    let remaining = Math.max(1, limit);
    for (const name of names) {
      // The next page starts with this topic, even if it does not exist.
      if (remaining === 0) return { topics, nextCursor: { topicName: name, partitionIndex: 0 } };
      if (!canDescribe(name)) {
        topics.push({ errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, name, partitions: [] });
        continue;
      }
      const topic = byName.get(name);
      if (topic === undefined) {
        topics.push(unknownTopic(name, access));
        continue;
      }
      const from = cursor?.topicName === name ? cursor.partitionIndex : 0;
      const partitions = partitionsOf(services.quorum.image(), topic).slice(from, from + remaining);
      remaining -= partitions.length;
      topics.push(describe(topic, partitions, access));
      const next = from + partitions.length;
      if (next < topic.partitions.length) return { topics, nextCursor: { topicName: name, partitionIndex: next } };
    }
    return { topics };
  });

type Cursor = NonNullable<DescribeTopicPartitionsRequest['cursor']>;

/** Returns true if no response can have contained this cursor. */
function isInvalid(cursor: Cursor, topics: DescribeTopicPartitionsRequest['topics']): boolean {
  if (cursor.partitionIndex < 0) return true;
  return topics.length > 0 && !topics.some(({ name }) => name === cursor.topicName);
}

function invalidRequest(request: DescribeTopicPartitionsRequest): DescribeTopicPartitionsResponse {
  const errorCode = ErrorCode.INVALID_REQUEST;
  return { topics: request.topics.map(({ name }) => ({ errorCode, name, partitions: [] })) };
}

function describe(topic: TopicImage, partitions: readonly PartitionAddress[], access: Access): TopicResponse {
  return {
    errorCode: ErrorCode.NONE,
    name: topic.name,
    topicId: topic.id,
    isInternal: isInternalTopic(topic.name),
    partitions: partitions.map((partition) => withEligibleLeaders(topic, partition)),
    topicAuthorizedOperations: allowedBits(access, TOPIC_OPERATIONS, ResourceType.topic, topic.name),
  };
}

/** The schema allows null for both lists, but Java's client fails without them. */
function withEligibleLeaders(topic: TopicImage, partition: PartitionAddress): TopicResponse['partitions'][number] {
  const { eligibleLeaderReplicas, lastKnownElr } = topic.partitions[partition.partitionIndex]!;
  return { ...partition, eligibleLeaderReplicas, lastKnownElr };
}

function unknownTopic(name: string, access: Access): TopicResponse {
  const invalid = topicNameProblem(name) !== undefined;
  return {
    errorCode: invalid ? ErrorCode.INVALID_TOPIC_EXCEPTION : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    name,
    topicId: ZERO_UUID,
    isInternal: isInternalTopic(name),
    partitions: [],
    topicAuthorizedOperations: allowedBits(access, TOPIC_OPERATIONS, ResourceType.topic, name),
  };
}
