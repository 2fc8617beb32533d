import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, fc } from '../../../common/base/random-tests.test-support.ts';
import { BATCH_HEADER_BYTES, batchBytes, CRC_START } from '../../../common/records/batch.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { crc32c } from '../../../common/records/crc32c.ts';
import { readRecords } from '../../../common/records/reader.ts';
import { BatchOutput } from './batch-rewriter.ts';
import { CleaningPass, type PassOptions } from './cleaning-pass.ts';

function batchOf(keys: readonly number[], baseOffset: number): Buffer {
  return buildBatch({
    baseOffset,
    records: keys.map((key) => ({ key: Buffer.of(key), value: Buffer.of(1), timestamp: 1 })),
  });
}

function entriesOf(bytes: Buffer): { key: number; offset: number }[] {
  if (bytes.length === 0) return [];
  const first = Array.from(readRecords(bytes, 0), ({ key, offset }) => ({ key: key![0]!, offset }));
  return [...first, ...entriesOf(bytes.subarray(batchBytes(bytes, 0)))];
}

function clean(bytes: Buffer, options: Pick<PassOptions, 'slots' | 'from' | 'upTo'>) {
  const secret = Uint32Array.of(1, 2, 3, 4);
  const pass = new CleaningPass({ ...options, loadFactor: 0.9, secret, nowMs: 1, deleteRetentionMs: 1, aborted: [] });
  const out = new BatchOutput(1024);
  pass.index(bytes, 0, bytes.length, () => false);
  pass.beginFilter([]);
  pass.filter(bytes, 0, bytes.length, out, () => false);
  return { latest: pass.latest, kept: entriesOf(out.bytes.subarray(0, out.length)) };
}

test('a record is dropped only for a newer indexed one, wherever the dirty range, the bitmap and the key map end', async () => {
  const logs = fc.array(fc.array(fc.nat(9), { minLength: 1, maxLength: 8 }), {
    minLength: 1,
    maxLength: 40,
    size: 'max',
  });
  await fc.assert(
    fc.property(
      logs,
      fc.integer({ min: 2, max: 100 }),
      fc.nat(20),
      fc.constantFrom(0, 2 ** 40),
      (log, slots, skipped, base) => {
        const bytes = Buffer.concat(log.map((keys, index) => batchOf(keys, base + 16 * index)));
        const from = base + skipped;
        const { latest, kept } = clean(bytes, { slots, from, upTo: from + 16 * log.length });
        const all = entriesOf(bytes);
        const indexed = all.filter(({ offset }) => offset >= from && offset <= latest);
        const newest = new Map(indexed.map(({ key, offset }) => [key, offset]));
        assert.deepEqual(
          kept,
          all.filter(({ key, offset }) => offset >= (newest.get(key) ?? 0)),
        );
      },
    ),
    { numRuns: atDepth({ quick: 200, thorough: 5000 }) },
  );
});

test('a record survives if it shares its offset with a superseded record of another key', () => {
  const [recordBytes, offsetDeltaAt] = [9, 3];
  // The second record gets the offset of the first, or of a record in the next batch.
  for (const offset of [0, 2]) {
    const unvalidated = batchOf([1, 2], 0);
    unvalidated[BATCH_HEADER_BYTES + recordBytes + offsetDeltaAt] = 2 * offset;
    unvalidated.writeUInt32BE(crc32c(unvalidated, CRC_START, unvalidated.length), CRC_START - 4);
    const { kept } = clean(Buffer.concat([unvalidated, batchOf([1, 1], 2)]), { slots: 100, from: 0, upTo: 4 });
    assert.deepEqual(kept, [
      { key: 2, offset },
      { key: 1, offset: 3 },
    ]);
  }
});
