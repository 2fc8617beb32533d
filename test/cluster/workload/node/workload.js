/** A producer and a group member with kafkajs. Arguments, settings and output are those of python/workload.py. */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';

const require = createRequire(new URL('../../../compat/clients/node/package.json', import.meta.url));
const kafkajs = require('kafkajs');

const BURST_MS = 20;
const [, , role, text] = process.argv;
const settings = JSON.parse(text);
const { security } = settings;
const kafka = new kafkajs.Kafka({
  brokers: settings.bootstrap.split(','),
  clientId: settings.process,
  logLevel: kafkajs.logLevel.NOTHING,
  connectionTimeout: settings.connectionTimeoutMs ?? 1000,
  requestTimeout: 5000,
  retry: { initialRetryTime: 50, maxRetryTime: 200, retries: 2000 },
  ...(security && {
    ssl: { ca: [readFileSync(security.ca, 'utf8')] },
    sasl: { ...security, mechanism: security.mechanism.toLowerCase() },
  }),
});

let isEnding = false;
const inputEnded = new Promise((resolve) => {
  process.stdin.on('end', resolve).resume();
}).then(() => {
  isEnding = true;
});

function writeLine(type, more) {
  const at = Number(process.hrtime.bigint() / 1000n);
  process.stdout.write(`${JSON.stringify({ type, at, process: settings.process, ...more })}\n`);
}

const pause = (milliseconds) => new Promise((resolve) => setTimeout(resolve, milliseconds));

/**
 * Sends to one partition at a time. With several brokers in one send, the idempotent producer of kafkajs repeats the
 * requests without a response if one broker fails, counts their responses twice, and then uses wrong sequence numbers.
 */
async function produce() {
  const producer = kafka.producer({ idempotent: true, maxInFlightRequests: 1, metadataMaxAge: 2000 });
  await producer.connect();
  let value = settings.first;
  let dueValues = 0;
  let last = performance.now();
  while (!isEnding) {
    const now = performance.now();
    dueValues = Math.min(dueValues + ((now - last) / 1000) * settings.rate, 1000);
    last = now;
    const values = [];
    for (; dueValues >= 1; dueValues--) values.push(value++);
    for (let partition = 0; partition < settings.partitions; partition++) {
      const partitionValues = values.filter((each) => each % settings.partitions === partition);
      if (partitionValues.length > 0) await send(producer, partitionValues);
    }
    await pause(BURST_MS);
  }
  await producer.disconnect();
  writeLine('note', { note: 'producer ended', sent: value - settings.first });
}

async function send(producer, values) {
  const records = values.map((each) => [each % settings.partitions, null, each]);
  writeLine('invoke', { sends: records });
  try {
    const messages = records.map(([partition, , each]) => ({ partition, value: `${each} kafkajs` }));
    const results = await producer.send({ topic: settings.topic, acks: -1, messages });
    const nextOffsets = new Map(results.map(({ partition, baseOffset }) => [partition, Number(baseOffset)]));
    const sends = records.map(([partition, , each]) => {
      const offset = nextOffsets.get(partition);
      nextOffsets.set(partition, offset + 1);
      return [partition, offset, each];
    });
    writeLine('ok', { sends });
  } catch (error) {
    writeLine('info', { sends: records });
    writeLine('note', { note: 'send failed', error: error.message });
  }
}

async function member() {
  const consumer = kafka.consumer({
    groupId: settings.group,
    sessionTimeout: 6000,
    heartbeatInterval: 500,
    rebalanceTimeout: 10_000,
    metadataMaxAge: 2000,
    maxWaitTimeInMs: 100,
    readUncommitted: false,
  });
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    writeLine('assign', { partitions: payload.memberAssignment[settings.topic] ?? [], group: settings.group });
  });
  consumer.on(consumer.events.CRASH, ({ payload }) =>
    writeLine('note', { note: 'crash', error: String(payload.error) }),
  );
  await consumer.connect();
  await consumer.subscribe({ topic: settings.topic, fromBeginning: true });
  await consumer.run({
    autoCommit: false,
    eachBatchAutoResolve: false,
    eachBatch: async ({ batch, resolveOffset, heartbeat, isStale, isRunning }) => {
      if (isStale() || !isRunning() || batch.messages.length === 0) return;
      const { partition, topic } = batch;
      const polls = batch.messages.map(({ offset, value }) => [partition, Number(offset), Number.parseInt(value, 10)]);
      writeLine('ok', { polls });
      const last = polls.at(-1)[1];
      try {
        await consumer.commitOffsets([{ topic, partition, offset: String(last + 1) }]);
      } catch (error) {
        // The owner of the partition then reads these records again, from the last committed offset.
        writeLine('assign', { partitions: [partition] });
        writeLine('note', { note: 'commit failed', error: error.type ?? error.message });
        throw error;
      }
      resolveOffset(String(last));
      await heartbeat();
    },
  });
  await inputEnded;
  // The member exits without `disconnect`. If that call coincides with a change in the list of brokers, KafkaJS 2.2.4 starts new
  // fetchers that spin in microtasks forever, so not even a timer could end the process.
  writeLine('note', { note: 'member ended' });
}

await (role === 'produce' ? produce() : member());
process.exit(0);
