import assert from 'node:assert/strict';
import { once } from 'node:events';
import { renameSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { Client } from '../../src/index.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';

test('sluice start exits with 1 when its only log directory has failed', { timeout: 60_000 }, async (context) => {
  const broker = await startSluice();
  context.after(() => broker.remove());
  await using client = new Client({ brokers: broker.bootstrap });
  const producer = client.producer();
  await producer.send({ topic: 'before', value: 'x' });
  renameSync(broker.dataDirectory, `${broker.dataDirectory}-gone`);
  writeFileSync(broker.dataDirectory, '');
  // The broker notices the failure when it creates a log.
  producer.write({ topic: 'after', value: 'x' }, () => undefined);
  assert.deepEqual(await once(broker.child, 'exit'), [1, null]);
  await producer.close({ timeoutMs: 0 }).catch(() => undefined);
});
