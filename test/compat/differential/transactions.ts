/**
 * Transactions: every request in every state that lasts, from the current producer, one with an earlier or a later epoch, and
 * one with another id. Both versions of the transaction protocol are compared, and the state after each request.
 */
import { addOffsetsToTxn } from '../../../src/common/protocol/apis/add-offsets-to-txn.ts';
import { addPartitionsToTxn } from '../../../src/common/protocol/apis/add-partitions-to-txn.ts';
import { describeTransactions } from '../../../src/common/protocol/apis/describe-transactions.ts';
import { endTxn } from '../../../src/common/protocol/apis/end-txn.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { txnOffsetCommit } from '../../../src/common/protocol/apis/txn-offset-commit.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import type { BrokerClient, BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body, RequestResult } from '../../harness/protocol/test-connection.ts';

const TOPIC = 'in-transactions';
const STATES = ['Empty', 'Ongoing', 'CompleteCommit', 'CompleteAbort'] as const;
type State = (typeof STATES)[number];

/** The request versions by which a coordinator recognizes the protocol of a producer (KIP-890). */
const PROTOCOLS = [
  { title: 'one epoch for all transactions', addPartitions: 3, endTxn: 4, txnOffsetCommit: 4 },
  { title: 'an epoch for each transaction', addPartitions: 5, endTxn: 5, txnOffsetCommit: 5 },
] as const;
type Protocol = (typeof PROTOCOLS)[number];

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

const NEW_PRODUCER = 'a producer without an id';
const SENDERS: Readonly<Record<string, (current: Producer) => Producer>> = {
  'the current producer': (current) => current,
  'the epoch before': (current) => ({ ...current, producerEpoch: current.producerEpoch - 1 }),
  'a later epoch': (current) => ({ ...current, producerEpoch: current.producerEpoch + 1 }),
  'another producer id': (current) => ({ ...current, producerId: current.producerId + 100_000 }),
  // Flink sends InitProducerId like this for many transactional ids, to abort the transactions of an earlier run.
  [NEW_PRODUCER]: () => ({ producerId: -1, producerEpoch: -1 }),
};

interface TransactionRequest {
  readonly title: string;
  readonly api: Api;
  readonly version: number;
  readonly body: (transactionalId: string, producer: Producer) => Body;
}

function addPartitions(version: number, transactionalId: string, { producerId, producerEpoch }: Producer): Body {
  const topics = [{ name: TOPIC, partitions: [0] }];
  if (version > 3) return { transactions: [{ transactionalId, producerId, producerEpoch, verifyOnly: false, topics }] };
  return {
    v3AndBelowTransactionalId: transactionalId,
    v3AndBelowProducerId: producerId,
    v3AndBelowProducerEpoch: producerEpoch,
    v3AndBelowTopics: topics,
  };
}

function end(committed: boolean, version: number): TransactionRequest {
  return {
    title: `${committed ? 'commit' : 'abort'} with version ${version}`,
    api: endTxn,
    version,
    body: (transactionalId, producer) => ({ transactionalId, ...producer, committed }),
  };
}

function requestsOf(protocol: Protocol): readonly TransactionRequest[] {
  const partitions = [{ partitionIndex: 0, committedOffset: 5, committedMetadata: '' }];
  const init = { transactionTimeoutMs: 60_000 };
  return [
    {
      title: 'add partitions',
      api: addPartitionsToTxn,
      version: protocol.addPartitions,
      body: (transactionalId, producer) => addPartitions(protocol.addPartitions, transactionalId, producer),
    },
    {
      title: 'add offsets',
      api: addOffsetsToTxn,
      version: 4,
      body: (transactionalId, producer) => ({ transactionalId, ...producer, groupId: 'g' }),
    },
    {
      title: 'commit offsets',
      api: txnOffsetCommit,
      version: protocol.txnOffsetCommit,
      body: (transactionalId, producer) => {
        return { transactionalId, ...producer, groupId: 'g', topics: [{ name: TOPIC, partitions }] };
      },
    },
    // Either version: Apache Flink begins a transaction with the newer protocol, and may end it with the older one.
    ...PROTOCOLS.flatMap(({ endTxn: version }) => [end(true, version), end(false, version)]),
    {
      title: 'continue as a producer',
      api: initProducerId,
      version: 5,
      body: (transactionalId, producer) => ({ transactionalId, ...init, ...producer }),
    },
  ];
}

const succeeded = (answer: RequestResult): boolean => answer.kind === 'response' && answer.body['errorCode'] === 0;
const withoutId = ({ producerId: _, ...rest }: Body): unknown => rest;

/** A transactional id and its producer, which has another id on each broker. */
class ComparedTransaction {
  readonly #pair: BrokerPair;
  readonly transactionalId: string;
  readonly #producers = new Map<BrokerClient['name'], Producer>();

  constructor(pair: BrokerPair, transactionalId: string) {
    this.#pair = pair;
    this.transactionalId = transactionalId;
  }

  producerOf({ name }: BrokerClient): Producer {
    return this.#producers.get(name)!;
  }

  async #change(api: Api, version: number, body: (producer: Producer) => Body): Promise<void> {
    const answers = await this.#pair.sendToBoth(api, version, (broker) => body(this.producerOf(broker)));
    for (const name of ['kafka', 'sluice'] as const) {
      const answer = answers[name];
      if (answer.kind !== 'response')
        throw new Error(`${this.transactionalId}: ${name} did not respond to ${api.name}`);
      const { producerId, producerEpoch } = answer.body as unknown as Producer;
      if (producerId >= 0) this.#producers.set(name, { producerId: Number(producerId), producerEpoch });
    }
  }

  async enter(state: State, protocol: Protocol): Promise<void> {
    for (const broker of this.#pair.brokers) this.#producers.set(broker.name, { producerId: -1, producerEpoch: -1 });
    const { transactionalId } = this;
    // The second producer has an epoch before its own.
    for (let count = 0; count < 2; count++) {
      await this.#change(initProducerId, 4, () => ({ transactionalId, transactionTimeoutMs: 60_000 }));
    }
    if (state === 'Empty') return;
    const version = protocol.addPartitions;
    await this.#change(addPartitionsToTxn, version, (producer) => addPartitions(version, transactionalId, producer));
    if (state !== 'Ongoing') {
      const committed = state === 'CompleteCommit';
      await this.#change(endTxn, protocol.endTxn, (producer) => ({ transactionalId, ...producer, committed }));
    }
    await this.#pair.waitUntil(describeTransactions, 0, { transactionalIds: [transactionalId] }, (body) => {
      return (body['transactionStates'] as { transactionState: string }[])[0]?.transactionState === state;
    });
  }

  /** Repeats the request until both brokers have completed what the last request began. */
  async compareState(description: string): Promise<void> {
    const select = (body: Body): unknown =>
      (body['transactionStates'] as Body[]).map(({ errorCode, transactionState, producerEpoch, topics }) => {
        return { errorCode, transactionState, producerEpoch, topics };
      });
    const body = { transactionalIds: [this.transactionalId] };
    await this.#pair.compare(`${description}, the state after`, describeTransactions, 0, body, { select, retry: true });
  }
}

async function everyRequest(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: TOPIC });
  for (const keyType of [0, 1]) {
    await pair.waitUntil(findCoordinator, 3, { key: 'g', keyType }, ({ errorCode }) => errorCode === 0);
  }
  // The coordinators load their partitions in the background.
  for (let index = 0; index < 20; index++) {
    const body = { transactionalId: `first-${index}`, transactionTimeoutMs: 60_000 };
    while (!Object.values(await pair.sendToBoth(initProducerId, 4, body)).every(succeeded));
  }
  let count = 0;
  for (const protocol of PROTOCOLS) {
    for (const state of STATES) {
      for (const { title, api, version, body } of requestsOf(protocol)) {
        for (const [sender, toProducer] of Object.entries(SENDERS)) {
          // Kafka refuses the first of these requests, so its epochs are lower after the same number of requests.
          if (state === 'Ongoing' && api === initProducerId && sender === NEW_PRODUCER) continue;
          const transaction = new ComparedTransaction(pair, `transaction-${++count}`);
          await transaction.enter(state, protocol);
          const description = `${protocol.title}, ${state}, ${title} by ${sender}`;
          const bodyFor = (broker: BrokerClient): Body =>
            body(transaction.transactionalId, toProducer(transaction.producerOf(broker)));
          // While it aborts an open transaction, Kafka lets a new producer retry. Sluice responds when that is done.
          const retry = api === initProducerId;
          await pair.compare(description, api, version, bodyFor, { select: withoutId, retry });
          await transaction.compareState(description);
        }
      }
    }
  }
}

export const transactionScenarios: Scenarios = { 'transactions in every state': everyRequest };
