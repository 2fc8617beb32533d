/** A service on simulated time, whose broker applies output and offsets when their transaction commits. */
import { addOffsetsToTxn } from '../../common/protocol/apis/add-offsets-to-txn.ts';
import { addPartitionsToTxn } from '../../common/protocol/apis/add-partitions-to-txn.ts';
import { endTxn } from '../../common/protocol/apis/end-txn.ts';
import { initProducerId } from '../../common/protocol/apis/init-producer-id.ts';
import { produce } from '../../common/protocol/apis/produce.ts';
import { txnOffsetCommit } from '../../common/protocol/apis/txn-offset-commit.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { readRecords } from '../../common/records/reader.ts';
import type { ClientLogger } from '../base/client-log.ts';
import { string } from '../base/serializers.ts';
import { Producer } from './producer.ts';
import { SimulatedConsumers } from './simulated-consumers.test-support.ts';

export class SimulatedService extends SimulatedConsumers {
  /** The committed values of the topic `invoices`, which rejects the value `!`. */
  readonly output: string[] = [];
  /** The records of the topic `failed`. */
  readonly deadLetters: { readonly value: string; readonly error: string }[] = [];
  /** The error codes of the next requests. With `beforeCommit`, the transaction stays open. With `afterCommit`, it commits nevertheless. */
  readonly failures: Record<'init' | 'offsets' | 'beforeCommit' | 'commit' | 'afterCommit', number[]> = {
    init: [],
    offsets: [],
    beforeCommit: [],
    commit: [],
    afterCommit: [],
  };
  /** The effects of each open transaction. */
  readonly #pending = new Map<string | null, (() => void)[]>();

  constructor(partitionCount: number, logger: ClientLogger) {
    super(partitionCount, logger);
    const partitions = [{ leader: 1, leaderEpoch: 0 }];
    for (const name of ['invoices', 'failed'])
      this.brokers.topics.push({ name, topicId: name.padEnd(22, 'A'), partitions });
    this.#serveTransactions();
    this.brokers.serve(produce, ({ transactionalId, topicData }) => ({
      responses: topicData.map(({ partitionData, ...topic }) => {
        const errorCode = this.#append(transactionalId, partitionData[0]!.records!);
        return { ...topic, partitionResponses: [{ index: 0, errorCode, baseOffset: 0, recordErrors: [] }] };
      }),
    }));
  }

  producer(transactionalId = 'tx'): Producer<string, string> {
    return new Producer(this.cluster, { transactionalId, key: string, value: string }, () => undefined);
  }

  #append(transactionalId: string | null, batch: Buffer): number {
    for (const record of readRecords(batch, 0)) {
      const value = String(record.value);
      const error = String(record.headers.find(({ key }) => key === 'dead-letter-error')?.value);
      if (transactionalId === null) this.deadLetters.push({ value, error });
      else if (value === '!') return ErrorCode.INVALID_RECORD;
      else this.#pending.get(transactionalId)!.push(() => this.output.push(value));
    }
    return ErrorCode.NONE;
  }

  #serveTransactions(): void {
    const { brokers, failures, group } = this;
    let epoch = 0;
    brokers.serve(initProducerId, ({ transactionalId }) => {
      this.#pending.set(transactionalId, []);
      return { errorCode: failures.init.shift() ?? 0, producerId: 1, producerEpoch: epoch++ };
    });
    brokers.serve(addOffsetsToTxn, () => ({ errorCode: 0 }));
    brokers.serve(addPartitionsToTxn, () => ({ resultsByTransaction: [], resultsByTopicV3AndBelow: [] }));
    brokers.serve(txnOffsetCommit, ({ transactionalId, topics }) => {
      for (const { name, partitions } of topics)
        for (const { partitionIndex, committedOffset } of partitions)
          this.#pending
            .get(transactionalId)!
            .push(() => group.committed.set(`${name}/${partitionIndex}`, Number(committedOffset)));
      const partitions = [{ partitionIndex: 0, errorCode: failures.offsets.shift() ?? 0 }];
      return { topics: topics.map((topic) => ({ ...topic, partitions })) };
    });
    brokers.serve(endTxn, ({ transactionalId, committed }) => {
      if (committed && failures.beforeCommit.length > 0) return { errorCode: failures.beforeCommit.shift()! };
      const effects = this.#pending.get(transactionalId)!.splice(0);
      if (!committed) return { errorCode: 0 };
      if (failures.commit.length > 0) return { errorCode: failures.commit.shift()! };
      for (const apply of effects) apply();
      return { errorCode: failures.afterCommit.shift() ?? 0 };
    });
  }
}
