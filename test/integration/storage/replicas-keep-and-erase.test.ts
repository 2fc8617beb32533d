/** What every replica of a cluster with default settings keeps and erases. Only the intervals of its checks are shortened. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';

const IDS = [1, 2, 3];
const DAY_MS = 86_400_000;
const config = {
  'log.retention.ms': String(7 * DAY_MS),
  'log.cleaner.backoff.ms': '50',
  'log.segment.delete.delay.ms': '0',
};

async function valuesOf(client: Client, topic: string): Promise<string[]> {
  await using consumer = client.consumer({ until: 'end', offsetReset: 'earliest', maxWaitMs: 10 });
  consumer.assign([{ topic, partition: 0 }]);
  const values: string[] = [];
  for await (const { value } of consumer) values.push(String(value));
  return values;
}

test('a backfill survives the retention checks of every replica, a failover and a restart', async () => {
  await using nodes = await InProcessNodes.start({ count: 3, voters: IDS, config });
  await using client = new Client({ brokers: IDS.map((id) => nodes.address(id)) });
  const topic = 'history';
  await client.admin().createTopic({ name: topic, assignments: [IDS] });
  await client.producer().send({ topic, value: 'last month', timestamp: Date.now() - 30 * DAY_MS });
  const startsAfterRetention = async (afterMs: number) => {
    const logs = nodes.running.map(({ services }) => services.logs.get({ topic, partition: 0 })!);
    await eventually(async () => assert.ok(logs.every(({ highWatermark }) => highWatermark === 1)));
    for (const log of logs) log.maintenance.applyRetention(Date.now() + afterMs);
    return logs.map(({ startOffset }) => startOffset);
  };
  assert.deepEqual(await startsAfterRetention(6 * DAY_MS), [0, 0, 0]);
  await nodes.stop(1);
  assert.deepEqual(await startsAfterRetention(6 * DAY_MS), [0, 0]);
  assert.deepEqual(await valuesOf(client, topic), ['last month']);
  await nodes.start(1);
  assert.deepEqual(await startsAfterRetention(6 * DAY_MS), [0, 0, 0]);
  assert.deepEqual(await startsAfterRetention(8 * DAY_MS), [1, 1, 1]);
});

test('with max.compaction.lag.ms, an erased value leaves the files of every replica without a further write', async () => {
  await using nodes = await InProcessNodes.start({ count: 3, voters: IDS, config });
  await using client = new Client({ brokers: nodes.address(1) });
  const topic = 'customers';
  const configs = { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '500' };
  await client.admin().createTopic({ name: topic, assignments: [IDS], configs });
  await client.producer().sendAll([
    { topic, key: 'a', value: 'erased@example.com' },
    { topic, key: 'b', value: 'kept@example.com' },
    { topic, key: 'a', value: null },
  ]);
  await eventually(async () => {
    for (const { services } of nodes.running) {
      const { directory } = services.logs.get({ topic, partition: 0 })!;
      const stored = Buffer.concat(readdirSync(directory).map((name) => readFileSync(join(directory, name))));
      assert.deepEqual([stored.includes('erased@'), stored.includes('kept@')], [false, true]);
    }
  });
});

test('a record that the last leader loses after a clean shutdown survives on the other replicas', async () => {
  await using nodes = await InProcessNodes.start({ count: 3, voters: [1], config });
  await using client = new Client({ brokers: nodes.address(1) });
  const topic = 'orders';
  await client.admin().createTopic({ name: topic, assignments: [IDS] });
  const producer = client.producer();
  const values = ['a', 'b', 'c'];
  for (const value of values) await producer.send({ topic, value });
  const path = join(nodes.node(1).services.logs.get({ topic, partition: 0 })!.directory, `${'0'.repeat(20)}.log`);
  for (const id of [3, 2, 1]) await nodes.stop(id);
  const bytes = readFileSync(path);
  // The batches have equal sizes. One flipped bit turns the last base offset from 2 into 0.
  bytes.writeBigInt64BE(0n, (bytes.length / values.length) * 2);
  writeFileSync(path, bytes);
  await nodes.start(...IDS);
  assert.equal(Number((await producer.send({ topic, value: 'd' })).offset), 3);
  assert.deepEqual(await valuesOf(client, topic), [...values, 'd']);
});
