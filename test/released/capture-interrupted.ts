/**
 * Writes the data directories of brokers that were killed during a change of several files, and the records that the same
 * version still had after a restart. Tests open them with later versions.
 *
 * usage: node test/released/capture-interrupted.ts SLUICE FOLDER
 *
 * SLUICE is the file dist/bundle/cli/main.js of the released version, whose broker this program starts.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { Client, string } from 'sluice';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startBrokerProcess } from '../harness/sluice/sluice-process.ts';
import { describe } from './capture-data.ts';
import { saveTree } from './file-tree.ts';

export interface Interruption {
  /** The broker is killed after a rename that matches. See kill-after-rename.ts. */
  readonly killedAfter: string;
  /** What the data directories then contain. */
  readonly leaves: readonly RegExp[];
  readonly cleansLogs: boolean;
}

const DELETED_TOPIC = /gone-0\.\w+-delete$/;

export const INTERRUPTIONS: Readonly<Record<string, Interruption>> = {
  'before a compacted segment is complete, and while a replica is copied to another log directory': {
    killedAfter: String.raw`\.log\.cleaned .*\.swap$`,
    leaves: [/\.log\.swap$/, /\.index\.cleaned$/, /moving-0\.\w+-future$/, DELETED_TOPIC],
    cleansLogs: true,
  },
  'while a compacted segment replaces others': {
    killedAfter: String.raw`\.log\.swap .*\.log$`,
    leaves: [/\.index\.swap$/, /\.log\.deleted$/, DELETED_TOPIC],
    cleansLogs: true,
  },
  'while a copied replica replaces the original': {
    killedAfter: 'moving-0 .*-delete$',
    leaves: [/moving-0\.\w+-future$/, /moving-0\.\w+-delete$/, DELETED_TOPIC],
    cleansLogs: false,
  },
};

export const fileNameOf = (index: number): string => `interrupted-${index + 1}.json.gz`;

/** The configuration of a broker whose two log directories are below `root`. */
export function configOf(root: string): Record<string, string> {
  return {
    'log.dirs': ['a', 'b'].map((name) => join(root, name)).join(),
    'offsets.topic.num.partitions': '1',
    'log.index.size.max.bytes': '4096',
    'log.cleaner.enable': 'false',
  };
}

export function filesIn(root: string): string[] {
  return readdirSync(root, { recursive: true, encoding: 'utf8' }).sort();
}

/** Writes 60 records in 6 segments. */
async function fill(client: Client, topic: string): Promise<void> {
  await client
    .admin()
    .createTopic({ name: topic, partitions: 1, configs: { 'segment.ms': '190', 'retention.ms': '-1' } });
  await using producer = client.producer({ key: string, value: string });
  for (let n = 0; n < 60; n++) {
    const timestamp = 1_790_000_000_000 + 20 * n;
    await producer.send({ topic, key: `key-${n % 7}`, value: `value-${n}`, timestamp });
  }
}

/** Moves a replica to the other log directory, and starts to compact a topic if the broker does that. */
async function change(client: Client, root: string): Promise<void> {
  const admin = client.admin();
  const source = filesIn(root)
    .find((path) => path.endsWith('/moving-0'))!
    .split('/')[0];
  const path = join(root, source === 'a' ? 'b' : 'a');
  const [moved] = await admin.moveReplicas([{ broker: 1, topic: 'moving', partition: 0, path }]);
  assert.ok(moved!.ok);
  const set = { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' };
  const [altered] = await admin.alterConfigs([{ type: 'topic', name: 'compacted', set }]);
  assert.ok(altered!.ok);
}

async function interrupt(main: string, root: string, { killedAfter, cleansLogs }: Interruption): Promise<void> {
  const preload = pathToFileURL(join(import.meta.dirname, 'kill-after-rename.ts')).href;
  const environment = { SLUICE_KILL_AFTER_RENAME: String(killedAfter), NODE_OPTIONS: `--import ${preload}` };
  const cleaning = {
    'log.cleaner.enable': 'true',
    'log.cleaner.backoff.ms': '200',
    'replica.alter.log.dirs.io.max.bytes.per.second': '500',
  };
  const config = { ...configOf(root), 'log.segment.delete.delay.ms': '600000', ...(cleansLogs && cleaning) };
  const broker = await startBrokerProcess(root, { main, environment, settings: config });
  const killed = once(broker.child, 'exit');
  const client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  for (const topic of ['compacted', 'moving', 'gone']) await fill(client, topic);
  await client.admin().deleteTopic('gone');
  // The broker may be killed before it responds.
  await Promise.race([change(client, root).catch(() => undefined), killed]);
  assert.deepEqual(await killed, [null, 'SIGKILL']);
  await client.close();
}

async function describeRestarted(main: string, root: string): Promise<unknown> {
  const broker = await startBrokerProcess(root, { main, settings: configOf(root) });
  try {
    return await describe(`127.0.0.1:${broker.port}`);
  } finally {
    await broker.stop();
  }
}

async function capture(main: string, folder: string): Promise<void> {
  const contents: Record<string, unknown> = {};
  for (const [index, [title, interruption]] of Object.entries(INTERRUPTIONS).entries()) {
    const root = makeTemporaryDirectory('sluice-capture');
    try {
      await interrupt(main, root, interruption);
      const files = filesIn(root);
      for (const pattern of interruption.leaves) {
        assert.ok(
          files.some((path) => pattern.test(path)),
          `${title}: no ${pattern} in\n${files.join('\n')}`,
        );
      }
      saveTree(join(folder, fileNameOf(index)), root);
      contents[title] = await describeRestarted(main, root);
    } finally {
      rmSync(root, { recursive: true, force: true });
    }
  }
  writeFileSync(join(folder, 'interrupted.json'), `${JSON.stringify(contents, null, 1)}\n`);
}

if (process.argv[1] === import.meta.filename) await capture(process.argv[2]!, process.argv[3]!);
