/** DescribeProducers (61), version 0: the producers that have written to partitions. */

import {
  type DescribeProducersResponse,
  describeProducers,
} from '../../../../common/protocol/apis/describe-producers.ts';
import { ErrorCode, errorMessage } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { topicNameProblem } from '../../../controller/topic-names.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { RepeatLimit } from '../repeat-limit.ts';
import { onTopics } from '../rights.ts';

type PartitionResponse = DescribeProducersResponse['topics'][number]['partitions'][number];

export const handleDescribeProducers = (services: BrokerServices) =>
  handler(
    describeProducers,
    [onTopics(Operation.read, 'topics')],
    (request): DescribeProducersResponse => {
      const describe = (topic: string, partitionIndex: number): PartitionResponse => {
        const problem = topicNameProblem(topic);
        const found =
          problem === undefined ? services.replicas.find(topic, partitionIndex) : ErrorCode.INVALID_TOPIC_EXCEPTION;
        if (typeof found === 'number') {
          return {
            partitionIndex,
            errorCode: found,
            errorMessage: problem ?? errorMessage(found),
            activeProducers: [],
          };
        }
        const activeProducers = found.log.producers.active().map(({ transactionStartOffset, ...producer }) => ({
          ...producer,
          currentTxnStartOffset: transactionStartOffset,
        }));
        return { partitionIndex, errorCode: ErrorCode.NONE, activeProducers };
      };
      const limit = new RepeatLimit();
      return {
        topics: request.topics.map(({ name, partitionIndexes }) => ({
          name,
          // Describes each partition once, because the list of producers can be long.
          partitions: [...new Set(partitionIndexes)]
            .filter((index) => limit.admits(name, index))
            .map((index) => describe(name, index)),
        })),
      };
    },
    {
      partitionsOf: ({ topics }) =>
        topics.flatMap(({ name, partitionIndexes }) =>
          partitionIndexes.map((partition) => ({ topic: name, partition })),
        ),
    },
  );
