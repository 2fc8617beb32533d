/** The records of `__transaction_state` in Kafka's format: the latest one of a transactional id is its state. */
import { transactionLogKey, transactionLogValue } from '../../../common/protocol/state/transaction-records.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { type CoordinatorRecord, formatOf, recordKind } from '../runtime/record-kind.ts';
import type { RecordFormat } from '../runtime/shard-state.ts';
import { partitionsByTopic } from './partitions-by-topic.ts';
import { TRANSACTION_STATUSES, type Transaction, type TransactionStatus } from './transaction.ts';

export interface TransactionRecord {
  readonly transactionalId: string;
  /** Null deletes the transactional id. */
  readonly transaction: Transaction | null;
}

const TRANSACTION_LOG = recordKind(transactionLogKey, transactionLogValue);
const FORMAT = formatOf([TRANSACTION_LOG]);

/** `valueVersion` is 1 if `transaction.version` is at least 1, otherwise 0. */
export function transactionFormat(valueVersion: () => 0 | 1): RecordFormat<TransactionRecord> {
  return {
    encode: ({ transactionalId, transaction }) =>
      FORMAT.encode(
        transaction === null ? TRANSACTION_LOG.tombstone({ transactionalId }) : recordOf(transaction, valueVersion()),
      ),
    decode,
  };
}

function recordOf(transaction: Transaction, version: 0 | 1): CoordinatorRecord {
  const { transactionalId, status, partitions } = transaction;
  const value = {
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStatus: TRANSACTION_STATUSES.indexOf(status),
    transactionPartitions:
      status === 'Empty' ? null : Array.from(partitions, ([topic, ids]) => ({ topic, partitionIds: [...ids] })),
    transactionLastUpdateTimestampMs: transaction.updateMs,
    transactionStartTimestampMs: transaction.startMs,
    // Version 0 has none of these fields.
    ...(version > 0 && {
      previousProducerId: transaction.previousProducerId,
      nextProducerId: transaction.nextProducerId,
      clientTransactionVersion: transaction.clientVersion,
      positions: transaction.positions ?? null,
      lastProducerEpoch: transaction.lastProducerEpoch,
    }),
  };
  return TRANSACTION_LOG.record({ transactionalId }, value, version);
}

function decode(key: Buffer | null, value: Buffer | null): TransactionRecord | undefined {
  const record = FORMAT.decode(key, value);
  if (record === undefined || !TRANSACTION_LOG.has(record)) return undefined;
  const { transactionalId } = record.key;
  const fields = record.value;
  if (fields === null) return { transactionalId, transaction: null };
  const partitions = (fields.transactionPartitions ?? []).map(({ topic, partitionIds }) => {
    return { topic, partitions: partitionIds };
  });
  const transaction: Transaction = {
    transactionalId,
    status: statusOf(fields.transactionStatus),
    producerId: fields.producerId,
    producerEpoch: fields.producerEpoch,
    previousProducerId: fields.previousProducerId,
    nextProducerId: fields.nextProducerId,
    lastProducerEpoch: fields.lastProducerEpoch,
    timeoutMs: fields.transactionTimeoutMs,
    partitions: partitionsByTopic(partitions),
    startMs: fields.transactionStartTimestampMs,
    updateMs: fields.transactionLastUpdateTimestampMs,
    clientVersion: fields.clientTransactionVersion,
    positions: fields.positions ?? undefined,
  };
  return { transactionalId, transaction };
}

function statusOf(number: number): TransactionStatus {
  const status = TRANSACTION_STATUSES[number];
  if (status === undefined || status === 'Dead' || status === 'PrepareEpochFence') {
    throw new CorruptRecords(`${number} is not the status of a transaction`);
  }
  return status;
}
