import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { BATCH_HEADER_BYTES } from './batch.ts';
import { buildBatch } from './builder.ts';
import { CODECS, compress } from './compression/codecs.ts';
import { withRecordBytes } from './recompress.ts';
import { renumber } from './renumber.ts';
import { validateBatches } from './validate.ts';

const RULES = {
  origin: 'client',
  validatesRecords: true,
  compacted: false,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: -1,
  timestampAfterMaxMs: -1,
  nowMs: 0,
  maxMessageBytes: Infinity,
  segmentBytes: Infinity,
} as const;

test('renumbering changes nothing but the offset deltas', async () => {
  const bytes = fc.option(fc.uint8Array({ maxLength: 80 }));
  const record = fc.record({
    key: bytes,
    value: bytes,
    timestamp: fc.maxSafeNat(),
    headers: fc.array(fc.record({ key: fc.string(), value: bytes }), { maxLength: 2 }),
    gap: fc.integer({ min: 1, max: 3_000_000 }),
  });
  const codecs = fc.constantFrom(...Object.values(CODECS));
  await fc.assert(
    fc.property(fc.array(record, { minLength: 1, maxLength: 20 }), codecs, codecs, (records, from, codec) => {
      const deltaAt = (index: number) => records.slice(0, index + 1).reduce((sum, { gap }) => sum + gap, 0);
      const spread = records.map((each, index) => ({ ...each, offsetDelta: deltaAt(index) }));
      const sent = buildBatch({ records: spread, codec: from, lastOffsetDelta: records.length - 1 });
      assert.equal(validateBatches(sent, RULES).isMisnumbered, true);
      const stored = renumber(sent, 0, { codec });
      assert.deepEqual(stored, buildBatch({ records, codec }));
      assert.equal(validateBatches(stored, RULES).isMisnumbered, false);
    }),
    { seed: 1 },
  );
});

test('records that all have the offset delta 0 grow as their deltas need', () => {
  const record = { key: null, value: Buffer.alloc(57), timestamp: 1 };
  const right = buildBatch({ records: new Array(10_000).fill(record) });
  const first = buildBatch({ records: [record] }).subarray(BATCH_HEADER_BYTES);
  const sent = withRecordBytes(
    right,
    0,
    CODECS.gzip,
    compress(CODECS.gzip, Buffer.concat(new Array(10_000).fill(first))),
  );
  assert.equal(validateBatches(sent, RULES).isMisnumbered, true);
  assert.ok(renumber(sent, 0, { codec: CODECS.none }).equals(right));
});
