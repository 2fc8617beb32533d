/**
 * Remembers transactional IDs from before the last reset, because a producer that stays open would otherwise be fenced.
 * An ID is restored only when its producer uses it, so closed producers leave no trace.
 */

import type { Cluster } from '../client/cluster/cluster.ts';
import { findCoordinator } from '../client/cluster/find-coordinator.ts';
import type { BrokerServices } from '../server/broker/services.ts';
import { complete, isPrepared, type Transaction } from '../server/coordinator/transaction/transaction.ts';
import type { TestNode } from './test-node.ts';
import { until } from './until.ts';

interface ResetCluster {
  readonly brokers: readonly TestNode[];
  checkOpen(): void;
  internalConnections(): Cluster;
}

const MAX_IDS = 10_000;
const MAX_RESTORE_MS = 30_000;

export class EarlierTransactions {
  readonly #cluster: ResetCluster;
  readonly #ids = new Map<string, { readonly transaction: Transaction; restored?: Promise<void> }>();

  constructor(cluster: ResetCluster) {
    this.#cluster = cluster;
  }

  /** An open transaction loses its records, so it must not be able to commit. */
  keep({ transactions }: BrokerServices): void {
    for (const [id, last] of transactions.states().flatMap((shard) => [...shard.transactions])) {
      if (last.status === 'Ongoing') continue;
      this.#ids.set(id, { transaction: isPrepared(last) ? complete(last, last.updateMs) : last });
      if (this.#ids.size > MAX_IDS) this.#ids.delete(this.#ids.keys().next().value!);
    }
  }

  /** Undefined if the request need not wait. Never rejects: after a failure, the broker rejects the request. */
  restoreFor(name: string, body: unknown): Promise<void> | undefined {
    const request = body as { transactionalId?: string | null; v3AndBelowTransactionalId?: string };
    const id = request.transactionalId ?? request.v3AndBelowTransactionalId ?? '';
    if (name === 'InitProducerId') this.#ids.delete(id);
    const earlier = this.#ids.get(id);
    if (earlier === undefined) return undefined;
    const forget = (): void => void this.#ids.delete(id);
    earlier.restored ??= this.#restore(earlier.transaction).then(forget, forget);
    return earlier.restored;
  }

  async #restore(transaction: Transaction): Promise<void> {
    const { transactionalId } = transaction;
    await using connections = this.#cluster.internalConnections();
    const problem = async (): Promise<string | undefined> => {
      this.#cluster.checkOpen();
      // This creates the topic of the coordinator.
      await findCoordinator(connections, transactionalId, 'transactional id').catch(() => undefined);
      const failure = `transactional id ${transactionalId} has no coordinator`;
      const broker = this.#cluster.brokers.find(({ services }) =>
        services?.transactions.activeStateOf(transactionalId),
      );
      if (broker === undefined) return failure;
      return broker.services!.transactions.write<string | undefined>(
        transactionalId,
        ({ transactions }) => ({
          records: transactions.has(transactionalId) ? [] : [{ transactionalId, transaction }],
          reply: undefined,
        }),
        () => failure,
      );
    };
    await until(problem, { timeoutMs: MAX_RESTORE_MS });
  }
}
