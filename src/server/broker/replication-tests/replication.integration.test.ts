import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { produce } from '../../../common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { ListOffsetsTimestamp } from '../../replication/reads/offset-lookup.ts';
import { durableEnd } from '../../storage/log/log-fixture.test-support.ts';
import { CONTROLLER, ReplicationCluster, recordsOf, TOPIC, TOPIC_ID } from './replication-cluster.test-support.ts';

const values = (cluster: ReplicationCluster, id: number): string[] =>
  recordsOf(cluster.log(id)).map(({ value }) => value);

async function untilReplicasHave(cluster: ReplicationCluster, expected: readonly string[]): Promise<void> {
  const same = (): boolean => cluster.brokerIds.every((id) => values(cluster, id).join() === expected.join());
  await cluster.until(same, `every replica has exactly ${expected.join()}`);
}

/** Keeps silent followers in the ISR. */
const KEEP_ISR = { 'replica.lag.time.max.ms': '60000', 'sluice.replica.silence.max.ms': '0' };

/** Cuts the links between one broker and the others. Clients and the controller still reach it. */
function cutFromBrokers(cluster: ReplicationCluster, id: number): void {
  for (const other of cluster.brokerIds) {
    if (other === id) continue;
    cluster.cut(id, other);
    cluster.cut(other, id);
  }
}

describe('a producer with acks=all', () => {
  it('is acknowledged once every replica has the records, which then become visible to consumers', async () => {
    const cluster = await ReplicationCluster.create();
    const response = await cluster.finish(cluster.produce(1, ['a', 'b']));
    assert.equal(response.errorCode, ErrorCode.NONE);
    for (const id of cluster.brokerIds) assert.deepEqual(values(cluster, id), ['a', 'b']);
    assert.equal(cluster.partition(1).highWatermark, 2);
    await cluster.until(() => cluster.partition(2).highWatermark === 2, 'a follower receives the high watermark');
  });

  it('gets REQUEST_TIMED_OUT if followers do not fetch, and consumers cannot read the records', async () => {
    const cluster = await ReplicationCluster.create({ overrides: KEEP_ISR });
    cutFromBrokers(cluster, 1);
    const startedMs = cluster.clock.monotonicMs();
    const response = await cluster.finish(cluster.produce(1, ['a'], { timeoutMs: 700 }));
    assert.equal(response.errorCode, ErrorCode.REQUEST_TIMED_OUT);
    assert.ok(cluster.clock.monotonicMs() - startedMs >= 700);
    const seen = await cluster.finish(cluster.fetch(1, { offset: 0 }));
    assert.equal(seen.highWatermark, 0);
    assert.equal(seen.records?.length, 0);
  });

  it('continues after a follower that hangs has left the ISR', async () => {
    const cluster = await ReplicationCluster.create();
    cluster.nodes.get(3)!.clock.pause();
    const response = await cluster.finish(cluster.produce(1, ['a'], { timeoutMs: 10_000 }));
    assert.equal(response.errorCode, ErrorCode.NONE);
    assert.deepEqual(cluster.state().isr, [1, 2]);
    cluster.nodes.get(3)!.clock.resume();
    await cluster.until(() => cluster.state().isr.length === 3, 'the follower joins the ISR again');
    await untilReplicasHave(cluster, ['a']);
  });

  it('is acknowledged well before replica.lag.time.max.ms if a follower stops fetching entirely', async () => {
    const cluster = await ReplicationCluster.create({ overrides: { 'replica.lag.time.max.ms': '30000' } });
    cluster.nodes.get(3)!.clock.pause();
    const startedMs = cluster.clock.monotonicMs();
    const response = await cluster.finish(cluster.produce(1, ['a'], { timeoutMs: 10_000 }));
    assert.equal(response.errorCode, ErrorCode.NONE);
    assert.ok(cluster.clock.monotonicMs() - startedMs < 3500, `${cluster.clock.monotonicMs() - startedMs} ms`);
    assert.deepEqual(cluster.state().isr, [1, 2]);
  });

  it('gets NOT_ENOUGH_REPLICAS if too few replicas are in sync', async () => {
    const cluster = await ReplicationCluster.create({ configs: { 'min.insync.replicas': 3 } });
    cluster.kill(3);
    cluster.controller.fence(3);
    await cluster.run(100);
    const response = await cluster.finish(cluster.produce(1, ['a']));
    assert.equal(response.errorCode, ErrorCode.NOT_ENOUGH_REPLICAS);
    assert.equal(cluster.log(1).endOffset, 0);
  });

  it('gets NOT_ENOUGH_REPLICAS_AFTER_APPEND if replicas left the ISR after the append', async () => {
    const cluster = await ReplicationCluster.create({ configs: { 'min.insync.replicas': 2 } });
    const partition = cluster.partition(1);
    for (const id of [2, 3]) cluster.nodes.get(id)!.clock.pause();
    const waiting = cluster.produce(1, ['a'], { timeoutMs: 20_000 });
    await cluster.run(3000);
    assert.deepEqual(cluster.state().isr, [1]);
    // With fewer than min.insync.replicas, the high watermark does not advance.
    assert.equal(partition.highWatermark, 0);
    cluster.nodes.get(2)!.clock.resume();
    const response = await cluster.finish(waiting);
    assert.equal(response.errorCode, ErrorCode.NONE);
    partition.commits.setMinInSyncReplicas(3);
    assert.equal(partition.commits.commitOutcome(1), ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND);
  });

  it('gets the new leader and its endpoint from the previous leader', async () => {
    const cluster = await ReplicationCluster.create();
    cutFromBrokers(cluster, 1);
    const waiting = cluster.produce(1, ['a'], { timeoutMs: 10_000 });
    await cluster.run(200);
    cluster.controller.elect(TOPIC_ID, 0, 2);
    const { errorCode, response: body } = await cluster.finish(waiting);
    assert.equal(errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
    const partition = body.responses![0]!.partitionResponses![0]!;
    assert.deepEqual(partition.currentLeader, { leaderId: 2, leaderEpoch: 1 });
    assert.deepEqual(
      body.nodeEndpoints!.map(({ nodeId, port }) => [nodeId, port]),
      [[2, 9002]],
    );
  });

  it('gets NOT_LEADER_OR_FOLLOWER in every version of Produce', async () => {
    const cluster = await ReplicationCluster.create();
    cluster.controller.elect(TOPIC_ID, 0, 2);
    await cluster.run(200);
    const { from, to } = produce.request.versions;
    for (let version = from; version <= to; version++) {
      const { errorCode } = await cluster.finish(cluster.produce(1, ['a'], { version }));
      assert.equal(errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER, `version ${version}`);
    }
  });

  it('gets KAFKA_STORAGE_ERROR after a disk failure, and another replica takes over', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a']));
    cutFromBrokers(cluster, 1);
    const waiting = cluster.produce(1, ['b'], { timeoutMs: 10_000 });
    await cluster.run(100);
    cluster.disks.get(1)!.failBelow('/data', 'EIO');
    const failed = await cluster.finish(cluster.produce(1, ['c'], { acks: 1 }));
    assert.equal(failed.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    assert.equal((await cluster.finish(waiting)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    cluster.controller.fence(1);
    await cluster.run(100);
    const response = await cluster.finish(cluster.produce(2, ['d']));
    assert.equal(response.errorCode, ErrorCode.NONE);
    assert.deepEqual(values(cluster, 2), ['a', 'd']);
  });
});

describe('a follower', () => {
  it('truncates exactly the records that its leader does not have', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a', 'b']));
    cutFromBrokers(cluster, 1);
    await cluster.finish(cluster.produce(1, ['lost1', 'lost2'], { acks: 1 }));
    cluster.controller.elect(TOPIC_ID, 0, 2);
    await cluster.run(200);
    await cluster.finish(cluster.produce(2, ['c'], { acks: 1 }));
    cluster.heal();
    await untilReplicasHave(cluster, ['a', 'b', 'c']);
    assert.equal(cluster.log(1).endOffset, 3);
  });

  it('keeps records above its known high watermark after a restart, and becomes the leader with them', async () => {
    const cluster = await ReplicationCluster.create({ brokers: 2 });
    await cluster.finish(cluster.produce(1, ['a']));
    assert.equal(cluster.partition(2).highWatermark, 0, 'the follower has not received the high watermark');
    cluster.kill(2);
    cluster.controller.fence(2);
    await cluster.start(2);
    await cluster.until(() => cluster.state().isr.length === 2, 'the follower is in sync again');
    cluster.kill(1);
    cluster.controller.fence(1);
    await cluster.run(100);
    assert.deepEqual(values(cluster, 2), ['a']);
    assert.equal(cluster.partition(2).isLeader, true);
  });

  it('does not back off when two of its fetches report an empty leader epoch', async () => {
    const cluster = await ReplicationCluster.create({ brokers: 2, partitions: 3 });
    const elect = (partition: number, leader: number): void => cluster.controller.elect(TOPIC_ID, partition, leader);
    for (const partition of [0, 1, 2]) elect(partition, 1);
    await cluster.run(200);
    await cluster.finish(cluster.produce(1, ['a']));
    for (let gapMs = 0; gapMs < 10; gapMs++) {
      for (const partition of [0, 1]) elect(partition, 2);
      await cluster.run(1000);
      elect(0, 1);
      await cluster.run(gapMs, 1);
      elect(1, 1);
      await cluster.run(1000);
    }
    assert.deepEqual(cluster.warnings, []);
  });

  it('finds the diverging offset over several leader epochs', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a']));
    // Each leader writes records that the next one does not have.
    cutFromBrokers(cluster, 1);
    cutFromBrokers(cluster, 2);
    await cluster.finish(cluster.produce(1, ['x0'], { acks: 1 }));
    for (const [leader, value] of [
      [2, 'x1'],
      [1, 'x2'],
      [2, 'x3'],
      [3, 'b'],
    ] as const) {
      cluster.controller.elect(TOPIC_ID, 0, leader);
      await cluster.run(100);
      await cluster.finish(cluster.produce(leader, [value], { acks: 1 }));
    }
    assert.deepEqual(values(cluster, 1), ['a', 'x0', 'x2']);
    assert.deepEqual(values(cluster, 2), ['a', 'x1', 'x3']);
    cluster.heal();
    await untilReplicasHave(cluster, ['a', 'b']);
  });

  it('starts at the log start offset of the leader if its own log ends below it', async () => {
    const cluster = await ReplicationCluster.create({ configs: { 'internal.segment.bytes': 200 } });
    cluster.kill(3);
    cluster.controller.fence(3);
    for (const value of ['a', 'b', 'c', 'd', 'e']) {
      await cluster.finish(cluster.produce(1, [value.repeat(100)]));
    }
    assert.equal(cluster.partition(1).log.maintenance.advanceStartOffset(4), ErrorCode.NONE);
    cluster.log(1).maintenance.applyRetention(cluster.clock.wallMs());
    await cluster.start(3);
    await cluster.until(() => cluster.state().isr.length === 3, 'the follower is in sync');
    assert.equal(cluster.log(3).startOffset, 4);
    assert.deepEqual(values(cluster, 3), values(cluster, 1));
  });

  it('follows the log start offset of its leader', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a', 'b', 'c']));
    cluster.partition(1).log.maintenance.advanceStartOffset(2);
    await cluster.until(
      () => cluster.log(2).startOffset === 2 && cluster.log(3).startOffset === 2,
      'followers receive the log start offset',
    );
  });

  it('delays the DeleteRecords response while it is unreachable, until its broker is fenced', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a', 'b', 'c']));
    await cluster.run(600);
    const partition = cluster.partition(1);
    cutFromBrokers(cluster, 3);
    const timedOut = await cluster.finish(partition.commits.deleteRecords(2, 1500));
    assert.deepEqual(timedOut, { errorCode: ErrorCode.REQUEST_TIMED_OUT, lowWatermark: 0 });
    assert.equal(partition.startOffset, 2);
    const waiting = partition.commits.deleteRecords(2, 20_000);
    cluster.controller.fence(3);
    assert.deepEqual(await cluster.finish(waiting), { errorCode: ErrorCode.NONE, lowWatermark: 2 });
  });

  it('truncates its log to a leader that lost records in an unclean election', async () => {
    const cluster = await ReplicationCluster.create({
      brokers: 2,
      configs: { 'unclean.leader.election.enable': true },
    });
    await cluster.finish(cluster.produce(1, ['a']));
    cluster.kill(2);
    cluster.controller.fence(2);
    await cluster.run(50);
    await cluster.finish(cluster.produce(1, ['b', 'c']));
    cluster.kill(1);
    cluster.controller.fence(1);
    await cluster.start(2);
    cluster.controller.fence(1);
    await cluster.until(() => cluster.state().leader === 2, 'the other replica is the leader');
    await cluster.run(50);
    await cluster.finish(cluster.produce(2, ['d']));
    await cluster.start(1);
    await untilReplicasHave(cluster, ['a', 'd']);
  });

  it('fetches a new partition immediately, although a fetch is waiting at the leader', async () => {
    const cluster = await ReplicationCluster.create({
      partitions: 3,
      overrides: { 'replica.fetch.wait.max.ms': '2000' },
    });
    await cluster.run(3000);
    // A fetch of broker 3 for partition 0 is waiting at broker 1. Broker 2 leads partition 1.
    assert.equal(cluster.state(1).leader, 2);
    cluster.controller.elect(TOPIC_ID, 1, 1);
    await cluster.run(20);
    const startedMs = cluster.clock.monotonicMs();
    const response = await cluster.finish(cluster.produce(1, ['a'], { partition: 1 }));
    assert.equal(response.errorCode, ErrorCode.NONE);
    assert.ok(cluster.clock.monotonicMs() - startedMs < 200, `took ${cluster.clock.monotonicMs() - startedMs} ms`);
  });

  it('flushes fetched records before its next fetch if flush.messages requires it', async () => {
    const cluster = await ReplicationCluster.create({ configs: { 'flush.messages': 1 }, holdsDisks: true });
    cluster.heldDisks.add(2);
    const waiting = cluster.produce(1, ['a'], { timeoutMs: 10_000 });
    await cluster.run(1000);
    assert.equal(cluster.log(2).endOffset, 1);
    assert.equal(cluster.partition(1).highWatermark, 0, 'the follower has not flushed the record yet');
    cluster.heldDisks.clear();
    assert.equal((await cluster.finish(waiting)).errorCode, ErrorCode.NONE);
    for (const id of cluster.brokerIds) assert.equal(durableEnd(cluster.log(id)), 1, `broker ${id}`);
  });

  it('keeps committed records above its known high watermark after briefly being the leader', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a']));
    assert.equal(cluster.partition(2).highWatermark, 0);
    cutFromBrokers(cluster, 2);
    cluster.controller.elect(TOPIC_ID, 0, 2);
    await cluster.run(50);
    await cluster.finish(cluster.produce(2, ['x'], { acks: 1 }));
    cluster.controller.elect(TOPIC_ID, 0, 1);
    await cluster.run(50);
    assert.equal(cluster.partition(2).highWatermark, 0);
    cluster.delayMs = 50;
    cluster.heal();
    await cluster.until(() => {
      assert.equal(values(cluster, 2)[0], 'a');
      return values(cluster, 2).length === 1;
    }, 'the record that the other replicas do not have is truncated');
  });

  it('deletes its log after a reassignment', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a']));
    cluster.controller.change(TOPIC_ID, 0, { replicas: [1, 2], isr: [1, 2] });
    await cluster.run(100);
    const { replicas } = cluster.nodes.get(3)!.replication;
    assert.equal(replicas.find(TOPIC, 0), ErrorCode.NOT_LEADER_OR_FOLLOWER);
    assert.equal(cluster.nodes.get(3)!.logs.get({ topic: TOPIC, partition: 0 }), undefined);
    assert.equal((await cluster.finish(cluster.produce(1, ['b']))).errorCode, ErrorCode.NONE);
    cluster.controller.change(TOPIC_ID, 0, { replicas: [1, 2, 3] });
    await cluster.until(() => cluster.state().isr.length === 3, 'the replica is in sync again');
    await untilReplicasHave(cluster, ['a', 'b']);
  });

  it('creates its log when a full disk has space again', async () => {
    const cluster = new ReplicationCluster();
    for (const id of cluster.brokerIds) await cluster.start(id);
    const disk = cluster.disks.get(3)!;
    disk.capacityBytes = disk.usedBytes;
    cluster.controller.createTopic(TOPIC, TOPIC_ID, [[1, 2, 3]]);
    await cluster.run(5000);
    assert.deepEqual(cluster.state().isr, [1, 2]);
    assert.equal(cluster.nodes.get(3)!.replication.replicas.find(TOPIC, 0), ErrorCode.KAFKA_STORAGE_ERROR);
    await cluster.finish(cluster.produce(1, ['a']));
    disk.capacityBytes = 2 ** 40;
    await cluster.until(() => cluster.state().isr.length === 3, 'the follower is in sync', 20_000);
    await untilReplicasHave(cluster, ['a']);
  });

  it('continues when a full disk has space again', async () => {
    const cluster = await ReplicationCluster.create();
    const disk = cluster.disks.get(3)!;
    disk.capacityBytes = disk.usedBytes + 10;
    const response = await cluster.finish(cluster.produce(1, ['a', 'b'], { timeoutMs: 10_000 }));
    assert.equal(response.errorCode, ErrorCode.NONE);
    assert.deepEqual(cluster.state().isr, [1, 2]);
    disk.capacityBytes = 2 ** 40;
    await cluster.until(() => cluster.state().isr.length === 3, 'the follower is in sync again');
    await untilReplicasHave(cluster, ['a', 'b']);
  });

  it('copies no records of a deleted topic to a new one with the same name', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['old']));
    // One follower does not receive the metadata, and keeps fetching the old topic.
    cluster.cut(CONTROLLER, 3);
    const other = 'rqqqqqqqSqqqqqqqqqqqqg';
    cluster.controller.deleteTopic(TOPIC_ID);
    cluster.controller.createTopic(TOPIC, other, [[1, 2, 3]]);
    await cluster.run(300);
    assert.deepEqual(values(cluster, 1), []);
    assert.deepEqual(values(cluster, 3), ['old']);
    assert.equal(cluster.controller.image.topics.byId.get(other)!.partitions[0]!.isr.includes(3), true);
    cluster.heal();
    await cluster.run(300);
    for (const id of cluster.brokerIds) {
      assert.deepEqual(values(cluster, id), []);
      assert.equal(cluster.log(id).topicId, other);
    }
  });

  it('persists the high watermark across a restart', async () => {
    const cluster = await ReplicationCluster.create();
    await cluster.finish(cluster.produce(1, ['a', 'b']));
    await cluster.until(() => cluster.partition(3).highWatermark === 2, 'the follower has the high watermark');
    cutFromBrokers(cluster, 3);
    await cluster.stop(3);
    const node = await cluster.start(3);
    assert.equal(node.logs.checkpointedHighWatermark({ topic: TOPIC, partition: 0 }), 2);
    assert.equal(cluster.partition(3).highWatermark, 2);
  });
});

describe('a leader', () => {
  it('returns OFFSET_NOT_AVAILABLE until it knows the high watermark', async () => {
    const cluster = await ReplicationCluster.create({ overrides: KEEP_ISR });
    await cluster.finish(cluster.produce(1, ['a']));
    assert.equal(cluster.partition(2).highWatermark, 0);
    cutFromBrokers(cluster, 2);
    cluster.controller.elect(TOPIC_ID, 0, 2);
    await cluster.run(50);
    assert.deepEqual(
      cluster.log(2).endOffsetForEpoch(1),
      { epoch: 1, endOffset: 1 },
      'the new epoch starts at the end of the log',
    );
    const partition = cluster.partition(2);
    assert.equal(
      await partition.reader.lookUpOffset(ListOffsetsTimestamp.latest, 'read_uncommitted'),
      ErrorCode.OFFSET_NOT_AVAILABLE,
    );
    cluster.heal();
    await cluster.until(() => partition.highWatermark === 1, 'the followers have fetched');
    const found = await partition.reader.lookUpOffset(ListOffsetsTimestamp.latest, 'read_uncommitted');
    assert.ok(typeof found === 'object' && found.offset === 1);
  });

  it('commits nothing after another broker was elected, even before it learns of the election', async () => {
    const cluster = await ReplicationCluster.create();
    cluster.isolate(1);
    cluster.controller.fence(1);
    await cluster.run(100);
    assert.equal(cluster.state().leader, 2);
    const response = await cluster.finish(cluster.produce(2, ['a']));
    assert.equal(response.errorCode, ErrorCode.NONE);
    assert.equal(cluster.partition(1).isLeader, true, 'the previous leader does not know the new one');
    const { log } = cluster.partition(1);
    const batches = buildBatch({ records: [{ key: null, value: Buffer.from('never'), timestamp: 1 }] });
    assert.equal(cluster.partition(1).append(batches, { origin: 'client' }, -1).ok, true);
    await cluster.run(5000);
    assert.equal(cluster.partition(1).commits.commitOutcome(log.endOffset), undefined);
    cluster.heal();
    cluster.controller.unfence(1);
    await cluster.until(() => cluster.state().isr.length === 3, 'the previous leader follows');
    await untilReplicasHave(cluster, ['a']);
  });
});

describe('a consumer', () => {
  it('is redirected to the replica in its rack, and back to the leader when that replica is out of sync', async () => {
    const overrides = { 'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector' };
    const cluster = new ReplicationCluster({ overrides });
    for (const id of cluster.brokerIds) cluster.racks.set(id, `rack${id}`);
    for (const id of cluster.brokerIds) await cluster.start(id);
    cluster.controller.createTopic(TOPIC, TOPIC_ID, [[1, 2, 3]]);
    await cluster.run(500);
    await cluster.finish(cluster.produce(1, ['a']));
    await cluster.until(() => cluster.partition(2).highWatermark === 1, 'the follower has the high watermark');
    const redirected = await cluster.finish(cluster.fetch(1, { offset: 0, rack: 'rack2' }));
    assert.equal(redirected.preferredReadReplica, 2);
    assert.equal(redirected.records?.length, 0);
    const read = await cluster.finish(cluster.fetch(2, { offset: 0, rack: 'rack2' }));
    assert.equal(read.errorCode, ErrorCode.NONE);
    assert.ok(read.records!.length > 0);
    for (const rack of ['rack1', 'other', '']) {
      const here = await cluster.finish(cluster.fetch(1, { offset: 0, rack }));
      assert.equal(here.preferredReadReplica, -1);
      assert.ok(here.records!.length > 0);
    }
    cutFromBrokers(cluster, 2);
    await cluster.finish(cluster.produce(1, ['b'], { acks: 1 }));
    await cluster.until(() => !cluster.partition(2).isInSync, 'the follower is out of sync');
    for (const [broker, preferred] of [
      [2, 1],
      [1, -1],
    ] as const) {
      const response = await cluster.finish(cluster.fetch(broker, { offset: 1, rack: 'rack2' }));
      assert.deepEqual([response.errorCode, response.preferredReadReplica], [ErrorCode.NONE, preferred]);
    }
  });

  it('reads only committed records from a follower', async () => {
    const cluster = await ReplicationCluster.create({ overrides: KEEP_ISR });
    cutFromBrokers(cluster, 3);
    await cluster.finish(cluster.produce(1, ['a'], { acks: 1 }));
    await cluster.until(() => cluster.log(2).endOffset === 1, 'the follower has the record');
    const read = await cluster.finish(cluster.fetch(2, { offset: 0, rack: 'any' }));
    assert.equal(read.errorCode, ErrorCode.NONE);
    assert.equal(read.highWatermark, 0);
    assert.equal(read.records?.length, 0);
  });

  it('gets a response to a waiting fetch after a commit or an election', async () => {
    const cluster = await ReplicationCluster.create();
    const waiting = cluster.fetch(1, { offset: 0, maxWaitMs: 10_000 });
    await cluster.run(50);
    const startedMs = cluster.clock.monotonicMs();
    await cluster.finish(cluster.produce(1, ['a']));
    assert.ok((await cluster.finish(waiting)).records!.length > 0);
    assert.ok(cluster.clock.monotonicMs() - startedMs < 500);
    const second = cluster.fetch(1, { offset: 1, epoch: 0, maxWaitMs: 10_000 });
    await cluster.run(50);
    cluster.controller.elect(TOPIC_ID, 0, 2);
    const response = await cluster.finish(second, 1000);
    assert.equal(response.errorCode, ErrorCode.FENCED_LEADER_EPOCH);
    assert.deepEqual(response.currentLeader, { leaderId: 2, leaderEpoch: 1 });
    assert.deepEqual(
      response.nodeEndpoints.map(({ nodeId }) => nodeId),
      [2],
    );
  });
});

describe('with flush.messages', () => {
  for (const brokers of [1, 3]) {
    it(`readers see a record only after the leader has flushed it (${brokers} replicas)`, async () => {
      const cluster = await ReplicationCluster.create({ brokers, configs: { 'flush.messages': 1 }, holdsDisks: true });
      const leader = cluster.partition(1);
      cluster.heldDisks.add(1);
      const produced = cluster.produce(1, ['a'], { acks: 1 });
      const fetched = cluster.fetch(1, { offset: 0, maxWaitMs: 10_000 });
      await cluster.run(600);
      assert.deepEqual([cluster.log(brokers).endOffset, leader.highWatermark, leader.lastStableOffset], [1, 0, 0]);
      cluster.heldDisks.clear();
      assert.equal((await cluster.finish(fetched, 50)).highWatermark, 1);
      assert.equal((await cluster.finish(produced)).errorCode, ErrorCode.NONE);
    });
  }

  it('a record that reuses the offset of a failed write is still flushed', async () => {
    const cluster = await ReplicationCluster.create({ brokers: 1, configs: { 'flush.messages': 1 } });
    const disk = cluster.disks.get(1)!;
    disk.fault = (operation) => (operation === 'write' ? { code: 'ENOMEM' } : undefined);
    assert.equal((await cluster.finish(cluster.produce(1, ['a', 'b']))).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    disk.fault = undefined;
    assert.equal((await cluster.finish(cluster.produce(1, ['c']), 50)).errorCode, ErrorCode.NONE);
    assert.equal(durableEnd(cluster.log(1)), 1);
  });
});

describe('an unresponsive follower', () => {
  it('stays in the ISR if too few replicas would remain without it', async () => {
    const overrides = { 'replica.lag.time.max.ms': '60000' };
    const cluster = await ReplicationCluster.create({ configs: { 'min.insync.replicas': 3 }, overrides });
    cluster.cut(3, 1);
    await cluster.finish(cluster.produce(1, ['a'], { acks: 1 }));
    await cluster.run(4000, 50);
    assert.equal(cluster.state().isr.length, 3);
  });
});

describe('replication throttles', () => {
  it('do not delay an in-sync follower after an election', async () => {
    const configs = { 'follower.replication.throttled.replicas': '*' };
    const cluster = await ReplicationCluster.create({
      configs,
      overrides: { 'follower.replication.throttled.rate': '10' },
    });
    await cluster.finish(cluster.produce(1, ['x'.repeat(10_000)]));
    cluster.kill(1);
    cluster.controller.fence(1);
    await cluster.run(100);
    assert.equal((await cluster.finish(cluster.produce(2, ['a']), 500)).errorCode, ErrorCode.NONE);
  });

  for (const side of ['leader', 'follower']) {
    it(`do not delay producers while a replica joins the ISR under load (${side})`, async () => {
      const configs = { [`${side}.replication.throttled.replicas`]: '*' };
      const cluster = await ReplicationCluster.create({
        configs,
        overrides: { [`${side}.replication.throttled.rate`]: '5000' },
      });
      cluster.kill(3);
      cluster.controller.fence(3);
      await cluster.finish(cluster.produce(1, ['x'.repeat(100_000)]));
      // The throttle forgets what the in-sync follower has fetched.
      await cluster.run(12_000);
      await cluster.start(3);
      for (let count = 0; count < 100; count++) {
        assert.equal((await cluster.finish(cluster.produce(1, ['a']), 200)).errorCode, ErrorCode.NONE);
      }
      assert.equal(cluster.state().isr.length, 3);
    });
  }

  it('limit the rate of a replica that is not in sync, on the leader and on the follower', async () => {
    for (const side of ['leader', 'follower']) {
      const configs = { [`${side}.replication.throttled.replicas`]: '*' };
      const overrides = { [`${side}.replication.throttled.rate`]: '4000', 'replica.fetch.max.bytes': '1000' };
      const cluster = await ReplicationCluster.create({ configs, overrides });
      cluster.kill(3);
      cluster.controller.fence(3);
      for (let count = 0; count < 20; count++) await cluster.finish(cluster.produce(1, ['x'.repeat(1000)]));
      const startedMs = cluster.clock.monotonicMs();
      await cluster.start(3);
      await cluster.until(() => cluster.state().isr.length === 3, 'the follower is in sync', 60_000);
      const tookMs = cluster.clock.monotonicMs() - startedMs;
      // The log has about 20 KB, the rate is 4 KB/s, and each fetch returns one batch of 1 KB.
      assert.ok(tookMs > 3000 && tookMs < 15_000, `${side}: ${tookMs} ms`);
      assert.deepEqual(values(cluster, 3), values(cluster, 1));
    }
  });
});
