import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { configsOf, RESOURCE_TYPE } from '../metadata/image.ts';
import { newRecord } from '../metadata/records.ts';
import { incrementalAlterConfigs } from './configs.ts';
import { updateFeatures } from './features.ts';
import { after, config, type ImageSpec, imageOf, partitionOf, TOPIC, TOPIC_ID } from './image.test-support.ts';
import { SUPPORTED_FEATURES, supportedFeatures } from './registration.ts';

const SPEC: ImageSpec = {
  brokers: [1, 2, 3],
  minInSync: 2,
  eligibleLeaders: true,
  partitions: [{ replicas: [1, 2, 3], isr: [1], eligibleLeaderReplicas: [2, 3] }],
};

function alter(resourceType: number, resourceName: string, value: string | null, validateOnly = false) {
  const configs = [{ name: 'min.insync.replicas', configOperation: value === null ? 1 : 0, value }];
  const request = { resources: [{ resourceType, resourceName, configs }], validateOnly };
  const image = imageOf(SPEC);
  const { records, result } = incrementalAlterConfigs(image, request, config);
  return { image: after(image, records), code: result.responses[0]!.errorCode };
}

test('a change of min.insync.replicas clears the eligible leader replicas', () => {
  const ofTopic = alter(RESOURCE_TYPE.TOPIC, TOPIC, '3');
  assert.equal(ofTopic.code, ErrorCode.NONE);
  assert.equal(partitionOf(ofTopic.image).partitionEpoch, partitionOf(imageOf(SPEC)).partitionEpoch + 1);
  assert.deepEqual(partitionOf(ofTopic.image).eligibleLeaderReplicas, []);
  assert.deepEqual(partitionOf(alter(RESOURCE_TYPE.BROKER, '', '3').image).eligibleLeaderReplicas, []);
  assert.deepEqual(partitionOf(alter(RESOURCE_TYPE.TOPIC, TOPIC, '3', true).image).eligibleLeaderReplicas, [2, 3]);
});

test('a partition without a leader keeps its eligible leader replicas if min.insync.replicas changes', () => {
  const image = imageOf({
    ...SPEC,
    partitions: [{ replicas: [1, 2, 3], leader: -1, isr: [], eligibleLeaderReplicas: [2] }],
  });
  const configs = [{ name: 'min.insync.replicas', configOperation: 0, value: '3' }];
  const request = {
    resources: [{ resourceType: RESOURCE_TYPE.BROKER, resourceName: '', configs }],
    validateOnly: false,
  };
  const { records } = incrementalAlterConfigs(image, request, config);
  assert.deepEqual(partitionOf(after(image, records)).eligibleLeaderReplicas, [2]);
});

test('the cluster default of min.insync.replicas cannot be removed', () => {
  assert.equal(alter(RESOURCE_TYPE.BROKER, '', null).code, ErrorCode.INVALID_CONFIG);
});

test('enabling ELR sets a cluster-wide min.insync.replicas', () => {
  const { eligibleLeaders: _, ...without } = SPEC;
  let image = imageOf(without);
  const brokers = [...image.brokers].map(([id, broker]) => [id, { ...broker, features: SUPPORTED_FEATURES }] as const);
  image = { ...image, brokers: new Map(brokers) };
  const featureUpdates = [
    { feature: 'eligible.leader.replicas.version', maxVersionLevel: 1, allowDowngrade: false, upgradeType: 1 },
  ];
  const { records, result } = updateFeatures(image, { timeoutMs: 1, featureUpdates, validateOnly: false }, 1, config);
  assert.equal(result.errorCode, ErrorCode.NONE);
  image = after(image, records);
  assert.equal(image.features.get('eligible.leader.replicas.version'), 1);
  assert.equal(configsOf(image, RESOURCE_TYPE.BROKER, '').get('min.insync.replicas'), '1');
});

test('a ClearElrRecord raises the partition epoch only if an Apache Kafka controller is registered', () => {
  const image = imageOf(SPEC);
  const own = supportedFeatures(image);
  const raise = (...controllers: (typeof own)[]): number => {
    const records = controllers.map((features, controllerId) =>
      newRecord('registerController', {
        controllerId,
        incarnationId: TOPIC_ID,
        zkMigrationReady: false,
        endPoints: [],
        features,
      }),
    );
    const cleared = after(image, [...records, newRecord('clearElr', { topicName: '' })]);
    return partitionOf(cleared).partitionEpoch - partitionOf(image).partitionEpoch;
  };
  assert.deepEqual([raise(), raise(own), raise(own, own.toReversed())], [0, 0, 1]);
});
