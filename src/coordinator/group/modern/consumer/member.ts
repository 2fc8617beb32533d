/** An immutable member of a consumer group: its subscription and its current assignment. */
import type { Decoded } from '../../../../protocol/schema.ts';
import type {
  consumerGroupCurrentMemberAssignmentValue,
  consumerGroupMemberMetadataValue,
} from '../../../../protocol/state/group-records.ts';
import { type AssignedPartitions, assignedFromRecord, NO_ASSIGNED_PARTITIONS, sameAssigned } from './partitions.ts';

/** Reconciliation states with their numbers in records. */
export const MEMBER_STATE = {
  /** Owns its target assignment. */
  STABLE: 0,
  /** Must revoke partitions before it can advance to the next epoch. */
  UNREVOKED_PARTITIONS: 1,
  /** In the latest epoch, but waits for partitions that other members have not revoked yet. */
  UNRELEASED_PARTITIONS: 2,
  /** A state that this version does not know. */
  UNKNOWN: 127,
} as const;
export type MemberState = (typeof MEMBER_STATE)[keyof typeof MEMBER_STATE];

const STATES = new Set<number>(Object.values(MEMBER_STATE));

/** Member epochs with a meaning of their own. */
export const JOINING_EPOCH = 0;
export const LEAVING_EPOCH = -1;
/** A static member leaves temporarily and keeps its partitions. */
export const STATIC_LEAVING_EPOCH = -2;

type Metadata = Decoded<typeof consumerGroupMemberMetadataValue>;
/** Data that a member with the classic protocol sent in its JoinGroup request. */
export type ClassicMemberMetadata = NonNullable<Metadata['classicMemberMetadata']>;

export interface ConsumerMember {
  readonly memberId: string;
  readonly memberEpoch: number;
  /** Accepted as well as the current epoch, because the reply with the current one may have been lost. */
  readonly previousMemberEpoch: number;
  readonly state: MemberState;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly rebalanceTimeoutMs: number;
  readonly clientId: string;
  readonly clientHost: string;
  readonly subscribedTopicNames: ReadonlySet<string>;
  /** Empty or null if the member has no pattern. */
  readonly subscribedTopicRegex: string | null;
  readonly serverAssignor: string | null;
  readonly assigned: AssignedPartitions;
  /** Partitions that the member must revoke and may still own. */
  readonly pendingRevocation: AssignedPartitions;
  /** Null if the member uses the consumer protocol. */
  readonly classic: ClassicMemberMetadata | null;
}

export function newMember(memberId: string): ConsumerMember {
  return {
    memberId,
    memberEpoch: 0,
    previousMemberEpoch: -1,
    state: MEMBER_STATE.STABLE,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    clientId: '',
    clientHost: '',
    subscribedTopicNames: new Set(),
    subscribedTopicRegex: '',
    serverAssignor: null,
    assigned: NO_ASSIGNED_PARTITIONS,
    pendingRevocation: NO_ASSIGNED_PARTITIONS,
    classic: null,
  };
}

/** Sets the member epoch and keeps the current one as the previous epoch. */
export function inEpoch(member: ConsumerMember, memberEpoch: number): ConsumerMember {
  return { ...member, memberEpoch, previousMemberEpoch: member.memberEpoch };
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

/** Copies the metadata, because decoded buffers are views of a large read buffer. */
function copyOfClassic(classic: ClassicMemberMetadata | null): ClassicMemberMetadata | null {
  if (classic === null) return null;
  const supportedProtocols = classic.supportedProtocols.map(({ name, metadata }) => ({
    name,
    metadata: Buffer.from(metadata),
  }));
  return { sessionTimeoutMs: classic.sessionTimeoutMs, supportedProtocols };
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

export function sameTopics(left: ReadonlySet<string>, right: ReadonlySet<string>): boolean {
  if (left.size !== right.size) return false;
  for (const topic of left) if (!right.has(topic)) return false;
  return true;
}

function sameClassic(left: ClassicMemberMetadata | null, right: ClassicMemberMetadata | null): boolean {
  if (left === null || right === null) return left === right;
  return (
    left.sessionTimeoutMs === right.sessionTimeoutMs &&
    left.supportedProtocols.length === right.supportedProtocols.length &&
    left.supportedProtocols.every(({ name, metadata }, at) => {
      const other = right.supportedProtocols[at]!;
      return name === other.name && Buffer.compare(metadata, other.metadata) === 0;
    })
  );
}

/** Whether the member owns its whole assignment of the target epoch. */
export function isReconciled(member: ConsumerMember, targetEpoch: number): boolean {
  return member.state === MEMBER_STATE.STABLE && member.memberEpoch === targetEpoch;
}

/** The member's subscription pattern, if it has one. */
export function patternOf(member: ConsumerMember | undefined): string | undefined {
  const pattern = member?.subscribedTopicRegex;
  return pattern === null || pattern === undefined || pattern === '' ? undefined : pattern;
}
