/** OffsetDelete (47), version 0: deletes committed offsets of topics that no member is subscribed to. */

import {
  type OffsetDeleteRequest,
  type OffsetDeleteResponse,
  offsetDelete,
} from '../../../../common/protocol/apis/offset-delete.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onGroup, onTopics } from '../required-permissions.ts';

type Topic = OffsetDeleteRequest['topics'][number];

export const handleOffsetDelete = (services: BrokerServices) =>
  handler(
    offsetDelete,
    [onGroup(Operation.delete), onTopics(Operation.read, 'topics')],
    async (request): Promise<OffsetDeleteResponse> => {
      const { byName } = services.quorum.image().topics;
      const exists = ({ name }: Topic, { partitionIndex }: Topic['partitions'][number]): boolean =>
        byName.get(name)?.partitions[partitionIndex] !== undefined;
      const known = request.topics.flatMap((topic) => {
        const partitions = topic.partitions.filter((partition) => exists(topic, partition));
        return partitions.length === 0 ? [] : [{ ...topic, partitions }];
      });
      const response = await services.groups.deleteOffsets({ ...request, topics: known });
      if (response.errorCode !== ErrorCode.NONE) return response;
      const deleted = new Map(response.topics.map(({ name, partitions }) => [name, partitions]));
      return {
        errorCode: ErrorCode.NONE,
        topics: request.topics.map((topic) => {
          const unknown = topic.partitions.filter((partition) => !exists(topic, partition));
          const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
          const failed = unknown.map(({ partitionIndex }) => ({ partitionIndex, errorCode }));
          return { name: topic.name, partitions: [...failed, ...(deleted.get(topic.name) ?? [])] };
        }),
      };
    },
  );
