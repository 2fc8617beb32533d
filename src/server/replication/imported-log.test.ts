import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { buildBatch } from '../../common/records/builder.ts';
import { buildRecords, FIRST_TIMESTAMP } from '../storage/log/log.test-support.ts';
import { ImportedLog } from './imported-log.ts';
import type { Partition } from './partition.ts';
import { append, CONFIG, FOLLOWER, LEADER, SOLE, startReplicas } from './replicas.test-support.ts';
import { movedProducerId } from './restored-batches.ts';

const BACKUP = { restoreId: 'backup', previousEndOffset: 0 };
const MIRROR = { mirrorId: 'mirror', previousEndOffset: 0 };

function configOf(policy: object, log = {}) {
  return { ...CONFIG, minInSyncReplicas: 2, log: { ...CONFIG.log, policy, ...log } };
}

/** Restores a batch of two records. Returns the last offset of the log, or the error. */
function restore({ imported, log }: Partition, baseOffset: number, options: typeof BACKUP | typeof MIRROR = BACKUP) {
  const record = { key: Buffer.from('k'), value: null, timestamp: FIRST_TIMESTAMP };
  const outcome = imported.restore(buildBatch({ baseOffset, records: [record, record] }), options);
  log.writes.writeNow();
  return outcome.ok ? { lastOffset: outcome.lastOffset } : outcome.errorCode;
}

function followerReaches({ commits }: Partition, offset: number, brokerId = 2): void {
  commits.recordFetch({ offset, logStartOffset: 0 } as never, { brokerId, brokerEpoch: -1 });
}

describe('a restore', () => {
  it('appends batches at their original offsets in the leader epoch, and can be retried', async () => {
    const partition = (await startReplicas()).create(0, LEADER, configOf({ restoreId: 'backup' }));
    assert.deepEqual(restore(partition, 0), { lastOffset: 1 });
    assert.deepEqual(restore(partition, 2, { ...BACKUP, previousEndOffset: 2 }), { lastOffset: 3 });
    assert.deepEqual(restore(partition, 0), { lastOffset: 3 });
    assert.equal(restore(partition, 4, { ...BACKUP, previousEndOffset: 5 }), ErrorCode.OFFSET_OUT_OF_RANGE);
    assert.equal(restore(partition, 5), ErrorCode.INVALID_RECORD);
    assert.deepEqual([partition.log.endOffset, partition.log.epochs.epochOf(3)], [4, LEADER.leaderEpoch]);
  });

  it('is rejected on a follower, below min.insync.replicas, or if another backup or mirror owns the topic', async () => {
    const { create } = await startReplicas();
    const cases = [
      [FOLLOWER, { restoreId: 'backup' }, BACKUP, ErrorCode.NOT_LEADER_OR_FOLLOWER],
      [{ ...LEADER, inSyncReplicas: [1] }, { restoreId: 'backup' }, BACKUP, ErrorCode.NOT_ENOUGH_REPLICAS],
      [LEADER, { restoreId: 'other' }, BACKUP, ErrorCode.POLICY_VIOLATION],
      [LEADER, { mirrorId: 'other' }, MIRROR, ErrorCode.POLICY_VIOLATION],
      [LEADER, { mirrorId: 'mirror', restoreId: 'backup' }, MIRROR, { lastOffset: 1 }],
      [LEADER, { mirrorId: 'mirror', restoreId: 'backup' }, BACKUP, { lastOffset: 1 }],
    ] as const;
    for (const [index, [state, policy, options, expected]] of cases.entries())
      assert.deepEqual(restore(create(index, state, configOf(policy)), 0, options), expected, `case ${index}`);
  });

  it('keeps the gaps of a compacted log', async () => {
    const { create } = await startReplicas();
    const partition = create(0, SOLE, configOf({ restoreId: 'backup' }, { compactPolicy: true }));
    assert.deepEqual(restore(partition, 5), { lastOffset: 6 });
  });

  it('keeps the original producer id for batches of a transaction that is already open in this log', async () => {
    const partition = (await startReplicas()).create(0, SOLE, configOf({ mirrorId: 'mirror' }));
    const { imported, log } = partition;
    const transaction = { values: ['a'], producerEpoch: 0, transactional: true, leaderEpoch: SOLE.leaderEpoch };
    assert.ok(log.appender.appendAsFollower(buildRecords({ ...transaction, producerId: 3, baseSequence: 0 })).ok);
    const next = buildRecords({ ...transaction, producerId: movedProducerId(3), baseSequence: 1, baseOffset: 1 });
    assert.ok(imported.restore(next, MIRROR).ok);
    assert.equal(log.producers.knows(movedProducerId(3)), false);
  });

  it('gives up leadership if the log cannot be written, but not for a corrupt batch', async (test) => {
    const { create, proposals } = await startReplicas();
    const partition = create(0, LEADER, { ...configOf({ restoreId: 'backup' }), minInSyncReplicas: 1 });
    const corrupt = buildRecords({ values: ['a'] });
    corrupt.writeInt32BE(0, 17);
    assert.deepEqual([partition.imported.restore(corrupt, BACKUP).ok, proposals], [false, []]);
    const rejection = { ok: false, errorCode: ErrorCode.KAFKA_STORAGE_ERROR };
    test.mock.method(partition.log.appender, 'appendAsFollower', () => rejection);
    assert.equal(restore(partition, 0), ErrorCode.KAFKA_STORAGE_ERROR);
    assert.deepEqual(proposals[0]?.members, [{ brokerId: 2, brokerEpoch: -1 }]);
  });
});

describe('a failback truncation', () => {
  /** The leader of a mirrored log with two committed batches, and a new epoch without records. */
  async function leaderBeforeCut() {
    const { create, host } = await startReplicas();
    const partition = create(0, LEADER, configOf({ mirrorId: 'mirror' }));
    for (const value of ['a', 'b']) await append(partition, value);
    host(0, { ...LEADER, leaderEpoch: 4, partitionEpoch: 8 });
    followerReaches(partition, 2);
    return partition;
  }

  it('removes committed records, moves the epoch start offset to the new log end, and resets follower offsets', async () => {
    const partition = await leaderBeforeCut();
    const { imported, log, commits, reader, leadership } = partition;
    const events = new Set<unknown>();
    leadership!.follower(2)!.endStream = () => events.add('stream ended');
    commits.awaitCommit({ requiredOffset: 3, settle: (errorCode) => events.add(errorCode) });
    reader.onReadable(() => events.add('woken'));
    assert.deepEqual([imported.isSettled, imported.awaitsFollowers], [true, false]);
    imported.truncate(() => {
      assert.equal(leadership!.follower(2)!.endOffset, -1, 'the position is forgotten before the log changes');
      log.truncateTo(1);
    });
    assert.deepEqual(events, new Set(['stream ended', ErrorCode.NOT_LEADER_OR_FOLLOWER, 'woken']));
    assert.deepEqual([log.highWatermark, leadership!.epochStartOffset, log.endOffsetForEpoch(3).endOffset], [1, 1, 1]);
    assert.deepEqual([imported.isSettled, imported.awaitsFollowers], [false, true]);
    followerReaches(partition, 1);
    assert.equal(imported.isSettled, true);
  });

  it('moves the epoch start offset to the new log end even if the truncation fails halfway', async () => {
    const partition = await leaderBeforeCut();
    const truncate = (): void => {
      followerReaches(partition, 2);
      partition.log.truncateTo(1);
      throw new Error('disk error');
    };
    assert.throws(() => partition.imported.truncate(truncate), /disk error/);
    assert.deepEqual([partition.leadership!.epochStartOffset, partition.leadership!.follower(2)!.endOffset], [1, -1]);
  });

  it('fails an assertion on a follower, or after an append in this epoch', async () => {
    const partition = await leaderBeforeCut();
    const cut = () => partition.imported.truncate(() => undefined);
    await append(partition, 'c');
    assert.throws(cut, /only a leader that has appended nothing/);
    partition.update({ ...FOLLOWER, leaderEpoch: 5, partitionEpoch: 9 });
    assert.throws(cut, /only a leader that has appended nothing/);
  });
});

it('isSettled is true once the high watermark and all in-sync followers have reached the log end offset', () => {
  const followers = [
    { brokerId: 2, endOffset: 5 },
    { brokerId: 3, endOffset: 4 },
  ];
  const copyOf = (log = {}, maximal: number[] | null = [1, 2]) =>
    new ImportedLog({
      log: { nextOffset: 5, highWatermark: 5, config: { policy: {} }, ...log },
      leadership: maximal === null ? undefined : { followers, inSync: { maximal } },
    } as never);
  assert.equal(copyOf().isSettled, true);
  const unsettled = [copyOf({ highWatermark: 4 }), copyOf({ failure: 'EIO' }), copyOf({}, [1, 2, 3]), copyOf({}, null)];
  for (const [index, { isSettled, awaitsFollowers }] of unsettled.entries())
    assert.deepEqual([isSettled, awaitsFollowers], [false, false], `case ${index}, which is not mirrored`);
});

describe('a follower that was offline during a failback truncation', () => {
  const STALE = { lastFetchedEpoch: 1 };
  const LATE = { logStartOffset: 11, offset: 21 };
  const restart = (epoch: number) => ({ epoch, endOffset: 10 });

  // The leader's log starts at offset 10 with epoch 2. Epochs up to 3 were cut, and end at offset 20.
  for (const [follower, position, leader, expected] of [
    ['has records from before the first epoch of a compacted log', STALE, { compactPolicy: true }, restart(1)],
    ['has such records, but is in sync', STALE, { compactPolicy: true, inSync: [1, 2] }, undefined],
    ['has such records only below the start', { ...STALE, offset: 10 }, { compactPolicy: true }, undefined],
    ['has such records in a log that is not compacted', STALE, {}, undefined],
    ['ends in the first epoch of a compacted log', { lastFetchedEpoch: 2 }, { compactPolicy: true }, undefined],
    [
      'follows a compacted log without epochs',
      { lastFetchedEpoch: 0 },
      { compactPolicy: true, entries: [] },
      undefined,
    ],
    ['starts later and has records beyond the cut', LATE, {}, restart(3)],
    ['starts later and is empty', { logStartOffset: 15, lastFetchedEpoch: -1 }, {}, restart(0)],
    ['starts later and ends at the cut', { ...LATE, offset: 20 }, {}, undefined],
    ['starts later and has records from after the cut', { ...LATE, lastFetchedEpoch: 4 }, {}, undefined],
    ['starts later in a log that was never cut', LATE, { policy: {} }, undefined],
    ['has the same start and records beyond the cut', { offset: 21 }, {}, undefined],
  ] as const) {
    it(`${expected ? 'copies the whole log again' : 'keeps its log'} if it ${follower}`, () => {
      const { inSync, entries, ...config } = {
        inSync: [1],
        entries: [{ epoch: 2 }],
        policy: { savedEpochs: [9, 3] },
        ...leader,
      };
      const log = {
        partition: 1,
        startOffset: 10,
        config,
        epochs: { entries },
        endOffsetForEpoch: () => ({ endOffset: 20 }),
      };
      const copy = new ImportedLog({ log, leadership: { inSync: { committed: inSync } } } as never);
      const fetch = { offset: 15, logStartOffset: 10, lastFetchedEpoch: 3, ...position };
      assert.deepEqual(copy.missedTruncation({ brokerId: 2, brokerEpoch: 20 }, fetch as never), expected);
    });
  }
});
