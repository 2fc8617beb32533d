import assert from 'node:assert/strict';
import { describe, it, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { SluiceError } from '../../../common/base/errors.ts';
import { jsonLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { Partition } from '../partition.ts';
import { pushHeader, removeFrame } from '../stream/frames.ts';
import type { FetcherSettings } from './fetcher-dependencies.ts';
import { ReplicaFetcher } from './replica-fetcher.ts';
import { batch, EPOCH, holdNextFlush, holdWrites, throttle, updateState } from './replica-host.test-support.ts';
import { describeFetch, FetchingFollower, fetching, unreachable } from './scripted-leader.test-support.ts';

const STEP_MS = 100;

test('an unreachable leader is logged once, but not if it merely opens its port late', async (context) => {
  const clock = new SimulatedClock();
  const lines: string[] = [];
  const fetcher = new ReplicaFetcher(2, {
    brokerId: 1,
    brokerEpoch: () => 1,
    settings: () => ({ backoffMs: 1000 }) as FetcherSettings,
    openChannel: () => Promise.reject(new SluiceError('BROKER_UNREACHABLE', 'the connection is refused')),
    clock,
    logger: jsonLogger('info', (line) => lines.push(line)),
  });
  context.after(() => fetcher.stop());
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += STEP_MS) {
      await setImmediate();
      clock.advance(STEP_MS);
    }
  };
  fetcher.add({ state: { leaderEpoch: 0, inSyncReplicas: [1, 2] } } as unknown as Partition);
  await pass(2000);
  assert.equal(lines.join(), '');
  await pass(30_000);
  assert.equal(lines.length, 1);
  assert.match(lines[0]!, /"warn".*the connection is refused.*Fetching from the leader failed/);
});

describe('fetching', () => {
  it('opens the session without waiting, and then long-polls with the configured timeouts', async () => {
    const follower = await fetching({ epochs: [EPOCH] }, {});
    assert.deepEqual(follower.fetches, ['full 0@1 1@0']);
    assert.equal(follower.pending()[0].body.maxWaitMs, 0);
    assert.equal(follower.pending()[0].body.maxBytes, 9000);
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental']);
    const [{ body, options }] = follower.pending();
    assert.deepEqual([body.sessionId, body.maxWaitMs, options.timeoutMs, options.silenceMs], [77, 500, 20_000, 4000]);
  });

  it("appends the records, adopts the leader's offsets and reports only the positions that changed", async () => {
    const follower = await fetching({}, {}, {});
    const records = Buffer.concat([batch(0), batch(1), batch(2)]);
    await follower.respond({
      0: { records, highWatermark: 2, logStartOffset: 1 },
      1: { records: Buffer.alloc(0) },
      9: {},
    });
    const { log } = follower.partitions[0];
    assert.deepEqual([log.startOffset, log.highWatermark, log.endOffset], [1, 2, 3]);
    assert.deepEqual(follower.fetches, ['incremental 0@3']);
    assert.deepEqual(follower.logged('info'), []);
  });

  it('receives consecutive responses in the same buffer', async () => {
    const follower = await fetching({});
    const { buffer } = follower.pending()[0].options.memory.take(10_000);
    await follower.respond();
    assert.equal(follower.pending()[0].options.memory.take(10_000).buffer, buffer);
  });

  it('rotates the partitions if the leader grants no session, so that none starves', async () => {
    const follower = await fetching({}, {}, {});
    await follower.respond({ 0: { records: batch(0) }, 1: { records: Buffer.alloc(0) } }, { sessionId: 0 });
    assert.deepEqual(follower.fetches, ['full 1@0 2@0 0@1']);
  });

  it('sends a full request after a session error, and ignores the rest of that response', async () => {
    const follower = await fetching({}, {});
    await follower.respond({ 0: { records: batch(0) } });
    await follower.respond({ 0: { records: batch(1) } }, { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND });
    assert.deepEqual(follower.fetches, ['full 0@1 1@0']);
    assert.deepEqual(follower.logged('info', 'error'), ['FETCH_SESSION_ID_NOT_FOUND']);
    assert.deepEqual(follower.logged('info', 'leader'), [2]);
  });

  it('adds 16 out-of-sync partitions per non-blocking fetch, and defers those that are far behind', async () => {
    const follower = await fetching(...Array(33).fill({ inSyncReplicas: [2, 3] }));
    const positions = (from: number) => Array.from({ length: 16 }, (_, index) => `${from + index}@0`).join(' ');
    assert.deepEqual(follower.fetches, [`full ${positions(0)}`]);
    await follower.respond({ 0: { records: batch(0), highWatermark: 9 }, 1: {} });
    assert.deepEqual(follower.fetches, [`incremental ${positions(16)} -0`]);
    assert.equal(follower.pending()[0].body.maxWaitMs, 0);
    await follower.respond({ 1: { records: batch(0), highWatermark: 9 } });
    assert.deepEqual(follower.fetches, ['incremental 1@1 32@0']);
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental 0@1']);
    assert.equal(follower.pending()[0].body.maxWaitMs, 500);
  });
});

describe('adding and removing partitions', () => {
  it('interrupts a waiting fetch for new partitions, with at most two requests in flight', async () => {
    const follower = await fetching({});
    await follower.respond();
    await follower.follow({}, {});
    assert.deepEqual(follower.fetches, ['incremental', 'incremental 1@0 2@0']);
    await follower.follow({});
    assert.equal(follower.fetches.length, 2);
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental 1@0 2@0', 'incremental 3@0']);
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental 3@0']);
    await follower.follow({});
    assert.deepEqual(follower.fetches, ['incremental 3@0', 'incremental 4@0']);
  });

  it('sends no second request before the session is open', async () => {
    const follower = await fetching({});
    await follower.follow({});
    assert.deepEqual(follower.fetches, ['full 0@0']);
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental 1@0']);
  });

  it('restarts a partition only in a new leader epoch, and discards the response for the old one', async () => {
    const follower = await fetching({ epochs: [EPOCH] });
    const [partition] = follower.partitions;
    await follower.respond({ 0: {} });
    follower.fetcher.add(partition);
    await follower.settle();
    assert.deepEqual(follower.fetches, ['incremental']);
    updateState(partition, { leaderEpoch: EPOCH + 1 });
    follower.fetcher.add(partition);
    await follower.settle();
    assert.deepEqual(follower.fetches, ['incremental', 'incremental 0@1']);
    await follower.respond({ 0: { records: batch(1), highWatermark: 1 } });
    assert.deepEqual([partition.log.endOffset, partition.highWatermark], [1, 0]);
    await follower.respond({ 0: { records: batch(1, { leaderEpoch: EPOCH + 1 }) } });
    assert.deepEqual(follower.fetches, ['incremental 0@2']);
  });

  for (const [change, apply] of Object.entries({
    'was removed': (follower) => follower.fetcher.remove(follower.partitions[0]),
    'has a new leader epoch': (follower) => updateState(follower.partitions[0], { leaderEpoch: EPOCH + 1 }),
  })) {
    it(`ignores the response for a partition that ${change}, and drops it from the session`, async () => {
      const follower = await fetching({ epochs: [EPOCH] }, {});
      await follower.respond({ 0: {} });
      apply(follower);
      await follower.respond({ 0: { records: batch(1), highWatermark: 1 } });
      assert.deepEqual([follower.partitions[0].log.endOffset, follower.partitions[0].highWatermark], [1, 0]);
      assert.deepEqual(follower.fetches, ['incremental -0']);
    });
  }

  it('drops a removed idle partition from the fetch session, and disconnects after the last partition', async () => {
    const follower = await fetching({}, {});
    const { fetcher, partitions } = follower;
    await follower.respond({ 0: {}, 1: {} });
    fetcher.remove(partitions[0]);
    fetcher.remove(partitions[0]);
    await follower.respond();
    assert.deepEqual([follower.fetches, fetcher.isIdle], [['incremental -0'], false]);
    fetcher.remove(partitions[1]);
    await follower.respond();
    assert.deepEqual([follower.openChannels, fetcher.isIdle], [[], true]);
    await follower.follow({});
    assert.deepEqual(follower.fetches, ['full 2@0']);
  });
});

describe('durability', () => {
  it('reports no position until the required fsync has finished, even for a new partition', async () => {
    const follower = await fetching({});
    await follower.respond();
    await follower.follow({});
    const flush = holdNextFlush(follower.partitions[0]);
    await follower.respond({ 0: { records: batch(0) } });
    await follower.follow({});
    await follower.advance(1000);
    assert.deepEqual(follower.fetches, ['incremental 1@0']);
    flush.resolve();
    await follower.settle();
    assert.deepEqual(follower.fetches, ['incremental 1@0', 'incremental 0@1 2@0']);
  });

  it('reports no error if a partition is deleted while it waits for an fsync', async () => {
    const follower = await fetching({});
    const flush = holdNextFlush(follower.partitions[0]);
    await follower.respond({ 0: { records: batch(0) } });
    follower.fetcher.remove(follower.partitions[0]);
    flush.reject(new SluiceError('STORAGE_FAILED', 'the log is closed'));
    await follower.settle();
    assert.deepEqual(follower.logged('error'), []);
  });

  it('waits up to 10 ms for a write, and then fetches the other partitions without it', async () => {
    const follower = await fetching({}, {});
    const write = holdWrites(follower.partitions[0]);
    await follower.respond({ 0: { records: batch(0) } });
    await follower.expectAfter(10, ['incremental -0']);
    write.resolve();
    await follower.settle();
    assert.deepEqual(follower.fetches, ['incremental -0', 'incremental 0@1']);
  });

  for (const writeMs of [5, 50]) {
    it(`fetches its only partition again as soon as a write of ${writeMs} ms has finished`, async () => {
      const follower = await fetching({});
      const write = holdWrites(follower.partitions[0]);
      await follower.respond({ 0: { records: batch(0) } });
      await follower.advance(writeMs);
      assert.deepEqual(follower.fetches, []);
      write.resolve();
      await follower.settle();
      assert.deepEqual([follower.fetches, follower.clock.nextMs], [['incremental 0@1'], undefined]);
    });
  }

  it('does not fetch until the records that it accepted as the leader are written', async () => {
    const follower = new FetchingFollower();
    const partition = follower.partition({ leader: 1 });
    const write = holdWrites(partition);
    assert.ok(partition.append(batch(0), { origin: 'client' }, 1).ok);
    updateState(partition, { leader: 2, leaderEpoch: EPOCH + 1 });
    follower.fetcher.add(partition);
    await follower.settle();
    assert.deepEqual([follower.fetches, follower.clock.nextMs], [[], undefined]);
    write.resolve();
    await follower.settle();
    assert.deepEqual(follower.fetches, ['full 0@1']);
  });
});

describe('throttling', () => {
  it('pauses an out-of-sync replica that exceeds its quota, and checks again every 100 ms', async () => {
    const follower = await fetching({ inSyncReplicas: [2] });
    const quota = throttle(follower.partitions[0], 'follower');
    await follower.respond({ 0: { records: batch(0), highWatermark: 2 } });
    assert.deepEqual([follower.fetches, quota.bytes], [[], 100]);
    quota.isExceeded = false;
    await follower.expectAfter(100, ['incremental 0@1']);
  });

  it('applies and lifts the throttle even if responses do not mention the partition', async () => {
    const follower = await fetching({ inSyncReplicas: [2] }, {});
    await follower.respond();
    const quota = throttle(follower.partitions[0], 'follower');
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental -0']);
    quota.isExceeded = false;
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental 0@0']);
  });

  it('exempts a replica that has caught up, until replica.lag.time.max.ms after it fell behind', async () => {
    const follower = await fetching({ inSyncReplicas: [2] });
    throttle(follower.partitions[0], 'follower');
    await follower.respond({ 0: { records: batch(0), highWatermark: 1 } });
    await follower.advance(5000);
    await follower.respond({ 0: { highWatermark: 1 } });
    await follower.advance(5000);
    await follower.respond({ 0: { highWatermark: 9 } });
    await follower.advance(29_999);
    await follower.respond({ 0: { highWatermark: 9 } });
    assert.deepEqual(follower.fetches, ['incremental']);
    await follower.advance(1);
    await follower.respond();
    assert.deepEqual(follower.fetches, []);
  });
});

describe('connection failures', () => {
  it('reconnects with exponential backoff, which a response resets', async () => {
    const follower = await fetching({});
    follower.settings.backoffMs = 150;
    for (const backoffMs of [50, 100, 150]) {
      await follower.answer('Fetch', unreachable());
      assert.deepEqual(follower.openChannels, []);
      await follower.expectAfter(backoffMs, ['full 0@0']);
    }
    await follower.respond();
    await follower.follow({});
    await follower.answer('Fetch', unreachable());
    await follower.expectAfter(50, ['full 0@0 1@0']);
    assert.equal(follower.pending()[0].body.maxWaitMs, 0);
    assert.deepEqual([follower.logged('warn'), follower.logged('info')], [[], []]);
  });

  it('warns once an outage has lasted 5 s, and reports its duration when it ends', async () => {
    const follower = await fetching({});
    for (const warnings of [[], ['connection lost']]) {
      await follower.advance(60_000);
      await follower.answer('Fetch', unreachable());
      await follower.advance(4000);
      await follower.answer('Fetch', unreachable());
      assert.deepEqual(follower.logged('warn'), warnings);
      await follower.advance(1000);
      await follower.answer('Fetch', unreachable());
      await follower.advance(1000);
      await follower.respond();
      await follower.respond();
    }
    assert.equal(follower.logged('warn').length, 2);
    assert.deepEqual(follower.logged('info', 'forMs'), [6000, 6000]);
  });

  it('logs an unexpected exception immediately with its stack, and keeps fetching', async () => {
    const follower = await fetching({});
    const bug = new TypeError('a bug');
    await follower.answer('Fetch', bug);
    assert.deepEqual(follower.logged('error', 'stack'), [bug.stack]);
    await follower.expectAfter(50, ['full 0@0']);
  });
});

describe('stopping', () => {
  it('closes the connection and leaves no timer behind', async () => {
    const follower = await fetching({}, {});
    await follower.respond({ 0: { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER } });
    follower.fetcher.stop();
    await follower.settle();
    assert.deepEqual([follower.openChannels, follower.clock.nextMs], [[], undefined]);
  });

  it('does not apply a response that has just arrived', async () => {
    const follower = await fetching({ epochs: [EPOCH] });
    const responding = follower.respond({ 0: { records: batch(1) } });
    follower.fetcher.stop();
    await responding;
    assert.equal(follower.partitions[0].log.endOffset, 1);
  });

  it('closes a connection that opens afterwards, without using it', async () => {
    const follower = new FetchingFollower();
    const connected = Promise.withResolvers<void>();
    follower.onConnect = () => connected.promise;
    await follower.follow({});
    follower.fetcher.stop();
    connected.resolve();
    await follower.settle();
    assert.deepEqual([follower.channels[0].open, follower.channels[0].requests], [false, []]);
  });
});

describe('with a replication stream', () => {
  /** Partitions 0 and 1 have moved to the stream. */
  async function streaming(...others: object[]) {
    const follower = await fetching({}, {}, ...others);
    follower.settings.usesStream = true;
    await follower.respond({ 0: {}, 1: {} });
    await follower.answer('SluiceReplicate', { errorCode: ErrorCode.NONE });
    await follower.respond();
    const { stream } = follower.channels[1];
    assert.deepEqual(stream.take(), ['heartbeat', 'add 0', 'add 1']);
    return { follower, stream };
  }

  it('closes the session and its connection once all partitions are streamed', async () => {
    const { follower, stream } = await streaming();
    const [{ open, requests }] = follower.channels;
    assert.deepEqual([open, describeFetch(requests.at(-1).body)], [false, 'close']);
    stream.write(removeFrame(1));
    await follower.settle();
    assert.deepEqual(follower.fetches, ['full 1@0']);
  });

  it('keeps fetching unstreamed partitions, and immediately resumes fetching one that leaves the stream', async () => {
    const { follower, stream } = await streaming({});
    assert.deepEqual(follower.fetches, ['incremental -0 -1']);
    stream.write(removeFrame(0));
    await follower.settle();
    assert.deepEqual(follower.fetches, ['incremental -0 -1', 'incremental 0@0']);
  });

  it('ignores the high watermark of a partition that left the stream until a fetch has confirmed its position', async () => {
    const { follower, stream } = await streaming({});
    stream.write(pushHeader(0, 0, 0, 0, 100), batch(0), removeFrame(0));
    await follower.settle();
    await follower.respond({ 0: { highWatermark: 1 } });
    assert.equal(follower.partitions[0].highWatermark, 0);
    await follower.respond({ 0: { highWatermark: 1 } });
    assert.equal(follower.partitions[0].highWatermark, 1);
  });

  it('moves no partition to the stream while another fetch is in flight', async () => {
    const { follower, stream } = await streaming({});
    await follower.follow({});
    await follower.respond({ 2: {} });
    assert.deepEqual(stream.take(), []);
    await follower.respond();
    assert.deepEqual([stream.take(), follower.fetches], [['add 2'], ['incremental -2']]);
  });

  it('does not stream a partition that is behind', async () => {
    const { follower, stream } = await streaming({});
    await follower.respond({ 2: { highWatermark: 1 } });
    assert.deepEqual(stream.take(), []);
  });

  it('drops removed partitions from the stream, and closes the Fetch connection only when no partition uses it', async () => {
    const { follower, stream } = await streaming({}, {});
    follower.fetcher.remove(follower.partitions[0]);
    follower.fetcher.remove(follower.partitions[2]);
    await follower.respond();
    assert.deepEqual([stream.take(), follower.fetches], [['remove 0'], ['incremental -2']]);
    follower.fetcher.remove(follower.partitions[3]);
    await follower.respond();
    assert.equal(follower.channels[0].open, false);
  });

  it('moves a streamed partition back to Fetch in a new leader epoch', async () => {
    const { follower, stream } = await streaming();
    updateState(follower.partitions[0], { leaderEpoch: EPOCH + 1 });
    follower.fetcher.add(follower.partitions[0]);
    await follower.settle();
    assert.deepEqual([stream.take(), follower.fetches], [['remove 0'], ['full 0@0']]);
  });

  it('closes the stream when it stops', async () => {
    const { follower, stream } = await streaming();
    follower.fetcher.stop();
    await follower.settle();
    assert.deepEqual([stream.isClosed, follower.fetches], [true, []]);
  });
});

test('the shared frame of a response is released after its append, or when its connection has closed', async () => {
  const follower = await fetching({});
  const frames = follower.sharedFrames;
  const receive = (): void => void follower.pending()[0]!.options!.memory!.take(2 ** 20);
  receive();
  assert.equal(frames.usedBytes, 2 ** 20);
  await follower.respond();
  assert.equal(frames.usedBytes, 0);

  receive();
  const closed = Promise.withResolvers<void>();
  follower.openChannels[0]!.close = () => closed.promise;
  await follower.answer('Fetch', unreachable());
  assert.equal(frames.usedBytes, 2 ** 20, 'the socket may still read into it');
  closed.resolve();
  await follower.settle();
  assert.equal(frames.usedBytes, 0);
});

test('truncations beyond the time slice wait for later turns, and their partitions are not fetched meanwhile', async (context) => {
  const follower = await fetching({ epochs: [1, 2] }, { epochs: [1, 2] }, { epochs: [1, 2] });
  for (const { log } of follower.partitions) log.updateHighWatermark(1);
  let steps = 0;
  context.mock.method(TurnBudget.prototype, 'isSpent', () => steps++ > 0);
  const turn = Promise.withResolvers<void>();
  context.mock.method(TurnBudget.prototype, 'next', () => turn.promise);
  const diverged = { divergingEpoch: { epoch: 1, endOffset: 1 } };
  const ends = () => follower.partitions.map(({ log }) => log.endOffset);
  await follower.respond({ 0: diverged, 1: diverged, 2: diverged });
  assert.deepEqual([ends(), follower.fetches], [[1, 2, 2], ['incremental 0@1 -1 -2']]);
  updateState(follower.partitions[2]!, { leaderEpoch: EPOCH + 1 });
  turn.resolve();
  await follower.settle();
  assert.deepEqual([ends(), follower.fetches.at(-1)], [[1, 1, 2], 'incremental 1@1']);
});
