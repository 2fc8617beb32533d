/** Sluice's client and command line work with older releases of Apache Kafka. */
import assert from 'node:assert/strict';
import { describe } from 'node:test';
import { clientSuite, type SuiteContext, type SuiteTest } from '../harness/clients/suite.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';

const FIRST_MS = Date.UTC(2026, 4, 1, 12);
const TOPIC = 'orders';
const GROUP = 'readers';

const commandOf = ({ broker }: SuiteContext): SluiceCommand => new SluiceCommand({ brokers: broker.bootstrap });

async function testTopicsAndRecords(suite: SuiteContext): Promise<void> {
  const sluice = commandOf(suite);
  await sluice.output(['topics', 'create', TOPIC, '--partitions', '1', '--config', 'retention.ms=-1']);
  await sluice.output(['topics', 'alter', TOPIC, '--partitions', '2']);
  // The record with the latest timestamp is not the last one.
  const lines = [0, 9, 3].map((minute) =>
    JSON.stringify({ value: `at ${minute}`, partition: 1, timestamp: FIRST_MS + minute * 60_000 }),
  );
  const produce = ['produce', TOPIC, '-f', 'json', '--keep-partitions', '-z', 'zstd'];
  await sluice.output(produce, { input: `${lines.join('\n')}\n` });
  const read = ['consume', TOPIC, '-g', GROUP, '-o', 'start', '-n', '2', '-f', '%p/%o %v\\n'];
  assert.equal(await sluice.output(read), '1/0 at 0\n1/1 at 9\n');
  const [listed, described, newest, directories] = await Promise.all([
    sluice.json<{ name: string; partitions: number }[]>('topics list', ['topics', 'list']),
    sluice.json<{ partitions: { endOffset: number }[] }[]>('topics describe', ['topics', 'describe', TOPIC]),
    sluice.json<{ offset: number | null; timestamp: number | null }[]>('topics offsets', [
      'topics',
      'offsets',
      TOPIC,
      '--at',
      'max-timestamp',
    ]),
    sluice.json<{ replicas: unknown[] }[]>('cluster log-dirs', ['cluster', 'log-dirs', '--topic', TOPIC]),
  ]);
  assert.equal(listed.find(({ name }) => name === TOPIC)?.partitions, 2);
  assert.deepEqual(
    described[0]?.partitions.map(({ endOffset }) => endOffset),
    [0, 3],
  );
  assert.deepEqual([newest[1]?.offset, newest[1]?.timestamp], [1, FIRST_MS + 9 * 60_000]);
  assert.equal(directories[0]?.replicas.length, 2);
}

async function testGroups(suite: SuiteContext): Promise<void> {
  const sluice = commandOf(suite);
  const list = ['groups', 'list', '--type'];
  const [classic, consumer, rows] = await Promise.all([
    sluice.json<{ group: string; type: string }[]>('groups list', [...list, 'classic']),
    sluice.json<unknown[]>('groups list', [...list, 'consumer']),
    sluice.json<{ lag: number }[]>('groups describe', ['groups', 'describe', GROUP]),
  ]);
  assert.equal(classic.find(({ group }) => group === GROUP)?.type, 'classic');
  assert.deepEqual(consumer, []);
  assert.equal(Math.max(...rows.map(({ lag }) => lag)), 1);
  const reset = ['groups', 'reset-offsets', GROUP, '--topic', TOPIC, '--to-datetime', '2026-05-01T12:01:00Z'];
  const moved = await sluice.json<{ newOffset: number }[]>('groups reset-offsets', [...reset, '--execute']);
  assert.deepEqual(
    moved.map(({ newOffset }) => newOffset),
    [0, 1],
  );
  assert.equal(await sluice.output(['consume', TOPIC, '-g', GROUP, '-e']), 'at 9\nat 3\n');
  await sluice.output(['groups', 'delete', GROUP]);
}

async function testClusterAndConfigs(suite: SuiteContext): Promise<void> {
  const sluice = commandOf(suite);
  await sluice.output(['config', 'alter', 'topic', TOPIC, '--set', 'retention.ms=5000000']);
  const [cluster, features, configs, doctor, unsupported] = await Promise.all([
    sluice.json<{ controllerId: number; brokers: unknown[] }>('cluster describe', ['cluster', 'describe']),
    sluice.json<{ feature: string }[]>('cluster features', ['cluster', 'features']),
    sluice.output(['config', 'describe', 'topic', TOPIC]),
    sluice.json<{ errors: number }>('doctor', ['doctor']),
    sluice.run(['config', 'list']),
  ]);
  assert.deepEqual([cluster.controllerId, cluster.brokers.length], [1, 1]);
  // A cluster with ZooKeeper has no features.
  assert.deepEqual(
    features.map(({ feature }) => feature),
    suite.target === 'kafka-2.8' ? [] : ['kraft.version', 'metadata.version'],
  );
  assert.match(configs, /retention\.ms +5000000/);
  assert.equal(doctor.errors, 0);
  assert.equal(unsupported.code, 1);
  assert.match(unsupported.stderr, /upgrade the broker/i);
}

const COMMAND_LINE_TESTS: readonly SuiteTest[] = [
  { title: 'the command line handles topics and records', operations: [], run: testTopicsAndRecords },
  { title: 'the command line handles groups', operations: [], run: testGroups },
  { title: 'the command line handles the cluster and configs', operations: [], run: testClusterAndConfigs },
];

// The suites mostly wait for other processes, so two of them can run at once.
describe('older releases', { concurrency: 2 }, () => {
  clientSuite('sluice', 'kafka-3.9', COMMAND_LINE_TESTS);
  clientSuite('sluice', 'kafka-2.8', COMMAND_LINE_TESTS);
});
