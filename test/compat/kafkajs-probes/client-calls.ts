/** The options and methods of `Kafka`, producers, transactions and consumers. */
import type { Consumer, ConsumerRunConfig } from '../../../src/client/kafkajs/index.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { type Call, type Loose, outcomeOf, type ProbeContext } from './probe.ts';

export const QUICK_CONSUMER = { maxWaitTimeInMs: 50, retry: { retries: 1, restartOnFailure: async () => false } };

async function sendOne(producer: Loose, context: ProbeContext): Promise<unknown> {
  await context.createTopic();
  await context.connected(producer);
  return producer.send({ topic: context.name, messages: [{ value: 'a', partition: 0 }] });
}

/** Sends with a connected producer, and observes what is stored even if the call fails. */
function sending(send: (argument: Loose, context: ProbeContext) => Promise<unknown>): Call['run'] {
  return async (argument, context) => {
    await context.createTopic();
    return { ...((await outcomeOf(() => send(argument, context))) as object), stored: await context.stored() };
  };
}

const producerOf = (context: ProbeContext) =>
  context.connected(context.kafka().producer({ transactionalId: context.name, createPartitioner: firstByDefault }));
const firstByDefault = () => (args: Loose) => args.message.partition ?? 0;

/** Runs the consumer until it has read a message that is written after its first fetch, or has crashed. */
export async function consume(consumer: Consumer, context: ProbeContext, config: Loose = {}): Promise<unknown> {
  const values: string[] = [];
  let [hasFetched, crash]: [boolean, unknown] = [false, undefined];
  consumer.on('consumer.fetch', () => (hasFetched = true));
  consumer.on('consumer.crash', ({ payload }) => (crash = payload.error));
  await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)), ...config });
  await until(() => hasFetched || crash !== undefined, 'the consumer has fetched');
  await context.write('new');
  await until(() => values.includes('new') || crash !== undefined, 'the consumer has read the new message');
  if (crash !== undefined) throw crash;
  return values;
}

export async function subscribed(context: ProbeContext, consumer = newConsumer(context)): Promise<Consumer> {
  await context.connected(consumer);
  await consumer.subscribe({ topics: [context.name], fromBeginning: true });
  return consumer;
}

export const newConsumer = (context: ProbeContext) =>
  context.kafka().consumer({ groupId: context.name, ...QUICK_CONSUMER });

/** A consumer that has read everything, and commits nothing itself. */
async function running(context: ProbeContext): Promise<Consumer> {
  await context.createTopic('old');
  const consumer = await subscribed(context);
  await consume(consumer, context, { autoCommit: false } satisfies ConsumerRunConfig);
  return consumer;
}

export const committed = async ({ admin, name }: ProbeContext) =>
  (await admin.fetchOffsets({ groupId: name, topics: [name] }))[0]!.partitions[0];

export const clientCalls: Readonly<Record<string, Call>> = {
  'new Kafka': {
    arguments: ({ name, bootstrap }) => ({
      brokers: [bootstrap],
      clientId: name,
      ssl: false,
      sasl: undefined,
      enforceRequestTimeout: true,
      connectionTimeout: 30_000,
      requestTimeout: 30_000,
      authenticationTimeout: 30_000,
      reauthenticationThreshold: 10_000,
      logLevel: 1,
      retry: { retries: 1, initialRetryTime: 10, maxRetryTime: 100, factor: 0.2, multiplier: 2 },
    }),
    run: async (config, context) => {
      const quiet = config && { ...config, logCreator: () => () => undefined };
      return sendOne(new context.library.Kafka(quiet).producer(), context);
    },
  },
  'kafka.producer': {
    arguments: ({ name }) => ({
      metadataMaxAge: 60_000,
      allowAutoTopicCreation: true,
      idempotent: true,
      maxInFlightRequests: 1,
      transactionalId: name,
      transactionTimeout: 30_000,
      retry: { retries: 3 },
    }),
    run: async (config, context) => {
      const producer = context.kafka().producer(config);
      return { sent: await sendOne(producer, context), isIdempotent: producer.isIdempotent() };
    },
  },
  'kafka.admin': {
    arguments: () => ({ retry: { retries: 1 } }),
    run: async (config, context) => (await context.connected(context.kafka().admin(config))).describeCluster(),
  },
  'kafka.consumer': {
    arguments: ({ name }) => ({
      groupId: name,
      sessionTimeout: 30_000,
      rebalanceTimeout: 60_000,
      heartbeatInterval: 2000,
      rackId: 'a',
      metadataMaxAge: 60_000,
      maxBytesPerPartition: 10_000,
      minBytes: 1,
      maxBytes: 100_000,
      maxWaitTimeInMs: 50,
      allowAutoTopicCreation: true,
      maxInFlightRequests: 5,
      readUncommitted: false,
      retry: { retries: 1 },
    }),
    run: async (config, context) => {
      await context.createTopic('old');
      return consume(await subscribed(context, context.kafka().consumer(config)), context);
    },
  },
  'producer.send': {
    arguments: ({ name }) => ({
      topic: name,
      acks: 1,
      timeout: 30_000,
      compression: 1,
      messages: [
        { key: 'k', value: 'v', partition: 1, timestamp: '1500000000000', headers: { one: 'x', many: ['y'] } },
      ],
    }),
    run: sending(async (record, context) => (await producerOf(context)).send(record)),
  },
  'producer.sendBatch': {
    arguments: ({ name }) => ({ acks: -1, topicMessages: [{ topic: name, messages: [{ value: 'v' }] }] }),
    run: sending(async (batch, context) => (await producerOf(context)).sendBatch(batch)),
  },
  'transaction.send': {
    arguments: ({ name }) => ({ topic: name, acks: -1, compression: 1, messages: [{ value: 'v' }] }),
    run: sending(async (record, context) => {
      const transaction = await (await producerOf(context)).transaction();
      return transaction.send(record).finally(() => transaction.commit());
    }),
  },
  'transaction.sendOffsets': {
    arguments: ({ name }) => ({
      consumerGroupId: name,
      topics: [{ topic: name, partitions: [{ partition: 0, offset: '1' }] }],
    }),
    run: async (offsets, context) => {
      await context.createTopic('a');
      const transaction = await (await producerOf(context)).transaction();
      return transaction.sendOffsets(offsets).finally(() => transaction.commit());
    },
  },
  'consumer.subscribe': {
    arguments: ({ name }) => ({ topics: [name], fromBeginning: true }),
    run: async (subscription, context) => {
      await context.createTopic('old');
      const consumer = await context.connected(newConsumer(context));
      await consumer.subscribe(subscription);
      return subscription.topics[0] === context.name ? consume(consumer, context) : undefined;
    },
  },
  'consumer.run': {
    arguments: () => ({
      autoCommit: true,
      autoCommitInterval: 100,
      autoCommitThreshold: 1,
      eachBatchAutoResolve: true,
      partitionsConsumedConcurrently: 2,
      eachBatch: async () => undefined,
    }),
    run: async (config, context) => {
      await context.createTopic('old');
      const consumer = await subscribed(context);
      const values = await consume(consumer, context, config);
      await consumer.stop();
      return { values, committed: await committed(context) };
    },
  },
  'consumer.commitOffsets': {
    arguments: ({ name }) => [{ topic: name, partition: 0, offset: '1', metadata: 'note' }],
    run: async (offsets, context) => [await (await running(context)).commitOffsets(offsets), await committed(context)],
  },
  'consumer.seek': {
    arguments: ({ name }) => ({ topic: name, partition: 0, offset: '1' }),
    run: async (target, context) => (await running(context)).seek(target),
  },
  'consumer.pause': {
    arguments: ({ name }) => [{ topic: name, partitions: [1] }],
    run: async (topics, context) => {
      const consumer = await running(context);
      return [consumer.pause(topics), consumer.paused()];
    },
  },
  'consumer.resume': {
    arguments: ({ name }) => [{ topic: name, partitions: [1] }],
    run: async (topics, context) => {
      const consumer = await running(context);
      consumer.pause([{ topic: context.name }]);
      return [consumer.resume(topics), consumer.paused()];
    },
  },
};
