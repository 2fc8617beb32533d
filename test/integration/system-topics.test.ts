/** Admin requests and configs do not remove the state that the cluster keeps in topics. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from '../../src/config/load-broker-config.ts';
import { resolveTopicConfig } from '../../src/config/topic-config.ts';
import { Client } from '../../src/index.ts';
import { deleteRecords } from '../../src/protocol/apis/delete-records.ts';
import { ErrorCode } from '../../src/protocol/error-codes.ts';
import { replicaConfigOf } from '../../src/replication/replica-config.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { makeTopic, startTestBroker } from '../harness/sluice/test-broker.ts';

test('neither DeleteRecords nor retention removes schemas, remote segments or the state of share groups', async () => {
  await using broker = await startTestBroker();
  const connection = broker.connect();
  const configs = { 'cleanup.policy': 'delete', 'retention.ms': '1', 'retention.bytes': '1' };
  const config = resolveTopicConfig(loadBrokerConfig({}), new Map(Object.entries(configs)));
  for (const name of ['_schemas', '__share_group_state', '__remote_log_metadata', 'orders']) {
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

test('beside other topics, the topic of the registry is deleted only after the command that the refusal names', async () => {
  await using broker = await startTestBroker({ schemaRegistry: true });
  const brokers = `127.0.0.1:${broker.port}`;
  await using client = new Client({ brokers });
  const admin = client.admin();
  await admin.createTopics([{ name: '_schemas' }, { name: 'payments' }]);
  const [refused] = await admin.deleteTopics(['_schemas']);
  assert.ok(refused?.ok === false);
  const [, command] = /such as payments .* first run: sluice (.*=delete)/.exec(refused.error.message)!;
  await new SluiceCommand({ brokers }).output(command!.split(' '));
  assert.equal((await admin.deleteTopics(['_schemas']))[0]!.ok, true);
});
