import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../base/random-tests.test-support.ts';
import { ExactNumber, parseExactJson, type Selection, stringifyExactJson } from './exact-json.ts';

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
        assert.throws(() => parseExactJson(`{"skipped":[${text},0]}`, { select: [] }), SyntaxError);
        return;
      }
      assert.deepEqual(parseExactJson(`{"skipped":${text}}`, { select: [] }), {});
      assert.deepEqual(JSON.parse(stringifyExactJson(parseExactJson(text))), expected);
      if (!text.includes('-0')) assert.equal(stringifyExactJson(expected, 2), JSON.stringify(expected, undefined, 2));
    }),
  );
});

test('a selection leaves out the other members of objects, and keeps arrays whole', () => {
  const inner: Selection = [{ name: 'x', selection: 'all' }];
  const select = ['a', 'b', 'c'].map((name) => ({ name, selection: inner }));
  const text = '{"a":0,"\\u0061":{"x":{"y":1},"y":2},"b":[{"y":3}],"c":"text","d":{"x":4}}';
  assert.deepEqual(parseExactJson(text, { select }), { a: { x: { y: 1 } }, b: [{ y: 3 }], c: 'text' });
});

test('__proto__ is an ordinary key, and the depth is limited', () => {
  assert.deepEqual(Object.keys(parseExactJson('{"__proto__":{"a":1}}') as object), ['__proto__']);
  assert.throws(() => parseExactJson('['.repeat(100_000)), /levels of nesting at line 1/);
});
