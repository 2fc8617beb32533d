import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { JoinGroupResponse } from '../../../../../common/protocol/apis/join-group.ts';
import type { SyncGroupResponse } from '../../../../../common/protocol/apis/sync-group.ts';
import { encodeToBuffer } from '../../../../../common/protocol/codec.ts';
import { readAssignment, writeAssignment } from '../../../../../common/protocol/consumer-protocol.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { consumerProtocolSubscription } from '../../../../../common/protocol/state/consumer-protocol.ts';
import { joinGroup } from '../../classic/join.ts';
import { heartbeat, syncGroup } from '../../classic/sync.ts';
import { CLIENT, SimulatedShard } from '../simulated-shard.test-support.ts';
import { heartbeatClassicMember, joinClassicMember, syncClassicMember } from './classic-members.ts';
import { describeConsumerGroup } from './describe.ts';

const VERSION = 3;

/** A consumer with the classic protocol and the cooperative assignor, controlled step by step. */
class ClassicClient {
  readonly #shard: SimulatedShard;
  memberId = '';
  generation = -1;
  owned: number[] = [];
  joined: JoinGroupResponse | undefined;
  synced: SyncGroupResponse | undefined;

  constructor(shard: SimulatedShard) {
    this.#shard = shard;
  }

  join(): void {
    const { shard } = this.#shard;
    const head = Buffer.from([0, VERSION]);
    const subscription = encodeToBuffer(consumerProtocolSubscription, VERSION, {
      topics: ['t'],
      ownedPartitions: [{ topic: 't', partitions: this.owned }],
      generationId: this.generation,
    });
    const request = {
      groupId: 'g',
      sessionTimeoutMs: 45_000,
      rebalanceTimeoutMs: 60_000,
      memberId: this.memberId,
      groupInstanceId: null,
      protocolType: 'consumer',
      protocols: [{ name: 'cooperative-sticky', metadata: Buffer.concat([head, subscription]) }],
      reason: null,
    };
    this.joined = undefined;
    const take = (response: JoinGroupResponse): void => {
      this.joined = response;
      if (response.memberId !== undefined && response.memberId !== '') this.memberId = response.memberId;
      if (response.errorCode === ErrorCode.NONE) this.generation = response.generationId!;
    };
    const client = { ...CLIENT, apiVersion: 9 };
    const group = this.#shard.group;
    if (group?.isEmpty === false)
      take(this.#shard.run(joinClassicMember(this.#shard.consumers, group, request, client)));
    else this.#shard.run(joinGroup(shard.context, request, client, take));
    if (this.joined !== undefined && this.#errorOfJoin() === ErrorCode.MEMBER_ID_REQUIRED) this.join();
  }

  #errorOfJoin(): number | undefined {
    return this.joined?.errorCode;
  }

  sync(assignments: ReadonlyMap<ClassicClient, readonly number[]> = new Map()): void {
    const { shard } = this.#shard;
    const request = {
      groupId: 'g',
      generationId: this.generation,
      memberId: this.memberId,
      groupInstanceId: null,
      protocolType: 'consumer',
      protocolName: 'cooperative-sticky',
      assignments: [...assignments].map(([{ memberId }, partitions]) => ({
        memberId,
        assignment: writeAssignment(VERSION, [{ topic: 't', partitions }]),
      })),
    };
    const take = (response: SyncGroupResponse): void => {
      this.synced = response;
      if (response.errorCode !== ErrorCode.NONE) return;
      const { assignedPartitions } = readAssignment(Buffer.from(response.assignment))!;
      this.owned = assignedPartitions.flatMap(({ partitions }) => partitions);
    };
    const group = this.#shard.group;
    if (group !== undefined) take(this.#shard.run(syncClassicMember(this.#shard.consumers, group, request)));
    else this.#shard.run(syncGroup(shard.context, shard.context.groups.classic('g')!, request, take));
  }

  beat(): number {
    const { shard } = this.#shard;
    const { memberId, generation: generationId } = this;
    const request = { groupId: 'g', generationId, memberId, groupInstanceId: null };
    const group = this.#shard.group;
    if (group === undefined) return heartbeat(shard.context, shard.context.groups.classic('g')!, request);
    return this.#shard.run(heartbeatClassicMember(this.#shard.consumers, group, request)).errorCode;
  }

  /** Sends a heartbeat and joins again if the group rebalances. */
  turn(): void {
    if (this.beat() !== ErrorCode.REBALANCE_IN_PROGRESS) return;
    this.join();
    if (this.joined?.errorCode === ErrorCode.NONE) this.sync();
  }
}

/** A stable classic group of two members that share the four partitions of `t`. */
function classicPair(config: Readonly<Record<string, string>> = {}) {
  const shard = new SimulatedShard({ config });
  const topicId = shard.createTopic('t', 4);
  const first = new ClassicClient(shard);
  const second = new ClassicClient(shard);
  first.join();
  second.join();
  // The initial rebalance delay is zero but still needs a timer.
  shard.clock.advance(1);
  const leader = first.joined!.leader === first.memberId ? first : second;
  const follower = leader === first ? second : first;
  follower.sync();
  leader.sync(
    new Map([
      [first, [0, 1]],
      [second, [2, 3]],
    ]),
  );
  assert.deepEqual(
    [first.owned, second.owned],
    [
      [0, 1],
      [2, 3],
    ],
  );
  return { shard, topicId, first, second };
}

test('a classic group is converted online when a member with the consumer protocol joins', () => {
  const { shard, first, second } = classicPair();
  const { generation } = first;
  const joined = shard.join('new', ['t']);
  assert.equal(joined.errorCode, ErrorCode.NONE, String(joined.errorMessage));
  assert.equal(shard.group!.groupEpoch, generation + 1);
  assert.equal([...shard.group!.members.values()].filter(({ classic }) => classic !== null).length, 2);
  let epoch = joined.memberEpoch!;
  let owned = 0;
  for (let turn = 0; turn < 6; turn++) {
    shard.clock.advance(3000);
    first.turn();
    second.turn();
    const reply = shard.beat({ memberId: 'new', memberEpoch: epoch });
    epoch = reply.memberEpoch!;
    owned = reply.assignment?.topicPartitions[0]?.partitions.length ?? owned;
    const all = [...first.owned, ...second.owned];
    assert.equal(new Set(all).size, all.length);
  }
  assert.deepEqual([first.owned.length + second.owned.length, owned], [3, 1]);
  assert.equal(shard.group!.stateName, 'Stable');
  const types = describeConsumerGroup(shard.consumers, 'g').members.map(({ memberType }) => memberType);
  assert.deepEqual(types.sort(), [0, 0, 1]);
  const before = shard.describe();
  shard.restart();
  assert.deepEqual(shard.describe(), before, 'the group is the same after a restart');
});

test('a group is converted back when its last member with the consumer protocol leaves', () => {
  const { shard, first, second } = classicPair();
  shard.join('new', ['t']);
  for (let turn = 0; turn < 4; turn++) {
    shard.clock.advance(3000);
    first.turn();
    second.turn();
  }
  shard.beat({ memberId: 'new', memberEpoch: -1 });
  assert.equal(shard.group, undefined);
  const group = shard.shard.context.groups.classic('g')!;
  assert.deepEqual([group.state, group.members.size], ['preparingRebalance', 2]);
  assert.equal(first.beat(), ErrorCode.REBALANCE_IN_PROGRESS);
  first.join();
  second.join();
  assert.deepEqual([first.joined!.errorCode, second.joined!.errorCode], [ErrorCode.NONE, ErrorCode.NONE]);
  assert.equal(group.state, 'completingRebalance');
  shard.restart();
  assert.equal(shard.shard.context.groups.classic('g')!.members.size, 2);
});

test('groups are converted only if group.consumer.migration.policy allows it', () => {
  const up = classicPair({ 'group.consumer.migration.policy': 'downgrade' });
  assert.equal(up.shard.join('new', ['t']).errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  const down = classicPair({ 'group.consumer.migration.policy': 'upgrade' });
  down.shard.join('new', ['t']);
  down.shard.beat({ memberId: 'new', memberEpoch: -1 });
  assert.equal(down.shard.group!.members.size, 2, 'stays a consumer group of classic members');
  const none = new SimulatedShard({ config: { 'group.consumer.migration.policy': 'disabled' } });
  none.createTopic('t', 1);
  none.join('new', ['t']);
  const client = new ClassicClient(none);
  client.join();
  assert.equal(client.joined!.errorCode, ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
});

test('a classic member of a consumer group is fenced if it stops heartbeats, does not join or does not sync', () => {
  for (const lapse of ['silence', 'join', 'sync'] as const) {
    const shard = new SimulatedShard();
    shard.createTopic('t', 4);
    let epoch = shard.join('new', ['t']).memberEpoch!;
    shard.clock.advance(1500);
    const client = new ClassicClient(shard);
    client.join();
    if (lapse !== 'sync') client.sync();
    const owned = [{ topicId: shard.image.topics.byName.get('t')!.id, partitions: [0, 1] }];
    for (let passed = 0; passed < 120_000; passed += 5000) {
      shard.clock.advance(5000);
      if (lapse !== 'silence') client.beat();
      epoch = shard.beat({ memberId: 'new', memberEpoch: epoch, topicPartitions: owned }).memberEpoch!;
    }
    assert.deepEqual([...shard.group!.members.keys()], ['new'], lapse);
  }
});

test('an empty group is replaced by a group of the other protocol', () => {
  const shard = new SimulatedShard();
  shard.createTopic('t', 1);
  shard.join('new', ['t']);
  shard.beat({ memberId: 'new', memberEpoch: -1 });
  assert.equal(shard.group!.stateName, 'Empty');
  const client = new ClassicClient(shard);
  client.join();
  shard.clock.advance(1);
  assert.deepEqual([client.joined!.errorCode, client.generation, shard.group], [ErrorCode.NONE, 1, undefined]);
  const { shard: other } = classicPair();
  other.clock.advance(120_000);
  assert.equal(other.shard.context.groups.classic('g')!.isEmpty, true);
  assert.equal(other.join('new', ['t']).errorCode, ErrorCode.NONE);
  assert.equal(other.group!.members.size, 1);
});
