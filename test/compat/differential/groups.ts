/** Consumer groups of the classic protocol, and committed offsets, with all versions and with invalid requests. */
import { deleteGroups } from '../../../src/common/protocol/apis/delete-groups.ts';
import { describeGroups } from '../../../src/common/protocol/apis/describe-groups.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { heartbeat } from '../../../src/common/protocol/apis/heartbeat.ts';
import { joinGroup } from '../../../src/common/protocol/apis/join-group.ts';
import { leaveGroup } from '../../../src/common/protocol/apis/leave-group.ts';
import { listGroups } from '../../../src/common/protocol/apis/list-groups.ts';
import { offsetCommit } from '../../../src/common/protocol/apis/offset-commit.ts';
import { offsetDelete } from '../../../src/common/protocol/apis/offset-delete.ts';
import { offsetFetch } from '../../../src/common/protocol/apis/offset-fetch.ts';
import { syncGroup } from '../../../src/common/protocol/apis/sync-group.ts';
import type { Api } from '../../../src/common/protocol/schema.ts';
import type { BodyOrFunction, BrokerClient, BrokerPair, Responses } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import { bytesOf } from './requests.ts';

const TOPIC = 'read-by-groups';
const TOPIC_METADATA = subscription(TOPIC);

function subscription(topic: string): Buffer {
  const length = Buffer.from([0, topic.length]);
  return Buffer.concat([Buffer.from([0, 0, 0, 0, 0, 1]), length, Buffer.from(topic), Buffer.from('ffffffff', 'hex')]);
}

/** The member ids that each broker has generated, by names that the scenario gives to members. */
class Members {
  readonly #ids = new Map<string, string>();

  record(name: string, responses: Responses): void {
    for (const broker of ['kafka', 'sluice'] as const) {
      const response = responses[broker];
      if (response.kind === 'response') this.#ids.set(`${broker}/${name}`, String(response.body['memberId']));
    }
  }

  idOf(broker: BrokerClient, name: string): string {
    return this.#ids.get(`${broker.name}/${name}`) ?? '';
  }
}

const joinBody = (groupId: string, more: Body = {}): Body => ({
  groupId,
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  memberId: '',
  protocolType: 'consumer',
  protocols: [{ name: 'range', metadata: TOPIC_METADATA }],
  ...more,
});

async function prepareGroups(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: TOPIC, partitions: 2 });
  // FindCoordinator creates the topic __consumer_offsets. OffsetFetch works when its partitions are loaded.
  await pair.waitUntil(findCoordinator, 3, { key: 'g', keyType: 0 }, (body) => body['errorCode'] === 0);
  const groups = Array.from({ length: 20 }, (_, at) => ({ groupId: `g${at}`, topics: null }));
  await pair.waitUntil(offsetFetch, 8, { groups }, (body) =>
    (body['groups'] as { errorCode: number }[]).every(({ errorCode }) => errorCode === 0),
  );
}

async function coordinators(pair: BrokerPair): Promise<void> {
  await prepareGroups(pair);
  // Kafka creates the topic __transaction_state in the background.
  await pair.waitUntil(findCoordinator, 3, { key: 'g', keyType: 1 }, (body) => body['errorCode'] === 0);
  for (const keyType of [0, 1, 2, 5, -1]) {
    await pair.compareAllVersions(`key type ${keyType}`, findCoordinator, {
      key: 'g',
      keyType,
      coordinatorKeys: ['g', 'h', ''],
    });
  }
  await pair.compareAllVersions('no keys', findCoordinator, { key: '', coordinatorKeys: [] });
}

/** Runs a group with one member from its first JoinGroup to the deletion of the group, once for each version. */
async function lifecycleInAllVersions(pair: BrokerPair): Promise<void> {
  for (let version = 0; version <= joinGroup.request.versions.to; version++) {
    await new GroupLifecycle(pair, version).run();
  }
}

class GroupLifecycle {
  readonly #pair: BrokerPair;
  readonly #version: number;
  readonly #groupId: string;
  readonly #groupInstanceId: string | null;
  readonly #members = new Members();

  constructor(pair: BrokerPair, version: number) {
    this.#pair = pair;
    this.#version = version;
    this.#groupId = `lifecycle-${version}`;
    this.#groupInstanceId = version % 2 === 1 && version >= 5 ? `instance-${version}` : null;
  }

  async run(): Promise<void> {
    await this.#join();
    // Since version 4, the first response only contains the member id, unless the member is static.
    if (this.#version >= 4 && this.#groupInstanceId === null) await this.#join();
    await this.#sync();
    await this.#sendInvalidRequests();
    await this.#commitAndDescribe();
    await this.#join({ protocols: [{ name: 'range', metadata: subscription('another') }] });
    await this.#leaveAndDelete();
  }

  /** Compares a request with the version of this lifecycle, or with the latest one that the API has. */
  #compare(description: string, api: Api, body: BodyOrFunction): Promise<Responses> {
    const version = Math.min(this.#version, api.request.versions.to);
    return this.#pair.compare(`lifecycle ${this.#version}, ${description}`, api, version, body);
  }

  #compareAllVersions(
    description: string,
    api: Api,
    body: Body | ((broker: BrokerClient, version: number) => Body),
  ): Promise<void> {
    return this.#pair.compareAllVersions(`lifecycle ${this.#version}, ${description}`, api, body);
  }

  #memberId(broker: BrokerClient): string {
    return this.#members.idOf(broker, 'member');
  }

  async #join(more: Body = {}): Promise<void> {
    const groupInstanceId = this.#groupInstanceId;
    const responses = await this.#compare('join', joinGroup, (broker) =>
      joinBody(this.#groupId, { memberId: this.#memberId(broker), groupInstanceId, ...more }),
    );
    this.#members.record('member', responses);
  }

  #memberBody(broker: BrokerClient, more: Body = {}): Body {
    const [groupId, groupInstanceId] = [this.#groupId, this.#groupInstanceId];
    return { groupId, generationId: 1, memberId: this.#memberId(broker), groupInstanceId, ...more };
  }

  #syncBody(broker: BrokerClient, more: Body = {}): Body {
    return this.#memberBody(broker, {
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: [{ memberId: this.#memberId(broker), assignment: bytesOf('mine') }],
      ...more,
    });
  }

  /** Commits a different offset in each version. */
  #commitAllVersions(description: string, more: Body = {}): Promise<void> {
    return this.#compareAllVersions(description, offsetCommit, (broker, version) =>
      commitBody({ ...this.#memberBody(broker, more), offset: version, topicId: broker.topicIds.get(TOPIC) }),
    );
  }

  async #sync(): Promise<void> {
    await this.#compare('heartbeat before sync', heartbeat, (broker) => this.#memberBody(broker));
    await this.#pair.compare(`lifecycle ${this.#version}, commit before sync`, offsetCommit, 7, (broker) =>
      commitBody({ ...this.#memberBody(broker), offset: 1 }),
    );
    await this.#compare('describe before sync', describeGroups, { groups: [this.#groupId] });
    await this.#compare('sync with another protocol', syncGroup, (broker) =>
      this.#syncBody(broker, { protocolName: 'x' }),
    );
    await this.#compare('sync', syncGroup, (broker) => this.#syncBody(broker));
    await this.#compare('sync again', syncGroup, (broker) => this.#syncBody(broker, { assignments: [] }));
    await this.#compare('heartbeat', heartbeat, (broker) => this.#memberBody(broker));
  }

  async #sendInvalidRequests(): Promise<void> {
    for (const [problem, more] of INVALID_MEMBERS) {
      await this.#compare(`heartbeat with ${problem}`, heartbeat, (broker) => this.#memberBody(broker, more));
      await this.#compare(`sync with ${problem}`, syncGroup, (broker) => this.#syncBody(broker, more));
      await this.#commitAllVersions(`commit with ${problem}`, more);
    }
  }

  async #commitAndDescribe(): Promise<void> {
    const groupId = this.#groupId;
    await this.#commitAllVersions('commit');
    await this.#compareAllVersions('committed offsets', offsetFetch, (broker, version) =>
      fetchBody(broker, version, [groupId]),
    );
    await this.#compare('delete offsets of a subscribed topic', offsetDelete, deleteBody(groupId));
    const description = { groups: [groupId], includeAuthorizedOperations: true };
    await this.#compareAllVersions('describe', describeGroups, description);
    await this.#compare('delete a group with a member', deleteGroups, { groupsNames: [groupId] });
  }

  async #leaveAndDelete(): Promise<void> {
    const groupId = this.#groupId;
    await this.#compare('leave with an unknown member', leaveGroup, {
      groupId,
      memberId: 'nobody',
      members: [{ memberId: 'nobody' }, { memberId: '', groupInstanceId: 'nobody' }],
    });
    await this.#compare('leave', leaveGroup, (broker) => {
      const memberId = this.#memberId(broker);
      return { groupId, memberId, members: [{ memberId, groupInstanceId: this.#groupInstanceId }, { memberId }] };
    });
    await this.#compare('describe the empty group', describeGroups, { groups: [groupId] });
    await this.#compare('delete offsets', offsetDelete, deleteBody(groupId));
    await this.#compare('delete the group twice', deleteGroups, { groupsNames: [groupId, groupId] });
    await this.#compareAllVersions('describe the deleted group', describeGroups, { groups: [groupId] });
  }
}

const INVALID_MEMBERS: readonly (readonly [string, Body])[] = [
  ['an old generation', { generationId: 0 }],
  ['a future generation', { generationId: 2 }],
  ['no generation', { generationId: -1 }],
  ['an unknown member', { memberId: 'nobody' }],
  ['no member id', { memberId: '' }],
  ['no member id and no generation', { memberId: '', generationId: -1, groupInstanceId: null }],
  ['an unknown instance', { groupInstanceId: 'nobody' }],
  ['another group', { groupId: 'missing' }],
  ['no group id', { groupId: '' }],
];

function commitBody({ groupId, generationId, memberId, groupInstanceId, offset, topicId }: Body): Body {
  return {
    groupId,
    generationIdOrMemberEpoch: generationId ?? -1,
    memberId: memberId ?? '',
    groupInstanceId: groupInstanceId ?? null,
    topics: [{ name: TOPIC, topicId, partitions: [partitionOffset(0, { committedOffset: offset ?? 1 })] }],
  };
}

const partitionOffset = (partitionIndex: number, more: Body = {}): Body => {
  return { partitionIndex, committedOffset: 1, committedMetadata: null, ...more };
};

function fetchBody(broker: BrokerClient, version: number, groupIds: readonly string[], more: Body = {}): Body {
  const topics = [
    { name: TOPIC, partitionIndexes: [0, 1, 9] },
    { name: 'none', partitionIndexes: [0] },
  ];
  if (version < 8) return { groupId: groupIds[0], topics, ...more };
  const byId = topics.map((topic) => ({
    ...topic,
    topicId: broker.topicIds.get(topic.name) ?? 'AAAAAAAAAAAAAAAAAAAAAg',
  }));
  return { groups: groupIds.map((groupId) => ({ groupId, topics: byId })), ...more };
}

const deleteBody = (groupId: string): Body => ({
  groupId,
  topics: [
    { name: TOPIC, partitions: [{ partitionIndex: 0 }, { partitionIndex: 9 }] },
    { name: 'none', partitions: [{ partitionIndex: 0 }] },
  ],
});

async function invalidJoins(pair: BrokerPair): Promise<void> {
  const compare = (description: string, more: Body) =>
    pair.compareAllVersions(description, joinGroup, joinBody('invalid', more));
  await compare('no group id', { groupId: '' });
  await compare('a session timeout that is too short', { sessionTimeoutMs: 5999 });
  await compare('a session timeout that is too long', { sessionTimeoutMs: 1_800_001 });
  await compare('an unknown member', { memberId: 'nobody' });
  await compare('an unknown member with an instance id', { memberId: 'nobody', groupInstanceId: 'nobody' });
  await compare('no protocol type', { protocolType: '' });
  await compare('no protocols', { protocols: [] });
  const groupId = 'invalid-with-member';
  await pair.compare('a member', joinGroup, 3, joinBody(groupId));
  await pair.compareAllVersions(
    'another protocol',
    joinGroup,
    joinBody(groupId, { protocols: [{ name: 'x', metadata: TOPIC_METADATA }] }),
  );
  await pair.compareAllVersions('another protocol type', joinGroup, joinBody(groupId, { protocolType: 'connect' }));
  await pair.compareAllVersions(
    'an unknown member of a group with a member',
    joinGroup,
    joinBody(groupId, { memberId: 'nobody' }),
  );
}

async function staticMembers(pair: BrokerPair): Promise<void> {
  const groupId = 'static';
  const members = new Members();
  const join = async (name: string, version: number, more: Body = {}) => {
    const body = joinBody(groupId, { groupInstanceId: 'i', ...more });
    members.record(name, await pair.compare(`JoinGroup ${name}`, joinGroup, version, body));
  };
  const sync = (name: string, more: Body = {}) =>
    pair.compare(`SyncGroup ${name}`, syncGroup, 5, (broker) => ({
      groupId,
      generationId: 1,
      memberId: members.idOf(broker, name),
      groupInstanceId: 'i',
      protocolType: 'consumer',
      protocolName: 'range',
      assignments: [{ memberId: members.idOf(broker, name), assignment: bytesOf('mine') }],
      ...more,
    }));
  await join('first', 9);
  await sync('first');
  for (const version of [5, 6, 7, 8, 9]) {
    await join(`again with version ${version}`, version);
    await sync(`again with version ${version}`, { assignments: [] });
    await pair.compare(`Heartbeat with the old member id, ${version}`, heartbeat, 4, (broker) => {
      return { groupId, generationId: 1, memberId: members.idOf(broker, 'first'), groupInstanceId: 'i' };
    });
  }
  await pair.compare('JoinGroup with the old member id', joinGroup, 9, (broker) =>
    joinBody(groupId, { groupInstanceId: 'i', memberId: members.idOf(broker, 'first') }),
  );
  await pair.compare('commit with the old member id', offsetCommit, 9, (broker) =>
    commitBody({ groupId, generationId: 1, memberId: members.idOf(broker, 'first'), groupInstanceId: 'i' }),
  );
  await pair.compare('the group', describeGroups, 6, { groups: [groupId] });
  await join('with another subscription', 9, { protocols: [{ name: 'range', metadata: subscription('another') }] });
  await pair.compare('remove the member by its instance id', leaveGroup, 5, {
    groupId,
    members: [{ memberId: '', groupInstanceId: 'i' }],
  });
  await pair.compare('the group without the member', describeGroups, 6, { groups: [groupId] });
}

async function committedOffsets(pair: BrokerPair): Promise<void> {
  await commitOffsets(pair);
  await fetchAndDeleteOffsets(pair);
}

async function commitOffsets(pair: BrokerPair): Promise<void> {
  const topicId = (broker: BrokerClient) => broker.topicIds.get(TOPIC);
  const commit = (
    description: string,
    groupId: string,
    topics: (broker: BrokerClient) => readonly Body[],
    more: Body = {},
  ) =>
    pair.compareAllVersions(description, offsetCommit, (broker) => ({
      groupId,
      generationIdOrMemberEpoch: -1,
      memberId: '',
      topics: topics(broker),
      ...more,
    }));
  const ofTopic =
    (...partitions: readonly Body[]) =>
    (broker: BrokerClient) => [{ name: TOPIC, topicId: topicId(broker), partitions }];
  await commit(
    'without a member',
    'simple',
    ofTopic(partitionOffset(0, { committedMetadata: 'note', committedLeaderEpoch: 0 }), partitionOffset(1)),
  );
  await commit('no group id', '', ofTopic(partitionOffset(0)));
  await commit('unknown partitions', 'simple', ofTopic(partitionOffset(0), partitionOffset(7), partitionOffset(-1)));
  await commit(
    'the same partition twice',
    'simple',
    ofTopic(partitionOffset(0), partitionOffset(0, { committedOffset: 5 })),
  );
  await commit(
    'negative offsets',
    'negative',
    ofTopic(partitionOffset(0, { committedOffset: -1 }), partitionOffset(1, { committedOffset: -7 })),
  );
  await commit(
    'metadata with the maximum length',
    'simple',
    ofTopic(partitionOffset(0, { committedMetadata: 'n'.repeat(4096) })),
  );
  await commit(
    'metadata that is too long',
    'simple',
    ofTopic(partitionOffset(0, { committedMetadata: 'n'.repeat(4097) }), partitionOffset(1)),
  );
  await commit('unknown topic', 'simple', () => [
    { name: 'none', topicId: 'AAAAAAAAAAAAAAAAAAAAAg', partitions: [partitionOffset(0)] },
  ]);
  await commit('no topics', 'simple', () => []);
  await commit('an unknown member', 'simple', ofTopic(partitionOffset(0)), { memberId: 'nobody' });
  await commit('with a generation', 'simple', ofTopic(partitionOffset(0)), { generationIdOrMemberEpoch: 1 });
  await commit('with a generation, unknown group', 'unknown', ofTopic(partitionOffset(0)), {
    generationIdOrMemberEpoch: 1,
  });
  await commit('an unknown instance', 'simple', ofTopic(partitionOffset(0)), { groupInstanceId: 'nobody' });
}

async function fetchAndDeleteOffsets(pair: BrokerPair): Promise<void> {
  const groups = ['simple', 'negative', 'unknown', ''];
  for (const requireStable of [false, true]) {
    await pair.compareAllVersions(`requireStable ${requireStable}`, offsetFetch, (broker, version) =>
      fetchBody(broker, version, groups, { requireStable }),
    );
  }
  await pair.compareAllVersions('all topics', offsetFetch, (_broker, version) => fetchAllBody(version), { from: 2 });
  await pair.compareAllVersions('an empty list of topics', offsetFetch, (_broker, version) =>
    version < 8 ? { groupId: 'simple', topics: [] } : { groups: [{ groupId: 'simple', topics: [] }] },
  );
  await pair.compare('offsets for an unknown member', offsetFetch, 9, {
    groups: [{ groupId: 'simple', memberId: 'nobody', memberEpoch: 3, topics: null }],
  });
  await pair.compareAllVersions('a group without members', describeGroups, { groups: ['simple'] });
  for (const groupId of ['simple', 'unknown', '']) {
    await pair.compare(`offsets of '${groupId}'`, offsetDelete, 0, deleteBody(groupId));
  }
  await pair.compare('offsets after the deletion', offsetFetch, 8, (broker) => fetchBody(broker, 8, ['simple']));
  await pair.compareAllVersions('groups', deleteGroups, { groupsNames: ['negative', 'unknown', ''] });
}

function fetchAllBody(version: number): Body {
  return version < 8 ? { groupId: 'simple', topics: null } : { groups: [{ groupId: 'simple', topics: null }] };
}

async function groupLists(pair: BrokerPair): Promise<void> {
  await pair.compare('a group', joinGroup, 3, joinBody('listed'));
  const testGroupsOnly = (body: Body) => ({
    ...body,
    groups: (body['groups'] as { groupId: string }[]).filter(({ groupId }) => /^(listed|simple)$/.test(groupId)),
  });
  for (const [description, body] of [
    ['all groups', {}],
    ['one state', { statesFilter: ['Empty'] }],
    ['states in upper and lower case', { statesFilter: ['COMPLETINGREBALANCE', ' empty '] }],
    ['an unknown state', { statesFilter: ['Strange'] }],
    ['one type', { typesFilter: ['classic'] }],
    ['types in upper and lower case', { typesFilter: ['CLASSIC', 'consumer'] }],
    ['a type that no group has', { typesFilter: ['Consumer'] }],
    ['an unknown type', { typesFilter: ['strange'] }],
  ] as const) {
    const from = 'typesFilter' in body ? 5 : 'statesFilter' in body ? 4 : 0;
    await pair.compareAllVersions(description, listGroups, body, { select: testGroupsOnly, from });
  }
}

export const groupScenarios: Scenarios = {
  FindCoordinator: coordinators,
  'the lifecycle of a group in every version': lifecycleInAllVersions,
  'invalid JoinGroup requests': invalidJoins,
  'static members': staticMembers,
  'committed offsets': committedOffsets,
  ListGroups: groupLists,
};
