/** How the producer finds the leaders of partitions, and follows them through elections and outages. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { SluiceError } from '../../common/base/errors.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { InternalProducerOptions } from './options.ts';
import { SimulatedProducer } from './simulated-producer.test-support.ts';

const { NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION } = ErrorCode;

const notLeader = (leaderId: number, leaderEpoch: number) => ({
  errorCode: NOT_LEADER_OR_FOLLOWER,
  currentLeader: { leaderId, leaderEpoch },
});

for (const [title, reply, lookupsMs, broker] of [
  ['NOT_LEADER_OR_FOLLOWER refreshes the metadata', NOT_LEADER_OR_FOLLOWER, [0, 100], 1],
  ['a stale leader hint refreshes the metadata', notLeader(0, 0), [0, 100], 1],
  ['a leader hint replaces the metadata refresh', notLeader(0, 1), [0], 0],
  ['a leader hint may name a broker that the metadata lacks', notLeader(7, 1), [0], 7],
  ['NOT_ENOUGH_REPLICAS does not trigger a metadata refresh', ErrorCode.NOT_ENOUGH_REPLICAS, [0], 1],
  [
    'NOT_ENOUGH_REPLICAS_AFTER_APPEND does not trigger a metadata refresh',
    ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    [0],
    1,
  ],
] as const) {
  test(title, async () => {
    const sim = new SimulatedProducer();
    sim.response = { nodeEndpoints: [{ nodeId: 7, host: 'b', port: 7, rack: null }] };
    sim.replies.push(reply);
    sim.send('a', { partition: 2 });
    await sim.pass(100);
    assert.deepEqual([sim.lookupsMs, sim.batches[1]!.broker, sim.outcomes], [lookupsMs, broker, { a: 0 }]);
  });
}

test('partitions of one topic share a metadata refresh, which may create the topic', async () => {
  const sim = new SimulatedProducer({ lingerMs: 10 });
  sim.send('a');
  await sim.sendNow('b', { partition: 1 });
  sim.cluster.forgetTopic('orders');
  await sim.pass(10);
  assert.deepEqual(
    [sim.lookupsMs, sim.timeline],
    [
      [0, 10],
      ['a@10', 'b@10'],
    ],
  );
  assert.ok(sim.brokers.of(metadata).every(({ body }) => body.allowAutoTopicCreation || body.topics?.length === 0));
});

test('a partition without a leader is looked up once per backoff, without delaying other topics', async () => {
  const sim = new SimulatedProducer({ lingerMs: 10 });
  sim.elect(0, -1);
  sim.send('a');
  await sim.pass(5);
  sim.send('x', { topic: 'payments' });
  await sim.pass(250);
  sim.elect(0, 1);
  await sim.pass(100);
  assert.deepEqual(sim.lookupsMs, [0, 5, 10, 110, 210, 310]);
  assert.deepEqual(sim.timeline, ['x@15', 'a@310']);
});

test('a missing leader is reported as the cause of the delivery timeout', async () => {
  const sim = new SimulatedProducer({ deliveryTimeoutMs: 50 });
  sim.elect(0, -1);
  sim.send('a');
  await sim.pass(50);
  assert.equal((sim.errors['a']!.cause as SluiceError).code, 'LEADER_NOT_AVAILABLE');
});

test('leaderRetries limits the lookups for each record, with exponential backoff', async () => {
  const sim = new SimulatedProducer({ leaderRetries: 2 });
  sim.elect(0, -1);
  sim.send('a');
  await sim.pass(50);
  sim.send('b');
  await sim.pass(1000);
  assert.deepEqual(sim.outcomes, { a: 'LEADER_NOT_AVAILABLE', b: 'LEADER_NOT_AVAILABLE' });
  assert.deepEqual(sim.settledMs, { a: 100 + 200, b: 400 + 100 + 200 });
});

test('lookups for another partition do not use up leaderRetries', async () => {
  const sim = new SimulatedProducer({ leaderRetries: 1, lingerMs: 10 });
  sim.elect(0, -1);
  sim.elect(1, -1);
  sim.send('a');
  await sim.pass(50);
  sim.send('b', { partition: 1 });
  await sim.pass(200);
  assert.ok(sim.settledMs['a']! >= 10 + 100, 'the record fails only after its backoff');
});

test('a partition without a leader fails no records of other partitions', async () => {
  const sim = new SimulatedProducer({ leaderRetries: 0, lingerMs: 10 });
  sim.elect(0, -1);
  sim.send('a');
  await sim.pass(5);
  sim.send('b', { partition: 1 });
  sim.send('x', { topic: 'payments' });
  await sim.pass(200);
  assert.deepEqual(sim.outcomes, { a: 'LEADER_NOT_AVAILABLE', b: 0, x: 0 });
});

test('records for a deleted topic fail, and those sent during the metadata refresh trigger another refresh', async () => {
  const sim = new SimulatedProducer({ createTopics: false, lingerMs: 10 });
  await sim.sendNow('a');
  sim.brokers.topics.shift();
  sim.cluster.forgetTopic('orders');
  await sim.pass(50);
  sim.send('b');
  await sim.pass(1000);
  assert.deepEqual(sim.outcomes, { a: 'UNKNOWN_TOPIC_OR_PARTITION', b: 'UNKNOWN_TOPIC_OR_PARTITION' });
  assert.deepEqual(sim.settledMs, { a: 10 + 100 + 200, b: 410 + 100 + 200 });
});

test('a failed lookup does not affect the batches of other topics', async () => {
  const sim = new SimulatedProducer({ createTopics: false, lingerMs: 1000, batchBytes: 200 });
  sim.send('x', { topic: 'payments' });
  sim.replies.push(UNKNOWN_TOPIC_OR_PARTITION);
  await sim.sendNow('a', { bytes: 200 });
  sim.brokers.topics.shift();
  await sim.pass(500);
  sim.send('y', { topic: 'payments' });
  await sim.pass(500);
  assert.deepEqual([sim.timeline, sim.outcomes['a']], [['a@0', 'xy@1000'], 'UNKNOWN_TOPIC_OR_PARTITION']);
});

for (const [title, leaderRetries, outcome] of [
  ['records survive a metadata refresh that times out', Infinity, 'DELIVERY_TIMED_OUT'],
  ['with leaderRetries, records fail when a metadata refresh times out', 5, 'BROKER_DISCONNECTED'],
] as const) {
  test(title, async () => {
    const sim = new SimulatedProducer({ leaderRetries, deliveryTimeoutMs: 400 }, { operationTimeoutMs: 50 });
    const reply = sim.holdReply();
    await sim.sendNow('a');
    sim.brokers.serve(metadata, ({ topics }) =>
      topics?.length === 0 ? { brokers: [], topics: [], clusterId: sim.brokers.clusterId } : 'break',
    );
    await reply(UNKNOWN_TOPIC_OR_PARTITION);
    await sim.pass(400);
    assert.deepEqual(sim.outcomes, { a: outcome });
    assert.match(sim.errors['a']!.message, /simulated/);
  });
}

test('the producer reconnects to an unreachable leader with exponential backoff', async () => {
  const sim = new SimulatedProducer();
  const failuresMs: number[] = [];
  sim.cluster.onRetry = () => failuresMs.push(sim.clock.monotonicMs());
  sim.unreachable.add(0);
  sim.send('a');
  await sim.sendNow('b', { partition: 1 });
  await sim.pass(750);
  sim.unreachable.clear();
  await sim.pass(1000);
  assert.deepEqual(failuresMs, [0, 100, 300, 700]);
  assert.deepEqual(sim.timeline, ['a@1500', 'b@1500']);
});

test('a failed connection to a leader counts as a retry only for records that were waiting for it', async () => {
  const sim = new SimulatedProducer({ retries: 1, lingerMs: 60 });
  sim.unreachable.add(0);
  sim.send('a');
  await sim.pass(110);
  sim.send('b');
  sim.send('x', { partition: 2 });
  await sim.pass(60);
  assert.deepEqual([sim.outcomes, sim.settledMs['a']], [{ a: 'BROKER_UNREACHABLE', x: 0 }, 60 + 100]);
});

test('while a leader is down, the metadata refresh interval grows with the duration of the outage', async () => {
  const sim = new SimulatedProducer({}, { retryBackoffMs: 100, retryBackoffMaxMs: 150 });
  await sim.pass(1000);
  sim.unreachable.add(0);
  sim.send('a');
  await sim.pass(1000);
  const lookupsMs = new Set(sim.lookupsMs.map((atMs) => atMs - 1000));
  const reconnectsMs = [0, 100, 250, 400, 550, 700, 850, 1000];
  // A quarter of the outage so far, between the first and the maximum backoff.
  const checksMs = [100, 200, 300, 400, 500, 625, 775, 925];
  assert.deepEqual(lookupsMs, new Set([...reconnectsMs, ...checksMs]));
});

test('electing a new leader ends the reconnect backoff and the metadata polling', async () => {
  const sim = new SimulatedProducer();
  sim.replies.push('break', 'break', 'break');
  sim.send('a', { partition: 2 });
  await sim.pass(350);
  sim.elect(2, 0);
  sim.replies.push('silence');
  await sim.pass(1000);
  assert.deepEqual(sim.timeline, ['a@0', 'a@100', 'a@300', 'a@400']);
  assert.deepEqual([sim.batches[3]!.broker, sim.lookupsMs.at(-1)], [0, 400]);
});

test('metadata polling stops when the producer reconnects to the same leader', async () => {
  const sim = new SimulatedProducer();
  sim.replies.push('break', 'silence');
  sim.send('a');
  await sim.pass(1000);
  assert.deepEqual([sim.timeline, sim.lookupsMs.at(-1)], [['a@0', 'a@100'], 100]);
});

test('a partition without a leader does not hold up the other partitions of its topic', async () => {
  const sim = new SimulatedProducer();
  sim.elect(0, -1);
  sim.send('a');
  sim.send('b', { partition: 2 });
  await sim.pass(1000);
  assert.deepEqual(sim.outcomes, { b: 0 });
});

describe('a leader that does not respond', () => {
  /** Broker 0 has acknowledged `a`, and does not answer the request with `b`. */
  async function withStalledLeader(options?: InternalProducerOptions) {
    const sim = new SimulatedProducer(options);
    await sim.sendNow('a');
    const reply = sim.holdReply();
    await sim.sendNow('b');
    return { sim, reply };
  }

  test('is left soon after another is elected, and its batches are retried in order with their sequence numbers', async () => {
    const { sim } = await withStalledLeader({ retries: 1 });
    sim.replies.push('silence');
    await sim.sendNow('c');
    await sim.pass(9000);
    sim.elect(0, 1);
    await sim.pass(1000);
    assert.deepEqual(sim.timeline, ['a@0', 'b@0', 'c@0', 'b@10000', 'c@10000']);
    assert.deepEqual(sim.sequences.slice(3), sim.sequences.slice(1, 3));
    assert.deepEqual(sim.outcomes, { a: 0, b: 1, c: 2 });
  });

  test('is not asked for the metadata', async () => {
    const { sim } = await withStalledLeader();
    await sim.pass(20_000);
    const asked = sim.brokers.of(metadata).flatMap(({ broker, atMs }) => (atMs > 0 ? [broker] : []));
    assert.deepEqual(asked, Array(10).fill(1));
  });

  test('keeps the batches of partitions that it still leads', async () => {
    const sim = new SimulatedProducer();
    const reply = sim.holdReply();
    sim.send('a');
    await sim.sendNow('b', { partition: 1 });
    sim.elect(0, 1);
    await sim.pass(5000);
    assert.deepEqual(sim.outcomes, { a: 0 });
    await reply();
    assert.deepEqual([sim.timeline, sim.outcomes], [['a@0', 'b@0', 'a@2000'], { a: 0, b: 0 }]);
  });

  for (const late of [NOT_LEADER_OR_FOLLOWER, 'break'] as const) {
    test(`cannot disturb the retry with a late outcome (${late})`, async () => {
      const { sim, reply } = await withStalledLeader();
      const replyToRetry = sim.holdReply();
      sim.elect(0, 1);
      await sim.pass(2000);
      await reply(late);
      await sim.pass(1000);
      await replyToRetry();
      await sim.pass(1000);
      assert.deepEqual([sim.sent, sim.outcomes], [['a', 'b', 'b'], { a: 0, b: 1 }]);
    });
  }

  test('may have written the batch, so a sequence error from its successor does not lead to a copy', async () => {
    const { sim } = await withStalledLeader();
    sim.replies.push(ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
    sim.elect(0, 1);
    await sim.pass(5000);
    assert.deepEqual(sim.sent, ['a', 'b', 'b']);
    assert.match(sim.errors['b']!.message, /an earlier attempt may have been written/);
  });

  for (const [title, options, partition] of [
    ['the producer is not idempotent', { idempotent: false }, { leader: 1, leaderEpoch: 1 }],
    ['the producer must not retry', { retries: 0 }, { leader: 1, leaderEpoch: 1 }],
    ['the other leader has no higher epoch', {}, { leader: 1, leaderEpoch: 0 }],
    ['only the epoch has changed', {}, { leader: 0, leaderEpoch: 1 }],
    ['the partition has no leader', {}, { leader: -1, leaderEpoch: 1 }],
  ] as const) {
    test(`is waited for if ${title}`, async () => {
      const { sim, reply } = await withStalledLeader(options);
      sim.brokers.topics[0]!.partitions[0] = partition;
      await sim.pass(20_000);
      await reply();
      assert.deepEqual([sim.sent, sim.outcomes], [['a', 'b'], { a: 0, b: 1 }]);
    });
  }
});
