/**
 * Measures end-to-end latency with a bulk-insert handler under live traffic: from the call of `send` until the insert with the
 * record has finished. The consumers use default options and read the same records at the same time, each in its own group.
 * Exits with 1 if a p99 latency is above that of KafkaJS.
 *
 * usage: npm run bench -- live-traffic [--seconds N] [--rate N] [--insert-ms N] [--partitions N]
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import * as sluiceKafkajs from '../../src/client/kafkajs/index.ts';
import { Client } from '../../src/index.ts';
import { NetworkLink } from '../../test/harness/system/network-link.ts';
import { clientsDirectory } from '../../test/harness/system/paths.ts';
import { unusedPort } from '../../test/harness/system/ports.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';

const ROUND_TRIPS_MS = [0, 60];
const WARM_UP_MS = 5000;
/** A record that is still unhandled this long after the last send counts as infinitely late. */
const DRAIN_MS = 5000;

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '30' },
    rate: { type: 'string', default: '100' },
    'insert-ms': { type: 'string', default: '100' },
    partitions: { type: 'string', default: '1' },
  },
});

interface Subscription {
  readonly brokers: string[];
  readonly topic: string;
  readonly groupId: string;
  insert(records: readonly { readonly value: Buffer | null }[]): Promise<void>;
}

/** Each resolves with a function that closes the consumer. */
const CONSUMERS: Record<string, (subscription: Subscription) => Promise<() => Promise<void>>> = {
  kafkajs: (subscription) =>
    eachBatch(createRequire(join(clientsDirectory, 'node', 'package.json'))('kafkajs'), subscription),
  'sluice/kafkajs': (subscription) => eachBatch(sluiceKafkajs, subscription),
  sluice: async ({ brokers, topic, groupId, insert }) => {
    const client = new Client({ brokers });
    const consumer = client.consumer({ groupId, topics: [topic], offsetReset: 'earliest' });
    const loop = (async () => {
      for await (const { records } of consumer.batches()) await insert(records);
    })();
    return () => client.close().then(() => loop);
  },
};

async function eachBatch({ Kafka }: typeof sluiceKafkajs, { brokers, topic, groupId, insert }: Subscription) {
  const consumer = new Kafka({ brokers, logLevel: 0 }).consumer({ groupId });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachBatch: ({ batch }) => insert(batch.messages) });
  return () => consumer.disconnect();
}

/** Returns the send time of each record. Its value is its index. */
async function produce(client: Client, topic: string): Promise<number[]> {
  const producer = client.producer({ lingerMs: 0 });
  const intervalMs = 1000 / Number(options.rate);
  const startMs = performance.now();
  const sentMs: number[] = [];
  for (let index = 0; index * intervalMs < WARM_UP_MS + 1000 * Number(options.seconds); index++) {
    const waitMs = startMs + index * intervalMs - performance.now();
    if (waitMs > 0) await sleep(waitMs);
    sentMs.push(performance.now());
    producer.write({ topic, key: `${index}`, value: `${index}` });
  }
  await producer.flush();
  return sentMs;
}

/** The p99 latency of each consumer. */
async function measure(brokers: string[], topic: string): Promise<number[]> {
  const client = new Client({ brokers });
  await client.admin().createTopic({ name: topic, partitions: Number(options.partitions) });
  const consumers = await Promise.all(
    Object.entries(CONSUMERS).map(async ([name, start]) => {
      const insertedMs: number[] = [];
      const insert: Subscription['insert'] = async (records) => {
        await sleep(Number(options['insert-ms']));
        for (const { value } of records) insertedMs[Number(value)] ??= performance.now();
      };
      return { insertedMs, close: await start({ brokers, topic, groupId: `${topic}-${name}`, insert }) };
    }),
  );
  const sentMs = await produce(client, topic);
  await sleep(DRAIN_MS);
  await Promise.all([client.close(), ...consumers.map(({ close }) => close())]);
  return consumers.map(({ insertedMs }) => {
    const latencies = sentMs.flatMap((atMs, index) =>
      atMs < sentMs[0]! + WARM_UP_MS ? [] : (insertedMs[index] ?? Infinity) - atMs,
    );
    return Float64Array.from(latencies).sort()[Math.floor(0.99 * latencies.length)]!;
  });
}

const link = new NetworkLink();
const address = `127.0.0.1:${await link.open()}`;
link.targetPort = await unusedPort();
const broker = await startWithoutFsync({
  port: link.targetPort,
  settings: {
    listeners: `PLAINTEXT://127.0.0.1:${link.targetPort}`,
    'advertised.listeners': `PLAINTEXT://${address}`,
    'group.initial.rebalance.delay.ms': '0',
  },
});
try {
  console.log(`| p99 end-to-end latency | ${Object.keys(CONSUMERS).join(' | ')} |\n|---|---:|---:|---:|`);
  for (const roundTripMs of ROUND_TRIPS_MS) {
    link.roundTripMs = roundTripMs;
    const results = await measure([address], `live-${roundTripMs}`);
    const cells = results.map((ms) => `${ms.toFixed(0)} ms (${(ms / results[0]!).toFixed(2)})`);
    console.log(`| ${roundTripMs} ms round-trip time | ${cells.join(' | ')} |`);
    if (results.some((ms) => ms > results[0]!)) process.exitCode = 1;
  }
} finally {
  link.close();
  await broker.remove();
}
