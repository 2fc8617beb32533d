import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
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
    const line = `${at} ${'x'.repeat(at % 90)}\n`;
    expected.push(line);
    await writer.write(Buffer.from(line));
    if (at % 100 === 0) await turn();
  }
  await writer.close();
  assert.equal(readFileSync(path, 'utf8'), expected.join(''));
});

test('write and close reject if the file cannot be written', async () => {
  const writer = new RecordWriter(join(home, 'none', 'out'));
  await assert.rejects(
    async () => {
      for (const deadlineMs = systemClock.monotonicMs() + 60_000; systemClock.monotonicMs() < deadlineMs; ) {
        await writer.write(Buffer.from('x'));
        await turn();
      }
    },
    { code: 'OUTPUT_FAILED' },
  );
  await assert.rejects(async () => writer.close(), { code: 'OUTPUT_FAILED' });
});
