/** The response to a heartbeat of a member that stays in its group: tasks, statuses and the endpoints of all instances. */
import { isDeepStrictEqual } from 'node:util';
import {
  type StreamsGroupHeartbeatRequest as Request,
  type StreamsGroupHeartbeatResponse as Response,
  streamsGroupHeartbeat,
} from '../../../../../common/protocol/apis/streams-group-heartbeat.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type { StreamsMember } from './member.ts';
import { type Status, status } from './status.ts';
import type { StreamsGroup } from './streams-group.ts';
import type { StreamsGroups } from './streams-groups.ts';
import { sourcesOf } from './subtopology.ts';
import { sameTasks, type TaskSet, toTaskList, toTaskLists } from './tasks.ts';
import type { TopicPlan } from './topic-plan.ts';
import type { Topology } from './topology.ts';

/** The heartbeat's records have not been replayed yet, so the group still holds `before`. */
export interface HeartbeatOutcome {
  readonly group: StreamsGroup;
  readonly topology: Topology;
  readonly plan: TopicPlan;
  readonly before: StreamsMember;
  readonly member: StreamsMember;
  /** Whether the target assignment is behind the group epoch. */
  readonly isDelayed: boolean;
  readonly apiVersion: number;
}

/** Increases the endpoint epoch of the group if other members must learn of the change. */
export function responseTo(streams: StreamsGroups, request: Request, outcome: HeartbeatOutcome): Response {
  const { group, before, member } = outcome;
  const settings = streams.settings(group.groupId);
  const hasOtherTasks = !sameTasks(before.assigned, member.assigned);
  if (!isDeepStrictEqual(before.userEndpoint, member.userEndpoint) || (hasOtherTasks && member.userEndpoint !== null)) {
    group.endpointEpoch++;
  }
  const knowsEndpoints = request.endpointInformationEpoch === group.endpointEpoch;
  // A member reports its tasks when it joins, when they change, and after an error, when a response may have been lost.
  const needsTasks = hasOtherTasks || request.activeTasks !== null;
  return {
    errorCode: ErrorCode.NONE,
    memberId: member.memberId,
    memberEpoch: member.memberEpoch,
    heartbeatIntervalMs: settings.heartbeatIntervalMs,
    taskOffsetIntervalMs: settings.taskOffsetIntervalMs,
    acceptableRecoveryLag: settings.acceptableRecoveryLag,
    status: statusesOf(outcome, settings.rackAwareTags),
    ...(needsTasks ? toTaskLists(member.assigned) : {}),
    // A new group starts with epoch 0 when its records are replayed.
    endpointInformationEpoch: streams.find(group.groupId) === group ? group.endpointEpoch : 0,
    partitionsByUserEndpoint: knowsEndpoints ? null : endpointsOf(outcome, streams.shard.image()),
  };
}

function statusesOf(outcome: HeartbeatOutcome, requiredTags: readonly string[]): Status[] {
  const { group, topology, plan, member } = outcome;
  const statuses: Status[] = [];
  if (member.topologyEpoch < topology.epoch) {
    statuses.push(
      status(
        'STALE_TOPOLOGY',
        `The group has topology epoch ${topology.epoch}, but the member has ${member.topologyEpoch}.`,
      ),
    );
  }
  if (outcome.isDelayed)
    statuses.push(status('ASSIGNMENT_DELAYED', 'The group is waiting for more changes before it assigns tasks.'));
  if (plan.problem !== undefined) statuses.push(plan.problem);
  if (group.shutdownRequestedBy !== undefined) {
    statuses.push(
      status(
        'SHUTDOWN_APPLICATION',
        `Member ${group.shutdownRequestedBy} has failed and requested the shutdown of all instances.`,
      ),
    );
  }
  const missing = requiredTags.filter((tag) => !member.clientTags.some(({ key }) => key === tag));
  if (missing.length > 0 && outcome.apiVersion >= streamsGroupHeartbeat.since.missingClientTags) {
    const configs = missing.map((tag) => `client.tag.${tag}`).join(', ');
    statuses.push(
      status('MISSING_CLIENT_TAGS', `The group requires the application to set these configs: ${configs}.`),
    );
  }
  return statuses;
}

/** Tells an instance which other one can answer an interactive query for a partition. */
function endpointsOf({ group, topology, member }: HeartbeatOutcome, image: MetadataImage) {
  const sources = new Map(topology.subtopologies.map((each) => [each.subtopologyId, sourcesOf(each)]));
  const partitionsOf = (tasks: TaskSet) =>
    toTaskList(tasks).flatMap(({ subtopologyId, partitions: numbers }) =>
      (sources.get(subtopologyId) ?? []).flatMap((topic) => {
        const count = image.topics.byName.get(topic)?.partitions.length ?? 0;
        const partitions = numbers.filter((partition) => partition < count);
        return partitions.length === 0 ? [] : [{ topic, partitions }];
      }),
    );
  const replaced = group.staticMember(member.instanceId);
  const others = [...group.members.values()].filter((each) => each.memberId !== member.memberId && each !== replaced);
  return [...others, member].flatMap(({ userEndpoint, assigned }) => {
    if (userEndpoint === null) return [];
    const standbyPartitions = partitionsOf(new Map([...assigned.standby, ...assigned.warmup]));
    return [{ userEndpoint, activePartitions: partitionsOf(assigned.active), standbyPartitions }];
  });
}
