/**
 * Creates a cluster according to its layout's origin: from scratch, expanded from one node, upgraded from the previous release, or
 * migrated from Apache Kafka. Records written in the first stage must still be present in the last.
 */
import assert from 'node:assert/strict';
import { Cluster as ClientCluster } from '../../../src/client/cluster/cluster.ts';
import { PartitionReader } from '../../../src/client/consumer/fetching/reader.ts';
import { Client } from '../../../src/index.ts';
import { KAFKA_VERSION } from '../kafka/kafka-jars.ts';
import { findReleasedSluice } from '../sluice/released-sluice.ts';
import { PREVIOUS_RELEASE } from '../sluice/releases.ts';
import type { Broker } from './broker.ts';
import type { Cluster } from './cluster.ts';
import { viewOf } from './cluster-view.ts';
import { startKafkaSystem } from './kafka-system.ts';
import { CONTROLLERS, firstNodeId } from './node-properties.ts';
import type { SluiceSystem } from './sluice-system.ts';

export const FIRST_TOPIC = 'first';
const PARTITIONS = 2;
const VALUES = Array.from({ length: 20 }, (_, index) => `value ${index}`);
const TIMEOUT_MS = 90_000;
/** The last metadata version without directory IDs or controller registrations. */
const OLDER_METADATA_VERSION = '3.6';

export async function createCluster(cluster: Cluster, system: SluiceSystem): Promise<void> {
  const { origin } = system.stage.layout;
  if (origin.startsWith('grown-')) await grow(cluster, system);
  else if (origin === 'previous-release') await upgrade(cluster, system);
  else if (origin.startsWith('kafka-')) await takeOver(cluster, system);
  else {
    await cluster.startAll();
    await writeFirstRecords(cluster);
    if (origin === 'dynamic-voters') await moveVotersToLog(cluster, system);
  }
  await cluster.waitUntilRegistered();
  await expectFirstRecords(cluster);
}

/** Follows "Expand a single broker into a cluster" in docs/guides/deployment.md. */
async function grow(cluster: Cluster, system: SluiceSystem): Promise<void> {
  const first = cluster.broker(firstNodeId(system.stage.layout));
  system.stage = { ...system.stage, isAlone: true };
  await cluster.startBroker(first);
  await cluster.waitUntilRegistered([first]);
  await writeFirstRecords(cluster, [first]);
  await first.stop();
  system.stage = { ...system.stage, isAlone: false };
  await cluster.startAll();
  const others = cluster.brokers.flatMap(({ id }) => (id === first.id ? [] : [id])).slice(0, 2);
  const { partitions } = (await viewOf(first.connect(), FIRST_TOPIC))!;
  const assignments = partitions.map(({ partition, replicas }) => {
    return { topic: FIRST_TOPIC, partition, replicas: [...replicas, ...others] };
  });
  await using client = new Client({ brokers: cluster.bootstrap });
  for (const outcome of await client.admin().reassignPartitions(assignments))
    assert.ok(outcome.ok, JSON.stringify(outcome));
  await cluster.waitUntil('the reassignment ends', TIMEOUT_MS, async () => {
    return (await client.admin().ongoingReassignments()).length === 0;
  });
}

async function upgrade(cluster: Cluster, system: SluiceSystem): Promise<void> {
  const main = await findReleasedSluice(PREVIOUS_RELEASE);
  for (const node of cluster.nodes) node.command = system.brokerCommand(node.environment, main);
  await cluster.startAll();
  await writeFirstRecords(cluster);
  await restartOneByOne(cluster, system);
}

async function takeOver(cluster: Cluster, system: SluiceSystem): Promise<void> {
  const { origin } = system.stage.layout;
  const kafka = await startKafkaSystem({
    ...system.options,
    environments: system.options.environments.slice(0, CONTROLLERS),
    kafka: {
      release: KAFKA_VERSION,
      voters: origin === 'kafka-dynamic' ? 'dynamic' : 'static',
      metadataVersion: origin === 'kafka-older' ? OLDER_METADATA_VERSION : undefined,
    },
  });
  await Promise.all(
    cluster.nodes.map(async (node) => {
      await kafka.prepare(node.environment, system.properties(node.environment));
      node.command = kafka.brokerCommand(node.environment);
      node.start();
    }),
  );
  await cluster.waitUntilRegistered();
  await writeFirstRecords(cluster);
  await restartOneByOne(cluster, system);
}

async function moveVotersToLog(cluster: Cluster, system: SluiceSystem): Promise<void> {
  await using client = new Client({ brokers: cluster.bootstrap });
  // The controller rejects the upgrade until all voters have reported their versions.
  await cluster.waitUntil('kraft.version is raised', TIMEOUT_MS, () =>
    client
      .admin()
      .updateFeatures([{ name: 'kraft.version', level: 1, change: 'upgrade' }])
      .then(
        () => true,
        () => false,
      ),
  );
  await cluster.waitUntilVoting();
  system.stage = { ...system.stage, hasBootstrapServers: true };
  await restartOneByOne(cluster, system);
}

/** Each node then runs this version of Sluice, with the properties of the current stage. */
export async function restartOneByOne(cluster: Cluster, system: SluiceSystem): Promise<void> {
  for (const node of cluster.nodes.toReversed()) {
    await node.stop();
    node.command = system.brokerCommand(node.environment);
    const outputLength = node.output().length;
    await cluster.startBroker(node);
    await cluster.waitUntil(`node ${node.id} starts`, TIMEOUT_MS, async () => {
      return /(Broker|Controller) started/.test(node.output().slice(outputLength));
    });
    await cluster.waitUntilInSync(FIRST_TOPIC, TIMEOUT_MS);
  }
}

async function writeFirstRecords(cluster: Cluster, brokers: readonly Broker[] = cluster.brokers): Promise<void> {
  await cluster.security?.createUsers(brokers[0]!.connect());
  await using client = new Client({ brokers: brokers.map(({ address }) => address) });
  const replicationFactor = Math.min(cluster.replicationFactor, brokers.length);
  await client.admin().createTopic({ name: FIRST_TOPIC, partitions: PARTITIONS, replicationFactor });
  const producer = client.producer();
  await Promise.all(
    VALUES.map((value, index) => producer.send({ topic: FIRST_TOPIC, partition: index % PARTITIONS, value })),
  );
}

/** Rejects unless the records from the cluster's first stage are present and all of their replicas are in sync. */
export async function expectFirstRecords(cluster: Cluster): Promise<void> {
  await cluster.waitUntilInSync(FIRST_TOPIC, TIMEOUT_MS);
  await using client = new ClientCluster({ bootstrapServers: cluster.bootstrap });
  const values: string[] = [];
  for await (const { value } of await PartitionReader.open(client, { partitions: [FIRST_TOPIC], until: 'end' }))
    values.push(Buffer.from(value!).toString());
  assert.deepEqual(values.sort(), VALUES.toSorted());
}
