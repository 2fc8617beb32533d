import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../base/logger.ts';
import { seededRandom } from '../base/random.ts';
import { SimulatedClock } from '../base/simulated-clock.test-support.ts';
import { SimulatedDisk } from '../base/simulated-disk.test-support.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { buildBatch } from '../records/builder.ts';
import type { Appended } from '../storage/log/log.ts';
import { defaultLogConfig } from '../storage/log/log-config.ts';
import { createLog } from '../storage/log/open-log.ts';
import { Acknowledgements } from './acknowledgements.ts';
import { releaseAll } from './fetch-partitions.ts';
import { Partition } from './partition.ts';
import type { PartitionState } from './partition-state.ts';

const TOPIC_ID = 'qqqqqqqqqqqqqqqqqqqqqg';
const STATE: PartitionState = {
  leader: 1,
  leaderEpoch: 3,
  partitionEpoch: 7,
  replicas: [1, 2],
  inSyncReplicas: [1, 2],
};

function leaderOfTwo(): Partition {
  const random = seededRandom(1);
  const clock = new SimulatedClock();
  const log = createLog(
    { directory: '/t-0', topic: 't', partition: 0, config: defaultLogConfig, topicId: TOPIC_ID },
    { fileSystem: new SimulatedDisk({ random }).boot(), clock, logger: silentLogger, random },
  );
  return new Partition(
    { topicId: TOPIC_ID, log, brokerId: 1, state: STATE, minInSyncReplicas: 2 },
    {
      clock,
      logger: silentLogger,
      lagTimeMaxMs: () => 1000,
      silenceMaxMs: () => 1000,
      proposals: { submit: () => undefined },
      brokers: { ownEpoch: () => 10, epochOf: () => 20, isActive: () => true },
    },
  );
}

function append(partition: Partition): Appended {
  const records = [{ key: null, value: Buffer.from('v'), timestamp: 1_700_000_000_000 }];
  const outcome = partition.append(buildBatch({ records }), { origin: 'client' }, -1);
  assert.ok(outcome.ok);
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
  releaseAll([partition.read(fetch, params, { maxBytes: 1000, minOneBatch: true, isRetry: false })]);
}

for (const { behavior, leaderEpoch, committed } of [
  { behavior: "a leader remembers its followers' offsets in the next leader epoch", leaderEpoch: 4, committed: 2 },
  {
    behavior: "a leader forgets its followers' offsets if another broker led in between",
    leaderEpoch: 5,
    committed: 1,
  },
]) {
  test(behavior, () => {
    const partition = leaderOfTwo();
    append(partition);
    followerFetches(partition, 1);
    append(partition);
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
  pending.add(partition, append(partition), result);
  const waiting = pending.settled(30_000, clock);
  partition.failWaits();
  await waiting;
  assert.equal(result.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(clock.nextMs, undefined);
});

test('a partition ignores a state with an older partition epoch', () => {
  const partition = leaderOfTwo();
  append(partition);
  partition.update({ ...STATE, partitionEpoch: STATE.partitionEpoch - 1, inSyncReplicas: [1] });
  assert.deepEqual(partition.state, STATE);
  assert.equal(partition.highWatermark, 0, 'the follower has not fetched the record');
});
