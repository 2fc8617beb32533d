import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { defaultLogConfig, type LogConfig } from '../base/log-config.ts';
import { withSchedulers } from '../schedulers.ts';
import { BatchPreparer, MAX_GROWTH_BYTES } from './batch-preparer.ts';
import { recordCostUs } from './record-cost.ts';

const config: LogConfig = { ...defaultLogConfig, compression: { codec: CODECS.none } };

/** Batches of zeros, for a topic that stores them uncompressed. */
function prepare(count: number, valueBytes: number, onLaterWork?: (workMs: number) => void) {
  const sent = buildBatch({
    codec: CODECS.gzip,
    records: [{ key: null, value: Buffer.alloc(valueBytes), timestamp: 1 }],
  });
  const costUs = recordCostUs(config, sent, 1);
  assert.equal(recordCostUs({ ...defaultLogConfig, validatesRecords: false }, sent, 1), 0);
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
  const passes = ({ key = Buffer.of(1) as Buffer | null, valueBytes = 1000, count = 1, topic = defaultLogConfig }) => {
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
    { records, config: defaultLogConfig, costUs: recordCostUs(defaultLogConfig, records, 1), logger: silentLogger },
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
