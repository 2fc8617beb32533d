import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { SimulatedBucket } from '../../object-store/simulated-object-store.test-support.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { encodeEpochs } from '../base/checkpoint-file.ts';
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
  recordedPrefix,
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

test('an object name is parsed even if the topic name and IDs contain dashes', () => {
  const key = objectName(SEGMENT, 'log');
  assert.equal(key, 'a-b.c-ckhF3xLEQs-Td6aJf9KTaQ/3/00000000000000000020-q-qqqqqqSqqqqqqqqqq_qg.log');
  assert.deepEqual(parseObjectName(key), { ...NAME, kind: 'log' });
  for (const other of [`x/${key}`, `${key}.tmp`, key.replace('/3/', '/03/'), key.replace('/00', '/99')]) {
    assert.equal(parseObjectName(other), undefined, other);
  }
});

test('an uploaded segment can be read back and deleted in full', async () => {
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

test('a modified index, and leader epochs that do not reach the segment, are rejected', async () => {
  const { bucket, store } = await uploaded({ ...INDEXES, leaderEpoch: Buffer.of() });
  await assert.rejects(loadStateAfter(store, SEGMENT), { code: 'OBJECT_DAMAGED', message: /leader epoch history/ });
  bucket.corrupt(objectName(NAME, 'indexes'), 3);
  await assert.rejects(loadIndex(store, await loadManifest(store, NAME), 'timestamp'), { code: 'OBJECT_DAMAGED' });
});

test("a manifest with compression, encryption or an invalid field is rejected with the field's name", () => {
  const text = encodeManifest(SEGMENT, INDEXES).toString();
  for (const [from, to, code, message] of [
    ['"compression":false', '"compression":true', 'UNSUPPORTED_REMOTE_SEGMENT', /rsm.config.compression.enabled/],
    ['"version"', '"encryption":{},"version"', 'UNSUPPORTED_REMOTE_SEGMENT', /rsm.config.encryption.enabled/],
    ['"size":12', '"size":1e12', 'OBJECT_DAMAGED', /segmentIndexes.timestamp.size/],
    ['"endOffset":29', '"endOffset":19', 'OBJECT_DAMAGED', /endOffset/],
    ['{"2":20}', '{}', 'OBJECT_DAMAGED', /segmentLeaderEpochs/],
    [text, 'null', 'OBJECT_DAMAGED', /version/],
    [text, '{', 'OBJECT_DAMAGED', /not valid JSON/],
  ] as const) {
    assert.throws(() => decodeManifest(NAME, Buffer.from(text.replace(from, to))), { code, message });
  }
});

/** The size 7, the prefix `old/` and the key `k`. */
const CUSTOM_METADATA = Buffer.from('0300010e0105056f6c642f0202026b', 'hex');

test("the error for a missing segment reports the prefix that Aiven's plugin uploaded it with", async () => {
  const store = new SimulatedBucket(systemClock).open();
  await assert.rejects(loadManifest(store, { ...SEGMENT, customMetadata: CUSTOM_METADATA }), {
    code: 'OBJECT_NOT_FOUND',
    message: /rsm.config.key.prefix=old\/$/,
  });
});

const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
function changed(bytes: Buffer, edits: readonly [number, number][]): Buffer {
  const copy = Buffer.from(bytes);
  for (const [at, value] of edits) copy[at % copy.length] = value;
  return copy;
}

test('arbitrary custom metadata yields either a prefix that it contains or none', async () => {
  await fc.assert(
    fc.property(changes, fc.nat(CUSTOM_METADATA.length), (edits, length) => {
      assert.ok((recordedPrefix(changed(CUSTOM_METADATA, edits).subarray(0, length)) ?? '').length <= length);
    }),
  );
});

test("every segment's object names parse, and a mutated name parses only if it is a valid segment name", async () => {
  const id = fc.stringMatching(/^[\w-]{22}$/);
  const names = fc.record({
    topic: fc.stringMatching(/^[\w.-]{1,249}$/),
    topicId: id,
    partition: fc.nat(),
    startOffset: fc.maxSafeNat(),
    segmentId: id,
    kind: fc.constantFrom('log', 'indexes', 'rsm-manifest'),
  });
  await fc.assert(
    fc.property(names, changes, (name, edits) => {
      const key = objectName(name, name.kind);
      assert.deepEqual(parseObjectName(key), { ...name });
      const other = changed(Buffer.from(key), edits).toString();
      const parsed = parseObjectName(other);
      if (parsed !== undefined) assert.equal(objectName(parsed, parsed.kind), other);
    }),
  );
});

test('a mutated manifest is either rejected with its object name or describes a valid segment', async () => {
  const whole = encodeManifest(SEGMENT, INDEXES);
  const values = [...whole.toString().matchAll(/(?<=:)[^,{}]+/g)];
  const withValue = fc.tuple(fc.constantFrom(...values), fc.json()).map(([{ index, 0: old }, value]) => {
    return Buffer.concat([whole.subarray(0, index), Buffer.from(value), whole.subarray(index + old.length)]);
  });
  const withBytes = changes.map((edits) => changed(whole, edits));
  await fc.assert(
    fc.property(fc.oneof(withValue, withBytes), (bytes) => {
      try {
        const { segment, indexes } = decodeManifest(NAME, bytes);
        const sizes = Object.values(indexes).flatMap(({ position, size }) => [position, size]);
        const numbers = [segment.endOffset - NAME.startOffset, segment.sizeBytes, segment.leaderEpochs.length - 1];
        assert.ok([...sizes, ...numbers].every((each) => Number.isSafeInteger(each) && each >= 0));
      } catch (error) {
        if (!(error instanceof SluiceError)) throw error;
        assert.match(error.code, /^(OBJECT_DAMAGED|UNSUPPORTED_REMOTE_SEGMENT)$/);
      }
    }),
  );
});
