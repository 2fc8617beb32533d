/**
 * Estimates the memory of transactional ids and of the producers in logs, and decides whether a request may add to it. Producers
 * are never evicted, because their retries would be appended twice.
 */
import { heapBytesOf } from '../../../common/base/bytes/heap-bytes.ts';
import type { InitProducerIdRequest } from '../../../common/protocol/apis/init-producer-id.ts';
import { NO_PRODUCER_ID } from '../../../common/records/batch.ts';
import type { BrokerServices } from '../services.ts';
import { PRODUCER_BYTES } from './producer-rejection.ts';

const TRANSACTION_BYTES = 600;

/** New producers are rejected first, so that running ones can still write to additional partitions. */
export function admitsInit(
  { stateLimits, transactions }: BrokerServices,
  { transactionalId, producerId }: InitProducerIdRequest,
): boolean {
  if (transactionalId === null) return producerId !== NO_PRODUCER_ID || stateLimits.producers.tryTake(0, 'low');
  if (transactions.activeStateOf(transactionalId)?.transactions.has(transactionalId) !== false) return true;
  return stateLimits.transactionalIds.tryTake(TRANSACTION_BYTES + heapBytesOf(transactionalId), 'low');
}

export function* producerSizes({ logs }: BrokerServices): Generator<number> {
  for (const log of logs.all()) yield log.producers.count * PRODUCER_BYTES;
}

export function* transactionSizes({ transactions }: BrokerServices): Generator<number> {
  for (const state of transactions.states()) {
    for (const transaction of state.transactions.values()) yield heapBytesOf(transaction);
  }
}
