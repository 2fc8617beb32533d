import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumerGroupHeartbeatResponse } from '../../../../../common/protocol/apis/consumer-group-heartbeat.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { MemberConnection } from '../../member-connection.ts';
import { CLIENT, SimulatedShard } from '../simulated-shard.test-support.ts';
import { describeConsumerGroup } from './describe.ts';

function partitionsOf(reply: ConsumerGroupHeartbeatResponse): number[] | undefined {
  return reply.assignment?.topicPartitions.flatMap(({ partitions }) => [...partitions]);
}

/** A shard with topic `t` of four partitions and one member, `m1`, that owns them all. */
function pair() {
  const shard = new SimulatedShard();
  const topicId = shard.createTopic('t', 4);
  const first = shard.join('m1', ['t']);
  return { shard, topicId, first };
}

test('the first member gets all partitions in epoch 2, because a new group starts in epoch 1', () => {
  const { shard, first } = pair();
  assert.deepEqual([first.errorCode, first.memberEpoch, partitionsOf(first)], [ErrorCode.NONE, 2, [0, 1, 2, 3]]);
  assert.equal(first.heartbeatIntervalMs, 5000);
  assert.equal(shard.group!.stateName, 'Stable');
});

test('a second member gets its partitions when the first member has revoked them', () => {
  const { shard, topicId } = pair();
  shard.clock.advance(1000);
  const second = shard.join('m2', ['t']);
  assert.deepEqual([second.memberEpoch, partitionsOf(second)], [3, []]);
  assert.equal(shard.group!.stateName, 'Reconciling');
  const owned = (partitions: number[]) => [{ topicId, partitions }];
  const reply = shard.beat({ memberId: 'm1', memberEpoch: 2, topicPartitions: owned([0, 1, 2, 3]) });
  assert.deepEqual([reply.memberEpoch, partitionsOf(reply)], [2, [0, 1]]);
  assert.equal(partitionsOf(shard.beat({ memberId: 'm2', memberEpoch: 3, topicPartitions: [] })), undefined);
  const moved = shard.beat({ memberId: 'm1', memberEpoch: 2, topicPartitions: owned([0, 1]) });
  assert.deepEqual([moved.memberEpoch, partitionsOf(moved)], [3, undefined]);
  assert.deepEqual(partitionsOf(shard.beat({ memberId: 'm2', memberEpoch: 3, topicPartitions: [] })), [2, 3]);
  assert.equal(shard.group!.stateName, 'Stable');
});

test('a member gets its assignment again whenever its connection changes, because a response may have been lost', () => {
  const { shard, topicId } = pair();
  const [old, current] = [new MemberConnection(), new MemberConnection()];
  const beat = (memberId: string, memberEpoch: number, connection: MemberConnection) =>
    partitionsOf(shard.beat({ memberId, memberEpoch }, { ...CLIENT, connection }));
  assert.deepEqual([beat('m1', 2, old), beat('m1', 2, old)], [[0, 1, 2, 3], undefined]);
  shard.clock.advance(1000);
  shard.join('m2', ['t']);
  assert.deepEqual(beat('m1', 2, old), [0, 1]);
  assert.deepEqual([beat('m1', 2, current), beat('m1', 2, current)], [[0, 1], undefined]);
  // Members can share a connection, and a request on an abandoned one can arrive late.
  assert.deepEqual([beat('m2', 3, current), beat('m1', 2, current)], [[], undefined]);
  shard.beat({ memberId: 'm1', memberEpoch: 2, topicPartitions: [{ topicId, partitions: [0, 1] }] });
  assert.deepEqual(beat('m2', 3, old), [2, 3]);
  assert.deepEqual([beat('m2', 3, current), beat('m2', 3, current)], [[2, 3], undefined]);
  shard.restart();
  assert.deepEqual(beat('m2', 3, current), [2, 3]);
});

test('target assignments are computed at most once per assignment interval', () => {
  const { shard } = pair();
  assert.deepEqual([shard.join('m2', ['t']).memberEpoch, shard.group!.stateName], [2, 'Assigning']);
  shard.clock.advance(1000);
  assert.equal(shard.beat({ memberId: 'm2', memberEpoch: 2 }).memberEpoch, 3);
});

test('invalid requests are rejected with the right error and write nothing', () => {
  const { shard } = pair();
  const cases: readonly [Parameters<SimulatedShard['beat']>[0], ErrorCode][] = [
    [{ memberId: ' ', memberEpoch: 1 }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', groupId: '' }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', instanceId: '' }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', rackId: '' }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', subscribedTopicNames: [], topicPartitions: [] }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', subscribedTopicNames: [], rebalanceTimeoutMs: 1 }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', topicPartitions: [], rebalanceTimeoutMs: 1 }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', memberEpoch: -2 }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm', memberEpoch: -3 }, ErrorCode.INVALID_REQUEST],
    [{ memberId: 'm1', memberEpoch: 2, serverAssignor: 'magic' }, ErrorCode.UNSUPPORTED_ASSIGNOR],
    [{ memberId: 'm', memberEpoch: 1, groupId: 'none' }, ErrorCode.GROUP_ID_NOT_FOUND],
    [{ memberId: 'm', memberEpoch: -1, groupId: 'none' }, ErrorCode.GROUP_ID_NOT_FOUND],
    [{ memberId: 'm', memberEpoch: 1 }, ErrorCode.UNKNOWN_MEMBER_ID],
    [{ memberId: 'm', memberEpoch: -1 }, ErrorCode.UNKNOWN_MEMBER_ID],
    [{ memberId: 'm1', memberEpoch: 9 }, ErrorCode.FENCED_MEMBER_EPOCH],
    [{ memberId: 'm1', memberEpoch: 1 }, ErrorCode.FENCED_MEMBER_EPOCH],
    [{ memberId: 'm1', memberEpoch: 2, instanceId: 'i' }, ErrorCode.UNKNOWN_MEMBER_ID],
  ];
  const before = shard.log.length;
  for (const [beat, errorCode] of cases) assert.equal(shard.beat(beat).errorCode, errorCode, JSON.stringify(beat));
  assert.equal(shard.join('m', [], { subscribedTopicRegex: '(' }).errorCode, ErrorCode.INVALID_REGULAR_EXPRESSION);
  assert.equal(shard.log.length, before, 'no records were written');
});

test('with version 0 the coordinator creates the member id', () => {
  const { shard } = pair();
  const request = { memberId: '', subscribedTopicNames: ['t'], rebalanceTimeoutMs: 1000, topicPartitions: [] };
  const reply = shard.beat(request, { ...CLIENT, apiVersion: 0 });
  assert.equal(reply.errorCode, ErrorCode.NONE);
  assert.ok(shard.group!.members.has(reply.memberId!));
});

test('the previous member epoch is accepted if the member owns only assigned partitions', () => {
  const { shard, topicId } = pair();
  shard.clock.advance(1000);
  shard.join('m2', ['t']);
  const held = [{ topicId, partitions: [0, 1] }];
  shard.beat({ memberId: 'm1', memberEpoch: 2, topicPartitions: held });
  assert.equal(shard.beat({ memberId: 'm1', memberEpoch: 2, topicPartitions: held }).memberEpoch, 3);
  const more = [{ topicId, partitions: [0, 1, 2] }];
  const fenced = shard.beat({ memberId: 'm1', memberEpoch: 2, topicPartitions: more });
  assert.equal(fenced.errorCode, ErrorCode.FENCED_MEMBER_EPOCH);
});

test('the partitions of a member that leaves or whose session expires go to the other members', () => {
  for (const how of ['leave', 'silence'] as const) {
    const { shard, topicId } = pair();
    shard.clock.advance(1000);
    shard.join('m2', ['t']);
    if (how === 'leave') assert.equal(shard.beat({ memberId: 'm1', memberEpoch: -1 }).memberEpoch, -1);
    else {
      shard.clock.advance(40_000);
      shard.beat({ memberId: 'm2', memberEpoch: 3 });
      shard.clock.advance(10_000);
    }
    assert.deepEqual([...shard.group!.members.keys()], ['m2']);
    shard.clock.advance(1000);
    const all = shard.beat({ memberId: 'm2', memberEpoch: 3, topicPartitions: [] });
    assert.deepEqual(partitionsOf(all), [0, 1, 2, 3], how);
    assert.deepEqual(all.assignment!.topicPartitions[0]!.topicId, topicId);
  }
});

test('a member that does not revoke partitions within its rebalance timeout is fenced', () => {
  const { shard, topicId } = pair();
  shard.clock.advance(1000);
  shard.join('m2', ['t']);
  const held = [{ topicId, partitions: [0, 1, 2, 3] }];
  for (let passed = 0; passed <= 30_000; passed += 5000) {
    shard.beat({ memberId: 'm1', memberEpoch: 2, topicPartitions: held });
    shard.beat({ memberId: 'm2', memberEpoch: 3, topicPartitions: [] });
    shard.clock.advance(5000);
  }
  assert.deepEqual([...shard.group!.members.keys()], ['m2']);
});

test('a static member that leaves temporarily gets its partitions back under a new member id', () => {
  const shard = new SimulatedShard();
  shard.createTopic('t', 4);
  shard.join('m1', ['t'], { instanceId: 'i1' });
  const early = shard.join('m2', ['t'], { instanceId: 'i1' });
  assert.equal(early.errorCode, ErrorCode.UNRELEASED_INSTANCE_ID);
  assert.equal(shard.beat({ memberId: 'm1', memberEpoch: -2, instanceId: 'i1' }).memberEpoch, -2);
  const epoch = shard.group!.groupEpoch;
  shard.restart();
  const again = shard.join('m2', ['t'], { instanceId: 'i1' });
  assert.deepEqual([again.errorCode, partitionsOf(again), again.memberEpoch], [ErrorCode.NONE, [0, 1, 2, 3], epoch]);
  assert.equal(shard.group!.groupEpoch, epoch, 'no rebalance is needed');
  assert.deepEqual([...shard.group!.members.keys()], ['m2']);
  const old = shard.beat({ memberId: 'm1', memberEpoch: epoch, instanceId: 'i1' });
  assert.equal(old.errorCode, ErrorCode.FENCED_INSTANCE_ID);
});

test('a static member that repeats its join gets the same epoch and partitions', () => {
  const shard = new SimulatedShard();
  shard.createTopic('t', 4);
  const lost = shard.join('m1', ['t'], { instanceId: 'i1' });
  assert.deepEqual(shard.join('m1', ['t'], { instanceId: 'i1' }), lost);
  assert.equal(shard.join('m2', ['t'], { instanceId: 'i1' }).errorCode, ErrorCode.UNRELEASED_INSTANCE_ID);
});

test('a static member that does not rejoin is removed after its session timeout', () => {
  const shard = new SimulatedShard();
  shard.createTopic('t', 4);
  shard.join('m1', ['t'], { instanceId: 'i1' });
  shard.beat({ memberId: 'm1', memberEpoch: -2, instanceId: 'i1' });
  shard.clock.advance(46_000);
  assert.equal(shard.group!.members.size, 0);
});

test('the maximum group size applies to new members only', () => {
  const shard = new SimulatedShard({ config: { 'group.consumer.max.size': '1' } });
  shard.createTopic('t', 1);
  shard.join('m1', ['t']);
  assert.equal(shard.join('m2', ['t']).errorCode, ErrorCode.GROUP_MAX_SIZE_REACHED);
  assert.equal(shard.join('m1', ['t']).errorCode, ErrorCode.NONE);
});

test('the group uses the assignor that most members request', () => {
  const shard = new SimulatedShard();
  shard.createTopic('t', 4);
  shard.join('m1', ['t'], { serverAssignor: 'range' });
  assert.equal(describeConsumerGroup(shard.consumers, 'g').assignorName, 'range');
  assert.equal(describeConsumerGroup(shard.consumers, 'none').errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
});

test('creating a topic, adding partitions or deleting a topic changes the assignment at the next heartbeat', () => {
  const shard = new SimulatedShard();
  const epochs: (number | undefined)[] = [shard.join('m1', ['t']).memberEpoch];
  const changes = [() => shard.createTopic('t', 1), () => shard.growTopic('t'), () => shard.deleteTopic('t')];
  const sizes = changes.map((change) => {
    change();
    shard.clock.advance(2000);
    const reply = shard.beat({ memberId: 'm1', memberEpoch: epochs.at(-1)!, topicPartitions: [] });
    epochs.push(reply.memberEpoch);
    return partitionsOf(reply)?.length;
  });
  assert.deepEqual(sizes, [1, 2, 0]);
  assert.deepEqual(epochs, [2, 3, 4, 5]);
});

test('topics without subscribers do not change the group epoch', () => {
  const { shard } = pair();
  shard.createTopic('other', 3);
  shard.clock.advance(2000);
  assert.equal(shard.beat({ memberId: 'm1', memberEpoch: 2 }).memberEpoch, 2);
});

test('the coordinator resolves a subscription pattern, and resolves it again when topics are created', () => {
  const shard = new SimulatedShard();
  shard.createTopic('orders-1', 1);
  shard.createTopic('bills', 1);
  const joined = shard.join('m1', [], { subscribedTopicRegex: 'orders-\\d+' });
  assert.deepEqual([joined.memberEpoch, partitionsOf(joined)], [1, []]);
  shard.clock.advance(2000);
  const found = shard.beat({ memberId: 'm1', memberEpoch: 1, topicPartitions: [] });
  assert.equal(found.assignment!.topicPartitions.length, 1);
  shard.createTopic('orders-2', 2);
  for (let passed = 0; passed < 25_000; passed += 5000) {
    shard.clock.advance(5000);
    shard.beat({ memberId: 'm1', memberEpoch: shard.group!.members.get('m1')!.memberEpoch });
  }
  assert.deepEqual(
    [...shard.group!.members.get('m1')!.assigned.values()].map(({ size }) => size),
    [1, 2],
  );
  shard.beat({ memberId: 'm1', memberEpoch: -1 });
  assert.equal(shard.group!.resolved.size, 0, 'the pattern is deleted with its last member');
});

test('a member that subscribes to a pattern that matches no topics loses its partitions', () => {
  const shard = new SimulatedShard();
  shard.createTopic('a', 2);
  shard.join('m1', [], { subscribedTopicRegex: 'a' });
  shard.join('m2', [], { subscribedTopicRegex: 'a' });
  const turn = (): void => {
    shard.clock.advance(12_000);
    for (const [memberId, { memberEpoch }] of shard.group!.members) {
      shard.beat({ memberId, memberEpoch, topicPartitions: [] });
    }
  };
  turn();
  turn();
  const { memberEpoch } = shard.group!.members.get('m1')!;
  shard.beat({ memberId: 'm1', memberEpoch, subscribedTopicRegex: 'none', topicPartitions: [] });
  for (let turns = 0; turns < 4; turns++) turn();
  const sizes = [...shard.group!.members.values()].map(({ assigned }) => [...assigned.values()][0]?.size ?? 0);
  assert.deepEqual(sizes, [0, 2]);
});

test('offset commits are checked for the member epoch and for the assignment epoch of each partition', () => {
  const { shard, topicId } = pair();
  const group = shard.group!;
  const committer = { memberId: 'm1', groupInstanceId: null, transactional: false, apiVersion: 9 };
  const check = (more: Partial<Parameters<typeof group.checkOffsetCommit>[0]>) =>
    group.checkOffsetCommit({ ...committer, generationOrEpoch: 2, ...more });
  assert.equal(check({}).errorCode, ErrorCode.NONE);
  assert.equal(check({ generationOrEpoch: 3 }).errorCode, ErrorCode.STALE_MEMBER_EPOCH);
  assert.equal(check({ memberId: 'none' }).errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
  assert.equal(check({ generationOrEpoch: -1, memberId: '' }).errorCode, ErrorCode.UNKNOWN_MEMBER_ID);
  assert.equal(check({ apiVersion: 8 }).errorCode, ErrorCode.UNSUPPORTED_VERSION);
  const older = check({ generationOrEpoch: 1 });
  assert.equal(older.checkPartition!('t', topicId, 0), ErrorCode.STALE_MEMBER_EPOCH);
  shard.growTopic('t');
  shard.clock.advance(2000);
  shard.beat({ memberId: 'm1', memberEpoch: 2 });
  const since = check({ generationOrEpoch: 2 });
  assert.equal(since.checkPartition!('t', topicId, 0), ErrorCode.NONE, 'assigned in the older epoch');
  assert.equal(since.checkPartition!('t', topicId, 4), ErrorCode.STALE_MEMBER_EPOCH, 'assigned in the newer epoch');
  assert.equal(group.checkOffsetFetch('m1', 2), ErrorCode.STALE_MEMBER_EPOCH);
  assert.equal(group.checkOffsetFetch('m1', 3), ErrorCode.NONE);
  assert.equal(group.checkOffsetFetch(null, -1), ErrorCode.NONE);
});

test('an empty group is deleted by its tombstones and does not come back after a restart', () => {
  const { shard } = pair();
  assert.equal(shard.group!.checkDelete(), ErrorCode.NON_EMPTY_GROUP);
  shard.beat({ memberId: 'm1', memberEpoch: -1 });
  assert.equal(shard.group!.checkDelete(), ErrorCode.NONE);
  shard.run({ records: shard.group!.tombstones(), reply: undefined });
  assert.equal(shard.group, undefined);
  shard.restart();
  assert.equal(shard.group, undefined);
});

test('a new assignment is computed when a member requests another assignor', () => {
  const { shard } = pair();
  shard.clock.advance(1000);
  const reply = shard.beat({ memberId: 'm1', memberEpoch: 2, serverAssignor: 'range' });
  assert.deepEqual([reply.memberEpoch, shard.group!.assignmentEpoch], [3, 3]);
  shard.clock.advance(1000);
  assert.equal(shard.beat({ memberId: 'm1', memberEpoch: 3, serverAssignor: 'range' }).memberEpoch, 3);
});

test('a member that joins a group that has just become empty gets its partitions immediately', () => {
  const { shard } = pair();
  shard.beat({ memberId: 'm1', memberEpoch: -1 });
  assert.deepEqual([shard.group!.groupEpoch, shard.group!.assignmentEpoch], [3, 3]);
  assert.deepEqual(partitionsOf(shard.join('m2', ['t'])), [0, 1, 2, 3]);
});
