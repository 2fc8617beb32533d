/** Causes each problem in docs/runbooks/client-errors.md, and checks that the real clients print the messages that the page quotes. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../src/common/base/until.test-support.ts';
import { type RequestFault, startBroker } from '../../src/testing/index.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { clientsDirectory, projectRoot } from '../harness/system/paths.ts';
import { endChild, endWithThisProcess } from '../harness/system/program.ts';
import {
  type Available,
  compileJava,
  findNodeClient,
  findPythonClient,
  type Invocation,
  requireToolchain,
} from '../harness/system/toolchain.ts';

type ClientName = 'java' | 'librdkafka' | 'kafkajs';
type Broker = Awaited<ReturnType<typeof startBroker>>;

/** The fields named after clients override their settings. `undefined` removes a setting. */
interface Scenario extends Partial<Record<ClientName, object>> {
  readonly action: 'produce' | 'consume' | 'stall' | 'fence' | 'create';
  readonly broker?: Parameters<typeof startBroker>[0];
  readonly fault?: RequestFault;
  readonly prepare?: (broker: Broker) => Promise<unknown>;
}

const MESSAGE_ROW = /^\| (\w+) \| `(.+)` \|$/gm;
const SOURCES = join(clientsDirectory, 'errors');
/** A name with an empty label fails to resolve without a DNS query. */
const UNRESOLVABLE = 'kafka..invalid:9092';
const READ_ORDERS = { resourceType: 'topic', resourceName: 'orders', operation: 'read' } as const;
const SHORT_SESSION = { 'max.poll.interval.ms': 1000, 'session.timeout.ms': 1000, 'heartbeat.interval.ms': 200 };
const writeRecord = (broker: Broker) => broker.client().producer().send({ topic: 'orders', value: 'three lamps' });

/** By the heading of their section. */
const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'Connection refused, or the broker may not be available': { action: 'produce', prepare: (broker) => broker.stop() },
  'Unknown host: the broker address cannot be resolved': {
    action: 'produce',
    java: { 'bootstrap.servers': UNRESOLVABLE },
    librdkafka: { 'bootstrap.servers': UNRESOLVABLE },
    kafkajs: { brokers: [UNRESOLVABLE] },
  },
  'Timed out waiting for a node assignment, or no brokers available': {
    action: 'create',
    prepare: (broker) => broker.stop(),
    java: { 'request.timeout.ms': 1000, 'default.api.timeout.ms': 1000 },
  },
  'Bootstrap broker disconnected': {
    action: 'produce',
    broker: { users: { billing: 'secret' } },
    java: { 'security.protocol': 'PLAINTEXT' },
    librdkafka: { 'security.protocol': 'PLAINTEXT' },
    kafkajs: { sasl: undefined },
  },
  'SSL handshake failed': {
    action: 'produce',
    broker: { tls: true },
    java: { 'ssl.truststore.type': undefined, 'ssl.truststore.location': undefined },
    librdkafka: { 'ssl.ca.location': undefined },
    kafkajs: { ssl: true },
  },
  'SASL authentication failed': {
    action: 'produce',
    broker: { users: { billing: 'secret' } },
    java: {
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required username="billing" password="typo";',
    },
    librdkafka: { 'sasl.password': 'typo' },
    kafkajs: { sasl: { mechanism: 'plain', username: 'billing', password: 'typo' } },
  },
  'Not authorized to access topics': {
    action: 'produce',
    broker: {
      users: { billing: { password: 'secret', acls: [{ ...READ_ORDERS, resourceName: 'other', operation: 'write' }] } },
    },
  },
  'Not authorized to access group': {
    action: 'consume',
    broker: { users: { billing: { password: 'secret', acls: [READ_ORDERS] } } },
  },
  'Unknown topic or partition, or topic not present in metadata': {
    action: 'produce',
    broker: { topics: [], config: { 'auto.create.topics.enable': false } },
    java: { 'max.block.ms': 5000 },
    librdkafka: { 'topic.metadata.propagation.max.ms': 100 },
  },
  'Leader not available': {
    action: 'produce',
    fault: { requests: ['Metadata'], topic: 'orders', error: 'LEADER_NOT_AVAILABLE' },
  },
  'Not leader for partition': {
    action: 'produce',
    fault: { requests: ['Produce'], error: 'NOT_LEADER_OR_FOLLOWER' },
    librdkafka: { debug: 'msg' },
  },
  'Invalid replication factor': { action: 'create' },
  'Message size too large (RecordTooLargeException)': {
    action: 'produce',
    broker: { topics: { orders: { configs: { 'max.message.bytes': '1000' } } } },
  },
  'Producer timeout: expiring records, or message timed out': {
    action: 'produce',
    fault: { requests: ['Produce'], delayMs: 60_000 },
    java: { 'request.timeout.ms': 2000, 'delivery.timeout.ms': 3000 },
    librdkafka: { 'message.timeout.ms': 1000 },
    kafkajs: { requestTimeout: 2000, retry: { retries: 0 } },
  },
  'Producer queue full': { action: 'produce', librdkafka: { 'queue.buffering.max.kbytes': 1 } },
  'Not enough in-sync replicas': {
    action: 'produce',
    fault: { requests: ['Produce'], error: 'NOT_ENOUGH_REPLICAS' },
    java: { retries: 1 },
    librdkafka: { retries: 0 },
  },
  'Producer fenced (ProducerFencedException)': { action: 'fence' },
  'CommitFailedException, or maximum poll interval exceeded': {
    action: 'stall',
    broker: { config: { 'group.min.session.timeout.ms': 1000 } },
    prepare: writeRecord,
    java: SHORT_SESSION,
    librdkafka: SHORT_SESSION,
    kafkajs: { consumer: { sessionTimeout: 1000, heartbeatInterval: 200 } },
  },
  'The group is rebalancing': { action: 'consume', fault: { requests: ['Heartbeat'], error: 'REBALANCE_IN_PROGRESS' } },
  'Group coordinator not available': {
    action: 'consume',
    fault: { requests: ['JoinGroup'], error: 'COORDINATOR_NOT_AVAILABLE' },
    librdkafka: { debug: 'cgrp' },
  },
  'Inconsistent group protocol': {
    action: 'consume',
    fault: { requests: ['JoinGroup'], error: 'INCONSISTENT_GROUP_PROTOCOL' },
  },
  'Offset out of range': {
    action: 'consume',
    fault: { requests: ['Fetch'], topic: 'orders', error: 'OFFSET_OUT_OF_RANGE' },
  },
  'Error deserializing a record (SerializationException)': {
    action: 'consume',
    prepare: writeRecord,
    java: { 'value.deserializer': 'org.apache.kafka.common.serialization.LongDeserializer' },
  },
  'Compression not implemented': {
    action: 'consume',
    broker: { topics: { orders: { configs: { 'compression.type': 'snappy' } } } },
    prepare: writeRecord,
  },
};

const CLIENTS: Record<ClientName, (action: string, settings: object) => Promise<Available<Invocation>>> = {
  async java(action, settings) {
    const jars = await kafkaClassPath();
    if (jars.value === undefined) return jars;
    const jar = await compileJava('errors', SOURCES, jars.value);
    if (jar.value === undefined) return jar;
    const pairs = Object.entries(settings).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
    const flags = ['-XX:TieredStopAtLevel=1', '-cp', jar.value + delimiter + jars.value];
    return { value: { command: 'java', parameters: [...flags, 'PrintErrors', action, ...pairs] } };
  },
  async librdkafka(action, settings) {
    const python = await findPythonClient();
    const parameters = ['-u', join(SOURCES, 'print_errors.py'), action, JSON.stringify(settings)];
    return python.value === undefined ? python : { value: { ...python.value, parameters } };
  },
  async kafkajs(action, settings) {
    const node = await findNodeClient('kafkajs');
    const parameters = [join(clientsDirectory, 'node', 'kafkajs-errors.js'), action, JSON.stringify(settings)];
    return node.value === undefined ? node : { value: { ...node.value, parameters } };
  },
};

const sections = readFileSync(join(projectRoot, 'docs', 'runbooks', 'client-errors.md'), 'utf8')
  .split(/^### /m)
  .slice(1);
const headingOf = (section: string) => section.split('\n')[0]!;
assert.deepEqual(sections.map(headingOf), Object.keys(SCENARIOS));

for (const section of sections) {
  const scenario = SCENARIOS[headingOf(section)]!;
  const rows = Array.from(section.matchAll(MESSAGE_ROW), ([, client, message]) => ({
    client: client!.toLowerCase() as ClientName,
    pattern: new RegExp(message!.split('...').map(RegExp.escape).join('.*')),
  }));
  assert.ok(rows.length > 0, section);
  for (const client of new Set(rows.map((row) => row.client))) {
    test(`${client} prints the messages under "${headingOf(section)}"`, async (context) => {
      await using broker = await startBroker({ host: '127.0.0.1', topics: ['orders'], ...scenario.broker });
      const settings = { ...broker.clientSettings()[client], ...scenario[client] };
      const program = requireToolchain(context, await CLIENTS[client](scenario.action, settings));
      if (program === undefined) return;
      await scenario.prepare?.(broker);
      if (scenario.fault !== undefined) broker.addFault(scenario.fault);
      await assertPrints(
        program,
        rows.filter((row) => row.client === client).map(({ pattern }) => pattern),
      );
    });
  }
}

/** Clients retry many errors forever, so the program is stopped once it has printed every message. */
async function assertPrints({ command, parameters, environment }: Invocation, patterns: RegExp[]): Promise<void> {
  const child = spawn(command, parameters, { env: { ...process.env, ...environment } });
  endWithThisProcess(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (output += text));
  const missing = () => patterns.filter((pattern) => !pattern.test(output));
  try {
    await until(
      () => missing().length === 0,
      () => `${missing().join(' and ')} in\n${output.slice(-2500)}`,
    );
  } finally {
    await endChild(child, 0);
  }
}
