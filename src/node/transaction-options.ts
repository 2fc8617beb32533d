/** The options of the transaction coordinator, from the broker configuration. */
import type { BrokerConfig } from '../config/broker-config.ts';
import type { TransactionCoordinatorOptions } from '../coordinator/transaction/transaction-coordinator.ts';

export function transactionCoordinatorOptions(
  config: () => BrokerConfig,
): Omit<TransactionCoordinatorOptions, 'brokerId'> {
  return {
    settings: () => ({
      maxTimeoutMs: config().get('transaction.max.timeout.ms'),
      idExpirationMs: config().get('transactional.id.expiration.ms'),
    }),
    timeoutCheckMs: config().get('transaction.abort.timed.out.transaction.cleanup.interval.ms'),
    expiryCheckMs: config().get('transaction.remove.expired.transaction.cleanup.interval.ms'),
    partitions: () => config().get('transaction.state.log.num.partitions'),
    loadChunkBytes: () => config().get('transaction.state.log.load.buffer.size'),
    commitTimeoutMs: () => config().get('request.timeout.ms'),
  };
}
