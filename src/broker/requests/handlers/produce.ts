/**
 * Produce (0), versions 3-13. Every partition gets its records when the request arrives, so pipelined requests keep their
 * order. Only the response waits: for the write, the disk and other replicas. The first records of a transaction are an
 * exception, because the transaction coordinator is asked before.
 */

import { isInternalTopic } from '../../../controller/topic-names.ts';
import { type ProduceRequest, type ProduceResponse, produce } from '../../../protocol/apis/produce.ts';
import { type ErrorCode as Code, ErrorCode, errorMessage } from '../../../protocol/error-codes.ts';
import * as batch from '../../../records/batch.ts';
import { Acknowledgements, type AppendResult } from '../../../replication/acknowledgements.ts';
import type { ServedPartition } from '../../../replication/served-partition.ts';
import { Operation } from '../../../security/operations.ts';
import type { AppendOutcome, AppendRefused } from '../../../storage/log/log.ts';
import type { BrokerServices } from '../../services.ts';
import type { TransactionalWrite, Verification } from '../../transactions/transaction-verifier.ts';
import { appendInOrder } from '../../transactions/transactional-order.ts';
import { CLOSE, handler, NO_REPLY, type Outcome, type RequestContext } from '../handler.ts';
import { LeaderHints } from '../leader-hints.ts';
import { onTopics, onTransactionalId } from '../rights.ts';

type Mutable<Type> = { -readonly [Key in keyof Type]: Type[Key] };
type TopicData = ProduceRequest['topicData'][number];
type PartitionData = TopicData['partitionData'][number];
type TopicResponse = ProduceResponse['responses'][number];
/** Mutable, because the write or a wait for replicas or the disk can still fail. */
type PartitionResponse = Mutable<TopicResponse['partitionResponses'][number]> & AppendResult & { index: number };
type PendingTopicResponse = Omit<TopicResponse, 'name' | 'partitionResponses'> & {
  readonly name: string;
  readonly partitionResponses: PartitionResponse[];
};
type ProduceOutcome = Outcome<ProduceResponse>;
/** Partitions without a transaction have no entry. */
type Verifications = ReadonlyMap<PartitionData, Verification>;

/** Kafka's admin client id, which may write to internal topics. */
const ADMIN_CLIENT_ID = '__admin_client';

export const handleProduce = (services: BrokerServices) => {
  const handle = (request: ProduceRequest, context: RequestContext): ProduceOutcome | Promise<ProduceOutcome> => {
    if (request.transactionalId === null) return appendAll(services, request, context);
    return appendInOrder<Verifications, ProduceOutcome>(context.connection.state, {
      verify: () => verifyTransaction(services, request, context),
      append: (verifications) => appendAll(services, request, context, verifications),
      onDelayed: (response) => {
        context.needsRequestUntil = response;
      },
    });
  };
  const rights = [
    onTransactionalId(Operation.write, {
      appliesTo: (request) => hasTransaction(request as unknown as ProduceRequest),
    }),
    onTopics(Operation.write, 'topicData'),
  ];
  return handler(produce, rights, handle, { releasesRequest: true });
};

function verifyTransaction(
  services: BrokerServices,
  request: ProduceRequest,
  { header: { apiVersion } }: RequestContext,
): Verifications | Promise<Verifications> {
  const writes: (TransactionalWrite & { readonly data: PartitionData })[] = [];
  for (const topic of request.topicData) {
    for (const data of topic.partitionData) {
      const { index, records } = data;
      const target = findPartition(services, topic, index, apiVersion);
      if (records === null || typeof target === 'number' || !isTransactional(records)) continue;
      writes.push({
        data,
        target,
        producerId: batch.producerId(records, 0),
        producerEpoch: batch.producerEpoch(records, 0),
        baseSequence: batch.baseSequence(records, 0),
      });
    }
  }
  const verifications = services.transactionVerifier.verify(request.transactionalId!, writes, {
    addsPartitions: apiVersion >= produce.since.addsPartitions,
    knowsAbortable: apiVersion >= produce.since.abortable,
  });
  const byData = (all: readonly Verification[]): Verifications =>
    new Map(writes.map(({ data }, at) => [data, all[at]]));
  return verifications instanceof Promise ? verifications.then(byData) : byData(verifications);
}

function findPartition(
  { replicas }: BrokerServices,
  topic: TopicData,
  index: number,
  version: number,
): ServedPartition | Code {
  return version < produce.since.topicIds ? replicas.find(topic.name, index) : replicas.findById(topic.topicId, index);
}

function appendAll(
  services: BrokerServices,
  request: ProduceRequest,
  context: RequestContext,
  verifications?: Verifications,
): ProduceOutcome | Promise<ProduceOutcome> {
  const { acks, timeoutMs } = request;
  const version = context.header.apiVersion;
  const isAdmin = context.header.clientId === ADMIN_CLIENT_ID;
  const requestError = checkRequest(request);
  const pending = new Acknowledgements(acks);
  let lateWrites: Promise<void>[] | undefined;
  const responses = request.topicData.map((topic): PendingTopicResponse => {
    const name = version < produce.since.topicIds ? topic.name : (services.topics.topicName(topic.topicId) ?? '');
    const partitionResponses = topic.partitionData.map((data): PartitionResponse => {
      const response = emptyResponse(data.index);
      const found = requestError ?? findPartition(services, topic, data.index, version);
      if (typeof found === 'number') return refuse(response, appendFailure(found));
      const verification = verifications?.get(data);
      const outcome = append(found, data.records, { acks, version, isAdmin, verification });
      // If the transaction was refused, no append was attempted, so the response has no log start offset.
      if (outcome === verification) return refuse(response, outcome);
      if (outcome instanceof Promise) {
        lateWrites ??= [];
        lateWrites.push(outcome.then((late) => complete(response, late, found, data, pending)));
      } else complete(response, outcome, found, data, pending);
      return response;
    });
    return { name, topicId: topic.topicId, partitionResponses };
  });
  if (lateWrites !== undefined) {
    context.needsRequestUntil = Promise.all(lateWrites);
    pending.waitFor(context.needsRequestUntil);
  }
  const settled = pending.settled(timeoutMs, services.clock);
  if (settled === undefined) return respond(services, context, responses, acks);
  return settled.then(() => respond(services, context, responses, acks));
}

interface AppendOptions {
  readonly acks: number;
  readonly version: number;
  readonly isAdmin: boolean;
  readonly verification: Verification;
}

function append(
  partition: ServedPartition,
  records: Buffer | null,
  options: AppendOptions,
): AppendOutcome | Promise<AppendOutcome> {
  const { acks, version: produceVersion, isAdmin, verification } = options;
  if (acks < -1 || acks > 1) return appendFailure(ErrorCode.INVALID_REQUIRED_ACKS);
  if (isInternalTopic(partition.topic) && !isAdmin) return appendFailure(ErrorCode.INVALID_TOPIC_EXCEPTION);
  if (records === null) return appendFailure(ErrorCode.INVALID_RECORD);
  if (verification !== undefined && 'errorCode' in verification) return verification;
  return partition.append(records, { origin: 'client', produceVersion, verification }, acks);
}

/** Puts the outcome of an append into its response. */
function complete(
  response: PartitionResponse,
  outcome: AppendOutcome,
  partition: ServedPartition,
  { records }: PartitionData,
  pending: Acknowledgements,
): void {
  if (outcome.ok) {
    response.baseOffset = outcome.firstOffset;
    response.logAppendTimeMs = outcome.appendTimeMs;
    response.logStartOffset = outcome.startOffset;
    pending.add(partition, outcome, response);
    return;
  }
  refuse(response, outcome);
  if (LOG_ERRORS.has(outcome.errorCode) && isSingleBatch(records)) response.logStartOffset = partition.startOffset;
}

function respond(
  { quorum }: BrokerServices,
  { connection }: RequestContext,
  responses: readonly PendingTopicResponse[],
  acks: number,
): ProduceOutcome {
  let hints: LeaderHints | undefined;
  for (const { name, partitionResponses } of responses) {
    for (const response of partitionResponses) {
      if (response.errorCode === ErrorCode.NONE) continue;
      if (acks === 0) return CLOSE;
      response.errorMessage ??= errorMessage(response.errorCode as Code);
      if (response.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) continue;
      hints ??= new LeaderHints(quorum.image(), connection.listenerName);
      response.currentLeader = hints.leaderOf(name, response.index) ?? {};
    }
  }
  if (acks === 0) return NO_REPLY;
  return hints === undefined ? { responses } : { responses, nodeEndpoints: hints.endpoints() };
}

/** Returns an error that applies to all partitions of the request. */
function checkRequest({ transactionalId, topicData }: ProduceRequest): Code | undefined {
  if (transactionalId !== null) return undefined;
  // A transaction without a transactional id could never end, and would block `read_committed` consumers forever.
  return hasTransaction({ topicData }) ? ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED : undefined;
}

function hasTransaction({ topicData }: Pick<ProduceRequest, 'topicData'>): boolean {
  return topicData.some(({ partitionData }) => partitionData.some(({ records }) => isTransactional(records)));
}

function isTransactional(records: Buffer | null): boolean {
  if (records === null || records.length < batch.BATCH_HEADER_BYTES) return false;
  return batch.magic(records, 0) === batch.MAGIC_V2 && batch.isTransactional(batch.attributes(records, 0));
}

function appendFailure(errorCode: Code): AppendRefused {
  return { ok: false, errorCode, message: errorMessage(errorCode) };
}

function emptyResponse(index: number): PartitionResponse {
  return {
    index,
    errorCode: ErrorCode.NONE,
    baseOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    recordErrors: [],
    currentLeader: {},
  };
}

function refuse(
  response: PartitionResponse,
  { errorCode, message, recordErrors = [] }: AppendRefused,
): PartitionResponse {
  response.errorCode = errorCode;
  response.errorMessage = message;
  response.recordErrors = recordErrors.map((error) => ({
    batchIndex: error.index,
    batchIndexErrorMessage: error.message,
  }));
  return response;
}

/** With these errors, Kafka returns the log start offset. They occur when it appends to the log. */
const LOG_ERRORS: ReadonlySet<Code> = new Set([
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.NOT_ENOUGH_REPLICAS,
]);

/** Kafka rejects anything but a single v2 batch before it looks at the log. */
function isSingleBatch(records: Buffer | null): boolean {
  if (records === null || records.length < batch.BATCH_HEADER_BYTES) return false;
  return batch.magic(records, 0) === batch.MAGIC_V2 && batch.batchBytes(records, 0) === records.length;
}
