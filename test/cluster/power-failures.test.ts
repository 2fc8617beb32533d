/**
 * Cuts the power of real ext4 and XFS file systems under transactions, compaction and a consumer group. Needs root.
 * SLUICE_POWER_FAILURES is the number of failures per scenario.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { seededRandom } from '../../src/common/base/random.ts';
import { firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { Client } from '../../src/index.ts';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { FILE_SYSTEMS, SKIP_LOOP_DISKS as skip } from '../harness/cluster/loop-disk.ts';
import { startProcessCluster } from '../harness/cluster/start-cluster.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { argumentsOf, problemsOf } from '../harness/sluice/suggestions.ts';
import { checkReplicas, TARGETS, TIMEOUT_MS } from './power/check-replicas.ts';
import { BALANCES, isAborted, ORDERS, PARTITIONS, Workload } from './power/workload.ts';

const FAILURES = Number(process.env.SLUICE_POWER_FAILURES ?? 17);
/** With these, a partition gets the 16 MiB that start a background flush, at whose snapshot recovery resumes. */
const BULK = { transactions: 36, valueBytes: 2 ** 19, everyFailures: 9 };
const COMPACTED = { 'cleanup.policy': 'compact', 'segment.ms': '1000', 'min.cleanable.dirty.ratio': '0.01' };

const SCENARIOS = [
  { name: 'a single node', nodes: 'single', isDurable: true },
  { name: 'a single node without fsync', nodes: 'single', isDurable: false, settings: NO_FSYNC },
  { name: 'one of three nodes without fsync', nodes: 'combined', isDurable: true, settings: NO_FSYNC },
  { name: 'all three nodes', nodes: 'combined', isDurable: true, hitsAll: true },
];

for (const fileSystem of FILE_SYSTEMS) {
  for (const { name, nodes, isDurable, hitsAll, settings } of SCENARIOS) {
    test(`${fileSystem}: power failures of ${name}`, { skip }, async (context) => {
      const random = seededRandom(firstSeed);
      const cluster = await startProcessCluster({
        layout: { ...PLAIN_LAYOUT, nodes, security: 'secured' },
        fileSystem,
        diskBytes: 2 ** 30,
        settings: { 'log.cleaner.backoff.ms': '500', ...settings },
      });
      const client = new Client({ brokers: cluster.bootstrap });
      let workload: Workload | undefined;
      context.after(async () => {
        await Promise.all([workload?.close(), client.close()]).finally(() => cluster.close());
      });
      const { replicationFactor } = cluster;
      await cluster.createTopic({ name: ORDERS, partitions: PARTITIONS.length, replicationFactor });
      await cluster.createTopic({ name: BALANCES, partitions: 1, replicationFactor, configs: COMPACTED });
      workload = new Workload(cluster.bootstrap, random);
      const run = (transactions) => {
        const target = workload.ended + transactions;
        return cluster.waitUntil('transactions end', TIMEOUT_MS, async () => workload.ended >= target);
      };
      let hanging = 0;
      for (let failure = 0; failure < FAILURES; failure++) {
        workload.startProducers();
        if (failure % BULK.everyFailures === 0) {
          workload.valueBytes = BULK.valueBytes;
          await run(BULK.transactions);
          workload.valueBytes = 100;
          await sleep(1500);
        }
        await run(10 + random.below(100));
        await cutPower(cluster, hitsAll ? cluster.brokers : [cluster.brokers[random.below(cluster.brokers.length)]]);
        const before = new Set(workload.committed);
        await run(10);
        await workload.stopProducers();
        for (const topic of [ORDERS, BALANCES]) await cluster.waitUntilInSync(topic, TIMEOUT_MS);
        hanging += await untilStable(cluster, client.admin(), { mayHang: !isDurable });
        const served = await checkReplicas(cluster, client.admin(), random);
        // Without fsync, a single node keeps only what it has acknowledged since the failure.
        const expected = [...workload.committed].filter((key) => isDurable || !before.has(key));
        await checkWorkload(cluster, workload, { served, expected, isDurable });
      }
      context.diagnostic(
        `seed ${firstSeed}: ${FAILURES} failures, ${workload.ended} transactions, ${hanging} aborted with doctor's command`,
      );
    });
  }
}

async function cutPower(cluster, brokers) {
  for (const broker of brokers) broker.suspend();
  for (const { environment } of brokers) environment.disk.cutPower();
  await restart(cluster, brokers, ({ environment }) => environment.disk.restorePower());
}

async function restart(cluster, brokers, whileDown = () => undefined) {
  await Promise.all(brokers.map((broker) => broker.kill()));
  for (const broker of brokers) whileDown(broker);
  await Promise.all(brokers.map((broker) => cluster.startBroker(broker)));
  await cluster.waitUntilRegistered();
}

/** Waits until no transaction is open. Returns how many had to be aborted with the command that `doctor` prints. */
async function untilStable(cluster, admin, { mayHang }) {
  const sluice = new SluiceCommand({ brokers: cluster.bootstrap });
  const ends = async (isolation) =>
    (
      await admin.listOffsets(
        TARGETS.map((target) => ({ ...target, at: 'latest' })),
        { isolation },
      )
    )
      .map(({ offset }) => offset)
      .join();
  let aborted = 0;
  await cluster.waitUntil('no transaction is open', TIMEOUT_MS, async () => {
    if ((await ends('read_committed')) === (await ends('read_uncommitted'))) return true;
    for (const { check, message, commands } of await problemsOf(sluice, [])) {
      if (check !== 'hanging-transaction') continue;
      assert.ok(mayHang, message);
      await sluice.output([...argumentsOf(commands[0]), '--yes']);
      aborted++;
    }
    return false;
  });
  return aborted;
}

async function checkWorkload(cluster, workload, { served, expected, isDurable }) {
  for (const partition of PARTITIONS) {
    const keys = new Set(served[partition]);
    assert.equal(keys.size, served[partition].length, `partition ${partition} has duplicates`);
    assert.deepEqual(
      expected.filter((key) => !keys.has(key)),
      [],
      `partition ${partition} has lost commits`,
    );
    if (isDurable) assert.deepEqual(keys, new Set(served[0]), 'a transaction is torn');
    const isConsumed = (key) => workload.consumed.has(`${partition} ${key}`);
    await cluster.waitUntil('the group has received every commit', TIMEOUT_MS, async () => expected.every(isConsumed));
  }
  if (isDurable)
    assert.deepEqual(
      [...workload.accounts].filter((key) => !served.at(-1).includes(key)),
      [],
      'compaction has lost keys',
    );
  assert.deepEqual(
    [...workload.consumed].filter((entry) => isAborted(entry.split(' ')[1])),
    [],
    'the group has received aborted records',
  );
}
