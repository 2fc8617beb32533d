/**
 * Writes `frames/<client>.json`, which `frames.test.ts` reads: requests of other projects' clients and Apache Kafka's
 * responses. A proxy between them records the frames.
 *
 * usage: node test/golden/capture.ts [CLIENT...]
 */
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type Client, type Operation, positionsFor } from '../harness/clients/client.ts';
import { type ClientName, findClient } from '../harness/clients/clients.ts';
import { makeCorpus } from '../harness/clients/records.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { KAFKA_VERSION, kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { type RecordedFrame, type RecordingProxy, startRecordingProxy } from '../harness/protocol/recording-proxy.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { unusedPorts } from '../harness/system/ports.ts';

type CapturedClient = Exclude<ClientName, 'sluice' | 'sluice-kafkajs' | 'platformatic-2'>;

/** Client names and versions as the files state them. */
const CLIENTS: Readonly<Record<CapturedClient, string>> = {
  kcat: 'kcat 1.7.1 on librdkafka 2.0.2 (Debian)',
  'confluent-kafka': 'confluent-kafka 2.16.2 on librdkafka 2.16.0',
  'franz-go': 'franz-go 1.22.6',
  java: `Apache Kafka's Java clients ${KAFKA_VERSION}`,
  kafkajs: 'kafkajs 2.2.4',
  platformatic: '@platformatic/kafka 1.35.0',
};
const MAX_FRAME_BYTES = 8192;
const PRODUCE = 0;
const FETCH = 1;
const METADATA = 3;
/** The end of a Metadata request that asks for all topics with a 4-byte null array, then two booleans and no tagged fields. */
const NULL_TOPICS_IN_4_BYTES = '00000000010000';

/** The maximum number of frames per API, version and direction. Produce and Fetch need one for each codec. */
function maxFrames(apiKey: number): number {
  return apiKey === PRODUCE || apiKey === FETCH ? 8 : 3;
}

/** Keeps one frame of each length, because frames of equal length usually differ only in ids and timestamps. */
function selectFrames(frames: readonly RecordedFrame[]): RecordedFrame[] {
  const selected = new Map<string, RecordedFrame[]>();
  for (const frame of frames) {
    if (frame.bytes.length > MAX_FRAME_BYTES) continue;
    const key = `${frame.apiKey}/${frame.apiVersion}/${frame.direction}`;
    const kept = selected.get(key) ?? [];
    selected.set(key, kept);
    const isNew = kept.every(({ bytes }) => bytes.length !== frame.bytes.length);
    if (isNew && kept.length < maxFrames(frame.apiKey)) kept.push(frame);
  }
  return [...selected.values()].flat();
}

/** Returns how a frame differs from its schema, if Kafka accepts it nevertheless. */
function schemaDeviation(name: CapturedClient, { apiKey, direction, bytes }: RecordedFrame): string | undefined {
  const asksForAllTopics =
    apiKey === METADATA && direction === 'request' && bytes.toString('hex').endsWith(NULL_TOPICS_IN_4_BYTES);
  return name === 'confluent-kafka' && asksForAllTopics
    ? 'librdkafka writes the null list of topics in 4 bytes instead of 1; Kafka ignores the 3 bytes left over'
    : undefined;
}

/** Every operation that the client supports. Some of them fail, so that error responses are recorded as well. */
function operationsFor(client: Client): Operation[] {
  const topic = `golden-${client.name}`;
  const records = makeCorpus({ label: 'golden', partitions: 2, count: 3, headers: client.headers });
  const all: Operation[] = [
    { op: 'createTopics', topics: [{ name: topic, partitions: 2, configs: { 'retention.ms': '86400000' } }] },
    { op: 'createTopics', topics: [{ name: topic, partitions: 2 }] },
    { op: 'createTopics', topics: [{ name: 'not/allowed', partitions: 1 }] },
    { op: 'describeTopics', names: [topic] },
    { op: 'listTopics' },
    { op: 'describeCluster' },
    ...client.codecs.flatMap((codec): Operation[] => [
      { op: 'produce', topic, records, codec, acks: -1 },
      { op: 'consume', topic, partitions: positionsFor(records).map((each) => ({ ...each, count: 1 })) },
    ]),
    ...client.acks.map((acks): Operation => ({ op: 'produce', topic, records, codec: 'none', acks })),
    { op: 'produce', topic, records, codec: 'lz4', acks: -1, idempotent: true },
    {
      op: 'produce',
      topic: `${topic}-automatic`,
      records: records.filter((each) => each.partition === 0),
      codec: 'none',
      acks: 1,
    },
    { op: 'consume', topic, partitions: [{ partition: 0, offset: 7, count: 3 }], isolation: 'read_committed' },
    ...(['earliest', 'latest', 'maxTimestamp', 1_700_000_000_000, 4_000_000_000_000] as const).map(
      (at): Operation => ({ op: 'listOffsets', topic, partition: 0, at }),
    ),
    { op: 'describeConfigs', type: 'topic', name: topic },
    { op: 'alterConfigs', type: 'topic', name: topic, set: { 'retention.ms': '7200000' } },
    { op: 'alterConfigs', type: 'topic', name: topic, set: { 'retention.ms': 'soon' } },
    { op: 'createPartitions', topic, total: 3 },
    { op: 'createPartitions', topic, total: 1 },
    { op: 'deleteRecords', topic, partition: 0, before: 2 },
    { op: 'deleteRecords', topic, partition: 0, before: 1_000_000 },
    { op: 'describeProducers', topic, partition: 0 },
    { op: 'describeLogDirs' },
    { op: 'listConfigResources' },
    { op: 'deleteTopics', names: [topic] },
    { op: 'deleteTopics', names: ['missing-topic'] },
  ];
  return all.filter((operation) => client.operations.has(operation.op));
}

async function capture(name: CapturedClient, proxy: RecordingProxy): Promise<void> {
  const found = await findClient(name);
  if (found.value === undefined) throw new Error(`${name}: ${found.reason}`);
  const client = found.value(`localhost:${proxy.port}`);
  if (!client.operations.has('createTopics')) {
    const topicCreator = (await findClient('confluent-kafka')).value?.(`localhost:${proxy.port}`);
    await topicCreator?.run([{ op: 'createTopics', topics: [{ name: `golden-${name}`, partitions: 2 }] }]);
  }
  proxy.takeFrames();
  const results = await client.run(operationsFor(client));
  const frames = selectFrames(proxy.takeFrames());
  const file = join(projectRoot, 'test', 'golden', 'frames', `${name}.json`);
  const golden = {
    client: CLIENTS[name],
    captured: `a proxy between this client and Apache Kafka ${KAFKA_VERSION} (one KRaft node) recorded the frames; see capture.ts`,
    frames: frames.map((frame) => ({
      apiKey: frame.apiKey,
      apiVersion: frame.apiVersion,
      direction: frame.direction,
      hex: frame.bytes.toString('hex'),
      schemaDeviation: schemaDeviation(name, frame),
    })),
  };
  writeFileSync(file, `${JSON.stringify(golden, null, 2)}\n`);
  const errors = results.filter((result) => result.error !== undefined).map((result) => result.error);
  console.log(`${name}: ${frames.length} frames; errors: ${errors.join(', ')}`);
}

async function main(): Promise<void> {
  const names = process.argv.slice(2) as CapturedClient[];
  const classPath = await kafkaClassPath();
  if (classPath.value === undefined) throw new Error(classPath.reason);
  mkdirSync(join(projectRoot, 'test', 'golden', 'frames'), { recursive: true });
  const [port, brokerPort] = (await unusedPorts(2)) as [number, number];
  // A fixed path, because responses contain the paths of log directories.
  const dataDirectory = join(tmpdir(), 'kafka-logs');
  const proxy = await startRecordingProxy({ port, brokerPort });
  const broker = await startApacheKafka({
    classPath: classPath.value,
    port: brokerPort,
    advertised: `localhost:${port}`,
    dataDirectory,
  });
  try {
    for (const name of names.length > 0 ? names : (Object.keys(CLIENTS) as CapturedClient[]))
      await capture(name, proxy);
  } finally {
    await broker.remove();
    await proxy.close();
    rmSync(dataDirectory, { recursive: true, force: true });
  }
}

await main();
