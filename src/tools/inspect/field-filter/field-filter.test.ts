import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compileFieldFilter, type FilteredRecord } from './field-filter.ts';

const RECORD: FilteredRecord = {
  key: Buffer.from('4711'),
  value: {
    json: `{"orderId":4711,"big":9007199254740993,"unsigned":18446744073709551615,"long":"9007199254740993",
      "price":19.99,"amount":"12.30","fine":0.10000000000000000001,"whole":10.0,"name":"Zoë \\"Z\\"","note":null,
      "at":"2026-03-01T10:00:00Z","paid":true,"constructor":1,"address":{"city":"Oslo"},
      "items":[{"sku":"a","count":2},{"sku":"b"},{"sku":"c","count":7}],"mixed":[1,"x",2.5]}`,
  },
  headers: [
    { key: 'trace-id', value: Buffer.from('abc') },
    { key: 'retries', value: Buffer.from('10') },
    { key: 'raw', value: Buffer.from([0xff, 1]) },
    { key: 'empty', value: null },
  ],
  partition: 3,
  offset: 120,
  timestamp: Date.parse('2026-03-01T12:00:00Z'),
};

function check(cases: Record<string, boolean>, changes: Partial<FilteredRecord> = {}): void {
  const record = { ...RECORD, ...changes };
  const results = Object.keys(cases).map((text) => [text, compileFieldFilter(text).matches(record)]);
  assert.deepEqual(Object.fromEntries(results), cases);
}

test("a filter can match on a record's key, value, headers, partition, offset and timestamp", () => {
  check({
    'value.orderId == 4711': true,
    'orderId == 4711 && items[2].sku == "c" && offset == 120': true,
    'value.orderId == 4712': false,
    'value.address.city == "Oslo" && value.paid': true,
    'value.name == \'Zoë "Z"\' && value.constructor == 1': true,
    'value.items[2].sku == "c" && size(value.items) == 3': true,
    'value.items.exists(item, item.count > 5)': true,
    'value.items.filter(value, has(value.count)).map(i, i.count) == [2, 7]': true,
    'key == "4711" && key == 4711 && key.startsWith("47") && key.substring(1, 3) == "71"': true,
    'headers["trace-id"] == "abc" && headers.retries > 9 && headers.empty == null': true,
    'headers.raw == b"\\xff\\x01" && headers.raw.hex() == "ff01" && "raw" in headers': true,
    'partition in [1, 3] && offset >= 120 && offset % 2 == 0': true,
    'timestamp > "2026-03-01" && timestamp == 1772366400000 && timestamp.getHours() == 12': true,
    'timestamp - timestamp(value.at) > duration("1h30m") && value.at < timestamp': true,
    '(value.paid ? 1 : "no") == 1 && "a\\n" + "b" == "a\\nb"': true,
  });
});

test('numbers compare exactly, whatever their type', () => {
  check({
    'value.big == 9007199254740993': true,
    'value.big == 9007199254740992': false,
    'value.big > 9007199254740992.5': true,
    'value.unsigned == 18446744073709551615 && value.unsigned - 1 == 18446744073709551614u': true,
    'value.long == 9007199254740993 && value.long != 9007199254740992': true,
    'value.fine > 0.1 && value.fine == (0.10000000000000000001)': true,
    'value.amount == 12.3 && value.amount > 9': true,
    'value.whole == 10 && value.orderId == 4711.0 && value.whole in [10] && 2.50 in value.mixed': true,
    'value.price * 3 == 59.97 && 0.1 + 0.2 == 0.3 && value.whole / 4 == 2.5 && -value.price < -19': true,
    'int(value.price) == 19 && string(value.price) == "19.99" && double(value.amount) == 12.3': true,
    'value.orderId / 0 == 1': false,
  });
});

test('times and durations compare as such, in any time zone of the machine', (context) => {
  const json = JSON.stringify({
    micros: '2026-03-01T12:00:00.123456+00:00',
    east: '2026-03-01T13:00:00.123456001+01:00',
    plain: '2026-03-08 02:30:00',
    zero: '0001-01-01T00:00:00Z',
    zoned: [
      'Sun, 01 Mar 2026 12:00:00 GMT',
      'Sun, 01 Mar 2026 13:00:00 +0100',
      'Sunday, 01-Mar-26 12:00:00 GMT',
      'Sun Mar 01 07:00:00 EST 2026',
      'Sun Mar 1 13:00:00 2026 +0100',
      '2026-03-01 13:00:00 GMT+1',
      '2026/03/01 12:00:00 UTC',
      'Mar 1,2026 12:00 PM GMT',
    ],
    unclear: ['Sun, 01 Mar 2026 12:00:00', 'Mar 1 2026 (12:00 GMT)', 'Mar 1 12:00 GMT', '2026-02-30 12:00 GMT+1'],
    short: '5s',
    limit: '30s',
  });
  const original = process.env['TZ'];
  context.after(() => {
    if (original === undefined) delete process.env['TZ'];
    else process.env['TZ'] = original;
  });
  const cases = {
    'timestamp(value.micros) > timestamp("2026-01-01T00:00:00Z") && value.micros > timestamp': true,
    'value.micros > "2026-03-01T12:00:00Z" && value.east < "2026-03-01T12:30:00Z"': true,
    'value.east - value.micros == duration("1ns") && value.east != value.micros': true,
    'value.micros == "2026-03-01T12:00:00.123456Z" && value.plain in ["2026-03-08T02:30:00Z"]': true,
    'timestamp == "2026-03-01T12:00:00" && timestamp(value.plain) == timestamp("2026-03-08T02:30:00Z")': true,
    'int(timestamp) == 1772366400 && timestamp(1772366400) == timestamp': true,
    'string(timestamp + duration("1.5s")) == "2026-03-01T12:00:01.5Z"': true,
    'timestamp(value.plain).getHours("UTC") == 2 && timestamp.getMinutes("Asia/Kolkata") == 30': true,
    'timestamp.getHours("-08:00") == 4 && timestamp.getDayOfWeek("Pacific/Auckland") == 1': true,
    'timestamp("2026-07-01").getDayOfYear() == 181 && timestamp(value.zero).getFullYear() == 1': true,
    'value.short < value.limit && duration(value.short) < duration("1m") && value.limit == duration("0.5m")': true,
    'value.zoned.all(at, timestamp(at) == timestamp)': true,
    'value.unclear.exists(at, timestamp(at) > timestamp(0))': false,
    'timestamp.getHours("CET") == 13': true,
    'value.limit == "0.5m"': false,
    'timestamp > "2026-02-30"': false,
  };
  for (const zone of ['UTC', 'America/New_York', 'Asia/Tokyo']) {
    process.env['TZ'] = zone;
    check(cases, { value: { json } });
  }
});

test('a missing field or a type mismatch does not match', () => {
  check({
    'value.other == 1': false,
    'value.other != 1': false,
    'value.other.deeper == 1': false,
    'value.other == 1 || value.orderId == 4711': true,
    '!has(value.other) && has(value.note) && value.note == null': true,
    'value.name > 1': false,
    'value.name': false,
    'value.toString != null': false,
    'value.price.text == "19.99"': false,
  });
  check({ 'value.orderId == 1': false, 'value == null': true }, { value: null });
  check({ 'value.a == 1': true }, { value: Buffer.from(' {"a":1}') });
  check({ 'value.a == 1': false, 'value.contains("a")': true }, { value: Buffer.from('{"a":') });
  check({ 'value.a == 1': false, 'size(value) == 2': true }, { value: Buffer.from([0xff, 0]) });
});

test('a filter sees every field that it reads, however it reaches the field', () => {
  const json = '{"a":{"x":1,"y":2},"b":{"x":1,"y":3},"name":"y","__proto__":{"x":19.90},"x-y":null}';
  check(
    {
      'value.a.x == 1 && value.a.y == 2 && value["b"]["y"] == 3': true,
      'value.a.x == 1 && size(value.a) == 2 && size(value) == 5': true,
      'value.a.x == value.b.x && value.a != value.b': true,
      'value.a[value.name] == 2 && value.name in value.b': true,
      'has(value.a.y) && has(value["x-y"]) && !has(value.a.z)': true,
      '(value.a.x == 1 ? value.b : value.a).y == 3 && [value.a][0].y == 2': true,
      'value.a.exists(name, name == "y") && [value.b].all(value, value.y == 3)': true,
      'string(value["__proto__"].x) == "19.90"': true,
    },
    { value: { json } },
  );
});

test('a record is not JSON if a field that the filter does not read is invalid or nested too deeply', () => {
  const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
  const withOther = (other: string) => ({ value: Buffer.from(`{"a":1,"other":${other}}`) });
  for (const other of [nested(999), '1e123456789', '"\\u0000"']) check({ 'value.a == 1': true }, withOther(other));
  for (const other of [nested(1000), '1e1234567890', '"\\x"', '"\t"', '01', '{"b"}'])
    check({ 'value.a == 1': false, 'value.contains("other")': true }, withOther(other));
});

test('a filter says why it cannot be evaluated, unless a field is merely missing or null', () => {
  const reasonOf = (text: string, value: string | null) => {
    let reason: string | undefined;
    const record = { ...RECORD, value: value === null ? null : Buffer.from(value) };
    assert.equal(
      compileFieldFilter(text).matches(record, (each) => (reason = each)),
      false,
      text,
    );
    return reason;
  };
  for (const [text, field, why] of [
    ['a > 1000', '"1500,50"', /^cannot compare the text "1500,50" with the number 1000$/],
    ['other > 1 || a > 1', '"x"', /^cannot compare the text "x"/],
    ['a > 1 || other > 1', '"x"', /^cannot compare the text "x"/],
    [
      'timestamp(a) > timestamp',
      '1767866400000',
      /^timestamp\(\) does not take the number 1767866400000.*milliseconds/,
    ],
    ['timestamp - a > duration("1h")', '1767866400000', /^cannot calculate the timestamp .* - the number/],
    ['a.getHours() == 1', '"noon"', /^getHours\(\) does not take the text "noon"/],
    ['a.getHours("UTC") == 1', '"noon"', /^getHours\(\) does not take the text "noon"/],
    ['a.matches("1")', '1', /^matches\(\) does not take the number 1/],
    ['a.startsWith("1")', '1', /startsWith/],
    ['1 in a', '1', /not a list/],
    ['a.exists(x, x > 1)', '7', /./],
    ['int(a) == 1', '"x"', /int/],
    ['value.a', '"yes"', /neither true nor false/],
    ['value.a && true', '"yes"', /bool/],
  ] as const) {
    assert.match(reasonOf(text, `{"a":${field}}`) ?? '', why, text);
    for (const value of ['{}', '{"a":null}', '[1]', 'text', null])
      assert.equal(reasonOf(text, value), undefined, `${text} on ${value}`);
  }
  for (const text of ['a[3] == 1', 'a[0].b == 1', 'has(a[0].b)', 'a[0] == "x"'])
    assert.equal(reasonOf(text, '{"a":[1]}'), undefined, text);
  check({ 'timestamp(int(at / 1000)) == timestamp': true }, { value: Buffer.from('{"at":1772366400123}') });
});

test('an invalid expression is reported with the error position', () => {
  const cases: [string, RegExp, RegExp?][] = [
    ['value.a = 1', /column 9 \("= 1"\)/],
    ['value.a == ', /its end/],
    ['offset > 1 && key == valu', /column 22 .*"valu" is not known/, /Did you mean value/],
    ['status == FAILED', /"FAILED" is not known/, /value\.FAILED, or put text in quotes/],
    ['key.startWith("a")', /column 5 /, /startsWith/],
    ['key.contains()', /number of arguments/],
    ['key.matches("(?=a)")', /column 13 /, /RE2/],
    ['key.matches(value.a)', /text in quotes/],
    ['timestamp > timestamp("03/01/2026")', /not a timestamp/],
    ['timestamp.getHours("BST") == 13', /time zone is ambiguous/],
    ['value.a > duration("1d")', /not a duration/],
    ['_number(0) == 1', /no function/],
    ['"text"', /does not evaluate to a boolean/],
    ['', /not valid/],
    [`${'('.repeat(500)}true${')'.repeat(500)}`, /not valid/],
    [`key == "${'a'.repeat(5000)}"`, /more than 4096/],
  ];
  for (const [text, message, remedy = /./] of cases) {
    assert.throws(() => compileFieldFilter(text), { code: 'INVALID_ARGUMENT', message, remedy }, text);
  }
});

test('patterns take linear time', () => {
  check({ 'key.matches("^(a+)+$")': false, 'key.matches("(?i)A!")': true }, { key: Buffer.from(`${'a'.repeat(99)}!`) });
});

test('the evaluation cost per record is limited', () => {
  const value = { json: JSON.stringify(Array.from({ length: 2000 }, (_, index) => index)) };
  for (const text of [
    'value.exists(a, value.exists(b, value.exists(c, false)))',
    `size(["ab"]${'.map(x, x + x)'.repeat(40)}) == 1`,
    `[1]${'.map(x, [x, x])'.repeat(40)}.all(x, x == x)`,
  ]) {
    assert.throws(() => compileFieldFilter(text).matches({ ...RECORD, value }), /steps for one record/, text);
  }
  check({ 'value.all(a, a < size(value))': true }, { value });
});

test('a filter reports which parts of a record it reads', () => {
  const filter = compileFieldFilter('key.items.exists(value, value == 1)');
  assert.deepEqual([filter.uses('key'), filter.uses('value')], [true, false]);
});
