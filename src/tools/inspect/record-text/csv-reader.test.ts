import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import type { SluiceError } from '../../../common/base/errors.ts';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { type CsvReadOptions, readCsv } from './csv-reader.ts';
import { CLI_TERMS } from './input-record.ts';

/** Returns the key and value of each record, and last the error, if any. */
async function read(text: string | Buffer, options: Partial<CsvReadOptions> = {}, chunkBytes = 1000) {
  const bytes = Buffer.from(text);
  const chunks = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) chunks.push(bytes.subarray(at, at + chunkBytes));
  const results: unknown[] = [];
  for await (const { rows } of readCsv(Readable.from(chunks), { terms: CLI_TERMS, ...options })) {
    for (const row of rows) {
      try {
        const { key, value } = row.read();
        results.push([key?.toString() ?? null, value?.toString() ?? null]);
      } catch (error) {
        const { code, message, remedy } = error as SluiceError;
        assert.match(code, /^BAD_(INPUT|ENCODING)$/, message);
        return [...results, `${row.line}: ${message}. ${remedy}`];
      }
    }
  }
  return results;
}

test('each row is an object of strings, however a spreadsheet saved it', async () => {
  const expected = [
    ['9007199254740993001', '{"id":"9007199254740993001","2":"00042","note":"12\\" pipe"}'],
    [null, '{"id":"","2":"null","note":"\'a\\nbase64:AA=="}'],
  ];
  const text = 'id,2,note\n9007199254740993001,00042,12" pipe\n,null,"\'a\nbase64:AA=="\n';
  const crlf = text.replace(/(?<!'a)\n/g, '\r\n');
  for (const form of [
    text,
    text.trimEnd(),
    `\ufeff${crlf}`,
    text.replace('\n', '\r\n'),
    text.replaceAll('\n', '\r'),
    text.replaceAll(',', ';'),
    Buffer.from(`\ufeff${crlf.replaceAll(',', '\t')}`, 'utf16le'),
    `sep=|\n${text.replaceAll(',', '|')}`,
    `,,\n\n${text.replace('pipe\n', 'pipe\n,,\n\n"","",""\n')},,\n`,
    text.replace('id,2,note', ' id , 2,note,,').replace('pipe', 'pipe,,'),
  ]) {
    for (const chunkBytes of [1, 1000])
      assert.deepEqual(await read(form, { keyColumn: 'id' }, chunkBytes), expected, JSON.stringify(form));
  }
  assert.deepEqual(await read('__proto__\n"a;b"\n'), [[null, '{"__proto__":"a;b"}']]);
});

test('the header decides between records and objects, or the user has to', async () => {
  const exported = "Partition,offset,timestamp,key,value,headers\n0,0,,'007,null,\n0,1,,,base64:YQ==\n";
  assert.deepEqual(await read(exported), [
    ['007', null],
    [null, 'a'],
  ]);
  assert.match(String(await read(exported, { keyColumn: 'offset' })), /^1: --key-column does not apply/);
  assert.match(String((await read(exported, { rows: 'objects' }))[0]), /"key":"'007","value":"null"/);
  for (const header of ['value', 'key,Value', 'timestamp,value'])
    assert.match(String(await read(`${header}\n`)), /^1: .*--rows records.*--rows objects/);
  assert.deepEqual(await read("key,value\nk,'a", { rows: 'records' }), [['k', 'a']]);
  assert.deepEqual(await read("key,value\nk,'a", { rows: 'objects' }), [[null, '{"key":"k","value":"\'a"}']]);
  assert.deepEqual(await read('unit,value\nkg,null'), [[null, '{"unit":"kg","value":"null"}']]);
  assert.deepEqual(await read('key,offset\nk,1'), [[null, '{"key":"k","offset":"1"}']]);
});

test('a malformed file is rejected with the line', async () => {
  for (const [text, why, options] of [
    ['Orders\nMarch\n\nid,name\n1,a', /^4: .*title/],
    ['Orders,,\nid,name,x\n1,a,b', /^2: .*title/],
    ['Orders\r\nid;name\r\n1;a', /^2: .*title/],
    ['# Orders\n# March\nid|name\n1|a\n', /^4: .*title.*--columns to first-row/],
    ['Orders\nid|name\n1|a\n', /^3: .*title/],
    ['```csv\ncity|country\nOslo|Norway\n', /^3: .*title/],
    ['Orders, March\nid;name\n1;a', /^2: .*title/],
    ['\n4711,lamp\n', /^2: the first row must be a header, but it begins with the number 4711/],
    ['id,name,id\n', /^1: the column "id" occurs twice/],
    ['value,Value\n', /^1: the column "value" occurs twice/, { rows: 'records' }],
    ['2026-01-08,lamp\n', /^1: .* begins with the date 2026-01-08.*--columns.*first-row/],
    ['"2026-01-08 09:00:00+01"|lamp\n', /^1: .* begins with the date/],
    ['0A5C1F3E-7b2d-4c8a-9e61-000000000001\n', /^1: .* begins with the UUID/],
    ['1,a,b\n', /^1: column 3 has data, but no name in --columns/, { columns: 'id,name' }],
    ['1;a\n', /^1: column 2 has data, .*separate the names with commas/, { columns: 'id;name' }],
    ['1|a, b\n', /^1: the separator could be "," or "\|".*--separator/, { columns: 'id,name' }],
    ['id|a, b\n1|x, y\n', /^2: the separator could be "," or "\|"/, { keyColumn: 'id' }],
    ['id,id,a|b\n\n1,2,x\n', /^1: the column "id" occurs twice/],
    ['"a, b";c, d, e\n1;2\n', /^1: the separator could be "," or ";"/],
    ['Balance;1.234,56;\nday;text;amount\n', /^1: .*Delete any title.*--columns/],
    ['id,id,a|b\n', /^1: the column "id" occurs twice/],
    ['id,a|b\n\n1\n', /^3: the row ends before/],
    [',index\n0,a', /^2: column 1 has data, .*"index" is taken.*index=False/],
    [',partition,offset,timestamp,key,value,headers\n0,0,0,,k,v,', /^2: this export has gained .*pandas/],
    [',,name\n0,1,a', /^2: column 2 has data, but no name/],
    ['id,name\n1,a,b', /^2: column 3 has data/],
    ['id,name\n1', /^2: the row ends before the column "name"/],
    ['key,value\na;b', /^2: the row ends before the column "value"/, { rows: 'records' }],
    ['id,name\n\ufeffid,name', /^2: the row repeats the header/],
    ['id,name\n1,"a\n2,b\n', /^2: a quoted cell has no closing quote/],
    ['id,name\n1,"a\n2,"b"\n', /^2: a quoted cell has text after its closing quote/],
    [Buffer.from('id\ngrün', 'latin1'), /^2: the line is not UTF-8.*--encoding/],
    ['id,name\n', /^1: the first row has no column "ID".*one of id, name/, { keyColumn: 'ID' }],
    ['timestamp,value\n2026-02-30T00:00:00.000Z,a', /^2: .* is not a time/, { rows: 'records' }],
    ['a,b\r1,"x"\r2,"y\nz"', /^1: the file uses CR line endings/],
    ['timestamp,value\n1777636800,a', /^2: the timestamp 1777636800 seems to be in seconds/, { rows: 'records' }],
  ] as const) {
    assert.match(String((await read(text, options))[0]), why);
  }
  assert.match(String((await read('id,name\n1,"a\nb"\n\n2'))[1]), /^5: /);
});

test('a header may have dates in later columns, and any other header can be confirmed', async () => {
  assert.deepEqual(await read('city,2026-01-08\nOslo,1'), [[null, '{"city":"Oslo","2026-01-08":"1"}']]);
  assert.deepEqual(await read(',2026-01-08\nOslo,1'), [[null, '{"index":"Oslo","2026-01-08":"1"}']]);
  for (const columns of ['first-row', '2026-01-08, 7'])
    assert.deepEqual(await read('2026-01-08,7\na,b', { columns }), [[null, '{"2026-01-08":"a","7":"b"}']]);
});

test('a first row with a decimal, a zero-padded number or a leading date needs --columns', async () => {
  for (const [row, why] of [
    ['A-1001,lamp,19.90', 'contains the number 19.90'],
    ['A-1001;lamp; -19,90', 'contains the number -19,90'],
    ['A-1001,"1,019.90",lamp', 'contains the number 1,019.90'],
    ["Lampe;Bern;1'219.90", "contains the number 1'219.90"],
    ['Lampe;Paris;1\u202f219,90', 'contains the number 1\u202f219,90'],
    ['08-Jan-2026,lamp,a', 'begins with the date 08-Jan-2026'],
    ['8. 1. 2026;lamp;a', 'begins with the date 8. 1. 2026'],
    ['Müller;00042;Köln', 'contains the number 00042'],
    ['Bond|007|London', 'contains the number 007'],
    ['01/08/2026,lamp,a', 'begins with the date 01/08/2026'],
    ['1/8/26 9:05 AM,lamp,a', 'begins with the date 1/8/26 9:05 AM'],
    ['2026/01/08,lamp,a', 'begins with the date 2026/01/08'],
  ] as const) {
    assert.match(String(await read(`${row}\n${row}`)), new RegExp(`^1: .* but it ${why}\\. .*--columns`));
    assert.equal((await read(`${row}\n${row}`, { columns: 'a,b,c' })).filter(Array.isArray).length, 2, row);
  }
  assert.deepEqual(await read('q,0.25\na,b', { columns: 'first-row' }), [[null, '{"q":"a","0.25":"b"}']]);
  for (const header of [
    'land,2025,2026',
    'store,01,02',
    'city,01/08/2026,01.09.2026',
    'v1.2,10.10.100.1,PM2.5',
    ',0,1',
  ])
    assert.equal((await read(`${header}\n0,a,b`)).filter(Array.isArray).length, 1, header);
});

test('a file that both the comma and another separator fit is rejected, unless one is chosen', async () => {
  for (const separator of [';', '\t', '|']) {
    for (const [row, name] of [
      ['Müller, Jürgen;19,90', 'Müller, Jürgen'],
      ['\n,,\nMüller;19,90', 'Müller'],
      ['"Müller,\nJürgen";19,90', 'Müller,\nJürgen'],
    ] as const) {
      const text = `Name, Vorname;Betrag, EUR\n${row}\n`.replaceAll(';', separator);
      const [error, ...others] = await read(text);
      assert.ok(String(error).includes(`could be "," or ${JSON.stringify(separator)}. Set --separator`));
      assert.deepEqual(others, []);
      const expected = [[null, JSON.stringify({ 'Name, Vorname': name, 'Betrag, EUR': '19,90' })]];
      assert.deepEqual(await read(text.replace(',,', ''), { separator }), expected);
      assert.deepEqual(await read(`sep=${separator}\n${text.replace(',,', '')}`), expected);
    }
  }
  assert.deepEqual(await read('sep=;\nid,a;b\n1,x;y', { separator: ',' }), [[null, '{"id":"1","a;b":"x;y"}']]);
  assert.deepEqual(await read('1|a, b', { columns: 'id,name', separator: '|' }), [[null, '{"id":"1","name":"a, b"}']]);
});

test('another separator is text if it is quoted, or does not split the first two rows alike', async () => {
  for (const text of ['id,"a;b"\n1,"x;y"', 'id,n,a;b\n1,2,"x;\ny"', 'id,tags\n1,x;y', 'id,a|b\n1,x', 'id;a,b\n1;2,5'])
    assert.equal((await read(text)).filter(Array.isArray).length, 1, text);
  assert.equal((await read('id,a|b\n1,x\n2,x|y')).filter(Array.isArray).length, 2);
});

test('line numbers count the line breaks in a header', async () => {
  const [first, error] = await read('"Amount\n(EUR)";item\r\n5;lamp\r\n6\r\n');
  assert.deepEqual(first, [null, '{"Amount\\n(EUR)":"5","item":"lamp"}']);
  assert.match(String(error), /^4: the row ends/);
});

test('an unnamed first column is the index, if it has values', async () => {
  for (const [text, names, record] of [
    [',city\n0,Oslo', 'index,city', ['0', '{"index":"0","city":"Oslo"}']],
    ['"","city"\n"1","Oslo"', 'index,city', ['1', '{"index":"1","city":"Oslo"}']],
    [',city\n,Oslo', 'city', [null, '{"city":"Oslo"}']],
  ] as const) {
    const announced: string[] = [];
    const results = await read(text, { keyColumn: 'index', onHeader: (header) => announced.push(header.names.join()) });
    assert.deepEqual([announced, results], [[names], [record]]);
  }
});

test('the exports of pandas and R need no confirmation if their rows are numbered or differ from the header', async () => {
  for (const text of [
    ',city,visits\n17,Oslo,1\n3,Rome,2',
    ',city,visits\n2026-01-08,Oslo,1\n2026-01-09,Rome,2',
    ',country,2025,2026\n0,Peru,1,2\n1,Chad,3,4',
    '"","country","2025"\n"1","Peru",1\n"2","Chad",3',
    ',price\ncount,2.0\nmean,9.5',
    '"","mpg"\n"Mazda RX4",21\n"Valiant",18.1',
    ',0\n0,a\n1,b',
    ',0,1\n0,0.5,0.7\n1,0.1,0.2',
  ])
    assert.equal((await read(text)).filter((result) => /^,\{"index":/.test(String(result))).length, 2, text);
});

test('a filtered pandas export that has only text imports once its header is confirmed', async () => {
  assert.deepEqual(await read(',city\n17,Oslo', { columns: 'first-row' }), [[null, '{"index":"17","city":"Oslo"}']]);
});

test('data or a title that begins with an empty cell does not pass for a header with an index', async () => {
  for (const [text, line] of [
    [',Smith,Oslo\nDr,Jones,Bergen', 2],
    [',Smith,2026-01-08,19\n17,Jones,2026-01-09,5', 2],
    [',Smith,Oslo\n,Lee,Rome\nDr,Jones,Bergen', 3],
    [',Smith\n17,Jones', 2],
    [',Smith\n2026-01-08,Jones', 2],
    [',Smith,Oslo\n0,Jones,Bergen\n,Lee,Rome', 3],
    [',Sales report\nid,name\n1,a', 2],
    [',Q1,Q2\nregion,sales,sales\nnorth,1,2', 2],
    [',0\n,5', 2],
  ] as const) {
    assert.match(String((await read(text)).at(-1)), new RegExp(`^${line}: .*no header.*first-row`), text);
    assert.ok((await read(text, { columns: 'first-row' })).every(Array.isArray), text);
  }
});

test('the values of a one-column file may contain pipes', async () => {
  for (const text of [
    'genres\nComedy|Romance\nAction|Drama',
    'Page title\nHome | Acme\nAbout | Acme',
    'user_id\nauth0|5f7c8ec7\ngoogle-oauth2|1034',
    'line\n2026-01-08|INFO|started\n2026-01-09|WARN|17',
  ])
    assert.equal((await read(text)).filter(Array.isArray).length, 2, text);
});

test('a header that differs from the given names only in case is not data', async () => {
  assert.deepEqual(await read('Day,Item\n1,a', { columns: 'day,item' }), [[null, '{"day":"1","item":"a"}']]);
});

test('a pipe separates only a header without another separator', async () => {
  assert.deepEqual(await read('id|"a,b"\n1|x, y'), [[null, '{"id":"1","a,b":"x, y"}']]);
  assert.deepEqual(await read('a|b|c,d\n1|2,3'), [[null, '{"a|b|c":"1|2","d":"3"}']]);
  assert.deepEqual(await read('"a|b"\n1|2'), [[null, '{"a|b":"1|2"}']]);
  assert.equal((await read('title\na | b\nc\nd | e\nf | g')).filter(Array.isArray).length, 4);
  assert.equal((await read('genres\na|b\nc|1', { columns: 'first-row' })).filter(Array.isArray).length, 2);
});

test('a table keeps every row and cell, with any separator, with or without a header or an index', async () => {
  const cell = fc.string({ unit: fc.constantFrom('"', ',', ';', '|', '\t', '1', 'ü'), minLength: 1 });
  const table = fc.array(
    fc.tuple(
      cell.filter((text) => text.trim() !== ''),
      cell,
    ),
    { minLength: 1 },
  );
  const start = fc.constantFrom(['a', 'b'], ['', 'b'], undefined);
  await fc.assert(
    fc.property(table, fc.constantFrom(',', ';', '\t', '|'), start, async (rows, separator, header) => {
      const lines = rows.map((row) => row.map((text) => `"${text.replaceAll('"', '""')}"`).join(separator));
      const text = [...(header ? [header.join(separator)] : []), ...lines].join('\n');
      const expected = rows.map(([a, b]) => [null, JSON.stringify({ [header?.[0] === '' ? 'index' : 'a']: a, b })]);
      const columns = header === undefined ? 'a,b' : header[0] === '' ? 'first-row' : undefined;
      assert.deepEqual(await read(text, { columns }), expected);
    }),
  );
});

test('the column count decides the separator of a file without a header', async () => {
  assert.deepEqual(await read('1,5;2,5', { columns: 'a,b' }), [[null, '{"a":"1,5","b":"2,5"}']]);
});

test('any cells survive as strings', async () => {
  const cell = fc.string({ unit: fc.constantFrom('"', ',', ';', '\r', '\n', '\\', '\ufeff', 'ü', ' '), minLength: 1 });
  await fc.assert(
    fc.property(fc.array(fc.tuple(cell, cell)), fc.integer({ min: 1, max: 50 }), async (rows, chunkBytes) => {
      const lines = rows.map((row) => `${row.map((text) => `"${text.replaceAll('"', '""')}"`).join()}\r\n`);
      const expected = rows.map(([a, b]) => [a, JSON.stringify({ a, b })]);
      assert.deepEqual(await read(`a,b\r\n${lines.join('')}`, { keyColumn: 'a' }, chunkBytes), expected);
    }),
  );
});

test('any text either parses or fails with BAD_INPUT', async () => {
  const text = fc.string({ unit: fc.constantFrom('"', ',', ';', '|', '\n', '\r', 'a', '1', ' ', "'", 'base64:') });
  const header = fc.constantFrom('', 'a,b\n', ',b\n', 'a|b\n', 'partition,offset,timestamp,key,value,headers\n');
  await fc.assert(fc.property(header, text, async (start, rest) => void (await read(start + rest))));
});

test('a multiline first row is not split at a separator that its first line happens to fit', async () => {
  const text = '12 High St, Leeds, UK\t"Ring twice\nLeave at door, porch, or shed"\t3\n4 Mill Rd, York, UK\tnone\t1\n';
  const columns = 'address,note,qty';
  const row = { address: '12 High St, Leeds, UK', note: 'Ring twice\nLeave at door, porch, or shed', qty: '3' };
  assert.doesNotMatch(String(await read(text, { columns })), /"address":"12 High St"/);
  assert.deepEqual((await read(text, { columns, separator: '\t' }))[0], [null, JSON.stringify(row)]);
});

test('the error for a quote after another separator names --separator', async () => {
  assert.match(String(await read('1;pipe 1/2,"x;3\n2;b;4\n', { columns: 'id,name,n' })), /--separator/);
  for (const [text, separator] of [
    ['name\tsize,"in\n1\t2\n', '\t'],
    ['id,a|b\n1,he said |"hi\n2,b\n', ','],
  ] as const) {
    assert.match(String(await read(text)), /no closing quote.*--separator/);
    assert.ok((await read(text, { separator })).every(Array.isArray));
  }
});
