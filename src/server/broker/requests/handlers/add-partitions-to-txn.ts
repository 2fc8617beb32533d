/**
 * AddPartitionsToTxn (24), versions 0-5. Clients add partitions to their transaction with versions up to 3. Other brokers use
 * later versions, for several transactions at once, to add or verify the partitions that a producer writes to.
 */
import {
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
  addPartitionsToTxn,
} from '../../../../common/protocol/apis/add-partitions-to-txn.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { isInternalTopic } from '../../../config/system-topics.ts';
import { partitionsByTopic } from '../../../coordinator/transaction/partitions-by-topic.ts';
import { EPOCH_BUMP_VERSION, type ProducerEpoch } from '../../../coordinator/transaction/transaction.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import { topicPolicy } from '../../../state/topic-policy.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { errorForVersion } from '../producer-errors.ts';

interface TopicPartitions {
  readonly name: string;
  readonly partitions: readonly number[];
}

interface AddRequest extends ProducerEpoch {
  readonly transactionalId: string;
  readonly verifyOnly: boolean;
  readonly topics: readonly TopicPartitions[];
  readonly clientVersion: number;
}

type TopicResult = AddPartitionsToTxnResponse['resultsByTopicV3AndBelow'][number];

export const handleAddPartitionsToTxn = (services: BrokerServices) =>
  handler(
    addPartitionsToTxn,
    'checked by the handler',
    async (request, { header, access }): Promise<AddPartitionsToTxnResponse> => {
      if (header.apiVersion >= addPartitionsToTxn.since.transactionList) {
        if (!access.allows(Operation.clusterAction, ResourceType.cluster, CLUSTER_NAME)) {
          const errorCode = ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
          return { errorCode, resultsByTransaction: [], resultsByTopicV3AndBelow: [] };
        }
        const resultsByTransaction = request.transactions.map(async (transaction) => ({
          transactionalId: transaction.transactionalId,
          topicResults: await add(services, { ...transaction, clientVersion: EPOCH_BUMP_VERSION }),
        }));
        return { resultsByTransaction: await Promise.all(resultsByTransaction), resultsByTopicV3AndBelow: [] };
      }
      const denied = deniedResults(request, access, services);
      if (denied !== undefined) return { resultsByTransaction: [], resultsByTopicV3AndBelow: denied };
      const results = await add(services, {
        transactionalId: request.v3AndBelowTransactionalId,
        producerId: request.v3AndBelowProducerId,
        producerEpoch: request.v3AndBelowProducerEpoch,
        topics: request.v3AndBelowTopics,
        verifyOnly: false,
        clientVersion: 0,
      });
      for (const { resultsByPartition } of results) {
        for (const result of resultsByPartition) {
          result.partitionErrorCode = errorForVersion(
            result.partitionErrorCode,
            header.apiVersion,
            addPartitionsToTxn.since.producerFenced,
          );
        }
      }
      return { resultsByTransaction: [], resultsByTopicV3AndBelow: results };
    },
  );

type MutableTopicResult = TopicResult & {
  readonly resultsByPartition: { partitionIndex: number; partitionErrorCode: Code }[];
};

/** If one topic is denied, nothing is added. */
function deniedResults(
  request: AddPartitionsToTxnRequest,
  access: Access,
  { topics: topicLookup }: Pick<BrokerServices, 'topics'>,
): TopicResult[] | undefined {
  const { v3AndBelowTransactionalId: id, v3AndBelowTopics: topics } = request;
  const canUseTransactionalId = access.allows(Operation.write, ResourceType.transactionalId, id);
  // As in Kafka, no ACL lets a client add an internal topic, which would get the transaction's markers.
  const canWrite = (topic: string): boolean =>
    !isInternalTopic(topic) && access.allows(Operation.write, ResourceType.topic, topic);
  if (canUseTransactionalId && topics.every(({ name }) => canWrite(name))) return undefined;
  const errorOf = (topic: string, partition: number): Code => {
    if (!canUseTransactionalId) return ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    if (!canWrite(topic)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED;
    const exists = topicLookup.hasPartition(topic, partition);
    return exists ? ErrorCode.OPERATION_NOT_ATTEMPTED : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  };
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map((partitionIndex) => ({
      partitionIndex,
      partitionErrorCode: errorOf(name, partitionIndex),
    })),
  }));
}

async function add({ quorum, transactions }: BrokerServices, request: AddRequest): Promise<MutableTopicResult[]> {
  const { transactionalId, topics, clientVersion, verifyOnly } = request;
  const resultsWith = (errorOf: (topic: string, partition: number) => Code): MutableTopicResult[] =>
    topics.map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => {
        return { partitionIndex, partitionErrorCode: errorOf(name, partitionIndex) };
      }),
    }));
  const { byName } = quorum.image().topics;
  const exists = (topic: string, partition: number): boolean => byName.get(topic)?.partitions[partition] !== undefined;
  if (topics.some(({ name, partitions }) => partitions.some((partition) => !exists(name, partition)))) {
    // All partitions are added, or none.
    return resultsWith((topic, partition) =>
      exists(topic, partition) ? ErrorCode.OPERATION_NOT_ATTEMPTED : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    );
  }
  const isReadOnly = (topic: string): boolean =>
    topicPolicy(topic, topicConfigsOf(quorum.image(), topic)).writeRejection?.isTemporary === false;
  if (topics.some(({ name }) => isReadOnly(name))) {
    return resultsWith((topic) => (isReadOnly(topic) ? ErrorCode.POLICY_VIOLATION : ErrorCode.OPERATION_NOT_ATTEMPTED));
  }
  if (transactionalId === '') return resultsWith(() => ErrorCode.INVALID_REQUEST);
  const producer = { producerId: request.producerId, producerEpoch: request.producerEpoch };
  if (verifyOnly) return resultsWith(await transactions.verifyPartitions(transactionalId, producer));
  const partitions = partitionsByTopic(topics.map(({ name: topic, partitions: ids }) => ({ topic, partitions: ids })));
  const errorCode = await transactions.addPartitions(transactionalId, producer, partitions, clientVersion);
  return resultsWith(() => errorCode);
}
