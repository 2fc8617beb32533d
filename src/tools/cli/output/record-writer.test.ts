import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { devNull } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { makeTemporaryDirectory } from '../../../server/system/files/temporary-directory.ts';
import { RecordWriter } from './record-writer.ts';

const home = makeTemporaryDirectory('sluice-writer');
after(() => {
  rmSync(home, { recursive: true, force: true });
});

function turn(): Promise<void> {
  return new Promise((resolve) => systemClock.afterTurn(resolve));
}

test('the file has all records in order when the writer is closed', async () => {
  const path = join(home, 'out');
  const writer = new RecordWriter(path);
  const expected: string[] = [];
  for (let at = 0; at < 5000; at++) {
    const line = `${at} ${'ü'.repeat(at % 2000 === 1999 ? 600_000 : at % 400)}\n`;
    expected.push(line);
    await writer.write([at % 2 === 0 ? Buffer.from(line) : line]);
    if (at % 100 === 0) await turn();
  }
  await writer.close();
  assert.equal(readFileSync(path, 'utf8'), expected.join(''));
});

test('the writer keeps no view of a record, which would keep its whole fetch in memory', async () => {
  const path = join(home, 'copied');
  const writer = new RecordWriter(path);
  const fetched = Buffer.from('a record');
  await writer.write([fetched, '\n']);
  fetched.fill(0);
  await writer.close();
  assert.equal(readFileSync(path, 'utf8'), 'a record\n');
});

test('only a committing writer to something other than a file starts with small writes', {
  skip: process.platform === 'win32' && 'needs /dev/null',
}, async () => {
  const waits = async (path: string, commits: boolean) => {
    const writer = new RecordWriter(path, { commits });
    const written = writer.write([Buffer.alloc(5000)]);
    await writer.close();
    return written !== undefined;
  };
  const results = [await waits(devNull, true), await waits(devNull, false), await waits(join(home, 'new'), true)];
  assert.deepEqual(results, [true, false, false]);
});

test('the event loop runs between slow synchronous writes, as to a terminal', async (context) => {
  const output = Buffer.alloc(64 * 1024);
  const write = process.stdout.write.bind(process.stdout);
  let nowMs = 0;
  context.mock.method(systemClock, 'monotonicMs', () => nowMs);
  context.mock.method(process.stdout, 'write', (bytes, done) => {
    if (bytes.length !== output.length) return write(bytes, done);
    nowMs += 50;
    process.nextTick(done);
    return true;
  });
  const writer = new RecordWriter('-');
  for (let round = 0; round < 3; round++) {
    let hasTurned = false;
    systemClock.afterTurn(() => (hasTurned = true));
    await writer.write([output]);
    await writer.write([output]);
    assert.ok(hasTurned);
  }
});

test('a file that cannot be written is rejected before there is output', () => {
  for (const path of [join(home, 'none', 'out'), home])
    assert.throws(() => new RecordWriter(path), { code: 'OUTPUT_FAILED' });
});

test('write, flush and close reject after a write has failed', async () => {
  const directory = join(home, 'removed');
  mkdirSync(directory);
  const writer = new RecordWriter(join(directory, 'out'));
  rmSync(directory, { recursive: true });
  await writer.write([Buffer.from('x')]);
  await turn();
  await assert.rejects(async () => writer.flush(), { code: 'OUTPUT_FAILED' });
  await turn();
  await assert.rejects(async () => writer.write([Buffer.from('x')]), { code: 'OUTPUT_FAILED' });
  await assert.rejects(async () => writer.close(), { code: 'OUTPUT_FAILED' });
});
