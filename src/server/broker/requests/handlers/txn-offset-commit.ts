/**
 * TxnOffsetCommit (28), versions 0-6: commits the offsets of a consumer in a producer's transaction. Topics have names, from
 * version 6 on ids.
 */

import { OFFSETS_TOPIC } from '../../../../common/config-names/system-topics.ts';
import { type TxnOffsetCommitResponse, txnOffsetCommit } from '../../../../common/protocol/apis/txn-offset-commit.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { NO_SEQUENCE } from '../../../../common/records/batch.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { withCapacityInTransaction } from '../../admission/group-memory.ts';
import type { BrokerServices } from '../../services.ts';
import { commitExistingTopics } from '../commit-existing-topics.ts';
import { handler } from '../handler.ts';
import { noteOffsetCommit } from '../offset-committers.ts';
import { onGroup, onTopics, onTransactionalId } from '../required-permissions.ts';

/** Offsets of a transaction have no retention time of their own. */
const NO_RETENTION = -1;

export const handleTxnOffsetCommit = (services: BrokerServices) =>
  handler(
    txnOffsetCommit,
    [onTransactionalId(Operation.write), onGroup(Operation.read), onTopics(Operation.read, 'topics')],
    async (request, { header: { apiVersion }, connection }): Promise<TxnOffsetCommitResponse> => {
      const { quorum, groups, replicas, transactionVerifier } = services;
      const { transactionalId, groupId, producerId, producerEpoch } = request;
      const failAll = (topics: typeof request.topics, errorCode: Code): TxnOffsetCommitResponse => ({
        topics: topics.map(({ name, topicId, partitions }) => ({
          name,
          topicId,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
        })),
      });
      const usesTopicIds = apiVersion >= txnOffsetCommit.since.topicIds;
      const response = await commitExistingTopics(
        quorum.image(),
        { topics: request.topics, usesTopicIds },
        async (topics) => {
          const found = replicas.find(OFFSETS_TOPIC, groups.partitionFor(groupId));
          if (typeof found === 'number') return failAll(topics, ErrorCode.NOT_COORDINATOR);
          const write = { target: found, producerId, producerEpoch, baseSequence: NO_SEQUENCE };
          const [verification] = await transactionVerifier.verify(transactionalId, [write], {
            addsPartitions: apiVersion >= txnOffsetCommit.since.addsPartitions,
            knowsAbortable: apiVersion >= txnOffsetCommit.since.abortable,
          });
          if (verification !== undefined && 'errorCode' in verification) {
            return failAll(topics, coordinatorError(verification.errorCode));
          }
          const transaction = { producerId, producerEpoch, verification };
          const commit = { retentionTimeMs: NO_RETENTION, ifAbsent: false, ...request, topics };
          const committed = await withCapacityInTransaction(services, commit, () =>
            groups.commitTransactionalOffsets(commit, apiVersion, transaction),
          );
          return committed ?? failAll(topics, ErrorCode.COORDINATOR_NOT_AVAILABLE);
        },
      );
      noteOffsetCommit(connection, response);
      return apiVersion >= txnOffsetCommit.since.loadingError ? response : withoutLoadingError(response);
    },
  );

/** Verification returns Produce errors. Replaces the one that clients do not expect from a coordinator. */
function coordinatorError(errorCode: Code): Code {
  return errorCode === ErrorCode.NOT_ENOUGH_REPLICAS ? ErrorCode.COORDINATOR_NOT_AVAILABLE : errorCode;
}

/** Old producers treat COORDINATOR_LOAD_IN_PROGRESS as fatal. */
function withoutLoadingError({ topics }: TxnOffsetCommitResponse): TxnOffsetCommitResponse {
  const replace = (errorCode: number | undefined) =>
    errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.COORDINATOR_NOT_AVAILABLE : errorCode;
  return {
    topics: topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) => ({ ...partition, errorCode: replace(partition.errorCode) ?? 0 })),
    })),
  };
}
