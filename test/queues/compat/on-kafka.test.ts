/** Sluice's queues and share consumers work with Apache Kafka, and refuse the options that it lacks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, type SluiceError } from '../../../src/index.ts';
import { QUEUE_BROKER_SETTINGS, QUEUE_SCENARIOS, until } from '../../harness/clients/queue-scenarios.ts';
import { startApacheKafka } from '../../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../../harness/kafka/kafka-jars.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';

test('the queue client works with Apache Kafka, and rejects Sluice-only features with NEEDS_SLUICE', {
  concurrency: 3,
}, async (context) => {
  const classPath = requireToolchain(context, await kafkaClassPath());
  if (classPath === undefined) return;
  const settings = { ...QUEUE_BROKER_SETTINGS, 'transaction.state.log.num.partitions': '1' };
  const kafka = await startApacheKafka({ classPath, settings });
  context.after(() => kafka.remove());
  const brokers = kafka.bootstrap;

  const scenarios = Object.entries(QUEUE_SCENARIOS).map(([title, run], index) =>
    context.test(title, { timeout: 90_000 }, async () => {
      await using client = new Client({ brokers });
      await using other = new Client({ brokers });
      await run({ client, other, name: `queue-${index}`, isSluice: false });
    }),
  );
  await Promise.all(scenarios);

  await context.test('a new share group starts at the earliest offset without a config', async () => {
    await using client = new Client({ brokers });
    await client.admin().createTopic({ name: 'backlog', partitions: 1 });
    await client.producer().send({ topic: 'backlog', value: 'old' });
    const consumer = client.shareConsumer({ groupId: 'backlog-readers', topics: ['backlog'] });
    const [record] = await consumer.receive({ signal: AbortSignal.timeout(60_000) });
    assert.deepEqual([String(record.value), await record.accept()], ['old', true]);
  });

  await context.test("a worker logs a job that reaches the group's delivery limit", async () => {
    const lines: string[] = [];
    await using client = new Client({ brokers, logger: { warn: (line) => lines.push(line) } });
    const queue = client.queue<string>('dying');
    await queue.add('bad');
    const working = queue.process(() => Promise.reject(new Error('the mailbox is full')));
    const dead = () => lines.filter((line) => line.includes('is dead'));
    await until('the job is dead', () => dead().length > 0);
    await Promise.all([queue.close(), working]);
    assert.deepEqual(dead(), ['job 0-0 of queue dying is dead after attempt 5: the mailbox is full']);
  });

  await context.test('sluice queues shows what Kafka reports, and marks the other columns as unavailable', async () => {
    await using client = new Client({ brokers });
    const sluice = new SluiceCommand({ brokers });
    const output = (line: string) => sluice.output(line.split(' '));
    const described = () =>
      client
        .admin()
        .describeQueue('watched')
        .catch(() => undefined);
    const queue = client.queue<string>('watched');
    const stop = new AbortController();
    const working = queue.process((job) => job.reject(), { signal: stop.signal });
    await queue.add('bad');
    await until('the job is dead', async () => (await described())?.dead === 1);
    stop.abort();
    await working;
    assert.match(await output('queues dead-letters watched'), /^0-0 .*"bad"$/m);
    assert.equal(await output('queues redrive watched'), 'Sent 1 dead letter again.\n');
    await until('it waits again', async () => (await described())?.unfinished === 1);
    const { stdout, stderr } = await sluice.run(['queues', 'list']);
    assert.match(stdout, /^watched +1 +- +- +- +- +- +0 +- +0$/m);
    assert.match(stderr, /Apache Kafka reports only/);
    await output('groups reset-offsets watched --all-topics --to-latest --execute');
    assert.equal((await described())?.partitions[0]?.startOffset, 2n);
    await output('groups delete-offsets watched --topic watched --execute');
    assert.deepEqual((await described())?.partitions, []);
  });

  await context.test(
    "a consumer's dead letters do not expire, and neither does the progress of their redrive",
    async () => {
      await using client = new Client({ brokers, logger: { warn: () => undefined } });
      const admin = client.admin();
      await client.producer().send({ topic: 'orders', value: 'lamp' });
      const consumer = client.consumer({ groupId: 'shipping', topics: ['orders'], until: 'end' });
      await consumer.run(() => assert.fail('no stock'), { retries: 0, deadLetterTopic: 'failed' });
      await consumer.close();
      const [topic] = await admin.describeConfigs([{ type: 'topic', name: 'failed', options: ['retention.ms'] }]);
      assert.equal(topic!.ok && topic.entries[0]!.value, '-1');
      assert.equal((await admin.listDeadLetters('shipping', { topic: 'failed' })).letters[0]?.reason, 'no stock');
      for (const count of [1, 0])
        assert.equal((await admin.redriveDeadLetters({ group: 'shipping', topic: 'failed' })).sent, count);
      // Only version 1 of the stored value has an expiry time, which comes last.
      let stored: Buffer | undefined;
      for await (const { key, value } of client.consumer({ topics: ['__consumer_offsets'], until: 'end' }))
        if (key?.includes('shipping.redrive') && key.includes('failed')) stored = value!;
      assert.equal(stored!.readInt16BE(0), 1);
      assert.ok(new Date(Number(stored!.readBigInt64BE(stored!.length - 8))).getFullYear() > 2100);
    },
  );

  await context.test('options that require a Sluice broker fail with an error that names them', async () => {
    await using client = new Client({ brokers });
    const needs = (option: string) => ({ code: 'NEEDS_SLUICE', message: new RegExp(`^${option} requires Sluice`) });
    const idle = (): void => undefined;
    await assert.rejects(client.queue('later', { backoff: 100 }).process(idle), needs('backoff'));
    await assert.rejects(client.queue('later', { order: 'key' }).process(idle), needs('order'));
    const queue = client.queue<number>('later');
    await assert.rejects(queue.add(1, { delayMs: 100 }), needs('delayMs'));
    await assert.rejects(queue.addAll([{ value: 2 }, { value: 3, at: new Date() }]), needs('at'));
    for (const each of [queue, client.queue<number>('later', { setup: false })]) {
      for (const [name, value] of Object.entries({ id: 'a', priority: 1, attempts: 2, backoff: 5 })) {
        await assert.rejects(each.addAll([{ value: 1 }, { value: 2, [name]: value }]), needs(name));
      }
      for (const call of ['get', 'cancel', 'result', 'unschedule', 'schedules', 'pause', 'resume'] as const) {
        await assert.rejects(each[call]('a'), needs(call));
      }
      await assert.rejects(each.list({ state: 'done' }), needs('list'));
      await assert.rejects(each.schedule('a', { everyMs: 1000 }, 1), needs('schedule'));
    }
    await assert.rejects(client.queue('later', { keepIdsMs: 1 }).add(1), needs('keepIdsMs'));
    await assert.rejects(
      client.queue('later', { rateLimit: { max: 1, perMs: 1000 } }).process(idle),
      needs('rateLimit'),
    );
    assert.equal((await queue.add(4, { name: 'retried' })).id, '0-0');
    const errors: SluiceError[] = [];
    const onError = (error: unknown): number => errors.push(error as SluiceError);
    const working = queue.process({ retried: (job) => job.retry({ delayMs: 100 }) }, { onError });
    await until('the handler has failed', () => errors.length > 0);
    await Promise.all([queue.close(), working]);
    assert.equal(errors[0]!.code, 'NEEDS_SLUICE');
  });
});
