/** The events that clients emit for their requests. */

import { connect, type Socket } from 'node:net';
import type { InstrumentationEvent, Kafka, RequestTimeoutEvent } from '../../../src/client/kafkajs/index.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { failureOf } from './failures.ts';
import type { KafkaJS, Scenario, ScenarioContext, Scenarios } from './scenario.ts';

/** Replaces values that differ between runs by their type. */
function shapeOf(payload: object): unknown {
  const constantFields = new Set(['apiName', 'apiKey', 'clientId']);
  const fields = Object.entries(payload).map(([name, value]) => [
    name,
    constantFields.has(name) ? value : typeof value,
  ]);
  return Object.fromEntries(fields.sort());
}

const requests: Scenario = async (_, { kafka, unique, writeTopic }) => {
  const topic = unique('requests');
  await writeTopic(topic, [['a']]);
  const shapes = new Map<string, unknown>();
  const note = (owner: string, payload: { readonly apiName: string }) => {
    shapes.set(`${owner} ${payload.apiName}`, shapeOf(payload));
  };
  const [admin, consumer] = [kafka.admin(), kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100 })];
  admin.on(admin.events.REQUEST, ({ payload }) => note('admin', payload));
  consumer.on(consumer.events.REQUEST, ({ payload }) => note('consumer', payload));
  await admin.connect();
  await admin.createTopics({ topics: [{ topic }] });
  await admin.disconnect();
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await consumer.run({ eachMessage: async () => undefined });
  await until(() => shapes.has('consumer OffsetCommit'), 'the message is read');
  await consumer.disconnect();
  const common = ['admin CreateTopics', 'consumer JoinGroup', 'consumer SyncGroup', 'consumer Fetch'];
  return [...common, 'consumer GroupCoordinator', 'consumer OffsetCommit'].map((name) => [name, shapes.get(name)]);
};

/** A client whose sockets can stop reading, as if the brokers did not respond. */
function createSilenceableClient(
  { Kafka }: KafkaJS,
  { bootstrap }: ScenarioContext,
): { readonly kafka: Kafka; silence(): void } {
  const sockets: Socket[] = [];
  let isSilent = false;
  const kafka = new Kafka({
    clientId: 'silenced',
    brokers: [bootstrap],
    logLevel: 0,
    requestTimeout: 300,
    retry: { retries: 0 },
    socketFactory: ({ host, port, onConnect }) => {
      const socket = connect({ host, port }, () => {
        onConnect();
        if (isSilent) socket.pause();
      });
      sockets.push(socket);
      return socket;
    },
  });
  const silence = (): void => {
    isSilent = true;
    for (const socket of sockets) socket.pause();
  };
  return { kafka, silence };
}

const timeouts: Scenario = async (library, context) => {
  const topic = context.unique('timeout');
  await context.writeTopic(topic, [['a']]);
  const { kafka, silence } = createSilenceableClient(library, context);
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  // Only the first event of each client, because sluice/kafkajs retries with another connection.
  const seen = new Map<string, unknown>();
  const note = ({ type, payload }: InstrumentationEvent<RequestTimeoutEvent['payload']>) => {
    if (!seen.has(type)) seen.set(type, shapeOf(payload));
  };
  admin.on(admin.events.REQUEST_TIMEOUT, note);
  producer.on(producer.events.REQUEST_TIMEOUT, note);
  await admin.connect();
  await producer.connect();
  await producer.send({ topic, messages: [{ value: 'b' }] });
  silence();
  const failures = [
    await failureOf(() => admin.deleteTopics({ topics: [topic] })),
    await failureOf(() => producer.send({ topic, messages: [{ value: 'c' }] })),
  ];
  await Promise.all([admin.disconnect(), producer.disconnect()]);
  // sluice/kafkajs uses newer request versions.
  return { seen: [...seen], failures: JSON.parse(JSON.stringify(failures).replaceAll(/version: \d+/g, 'version: N')) };
};

const queues: Scenario = async (_, { kafka, unique, writeTopic }) => {
  const topic = unique('queue');
  await writeTopic(topic, [[]]);
  const producer = kafka.producer({ maxInFlightRequests: 1 });
  const sizes: number[] = [];
  const fields = new Set<string>();
  producer.on(producer.events.REQUEST_QUEUE_SIZE, ({ payload }) => {
    sizes.push(payload.queueSize);
    for (const [name, value] of Object.entries(payload)) fields.add(`${name}: ${typeof value}`);
  });
  await producer.connect();
  // The timeouts differ, because sluice/kafkajs would otherwise combine the calls into one request.
  const timeouts = [5000, 6000, 7000, 8000, 9000];
  await Promise.all(timeouts.map((timeout) => producer.send({ topic, timeout, messages: [{ value: 'a' }] })));
  const atEnd = sizes.at(-1);
  await producer.disconnect();
  return { hasWaited: Math.max(...sizes) > 0, atEnd, fields: [...fields].sort() };
};

export const networkEventScenarios: Scenarios = {
  'REQUEST contains the API, the broker and the times of a request': { run: requests },
  'REQUEST_TIMEOUT, and the error of a call without a response': { run: timeouts },
  'REQUEST_QUEUE_SIZE contains the number of requests that wait because of maxInFlightRequests': { run: queues },
};
