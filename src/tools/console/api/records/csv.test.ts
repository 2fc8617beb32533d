import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../common/base/random-tests.test-support.ts';
import { CsvParser } from './csv.ts';

function parse(row: string) {
  const parser = new CsvParser();
  parser.parse('key,value');
  const record = parser.parse(row);
  parser.rows.end();
  return record;
}

const text = fc.string({ unit: fc.constantFrom('"', ',', 'a'), minLength: 1 });

test('a quoted cell without its closing quote is refused', () => {
  assert.throws(() => parse('"a",b"c,"d'), /has no closing quote/);
});

test('quoted cells keep their quotes and separators', () => {
  fc.assert(
    fc.property(text, text, (...cells) => {
      const record = parse(cells.map((cell) => `"${cell.replaceAll('"', '""')}"`).join());
      assert.deepEqual([String(record?.key), String(record?.value)], cells);
    }),
  );
});

test('any row is either a record or bad input', () => {
  fc.assert(
    fc.property(text, (row) => {
      try {
        parse(row);
      } catch (error) {
        assert.equal((error as { code: string }).code, 'BAD_INPUT');
      }
    }),
  );
});

test('a row without a value, and a column that occurs twice, are refused', () => {
  assert.throws(() => parse('a;b'), /ends before the column "value"/);
  assert.throws(() => new CsvParser().parse('value,Value'), /occurs twice/);
});
