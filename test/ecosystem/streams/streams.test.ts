/**
 * A Kafka Streams application with `exactly_once_v2` counts words on three brokers, while brokers and its own instances are
 * killed. In the end, every word must have been counted from 1 to its number in the input, without a gap or a repetition.
 *
 * - SLUICE_STREAMS_KILLS is the number of processes to kill (8).
 * - SLUICE_SEED=n repeats the choice of what is killed.
 */
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../../src/client/public/client.ts';
import { seededRandom } from '../../../src/common/base/random.ts';
import { freshSeed } from '../../../src/common/base/random-tests.test-support.ts';
import type { Cluster } from '../../harness/cluster/cluster.ts';
import { clusterUnderTest } from '../../harness/cluster/drawn-cluster.ts';
import { startProcessCluster } from '../../harness/cluster/start-cluster.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';
import { findWordCount, killOnDispose, WordCountInstance } from './word-count.ts';
import {
  expectExactCounts,
  INPUT,
  OUTPUT,
  PARTITIONS,
  WORDS,
  waitForCounts,
  waitForProgress,
  writeLines,
} from './words.ts';

const KILLS = Number(process.env['SLUICE_STREAMS_KILLS'] ?? 8);
const INSTANCES = 2;
const KILLS_PER_CHECK = 8;
const MAX_PAUSE_MS = 3000;
const IN_SYNC_TIMEOUT_MS = 60_000;

test('Kafka Streams counts every word exactly once while brokers and instances are killed', async (context) => {
  const classPath = requireToolchain(context, await findWordCount());
  if (classPath === undefined) return;
  const random = seededRandom(freshSeed);
  context.diagnostic(`SLUICE_SEED=${freshSeed}`);
  const settings = {
    'transaction.state.log.num.partitions': '6',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  };
  const cluster = await startProcessCluster({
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
  await using _ = killOnDispose(instances);
  for (const instance of instances) instance.start();

  const writer = writeLines(client, random.below);
  await waitForCounts(command, (counts) => counts.size === WORDS.length);
  for (let kill = 0; kill < KILLS; kill++) {
    if (kill > 0 && kill % KILLS_PER_CHECK === 0) await waitForProgress(client);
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

/** Kills a broker and starts it again. Waits for its replicas first, because each partition survives only one loss. */
async function restartBroker(cluster: Cluster, index: number): Promise<void> {
  for (const topic of [INPUT, OUTPUT]) await cluster.waitUntilInSync(topic, IN_SYNC_TIMEOUT_MS);
  const broker = cluster.brokers[index]!;
  await broker.kill();
  await cluster.startBroker(broker);
}
