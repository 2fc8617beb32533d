import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../random-tests.test-support.ts';
import { PAGE_BYTES, PagedBytes } from './paged-bytes.test-support.ts';

const MAX_PAGES = 2;

/** Positions and lengths at the borders of pages, or near them. */
const size = fc
  .tuple(fc.nat(MAX_PAGES), fc.constantFrom(0, 0, 0, 1, -1, 300, -300))
  .map(([pages, bytes]) => Math.max(0, pages * PAGE_BYTES + bytes));
const step = fc.record({ at: size, length: fc.option(size, { freq: 3 }) });

test('paged bytes behave like one buffer, and never mutate a buffer that was written', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 8 }), size, (steps, readAt) => {
      const paged = new PagedBytes();
      const model = Buffer.alloc((2 * MAX_PAGES + 1) * PAGE_BYTES);
      let modelLength = 0;
      const written: { bytes: Buffer; pattern: string }[] = [];
      for (const { at, length } of steps) {
        if (length === null) {
          paged.resize(at);
          model.fill(0, at);
          modelLength = at;
          continue;
        }
        const pattern = `write ${written.length}`;
        const bytes = Buffer.alloc(length, pattern);
        written.push({ bytes, pattern });
        paged.write(bytes, at);
        bytes.copy(model, at);
        modelLength = Math.max(modelLength, at + length);
      }
      const expected = model.subarray(0, modelLength);
      assert.ok(paged.toBuffer().equals(expected));
      const target = Buffer.alloc(PAGE_BYTES + 1, 0xff);
      const count = paged.read(target, readAt);
      assert.ok(target.subarray(0, count).equals(expected.subarray(readAt, readAt + target.length)));
      for (const { bytes, pattern } of written) assert.ok(bytes.equals(Buffer.alloc(bytes.length, pattern)));
    }),
  );
});
