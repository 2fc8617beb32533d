/** The transactional ids of one partition of `__transaction_state`. */
import type { ShardState } from '../runtime/shard-state.ts';
import type { TransactionRecord } from './records.ts';
import { isPrepared, type Transaction } from './transaction.ts';

export class TransactionShard implements ShardState<TransactionRecord> {
  readonly transactions = new Map<string, Transaction>();
  readonly #onPrepared: (transaction: Transaction) => void;
  #isLoaded = false;

  /** `onPrepared` is called for each transaction that has to be completed, also for those found when loading. */
  constructor(onPrepared: (transaction: Transaction) => void) {
    this.#onPrepared = onPrepared;
  }

  replay({ transactionalId, transaction }: TransactionRecord): void {
    if (transaction === null) {
      this.transactions.delete(transactionalId);
      return;
    }
    this.transactions.set(transactionalId, transaction);
    if (this.#isLoaded && isPrepared(transaction)) this.#onPrepared(transaction);
  }

  onLoaded(): void {
    this.#isLoaded = true;
    for (const transaction of this.transactions.values()) if (isPrepared(transaction)) this.#onPrepared(transaction);
  }
}
