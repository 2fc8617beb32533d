/**
 * Repeats the producer and consumer tests of the Kafka paper (2011) with RabbitMQ and ActiveMQ: messages of 200 bytes, one
 * producer, one consumer, and one persistent partition or queue without replicas. Each round starts new processes. Brokers
 * and clients have their default settings, and README.md says which of them fsync.
 *
 * usage: npm run bench -- brokers [--systems sluice,kafka,rabbitmq,activemq] [--rounds 3] [--messages N] [--queue-messages N]
 *                                   [--smoke] [--out DIRECTORY]
 *
 * Systems that are not installed are skipped. The queues have no batches, so their one result for a producer is compared with
 * each batch size, as in the paper.
 */
import { parseArgs } from 'node:util';
import { startApacheKafka } from '../../test/harness/kafka/apache-kafka.ts';
import { KAFKA_VERSION, kafkaClassPath } from '../../test/harness/kafka/kafka-jars.ts';
import { startSluice } from '../../test/harness/sluice/sluice-process.ts';
import type { RunningBroker } from '../../test/harness/system/running-broker.ts';
import { findConsumer } from '../harness/generators.ts';
import { compileProgram, runForNumbers } from '../harness/native-program.ts';
import { createTopic } from '../harness/new-topic.ts';
import { cpuSeconds } from '../harness/process-usage.ts';
import { formatNumber, median, table, writeResults } from '../harness/results.ts';
import { activeMq, type QueueSystem, rabbitMq } from './queue-brokers.ts';
import { queueClassPath, runQueueClient } from './queue-client.ts';

const LOGS = ['sluice', 'kafka'] as const;
const QUEUES = { rabbitmq: rabbitMq, activemq: activeMq } as const;
const SYSTEMS = [...LOGS, 'rabbitmq', 'activemq'] as const;
const LABELS: Readonly<Record<System, string>> = {
  sluice: 'Sluice',
  kafka: `Apache Kafka ${KAFKA_VERSION}`,
  rabbitmq: rabbitMq.label,
  activemq: activeMq.label,
};
/** Each producer's librdkafka properties, and its share of the messages, which is smaller if it is slow. */
const PRODUCERS = [
  { measure: 'produce, one per request', properties: ['batch.num.messages=1'], share: 0.1 },
  { measure: 'produce, 50 per request', properties: ['batch.num.messages=50'], share: 1 },
  { measure: 'produce, default batches', properties: [], share: 1 },
] as const;
const MEASURES = [...PRODUCERS.map(({ measure }) => measure), 'consume'] as const;
const MESSAGE_BYTES = 200;
const WARM_UP_SHARE = 0.2;

type System = (typeof SYSTEMS)[number];
type Queue = keyof typeof QUEUES;

interface Sample {
  readonly system: System;
  readonly measure: (typeof MEASURES)[number];
  readonly messagesPerSecond: number;
  /** CPU of the broker, including the warm-up. */
  readonly cpuMicrosecondsPerMessage: number;
}

interface Size {
  readonly messages: number;
  readonly queueMessages: number;
}

interface Work {
  readonly system: System;
  readonly measure: Sample['measure'];
  readonly pid: number;
  readonly messages: number;
  /** Returns messages per second. */
  run(): Promise<number>;
}

async function measureWork({ system, measure, pid, messages, run }: Work): Promise<Sample> {
  const cpuBefore = cpuSeconds(pid);
  const messagesPerSecond = await run();
  const cpuMicrosecondsPerMessage = ((cpuSeconds(pid) - cpuBefore) / messages) * 1e6;
  console.error(`  ${measure}: ${Math.round(messagesPerSecond)} messages/s`);
  return { system, measure, messagesPerSecond, cpuMicrosecondsPerMessage };
}

async function startLog(system: (typeof LOGS)[number]): Promise<RunningBroker> {
  if (system === 'sluice') return startSluice({});
  const classPath = await kafkaClassPath();
  if (classPath.value === undefined) throw new Error(`Apache Kafka is not available: ${classPath.reason}`);
  return startApacheKafka({ classPath: classPath.value, flags: 'benchmark' });
}

async function measureLog(system: (typeof LOGS)[number], size: Size): Promise<Sample[]> {
  const producer = await compileProgram('produce', ['-lrdkafka']);
  const consumer = await findConsumer();
  const broker = await startLog(system);
  const pid = broker.child.pid!;
  const { bootstrap, port } = broker;
  const samples: Sample[] = [];
  const produce = async (topic: string, messages: number, properties: readonly string[]): Promise<number> => {
    const parameters = [bootstrap, topic, messages, MESSAGE_BYTES, ...properties];
    const [count, seconds] = (await runForNumbers(producer, parameters)) as [number, number];
    return count / seconds;
  };
  try {
    for (const [index, { measure, properties, share }] of PRODUCERS.entries()) {
      const topic = `paper-${index}`;
      const count = Math.ceil(size.messages * share);
      await createTopic(port, { name: topic, partitions: 1 });
      await createTopic(port, { name: `${topic}-warm`, partitions: 1 });
      await produce(`${topic}-warm`, Math.ceil(count * WARM_UP_SHARE), properties);
      samples.push(
        await measureWork({ system, measure, pid, messages: count, run: () => produce(topic, count, properties) }),
      );
    }
    const load = { bootstrap, topic: `paper-${PRODUCERS.length - 1}`, partitions: 1, records: size.messages };
    await consumer({ ...load, records: Math.ceil(size.messages * WARM_UP_SHARE) });
    const run = async (): Promise<number> => (await consumer(load)).recordsPerSecond;
    samples.push(await measureWork({ system, measure: 'consume', pid, messages: size.messages, run }));
  } finally {
    await broker.remove();
  }
  return samples;
}

async function measureQueue(system: Queue, size: Size): Promise<Sample[]> {
  const classPath = await queueClassPath();
  const messages = size.queueMessages;
  const warmUpMessages = Math.ceil(messages * WARM_UP_SHARE);
  const broker = await QUEUES[system].start();
  const { pid, port } = broker;
  const load = { system, port, queue: 'paper', warmUpMessages, messages, messageBytes: MESSAGE_BYTES };
  const work = { system, pid, messages: messages + warmUpMessages };
  try {
    const produce = () => runQueueClient(classPath, { ...load, action: 'produce' });
    const produced = await measureWork({ ...work, measure: 'produce, one per request', run: produce });
    const consume = () => runQueueClient(classPath, { ...load, action: 'consume' });
    return [produced, await measureWork({ ...work, measure: 'consume', run: consume })];
  } finally {
    await broker.remove();
  }
}

const isQueue = (system: System): system is Queue => system in QUEUES;

const rateOf = (samples: readonly Sample[], system: System, measure: Sample['measure'], of: keyof Sample): number =>
  median(samples.filter((each) => each.system === system && each.measure === measure).map((each) => Number(each[of])));

function render(samples: readonly Sample[], systems: readonly System[]): string {
  // A queue has only one result for all batch sizes.
  const shownAs = (system: System, measure: Sample['measure']) =>
    isQueue(system) && measure !== 'consume' ? PRODUCERS[0].measure : measure;
  const rate = (system: System, measure: Sample['measure']) =>
    rateOf(samples, system, shownAs(system, measure), 'messagesPerSecond');
  const peers = systems.filter((system) => system !== 'sluice');
  const rates = MEASURES.map((measure) => [
    measure,
    ...systems.map((system) => formatNumber(rate(system, measure))),
    ...peers.map((peer) => `${formatNumber(rate('sluice', measure) / rate(peer, measure))}×`),
  ]);
  const costs = MEASURES.map((measure) => [
    measure,
    ...systems.map((system) =>
      formatNumber(rateOf(samples, system, shownAs(system, measure), 'cpuMicrosecondsPerMessage')),
    ),
  ]);
  const names = systems.map((system) => LABELS[system]);
  const compared = peers.map((peer) => `Sluice / ${LABELS[peer]}`);
  return [
    table(['messages/s, 200 B', ...names, ...compared], rates),
    table(['CPU of the broker per message, µs', ...names], costs),
  ].join('\n\n');
}

/** Leaves out systems that are not installed. */
function installedSystems(wanted: readonly string[]): System[] {
  return wanted.flatMap((name) => {
    const system = SYSTEMS.find((known) => known === name);
    if (system === undefined) throw new Error(`--systems ${name}: must be one of ${SYSTEMS.join(', ')}`);
    const queue: QueueSystem | undefined = isQueue(system) ? QUEUES[system] : undefined;
    const missing = queue?.missing();
    if (missing !== undefined) console.error(`skipped: ${missing}`);
    return missing === undefined ? [system] : [];
  });
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      systems: { type: 'string', default: 'sluice,rabbitmq,activemq' },
      rounds: { type: 'string' },
      messages: { type: 'string' },
      'queue-messages': { type: 'string' },
      smoke: { type: 'boolean', default: false },
      out: { type: 'string' },
    },
  });
  const systems = installedSystems(values.systems.split(','));
  const rounds = Number(values.rounds ?? (values.smoke ? 1 : 3));
  const messages = Number(values.messages ?? (values.smoke ? 20_000 : 2_000_000));
  const queueMessages = Number(values['queue-messages'] ?? (values.smoke ? 2000 : 50_000));
  const samples: Sample[] = [];
  for (let round = 0; round < rounds; round++) {
    // The machine is cooler for the system that runs first, so the order alternates.
    for (const system of round % 2 === 0 ? systems : systems.toReversed()) {
      console.error(`round ${round + 1} of ${rounds}: ${LABELS[system]}`);
      const size = { messages, queueMessages };
      samples.push(...(isQueue(system) ? await measureQueue(system, size) : await measureLog(system, size)));
    }
  }
  const title = `Producer and consumer tests of the Kafka paper: ${messages} messages (queues ${queueMessages}), ${rounds} rounds`;
  writeResults({ name: 'brokers', title, markdown: render(samples, systems), json: samples }, values.out);
}

if (process.argv[1] === import.meta.filename) await main();
