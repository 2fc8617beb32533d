/** A group type that consists of this file and one entry in the table. Its broker assigns a seat to each member. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { array, int32, int64, storedRecord, string, wideInt64 } from '../../../../common/protocol/schema.ts';
import { applyRecords } from '../../../metadata/image-builder.ts';
import { newRecord } from '../../../metadata/records.ts';
import { type CoordinatorRecord, recordKind } from '../../runtime/record-kind.ts';
import { GROUP_TYPES } from '../group-shard.ts';
import type { GroupResult } from '../group-type.ts';
import {
  CLIENT,
  commitRequest,
  joinRequest,
  SimulatedGroupBroker,
  TEST_TOPIC,
  TEST_TOPIC_ID,
} from '../simulated-group-broker.test-support.ts';
import { admit } from './admission.ts';
import { inEpoch, JOINING_EPOCH, type ModernMember, newModernMember } from './member.ts';
import { ModernGroup } from './modern-group.ts';
import { ModernGroups } from './modern-groups.ts';
import { isRequestError } from './request-error.ts';

const groupKey = (type: number) => storedRecord(type, 'Key', '0', 'none', { groupId: string('0') });
const memberKey = (type: number) =>
  storedRecord(type, 'Key', '0', 'none', { groupId: string('0'), memberId: string('0') });
const RECORDS = {
  group: recordKind(
    groupKey(100),
    storedRecord(100, 'Group', '0', 'none', { epoch: int32('0'), metadataHash: wideInt64('0') }),
  ),
  member: recordKind(memberKey(101), storedRecord(101, 'Member', '0', 'none', { topics: array('0', string('0')) })),
  targetEpoch: recordKind(
    groupKey(102),
    storedRecord(102, 'TargetEpoch', '0', 'none', { assignmentEpoch: int32('0'), assignmentTimestamp: int64('0') }),
  ),
  target: recordKind(memberKey(103), storedRecord(103, 'Target', '0', 'none', { seat: int32('0') })),
  assignment: recordKind(memberKey(104), storedRecord(104, 'Assignment', '0', 'none', { epoch: int32('0') })),
};

class SeatGroup extends ModernGroup<ModernMember, number> {
  readonly type = 'seats';
  readonly protocolType = 'seating';
  readonly isKeptWhenEmpty = true;
  readonly kinds = RECORDS;
  readonly emptyTarget = -1;
  readonly sameTarget = Object.is;
  readonly checkOffsetCommit = () => ({ errorCode: ErrorCode.GROUP_ID_NOT_FOUND });
  readonly checkOffsetFetch = () => ErrorCode.GROUP_ID_NOT_FOUND;
  readonly checkOffsetDelete = () => ErrorCode.GROUP_ID_NOT_FOUND;

  memberRecord({ memberId, subscribedTopicNames }: ModernMember): CoordinatorRecord {
    return RECORDS.member.record({ groupId: this.groupId, memberId }, { topics: [...subscribedTopicNames] });
  }

  targetRecord(memberId: string, seat: number): CoordinatorRecord {
    return RECORDS.target.record({ groupId: this.groupId, memberId }, { seat });
  }

  assignmentRecord({ memberId, memberEpoch }: ModernMember): CoordinatorRecord {
    return RECORDS.assignment.record({ groupId: this.groupId, memberId }, { epoch: memberEpoch });
  }

  protected replayTypeSpecific(record: CoordinatorRecord): void {
    const memberOf = (memberId: string) => this.members.get(memberId) ?? newModernMember(memberId);
    if (RECORDS.member.has(record)) {
      const { key, value } = record;
      const member = value && { ...memberOf(key.memberId), subscribedTopicNames: new Set(value.topics) };
      this.setMember(key.memberId, member ?? undefined);
    } else if (RECORDS.target.has(record)) {
      this.setTarget(record.key.memberId, record.value?.seat);
    } else if (RECORDS.assignment.has(record) && record.value !== null) {
      this.setMember(record.key.memberId, inEpoch(memberOf(record.key.memberId), record.value.epoch));
    }
  }
}

type Seat = { readonly epoch: number; readonly seat: number } | ErrorCode;
const SESSION_MS = 5000;

class SeatGroups extends ModernGroups<SeatGroup, ModernMember, number> {
  static readonly records = Object.values(RECORDS);
  protected readonly type = 'seats';
  protected readonly groupClass = SeatGroup;

  settings() {
    return { sessionTimeoutMs: SESSION_MS, heartbeatIntervalMs: 1000, assignmentIntervalMs: 0, maxMembers: 10 };
  }

  heartbeat(groupId: string, memberId: string, memberEpoch: number): GroupResult<Seat> {
    const canCreate = memberEpoch === JOINING_EPOCH;
    const found = this.findOrCreate(groupId, canCreate);
    if (isRequestError(found)) return { records: [], reply: found.errorCode };
    const { group } = found;
    const admission = admit(group, { memberId, instanceId: null, memberEpoch, canCreate });
    if (isRequestError(admission)) return { records: [], reply: admission.errorCode };
    const isNew = admission.member === undefined;
    const member = admission.member ?? { ...newModernMember(memberId), subscribedTopicNames: new Set([TEST_TOPIC]) };
    const groupEpoch = this.updateGroupEpoch(
      group,
      () => group.subscriptionsAfter(isNew ? [] : [member], member),
      isNew,
    );
    const { epoch, target, records } = this.updateTarget(group, member, groupEpoch.epoch, assignSeats);
    this.startSession(groupId, member);
    return {
      records: [
        ...found.records,
        ...(isNew ? [group.memberRecord(member)] : []),
        ...groupEpoch.records,
        ...records,
        ...(epoch === member.memberEpoch ? [] : [group.assignmentRecord(inEpoch(member, epoch))]),
      ],
      reply: { epoch, seat: target },
    };
  }
}

function assignSeats(members: readonly ModernMember[]): Map<string, number> {
  const memberIds = members.map(({ memberId }) => memberId).sort();
  return new Map(memberIds.map((memberId, seat) => [memberId, seat]));
}

GROUP_TYPES.push(SeatGroups);

function beat(broker: SimulatedGroupBroker, memberId: string, epoch = JOINING_EPOCH): Promise<Seat> {
  const reply = broker.coordinator.write<Seat>(
    'g',
    (shard) => shard.of(SeatGroups).heartbeat('g', memberId, epoch),
    (errorCode) => errorCode,
  );
  return broker.immediately(reply);
}

async function listed(broker: SimulatedGroupBroker, types: string[] = []): Promise<string[]> {
  const { groups } = await broker.immediately(broker.coordinator.listGroups({ states: [], types }));
  return groups.map(({ groupType, protocolType, groupState }) => `${groupType} ${protocolType} ${groupState}`);
}

test('members of a new group type get epochs and assignments, and their group is listed', async () => {
  const broker = await SimulatedGroupBroker.create();
  assert.deepEqual(await beat(broker, 'b'), { epoch: 2, seat: 0 });
  assert.deepEqual(await beat(broker, 'a'), { epoch: 3, seat: 0 });
  assert.deepEqual(await listed(broker), ['seats seating Reconciling']);
  assert.deepEqual(await beat(broker, 'b', 2), { epoch: 3, seat: 1 });
  assert.deepEqual(await listed(broker, ['Seats']), ['seats seating Stable']);
  assert.deepEqual(await listed(broker, ['consumer']), []);
  assert.equal(await beat(broker, 'b', 1), ErrorCode.FENCED_MEMBER_EPOCH);
  assert.equal(await beat(broker, 'c', 3), ErrorCode.UNKNOWN_MEMBER_ID);
});

test('the group is loaded from its records, and then removes members that send no heartbeat', async () => {
  const broker = await SimulatedGroupBroker.create();
  await beat(broker, 'a');
  await beat(broker, 'b');
  await broker.reload('kill');
  await broker.advance(SESSION_MS - 1000);
  assert.deepEqual(await beat(broker, 'b', 3), { epoch: 3, seat: 1 });
  await broker.advance(2000);
  assert.deepEqual(await listed(broker), ['seats seating Assigning']);
  assert.deepEqual(await beat(broker, 'b', 3), { epoch: 4, seat: 0 });
  assert.equal(await beat(broker, 'a', 2), ErrorCode.UNKNOWN_MEMBER_ID);
});

test('a change to a subscribed topic bumps the group epoch', async () => {
  const broker = await SimulatedGroupBroker.create();
  await beat(broker, 'a');
  assert.deepEqual(await beat(broker, 'a', 2), { epoch: 2, seat: 0 });
  const { image, delta } = applyRecords(broker.image, [newRecord('removeTopic', { topicId: TEST_TOPIC_ID })], 9, 0);
  broker.image = image;
  broker.coordinator.onMetadataUpdate(delta, image);
  assert.deepEqual(await beat(broker, 'a', 2), { epoch: 3, seat: 0 });
});

test('a group that is kept when empty neither expires nor is replaced by another type, but can be deleted', async () => {
  const broker = await SimulatedGroupBroker.create({ config: { 'offsets.retention.check.interval.ms': '1000' } });
  const remove = async () => (await broker.immediately(broker.coordinator.deleteGroups(['g'])))[0]!.errorCode;
  const checkOtherTypes = async () => {
    const classic = await broker.immediately(broker.coordinator.joinGroup(joinRequest(), CLIENT));
    assert.equal(classic.errorCode, ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    const ids = { groupId: 'g', memberId: 'm', memberEpoch: 0, instanceId: null, rackId: null, serverAssignor: null };
    const request = {
      ...ids,
      rebalanceTimeoutMs: 1,
      subscribedTopicNames: [],
      subscribedTopicRegex: null,
      topicPartitions: [],
    };
    const consumer = await broker.immediately(broker.coordinator.consumerGroupHeartbeat(request, CLIENT));
    assert.equal(consumer.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
    const commit = await broker.immediately(broker.coordinator.commitOffsets(commitRequest(1), 9));
    assert.equal(commit.topics[0]!.partitions[0]!.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  };
  await beat(broker, 'a');
  await checkOtherTypes();
  assert.equal(await remove(), ErrorCode.NON_EMPTY_GROUP);
  await broker.advance(SESSION_MS + 2000);
  await checkOtherTypes();
  assert.deepEqual(await listed(broker), ['seats seating Empty']);
  assert.equal(await remove(), ErrorCode.NONE);
  await broker.reload();
  assert.deepEqual(await listed(broker), []);
});
