import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { FollowedPartition } from '../follower/followed-partition.ts';
import {
  batch,
  EPOCH,
  failLog,
  holdNextFlush,
  holdWrites,
  type PartitionSpec,
  ReplicaHost,
  TOPIC_ID,
  throttle,
  updateState,
} from '../follower/replica-host.test-support.ts';
import { FollowerStream } from './follower-stream.ts';
import { heartbeatFrame, pushHeader, removeFrame } from './frames.ts';
import { StreamPeer } from './stream-peer.test-support.ts';

class StreamingFollower extends ReplicaHost {
  readonly peer = new StreamPeer();
  readonly followed: FollowedPartition[] = [];
  /** The numbers of the partitions that went back to the fetcher. */
  readonly returned: number[] = [];
  readonly closeReasons: unknown[] = [];
  isWanted = true;
  readonly stream = new FollowerStream({
    clock: this.clock,
    silenceMs: 10_000,
    isWanted: () => this.isWanted,
    upgrade: this.peer.upgrade,
    onReturn: ({ partition }) => this.returned.push(partition.partition),
    onClose: (failure) => this.closeReasons.push(failure),
  });

  add(spec: PartitionSpec) {
    const followed = new FollowedPartition(this.partition(spec), 1);
    this.followed.push(followed);
    this.stream.add(followed);
    return followed.partition;
  }

  /** Returns the frames that the follower sends in reply. */
  receive(...frames: Buffer[]): Promise<string[]> {
    this.peer.write(...frames);
    return this.sent();
  }

  heartbeatAfter(ms: number): Promise<string[]> {
    this.clock.advance(ms);
    return this.receive(heartbeatFrame());
  }

  async sent(): Promise<string[]> {
    await this.settle();
    return this.peer.take();
  }
}

async function streaming(...specs: PartitionSpec[]) {
  const follower = new StreamingFollower();
  const [partition] = specs.map((spec) => follower.add(spec));
  await follower.sent();
  return { follower, partition };
}

function push(offset: number, { records = batch(offset), slot = 0, highWatermark = 0, startOffset = 0 } = {}): Buffer {
  return Buffer.concat([pushHeader(slot, offset, highWatermark, startOffset, records.length), records]);
}

describe('a follower stream', () => {
  it('opens with a heartbeat, and adds each partition with its fetch position and a new slot number', async () => {
    const follower = new StreamingFollower();
    follower.add({});
    follower.stream.remove(follower.followed[0]);
    follower.stream.remove(follower.followed[0]);
    follower.add({ epochs: [1, 3] });
    assert.deepEqual(await follower.sent(), ['heartbeat', 'add 0', 'remove 0', 'add 1']);
    const position = { currentLeaderEpoch: EPOCH, lastFetchedEpoch: 3, offset: 2, logStartOffset: 0 };
    assert.deepEqual(follower.peer.added.get(1), { topicId: TOPIC_ID, partition: 1, ...position });
    assert.deepEqual([follower.returned, follower.stream.isFull], [[0], false]);
  });

  it('appends pushed records, and acknowledges those that arrive together once', async () => {
    const { follower, partition } = await streaming({});
    const quota = throttle(partition, 'follower');
    assert.deepEqual(await follower.receive(push(0), push(1, { highWatermark: 1 })), ['ack 0 0..2 200B']);
    assert.deepEqual([partition.log.endOffset, partition.highWatermark, quota.bytes], [2, 1, 200]);
    assert.deepEqual(await follower.receive(push(2)), ['ack 0 0..3 300B']);
  });

  it("adopts the leader's offsets, and acknowledges only a new start offset", async () => {
    const { follower, partition } = await streaming({ epochs: [1, 1] });
    assert.deepEqual([await follower.receive(pushHeader(0, 0, 2, 0, 0)), partition.highWatermark], [[], 2]);
    assert.deepEqual(await follower.receive(pushHeader(0, 0, 2, 1, 0)), ['ack 0 1..2 0B']);
    assert.deepEqual(await follower.heartbeatAfter(0), ['heartbeat']);
    partition.log.maintenance.advanceStartOffset(2);
    assert.deepEqual(await follower.heartbeatAfter(0), ['heartbeat', 'ack 0 2..2 0B']);
  });

  it('ignores a slot that the leader has removed, and drops its pending acknowledgement', async () => {
    const { follower, partition } = await streaming({});
    assert.deepEqual(await follower.receive(push(0), removeFrame(0), removeFrame(0), push(1)), []);
    assert.deepEqual([partition.log.endOffset, follower.returned], [1, [0]]);
  });

  it('does not acknowledge records once the leader epoch has changed', async () => {
    const { follower, partition } = await streaming({});
    follower.peer.write(push(0));
    updateState(partition, { leaderEpoch: EPOCH + 1 });
    assert.deepEqual(await follower.sent(), []);
  });
});

describe('a partition falls back to Fetch', () => {
  for (const [problem, frame] of Object.entries({
    'leaves a gap': push(2, { highWatermark: 1 }),
    'is corrupt': push(1, { records: batch(1).fill(0xff, 90), highWatermark: 1 }),
    'has no complete batch': push(1, { records: batch(1).subarray(0, 80), highWatermark: 1 }),
    'is from a later leader epoch': push(1, { records: batch(1, { leaderEpoch: EPOCH + 1 }), highWatermark: 1 }),
  })) {
    it(`with its log unchanged if a push ${problem}`, async () => {
      const { follower, partition } = await streaming({ epochs: [1] });
      assert.deepEqual(await follower.receive(frame), ['remove 0']);
      assert.deepEqual([partition.log.endOffset, partition.highWatermark, follower.returned], [1, 0, [0]]);
    });
  }

  for (const offset of [1, 2]) {
    it(`if its log was truncated outside the stream before a push at offset ${offset}`, async () => {
      const { follower, partition } = await streaming({ epochs: [1, 1] });
      partition.log.truncateTo(1);
      assert.deepEqual([await follower.receive(push(offset)), partition.log.endOffset], [['remove 0'], 1]);
    });
  }

  for (const [change, apply] of Object.entries({
    'a new leader epoch': (partition) => updateState(partition, { leaderEpoch: EPOCH + 1 }),
    'a move to another log directory': (partition, follower) => partition.replaceLog(follower.log(0, '/b')),
    'a disk failure': failLog,
  })) {
    it(`at the next push or heartbeat after ${change}`, async () => {
      for (const frames of [[pushHeader(0, 0, 0, 0, 0)], [heartbeatFrame()]]) {
        const { follower, partition } = await streaming({});
        apply(partition, follower);
        assert.equal((await follower.receive(...frames))[0], 'remove 0');
        assert.deepEqual([await follower.heartbeatAfter(0), follower.returned], [['heartbeat'], [0]]);
      }
    });
  }

  it('without an acknowledgement if its fsync fails', async () => {
    const { follower, partition } = await streaming({});
    const flush = holdNextFlush(partition);
    await follower.receive(push(0));
    flush.reject(new Error('EIO'));
    assert.deepEqual([await follower.sent(), follower.returned], [['remove 0'], [0]]);
  });

  for (const [outcome, reply] of [
    ['resolve', ['busy', 'heartbeat']],
    ['reject', ['heartbeat']],
  ] as const) {
    it(`only after its pending fsync ${outcome === 'resolve' ? 'succeeds, and is reported as busy for 3 s' : 'fails'}`, async () => {
      const { follower, partition } = await streaming({});
      const flush = holdNextFlush(partition);
      await follower.receive(push(0), removeFrame(0));
      assert.deepEqual(follower.returned, []);
      flush[outcome]();
      assert.deepEqual([await follower.sent(), follower.returned], [[], [0]]);
      assert.deepEqual(await follower.heartbeatAfter(2999), reply);
      assert.deepEqual(await follower.heartbeatAfter(1), ['heartbeat']);
    });
  }
});

describe('an acknowledgement', () => {
  it('waits until the records are written', async () => {
    const { follower, partition } = await streaming({});
    const write = holdWrites(partition);
    assert.deepEqual(await follower.receive(push(0), push(1)), []);
    write.resolve();
    assert.deepEqual(await follower.sent(), ['ack 0 0..2 200B']);
    assert.deepEqual(await follower.heartbeatAfter(0), ['heartbeat']);
  });

  it('covers only flushed records, plus subsequent records that require no fsync', async () => {
    const { follower, partition } = await streaming({});
    const first = holdNextFlush(partition);
    await follower.receive(push(0));
    const second = holdNextFlush(partition);
    assert.deepEqual(await follower.receive(push(1), push(2)), []);
    first.resolve();
    assert.deepEqual(await follower.sent(), ['ack 0 0..1 100B']);
    second.resolve();
    assert.deepEqual(await follower.sent(), ['ack 0 0..3 300B']);
  });

  it('never moves backwards if fsyncs finish out of order', async () => {
    const { follower, partition } = await streaming({});
    const flushes = [0, 1, 2].map((offset) => {
      const flush = holdNextFlush(partition);
      follower.peer.write(push(offset));
      return flush;
    });
    for (const [index, frames] of [
      [2, ['ack 0 0..3 300B']],
      [0, []],
      [1, []],
    ] as const) {
      flushes[index].resolve();
      assert.deepEqual(await follower.sent(), frames);
    }
  });
});

describe('a stuck disk', () => {
  for (const [bytes, limitMs] of [
    [64 * 1024, 1250],
    [64 * 1024 + 1, 250],
  ]) {
    it(`has a partition with ${bytes} pending bytes removed from the stream after ${limitMs} ms, so that other disks keep streaming`, async () => {
      const { follower, partition } = await streaming({}, {}, { disk: '/b' });
      await follower.receive(push(0));
      await follower.heartbeatAfter(500);
      holdNextFlush(partition);
      await follower.receive(push(1, { records: batch(1, { bytes }) }));
      assert.deepEqual(await follower.heartbeatAfter(500), ['heartbeat']);
      assert.deepEqual(await follower.heartbeatAfter(limitMs - 1), ['heartbeat']);
      assert.deepEqual(await follower.heartbeatAfter(1), ['remove 0', 'heartbeat']);
    });
  }

  it('keeps its partitions in the stream if it is the only disk', async () => {
    const { follower, partition } = await streaming({}, {});
    holdNextFlush(partition);
    await follower.receive(push(0), heartbeatFrame());
    assert.deepEqual(await follower.heartbeatAfter(5000), ['heartbeat']);
  });

  it('is not detected while another partition on the same disk makes progress', async () => {
    const { follower, partition } = await streaming({}, { disk: '/b' });
    holdNextFlush(partition);
    await follower.receive(push(0), heartbeatFrame());
    const flush = holdNextFlush(follower.add({}));
    await follower.receive(push(0, { slot: 2 }));
    flush.resolve();
    await follower.sent();
    assert.deepEqual(await follower.heartbeatAfter(5000), ['heartbeat']);
  });
});

describe('the connection', () => {
  it('sends a busy reply every 250 ms while a replication frame is incomplete, and restarts the interval for each frame', async () => {
    const { follower } = await streaming({});
    const bytes = Buffer.concat([push(0), push(1)]);
    let at = 0;
    for (const [afterMs, length, reply] of [
      [0, 10, []],
      [249, 10, []],
      [1, 10, ['busy']],
      [249, 10, []],
      [1, 10, ['busy']],
      [250, 100, ['ack 0 0..1 100B']],
      [249, 10, []],
      [1, 10, ['busy']],
    ] as const) {
      follower.clock.advance(afterMs);
      assert.deepEqual(await follower.receive(bytes.subarray(at, at + length)), reply);
      at += length;
    }
  });

  it('does not mistake the pause between two frames for a slow push', async () => {
    const { follower } = await streaming({});
    await follower.receive(heartbeatFrame().subarray(0, 6));
    await follower.receive(heartbeatFrame().subarray(6));
    follower.clock.advance(1000);
    assert.deepEqual(await follower.receive(push(0).subarray(0, 50)), []);
  });

  it('lets the socket read the rest of a large push directly into the frame buffer', async () => {
    const { follower } = await streaming({});
    const frame = push(0, { records: batch(0, { bytes: 200_000 }) });
    await follower.receive(frame.subarray(0, 1000));
    assert.equal(follower.stream.readInto()?.length, frame.length - 1000);
  });

  it('closes within 1.5 times the timeout if the leader sends nothing', async () => {
    const { follower } = await streaming({});
    await follower.heartbeatAfter(10_000);
    follower.clock.advance(14_999);
    assert.equal(follower.peer.isClosed, false);
    follower.clock.advance(1);
    assert.equal(follower.peer.isClosed, true);
  });

  it('closes at the next heartbeat once the stream is no longer needed', async () => {
    const { follower } = await streaming({});
    follower.isWanted = false;
    assert.deepEqual([await follower.heartbeatAfter(0), follower.peer.isClosed], [[], true]);
  });

  it('closes if the leader leaves more than 16 MiB unread', async () => {
    const { follower } = await streaming({});
    for (const excess of [0, 1]) {
      follower.peer.unreadBytes = 16 * 2 ** 20 + excess;
      await follower.heartbeatAfter(0);
      assert.equal(follower.peer.isClosed, excess > 0);
    }
  });

  it('returns all partitions to the fetcher when it fails, and sends nothing more', async () => {
    const { follower } = await streaming({}, {});
    const failure = new Error('reset');
    follower.peer.write(heartbeatFrame());
    follower.peer.close(failure);
    assert.deepEqual([await follower.sent(), follower.returned, follower.closeReasons], [[], [0, 1], [failure]]);
    assert.equal(follower.clock.nextMs, undefined);
  });
});
