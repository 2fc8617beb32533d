/** Other accounts on a node's machine cannot read its data. */
import assert from 'node:assert/strict';
import { chmodSync, chownSync, mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const POSIX = { skip: process.platform === 'win32' && 'Windows has no permission bits' };
const OTHER_ACCOUNT = 54321;
const home = makeTemporaryDirectory('sluice-permissions');
process.umask(0o022);
after(() => rmSync(home, { recursive: true, force: true }));

const modeOf = (path: string): string => (statSync(path).mode & 0o7777).toString(8);

function existing(name: string, mode: number): string {
  const path = join(home, name);
  mkdirSync(path);
  chmodSync(path, mode);
  return path;
}

/** Runs a broker, and returns the directories whose change it has logged. */
async function runOn(dataDirectory: string, config: Record<string, string> = {}): Promise<unknown[]> {
  await using broker = await startTestBroker({ dataDirectory, config });
  await using client = new Client({ brokers: broker.address });
  await client.producer().send({ topic: 'payroll', value: 'ann' });
  return broker.lines
    .filter(({ message }) => /access of other accounts/.test(message))
    .map(({ fields }) => fields['path']);
}

test('new data is readable by the group, but not by others', POSIX, async () => {
  const data = join(home, 'new');
  assert.deepEqual(await runOn(data), []);
  const open = readdirSync(data, { recursive: true }).filter((name) => !modeOf(join(data, `${name}`)).endsWith('0'));
  assert.deepEqual(open, []);
  const paths = [data, join(data, 'payroll-0'), join(data, 'payroll-0', `${'0'.repeat(20)}.log`)];
  assert.deepEqual(paths.map(modeOf), ['750', '750', '640']);
});

test('existing directories lose only the access of others, which is logged once', POSIX, async () => {
  const [logs, metadata] = [existing('logs', 0o2775), existing('metadata', 0o755)];
  const config = { 'metadata.log.dir': metadata };
  assert.deepEqual(await runOn(logs, config), [logs, metadata]);
  assert.deepEqual([logs, metadata].map(modeOf), ['2770', '750']);
  assert.deepEqual(await runOn(logs, config), []);
});

test('a directory that is meant for all accounts keeps its mode', POSIX, async () => {
  const shared = existing('shared', 0o1777);
  assert.deepEqual(await runOn(shared), []);
  assert.equal(modeOf(shared), '1777');
});

test('a directory of another account keeps its mode', { skip: process.geteuid?.() !== 0 && 'needs root' }, async () => {
  const foreign = existing('foreign', 0o777);
  chownSync(foreign, OTHER_ACCOUNT, OTHER_ACCOUNT);
  assert.deepEqual(await runOn(foreign), []);
  assert.deepEqual([foreign, join(foreign, 'payroll-0')].map(modeOf), ['777', '750']);
});
