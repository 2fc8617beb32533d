/** Sluice's queues and share consumers work with Apache Kafka, and refuse the options that it lacks. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, type SluiceError } from '../../src/index.ts';
import { QUEUE_BROKER_SETTINGS, QUEUE_SCENARIOS, until } from '../harness/clients/queue-scenarios.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

test('queues on Apache Kafka', { concurrency: 3 }, async (context) => {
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

  await context.test('options that need Sluice are errors that name them', async () => {
    await using client = new Client({ brokers });
    const needs = (option: string) => ({ code: 'NEEDS_SLUICE', message: new RegExp(`^${option} needs Sluice`) });
    const idle = (): void => undefined;
    await assert.rejects(client.queue('later', { backoff: 100 }).process(idle), needs('backoff'));
    await assert.rejects(client.queue('later', { order: 'key' }).process(idle), needs('order'));
    const queue = client.queue<number>('later');
    await assert.rejects(queue.add(1, { delayMs: 100 }), needs('delayMs'));
    await assert.rejects(queue.addAll([{ value: 2 }, { value: 3, at: new Date() }]), needs('at'));
    assert.equal((await queue.add(4)).id, '0-0');
    const errors: SluiceError[] = [];
    const onError = (error: unknown): number => errors.push(error as SluiceError);
    const working = queue.process((job) => job.retry({ delayMs: 100 }), { onError });
    await until('the handler has failed', () => errors.length > 0);
    await Promise.all([queue.close(), working]);
    assert.equal(errors[0]!.code, 'NEEDS_SLUICE');
  });
});
