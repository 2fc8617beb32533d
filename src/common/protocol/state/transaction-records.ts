/** Schemas of the records in `__transaction_state` (Kafka 4.4). */

import { array, type Decoded, int8, int16, int32, int64, storedRecord, string, uuid } from '../schema.ts';
import { SLUICE_TAG } from '../sluice-tag.ts';

export const transactionLogKey = storedRecord(0, 'TransactionLogKey', '0', 'none', {
  transactionalId: string('0'),
});
export type TransactionLogKey = Decoded<typeof transactionLogKey>;

export const transactionLogValue = storedRecord(0, 'TransactionLogValue', '0-1', '1+', {
  producerId: int64('0+'),
  previousProducerId: int64('1+', { tag: 0, default: -1 }),
  nextProducerId: int64('1+', { tag: 1, default: -1 }),
  producerEpoch: int16('0+'),
  nextProducerEpoch: int16('1+', { tag: 3, default: -1 }),
  transactionTimeoutMs: int32('0+'),
  transactionStatus: int8('0+'),
  transactionPartitions: array(
    '0+',
    {
      topic: string('0+'),
      partitionIds: array('0+', int32('0+')),
    },
    { nullable: '0+' },
  ),
  transactionLastUpdateTimestampMs: int64('0+'),
  transactionStartTimestampMs: int64('0+'),
  clientTransactionVersion: int16('1+', { tag: 2, default: 0 }),
  /** Sluice-specific: where the transaction begins in each partition. See `MarkerRecovery`. */
  positions: array(
    '1+',
    { topicId: uuid('1+'), partition: int32('1+'), firstOffset: int64('1+'), leaderEpoch: int32('1+') },
    { tag: SLUICE_TAG, nullable: '1+', default: null },
  ),
  /** Sluice-specific: lets the next coordinator tell a producer that has missed its new epoch from a fenced one. */
  lastProducerEpoch: int16('1+', { tag: SLUICE_TAG + 1, default: -1 }),
});
export type TransactionLogValue = Decoded<typeof transactionLogValue>;
