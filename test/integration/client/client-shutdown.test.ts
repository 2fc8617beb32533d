/** A client closes its consumers, workers, producers and transactions in one sequence. Workers report their health. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../src/common/base/until.test-support.ts';
import { Client, type EmbeddedBroker, startBroker, string } from '../../../src/index.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';

const CONFIG = {
  ...QUEUE_BROKER_SETTINGS,
  'group.initial.rebalance.delay.ms': 0,
  'transaction.state.log.num.partitions': 1,
};
const LONG = { timeoutMs: 60_000 };
const FOREVER = new Promise<never>(() => undefined);

let broker: EmbeddedBroker;
let observer: Client;
const connect = (to = broker): Client => new Client({ brokers: to.bootstrapServers });
const reading = (topic: string) =>
  ({ groupId: topic, topics: [topic], offsetReset: 'earliest', value: string }) as const;
const committed = async (group: string) => (await observer.admin().groupOffsets(group))[0]?.offset;
const valuesOf = async (topic: string) => (await broker.records(topic)).map(({ value }) => value).sort();

before(async () => {
  broker = await startBroker({ host: '127.0.0.1', config: CONFIG });
  observer = connect();
});
after(() => observer?.close().finally(broker.close));

async function fill(topic: string, client = observer): Promise<void> {
  await client.producer().sendAll(['a', 'b'].map((value) => ({ topic, value })));
}

test('handlers can use producers and queues while the client closes, and take no further work', async () => {
  await Promise.all([fill('orders'), fill('shared')]);
  await observer
    .admin()
    .alterConfigs([{ type: 'group', name: 'shared', set: { 'share.auto.offset.reset': 'earliest' } }]);
  const client = connect();
  const producer = client.producer({ lingerMs: 60_000 });
  const closing = new AbortController();
  let started = 0;
  const work = async (value: string): Promise<void> => {
    started++;
    await once(closing.signal, 'abort');
    await sleep(100);
    await client.queue('follow-ups').add(value);
    producer.write({ topic: 'results', value });
  };
  const onRevoked = (): void => void producer.write({ topic: 'results', value: 'revoked' });
  const jobs = client.queue('jobs');
  const [first, second] = await jobs.addAll([{ value: 1 }, { value: 2 }]);
  const loops = [
    client.consumer({ ...reading('orders'), onRevoked }).run(() => work('record')),
    jobs.process(() => work('job')),
  ];
  const share = async (): Promise<void> => {
    for await (const record of client.shareConsumer({ groupId: 'shared', topics: ['shared'] })) {
      await work('shared');
      record.accept();
    }
  };
  loops.push(share());
  await until(() => started === 3);
  const closed = [client.close(LONG), client.close()];
  closing.abort();
  await Promise.all([...closed, ...loops]);
  assert.deepEqual(await valuesOf('results'), ['job', 'record', 'revoked', 'shared']);
  assert.equal((await valuesOf('follow-ups')).length, 3);
  assert.equal(await committed('orders'), 1n);
  const states = await Promise.all(
    [first!, second!].map(async ({ id }) => (await observer.queue('jobs').get(id))?.state),
  );
  assert.deepEqual(states, ['done', 'waiting']);
});

test("a record is not committed if its handler's writes cannot be flushed", async (context) => {
  await fill('unflushed');
  const client = connect();
  const producer = client.producer();
  context.after(broker.addFault({ requests: 'Produce', error: 'NOT_ENOUGH_REPLICAS' }));
  let closed: Promise<void> | undefined;
  const consumer = client.consumer({ ...reading('unflushed'), autoCommitIntervalMs: 600_000 });
  await consumer.run(() => {
    producer.write({ topic: 'unflushed', value: 'lost' });
    closed = assert.rejects(client.close({ timeoutMs: 300 }), { code: 'DELIVERY_TIMED_OUT' });
  });
  await Promise.all([consumer.close(), closed]);
  assert.equal(await committed('unflushed'), undefined);
});

test('close abandons handlers that are waiting for it once its timeout expires', async () => {
  await fill('impatient');
  const client = connect();
  const jobs = client.queue('impatient-jobs');
  await jobs.add(1);
  let signal: AbortSignal | undefined;
  const working = jobs.process((job) => {
    signal = job.signal;
    return FOREVER;
  });
  await until(() => signal !== undefined);
  await client.consumer(reading('impatient')).run(() => client.close({ timeoutMs: 300 }));
  await Promise.all([client.close(), working]);
  assert.equal(signal?.aborted, true);
  assert.equal((await committed('impatient')) ?? 0n, 0n);
});

for (const closer of ['client', 'producer'] as const) {
  test(`an open transaction commits while its ${closer} closes`, async () => {
    const client = connect();
    const topic = `invoices-${closer}`;
    const producer = client.producer({ transactionalId: topic });
    let closed: Promise<void> | undefined;
    await producer.transaction(async (transaction) => {
      closed = { client, producer }[closer].close(LONG);
      await sleep(50);
      await transaction.send({ topic, value: 'a' });
    });
    await Promise.all([closed, client.close()]);
    assert.equal((await broker.waitForRecords(topic, LONG)).length, 1);
  });
}

test('a transaction that outlasts the close timeout is aborted, so it blocks no consumer', async () => {
  await using client = connect();
  const producer = client.producer({ transactionalId: 'endless', transactionTimeoutMs: 600_000 });
  const ended = producer.transaction(async (transaction) => {
    await transaction.send({ topic: 'endless', value: 'aborted' });
    await producer.close({ timeoutMs: 1500 });
  });
  await assert.rejects(ended, { code: 'TRANSACTION_ABORTED' });
  await observer.producer().send({ topic: 'endless', value: 'later' });
  assert.equal((await broker.waitForRecords('endless', LONG))[0]?.value, 'later');
});

test('a worker reports when it is starting, waiting, working, stuck and closed', async () => {
  await using client = connect();
  const jobs = client.queue('probed');
  assert.equal(jobs.health().state, 'starting');
  void jobs.process(() => FOREVER);
  await until(() => jobs.health().assignedPartitions === 1);
  assert.deepEqual([jobs.health().ok, jobs.health().state], [true, 'idle']);
  await jobs.add(1);
  await until(() => jobs.health().state === 'working');
  await until(() => !jobs.health({ stuckAfterMs: 20 }).ok);
  assert.match(jobs.health({ stuckAfterMs: 20 }).reason, /^job 0-0 has been running for/);
  await jobs.close({ timeoutMs: 0 });
  assert.equal(jobs.health().state, 'closed');
});

test('a consumer and a worker are not ready while their broker is down, then recover and can close', async (context) => {
  const own = await startBroker({ host: '127.0.0.1', config: CONFIG, topics: ['outage'] });
  context.after(own.close);
  const client = connect(own);
  const parts = [client.consumer(reading('outage')), client.queue('outage-jobs')] as const;
  const loops = [parts[0].run(() => undefined), parts[1].process(() => undefined)];
  await until(() => parts.every((each) => each.health().ok));
  await own.stop();
  await until(() => parts.every((each) => each.health().state === 'disconnected'));
  await own.start();
  await until(() => parts.every((each) => each.health().ok));
  await own.stop();
  await Promise.all([client.close({ timeoutMs: 200 }), ...loops]);
});
