/** Output and exit codes of `sluice log verify` and `sluice log dump`. */

import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { JSON_OUTPUT, mismatch } from '../../../scripts/json-output.ts';
import { createTopics } from '../../../src/client/admin/topics.ts';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { type CommandResult, SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { projectRoot } from '../../harness/system/paths.ts';

const command = new SluiceCommand();
const sluice = (...parameters: readonly string[]): Promise<CommandResult> => command.run(['log', ...parameters]);

/** Calls `run` with the data directory of a stopped broker. */
async function withData(run: (directory: string) => Promise<void>): Promise<void> {
  const dataDir = makeTemporaryDirectory('sluice-log-verify');
  try {
    const broker = await startBroker({ dataDir });
    const cluster = new Cluster({ bootstrapServers: broker.bootstrapServers });
    try {
      await createTopics(cluster, [{ name: 'orders', partitions: 2 }]);
    } finally {
      await cluster.close();
      await broker.close();
    }
    await run(dataDir);
  } finally {
    await disk.removeTree(dataDir);
  }
}

test('verify exits with 0 for an undamaged directory, and with 1 and the consequences for a damaged one', async () => {
  await withData(async (directory) => {
    const sound = await sluice('verify', directory);
    assert.equal(sound.code, 0, sound.stdout + sound.stderr);
    assert.match(sound.stderr, /no problems \(3 partitions/);
    const path = `${directory}/__cluster_metadata-0/00000000000000000000.log`;
    const bytes = readFileSync(path);
    bytes[80] = bytes[80]! ^ 1;
    writeFileSync(path, bytes);
    const damaged = await sluice('verify', directory);
    assert.equal(damaged.code, 1);
    assert.match(
      damaged.stdout,
      /^error .*\.log, byte 0, offset 0: the batch does not match its checksum\n {2}→ the next start/m,
    );
    const json = await sluice('verify', '--json', directory);
    assert.equal(json.code, 1);
    const lines = json.stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as Record<string, unknown>);
    for (const line of lines) assert.equal(mismatch(line, JSON_OUTPUT['log verify']!.shape), undefined);
    assert.equal(lines[0]?.['type'], 'finding');
    assert.equal(lines.at(-1)?.['type'], 'summary');
    assert.equal((await sluice('verify', `${directory}/nothing`)).code, 1);
    const file = await sluice('verify', `${directory}/meta.properties`);
    assert.equal(file.code, 1);
    assert.match(file.stderr, /meta\.properties is a file\n.*sluice log dump/);
    const notAFile = await sluice('dump', directory);
    assert.equal(notAFile.code, 1);
    assert.match(notAFile.stderr, /is a directory\n.*sluice log verify/);
    const dumped = await sluice('dump', path);
    assert.equal(dumped.code, 1, 'a batch that does not match its checksum is a failure of the dump too');
    assert.match(dumped.stdout, /valid=false/);
    assert.doesNotMatch((await sluice('dump', '--help')).stdout, /default: false/);
  });
});

test('dump names the fields of checkpoints, leader epochs, meta.properties and metadata records', async () => {
  await withData(async (directory) => {
    const checkpoint = (await sluice('dump', `${directory}/replication-offset-checkpoint`)).stdout;
    assert.match(checkpoint, /^replication-offset topic=orders partition=1 offset=0$/m);
    assert.match(
      (await sluice('dump', `${directory}/meta.properties`)).stdout,
      /^identity clusterId=\S+ nodeId=\d+ directoryId=/,
    );
    const epochs = (await sluice('dump', `${directory}/__cluster_metadata-0/leader-epoch-checkpoint`)).stdout;
    assert.match(epochs, /^epoch epoch=1 startOffset=0$/m);
    const segment = (await sluice('dump', '--records', `${directory}/__cluster_metadata-0/00000000000000000000.log`))
      .stdout;
    assert.match(segment, /^control offset=0 .*kind=LEADER_CHANGE/m);
    assert.match(segment, /^metadata .*kind=topic /m);
  });
});

test('dump lists the aborted transactions of a transaction index', async () => {
  const directory = makeTemporaryDirectory('sluice-log-dump');
  try {
    const path = join(projectRoot, 'test/golden/log-directory/kafka-4.3-transactions.json');
    const { files } = JSON.parse(readFileSync(path, 'utf8')) as { files: Record<string, string> };
    const name = '00000000000000000000.txnindex';
    writeFileSync(join(directory, name), Buffer.from(files[name]!, 'hex'));
    const lines = (await sluice('dump', join(directory, name))).stdout.split('\n');
    assert.equal(lines[0], 'aborted version=0 producerId=0 firstOffset=0 lastOffset=10 lastStableOffset=3');
    const logName = '00000000000000000000.log';
    writeFileSync(join(directory, logName), Buffer.from(files[logName]!, 'hex'));
    assert.match((await sluice('dump', '--records', join(directory, logName))).stdout, /kind=ABORT coordinatorEpoch=0/);
  } finally {
    void disk.removeTree(directory);
  }
});
