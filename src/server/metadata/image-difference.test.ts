import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../common/base/random-tests.test-support.ts';
import { changedPartitions, type MetadataDelta } from './delta.ts';
import { emptyImage, type MetadataImage } from './image.ts';
import { applyRecords } from './image-builder.ts';
import { imageDifference } from './image-difference.ts';
import { recordsOf } from './image-records.ts';
import { type MetadataRecord, newRecord } from './records.ts';

const ids = ['AAAAAAAAAAAAAAAAAAAACQ', 'AAAAAAAAAAAAAAAAAAAACg', 'AAAAAAAAAAAAAAAAAAAACw'];

/** A random change that is valid for the image, or none. */
function change(image: MetadataImage, kind: number, which: number): MetadataRecord[] {
  const topicId = ids[which]!;
  const topic = image.topics.byId.get(topicId);
  if (kind === 0 && topic === undefined) {
    const partition = {
      topicId,
      partitionId: 0,
      replicas: [1],
      isr: [1],
      leader: 1,
      leaderEpoch: 0,
      partitionEpoch: 0,
    };
    const lists = { addingReplicas: [], removingReplicas: [], directories: [] };
    return [newRecord('topic', { name: `t${which}`, topicId }), newRecord('partition', { ...partition, ...lists })];
  }
  if (kind === 1 && topic !== undefined) return [newRecord('removeTopic', { topicId })];
  if (kind === 2 && topic !== undefined)
    return [newRecord('partitionChange', { topicId, partitionId: 0, leader: which })];
  if (kind === 3) {
    return [newRecord('config', { resourceType: 4, resourceName: `${which}`, name: 'a', value: `${image.offset}` })];
  }
  if (kind === 4) return [newRecord('featureLevel', { name: `f${which}`, featureLevel: image.offset + 2 })];
  return [];
}

/** The names and ids in a delta. */
function names(delta: MetadataDelta) {
  return {
    created: delta.createdTopics.map(({ name, id }) => `${name} ${id}`).sort(),
    deleted: delta.deletedTopics.map(({ name, id }) => `${name} ${id}`).sort(),
    changed: delta.changedTopics.flatMap((topic) =>
      [...changedPartitions(topic)].map(({ partition, now }) => `${topic.topic.name}-${partition} ${now.leaderEpoch}`),
    ),
    configs: delta.changedConfigs.map(({ resourceType, resourceName }) => `${resourceType} ${resourceName}`).sort(),
    features: delta.featuresChanged,
  };
}

test('the delta to a loaded snapshot contains everything that changed', async () => {
  const steps = fc.array(fc.tuple(fc.nat(4), fc.nat(2)), { maxLength: 20 });
  await fc.assert(
    fc.property(steps, steps, (before, between) => {
      const walk = (from: MetadataImage, kinds: readonly (readonly [number, number])[]): MetadataImage => {
        let image = from;
        for (const [kind, which] of kinds) {
          image = applyRecords(image, change(image, kind, which), image.offset + 1, 1).image;
        }
        return image;
      };
      const from = walk(emptyImage('c'), before);
      const to = walk(from, between);
      // An image from a snapshot is equal but shares no objects.
      const copy = applyRecords(emptyImage('c'), [...recordsOf(to)], to.offset, 1).image;
      assert.deepEqual(names(imageDifference(from, copy)), names(imageDifference(from, to)));
      assert.deepEqual(names(imageDifference(to, copy)), names(imageDifference(to, to)));
      const { created, deleted } = names(imageDifference(from, to));
      assert.deepEqual(
        created,
        [...to.topics.byId.values()]
          .filter(({ id }) => !from.topics.byId.has(id))
          .map(({ name, id }) => `${name} ${id}`)
          .sort(),
      );
      for (const gone of deleted) assert.ok(!to.topics.byId.has(gone.split(' ')[1]!));
    }),
  );
});

test('an image does not differ from itself', () => {
  const { image } = applyRecords(emptyImage('c'), change(emptyImage('c'), 0, 1), 1, 1);
  assert.deepEqual(names(imageDifference(image, image)), {
    created: [],
    deleted: [],
    changed: [],
    configs: [],
    features: false,
  });
});
