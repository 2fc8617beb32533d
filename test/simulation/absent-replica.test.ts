/** Three brokers compact their logs while one of them is away for much longer than delete.retention.ms. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ProducerCore } from '../../src/client/producer/producer-core.ts';
import { Admin } from '../../src/client/public/admin/admin.ts';
import { ControlType } from '../../src/common/records/control.ts';
import { readBatches } from '../../src/server/storage/cleaner/compaction.test-support.ts';
import { ClusterWorld, type QuorumKind } from './cluster-world.ts';
import type { SimulatedHost } from './host.ts';

const topic = 'accounts';
const OFFSETS = '__consumer_offsets';
const CONFIG = {
  'log.cleaner.enable': 'true',
  'log.cleaner.backoff.ms': '300',
  'log.cleaner.delete.retention.ms': '500',
  'log.cleaner.min.cleanable.ratio': '0',
  'log.roll.ms': '100',
  'offsets.topic.num.partitions': '1',
};

async function startScenario(context: TestContext, quorum: QuorumKind) {
  const lines: string[] = [];
  const world = new ClusterWorld({ seed: 1, quorum, brokers: 3, config: CONFIG, print: (line) => lines.push(line) });
  context.after(() => world.close());
  const run = <Result>(promise: Promise<Result>) => world.runUntilSettled(promise, 60_000);
  const until = async (isTrue: () => boolean) => assert.ok(await world.runUntil(isTrue, 60_000), String(isTrue));
  for (const host of world.hosts) host.start();
  await until(() => world.hosts.every(({ hasStarted }) => hasStarted));
  const admin = new Admin(world.client('admin'));
  const producer = new ProducerCore(world.client('producer'));
  await run(admin.createTopic({ name: topic, assignments: [[1, 2, 3]], configs: { 'cleanup.policy': 'compact' } }));
  const send = (key: string, value: string | null) => run(producer.send({ topic, key, value }));
  const commit = (group: string) => run(admin.commitGroupOffsets(group, [{ topic, partition: 0, offset: 1n }]));
  /** Only new segments cause compactions. */
  const keepWriting = async (): Promise<void> => {
    for (let round = 0; round < 6; round++) {
      await send('filler', 'x');
      await commit('filler');
      await world.runFor(500);
    }
  };
  const restart = async (host: SimulatedHost): Promise<void> => {
    host.kill();
    host.start();
    const isInSync = (name: string) => host.replica(name, 0)?.state.inSyncReplicas.includes(host.brokerId) === true;
    await until(() => host.hasStarted && [topic, OFFSETS].every(isInSync));
  };
  return { world, lines, admin, run, send, commit, keepWriting, restart };
}

/** The markers and keys in a replica. A tombstone has a minus sign. */
function contentOf(host: SimulatedHost, name = topic): string[] {
  return readBatches(host.replica(name, 0)!.log)
    .flatMap(({ control, records }) =>
      records.map(({ key, value }) => {
        if (control) return key!.charCodeAt(3) === ControlType.ABORT ? 'ABORT' : 'COMMIT';
        return `${value === null ? '-' : ''}${/[a-z]+/.exec(key!)![0]}`;
      }),
    )
    .filter((key) => key !== 'filler');
}

for (const quorum of ['raft', 'zookeeper'] as const) {
  test(`a returning replica resurrects no deleted key, group or aborted record (${quorum})`, async (context) => {
    const { world, lines, admin, run, send, commit, keepWriting, restart } = await startScenario(context, quorum);
    const transactional = (id: string) => new ProducerCore(world.client(id), { transactionalId: id });
    const [first, second] = [transactional('first'), transactional('second')];
    const write = (producer: ProducerCore, key: string, end: () => Promise<unknown>) =>
      producer.transactions.run(() => producer.send({ topic, key, value: 'x' }).then(end));
    const abort = () => Promise.reject(new Error('abort'));
    await send('deleted', 'x');
    await commit('gone');
    const { promise: ending, resolve: endTransactions } = Promise.withResolvers<void>();
    const aborted = assert.rejects(
      write(first, 'aborted', () => ending.then(abort)),
      /abort/,
    );
    const committed = write(second, 'replaced', () => ending);
    await world.runFor(2000);
    assert.deepEqual(contentOf(world.host(3)).sort(), ['aborted', 'deleted', 'replaced']);

    world.host(3).kill();
    endTransactions();
    await run(Promise.all([aborted, committed]));
    await send('deleted', null);
    await send('replaced', 'y');
    await run(admin.deleteGroups(['gone']));
    // Without the earlier markers, these would give the opposite outcome to the earlier transactions.
    await run(write(first, 'committed', async () => undefined));
    await run(assert.rejects(write(second, 'aborted', abort), /abort/));
    await keepWriting();
    await restart(world.host(1));
    await keepWriting();
    const left = ['replaced', 'committed', 'COMMIT'];
    for (const host of [world.host(1), world.host(2)]) {
      assert.deepEqual(contentOf(host).sort(), ['ABORT', 'ABORT', 'COMMIT', '-deleted', ...left].sort());
      assert.ok(contentOf(host, OFFSETS).includes('-gone'));
      assert.ok(host.services!.logs.cleaner!.heldMs(host.replica(topic, 0)!.log) > 2000);
    }
    assert.ok(lines.some((line) => /Keeping expired tombstones.*broker 3 is down/.test(line)));

    await restart(world.host(3));
    await keepWriting();
    for (const host of world.hosts) {
      const { log } = host.replica(topic, 0)!;
      assert.deepEqual([contentOf(host), contentOf(host, OFFSETS)], [left, []], host.name);
      assert.equal(log.lastStableOffset, log.endOffset);
      assert.equal(host.services!.logs.cleaner!.heldMs(log), 0);
    }
  });
}

test('tombstones are retained while an in-sync replica is not compacting, until it is reassigned', async (context) => {
  const { world, lines, admin, run, send, commit, keepWriting, restart } = await startScenario(context, 'raft');
  await commit('filler');
  world.host(3).changes = { 'log.cleaner.enable': 'false' };
  await restart(world.host(3));
  await send('deleted', 'x');
  await send('deleted', null);
  await keepWriting();
  assert.deepEqual(contentOf(world.host(1)), ['-deleted']);
  assert.ok(lines.some((line) => /broker 3 has compacted only up to offset 0/.test(line)));
  await run(admin.reassignPartitions([{ topic, partition: 0, replicas: [1, 2] }]));
  await keepWriting();
  assert.deepEqual(contentOf(world.host(1)), []);
});

for (const quorum of ['raft', 'zookeeper'] as const) {
  test(`a replica that is reassigned back to an offline broker resurrects no deleted key (${quorum})`, async (context) => {
    const { world, admin, run, send, commit, keepWriting, restart } = await startScenario(context, quorum);
    await commit('filler');
    await send('deleted', 'x');
    await send('kept', 'x');
    await keepWriting();
    await restart(world.host(3));
    world.host(3).kill();
    await run(admin.reassignPartitions([{ topic, partition: 0, replicas: [1, 2] }]));
    await send('deleted', null);
    await keepWriting();
    await keepWriting();
    assert.deepEqual(contentOf(world.host(1)), ['kept']);
    const [outcome] = await run(admin.reassignPartitions([{ topic, partition: 0, replicas: [1, 2, 3] }]));
    assert.ok(outcome!.ok);
    await restart(world.host(3));
    assert.deepEqual(contentOf(world.host(3)), ['kept']);
  });
}

test('a replica that is reassigned back while its partition has no leader resurrects no deleted key', async (context) => {
  const { world, admin, run, send, commit, keepWriting, restart } = await startScenario(context, 'raft');
  const [absent, other, last] = [world.host(3), world.host(2), world.host(1)];
  await commit('filler');
  await send('deleted', 'x');
  await send('kept', 'x');
  await keepWriting();
  await restart(absent);
  absent.kill();
  await run(admin.reassignPartitions([{ topic, partition: 0, replicas: [1] }]));
  await send('deleted', null);
  await keepWriting();
  await keepWriting();
  assert.deepEqual(contentOf(last), ['kept']);
  await run(admin.reassignPartitions([{ topic, partition: 0, replicas: [1, 3] }]));
  last.kill();
  await world.runFor(1000);
  absent.start();
  const leader = () => other.services!.quorum.image().topics.byName.get(topic)!.partitions[0]!.leader;
  assert.ok(await world.runUntil(() => absent.hasStarted && leader() < 0, 60_000));
  assert.ok(contentOf(absent).includes('deleted'), 'an unclean election could still use the log');
  last.start();
  assert.ok(await world.runUntil(() => absent.replica(topic, 0)?.state.inSyncReplicas.length === 2, 60_000));
  assert.deepEqual(contentOf(absent), ['kept']);
});
