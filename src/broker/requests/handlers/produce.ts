/**
 * Produce (0), versions 3-13. All appends happen synchronously when the request arrives. Therefore the order of pipelined requests is
 * kept. Only the wait for other replicas and for the disk is asynchronous. Before the first records of a transaction, the transaction
 * coordinator is asked; later transactional requests of the connection wait for that.
 */

import { partitionName } from '../../../base/units.ts';
import { isInternalTopic } from '../../../controller/topic-names.ts';
import { sessionKey } from '../../../network/session-slots.ts';
import { type ProduceRequest, type ProduceResponse, produce } from '../../../protocol/apis/produce.ts';
import { type ErrorCode as Code, ErrorCode, errorMessage } from '../../../protocol/error-codes.ts';
import * as batch from '../../../records/batch.ts';
import { untilCommitted } from '../../../replication/delayed-operations.ts';
import type { Partition } from '../../../replication/partition.ts';
import { Operation } from '../../../security/operations.ts';
import type { Appended, AppendOutcome, AppendRefused } from '../../../storage/log/log.ts';
import type { BrokerServices } from '../../services.ts';
import type { TransactionalWrite, Verification } from '../../transactions/transaction-verifier.ts';
import { CLOSE, handler, NO_REPLY, type Outcome, type RequestContext } from '../handler.ts';
import { LeaderHints } from '../leader-hints.ts';
import { onTopics, onTransactionalId } from '../rights.ts';

type Mutable<Type> = { -readonly [Key in keyof Type]: Type[Key] };
type TopicResponse = ProduceResponse['responses'][number];
/** Mutable, because a wait for replicas or the disk can still fail. */
type PartitionResponse = Mutable<TopicResponse['partitionResponses'][number]> & { readonly index: number };
type PendingTopicResponse = Omit<TopicResponse, 'name' | 'partitionResponses'> & {
  readonly name: string;
  readonly partitionResponses: PartitionResponse[];
};
type ProduceOutcome = Outcome<ProduceResponse>;

/** An append that is not acknowledged yet. */
interface PendingAppend {
  readonly partition: Partition;
  /** The end offset of the records, if the producer waits for the other in-sync replicas. */
  readonly requiredOffset: number | undefined;
  readonly durable: Promise<void> | undefined;
  readonly response: PartitionResponse;
}

/** Kafka's admin client id, which may write to internal topics. */
const ADMIN_CLIENT_ID = '__admin_client';
const ALL_REPLICAS = -1;

/** Resolves when the last transactional request of a connection that waited for its verification has appended its records. */
const VERIFYING = sessionKey<Promise<void>>('transactional produce');

export const handleProduce = (services: BrokerServices) => {
  const handle = (request: ProduceRequest, context: RequestContext): ProduceOutcome | Promise<ProduceOutcome> =>
    request.transactionalId === null
      ? appendAll(services, request, context)
      : produceInTransaction(services, request, context);
  // Pending appends contain only offsets, so the buffer of the request can be reused.
  const rights = [
    onTransactionalId(Operation.write, {
      appliesTo: (request) => hasTransaction(request as unknown as ProduceRequest),
    }),
    onTopics(Operation.write, 'topicData'),
  ];
  return handler(produce, rights, handle, { releasesRequest: true });
};

function produceInTransaction(
  services: BrokerServices,
  request: ProduceRequest,
  context: RequestContext,
): ProduceOutcome | Promise<ProduceOutcome> {
  const { state } = context.connection;
  const previous = state.get(VERIFYING);
  const verified = previous === undefined ? verifyTransaction(services, request, context) : undefined;
  if (verified !== undefined && !(verified instanceof Promise)) return appendAll(services, request, context, verified);
  // The buffer of the request is reused when this function returns.
  const kept = copyRecords(request);
  let onAppended: () => void = () => undefined;
  const appended = new Promise<void>((resolve) => {
    onAppended = resolve;
  });
  state.set(VERIFYING, appended);
  const produceLater = async (): Promise<ProduceOutcome> => {
    let outcome: ProduceOutcome | Promise<ProduceOutcome>;
    try {
      await previous;
      outcome = appendAll(services, kept, context, await (verified ?? verifyTransaction(services, kept, context)));
    } finally {
      if (state.get(VERIFYING) === appended) state.delete(VERIFYING);
      onAppended();
    }
    return outcome;
  };
  return produceLater();
}

/** Results by topic and partition. Partitions without a transaction have none. */
type Verifications = ReadonlyMap<string, Verification>;

function verifyTransaction(
  services: BrokerServices,
  request: ProduceRequest,
  { header: { apiVersion } }: RequestContext,
): Verifications | Promise<Verifications> {
  const names: string[] = [];
  const writes: TransactionalWrite[] = [];
  for (const topic of request.topicData) {
    for (const { index, records } of topic.partitionData) {
      const { found, name } = findPartition(services, topic, index, apiVersion);
      if (records === null || typeof found === 'number' || !isTransactional(records)) continue;
      names.push(partitionName(name, index));
      writes.push({
        topic: name,
        partition: index,
        log: found.log,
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
  const byName = (all: readonly Verification[]): Verifications => new Map(names.map((name, at) => [name, all[at]]));
  return verifications instanceof Promise ? verifications.then(byName) : byName(verifications);
}

function copyRecords(request: ProduceRequest): ProduceRequest {
  const topicData = request.topicData.map((topic) => {
    const partitionData = topic.partitionData.map(({ index, records }) => {
      return { index, records: records === null ? null : Buffer.from(records) };
    });
    return { ...topic, partitionData };
  });
  return { ...request, topicData };
}

function findPartition(
  { topics, replicas }: BrokerServices,
  topic: Pick<ProduceRequest['topicData'][number], 'name' | 'topicId'>,
  index: number,
  apiVersion: number,
): { readonly name: string; readonly found: Partition | Code } {
  if (apiVersion < produce.since.topicIds) return { name: topic.name, found: replicas.find(topic.name, index) };
  return { name: topics.topicName(topic.topicId) ?? '', found: replicas.findById(topic.topicId, index) };
}

function appendAll(
  services: BrokerServices,
  request: ProduceRequest,
  context: RequestContext,
  verifications?: Verifications,
): ProduceOutcome | Promise<ProduceOutcome> {
  const { acks, timeoutMs } = request;
  const version = context.header.apiVersion;
  const pending: PendingAppend[] = [];
  const requestError = checkRequest(request);
  let failure: Code = ErrorCode.NONE;
  const responses = request.topicData.map((topic): PendingTopicResponse => {
    const usesTopicIds = version >= produce.since.topicIds;
    const name = usesTopicIds ? (services.topics.topicName(topic.topicId) ?? '') : topic.name;
    const partitionResponses = topic.partitionData.map(({ index, records }): PartitionResponse => {
      const found = usesTopicIds
        ? services.replicas.findById(topic.topicId, index)
        : services.replicas.find(name, index);
      const verification = verifications?.get(partitionName(name, index));
      const isAdmin = context.header.clientId === ADMIN_CLIENT_ID;
      const outcome =
        requestError === undefined
          ? append(found, records, { acks, version, isAdmin, verification })
          : appendFailure(requestError);
      const partition = typeof found === 'number' ? undefined : found;
      if (!outcome.ok || partition === undefined) {
        const failed = outcome.ok ? appendFailure(ErrorCode.UNKNOWN_SERVER_ERROR) : outcome;
        failure = failed.errorCode;
        // If the transaction was refused, no append was attempted, so the response has no log start offset.
        return failureResponse(index, failed, failed === verification ? undefined : partition, records);
      }
      const response = successResponse(index, outcome);
      const pendingAppend = acks === 0 ? undefined : pendingAppendOf(partition, outcome, acks, response);
      if (pendingAppend !== undefined) pending.push(pendingAppend);
      return response;
    });
    return { name, topicId: topic.topicId, partitionResponses };
  });
  if (acks === 0) return failure === ErrorCode.NONE ? NO_REPLY : CLOSE;
  const finish = () =>
    addLeaderHints(responses, new LeaderHints(services.quorum.image(), context.connection.listenerName));
  if (pending.length === 0) return failure === ErrorCode.NONE ? { responses } : finish();
  return untilAcknowledged(pending, timeoutMs, services).then(finish);
}

interface AppendOptions {
  readonly acks: number;
  readonly version: number;
  readonly isAdmin: boolean;
  readonly verification: Verification;
}

function append(found: Partition | Code, records: Buffer | null, options: AppendOptions): AppendOutcome {
  if (typeof found === 'number') return appendFailure(found);
  if (options.acks < -1 || options.acks > 1) return appendFailure(ErrorCode.INVALID_REQUIRED_ACKS);
  if (isInternalTopic(found.topic) && !options.isAdmin) return appendFailure(ErrorCode.INVALID_TOPIC_EXCEPTION);
  if (records === null) return appendFailure(ErrorCode.INVALID_RECORD);
  const { acks, version: produceVersion, verification } = options;
  if (verification !== undefined && 'errorCode' in verification) return verification;
  return found.append(records, { origin: 'client', produceVersion, verification }, acks);
}

/** Returns undefined if the append can be acknowledged now. In a cluster of one broker, this is the normal case. */
function pendingAppendOf(
  partition: Partition,
  { lastOffset, durable }: Appended,
  acks: number,
  response: PartitionResponse,
): PendingAppend | undefined {
  let requiredOffset: number | undefined;
  if (acks === ALL_REPLICAS) {
    const outcome = partition.commitOutcome(lastOffset + 1);
    if (outcome === undefined) requiredOffset = lastOffset + 1;
    else if (outcome !== ErrorCode.NONE) setError(response, outcome);
  }
  if (requiredOffset === undefined && durable === undefined) return undefined;
  return { partition, requiredOffset, durable, response };
}

/** Waits for replicas and the disk, and adds errors to the responses. */
async function untilAcknowledged(
  pending: readonly PendingAppend[],
  timeoutMs: number,
  { clock }: BrokerServices,
): Promise<void> {
  const written: { partition: Partition; requiredOffset: number; response: PartitionResponse }[] = [];
  const flushes: Promise<void>[] = [];
  for (const { partition, requiredOffset, durable, response } of pending) {
    if (requiredOffset !== undefined) written.push({ partition, requiredOffset, response });
    // After a failed flush, it is unknown which records are on disk.
    const fail = (): void => setError(response, ErrorCode.KAFKA_STORAGE_ERROR);
    if (durable !== undefined) flushes.push(durable.catch(fail));
  }
  if (written.length > 0) {
    const errorCodes = await untilCommitted(written, timeoutMs, { clock });
    written.forEach(({ response }, index) => {
      const errorCode = errorCodes[index]!;
      if (errorCode !== ErrorCode.NONE) setError(response, errorCode);
    });
  }
  await Promise.all(flushes);
}

function setError(response: PartitionResponse, errorCode: Code): void {
  response.errorCode = errorCode;
  response.errorMessage = errorMessage(errorCode);
}

function addLeaderHints(responses: readonly PendingTopicResponse[], hints: LeaderHints): ProduceResponse {
  for (const { name, partitionResponses } of responses) {
    for (const response of partitionResponses) {
      if (response.errorCode !== ErrorCode.NOT_LEADER_OR_FOLLOWER) continue;
      response.currentLeader = hints.leaderOf(name, response.index) ?? {};
    }
  }
  return { responses, nodeEndpoints: hints.endpoints() };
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

function successResponse(index: number, outcome: Appended): PartitionResponse {
  return {
    index,
    errorCode: ErrorCode.NONE,
    baseOffset: outcome.firstOffset,
    logAppendTimeMs: outcome.appendTimeMs,
    logStartOffset: outcome.startOffset,
    recordErrors: [],
    currentLeader: {},
  };
}

function failureResponse(
  index: number,
  { errorCode, message, recordErrors }: AppendRefused,
  partition: Partition | undefined,
  records: Buffer | null,
): PartitionResponse {
  const isFromLog = LOG_ERRORS.has(errorCode) && partition !== undefined && isSingleBatch(records);
  return {
    index,
    errorCode,
    baseOffset: -1,
    logStartOffset: isFromLog ? partition.log.startOffset : -1,
    recordErrors: (recordErrors ?? []).map(({ index: batchIndex, message: batchIndexErrorMessage }) => {
      return { batchIndex, batchIndexErrorMessage };
    }),
    errorMessage: message,
    currentLeader: {},
  };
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
