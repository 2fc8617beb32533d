import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { LAG_TIME_MAX_MS, oneRecord, SILENCE_MAX_MS, TestReplica } from '../partition.test-support.ts';
import { InSyncReplicas } from './in-sync-replicas.ts';

const ALL = [1, 2, 3];

function leaderOfThree(state = {}, setup = {}) {
  const replica = new TestReplica({ state: { replicas: ALL, inSyncReplicas: ALL, ...state }, ...setup });
  return { replica, leadership: replica.partition.leadership! };
}

describe('the followers of a leader', () => {
  it('keep their progress through a reassignment', () => {
    const { replica, leadership } = leaderOfThree({}, { recordEpochs: [1] });
    replica.followerFetch(1, { brokerId: 3 });
    replica.update({ replicas: [4, 1, 3], inSyncReplicas: [1, 3] });
    assert.deepEqual(
      leadership.followers.map(({ brokerId, endOffset }) => [brokerId, endOffset]),
      [
        [4, -1],
        [3, 1],
      ],
    );
  });

  it('take their log directory IDs from the partition metadata', () => {
    const { replica, leadership } = leaderOfThree();
    const disks = () => leadership.followers.map(({ disk }) => disk?.id);
    assert.deepEqual(disks(), [undefined, undefined]);
    replica.update({ directories: ['a', 'b', 'c'] });
    assert.deepEqual(disks(), ['b', 'c']);
  });

  it('are marked as busy after a fetch that shows slow progress', () => {
    const { replica } = leaderOfThree({}, { recordEpochs: [1] });
    replica.followerFetch(0);
    assert.equal(replica.busyFollowers.lastBusyMs(2), -Infinity);
    replica.clock.advance(1500);
    replica.followerFetch(1);
    assert.equal(replica.busyFollowers.lastBusyMs(2), 1500);
  });

  it('are idle only if all are in sync and caught up, and every record is committed', () => {
    const { replica, leadership } = leaderOfThree({}, { recordEpochs: [1] });
    const committed = { endOffset: 1, highWatermark: 1 };
    replica.followerFetch(1);
    assert.equal(leadership.isIdle(committed), false);
    replica.followerFetch(1, { brokerId: 3 });
    assert.deepEqual(
      [leadership.isIdle(committed), leadership.isIdle({ ...committed, highWatermark: 0 })],
      [true, false],
    );
    replica.update({ inSyncReplicas: [1, 2] });
    assert.equal(leadership.isIdle(committed), false);
  });

  it('do not hold back the high watermark in a new epoch unless they are in sync', () => {
    const { replica, leadership } = leaderOfThree({ inSyncReplicas: [1, 2] }, { recordEpochs: [1, 1] });
    replica.followerFetch(0, { brokerId: 3 });
    replica.elect(1);
    assert.equal(leadership.isAwaited(leadership.follower(3)!, 2), false);
  });
});

describe('an ISR expansion', () => {
  it('accepts a follower whose Fetch version has no broker epoch', () => {
    const { replica } = leaderOfThree({ inSyncReplicas: [1] });
    replica.followerFetch(0, { brokerEpoch: -1 });
    assert.deepEqual(replica.proposedIsrs, [[1, 2]]);
  });

  it('is low priority only if it adds a third replica', () => {
    const { replica } = leaderOfThree({ replicas: [1, 2, 3, 4], inSyncReplicas: [1] });
    for (const brokerId of [2, 3, 4]) {
      replica.followerFetch(0, { brokerId });
      assert.equal(replica.proposals.at(-1)!.isWanted(), true);
      replica.commitProposal();
    }
    replica.commits.handOver();
    assert.deepEqual(
      replica.proposals.map(({ canWait }) => canWait),
      [false, true, true, false],
    );
  });

  it('below min.insync.replicas requires reaching a recent log end offset, not just the frozen high watermark', async () => {
    const joinsAfter = async (delayMs: number): Promise<boolean> => {
      const { replica } = leaderOfThree({ inSyncReplicas: [1] }, { minInSyncReplicas: 2 });
      for (const offset of [0, 1]) {
        assert.deepEqual(replica.proposedIsrs, []);
        await replica.produce(oneRecord(), { acks: 1 });
        replica.clock.advance(delayMs);
        replica.followerFetch(offset);
      }
      return replica.proposals.length === 1;
    };
    assert.deepEqual(await Promise.all([SILENCE_MAX_MS, SILENCE_MAX_MS + 1].map(joinsAfter)), [true, false]);
  });

  for (const [response, outcome, isPending] of [
    ['OPERATION_NOT_ATTEMPTED', { errorCode: ErrorCode.OPERATION_NOT_ATTEMPTED }, false],
    ['INVALID_REQUEST', { errorCode: ErrorCode.INVALID_REQUEST }, true],
    ['a response for another leader epoch', { leaderEpoch: 4, partitionEpoch: 8 }, true],
    ['a response with an older partition epoch', { leaderEpoch: 3, partitionEpoch: 6 }, true],
  ]) {
    it(`is ${isPending ? 'still pending' : 'withdrawn'} after ${response}`, () => {
      const { replica, leadership } = leaderOfThree({ inSyncReplicas: [1] });
      replica.followerFetch(0);
      replica.proposals[0]!.settle({ errorCode: ErrorCode.NONE, inSyncReplicas: [1, 2], ...outcome });
      assert.deepEqual([leadership.state.inSyncReplicas, replica.proposals[0]!.isWanted()], [[1], isPending]);
    });
  }

  it('is not withdrawn by a late error for an earlier proposal', () => {
    const { replica } = leaderOfThree({ inSyncReplicas: [1] });
    replica.followerFetch(0);
    replica.update({});
    replica.followerFetch(0);
    replica.proposals[0]!.settle({ errorCode: ErrorCode.INELIGIBLE_REPLICA });
    assert.equal(replica.proposals[1]!.isWanted(), true);
  });
});

describe('an ISR shrink', () => {
  /** Broker 2 has the only record, and broker 3 has been sent it. */
  function withSilentFollower(state = {}, setup = {}) {
    const { replica, leadership } = leaderOfThree(state, { recordEpochs: [1], ...setup });
    replica.followerFetch(1);
    replica.followerFetch(0, { brokerId: 3 });
    replica.clock.advance(SILENCE_MAX_MS + 1);
    return { replica, leadership };
  }

  it('removes an unresponsive follower early only if min.insync.replicas remain, and is proposed once', () => {
    for (const minInSyncReplicas of [2, 3]) {
      const { replica } = withSilentFollower({}, { minInSyncReplicas });
      replica.commits.checkFollowers();
      assert.equal(replica.proposals.length, minInSyncReplicas === 2 ? 1 : 0);
      replica.clock.advance(LAG_TIME_MAX_MS);
      replica.commits.checkFollowers();
      assert.deepEqual(replica.proposedIsrs, [[1, 2]]);
    }
  });

  it('does not remove a busy follower, unless its disk for that partition hangs', () => {
    const { replica } = withSilentFollower({ directories: ['a', 'b', 'c'] });
    const checkWhileBusy = (): void => {
      const nowMs = replica.clock.monotonicMs();
      replica.busyFollowers.record(3, nowMs);
      replica.busyFollowers.disk(3, 'other').recordProgress(nowMs);
      replica.commits.checkFollowers();
    };
    checkWhileBusy();
    checkWhileBusy();
    assert.deepEqual(replica.proposedIsrs, []);
    replica.clock.advance(SILENCE_MAX_MS + 3001);
    checkWhileBusy();
    assert.deepEqual(replica.proposedIsrs, [[1, 2]]);
  });

  it('removes a member that is no longer a replica', () => {
    const { replica } = leaderOfThree({ replicas: [1, 2] }, { minInSyncReplicas: 2, recordEpochs: [1] });
    replica.commits.checkFollowers();
    assert.deepEqual(replica.proposedIsrs, [[1, 2]]);
  });

  it('is logged with the offsets of the lagging followers, and so is its rejection', () => {
    const logged: unknown[] = [];
    const logger = { ...silentLogger, info: (_, fields) => logged.push(fields) };
    const { replica } = withSilentFollower({}, { environment: { logger } });
    replica.commits.checkFollowers();
    replica.proposals[0]!.settle({ errorCode: ErrorCode.FENCED_LEADER_EPOCH });
    replica.update({ inSyncReplicas: [1, 2] });
    replica.followerFetch(1, { brokerId: 3 });
    replica.commitProposal();
    const partition = { topic: 't', partition: 0 };
    assert.deepEqual(logged, [
      { ...partition, lagging: [3], ends: [0], endOffset: 1, highWatermark: 0 },
      { ...partition, members: [1, 2], error: 'FENCED_LEADER_EPOCH' },
      { ...partition, follower: 3 },
    ]);
  });
});

describe('the count of ISR changes', () => {
  for (const [kind, inSyncReplicas, isCounted] of [
    ['expand', [1, 3], true],
    ['expand', [1, 2], false],
    ['shrink', [1], true],
    ['shrink', [1, 3], false],
  ]) {
    it(`${isCounted ? 'includes' : 'omits'} a proposal to ${kind} by broker 3 if the next ISR is ${inSyncReplicas}`, () => {
      const changes: string[] = [];
      const setup = { recordEpochs: [1], environment: { onIsrChange: (each) => changes.push(each) } };
      const { replica } = leaderOfThree({ inSyncReplicas: kind === 'expand' ? [1, 2] : ALL }, setup);
      replica.followerFetch(1);
      replica.clock.advance(LAG_TIME_MAX_MS + 1);
      if (kind === 'expand') replica.followerFetch(1, { brokerId: 3 });
      else replica.commits.checkFollowers();
      replica.update({ inSyncReplicas, partitionEpoch: 7 });
      replica.update({ inSyncReplicas });
      assert.deepEqual(changes, isCounted ? [kind] : []);
    });
  }
});

describe('uncommitted records inherited from the previous leader', () => {
  function inheriting() {
    const { replica, leadership } = leaderOfThree(
      { inSyncReplicas: [1] },
      { recordEpochs: [1, 1], minInSyncReplicas: 3 },
    );
    leadership.inherit(2);
    return { replica, leadership };
  }

  it('are committed only if min.insync.replicas have them', () => {
    const { leadership } = inheriting();
    assert.deepEqual([leadership.inheritedEndOffset(2), leadership.inheritedEndOffset(3)], [2, 0]);
  });

  it('still count as inherited in the next epoch only if the leader is unchanged and has appended nothing', () => {
    const inheritedAfter = (endOffset: number, isNewLeader: boolean): number => {
      const { leadership } = inheriting();
      leadership.beginEpoch(endOffset, { isNewLeader });
      return leadership.inheritedEndOffset(2);
    };
    assert.deepEqual([inheritedAfter(2, false), inheritedAfter(3, false), inheritedAfter(2, true)], [2, 0, 0]);
  });
});

describe('leader assertions', () => {
  it('reject a partition state with another leader, or an older leader or partition epoch', () => {
    const { leadership } = leaderOfThree();
    for (const change of [{ leader: 2 }, { leaderEpoch: 2 }, { partitionEpoch: 6 }]) {
      assert.throws(() => leadership.update({ ...leadership.state, ...change }), /leader/);
    }
  });

  it('allow one pending ISR change at a time', () => {
    const inSync = new InSyncReplicas([1]);
    inSync.propose({ kind: 'expand', members: [1, 2] });
    assert.throws(() => inSync.propose({ kind: 'expand', members: [1, 3] }), /one change/);
  });
});
