/** The native libraries are the reference. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import * as lz4 from 'lz4-napi';
import * as snappy from 'snappy';
import { portableLz4, portableSnappy } from './portable-blocks.ts';

const RUNS = { seed: 33, numRuns: 150 };
const noise = (seed: number, outputLength: number): Buffer =>
  createHash('shake128', { outputLength }).update(String(seed)).digest();
/** Chunks of random bytes that repeat at short and long distances. */
const contents = fc
  .array(fc.tuple(fc.nat(3), fc.constantFrom(1, 3, 14, 15, 60, 61, 270, 70_000), fc.constantFrom(1, 2, 19, 300)), {
    minLength: 1,
    maxLength: 6,
  })
  .map((pieces) =>
    Buffer.concat(pieces.flatMap(([seed, bytes, times]) => Array(bytes > 300 ? 1 : times).fill(noise(seed, bytes)))),
  );

for (const [name, portable, native] of [
  ['Snappy', portableSnappy, snappy],
  ['LZ4', portableLz4, lz4],
] as const) {
  test(`portable ${name} blocks interoperate with the native library`, async () => {
    const exchanges = (plain: Buffer): boolean =>
      plain.equals(native.uncompressSync(portable.compressSync(plain)) as Buffer) &&
      plain.equals(portable.uncompressSync(native.compressSync(plain)));
    await fc.assert(fc.property(contents, exchanges), RUNS);
    assert.ok(portable.compressSync(Buffer.alloc(30_000, 'order ')).length < 1500);
  });

  test(`a corrupt ${name} block is either rejected or decoded exactly as by the native library`, async () => {
    const block = native.compressSync(Buffer.concat([noise(1, 70), noise(1, 70), Buffer.alloc(400), noise(2, 20)]));
    const agrees = (at: number, byte: number, cut: number): boolean => {
      const damaged = Buffer.from(block.subarray(0, block.length - cut));
      damaged[at] = byte;
      let plain: Buffer;
      try {
        plain = portable.uncompressSync(damaged);
      } catch (error) {
        return error instanceof RangeError;
      }
      return plain.equals(native.uncompressSync(damaged) as Buffer);
    };
    const position = fc.integer({ min: 4, max: block.length - 4 });
    await fc.assert(fc.property(position, fc.nat(255), fc.constantFrom(0, 0, 1, 3), agrees), {
      ...RUNS,
      numRuns: 1000,
    });
  });
}

test('an LZ4 block can reference data in preceding blocks', () => {
  const block = Buffer.from([9, 0, 0, 0, 0x04, 4, 0, 0x10, 0x21]);
  assert.equal(portableLz4.uncompressSync(block, Buffer.from('xxabcd')).toString(), 'abcdabcd!');
  assert.throws(() => portableLz4.uncompressSync(block), RangeError);
});
