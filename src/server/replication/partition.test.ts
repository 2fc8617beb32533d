import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { silentLogger } from '../../common/base/logging/logger.ts';
import { seededRandom } from '../../common/base/random.ts';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { buildBatch } from '../../common/records/builder.ts';
import { buildMarker } from '../../common/records/transaction-marker.ts';
import { topicPolicy } from '../state/topic-policy.ts';
import { testLogConfig } from '../storage/base/log-config.test-support.ts';
import { finishCommit } from '../storage/log/log.test-support.ts';
import type { Appended } from '../storage/record-work/prepare-append.ts';
import { createLog } from '../storage/recovery/open-log.ts';
import { withSchedulers } from '../storage/schedulers.ts';
import { SimulatedDisk } from '../system/files/simulated-disk.test-support.ts';
import { Deadlines } from '../system/scheduling/deadlines.ts';
import { Acknowledgements } from './leader/acknowledgements.ts';
import { BusyFollowers } from './leader/busy-followers.ts';
import { Partition } from './partition.ts';
import type { PartitionState } from './partition-state.ts';
import { releaseAll } from './reads/fetch-partitions.ts';
import { ListOffsetsTimestamp } from './reads/offset-lookup.ts';

const TOPIC_ID = 'qqqqqqqqqqqqqqqqqqqqqg';
const STATE: PartitionState = {
  leader: 1,
  leaderEpoch: 3,
  partitionEpoch: 7,
  replicas: [1, 2],
  inSyncReplicas: [1, 2],
};

function leaderOfTwo(config = testLogConfig): Partition {
  const random = seededRandom(1);
  const clock = new SimulatedClock();
  const log = createLog(
    { directory: '/t-0', topic: 't', partition: 0, config, topicId: TOPIC_ID },
    withSchedulers({ fileSystem: new SimulatedDisk({ random }).boot(), clock, logger: silentLogger, random }),
  );
  return new Partition(
    { topicId: TOPIC_ID, log, brokerId: 1, state: STATE, minInSyncReplicas: 2 },
    {
      clock,
      logger: silentLogger,
      lagTimeMaxMs: () => 1000,
      busyFollowers: new BusyFollowers(),
      silenceMaxMs: () => 1000,
      proposals: { submit: () => undefined },
      brokers: { localBrokerEpoch: () => 10, epochOf: () => 20, isActive: () => true },
    },
  );
}

async function append(partition: Partition): Promise<Appended> {
  const records = [{ key: null, value: Buffer.from('v'), timestamp: 1_700_000_000_000 }];
  const outcome = partition.append(buildBatch({ records }), { origin: 'client' }, -1);
  assert.ok(outcome.ok);
  await finishCommit(partition.log);
  return outcome;
}

function followerFetches(partition: Partition, offset: number): void {
  const fetch = {
    topic: 't',
    topicId: TOPIC_ID,
    partition: 0,
    offset,
    maxBytes: 1000,
    currentLeaderEpoch: partition.state.leaderEpoch,
    lastFetchedEpoch: -1,
    logStartOffset: 0,
  };
  const follower = { brokerId: 2, brokerEpoch: 20 };
  const params = { minBytes: 1, maxBytes: 1000, maxWaitMs: 0, isolation: 'read_uncommitted' as const, follower };
  releaseAll([partition.read(fetch, params, { maxBytes: 1000, minOneBatch: true, isRetry: false, allowsCopy: true })]);
}

for (const { behavior, leaderEpoch, committed } of [
  { behavior: "a leader remembers its followers' offsets in the next leader epoch", leaderEpoch: 4, committed: 2 },
  {
    behavior: "a leader forgets its followers' offsets if another broker led in between",
    leaderEpoch: 5,
    committed: 1,
  },
]) {
  test(behavior, async () => {
    const partition = leaderOfTwo();
    await append(partition);
    followerFetches(partition, 1);
    await append(partition);
    assert.equal(partition.highWatermark, 1);
    // The follower has fetched the second record, but the high watermark has not advanced yet.
    partition.leadership!.follower(2)!.endOffset = 2;
    partition.update({ ...STATE, leaderEpoch, partitionEpoch: 9 });
    assert.equal(partition.highWatermark, committed);
    followerFetches(partition, 2);
    assert.equal(partition.highWatermark, 2);
  });
}

test('waiting producers get NOT_LEADER_OR_FOLLOWER when the broker stops', async () => {
  const partition = leaderOfTwo();
  const clock = new SimulatedClock();
  const pending = new Acknowledgements(-1);
  const result = { errorCode: ErrorCode.NONE };
  pending.add(partition, await append(partition), result);
  const waiting = pending.settled(new Deadlines(clock), 30_000);
  partition.commits.failWaits();
  await waiting;
  assert.equal(result.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  clock.advance(30_000);
  assert.equal(result.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
});

test('a partition ignores a state with an older partition epoch', async () => {
  const partition = leaderOfTwo();
  await append(partition);
  partition.update({ ...STATE, partitionEpoch: STATE.partitionEpoch - 1, inSyncReplicas: [1] });
  assert.deepEqual(partition.state, STATE);
  assert.equal(partition.highWatermark, 0, 'the follower has not fetched the record');
});

test('when a request times out, only the records that the follower lacks have an error', async () => {
  const partition = leaderOfTwo();
  const clock = new SimulatedClock();
  const pending = new Acknowledgements(-1);
  const results = [0, 1, 2].map(() => ({ errorCode: ErrorCode.NONE }));
  for (const result of results) pending.add(partition, await append(partition), result);
  const settled = pending.settled(new Deadlines(clock), 1000);
  await setImmediate();
  followerFetches(partition, 1);
  clock.advance(1000);
  await settled;
  assert.deepEqual(
    results.map(({ errorCode }) => errorCode),
    [ErrorCode.NONE, ErrorCode.REQUEST_TIMED_OUT, ErrorCode.REQUEST_TIMED_OUT],
  );
});

test('onLeadershipChange fires for new leader epochs and partition removal, but not for ISR changes', () => {
  const partition = leaderOfTwo();
  const seen: [boolean, number][] = [];
  partition.onLeadershipChange((isLeader, leaderEpoch) => seen.push([isLeader, leaderEpoch]));
  partition.onLeadershipChange(() => assert.fail('this listener was removed'))();
  partition.update({ ...STATE, partitionEpoch: 8, inSyncReplicas: [1] });
  partition.update({ ...STATE, partitionEpoch: 9, leader: 2, leaderEpoch: 4 });
  partition.update({ ...STATE, partitionEpoch: 10, leaderEpoch: 5 });
  partition.markRemoved();
  assert.deepEqual(seen, [
    [false, 4],
    [true, 5],
    [false, 5],
  ]);
});

test('if the local log starts after the log start offset, clients learn both offsets, and reads start at the local log', async () => {
  const partition = leaderOfTwo();
  const { log } = partition;
  log.truncateFullyAndStartAt(100, 40);
  await append(partition);
  followerFetches(partition, 101);
  const starts = async (): Promise<unknown[]> => {
    const timestamps = [ListOffsetsTimestamp.earliest, ListOffsetsTimestamp.earliestLocal];
    const found = await Promise.all(timestamps.map((each) => partition.reader.lookUpOffset(each, 'read_uncommitted')));
    return found.map((each) => (typeof each === 'number' ? each : each.offset));
  };
  assert.deepEqual(await starts(), [40, 100]);
  const outcome = log.reader.read(99, { maxBytes: 1000, minOneBatch: true, upTo: 101 });
  assert.equal(outcome.ok || outcome.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
  log.maintenance.advanceStartOffset(60);
  assert.deepEqual(await starts(), [60, 100]);
  log.maintenance.advanceStartOffset(101);
  assert.deepEqual(await starts(), [101, 101]);
});

test("a follower adopts the leader's start offset once it has written the records below it", () => {
  const partition = leaderOfTwo();
  partition.update({ ...STATE, leader: 2, leaderEpoch: 4, partitionEpoch: 8 });
  const { log } = partition;
  const records = [0, 1, 2].map(() => ({ key: null, value: Buffer.from('v'), timestamp: 1_700_000_000_000 }));
  assert.ok(log.appender.appendAsFollower(buildBatch({ leaderEpoch: 4, records }), {}, 'batched').ok);
  partition.commits.followLeaderOffsets(3, 2);
  assert.deepEqual([log.startOffset, log.highWatermark, log.endOffset], [0, 0, 0]);
  log.writes.writeNow();
  assert.deepEqual([log.startOffset, log.highWatermark, log.endOffset], [2, 3, 3]);
});

test('Produce requests wait until their records are written, and fail if the write fails', () => {
  const partition = leaderOfTwo();
  const settled: ErrorCode[] = [];
  const waitFor = (requiredOffset: number) => ({ requiredOffset, settle: (code: ErrorCode) => settled.push(code) });
  const decide = (requiredOffset: number): void => {
    const records = [{ key: null, value: Buffer.from('v'), timestamp: 1_700_000_000_000 }];
    assert.ok(partition.append(buildBatch({ records }), { origin: 'client' }, -1).ok);
    assert.equal(partition.commits.writeOutcome(requiredOffset), undefined);
    partition.commits.awaitWrite(waitFor(requiredOffset));
    partition.commits.awaitCommit(waitFor(requiredOffset));
  };
  decide(1);
  partition.log.writes.writeNow();
  assert.deepEqual(settled.splice(0), [ErrorCode.NONE]);
  decide(2);
  partition.log.abandon();
  // The first record still waits for the follower.
  assert.deepEqual(settled, [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.KAFKA_STORAGE_ERROR]);
});

test("a topic's write restrictions also apply to coordinator appends", () => {
  const record = buildBatch({ records: [{ key: null, value: null, timestamp: 1 }] });
  const marker = buildMarker({ producerId: 1, producerEpoch: 0, committed: true, coordinatorEpoch: 0 }, 1);
  const outcomes = (name: string, configs: Record<string, string>, batch = record) =>
    (['client', 'coordinator'] as const).map((origin) => {
      const partition = leaderOfTwo({
        ...testLogConfig,
        policy: topicPolicy(name, new Map(Object.entries(configs))),
      });
      const outcome = partition.append(batch, { origin }, -1);
      return outcome.ok ? `wrote ${partition.log.nextOffset}` : outcome.errorCode;
    });
  const restoring = { 'sluice.restore.id': 'x' };
  assert.deepEqual(outcomes('t', restoring), [ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.NOT_ENOUGH_REPLICAS]);
  const attached = { 'sluice.attachment': '{}' };
  assert.deepEqual(outcomes('t', attached), [ErrorCode.POLICY_VIOLATION, ErrorCode.POLICY_VIOLATION]);
  assert.deepEqual(outcomes('t', attached, marker), [ErrorCode.POLICY_VIOLATION, 'wrote 0']);
  assert.deepEqual(outcomes('__consumer_offsets', restoring), [ErrorCode.INVALID_TOPIC_EXCEPTION, 'wrote 1']);
});
