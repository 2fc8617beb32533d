import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { readUuid, writeUuid } from './uuid-cache.ts';

const anId = fc.uint8Array({ minLength: 16, maxLength: 16 }).map((bytes) => Buffer.from(bytes));

describe('the UUID cache', () => {
  it('converts like Buffer on a miss and on a hit, for more ids than its capacity', async () => {
    await fc.assert(
      fc.property(fc.array(anId, { maxLength: 30 }), (ids) => {
        for (const id of [...ids, ...ids]) {
          const text = id.toString('base64url');
          const written = Buffer.alloc(18, 7);
          assert.equal(readUuid(id, 0), text);
          assert.equal(writeUuid(written, 1, text), true);
          assert.deepEqual(written, Buffer.from([7, ...id, 7]));
        }
      }),
      { seed: 1, numRuns: 200 },
    );
  });

  it('does not confuse ids that differ in one part', () => {
    const ids = [0, 4, 8, 12].map((at) => {
      const id = Buffer.alloc(16, 1);
      id[at] = 2;
      return id;
    });
    for (const id of [...ids, ...ids]) assert.equal(readUuid(id, 0), id.toString('base64url'));
  });

  it('rejects a string that is not a UUID', () => {
    for (const text of ['', 'short', 'A'.repeat(23), '!'.repeat(22)]) {
      assert.equal(writeUuid(Buffer.alloc(16), 0, text), false);
    }
  });
});
