import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { LEADER_RECOVERY } from '../metadata/image.ts';
import { errorOf, LAG_TIME_MAX_MS, SOLE_LEADER, TestReplica } from './partition.test-support.ts';
import { partitionStateOf } from './partition-state.ts';

const { NONE, NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR } = ErrorCode;

function leadershipChanges({ partition }: TestReplica) {
  const seen: [boolean, number][] = [];
  partition.onLeadershipChange((isLeader, leaderEpoch) => seen.push([isLeader, leaderEpoch]));
  return seen;
}

describe('a newly opened partition', () => {
  it('starts at the checkpointed high watermark, within the bounds of its log', () => {
    const prepareLog = (log) => log.maintenance.advanceStartOffset(1);
    const setup = { state: { leader: 2 }, recordEpochs: [1, 1, 1], prepareLog };
    const opened = [undefined, 0, 2, 9].map((highWatermark) => new TestReplica({ ...setup, highWatermark }).partition);
    assert.deepEqual(
      opened.map(({ highWatermark }) => highWatermark),
      [1, 1, 2, 3],
    );
    const { role, startOffset, lastStableOffset } = opened[2]!;
    assert.deepEqual([role, startOffset, lastStableOffset], ['follower', 1, 2]);
  });

  it('regards all records of an attached topic as committed', () => {
    const prepareLog = (log) => log.setConfig({ ...log.config, attachment: { partitions: [[5, 20]] } });
    assert.equal(new TestReplica({ state: { leader: 2 }, prepareLog }).partition.highWatermark, 20);
  });

  it('takes its state from the metadata image', () => {
    const shared = {
      leader: 1,
      leaderEpoch: 2,
      partitionEpoch: 3,
      replicas: [1, 2],
      addingReplicas: [2],
      eligibleLeaderReplicas: [2],
    };
    const image = { ...shared, directories: ['a', 'b'], isr: [1], leaderRecoveryState: LEADER_RECOVERY.RECOVERING };
    const expected = { ...shared, directories: ['a', 'b'], inSyncReplicas: [1], isRecovering: true };
    assert.deepEqual(partitionStateOf(image), expected);
    assert.equal(partitionStateOf({ ...image, leaderRecoveryState: LEADER_RECOVERY.RECOVERED }).isRecovering, false);
  });
});

describe('a partition state update from the controller', () => {
  it('is ignored if its leader epoch is stale', () => {
    const replica = new TestReplica();
    replica.update({ leader: 2, leaderEpoch: 2 });
    assert.equal(replica.partition.role, 'leader');
  });

  it('applies even if the partition epoch is unchanged, and wakes periodic tasks', () => {
    const replica = new TestReplica();
    assert.ok(replica.reportsChange(() => replica.update({ partitionEpoch: 7, eligibleLeaderReplicas: [3] })));
    assert.deepEqual(replica.partition.state.eligibleLeaderReplicas, [3]);
  });

  it('does not make a failed log the leader', () => {
    const replica = new TestReplica({ state: { leader: 2 } });
    replica.failLog();
    replica.elect(1);
    assert.equal(replica.partition.role, 'follower');
  });

  it('starts a new epoch at the end of the log only after an election', async () => {
    const replica = new TestReplica();
    await replica.produce();
    replica.update({});
    assert.equal(replica.partition.leadership!.epochStartOffset, 0);
    replica.elect(1);
    assert.equal(replica.partition.leadership!.epochStartOffset, 1);
    assert.deepEqual(replica.log.endOffsetForEpoch(4), { epoch: 4, endOffset: 1 });
  });

  it('makes a broker lead again in the same epoch after its log directory was offline', async () => {
    const replica = new TestReplica();
    await replica.produce();
    replica.partition.markOffline();
    replica.update({ leader: 1 });
    assert.equal(replica.partition.leadership!.epochStartOffset, 1);
  });

  it('commits records as soon as the controller confirms a smaller ISR', async () => {
    const replica = new TestReplica();
    await replica.produce();
    replica.clock.advance(LAG_TIME_MAX_MS + 1);
    replica.commits.checkFollowers();
    assert.equal(replica.partition.highWatermark, 0);
    replica.commitProposal();
    assert.deepEqual([replica.partition.highWatermark, replica.partition.state.inSyncReplicas], [1, [1]]);
  });

  it('wakes periodic tasks when a follower has joined the ISR', () => {
    const replica = new TestReplica({ state: { inSyncReplicas: [1] } });
    replica.followerFetch(0);
    assert.ok(replica.reportsChange(() => replica.commitProposal()));
  });
});

describe('a deposed leader', () => {
  it('acknowledges acks=1 writes that it has accepted, and fails those that wait for replicas', () => {
    const replica = new TestReplica();
    replica.stage();
    const waits = [replica.waitFor('awaitWrite', 1), replica.waitFor('awaitCommit', 1)];
    replica.elect(2);
    assert.deepEqual(waits, [[NONE], [NOT_LEADER_OR_FOLLOWER]]);
    assert.equal(errorOf(replica.stage()), NOT_LEADER_OR_FOLLOWER);
  });

  it('drops its pending ISR change and wakes all fetches', () => {
    const replica = new TestReplica({ state: { inSyncReplicas: [1] } });
    replica.followerFetch(0);
    const wakeUps = [replica.wakeUps(), replica.wakeUps({ uncommitted: true })];
    replica.elect(2);
    assert.equal(replica.proposals[0]!.isWanted(), false);
    assert.deepEqual(wakeUps, [[Infinity], [Infinity]]);
  });

  it('can lead again after an unclean election has truncated committed records', async () => {
    const replica = new TestReplica({ state: SOLE_LEADER, recordEpochs: [1, 1] });
    replica.elect(2);
    replica.log.truncateTo(1);
    replica.elect(1);
    assert.equal((await replica.produce()).firstOffset, 1);
  });

  for (const [event, errorCode] of [
    ['markRemoved', NOT_LEADER_OR_FOLLOWER],
    ['markOffline', KAFKA_STORAGE_ERROR],
  ] as const) {
    it(`fails waiting producers and has no leader after ${event}`, () => {
      const replica = new TestReplica();
      replica.stage();
      const waits = [replica.waitFor('awaitWrite', 1), replica.waitFor('awaitCommit', 1)];
      const changes = leadershipChanges(replica);
      replica.partition[event]();
      assert.deepEqual(waits, [[errorCode], [errorCode]]);
      assert.deepEqual(changes, [[false, 3]]);
      assert.equal(replica.partition.state.leader, -1);
    });
  }

  it('never serves the partition again after its removal', () => {
    const replica = new TestReplica();
    replica.partition.markRemoved();
    replica.elect(1);
    assert.equal(replica.partition.isLeader, false);
    assert.equal(replica.partition.checkLeaderEpoch(-1, { allowsFollowers: true }), NOT_LEADER_OR_FOLLOWER);
  });
});

describe('a replica that may have lost the end of its log', () => {
  function restarted(state = {}, isNeeded = true) {
    const endChecks = {
      isRunning: false,
      begun: 0,
      fetches: [],
      isNeeded: () => isNeeded,
      begin: () => Object.assign(endChecks, { isRunning: true, begun: endChecks.begun + 1 }),
      end: () => Object.assign(endChecks, { isRunning: false }),
      recordFetch: (_, { brokerId }, { offset }) => endChecks.fetches.push([brokerId, offset]),
    };
    const replica = new TestReplica({ state: { inSyncReplicas: [1], ...state }, recordEpochs: [1, 1], endChecks });
    return { replica, partition: replica.partition, endChecks };
  }

  it('serves no requests during the log end check, and passes follower fetches to the checker', () => {
    const { replica, partition, endChecks } = restarted();
    assert.deepEqual([partition.role, partition.isLeader, endChecks.isRunning], ['checking', false, true]);
    const outcomes = [
      replica.stage(),
      replica.consume(0, { params: { allowsFollowers: true } }),
      replica.followerFetch(5),
    ];
    assert.deepEqual(outcomes.map(errorOf), Array(3).fill(NOT_LEADER_OR_FOLLOWER));
    assert.deepEqual(endChecks.fetches, [[2, 5]]);
  });

  it('becomes leader after the log end check, and skips the check in later elections', () => {
    const { replica, partition, endChecks } = restarted();
    const changes = leadershipChanges(replica);
    partition.leadAfterCheck();
    assert.deepEqual(changes, [[true, 3]]);
    assert.deepEqual([partition.leadership!.epochStartOffset, endChecks.isRunning], [2, false]);
    replica.elect(1);
    assert.equal(partition.role, 'leader');
  });

  it('continues the log end check within a leader epoch, and restarts it in the next', () => {
    const { replica, partition, endChecks } = restarted();
    replica.update({ replicas: [1, 2, 3] });
    assert.deepEqual([partition.role, partition.state.replicas, endChecks.begun], ['checking', [1, 2, 3], 1]);
    replica.elect(1);
    assert.deepEqual([partition.role, partition.state.leaderEpoch, endChecks.begun], ['checking', 4, 2]);
  });

  it('becomes a follower if its log fails during the log end check', () => {
    const { replica, partition, endChecks } = restarted();
    replica.failLog();
    partition.leadAfterCheck();
    assert.deepEqual([partition.role, endChecks.isRunning], ['follower', false]);
  });

  it('cancels the log end check if another broker is elected', () => {
    const { replica, partition, endChecks } = restarted();
    replica.elect(2);
    replica.followerFetch(5);
    assert.deepEqual([partition.role, endChecks.isRunning, endChecks.fetches], ['follower', false, []]);
  });

  it('leads immediately if no check is needed, or if it succeeds another leader', () => {
    assert.equal(restarted({}, false).partition.role, 'leader');
    for (const leader of [0, 2]) {
      const { replica, partition } = restarted({ leader });
      replica.elect(1);
      assert.equal(partition.role, 'leader');
    }
  });

  for (const [inSyncReplicas, role] of [
    [[1], 'checking'],
    [[2, 3], 'checking'],
    [[1, 2], 'leader'],
  ]) {
    it(`is ${role} after an election if the ISR was ${inSyncReplicas} since the restart`, () => {
      const { replica, partition } = restarted({ leader: -1, replicas: [1, 2, 3] });
      replica.update({ inSyncReplicas });
      replica.elect(1, { inSyncReplicas: [1] });
      assert.equal(partition.role, role);
    });
  }
});

describe('a new leader below min.insync.replicas', () => {
  /** Broker 1 has two records and knows that the first is committed. */
  function succeed(predecessor: number, { hasMatched = true, leaderEpoch = 4, eligibleLeaderReplicas = [] } = {}) {
    const state = { leader: predecessor, replicas: [1, predecessor === 0 ? 0 : 2, 3] };
    const replica = new TestReplica({ state, recordEpochs: [3, 3], highWatermark: 1, minInSyncReplicas: 2 });
    if (hasMatched) replica.commits.followLeaderOffsets(1, 0);
    replica.elect(1, { leaderEpoch, inSyncReplicas: [1], eligibleLeaderReplicas });
    return replica;
  }

  it('commits the records that its predecessor also has, but none of its own', async () => {
    for (const predecessor of [0, 2]) {
      const replica = succeed(predecessor);
      await replica.produce(undefined, { acks: 1 });
      assert.equal(replica.partition.highWatermark, 2);
    }
  });

  it("does not count the predecessor's copy unless their logs matched in the previous epoch", () => {
    assert.equal(succeed(2, { hasMatched: false }).partition.highWatermark, 1);
    assert.equal(succeed(2, { leaderEpoch: 5 }).partition.highWatermark, 1);
  });

  it('waits until every electable replica has the inherited records', () => {
    const replica = succeed(2, { eligibleLeaderReplicas: [3] });
    replica.update({});
    assert.equal(replica.partition.highWatermark, 1);
    replica.followerFetch(2, { brokerId: 3 });
    assert.equal(replica.partition.highWatermark, 2);
  });

  it('does not advance the high watermark over earlier records if the partition had no leader', () => {
    const replica = succeed(-1, { eligibleLeaderReplicas: [3] });
    replica.followerFetch(2, { brokerId: 3 });
    assert.equal(replica.partition.highWatermark, 1);
  });

  it("still tracks the previous leader's uncommitted records after a log directory move, unless the new log is shorter", () => {
    const inheritedAfterMove = (recordEpochs: number[]): number => {
      const replica = succeed(2);
      replica.partition.replaceLog(replica.createLog('/copy-0', recordEpochs));
      return replica.partition.leadership!.inheritedEndOffset(2);
    };
    assert.deepEqual([[3, 3], [3]].map(inheritedAfterMove), [2, 0]);
  });
});

describe('a partition whose log moves to another directory', () => {
  it('appends and commits to the new log, even if it is shorter than the old one', async () => {
    const replica = new TestReplica({ state: SOLE_LEADER, recordEpochs: [1, 1, 1] });
    const copy = replica.createLog('/copy-0', [1]);
    const wakeUps = replica.wakeUps();
    replica.partition.replaceLog(copy);
    assert.deepEqual(wakeUps, [0]);
    await replica.produce();
    assert.deepEqual([copy.endOffset, copy.highWatermark], [2, 2]);
  });

  it('also switches to the new log on a follower', () => {
    const replica = new TestReplica({ state: { leader: 2 } });
    replica.partition.replaceLog(replica.createLog('/copy-0', [1]));
    assert.equal(replica.log.endOffset, 1);
  });
});
