/** `consumer.run` with order by key, on Sluice and on Apache Kafka, while members join and leave. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../src/common/base/until.test-support.ts';
import { Client, type ConsumerOptions, string } from '../../src/index.ts';
import { startTarget, targetClassPath } from '../harness/clients/target.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const RECORDS = 3000;
const KEYS = 40;
const SETTINGS = {
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.heartbeat.interval.ms': '100',
  'group.consumer.min.heartbeat.interval.ms': '100',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
};
const GROUPS: Readonly<Record<string, ConsumerOptions>> = {
  eager: { heartbeatIntervalMs: 100 },
  cooperative: { heartbeatIntervalMs: 100, assignors: ['cooperative-sticky'] },
  'kip-848': { groupProtocol: 'consumer' },
};

for (const target of ['sluice', 'kafka'] as const) {
  test(`each key is processed once and in order on ${target}`, async (context) => {
    if (target === 'kafka' && requireToolchain(context, await targetClassPath(target)) === undefined) return;
    const broker = await startTarget({ settings: SETTINGS }, target);
    const client = new Client({ brokers: broker.bootstrap });
    context.after(() => client.close().finally(() => broker.remove()));
    await client.admin().createTopic({ name: 'orders', partitions: 2, replicationFactor: 1 });
    const expected = new Map<string, string[]>();
    const records = Array.from({ length: RECORDS }, (_, index) => {
      const record = { topic: 'orders', key: `${(index * index + (index >> 2)) % KEYS}`, value: `${index}` };
      expected.set(record.key, [...(expected.get(record.key) ?? []), record.value]);
      return record;
    });
    await client.producer().sendAll(records);

    for (const [groupId, options] of Object.entries(GROUPS)) {
      await context.test(groupId, async () => {
        const seen = new Map<string, string[]>();
        let [done, running, maxRunning] = [0, 0, 0];
        const join = () => {
          const reading = { groupId, topics: ['orders'], offsetReset: 'earliest', key: string, value: string } as const;
          const consumer = client.consumer({ ...reading, ...options });
          const ended = consumer.run(
            async ({ key, value }) => {
              maxRunning = Math.max(maxRunning, ++running);
              await sleep(Number(value) % 17);
              seen.set(key!, [...(seen.get(key!) ?? []), value!]);
              running--;
              done++;
            },
            { order: 'key', concurrency: 8 },
          );
          return () => Promise.all([consumer.close(), ended]);
        };
        const members = [join()];
        for (let share = 1; share < 6; share++) {
          await until(() => done >= (share * RECORDS) / 6);
          members.push(join());
          if (members.length > 2) await members.shift()!();
        }
        await until(() => done >= RECORDS);
        await Promise.all(members.map((close) => close()));
        assert.deepEqual(seen, expected);
        assert.ok(maxRunning >= 8, `${maxRunning} at once`);
        const offsets = await client.admin().groupOffsets(groupId);
        assert.equal(
          offsets.reduce((sum, { offset }) => sum + Number(offset), 0),
          RECORDS,
        );
      });
    }
  });
}
