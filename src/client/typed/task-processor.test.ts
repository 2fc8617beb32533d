/** Error classification and batches, through the public consumer on simulated time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { consumerGroupHeartbeat } from '../../common/protocol/apis/consumer-group-heartbeat.ts';
import { FetchedBatch } from '../consumer/fetching/fetched-batch.ts';
import { DeadLetterWriter } from '../consumer/handlers/dead-letter-writer.ts';
import { SimulatedConsumers, TOPIC } from './simulated-consumers.test-support.ts';

const classifyError = ({ message }) => ({ down: 'transient', poison: 'permanent' })[message];
const OPTIONS = { classifyError, deadLetterTopic: 'failed' };
const numbers = (length: number, from = 0): string[] => Array.from({ length }, (_, index) => String(from + index));
const valuesOf = (records): string[] => records.map(({ value }) => value);

function fail(message: string): never {
  throw new Error(message);
}

function setUp(context: TestContext, partitions: string[][], options = {}) {
  const [letters, lines]: string[][] = [[], []];
  const world = new SimulatedConsumers(partitions.length, {
    warn: (line) => lines.push(line),
    info: (line) => lines.push(line),
  });
  world.brokers.topics.push({ name: 'failed', topicId: 'c8tRS7h4TJ2Vt43Dp85v2A', partitions: [] });
  for (const [index, values] of partitions.entries()) if (values.length > 0) world.logs.append(TOPIC, index, values);
  context.mock.method(DeadLetterWriter.prototype, 'write', async ({ value }) => void letters.push(value));
  const consumer = world.consumer(options);
  context.after(() => world.timeOf(consumer.close()));
  return { world, consumer, letters, lines };
}

test('a permanent error is not retried, and transient errors do not use up retries', async (context) => {
  const { world, consumer, letters } = setUp(context, [['a', 'b', 'c']], { until: 'end' });
  const errors = { a: ['poison', 'unused'], b: ['down', 'down', 'down', 'other'], c: ['other', 'other', 'unused'] };
  await world.timeOf(
    consumer.run(({ value }) => errors[value].length > 0 && fail(errors[value].shift()), { ...OPTIONS, retries: 1 }),
  );
  assert.deepEqual([letters, errors], [['a', 'c'], { a: ['unused'], b: [], c: ['unused'] }]);
});

for (const options of [OPTIONS, { retries: Infinity, deadLetterTopic: 'failed' }]) {
  test(`with ${Object.keys(options)[0]}, a failing handler is retried with backoff and reported by health() until it recovers`, async (context) => {
    const { world, consumer, letters, lines } = setUp(context, [numbers(300)], { maxPollIntervalMs: 10_000 });
    let [calls, done, isDown] = [0, 0, true];
    void consumer.run(() => (++calls && isDown ? fail('down') : done++), {
      ...options,
      concurrency: 100,
      order: 'key',
    });
    await world.until(() => calls > 0);
    assert.equal(consumer.health().state, 'working');
    await world.brokers.pass(70_000);
    assert.ok(calls > 160 && calls < 175, `${calls} calls`);
    const { ok, state, reason } = consumer.health();
    assert.deepEqual([ok, state, world.group.left, world.committed()], [false, 'retrying', 0, 0]);
    assert.match(reason, /failing \(down\) at offset 0 of orders-0 for 70/);
    isDown = false;
    await world.brokers.pass(2000);
    assert.deepEqual([done, letters, consumer.health().state], [300, [], 'idle']);
    assert.match(lines.join('\n'), /^partitions assigned in group g: orders-0\nthe handler failed.*has recovered/s);
  });
}

for (const method of ['run', 'runBatches']) {
  test(`infinite retries in ${method} do not block a seek, a rebalance or close()`, async (context) => {
    const { world, consumer } = setUp(context, [numbers(3)], { heartbeatIntervalMs: 500 });
    let last: unknown;
    const running = consumer[method]((input) => {
      last = [input].flat()[0].value;
      fail('down');
    }, OPTIONS);
    await world.brokers.pass(16_000);
    consumer.seek({ topic: TOPIC, partition: 0 }, 1);
    await world.brokers.pass(200);
    assert.equal(last, '1');
    assert.equal(consumer.health().state, 'retrying');
    assert.match(consumer.health().reason, method === 'run' ? /offset 1 of/ : /offsets 1 to 2 of/);
    await world.brokers.pass(16_000);
    const { generation } = world.group;
    world.group.revokesNext = true;
    await world.brokers.pass(700);
    assert.equal(world.group.generation, generation + 1);
    assert.equal(consumer.health().state, 'retrying');
    await world.brokers.pass(16_000);
    assert.ok((await world.timeOf(Promise.all([consumer.close(), running]))) < 200);
    assert.equal(world.committed(), 1);
  });

  test(`infinite retries in ${method} stop when the consumer or another partition fails`, async (context) => {
    const stop = new AbortController();
    const { world, consumer } = setUp(context, [['down'], ['poison']], { signal: stop.signal });
    const handler = (input) => world.sleep(100).then(() => fail([input].flat()[0].value));
    await assert.rejects(world.timeOf(consumer[method](handler, { classifyError, concurrency: 2 })), /poison/);
    void world.sleep(3000).then(() => stop.abort());
    await assert.rejects(world.timeOf(consumer[method](handler, { retries: Infinity })), { code: 'ABORTED' });
  });
}

test("a partition can be revoked even if another partition's infinite retries occupy every handler", async (context) => {
  let isRevoked = false;
  const onRevoked = () => {
    isRevoked = true;
  };
  const { world, consumer } = setUp(context, [['a:1', 'a:2', 'b:1'], []], { groupProtocol: 'consumer', onRevoked });
  const first = [{ topic: TOPIC, partition: 0 }];
  const handler = ({ partition, value }) =>
    partition === 1 ? fail('down') : value === 'b:1' ? consumer.pause(first) : world.sleep(100);
  void consumer.run(handler, { ...OPTIONS, order: 'key', concurrency: 2 });
  await world.until(() => consumer.paused.length > 0);
  world.logs.append(TOPIC, 1, numbers(2));
  await world.brokers.pass(3000);
  consumer.resume();
  const assignment = { topicPartitions: [{ topicId: world.brokers.topics[0]!.topicId, partitions: [1] }] };
  world.brokers.serve(consumerGroupHeartbeat, ({ memberId, memberEpoch }) => ({
    errorCode: 0,
    memberId,
    memberEpoch,
    heartbeatIntervalMs: 1000,
    assignment,
  }));
  await world.brokers.pass(2000);
  assert.deepEqual([isRevoked, world.committed()], [true, 1]);
});

test('an error classifier that throws or returns an invalid value stops the consumer loop without dead-lettering the record', async (context) => {
  const { world, consumer, letters } = setUp(context, [['a']]);
  for (const broken of [() => fail('bug'), () => false, async () => 'transient']) {
    const running = consumer.run(() => fail('down'), { ...OPTIONS, classifyError: broken });
    await assert.rejects(world.timeOf(running), /classifyError (threw|returned).*: down/);
  }
  assert.deepEqual(letters, []);
});

test('a batch is dispatched at maxRecords or after maxWaitMs, and does not block other partitions while it fills', async (context) => {
  const { world, consumer } = setUp(context, [numbers(4), []]);
  const calls: string[] = [];
  void consumer.runBatches((records) => calls.push(valuesOf(records).join('')), { maxRecords: 3, maxWaitMs: 5000 });
  for (const [partition, value] of [
    [1, 'a'],
    [0, '4'],
    [1, 'b'],
    [1, 'c'],
  ] as const) {
    world.logs.append(TOPIC, partition, [value]);
    await world.brokers.pass(700);
  }
  assert.deepEqual(calls, ['012', 'abc']);
  await world.brokers.pass(3000);
  world.logs.append(TOPIC, 0, ['still filling']);
  await world.brokers.pass(700);
  await world.timeOf(consumer.close());
  assert.deepEqual([calls, world.committed(0), world.committed(1)], [['012', 'abc', '34'], 5, 3]);
});

test('a batch stops growing at partitionMaxBytes, and does not wait at the end of the log', async (context) => {
  const { world, consumer } = setUp(context, [[]], { partitionMaxBytes: 2000, until: 'end' });
  for (let count = 0; count < 7; count++) world.logs.append(TOPIC, 0, ['x'.repeat(1000)]);
  const sizes: number[] = [];
  assert.ok((await world.timeOf(consumer.runBatches(({ length }) => sizes.push(length), { maxWaitMs: 9000 }))) < 2000);
  assert.deepEqual(sizes, [3, 3, 1]);
});

for (const [message, maxCalls] of [
  ['poison', 19],
  ['unclassified', 29],
] as const) {
  test(`only the ${message} record of a batch is dead-lettered, even if the handler changes its input`, async (context) => {
    const { world, consumer, letters } = setUp(context, [numbers(200)], { until: 'end' });
    world.logs.append(TOPIC, 0, numbers(300, 200));
    const stored: string[] = [];
    let calls = 0;
    const handler = (records) => {
      const values = valuesOf(records);
      for (const { rawValue } of records.splice(0)) rawValue.fill(0);
      calls++;
      stored.push(...(values.includes('201') ? fail(message) : values));
    };
    await world.timeOf(consumer.runBatches(handler, OPTIONS));
    await world.timeOf(consumer.close());
    assert.deepEqual([letters, stored, world.committed()], [['201'], numbers(500).toSpliced(201, 1), 500]);
    assert.ok(calls <= maxCalls, `${calls} calls`);
  });
}

test('commits within a split batch stop at the poison record, where the next run starts', async (context) => {
  const { world, consumer } = setUp(context, [numbers(4)], { until: 'end', autoCommit: false });
  world.logs.append(TOPIC, 0, numbers(4, 4));
  const handler = (records) => (valuesOf(records).includes('3') ? fail('poison') : consumer.commit());
  await assert.rejects(world.timeOf(consumer.runBatches(handler, { classifyError })), /poison/);
  assert.equal(world.committed(), 3);
  const rest: string[] = [];
  await world.timeOf(consumer.runBatches((records) => rest.push(...valuesOf(records))));
  assert.deepEqual(rest, numbers(5, 3));
});

test('close right after an outage retries an overtaken record at once, so that nothing runs twice', async (context) => {
  const { world, consumer } = setUp(context, [['a:1']]);
  let isDown = true;
  void consumer.run(() => isDown && fail('down'), { ...OPTIONS, order: 'key', concurrency: 2, retryBackoffMs: 10_000 });
  await world.brokers.pass(3000);
  isDown = false;
  world.logs.append(TOPIC, 0, ['b:1']);
  await world.brokers.pass(500);
  assert.ok((await world.timeOf(consumer.close())) < 200);
  assert.equal(world.committed(), 2);
});

test('health() reports an outage throughout a rebalance, until the record is processed', async (context) => {
  const { world, consumer } = setUp(context, [['a']], { heartbeatIntervalMs: 500 });
  let isDown = true;
  const states = new Set();
  const probe = () => states.add(consumer.health().state);
  void consumer.run(() => probe() && isDown && fail('down'), OPTIONS);
  await world.brokers.pass(16_000);
  states.clear();
  const { generation } = world.group;
  world.group.revokesNext = true;
  for (let ms = 0; ms < 700; ms++) await world.brokers.pass(1).then(probe);
  assert.deepEqual([world.group.generation, [...states]], [generation + 1, ['retrying']]);
  isDown = false;
  await world.brokers.pass(2000);
  assert.equal(consumer.health().state, 'idle');
});

test('a single transient failure long after a skipped one does not fail health()', async (context) => {
  const { world, consumer } = setUp(context, [['a']]);
  void consumer.run(() => fail('down'), OPTIONS);
  await world.brokers.pass(1000);
  consumer.seek({ topic: TOPIC, partition: 0 }, 1);
  await world.brokers.pass(70_000);
  world.logs.append(TOPIC, 0, ['b']);
  await world.brokers.pass(1000);
  assert.equal(consumer.health().state, 'working');
});

test('with manual commits, the batches after a poison record are decoded only once', async (context) => {
  const { world, consumer, letters } = setUp(context, [numbers(1000)], { until: 'end', autoCommit: false });
  const decode = context.mock.method(FetchedBatch.prototype, 'cursor');
  const counts = [];
  const handler = async (records) => {
    if (valuesOf(records).includes('3')) fail('poison');
    if (records[0].offset >= 10) counts.push(decode.mock.callCount());
    await consumer.commit();
  };
  await world.timeOf(consumer.runBatches(handler, { ...OPTIONS, maxRecords: 10 }));
  assert.deepEqual([letters, counts.length, new Set(counts).size, world.committed()], [['3'], 99, 1, 1000]);
});
