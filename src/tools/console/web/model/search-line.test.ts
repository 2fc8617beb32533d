import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../common/base/random-tests.test-support.ts';
import { formatSearchLine, parseSearchLine } from './search-line.ts';

const withoutEmpty = (query: object) => Object.fromEntries(Object.entries(query).filter(([, text]) => text !== ''));

test('a search line has terms, and then a condition or a text', () => {
  for (const [line, expected] of [
    [' red lamp ', { text: 'red lamp' }],
    ['"order":1042', { text: '"order":1042' }],
    ['https://example.com/?a=b', { text: 'https://example.com/?a=b' }],
    ['dG9rZW4==', { text: 'dG9rZW4==' }],
    ['value added', { text: 'value added' }],
    ['key=ann header:trace=7 lamp', { key: 'ann', keyMatch: 'exact', header: 'trace=7', text: 'lamp' }],
    ['value:"red lamp" key:an', { value: 'red lamp', key: 'an' }],
    ['key=="ann"', { filter: 'key=="ann"' }],
    ['!has(value.note)', { filter: '!has(value.note)' }],
    ['key:ann order == 7', { key: 'ann', filter: 'value.order == 7' }],
    ['text:"order == 7"', { text: 'order == 7' }],
  ] as const) {
    assert.deepEqual(withoutEmpty(parseSearchLine(line)), expected, line);
  }
});

test('the line of any URL means the same search', () => {
  const text = fc.string({
    unit: fc.constantFrom('a', ' ', '"', '\\', '=', '\n', 'key:', 'value.', ' == '),
    maxLength: 5,
  });
  fc.assert(
    fc.property(
      fc.record({ text, key: text, value: text, header: text, filter: text }),
      fc.boolean(),
      (texts, isExact) => {
        const query = { ...texts, keyMatch: isExact && texts.key !== '' ? 'exact' : '' };
        assert.deepEqual(parseSearchLine(formatSearchLine(query)), query);
      },
    ),
  );
});
