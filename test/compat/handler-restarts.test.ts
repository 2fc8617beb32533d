/** These restarts depend on the order in which a coordinator applies plain and transactional commits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { Client, string } from '../../src/index.ts';
import { startApacheKafka } from '../harness/kafka/apache-kafka.ts';
import { kafkaClassPath } from '../harness/kafka/kafka-jars.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const PATIENCE = { timeoutMs: 90_000 };

const BROKERS = {
  Sluice: () => startSluice({ brokers: 3 }),
  async 'Apache Kafka'(context) {
    const classPath = requireToolchain(context, await kafkaClassPath());
    return classPath && startApacheKafka({ classPath });
  },
};

/** Writes an invoice for each order in a transaction, and then calls `afterCommit`. */
function startService(brokers: string, topic: string, afterCommit: (value: string) => void) {
  const client = new Client({ brokers, logger: { warn: () => undefined } });
  const producer = client.producer({ transactionalId: topic });
  const consumer = client.consumer({
    groupId: topic,
    topics: [topic],
    offsetReset: 'latest',
    autoCommit: false,
    value: string,
  });
  const handle = async ({ value }) => {
    await producer.transaction(async (transaction) => {
      await transaction.send({ topic: 'invoices', value });
      await transaction.commitOffsets(consumer);
    });
    afterCommit(value);
  };
  const running = consumer.run(handle, { concurrency: 2, classifyError: () => 'transient' });
  return {
    whenReady: () =>
      eventually(
        async () => assert.deepEqual([consumer.health().state, consumer.assignment.length], ['idle', 2]),
        PATIENCE,
      ),
    running,
    stop: () => client.close(),
  };
}

for (const [name, start] of Object.entries(BROKERS)) {
  test(`${name}: a restart at the latest offset skips neither a quiet partition nor work that failed after a commit`, async (context) => {
    const broker = await start(context);
    if (broker === undefined) return;
    context.after(() => broker.remove());
    await using client = new Client({ brokers: broker.bootstrap });
    // The other brokers may still be starting.
    await eventually(() => client.admin().createTopic({ name: 'orders', partitions: 2 }));
    await client.admin().createTopic({ name: 'invoices' });
    const send = (partition: number, value: string) => client.producer().send({ topic: 'orders', partition, value });

    const seen = [];
    const first = startService(broker.bootstrap, 'orders', (value) => {
      seen.push(value);
      if (value === 'failing') throw new Error('the database is down');
    });
    await first.whenReady();
    const ended = assert.rejects(first.running, { code: 'FAILED_AFTER_COMMIT', message: /has moved back/ });
    await send(0, 'done');
    await send(0, 'failing');
    await ended;
    assert.deepEqual(seen, ['done', 'failing']);
    await first.stop();

    await send(1, 'quiet');
    const rows = [];
    const second = startService(broker.bootstrap, 'orders', (value) => rows.push(value));
    await eventually(async () => assert.deepEqual(rows.toSorted(), ['failing', 'quiet']), PATIENCE).finally(
      second.stop,
    );
    await second.running;
  });
}
