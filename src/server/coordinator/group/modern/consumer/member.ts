/** An immutable member of a consumer group: its subscription and its current assignment. */
import type { Decoded } from '../../../../../common/protocol/schema.ts';
import type {
  consumerGroupCurrentMemberAssignmentValue,
  consumerGroupMemberMetadataValue,
} from '../../../../../common/protocol/state/group-records.ts';
import { copyOfProtocols, sameProtocols } from '../../classic/member.ts';
import {
  LEAVING_EPOCH,
  MEMBER_STATE,
  type MemberState,
  type ModernMember,
  newModernMember,
  sameTopics,
} from '../member.ts';
import { type AssignedPartitions, assignedFromRecord, NO_ASSIGNED_PARTITIONS, sameAssigned } from '../partitions.ts';

const STATES = new Set<number>(Object.values(MEMBER_STATE));

type Metadata = Decoded<typeof consumerGroupMemberMetadataValue>;
/** Data that a member with the classic protocol sent in its JoinGroup request. */
export type ClassicMemberMetadata = NonNullable<Metadata['classicMemberMetadata']>;

export interface ConsumerMember extends ModernMember {
  readonly rebalanceTimeoutMs: number;
  readonly serverAssignor: string | null;
  readonly assigned: AssignedPartitions;
  /** Partitions that the member must revoke and may still own. */
  readonly pendingRevocation: AssignedPartitions;
  /** Null if the member uses the consumer protocol. */
  readonly classic: ClassicMemberMetadata | null;
}

export function newMember(memberId: string): ConsumerMember {
  return {
    ...newModernMember(memberId),
    rebalanceTimeoutMs: -1,
    serverAssignor: null,
    assigned: NO_ASSIGNED_PARTITIONS,
    pendingRevocation: NO_ASSIGNED_PARTITIONS,
    classic: null,
  };
}

export function withMetadata(member: ConsumerMember, value: Readonly<Metadata>): ConsumerMember {
  return {
    ...member,
    instanceId: value.instanceId,
    rackId: value.rackId,
    clientId: value.clientId,
    clientHost: value.clientHost,
    subscribedTopicNames: new Set(value.subscribedTopicNames),
    subscribedTopicRegex: value.subscribedTopicRegex,
    rebalanceTimeoutMs: value.rebalanceTimeoutMs,
    serverAssignor: value.serverAssignor,
    classic: copyOfClassic(value.classicMemberMetadata),
  };
}

function copyOfClassic(classic: ClassicMemberMetadata | null): ClassicMemberMetadata | null {
  if (classic === null) return null;
  return {
    sessionTimeoutMs: classic.sessionTimeoutMs,
    supportedProtocols: copyOfProtocols(classic.supportedProtocols),
  };
}

export function withCurrentAssignment(
  member: ConsumerMember,
  value: Readonly<Decoded<typeof consumerGroupCurrentMemberAssignmentValue>>,
): ConsumerMember {
  return {
    ...member,
    memberEpoch: value.memberEpoch,
    previousMemberEpoch: value.previousMemberEpoch,
    state: STATES.has(value.state) ? (value.state as MemberState) : MEMBER_STATE.UNKNOWN,
    assigned: assignedFromRecord(value.assignedPartitions, value.memberEpoch),
    pendingRevocation: assignedFromRecord(value.partitionsPendingRevocation, value.memberEpoch),
  };
}

/** The member after its assignment was deleted. The tombstone of the member itself follows. */
export function withoutAssignment(member: ConsumerMember): ConsumerMember {
  return {
    ...member,
    memberEpoch: LEAVING_EPOCH,
    previousMemberEpoch: LEAVING_EPOCH,
    assigned: NO_ASSIGNED_PARTITIONS,
    pendingRevocation: NO_ASSIGNED_PARTITIONS,
  };
}

/** Whether two versions of a member have the same metadata record. */
export function sameMetadata(left: ConsumerMember, right: ConsumerMember): boolean {
  return (
    left.instanceId === right.instanceId &&
    left.rackId === right.rackId &&
    left.rebalanceTimeoutMs === right.rebalanceTimeoutMs &&
    left.clientId === right.clientId &&
    left.clientHost === right.clientHost &&
    left.subscribedTopicRegex === right.subscribedTopicRegex &&
    left.serverAssignor === right.serverAssignor &&
    sameTopics(left.subscribedTopicNames, right.subscribedTopicNames) &&
    sameClassic(left.classic, right.classic)
  );
}

/** Whether two versions of a member have the same assignment record. */
export function sameAssignment(left: ConsumerMember, right: ConsumerMember): boolean {
  return (
    left.memberEpoch === right.memberEpoch &&
    left.previousMemberEpoch === right.previousMemberEpoch &&
    left.state === right.state &&
    sameAssigned(left.assigned, right.assigned) &&
    sameAssigned(left.pendingRevocation, right.pendingRevocation)
  );
}

function sameClassic(left: ClassicMemberMetadata | null, right: ClassicMemberMetadata | null): boolean {
  if (left === null || right === null) return left === right;
  return (
    left.sessionTimeoutMs === right.sessionTimeoutMs && sameProtocols(left.supportedProtocols, right.supportedProtocols)
  );
}
