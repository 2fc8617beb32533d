/** Transactions of a producer: what consumers read, committed offsets, and errors. */
import { type Consumer, Kafka, logLevel } from '../../../src/client/kafkajs/index.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { failureOf } from './failures.ts';
import { committedOffset, type Scenario, type Scenarios, sleep } from './scenario.ts';

const QUICK = { heartbeatInterval: 100 };

/** Reads a topic from the beginning until the message at this offset. */
async function readTo(last: string, kafka: Kafka, topic: string, readUncommitted = false): Promise<string[]> {
  const consumer: Consumer = kafka.consumer({ groupId: `${topic}-${readUncommitted}`, ...QUICK, readUncommitted });
  const seen: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.push(`${message.offset} ${message.value}`) });
  await until(() => seen.at(-1)?.startsWith(last) === true, 'all messages are read');
  await consumer.disconnect();
  return seen;
}

const commitAndAbort: Scenario = async (_, { kafka, unique, writeTopic }) => {
  const topic = unique('transactions');
  await writeTopic(topic, [[]]);
  const producer = kafka.producer({ transactionalId: topic, maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  const states: unknown[] = [producer.isIdempotent()];
  for (const [value, isCommitted] of [
    ['a', true],
    ['b', false],
    ['c', true],
  ] as const) {
    const transaction = await producer.transaction();
    const [sent] = await transaction.send({ topic, messages: [{ value }] });
    await transaction.sendBatch({ topicMessages: [{ topic, messages: [{ value }] }] });
    states.push(sent?.baseOffset, transaction.isActive());
    states.push(await (isCommitted ? transaction.commit() : transaction.abort()), transaction.isActive());
  }
  await producer.disconnect();
  return { states, committed: await readTo('7', kafka, topic), all: await readTo('7', kafka, topic, true) };
};

const offsetsInTransaction: Scenario = async (_, { bootstrap, kafka, unique, writeTopic }) => {
  const reader = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING });
  const topic = unique('offsets');
  await writeTopic(topic, [['a', 'b', 'c']]);
  const producer = kafka.producer({ transactionalId: topic, maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  const committed: string[] = [];
  for (const [offset, isCommitted] of [
    ['1', true],
    ['2', false],
    ['3', true],
  ] as const) {
    const transaction = await producer.transaction();
    const topics = [{ topic, partitions: [{ partition: 0, offset }] }];
    await transaction.sendOffsets({ consumerGroupId: topic, topics });
    await (isCommitted ? transaction.commit() : transaction.abort());
    let found = await committedOffset(reader, topic, topic);
    // Both brokers commit the offsets after they have responded, and `fetchOffsets` does not wait for pending ones.
    for (let attempt = 0; isCommitted && found !== offset && attempt < 100; attempt++) {
      await sleep(20);
      found = await committedOffset(reader, topic, topic);
    }
    committed.push(found);
  }
  await producer.disconnect();
  return committed;
};

const invalidCalls: Scenario = async (_, { kafka, unique, writeTopic }) => {
  const topic = unique('invalid');
  await writeTopic(topic, [[]]);
  const messages = [{ value: 'a' }];
  const plain = kafka.producer();
  await plain.connect();
  const failures = [await failureOf(() => plain.transaction())];
  await plain.disconnect();
  const producer = kafka.producer({ transactionalId: topic, maxInFlightRequests: 1, idempotent: true });
  await producer.connect();
  const transaction = await producer.transaction();
  failures.push(await failureOf(() => producer.transaction()));
  await transaction.send({ topic, messages });
  await transaction.commit();
  failures.push(
    await failureOf(() => transaction.send({ topic, messages })),
    await failureOf(() => transaction.commit()),
    await failureOf(() => transaction.abort()),
    await failureOf(() => transaction.sendOffsets({ consumerGroupId: topic, topics: [] })),
  );
  await producer.disconnect();
  return failures;
};

/** A second producer with the same id ends the transactions of the first. */
const fencedProducer: Scenario = async (_, { kafka, unique, writeTopic }) => {
  const topic = unique('fenced');
  await writeTopic(topic, [[]]);
  const config = { transactionalId: topic, maxInFlightRequests: 1, idempotent: true, retry: { retries: 1 } };
  const [first, second] = [kafka.producer(config), kafka.producer(config)];
  await first.connect();
  const old = await first.transaction();
  await old.send({ topic, messages: [{ value: 'old' }] });
  await second.connect();
  const transaction = await second.transaction();
  const failure = await failureOf(() => old.send({ topic, messages: [{ value: 'old' }] }));
  await transaction.send({ topic, messages: [{ value: 'new' }] });
  await transaction.commit();
  await Promise.all([first.disconnect(), second.disconnect()]);
  return { failure, committed: await readTo('2', kafka, topic) };
};

export const transactionScenarios: Scenarios = {
  'consumers read committed messages, or all with readUncommitted': { run: commitAndAbort },
  'sendOffsets commits offsets with the transaction': { run: offsetsInTransaction, expected: ['1', '1', '3'] },
  'calls outside of a transaction throw the same errors': { run: invalidCalls },
  'a producer with the same id ends the transactions of the first': { run: fencedProducer },
};
