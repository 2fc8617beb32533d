import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { formatSearchLine, intendedCondition, parseSearchLine } from './search-line.ts';

const withoutEmpty = (query: object) => Object.fromEntries(Object.entries(query).filter(([, text]) => text !== ''));

test('parses a search as terms followed by a condition or text', () => {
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
    ['"orderId": 4711', { text: '"orderId": 4711' }],
    ['items[0]', { text: 'items[0]' }],
    ['make && run', { text: 'make && run' }],
    ['items[0].sku == "A7"', { filter: 'value.items[0].sku == "A7"' }],
    ['status == "a b" && total > 9e1', { filter: 'value.status == "a b" && value.total > 9e1' }],
    ['paid && size(items) > offset', { filter: 'value.paid && size(value.items) > offset' }],
    ['!has(note)', { filter: '!has(value.note)' }],
    ['i.exists(i, (i > n) && i < 9) || i', { filter: 'value.i.exists(i, (i > value.n) && i < 9) || value.i' }],
    [`key in [b"a", '''it's a''', null] // a`, { filter: `key in [b"a", '''it's a''', null] // a` }],
    ['text:"order == 7"', { text: 'order == 7' }],
  ] as const) {
    assert.deepEqual(withoutEmpty(parseSearchLine(line)), expected, line);
  }
});

test('search parameters round-trip through the query syntax', async () => {
  const text = fc.string({
    unit: fc.constantFrom('a', ' ', '"', '\\', '=', '\n', 'key:', 'value.', ' == '),
    maxLength: 5,
  });
  await fc.assert(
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

test('a term that begins with a quote and ends with a backslash does not swallow the next one', () => {
  const query = { key: '"\\', filter: ' == ' };
  assert.deepEqual(withoutEmpty(parseSearchLine(formatSearchLine(query))), query);
});

test('search text such as field=value yields a suggested filter condition', () => {
  for (const text of ['orderId=5', 'orderId:5', 'orderId: 5']) assert.equal(intendedCondition(text), 'orderId == 5');
  assert.equal(intendedCondition('user.name=Ann Lee'), 'user.name == "Ann Lee"');
  assert.equal(intendedCondition('zip:01234'), 'zip == "01234"');
  assert.equal(intendedCondition('Kunden-Nr. == "004242"'), 'value["Kunden-Nr."] == "004242"');
  assert.equal(intendedCondition('value.Kunden-Nr.=004242'), 'value["Kunden-Nr."] == "004242"');
  assert.equal(intendedCondition('Preis (€) >= 9.5'), 'value["Preis (€)"] >= 9.5');
  assert.equal(intendedCondition('Order ID == 7 || Order ID == 8'), 'value["Order ID"] == 7 || value["Order ID"] == 8');
  assert.deepEqual(
    parseSearchLine(intendedCondition('Kunden-Nr. == "a && b" && betrag>3')!).filter,
    'value["Kunden-Nr."] == "a && b" && value.betrag > 3',
  );
  for (const text of [
    'lamp',
    'Order ID == 7 && paid',
    'https://example.com/?a=b',
    'https://example.com',
    'dG9rZW4==',
    'a=',
  ])
    assert.equal(intendedCondition(text), undefined);
});
