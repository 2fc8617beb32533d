import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ConsumedRecord } from '../../../client/consumer/fetching/fetched-batch.ts';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { stepTo } from '../search/full-fields.ts';
import { csvLine } from './csv-line.ts';
import { CsvReport } from './csv-report.ts';

function record(value: string | null, key = 'k'): ConsumedRecord {
  const headers = [{ key: 'trace', value: Buffer.from([0xff]) }];
  const bytes = value === null ? null : Buffer.from(value);
  return { partition: 1, offset: 7, timestamp: 0, key: Buffer.from(key), value: bytes, headers } as never;
}

const row = (columns: string, value: string | null, key?: string) =>
  new CsvReport(columns).line(record(value, key)).slice(0, -2);

test('a report has one column per field, titled without brackets', () => {
  const columns = `partition,offset,timestamp,key.id, total,value.to.name,value["a,b"],value['c.d'],Order ID,items,headers.trace`;
  const value = '{"total":19.90,"to":{"name":"Ann, B"},"a,b":true,"c.d":null,"Order ID":"x","items":[1.0]}';
  assert.equal(
    row(columns, value, '{"id":5}'),
    '1,7,1970-01-01T00:00:00.000Z,5,19.90,"Ann, B",true,,x,[1.0],base64:/w==',
  );
  assert.equal(new CsvReport('key, total,value["a,b"],=1').header, `\ufeffkey,total,"a,b",'=1\r\n`);
  const names = `value["Kunden-Nr."],value.to['a b'],headers["trace-id"],value["=1"],key,value['key']`;
  assert.equal(new CsvReport(names).header, "\ufeffKunden-Nr.,to.a b,headers.trace-id,'=1,key,value['key']\r\n");
});

test('a record without the field has an empty cell, and fields that never occur are known', () => {
  const report = new CsvReport('key,id,constructor');
  for (const value of [null, 'text', '[1]', '['.repeat(100_000), '{"id":null}'])
    assert.equal(report.line(record(value)), 'k,,\r\n');
  assert.deepEqual(report.unseenColumns, ['constructor']);
  assert.equal(row('id', '{}'), '""');
});

test('formulas, long digit strings and leading zeros stay text in exports and reports', () => {
  for (const text of ['=1+1', '+49301234', '-1+1', '@a', '00042', '123456789012', '9007199254740993123', '-007']) {
    assert.equal(row('id', JSON.stringify({ id: text })), `'${text}`);
    assert.ok(csvLine(record(text, text)).includes(`,'${text},'${text},`), text);
  }
  assert.equal(row('id', '{"id":9007199254740993123}'), "'9007199254740993123");
});

test('ordinary numbers and text are not marked in a report', () => {
  for (const number of ['0', '0.5', '-12.50', '-1e-7', '12345678901'])
    assert.equal(row('n', `{"n":${number}}`), number);
  for (const text of ['null', "'a", 'base64:', '007 Road']) assert.equal(row('n', JSON.stringify({ n: text })), text);
});

test('every path that the console offers selects its field', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'binary' }), fc.string(), (outer, inner) => {
      assert.equal(row(`value${stepTo(outer)}${stepTo(inner)}`, JSON.stringify({ [outer]: { [inner]: 1 } })), '1');
    }),
  );
});

test('any list of columns is either valid or rejected with INVALID_ARGUMENT', async () => {
  for (const list of ['', ' ', 'a,,b', 'items[0]', 'value.', 'value["a', 'a,'.repeat(501)])
    assert.throws(() => new CsvReport(list), { code: 'INVALID_ARGUMENT' }, list);
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom(...'a.,[]"\'\\ u', '["', '"]') }), (list) => {
      try {
        row(list, '{"a":1}');
      } catch (error) {
        assert.equal((error as { code: string }).code, 'INVALID_ARGUMENT');
      }
    }),
  );
});
