/**
 * Measures consumers with default settings on a topic with one busy and one idle partition, and compares the results
 * with their targets. The two sides of each comparison alternate, and the result is the median of the per-round ratios.
 *
 * `--build DIRECTORY` measures the clients from another built checkout. `--brokers` uses a running cluster, in which
 * the benchmark creates and deletes its own topics.
 *
 * usage: npm run bench -- uneven-partitions [--rounds N] [--build DIRECTORY] [--brokers HOST:PORT]
 */
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import * as ownKafkaJS from '../../src/client/kafkajs/index.ts';
import * as ownBuild from '../../src/index.ts';
import { clientsDirectory } from '../../test/harness/system/paths.ts';
import { formatNumber, goal, machine, median, table } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';

type KafkaJS = typeof ownKafkaJS;

const BACKLOG_RECORDS = 30_000;
const VALUE = Buffer.alloc(1000, 'x');
/** The handler of a backlog waits a millisecond after so many records, as for a bulk write. Meanwhile the buffer fills. */
const RECORDS_PER_WRITE = 100;
const LIVE_RECORDS = 40;
const LIVE_HANDLER_MS = 30;
/** Live records come in pairs. The second one arrives while the first is handled. */
const LIVE_PAUSE_MS = 150;

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '5' }, build: { type: 'string' }, brokers: { type: 'string' } },
});
const load = async <T>(own: T, entry: string): Promise<T> =>
  values.build === undefined ? own : import(pathToFileURL(resolve(values.build, 'dist', 'src', entry)).href);
const { Client } = await load(ownBuild, 'index.js');
const standIn = await load(ownKafkaJS, 'kafkajs/index.js');
const kafkajs: KafkaJS = createRequire(join(clientsDirectory, 'node', 'package.json'))('kafkajs');

const settings = { 'group.initial.rebalance.delay.ms': '0' };
const broker = values.brokers === undefined ? await startWithoutFsync({ settings }) : undefined;
const brokers = values.brokers ?? broker!.bootstrap;
const client = new Client({ brokers });
const producer = client.producer();
const topics: string[] = [];
/** KafkaJS disconnects only after its long poll, so the next turn does not wait for that. */
const disconnects: Promise<void>[] = [];

async function createTopic(partitions: number, records: number): Promise<string> {
  const topic = `uneven-${randomUUID()}`;
  await client.admin().createTopic({ name: topic, partitions });
  topics.push(topic);
  await producer.sendAll(Array.from({ length: records }, () => ({ topic, partition: 0, value: VALUE })));
  return topic;
}

/** Milliseconds from the first record to the last. */
async function nativeBacklogMs(topic: string): Promise<number> {
  await using consumer = client.consumer({ groupId: randomUUID(), topics: [topic], offsetReset: 'earliest' });
  let [count, startMs] = [0, 0];
  for await (const _ of consumer) {
    if (++count === 1) startMs = performance.now();
    if (count === BACKLOG_RECORDS) return performance.now() - startMs;
    if (count % RECORDS_PER_WRITE === 0) await sleep(1);
  }
  throw new Error('the consumer ended before its backlog');
}

/** Calls `handle` with the number of each record, from 1. Resolves when the last one is handled. */
async function consume(
  { Kafka }: KafkaJS,
  { topic, records, concurrency }: { topic: string; records: number; concurrency: number },
  handle: (count: number) => Promise<void> | undefined,
): Promise<void> {
  const consumer = new Kafka({ brokers: brokers.split(','), logLevel: 0 }).consumer({ groupId: randomUUID() });
  await consumer.connect();
  await consumer.subscribe({ topic, fromBeginning: true });
  let count = 0;
  await new Promise<void>((done, fail) => {
    const eachMessage = async (): Promise<void> => {
      await handle(++count);
      if (count === records) done();
    };
    consumer.run({ partitionsConsumedConcurrently: concurrency, eachMessage }).catch(fail);
  });
  disconnects.push(consumer.disconnect());
}

async function backlogMs(library: KafkaJS, topic: string): Promise<number> {
  let startMs = 0;
  await consume(library, { topic, records: BACKLOG_RECORDS, concurrency: 1 }, (count) => {
    if (count === 1) startMs = performance.now();
    return count % RECORDS_PER_WRITE === 0 ? sleep(1) : undefined;
  });
  return performance.now() - startMs;
}

/** From `send` to the start of the handler. A stored record shows when the consumer has joined. */
async function medianDelayMs(library: KafkaJS): Promise<number> {
  const topic = await createTopic(2, 1);
  const sentMs: number[] = [];
  const delaysMs: number[] = [];
  const sendAll = async (): Promise<void> => {
    for (let sent = 0; sent < LIVE_RECORDS; sent++) {
      if (sent % 2 === 0) await sleep(LIVE_PAUSE_MS);
      sentMs.push(performance.now());
      await producer.send({ topic, partition: 0, value: VALUE });
    }
  };
  await consume(library, { topic, records: 1 + LIVE_RECORDS, concurrency: 2 }, (count) => {
    if (count === 1) void sendAll();
    else delaysMs.push(performance.now() - sentMs.shift()!);
    return sleep(LIVE_HANDLER_MS);
  });
  return median(delaysMs);
}

/** Returns a row of the table. The first round warms up. */
async function compare(name: string, limit: number, sides: readonly (() => Promise<number>)[]): Promise<string[]> {
  const rounds: [number, number][] = [];
  for (let round = 0; round <= Number(values.rounds); round++) {
    const pair: [number, number] = [0, 0];
    for (const side of round % 2 === 0 ? [0, 1] : [1, 0]) pair[side] = await sides[side]!();
    console.error(`${name}: ${pair.map(formatNumber).join(' and ')} ms`);
    if (round > 0) rounds.push(pair);
  }
  const times = [0, 1].map((side) => formatNumber(median(rounds.map((pair) => pair[side]!))));
  return [...goal(name, median(rounds.map(([own, other]) => own / other)), 'at most', limit), times.join(' : ')];
}

try {
  const [uneven, alone] = [await createTopic(2, BACKLOG_RECORDS), await createTopic(1, BACKLOG_RECORDS)];
  const native = [uneven, alone].map((topic) => () => nativeBacklogMs(topic));
  const backlogs = [standIn, kafkajs].map((library) => () => backlogMs(library, uneven));
  const delays = [standIn, kafkajs].map((library) => () => medianDelayMs(library));
  const rows = [
    await compare('a backlog beside an idle partition, to that without it', 1.1, native),
    await compare('the same backlog with sluice/kafkajs, to KafkaJS', 0.5, backlogs),
    await compare('its median delay with concurrency, to KafkaJS', 1, delays),
  ];
  console.log(`${machine()}\n\n${table(['measure', 'ratio', 'goal', 'met', 'ms'], rows)}`);
} finally {
  await Promise.allSettled(disconnects);
  await client
    .admin()
    .deleteTopics(topics)
    .finally(() => client.close())
    .finally(() => broker?.remove());
}
