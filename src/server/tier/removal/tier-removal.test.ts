/**
 * Tests what must be confirmed before objects are deleted from the bucket. The catalog, the log and the bucket are
 * real.
 */

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { emptyImage } from '../../metadata/image.ts';
import { SimulatedBucket } from '../../object-store/simulated-object-store.test-support.ts';
import type { ArchivedPartition } from '../../replication/partition-roles.ts';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import { testDependencies } from '../../storage/log/log.test-support.ts';
import { createLog } from '../../storage/recovery/open-log.ts';
import { objectName } from '../../storage/remote/object-names.ts';
import { descriptionName } from '../../storage/remote/partition-description.ts';
import { type RemoteSegment, RemoteSegmentState } from '../../storage/remote/remote-segment.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { memoryCatalog } from '../catalog/memory-catalog.test-support.ts';
import { TierCounters } from '../tier-stats.ts';
import { DeletedTopics } from './deleted-topics.ts';
import { KeptObjects } from './kept-objects.ts';
import { PartitionRemoval } from './partition-removal.ts';
import { type RemovalContext, withCatalog } from './removal-context.ts';

const PARTITION = { topic: 'events', topicId: 'b3RoZXItdG9waWMtaWQtMQ', partition: 0 };
const CLUSTER_ID = 'ours';
const START_OFFSET = 10;
const SEGMENT: RemoteSegment = {
  ...PARTITION,
  segmentId: 'c2VnbWVudC1udW1iZXItMQ',
  startOffset: 0,
  endOffset: START_OFFSET - 1,
  maxTimestampMs: 0,
  brokerId: 1,
  eventTimestampMs: 0,
  leaderEpochs: [{ epoch: 1, startOffset: 0 }],
  sizeBytes: 1,
  customMetadata: null,
  isTransactionIndexEmpty: true,
  state: RemoteSegmentState.COPY_SEGMENT_STARTED,
};

/** A bucket with one finished segment. Only the controller can block its deletion. */
async function withSegment(test: TestContext, { isConfirmed = true }) {
  const bucket = new SimulatedBucket(systemClock);
  const store = bucket.open();
  const catalog = memoryCatalog();
  test.after(() => catalog.close());
  const config = loadBrokerConfig({ overrides: { 'sluice.remote.storage.delete.delay.ms': '0' } });
  const confirm = async () => isConfirmed;
  const context: RemovalContext = {
    store,
    catalog,
    controller: { isLeader: confirm, isDeleted: confirm, isRegistered: confirm },
    counters: new TierCounters(),
    runningCopies: new Set(),
    kept: new KeptObjects({ store }, { rivalKey: undefined }),
    ownership: { mayRemove: () => true } as never,
    dependents: { need: async () => false, neededSegments: async () => () => false } as never,
    liveCopies: () => [],
    clock: systemClock,
    logger: silentLogger,
    config: () => config,
    image: () => emptyImage(CLUSTER_ID),
    hasDeleted: () => true,
    signal: new AbortController().signal,
  };
  await withCatalog(context, PARTITION, async (segments) => {
    await segments.add(SEGMENT);
    await segments.update(SEGMENT, RemoteSegmentState.COPY_SEGMENT_FINISHED);
  });
  const key = objectName(SEGMENT, 'log');
  await store.put(key, Buffer.from('x'));
  return { context, isRemoved: () => !bucket.objects.has(key) };
}

/** Runs one round on a leader whose log starts after the segment. */
async function removesOldSegment(test: TestContext, { isConfirmed = true, followerStart = START_OFFSET } = {}) {
  const { context, isRemoved } = await withSegment(test, { isConfirmed });
  const tier = { localRetentionMs: 1, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: -1, isCopyDisabled: false };
  const log = createLog(
    { ...PARTITION, directory: '/events-0', startOffset: START_OFFSET, config: { ...testLogConfig, tier } },
    testDependencies({ fileSystem: new SimulatedDisk({ random: seededRandom(1) }).boot() }),
  );
  log.hosting.listeners.writeStartOffset = async () => true;
  const leadership = { followers: [{ brokerId: 2, startOffset: followerStart }], inSync: { maximal: [1, 2] } };
  const partition = { ...PARTITION, log, isLeader: true, state: { leaderEpoch: 1 }, leadership };
  const removal = new PartitionRemoval(partition as unknown as ArchivedPartition, context, {
    originEpoch: 0,
    wasTiered: true,
  });
  await removal.inspect();
  await removal.removeObjects();
  removal.close();
  await log.close();
  return isRemoved();
}

/** Runs several rounds on a broker whose metadata says that the topic is deleted. */
async function removesDeletedTopic(test: TestContext, { isConfirmed = true, clusterId = CLUSTER_ID } = {}) {
  const { context, isRemoved } = await withSegment(test, { isConfirmed });
  const description = { version: 1, clusterId, partitions: 1, replicationFactor: 1, configs: {}, startOffset: 0 };
  await context.store.put(descriptionName(PARTITION), Buffer.from(JSON.stringify(description)));
  const deleted = new DeletedTopics(context);
  for (let round = 0; round < 4; round++) await deleted.remove(PARTITION);
  return isRemoved();
}

test('a segment below the start offset stays until all in-sync followers have that start offset', async (context) => {
  assert.equal(await removesOldSegment(context), true);
  assert.equal(await removesOldSegment(context, { followerStart: 0 }), false);
});

test('a leader deletes no remote segment unless the controller confirms its leadership', async (context) => {
  assert.equal(await removesOldSegment(context, { isConfirmed: false }), false);
});

test('the objects of a deleted topic stay until the controller confirms the deletion', async (context) => {
  assert.equal(await removesDeletedTopic(context), true);
  assert.equal(await removesDeletedTopic(context, { isConfirmed: false }), false);
});

test('the objects of a deleted topic stay if they belong to another cluster', async (context) => {
  assert.equal(await removesDeletedTopic(context, { clusterId: 'theirs' }), false);
});
