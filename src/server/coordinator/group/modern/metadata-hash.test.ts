import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyImage, type MetadataImage } from '../../../metadata/image.ts';
import { applyRecords } from '../../../metadata/image-builder.ts';
import { newRecord } from '../../../metadata/records.ts';
import { metadataHash, topicHash } from './metadata-hash.ts';

/** The topic id with the longs 0x0102030405060708 and -5. */
const TOPIC_ID = Buffer.from('0102030405060708fffffffffffffffb', 'hex').toString('base64url');
/**
 * The hash that Kafka 4.4 (hash4j 0.22) computes for topic `orders` with three partitions on racks r0x, r1x and r2x.
 */
const KNOWN = -2202071225416699536n;

function imageWith(racks: readonly string[]): MetadataImage {
  const brokers = racks.map((rack, brokerId) =>
    newRecord('registerBroker', {
      brokerId,
      brokerEpoch: 0,
      incarnationId: 'AAAAAAAAAAAAAAAAAAAAEA',
      endPoints: [],
      features: [],
      rack,
      fenced: false,
      inControlledShutdown: false,
      logDirs: [],
    }),
  );
  const partitions = racks.map((_, partitionId) =>
    newRecord('partition', {
      partitionId,
      topicId: TOPIC_ID,
      replicas: [partitionId],
      isr: [partitionId],
      addingReplicas: [],
      removingReplicas: [],
      leader: partitionId,
      directories: ['AAAAAAAAAAAAAAAAAAAAAQ'],
    }),
  );
  const records = [...brokers, newRecord('topic', { name: 'orders', topicId: TOPIC_ID }), ...partitions];
  return applyRecords(emptyImage('cluster'), records, 0, 1).image;
}

test('the hash of a topic is the same as in Kafka', () => {
  const image = imageWith(['r0x', 'r1x', 'r2x']);
  assert.equal(topicHash(image.topics.byName.get('orders')!, image), KNOWN);
});

test('the hash of a group without existing topics is zero', () => {
  assert.equal(metadataHash([], imageWith(['r'])), 0n);
  assert.equal(metadataHash(['none'], imageWith(['r'])), 0n);
});

test('the hash depends on racks but not on the order of topics', () => {
  const image = imageWith(['r0x', 'r1x', 'r2x']);
  assert.notEqual(metadataHash(['orders'], image), metadataHash(['orders'], imageWith(['r0x', 'r1x', 'r3x'])));
  assert.equal(metadataHash(['orders', 'none'], image), metadataHash(['none', 'orders'], image));
});
