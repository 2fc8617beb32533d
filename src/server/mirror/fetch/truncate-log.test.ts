import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { ORIGIN_CONFIG } from '../../config/mirrors.ts';
import { Partition } from '../../replication/partition.ts';
import { releaseAll } from '../../replication/reads/fetch-partitions.ts';
import { SOLE_REPLICA } from '../../replication/sole-replica.test-support.ts';
import { topicPolicy } from '../../state/topic-policy.ts';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import { finishCommit } from '../../storage/log/log.test-support.ts';
import { createLog } from '../../storage/recovery/open-log.ts';
import { withSchedulers } from '../../storage/schedulers.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { truncateLog } from './truncate-log.ts';

const NAME = { topic: 't', partition: 0, topicId: 'qqqqqqqqqqqqqqqqqqqqqg' };
const STATE = { leader: 1, leaderEpoch: 3, partitionEpoch: 7, replicas: [1, 2], inSyncReplicas: [1, 2] };
const NEXT_STATE = { ...STATE, leaderEpoch: 4, partitionEpoch: 8 };
const { signal } = new AbortController();

/** Both replicas have five records of epoch 3. */
async function leader(): Promise<Partition> {
  const random = seededRandom(1);
  const { clock } = SOLE_REPLICA;
  const log = createLog(
    { ...NAME, directory: '/t-0', config: { ...testLogConfig, policy: { mirrorId: 'm' } } },
    withSchedulers({ fileSystem: new SimulatedDisk({ random }).boot(), clock, logger: silentLogger, random }),
  );
  const partition = new Partition({ ...NAME, log, brokerId: 1, state: STATE, minInSyncReplicas: 2 }, SOLE_REPLICA);
  for (let count = 0; count < 5; count++) assert.ok((await copy(partition)).ok);
  assert.equal(partition.imported.isSettled, false);
  followerFetches(partition, 5, 3);
  assert.ok(partition.imported.isSettled);
  return partition;
}

async function copy(partition: Partition, id: { mirrorId: string } | { restoreId: string } = { mirrorId: 'm' }) {
  const baseOffset = partition.log.nextOffset;
  const records = [{ key: null, value: Buffer.from('v'), timestamp: 1_700_000_000_000 }];
  const outcome = partition.imported.restore(buildBatch({ baseOffset, records }), {
    ...id,
    previousEndOffset: baseOffset,
  });
  await finishCommit(partition.log);
  return outcome;
}

function followerFetches(partition: Partition, offset: number, lastFetchedEpoch: number, logStartOffset = 0) {
  const follower = { brokerId: 2, brokerEpoch: -1 };
  const result = partition.read(
    { ...NAME, offset, maxBytes: 1000, currentLeaderEpoch: -1, lastFetchedEpoch, logStartOffset },
    { minBytes: 1, maxBytes: 1000, maxWaitMs: 0, isolation: 'read_uncommitted', follower },
    { maxBytes: 1000, minOneBatch: true, isRetry: false, allowsCopy: true },
  );
  releaseAll([result]);
  return result;
}

test('neither a restore nor another mirror appends to a mirrored partition', async () => {
  for (const id of [{ restoreId: 'm' }, { mirrorId: 'other' }]) {
    const outcome = await copy(await leader(), id);
    assert.equal(outcome.ok || outcome.errorCode, ErrorCode.POLICY_VIOLATION);
  }
});

for (const [start, cut] of [
  [0, 2],
  [0, 0],
  [4, 2],
] as const) {
  test(`a log starting at ${start} is truncated to ${cut}, and isSettled becomes true once the follower has truncated`, async () => {
    const partition = await leader();
    partition.log.maintenance.advanceStartOffset(start);
    partition.update(NEXT_STATE);
    await truncateLog(partition, cut, signal);
    await truncateLog(partition, cut, signal);
    assert.deepEqual([partition.log.endOffset, partition.highWatermark], [cut, cut]);
    assert.equal(followerFetches(partition, 5, 3).divergingEpoch?.endOffset, cut);
    assert.equal(partition.imported.isSettled, false);
    followerFetches(partition, cut, 3);
    assert.ok(partition.imported.isSettled);

    for (let count = 0; count < 6; count++) assert.ok((await copy(partition)).ok);
    assert.equal(partition.highWatermark, cut);
    assert.equal(followerFetches(partition, 5, 3).divergingEpoch?.endOffset, cut, 'a replica that was away');
  });
}

/** The topic is promoted after the truncation, while broker 2 is out of sync. */
async function promotedAfterCut(cut: number, compactPolicy: boolean): Promise<Partition> {
  const partition = await leader();
  partition.update(NEXT_STATE);
  await truncateLog(partition, cut, signal);
  partition.update({ ...NEXT_STATE, partitionEpoch: 9, inSyncReplicas: [1] });
  const policy = topicPolicy('t', new Map([[ORIGIN_CONFIG, '{"savedEpochs":[3]}']]));
  partition.log.setConfig({ ...partition.log.config, compactPolicy, policy });
  return partition;
}

test("a returning replica truncates stale records below the first batch of the leader's compacted log", async () => {
  const partition = await promotedAfterCut(0, true);
  // Matches a replica that replicated the log after the truncation.
  partition.log.truncateFullyAndStartAt(0);
  const records = [{ key: Buffer.from('k'), value: null, timestamp: 1 }];
  assert.ok(partition.log.appender.appendAsFollower(buildBatch({ baseOffset: 4, leaderEpoch: 4, records })).ok);
  for (const end of [3, 5]) assert.equal(followerFetches(partition, end, 3).divergingEpoch?.endOffset, 0);
  assert.equal(followerFetches(partition, 0, -1).divergingEpoch, undefined);
  assert.equal(followerFetches(partition, 5, 4).divergingEpoch, undefined);
});

test("a returning replica whose log start offset is above the leader's re-replicates the whole log", async () => {
  const partition = await promotedAfterCut(3, false);
  assert.equal(followerFetches(partition, 5, 3, 2).divergingEpoch?.endOffset, 0);
  assert.equal(followerFetches(partition, 3, -1, 3).divergingEpoch?.endOffset, 0, 'an empty one');
  assert.equal(followerFetches(partition, 5, 3, 0).divergingEpoch?.endOffset, 3, 'one with the same start');
  assert.equal(followerFetches(partition, 2, 3, 1).divergingEpoch, undefined, 'one that is only behind');
});

test('truncation is rejected in an epoch that has records, with too few replicas, or on a follower', async () => {
  for (const [state, code] of [
    [STATE, 'FENCED_LEADER_EPOCH'],
    [{ ...NEXT_STATE, inSyncReplicas: [1] }, 'NOT_ENOUGH_REPLICAS'],
    [{ ...NEXT_STATE, leader: 2 }, 'NOT_LEADER_OR_FOLLOWER'],
  ] as const) {
    const partition = await leader();
    partition.update(state);
    await assert.rejects(truncateLog(partition, 2, signal), { code });
    assert.equal(partition.log.endOffset, 5);
  }
});
