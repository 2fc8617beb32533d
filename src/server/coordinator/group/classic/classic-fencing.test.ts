/** Fencing: requests with the wrong generation, protocol or member id, and requests during a rebalance. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { errorName } from '../../../../common/protocol/error-codes.ts';
import {
  CLIENT,
  commitRequest,
  joinRequest,
  SimulatedGroupBroker,
  syncRequest,
} from '../simulated-group-broker.test-support.ts';
import { ClassicGroup } from './classic-group.ts';

const nameOf = (answer: { readonly errorCode?: number }): string => errorName((answer.errorCode ?? 0) as never);
type Join = Parameters<typeof joinRequest>[0];
type Sync = Parameters<typeof syncRequest>[0];

/** Returns a new member id, with which the client can join. */
async function newMember(broker: SimulatedGroupBroker, change: Join = {}): Promise<string> {
  return (await broker.immediately(broker.coordinator.joinGroup(joinRequest(change), CLIENT))).memberId;
}

function join(broker: SimulatedGroupBroker, memberId: string, change: Join = {}) {
  return broker.coordinator.joinGroup(joinRequest({ ...change, memberId }), CLIENT);
}

const sync = (broker: SimulatedGroupBroker, request: Sync) => broker.coordinator.syncGroup(syncRequest(request));

async function synced(broker: SimulatedGroupBroker, request: Sync): Promise<string> {
  return nameOf(await broker.immediately(sync(broker, request)));
}

/** Members of generation 1 that have not sent a SyncGroup request yet. The first one is the leader. */
async function joinedMembers(broker: SimulatedGroupBroker, count: number, change: Join = {}): Promise<string[]> {
  const members: string[] = [];
  for (let at = 0; at < count; at++) members.push(await newMember(broker, change));
  const joining = members.map((memberId) => join(broker, memberId, change));
  await broker.advance(6500);
  const answers = await Promise.all(joining.map((reply) => broker.immediately(reply)));
  assert.deepEqual(answers.map(nameOf), Array(count).fill('NONE'));
  return members;
}

async function commit(broker: SimulatedGroupBroker, change: Parameters<typeof commitRequest>[1]): Promise<string> {
  const answer = await broker.immediately(broker.coordinator.commitOffsets(commitRequest(7, change), 9));
  return nameOf(answer.topics[0]!.partitions[0]!);
}

async function beat(broker: SimulatedGroupBroker, memberId: string, generationId: number): Promise<string> {
  return nameOf(
    await broker.immediately(
      broker.coordinator.heartbeat({ groupId: 'g', generationId, memberId, groupInstanceId: null }),
    ),
  );
}

async function stateOf(broker: SimulatedGroupBroker): Promise<string> {
  return (await broker.immediately(broker.coordinator.describeGroups(['g'], 6)))[0]!.groupState;
}

describe('a SyncGroup request', () => {
  it('with another generation is rejected, both while the group waits for its leader and when it is stable', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [leader, follower] = (await joinedMembers(broker, 2)) as [string, string];
    for (const state of ['CompletingRebalance', 'Stable']) {
      if (state === 'Stable') await broker.immediately(sync(broker, { memberId: leader, generationId: 1 }));
      assert.equal(await stateOf(broker), state);
      for (const generationId of [0, 2, -1]) {
        assert.equal(await synced(broker, { memberId: follower, generationId }), 'ILLEGAL_GENERATION', state);
        assert.equal(await synced(broker, { memberId: leader, generationId }), 'ILLEGAL_GENERATION', state);
      }
      assert.equal(await stateOf(broker), state);
    }
    assert.equal(await synced(broker, { memberId: follower, generationId: 1 }), 'NONE');
  });

  it('from an unknown member is rejected, as is one whose instance id belongs to another member', async () => {
    const broker = await SimulatedGroupBroker.create();
    const reply = join(broker, '', { groupInstanceId: 'i' });
    await broker.advance(6500);
    const { memberId } = await broker.immediately(reply);
    const generationId = 1;
    assert.equal(await synced(broker, { memberId: 'unknown', generationId }), 'UNKNOWN_MEMBER_ID');
    assert.equal(await synced(broker, { memberId: 'x', generationId, groupInstanceId: 'i' }), 'FENCED_INSTANCE_ID');
    assert.equal(await synced(broker, { memberId, generationId, groupInstanceId: 'j' }), 'UNKNOWN_MEMBER_ID');
    assert.equal(await synced(broker, { memberId, generationId, groupInstanceId: 'i' }), 'NONE');
    await broker.immediately(broker.coordinator.leaveGroup('g', [{ memberId, groupInstanceId: null }]));
    assert.equal(await synced(broker, { memberId, generationId }), 'UNKNOWN_MEMBER_ID');
  });

  it('must contain the protocol type and name of the group, or none', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    const generationId = 1;
    const expectedError = 'INCONSISTENT_GROUP_PROTOCOL';
    assert.equal(await synced(broker, { memberId, generationId, protocolType: 'connect' }), expectedError);
    assert.equal(await synced(broker, { memberId, generationId, protocolName: 'sticky' }), expectedError);
    assert.equal(
      await synced(broker, { memberId, generationId, protocolType: null, protocolName: 'sticky' }),
      expectedError,
    );
    assert.equal(await synced(broker, { memberId, generationId, protocolType: null, protocolName: null }), 'NONE');
  });

  it('is answered with REBALANCE_IN_PROGRESS during a rebalance', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    await newMember(broker).then((other) => void join(broker, other));
    await broker.settle();
    assert.equal(await stateOf(broker), 'PreparingRebalance');
    assert.equal(await synced(broker, { memberId, generationId: 1 }), 'REBALANCE_IN_PROGRESS');
  });

  it('may arrive after the leader has sent the assignment', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [leader, follower] = (await joinedMembers(broker, 2)) as [string, string];
    await broker.immediately(sync(broker, { memberId: leader, generationId: 1 }));
    assert.equal(await synced(broker, { memberId: follower, generationId: 1 }), 'NONE');
    for (let seconds = 0; seconds < 60; seconds += 5) {
      await broker.advance(5000);
      assert.equal(await beat(broker, leader, 1), 'NONE');
      assert.equal(await beat(broker, follower, 1), 'NONE');
    }
  });
});

describe('an assignment', () => {
  it('that cannot be written is dropped, and all members rejoin', async () => {
    const broker = await SimulatedGroupBroker.create({ log: { maxMessageBytes: 2000 } });
    const [leader, follower] = (await joinedMembers(broker, 2)) as [string, string];
    const waiting = sync(broker, { memberId: follower, generationId: 1 });
    const assignments = [{ memberId: leader, assignment: Buffer.alloc(3000) }];
    assert.equal(await synced(broker, { memberId: leader, generationId: 1, assignments }), 'UNKNOWN_SERVER_ERROR');
    assert.equal(nameOf(await broker.immediately(waiting)), 'UNKNOWN_SERVER_ERROR');
    assert.equal(await beat(broker, follower, 1), 'REBALANCE_IN_PROGRESS');
    const joining = [join(broker, leader), join(broker, follower)];
    const answers = await Promise.all(joining.map((reply) => broker.immediately(reply)));
    assert.deepEqual(
      answers.map(({ generationId }) => generationId),
      [2, 2],
    );
  });

  it('that is written after the next rebalance has started is dropped', async () => {
    const broker = await SimulatedGroupBroker.create({ holdsDisk: true });
    const settleAll = async (): Promise<void> => {
      await broker.settle();
      while (broker.disk.pending > 0) {
        broker.disk.completePending();
        await broker.settle();
      }
    };
    const joining = broker.coordinator.joinGroup(joinRequest(), { ...CLIENT, apiVersion: 3 });
    await settleAll();
    await broker.advance(6500);
    await settleAll();
    const { memberId } = await broker.immediately(joining);
    const assignments = [{ memberId, assignment: Buffer.from('late') }];
    const waiting = sync(broker, { memberId, generationId: 1, assignments });
    await broker.settle();
    assert.ok(broker.disk.pending > 0, 'the assignment is being written');
    void broker.coordinator.joinGroup(joinRequest(), { ...CLIENT, apiVersion: 3 });
    await broker.settle();
    assert.equal(nameOf(await broker.immediately(waiting)), 'REBALANCE_IN_PROGRESS');
    await settleAll();
    const again = join(broker, memberId);
    await settleAll();
    const { generationId, members } = await broker.immediately(again);
    assert.deepEqual([generationId, members.length], [2, 2]);
    const received: string[] = [];
    void sync(broker, { memberId, generationId: 2 }).then(({ assignment }) => received.push(String(assignment)));
    await settleAll();
    assert.deepEqual(received, ['']);
  });
});

describe('an OffsetCommit request', () => {
  it('is accepted while members rejoin, but not between joining and receiving the assignment', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    const committer = (generation: number) => ({ memberId, generationIdOrMemberEpoch: generation });
    assert.equal(await stateOf(broker), 'CompletingRebalance');
    assert.equal(await commit(broker, committer(1)), 'REBALANCE_IN_PROGRESS');
    assert.equal(await commit(broker, committer(0)), 'ILLEGAL_GENERATION');
    await broker.immediately(sync(broker, { memberId, generationId: 1 }));
    assert.equal(await commit(broker, committer(1)), 'NONE');
    const other = await newMember(broker);
    void join(broker, other);
    await broker.settle();
    assert.equal(await stateOf(broker), 'PreparingRebalance');
    assert.equal(await commit(broker, committer(1)), 'NONE', 'the member still owns its partitions');
    assert.equal(await commit(broker, committer(2)), 'ILLEGAL_GENERATION');
    assert.equal((await broker.immediately(join(broker, memberId))).generationId, 2);
    assert.equal(await commit(broker, committer(1)), 'ILLEGAL_GENERATION');
    assert.equal(await commit(broker, committer(2)), 'REBALANCE_IN_PROGRESS');
  });

  it('without a member id is accepted only if the group is empty', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    assert.equal(await commit(broker, {}), 'UNKNOWN_MEMBER_ID');
    assert.equal(await commit(broker, { memberId }), 'ILLEGAL_GENERATION');
    await broker.immediately(broker.coordinator.leaveGroup('g', [{ memberId, groupInstanceId: null }]));
    assert.equal(await commit(broker, {}), 'NONE');
    assert.equal(await commit(broker, { memberId }), 'NONE');
    assert.equal(await commit(broker, { memberId, generationIdOrMemberEpoch: 1 }), 'UNKNOWN_MEMBER_ID');
  });

  it('restarts the session timeout of its member', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    await broker.immediately(sync(broker, { memberId, generationId: 1 }));
    for (let seconds = 0; seconds < 30; seconds += 5) {
      await broker.advance(5000);
      assert.equal(await commit(broker, { memberId, generationIdOrMemberEpoch: 1 }), 'NONE');
    }
    await broker.advance(10_500);
    assert.equal(await commit(broker, { memberId, generationIdOrMemberEpoch: 1 }), 'UNKNOWN_MEMBER_ID');
  });

  it('in a transaction is checked for member and generation, but not for the state of the group', () => {
    const group = new ClassicGroup('g', 'completingRebalance', {
      generation: 3,
      protocolType: 'consumer',
      protocol: 'range',
      leader: null,
      stateTimestamp: 0,
    });
    const answer = (memberId: string, generationOrEpoch: number, transactional: boolean): string => {
      const committer = { memberId, groupInstanceId: null, generationOrEpoch, transactional, apiVersion: 3 };
      return nameOf(group.checkOffsetCommit(committer));
    };
    assert.equal(answer('', -1, true), 'NONE', 'old producers send neither member id nor generation');
    assert.equal(answer('', -1, false), 'UNKNOWN_MEMBER_ID');
    assert.equal(answer('unknown', 3, true), 'UNKNOWN_MEMBER_ID');
  });
});

describe('a LeaveGroup request', () => {
  it('from an unknown member does not cause a rebalance', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    await broker.immediately(sync(broker, { memberId, generationId: 1 }));
    const strangers = [
      { memberId: 'unknown', groupInstanceId: null },
      { memberId: '', groupInstanceId: 'unknown' },
      { memberId, groupInstanceId: 'unknown' },
      { memberId: '', groupInstanceId: null },
    ];
    const left = await broker.immediately(broker.coordinator.leaveGroup('g', strangers));
    assert.deepEqual(left.members.map(nameOf), Array(4).fill('UNKNOWN_MEMBER_ID'));
    assert.equal(await stateOf(broker), 'Stable');
    assert.equal(await beat(broker, memberId, 1), 'NONE');
  });

  it('for a pending member id stops the group from waiting for it', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    await broker.immediately(sync(broker, { memberId, generationId: 1 }));
    const pending = await newMember(broker);
    const again = join(broker, memberId);
    const left = await broker.immediately(
      broker.coordinator.leaveGroup('g', [{ memberId: pending, groupInstanceId: null }]),
    );
    assert.deepEqual(left.members.map(nameOf), ['NONE']);
    assert.equal((await broker.immediately(again)).generationId, 2);
    assert.equal(nameOf(await broker.immediately(join(broker, pending))), 'UNKNOWN_MEMBER_ID');
  });
});

describe('a pending member id that never joins', () => {
  it('delays a rebalance by the session timeout at most', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [memberId] = (await joinedMembers(broker, 1)) as [string];
    await broker.immediately(sync(broker, { memberId, generationId: 1 }));
    await newMember(broker);
    const again = join(broker, memberId);
    let answered = false;
    void again.then(() => {
      answered = true;
    });
    await broker.advance(9500);
    assert.equal(answered, false);
    await broker.advance(1000);
    assert.equal((await broker.immediately(again)).generationId, 2);
  });

  it('expires without removing any member', async () => {
    const broker = await SimulatedGroupBroker.create();
    const [leader, follower] = (await joinedMembers(broker, 2)) as [string, string];
    await broker.immediately(sync(broker, { memberId: leader, generationId: 1 }));
    await broker.immediately(sync(broker, { memberId: follower, generationId: 1 }));
    await newMember(broker);
    const again = join(broker, leader);
    for (let seconds = 0; seconds < 20; seconds += 5) {
      await broker.advance(5000);
      assert.equal(await beat(broker, follower, 1), 'REBALANCE_IN_PROGRESS');
    }
    const last = join(broker, follower);
    const answers = await Promise.all([broker.immediately(again), broker.immediately(last)]);
    assert.deepEqual(
      answers.map(({ generationId, leader: led }) => [generationId, led]),
      [
        [2, leader],
        [2, leader],
      ],
    );
  });

  it('is deleted with its group', async () => {
    const broker = await SimulatedGroupBroker.create();
    await newMember(broker);
    const [deleted] = await broker.immediately(broker.coordinator.deleteGroups(['g']));
    assert.equal(nameOf(deleted!), 'NONE');
    await broker.advance(20_000);
    assert.deepEqual((await broker.immediately(broker.coordinator.listGroups({ states: [], types: [] }))).groups, []);
  });
});
