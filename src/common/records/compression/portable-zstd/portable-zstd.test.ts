/** The native library is the reference. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { Decoder, Encoder } from '@toondepauw/node-zstd';
import * as fc from 'fast-check';
import { CorruptRecords } from '../../corrupt-records.ts';
import { compressFrame } from './compress.ts';
import { decompressFrame } from './decompress.ts';

const RUNS = { seed: Number(process.env['SLUICE_SEED'] ?? 33), numRuns: 120 };
const noise = (seed: number, outputLength: number): Buffer =>
  createHash('shake128', { outputLength }).update(String(seed)).digest();
const orders = (seed: number, bytes: number): Buffer =>
  Buffer.from([...noise(seed, bytes >>> 4)].map((byte, id) => `{"id":${id},"price":${byte * byte}}`).join(''));
/** With few distinct bytes, literals are Huffman-coded, and their weights are stored in both of the possible ways. */
const skewed = (seed: number, bytes: number): Buffer =>
  Buffer.from(noise(seed, bytes).map((byte) => (seed % 2 === 0 ? Math.clz32(byte) - 24 : byte & (byte >>> 1))));
const run = (seed: number, bytes: number): Buffer => Buffer.alloc(bytes, seed);
const pieces = fc.tuple(
  fc.constantFrom(noise, orders, skewed, run),
  fc.nat(3),
  fc.constantFrom(1, 5, 40, 300, 1500, 20_000, 140_000),
);
const contents = fc
  .array(pieces, { minLength: 1, maxLength: 5 })
  .map((all) => Buffer.concat(all.map(([make, seed, bytes]) => make(seed, Math.max(bytes, make === orders ? 16 : 1)))));

test('frames from the native library are decoded at all compression levels', () => {
  const property = fc.property(contents, fc.constantFrom(-5, 1, 3, 9, 16), (plain, level) => {
    assert.ok(decompressFrame(new Encoder(level).encodeSync(plain)).equals(plain));
  });
  fc.assert(property, RUNS);
});

test('compressed frames are decoded by both the native library and the portable decoder', () => {
  const property = fc.property(contents, (plain) => {
    const frame = compressFrame(plain);
    assert.ok(new Decoder().decodeSync(frame).equals(plain));
    assert.ok(decompressFrame(frame).equals(plain));
  });
  fc.assert(property, { ...RUNS, examples: [[Buffer.alloc(0)], [Buffer.alloc(65_536)], [Buffer.alloc(131_072, 7)]] });
});

test('JSON shrinks to less than half', () => {
  const plain = orders(1, 100_000);
  assert.ok(compressFrame(plain).length < plain.length / 2);
});

test('a corrupt frame is either rejected or decoded exactly as by the native library', () => {
  const frame = new Encoder(9).encodeSync(Buffer.concat([orders(1, 3000), skewed(1, 1500)]));
  const property = fc.property(fc.nat(frame.length - 1), fc.integer({ min: 1, max: 255 }), (at, change) => {
    const damaged = Buffer.from(frame);
    damaged[at]! ^= change;
    let plain: Buffer;
    try {
      plain = decompressFrame(damaged);
    } catch (error) {
      return assert.ok(error instanceof RangeError || error instanceof CorruptRecords, String(error));
    }
    let expected = plain;
    try {
      expected = new Decoder().decodeSync(damaged);
    } catch {
      // The native library also checks fields that do not affect the result.
    }
    assert.ok(plain.equals(expected));
  });
  fc.assert(property, { ...RUNS, numRuns: 1500 });
});
