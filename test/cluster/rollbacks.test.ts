/**
 * Moves the logs of a secured cluster backward on real file systems. Needs root. SLUICE_POWER_FAILURES is the number of power
 * failures per file system.
 */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { Cluster } from '../../src/client/cluster/cluster.ts';
import { seededRandom } from '../../src/common/base/random.ts';
import { firstSeed } from '../../src/common/base/random-tests.test-support.ts';
import { ResourceType } from '../../src/common/security/acl-types.ts';
import { Operation } from '../../src/common/security/operations.ts';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { logDirectoriesOf } from '../harness/cluster/log-directories.ts';
import { SKIP_LOOP_DISKS as skip } from '../harness/cluster/loop-disk.ts';
import { registryUrls, startProcessCluster } from '../harness/cluster/start-cluster.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { registryAt } from '../harness/protocol/registry-requests.ts';
import { type Machines, RollbackRun } from './rollback/rollback-run.ts';
import { STATE_SETTINGS } from './rollback/state-workload.ts';

const POWER_FAILURES = new Array(Number(process.env.SLUICE_POWER_FAILURES ?? 10)).fill('power failure');
const SCENARIOS = [
  { fileSystem: 'ext4', nodes: 'combined', faults: [...POWER_FAILURES, 'disk snapshot'] },
  { fileSystem: 'xfs', nodes: 'dedicated', faults: [...POWER_FAILURES, 'unclean election'] },
];

for (const [index, { fileSystem, nodes, faults }] of SCENARIOS.entries()) {
  test(`${fileSystem}, ${nodes}: replicas agree after each ${[...new Set(faults)].join(' and ')}`, {
    skip,
  }, async (context) => {
    const scratch = makeTemporaryDirectory('sluice-rollbacks');
    const cluster = await startProcessCluster({
      layout: { ...PLAIN_LAYOUT, nodes, security: 'secured' },
      fileSystem,
      diskBytes: 2 ** 30,
      schemaRegistry: true,
      // With fsync, a power failure would move no log backward.
      settings: { ...NO_FSYNC, ...STATE_SETTINGS, 'sluice.remote.storage.url': `file://${scratch}` },
    });
    const run = new RollbackRun(machinesOf(cluster, context), seededRandom(firstSeed + index));
    context.after(async () => {
      await run.close().finally(() => cluster.close());
      rmSync(scratch, { recursive: true });
    });
    await cluster.security.allow(cluster.brokers[0].connect(), [[ResourceType.topic, Operation.all]]);
    await run.start();
    for (const fault of faults) await run.survive(fault);
    await run.check('manual rebuild', (id) => followRebuildRecipe(cluster, cluster.broker(id)));
    const rebuilds = cluster.brokers.flatMap((broker) => broker.output().match(/Rebuilding a replica/g) ?? []);
    context.diagnostic(`seed ${firstSeed}: ${rebuilds.length} rebuilds; records were dropped from ${[...run.dropped]}`);
  });
}

async function followRebuildRecipe(cluster, broker) {
  const [recipe] = blocksOf('runbooks/recovery.md', 'Rebuild a replica');
  const [{ path }] = logDirectoriesOf(broker.environment);
  await broker.stop();
  execFileSync('sh', ['-ec', recipe], { env: { ...process.env, LOG_DIR: path } });
  assert.ok(!readdirSync(path).includes('__consumer_offsets-0'));
  await cluster.startBroker(broker);
}

function machinesOf(cluster, context): Machines {
  const node = (id) => cluster.nodes.find((each) => each.id === id);
  const { username, password, ca } = cluster.security.clientSecurity('franz-go');
  const credentials = { auth: `${username}:${password}`, ca: readFileSync(ca) };
  return {
    brokers: cluster.brokers.map(({ id }) => id),
    nodes: cluster.nodes.map(({ id }) => id),
    connect: () => new Cluster({ bootstrapServers: cluster.bootstrap, operationTimeoutMs: 10_000 }),
    configureSubject: async (subject, config) => {
      const url = registryUrls(cluster)[cluster.brokers.findIndex(({ running }) => running)];
      const { status, body } = await registryAt(url, credentials).send('PUT', `/config/${subject}-value`, config);
      assert.equal(status, 200, JSON.stringify(body));
    },
    syncDisks: () => execFileSync('sync', ['-f', ...cluster.nodes.map(({ environment }) => environment.dataDirectory)]),
    cutPower: async (ids) => {
      const nodes = ids.map(node);
      for (const each of nodes) if (each.running) each.suspend();
      for (const { environment } of nodes) environment.disk.cutPower();
      await Promise.all(nodes.map((each) => each.kill()));
      for (const { environment } of nodes) environment.disk.restorePower();
    },
    kill: (id) => node(id).kill(),
    start: (id) => cluster.startBroker(node(id)),
    snapshot: (id) => {
      const { dataDirectory } = node(id).environment;
      const copy = mkdtempSync(`${dataDirectory}-snapshot`);
      node(id).suspend();
      try {
        execFileSync('cp', ['-a', `${dataDirectory}/.`, copy]);
      } finally {
        node(id).resume();
      }
      return () => {
        node(id).wipe();
        execFileSync('cp', ['-a', `${copy}/.`, dataDirectory]);
        execFileSync('sync', ['-f', dataDirectory]);
      };
    },
    note: (text) => context.diagnostic(text),
  };
}
