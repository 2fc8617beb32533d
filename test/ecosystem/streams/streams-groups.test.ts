/** Kafka Streams with `group.protocol=streams` and `exactly_once_v2` counts words while its coordinator changes. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { GroupDescription } from '../../../src/client/admin/describe-groups.ts';
import type { Admin } from '../../../src/client/public/admin/admin.ts';
import { Client } from '../../../src/client/public/client.ts';
import { seededRandom } from '../../../src/common/base/random.ts';
import type { ClientSecurity } from '../../harness/cluster/cluster-security.ts';
import { sluiceCommand } from '../../harness/cluster/sluice-system.ts';
import { startProcessCluster } from '../../harness/cluster/start-cluster.ts';
import { JVM_FLAGS } from '../../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../../harness/kafka/kafka-jars.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { runSuccessfully } from '../../harness/system/program.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';
import { waitFor } from '../wait-for.ts';
import { findWordCount, killOnDispose, WordCountInstance, type WordCountOptions } from './word-count.ts';
import { expectExactCounts, GROUP, INPUT, OUTPUT, PARTITIONS, waitForProgress, writeLines } from './words.ts';

const STREAMS_GROUP_COMMAND = 'org.apache.kafka.tools.streams.StreamsGroupCommand';
const OFFSETS = { topic: '__consumer_offsets', partition: 0 };
const [KAFKA, SLUICE] = [1, 3];
const IN_SYNC_TIMEOUT_MS = 60_000;
const SETTINGS = {
  'auto.leader.rebalance.enable': 'false',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '2',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  'group.streams.min.heartbeat.interval.ms': '500',
  'group.streams.heartbeat.interval.ms': '500',
  'group.streams.min.session.timeout.ms': '15000',
  'group.streams.session.timeout.ms': '15000',
  'group.streams.num.standby.replicas': '1',
};

test('a streams group on three secured brokers survives the loss of its coordinator and of an instance', async (context) => {
  const classPath = requireToolchain(context, await findWordCount());
  const tools = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined || tools === undefined) return;
  const cluster = await startProcessCluster({ system: 'sluice', secured: true, settings: SETTINGS });
  context.after(() => cluster.close());
  for (const name of [INPUT, OUTPUT]) await cluster.createTopic({ name, partitions: PARTITIONS, replicationFactor: 3 });
  const command = new SluiceCommand({ brokers: cluster.bootstrap, cwd: cluster.home });
  await using client = new Client({ brokers: cluster.bootstrap });
  const admin = client.admin();
  const { bootstrap } = cluster.security!;
  const configs = loginOf(cluster.security!.clientSecurity('java'));
  const instances = startInstances({ classPath, bootstrap, directory: cluster.home, configs });
  await using _ = killOnDispose(instances);

  // The user may read and write all topics, but create none.
  const rejection = /may not create word-count-/;
  assert.match(
    await waitFor(
      async () => instances[0]!.output,
      (output) => rejection.test(output),
    ),
    rejection,
  );
  assert.equal((await admin.describeGroup(GROUP)).state, 'NotReady');
  const rule = {
    resourceName: GROUP,
    patternType: 'prefixed',
    principal: 'User:java',
    host: '*',
    permission: 'allow',
  } as const;
  await admin.createAcls(
    (['create', 'delete'] as const).map((operation) => ({ ...rule, resourceType: 'topic', operation })),
  );
  const writer = writeLines(client, seededRandom(1).below);
  context.after(() => writer.stop());
  const stable = await untilStable(admin, 2);
  await waitForProgress(client);

  const file = join(cluster.home, 'java.properties');
  writeFileSync(
    file,
    Object.entries(configs)
      .map(([name, value]) => `${name}=${value}\n`)
      .join(''),
  );
  const tool = async (...parameters: string[]): Promise<string> => {
    const java = [...JVM_FLAGS.tests, '-cp', tools, STREAMS_GROUP_COMMAND, '--bootstrap-server', bootstrap];
    return (await runSuccessfully('java', [...java, '--command-config', file, ...parameters])).stdout.toString();
  };
  assert.match(await tool('--describe', '--group', GROUP, '--members'), /ACTIVE: .*STANDBY: /);
  assert.match(await tool('--describe', '--group', GROUP), /word-count +lines +0 +\d+/);
  assert.match(await command.output(['groups', 'list']), /word-count +streams +Stable/);
  assert.match(await command.output(['groups', 'describe', GROUP]), /lines +0 +\d+ +\d+ +\d+/);

  const coordinator = cluster.broker(stable.coordinator);
  await coordinator.kill();
  await waitForProgress(client);
  await cluster.startBroker(coordinator);
  await instances[0]!.kill();
  await untilStable(admin, 1);
  await waitForProgress(client);
  await writer.stop();
  await expectExactCounts(context, command);
});

test('the coordinator of a streams group moves between Sluice and Apache Kafka without a rebalance', async (context) => {
  const classPath = requireToolchain(context, await findWordCount());
  if (classPath === undefined || requireToolchain(context, await kafkaClassPath()) === undefined) return;
  const cluster = await startProcessCluster({ system: 'kafka', settings: SETTINGS });
  context.after(() => cluster.close());
  for (const name of [INPUT, OUTPUT]) await cluster.createTopic({ name, partitions: PARTITIONS, replicationFactor: 3 });
  const { bootstrap, home, brokers } = cluster;
  await using client = new Client({ brokers: bootstrap });
  const admin = client.admin();
  // The first question for a coordinator creates its topic.
  await admin.groupOffsets(GROUP);
  const sluice = cluster.broker(SLUICE);
  await sluice.stop();
  sluice.command = sluiceCommand(sluice.environment);
  await cluster.startBroker(sluice);
  await cluster.waitUntilInSync(OFFSETS.topic, IN_SYNC_TIMEOUT_MS);
  const moveCoordinator = async (to: number): Promise<void> => {
    const replicas = [to, ...brokers.map(({ id }) => id).filter((id) => id !== to)];
    await admin.reassignPartitions([{ ...OFFSETS, replicas }]);
    const elect = async () => {
      await admin.electLeaders('preferred', [OFFSETS]);
      return cluster.coordinator(GROUP);
    };
    assert.equal(await waitFor(elect, (coordinator) => coordinator === to), to);
  };
  const expectSameAfterMove = async (to: number, before: GroupDescription): Promise<void> => {
    await moveCoordinator(to);
    await waitForProgress(client);
    const after = await untilStable(admin, before.members.length);
    const sorted = ({ members }: GroupDescription) =>
      members.toSorted((left, right) => left.id.localeCompare(right.id));
    assert.deepEqual([after.coordinator, after.epoch, sorted(after)], [to, before.epoch, sorted(before)]);
  };

  await moveCoordinator(SLUICE);
  const instances = startInstances({
    classPath,
    bootstrap,
    directory: home,
  });
  await using _ = killOnDispose(instances);
  const writer = writeLines(client, seededRandom(1).below);
  context.after(() => writer.stop());
  await expectSameAfterMove(KAFKA, await untilStable(admin, 2));
  // Kafka computes the next assignment.
  await instances[0]!.kill();
  await expectSameAfterMove(SLUICE, await untilStable(admin, 1));
  await writer.stop();
  await expectExactCounts(context, new SluiceCommand({ brokers: bootstrap, cwd: home }));
});

function startInstances(options: Omit<WordCountOptions, 'input' | 'output'>): WordCountInstance[] {
  return [0, 1].map((index) => {
    const configs = { ...options.configs, 'group.protocol': 'streams', 'application.server': `instance-${index}:80` };
    const directory = join(options.directory, `instance-${index}`);
    const instance = new WordCountInstance({ ...options, input: INPUT, output: OUTPUT, directory, configs });
    instance.start();
    return instance;
  });
}

/** Resolves when this many members share the input and the repartition topic. */
async function untilStable(admin: Admin, members: number): Promise<GroupDescription> {
  const isStable = (group: GroupDescription | undefined): boolean =>
    group?.state === 'Stable' && group.members.length === members;
  const group = await waitFor(() => admin.describeGroup(GROUP).catch(() => undefined), isStable);
  assert.ok(group !== undefined && isStable(group), JSON.stringify(group));
  assert.equal(group.type, 'streams');
  for (const { assignment } of group.members) assert.equal(assignment.length, (2 * PARTITIONS) / members);
  return group;
}

function loginOf({ mechanism, username, password, ca }: ClientSecurity): Record<string, string> {
  return {
    'security.protocol': 'SASL_SSL',
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="${username}" password="${password}";`,
    'ssl.truststore.type': 'PEM',
    'ssl.truststore.location': ca,
  };
}
