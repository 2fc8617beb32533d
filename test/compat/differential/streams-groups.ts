/** Streams groups (KIP-1071). Kafka's assignor breaks ties by hash order, so these groups have only one best assignment. */
import { consumerGroupHeartbeat } from '../../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { deleteGroups } from '../../../src/common/protocol/apis/delete-groups.ts';
import { describeConfigs } from '../../../src/common/protocol/apis/describe-configs.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import { listGroups } from '../../../src/common/protocol/apis/list-groups.ts';
import { offsetCommit } from '../../../src/common/protocol/apis/offset-commit.ts';
import { offsetDelete } from '../../../src/common/protocol/apis/offset-delete.ts';
import { streamsGroupDescribe } from '../../../src/common/protocol/apis/streams-group-describe.ts';
import { streamsGroupHeartbeat } from '../../../src/common/protocol/apis/streams-group-heartbeat.ts';
import { streamsGroupTopologyDescriptionUpdate } from '../../../src/common/protocol/apis/streams-group-topology-description-update.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import {
  internalTopic,
  OWNS_NOTHING,
  type StreamsBeat,
  streamsBeat,
  streamsJoin,
  subtopology,
  wordCountTopology,
} from '../../../src/server/coordinator/group/modern/streams/requests.test-support.ts';
import type { Subtopology } from '../../../src/server/coordinator/group/modern/streams/subtopology.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';

const GROUP_RESOURCE = 32;
const groupsIn = (body: Body): Body[] => body['groups'] as Body[];

/** Waits for the coordinator of a group that assigns without delays, and returns functions that compare its responses. */
async function openGroup(pair: BrokerPair, groupId: string, more: Readonly<Record<string, string>> = {}) {
  const values = { 'streams.initial.rebalance.delay.ms': '0', 'streams.assignment.interval.ms': '0', ...more };
  const configs = Object.entries(values).map(([name, value]) => ({ name, configOperation: 0, value }));
  const resource = { resourceType: GROUP_RESOURCE, resourceName: groupId };
  await pair.compare('configs', incrementalAlterConfigs, 1, { resources: [{ ...resource, configs }] });
  const resources = [{ ...resource, configurationKeys: ['streams.assignment.interval.ms'] }];
  await pair.waitUntil(describeConfigs, 4, { resources }, (body) => JSON.stringify(body).includes('"value":"0"'));
  await pair.waitUntil(findCoordinator, 3, { key: groupId }, ({ errorCode }) => errorCode === ErrorCode.NONE);
  const isLoaded = (body: Body): boolean => groupsIn(body)[0]!['errorCode'] === ErrorCode.GROUP_ID_NOT_FOUND;
  await pair.waitUntil(streamsGroupDescribe, 0, { groupIds: [groupId] }, isLoaded);
  const send = async (description: string, body: Body, version = 1): Promise<number> => {
    const { kafka } = await pair.compare(description, streamsGroupHeartbeat, version, body);
    return kafka.kind === 'response' ? (kafka.body['memberEpoch'] as number) : -1;
  };
  const select = (body: Body) => ({
    groups: groupsIn(body).map(({ members, ...group }) => ({
      ...group,
      members: Object.fromEntries((members as Body[]).map((member) => [member['memberId'], member])),
    })),
  });
  const described = { groupIds: [groupId], includeAuthorizedOperations: true };
  return {
    /** Both return the member epoch. */
    join: (description: string, beat: StreamsBeat, version = 1) =>
      send(description, streamsJoin({ groupId, ...beat }), version),
    beat: (description: string, beat: StreamsBeat) => send(description, streamsBeat({ groupId, ...beat })),
    describe: (description: string) =>
      pair.compareAllVersions(description, streamsGroupDescribe, described, { select }),
    commit: (description: string, topic: string, member: Body, version = 9) =>
      pair.compare(description, offsetCommit, version, {
        groupId,
        ...member,
        topics: [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }],
      }),
  };
}

let markers = 0;

/** Kafka serves a new topic before its coordinator knows it, but applies the next change only after that. */
function untilCoordinatorHasTopics(pair: BrokerPair): Promise<void> {
  return pair.createTopics({ name: `streams-marker-${++markers}` });
}

async function lifeOfGroup(pair: BrokerPair): Promise<void> {
  const groupId = 'streams-life';
  const input = 'streams-life-input';
  const group = await openGroup(pair, groupId);
  const topology = wordCountTopology(groupId, input);
  let memberEpoch = await group.join('no source topic', { topology });
  await group.describe('no source topic');
  await pair.createTopics({ name: input, partitions: 2 });
  await untilCoordinatorHasTopics(pair);
  memberEpoch = await group.beat('no internal topics', { memberEpoch });
  for (const name of ['repartition', 'changelog']) await pair.waitForTopic(`${groupId}-${name}`, 2);
  await untilCoordinatorHasTopics(pair);
  const previous = memberEpoch;
  memberEpoch = await group.beat('all topics', { memberEpoch });
  await group.describe('one member');
  await group.beat('the previous epoch', { memberEpoch: previous, ...OWNS_NOTHING });
  await group.beat('the previous epoch without tasks', { memberEpoch: previous });
  await group.beat('a later epoch', { memberEpoch: memberEpoch + 1 });
  await group.beat('an unknown task', {
    memberEpoch,
    ...OWNS_NOTHING,
    activeTasks: [{ subtopologyId: '0', partitions: [2] }],
  });
  await group.join('another topology', { memberId: 'b', topology: { ...topology, epoch: 1 } });

  const second = await group.join(
    'a second member',
    { memberId: 'b', topology, userEndpoint: { host: 'b', port: 1 } },
    0,
  );
  await group.beat('revoke', { memberEpoch });
  await group.describe('revoking');
  const activeTasks = ['0', '1'].map((subtopologyId) => ({ subtopologyId, partitions: [0] }));
  memberEpoch = await group.beat('revoked', { memberEpoch, ...OWNS_NOTHING, activeTasks, endpointInformationEpoch: 1 });
  await group.beat('released', { memberId: 'b', memberEpoch: second, endpointInformationEpoch: 2 });
  await group.describe('two members');
  for (const epoch of [-1, previous, memberEpoch - 1, memberEpoch, memberEpoch + 1]) {
    await group.commit(`epoch ${epoch}`, input, { memberId: 'a', generationIdOrMemberEpoch: epoch });
  }
  await group.commit('an old version', input, { memberId: 'a', generationIdOrMemberEpoch: memberEpoch }, 8);
  const topics = [{ name: input, partitions: [{ partitionIndex: 0 }] }];
  await pair.compare('a source topic', offsetDelete, 0, { groupId, topics });
  const select = (body: Body) => groupsIn(body).filter((each) => each['groupId'] === groupId);
  await pair.compare('streams groups', listGroups, 5, { statesFilter: [], typesFilter: ['streams'] }, { select });
  await pair.compare('with members', deleteGroups, 2, { groupsNames: [groupId] });

  await group.beat('shutdown', { memberId: 'b', memberEpoch: -1, shutdownApplication: true });
  await group.beat('after the shutdown', { memberEpoch, endpointInformationEpoch: 2 });
  await group.beat('leave', { memberEpoch: -1 });
  await group.describe('empty');
  const consumer = {
    groupId,
    memberId: 'c',
    rebalanceTimeoutMs: 1000,
    subscribedTopicNames: [input],
    topicPartitions: [],
  };
  await pair.compare('an empty streams group', consumerGroupHeartbeat, 1, consumer);
  await pair.compare('without members', deleteGroups, 2, { groupsNames: [groupId] });
  await group.describe('deleted');
}

async function standbyAndStaticMembers(pair: BrokerPair): Promise<void> {
  const groupId = 'streams-standby';
  const [input, changelog] = [`${groupId}-input`, `${groupId}-changelog`];
  const configs = { 'streams.num.standby.replicas': '1', 'streams.rack.aware.assignment.tags': 'zone' };
  const group = await openGroup(pair, groupId, configs);
  await pair.createTopics({ name: input }, { name: changelog });
  await untilCoordinatorHasTopics(pair);
  await group.commit('a classic group with offsets', input, { generationIdOrMemberEpoch: -1 });
  const subtopologies = [subtopology('0', { sourceTopics: [input], stateChangelogTopics: [internalTopic(changelog)] })];
  const topology = { epoch: 1, subtopologies };
  const clientTags = [{ key: 'zone', value: 'north' }];
  await group.join('a static member', { topology, instanceId: 'one', clientTags });
  const stale = { memberId: 'b', topology: { epoch: 0, subtopologies } };
  await group.join('stale, without tags', stale, 0);
  const memberEpoch = await group.join('stale, without tags', stale);
  const taskOffsets = [{ subtopologyId: '0', partition: 0, offset: 7 }];
  await group.beat('offsets', { memberId: 'b', memberEpoch, taskOffsets, taskEndOffsets: taskOffsets });
  await group.describe('with a standby task');
  const back = { memberId: 'c', processId: 'a', topology, instanceId: 'one', clientTags };
  await group.join('an instance id in use', back);
  await group.beat('leave temporarily', { instanceId: 'one', memberEpoch: -2 });
  await group.describe('away');
  await group.join('back', back);
  await group.beat('the former member id', { instanceId: 'one', memberEpoch });
  await group.beat('leave', { memberId: 'c', instanceId: 'one', memberEpoch: -1 });
  await group.beat('promotion', { memberId: 'b', memberEpoch });
  await group.describe('after the promotion');
  await group.beat('leave', { memberId: 'b', memberEpoch: -1 });
  await pair.compare('without members', deleteGroups, 2, { groupsNames: [groupId] });
}

async function invalidRequests(pair: BrokerPair): Promise<void> {
  const groupId = 'streams-invalid';
  const [one, two] = [`${groupId}-one`, `${groupId}-two`];
  const group = await openGroup(pair, groupId);
  await pair.createTopics({ name: one }, { name: two, partitions: 2 });
  await untilCoordinatorHasTopics(pair);
  const only = (parts: Partial<Subtopology>) => ({ epoch: 0, subtopologies: [subtopology('0', parts)] });
  const joins: Record<string, StreamsBeat> = {
    'no member id': { memberId: ' ' },
    'no group id': { groupId: '' },
    'an empty instance id': { instanceId: '' },
    'no timeout': { rebalanceTimeoutMs: -1 },
    'no topology': { topology: null },
    'no tasks': { activeTasks: null },
    tasks: { standbyTasks: [{ subtopologyId: '0', partitions: [0] }] },
    'a topology of a known member': { memberEpoch: 3 },
    'an unknown group': { memberEpoch: 3, topology: null },
    'leaving an unknown group': { memberEpoch: -1, topology: null },
    'epoch -2': { memberEpoch: -2, topology: null },
    'epoch -3': { memberEpoch: -3, topology: null },
    'a pattern': { topology: only({ sourceTopicRegex: ['.*'] }) },
    'an internal topic': { topology: only({ sourceTopics: ['__consumer_offsets'] }) },
    'an invalid name': { topology: only({ sourceTopics: ['a b'] }) },
    'no source': { topology: only({}) },
    'no writer': { topology: only({ repartitionSourceTopics: [internalTopic('r')] }) },
    'a loop': { topology: only({ repartitionSourceTopics: [internalTopic('r')], repartitionSinkTopics: ['r'] }) },
    'partitions of a changelog': {
      topology: only({ sourceTopics: [one], stateChangelogTopics: [internalTopic('c', { partitions: 1 })] }),
    },
  };
  for (const [description, beat] of Object.entries(joins)) {
    await group.join(description, { topology: only({ sourceTopics: [one] }), ...beat });
  }
  const copartitionGroups = [{ sourceTopics: [0, 1], sourceTopicRegex: [], repartitionSourceTopics: [] }];
  await group.join('a join of unequal topics', { topology: only({ sourceTopics: [one, two], copartitionGroups }) });
  const described = { groupIds: [groupId, '', 'none'], includeTopologyDescription: true };
  await pair.compare('with a description', streamsGroupDescribe, 1, described);
  const update = { groupId, memberId: 'a', topologyDescription: { subtopologies: [], globalStores: [] } };
  await pair.compareAllVersions('without a plug-in', streamsGroupTopologyDescriptionUpdate, update);
  await group.beat('leave', { memberEpoch: -1 });
  await pair.compare('without members', deleteGroups, 2, { groupsNames: [groupId] });
}

export const streamsScenarios: Scenarios = {
  'a streams group creates its topics, moves tasks, commits offsets and is deleted': lifeOfGroup,
  'a streams group with standby tasks and static members replaces a classic group': standbyAndStaticMembers,
  'invalid requests to a streams group': invalidRequests,
};
