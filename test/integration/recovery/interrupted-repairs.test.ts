/** The power fails at each write of a repair. The same command then completes it, and no record is ever lost. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import type { FileSystem } from '../../../src/common/base/files/file-system.ts';
import { seededRandom } from '../../../src/common/base/random.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { makeDurableDirectory } from '../../../src/server/system/files/durable-directory.ts';
import { SimulatedDisk } from '../../../src/server/system/files/simulated-disk.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { readMetadataLog } from '../../../src/tools/repair/read-metadata-log.ts';
import { becomeOnlyVoter, readRecoverySource } from '../../../src/tools/repair/recover-quorum.ts';
import { planStrays, restoreStrays } from '../../../src/tools/repair/restore-strays.ts';
import { type RepairDependencies, type StoppedNode, withStoppedNode } from '../../../src/tools/repair/stopped-node.ts';
import { findLogs } from '../../../src/tools/repair/stored-logs.ts';
import { type Damage, restoreDamage } from './stray-logs/damage.ts';

type Repair = (node: StoppedNode, dependencies: RepairDependencies) => Promise<unknown>;

const root = makeTemporaryDirectory('sluice-repairs');
restoreDamage(root);
after(() => rmSync(root, { recursive: true }));

function load(damage: Damage, fileSystem: FileSystem, without: string | undefined): void {
  for (const entry of readdirSync(join(root, damage), { recursive: true, withFileTypes: true })) {
    const source = join(entry.parentPath, entry.name);
    const path = source.slice(join(root, damage).length);
    if (!entry.isFile() || (without !== undefined && path.startsWith(without))) continue;
    makeDurableDirectory(dirname(path), fileSystem);
    fileSystem.replaceFile(path, readFileSync(source));
  }
}

/** What a start would find. */
function outcomeOf(metadataDirectory: string, fileSystem: FileSystem) {
  const metadata = readMetadataLog(`${metadataDirectory}/__cluster_metadata-0`, fileSystem);
  const logs = findLogs(['/d1', '/d2'], { onlyStrays: false }, fileSystem).filter(({ bytes }) => bytes > 0);
  return {
    voters: metadata?.voters,
    topics: [...(metadata?.image.topics.byId.values() ?? [])].map(({ id, name }) => `${name} ${id}`).sort(),
    metadataLogs: ['/d1', '/d2', '/m'].filter((directory) => fileSystem.exists(`${directory}/__cluster_metadata-0`)),
    logs: logs.map(({ topic, partition, isStray, bytes }) => `${topic}-${partition} ${isStray} ${bytes}`),
  };
}

async function checkEveryCrash(
  damage: Damage,
  options: Record<string, string>,
  repair: Repair,
  without?: string,
): Promise<void> {
  const config = loadBrokerConfig({ overrides: { 'log.dirs': '/d1,/d2', ...options } });
  const metadataDirectory = options['metadata.log.dir'] ?? '/d1';
  const attempt = async (crashAfter: number) => {
    const random = seededRandom(Number.isFinite(crashAfter) ? crashAfter : 0);
    const disk = new SimulatedDisk({ random });
    load(damage, disk.boot(), without);
    const run = async (steps: number): Promise<void> => {
      const fileSystem = disk.boot();
      disk.crashAt = disk.operations + steps;
      await withStoppedNode(config, fileSystem, (node) =>
        repair(node, { fileSystem, random, clock: systemClock }),
      ).catch((error: unknown) => {
        if (disk.isUp) throw error;
      });
      disk.losePower();
    };
    const first = disk.operations;
    await run(crashAfter);
    const operations = disk.operations - first;
    if (Number.isFinite(crashAfter)) {
      // The second attempt fails too.
      await run(1 + random.below(crashAfter + 10));
      await run(Number.POSITIVE_INFINITY);
    }
    return { operations, outcome: outcomeOf(metadataDirectory, disk.boot()) };
  };
  const { operations, outcome } = await attempt(Number.POSITIVE_INFINITY);
  assert.ok(operations > 10, `the repair has ${operations} steps`);
  assert.deepEqual([outcome.voters, outcome.topics.length, outcome.metadataLogs], [[1], 2, [metadataDirectory]]);
  assert.equal(outcome.logs.filter((log) => /^orders-\d false/.test(log)).length, 4);
  for (let step = 1; step <= operations; step++)
    assert.deepEqual((await attempt(step)).outcome, outcome, `crash at step ${step}`);
}

const restoring =
  (rebuildMetadata: boolean): Repair =>
  (node, dependencies) =>
    restoreStrays(node, planStrays(node, { only: [], replace: false, rebuildMetadata }, dependencies), dependencies);

test('a power failure at any write of restore-strays loses no record: moving the metadata', () =>
  checkEveryCrash('metadata-dir', { 'metadata.log.dir': '/m' }, restoring(false)));

test('a power failure at any write of restore-strays loses no record: replacing empty logs', () =>
  checkEveryCrash('unmounted', {}, restoring(false)));

test('a power failure at any write of restore-strays loses no record: recreating the topics', () =>
  checkEveryCrash('reordered', {}, restoring(true), '/d1/__cluster_metadata-0'));

test('a power failure at any write of recover-quorum loses no record', () => {
  const options = {
    listeners: 'PLAINTEXT://a:9092,CONTROLLER://a:9093',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': '1@a:9093,2@b:9093,3@c:9093',
  };
  return checkEveryCrash('healthy', options, (node, dependencies) => {
    return becomeOnlyVoter(node, readRecoverySource(node, undefined, dependencies.fileSystem), dependencies);
  });
});
