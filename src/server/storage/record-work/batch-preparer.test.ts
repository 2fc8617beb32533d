import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { BATCH_HEADER_BYTES } from '../../../common/records/batch.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CODECS, compress } from '../../../common/records/compression/codecs.ts';
import { withRecordBytes } from '../../../common/records/recompress.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { withSchedulers } from '../schedulers.ts';
import { BatchPreparer, MAX_GROWTH_BYTES } from './batch-preparer.ts';
import { isSurelyQuick, recordCostUs } from './record-cost.ts';

const config: LogConfig = { ...testLogConfig, compression: { codec: CODECS.none } };

/** Batches of zeros, for a topic that stores them uncompressed. */
function prepare(count: number, valueBytes: number, onLaterWork?: (workMs: number) => void) {
  const sent = buildBatch({
    codec: CODECS.gzip,
    records: [{ key: null, value: Buffer.alloc(valueBytes), timestamp: 1 }],
  });
  const costUs = recordCostUs(config, sent, 1);
  assert.equal(recordCostUs({ ...testLogConfig, validatesRecords: false }, sent, 1), 0);
  const batches = Array.from({ length: count }, () => ({
    records: Buffer.from(sent),
    config,
    costUs,
    logger: silentLogger,
  }));
  return new BatchPreparer(withSchedulers({ clock: systemClock })).prepare(batches, { produceVersion: 9, onLaterWork });
}

test('a few small batches are prepared synchronously, and many in time slices that count towards the quota', async () => {
  assert.ok(prepare(3, 100) instanceof Map);
  let laterMs = 0;
  const many = prepare(300, 100, (workMs) => (laterMs += workMs));
  assert.ok(many instanceof Promise);
  assert.equal((await many).size, 300);
  assert.ok(laterMs > 0);
});

test('a small request cannot exhaust memory with prepared batches that are waiting to be appended', async () => {
  assert.equal((await prepare(100, 1e6)).size, Math.ceil(MAX_GROWTH_BYTES / 1e6));
});

test('only valid batches that decompress to little data and keep their codec are validated on the fast path', () => {
  const preparer = new BatchPreparer(withSchedulers({ clock: systemClock }));
  const passes = ({ key = Buffer.of(1) as Buffer | null, valueBytes = 1000, count = 1, topic = testLogConfig }) => {
    const records = buildBatch({
      codec: CODECS.gzip,
      records: [{ key, value: Buffer.alloc(valueBytes), timestamp: 1 }],
    });
    const compacted = { ...topic, compactPolicy: true };
    const costly = { records, config: compacted, costUs: recordCostUs(compacted, records, 1), logger: silentLogger };
    return preparer.tryValidate(new Array(count).fill(costly), 9) !== undefined;
  };
  assert.ok(passes({}));
  for (const change of [{ key: null }, { valueBytes: 1e6 }, { count: 100 }, { topic: config }])
    assert.ok(!passes(change));
});

test('a compressed batch with wrong offsets is not compressed again in the turn that received it', async () => {
  const record = { key: null, value: Buffer.alloc(100), timestamp: 1 };
  const records = buildBatch({
    codec: CODECS.gzip,
    records: [record, { ...record, offsetDelta: 7 }],
    lastOffsetDelta: 1,
  });
  const batches = [
    { records, config: testLogConfig, costUs: recordCostUs(testLogConfig, records, 1), logger: silentLogger },
  ];
  const preparer = new BatchPreparer(withSchedulers({ clock: systemClock }));
  assert.equal(preparer.tryValidate(batches, 9), undefined);
  const preparing = preparer.prepare(batches, { produceVersion: 9 });
  assert.ok(preparing instanceof Promise);
  assert.deepEqual(
    (await preparing).get(records).stored.bytes,
    buildBatch({ codec: CODECS.gzip, records: [record, record] }),
  );
});

const costly = (records: Buffer) => ({
  records,
  config: testLogConfig,
  costUs: recordCostUs(testLogConfig, records, 1),
  logger: silentLogger,
});

/** Validates a request with these batches, all of which must be accepted. */
async function countThreadJobs(t, sent: Buffer[]) {
  const schedulers = withSchedulers({ clock: systemClock });
  const run = t.mock.method(schedulers.recordThreads, 'run');
  const preparer = new BatchPreparer(schedulers);
  const batches = sent.map((records) => costly(Buffer.from(records)));
  const prepared = preparer.tryValidate(batches, 9) ?? (await preparer.prepare(batches, { produceVersion: 9 }));
  for (const { records } of batches) assert.ok(prepared.get(records).valid.ok);
  run.mock.restore();
  return run.mock.callCount();
}

for (const name of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
  const codec = CODECS[name];
  const batchOf = (values: Buffer[], using: number = codec) =>
    buildBatch({ codec: using, records: values.map((value) => ({ key: null, value, timestamp: 1 })) });

  test(`a request with many ${name} batches of 16 KB needs no thread, but a decompression bomb among them does`, async (t) => {
    const random = seededRandom(1);
    const typical = batchOf(Array.from({ length: 200 }, () => Buffer.alloc(250, random.bytes(70))));
    assert.ok(typical.length > 14_000);
    const request = new Array(12).fill(typical);
    assert.equal(await countThreadJobs(t, request), 0);
    assert.equal(await countThreadJobs(t, [...request, batchOf([Buffer.alloc(2 ** 21)])]), 1);
  });

  // zlib reads all members of gzip data in one call.
  if (name === 'gzip') continue;
  test(`a small batch of very many ${name} blocks is accepted, but not decompressed on the event loop`, async (t) => {
    const plain = batchOf([Buffer.alloc(500)], CODECS.none);
    const bytes = [...plain.subarray(BATCH_HEADER_BYTES)];
    // An LZ4 batch must be a single frame, so this one has a stored block for each byte.
    const parts =
      name === 'lz4'
        ? [
            Buffer.from('04224d18604082', 'hex'),
            ...bytes.map((byte) => Buffer.of(1, 0, 0, 0x80, byte)),
            Buffer.alloc(4),
          ]
        : bytes.map((byte) => compress(codec, Buffer.of(byte)));
    assert.equal(await countThreadJobs(t, [withRecordBytes(plain, 0, codec, Buffer.concat(parts))]), 1);
  });
}

test('an uncompressed batch of the maximum size with records of 100 bytes stays on the fast path', () => {
  const records = new Array(9500).fill({ key: null, value: Buffer.alloc(100), timestamp: 1 });
  const batch = costly(buildBatch({ records }));
  assert.ok(batch.costUs > 0 && isSurelyQuick([batch]));
});

test('an uncompressed batch of 8 MB stays on the fast path only if one well-formed value fills it', () => {
  const topic = { ...testLogConfig, maxMessageBytes: 1e7 };
  const isQuick = (records: Buffer) => {
    const costUs = recordCostUs(topic, records, 1);
    assert.ok(costUs > 0);
    return isSurelyQuick([{ records, config: topic, costUs, logger: silentLogger }]);
  };
  const batchOf = (count: number, fields: object) =>
    buildBatch({ records: new Array(count).fill({ key: null, value: null, timestamp: 1, ...fields }) });
  const large = batchOf(1, { value: Buffer.alloc(8e6) });
  // The record's length has four bytes here. Its attributes and timestamp delta have one each.
  const offsetDeltaAt = BATCH_HEADER_BYTES + 6;
  const headers = new Array(80_000).fill({ key: 'trace', value: Buffer.alloc(93) });

  assert.ok(isQuick(large));
  assert.ok(!isQuick(batchOf(40_000, { value: Buffer.alloc(200) })), 'many records');
  assert.ok(!isQuick(batchOf(1, { headers })), 'many headers');
  assert.ok(!isQuick(Buffer.from(large).fill(2, offsetDeltaAt, offsetDeltaAt + 1)), 'misnumbered');
  assert.ok(!isQuick(large.subarray(0, -1)), 'truncated');
});
