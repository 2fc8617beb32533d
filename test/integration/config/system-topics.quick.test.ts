/** Admin requests and configs do not remove the state that the cluster keeps in topics. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { Client } from '../../../src/index.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { SYSTEM_TOPICS } from '../../../src/server/config/system-topics.ts';
import { resolveTopicConfig } from '../../../src/server/config/topic-config.ts';
import { replicaConfigOf } from '../../../src/server/replication/replica-config.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

test('neither DeleteRecords nor retention removes records from an internal topic', async () => {
  await using broker = await startTestBroker();
  const connection = broker.connect();
  const configs = { 'cleanup.policy': 'delete', 'retention.ms': '1', 'retention.bytes': '1' };
  const config = resolveTopicConfig(loadBrokerConfig({}), new Map(Object.entries(configs)));
  for (const name of [...SYSTEM_TOPICS.keys(), 'orders']) {
    await makeTopic(connection, name, { configs });
    const topics = [{ name, partitions: [{ partitionIndex: 0, offset: -1 }] }];
    const response = await connection.request(deleteRecords, 2, { topics, timeoutMs: 1000 });
    const { errorCode } = (response['topics'] as { partitions: { errorCode: number }[] }[])[0]!.partitions[0]!;
    const { retentionMs, retentionBytes } = replicaConfigOf(name, config).log;
    const expected = name === 'orders' ? [ErrorCode.NONE, 1, 1] : [ErrorCode.POLICY_VIOLATION, -1, -1];
    assert.deepEqual([errorCode, retentionMs, retentionBytes], expected, name);
  }
  connection.close();
});

const NAMES = [...SYSTEM_TOPICS.keys()];

async function createAll(client: Client): Promise<void> {
  const created = await client.admin().createTopics([...NAMES, 'payments'].map((name) => ({ name, partitions: 1 })));
  assert.ok(created.every(({ ok }) => ok));
}

test('while other topics exist, an internal topic can be deleted only after the command that the error suggests', async () => {
  await using broker = await startTestBroker();
  const brokers = `127.0.0.1:${broker.port}`;
  await using client = new Client({ brokers });
  const admin = client.admin();
  await createAll(client);
  for (const name of NAMES.filter((each) => each !== '__remote_log_metadata')) {
    const [refused] = await admin.deleteTopics([name]);
    assert.ok(refused?.ok === false, name);
    const [, command] = /such as payments .* first run: sluice (.*=false)/.exec(refused.error.message)!;
    await new SluiceCommand({ brokers }).output(command!.split(' '));
    await admin.deleteTopic(name);
  }
});

test('internal topics reject added partitions and unsupported configs, stay compacted, and can be deleted along with all other topics', async () => {
  await using broker = await startTestBroker({ schemaRegistry: true });
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  const admin = client.admin();
  await createAll(client);
  const features = [
    'remote.storage.enable',
    'sluice.delayed.delivery.enable',
    'errors.deadletterqueue.group.enable',
    'confluent.key.schema.validation',
    'sluice.value.schema.payload.validation',
  ];
  for (const [name, { configs }] of SYSTEM_TOPICS) {
    const alter = async (change: { set: Record<string, string> } | { remove: string[] }) => {
      const [outcome] = await admin.alterConfigs([{ type: 'topic', name, ...change }]);
      return outcome!.ok ? 'accepted' : outcome!.error.message;
    };
    const [grown] = await admin.createPartitions([{ name, count: 2 }]);
    assert.equal(grown?.ok === false && grown.error.code, 'INVALID_PARTITIONS', name);
    for (const config of name === '_schemas' ? features : [...features, 'sluice.restore.id']) {
      assert.match(await alter({ set: { [config]: 'TRUE' } }), RegExp(`${config}: not allowed for ${name}`));
    }
    assert.equal(await alter({ set: { 'segment.ms': '60000', 'remote.storage.enable': 'false' } }), 'accepted');
    if (configs['cleanup.policy'] !== 'compact') continue;
    assert.match(await alter({ set: { 'cleanup.policy': 'compact,delete' } }), /must stay compact/);
    assert.match(await alter({ remove: ['cleanup.policy'] }), /must stay compact/);
  }
  assert.ok((await admin.deleteTopics([...NAMES, 'payments'])).every(({ ok }) => ok));
});

test('broker defaults neither expire an internal topic nor stop its coordinator', async () => {
  const config = { 'log.retention.ms': '1', 'log.retention.bytes': '1', 'message.max.bytes': '100' };
  const defaults = resolveTopicConfig(loadBrokerConfig({ overrides: config }), new Map());
  for (const name of NAMES) {
    const { retentionMs, retentionBytes } = replicaConfigOf(name, defaults).log;
    assert.deepEqual([retentionMs, retentionBytes], [-1, -1], name);
  }
  await using broker = await startTestBroker({ config });
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  await createAll(client);
  const [committed] = await client
    .admin()
    .commitGroupOffsets('billing', [{ topic: 'payments', partition: 0, offset: 0n }]);
  assert.ok(committed!.ok);
});
