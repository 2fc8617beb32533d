/** The order and the payloads of a consumer's events. */
import type { Consumer } from '../../../src/client/kafkajs/index.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import type { Scenario, Scenarios } from './scenario.ts';

/** Fields whose value differs between runs. */
const VARYING = new Set(['memberId', 'leaderId', 'groupId', 'duration', 'topic', 'memberAssignment', 'topics']);

function shapeOf(payload: object | undefined): unknown {
  if (payload === undefined) return undefined;
  const fields = Object.entries(payload).map(([name, value]) => [name, VARYING.has(name) ? typeof value : value]);
  return Object.fromEntries(fields.sort());
}

const allEvents: Scenario = async (_, { kafka, unique, writeTopic }) => {
  const topic = unique('events');
  await writeTopic(topic, [['a', 'b']]);
  const consumer: Consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100, heartbeatInterval: 50 });
  const { events } = consumer;
  const seen: unknown[] = [];
  const payloadFields = new Map<string, unknown>();
  for (const name of Object.values(events)) {
    consumer.on(name, ({ type, payload }) => {
      if (type !== name) seen.push(['another type', type]);
      // The number of these events depends on time, so only their fields are compared.
      if (/network|fetch|heartbeat/.test(type)) payloadFields.set(type, Object.keys(payload ?? {}).sort());
      else seen.push([type, shapeOf(payload)]);
    });
  }
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await consumer.run({ eachBatch: async () => undefined });
  await until(
    () => payloadFields.has(events.HEARTBEAT) && payloadFields.has(events.FETCH) && seen.length > 5,
    'all events have occurred',
  );
  await consumer.disconnect();
  payloadFields.delete(events.REQUEST_QUEUE_SIZE);
  return { events, seen, payloadFields: Object.fromEntries([...payloadFields].sort()) };
};

const listeners: Scenario = async (_, { kafka, unique }) => {
  const consumer = kafka.consumer({ groupId: unique('listeners') });
  const seen: string[] = [];
  consumer.on('consumer.connect', async () => {
    throw new Error('a listener fails');
  });
  const remove = consumer.on('consumer.connect', () => void seen.push('removed'));
  consumer.on('consumer.connect', () => void seen.push('kept'));
  remove();
  await consumer.connect();
  await consumer.disconnect();
  try {
    consumer.on('consumer.unknown' as never, () => undefined);
  } catch (error) {
    seen.push(`${error}`);
  }
  return seen;
};

const failingHandler: Scenario = async (_, { kafka, unique, writeTopic }) => {
  const topic = unique('crash');
  await writeTopic(topic, [['a']]);
  const consumer = kafka.consumer({
    groupId: topic,
    maxWaitTimeInMs: 100,
    retry: { retries: 1, initialRetryTime: 50 },
  });
  const seen: unknown[] = [];
  for (const name of ['consumer.connect', 'consumer.disconnect', 'consumer.stop'] as const) {
    consumer.on(name, ({ type }) => void seen.push(type));
  }
  consumer.on('consumer.crash', ({ payload: { error, restart } }) => {
    seen.push(['crash', error.name, error.message, restart]);
  });
  let calls = 0;
  await consumer.connect();
  await consumer.subscribe({ topics: [topic], fromBeginning: true });
  await consumer.run({
    eachMessage: async () => {
      if (++calls < 3) throw new Error('not yet');
    },
  });
  await until(() => calls === 3, 'the consumer has restarted');
  await consumer.disconnect();
  return seen;
};

export const consumerEventScenarios: Scenarios = {
  'a consumer emits the same events in the same order': { run: allEvents },
  'listeners can fail and can be removed, and unknown event names throw an error': { run: listeners },
  'if a handler fails, the consumer disconnects, emits a crash event and restarts': { run: failingHandler },
};
