/** A member of a streams group is one thread of an application. The threads of one instance have the same process id. */
import type {
  StreamsGroupCurrentMemberAssignmentValue,
  StreamsGroupMemberMetadataValue,
} from '../../../../../common/protocol/state/streams-group-records.ts';
import { MEMBER_STATE, type MemberState, type ModernMember, newModernMember } from '../member.ts';
import { NO_TASKS, type TaskSet, type Tasks, taskId, tasksOf, toTaskList, toTaskLists } from './tasks.ts';

export interface StreamsMember extends ModernMember {
  readonly rebalanceTimeoutMs: number;
  readonly topologyEpoch: number;
  readonly processId: string;
  /** Where the instance answers interactive queries. */
  readonly userEndpoint: { readonly host: string; readonly port: number } | null;
  /** Sorted by key. */
  readonly clientTags: StreamsGroupMemberMetadataValue['clientTags'];
  readonly assigned: Tasks;
  readonly pendingRevocation: Tasks;
}

/** The sum of the offsets in the changelogs of a task. */
export interface TaskOffset {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly offset: number;
}

/** What a member reports about the state on its disk. */
export interface ReportedOffsets {
  readonly taskOffsets: readonly TaskOffset[];
  readonly taskEndOffsets: readonly TaskOffset[];
}

export const NO_OFFSETS: ReportedOffsets = { taskOffsets: [], taskEndOffsets: [] };

/** The records of streams groups number the states from 1, those of other groups from 0. */
const STORED_STATES: readonly MemberState[] = [
  MEMBER_STATE.UNKNOWN,
  MEMBER_STATE.STABLE,
  MEMBER_STATE.UNREVOKED_PARTITIONS,
  MEMBER_STATE.UNRELEASED_PARTITIONS,
];

export function newMember(memberId: string): StreamsMember {
  return {
    ...newModernMember(memberId),
    previousMemberEpoch: 0,
    rebalanceTimeoutMs: -1,
    topologyEpoch: -1,
    processId: '',
    userEndpoint: null,
    clientTags: [],
    assigned: NO_TASKS,
    pendingRevocation: NO_TASKS,
  };
}

export function metadataOf(member: StreamsMember): StreamsGroupMemberMetadataValue {
  const { instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, topologyEpoch, processId } = member;
  const { userEndpoint, clientTags } = member;
  return {
    instanceId,
    rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    topologyEpoch,
    processId,
    userEndpoint,
    clientTags,
  };
}

export function currentAssignmentOf(member: StreamsMember) {
  const { memberEpoch, previousMemberEpoch, state, assigned, pendingRevocation } = member;
  return {
    memberEpoch,
    previousMemberEpoch,
    state: state === MEMBER_STATE.UNKNOWN ? state : STORED_STATES.indexOf(state),
    ...toTaskLists(assigned),
    activeTasks: withEpochs(assigned.active),
    activeTasksPendingRevocation: withEpochs(pendingRevocation.active),
    standbyTasksPendingRevocation: toTaskList(pendingRevocation.standby),
    warmupTasksPendingRevocation: toTaskList(pendingRevocation.warmup),
  };
}

export function withCurrentAssignment(
  member: StreamsMember,
  value: StreamsGroupCurrentMemberAssignmentValue,
): StreamsMember {
  const { memberEpoch, previousMemberEpoch } = value;
  const pending = {
    activeTasks: value.activeTasksPendingRevocation,
    standbyTasks: value.standbyTasksPendingRevocation,
    warmupTasks: value.warmupTasksPendingRevocation,
  };
  return {
    ...member,
    memberEpoch,
    previousMemberEpoch,
    state: STORED_STATES[value.state] ?? MEMBER_STATE.UNKNOWN,
    assigned: tasksOf(value, memberEpoch),
    pendingRevocation: tasksOf(pending, memberEpoch),
  };
}

function withEpochs(tasks: TaskSet) {
  return toTaskList(tasks).map(({ subtopologyId, partitions }) => ({
    subtopologyId,
    partitions,
    assignmentEpochs: partitions.map((partition) => tasks.get(taskId(subtopologyId, partition))!),
  }));
}
