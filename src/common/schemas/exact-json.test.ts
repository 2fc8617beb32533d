import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../base/random-tests.test-support.ts';
import { ExactNumber, parseExactJson, stringifyExactJson } from './exact-json.ts';

test('numbers keep their precision', () => {
  const text = '[1,0.5,-0,9007199254740993,0.12345678901234567890123,1e400,1e-400]';
  const exact = ['0.12345678901234567890123', '1e400', '1e-400'].map((digits) => new ExactNumber(digits));
  assert.deepEqual(parseExactJson(text), [1, 0.5, -0, 9007199254740993n, ...exact]);
  assert.equal(stringifyExactJson(parseExactJson(text)), text);
});

test('parsing, rejecting and printing match the built-in JSON', async () => {
  const damage = fc.constantFrom('', '', '', ',', '"', '\\', '\n', '0', '-', '.', '}', '/**/');
  await fc.assert(
    fc.property(fc.json(), fc.nat(), damage, (json, place, inserted) => {
      const text = json.slice(0, place % json.length) + inserted + json.slice(place % json.length);
      let expected: unknown;
      try {
        expected = JSON.parse(text);
      } catch {
        assert.throws(() => parseExactJson(text), SyntaxError);
        return;
      }
      assert.deepEqual(JSON.parse(stringifyExactJson(parseExactJson(text))), expected);
      if (!text.includes('-0')) assert.equal(stringifyExactJson(expected, 2), JSON.stringify(expected, undefined, 2));
    }),
  );
});

test('__proto__ is an ordinary key, and the depth is limited', () => {
  assert.deepEqual(Object.keys(parseExactJson('{"__proto__":{"a":1}}') as object), ['__proto__']);
  assert.throws(() => parseExactJson('['.repeat(100_000)), /levels of nesting at line 1/);
});
