import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { FIRST_TIMESTAMP } from '../../storage/log/log.test-support.ts';
import {
  errorOf,
  fetchAt,
  marker,
  ONE_RECORD_BYTES,
  oneRecord,
  SILENCE_MAX_MS,
  SOLE_LEADER,
  TestReplica,
} from '../partition.test-support.ts';
import { ListOffsetsTimestamp, NO_OFFSET } from './offset-lookup.ts';
import { failedRead } from './partition-fetch.ts';

const { NONE, NOT_LEADER_OR_FOLLOWER, OFFSET_OUT_OF_RANGE, OFFSET_NOT_AVAILABLE, UNKNOWN_LEADER_EPOCH } = ErrorCode;
const READ_COMMITTED = { params: { isolation: 'read_committed' } };

const recordCount = ({ records }) => (records?.length ?? 0) / ONE_RECORD_BYTES;

/** Offset 0 is stable, offset 1 is in an open transaction, and offset 2 is not replicated. Timestamps grow with the offsets. */
async function withOpenTransaction(): Promise<TestReplica> {
  const replica = new TestReplica();
  const transaction = { producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true };
  for (const [offset, spec] of [{}, transaction, {}].entries()) {
    await replica.produce(oneRecord({ ...spec, timestamp: FIRST_TIMESTAMP + offset }), { origin: 'coordinator' });
  }
  replica.followerFetch(2);
  return replica;
}

/** Replaces the reads of the log with one that returns a file region, and counts its releases. */
function trackRegion({ log }: TestReplica) {
  const region = { file: {}, length: 10, releases: 0, release: () => region.releases++ };
  log.reader.read = () => ({ ok: true, region, availableBytes: 10 });
  return region;
}

describe('a read', () => {
  it('ends at the last stable offset, the high watermark or the end of the log, depending on the reader', async () => {
    const replica = await withOpenTransaction();
    const reads = [replica.consume(0, READ_COMMITTED), replica.consume(0), replica.followerFetch(0)];
    assert.deepEqual(reads.map(recordCount), [1, 2, 3]);
    assert.deepEqual(
      reads.map(({ abortedTransactions }) => abortedTransactions),
      [[], null, null],
    );
    for (const read of reads) {
      const { errorCode, logStartOffset, lastStableOffset, highWatermark, preferredReadReplica, remoteWaitMs } = read;
      assert.deepEqual([errorCode, logStartOffset, lastStableOffset, highWatermark], [NONE, 0, 1, 2]);
      assert.deepEqual([preferredReadReplica, remoteWaitMs, read.availableBytes], [-1, undefined, read.records.length]);
    }
  });

  it('lists aborted transactions for read_committed consumers', async () => {
    const replica = await withOpenTransaction();
    await replica.produce(marker(7, false), { origin: 'coordinator' });
    replica.followerFetch(4);
    const [{ producerId, firstOffset }] = replica.consume(0, READ_COMMITTED).abortedTransactions;
    assert.deepEqual([producerId, firstOffset], [7, 1]);
  });

  it('is served by a follower only for consumers that allow it', () => {
    const replica = new TestReplica({ state: { leader: 2 } });
    const follower = { brokerId: 3, brokerEpoch: 30 };
    const errorFor = (params) => errorOf(replica.consume(0, { params, currentLeaderEpoch: 3 }));
    assert.deepEqual([{}, { allowsFollowers: true }, { allowsFollowers: true, follower }].map(errorFor), [
      NOT_LEADER_OR_FOLLOWER,
      NONE,
      NOT_LEADER_OR_FOLLOWER,
    ]);
    assert.equal(replica.partition.checkLeaderEpoch(3), NOT_LEADER_OR_FOLLOWER);
  });

  it('must specify the current leader epoch, or none (KIP-320)', () => {
    const replica = new TestReplica();
    assert.deepEqual(
      [-1, 2, 3, 4].map((currentLeaderEpoch) => errorOf(replica.consume(0, { currentLeaderEpoch }))),
      [NONE, ErrorCode.FENCED_LEADER_EPOCH, NONE, UNKNOWN_LEADER_EPOCH],
    );
  });

  it('that fails returns -1 offsets, and empty abortedTransactions only for an unknown or unauthorized partition', () => {
    assert.deepEqual(new TestReplica().followerFetch(1), {
      errorCode: OFFSET_OUT_OF_RANGE,
      highWatermark: -1,
      lastStableOffset: -1,
      logStartOffset: -1,
      records: undefined,
      abortedTransactions: null,
      divergingEpoch: undefined,
      preferredReadReplica: -1,
    });
    for (const name of ['UNKNOWN_TOPIC_OR_PARTITION', 'UNKNOWN_TOPIC_ID', 'TOPIC_AUTHORIZATION_FAILED']) {
      assert.deepEqual(failedRead(ErrorCode[name]).abortedTransactions, []);
    }
  });
});

describe('the preferred read replica', () => {
  const redirect = (state, selected: number) => {
    const replica = new TestReplica({ state, recordEpochs: [1], highWatermark: 1 });
    const result = replica.consume(0, { params: { allowsFollowers: true, selectReplica: () => selected } });
    return [errorOf(result), result.preferredReadReplica, recordCount(result)];
  };

  it('is returned by the leader instead of records', () => {
    assert.deepEqual(redirect({}, 0), [NONE, 0, 0]);
    assert.deepEqual(redirect({}, -1), [NONE, -1, 1]);
  });

  it('redirects consumers to the leader once it is out of sync', () => {
    assert.deepEqual(redirect({ leader: 2 }, 0), [NONE, -1, 1]);
    assert.deepEqual(redirect({ leader: 2, inSyncReplicas: [2] }, 0), [NONE, 2, 0]);
  });
});

describe('divergence detection (KIP-595)', () => {
  const recordEpochs = [0, 0, 2];

  for (const [reader, lastFetchedEpoch, offset, divergingEpoch] of [
    ['at the end of an epoch', 0, 2, undefined],
    ['at the start of the log', 0, 0, undefined],
    ['beyond the end of an epoch', 0, 3, { epoch: 0, endOffset: 2 }],
    ['in an epoch that the leader lacks', 1, 2, { epoch: 0, endOffset: 2 }],
  ]) {
    it(`${divergingEpoch ? 'truncates' : 'accepts'} a reader ${reader}`, () => {
      const result = new TestReplica({ recordEpochs }).followerFetch(offset, { lastFetchedEpoch });
      assert.deepEqual([errorOf(result), result.divergingEpoch], [NONE, divergingEpoch]);
      assert.equal(result.records === undefined, divergingEpoch !== undefined);
    });
  }

  it('reports OFFSET_OUT_OF_RANGE for a future epoch or a deleted offset', () => {
    const replica = new TestReplica({ recordEpochs, highWatermark: 3 });
    assert.equal(errorOf(replica.followerFetch(1, { lastFetchedEpoch: 9 })), OFFSET_OUT_OF_RANGE);
    replica.log.maintenance.advanceStartOffset(1);
    assert.equal(errorOf(replica.followerFetch(0, { lastFetchedEpoch: 1 })), OFFSET_OUT_OF_RANGE);
  });

  it('makes a follower that missed a failback copy the whole log again', () => {
    const config = { policy: { savedEpochs: [2] } };
    const replica = new TestReplica({ recordEpochs, config, state: { inSyncReplicas: [1] } });
    const result = replica.followerFetch(3, { lastFetchedEpoch: 2, logStartOffset: 3 });
    assert.deepEqual([errorOf(result), result.divergingEpoch], [NONE, { epoch: 2, endOffset: 0 }]);
  });

  it('warns only if a follower truncates records that a restarted leader has lost', () => {
    const warningsAfter = (read, policy = {}) => {
      const warnings: unknown[] = [];
      const logger = { ...silentLogger, warn: (_, fields) => warnings.push(fields) };
      const endChecks = { isNeeded: () => true, begin: () => undefined, end: () => undefined };
      const replica = new TestReplica({ recordEpochs: [0, 1], endChecks, config: { policy }, environment: { logger } });
      replica.partition.leadAfterCheck();
      read(replica);
      return warnings;
    };
    const longerFollower = (replica) => replica.followerFetch(5, { lastFetchedEpoch: 1 });
    assert.deepEqual(warningsAfter(longerFollower), [{ log: 't-0', replica: 2, from: 2, to: 5 }]);
    assert.deepEqual(warningsAfter(longerFollower, { savedEpochs: [1] }), []);
    const harmless = (replica) => {
      replica.consume(5, { lastFetchedEpoch: 1 });
      replica.followerFetch(5, { lastFetchedEpoch: 0 });
      replica.followerFetch(2, { lastFetchedEpoch: 2 });
    };
    assert.deepEqual(warningsAfter(harmless), []);
  });
});

describe("a follower's fetch", () => {
  it('from an unassigned broker is retriable only if it specifies the leader epoch', () => {
    const replica = new TestReplica({ state: { leaderEpoch: 0 } });
    const errorFor = (currentLeaderEpoch) => errorOf(replica.followerFetch(0, { brokerId: 9, currentLeaderEpoch }));
    assert.deepEqual([0, -1].map(errorFor), [UNKNOWN_LEADER_EPOCH, NOT_LEADER_OR_FOLLOWER]);
  });

  it('sent before its broker restarted is rejected without leaking a file handle', () => {
    const replica = new TestReplica();
    assert.equal(errorOf(replica.followerFetch(0, { brokerEpoch: 19 })), NOT_LEADER_OR_FOLLOWER);
    const region = trackRegion(replica);
    replica.followerFetch(0, { brokerEpoch: 19 });
    assert.equal(region.releases, 1);
  });

  it('does not report its position again when it is retried', () => {
    const replica = new TestReplica({ recordEpochs: [1] });
    assert.equal(replica.followerFetch(1, { limits: { isRetry: true } }).highWatermark, 0);
    assert.equal(replica.followerFetch(1).highWatermark, 1);
  });

  it('gets extra time to receive its response', () => {
    const replica = new TestReplica({ recordEpochs: [1] });
    replica.followerFetch(0);
    const follower = replica.partition.leadership!.follower(2)!;
    assert.equal(follower.isSilent(SILENCE_MAX_MS + 0.01, SILENCE_MAX_MS), false);
  });

  it('reports the available bytes even if no batch fits', () => {
    const limits = { maxBytes: 1, minOneBatch: false };
    const { records, availableBytes } = new TestReplica({ recordEpochs: [1] }).followerFetch(0, { limits });
    assert.deepEqual([records, availableBytes], [undefined, ONE_RECORD_BYTES]);
  });

  it('is idle only at the end of a fully committed log of the current leader', () => {
    const replica = new TestReplica({ recordEpochs: [1] });
    const idleAt = () => [0, 1].map((offset) => replica.reader.isIdleAt(fetchAt(offset)));
    assert.deepEqual(idleAt(), [false, false]);
    replica.followerFetch(1);
    assert.deepEqual(idleAt(), [false, true]);
    assert.equal(replica.reader.isIdleAt(fetchAt(1, { currentLeaderEpoch: 2 })), false);
  });

  it('is not idle before it has confirmed its position in a mirrored topic', () => {
    const { reader } = new TestReplica({ config: { policy: { mirrorId: 'm' } } });
    assert.equal(reader.isIdleAt(fetchAt(0)), false);
  });
});

describe('the leader throttle', () => {
  function throttled({ isExceeded = true, inSyncReplicas = [1], minInSyncReplicas = 1 } = {}) {
    const recorded: number[] = [];
    const throttle = { leader: { isExceeded: () => isExceeded, record: (bytes) => recorded.push(bytes) } };
    const setup = { recordEpochs: [1], state: { inSyncReplicas }, minInSyncReplicas, throttle };
    return { replica: new TestReplica(setup), recorded };
  }

  it('withholds records from an out-of-sync follower, and releases their file', () => {
    const { replica, recorded } = throttled();
    const region = trackRegion(replica);
    const { errorCode, records, availableBytes } = replica.followerFetch(0);
    assert.deepEqual([errorCode, records, availableBytes, recorded, region.releases], [NONE, undefined, 0, [], 1]);
  });

  for (const [condition, setup] of [
    ['below the limit', { isExceeded: false }],
    ['for an in-sync follower', { inSyncReplicas: [1, 2] }],
    ['below min.insync.replicas', { minInSyncReplicas: 2 }],
  ]) {
    it(`records the bytes without throttling ${condition}`, () => {
      const { replica, recorded } = throttled(setup);
      assert.equal(recordCount(replica.followerFetch(0)), 1);
      assert.deepEqual(recorded, [ONE_RECORD_BYTES]);
    });
  }
});

describe('ListOffsets', () => {
  const { latest, earliest, maxTimestamp } = ListOffsetsTimestamp;
  const ISOLATIONS = ['read_committed', 'read_uncommitted', 'log_end'];

  async function offsets({ reader }: TestReplica, timestamp: number) {
    const found = await Promise.all(ISOLATIONS.map((isolation) => reader.lookUpOffset(timestamp, isolation)));
    return found.map((each) => (each === OFFSET_NOT_AVAILABLE ? 'not available' : each.offset));
  }

  it('finds only offsets that the reader may see', async () => {
    const replica = await withOpenTransaction();
    assert.deepEqual(await offsets(replica, latest), [1, 2, 3]);
    assert.deepEqual(await offsets(replica, FIRST_TIMESTAMP + 1), [-1, 1, 1]);
    assert.deepEqual(await offsets(replica, maxTimestamp), [-1, -1, 2]);
  });

  it('returns the leader epoch of the earliest and the latest offset, without a timestamp', async () => {
    const { reader } = new TestReplica({ state: SOLE_LEADER, recordEpochs: [1, 2] });
    assert.deepEqual(await reader.lookUpOffset(earliest, 'log_end'), { offset: 0, timestamp: -1, leaderEpoch: 1 });
    assert.deepEqual(await reader.lookUpOffset(latest, 'log_end'), { offset: 2, timestamp: -1, leaderEpoch: 3 });
    assert.deepEqual(NO_OFFSET, { offset: -1, timestamp: -1, leaderEpoch: -1 });
  });

  it('withholds offsets above the high watermark until a new leader has caught up (KIP-207)', async () => {
    const replica = await withOpenTransaction();
    replica.elect(1);
    assert.deepEqual(await offsets(replica, latest), ['not available', 'not available', 3]);
    assert.deepEqual(await offsets(replica, FIRST_TIMESTAMP + 2), ['not available', 'not available', 2]);
    assert.deepEqual(await offsets(replica, FIRST_TIMESTAMP), [0, 0, 0]);
    assert.deepEqual(await offsets(replica, FIRST_TIMESTAMP + 3), [-1, -1, -1]);
    replica.followerFetch(3);
    assert.deepEqual(await offsets(replica, latest), [1, 3, 3]);
  });

  it('is answered by a follower from its own offsets', async () => {
    assert.deepEqual(await offsets(new TestReplica({ state: { leader: 2 }, recordEpochs: [1] }), latest), [0, 0, 1]);
  });
});

describe('the listeners of a partition', () => {
  it('are not woken after they have unsubscribed', () => {
    const { reader } = new TestReplica();
    for (const uncommitted of [false, true]) reader.onReadable(() => assert.fail('unsubscribed'), { uncommitted })();
    reader.wakeAll();
  });

  it('are notified once of the next append, commit or download', async () => {
    const replica = new TestReplica();
    const heard: string[] = [];
    for (const name of ['first', 'second']) replica.reader.onNextChange(() => heard.push(name));
    await replica.produce();
    assert.deepEqual(heard, ['first', 'second']);
    const consumer = replica.wakeUps();
    assert.ok(replica.reportsChange(() => replica.reader.onLoaded()));
    assert.deepEqual([heard.length, consumer], [2, [Infinity]]);
  });
});
