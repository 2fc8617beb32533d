/** The servers and their clients. Each responds to `add` when it has written the job, and has one queue with one worker. */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Client } from '../../src/index.ts';
import { kafkaClassPath } from '../../test/harness/kafka/kafka-jars.ts';
import { clientsDirectory, projectRoot } from '../../test/harness/system/paths.ts';
import { runSuccessfully } from '../../test/harness/system/program.ts';
import { type Product, startNodes } from '../broker/nodes.ts';
import { type QueueBroker, type QueueSystem, rabbitMq, redis } from '../queue-brokers.ts';
import { CONCURRENCY, type QueueServer } from './workload.ts';

interface System {
  readonly label: string;
  readonly minWarmUpWindows: number;
  start(): Promise<QueueServer>;
}

export const SLUICE: Product = { kind: 'sluice', checkout: projectRoot, node: process.execPath, flags: [] };

export const SYSTEMS: Readonly<Record<string, System>> = {
  sluice: { label: 'Sluice', minWarmUpWindows: 4, start: () => startShareGroup(SLUICE) },
  kafka: { label: 'Apache Kafka', minWarmUpWindows: 15, start: startKafka },
  bullmq: { label: 'BullMQ on Redis', minWarmUpWindows: 4, start: startBullMq },
  rabbitmq: { label: 'RabbitMQ', minWarmUpWindows: 4, start: startRabbitMq },
};

const QUEUE = 'jobs';
const INSTALL_TIMEOUT_MS = 300_000;
/** As many as a worker of `client.queue()` takes at most. */
const PREFETCH = 1000;

async function startKafka(): Promise<QueueServer> {
  const { value: classPath, reason } = await kafkaClassPath();
  if (classPath === undefined) throw new Error(`there is no Apache Kafka: ${reason}`);
  return startShareGroup({ kind: 'kafka', classPath });
}

async function startShareGroup(product: Product): Promise<QueueServer> {
  const nodes = await startNodes(product, 'one node');
  await nodes.waitUntilServing();
  const client = new Client({ brokers: nodes.bootstrap });
  const queue = client.queue<string>(QUEUE);
  return {
    pids: nodes.pids,
    add: (job) => queue.add(job),
    process: async (handler) => void queue.process(handler, { concurrency: CONCURRENCY, prefetch: PREFETCH }),
    remove: () => client.close().finally(() => nodes.remove()),
  };
}

/** The parts of BullMQ and amqplib that are used here. */
interface Libraries {
  readonly bullmq: {
    Queue: new (name: string, options: object) => Closable & { add(name: string, data: string): Promise<unknown> };
    Worker: new (name: string, handler: () => Promise<void>, options: object) => Closable;
  };
  readonly amqplib: {
    connect(url: string, options: object): Promise<Closable & { createConfirmChannel(): Promise<Channel> }>;
  };
}

interface Closable {
  close(): Promise<void>;
}

interface Channel {
  assertQueue(name: string, options: object): Promise<unknown>;
  sendToQueue(name: string, content: Buffer, options: object, confirmed: (error: Error | null) => void): void;
  prefetch(count: number): Promise<unknown>;
  consume(name: string, handler: (message: { readonly content: Buffer }) => void): Promise<unknown>;
  ack(message: object): void;
}

async function library<Name extends keyof Libraries>(name: Name): Promise<Libraries[Name]> {
  const directory = join(clientsDirectory, 'queues');
  if (!existsSync(join(directory, 'node_modules', name))) {
    const options = { workingDirectory: directory, timeoutMs: INSTALL_TIMEOUT_MS };
    await runSuccessfully('npm', ['ci', '--ignore-scripts', '--no-audit', '--no-fund'], options);
  }
  return createRequire(join(directory, 'package.json'))(name);
}

function startInstalled(system: QueueSystem): Promise<QueueBroker> {
  const missing = system.missing();
  if (missing !== undefined) throw new Error(missing);
  return system.start();
}

async function startBullMq(): Promise<QueueServer> {
  const { Queue, Worker } = await library('bullmq');
  const server = await startInstalled(redis);
  const connection = { host: '127.0.0.1', port: server.port };
  const queue = new Queue(QUEUE, { connection, defaultJobOptions: { removeOnComplete: true } });
  let worker: Closable | undefined;
  return {
    pids: [server.pid],
    add: (job) => queue.add('job', job),
    async process(handler) {
      worker = new Worker(QUEUE, async () => handler(), { connection, concurrency: CONCURRENCY });
    },
    remove: () => Promise.all([worker?.close(), queue.close()]).then(server.remove),
  };
}

async function startRabbitMq(): Promise<QueueServer> {
  const { connect } = await library('amqplib');
  const server = await startInstalled(rabbitMq);
  const open = () => connect(`amqp://127.0.0.1:${server.port}`, { noDelay: true });
  const connections = [await open(), await open()] as const;
  const [producer, consumer] = [
    await connections[0].createConfirmChannel(),
    await connections[1].createConfirmChannel(),
  ];
  await producer.assertQueue(QUEUE, { durable: true, arguments: { 'x-queue-version': 2 } });
  return {
    pids: [server.pid],
    add: (job) =>
      new Promise<void>((resolve, reject) => {
        const content = Buffer.from(JSON.stringify(job));
        producer.sendToQueue(QUEUE, content, { persistent: true }, (error) => (error ? reject(error) : resolve()));
      }),
    async process(handler) {
      await consumer.prefetch(PREFETCH);
      await consumer.consume(QUEUE, (message) => {
        JSON.parse(message.content.toString());
        handler();
        consumer.ack(message);
      });
    },
    remove: () => Promise.all(connections.map((connection) => connection.close())).then(server.remove),
  };
}
