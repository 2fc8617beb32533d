import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atDepth, fc } from '../base/random-tests.test-support.ts';
import { BATCH_HEADER_BYTES } from './batch.ts';
import { buildBatch } from './builder.ts';
import { CorruptRecords } from './corrupt-records.ts';
import { RecordCursor } from './record-cursor.ts';

/** Values around which a varint gets another byte. */
const nearLimit = (...limits: number[]) =>
  fc.tuple(fc.constantFrom(...limits), fc.integer({ min: -2, max: 1 })).map(([limit, delta]) => limit + delta);
const field = fc.option(
  fc
    .tuple(fc.oneof({ arbitrary: fc.nat(3), weight: 20 }, { arbitrary: nearLimit(64, 8192), weight: 5 }), fc.nat(255))
    .map(([length, byte]) => Buffer.alloc(length, byte)),
);
const record = fc.record({
  key: field,
  value: field,
  timestamp: nearLimit(2, 2, 2, 64, 8192, 2 ** 20, 2 ** 40),
  headers: fc.array(fc.record({ key: fc.string({ maxLength: 2 }), value: field }), { maxLength: 2 }),
});
const batches = fc.record({
  records: fc.array(record, { minLength: 1, maxLength: 4 }),
  firstDelta: nearLimit(2, 64, 8192, 2 ** 20),
  baseTimestamp: fc.constantFrom<number | bigint>(0, 1.7e12, Number.MAX_SAFE_INTEGER, 2n ** 62n),
  appendTimestamp: fc.constantFrom(undefined, 5),
  damage: fc.array(fc.tuple(fc.nat(50), fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 3, 0x80, 0xff))), { maxLength: 3 }),
  missingBytes: fc.constantFrom(0, 0, 0, 1, 2, 7),
  endsWithBuffer: fc.boolean(),
});

/** Every number that the cursor reports, and the error that stops it. */
function scan(cursor: RecordCursor): unknown[] {
  const seen: unknown[] = [];
  try {
    while (cursor.next()) {
      seen.push(
        cursor.exactTimestamp,
        Object.entries(cursor).filter(([, value]) => typeof value === 'number'),
      );
      cursor.forEachHeader((...positions) => seen.push(positions));
    }
  } catch (error) {
    assert.ok(error instanceof CorruptRecords);
    seen.push(error.message);
  }
  return seen;
}

function assertSameAsGeneralDecoder(...parameters: ConstructorParameters<typeof RecordCursor>): void {
  assert.ok('readTypical' in RecordCursor.prototype);
  const general = Object.defineProperty(new RecordCursor(...parameters), 'readTypical', { value: () => false });
  assert.deepEqual(scan(new RecordCursor(...parameters)), scan(general));
}

test('the fast path agrees with the general decoder on valid, corrupt and truncated records', async () => {
  await fc.assert(
    fc.property(batches, ({ records, firstDelta, damage, missingBytes, endsWithBuffer, ...timestamps }) => {
      const bytes = buildBatch({
        records: records.map((each, index) => ({ ...each, offsetDelta: firstDelta + index })),
      });
      for (const [at, byte] of damage) bytes[BATCH_HEADER_BYTES + at] = byte;
      const span = { from: BATCH_HEADER_BYTES, to: bytes.length - missingBytes, count: records.length, ...timestamps };
      assertSameAsGeneralDecoder(endsWithBuffer ? bytes.subarray(0, span.to) : bytes, span);
    }),
    { numRuns: atDepth({ quick: 2000, thorough: 50_000 }) },
  );
});

test('the fast path agrees with the general decoder on lengths around 8 KiB, where it ends', () => {
  for (let length = 2 ** 13 - 12; length <= 2 ** 13; length++) {
    const bytes = buildBatch({ records: [{ key: null, value: Buffer.alloc(length), timestamp: 0 }] });
    assertSameAsGeneralDecoder(bytes, { from: BATCH_HEADER_BYTES, to: bytes.length, count: 1 });
  }
});
