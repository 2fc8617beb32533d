import assert from 'node:assert/strict';
import { test } from 'node:test';
import { wrapInt64 } from '../base/bytes/int64.ts';
import { fc } from '../base/random-tests.test-support.ts';
import { MalformedMessage } from './message-errors.ts';
import {
  readUnsignedVarint,
  readVarint,
  readVarlong,
  sizeOfUnsignedVarint,
  sizeOfVarint,
  sizeOfVarlong,
  writeUnsignedVarint,
  writeVarint,
  writeVarlong,
} from './varint.ts';

const uint32 = fc.oneof(fc.nat({ max: 0xffff_ffff }), fc.nat({ max: 300 }));
const int32 = fc.oneof(fc.integer(), fc.integer({ min: -130, max: 130 }));
const safe = fc.oneof(
  fc.maxSafeInteger(),
  fc.integer(),
  fc.constantFrom(2 ** 53 - 1, -(2 ** 53) + 1, 2 ** 31, -(2 ** 31) - 1),
);

type Read = (cursor: { bytes: Uint8Array; at: number; end: number }) => number | bigint;
type Write = (bytes: Uint8Array, value: number, at: number) => number;

function roundTrips(value: number, write: Write, read: Read, size: (value: number) => number): Buffer {
  const bytes = Buffer.alloc(16, 0xaa);
  const end = write(bytes, value, 3);
  assert.equal(end - 3, size(value));
  const cursor = { bytes, at: 3, end };
  assert.equal(read(cursor), value);
  assert.equal(cursor.at, end);
  return bytes.subarray(3, end);
}

/** Zigzag encoding with bigints as in Kafka, to compare with the number arithmetic. */
function zigzagBytes(value: number): number[] {
  const wide = BigInt(value);
  let raw = BigInt.asUintN(64, (wide << 1n) ^ (wide >> 63n));
  const bytes: number[] = [];
  for (; raw > 0x7fn; raw >>= 7n) bytes.push(Number(raw & 0x7fn) | 0x80);
  return [...bytes, Number(raw)];
}

test('unsigned varints are read as they were written, and have the computed size', async () => {
  await fc.assert(
    fc.property(
      uint32,
      (value) => void roundTrips(value, writeUnsignedVarint, readUnsignedVarint, sizeOfUnsignedVarint),
    ),
  );
});

test('signed varints and varlongs have the same bytes as in Kafka', async () => {
  await fc.assert(
    fc.property(int32, (value) => {
      assert.deepEqual([...roundTrips(value, writeVarint, readVarint, sizeOfVarint)], zigzagBytes(value));
    }),
  );
  await fc.assert(
    fc.property(safe, (value) => {
      assert.deepEqual([...roundTrips(value, writeVarlong, readVarlong, sizeOfVarlong)], zigzagBytes(value));
    }),
  );
});

test('a truncated or overlong varint is malformed', () => {
  const assertMalformed = (read: Read, bytes: number[]) =>
    assert.throws(() => read({ bytes: Uint8Array.from(bytes), at: 0, end: bytes.length }), MalformedMessage);
  assertMalformed(readUnsignedVarint, []);
  assertMalformed(readUnsignedVarint, [0x80]);
  assertMalformed(readUnsignedVarint, [0xff, 0xff, 0xff, 0xff, 0x1f]);
  assertMalformed(readUnsignedVarint, [0x80, 0x80, 0x80, 0x80, 0x80, 0x00]);
  assertMalformed(readVarlong, [0x80, 0x80, 0x80]);
  assertMalformed(readVarlong, new Array(10).fill(0x80).concat([0]));
});

test('a varlong keeps all 64 bits, and one with more is malformed', async () => {
  await fc.assert(
    fc.property(fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }), (wide) => {
      const value = wrapInt64(wide);
      const written = Buffer.alloc(10);
      const end = writeVarlong(written, value, 0);
      assert.equal(end, sizeOfVarlong(value));
      assert.equal(readVarlong({ bytes: written, at: 0, end }), value);
    }),
  );
  const lowest = Uint8Array.from([...new Array(9).fill(0xff), 0x01]);
  assert.equal(readVarlong({ bytes: lowest, at: 0, end: lowest.length }), -(2n ** 63n));
  const bytes = Uint8Array.from([...new Array(9).fill(0xff), 0x02]);
  assert.throws(() => readVarlong({ bytes, at: 0, end: bytes.length }), MalformedMessage);
});
