/** Describes groups of all protocols: state, members and their assignments. */
import type { BrokerId, Timestamp, TopicPartition } from '../../common/base/units.ts';
import { consumerGroupDescribe } from '../../common/protocol/apis/consumer-group-describe.ts';
import { describeGroups as describeGroupsApi } from '../../common/protocol/apis/describe-groups.ts';
import { listGroups as listGroupsApi } from '../../common/protocol/apis/list-groups.ts';
import { shareGroupDescribe } from '../../common/protocol/apis/share-group-describe.ts';
import { readAssignment } from '../../common/protocol/consumer-protocol.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { ResponseBody } from '../base/api-types.ts';
import { brokerError } from '../base/errors.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { describeStreamsGroup } from './describe-streams-groups.ts';
import { compareTopicPartitions, withCoordinator } from './groups.ts';
import type { CallSettings } from './topics.ts';

export interface GroupMember {
  readonly id: string;
  /** The group instance ID, or null if the member is not static. */
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly assignment: readonly TopicPartition[];
}

export interface GroupDescription {
  readonly id: string;
  /** The group protocol of its members. */
  readonly type: 'classic' | 'consumer' | 'share' | 'streams';
  /** For example `consumer`, `share`, `streams` or `connect`. Empty if the group only stores offsets. */
  readonly protocolType: string;
  readonly state: string;
  /** The assignor that the members or the broker use; empty without members. */
  readonly assignor: string;
  /** The group epoch, or -1 for classic groups, whose generation the broker does not return. */
  readonly epoch: number;
  readonly coordinator: BrokerId;
  readonly members: readonly GroupMember[];
  /** Null if the coordinator is not a Sluice broker, or if there was no rebalance since it became the coordinator. */
  readonly lastRebalance: { readonly at: Timestamp; readonly reason: string } | null;
}

/** Rejects with GROUP_ID_NOT_FOUND if there is no such group. */
export function describeGroup(cluster: Cluster, id: string, settings: CallSettings = {}): Promise<GroupDescription> {
  return withCoordinator(cluster, id, settings, async (connection, coordinator) => {
    const described =
      (await describeConsumerGroup(connection, id)) ??
      (await describeClassicGroup(connection, id)) ??
      (await describeShareGroup(connection, id)) ??
      (await describeStreamsGroup(connection, id));
    if (described !== undefined) return { ...described, id, coordinator };
    throw brokerError(ErrorCode.GROUP_ID_NOT_FOUND, `group ${id}`, await whyNotFound(connection, id));
  });
}

/** If the group exists with a type that this client cannot describe, returns a message that says so. */
async function whyNotFound(connection: BrokerConnection, id: string): Promise<string | undefined> {
  const { groups } = await connection.request(listGroupsApi, { statesFilter: [], typesFilter: [] });
  const type = groups.find(({ groupId }) => groupId === id)?.groupType;
  return type === undefined || type === '' ? undefined : `it is a ${type} group, which this client cannot describe`;
}

type Described = Omit<GroupDescription, 'id' | 'coordinator'>;

/** Returns undefined if the group is a classic one, or if the broker does not support this protocol. */
async function describeConsumerGroup(connection: BrokerConnection, id: string): Promise<Described | undefined> {
  if (!connection.versions.serves(consumerGroupDescribe)) return undefined;
  const response = await connection.request(consumerGroupDescribe, {
    groupIds: [id],
    includeAuthorizedOperations: false,
  });
  const group = response.groups[0];
  const code = group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
  if (code === ErrorCode.GROUP_ID_NOT_FOUND || code === ErrorCode.UNSUPPORTED_VERSION) return undefined;
  if (group === undefined || code !== ErrorCode.NONE) throw brokerError(code, `group ${id}`, group?.errorMessage);
  return consumerGroup(group);
}

type ConsumerGroup = ResponseBody<typeof consumerGroupDescribe>['groups'][number];
type ShareGroup = ResponseBody<typeof shareGroupDescribe>['groups'][number];
type ClassicGroup = ResponseBody<typeof describeGroupsApi>['groups'][number];

/** @internal */
export function consumerGroup(group: ConsumerGroup): Described {
  return {
    type: 'consumer',
    protocolType: 'consumer',
    state: group.groupState,
    assignor: group.assignorName,
    epoch: group.groupEpoch,
    lastRebalance: group.lastRebalance,
    members: group.members.map(({ memberId, instanceId, clientId, clientHost: host, assignment }) => ({
      id: memberId,
      instanceId,
      clientId,
      host,
      assignment: topicPartitionsIn(assignment.topicPartitions),
    })),
  };
}

/** Flattens the topics of a response into a sorted list of partitions. */
function topicPartitionsIn(topics: readonly { readonly topicName: string; readonly partitions: readonly number[] }[]) {
  return topics
    .flatMap(({ topicName: topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
    .sort(compareTopicPartitions);
}

/** Returns undefined if this is not a share group, or if the broker does not support share groups. */
async function describeShareGroup(connection: BrokerConnection, id: string): Promise<Described | undefined> {
  if (!connection.versions.serves(shareGroupDescribe)) return undefined;
  const response = await connection.request(shareGroupDescribe, { groupIds: [id], includeAuthorizedOperations: false });
  const group = response.groups[0];
  const code = group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
  if (code === ErrorCode.GROUP_ID_NOT_FOUND || code === ErrorCode.UNSUPPORTED_VERSION) return undefined;
  if (group === undefined || code !== ErrorCode.NONE) throw brokerError(code, `group ${id}`, group?.errorMessage);
  return shareGroup(group);
}

/** @internal */
export function shareGroup(group: ShareGroup): Described {
  return {
    type: 'share',
    protocolType: 'share',
    state: group.groupState,
    assignor: group.assignorName,
    epoch: group.groupEpoch,
    lastRebalance: null,
    members: group.members.map(({ memberId, clientId, clientHost: host, assignment }) => ({
      id: memberId,
      instanceId: null,
      clientId,
      host,
      assignment: topicPartitionsIn(assignment.topicPartitions),
    })),
  };
}

/** Returns undefined if there is no classic group with this id. */
async function describeClassicGroup(connection: BrokerConnection, id: string): Promise<Described | undefined> {
  const response = await connection.request(describeGroupsApi, { groups: [id], includeAuthorizedOperations: false });
  const group = response.groups[0];
  const code = group?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
  if (code === ErrorCode.GROUP_ID_NOT_FOUND) return undefined;
  if (group === undefined || code !== ErrorCode.NONE) throw brokerError(code, `group ${id}`, group?.errorMessage);
  // Before version 6, a group that does not exist has the state Dead.
  if (group.groupState === 'Dead') return undefined;
  return classicGroup(group);
}

/** Other protocol types have their own assignment formats, which could be misread as partitions. */
export function hasPartitions(protocolType: string): boolean {
  return ['', 'consumer', 'share', 'streams'].includes(protocolType);
}

/** @internal */
export function classicGroup(group: ClassicGroup): Described {
  const { protocolType } = group;
  return {
    type: 'classic',
    protocolType,
    state: group.groupState,
    assignor: group.protocolData,
    epoch: -1,
    lastRebalance: group.lastRebalance,
    members: group.members.map(({ memberId, groupInstanceId, clientId, clientHost: host, memberAssignment }) => ({
      id: memberId,
      instanceId: groupInstanceId,
      clientId,
      host,
      assignment: ((hasPartitions(protocolType) && readAssignment(memberAssignment)?.assignedPartitions) || [])
        .flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
        .sort(compareTopicPartitions),
    })),
  };
}
