import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { readableJson } from './json-escapes.ts';

test('decodes JSON escapes, except for characters that are invisible or must be escaped', () => {
  assert.equal(readableJson('{"\\uc11c\\uC6B8":"\\ud83d\\ude00 \\u003c"}'), '{"서울":"😀 <"}');
  for (const text of ['["\\u0022\\u005c\\u001b\\u009b\\u202e\\ud83d"]', '"\\\\uc11c"', 'C:\\uc11c', '[INFO] \\uc11c'])
    assert.equal(readableJson(text), text);
});

test('decoding escapes preserves the JSON value', async () => {
  const unit = fc.oneof(fc.string({ unit: 'binary', maxLength: 1 }), fc.constantFrom('\\', '"', 'uc11c', '\ud83d'));
  await fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      const escaped = text.replace(/[^u\dc]/g, (each) => `\\u${each.charCodeAt(0).toString(16).padStart(4, '0')}`);
      for (const json of [`"${escaped}"`, JSON.stringify(text)]) assert.equal(JSON.parse(readableJson(json)), text);
    }),
  );
});
