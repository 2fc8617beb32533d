/**
 * A Kafka Streams application with `exactly_once_v2` counts words on three brokers, while brokers and its own instances are
 * killed. In the end, every word must have been counted from 1 to its number in the input, without a gap or a repetition.
 *
 * - SLUICE_STREAMS_KILLS is the number of processes to kill (8).
 * - SLUICE_SEED=n repeats the choice of what is killed.
 */

import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../../../src/base/random.ts';
import { freshSeed } from '../../../src/base/random-tests.test-support.ts';
import { Client } from '../../../src/client/public/client.ts';
import { string } from '../../../src/client/public/serializers.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import { clusterUnderTest } from '../../harness/cluster/drawn-cluster.ts';
import { startCluster } from '../../harness/cluster/start-cluster.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';
import { findWordCount, WordCountInstance } from './word-count.ts';

const KILLS = Number(process.env['SLUICE_STREAMS_KILLS'] ?? 8);
const INPUT = 'lines';
const OUTPUT = 'counts';
const GROUP = 'word-count';
const PARTITIONS = 3;
const INSTANCES = 2;
const WORDS = [
  'stream',
  'table',
  'topic',
  'record',
  'offset',
  'leader',
  'replica',
  'epoch',
  'group',
  'commit',
  'abort',
];
const WORDS_PER_LINE = 4;
const LINE_INTERVAL_MS = 20;
const LINES_PER_CHECK = 100;
const KILLS_PER_CHECK = 8;
const MAX_PAUSE_MS = 3000;
const IN_SYNC_TIMEOUT_MS = 60_000;
const RESULT_TIMEOUT_MS = 120_000;
const POLL_MS = 500;
/** No more lines are written while this many records wait, because a slow machine would need minutes for them at the end. */
const MAX_LAG = 2000;

test('Kafka Streams counts every word exactly once while brokers and instances are killed', async (context) => {
  const classPath = requireToolchain(context, await findWordCount());
  if (classPath === undefined) return;
  const random = seededRandom(freshSeed);
  context.diagnostic(`SLUICE_SEED=${freshSeed}`);
  const settings = {
    'transaction.state.log.num.partitions': '6',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  };
  const cluster = await startCluster({
    ...clusterUnderTest(freshSeed, { nodes: ['combined'], origin: ['founded'], security: ['open'] }),
    settings,
  });
  context.after(() => cluster.close());
  for (const name of [INPUT, OUTPUT]) {
    await cluster.createTopic({ name, partitions: PARTITIONS, replicationFactor: 3 });
  }
  const command = new SluiceCommand({ brokers: cluster.bootstrap, cwd: cluster.home });
  const client = new Client({ brokers: cluster.bootstrap });
  context.after(() => client.close());
  const instances = Array.from({ length: INSTANCES }, (_, index) => {
    const directory = join(cluster.home, `instance-${index}`);
    return new WordCountInstance({ classPath, bootstrap: cluster.bootstrap, input: INPUT, output: OUTPUT, directory });
  });
  context.after(() => Promise.all(instances.map((instance) => instance.kill())));
  for (const instance of instances) instance.start();

  const writer = writeLines(client, random.below);
  await waitForCounts(command, (counts) => counts.size === WORDS.length);
  for (let kill = 0; kill < KILLS; kill++) {
    if (kill > 0 && kill % KILLS_PER_CHECK === 0) await waitForProgress(client, cluster);
    await sleep(random.below(MAX_PAUSE_MS));
    if (kill % 2 === 0) await restartBroker(cluster, random.below(cluster.brokers.length));
    else {
      const instance = instances[random.below(instances.length)]!;
      await instance.kill();
      instance.start();
    }
  }
  await writer.stop();
  await expectExactCounts(context, command);
});

/** On a slow machine, all instances could otherwise be killed before they have processed anything. */
async function waitForProgress(client: Client, cluster: Cluster): Promise<void> {
  const admin = client.admin();
  const committed = async (): Promise<bigint> => {
    const offsets = await admin.groupOffsets(GROUP);
    return offsets.reduce((sum, { offset }) => sum + offset, 0n);
  };
  const before = await committed();
  await cluster.waitUntil('the application commits', RESULT_TIMEOUT_MS, async () => {
    await sleep(POLL_MS);
    return (await committed()) > before;
  });
}

/** Kills a broker and starts it again. Waits for its replicas first, because each partition survives only one loss. */
async function restartBroker(cluster: Cluster, index: number): Promise<void> {
  for (const topic of [INPUT, OUTPUT]) await cluster.waitUntilInSync(topic, IN_SYNC_TIMEOUT_MS);
  const broker = cluster.brokers[index]!;
  await broker.kill();
  await cluster.startBroker(broker);
}

/** Writes random lines until `stop` is called. */
function writeLines(client: Client, below: (limit: number) => number): { readonly stop: () => Promise<void> } {
  const producer = client.producer({ value: string });
  let isStopped = false;
  const written = (async () => {
    for (let line = 0; !isStopped; line++) {
      const words = Array.from({ length: WORDS_PER_LINE }, () => WORDS[below(WORDS.length)]);
      producer.write({ topic: INPUT, value: words.join(' '), partition: below(PARTITIONS) });
      await sleep(LINE_INTERVAL_MS);
      if (line % LINES_PER_CHECK === 0) while (!isStopped && (await lagOf(client)) > MAX_LAG) await sleep(POLL_MS);
    }
    await producer.flush();
  })();
  const stop = async (): Promise<void> => {
    isStopped = true;
    await written;
  };
  return { stop };
}

/** The records that the application has not processed yet; 0 if the brokers cannot say that now. */
async function lagOf(client: Client): Promise<number> {
  const partitions = await client
    .admin()
    .groupLag(GROUP)
    .catch(() => []);
  return partitions.reduce((sum, { lag }) => sum + (lag ?? 0), 0);
}

/** Reads all committed records of a topic. */
async function readAll(
  command: SluiceCommand,
  topic: string,
): Promise<{ readonly key: string; readonly value: string }[]> {
  const consume = [
    'consume',
    topic,
    '--from-beginning',
    '--exit',
    '--isolation',
    'read_committed',
    '--format',
    '%k=%v\\n',
  ];
  const lines = (await command.output(consume)).split('\n').filter(Boolean);
  return lines.map((line) => {
    const at = line.indexOf('=');
    return { key: line.slice(0, at), value: line.slice(at + 1) };
  });
}

/** The committed counts of each word, in their order. */
async function readCounts(command: SluiceCommand): Promise<Map<string, number[]>> {
  const counts = new Map<string, number[]>();
  for (const { key, value } of await readAll(command, OUTPUT)) {
    if (!counts.has(key)) counts.set(key, []);
    counts.get(key)!.push(Number(value));
  }
  return counts;
}

/** Gives up only if the output has stopped growing. */
async function waitForCounts(
  command: SluiceCommand,
  isReached: (counts: ReadonlyMap<string, readonly number[]>) => boolean,
): Promise<Map<string, number[]>> {
  let progress = { total: -1, atMs: 0 };
  for (;;) {
    const counts = await readCounts(command);
    const total = [...counts.values()].reduce((sum, { length }) => sum + length, 0);
    if (total > progress.total) progress = { total, atMs: performance.now() };
    if (isReached(counts) || performance.now() > progress.atMs + RESULT_TIMEOUT_MS) return counts;
    await sleep(POLL_MS);
  }
}

async function expectExactCounts(context: TestContext, command: SluiceCommand): Promise<void> {
  const expected = new Map<string, number>();
  for (const { value } of await readAll(command, INPUT)) {
    for (const word of value.split(' ')) expected.set(word, (expected.get(word) ?? 0) + 1);
  }
  const total = [...expected.values()].reduce((sum, count) => sum + count, 0);
  context.diagnostic(`${total} words in the input`);
  const counts = await waitForCounts(command, (found) =>
    [...expected].every(([word, count]) => (found.get(word)?.length ?? 0) >= count),
  );
  for (const [word, count] of expected) {
    const upToCount = Array.from({ length: count }, (_, index) => index + 1);
    assert.deepEqual(counts.get(word), upToCount, `counts of ${word}`);
  }
  assert.equal(counts.size, expected.size);
}
