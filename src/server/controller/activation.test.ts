import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { loadBrokerConfig } from '../config/load-broker-config.ts';
import { MIN_IN_SYNC } from '../config/min-isr.ts';
import { type MetadataImage, NO_LEADER, RESOURCE_TYPE } from '../metadata/image.ts';
import { newRecord } from '../metadata/records.ts';
import { activationRecords } from './activation.ts';
import { withCluster } from './controller.test-support.ts';
import { leaderlessRecords } from './elections.ts';
import { minInSyncByNode } from './eligible-leaders.ts';
import { after, config, type ImageSpec, imageOf, partitionOf, TOPIC } from './image.test-support.ts';
import { clusterMinInSync, ELR_FEATURE, partitionRules } from './partition-rules.ts';
import { PendingImage } from './pending-image.ts';

const TWO = loadBrokerConfig({ overrides: { [MIN_IN_SYNC]: '2' } });
const SHRUNK = { replicas: [1, 2], isr: [1], eligibleLeaderReplicas: [2] };

const setFor = (resourceName: string, value: string) =>
  newRecord('config', { resourceType: RESOURCE_TYPE.BROKER, resourceName, name: MIN_IN_SYNC, value });

/** As `kafka-storage` leaves it: with eligible leader replicas, but no stored value. */
function formatted(spec: Partial<ImageSpec> = {}): MetadataImage {
  const unset = { resourceType: RESOURCE_TYPE.TOPIC, resourceName: TOPIC, name: MIN_IN_SYNC, value: null };
  return after(imageOf({ brokers: [1, 2], eligibleLeaders: true, ...spec }), [newRecord('config', unset)]);
}

const activated = (image: MetadataImage, file = TWO) => after(image, activationRecords(image, file));

describe('controller activation', () => {
  it('stores its min.insync.replicas once, if the cluster has eligible leader replicas', () => {
    assert.equal(clusterMinInSync(activated(formatted({ brokers: [] }), config)), 1);
    assert.equal(clusterMinInSync(activated(formatted())), 2);
    assert.deepEqual(activationRecords(after(formatted({ partitions: [SHRUNK] }), [setFor('', '3')]), TWO), []);
    assert.deepEqual(activationRecords(formatted({ eligibleLeaders: false }), TWO), []);
  });

  it('does not override the min.insync.replicas of existing brokers with the default', () => {
    assert.deepEqual(activationRecords(formatted(), config), []);
    const image = activated(after(formatted(), [setFor('1', '2'), setFor('77', '3')]), config);
    assert.deepEqual([clusterMinInSync(image), minInSyncByNode(image).size], [3, 0]);
  });

  it('clears the ELR except for the last known leader, unless the topic overrides min.insync.replicas', () => {
    const offline = { replicas: [1, 2], isr: [], eligibleLeaderReplicas: [1, 2], lastKnownElr: [1] };
    const image = activated(formatted({ fenced: [1], partitions: [SHRUNK, offline] }));
    assert.deepEqual(partitionOf(image, 0).eligibleLeaderReplicas, []);
    assert.deepEqual(partitionOf(image, 1).eligibleLeaderReplicas, [1]);
    assert.equal(partitionOf(after(image, leaderlessRecords(image, TWO)), 1).leader, NO_LEADER);
    const own = activated(imageOf({ brokers: [1, 2], eligibleLeaders: true, minInSync: 2, partitions: [SHRUNK] }));
    assert.deepEqual(partitionOf(own).eligibleLeaderReplicas, [2]);
  });

  it('runs before the first controller operation, even after a failed write', async () => {
    const quorum = {
      image: () => formatted(),
      isActiveController: () => true,
      append: () => Promise.reject(new Error('full')),
    };
    const pending = new PendingImage(quorum, (image) => activationRecords(image, TWO));
    const seen: unknown[] = [];
    const decide = (image: MetadataImage) => ({ records: [], result: seen.push(clusterMinInSync(image)) });
    await assert.rejects(pending.run(decide), /full/);
    await assert.rejects(pending.run(decide), /full/);
    assert.deepEqual(seen, [2, 2]);
  });

  it('is repeated when the node becomes the controller again', () =>
    withCluster(
      async ({ quorum, controller, addBroker }) => {
        controller.roleChanged(false);
        await quorum.append([newRecord('featureLevel', { name: ELR_FEATURE, featureLevel: 1 })]);
        assert.equal(clusterMinInSync(quorum.image()), undefined);
        controller.roleChanged(true);
        await addBroker(2).finally(() => controller.close());
        assert.equal(clusterMinInSync(quorum.image()), 2);
      },
      { config: { [MIN_IN_SYNC]: '2' } },
    ));

  it('applies the stored min.insync.replicas even before it is committed', () => {
    const image = after(formatted({ partitions: [SHRUNK] }), [setFor('', '1')]);
    assert.equal(partitionRules(image, image.topics.byName.get(TOPIC)!, TWO).minIsr, 1);
  });
});
