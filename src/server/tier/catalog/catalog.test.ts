import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { eventually, until } from '../../../common/base/until.test-support.ts';
import { newUuid } from '../../../common/base/uuid.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { parsePartitionDirectory } from '../../storage/base/log-files.ts';
import { objectName, parseObjectName } from '../../storage/remote/object-names.ts';
import type { RemoteSegment, RemoteSegmentState } from '../../storage/remote/remote-segment.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { CatalogFile, DamagedCatalog } from './catalog-file.ts';
import { areMetadataRecords } from './check-records.ts';
import { findInLineage, isInLineage, sharedEndOffset } from './lineage.ts';
import { MemoryTopic, memoryCatalog } from './memory-catalog.test-support.ts';
import { decodeEvent, encodeAddition, encodeUpdate, metadataPartitionOf } from './metadata-records.ts';
import { unavailable } from './metadata-topic.ts';
import { PageCache } from './segment-page.ts';

const ORDERS = { topic: 'orders', topicId: '8vXk3u2_Rk6xq0Zr-9LmAw', partition: 3 };
const FILE = '/catalog/remote-segments-0.catalog';
const NOT_AVAILABLE = { code: 'REPLICA_NOT_AVAILABLE', retriable: true };
const random = seededRandom(1);

/** The bytes that Kafka 4.4's RemoteLogMetadataSerde writes. */
const KAFKA = {
  addition:
    '010000076f7264657273f2f5e4deedbf464eb1ab466bfbd2e60300000003007365676d656e742d69642d303030303100000000000000006400000000000000c7000000010000000000001388000000000000177003000000020000000000000064000000000400000000000000960000001000000001000101',
  update:
    '010100076f7264657273f2f5e4deedbf464eb1ab466bfbd2e60300000003007365676d656e742d69642d303030303100000000020000000000001b5802070100',
  partitionDeletion: '010200076f7264657273f2f5e4deedbf464eb1ab466bfbd2e6030000000300000000020000000000001f400200',
};

/** Maps each epoch to its start offset. */
const epochsOf = (starts: Record<number, number>) =>
  Object.entries(starts).map(([epoch, startOffset]) => ({ epoch: Number(epoch), startOffset }));
const batchOf = (value: Buffer) => buildBatch({ records: [{ key: null, value, timestamp: 0 }] });
const ranges = (segments: Iterable<RemoteSegment>) =>
  [...segments].map((each) => `${each.startOffset}-${each.endOffset}`);

function segmentOf(
  startOffset: number,
  endOffset: number,
  epochs: Record<number, number> = { 0: startOffset },
): RemoteSegment {
  return {
    ...ORDERS,
    segmentId: newUuid(random),
    startOffset,
    endOffset,
    maxTimestampMs: 5000,
    brokerId: 1,
    eventTimestampMs: 6000,
    leaderEpochs: epochsOf(epochs),
    sizeBytes: 4096,
    customMetadata: null,
    isTransactionIndexEmpty: true,
    state: 0,
  };
}

function setUp(t: TestContext) {
  const topic = new MemoryTopic();
  const disk = new SimulatedDisk({ random });
  const fileSystem = disk.boot();
  const write = (segment: RemoteSegment, ...states: RemoteSegmentState[]): RemoteSegment => {
    for (const state of states) {
      void topic.append(0, batchOf(state === 0 ? encodeAddition(segment) : encodeUpdate({ ...segment, state })));
    }
    return segment;
  };
  const fill = (count: number) =>
    Array.from({ length: count }, (_, at) => write(segmentOf(at * 10, at * 10 + 9), 0, 1));
  const open = async (directory = '/catalog') => {
    const cache = new PageCache(300);
    const catalog = memoryCatalog({ topic, fileSystem, directory, cache });
    t.after(() => catalog.close());
    const orders = catalog.follow(ORDERS);
    assert.throws(() => orders.totals(), NOT_AVAILABLE);
    await orders.catchUp();
    return { catalog, orders, cache };
  };
  return { topic, disk, fileSystem, write, fill, open };
}

test('if an upload is both abandoned and finished, the first metadata record wins', async (t) => {
  const { write, open } = setUp(t);
  const [late, early] = [write(segmentOf(0, 9), 0), write(segmentOf(10, 19), 0)];
  const { orders } = await open();
  write(early, 1);
  assert.deepEqual([await orders.abandon(early), await orders.abandon(late)], [false, true]);
  await assert.rejects(orders.update(late, 1), { code: 'INVALID_REQUEST' });
  write(late, 1);
  const { orders: other } = await open('/other');
  assert.deepEqual(
    [...other.segments()].map(({ state }) => state),
    [2, 1],
  );
});

test('only the first caller waits for a metadata partition that is offline or rejects writes', async (t) => {
  const topic = new MemoryTopic();
  let nowMs = 0;
  const catalog = memoryCatalog({ topic, clock: { ...systemClock, monotonicMs: () => nowMs } });
  t.after(() => catalog.close());
  const waits = t.mock.method(topic, 'untilNews');
  const orders = catalog.follow(ORDERS);
  // Until then, the catalog's own reader would add to the attempts.
  await until(() => waits.mock.callCount() > 0, 'the catalog waits for new records');
  const calls = { committedOffset: () => orders.catchUp(), append: () => orders.add(segmentOf(0, 9)) };
  for (const method of ['committedOffset', 'append', 'append'] as const) {
    const working = topic[method];
    const attemptsOf = async (): Promise<number> => {
      let attempts = 0;
      topic[method] = async (): Promise<never> => {
        attempts++;
        nowMs += 10_000;
        throw unavailable('it has no leader');
      };
      await assert.rejects(calls[method](), NOT_AVAILABLE);
      return attempts;
    };
    assert.deepEqual([await attemptsOf(), await attemptsOf()], [3, 1], method);
    Object.assign(topic, { [method]: working });
    await calls[method]();
  }
});

test('record encoding and partitioning match Apache Kafka', () => {
  const segment = { ...segmentOf(100, 199, { 2: 100, 4: 150 }), segmentId: 'c2VnbWVudC1pZC0wMDAwMQ' };
  const change = { brokerId: 2, eventTimestampMs: 7000, customMetadata: Buffer.of(7), state: 1 } as const;
  const update = { ...ORDERS, segmentId: segment.segmentId, ...change };
  assert.equal(encodeAddition(segment).toString('hex'), KAFKA.addition);
  assert.equal(encodeUpdate(update).toString('hex'), KAFKA.update);
  assert.deepEqual(
    Object.values(KAFKA).map((hex) => decodeEvent(Buffer.from(hex, 'hex'))),
    [
      { kind: 'addition', segment },
      { kind: 'update', update },
      { kind: 'partitionDeletion', partition: ORDERS, isFinished: true },
    ],
  );
  assert.deepEqual(
    Array.from({ length: 8 }, (_, partition) => metadataPartitionOf({ ...ORDERS, partition }, 50)),
    [18, 43, 6, 20, 44, 41, 32, 30],
  );
  for (const hex of Object.values(KAFKA)) {
    const value = Buffer.from(hex, 'hex');
    assert.ok(areMetadataRecords(batchOf(value)));
    for (let length = 0; length < value.length; length++)
      assert.ok(!areMetadataRecords(batchOf(value.subarray(0, length))));
  }
});

const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { minLength: 1, maxLength: 3 });
function changed(bytes: Buffer, edits: readonly [number, number][]): Buffer {
  const copy = Buffer.from(bytes);
  for (const [at, value] of edits) copy[at % copy.length] = value;
  return copy;
}

test('a segment with any timestamp round-trips, because producers may send nanoseconds', async () => {
  const timestamps = fc.bigInt(-1n, 2n ** 63n - 1n).map(Number);
  await fc.assert(
    fc.property(timestamps, fc.maxSafeNat(), fc.uint8Array(), (maxTimestampMs, offset, custom) => {
      const segment = { ...segmentOf(offset, offset), maxTimestampMs, customMetadata: Buffer.from(custom) };
      assert.deepEqual(decodeEvent(encodeAddition(segment)), { kind: 'addition', segment });
    }),
  );
});

test('a mutated record is either rejected or describes a segment with valid object names', async () => {
  const property = fc.property(fc.constantFrom(...Object.values(KAFKA)), changes, (hex, edits) => {
    const event = decodeEvent(changed(Buffer.from(hex, 'hex'), edits));
    if (event.kind !== 'addition') return;
    assert.equal(parseObjectName(objectName(event.segment, 'log'))?.topic, event.segment.topic);
    assert.ok(event.segment.sizeBytes >= 0 && Number.isSafeInteger(event.segment.endOffset));
  });
  await fc.assert(property, { numRuns: 2000 });
});

test('a mutated cache file returns either the original blocks or none', () => {
  const fileSystem = new SimulatedDisk({ random }).boot();
  const use = <T>(work: (file: CatalogFile) => Promise<T>) => {
    const file = new CatalogFile(fileSystem, '/file');
    return work(file).finally(() => file.close());
  };
  const content = fc.uint8Array({ minLength: 1 }).map((bytes) => Buffer.from(bytes));
  return fc.assert(
    fc.property(content, content, changes, async (page, root, edits) => {
      const block = await use(async (file) => {
        const appended = file.append(page);
        await file.commit(root);
        return appended;
      });
      fileSystem.replaceFile('/file', changed(fileSystem.readFile('/file'), edits));
      const read = await use(async (file) => [file.readRoot(), file.read(block)]).catch((error: unknown) => error);
      if (!(read instanceof DamagedCatalog)) assert.deepEqual(read, [root, page]);
    }),
  );
});

test('only a finished upload is found, and other brokers learn of it', async (t) => {
  const { open } = setUp(t);
  const [{ orders }, other] = [await open(), await open('/other')];
  let changes = 0;
  other.orders.onChange(() => changes++);
  const segment = segmentOf(0, 9);
  await orders.add(segment);
  assert.deepEqual([orders.find(5, 0), orders.unfinished()], [undefined, [segment]]);
  await orders.update(segment, 1);
  assert.equal(orders.find(5, 0)?.segmentId, segment.segmentId);
  await until(() => other.orders.totals().bytes === 4096);
  assert.ok(changes > 0);
  await assert.rejects(orders.update(segment, 3), { code: 'INVALID_REQUEST' });
  await other.orders.update(segment, 2);
  await orders.catchUp();
  await assert.rejects(orders.update(segment, 1), { code: 'INVALID_REQUEST' });
  for (const state of [2, 3, 3, 2] as const) await orders.update(segment, state);
  assert.deepEqual([...orders.segments()], []);
});

test('duplicate, late and invalid records have no effect, but a record from a later release stops the reader', async (t) => {
  const { open, write, topic } = setUp(t);
  write(segmentOf(0, 9), 0, 0, 1, 0, 1);
  write(segmentOf(10, 19), 0, 2, 1);
  write(segmentOf(20, 29), 1, 2, 3);
  await topic.append(0, batchOf(Buffer.from('hello')));
  const { orders, catalog } = await open();
  assert.deepEqual(
    [...orders.segments()].map(({ state }) => state),
    [1, 2],
  );
  assert.deepEqual(await catalog.ledPartitions(), [ORDERS]);
  await topic.append(0, batchOf(Buffer.of(1, 0, 1, 0)));
  assert.deepEqual(await catalog.ledPartitions(), []);
});

test('an unreadable metadata topic is reported as a problem until it is readable again', async (t) => {
  const topic = new MemoryTopic();
  const catalog = memoryCatalog({ topic });
  t.after(() => catalog.close());
  const { mock } = t.mock.method(topic, 'committedOffset', () => Promise.reject(new Error('broken')));
  catalog.follow(ORDERS);
  await until(() => [...catalog.problems()][0]?.failure.message === 'broken');
  mock.restore();
  await until(() => [...catalog.problems()].length === 0);
});

test('lookups follow the lineage after an unclean election', async (t) => {
  const { open, write } = setUp(t);
  write(segmentOf(0, 99), 0, 1);
  const old = write(segmentOf(100, 199, { 0: 100, 1: 180 }), 0, 1);
  const { orders } = await open();
  const lineage = { epochs: epochsOf({ 0: 0, 2: 150 }), logEndOffset: 300 };
  assert.equal(sharedEndOffset(old, lineage), 150);
  assert.equal(findInLineage(orders, lineage, 149)?.segmentId, old.segmentId);
  assert.equal(findInLineage(orders, lineage, 150), undefined);
  assert.deepEqual(orders.highestOffset(lineage), { offset: 99, epoch: 0 });
  write(segmentOf(90, 169, { 0: 90, 2: 150 }), 0, 1);
  await orders.catchUp();
  assert.equal(findInLineage(orders, lineage, 149)?.startOffset, 90);
  assert.deepEqual(orders.highestOffset(lineage), { offset: 169, epoch: 2 });
  assert.ok(!isInLineage(old, { epochs: epochsOf({ 0: 0, 1: 180 }), logEndOffset: 199 }));
  assert.ok(isInLineage(old, { epochs: epochsOf({ 1: 190 }), logEndOffset: 200 }));
});

test('compacted offsets before the first leader epoch resolve to their segment', async (t) => {
  const { open, write } = setUp(t);
  write(segmentOf(10, 99, { 3: 50 }), 0, 1);
  const { orders } = await open();
  const lineage = { epochs: epochsOf({ 3: 50 }), logEndOffset: 300 };
  assert.equal(findInLineage(orders, lineage, 10)?.endOffset, 99);
  assert.equal(findInLineage(orders, lineage, 9), undefined);
});

test('no partition directory can collide with a catalog file name', async (t) => {
  const { open, fill, fileSystem } = setUp(t);
  fill(1);
  await (await open()).catalog.close();
  assert.deepEqual(
    fileSystem.list('/catalog').map(({ name }) => parsePartitionDirectory(name)),
    [undefined],
  );
});

test('a segment search skips non-matching catalog pages, but never a matching segment or an offset gap', async (t) => {
  const { open, write } = setUp(t);
  const traits = (at: number) => ({ maxTimestampMs: at === 300 ? 9000 : at, isTransactionIndexEmpty: at !== 700 });
  for (let at = 0; at < 1200; at++)
    write({ ...segmentOf(at * 10, at * 10 + 9), ...traits(at) }, 0, at === 1000 ? 0 : 1);
  write({ ...segmentOf(1275, 2000), maxTimestampMs: 0 }, 0, 1);
  const { orders } = await open();
  const fromTime = (from: number, time: number) => orders.skip(from, ({ maxTimestamp }) => maxTimestamp >= time);
  assert.deepEqual([fromTime(5, 0), fromTime(5, 130), fromTime(5, 5000), fromTime(2600, 5000)], [5, 1280, 2560, 2600]);
  assert.equal(
    orders.skip(0, ({ mayHaveAborts }) => mayHaveAborts),
    6400,
  );
  assert.deepEqual([fromTime(0, 9001), fromTime(10_240, 9001)], [10_000, 12_000]);
});

test('the catalog matches a simple list model through random changes and restarts', async (t) => {
  const { open, write } = setUp(t);
  let expected: RemoteSegment[] = [];
  for (let round = 0; round < 6; round++) {
    for (let step = 0; step < 300; step++) {
      const start = random.below(5000);
      expected.push(write(segmentOf(start, start + random.below(200)), 0, 1));
      if (random.below(3) === 0) write(expected.splice(random.below(expected.length), 1)[0]!, 2, 3);
    }
    const { orders, catalog } = await open();
    expected = expected.sort(
      (left, right) => left.startOffset - right.startOffset || (left.segmentId < right.segmentId ? -1 : 1),
    );
    const at = random.below(5000);
    const later = expected.filter((each) => each.endOffset >= at).map((each) => ({ ...each, state: 1 }));
    assert.deepEqual([...orders.segments(at)], later);
    assert.equal(orders.covering(at).length, later.filter((each) => each.startOffset <= at).length);
    assert.equal(orders.totals().segments, expected.length);
    await catalog.close();
  }
});

test('segments can be deleted while they are listed', async (t) => {
  const { open, fill } = setUp(t);
  fill(140);
  const { orders } = await open();
  for (const segment of orders.segments()) for (const state of [2, 3] as const) await orders.update(segment, state);
  assert.deepEqual(orders.totals(), { segments: 0, bytes: 0 });
});

test('a restart reads only new records, and only the pages in use are kept in memory', async (t) => {
  const { open, fill, write, topic } = setUp(t);
  fill(2000);
  await (await open()).catalog.close();
  write(segmentOf(20_000, 20_009), 0, 1);
  topic.batchesRead = 0;
  const { orders, cache } = await open();
  assert.equal(topic.batchesRead, 2);
  assert.equal(orders.totals().segments, 2001);
  assert.equal(cache.segments, 0);
  assert.equal([...orders.segments()].length, 2001);
  assert.ok(cache.segments <= 300);
});

test('a corrupt cache file is rebuilt, and never yields a partial list of segments', async (t) => {
  const { open, fill, fileSystem } = setUp(t);
  fill(200);
  await (await open()).catalog.close();
  const whole = fileSystem.readFile(FILE);
  const flipped = (at: number) => Buffer.from(whole).fill(whole[at]! ^ 0xff, at, at + 1);
  const files = [0, 5, 12, 16, 100, whole.length - 5].map(flipped);
  for (const content of [...files, whole.subarray(0, 0), whole.subarray(0, 9), whole.subarray(0, -1)]) {
    fileSystem.replaceFile(FILE, content);
    const { orders, catalog } = await open();
    if (content === files[4]) {
      assert.throws(() => orders.find(0, 0), NOT_AVAILABLE);
      await until(() => orders.isLoaded);
    }
    assert.equal([...orders.segments()].length, 200);
    await catalog.close();
  }
});

test('the cache file is not used for another topic, or after the topic has lost records', async (t) => {
  const { open, fill, topic } = setUp(t);
  fill(3);
  for (const [index, change] of [{ epoch: 1 }, { topicId: newUuid(random) }].entries()) {
    await (await open()).catalog.close();
    Object.assign(topic, change, { batches: [] });
    const expected = fill(4 + index).map(({ segmentId }) => segmentId);
    const { orders, catalog } = await open();
    assert.deepEqual(
      [...orders.segments()].map(({ segmentId }) => segmentId),
      expected,
    );
    await catalog.close();
  }
});

test("a new broker copies another broker's cache file, and reads the topic if no copy is usable", async (t) => {
  const { open, fill, write, topic, fileSystem } = setUp(t);
  const kept = fill(300).length + 1;
  for (let count = 0; count < 500; count++) write(segmentOf(5000, 5009), 0, 1, 2, 3);
  await (await open()).catalog.close();
  write(segmentOf(6000, 6009), 0, 1);
  const whole = fileSystem.readFile(FILE);
  const serving = (file: Buffer) => ({ readFile: (_: number, at: number) => file.subarray(at, at + 5000) });
  const flipped = (at: number) => serving(Buffer.from(whole).fill(whole[at]! ^ 1, at, at + 1));
  const away = { readFile: () => assert.fail('away') };
  const useless = [away, serving(Buffer.of()), serving(whole.subarray(0, -1)), flipped(0), flipped(whole.length - 5)];
  const cases = [
    { readers: [...useless, serving(whole)], batchesRead: 2 },
    { readers: useless, batchesRead: topic.batches.length },
    { readers: [flipped(100)], batchesRead: 2 + topic.batches.length },
  ];
  for (const [index, { readers, batchesRead }] of cases.entries()) {
    Object.assign(topic, { readers, batchesRead: 0 });
    const { orders } = await open(`/new-${index}`);
    await eventually(async () => assert.equal([...orders.segments()].length, kept), { pauseMs: 1 });
    assert.equal(topic.batchesRead, batchesRead);
  }
});

test('a full disk does not stop the catalog', async (t) => {
  const { open, fill, disk } = setUp(t);
  disk.capacityBytes = 0;
  fill(2500);
  const { orders, catalog } = await open();
  assert.equal([...orders.segments()].length, 2500);
  await catalog.close();
});

test('the cache file does not grow with the number of checkpoints', async (t) => {
  const { open, fill, write, fileSystem } = setUp(t);
  fill(100);
  for (let round = 0; round < 150; round++) {
    write(segmentOf(1000, 1009), 0, 2, 3);
    const { orders, catalog } = await open();
    assert.equal(orders.find(995, 0)?.startOffset, 990);
    await catalog.close();
  }
  assert.ok(fileSystem.sizeOf(FILE)! < 1_100_000);
});

test('pruning the metadata topic keeps the records of live segments, and a broker that missed a deletion rebuilds its catalog', async (t) => {
  const { open, fill, write, topic } = setUp(t);
  const segments = fill(5);
  await (await open('/away')).catalog.close();
  const { catalog } = await open();
  for (const segment of segments.slice(0, 2)) write(segment, 2, 3);
  await catalog.prune();
  assert.equal(topic.start, 0);
  await catalog.prune();
  assert.equal(topic.start, 4);
  assert.deepEqual(ranges((await open('/new')).orders.segments()), ['20-29', '30-39', '40-49']);
  for (const segment of segments.slice(2)) write(segment, 2, 3);
  write(segmentOf(50, 59), 0, 1);
  await catalog.prune();
  await catalog.prune();
  assert.equal(topic.start, 20);
  assert.deepEqual(ranges((await open('/away')).orders.segments()), ['50-59']);
  await topic.append(0, batchOf(Buffer.from(KAFKA.partitionDeletion, 'hex')));
  await catalog.prune();
  await catalog.prune();
  assert.equal(topic.start, topic.batches.length - 1);
});
