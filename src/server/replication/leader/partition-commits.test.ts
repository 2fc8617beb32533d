import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { LOST_DIRECTORY } from '../../metadata/image.ts';
import {
  LAG_TIME_MAX_MS,
  marker,
  ONE_RECORD_BYTES,
  oneRecord,
  SILENCE_MAX_MS,
  SOLE_LEADER,
  TestReplica,
} from '../partition.test-support.ts';

const { NONE, NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR, NOT_ENOUGH_REPLICAS_AFTER_APPEND } = ErrorCode;

/** A leader whose follower has all records. */
function caughtUp(setup = {}): TestReplica {
  const replica = new TestReplica({ recordEpochs: [1, 1, 1], ...setup });
  replica.followerFetch(3);
  return replica;
}

describe('the high watermark of a leader', () => {
  it('is frozen below min.insync.replicas, and moves when the limit is lowered', async () => {
    const replica = new TestReplica({ state: { inSyncReplicas: [1] }, minInSyncReplicas: 3 });
    const { commits, partition } = replica;
    await replica.produce(oneRecord(), { acks: 1 });
    assert.deepEqual([commits.effectiveMinIsr, commits.isUnderMinIsr, partition.highWatermark], [2, true, 0]);
    commits.setMinInSyncReplicas(1);
    assert.deepEqual([commits.effectiveMinIsr, commits.isUnderMinIsr, partition.highWatermark], [1, false, 1]);
  });

  it('waits for the flush that flush.messages requires', async () => {
    const replica = new TestReplica({ state: SOLE_LEADER });
    replica.stage();
    replica.log.writes.writeNow();
    assert.equal(replica.partition.highWatermark, 0);
    await replica.settle();
    assert.equal(replica.partition.highWatermark, 1);
  });

  it("follows the acknowledgements of a stream, and a late one marks the follower's broker as busy", async () => {
    const replica = caughtUp();
    const acknowledge = async (endOffset: number) => {
      await replica.produce();
      replica.commits.recordAcknowledgement(
        replica.partition.leadership!.follower(2)!,
        endOffset,
        0,
        replica.clock.monotonicMs(),
      );
      return [replica.partition.highWatermark, replica.busyFollowers.lastBusyMs(2)];
    };
    assert.deepEqual(await acknowledge(4), [4, -Infinity]);
    replica.clock.advance(1500);
    assert.deepEqual(await acknowledge(5), [5, 1500]);
  });

  it('ignores the position of a broker that is not a follower', () => {
    const replica = caughtUp();
    const position = { offset: 3, logStartOffset: 0 };
    assert.equal(replica.commits.recordFetch(position, { brokerId: 9, brokerEpoch: 90 }), false);
    replica.elect(2);
    assert.equal(replica.commits.recordFetch(position, { brokerId: 2, brokerEpoch: 20 }), false);
  });
});

describe('waiting fetches', () => {
  it('are woken with the number of newly readable bytes, or Infinity if it is unknown', async () => {
    const replica = caughtUp();
    const [consumer, follower] = [replica.wakeUps(), replica.wakeUps({ uncommitted: true })];
    await replica.produce();
    await replica.produce();
    assert.deepEqual([consumer, follower], [[], [ONE_RECORD_BYTES, ONE_RECORD_BYTES]]);
    replica.followerFetch(5);
    replica.commits.advance();
    assert.deepEqual(consumer.splice(0), [2 * ONE_RECORD_BYTES]);
    await replica.produce();
    await replica.produce();
    replica.followerFetch(6);
    replica.followerFetch(7);
    assert.deepEqual(consumer, [Infinity, 2 * ONE_RECORD_BYTES]);
  });

  it('read again when records of an earlier epoch are committed', () => {
    const replica = new TestReplica({ recordEpochs: [1] });
    const consumer = replica.wakeUps();
    replica.followerFetch(1);
    assert.deepEqual(consumer, [Infinity]);
  });

  it('read again when a transaction ends, because its earlier records become readable', async () => {
    const replica = caughtUp({ state: SOLE_LEADER });
    const consumer = replica.wakeUps();
    const transactional = oneRecord({ producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true });
    await replica.produce(transactional, { origin: 'coordinator' });
    await replica.produce();
    await replica.produce(marker(7), { origin: 'coordinator' });
    assert.deepEqual(consumer, [ONE_RECORD_BYTES, ONE_RECORD_BYTES, Infinity]);
  });
});

describe('the response to a producer', () => {
  it('with acks=1 succeeds once the records are written, and fails if they are dropped or the partition is removed first', async () => {
    const replica = new TestReplica();
    await replica.produce();
    replica.stage();
    const outcomes = () => [1, 2, 3].map((offset) => replica.commits.writeOutcome(offset));
    assert.deepEqual(outcomes(), [NONE, undefined, KAFKA_STORAGE_ERROR]);
    assert.throws(() => replica.waitFor('awaitWrite', 1), /not written/);
    replica.partition.markRemoved();
    assert.deepEqual(outcomes(), [NONE, NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR]);
  });

  it('with acks=all succeeds once the records are committed, and fails if the ISR is too small, the leader changes or the log fails', () => {
    const replica = caughtUp({ minInSyncReplicas: 2 });
    const { commits } = replica;
    assert.deepEqual([commits.commitOutcome(3), commits.commitOutcome(4)], [NONE, undefined]);
    assert.throws(() => replica.waitFor('awaitCommit', 3), /not committed/);
    replica.update({ inSyncReplicas: [1] });
    assert.equal(commits.commitOutcome(3), NOT_ENOUGH_REPLICAS_AFTER_APPEND);
    replica.elect(2);
    assert.equal(commits.commitOutcome(3), NOT_LEADER_OR_FOLLOWER);
    assert.throws(() => replica.waitFor('awaitCommit', 4), /a leader waits/);
    replica.failLog();
    assert.equal(commits.commitOutcome(3), KAFKA_STORAGE_ERROR);
  });

  it('is not sent for a wait that was cancelled', async () => {
    const replica = new TestReplica();
    const wait = { requiredOffset: 1, settle: () => assert.fail('the wait was cancelled') };
    replica.commits.stopAwaiting(wait);
    await replica.produce();
    replica.commits.awaitCommit(wait);
    replica.commits.stopAwaiting(wait);
    const other = replica.waitFor('awaitCommit', 1);
    replica.followerFetch(1);
    assert.deepEqual(other, [NONE]);
  });
});

describe('a failed write', () => {
  function loseStagedRecord(replica: TestReplica): void {
    replica.fillDisk();
    replica.log.writes.writeNow();
  }

  it('informs the listeners that are still subscribed, and hands over leadership', () => {
    const replica = caughtUp();
    const informed: string[] = [];
    replica.commits.onLost(() => informed.push('first'));
    replica.commits.onLost(() => informed.push('unsubscribed'))();
    replica.stage();
    loseStagedRecord(replica);
    assert.deepEqual([informed, replica.proposedIsrs], [['first'], [[2]]]);
  });

  it('rolls the epoch start offset and the unreplicated record count back to the log end offset', () => {
    const replica = caughtUp();
    const leadership = replica.partition.leadership!;
    replica.stage(oneRecord(), { acks: 1 });
    replica.commits.beginEpoch(leadership, { isNewLeader: false });
    loseStagedRecord(replica);
    assert.deepEqual([leadership.epochStartOffset, replica.commits.unreplicatedRecords], [3, 0]);
  });

  it('needs no handover if the whole log has failed', () => {
    const replica = caughtUp();
    replica.failLog();
    replica.commits.handOver();
    assert.deepEqual(replica.proposedIsrs, []);
  });
});

describe('the periodic follower check', () => {
  it('is not needed for an idle partition, a sole replica, a follower or a failed log', () => {
    const lagging = (state = {}) => new TestReplica({ state, recordEpochs: [1] });
    const failed = lagging();
    failed.failLog();
    const unflushed = new TestReplica({ state: SOLE_LEADER });
    unflushed.stage();
    unflushed.log.writes.writeNow();
    assert.deepEqual(
      [lagging(), caughtUp(), unflushed, lagging({ leader: 2 }), failed].map(({ commits }) => commits.checkFollowers()),
      [true, false, false, false, false],
    );
  });

  it('removes an unresponsive follower from the ISR, unless the leader itself was stalled', () => {
    const replica = new TestReplica({ recordEpochs: [1] });
    replica.clock.advance(SILENCE_MAX_MS + 1);
    replica.commits.checkFollowers({ wasStalled: true });
    assert.deepEqual(replica.proposedIsrs, []);
    replica.commits.checkFollowers();
    assert.deepEqual(replica.proposedIsrs, [[1]]);
  });

  it('stops waiting for a follower that was about to join and has fallen behind', async () => {
    const replica = caughtUp({ state: { inSyncReplicas: [1] } });
    replica.proposals[0]!.settle({ errorCode: ErrorCode.INELIGIBLE_REPLICA });
    await replica.produce();
    replica.clock.advance(LAG_TIME_MAX_MS + 1);
    assert.equal(replica.partition.highWatermark, 3);
    replica.commits.checkFollowers();
    assert.equal(replica.partition.highWatermark, 4);
  });

  it('hands over leadership while the log directory is stalled', () => {
    const replica = caughtUp();
    for (const isStalled of [false, true]) {
      Object.assign(replica.log, { writer: { isStalled } });
      replica.commits.checkFollowers();
      assert.deepEqual(replica.proposedIsrs, isStalled ? [[2]] : []);
    }
  });

  it('hands over leadership to followers that cannot reach this broker', () => {
    const replica = caughtUp();
    assert.deepEqual(replica.commits.handOverIfUnreachable(new Set([2])), [2]);
    replica.elect(2);
    assert.deepEqual(replica.commits.handOverIfUnreachable(new Set([2])), []);
    assert.doesNotThrow(() => replica.commits.handOver());
  });

  it("resumes when a follower's position changes", () => {
    const replica = new TestReplica({ state: { replicas: [1, 2, 3], inSyncReplicas: [1, 2, 3] }, recordEpochs: [1] });
    assert.deepEqual(
      [1, 1].map((offset) => replica.reportsChange(() => replica.followerFetch(offset))),
      [true, false],
    );
  });
});

describe('a follower', () => {
  const follower = () => new TestReplica({ state: { leader: 2 }, recordEpochs: [3, 3, 3] });
  const stageCopy = ({ log }: TestReplica) =>
    log.appender
      .appendAsFollower(oneRecord({ baseOffset: log.nextOffset, leaderEpoch: 3 }), {}, 'batched')
      .durable?.catch(() => undefined);

  it("adopts the leader's high watermark up to the end of its own log, and never lowers it", () => {
    const replica = follower();
    const consumer = replica.wakeUps();
    const follow = (highWatermark: number) => {
      replica.commits.followLeaderOffsets(highWatermark, 0);
      return [replica.log.highWatermark, consumer.splice(0)];
    };
    assert.deepEqual([2, 1, 9].map(follow), [
      [2, [Infinity]],
      [2, []],
      [3, [Infinity]],
    ]);
  });

  it("adopts the leader's start offset up to its high watermark, and persists each change", () => {
    const replica = follower();
    const persisted: number[] = [];
    replica.log.hosting.listeners.writeStartOffset = async () => persisted.push(replica.log.startOffset) > 0;
    for (const startOffset of [0, 1, 1, 3]) replica.commits.followLeaderOffsets(2, startOffset);
    assert.deepEqual(persisted, [1, 2]);
  });

  it("applies the leader's high watermark only to records that it had received by then", () => {
    for (const hasPendingWrite of [false, true]) {
      const replica = follower();
      if (hasPendingWrite) stageCopy(replica);
      replica.commits.followLeaderOffsets(9, 0);
      stageCopy(replica);
      replica.log.writes.writeNow();
      assert.equal(replica.log.highWatermark, hasPendingWrite ? 4 : 3);
    }
  });

  it("discards the leader's high watermark if the records below it could not be written", () => {
    const replica = follower();
    stageCopy(replica);
    replica.commits.followLeaderOffsets(4, 0);
    replica.fillDisk();
    replica.log.writes.writeNow();
    replica.disk.capacityBytes = 2 ** 40;
    stageCopy(replica);
    replica.log.writes.writeNow();
    assert.deepEqual([replica.log.highWatermark, replica.log.endOffset], [3, 4]);
  });

  it('is the only role that may call followLeaderOffsets', () => {
    assert.throws(() => caughtUp().commits.followLeaderOffsets(1, 0), /only a follower/);
  });
});

describe('DeleteRecords', () => {
  /** The response is added to the returned list. */
  async function deleting(replica: TestReplica, offset = 2) {
    const responses: unknown[] = [];
    void replica.commits.deleteRecords(offset, 500).then((response) => responses.push(response));
    await replica.settle();
    return responses;
  }

  for (const [event, action, errorCode, lowWatermark] of [
    ['the follower fetches with the new start', (replica) => replica.followerFetch(3, { logStartOffset: 2 }), NONE, 2],
    [
      'a stream acknowledges the new start',
      ({ commits, partition }) => commits.recordAcknowledgement(partition.leadership.follower(2), 3, 2, 0),
      NONE,
      2,
    ],
    [
      'the follower is fenced',
      ({ fencedBrokers, commits }) => fencedBrokers.add(2) && commits.checkFollowers(),
      NONE,
      2,
    ],
    ['the timeout passes', ({ clock }) => clock.advance(500), ErrorCode.REQUEST_TIMED_OUT, 1],
    ['the leader changes', (replica) => replica.elect(2), NOT_LEADER_OR_FOLLOWER, 2],
  ]) {
    it(`waits until ${event}`, async () => {
      const replica = caughtUp();
      const responses = await deleting(replica);
      replica.followerFetch(3, { logStartOffset: 1 });
      await replica.settle();
      assert.deepEqual(responses, []);
      action(replica);
      await replica.settle();
      assert.deepEqual(responses, [{ errorCode, lowWatermark }]);
      assert.equal(replica.commits.checkFollowers(), false, 'the partition is idle again');
      assert.equal(replica.clock.nextMs, undefined, 'no timer is left');
    });
  }

  for (const [follower, setup, answers] of [
    ['an out-of-sync follower of a plain topic', { state: { inSyncReplicas: [1] } }, 0],
    ['an in-sync follower of a queue', { config: { queue: {} } }, 0],
    ['an out-of-sync follower of a queue', { state: { inSyncReplicas: [1] }, config: { queue: {} } }, 1],
    ['a follower that is being rebuilt', { state: { inSyncReplicas: [1], directories: ['', LOST_DIRECTORY] } }, 1],
  ]) {
    it(`${answers === 0 ? 'waits' : 'does not wait'} for ${follower}`, async () => {
      const replica = new TestReplica({ recordEpochs: [1, 1, 1], ...setup });
      replica.followerFetch(setup.state === undefined ? 3 : 0);
      const responses = await deleting(replica);
      assert.deepEqual(responses, new Array(answers).fill({ errorCode: NONE, lowWatermark: 2 }));
    });
  }

  it('wakes idle fetches and the periodic follower check when it starts waiting', async () => {
    const replica = caughtUp();
    const consumer = replica.wakeUps();
    void replica.commits.deleteRecords(2, 500);
    assert.deepEqual(consumer, [0], 'idle fetches see the new start offset');
    const changes: boolean[] = [];
    replica.reader.onNextChange(() => changes.push(true));
    await replica.settle();
    assert.deepEqual(changes, [true]);
  });

  it("reports the leader's log start offset as the low watermark if a follower has deleted more", () => {
    const replica = caughtUp();
    replica.followerFetch(3, { logStartOffset: 2 });
    assert.equal(replica.commits.lowWatermark, 0);
  });

  it('fails if the leader changes while the new log start offset is being persisted', async () => {
    const replica = caughtUp();
    const response = replica.commits.deleteRecords(2, 500);
    replica.elect(2);
    assert.equal((await response).errorCode, NOT_LEADER_OR_FOLLOWER);
  });

  it('fails if the new log start offset cannot be persisted', async () => {
    const replica = caughtUp();
    replica.log.hosting.listeners.writeStartOffset = async () => false;
    assert.deepEqual(await deleting(replica), [{ errorCode: KAFKA_STORAGE_ERROR, lowWatermark: -1 }]);
  });

  const compacted = { compactPolicy: true, deletePolicy: false };
  for (const [subject, setup, offset, errorCode] of [
    ['on a follower', { state: { leader: 2 } }, 0, NOT_LEADER_OR_FOLLOWER],
    ['for a negative offset', {}, -2, ErrorCode.OFFSET_OUT_OF_RANGE],
    ['for offset 0', {}, 0, NONE],
    ['for a compacted topic', { config: compacted }, 2, ErrorCode.POLICY_VIOLATION],
    ['for a topic with both cleanup policies', { config: { compactPolicy: true } }, 2, NONE],
    ['for a topic without a cleanup policy', { config: { deletePolicy: false } }, 2, NONE],
    ['for a compacted topic during a restore', { config: { ...compacted, policy: { restoreId: 'r' } } }, 2, NONE],
  ]) {
    it(`is ${errorCode === NONE ? 'accepted' : 'rejected'} ${subject}`, async () => {
      const responses = await deleting(caughtUp({ state: SOLE_LEADER, ...setup }), offset);
      assert.deepEqual(responses, [{ errorCode, lowWatermark: errorCode === NONE ? offset : -1 }]);
    });
  }
});
