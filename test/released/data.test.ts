/** The data directories of a released version open with all topics, records, configs and committed offsets. */

import assert from 'node:assert/strict';
import { copyFileSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, startBroker } from 'sluice';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { SluiceProcess } from '../harness/sluice/sluice-process.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { unusedConsecutivePorts } from '../harness/system/ports.ts';
import { describe } from './capture-data.ts';
import { restoreTree } from './file-tree.ts';

const folder = join(projectRoot, 'test/released/786f72c');
const contents = JSON.parse(readFileSync(join(folder, 'contents.json'), 'utf8')) as Readonly<Record<string, unknown>>;

async function withData(name: string, run: (root: string) => Promise<void>): Promise<void> {
  const root = makeTemporaryDirectory('sluice-released');
  try {
    restoreTree(join(folder, `${name}.json.gz`), root);
    await run(root);
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function checkProduce(brokers: string): Promise<void> {
  await using client = new Client({ brokers });
  const { offset } = await client.producer().send({ topic: 'orders', partition: 0, value: 'new' });
  assert.equal(offset, 35n);
}

for (const [name, stop] of [
  ['single-broker', 'a clean stop'],
  ['killed-broker', 'a kill -9'],
] as const) {
  test(`the directories of a broker of 786f72c open without loss after ${stop}`, () =>
    withData(name, async (root) => {
      const config = { 'log.dirs': `${join(root, 'first')},${join(root, 'second')}` };
      await using broker = await startBroker({ dataDir: join(root, 'first'), config });
      assert.deepEqual(await describe(broker.bootstrapServers), contents['single-broker']);
      await checkProduce(broker.bootstrapServers);
    }));
}

test('the directories of three brokers of 786f72c open without loss as one cluster', () =>
  withData('three-brokers', async (root) => {
    const port = await unusedConsecutivePorts(3);
    const brokers = new SluiceProcess(['--brokers', '3', '--port', String(port), '--data-dir', join(root, 'data')]);
    try {
      await brokers.ready;
      const addresses = [port, port + 1, port + 2].map((each) => `127.0.0.1:${each}`).join();
      assert.deepEqual(await describe(addresses), contents['three-brokers']);
      await checkProduce(addresses);
    } finally {
      await brokers.end('SIGTERM');
    }
  }));

test('the profiles of 786f72c are still valid', async () => {
  const configHome = makeTemporaryDirectory('sluice-released');
  try {
    mkdirSync(join(configHome, 'sluice'));
    copyFileSync(join(folder, 'profiles.json'), join(configHome, 'sluice', 'profiles.json'));
    const sluice = new SluiceCommand({ configHome });
    const noLogin = { user: null, commandConfig: null };
    assert.deepEqual(await sluice.json('profile list', ['profile', 'list']), [
      { ...noLogin, name: 'local', brokers: '127.0.0.1:9092', current: false },
      { ...noLogin, name: 'production', brokers: 'kafka-1:9092,kafka-2:9092', current: true },
    ]);
  } finally {
    rmSync(configHome, { recursive: true, force: true });
  }
});
