/**
 * Invariants of transactions over all partitions of a cluster, checked when batches are committed: each transaction has one
 * outcome, which its coordinator decided, and a producer writes nothing to a transaction that has ended in the partition.
 * Each transaction has a producer epoch of its own (KIP-890), unless its client did not learn that the cluster supports this.
 */

import { TRANSACTION_STATE_TOPIC } from '../../src/common/config-names/system-topics.ts';
import * as batch from '../../src/common/records/batch.ts';
import { ControlType, controlTypeOf } from '../../src/common/records/control.ts';
import { readRecords } from '../../src/common/records/reader.ts';
import { transactionFormat } from '../../src/server/coordinator/transaction/records.ts';
import { isPrepared, type Transaction } from '../../src/server/coordinator/transaction/transaction.ts';

interface Outcome {
  readonly committed: boolean;
  readonly reportedBy: string;
  /** The partitions with a marker. */
  readonly marked: Set<string>;
}

const EPOCH_BUMPING_VERSION = 2;

const format = transactionFormat(() => 1);

export class TransactionInvariants {
  /** The outcome of each transaction, by producer id and epoch of its markers. */
  readonly #outcomes = new Map<string, Outcome>();
  /** The epoch of the last marker of each producer in each partition. */
  readonly #endedEpochs = new Map<string, number>();
  readonly #prepared = new Map<string, Transaction>();
  /** The transactional ids whose last transaction began without KIP-890. Its end is no evidence of that: it is being checked. */
  readonly #withOldClient = new Set<string>();
  /** The transactional ids whose last transaction is decided, but not complete. */
  readonly #incomplete = new Set<string>();
  /** The number of decisions of all coordinators. */
  decisions = 0;
  /** The transactions that their coordinator completed, with their partitions. */
  readonly #completed = new Map<string, Transaction>();

  /** Adds a committed batch. Returns a description of what it violates. */
  add(topic: string, partition: number, bytes: Buffer, at: number): string | undefined {
    const attributes = batch.attributes(bytes, at);
    if (topic === TRANSACTION_STATE_TOPIC) return this.#addStates(bytes, at);
    if (!batch.isTransactional(attributes)) return undefined;
    const name = `${topic}-${partition}`;
    const producerId = batch.producerId(bytes, at);
    const epoch = batch.producerEpoch(bytes, at);
    const producer = `${producerId} in ${name}`;
    const endedEpoch = this.#endedEpochs.get(producer) ?? -1;
    if (!batch.isControl(attributes)) {
      if (epoch >= endedEpoch) return undefined;
      return `producer ${producer} writes in epoch ${epoch}, after a marker of epoch ${endedEpoch}`;
    }
    this.#endedEpochs.set(producer, Math.max(epoch, endedEpoch));
    const [marker] = readRecords(bytes, at);
    const committed = controlTypeOf(marker!.key) === ControlType.COMMIT;
    return this.#addOutcome(`${producerId}/${epoch}`, committed, name);
  }

  #addStates(bytes: Buffer, at: number): string | undefined {
    for (const { key, value } of readRecords(bytes, at)) {
      const transaction = format.decode(key, value)?.transaction;
      if (transaction === null || transaction === undefined) continue;
      const { transactionalId, producerId, producerEpoch, status } = transaction;
      const name = `${producerId}/${producerEpoch}`;
      if (status === 'Ongoing') {
        if (transaction.clientVersion < EPOCH_BUMPING_VERSION) this.#withOldClient.add(transactionalId);
        else this.#withOldClient.delete(transactionalId);
      } else if (isPrepared(transaction)) {
        this.decisions++;
        const hasOldClient = this.#withOldClient.has(transactionalId);
        if (hasOldClient && sharesEpoch(transaction, this.#prepared.get(transactionalId))) this.#outcomes.delete(name);
        this.#prepared.set(transactionalId, transaction);
        this.#incomplete.add(transactionalId);
        const violation = this.#addOutcome(name, status === 'PrepareCommit', undefined);
        if (violation !== undefined) return violation;
      } else if (status === 'CompleteCommit' || status === 'CompleteAbort') {
        this.#incomplete.delete(transactionalId);
        const prepared = this.#prepared.get(transactionalId);
        if (prepared === undefined) return `the transaction of ${transactionalId} is complete without a decision`;
        this.#completed.set(`${prepared.producerId}/${prepared.producerEpoch}`, prepared);
      }
    }
    return undefined;
  }

  /** `partition` is undefined for the decision of the coordinator. */
  #addOutcome(name: string, committed: boolean, partition: string | undefined): string | undefined {
    const reportedBy = partition ?? 'its coordinator';
    const outcome = this.#outcomes.get(name) ?? { committed, reportedBy, marked: new Set() };
    this.#outcomes.set(name, outcome);
    if (partition !== undefined) outcome.marked.add(partition);
    if (outcome.committed === committed) return undefined;
    const describe = (each: boolean): string => (each ? 'committed' : 'aborted');
    return `transaction ${name} is ${describe(committed)} in ${reportedBy}, but ${describe(outcome.committed)} in ${outcome.reportedBy}`;
  }

  /** Returns a transaction that its coordinator has not completed yet. */
  findIncomplete(): string | undefined {
    for (const transactionalId of this.#incomplete)
      return `a transaction of ${transactionalId} is decided, but never completed`;
    return undefined;
  }

  /** Call it when all partitions have recovered. Returns a complete transaction without all of its markers. */
  findMissingMarker(): string | undefined {
    for (const [name, { transactionalId, partitions }] of this.#completed) {
      for (const [topic, ids] of partitions) {
        for (const partition of ids) {
          if (this.#outcomes.get(name)?.marked.has(`${topic}-${partition}`) === true) continue;
          return `transaction ${name} of ${transactionalId} is complete, but ${topic}-${partition} has no marker`;
        }
      }
    }
    return undefined;
  }
}

/** Whether another transaction has ended in the epoch of the previous one. */
function sharesEpoch(transaction: Transaction, previous: Transaction | undefined): boolean {
  const { producerId, producerEpoch, startMs } = transaction;
  if (previous === undefined) return false;
  return previous.producerId === producerId && previous.producerEpoch === producerEpoch && previous.startMs !== startMs;
}
