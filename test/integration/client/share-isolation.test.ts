/** Share groups and transactions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '../../../src/index.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

test('a share group skips aborted records, unless it is configured to read them', async () => {
  await using broker = await startTestBroker();
  await using client = new Client({ brokers: broker.address });
  const producer = client.producer({ transactionalId: 'shop' });
  const declined = producer.transaction(async (transaction) => {
    await transaction.send({ topic: 'orders', value: 'aborted' });
    throw new Error('declined');
  });
  await assert.rejects(declined, /declined/);
  await producer.transaction((transaction) => transaction.send({ topic: 'orders', value: 'committed' }));
  const set = { 'share.isolation.level': 'read_uncommitted' };
  await client.admin().alterConfigs([{ type: 'group', name: 'audit', set }]);
  const firstOf = async (groupId: string) => {
    for await (const { value } of client.shareConsumer({ groupId, topics: ['orders'] })) return String(value);
  };
  assert.deepEqual(await Promise.all(['shipping', 'audit'].map(firstOf)), ['committed', 'aborted']);
});
