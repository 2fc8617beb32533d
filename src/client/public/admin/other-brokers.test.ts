/** Fallbacks for brokers that are older than this client, as ApiVersions reports them. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiVersions } from '../../../common/protocol/apis/api-versions.ts';
import { consumerGroupDescribe } from '../../../common/protocol/apis/consumer-group-describe.ts';
import { describeCluster } from '../../../common/protocol/apis/describe-cluster.ts';
import { describeGroups } from '../../../common/protocol/apis/describe-groups.ts';
import { describeShareGroupOffsets } from '../../../common/protocol/apis/describe-share-group-offsets.ts';
import { findCoordinator } from '../../../common/protocol/apis/find-coordinator.ts';
import { listConfigResources } from '../../../common/protocol/apis/list-config-resources.ts';
import { listGroups } from '../../../common/protocol/apis/list-groups.ts';
import { listOffsets } from '../../../common/protocol/apis/list-offsets.ts';
import { metadata } from '../../../common/protocol/apis/metadata.ts';
import { shareGroupDescribe } from '../../../common/protocol/apis/share-group-describe.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import { updateFeatures } from '../../../common/protocol/apis/update-features.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { clientMetrics } from '../../admin/client-metrics.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { ScriptedBroker } from '../../cluster/scripted-broker.test-support.ts';
import { Admin } from './admin.ts';

async function withBroker(run: (broker: ScriptedBroker, admin: Admin) => Promise<void>): Promise<void> {
  const broker = await ScriptedBroker.start();
  const cluster = new Cluster({ bootstrapServers: broker.address, retryBackoffMs: 1, retryBackoffMaxMs: 4 });
  try {
    await run(broker, new Admin(cluster));
  } finally {
    await cluster.close();
    await broker.stop();
  }
}

test('falls back to Metadata if brokers do not support DescribeCluster', () =>
  withBroker(async (broker, admin) => {
    const expected = { clusterId: 'scripted', controllerId: 1 };
    const brokers = [{ id: 1, fenced: false, host: '127.0.0.1', port: broker.port, rack: null }];
    assert.deepEqual(await admin.describeCluster(), { ...expected, brokers });
    assert.equal(broker.count(describeCluster.name), 0);
  }));

test('searches for the highest timestamp if ListOffsets does not support it', () =>
  withBroker(async (broker, admin) => {
    const timestamps = [1000, 5000, 3000];
    broker.topics = [{ name: 'orders', leaders: [1] }];
    broker.highestVersions.set(listOffsets.key, 5);
    broker.serve(listOffsets, ({ topics }) => ({
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp: at }) => {
          const offset = timestamps.findIndex((timestamp) => timestamp >= at);
          return { partitionIndex, errorCode: 0, offset, timestamp: timestamps[offset] ?? -1, leaderEpoch: 0 };
        }),
      })),
    }));
    const [found] = await admin.listOffsets([{ topic: 'orders', partition: 0, at: 'max-timestamp' }]);
    assert.deepEqual([found?.offset, found?.timestamp], [1n, 5000]);
  }));

test('features that can be disabled are listed, and downgraded with every version of the API', () =>
  withBroker(async (broker, admin) => {
    const supportedFeatures = [{ name: 'group.version', minVersion: 0, maxVersion: 1 }];
    const finalizedFeatures = [{ name: 'group.version', maxVersionLevel: 1, minVersionLevel: 1 }];
    const apis = [apiVersions, metadata, updateFeatures];
    broker.serve(apiVersions, (_, version) => ({
      errorCode: 0,
      apiKeys: apis.map(({ key, request: { versions } }) => ({
        apiKey: key,
        minVersion: versions.from,
        maxVersion: broker.highestVersions.get(key) ?? versions.to,
      })),
      // Like Kafka: versions before 4 leave out features that start at level 0.
      ...(version >= 4 ? { supportedFeatures, finalizedFeatures } : {}),
    }));
    assert.deepEqual(await admin.describeFeatures(), [
      { name: 'group.version', level: 1, supported: { from: 0, to: 1 } },
    ]);
    broker.serve(updateFeatures, () => ({ errorCode: 0, errorMessage: null, results: [] }));
    const lower = [{ name: 'group.version', level: 0, change: 'safe-downgrade' }] as const;
    await admin.updateFeatures(lower);
    broker.highestVersions.set(updateFeatures.key, 0);
    broker.disconnect();
    await admin.updateFeatures(lower);
    await assert.rejects(admin.updateFeatures(lower, { validateOnly: true }), { code: 'UNSUPPORTED_VERSION' });
    const updates = broker.received.filter(({ api }) => api === updateFeatures.name);
    assert.deepEqual(
      updates.map(({ version, body }) => {
        const [update] = (body as { featureUpdates: { allowDowngrade: boolean; upgradeType: number }[] })
          .featureUpdates;
        return [version, version === 0 ? update?.allowDowngrade : update?.upgradeType];
      }),
      [
        [2, 2],
        [0, true],
      ],
    );
  }));

test('groups are reported as classic if the broker does not return group types', () =>
  withBroker(async (broker, admin) => {
    broker.highestVersions.set(listGroups.key, 4);
    const group = { groupId: 'readers', protocolType: 'consumer', groupState: 'Stable', groupType: '' };
    broker.serve(listGroups, () => ({ errorCode: 0, groups: [group] }));
    const listed = { id: 'readers', type: 'classic', state: 'Stable', protocolType: 'consumer' };
    assert.deepEqual(await admin.listGroups(), [listed]);
    assert.deepEqual(await admin.listGroups({ types: ['Classic', 'share'] }), [listed]);
    assert.deepEqual(await admin.listGroups({ types: ['consumer'] }), []);
  }));

test("rejects a setting that the broker's API version does not support", () =>
  withBroker(async (broker, admin) => {
    broker.highestVersions.set(listGroups.key, 3);
    broker.serve(listGroups, () => ({ errorCode: 0, groups: [] }));
    await assert.rejects(admin.listGroups({ states: ['Stable'] }), { code: 'UNSUPPORTED_VERSION' });
    assert.equal(broker.count(listGroups.name), 0);
  }));

test('a broker that lists config resources without types can only list client metrics', () =>
  withBroker(async (broker, admin) => {
    broker.highestVersions.set(listConfigResources.key, 0);
    const configResources = [{ resourceName: 'm' }];
    broker.serve(listConfigResources, () => ({ errorCode: 0, configResources }));
    assert.deepEqual(await admin.listConfigResources(['client-metrics']), [{ type: 'client-metrics', name: 'm' }]);
    await assert.rejects(admin.listConfigResources(), { code: 'UNSUPPORTED_VERSION' });
    await assert.rejects(admin.listConfigResources(['topic']), { code: 'UNSUPPORTED_VERSION' });
  }));

test('non-Sluice brokers do not return client metrics', () =>
  withBroker(async (broker) => {
    await using cluster = new Cluster({ bootstrapServers: broker.address });
    assert.equal(await clientMetrics(cluster, ['m']), undefined);
  }));

test('reads client metrics with SluiceQuery, and rejects if the permission is missing', () =>
  withBroker(async (broker) => {
    await using cluster = new Cluster({ bootstrapServers: broker.address });
    const client = { instanceId: 'i', address: 'a', software: null, version: null, measuredAt: -1, values: [7] };
    broker.serve(sluiceQuery, () => ({ clients: [{ ...client, clientId: 'shop' }] }));
    const clients = await clientMetrics(cluster, ['m']);
    assert.deepEqual(
      clients?.map((each) => [each.clientId, each.metrics.get('m')]),
      [['shop', 7]],
    );
    broker.serve(sluiceQuery, () => ({ errorCode: ErrorCode.CLUSTER_AUTHORIZATION_FAILED }));
    await assert.rejects(clientMetrics(cluster, ['m']), { code: 'CLUSTER_AUTHORIZATION_FAILED' });
  }));

function shareMember(memberId: string) {
  return {
    memberId,
    memberEpoch: 1,
    clientId: 'worker',
    clientHost: '/127.0.0.1',
    subscribedTopicNames: ['orders'],
    assignment: {
      topicPartitions: [{ topicId: 'AAAAAAAAAAAAAAAAAAAAAA', topicName: 'orders', partitions: [0] }],
    },
  };
}

test('describes a share group with its start offsets, and rejects groups of an unknown type', () =>
  withBroker(async (broker, admin) => {
    const notFound = { errorCode: ErrorCode.GROUP_ID_NOT_FOUND, errorMessage: 'Group is not a classic group.' };
    const none = { groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] };
    broker.topics = [{ name: 'orders', leaders: [1] }];
    broker.serve(findCoordinator, ({ coordinatorKeys }) => ({
      errorMessage: null,
      host: '',
      coordinators: coordinatorKeys.map((key) => ({
        key,
        nodeId: 1,
        host: '127.0.0.1',
        port: broker.port,
        errorCode: 0,
        errorMessage: null,
      })),
    }));
    broker.serve(consumerGroupDescribe, ({ groupIds }) => ({
      groups: groupIds.map((groupId) => ({ ...none, ...notFound, groupId })),
    }));
    broker.serve(describeGroups, ({ groups }) => ({
      groups: groups.map((groupId) => ({
        ...notFound,
        groupId,
        groupState: 'Dead',
        protocolType: '',
        protocolData: '',
        members: [],
      })),
    }));
    broker.serve(shareGroupDescribe, ({ groupIds }) => ({
      groups: groupIds.map((groupId) =>
        groupId === 'shared'
          ? { ...none, errorCode: 0, groupId, groupState: 'Stable', members: ['a', 'b'].map(shareMember) }
          : { ...none, ...notFound, groupId },
      ),
    }));
    broker.serve(describeShareGroupOffsets, () => ({
      groups: [
        {
          groupId: 'shared',
          errorCode: 0,
          topics: [
            {
              topicName: 'orders',
              topicId: 'AAAAAAAAAAAAAAAAAAAAAA',
              partitions: [{ partitionIndex: 0, startOffset: 3, leaderEpoch: 0, errorCode: 0 }],
            },
          ],
        },
      ],
    }));
    broker.serve(listOffsets, () => ({
      topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, errorCode: 0, offset: 10, timestamp: -1 }] }],
    }));
    broker.serve(listGroups, () => ({
      errorCode: 0,
      groups: [{ groupId: 'flow', protocolType: 'future', groupState: 'Stable', groupType: 'future' }],
    }));
    const described = await admin.describeGroup('shared');
    assert.deepEqual([described.type, described.state, described.members.length], ['share', 'Stable', 2]);
    const lag = await admin.groupLag(described);
    assert.deepEqual(lag, [{ topic: 'orders', partition: 0, current: 3n, end: 10n, lag: 7, member: undefined }]);
    await assert.rejects(admin.describeGroup('flow'), /it is a future group/);
    await assert.rejects(admin.describeGroup('none'), { code: 'GROUP_ID_NOT_FOUND' });
  }));
