/** The results, events and errors of a producer, and the arguments of a custom partitioner. */
import type { Message, Producer, ProducerConfig, RecordMetadata } from '../../../src/client/kafkajs/index.ts';
import { startTarget } from '../../harness/clients/target.ts';
import { failureOf } from './failures.ts';
import type { KafkaJS, Scenario, ScenarioContext, Scenarios } from './scenario.ts';

async function connectedProducer(
  { kafka }: Pick<ScenarioContext, 'kafka'>,
  config?: ProducerConfig,
): Promise<Producer> {
  const producer = kafka.producer(config);
  await producer.connect();
  return producer;
}

/** Apache Kafka lists the topics and partitions of a response in any order, and kafkajs keeps that order. */
function sortResults(results: readonly RecordMetadata[]): RecordMetadata[] {
  return results.toSorted((left, right) =>
    left.topicName === right.topicName ? left.partition - right.partition : left.topicName < right.topicName ? -1 : 1,
  );
}

const customPartitioner: Scenario = async (_, context) => {
  const topic = context.unique('partitioner');
  await context.writeTopic(topic, [[], [], []]);
  const calls: unknown[] = [];
  const producer = await connectedProducer(context, {
    createPartitioner: () => (args) => {
      const { message, partitionMetadata, ...rest } = args;
      calls.push([message, partitionMetadata.map(({ partitionId }) => partitionId), Object.keys(rest)]);
      return message.partition === 0 ? 2 : 1;
    },
  });
  const messages: Message[] = [
    { key: 'text', value: 'text', headers: { a: 'b', c: ['d', Buffer.from('e')] }, timestamp: '1700000000000' },
    { key: Buffer.from('bytes'), value: Buffer.from('bytes'), partition: 0 },
    { value: null },
  ];
  const results = sortResults(await producer.send({ topic, messages }));
  const sent = results.map(({ topicName: _name, ...result }) => result);
  await producer.disconnect();
  return { calls, sent };
};

const sendResults: Scenario = async (_, context) => {
  const [first, second] = [context.unique('first'), context.unique('second')];
  await context.writeTopic(first, [['a'], ['b']]);
  await context.writeTopic(second, [[]]);
  const producer = await connectedProducer(context);
  const withTopicNumber = async (sent: ReturnType<Producer['send']>) =>
    sortResults(await sent).map(({ topicName, ...result }) => ({ ...result, topicName: topicName === first ? 1 : 2 }));
  const message = (partition: number): Message => ({ value: 'x', partition });
  const all = [];
  for (const acks of [-1, 1, 0]) {
    all.push(
      await withTopicNumber(producer.send({ topic: first, acks, messages: [message(1), message(0), message(1)] })),
    );
  }
  const topicMessages = [
    { topic: second, messages: [message(0)] },
    { topic: first, messages: [message(0)] },
    { topic: second, messages: [message(0)] },
  ];
  all.push(await withTopicNumber(producer.sendBatch({ topicMessages })));
  all.push(
    await withTopicNumber(producer.sendBatch({ topicMessages: [] })),
    await withTopicNumber(producer.sendBatch({})),
  );
  all.push(await withTopicNumber(producer.send({ topic: first, messages: [] })));
  await producer.disconnect();
  return all;
};

const invalidCalls: Scenario = async ({ Kafka }, context) => {
  const topic = context.unique('refused');
  await context.writeTopic(topic, [[]]);
  const producer = context.kafka.producer();
  const messages = [{ value: 'a' }];
  const failures = [await failureOf(() => producer.send({ topic, messages }))];
  await producer.connect();
  failures.push(
    await failureOf(() => producer.send({ topic: '', messages })),
    await failureOf(() => producer.send({ topic, messages: undefined as never })),
    await failureOf(() => producer.send({ topic, messages: [{ key: 'k' } as never] })),
    await failureOf(() => producer.on('producer.unknown' as never, () => undefined)),
    await failureOf(() => context.kafka.producer({ idempotent: true, retry: { retries: 0 } })),
  );
  await producer.disconnect();
  const idempotent = await connectedProducer(context, { idempotent: true });
  failures.push(await failureOf(() => idempotent.send({ topic, messages, acks: 1 })));
  await idempotent.disconnect();
  for (const brokers of [[], [''], undefined]) {
    failures.push(await failureOf(() => new Kafka({ brokers: brokers as string[], logLevel: 0 }).producer().connect()));
  }
  return JSON.parse(JSON.stringify(failures).replaceAll(topic, 'TOPIC'));
};

/** Each library has a broker of its own, so the ports differ. */
function withoutPort(value: unknown): unknown {
  return JSON.parse(JSON.stringify(value).replaceAll(/:\d{4,5}/g, ':PORT'));
}

const stoppedBroker = async ({ Kafka }: KafkaJS): Promise<unknown> => {
  const broker = await startTarget();
  const kafka = new Kafka({ brokers: [broker.bootstrap], logLevel: 0, retry: { retries: 1, initialRetryTime: 50 } });
  const [producer, admin] = [kafka.producer(), kafka.admin()];
  await producer.connect();
  await admin.connect();
  await producer.send({ topic: 'a', messages: [{ value: 'a' }] });
  await broker.remove();
  const failures = [
    await failureOf(() => producer.send({ topic: 'a', messages: [{ value: 'b' }] })),
    await failureOf(() => producer.send({ topic: 'a', messages: [{ value: 'c' }] })),
    await failureOf(() => admin.listTopics()),
    await failureOf(() => kafka.producer().connect()),
  ];
  await producer.disconnect();
  await admin.disconnect();
  return withoutPort(failures);
};

const events: Scenario = async (_, context) => {
  const seen: unknown[] = [];
  const producer = context.kafka.producer();
  const requests: unknown[] = [];
  for (const name of [producer.events.CONNECT, producer.events.DISCONNECT]) {
    producer.on(name, ({ type, payload }) => void seen.push([type, payload]));
  }
  producer.on(producer.events.REQUEST, ({ type, payload }) => {
    const { apiName, apiKey, clientId, broker } = payload;
    const types = Object.entries(payload).map(([name, value]) => `${name}: ${typeof value}`);
    if (apiName === 'Produce') {
      requests.push({ type, apiKey, clientId, isBroker: broker === context.bootstrap, types: types.sort() });
    }
  });
  await producer.connect();
  const topic = context.unique('events');
  await producer.send({ topic, messages: [{ value: 'a' }] });
  await producer.send({ topic, messages: [{ value: 'a' }], acks: 0 });
  await producer.disconnect();
  return { seen, requests, names: producer.events };
};

export const producerScenarios: Scenarios = {
  'a custom partitioner gets the original messages and chooses their partitions': { run: customPartitioner },
  'send returns one entry per partition': { run: sendResults },
  'invalid calls throw the same errors': { run: invalidCalls },
  'if the broker is stopped, calls fail with the same errors after their retries': { run: stoppedBroker },
  'events report connections and requests': { run: events },
};
