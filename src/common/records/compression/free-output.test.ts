import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../base/random.ts';
import { CODECS, compress, decompress } from './codecs.ts';
import { freeOutput } from './free-output.ts';

/** Only observes the decision, so that a test can pass the same memory again. */
function isFreed(output, input = Buffer.alloc(1)) {
  let calls = 0;
  Object.defineProperty(output.buffer, 'transfer', { value: () => calls++, configurable: true });
  freeOutput(output, input);
  delete output.buffer.transfer;
  return calls > 0;
}

test('memory is freed only if nothing else lives in it', () => {
  const large = Buffer.alloc(4 * Buffer.poolSize);
  assert.ok(isFreed(Buffer.alloc(10)));
  assert.ok(isFreed(large.subarray(0, Buffer.poolSize)));
  assert.ok(!isFreed(large.subarray(0, Buffer.poolSize), large.subarray(0, Buffer.poolSize + 1)));
  for (const length of [0, 1, Buffer.poolSize / 2 - 1]) assert.ok(!isFreed(Buffer.allocUnsafe(length)));
});

for (const name of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
  test(`freeing the output of ${name} leaves its input, other results and the buffer pool intact`, () => {
    const half = Buffer.poolSize / 2;
    for (const length of [1, 100, half - 1, half, half + 1, 2 * half, 2 * half + 1, 65_536, 65_537, 300_000]) {
      // LZ4 stores noise as it is.
      for (const content of [seededRandom(length).bytes(length), Buffer.alloc(length, 'text')]) {
        const input = compress(CODECS[name], content);
        const kept = decompress(CODECS[name], input, length);
        const pooled = Buffer.from('pooled');
        freeOutput(decompress(CODECS[name], input, length), input);
        assert.equal(String(pooled), 'pooled');
        assert.equal(kept.length, length);
        assert.deepEqual(kept, content);
        assert.deepEqual(decompress(CODECS[name], input, length), content);
      }
    }
  });
}
