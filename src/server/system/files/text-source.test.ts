import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, describe, it } from 'node:test';
import { makeTemporaryDirectory } from './temporary-directory.ts';
import { decodeText, toUtf8 } from './text-decoding.ts';
import { readTextLines } from './text-source.ts';

const MARK = Buffer.from([0xef, 0xbb, 0xbf]);
const TEXT = 'Grüße, 世界 🙂\n';

function utf16(text: string, { mark = true, isBigEndian = false } = {}): Buffer {
  const bytes = Buffer.from(mark ? `\ufeff${text}` : text, 'utf16le');
  return isBigEndian ? bytes.swap16() : bytes;
}

describe('decodeText', () => {
  it('decodes UTF-8, and what a byte-order mark names', () => {
    for (const bytes of [
      Buffer.from(TEXT),
      Buffer.concat([MARK, Buffer.from(TEXT)]),
      utf16(TEXT),
      utf16(TEXT, { isBigEndian: true }),
    ]) {
      assert.equal(decodeText(bytes), TEXT);
    }
    assert.equal(decodeText(Buffer.alloc(0)), '');
  });

  it('names the line that is in another encoding', () => {
    const bytes = Buffer.from('first\nGrüße\n', 'latin1');
    assert.throws(() => decodeText(bytes), { code: 'BAD_ENCODING', message: 'line 2 is not UTF-8' });
    assert.throws(() => decodeText(utf16(TEXT).subarray(0, -1)), { message: 'line 1 is not UTF-16LE' });
  });

  it('does not guess UTF-16, but names it as the cause', () => {
    for (const isBigEndian of [false, true])
      assert.throws(() => decodeText(utf16(TEXT, { mark: false, isBigEndian })), /UTF-16 without a byte-order mark/);
  });
});

describe('readTextLines', () => {
  const directory = makeTemporaryDirectory('sluice-text');
  after(() => rmSync(directory, { recursive: true, force: true }));

  const linesOf = async (content: Buffer | string, options = {}): Promise<string[]> => {
    const path = join(directory, 'input');
    writeFileSync(path, content);
    const lines: string[] = [];
    for await (const batch of readTextLines(path, options)) lines.push(...batch.map((line) => line.toString('latin1')));
    return lines;
  };

  it('ends lines at LF or CRLF unless a delimiter is given', async () => {
    assert.deepEqual(await linesOf('a\r\nb\n\r\nc\rd\r\n'), ['a', 'b', '', 'c\rd']);
    assert.deepEqual(await linesOf('a\r\nb\n', { delimiter: Buffer.from('\n') }), ['a\r', 'b']);
  });

  it('converts lines to UTF-8 only if an encoding is given', async () => {
    const latin = Buffer.from('Grüße\n', 'latin1');
    assert.deepEqual(await linesOf(latin), ['Grüße']);
    assert.deepEqual(await linesOf(latin, { encoding: 'windows-1252' }), [Buffer.from('Grüße').toString('latin1')]);
    await assert.rejects(linesOf(latin, { encoding: 'utf-8' }), { code: 'BAD_ENCODING' });
  });

  it('decodes byte-order marks and characters that span several chunks', async () => {
    for (const bytes of [Buffer.concat([MARK, Buffer.from(TEXT)]), utf16(TEXT), utf16(TEXT, { isBigEndian: true })]) {
      for (const size of [1, 2, 3, 5, 100]) {
        const read: Buffer[] = [];
        async function* chunks(): AsyncGenerator<Buffer> {
          for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
        }
        for await (const chunk of toUtf8(chunks())) read.push(chunk);
        assert.equal(Buffer.concat(read).toString(), TEXT, `${size}`);
      }
    }
  });

  it('decodes input that is shorter than a byte-order mark', async () => {
    assert.deepEqual(await linesOf(Buffer.of(0xfc), { encoding: 'latin1' }), ['\xc3\xbc']);
    assert.deepEqual(await linesOf(utf16('')), []);
  });

  it('keeps the bytes of an incomplete byte-order mark', async () => {
    assert.deepEqual(await linesOf(Buffer.from([0xef, 0xbb])), ['\xef\xbb']);
  });
});
