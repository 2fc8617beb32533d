import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../base/random-tests.test-support.ts';
import { readName } from './name-cache.ts';

test('a name is decoded as UTF-8, whatever similar names were decoded before', async () => {
  const name = fc.array(fc.constantFrom(0x61, 0x62, 0xc3, 0xa4, 0xe4), { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(name), (names) => {
      for (const each of names)
        assert.equal(readName(Buffer.from([0, ...each, 0]), 1, each.length), Buffer.from(each).toString());
    }),
  );
});
