/**
 * Appends the records of a Produce request, like `ReplicaManager.appendToLocalLog` in Kafka. Nothing is awaited between a
 * partition's checks and the assignment of its offsets, so no lock is needed.
 */
import type { ProduceRequest } from '../../../../common/protocol/apis/produce.ts';
import { ErrorCode, errorMessage } from '../../../../common/protocol/error-codes.ts';
import * as batch from '../../../../common/records/batch.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../../../config/remote-log-topic.ts';
import type { ServedPartition } from '../../../replication/served-partition.ts';
import { type AppendRejected, rejectAppend } from '../../../storage/logs.ts';
import { TurnBudget } from '../../../system/scheduling/turn-budget.ts';
import { areMetadataRecords } from '../../../tier/catalog/check-records.ts';
import { producerRejection } from '../../admission/producer-rejection.ts';
import { CLIENT_SOFTWARE } from '../../client-metrics/client-metrics.ts';
import type { RequestUsage } from '../../quotas/client-quotas.ts';
import type { PartitionWrite, ProduceOperation } from './produce-operation.ts';
import { reportRejectedRecords } from './rejected-records.ts';

/** An append takes some tens of microseconds, and the first one of a log several times as long. */
const MAX_PARTITIONS_PER_TURN = 256;
/** Kafka's admin client ID, which may write to internal topics. */
const ADMIN_CLIENT_ID = '__admin_client';
const MAX_KAFKAJS_VERSION = 7;
/** With these errors, Kafka returns the log start offset. They occur when it appends to the log. */
const LOG_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.INVALID_TXN_STATE,
  ErrorCode.NOT_ENOUGH_REPLICAS,
]);

export function appendAll(operation: ProduceOperation): void {
  for (const write of operation.writes) append(operation, write);
}

/** Whether the request has too many partitions for one event loop iteration. */
export function needsSlices({ topicData }: ProduceRequest): boolean {
  let partitions = 0;
  for (const { partitionData } of topicData) partitions += partitionData.length;
  return partitions > MAX_PARTITIONS_PER_TURN;
}

/** Each append checks the state of its own partition, so the request needs no consistent view of all of them. */
export async function appendInSlices(operation: ProduceOperation, usage: RequestUsage | undefined): Promise<void> {
  const { writes } = operation;
  const { clock } = operation.dependencies.services;
  const budget = TurnBudget.of(clock);
  operation.invalidatePartitions();
  for (let next = 0; next < writes.length;) {
    await budget.next('appends to many partitions', 'urgent');
    const startMs = clock.monotonicMs();
    do append(operation, writes[next++]!);
    while (next < writes.length && !budget.isSpent());
    usage?.countLaterWork(clock.monotonicMs() - startMs);
  }
}

function append(operation: ProduceOperation, write: PartitionWrite): void {
  const { response } = write;
  const target = operation.partitionOf(write);
  if (typeof target === 'number') operation.delayedProduce.reject(response, rejection(target));
  else appendToPartition(operation, write, target);
  if (response.errorCode === ErrorCode.NONE) return;
  reportRejectedRecords(operation, write);
  // Whatever prevents the partition from being found, such as a log that cannot be created yet, may resolve at any moment.
  const errorCode = typeof target === 'number' ? ErrorCode.NOT_LEADER_OR_FOLLOWER : response.errorCode;
  operation.dependencies.earlyBatches.recordRejection(
    write.topicId ?? write.topic,
    write.partition,
    write.records,
    errorCode,
  );
}

function appendToPartition(operation: ProduceOperation, write: PartitionWrite, target: ServedPartition): void {
  const { delayedProduce, version: produceVersion } = operation;
  const { response, verification } = write;
  const rejected = checkWrite(operation, write, target);
  if (rejected !== undefined) {
    delayedProduce.reject(response, rejected);
    return;
  }
  const records = write.records!;
  const prepared = operation.prepared?.get(records);
  const outcome = target.append(
    records,
    { origin: 'client', produceVersion, verification, prepared },
    operation.request.acks,
  );
  if (!outcome.ok) {
    const hasReachedLog = LOG_ERRORS.has(outcome.errorCode) && isSingleBatch(records);
    delayedProduce.reject(response, outcome, hasReachedLog ? target.startOffset : -1);
    return;
  }
  delayedProduce.confirm(response, target, outcome);
  const pause = target.log.backpressure.pauseAfterAppend();
  if (pause !== undefined) operation.connection.pauseUntil?.(pause);
}

/** The checks that only Produce needs, in order of precedence. The partition and its log check the rest for every writer. */
function checkWrite(
  operation: ProduceOperation,
  write: PartitionWrite,
  target: ServedPartition,
): AppendRejected | undefined {
  const { records } = write;
  const { acks } = operation.request;
  const isNewProducer = records !== null && addsProducer(target, records);
  if (isNewProducer && wouldOvertake(operation, write, target)) return rejection(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  if (acks < -1 || acks > 1) return rejection(ErrorCode.INVALID_REQUIRED_ACKS);
  if (target.policy.isInternal && operation.clientId !== ADMIN_CLIENT_ID)
    return rejection(ErrorCode.INVALID_TOPIC_EXCEPTION);
  if (records === null) return rejection(ErrorCode.INVALID_RECORD);
  if (target.topic === REMOTE_LOG_METADATA_TOPIC && !areMetadataRecords(records))
    return rejection(ErrorCode.INVALID_RECORD);
  if (write.rejection !== undefined) return write.rejection;
  // The verification of a transaction has already applied the limit on producer state.
  if (!isNewProducer || write.verification !== undefined) return undefined;
  const { producers } = operation.dependencies.services.stateLimits;
  return producerRejection(producers, target, batch.producerId(records, 0), records);
}

function addsProducer(target: ServedPartition, records: Buffer): boolean {
  if (records.length < batch.BATCH_HEADER_BYTES) return false;
  const producerId = batch.producerId(records, 0);
  return producerId !== batch.NO_PRODUCER_ID && target.wouldAddProducer(producerId);
}

function wouldOvertake(
  { dependencies, version, connection }: ProduceOperation,
  { topic, topicId, records }: PartitionWrite,
  target: ServedPartition,
): boolean {
  const isOldUnnamedClient = version <= MAX_KAFKAJS_VERSION && connection.state.get(CLIENT_SOFTWARE) === undefined;
  return dependencies.earlyBatches.wouldOvertake(topicId ?? topic, target, records, isOldUnnamedClient);
}

/** Kafka rejects anything but a single v2 batch before it looks at the log. */
function isSingleBatch(records: Buffer): boolean {
  if (records.length < batch.BATCH_HEADER_BYTES) return false;
  return batch.magic(records, 0) === batch.MAGIC_V2 && batch.batchBytes(records, 0) === records.length;
}

function rejection(errorCode: ErrorCode): AppendRejected {
  return rejectAppend(errorCode, errorMessage(errorCode));
}
