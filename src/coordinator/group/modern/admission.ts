/** Finds or creates the member that a request belongs to, and checks its epoch, its instance id and the group size. */
import { ErrorCode } from '../../../protocol/error-codes.ts';
import type { GroupRecord } from '../records.ts';
import type { ConsumerGroup } from './consumer/consumer-group.ts';
import { type ConsumerMember, JOINING_EPOCH, STATIC_LEAVING_EPOCH } from './consumer/member.ts';
import { ownsOnly, type TopicPartitionList } from './consumer/partitions.ts';
import { assignmentRecord, memberRecord, memberTombstones, targetRecord } from './consumer/records.ts';
import { type RequestError, requestError } from './request-error.ts';

export interface AdmissionRequest {
  readonly memberId: string;
  readonly instanceId: string | null;
  /** Ignored for classic members. */
  readonly memberEpoch: number;
  readonly owned: readonly TopicPartitionList[] | null;
  /** Whether an unknown member is created. */
  readonly canCreate: boolean;
  /** Whether the member uses the classic protocol. */
  readonly classic: boolean;
}

export interface Admission {
  /** Undefined for a new member. */
  readonly member: ConsumerMember | undefined;
  /** Records that replace the previous member of a static instance id. */
  readonly records: readonly GroupRecord[];
}

/** Existing members, and static members that come back, do not increase the group size. */
export function checkSize(
  group: ConsumerGroup,
  memberId: string,
  instanceId: string | null,
  maxMembers: number,
): RequestError | undefined {
  if (group.staticMemberId(instanceId) !== undefined) return undefined;
  if (group.members.size < maxMembers || group.members.has(memberId)) return undefined;
  return requestError(ErrorCode.GROUP_MAX_SIZE_REACHED, `The group has reached its maximum size of ${maxMembers}.`);
}

export function admit(group: ConsumerGroup, request: AdmissionRequest): Admission | RequestError {
  return request.instanceId === null
    ? admitDynamic(group, request)
    : admitStatic(group, request, group.staticMember(request.instanceId));
}

function admitDynamic(group: ConsumerGroup, request: AdmissionRequest): Admission | RequestError {
  const { memberId, canCreate, classic } = request;
  const member = group.members.get(memberId);
  if (member === undefined) {
    if (canCreate) return { member, records: [] };
    return requestError(ErrorCode.UNKNOWN_MEMBER_ID, `Member ${memberId} is not in group ${group.groupId}.`);
  }
  return (classic ? undefined : checkEpoch(member, request)) ?? { member, records: [] };
}

function admitStatic(
  group: ConsumerGroup,
  request: AdmissionRequest,
  known: ConsumerMember | undefined,
): Admission | RequestError {
  const { memberId, instanceId, canCreate, classic } = request;
  if (known === undefined) {
    if (canCreate) return { member: group.members.get(memberId), records: [] };
    return requestError(ErrorCode.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is not in group ${group.groupId}.`);
  }
  if (!canCreate) {
    if (known.memberId !== memberId) {
      return requestError(
        ErrorCode.FENCED_INSTANCE_ID,
        `Instance id ${instanceId} belongs to member ${known.memberId}, not to ${memberId}.`,
      );
    }
    return (classic ? undefined : checkEpoch(known, request)) ?? { member: known, records: [] };
  }
  const isInUse = known.memberEpoch !== STATIC_LEAVING_EPOCH;
  if (!classic && known.classic === null && isInUse) {
    return requestError(
      ErrorCode.UNRELEASED_INSTANCE_ID,
      `Instance id ${instanceId} is still in use by member ${known.memberId}.`,
    );
  }
  const member: ConsumerMember = { ...known, memberId, memberEpoch: 0, previousMemberEpoch: 0 };
  return { member, records: replacementRecords(group, known, member) };
}

/** Records that replace the member `known` by `member`. The timers of `known` expire without effect. */
function replacementRecords(group: ConsumerGroup, known: ConsumerMember, member: ConsumerMember): GroupRecord[] {
  const { groupId } = group;
  return [
    ...memberTombstones(groupId, known.memberId),
    memberRecord(groupId, member),
    targetRecord(groupId, member.memberId, group.targetOf(known.memberId, null)),
    assignmentRecord(groupId, member),
  ];
}

/**
 * Accepts the previous epoch if the member owns only assigned partitions, because the last reply may have been lost.
 */
function checkEpoch(member: ConsumerMember, { memberEpoch, owned }: AdmissionRequest): RequestError | undefined {
  if (memberEpoch === JOINING_EPOCH || memberEpoch === member.memberEpoch) return undefined;
  if (memberEpoch === member.previousMemberEpoch && memberEpoch < member.memberEpoch) {
    if (ownsOnly(owned, member.assigned)) return undefined;
  }
  return requestError(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `The member epoch is ${member.memberEpoch}, not ${memberEpoch}. The member must revoke its partitions and join again.`,
  );
}
