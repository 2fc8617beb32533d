import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../common/base/random-tests.test-support.ts';
import { decodeProperties, parseProperties } from './properties-file.ts';

const values = (text: string): Record<string, string> =>
  Object.fromEntries(parseProperties(text).map(({ name, value }) => [name, value]));

test('names end at the first equals sign, colon or white space', () => {
  assert.deepEqual(values('a=1\nb: 2\nc 3\n  d\t=\t4 \ne'), { a: '1', b: '2', c: '3', d: '4 ', e: '' });
  assert.deepEqual(values('listeners=PLAINTEXT://:9092'), { listeners: 'PLAINTEXT://:9092' });
});

test('comments and empty lines are ignored, and later lines override earlier ones', () => {
  assert.deepEqual(values('# one\n ! two\n\na=1\na=2'), { a: '2' });
});

test('a line that ends with an odd number of backslashes continues on the next one', () => {
  assert.deepEqual(values('a=x,\\\n   y\\\n  z\nb=c\\\\\nd=e'), { a: 'x,yz', b: 'c\\', d: 'e' });
  assert.deepEqual(values('a=x\\'), { a: 'x' });
});

test('escapes are decoded in names and values', () => {
  assert.deepEqual(values('a\\ b=1\nc\\=d=2\ne=\\u00e9\\t\\q'), { 'a b': '1', 'c=d': '2', e: 'é\tq' });
});

test('each property records the line number on which it starts', () => {
  assert.deepEqual(
    parseProperties('\r\na=1\\\r\n2\r\nb=3').map(({ name, line }) => [name, line]),
    [
      ['a', 2],
      ['b', 4],
    ],
  );
});

test('parsing accepts any input', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: fc.constantFrom('\\', '=', ' ', '\n', 'a', 'u', '#', ':') }), (text) => {
      for (const { name, value } of parseProperties(text))
        assert.ok(typeof name === 'string' && typeof value === 'string');
    }),
  );
});

const TEXT = '# Größe\r\nlog.dirs=/daten/größe\nbroker.rack=Zürich\n';
const decoded = (bytes: Buffer): string => decodeProperties(bytes, 'server.properties');

test('a file can have any of the usual encodings', () => {
  const utf16 = Buffer.from(`\ufeff${TEXT}`, 'utf16le');
  assert.equal(decoded(Buffer.from(TEXT)), TEXT);
  assert.equal(decoded(Buffer.from(`\ufeff${TEXT}`)), TEXT);
  assert.equal(decoded(Buffer.from(TEXT, 'latin1')), TEXT);
  assert.equal(decoded(utf16), TEXT);
  assert.equal(decoded(Buffer.from(utf16).swap16()), TEXT);
  // The first two bytes of this comment in GBK are also UTF-8.
  const gbk = Buffer.from('# \xc4\xbf\xc2\xbc\xc5\xe4\x81\x40\na=1\n', 'latin1');
  assert.deepEqual(values(decoded(gbk)), { a: '1' });
  assert.equal(decoded(Buffer.from('a=\ufffd')), 'a=\ufffd');
});

test('a file that mixes encodings is rejected, with the lines and without their text', () => {
  for (const [utf8, latin1, line] of [
    ['a=größe\n', 'b=größe\n', 2],
    ['a=größe\r', '# größe\r', 2],
    ['# größe\r\n', '\r\nb=größe', 3],
    ['a=grün,', 'grün', 1],
  ] as const) {
    assert.throws(() => decoded(Buffer.concat([Buffer.from(utf8), Buffer.from(latin1, 'latin1')])), {
      code: 'CONFIG_UNREADABLE',
      message: `server.properties: the file mixes encodings: line 1 has text in UTF-8, and line ${line} has text in another`,
    });
  }
  assert.throws(() => decoded(Buffer.from('\xef\xbb\xbfa=1\nb=größe', 'latin1')), /line 2 is not UTF-8$/);
});

test('UTF-16 without a byte-order mark is rejected, with the cause', () => {
  for (const text of [TEXT, 'a=1\n']) {
    for (const bytes of [Buffer.from(text, 'utf16le'), Buffer.from(text, 'utf16le').swap16()])
      assert.throws(() => decoded(bytes), /line 1 .* UTF-16 without a byte-order mark/);
  }
});

test('any text in UTF-8 is decoded unchanged, and any bytes are decoded or rejected with a line', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => decoded(Buffer.from(`a=${text}`)) === `a=${text}`),
  );
  await fc.assert(
    fc.property(fc.uint8Array(), (bytes) => {
      try {
        assert.doesNotMatch(decoded(Buffer.from(bytes)), /\0/);
      } catch (error) {
        assert.match(error.message, /^server.properties: .*line \d/);
      }
    }),
  );
});

test('the error for an unreadable line includes the line number', () => {
  const codePage850 = Buffer.concat([Buffer.from('a=1\nlog.dirs=/gr'), Buffer.from([0x94, 0xe1]), Buffer.from('e\n')]);
  assert.throws(
    () => decoded(codePage850),
    /server.properties: line 2 contains characters that are neither UTF-8 nor ISO 8859-1/,
  );
  assert.throws(() => decoded(Buffer.from('a=1\nb=\0\n')), /server.properties: line 2 contains NUL bytes/);
});

test('an invalid escape is an error, as in Java', () => {
  const [property] = parseProperties('log.dirs=C:\\\\data\\users');
  assert.match(property?.malformed ?? '', /four hexadecimal digits after .u; write a backslash as/);
  assert.equal(parseProperties('a=C:\\\\users\\u0041')[0]?.malformed, undefined);
});
