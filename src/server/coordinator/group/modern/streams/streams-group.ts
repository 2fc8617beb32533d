/**
 * A streams group. It extends a modern group with a topology and task ownership.
 *
 * A new coordinator starts the endpoint epoch at a random number, so that all members receive the endpoints again.
 */
import { offsetCommit } from '../../../../../common/protocol/apis/offset-commit.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import * as schemas from '../../../../../common/protocol/state/streams-group-records.ts';
import { type CoordinatorRecord, recordKind } from '../../../runtime/record-kind.ts';
import type { CommitDecision, OffsetCommitter } from '../../group.ts';
import { LEAVING_EPOCH } from '../member.ts';
import { ModernGroup } from '../modern-group.ts';
import {
  currentAssignmentOf,
  metadataOf,
  newMember,
  type ReportedOffsets,
  type StreamsMember,
  withCurrentAssignment,
} from './member.ts';
import {
  NO_TASKS,
  ROLES,
  type Role,
  sameTasks,
  type TaskId,
  type Tasks,
  taskId,
  tasksOf,
  toTaskLists,
} from './tasks.ts';
import { Topology } from './topology.ts';

export const STREAMS_RECORDS = {
  group: recordKind(schemas.streamsGroupMetadataKey, schemas.streamsGroupMetadataValue),
  member: recordKind(schemas.streamsGroupMemberMetadataKey, schemas.streamsGroupMemberMetadataValue),
  targetEpoch: recordKind(
    schemas.streamsGroupTargetAssignmentMetadataKey,
    schemas.streamsGroupTargetAssignmentMetadataValue,
  ),
  target: recordKind(schemas.streamsGroupTargetAssignmentMemberKey, schemas.streamsGroupTargetAssignmentMemberValue),
  assignment: recordKind(
    schemas.streamsGroupCurrentMemberAssignmentKey,
    schemas.streamsGroupCurrentMemberAssignmentValue,
  ),
  topology: recordKind(schemas.streamsGroupTopologyKey, schemas.streamsGroupTopologyValue),
};

/** The validated topology epoch while topics are missing or incorrectly partitioned. */
export const NOT_VALIDATED = -1;

/** What a target assignment depends on, besides the members. A change increases the group epoch. */
export type AssignmentInputs = Pick<
  schemas.StreamsGroupMetadataValue,
  'metadataHash' | 'validatedTopologyEpoch' | 'lastAssignmentConfigs'
>;

/** A member that has a task, or has not confirmed yet that it has revoked it. */
export interface Holder {
  readonly memberId: string;
  readonly processId: string;
  readonly role: Role;
}

export class StreamsGroup extends ModernGroup<StreamsMember, Tasks> {
  readonly type = 'streams';
  readonly protocolType = 'streams';
  readonly isKeptWhenEmpty = false;
  readonly kinds = STREAMS_RECORDS;
  readonly emptyTarget = NO_TASKS;
  readonly sameTarget = sameTasks;
  topology: Topology | undefined;
  /** The member that has asked all instances to stop. Not stored, and forgotten when the group is empty. */
  shutdownRequestedBy: string | undefined;
  /** Changes whenever members need a new list of endpoints. Not stored. */
  endpointEpoch = 0;
  /** Keyed by member id. Not stored. */
  reportedOffsets = new Map<string, ReportedOffsets>();
  /** The last group record. Its other fields belong to Kafka's plug-in for topology descriptions, and are kept. */
  #stored: AssignmentInputs = { metadataHash: 0n, validatedTopologyEpoch: NOT_VALIDATED, lastAssignmentConfigs: [] };
  readonly #holders = new Map<TaskId, readonly Holder[]>();

  get inputs(): AssignmentInputs {
    return this.#stored;
  }

  override get stateName(): string {
    return this.isEmpty || this.topology?.epoch === this.#stored.validatedTopologyEpoch ? super.stateName : 'NotReady';
  }

  holdersOf(task: TaskId): readonly Holder[] {
    return this.#holders.get(task) ?? [];
  }

  override isSubscribedTo(topic: string): boolean {
    return !this.isEmpty && this.topology?.readers.has(topic) === true;
  }

  checkOffsetCommit(committer: OffsetCommitter): CommitDecision {
    const { memberId, groupInstanceId, generationOrEpoch: epoch, transactional, apiVersion } = committer;
    // Old transactional producers send no member information.
    const isAnonymous = transactional && epoch === -1 && memberId === '' && groupInstanceId === null;
    if (isAnonymous || (epoch < 0 && this.isEmpty)) return { errorCode: ErrorCode.NONE };
    const member = this.members.get(memberId);
    if (member === undefined) return { errorCode: ErrorCode.UNKNOWN_MEMBER_ID };
    if (!transactional && apiVersion < offsetCommit.since.memberEpoch)
      return { errorCode: ErrorCode.UNSUPPORTED_VERSION };
    if (epoch === member.memberEpoch) return { errorCode: ErrorCode.NONE };
    if (epoch > member.memberEpoch) return { errorCode: ErrorCode.STALE_MEMBER_EPOCH };
    // An older epoch is accepted for tasks that the member has held since that epoch (KIP-1251).
    return {
      errorCode: ErrorCode.NONE,
      checkPartition: (topic, _topicId, partition) => {
        const reader = this.topology?.readers.get(topic);
        if (reader === undefined) return ErrorCode.STALE_MEMBER_EPOCH;
        const task = taskId(reader, partition);
        const since = member.assigned.active.get(task) ?? member.pendingRevocation.active.get(task);
        return since === undefined || epoch < since ? ErrorCode.STALE_MEMBER_EPOCH : ErrorCode.NONE;
      },
    };
  }

  checkOffsetFetch(memberId: string | null, memberEpoch: number): ErrorCode {
    if (memberId === null && memberEpoch < 0) return ErrorCode.NONE;
    const member = memberId === null ? undefined : this.members.get(memberId);
    if (member === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    return memberEpoch === member.memberEpoch ? ErrorCode.NONE : ErrorCode.STALE_MEMBER_EPOCH;
  }

  checkOffsetDelete(): ErrorCode {
    return ErrorCode.NONE;
  }

  // Records.

  /** The topics belong to the topology, so the hash is unchanged when members leave. */
  override epochRecord(epoch: number): CoordinatorRecord {
    return this.inputsRecord(epoch, this.#stored);
  }

  inputsRecord(epoch: number, inputs: AssignmentInputs): CoordinatorRecord {
    return this.kinds.group.record({ groupId: this.groupId }, { ...this.#stored, ...inputs, epoch });
  }

  memberRecord(member: StreamsMember): CoordinatorRecord {
    return this.kinds.member.record({ groupId: this.groupId, memberId: member.memberId }, metadataOf(member));
  }

  targetRecord(memberId: string, target: Tasks): CoordinatorRecord {
    return this.kinds.target.record({ groupId: this.groupId, memberId }, toTaskLists(target));
  }

  assignmentRecord(member: StreamsMember): CoordinatorRecord {
    return this.kinds.assignment.record(
      { groupId: this.groupId, memberId: member.memberId },
      currentAssignmentOf(member),
    );
  }

  protected override otherTombstones(): CoordinatorRecord[] {
    return [this.kinds.topology.tombstone({ groupId: this.groupId })];
  }

  // State changes, only when records are replayed.

  override replay(record: CoordinatorRecord): void {
    if (this.kinds.group.has(record) && record.value !== null) this.#stored = record.value;
    super.replay(record);
  }

  protected replayTypeSpecific(record: CoordinatorRecord): void {
    const { kinds, members } = this;
    if (kinds.member.has(record)) {
      const { key, value } = record;
      this.setMember(
        key.memberId,
        value === null ? undefined : { ...(members.get(key.memberId) ?? newMember(key.memberId)), ...value },
      );
    } else if (kinds.assignment.has(record)) {
      const { memberId } = record.key;
      const member = members.get(memberId);
      if (record.value !== null) {
        this.setMember(memberId, withCurrentAssignment(member ?? newMember(memberId), record.value));
      } else if (member !== undefined) {
        this.setMember(memberId, {
          ...member,
          memberEpoch: LEAVING_EPOCH,
          assigned: NO_TASKS,
          pendingRevocation: NO_TASKS,
        });
      }
    } else if (kinds.target.has(record)) {
      this.setTarget(record.key.memberId, record.value === null ? undefined : tasksOf(record.value));
    } else if (kinds.topology.has(record)) {
      this.topology = record.value === null ? undefined : new Topology(record.value);
    }
  }

  protected override setMember(memberId: string, member: StreamsMember | undefined): void {
    for (const [task] of heldBy(this.members.get(memberId))) {
      const others = this.holdersOf(task).filter((holder) => holder.memberId !== memberId);
      if (others.length === 0) this.#holders.delete(task);
      else this.#holders.set(task, others);
    }
    for (const [task, holder] of heldBy(member)) this.#holders.set(task, [...this.holdersOf(task), holder]);
    super.setMember(memberId, member);
    if (member === undefined) this.reportedOffsets.delete(memberId);
    if (this.isEmpty) this.shutdownRequestedBy = undefined;
  }
}

function* heldBy(member: StreamsMember | undefined): Iterable<readonly [TaskId, Holder]> {
  if (member === undefined) return;
  for (const role of ROLES) {
    const holder = { memberId: member.memberId, processId: member.processId, role };
    for (const task of member.assigned[role].keys()) yield [task, holder];
    for (const task of member.pendingRevocation[role].keys()) yield [task, holder];
  }
}
