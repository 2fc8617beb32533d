/** How a fetcher recovers from the errors of a single partition. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { Log } from '../../storage/log/log.ts';
import { ListOffsetsTimestamp } from '../reads/offset-lookup.ts';
import { batch, EPOCH, failLog, holdNextFlush, override, throttle, updateState } from './replica-host.test-support.ts';
import { fetching, unreachable } from './scripted-leader.test-support.ts';

const NOT_LEADER = { errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER };
const OUT_OF_RANGE = { errorCode: ErrorCode.OFFSET_OUT_OF_RANGE };
const TIERED = { errorCode: ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE };
const diverging = (epoch: number, endOffset: number) => ({ divergingEpoch: { epoch, endOffset }, highWatermark: 9 });

/** Answers the two ListOffsets requests that follow OFFSET_OUT_OF_RANGE. */
async function answerRange(follower, start: number | object, end: number | object): Promise<void> {
  for (let count = 0; count < 2; count++) {
    const { timestamp } = follower.pending('ListOffsets')[0].body.topics[0].partitions[0];
    const found = { [ListOffsetsTimestamp.earliest]: start, [ListOffsetsTimestamp.latest]: end }[timestamp];
    const partition = typeof found === 'number' ? { errorCode: ErrorCode.NONE, offset: found } : found;
    await follower.answer('ListOffsets', { topics: [{ partitions: [partition] }] });
  }
}

describe('a partition error', () => {
  it('is retried with exponential backoff, which a successful fetch resets', async () => {
    const follower = await fetching({});
    await follower.advance(1000);
    for (const backoffMs of [50, 100, 200]) {
      await follower.respond({ 0: NOT_LEADER });
      await follower.expectAfter(backoffMs, ['incremental']);
    }
    await follower.respond({ 0: {} });
    await follower.respond({ 0: NOT_LEADER });
    await follower.expectAfter(50, ['incremental']);
  });

  it('is retried on time while a fetch for other partitions waits, the earliest retry first', async () => {
    const follower = await fetching({}, {}, {});
    await follower.respond({ 0: NOT_LEADER });
    await follower.expectAfter(50, ['incremental -0', 'incremental 0@0']);
    await follower.respond();
    await follower.respond({ 0: NOT_LEADER, 1: NOT_LEADER });
    await follower.expectAfter(50, ['incremental -0 -1', 'incremental 1@0']);
    await follower.respond();
    await follower.expectAfter(50, ['incremental 1@0', 'incremental 0@0']);
  });

  it('is retried when the first backoff expires if all partitions are backing off', async () => {
    const follower = await fetching({}, {});
    await follower.respond({ 0: NOT_LEADER });
    await follower.advance(20);
    await follower.respond({ 1: NOT_LEADER });
    await follower.expectAfter(30, ['incremental 0@0 -1']);
  });

  for (const name of [
    'UNKNOWN_LEADER_EPOCH',
    'NOT_LEADER_OR_FOLLOWER',
    'UNKNOWN_TOPIC_OR_PARTITION',
    'UNKNOWN_TOPIC_ID',
    'INCONSISTENT_TOPIC_ID',
  ]) {
    it(`causes no warning if it is ${name}, which only indicates stale metadata`, async () => {
      const follower = await fetching({});
      await follower.respond({ 0: { errorCode: ErrorCode[name] } });
      assert.deepEqual(follower.logged('warn'), []);
    });
  }

  it('of any other kind is logged once, as is the recovery', async () => {
    const follower = await fetching({});
    for (const errorCode of [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NONE]) {
      await follower.respond({ 0: { errorCode } });
      await follower.advance(100);
    }
    assert.deepEqual([follower.logged('warn'), follower.logged('info', 'topic')], [['KAFKA_STORAGE_ERROR'], ['t']]);
  });

  it('stops a fenced partition until the next leader epoch', async () => {
    const follower = await fetching({});
    await follower.respond({ 0: { errorCode: ErrorCode.FENCED_LEADER_EPOCH } });
    assert.deepEqual([follower.fetches, follower.clock.nextMs], [[], undefined]);
    updateState(follower.partitions[0], { leaderEpoch: EPOCH + 1 });
    follower.fetcher.add(follower.partitions[0]);
    await follower.settle();
    assert.deepEqual(follower.fetches, ['incremental 0@0']);
  });
});

describe('a storage problem', () => {
  it('rejects corrupt records together with their high watermark, and retries', async () => {
    const follower = await fetching({ epochs: [EPOCH] });
    await follower.respond({ 0: { records: batch(1).fill(0xff, 90), highWatermark: 2 } });
    assert.deepEqual([follower.partitions[0].highWatermark, follower.logged('warn').length], [0, 1]);
    await follower.expectAfter(50, ['incremental']);
  });

  it('is retried if it may be transient', async () => {
    const follower = await fetching({ epochs: [EPOCH] });
    override(follower.partitions[0].log.writes, { hasJob: true });
    await follower.respond({ 0: diverging(EPOCH, 0) });
    assert.match(String(follower.logged('warn')), /write is in progress/);
    await follower.expectAfter(50, ['incremental']);
  });

  for (const [cause, error, hasFailed] of [
    ['the fsync fails permanently', new SluiceError('STORAGE_FAILED', 'EIO'), false],
    ['the log goes offline', new Error('EIO'), true],
  ] as const) {
    it(`stops the partition if ${cause}`, async () => {
      const follower = await fetching({}, {});
      const flush = holdNextFlush(follower.partitions[0]);
      await follower.respond({ 0: { records: batch(0) } });
      if (hasFailed) failLog(follower.partitions[0]);
      flush.reject(error);
      await follower.advance(1000);
      assert.deepEqual([follower.fetches, follower.logged('error')], [['incremental -0'], ['EIO']]);
    });
  }

  for (const [state, apply] of Object.entries({
    'an offline log': failLog,
    'an outdated leader epoch': (partition) => updateState(partition, { leaderEpoch: EPOCH + 1 }),
  })) {
    it(`neither fetches nor polls a partition with ${state}`, async () => {
      const follower = await fetching({});
      apply(follower.partitions[0]);
      await follower.respond();
      assert.deepEqual([follower.fetches, follower.clock.nextMs], [[], undefined]);
    });
  }

  it('is retried if the start offset cannot be written, and the records are reported only once they are durable', async () => {
    const follower = await fetching({}, {});
    const { log } = follower.partitions[0];
    let isWritable = false;
    log.hosting.listeners.writeStartOffset = async () => isWritable;
    log.hosting.replaceEarlierStart();
    await follower.respond({ 0: { records: batch(0) } });
    const isReportedWithin = async (seconds: number): Promise<boolean> => {
      for (let second = 0; second < seconds; second++) {
        await follower.advance(1000);
        if (follower.fetches.some((fetch) => fetch.includes('0@1'))) return true;
        await follower.respond();
      }
      return false;
    };
    assert.deepEqual([await isReportedWithin(5), log.endOffset, follower.logged('error')], [false, 1, []]);
    isWritable = true;
    assert.deepEqual([await isReportedWithin(4), log.committableOffset], [true, 1]);
  });

  it('pauses the partition while its disk is stalled', async () => {
    const follower = await fetching({}, {});
    const writer = { isStalled: true };
    override(follower.partitions[0].log, { writer });
    await follower.respond();
    assert.deepEqual(follower.fetches, ['incremental -0']);
    writer.isStalled = false;
    await follower.expectAfter(50, ['incremental -0', 'incremental 0@0']);
  });
});

describe('a diverging log', () => {
  for (const endOffset of [0, 1]) {
    it(`is truncated to offset ${endOffset}, without adopting the high watermark of that response`, async () => {
      const follower = await fetching({ epochs: [1, 1, 2] });
      await follower.respond({ 0: diverging(1, endOffset) });
      assert.deepEqual([follower.fetches, follower.partitions[0].highWatermark], [[`incremental 0@${endOffset}`], 0]);
      assert.deepEqual([follower.logged('info', 'from'), follower.logged('info', 'to')], [[3], [endOffset]]);
    });
  }

  it('is fetched again immediately after a truncation within its last epoch', async () => {
    const follower = await fetching({ epochs: [1, 1] });
    await follower.respond({ 0: diverging(1, 1) });
    assert.deepEqual(follower.fetches, ['incremental 0@1']);
  });

  it('drops an empty epoch quietly, even if two requests in flight report it', async () => {
    const follower = await fetching({ epochs: [1] });
    Log.partsOf(follower.partitions[0].log).epochs.assign(3, 1);
    await follower.respond();
    await follower.follow({});
    await follower.respond({ 0: diverging(1, 1) });
    await follower.respond({ 0: diverging(1, 1) });
    assert.deepEqual(
      [follower.fetches, follower.logged('info'), follower.logged('warn')],
      [['incremental 0@1'], [], []],
    );
  });

  it('backs off if there is nothing to truncate', async () => {
    const follower = await fetching({ epochs: [1] });
    await follower.respond({ 0: diverging(1, 1) });
    assert.match(String(follower.logged('warn')), /nothing to truncate/);
    await follower.expectAfter(50, ['incremental']);
  });
});

describe('a second Fetch response for the same offset', () => {
  /** Partition 0 matches the leader's log at offset 2, and two requests for that position are in flight. */
  async function withTwoRequests() {
    const follower = await fetching({ epochs: [EPOCH, EPOCH] });
    await follower.respond({ 0: {} });
    await follower.follow({});
    return follower;
  }
  const appended = { records: batch(2) };

  it('updates the high watermark and log start offset, but its records are ignored', async () => {
    const follower = await withTwoRequests();
    await follower.respond({ 0: appended });
    await follower.respond({
      0: { records: Buffer.concat([batch(2), batch(3)]), highWatermark: 2, logStartOffset: 1 },
    });
    const { log } = follower.partitions[0];
    assert.deepEqual([log.startOffset, log.highWatermark, log.endOffset], [1, 2, 3]);
    assert.deepEqual(follower.fetches, ['incremental 0@3']);
  });

  for (const [when, first, second] of [
    ['it has an error', appended, NOT_LEADER],
    ['it reports a divergence', appended, diverging(EPOCH, 0)],
    ['the first one truncated the log', diverging(EPOCH, 1), {}],
    ['the first one fenced the partition', { errorCode: ErrorCode.FENCED_LEADER_EPOCH }, {}],
  ] as const) {
    it(`does not move the high watermark if ${when}`, async () => {
      const follower = await withTwoRequests();
      await follower.respond({ 0: first });
      await follower.respond({ 0: { ...second, highWatermark: 2 } });
      assert.equal(follower.partitions[0].highWatermark, 0);
    });
  }

  it('does not move the high watermark of a log that has gone offline', async () => {
    const follower = await withTwoRequests();
    await follower.respond({ 0: appended });
    failLog(follower.partitions[0]);
    await follower.respond({ 0: { highWatermark: 2 } });
    assert.equal(follower.partitions[0].highWatermark, 0);
  });

  it('does not move the high watermark after the log was reset', async () => {
    const follower = await withTwoRequests();
    await follower.respond({ 0: OUT_OF_RANGE });
    await answerRange(follower, 0, 1);
    await follower.respond({ 0: { highWatermark: 1 } });
    assert.equal(follower.partitions[0].highWatermark, 0);
  });

  it('is ignored while the partition is being initialized from remote storage', async () => {
    const follower = await withTwoRequests();
    override(follower.partitions[0], { tier: { findStart: () => Promise.withResolvers<void>().promise } });
    await follower.respond({ 0: TIERED });
    await follower.respond({ 0: { ...appended, highWatermark: 2 } });
    assert.deepEqual([follower.partitions[0].log.endOffset, follower.partitions[0].highWatermark], [2, 0]);
  });
});

describe('OFFSET_OUT_OF_RANGE', () => {
  for (const [behavior, start, end, offset] of [
    ["truncates a log that is ahead to the leader's end", 0, 1, 1],
    ["restarts a log that is behind at the leader's start", 7, 9, 7],
  ] as const) {
    it(behavior, async () => {
      const follower = await fetching({ epochs: [1, 1] });
      await follower.respond({ 0: OUT_OF_RANGE });
      assert.deepEqual(follower.fetches, []);
      await answerRange(follower, start, end);
      assert.deepEqual(follower.fetches, [`incremental 0@${offset}`]);
      assert.deepEqual([follower.logged('warn', 'from'), follower.logged('warn', 'to')], [[2], [offset]]);
    });
  }

  for (const [when, start, end, reason] of [
    ["the offset is within the leader's log after all", 0, 9, /does not have the fetch offset/],
    ['the start offset is unavailable', NOT_LEADER, 1, /NOT_LEADER_OR_FOLLOWER/],
    ['the end offset is unavailable', 7, NOT_LEADER, /NOT_LEADER_OR_FOLLOWER/],
  ] as const) {
    it(`keeps the log and backs off if ${when}`, async () => {
      const follower = await fetching({ epochs: [1, 1] });
      await follower.respond({ 0: OUT_OF_RANGE });
      await answerRange(follower, start, end);
      assert.match(String(follower.logged('warn')), reason);
      await follower.expectAfter(50, ['incremental']);
    });
  }

  it('keeps the log if the leader epoch changes during the lookup', async () => {
    const follower = await fetching({ epochs: [1, 1] });
    await follower.respond({ 0: OUT_OF_RANGE });
    updateState(follower.partitions[0], { leaderEpoch: EPOCH + 1 });
    await answerRange(follower, 0, 0);
    assert.equal(follower.partitions[0].log.endOffset, 2);
  });

  it('reconnects if the connection fails during the lookup', async () => {
    const follower = await fetching({});
    await follower.respond({ 0: OUT_OF_RANGE });
    await follower.channels[0].close();
    await follower.expectAfter(50, ['full 0@0']);
  });

  it('stops the partition if the lookup fails permanently on a working connection', async () => {
    const follower = await fetching({}, {});
    await follower.respond({ 0: OUT_OF_RANGE });
    await follower.answer('ListOffsets', new SluiceError('UNSUPPORTED_VERSION', 'too old'));
    assert.deepEqual([follower.fetches, follower.logged('error')], [['incremental -0'], ['too old']]);
  });

  it('throttles a replica again even though it had caught up', async () => {
    const follower = await fetching({ inSyncReplicas: [2] });
    throttle(follower.partitions[0], 'follower');
    await follower.respond({ 0: {} });
    await follower.respond({ 0: OUT_OF_RANGE });
    await answerRange(follower, 7, 9);
    assert.deepEqual(follower.fetches, []);
  });
});

describe('remote storage', () => {
  const START = { startOffset: 7, offset: 20, epochs: [{ epoch: 1, startOffset: 0 }], producers: [] };

  /** The lookup of the state after the tiered records is in progress for partition 0. */
  async function startingFromTier(...specs: object[]) {
    const follower = await fetching(...specs);
    const lookup = Promise.withResolvers<object>();
    override(follower.partitions[0], { tier: { findStart: () => lookup.promise } });
    await follower.respond({ 0: {} });
    await follower.respond({ 0: TIERED });
    return { follower, lookup, log: follower.partitions[0].log };
  }

  for (const [behavior, specs, meanwhile] of [
    ['lets a follower continue after the tiered records', [{}], []],
    ['does not hold up the other partitions', [{}, {}], ['incremental -0']],
  ] as const) {
    it(behavior, async () => {
      const { follower, lookup } = await startingFromTier(...specs);
      assert.deepEqual([follower.fetches, follower.clock.nextMs], [meanwhile, undefined]);
      lookup.resolve(START);
      await follower.settle();
      assert.deepEqual(follower.fetches, [...meanwhile, 'incremental 0@20']);
    });
  }

  it('does not exempt the follower from the replication throttle', async () => {
    const { follower, lookup } = await startingFromTier({ inSyncReplicas: [2] });
    throttle(follower.partitions[0], 'follower');
    lookup.resolve(START);
    await follower.settle();
    assert.deepEqual(follower.fetches, []);
  });

  it('is retried after a backoff if it is unavailable', async () => {
    const { follower, lookup } = await startingFromTier({});
    lookup.reject(unreachable());
    await follower.expectAfter(50, ['incremental']);
    assert.deepEqual(follower.logged('warn'), ['connection lost']);
  });

  it('is not retried if the log has gone offline', async () => {
    const { follower, lookup } = await startingFromTier({});
    failLog(follower.partitions[0]);
    lookup.reject(new Error('EIO'));
    await follower.settle();
    assert.deepEqual([follower.logged('error'), follower.clock.nextMs], [['EIO'], undefined]);
  });

  for (const [when, apply] of Object.entries({
    'the partition is removed': ({ fetcher, partitions }) => fetcher.remove(partitions[0]),
    'the fetcher stops': ({ fetcher }) => fetcher.stop(),
    'the leader epoch changes': ({ partitions }) => updateState(partitions[0], { leaderEpoch: EPOCH + 1 }),
  })) {
    it(`does not change the log after ${when}`, async () => {
      const { follower, lookup, log } = await startingFromTier({});
      apply(follower);
      lookup.resolve(START);
      await follower.settle();
      assert.deepEqual([log.endOffset, follower.logged('warn')], [0, []]);
    });
  }

  for (const [replica, { epochs = [], isEnabled = true, isTiered = true }, offset] of [
    ['a new replica', {}, 20],
    ['a replica with records', { epochs: [1] }, 7],
    ['a new replica without follower.fetch.last.tiered.offset.enable', { isEnabled: false }, 7],
    ['a new replica of a topic that is not tiered', { isTiered: false }, 7],
  ] as const) {
    it(`${offset === 20 ? 'is' : 'is not'} used to skip local records of the leader by ${replica} (KIP-1023)`, async () => {
      const follower = await fetching({ epochs });
      follower.settings.startsAtLastTieredOffset = isEnabled;
      if (isTiered) override(follower.partitions[0], { tier: { findStart: async () => START } });
      await follower.respond({ 0: OUT_OF_RANGE });
      await answerRange(follower, 7, 30);
      assert.deepEqual(follower.fetches, [`incremental 0@${offset}`]);
    });
  }
});
