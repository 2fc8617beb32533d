import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { MIN_IN_SYNC } from '../config/min-isr.ts';
import { type MetadataImage, RESOURCE_TYPE } from '../metadata/image.ts';
import { newRecord } from '../metadata/records.ts';
import { electionRecords } from './elections.ts';
import { after, config, imageOf, type PartitionSpec, partitionOf, TOPIC } from './image.test-support.ts';
import { minIsrFeatures } from './min-isr-feature.ts';
import { partitionRules } from './partition-rules.ts';

const OPTED_OUT = loadBrokerConfig({ overrides: { [MIN_IN_SYNC]: '1' } });
const TWO_OF_THREE = { replicas: [1, 2, 3], isr: [1, 2] };

const setting = (resourceType: number, resourceName: string, value: string | null) =>
  newRecord('config', { resourceType, resourceName, name: MIN_IN_SYNC, value });

function registration(image: MetadataImage, brokerId: number, file = config) {
  const { epoch: brokerEpoch, incarnationId, logDirs } = image.brokers.get(brokerId)!;
  const features = minIsrFeatures(file);
  return newRecord('registerBroker', { brokerId, brokerEpoch, incarnationId, logDirs, features, fenced: false });
}

/** Four brokers that derive the minimum, and the cluster-wide 1 that a new cluster stores. */
function cluster(...partitions: PartitionSpec[]): MetadataImage {
  const image = imageOf({ brokers: [1, 2, 3, 4], eligibleLeaders: true, partitions });
  return after(image, [
    setting(RESOURCE_TYPE.TOPIC, TOPIC, null),
    setting(RESOURCE_TYPE.BROKER, '', '1'),
    ...image.brokers.keys().map((id) => registration(image, id)),
  ]);
}

const without = (image: MetadataImage, removed: number) => after(image, electionRecords(image, { removed }, config));
const eligible = (image: MetadataImage) =>
  image.topics.byName.get(TOPIC)!.partitions.map((each) => each.eligibleLeaderReplicas);

test("the controller derives each partition's minimum from its own replicas, without those being added", () => {
  const image = cluster(
    { replicas: [1, 2] },
    TWO_OF_THREE,
    { ...TWO_OF_THREE, addingReplicas: [3] },
    { replicas: [1, 2, 4, 3], isr: [1, 2], addingReplicas: [4], removingReplicas: [3] },
  );
  assert.deepEqual(eligible(without(image, 2)), [[], [2], [], [2]]);
});

test('the controller assumes 1 while any registered broker does not advertise the derived minimum', () => {
  const image = cluster(TWO_OF_THREE);
  assert.deepEqual(eligible(without(after(image, [registration(image, 4, OPTED_OUT)]), 2)), [[]]);
});

test('a leader that returns without the derived minimum is elected without eligible leader replicas', () => {
  const offline = cluster({ replicas: [1, 2, 3], leader: -1, isr: [], eligibleLeaderReplicas: [1, 2] });
  for (const [file, expected] of [
    [config, [2]],
    [OPTED_OUT, []],
  ] as const) {
    const registered = after(offline, [registration(offline, 1, file)]);
    const elected = partitionOf(after(registered, electionRecords(registered, { added: 1 }, config)));
    assert.deepEqual([elected.leader, elected.eligibleLeaderReplicas], [1, expected]);
  }
});

test("a topic's value and a cluster-wide value above 1 replace the derived minimum, but the controller's file does not", () => {
  const minIsr = (records, file = config) => {
    const image = after(cluster(TWO_OF_THREE), records);
    return partitionRules(image, image.topics.byName.get(TOPIC)!, file).minIsr;
  };
  assert.equal(minIsr([setting(RESOURCE_TYPE.TOPIC, TOPIC, '1')]), 1);
  assert.equal(minIsr([setting(RESOURCE_TYPE.BROKER, '', '3')]), 3);
  assert.equal(minIsr([setting(RESOURCE_TYPE.BROKER, '', '1')], OPTED_OUT), 'derived');
});
