import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { elementsOf, memberOf, membersOf } from './json-source.ts';

test('returns members and elements verbatim and in order', () => {
  const text = ' { "2" : 1.10 ,"1":[ 1,{"a":"]}\\\\\\""}] , "2":"x\\"," , "\\u0061" : null}';
  assert.deepEqual(membersOf(text), [
    ['2', '1.10'],
    ['1', '[ 1,{"a":"]}\\\\\\""}]'],
    ['2', '"x\\","'],
    ['a', 'null'],
  ]);
  assert.equal(memberOf(text, '2'), '"x\\","');
  assert.equal(memberOf(text, 'a'), 'null');
  assert.deepEqual(elementsOf('[ 12345678901234567890, [], {} ,true]'), ['12345678901234567890', '[]', '{}', 'true']);
  assert.deepEqual([membersOf('{ }'), elementsOf('[ ]')], [[], []]);
});

test('extracted members and elements agree with JSON.parse', async () => {
  await fc.assert(
    fc.property(fc.array(fc.jsonValue()), fc.constantFrom(undefined, 2), (values, space) => {
      const array = JSON.stringify(values, undefined, space);
      assert.deepEqual(
        elementsOf(array).map((source) => JSON.parse(source) as unknown),
        JSON.parse(array),
      );
      const object = JSON.stringify(
        Object.fromEntries(values.map((value, at) => [`n${at}"\\`, value])),
        undefined,
        space,
      );
      assert.deepEqual(
        Object.fromEntries(membersOf(object).map(([name, source]) => [name, JSON.parse(source) as unknown])),
        JSON.parse(object),
      );
    }),
  );
});
