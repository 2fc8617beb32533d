/**
 * Kills one of a group's two members with SIGKILL, and measures how long it takes until all partitions are read again. The
 * first victim is restarted at once, and the second is not. Each client has its own group and its default settings.
 *
 * usage: npm run bench -- crashed-consumer [--target sluice|kafka]
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client } from '../../src/index.ts';
import { startTarget } from '../../test/harness/clients/target.ts';
import { kafkaClassPath } from '../../test/harness/kafka/kafka-jars.ts';
import { clientsDirectory, projectRoot } from '../../test/harness/system/paths.ts';
import { endWithThisProcess } from '../../test/harness/system/program.ts';
import { machine, table } from '../harness/results.ts';

const TOPIC = 'orders';
const PARTITIONS = 4;
const SEND_INTERVAL_MS = 200;
/** Two heartbeats, from which the coordinator learns a classic member's interval. */
const SETTLE_MS = 7000;
const GIVE_UP_MS = 120_000;

const { target } = parseArgs({ options: { target: { type: 'string', default: 'sluice' } } }).values;
if (target !== 'sluice' && target !== 'kafka') throw new Error(`--target ${target}: must be sluice or kafka`);
const { value: classPath, reason } = await kafkaClassPath();
if (classPath === undefined) throw new Error(`the Java client is not available: ${reason}`);
const broker = await startTarget({}, target);
const { bootstrap } = broker;

/** A program that joins a group and prints the value of each record. */
type Program = (groupId: string) => [command: string, args: string[], cwd?: string];

const node = (cwd: string, code: string): ReturnType<Program> => [process.execPath, ['-e', code], cwd];

const sluice =
  (groupProtocol: string): Program =>
  (groupId) =>
    node(
      projectRoot,
      `const { Client } = require('sluice');
      new Client({ brokers: '${bootstrap}' })
        .consumer(${JSON.stringify({ groupId, topics: [TOPIC], groupProtocol })})
        .run(({ value }) => console.log(String(value)));`,
    );

const JVM_FLAGS = ['-Xmx128m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-cp', classPath];
const java =
  (protocol: string): Program =>
  (groupId) => {
    const flags = `--bootstrap-server ${bootstrap} --topic ${TOPIC} --group ${groupId} --command-property group.protocol=${protocol}`;
    return ['java', [...JVM_FLAGS, 'org.apache.kafka.tools.consumer.ConsoleConsumer', ...flags.split(' ')]];
  };

const PROGRAMS: Readonly<Record<string, Program>> = {
  Sluice: sluice('classic'),
  'Sluice, KIP-848': sluice('consumer'),
  Java: java('classic'),
  'Java, KIP-848': java('consumer'),
  librdkafka: (groupId) => ['kcat', ['-b', bootstrap, '-u', '-q', '-G', groupId, TOPIC]],
  KafkaJS: (groupId) =>
    node(
      join(clientsDirectory, 'node'),
      `const { Kafka } = require('kafkajs');
      const consumer = new Kafka({ brokers: ['${bootstrap}'], logLevel: 0 }).consumer({ groupId: '${groupId}' });
      consumer
        .connect()
        .then(() => consumer.subscribe({ topic: '${TOPIC}' }))
        .then(() => consumer.run({ eachMessage: async ({ message }) => console.log(String(message.value)) }));`,
    ),
};

class Member {
  readonly child: ChildProcess;
  /** Each record's value is the number of its partition. */
  readonly #lastReadMs = new Map<string, number>();

  constructor([command, args, cwd]: ReturnType<Program>) {
    const child = spawn(command, args, { cwd, stdio: ['ignore', 'pipe', 'ignore'] });
    endWithThisProcess(child);
    createInterface(child.stdout).on('line', (line) => {
      if (/^\d+$/.test(line)) this.#lastReadMs.set(line, performance.now());
    });
    this.child = child;
  }

  /** The partitions from which it is receiving records. */
  get partitions(): number {
    const sinceMs = performance.now() - 3 * SEND_INTERVAL_MS;
    return [...this.#lastReadMs.values()].filter((atMs) => atMs > sinceMs).length;
  }
}

async function waitUntil(condition: () => boolean): Promise<void> {
  const startMs = performance.now();
  while (!condition()) {
    if (performance.now() - startMs > GIVE_UP_MS) throw new Error('a group does not read all of its partitions');
    await sleep(100);
  }
}

const groups = Object.entries(PROGRAMS).map(([name, program], index) => ({
  name,
  start: () => new Member(program(`group-${index}`)),
  members: [] as Member[],
  seconds: [] as string[],
}));

async function crash({ members, start, seconds }: (typeof groups)[number], isRestarted: boolean): Promise<void> {
  members.pop()!.child.kill('SIGKILL');
  const killedMs = performance.now();
  if (isRestarted) members.push(start());
  await waitUntil(() => members.reduce((sum, { partitions }) => sum + partitions, 0) >= PARTITIONS);
  seconds.push(((performance.now() - killedMs) / 1000).toFixed(1));
}

const client = new Client({ brokers: bootstrap });
await client.admin().createTopic({ name: TOPIC, partitions: PARTITIONS });
const producer = client.producer();
const sending = setInterval(() => {
  for (let partition = 0; partition < PARTITIONS; partition++)
    void producer.send({ topic: TOPIC, partition, value: String(partition) });
}, SEND_INTERVAL_MS);
try {
  for (const { members, start } of groups) members.push(start(), start());
  for (const isRestarted of [true, false]) {
    const isBalanced = ({ partitions }: Member): boolean => partitions === PARTITIONS / 2;
    await waitUntil(() => groups.every(({ members }) => members.every(isBalanced)));
    await sleep(SETTLE_MS);
    await Promise.all(groups.map((group) => crash(group, isRestarted)));
  }
  const head = [`seconds until all partitions are read again (${target})`, 'killed and restarted', 'killed'];
  const rows = groups.map(({ name, seconds }) => [name, ...seconds]);
  console.log(`${machine()}\n\n${table(head, rows)}`);
} finally {
  clearInterval(sending);
  for (const { child } of groups.flatMap(({ members }) => members)) child.kill('SIGKILL');
  await client.close();
  await broker.remove();
}
