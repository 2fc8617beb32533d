/** Periodic work leaves idle partitions alone, and still notices each change that concerns them. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { buildBatch } from '../../src/common/records/builder.ts';
import { FollowedPartition } from '../../src/server/replication/follower/followed-partition.ts';
import { FollowerProgress } from '../../src/server/replication/leader/follower-progress.ts';
import { Leadership } from '../../src/server/replication/leader/leadership.ts';
import { PartitionCommits } from '../../src/server/replication/leader/partition-commits.ts';
import { Replicas } from '../../src/server/replication/replicas.ts';
import { drawLayout, narrowChoices } from '../harness/cluster/layouts.ts';
import { startSimulatedCluster } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';

const topic = 'idle';
const REPLICAS = [4, 5, 6];
const PARTITIONS = 30;
const SILENCE_MS = 4000;

/** Broker 4 leads all partitions. Each has one record, and has been idle for longer than a follower may lag. */
async function start(context: TestContext) {
  const layout = drawLayout(1, narrowChoices('dedicated,founded,several,open'));
  const run = new ClusterRun({ seed: 1, brokers: 3, layout });
  const { world, admin } = run;
  context.after(() => world.close());
  for (const host of world.hosts) {
    host.changes = {
      'replica.lag.time.max.ms': '10000',
      'broker.session.timeout.ms': '30000',
      'sluice.replica.silence.max.ms': String(SILENCE_MS),
      'sluice.replica.stream.enable': 'true',
    };
  }
  await startSimulatedCluster(run);
  for (const host of world.hosts) host.hasWriteFaults = false;
  const assignments = Array.from({ length: PARTITIONS }, () => REPLICAS);
  await world.runUntilSettled(admin.createTopic({ name: topic, assignments }), 5000);
  await world.runFor(2000);
  const replica = (brokerId: number, partition = 0) => world.host(brokerId).replica(topic, partition)!;
  const append = (partition = 0): void => {
    const records = [{ key: null, value: Buffer.alloc(10), timestamp: world.clock.wallMs() }];
    assert.ok(replica(4, partition).append(buildBatch({ records }), { origin: 'client' }, 1).ok);
  };
  for (let partition = 0; partition < PARTITIONS; partition++) append(partition);
  await world.runFor(12_000);
  assert.ok(replica(4).leadership!.followers.every(({ endStream }) => endStream !== undefined));
  return { world, replica, append };
}

test('heartbeats, follower checks and checkpoints skip idle partitions', async (context) => {
  const { world, replica, append } = await start(context);
  const { mock } = context;
  const checks = mock.method(PartitionCommits.prototype, 'checkFollowers').mock;
  const heartbeats = mock.method(FollowerProgress.prototype, 'recordHeartbeat').mock;
  const visits = [
    checks,
    heartbeats,
    mock.method(Leadership.prototype, 'hasRegisteredAgain').mock,
    mock.getter(FollowedPartition.prototype, 'isCurrent').mock,
    mock.method(Replicas.prototype, 'highWatermarkOf').mock,
  ];
  await world.runFor(11_000);
  assert.deepEqual(
    visits.map((each) => each.callCount()),
    [0, 0, 0, 0, 0],
  );

  append();
  await world.runFor(2000);
  for (const id of REPLICAS) assert.equal(replica(id).highWatermark, 2);
  assert.equal(new Set(checks.calls.map((call) => call.this)).size, REPLICAS.length);
  assert.equal(new Set(heartbeats.calls.map((call) => call.this)).size, REPLICAS.length - 1);
});

test("a follower's inactivity is measured from its last heartbeat, even for an idle partition", async (context) => {
  const { world, replica, append } = await start(context);
  assert.ok(replica(4).leadership!.follower(6)!.lagMs(world.clock.monotonicMs()) < 1000);
  world.host(6).suspend();
  append();
  await world.runFor(SILENCE_MS - 1000);
  assert.deepEqual(replica(4).state.inSyncReplicas, REPLICAS);
  await world.runFor(2500);
  assert.deepEqual(replica(4).state.inSyncReplicas, [4, 5]);
  assert.deepEqual(replica(4, 1).state.inSyncReplicas, REPLICAS);
  world.host(6).resume();
  assert.ok(await world.runUntil(() => replica(4).state.inSyncReplicas.length === REPLICAS.length, 10_000));
});

test("an idle partition is removed from an out-of-sync follower's replication stream", async (context) => {
  const { world, replica } = await start(context);
  const leader = replica(4);
  leader.update({ ...leader.state, inSyncReplicas: [4, 5] });
  await world.runFor(600);
  assert.equal(leader.leadership!.follower(6)!.endStream, undefined);
});

test("the leader learns when retention advances an idle follower's log start offset", async (context) => {
  const { world, replica } = await start(context);
  replica(6).log.maintenance.advanceStartOffset(1);
  await world.runFor(1000);
  assert.equal(replica(4).leadership!.follower(6)!.startOffset, 1);
});
