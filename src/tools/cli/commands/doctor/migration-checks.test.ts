import assert from 'node:assert/strict';
import { join, sep } from 'node:path';
import { test } from 'node:test';
import type { ConfigEntry } from '../../../../client/admin/configs.ts';
import type { Feature } from '../../../../client/admin/features.ts';
import { Cluster } from '../../../../client/cluster/cluster.ts';
import { ScriptedBroker } from '../../../../client/cluster/scripted-broker.test-support.ts';
import type { ClusterState } from '../../../../client/public/admin/cluster-state.ts';
import type { CountedPartition } from '../../../../client/queue/admin/queue-counts.ts';
import { fetch } from '../../../../common/protocol/apis/fetch.ts';
import { listOffsets } from '../../../../common/protocol/apis/list-offsets.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../../server/system/files/temporary-directory.ts';
import { Findings } from '../../../inspect/checks/findings.ts';
import { checkConfigFile } from './config-checks.ts';
import {
  checkFeatureLevels,
  checkGroupTypes,
  checkNoDelayedJobs,
  checkRecordFormats,
  checkSluiceConfigs,
  noteIgnored,
} from './migration-checks.ts';

const shown = ({ all }: Findings): string[] => all.map(({ severity, message }) => `${severity} ${message}`);

test('reports feature levels that Sluice does not support, and brokers that are too old', () => {
  const severities = (supported: readonly [number, number], ...more: Feature[]): string[] => {
    const findings = new Findings();
    const [from, to] = supported;
    checkFeatureLevels([{ name: 'metadata.version', level: to, supported: { from, to } }, ...more], findings);
    return findings.all.map(({ severity }) => severity);
  };
  assert.deepEqual(severities([7, 33]), ['ok']);
  assert.deepEqual(severities([7, 34]), ['error']);
  assert.deepEqual(severities([7, 27]), ['ok']);
  assert.deepEqual(severities([1, 21]), ['ok']);
  assert.deepEqual(severities([1, 14]), ['warning', 'ok']);
  assert.deepEqual(severities([1, 6]), ['error']);
  const supported = { from: 0, to: 9 };
  assert.deepEqual(severities([7, 33], { name: 'transaction.version', level: 3, supported }), ['error']);
  assert.deepEqual(severities([7, 33], { name: 'share.version', level: 1, supported }), ['ok']);
});

test('reports only group types that Kafka 4.4 does not have', async () => {
  const check = async (...types: string[]): Promise<string[]> => {
    const findings = new Findings();
    const groups = types.map((type, index) => ({ id: `g${index}`, type, state: 'Stable', protocolType: '' }));
    await checkGroupTypes({ listGroups: () => Promise.resolve(groups) }, findings);
    return shown(findings);
  };
  assert.deepEqual(await check('Classic', 'consumer', 'share', 'streams'), ['ok 4 groups checked']);
  assert.deepEqual(await check('share', 'Later'), ['error Sluice does not serve later groups: g1']);
});

test('a configuration is checked in the same way as when a broker starts', async (context) => {
  const directory = makeTemporaryDirectory('sluice-doctor');
  context.after(() => disk.removeTree(directory));
  const path = join(directory, 'server.properties');
  const check = async (text: string): Promise<string[]> => {
    const findings = new Findings();
    disk.replaceFile(path, Buffer.from(`${text}log.dirs=${directory.replaceAll(sep, '/')}/data\n`));
    await checkConfigFile(path, findings);
    return shown(findings);
  };
  assert.deepEqual(await check('node.id=3\n'), [`ok Sluice can use ${path}`]);
  const [policy, authorizer, ...others] = await check(
    'create.topic.policy.class.name=org.example.Policy\nauthorizer.class.name=org.example.Authorizer\n',
  );
  assert.match(policy!, /^error create\.topic\.policy\.class\.name=org\.example\.Policy: .*cannot run Java classes/);
  assert.match(authorizer!, /^error authorizer\.class\.name=org\.example\.Authorizer: invalid value/);
  assert.deepEqual(others, []);
  assert.match((await check('num.io.threads=3\n'))[0]!, /^note Sluice ignores num\.io\.threads, because/);
});

test('an ignored option that is in a file and on a running broker is noted once', () => {
  const findings = new Findings();
  const ignored = (...names: string[]) => names.map((name) => ({ name, why: 'of threads' }));
  noteIgnored(ignored('a', 'b'), findings);
  noteIgnored(ignored('b', 'a'), findings);
  noteIgnored(ignored('a', 'c'), findings);
  assert.deepEqual(shown(findings), [
    'note Sluice ignores a, b, because of threads',
    'note Sluice ignores c, because of threads',
  ]);
});

test('detects pre-0.11 message formats from the first batch of a partition', async () => {
  const broker = await ScriptedBroker.start();
  broker.topics = [{ name: 'old', leaders: [1, 1, 1] }];
  broker.serve(listOffsets, ({ topics }) => ({
    topics: topics.map(({ name, partitions }) => ({
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: 0, timestamp: -1, offset: 5 })),
    })),
  }));
  const FORMATS = [2, 1, undefined];
  broker.serve(fetch, ({ topics: [topic] }) => {
    const { partition: partitionIndex, fetchOffset } = topic!.partitions[0]!;
    assert.equal(fetchOffset, 5);
    const format = FORMATS[partitionIndex];
    const records = format === undefined ? Buffer.alloc(0) : Buffer.alloc(61);
    if (format !== undefined) records.writeInt8(format, 16);
    const found = { partitionIndex, errorCode: 0, highWatermark: 9, abortedTransactions: [], records };
    return { errorCode: 0, sessionId: 0, responses: [{ topic: topic!.topic, partitions: [found] }] };
  });
  const cluster = new Cluster({ bootstrapServers: broker.address, clientId: 'doctor' });
  const findings = new Findings();
  const partitions = FORMATS.map((_, partition) => ({ topic: 'old', partition, leader: 1 }));
  await checkRecordFormats(cluster, { partitions } as unknown as ClusterState, findings);
  await cluster.close();
  await broker.stop();
  assert.deepEqual(shown(findings), [
    'error old-1 have records in the format of Kafka before 0.11, which Sluice cannot read',
  ]);
});

test('reports the delayed jobs and configs that a rollback to Kafka would lose', async () => {
  const findings = new Findings();
  checkNoDelayedJobs(
    [0, 1].map((delayed) => ({ topic: `t${delayed}`, counts: { delayed } }) as CountedPartition),
    findings,
  );
  const sources: Record<string, string> = { a: 'topic', b: 'default', g: 'group', 1: 'file' };
  await checkSluiceConfigs(
    {
      listGroups: async () => [{ id: 'g', type: 'share', state: 'Stable', protocolType: '' }],
      describeConfigs: async (resources) =>
        resources.map((each) => ({
          ...each,
          ok: true,
          entries: [{ name: 'sluice.x', source: sources[each.name] } as ConfigEntry],
        })),
    },
    { topics: ['a', 'b'], brokers: [1] },
    findings,
  );
  assert.deepEqual(shown(findings), [
    'warning Apache Kafka would deliver the delayed jobs of t1 too early or never',
    'warning Apache Kafka would ignore and drop the sluice.* configs of topic a, group g',
  ]);
});
