/** Where a group with `offsetReset: 'latest'` starts, on simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { ConsumerOptions } from '../consumer/consumer-options.ts';
import { SimulatedConsumers, TOPIC } from './simulated-consumers.test-support.ts';

function start(world: SimulatedConsumers, options: ConsumerOptions = {}) {
  const rarely = { offsetReset: 'latest', autoCommitIntervalMs: 3_600_000, heartbeatIntervalMs: 100 } as const;
  const consumer = world.consumer({ ...rarely, ...options });
  void consumer.run(() => undefined);
  return consumer;
}

const offsetsOf = (world: SimulatedConsumers) => Object.fromEntries(world.group.committed);

for (const groupProtocol of ['classic', 'consumer'] as const) {
  test(`a ${groupProtocol} member is ready only when its initial offsets are committed`, async () => {
    const world = new SimulatedConsumers(2);
    world.logs.append(TOPIC, 0, ['old']);
    world.group.commitCodes = [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS];
    const consumer = start(world, { groupProtocol });
    await world.until(() => consumer.health().ok, 2);
    assert.deepEqual(offsetsOf(world), { 'orders/0': 1, 'orders/1': 0 });
    await world.timeOf(consumer.close());
  });
}

test('a member also commits the initial offset of a partition that is not assigned to it', async () => {
  const world = new SimulatedConsumers();
  world.brokers.topics[0]!.partitions.push({ leader: 1, leaderEpoch: 0 });
  world.logs.append(TOPIC, 1, ['old']);
  const consumer = start(world, { groupProtocol: 'consumer' });
  await world.until(() => consumer.health().ok);
  assert.deepEqual([consumer.assignment.length, offsetsOf(world)], [1, { 'orders/0': 0, 'orders/1': 1 }]);
  await world.timeOf(consumer.close());
});

for (const event of ['joins again', 'leaves'] as const) {
  test(`a member commits the initial offset of a newly added partition before it ${event}`, async () => {
    const world = new SimulatedConsumers();
    const consumer = start(world);
    await world.until(() => consumer.health().ok);
    world.brokers.topics[0]!.partitions.push({ leader: 1, leaderEpoch: 0 });
    world.logs.append(TOPIC, 1, ['new']);
    world.group.joinHeld = world.sleep(2000);
    world.group.revokesNext = event === 'joins again';
    await (event === 'leaves' ? world.timeOf(consumer.close()) : world.brokers.pass(1000));
    assert.deepEqual(offsetsOf(world), { 'orders/0': 0, 'orders/1': 0 });
    await world.timeOf(consumer.close());
  });
}

for (const offsetReset of ['latest', 'earliest'] as const) {
  test(`with offsetReset ${offsetReset}, health() reports a missing topic until it is created`, async () => {
    const world = new SimulatedConsumers();
    const topic = world.brokers.topics.pop()!;
    const consumer = start(world, { offsetReset });
    await world.brokers.pass(5000);
    assert.match(consumer.health().reason, /^cannot find topic orders/);
    assert.match(consumer.health().reason, /createTopics: true$/);
    assert.equal(consumer.health().state, 'starting');
    world.brokers.topics.push(topic);
    await world.until(() => consumer.health().reason === 'waiting for records');
    await world.timeOf(consumer.close());
  });
}

test('without autoCommit, a member commits nothing', async () => {
  const world = new SimulatedConsumers();
  const consumer = start(world, { autoCommit: false });
  await world.until(() => consumer.health().ok);
  await world.timeOf(consumer.close());
  assert.deepEqual(offsetsOf(world), {});
});

test('starting at a transaction that stays open across leader changes reports no log truncation', async () => {
  const warnings: string[] = [];
  const world = new SimulatedConsumers(1, { warn: (message) => warnings.push(message) });
  const { logs } = world;
  const { partitions } = world.brokers.topics[0]!;
  logs.append(TOPIC, 0, ['old']);
  logs.append(TOPIC, 0, ['in the transaction']);
  logs.openTransactionAt = logs.listedEpoch = 1;
  partitions[0] = { leader: 1, leaderEpoch: 1 };
  const consumer = start(world, { isolation: 'read_committed' });
  await world.until(() => consumer.health().ok);
  partitions[0] = { leader: 1, leaderEpoch: 2 };
  logs.epochEnd = { leaderEpoch: 0, endOffset: 2 };
  const codes = [ErrorCode.FENCED_LEADER_EPOCH];
  logs.refuse = () => codes.shift() ?? 0;
  await world.brokers.pass(2000);
  logs.openTransactionAt = undefined;
  await world.brokers.pass(1000);
  await world.timeOf(consumer.close());
  assert.deepEqual([warnings, world.committed()], [[], 2]);
});
