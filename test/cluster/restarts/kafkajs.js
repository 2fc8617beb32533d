/** The application of application.ts with KafkaJS. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';

const require = createRequire(new URL('../../compat/clients/node/package.json', import.meta.url));
const { Kafka, logLevel } = require('kafkajs');

const SEND_PAUSE_MS = 100;
const POLL_PAUSE_MS = 200;
const TOPIC_PAUSE_MS = 1000;
const KEPT_TOPICS = 2;

const { bootstrap, security, name } = JSON.parse(process.argv[2]);
const kafka = new Kafka({
  brokers: bootstrap.split(','),
  ssl: { ca: [readFileSync(security.ca, 'utf8')] },
  sasl: { ...security, mechanism: security.mechanism.toLowerCase() },
  // The default of a second is too short for a TLS handshake on a busy machine.
  connectionTimeout: 30_000,
  // It would log to standard output.
  logLevel: logLevel.NOTHING,
});

async function attempt(call, action, value = '') {
  try {
    await action();
  } catch (error) {
    console.log(`failed ${call} ${describe(error)}`);
    return false;
  }
  console.log(`ok ${call} ${value}`);
  return true;
}

function describe(error) {
  return [error, ...(error.errors ?? [])].map((each) => `${each.name}: ${each.message}`).join(', ');
}

async function connected(client) {
  await client.connect();
  return client;
}

async function subscribe(groupId) {
  const consumer = await connected(kafka.consumer({ groupId }));
  consumer.on(consumer.events.CRASH, ({ payload }) => console.log(`failed consume ${describe(payload.error)}`));
  await consumer.subscribe({ topic: name, fromBeginning: true });
  return consumer;
}

async function produce() {
  const producer = await connected(kafka.producer());
  for (let number = 0; ; number++) {
    const value = String(number);
    await attempt('send', () => producer.send({ topic: name, messages: [{ key: value, value }] }), value);
    await sleep(SEND_PAUSE_MS);
  }
}

/** The library commits after each batch. */
async function consume() {
  const consumer = await subscribe(`${name}-reader`);
  consumer.on(consumer.events.COMMIT_OFFSETS, () => console.log('ok commit'));
  await consumer.run({ eachMessage: async ({ message }) => console.log(`ok consume ${message.value}`) });
}

async function transact() {
  const consumerGroupId = `${name}-copier`;
  const newProducer = () => kafka.producer({ transactionalId: name, idempotent: true, maxInFlightRequests: 1 });
  let producer = newProducer();
  const copy = async ({ messages, partition }) => {
    const next = { partition, offset: String(Number(messages.at(-1).offset) + 1) };
    await producer.connect();
    const transaction = await producer.transaction();
    await transaction.send({ topic: `${name}-copies`, messages: messages.map(({ key, value }) => ({ key, value })) });
    await transaction.sendOffsets({ consumerGroupId, topics: [{ topic: name, partitions: [next] }] });
    await transaction.commit();
  };
  const consumer = await subscribe(consumerGroupId);
  await consumer.run({
    autoCommit: false,
    eachBatch: async ({ batch }) => {
      await sleep(POLL_PAUSE_MS);
      if (await attempt('transaction', () => copy(batch))) return;
      // After a failed commit, a producer can neither abort nor begin. The next one aborts its transaction.
      await producer.disconnect();
      producer = newProducer();
    },
  });
}

async function administer() {
  const admin = await connected(kafka.admin());
  const created = [];
  for (let number = 0; ; number++) {
    const topic = `${name}-${number}`;
    const topics = [{ topic, numPartitions: 1, replicationFactor: 3 }];
    if (await attempt('create', () => admin.createTopics({ topics }))) {
      created.push(topic);
      await attempt('first-send', () => sendFirst(topic));
    }
    if (created.length > KEPT_TOPICS) await attempt('delete', () => admin.deleteTopics({ topics: [created.shift()] }));
    await sleep(TOPIC_PAUSE_MS);
  }
}

/** Uses a new producer, because a producer fails once a topic that it has written to is deleted. */
async function sendFirst(topic) {
  const producer = await connected(kafka.producer());
  try {
    await producer.send({ topic, messages: [{ value: 'first' }] });
  } finally {
    await producer.disconnect();
  }
}

await Promise.all([produce(), consume(), transact(), administer()]);
