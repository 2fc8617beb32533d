import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Uuid } from '../../../common/base/uuid.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { testDependencies } from '../log/log.test-support.ts';
import { failingDisk } from './failing-file-system.test-support.ts';
import { LogManager } from './log-manager.ts';

const [A, B, C, D] = ['A', 'B', 'C', 'D'].map((each) => `Sluice${each}`.padEnd(22, 'A')) as [Uuid, Uuid, Uuid, Uuid];

interface Start {
  readonly incarnationId: Uuid;
  /** The last registration in the metadata. */
  readonly last?: { readonly epoch: number; readonly incarnationId: Uuid };
}

async function withDirectory(
  run: (path: string, start: (how: Start) => Promise<Uuid>) => Promise<void>,
): Promise<void> {
  const parent = makeTemporaryDirectory('sluice-incarnations');
  const path = `${parent}/data`;
  try {
    await run(path, (how) => start(path, how));
  } finally {
    rmSync(parent, { recursive: true, force: true });
  }
}

/** Starts and stops a broker on the directory. Returns the directory id that it registers. */
async function start(path: string, { incarnationId, last }: Start, dependencies = testDependencies()): Promise<Uuid> {
  const manager = new LogManager({ directories: [path], nodeId: 1, configOf: () => testLogConfig }, dependencies);
  await manager.open();
  const logDirs = manager.directories().map(({ id }) => id!);
  manager.beginIncarnation(incarnationId, last && { ...last, logDirs });
  const [directory] = manager.directories();
  await manager.close();
  return directory!.id!;
}

test('an older copy of a directory gets a new directory id', async () => {
  await withDirectory(async (path, begin) => {
    const id = await begin({ incarnationId: A });
    cpSync(path, `${path}-copy`, { recursive: true });
    assert.equal(await begin({ incarnationId: B, last: { epoch: 4, incarnationId: A } }), id);
    rmSync(path, { recursive: true });
    renameSync(`${path}-copy`, path);
    const last = { epoch: 6, incarnationId: B };
    const renewed = await begin({ incarnationId: C, last });
    assert.notEqual(renewed, id);
    assert.equal(await begin({ incarnationId: D, last: { epoch: 8, incarnationId: C } }), renewed, 'once');
  });
});

test('a directory keeps its id if the last broker incarnations never registered, or if the metadata is older', async () => {
  await withDirectory(async (_path, begin) => {
    const id = await begin({ incarnationId: A });
    const last = { epoch: 4, incarnationId: A };
    for (const incarnationId of [B, C]) assert.equal(await begin({ incarnationId, last }), id);
    assert.equal(await begin({ incarnationId: D, last: { epoch: 7, incarnationId: B } }), id);
    assert.equal(await begin({ incarnationId: A, last: { epoch: 2, incarnationId: 'E'.padEnd(22, 'A') } }), id);
  });
});

test('a directory keeps its id after starting with a full disk', async () => {
  await withDirectory(async (path, begin) => {
    const id = await begin({ incarnationId: A });
    const { fileSystem, faults } = failingDisk();
    faults.push({ operation: 'replace', suffix: 'sluice-incarnations', code: 'ENOSPC' });
    const last = { epoch: 4, incarnationId: A };
    assert.equal(await start(path, { incarnationId: B, last }, testDependencies({ fileSystem })), id);
    assert.equal(await begin({ incarnationId: C, last: { epoch: 6, incarnationId: B } }), id);
  });
});

test("an older copy of a directory with a metadata log keeps its voter's directory.id in meta.properties", async () => {
  await withDirectory(async (path, begin) => {
    const id = await begin({ incarnationId: A });
    mkdirSync(`${path}/__cluster_metadata-0`);
    const renewed = await begin({ incarnationId: C, last: { epoch: 6, incarnationId: B } });
    assert.notEqual(renewed, id);
    assert.ok(readFileSync(`${path}/meta.properties`, 'utf8').includes(`\ndirectory.id=${id}\n`));
    assert.equal(await begin({ incarnationId: D, last: { epoch: 8, incarnationId: C } }), renewed);
  });
});

test('a directory keeps its id after Kafka has run on it, but not if Kafka ran on a newer copy', async () => {
  const last = { epoch: 9, incarnationId: 'Kafka'.padEnd(22, 'A') };
  for (const [cleanEpoch, isOlder] of [
    [9, false],
    [undefined, false],
    [4, true],
  ] as const) {
    await withDirectory(async (path, begin) => {
      const id = await begin({ incarnationId: A });
      rmSync(`${path}/.kafka_cleanshutdown`);
      if (cleanEpoch !== undefined)
        writeFileSync(`${path}/.kafka_cleanshutdown`, `{"version":0,"brokerEpoch":${cleanEpoch}}`);
      assert.equal((await begin({ incarnationId: B, last })) !== id, isOlder, `clean shutdown: ${cleanEpoch}`);
    });
  }
});
