import assert from 'node:assert/strict';
import { once } from 'node:events';
import { renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/base/temporary-directory.ts';
import { Client } from '../../src/client/public/client.ts';
import { SluiceCommand } from '../support/sluice-command.ts';

test('sluice start exits with 1 when its only log directory has failed, so that a supervisor notices it', async (context) => {
  const home = makeTemporaryDirectory('sluice-failed-broker');
  context.after(() => rmSync(home, { recursive: true }));
  const data = join(home, 'data');
  const running = new SluiceCommand().begin([
    'start',
    '--port',
    '0',
    '--data-dir',
    data,
    '--log-level',
    'silent',
    '--json',
  ]);
  const [ready] = await once(running.stdout, 'data');
  renameSync(data, join(home, 'gone'));
  writeFileSync(data, '');
  await using client = new Client({ brokers: JSON.parse(String(ready)).addresses });
  const producer = client.producer();
  // The broker notices the failure when it creates the log.
  producer.write({ topic: 'orders', value: 'x' }, () => undefined);
  assert.equal((await running.ended).code, 1);
  await producer.close({ timeoutMs: 0 }).catch(() => undefined);
});
