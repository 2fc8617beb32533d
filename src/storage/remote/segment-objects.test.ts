import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../base/clock.ts';
import { seededRandom } from '../../base/random.ts';
import { SimulatedDisk } from '../../base/simulated-disk.test-support.ts';
import { SimulatedBucket } from '../../object-store/simulated-object-store.test-support.ts';
import { encodeEpochs } from '../directories/checkpoint-file.ts';
import { encodeSnapshot } from '../producers/producer-snapshot.ts';
import { decodeManifest, encodeManifest, INDEX_KINDS, type SegmentIndexes } from './manifest.ts';
import { objectName, parseObjectName } from './object-names.ts';
import { type RemoteSegment, RemoteSegmentState } from './remote-segment.ts';
import {
  deleteSegmentObjects,
  hasSegmentObjects,
  loadIndex,
  loadManifest,
  loadStateAfter,
  uploadSegment,
} from './segment-objects.ts';

const NAME = {
  topic: 'a-b.c',
  topicId: 'ckhF3xLEQs-Td6aJf9KTaQ',
  partition: 3,
  startOffset: 20,
  segmentId: 'q-qqqqqqSqqqqqqqqqq_qg',
};
const SEGMENT: RemoteSegment = {
  ...NAME,
  endOffset: 29,
  maxTimestampMs: 1000,
  brokerId: 1,
  eventTimestampMs: 2000,
  leaderEpochs: [{ epoch: 2, startOffset: 20 }],
  sizeBytes: 7,
  customMetadata: null,
  isTransactionIndexEmpty: true,
  state: RemoteSegmentState.COPY_SEGMENT_FINISHED,
};
const EPOCHS = [
  { epoch: 0, startOffset: 0 },
  { epoch: 2, startOffset: 15 },
];
const INDEXES: SegmentIndexes = {
  offset: Buffer.alloc(0),
  timestamp: Buffer.alloc(12, 1),
  producerSnapshot: encodeSnapshot(new Map()),
  leaderEpoch: encodeEpochs(EPOCHS),
  transaction: null,
};

async function uploaded(indexes = INDEXES) {
  const bucket = new SimulatedBucket(systemClock);
  const store = bucket.open();
  const file = new SimulatedDisk({ random: seededRandom(1) }).boot().open('/segment');
  file.writeSync([Buffer.from('batches')], 0);
  await uploadSegment(store, SEGMENT, { file, indexes });
  return { bucket, store };
}

test('the name of an object is parsed although topics and ids contain dashes', () => {
  const key = objectName(SEGMENT, 'log');
  assert.equal(key, 'a-b.c-ckhF3xLEQs-Td6aJf9KTaQ/3/00000000000000000020-q-qqqqqqSqqqqqqqqqq_qg.log');
  assert.deepEqual(parseObjectName(key), { ...NAME, kind: 'log' });
  for (const other of [`x/${key}`, `${key}.tmp`, key.replace('/3/', '/03/'), key.replace('/00', '/99')]) {
    assert.equal(parseObjectName(other), undefined, other);
  }
});

test('an uploaded segment is read back whole, and deleted whole', async () => {
  const { bucket, store } = await uploaded();
  const manifest = await loadManifest(store, NAME);
  assert.deepEqual(manifest.segment, SEGMENT);
  for (const kind of INDEX_KINDS)
    assert.deepEqual(await loadIndex(store, manifest, kind), INDEXES[kind] ?? Buffer.of());
  assert.deepEqual(await loadStateAfter(store, SEGMENT), { epochs: EPOCHS, producers: [] });
  assert.equal(await hasSegmentObjects(store, SEGMENT), true);
  assert.equal(await hasSegmentObjects(store, { ...SEGMENT, sizeBytes: 8 }), false);
  await deleteSegmentObjects(store, NAME);
  assert.equal(bucket.objects.size, 0);
  assert.equal(await hasSegmentObjects(store, SEGMENT), false);
});

test('a changed index, and leader epochs that do not reach the segment, are refused', async () => {
  const { bucket, store } = await uploaded({ ...INDEXES, leaderEpoch: Buffer.of() });
  await assert.rejects(loadStateAfter(store, SEGMENT), { code: 'OBJECT_DAMAGED', message: /leader epochs/ });
  bucket.corrupt(objectName(NAME, 'indexes'), 3);
  await assert.rejects(loadIndex(store, await loadManifest(store, NAME), 'timestamp'), { code: 'OBJECT_DAMAGED' });
});

test('a manifest with compression, encryption or an invalid field is refused by name', () => {
  const text = encodeManifest(SEGMENT, INDEXES).toString();
  for (const [from, to, code, message] of [
    ['"compression":false', '"compression":true', 'UNSUPPORTED_REMOTE_SEGMENT', /rsm.config.compression.enabled/],
    ['"version"', '"encryption":{},"version"', 'UNSUPPORTED_REMOTE_SEGMENT', /rsm.config.encryption.enabled/],
    ['"size":12', '"size":1e12', 'OBJECT_DAMAGED', /segmentIndexes.timestamp.size/],
    ['"endOffset":29', '"endOffset":19', 'OBJECT_DAMAGED', /endOffset/],
    ['{"2":20}', '{}', 'OBJECT_DAMAGED', /segmentLeaderEpochs/],
    [text, 'null', 'OBJECT_DAMAGED', /version/],
    [text, '{', 'OBJECT_DAMAGED', /not JSON/],
  ] as const) {
    assert.throws(() => decodeManifest(NAME, Buffer.from(text.replace(from, to))), { code, message });
  }
});
