/** Automatic commits while the output of a handler is still in a producer's buffer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { initProducerId } from '../../common/protocol/apis/init-producer-id.ts';
import { offsetCommit } from '../../common/protocol/apis/offset-commit.ts';
import { produce } from '../../common/protocol/apis/produce.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { string } from '../base/serializers.ts';
import type { ConsumerOptions } from '../consumer/consumer-options.ts';
import type { ProducerOptions } from '../producer/options.ts';
import { watch } from '../producer/simulated-producer.test-support.ts';
import { Producer } from './producer.ts';
import { FOREVER, SimulatedConsumers, TOPIC } from './simulated-consumers.test-support.ts';

const { NONE, NOT_ENOUGH_REPLICAS, INVALID_RECORD } = ErrorCode;
const OUTPUT = { topic: 'invoices', value: 'invoice' };
const INPUT = { topic: TOPIC, partition: 0 };

/** The topics `invoices` and `audit` respond with their `codes`, and `invoices` begins with too few replicas. */
function setUp(options: ConsumerOptions = {}, producerOptions: ProducerOptions = {}, partitions = 1) {
  const warnings: string[] = [];
  const infos: string[] = [];
  const logger = { warn: (line: string) => warnings.push(line), info: (line: string) => infos.push(line) };
  const world = new SimulatedConsumers(partitions, logger);
  const { brokers, cluster } = world;
  cluster.logOutages(true);
  const codes: Record<string, number> = { invoices: NOT_ENOUGH_REPLICAS, audit: NONE };
  for (const name of Object.keys(codes))
    brokers.topics.push({ name, topicId: name.padEnd(22, 'A'), partitions: [{ leader: 1, leaderEpoch: 0 }] });
  brokers.serve(initProducerId, () => ({ errorCode: 0, producerId: 1, producerEpoch: 0 }));
  brokers.serve(produce, ({ topicData }) => ({
    responses: topicData.map(({ name, topicId }) => {
      const errorCode = codes[topicId.replace(/A+$/, '')]!;
      return { name, topicId, partitionResponses: [{ index: 0, errorCode, baseOffset: 0, recordErrors: [] }] };
    }),
  }));
  const producer = new Producer(cluster, { ...producerOptions, key: string, value: string }, () => undefined);
  const consumer = world.consumer(options);
  /** Resolves after a few automatic commits were due. */
  const receive = (...values: string[]): Promise<void> => {
    if (values.length > 0) world.logs.append(TOPIC, 0, values);
    return brokers.pass(12_000);
  };
  const commits = () => brokers.of(offsetCommit).map(({ body }) => body.topics[0]!.partitions[0]!.committedOffset);
  return { world, codes, warnings, infos, producer, consumer, receive, commits };
}

const OUTPUTS: Record<string, (producer: Producer<string, string>) => void> = {
  'a write': (producer) => void producer.write(OUTPUT),
  'an unawaited send': (producer) => void producer.send(OUTPUT),
  'a send that waits for buffer space': (producer) => {
    void producer.send({ topic: 'audit', value: 'x'.repeat(2000) });
    void producer.send(OUTPUT);
  },
};

for (const [name, send] of Object.entries(OUTPUTS)) {
  test(`an automatic commit waits for ${name}`, async () => {
    const { world, codes, producer, consumer, receive } = setUp({}, { bufferBytes: 2000, maxRequestBytes: 4000 });
    void consumer.run(() => send(producer));
    await receive('a');
    assert.equal(world.committed(), 0);
    codes['invoices'] = NONE;
    await world.brokers.pass(1500);
    assert.equal(world.committed(), 1);
  });
}

test('a commit takes its offsets before it waits, does not flush, and is not starved by later output', async () => {
  const { world, codes, producer, consumer, commits } = setUp({}, { lingerMs: 7000 });
  codes['invoices'] = NONE;
  void consumer.run(({ value }) => void producer.write({ topic: value!, value }));
  world.logs.append(TOPIC, 0, ['invoices']);
  await world.brokers.pass(6000);
  world.logs.append(TOPIC, 0, ['audit']);
  await world.brokers.pass(900);
  assert.deepEqual(commits(), []);
  await world.brokers.pass(5000);
  assert.deepEqual(commits(), [1]);
  await world.brokers.pass(3000);
  assert.deepEqual(commits(), [1, 2]);
});

test('a steady flow of failing sends to a missing topic only delays commits', async () => {
  const { world, producer, consumer, receive } = setUp({}, { deliveryTimeoutMs: 31_000 });
  world.brokers.clock.every(1000, () => void producer.send({ topic: 'typo', value: '' }).catch(() => undefined));
  void consumer.run(() => undefined);
  await receive('a');
  assert.equal(world.committed(), 0);
  await world.brokers.pass(30_000);
  assert.equal(world.committed(), 1);
});

test('commit() does not wait, and the commit that was waiting does not move the group back', async () => {
  const { world, codes, producer, consumer, receive, commits } = setUp();
  void consumer.run(() => void producer.write(OUTPUT));
  await receive('a');
  await receive('b');
  assert.equal(await world.timeOf(consumer.commit()), 0);
  codes['invoices'] = NONE;
  await receive();
  assert.deepEqual(commits(), [2]);
});

test('a commit that was waiting does not undo a seek', async () => {
  const { codes, producer, consumer, receive, commits } = setUp();
  void consumer.run(() => void producer.write(OUTPUT));
  await receive('a', 'b');
  consumer.pause();
  consumer.seek(INPUT, 1);
  codes['invoices'] = NONE;
  await receive();
  assert.deepEqual(commits(), [1]);
});

test('start offsets do not wait', async () => {
  const { world, producer, consumer } = setUp({ offsetReset: 'latest' });
  world.logs.append(TOPIC, 0, ['old']);
  producer.write(OUTPUT);
  void consumer.run(() => undefined);
  await world.brokers.pass(1000);
  assert.deepEqual([world.committed(), consumer.health().ok], [1, true]);
});

for (const event of ['close', 'a revocation']) {
  test(`${event} flushes output that would linger for longer than it waits`, async () => {
    const { world, codes, warnings, producer, consumer } = setUp({ autoCommitIntervalMs: 1e6 }, { lingerMs: 60_000 });
    codes['invoices'] = NONE;
    void consumer.run(() => void producer.write(OUTPUT));
    world.logs.append(TOPIC, 0, ['a']);
    await world.brokers.pass(1000);
    if (event === 'close') void consumer.close();
    else world.group.revokesNext = true;
    await world.until(() => !world.group.revokesNext);
    await world.brokers.pass(1000);
    assert.deepEqual([world.committed(), world.brokers.of(produce).length, warnings], [1, 1, []]);
  });

  for (const isAcknowledged of [true, false]) {
    test(`${event} ${isAcknowledged ? 'commits after the output' : 'skips its commit after five seconds'}`, async () => {
      let isRevoked = false;
      const onRevoked = () => {
        isRevoked = true;
      };
      const { world, codes, warnings, producer, consumer, receive } = setUp({ autoCommitIntervalMs: 1e6, onRevoked });
      void consumer.run(() => void producer.write(OUTPUT));
      await receive('a');
      if (event === 'close') void consumer.close();
      else world.group.revokesNext = true;
      await world.until(() => !world.group.revokesNext);
      await world.brokers.pass(3000);
      assert.deepEqual([isRevoked, world.committed()], [false, 0]);
      if (isAcknowledged) codes['invoices'] = NONE;
      await world.brokers.pass(2100);
      const hasWarned = warnings.some((line) => /will be redelivered: .*not acknowledged within 5000 ms/.test(line));
      assert.deepEqual([isRevoked, world.committed(), hasWarned], [true, Number(isAcknowledged), !isAcknowledged]);
    });
  }
}

for (const topic of ['invoices', 'typo']) {
  test(`a failed write of a handler to ${topic} ends the loop, and nothing more is committed`, async () => {
    const { world, codes, producer, consumer, receive, commits } = setUp({}, { createTopics: false });
    codes['invoices'] = INVALID_RECORD;
    const loop = watch(consumer.run(({ value }) => void producer.write({ topic: value!, value })));
    await receive('audit');
    await receive(topic);
    const code = topic === 'typo' ? 'UNKNOWN_TOPIC_OR_PARTITION' : 'INVALID_RECORD';
    assert.equal(loop.status, code);
    await assert.rejects(consumer.commit(), { code });
    await world.timeOf(consumer.close());
    assert.deepEqual(commits(), [1]);
  });
}

test('a failure does not stop the consumer if it has a callback, or if no record was in progress at the write', async () => {
  const { world, codes, producer, consumer, receive } = setUp();
  codes['invoices'] = INVALID_RECORD;
  const loop = watch(consumer.run(() => void producer.write(OUTPUT, () => undefined)));
  await receive('a');
  producer.write(OUTPUT);
  await receive('b');
  assert.deepEqual([loop.status, world.committed()], ['pending', 2]);
});

for (const method of ['run', 'runBatches']) {
  test(`${method} neither retries nor commits after flush has rejected, because the handler may have emptied a buffer`, async () => {
    const { world, codes, warnings, producer, consumer, receive } = setUp();
    codes['invoices'] = INVALID_RECORD;
    const buffer = [OUTPUT];
    let calls = 0;
    const handle = () => ++calls && buffer.splice(0).every((record) => producer.write(record)) && producer.flush();
    const loop = watch(consumer[method](handle));
    await receive('a', 'b');
    await assert.rejects(consumer.commit(), { code: 'INVALID_RECORD' });
    await world.timeOf(consumer.close());
    assert.deepEqual([loop.status, calls, world.committed()], ['INVALID_RECORD', 1, 0]);
    assert.match(warnings.join(), /await send instead of write and flush/);
  });
}

for (const writer of [0, 1]) {
  test(`a rejected output of call ${writer} ends the loop if another call runs beside it`, async () => {
    const { world, codes, producer, consumer, receive } = setUp({}, {}, 2);
    codes['invoices'] = INVALID_RECORD;
    let calls = 0;
    const handle = () => {
      if (calls++ === writer) producer.write(OUTPUT);
      return world.sleep(100).then(() => producer.flush());
    };
    for (const partition of [0, 1]) world.logs.append(TOPIC, partition, ['a']);
    const loop = watch(consumer.run(handle, { concurrency: 2, retries: 0, deadLetterTopic: 'audit' }));
    await receive();
    assert.deepEqual([loop.status, world.committed(0), world.committed(1)], ['INVALID_RECORD', 0, 0]);
  });
}

test('close() commits nothing while a call whose output was rejected hangs', async () => {
  const { world, codes, producer, consumer, receive } = setUp();
  codes['invoices'] = INVALID_RECORD;
  watch(consumer.run(({ value }) => value === 'b' && producer.write(OUTPUT) && FOREVER));
  await receive('a', 'b');
  await world.timeOf(consumer.close({ timeoutMs: 1000 }));
  assert.equal(world.committed(), 0);
});

test('a handler that swallows the error of flush ends the loop', async () => {
  const { world, codes, producer, consumer, receive } = setUp();
  codes['invoices'] = INVALID_RECORD;
  const loop = watch(consumer.run(() => producer.write(OUTPUT) && producer.flush().catch(() => undefined)));
  await receive('a');
  assert.deepEqual([loop.status, world.committed()], ['INVALID_RECORD', 0]);
});

test("a later call that fails with the error does not excuse an earlier call's write", async () => {
  const { world, codes, producer, consumer, receive } = setUp({}, { lingerMs: 1000 });
  codes['invoices'] = INVALID_RECORD;
  const loop = watch(consumer.run(({ value }) => (value === 'a' ? producer.write(OUTPUT) : producer.flush())));
  await receive('a', 'b');
  assert.deepEqual([loop.status, world.committed()], ['INVALID_RECORD', 0]);
});

for (const topic of ['invoices', 'typo']) {
  test(`health() and a warning name the records for ${topic} that commits are waiting for`, async () => {
    const { world, codes, warnings, infos, producer, consumer, receive } = setUp();
    producer.write({ topic, value: 'unrelated' });
    void consumer.run(() => undefined);
    await receive('a');
    await receive();
    const cause = `unable to commit offsets of group g for .* s: automatic commits are waiting for .* send to topic ${topic}`;
    const { state, reason } = consumer.health();
    assert.equal(state, 'idle');
    assert.match(reason, new RegExp(cause));
    assert.equal(warnings.filter((line) => new RegExp(`${cause}.*a separate Client`).test(line)).length, 1);
    codes['invoices'] = codes['typo'] = NONE;
    world.brokers.topics.push({ ...world.brokers.topics[1]!, name: 'typo', topicId: 'typo'.padEnd(22, 'A') });
    await receive();
    assert.deepEqual([world.committed(), consumer.health().reason], [1, 'waiting for records']);
    assert.match(infos.join('\n'), /can commit offsets of group g again/);
  });
}

test('output that only lingers is no outage', async () => {
  const { world, codes, warnings, producer, consumer, receive } = setUp({}, { lingerMs: 60_000 });
  codes['invoices'] = NONE;
  void consumer.run(() => void producer.write(OUTPUT));
  await receive('a');
  await receive();
  assert.deepEqual([world.committed(), consumer.health().reason, warnings], [0, 'waiting for records', []]);
});
