/** OffsetForLeaderEpoch (23), versions 2-4: the end offset of a leader epoch. Consumers detect a truncated log with it (KIP-320). */

import {
  type OffsetForLeaderEpochRequest,
  type OffsetForLeaderEpochResponse,
  offsetForLeaderEpoch,
} from '../../../../common/protocol/apis/offset-for-leader-epoch.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onTopics } from '../required-permissions.ts';

type PartitionRequest = OffsetForLeaderEpochRequest['topics'][number]['partitions'][number];
type EpochEndOffset = OffsetForLeaderEpochResponse['topics'][number]['partitions'][number];

export const handleOffsetForLeaderEpoch = (services: BrokerServices) =>
  handler(
    offsetForLeaderEpoch,
    [onTopics(Operation.describe, 'topics', 'topic', { orOnCluster: Operation.clusterAction })],
    (request): OffsetForLeaderEpochResponse => {
      const find = (
        topic: string,
        { partition, currentLeaderEpoch, leaderEpoch }: PartitionRequest,
      ): EpochEndOffset => {
        const found = services.replicas.find(topic, partition);
        if (typeof found === 'number') return { partition, errorCode: found };
        // Unlike in Kafka, a follower answers a broker that has the current epoch, so that a leader can compare their
        // logs after an unclean shutdown.
        const allowsFollowers = request.replicaId >= 0 && currentLeaderEpoch >= 0;
        const errorCode = found.checkLeaderEpoch(currentLeaderEpoch, { allowsFollowers });
        if (errorCode !== ErrorCode.NONE) return { partition, errorCode };
        const { epoch, endOffset } = found.log.endOffsetForEpoch(leaderEpoch);
        return { partition, errorCode: ErrorCode.NONE, leaderEpoch: epoch, endOffset };
      };
      return {
        topics: request.topics.map(({ topic, partitions }) => ({
          topic,
          partitions: partitions.map((partition) => find(topic, partition)),
        })),
      };
    },
    {
      partitionsOf: ({ topics }) =>
        topics.flatMap(({ topic, partitions }) => partitions.map(({ partition }) => ({ topic, partition }))),
    },
  );
