/** A single node refuses to start without its metadata, changes no log, and starts after the remedy that it names. */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { SluiceError } from '../../../src/common/base/errors.ts';
import { Client } from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { fetchFrom } from '../../harness/protocol/partition-io.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

type Options = Readonly<Record<string, string>>;

/** A node that has run with two disks. Its topic has a record in each of four partitions. */
async function nodeWithTwoDisks(context: TestContext) {
  const root = makeTemporaryDirectory('metadata-directory');
  context.after(() => rmSync(root, { recursive: true }));
  const [first, second, third] = ['first', 'second', 'third'].map((name) => join(root, name)) as [
    string,
    string,
    string,
  ];
  const start = (config: Options = {}) =>
    startTestBroker({ dataDirectory: first, config: { 'log.dirs': `${first},${second}`, ...config } });
  const write = async (topic: string): Promise<void> => {
    await using broker = await start();
    await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
    await client.admin().createTopic({ name: topic, partitions: 4 });
    for (const partition of [0, 1, 2, 3]) await client.producer().send({ topic, partition, value: 'kept' });
  };
  const strays = (): string[] =>
    [first, second].flatMap((path) => readdirSync(path)).filter((name) => name.endsWith('-stray'));
  const refusal = async (config: Options = {}): Promise<SluiceError> => {
    const outcome = await start(config).then(
      (broker) => broker.close(),
      (error: unknown) => error,
    );
    assert.ok(outcome instanceof SluiceError, 'the node must refuse to start');
    assert.deepEqual(strays(), []);
    return outcome;
  };
  const checkRecords = async (config: Options = {}, topic = 'orders'): Promise<void> => {
    await using broker = await start(config);
    const connection = broker.connect();
    for (const partition of [0, 1, 2, 3])
      assert.equal((await fetchFrom(connection, { topic, partition }, 0)).highWatermark, 1);
    connection.close();
  };
  await write('orders');
  return { first, second, third, start, write, strays, refusal, checkRecords };
}

test('a node whose metadata disk is not mounted starts once the disk is mounted', async (context) => {
  const { first, third, refusal, checkRecords } = await nodeWithTwoDisks(context);
  renameSync(first, third);
  mkdirSync(first);
  for (const _ of ['first try', 'second try']) assert.equal((await refusal()).code, 'METADATA_MISSING');
  rmSync(first, { recursive: true });
  renameSync(third, first);
  await checkRecords();
});

test('a node whose log.dirs are reordered starts with the option that its error suggests', async (context) => {
  const { first, second, refusal, checkRecords } = await nodeWithTwoDisks(context);
  const reordered = { 'log.dirs': `${second},${first}` };
  const [, path] = /^Set metadata\.log\.dir=(\S+),/.exec((await refusal(reordered)).remedy!)!;
  await checkRecords({ ...reordered, 'metadata.log.dir': path! });
});

test('a node with a new metadata.log.dir starts after the command that its error suggests, and locks that directory', async (context) => {
  const { first, third, start, refusal, checkRecords } = await nodeWithTwoDisks(context);
  const added = { 'metadata.log.dir': third };
  execSync(/mkdir .*/.exec((await refusal(added)).remedy!)![0]);
  await checkRecords(added);
  assert.equal((await refusal()).code, 'METADATA_MISSING', 'the option is removed again');
  await using _ = await start(added);
  await assert.rejects(start({ ...added, 'log.dirs': `${first}-other` }), { code: 'DIRECTORY_LOCKED' });
});

test('a node with restored metadata fails to start unless it is configured to mark newer logs as stray', async (context) => {
  const { first, third, write, strays, refusal, checkRecords } = await nodeWithTwoDisks(context);
  const log = join(first, '__cluster_metadata-0');
  cpSync(log, third, { recursive: true });
  await write('newer');
  renameSync(log, `${third}-newest`);
  cpSync(third, log, { recursive: true });
  for (let attempt = 0; attempt < 5; attempt++)
    assert.match((await refusal()).message, /is older .* newer-\d and 3 more/);
  renameSync(log, `${third}-older`);
  renameSync(`${third}-newest`, log);
  await checkRecords({}, 'newer');
  rmSync(log, { recursive: true });
  renameSync(`${third}-older`, log);
  const [, name, value] = /--set (\S+)=(\w+)/.exec((await refusal()).remedy!)!;
  await checkRecords({ [name!]: value! });
  assert.equal(strays().length, 4);
});
