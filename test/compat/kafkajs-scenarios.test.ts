/**
 * Runs the same programs with kafkajs and with `sluice/kafkajs`, against Apache Kafka and against Sluice, and compares what
 * they return with the result of kafkajs and Apache Kafka.
 */
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { after, before, describe, type TestContext, test } from 'node:test';
import * as sluiceKafkajs from '../../src/client/kafkajs/index.ts';
import { startTarget, targetClassPath } from '../harness/clients/target.ts';
import { clientsDirectory } from '../harness/system/paths.ts';
import type { RunningBroker } from '../harness/system/running-broker.ts';
import { findNodeClient, requireToolchain } from '../harness/system/toolchain.ts';
import { adminScenarios } from './kafkajs-scenarios/admin.ts';
import { assignerScenarios } from './kafkajs-scenarios/assigners.ts';
import { brokerErrorScenarios } from './kafkajs-scenarios/broker-errors.ts';
import { connectionScenarios } from './kafkajs-scenarios/connections.ts';
import { consumerEventScenarios } from './kafkajs-scenarios/consumer-events.ts';
import { documentedScenarios } from './kafkajs-scenarios/documented-uses.ts';
import { networkEventScenarios } from './kafkajs-scenarios/network-events.ts';
import { producerScenarios } from './kafkajs-scenarios/producer.ts';
import {
  createTopic,
  type KafkaJS,
  type ScenarioCase,
  type ScenarioContext,
  type Scenarios,
} from './kafkajs-scenarios/scenario.ts';
import { subscriptionScenarios } from './kafkajs-scenarios/subscriptions.ts';
import { transactionScenarios } from './kafkajs-scenarios/transactions.ts';
import { unfinishedMessageScenarios } from './kafkajs-scenarios/unfinished-messages.ts';

const SUBJECTS: Readonly<Record<string, Scenarios>> = {
  admin: adminScenarios,
  connections: connectionScenarios,
  errors: brokerErrorScenarios,
  documentation: documentedScenarios,
  'consumer events': consumerEventScenarios,
  'request events': networkEventScenarios,
  'partition assigners': assignerScenarios,
  producer: producerScenarios,
  subscriptions: subscriptionScenarios,
  transactions: transactionScenarios,
  'unfinished messages': unfinishedMessageScenarios,
};

const SETTINGS = {
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.num.partitions': '1',
};

/** All scenarios share these brokers, because Apache Kafka takes seconds to start. */
const brokers: RunningBroker[] = [];

async function startBrokers(): Promise<void> {
  if ((await findNodeClient('kafkajs')).value === undefined) return;
  if ((await targetClassPath('kafka')).value !== undefined) {
    brokers.push(await startTarget({ settings: SETTINGS }, 'kafka'));
  }
  brokers.push(await startTarget({ settings: SETTINGS }, 'sluice'));
  // This makes Apache Kafka create its internal topics, for which kafkajs does not wait.
  for (const { bootstrap } of brokers) {
    const kafka = new sluiceKafkajs.Kafka({ brokers: [bootstrap], logLevel: sluiceKafkajs.logLevel.NOTHING });
    const admin = kafka.admin();
    await admin.fetchOffsets({ groupId: 'first' });
    await admin.disconnect();
    const producer = kafka.producer({ transactionalId: 'first' });
    await (await producer.transaction()).abort();
    await producer.disconnect();
  }
}

let runCount = 0;

function createContext(library: KafkaJS, bootstrap: string): ScenarioContext {
  const suffix = `${process.pid}-${++runCount}`;
  const kafka = new library.Kafka({ brokers: [bootstrap], logLevel: library.logLevel.NOTHING });
  return {
    bootstrap,
    kafka,
    unique: (name) => `${name}-${suffix}`,
    writeTopic: (topic, partitions) => writeTopic(bootstrap, topic, partitions),
  };
}

/** Always writes with sluice/kafkajs, because kafkajs may write records twice to a new topic of Apache Kafka. */
async function writeTopic(bootstrap: string, topic: string, partitions: readonly (readonly string[])[]): Promise<void> {
  const kafka = new sluiceKafkajs.Kafka({ brokers: [bootstrap], logLevel: sluiceKafkajs.logLevel.NOTHING });
  const admin = kafka.admin();
  await admin.connect();
  await createTopic(admin, { topic, numPartitions: partitions.length });
  // Apache Kafka names a leader before it serves the partition. kafkajs would then repeat a call, with its partitioner.
  await admin.fetchTopicOffsets(topic);
  await admin.disconnect();
  const producer = kafka.producer();
  await producer.connect();
  const messages = partitions.flatMap((values, partition) => values.map((value) => ({ value, partition })));
  if (messages.length > 0) await producer.send({ topic, messages });
  await producer.disconnect();
}

async function compare(context: TestContext, { run, expected, notOnKafka }: ScenarioCase): Promise<void> {
  if (requireToolchain(context, await findNodeClient('kafkajs')) === undefined) return;
  const { reason } = await targetClassPath('kafka');
  if (reason !== undefined && process.env['CI'] === 'true') throw new Error(reason);
  const kafkajs = createRequire(join(clientsDirectory, 'node', 'package.json'))('kafkajs') as KafkaJS;
  const testedBrokers = brokers.filter(({ name }) => name === 'sluice' || notOnKafka === undefined);
  const combinations = testedBrokers.flatMap(({ name, bootstrap }) => [
    { title: `kafkajs with ${name}`, library: kafkajs, bootstrap },
    { title: `sluice/kafkajs with ${name}`, library: sluiceKafkajs, bootstrap },
  ]);
  const results = await Promise.all(
    combinations.map(({ library, bootstrap }) => run(library, createContext(library, bootstrap))),
  );
  const byTitle = (resultOf: (index: number) => unknown) =>
    Object.fromEntries(combinations.map(({ title }, index) => [title, resultOf(index)]));
  assert.deepEqual(
    byTitle((index) => results[index]),
    byTitle(() => results[0]),
  );
  if (expected !== undefined) assert.deepEqual(results[0], expected);
}

describe('sluice/kafkajs behaves like kafkajs', { concurrency: 4 }, () => {
  before(startBrokers);
  after(() => Promise.all(brokers.map((broker) => broker.remove())));
  for (const [subject, scenarios] of Object.entries(SUBJECTS)) {
    for (const [title, scenario] of Object.entries(scenarios)) {
      test(`${subject}: ${title}`, (context) => compare(context, scenario));
    }
  }
});
