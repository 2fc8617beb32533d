/** DeleteRecords (21), versions 0-2: deletes the records of partitions up to an offset. */

import { withTimeout } from '../../../../common/base/scheduling/waiting.ts';
import { isQueue } from '../../../../common/config-names/queues.ts';
import { type DeleteRecordsResponse, deleteRecords } from '../../../../common/protocol/apis/delete-records.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { findLedger } from '../job-requests.ts';
import { onTopics } from '../required-permissions.ts';

type PartitionResult = DeleteRecordsResponse['topics'][number]['partitions'][number];

/** In Kafka, the leader deletes even with a timeout of 0. */
const MIN_SNAPSHOT_WAIT_MS = 5000;

export const handleDeleteRecords = (services: BrokerServices) =>
  handler(
    deleteRecords,
    [onTopics(Operation.delete, 'topics')],
    async (request): Promise<DeleteRecordsResponse> => {
      const deleteFrom = async (topic: string, partitionIndex: number, offset: number): Promise<PartitionResult> => {
        const found = services.replicas.find(topic, partitionIndex);
        if (typeof found === 'number') return { partitionIndex, lowWatermark: -1, errorCode: found };
        if (found.policy.rejectsTrimming) {
          return { partitionIndex, lowWatermark: -1, errorCode: ErrorCode.POLICY_VIOLATION };
        }
        const below = offset === -1 ? found.highWatermark : offset;
        if (isQueue(topicConfigsOf(services.quorum.image(), topic))) {
          const ledger = await findLedger(services, found);
          if (typeof ledger === 'number') return { partitionIndex, lowWatermark: -1, errorCode: ledger };
          const waitMs = Math.max(request.timeoutMs, MIN_SNAPSHOT_WAIT_MS);
          const errorCode =
            (await withTimeout(services.clock, waitMs, ledger.cancelBelow(below))) ?? ErrorCode.REQUEST_TIMED_OUT;
          if (errorCode !== ErrorCode.NONE) return { partitionIndex, lowWatermark: -1, errorCode };
        }
        return { partitionIndex, ...(await found.commits.deleteRecords(below, request.timeoutMs)) };
      };
      // Delete from all partitions synchronously, so that the checkpoint of start offsets is written once.
      const deletions = request.topics.map(({ name, partitions }) => ({
        name,
        // If the request contains a partition twice, the last offset wins.
        partitions: [...new Map(partitions.map(({ partitionIndex, offset }) => [partitionIndex, offset]))].map(
          ([partitionIndex, offset]) => deleteFrom(name, partitionIndex, offset),
        ),
      }));
      const topics = deletions.map(async ({ name, partitions }) => ({
        name,
        partitions: await Promise.all(partitions),
      }));
      return { topics: await Promise.all(topics) };
    },
    {
      partitionsOf: ({ topics }) =>
        topics.flatMap(({ name, partitions }) =>
          partitions.map(({ partitionIndex }) => ({ topic: name, partition: partitionIndex })),
        ),
    },
  );
