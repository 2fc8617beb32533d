import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import {
  batch,
  EPOCH,
  failLog,
  override,
  type PartitionSpec,
  ReplicaHost,
  TOPIC_ID,
  throttle,
  updateState,
} from '../follower/replica-host.test-support.ts';
import type { Partition } from '../partition.ts';
import {
  type AddedPartition,
  acknowledgementFrame,
  addFrame,
  busyFrame,
  heartbeatFrame,
  removeFrame,
} from './frames.ts';
import { LeaderStream, type LeaderStreamDependencies, type StreamLimits } from './leader-stream.ts';
import { StreamPeer } from './stream-peer.test-support.ts';

const KIB = 1024;
const MIB = 2 ** 20;

/** A leader with a stream to broker 2. Each partition uses its own number as its slot. */
class Leader extends ReplicaHost {
  readonly peer = new StreamPeer();
  readonly partitions: Partition[] = [];
  readonly config: Map<string, unknown>;
  readonly roundTrips: number[] = [];
  isAllowed = true;

  constructor(limits: Partial<StreamLimits> = {}, selector: string | null = null) {
    super();
    this.config = new Map(Object.entries({ 'replica.socket.timeout.ms': 30_000, 'replica.selector.class': selector }));
    const replicas = {
      findById: (_: string, index: number) => this.partitions[index] ?? ErrorCode.UNKNOWN_TOPIC_ID,
      busyFollowers: this.busyFollowers,
      reachability: { recordRoundTrip: (brokerId: number) => this.roundTrips.push(brokerId) },
    };
    const dependencies = {
      clock: this.clock,
      config: () => this.config,
      replicas,
      isAllowed: () => this.isAllowed,
      upgrade: this.peer.upgrade,
    };
    new LeaderStream(
      { brokerId: 2, brokerEpoch: 20 },
      { maxWaitMs: 500, maxBytes: 10 * MIB, partitionMaxBytes: MIB, ...limits },
      dependencies as unknown as LeaderStreamDependencies,
    );
  }

  lead(spec: PartitionSpec = {}): Partition {
    this.partitions.push(this.partition({ leader: 1, ...spec }));
    return this.partitions.at(-1);
  }

  /** Leads and streams so many empty partitions. */
  streaming(count = 1): this {
    for (let index = 0; index < count; index++) this.add(this.lead().partition);
    return this;
  }

  /** This and the following methods return the frames that the leader sends as a result. */
  add(slot: number, added: Partial<AddedPartition> = {}): string[] {
    const position = { currentLeaderEpoch: EPOCH, lastFetchedEpoch: -1, offset: 0, logStartOffset: 0 };
    return this.receive(addFrame(slot, { topicId: TOPIC_ID, partition: slot, ...position, ...added }));
  }

  acknowledge(slot: number, endOffset: number, bytes: number, startOffset = 0): string[] {
    return this.receive(acknowledgementFrame(slot, endOffset, startOffset, bytes));
  }

  receive(...frames: Buffer[]): string[] {
    this.peer.write(...frames);
    return this.sent();
  }

  async append(slot: number, ...sizes: number[]): Promise<string[]> {
    for (const bytes of sizes) assert.ok(this.partitions[slot].append(batch(0, { bytes }), { origin: 'client' }, 1).ok);
    await this.settle();
    return this.sent();
  }

  wait(ms = 500): string[] {
    this.clock.advance(ms);
    return this.sent();
  }

  sent(): string[] {
    while (this.clock.endTurn());
    return this.peer.take();
  }

  progress(slot = 0) {
    return this.partitions[slot].leadership.follower(2);
  }
}

/** Leaves the leader's offsets out. */
const brief = (frames: string[]) => frames.map((frame) => frame.replace(/ hw=.*/, ''));

describe('adding a partition', () => {
  it("records the follower's position, and pushes the records that it lacks", () => {
    const leader = new Leader();
    leader.lead({ epochs: [1, 1, 1] });
    assert.deepEqual(leader.add(0, { offset: 1, lastFetchedEpoch: 1 }), ['push 0@1 200B hw=1 start=0']);
    assert.deepEqual(leader.peer.pushedRecords, [
      Buffer.concat([1, 2].map((offset) => batch(offset, { leaderEpoch: 1 }))),
    ]);
  });

  it("sends only the leader's offsets to a follower that has all records", () => {
    const leader = new Leader();
    leader.lead({ epochs: [1] });
    assert.deepEqual(leader.add(0, { offset: 1 }), ['push 0@0 0B hw=1 start=0']);
  });

  for (const [reason, spec, added] of [
    ['the partition is unknown', {}, { partition: 9 }],
    ['this broker is not the leader', { leader: 3 }, {}],
    ['the follower is not a replica', { replicas: [1, 3], inSyncReplicas: [1, 3] }, {}],
    ['the follower is out of sync', { inSyncReplicas: [1, 3] }, {}],
    ['the leader epoch is stale', {}, { currentLeaderEpoch: EPOCH - 1 }],
    ['the leader epoch is missing', {}, { currentLeaderEpoch: -1 }],
    ['the offset is out of range', {}, { offset: 9 }],
    ['the logs diverge', { epochs: [1, 2] }, { offset: 2, lastFetchedEpoch: 1 }],
  ] as const) {
    it(`is rejected if ${reason}`, () => {
      const leader = new Leader();
      const partition = leader.lead(spec);
      assert.deepEqual(leader.add(0, added), ['remove 0']);
      assert.equal(partition.leadership?.follower(2)?.endOffset ?? -1, -1);
    });
  }

  it('is accepted in leader epoch 0', () => {
    const leader = new Leader();
    leader.lead({ leaderEpoch: 0 });
    assert.deepEqual(brief(leader.add(0, { currentLeaderEpoch: 0 })), ['push 0@0 0B']);
  });

  it("a second time moves it to the new slot, unless its offset is below the follower's last known offset", () => {
    const leader = new Leader();
    leader.lead({ epochs: [1] });
    leader.add(0, { offset: 1 });
    assert.deepEqual(leader.add(1, { partition: 0, offset: 0 }), ['remove 1']);
    assert.deepEqual(brief(leader.add(2, { partition: 0, offset: 1 })), ['remove 0', 'push 2@0 0B']);
  });

  it("to an occupied slot stops streaming the slot's previous partition", async () => {
    const leader = new Leader().streaming();
    leader.lead();
    leader.add(0, { partition: 1 });
    assert.deepEqual([await leader.append(0, 100), brief(await leader.append(1, 100))], [[], ['push 0@0 100B']]);
  });
});

describe('pushing', () => {
  it('pipelines new records, and commits them when they are acknowledged', async () => {
    const leader = new Leader().streaming();
    const [partition] = leader.partitions;
    const quota = throttle(partition, 'leader');
    assert.deepEqual(await leader.append(0, 100, 100), ['push 0@0 200B hw=0 start=0']);
    assert.deepEqual(await leader.append(0, 100), ['push 0@2 100B hw=0 start=0']);
    assert.deepEqual(leader.acknowledge(0, 2, 200, 1), []);
    assert.deepEqual([partition.highWatermark, leader.progress().startOffset, quota.bytes], [2, 1, 300]);
    assert.deepEqual(await leader.append(0, 100), ['push 0@3 100B hw=2 start=0']);
  });

  it('sends a new high watermark or start offset once, with the next heartbeat', async () => {
    const leader = new Leader().streaming();
    await leader.append(0, 100);
    leader.wait();
    leader.receive(heartbeatFrame());
    assert.deepEqual(leader.acknowledge(0, 1, 100), []);
    assert.deepEqual(leader.wait(), ['heartbeat', 'push 0@0 0B hw=1 start=0']);
    assert.deepEqual(leader.wait(), ['heartbeat']);
    leader.partitions[0].log.maintenance.advanceStartOffset(1);
    assert.deepEqual(leader.wait().sort(), ['heartbeat', 'push 0@0 0B hw=1 start=1']);
  });

  it('does not lose a high watermark that advances just before a heartbeat reply', async () => {
    const leader = new Leader().streaming();
    await leader.append(0, 100);
    leader.wait();
    leader.receive(acknowledgementFrame(0, 1, 0, 100), heartbeatFrame());
    assert.deepEqual(leader.wait(), ['heartbeat', 'push 0@0 0B hw=1 start=0']);
  });

  it('sends the high watermark immediately while consumers may read from followers', async () => {
    const leader = new Leader({}, 'org.apache.kafka.common.replica.RackAwareReplicaSelector').streaming();
    await leader.append(0, 100);
    assert.deepEqual(leader.acknowledge(0, 1, 100), ['push 0@0 0B hw=1 start=0']);
    leader.config.set('replica.selector.class', null);
    leader.wait();
    await leader.append(0, 100);
    assert.deepEqual(leader.acknowledge(0, 2, 200), []);
  });

  it('resumes from the acknowledged offset after a push that ended within a batch', async () => {
    const leader = new Leader({ partitionMaxBytes: 250 }).streaming();
    assert.deepEqual(brief(await leader.append(0, 100, 100, 100, 100)), ['push 0@0 250B']);
    assert.deepEqual(brief(leader.acknowledge(0, 1, 100)), ['push 0@0 0B']);
    assert.deepEqual(brief(leader.acknowledge(0, 2, 250)), ['push 0@2 200B']);
  });
});

describe('falling back to Fetch', () => {
  for (const [claim, endOffset, bytes] of [
    ['a lower offset than before', 0, 100],
    ['records that were not pushed', 3, 200],
    ['fewer bytes than before', 2, 99],
    ['more bytes than were pushed', 2, 201],
  ] as const) {
    it(`happens after an acknowledgement of ${claim}, which commits nothing`, async () => {
      const leader = new Leader({ partitionMaxBytes: 200 }).streaming();
      await leader.append(0, 100, 100);
      leader.acknowledge(0, 1, 100);
      leader.partitions[0].append(batch(0), { origin: 'coordinator' }, 1);
      assert.deepEqual(leader.acknowledge(0, endOffset, bytes), ['remove 0']);
      assert.equal(leader.partitions[0].highWatermark, 1);
    });
  }

  it('does not happen after a duplicate acknowledgement, which can update the log start offset', async () => {
    const leader = new Leader().streaming();
    await leader.append(0, 100);
    leader.acknowledge(0, 1, 100);
    assert.deepEqual([leader.acknowledge(0, 1, 100, 1), leader.progress().startOffset], [[], 1]);
  });

  for (const [change, apply] of Object.entries({
    'a new leader': (partition) => updateState(partition, { leader: 2, leaderEpoch: EPOCH + 1 }),
    'a new leader epoch': (partition) => updateState(partition, { leaderEpoch: EPOCH + 1 }),
    'an ISR without the follower': (partition) => updateState(partition, { inSyncReplicas: [1, 3] }),
    'a reassignment that removes the follower and adds it again': (partition) => {
      updateState(partition, { replicas: [1, 3], inSyncReplicas: [1, 3] });
      updateState(partition, { replicas: [1, 2], inSyncReplicas: [1, 2] });
    },
    'a move to another log directory': (partition, leader) => partition.replaceLog(leader.log(0, '/b')),
  })) {
    it(`happens after ${change}, even for an idle partition`, () => {
      const leader = new Leader().streaming();
      leader.wait();
      leader.receive(heartbeatFrame());
      apply(leader.partitions[0], leader);
      assert.deepEqual(leader.wait(), ['remove 0', 'heartbeat']);
      assert.deepEqual(leader.wait(), ['heartbeat']);
    });
  }

  for (const [event, act] of Object.entries({
    acknowledgement: (leader) => leader.acknowledge(0, 1, 100),
    append: (leader) => leader.append(0, 100),
  })) {
    it(`happens at the next ${event} after the follower has restarted`, async () => {
      const leader = new Leader().streaming();
      await leader.append(0, 100);
      leader.peerEpoch++;
      assert.deepEqual([await act(leader), leader.partitions[0].highWatermark], [['remove 0'], 0]);
    });
  }

  it('happens if the follower leaves the ISR just before a heartbeat reply', () => {
    const leader = new Leader().streaming();
    leader.wait();
    updateState(leader.partitions[0], { inSyncReplicas: [1] });
    leader.receive(heartbeatFrame());
    assert.deepEqual(leader.wait(), ['remove 0', 'heartbeat']);
  });

  const makeCold = ({ log }: Partition) => override(log.reader, { warm: () => Promise.resolve() });

  for (const [problem, apply] of Object.entries({ 'is not in the page cache': makeCold, 'cannot be read': failLog })) {
    it(`happens if a backlog ${problem}`, async () => {
      const leader = new Leader({ partitionMaxBytes: 100 }).streaming();
      await leader.append(0, 100, 100);
      apply(leader.partitions[0]);
      assert.deepEqual(leader.acknowledge(0, 1, 100), ['remove 0']);
    });
  }

  it("happens if a new partition's backlog is not in the page cache, a check that fresh appends skip", async () => {
    const leader = new Leader().streaming();
    makeCold(leader.partitions[0]);
    makeCold(leader.lead({ epochs: [1] }));
    assert.deepEqual(leader.add(1), ['remove 1']);
    assert.deepEqual(brief([...(await leader.append(0, 100)), ...(await leader.append(0, 100))]), [
      'push 0@0 100B',
      'push 0@1 100B',
    ]);
  });

  it('ignores a slot that the follower has removed, even if a push was due', async () => {
    const leader = new Leader().streaming();
    await leader.append(0, 100);
    leader.partitions[0].append(batch(0), { origin: 'coordinator' }, 1);
    assert.deepEqual(leader.receive(removeFrame(0), removeFrame(0), acknowledgementFrame(0, 1, 0, 100)), []);
    assert.deepEqual([await leader.append(0, 100), leader.partitions[0].highWatermark], [[], 0]);
  });
});

describe('flow control', () => {
  const BUSY = 64 * KIB + 1;

  it('limits the unacknowledged bytes of a partition, but always sends a whole batch', async () => {
    const leader = new Leader({ partitionMaxBytes: 200 }).streaming();
    const pushes = await Array.fromAsync([100, 100, 300], async (bytes) => brief(await leader.append(0, bytes)));
    assert.deepEqual(pushes, [['push 0@0 100B'], ['push 0@1 100B'], []]);
    assert.deepEqual(brief(leader.acknowledge(0, 1, 100)), ['push 0@2 300B']);
  });

  it('serves busy partitions round-robin while the send window is full', async () => {
    const leader = new Leader({ maxBytes: 1000 }).streaming(4);
    await leader.append(0, 1000);
    assert.deepEqual((await Array.fromAsync([2, 3, 1], (slot) => leader.append(slot, BUSY))).flat(), []);
    assert.deepEqual(brief(leader.acknowledge(0, 1, 1000)), [`push 2@0 ${BUSY}B`]);
    leader.receive(removeFrame(3));
    assert.deepEqual(brief(leader.receive(removeFrame(2))), [`push 1@0 ${BUSY}B`]);
  });

  it('removes a queued partition from the stream if the follower has left its ISR', async () => {
    const leader = new Leader({ maxBytes: 1000 }).streaming(2);
    await leader.append(0, 1000);
    await leader.append(1, BUSY);
    updateState(leader.partitions[1], { inSyncReplicas: [1] });
    assert.deepEqual(leader.acknowledge(0, 1, 1000), ['remove 1']);
  });

  it('queues a partition whose backlog size is unknown', async () => {
    const leader = new Leader({ maxBytes: 1000 }).streaming();
    await leader.append(0, 1000);
    leader.lead({ epochs: [1] });
    assert.deepEqual(brief(leader.add(1)), ['push 1@0 0B']);
    assert.deepEqual(brief(leader.acknowledge(0, 1, 1000)), ['push 1@0 100B']);
  });

  it('lets a partition bypass a full window with a backlog of up to 64 KiB', async () => {
    const leader = new Leader({ maxBytes: 100 * KIB }).streaming(2);
    await leader.append(0, 100 * KIB);
    assert.equal((await leader.append(1, 32 * KIB)).length, 1);
    leader.acknowledge(1, 1, 32 * KIB);
    assert.deepEqual(
      await Array.fromAsync([32 * KIB, 32 * KIB, 100], async (bytes) => (await leader.append(1, bytes)).length),
      [1, 1, 0],
    );
  });

  it('reserves 256 KiB for low-traffic partitions, which do not count against the window', async () => {
    const leader = new Leader({ maxBytes: 1000 }).streaming(9);
    await leader.append(0, 1000);
    assert.deepEqual(
      await Array.fromAsync([1, 2, 3, 4, 5], async (slot) => (await leader.append(slot, 64 * KIB)).length),
      [1, 1, 1, 1, 0],
    );
    leader.acknowledge(1, 0, 0);
    assert.deepEqual(await leader.append(8, 100), [], 'an acknowledgement without records makes no room');
    leader.acknowledge(1, 1, 64 * KIB);
    assert.deepEqual(brief(await leader.append(6, 100)), ['push 6@0 100B']);
    assert.deepEqual(brief(leader.acknowledge(0, 1, 1000)), [`push 5@0 ${64 * KIB}B`]);
    assert.deepEqual(await leader.append(7, BUSY), []);
  });

  for (const [roundTripMs, idleMs, windowKib] of [
    [100, 0, 512],
    [100, 600, 256],
    [800, 600, 512],
  ]) {
    it(`has a window of ${windowKib} KiB ${idleMs} ms after it delivered 256 KiB in ${roundTripMs} ms`, async () => {
      const leader = new Leader().streaming();
      leader.wait(2000);
      leader.acknowledge(0, 0, 0);
      await leader.append(0, 256 * KIB);
      leader.wait(roundTripMs);
      leader.acknowledge(0, 1, 256 * KIB);
      leader.acknowledge(0, 1, 256 * KIB);
      leader.wait(idleMs);
      assert.deepEqual(brief(await leader.append(0, 256 * KIB, 256 * KIB, 100)), [`push 0@1 ${windowKib * KIB}B`]);
    });
  }
});

describe("the follower's liveness", () => {
  it('counts one reply to each heartbeat as a fetch of an idle partition', async () => {
    const leader = new Leader().streaming();
    const lagMs = () => leader.progress().lagMs(leader.clock.monotonicMs());
    leader.wait(100);
    leader.receive(heartbeatFrame());
    assert.equal(lagMs(), 100);
    for (let count = 0; count < 2; count++) {
      leader.wait(500);
      leader.receive(heartbeatFrame());
      assert.equal(lagMs(), 0);
    }
    leader.wait(100);
    leader.receive(heartbeatFrame());
    assert.equal(lagMs(), 100);
    await leader.append(0, 100);
    for (let count = 0; count < 2; count++) {
      leader.wait(500);
      leader.receive(heartbeatFrame());
    }
    assert.equal(lagMs(), 1100, 'the partition has unacknowledged records');
  });

  /** Asserts the last moment at which the follower does not count as silent, with a limit of 1 s. */
  function assertSilentAfter(leader: Leader, atMs: number): void {
    assert.deepEqual(
      [atMs, atMs + 1].map((nowMs) => leader.progress().isSilent(nowMs, 1000)),
      [false, true],
    );
  }

  it('extends the inactivity timeout by the transfer time of the oldest push, and after an acknowledgement by that of the remaining bytes', async () => {
    const leader = new Leader().streaming();
    await leader.append(0, 2000);
    await leader.append(0, 5000);
    assertSilentAfter(leader, 1002);
    leader.acknowledge(0, 1, 2000);
    assertSilentAfter(leader, 1005);
  });

  it('counts acknowledged records of other partitions as progress', async () => {
    const leader = new Leader().streaming(2);
    await leader.append(0, 1000);
    await leader.append(1, 100);
    leader.wait(300);
    leader.acknowledge(1, 1, 100);
    leader.wait(100);
    leader.acknowledge(1, 1, 100);
    assertSilentAfter(leader, 1301);
  });

  it('records that the follower is reachable, and when it reports being busy', () => {
    const leader = new Leader();
    leader.wait(70);
    leader.receive(busyFrame());
    assert.deepEqual([leader.roundTrips, leader.busyFollowers.lastBusyMs(2)], [[2], 70]);
  });
});

describe('the connection', () => {
  for (const [maxWaitMs, intervalMs] of [
    [0, 10],
    [200, 200],
    [9000, 500],
  ]) {
    it(`carries a heartbeat every ${intervalMs} ms for a max wait of ${maxWaitMs} ms, once the follower has sent its first frame`, () => {
      const leader = new Leader({ maxWaitMs });
      assert.deepEqual(leader.wait(intervalMs), []);
      leader.receive(heartbeatFrame());
      assert.deepEqual([leader.wait(intervalMs - 1), leader.wait(1)], [[], ['heartbeat']]);
    });
  }

  for (const [since, heardAtMs, closesAtMs] of [
    ['it opened', undefined, 30_500],
    ['the last frame', 1000, 32_000],
  ] as const) {
    it(`closes after replica.socket.timeout.ms of silence since ${since}`, () => {
      const leader = new Leader();
      if (heardAtMs !== undefined) {
        leader.wait(heardAtMs);
        leader.receive(heartbeatFrame());
      }
      leader.wait(closesAtMs - 1 - leader.clock.monotonicMs());
      assert.equal(leader.peer.isClosed, false);
      assert.deepEqual([leader.wait(1), leader.peer.isClosed], [[], true]);
    });
  }

  it('closes once the follower is no longer authorized, and streams nothing afterwards', async () => {
    const leader = new Leader().streaming();
    leader.isAllowed = false;
    assert.deepEqual([leader.wait(), leader.peer.isClosed, leader.clock.nextMs], [[], true, undefined]);
    assert.deepEqual([await leader.append(0, 100), leader.add(0)], [[], []]);
  });

  it('closes if the follower leaves more than 16 MiB unread, not counting records in flight', async () => {
    const leader = new Leader().streaming();
    leader.peer.unreadBytes = 16 * MIB + 100;
    await leader.append(0, 100);
    assert.equal(leader.peer.isClosed, false);
    leader.peer.unreadBytes++;
    leader.wait();
    assert.equal(leader.peer.isClosed, true);
  });
});
