import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../random-tests.test-support.ts';
import { CsvRows } from './csv-rows.ts';

function parse(text: string): string[][] {
  const rows = new CsvRows();
  const parsed = text.split('\n').map((line) => rows.add(line));
  rows.end();
  return parsed.filter((row) => row !== undefined);
}

test('quoted cells keep their quotes, separators and line breaks', async () => {
  const cell = fc.string({ unit: fc.constantFrom('"', ',', ';', '\r', '\n', 'a') });
  const table = fc.array(fc.array(cell, { minLength: 1 }));
  await fc.assert(
    fc.property(table, fc.constantFrom(',', ';', '\t'), fc.constantFrom('\n', '\r\n'), (rows, separator, end) => {
      const all = [['key', 'value'], ...rows];
      const lines = all.map((row) => row.map((text) => `"${text.replaceAll('"', '""')}"`).join(separator));
      assert.deepEqual(parse(lines.join(end)), all);
    }),
  );
});

test('quotes inside cells do not join rows', () => {
  assert.deepEqual(parse('a,12" pipe\nb,3" nail\n'), [
    ['a', '12" pipe'],
    ['b', '3" nail'],
  ]);
});

test('the first row determines the separator', () => {
  assert.deepEqual(parse('\n"a,b";c\n1,5;2\n;;\n'), [
    ['a,b', 'c'],
    ['1,5', '2'],
  ]);
  assert.deepEqual(parse('sep=|\r\na,b|c'), [['a,b', 'c']]);
});

test('the most frequent separator wins, and line endings may be mixed', () => {
  assert.deepEqual(parse('price, net;12" pipe;c\r\n1,5;"x\r\n\ny";3\n'), [
    ['price, net', '12" pipe', 'c'],
    ['1,5', 'x\r\n\ny', '3'],
  ]);
});

test('the cells of the first row may have line breaks, whatever the separator is', async () => {
  const cell = fc.string({ unit: fc.constantFrom('"', ',', ';', '\t', '|', '\r\n', '\n', 'a') });
  const separators = fc.constantFrom(',', ';', '\t', '|');
  await fc.assert(
    fc.property(
      fc.array(cell, { minLength: 2 }),
      separators,
      fc.constantFrom('\n', '\r\n'),
      (names, separator, end) => {
        const header = names.map((name) => `"${name.replaceAll('"', '""')}"`).join(separator);
        assert.deepEqual(parse(`${header}${end}1${separator}2${end}`), [names, ['1', '2']]);
      },
    ),
  );
  assert.deepEqual(parse('id;"net, gross, tax\n(EUR)"\n1;2'), [
    ['id', 'net, gross, tax\n(EUR)'],
    ['1', '2'],
  ]);
});

test('a row is limited in size and in cells before it is parsed', () => {
  const rows = () => new CsvRows({ limits: { maxRowBytes: 100_000, maxItems: 1000 } });
  assert.throws(() => rows().add(','.repeat(50_000).concat('a')), /too large/);
  assert.throws(() => rows().add('"a'.repeat(20_000)), /too large/);
  assert.deepEqual(rows().add(`"${'""'.repeat(20_000)}"`), ['"'.repeat(20_000)]);
  for (const line of ['', 'a'.repeat(1000)]) {
    const open = rows();
    open.add('"a');
    assert.throws(() => Array.from({ length: 20_000 }, () => open.add(line)), /no closing quote/);
  }
});

test('cells with thousands of lines keep every line', () => {
  for (const count of [1023, 1024, 1025, 1026, 5000]) {
    const cell = Array.from({ length: count }, (_, line) => line).join('\n');
    assert.deepEqual(parse(`a,"${cell}","${cell}"\n"${cell}",b,c\n`), [
      ['a', cell, cell],
      [cell, 'b', 'c'],
    ]);
  }
});

test('malformed rows are rejected', () => {
  assert.throws(() => parse('a,"b\nc,d'), /no closing quote/);
  assert.throws(() => parse('a,"b\nc,"d"'), /text after its closing quote/);
  assert.throws(() => parse('a,b,c;"d\n1,2,3"\n'), /stray quote/);
  assert.throws(() => parse('a,b\nc,d\re,f'), /uses CR line endings/);
});
