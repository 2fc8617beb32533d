import assert from 'node:assert/strict';
import { after, before, beforeEach, describe, test } from 'node:test';
import { listTransactions } from '../client/admin/transactions.ts';
import { string } from '../client/base/serializers.ts';
import { Cluster } from '../client/cluster/cluster.ts';
import { startCluster, type TestCluster } from './test-cluster.ts';
import { until } from './until.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

const LAYOUTS = {
  'one broker': {},
  'three secured brokers': { brokers: 3, tls: true, users: { ada: 'secret' } },
};

for (const [layout, options] of Object.entries(LAYOUTS)) {
  describe(`advanceTime with ${layout}`, { concurrency: 1 }, () => {
    let cluster: TestCluster;
    before(async () => {
      cluster = await startCluster(options);
    });
    beforeEach(() => cluster.reset());
    after(() => cluster.close());

    const values = async (topic: string) => (await cluster.records(topic)).map(({ value }) => value);
    const createTopic = async (name: string, configs: Record<string, string>) => {
      const client = cluster.client();
      const [outcome] = await client.admin().createTopics([{ name, partitions: 1, configs }]);
      assert.ok(outcome!.ok);
      const producer = client.producer({ key: string, value: string });
      return (key: string, value: string, headers = {}) => producer.send({ topic: name, key, value, headers });
    };

    test("a delay is measured from the cluster's time, even after the clock is advanced", async () => {
      const queue = cluster.client().queue<string>('reminders');
      for (const jumpMs of [0, 40 * DAY, 400 * DAY]) {
        await cluster.advanceTime(jumpMs);
        const added = [
          await queue.add('alone', { delayMs: DAY }),
          ...(await queue.addAll([{ value: 'with an id', id: `id${jumpMs}`, delayMs: DAY }])),
        ];
        const states = () => Promise.all(added.map(async ({ id }) => (await queue.get(id))?.state));
        assert.equal((await queue.get(added[0]!.id))?.uid, added[0]!.uid);
        await cluster.advanceTime(DAY - MINUTE);
        assert.deepEqual(await states(), ['delayed', 'delayed']);
        await cluster.advanceTime(MINUTE);
        assert.deepEqual(await states(), ['waiting', 'waiting']);
      }
    });

    test('a retry backoff ends, and a running job keeps its lock', async () => {
      const queue = cluster.client().queue<string>('mails');
      const calls: string[] = [];
      const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
      const failing = await queue.add('failing', { attempts: 2, backoff: HOUR });
      const slow = await queue.add('slow');
      const handler = async ({ value }: { value: string }) => {
        calls.push(value);
        if (value === 'slow') await finished;
        else if (calls.length <= 2) throw new Error('not yet');
        return 'sent';
      };
      void queue.process(handler, { concurrency: 2, onError: () => undefined });
      const isPaused = async () => (await queue.get(failing.id))?.state === 'retrying' && calls.length === 2;
      await until(async () => ((await isPaused()) ? undefined : 'no pause'), { timeoutMs: 30_000 });
      await cluster.advanceTime(40 * DAY);
      assert.equal(await queue.result(failing.id), 'sent');
      finish();
      assert.equal(await queue.result(slow.id), 'sent');
      assert.deepEqual(calls.sort(), ['failing', 'failing', 'slow']);
    });

    test('a schedule adds a job for each scheduled time', async () => {
      const queue = cluster.client().queue<string>('reports');
      await cluster.advanceTime(3 * DAY);
      await queue.schedule('daily', { cron: '30 2 * * *' }, 'report');
      await cluster.advanceTime(40 * DAY);
      assert.equal((await queue.counts()).waiting, 40);
      assert.deepEqual(cluster.warnings(), []);
    });

    test('consumers get a delayed record', async () => {
      const send = await createTopic('later', { 'sluice.delayed.delivery.enable': 'true' });
      await send('a', 'soon', { 'sluice-deliver-at': String(Date.now() + HOUR) });
      await send('b', 'late', { 'sluice-deliver-at': String(Date.now() + DAY) });
      await cluster.advanceTime(HOUR);
      assert.deepEqual(await values('later'), ['soon', 'late', 'soon']);
    });

    test('retention counts from the arrival of a record', async () => {
      const send = await createTopic('orders', { 'retention.ms': String(7 * DAY) });
      for (const value of ['first', 'second']) {
        await send('a', value);
        await cluster.advanceTime(7 * DAY - MINUTE);
        assert.deepEqual(await values('orders'), [value]);
        await cluster.advanceTime(MINUTE);
        assert.deepEqual(await values('orders'), []);
      }
    });

    test('a backfilled record is kept for retention.ms from its arrival', async () => {
      await createTopic('history', { 'retention.ms': String(7 * DAY) });
      for (const value of ['first', 'second']) {
        await cluster.produce('history', [{ value, timestamp: Date.now() - 30 * DAY }]);
        await cluster.advanceTime(7 * DAY - MINUTE);
        assert.deepEqual(await values('history'), [value]);
        await cluster.advanceTime(MINUTE);
        assert.deepEqual(await values('history'), []);
      }
    });

    test('retention deletes finished jobs', async () => {
      const queue = cluster.client().queue<string>('mails');
      void queue.process(() => 'sent');
      await queue.result((await queue.add('old')).id);
      assert.equal((await values('mails')).length, 1);
      await cluster.advanceTime(40 * DAY);
      assert.deepEqual(await values('mails'), []);
      assert.equal(await queue.result((await queue.add('new')).id), 'sent');
    });

    test('the active segment is compacted when it is old', async () => {
      const send = await createTopic('prices', { 'cleanup.policy': 'compact', 'max.compaction.lag.ms': String(DAY) });
      await cluster.advanceTime(40 * DAY);
      for (const price of ['1', '2', '3']) await send('lamp', price);
      await cluster.advanceTime(HOUR);
      assert.deepEqual(await values('prices'), ['1', '2', '3']);
      await cluster.advanceTime(DAY);
      assert.deepEqual(await values('prices'), ['3']);
    });

    test('a tombstone expires a day after compaction, even within a single advance', async () => {
      await createTopic('users', { 'cleanup.policy': 'compact' });
      const records = [
        { key: 'a', value: '1' },
        { key: 'a', value: null },
        { key: 'b', value: '2' },
      ];
      await cluster.produce('users', records);
      await cluster.advanceTime(7 * DAY + HOUR);
      assert.deepEqual(await values('users'), [null, '2']);
      await cluster.advanceTime(DAY);
      assert.deepEqual(await values('users'), ['2']);
      await cluster.produce('users', records);
      await cluster.advanceTime(9 * DAY);
      assert.deepEqual(await values('users'), ['2']);
    });

    test('the offsets of a group without members last as long as their topic', async () => {
      await createTopic('orders', {});
      const admin = cluster.client().admin();
      await admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0n }]);
      await cluster.advanceTime(400 * DAY);
      assert.equal((await admin.listGroups()).length, 1);
      assert.deepEqual(
        (await admin.groupOffsets('billing')).map(({ offset }) => offset),
        [0n],
      );
    });

    test('an open transaction is aborted', async (context) => {
      await createTopic('orders', {});
      const client = cluster.client();
      const producer = client.producer({ transactionalId: 'shop', transactionTimeoutMs: MINUTE, value: string });
      const { brokers, ...security } = cluster.clientSettings().sluice;
      const own = new Cluster({ bootstrapServers: brokers, ...security });
      context.after(() => own.close());
      const state = async () => (await listTransactions(own)).map((each) => each.state);
      const seen: string[] = [];
      const work = producer.transaction(async (transaction) => {
        await transaction.send({ topic: 'orders', value: 'lamp' });
        await cluster.advanceTime(MINUTE / 2);
        seen.push(...(await state()));
        await cluster.advanceTime(MINUTE);
        seen.push(...(await state()));
      });
      await assert.rejects(work, { code: 'TRANSACTION_ABORTED' });
      assert.deepEqual(seen, ['Ongoing', 'CompleteAbort']);
    });

    test('a reset restores the clock', async () => {
      await cluster.advanceTime(40 * DAY);
      await cluster.reset();
      const send = await createTopic('events', { 'message.timestamp.type': 'LogAppendTime' });
      assert.ok((await send('a', 'b')).timestamp <= Date.now());
    });

    test('rejects an argument that is not a duration', async () => {
      for (const ms of [-1, Number.NaN, Infinity, '1h']) {
        await assert.rejects(cluster.advanceTime(ms as number), { code: 'INVALID_ARGUMENT' });
      }
    });
  });
}

test('offsets expire if offsets.retention.minutes is set', async () => {
  await using cluster = await startCluster({ config: { 'offsets.retention.minutes': 10_080 }, topics: ['orders'] });
  const admin = cluster.client().admin();
  await admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0n }]);
  await cluster.advanceTime(6 * DAY);
  assert.equal((await admin.listGroups()).length, 1);
  await cluster.advanceTime(DAY);
  assert.deepEqual(await admin.listGroups(), []);
});
