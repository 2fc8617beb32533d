import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { readLines } from './byte-source.ts';

async function linesOf(...chunks: readonly string[]): Promise<string[]> {
  async function* source(): AsyncGenerator<Buffer> {
    for (const chunk of chunks) yield Buffer.from(chunk, 'latin1');
  }
  const lines: string[] = [];
  for await (const batch of readLines(source())) lines.push(...batch.map((line) => line.toString('latin1')));
  return lines;
}

describe('readLines', () => {
  it('joins lines that span several chunks', async () => {
    assert.deepEqual(await linesOf('one\ntw', 'o\nth', 'ree\n'), ['one', 'two', 'three']);
  });

  it('yields empty lines and a last line without a newline, and changes no bytes', async () => {
    assert.deepEqual(await linesOf('\n\na\r\n', '\xff\xfe\0'), ['', '', 'a\r', '\xff\xfe\0']);
  });

  it('yields no lines for empty input', async () => {
    assert.deepEqual(await linesOf(), []);
    assert.deepEqual(await linesOf(''), []);
  });

  it('finds a delimiter that spans two chunks', async () => {
    async function* source(): AsyncGenerator<Buffer> {
      for (const chunk of ['a-b--c-', '-d---', 'e\n-']) yield Buffer.from(chunk);
    }
    const lines: string[] = [];
    for await (const batch of readLines(source(), Buffer.from('--'))) lines.push(...batch.map(String));
    assert.deepEqual(lines, ['a-b', 'c', 'd', '-e\n-']);
  });

  it('yields the same lines however the input is split into chunks', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.string({ unit: fc.constantFrom('a', '-', '+') })),
        fc.constantFrom('-', '--', '-+-', '--+'),
        async (chunks, delimiter) => {
          async function* source(): AsyncGenerator<Buffer> {
            for (const chunk of chunks) yield Buffer.from(chunk);
          }
          const lines: string[] = [];
          for await (const batch of readLines(source(), Buffer.from(delimiter))) lines.push(...batch.map(String));
          const expected = chunks.join('').split(delimiter);
          if (expected.at(-1) === '') expected.pop();
          assert.deepEqual(lines, expected);
        },
      ),
    );
  });

  it('copies a long line only once, and rejects a line above the limit', async () => {
    let sent = 0;
    async function* source(): AsyncGenerator<Buffer> {
      const chunk = Buffer.alloc(8192, 'a');
      for (; sent < 10_000; sent++) yield chunk;
    }
    const before = process.cpuUsage();
    await assert.rejects(
      async () => {
        for await (const _ of readLines(source())) assert.fail('there is no line');
      },
      { code: 'LINE_TOO_LONG' },
    );
    // Copying the held bytes for each of the 8,193 chunks would copy 275 GB.
    const { user, system } = process.cpuUsage(before);
    assert.ok(user + system < 5e6, `${(user + system) / 1e6} s`);
    assert.equal(sent, 8192);
  });
});
