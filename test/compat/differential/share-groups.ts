/** Share groups in the group coordinator: members, offsets, and how they meet the requests of other groups. */
import { alterShareGroupOffsets } from '../../../src/common/protocol/apis/alter-share-group-offsets.ts';
import { consumerGroupDescribe } from '../../../src/common/protocol/apis/consumer-group-describe.ts';
import { consumerGroupHeartbeat } from '../../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { createPartitions } from '../../../src/common/protocol/apis/create-partitions.ts';
import { deleteGroups } from '../../../src/common/protocol/apis/delete-groups.ts';
import { deleteShareGroupOffsets } from '../../../src/common/protocol/apis/delete-share-group-offsets.ts';
import { describeConfigs } from '../../../src/common/protocol/apis/describe-configs.ts';
import { describeGroups } from '../../../src/common/protocol/apis/describe-groups.ts';
import { describeShareGroupOffsets } from '../../../src/common/protocol/apis/describe-share-group-offsets.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import { listGroups } from '../../../src/common/protocol/apis/list-groups.ts';
import { offsetCommit } from '../../../src/common/protocol/apis/offset-commit.ts';
import { offsetDelete } from '../../../src/common/protocol/apis/offset-delete.ts';
import { offsetFetch } from '../../../src/common/protocol/apis/offset-fetch.ts';
import { shareGroupDescribe } from '../../../src/common/protocol/apis/share-group-describe.ts';
import { shareGroupHeartbeat } from '../../../src/common/protocol/apis/share-group-heartbeat.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import { batchOf, compareProduce } from './requests.ts';

const GROUP_RESOURCE = 32;
const GROUP_ID_NOT_FOUND = 69;

/** Sets configs of a group, and waits until they apply and the group has a coordinator. */
export async function prepareGroup(
  pair: BrokerPair,
  groupId: string,
  values: Readonly<Record<string, string>> = {},
): Promise<void> {
  const resource = { resourceType: GROUP_RESOURCE, resourceName: groupId };
  const all = { 'share.assignment.interval.ms': '0', ...values };
  const configs = Object.entries(all).map(([name, value]) => ({ name, configOperation: 0, value }));
  await pair.sendToBoth(incrementalAlterConfigs, 1, { resources: [{ ...resource, configs }], validateOnly: false });
  const described = { resources: [{ ...resource, configurationKeys: ['share.assignment.interval.ms'] }] };
  await pair.waitUntil(describeConfigs, 4, described, (body) => JSON.stringify(body).includes('"value":"0"'));
  await pair.waitUntil(findCoordinator, 3, { key: groupId, keyType: 0 }, ({ errorCode }) => errorCode === 0);
  await pair.waitUntil(
    shareGroupDescribe,
    1,
    { groupIds: [groupId] },
    (body) => firstGroup(body)['errorCode'] === GROUP_ID_NOT_FOUND,
  );
}

const firstGroup = (body: Body): Body => (body['groups'] as Body[])[0]!;
const allOffsets = (groupId: string): Body => ({ groups: [{ groupId, topics: null }] });

/** Kafka responds before it has recorded that partitions have a state. */
export function waitForState(pair: BrokerPair, groupId: string, partitions: number): Promise<void> {
  return pair.waitUntil(describeShareGroupOffsets, 1, allOffsets(groupId), (body) => {
    return (
      (firstGroup(body)['topics'] as { partitions: Body[] }[]).flatMap((topic) => topic.partitions).length ===
      partitions
    );
  });
}

export function startOffsets(
  groupId: string,
  topics: Readonly<Record<string, Readonly<Record<number, number>>>>,
): Body {
  return {
    groupId,
    topics: Object.entries(topics).map(([topicName, offsets]) => ({
      topicName,
      partitions: Object.entries(offsets).map(([index, startOffset]) => ({
        partitionIndex: Number(index),
        startOffset,
      })),
    })),
  };
}

async function members(pair: BrokerPair): Promise<void> {
  const groupId = 'share-members';
  const topic = 'share-members';
  await pair.createTopics({ name: topic });
  await prepareGroup(pair, groupId);
  const beat = (description: string, memberId: string, memberEpoch: number, more: Body = {}) =>
    pair.compare(description, shareGroupHeartbeat, 1, { groupId, memberId, memberEpoch, ...more });
  const select = (body: Body): Body => {
    const sorted = (firstGroup(body)['members'] as { memberId: string }[]).toSorted((a, b) =>
      a.memberId.localeCompare(b.memberId),
    );
    return { ...firstGroup(body), members: sorted };
  };
  const describe = (description: string) =>
    pair.compare(
      description,
      shareGroupDescribe,
      1,
      { groupIds: [groupId], includeAuthorizedOperations: true },
      { select },
    );
  const subscription = { subscribedTopicNames: [topic] };
  await beat('an unknown group', 'a', 1);
  await beat('leaving an unknown group', 'a', -1);
  await beat('no member id', '', 0, subscription);
  await beat('a long member id', 'a'.repeat(37), 0, subscription);
  await beat('no group id', 'a', 0, { ...subscription, groupId: '' });
  await beat('an empty rack', 'a', 0, { ...subscription, rackId: '' });
  await beat('no subscription', 'a', 0);
  await beat('an empty subscription', 'a', 0, { subscribedTopicNames: [] });
  await beat('epoch -2', 'a', -2);
  await beat('the first member', 'a', 0, { ...subscription, rackId: 'north' });
  await waitForState(pair, groupId, 1);
  await pair.compareAllVersions('a new state', describeShareGroupOffsets, allOffsets(groupId));
  await beat('its assignment', 'a', 2);
  await beat('no change', 'a', 3);
  await beat('the previous epoch', 'a', 2);
  await beat('an earlier epoch', 'a', 1);
  await beat('a later epoch', 'a', 9);
  await beat('an unknown member', 'b', 3);
  await beat('an unknown member leaves', 'b', -1);
  await beat('a second member', 'b', 0, subscription);
  await describe('two members');
  await beat('joining again', 'a', 0, subscription);
  await beat('a topic that does not exist', 'b', 4, { subscribedTopicNames: ['share-none'] });
  await beat('the same subscription', 'a', 4, subscription);
  await beat('the second member leaves', 'b', -1);
  await describe('one member');
  await pair.sendToBoth(createPartitions, 3, {
    topics: [{ name: topic, count: 2, assignments: null }],
    timeoutMs: 5000,
  });
  await pair.waitForTopic(topic, 2);
  await pair.waitUntil(shareGroupHeartbeat, 1, { groupId, memberId: 'a', memberEpoch: 0, ...subscription }, (body) =>
    JSON.stringify(body).includes('[0,1]'),
  );
  await pair.compareAllVersions('an added partition', describeShareGroupOffsets, allOffsets(groupId));
  await pair.compare('altering with members', alterShareGroupOffsets, 0, startOffsets(groupId, { [topic]: { 0: 0 } }));
  await pair.compare('deleting offsets with members', deleteShareGroupOffsets, 0, {
    groupId,
    topics: [{ topicName: topic }],
  });
  await pair.compareAllVersions('a group with members', deleteGroups, { groupsNames: [groupId] });
  await pair.compare('share groups', listGroups, 5, { statesFilter: ['stable'], typesFilter: ['Share'] });
  await beat('the last member leaves', 'a', -1);
  await pair.compare('an empty share group', deleteGroups, 2, { groupsNames: [groupId] });
  await describe('a deleted group');
  const named = { groups: [{ groupId, topics: [{ topicName: topic, partitions: [0, 1] }] }] };
  await pair.compareAllVersions('a deleted group', describeShareGroupOffsets, named);
}

async function offsets(pair: BrokerPair): Promise<void> {
  const groupId = 'share-offsets';
  await pair.createTopics({ name: 'share-one', partitions: 2 }, { name: 'share-two' });
  await compareProduce(pair, 'records', { topic: 'share-one', records: batchOf(10) });
  await prepareGroup(pair, groupId);
  const alter = (description: string, body: Body) => pair.compare(description, alterShareGroupOffsets, 0, body);
  const remove = (description: string, names: readonly string[], id = groupId) =>
    pair.compare(
      description,
      deleteShareGroupOffsets,
      0,
      { groupId: id, topics: names.map((topicName) => ({ topicName })) },
      { select: byTopicName },
    );
  const describe = async (description: string): Promise<void> => {
    await pair.compareAllVersions(description, describeShareGroupOffsets, allOffsets(groupId));
    // For a partition that a topic lacks, Kafka waits until its retries are used up.
    const topics = ['share-one', 'share-two', 'share-none'].map((topicName) => ({ topicName, partitions: [0] }));
    await pair.compareAllVersions(`${description}, by name`, describeShareGroupOffsets, {
      groups: [{ groupId, topics }],
    });
  };
  await describe('an unknown group');
  await remove('an unknown group', ['share-one']);
  await remove('no group id', ['share-one'], '');
  await alter('no group id', startOffsets('', { 'share-one': { 0: 1 } }));
  await alter('no topics', startOffsets(groupId, {}));
  await alter('a new group', startOffsets(groupId, { 'share-one': { 0: 4, 1: 0, 7: 0 }, 'share-none': { 0: 0 } }));
  await waitForState(pair, groupId, 2);
  await describe('altered offsets');
  await pair.compare('a group that was created by altering', shareGroupDescribe, 1, { groupIds: [groupId] });
  await alter('beyond the end, and none', startOffsets(groupId, { 'share-one': { 0: 15, 1: -1 } }));
  await describe('beyond the end, and none');
  await pair.compare('no topics', describeShareGroupOffsets, 1, { groups: [{ groupId, topics: [] }] });
  await remove('no topics', []);
  await remove('three topics', ['share-one', 'share-two', 'share-none']);
  await remove('deleted offsets', ['share-one']);
  await describe('deleted offsets');
  await pair.compare('a share group without state', deleteGroups, 2, { groupsNames: [groupId] });
}

/** The topics with errors have no id by which the comparison could sort them. */
export function byTopicName(body: Body): Body {
  return {
    ...body,
    responses: Object.fromEntries((body['responses'] as Body[]).map((topic) => [topic['topicName'], topic])),
  };
}

async function otherTypes(pair: BrokerPair): Promise<void> {
  const [shared, classic, topic] = ['share-typed', 'share-classic', 'share-typed'] as const;
  await pair.createTopics({ name: topic });
  for (const groupId of [shared, classic]) await prepareGroup(pair, groupId);
  await pair.sendToBoth(alterShareGroupOffsets, 0, startOffsets(shared, { [topic]: { 0: 0 } }));
  await waitForState(pair, shared, 1);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, committedOffset: 1 }] }];
  const join = { memberId: 'a', memberEpoch: 0, subscribedTopicNames: [topic] };
  await pair.compare('a classic group', offsetCommit, 9, { groupId: classic, topics });
  await pair.compare('a classic group', shareGroupHeartbeat, 1, { groupId: classic, ...join });
  await pair.compare('a classic group', alterShareGroupOffsets, 0, startOffsets(classic, { [topic]: { 0: 0 } }));
  await pair.compare('a classic group', deleteShareGroupOffsets, 0, {
    groupId: classic,
    topics: [{ topicName: topic }],
  });
  await pair.compare('a classic group', describeShareGroupOffsets, 1, allOffsets(classic));
  await pair.compare('a classic group', shareGroupDescribe, 1, { groupIds: [classic, ''] });
  await pair.compareAllVersions('a share group', offsetCommit, ({ topicIds }) => ({
    groupId: shared,
    topics: topics.map((each) => ({ ...each, topicId: topicIds.get(topic) })),
  }));
  await pair.compare('a share group', offsetFetch, 9, { groups: [{ groupId: shared, topics: null }] });
  await pair.compare('a share group', offsetDelete, 0, {
    groupId: shared,
    topics: [{ name: topic, partitions: [{ partitionIndex: 0 }] }],
  });
  await pair.compareAllVersions('a share group', describeGroups, { groups: [shared] });
  await pair.compare('a share group', consumerGroupDescribe, 1, { groupIds: [shared] });
  const consumer = { groupId: shared, ...join, rebalanceTimeoutMs: 1000, topicPartitions: [] };
  await pair.compare('a share group', consumerGroupHeartbeat, 1, consumer);
  await pair.compare('both groups', deleteGroups, 2, { groupsNames: [shared, classic] });
}

export const shareGroupScenarios: Scenarios = {
  'ShareGroupHeartbeat and ShareGroupDescribe': members,
  'DescribeShareGroupOffsets, AlterShareGroupOffsets and DeleteShareGroupOffsets': offsets,
  'Share groups and groups of other types refuse the requests of each other': otherTypes,
};
