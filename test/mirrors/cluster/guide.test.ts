/**
 * Runs the terminal sessions of docs/guides/mirroring.md word for word, in their order, and
 * compares the output; only the ports differ. Between blocks it waits for the mirrors, as a reader would.
 * test/ecosystem/cutover.test.ts runs the cut-over and the trial.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { JSON_OUTPUT, mismatch } from '../../../scripts/json-output.ts';
import type { MirrorSummary } from '../../../src/client/admin/mirror-types.ts';
import { Client } from '../../../src/client/public/client.ts';
import { isAboutMirrors, METRICS } from '../../../src/server/node/http/metrics/catalogue.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { readSource } from '../../../src/tools/cli/commands/mirrors/source-credentials.ts';
import { blocksOf, commandsOf, findBlocks } from '../../harness/manual/blocks.ts';
import { assertShape } from '../../harness/manual/shape.ts';
import { builtPath } from '../../harness/system/paths.ts';

const LIMIT = { timeout: 150_000 };
const blocks = [
  ...blocksOf('guides/mirroring.md', 'Copy a topic to another cluster', 'console fragment'),
  ...blocksOf('guides/mirroring.md', 'Fail back to the original cluster', 'console fragment'),
  ...blocksOf('guides/mirroring.md', 'Fail over for disaster recovery', 'console fragment'),
].map(commandsOf);

async function startClusters(context: TestContext) {
  const cwd = makeTemporaryDirectory('sluice-mirror-guide');
  const [source, target] = [await startBroker(), await startBroker({ http: true })];
  const clients = [source, target].map(({ bootstrapServers }) => new Client({ brokers: bootstrapServers }));
  context.after(async () => {
    for (const each of [...clients, target, source]) await each.close();
    rmSync(cwd, { recursive: true });
  });
  const env = {
    PATH: process.env['PATH'],
    HOME: cwd,
    NODE: process.execPath,
    MAIN: builtPath('bundle/cli/main.js'),
    SLUICE_BROKERS: target.bootstrapServers,
  };
  const run = async (block: string): Promise<string> => {
    const lines = block
      .replaceAll('localhost:9092', source.bootstrapServers)
      .replaceAll('localhost:9192', target.bootstrapServers);
    const script = `sluice() { "$NODE" "$MAIN" "$@"; }\n${lines}`;
    const { stdout } = await promisify(execFile)('sh', ['-ec', script], { cwd, env, timeout: 60_000 });
    env.SLUICE_BROKERS = /^export SLUICE_BROKERS=(.*)$/m.exec(lines)?.[1] ?? env.SLUICE_BROKERS;
    return stdout;
  };
  const until = async (isReached: (mirror: MirrorSummary) => boolean): Promise<void> => {
    for (const client of clients)
      while (!(await client.admin().listMirrors()).every(isReached))
        await setTimeout(100, undefined, { signal: context.signal });
  };
  return { target, admin: clients[1]!.admin(), run, until };
}

function hasCaughtUp({ state, topicCount, lagRecords }: MirrorSummary): boolean {
  return state === 'switched' || (state === 'mirroring' && topicCount > 0 && lagRecords === 0);
}

test('the commands in the mirroring guide work as documented', LIMIT, async (context) => {
  const { admin, run, until } = await startClusters(context);
  assert.ok(blocks.length >= 7);
  for (const block of blocks) {
    for (const { command, output } of block) {
      // Groups follow some seconds after the records.
      while (command.includes('mirrors verify') && (await admin.verifyMirror('old')).differences.length > 0)
        await setTimeout(200, undefined, { signal: context.signal });
      assertShape(await run(`exec 2>&1\n${command}`), output);
    }
    await until(hasCaughtUp);
  }
});

test('the remedy for a failed mirror copies the topic again', LIMIT, async (context) => {
  const { target, run, until } = await startClusters(context);
  for (const { command } of blocks.slice(0, 2).flat()) await run(command);
  await until(hasCaughtUp);
  await run(`sluice topics delete orders --yes -b localhost:9092
    sluice topics create orders --partitions 1 -b localhost:9092
    echo new | sluice produce orders -b localhost:9092`);
  await until(({ state }) => state === 'failed');
  assert.equal((await target.records('orders')).length, 3);
  await run(
    findBlocks(['runbooks/troubleshooting.md'], 'sh').find(({ code }) => code.includes('sluice mirrors'))!.code,
  );
  await until(hasCaughtUp);
  assert.deepEqual(
    (await target.records('orders')).map(({ value }) => value),
    ['new'],
  );
});

test("metrics, doctor and each command's JSON output report the mirror", LIMIT, async (context) => {
  const { target, run, until } = await startClusters(context);
  const json = async (words: string): Promise<void> => {
    const { shape } = JSON_OUTPUT[`mirrors ${words.split(' ')[0]}`]!;
    assert.equal(mismatch(JSON.parse(await run(`sluice mirrors ${words} --json`)), shape), undefined, words);
  };
  await run('sluice topics create orders -b localhost:9092; echo one | sluice produce orders -b localhost:9092');
  await json('create old --from localhost:9092');
  await until(hasCaughtUp);
  const metrics = await (await fetch(new URL('/metrics', target.httpUrl))).text();
  for (const { name } of Object.values(METRICS).filter(isAboutMirrors))
    assert.ok(metrics.includes(`${name}{mirror="old",topic="orders"`), name);
  assert.match(await run('sluice doctor --json || true'), /mirror old is mirroring; its lag is 0 records/);
  await assert.rejects(run('sluice mirrors failover old'), /needs --yes/);
  for (const words of [
    'list',
    'describe old',
    'verify old',
    'alter old --throttle 1MB',
    'pause old',
    'resume old',
    'failover old --dry-run',
    'promote old --yes',
    'describe old',
    'delete old',
  ])
    await json(words);
});

test('the properties files in the mirroring guide parse as valid credentials', async (context) => {
  const folder = makeTemporaryDirectory('sluice-mirror-logins');
  context.after(() => rmSync(folder, { recursive: true }));
  const fromConfig = join(folder, 'source.properties');
  const mechanisms = [];
  for (const { code } of findBlocks(['guides/mirroring.md'], 'properties')) {
    writeFileSync(fromConfig, code);
    mechanisms.push((await readSource({ from: '127.0.0.1:9092', fromConfig })).login.sasl?.mechanism);
  }
  assert.deepEqual(mechanisms, ['SCRAM-SHA-512', 'AWS_MSK_IAM']);
});
