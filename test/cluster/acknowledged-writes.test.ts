/**
 * Cuts the power of all nodes at once, on real ext4 and XFS file systems and with default settings, while segments roll, logs are
 * compacted, trimmed and moved between directories, and topics are recreated. Needs root. SLUICE_POWER_FAILURES is the number of failures
 * under load per scenario. A third of them are followed by another one during recovery. On three nodes, half follow a truncation.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../../src/common/base/random.ts';
import { firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { FILE_SYSTEMS, SKIP_LOOP_DISKS as skip } from '../harness/cluster/loop-disk.ts';
import { startProcessCluster } from '../harness/cluster/start-cluster.ts';
import { Ledger, TOPICS } from './power/ledger.ts';

const FAILURES = Number(process.env.SLUICE_POWER_FAILURES ?? 17);
const TIMEOUT_MS = 120_000;
const TRUNCATING = 'Truncating to offset';

for (const fileSystem of FILE_SYSTEMS) {
  for (const [name, nodes] of [
    ['a single node', 'single'],
    ['three nodes', 'combined'],
  ]) {
    test(`${fileSystem}: power failures of ${name} lose nothing that was acknowledged, and undo no deletion`, {
      skip,
    }, async (context) => {
      const random = seededRandom(firstSeed);
      const cluster = await startProcessCluster({
        layout: { ...PLAIN_LAYOUT, nodes, directories: 'several', security: 'secured' },
        fileSystem,
        diskBytes: 2 ** 31,
        // Compaction would otherwise run less often than the power fails.
        settings: { 'log.cleaner.backoff.ms': '300' },
      });
      context.after(() => cluster.close());
      for (const topic of TOPICS) await cluster.createTopic({ ...topic, replicationFactor: cluster.replicationFactor });
      const ledger = new Ledger(cluster.bootstrap, random);
      let recoveryFailures = 0;
      for (let failure = 0; failure < FAILURES; failure++) {
        const stopWriting = ledger.startWriting();
        try {
          const before = ledger.counts.transactions ?? 0;
          await cluster.waitUntil(
            'a transaction has committed',
            TIMEOUT_MS,
            async () => ledger.counts.transactions > before,
          );
          await sleep(random.below(1000));
          if (cluster.brokers.length > 1 && failure % 2 === 0) await causeTruncation(cluster, ledger, random);
          await cutPowerAndStart(cluster);
          if (random.below(3) === 0) {
            const logged = () => cluster.brokers[0].output().split('Replayed the journal').length;
            const replays = logged();
            // Half of these come right after the replay, and the others at any time of the startup.
            const endMs = performance.now() + (random.below(2) === 0 ? 3000 : random.below(600));
            while (logged() === replays && performance.now() < endMs) await sleep(2);
            await cutPowerAndStart(cluster);
            recoveryFailures++;
          }
          await cluster.waitUntilRegistered();
        } finally {
          await stopWriting();
        }
        await ledger.check();
      }
      const output = cluster.brokers.map((broker) => broker.output()).join('');
      const logged = ['Replayed the journal', TRUNCATING, 'Moved a log'].map(
        (text) => `${text}: ${output.split(text).length - 1}`,
      );
      assert.ok(nodes === 'single' || output.includes(TRUNCATING), 'no replica was truncated');
      context.diagnostic(
        `seed ${firstSeed}: ${FAILURES} failures, and ${recoveryFailures} during recovery; ${JSON.stringify(ledger.counts)}; ${logged.join(', ')}`,
      );
    });
  }
}

/** Cuts the power of a node that is ahead of its followers, and returns soon after it has begun to truncate. */
async function causeTruncation(cluster, ledger, random) {
  const leader = cluster.brokers[random.below(cluster.brokers.length)];
  const followers = cluster.brokers.filter((broker) => broker !== leader);
  const truncations = () => leader.output().split(TRUNCATING).length;
  const before = truncations();
  await ledger.writeUnreplicated(leader.id, () => {
    for (const follower of followers) follower.suspend();
  });
  leader.suspend();
  leader.environment.disk.cutPower();
  await leader.kill();
  for (const follower of followers) follower.resume();
  leader.environment.disk.restorePower();
  await sleep(1500);
  await cluster.startBroker(leader);
  const endMs = performance.now() + 5000;
  while (truncations() === before && performance.now() < endMs) await sleep(2);
  await sleep(random.below(2) * random.below(300));
}

async function cutPowerAndStart(cluster) {
  const { brokers } = cluster;
  for (const broker of brokers) broker.suspend();
  for (const { environment } of brokers) environment.disk.cutPower();
  await Promise.all(brokers.map((broker) => broker.kill()));
  for (const { environment } of brokers) environment.disk.restorePower();
  await Promise.all(brokers.map((broker) => cluster.startBroker(broker)));
}
