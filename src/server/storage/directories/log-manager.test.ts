import assert from 'node:assert/strict';
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import type { Volume } from '../../../common/base/files/file-system.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { until } from '../../../common/base/until.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { testLogConfig, UNFLUSHED } from '../base/log-config.test-support.ts';
import { appendEach, buildRecords, JumpingClock, readAll, testDependencies } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { failingDisk } from './failing-file-system.test-support.ts';
import { LogManager } from './log-manager.ts';
import type { LogManagerOptions } from './log-manager-options.ts';

const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';
const OTHER_ID = 'dkhF3xLEQsqTd6aJf9KTaQ';
const T0 = { topic: 't', partition: 0 };
const UNFLUSHED_LOG = { ...testLogConfig, ...UNFLUSHED };

/** Managers of the current test, to close them. Their timers would keep the process alive. */
const managers = new Set<LogManager>();

async function withDirectories(count: number, run: (paths: string[]) => Promise<void>): Promise<void> {
  const parent = makeTemporaryDirectory('sluice-logs');
  try {
    await run(Array.from({ length: count }, (_, index) => `${parent}/d${index}`));
  } finally {
    for (const manager of managers) await manager.close();
    managers.clear();
    rmSync(parent, { recursive: true, force: true });
  }
}

function managerOf(
  directories: readonly string[],
  options: Partial<LogManagerOptions> = {},
  dependencies = testDependencies(),
): LogManager {
  const manager = new LogManager({ directories, nodeId: 1, configOf: () => testLogConfig, ...options }, dependencies);
  managers.add(manager);
  return manager;
}

async function opened(...parts: Parameters<typeof managerOf>): Promise<LogManager> {
  const manager = managerOf(...parts);
  await manager.open();
  return manager;
}

test('after a clean shutdown logs are loaded without reading their batches', async () => {
  await withDirectories(1, async ([path]) => {
    const first = await opened([path!]);
    const { clusterId } = first;
    const log = first.getOrCreate(T0, TOPIC_ID, testLogConfig);
    assert.equal(first.getOrCreate(T0, TOPIC_ID, testLogConfig), log);
    appendEach(log, ['a', 'b', 'c']);
    log.updateHighWatermark(2);
    const bytes = readAll(log, 0);
    await first.close({ brokerEpoch: 12 });
    assert.equal(readFileSync(`${path}/recovery-point-offset-checkpoint`, 'utf8'), '0\n1\nt 0 3\n');
    assert.equal(readFileSync(`${path}/replication-offset-checkpoint`, 'utf8'), '0\n1\nt 0 2\n');
    assert.equal(readFileSync(`${path}/log-start-offset-checkpoint`, 'utf8'), '0\n0\n');
    assert.equal(readFileSync(`${path}/.kafka_cleanshutdown`, 'utf8'), '{"version":0,"brokerEpoch":12}');

    const second = await opened([path!]);
    assert.ok(!existsSync(`${path}/.kafka_cleanshutdown`), 'the file is removed before anything is written');
    assert.equal(second.clusterId, clusterId);
    assert.equal(second.previousBrokerEpoch, 12);
    assert.equal(second.checkpointedHighWatermark(T0), 2);
    const again = second.get(T0);
    assert.ok(again !== undefined);
    assert.equal(again.topicId, TOPIC_ID);
    assert.equal(again.recoveryPoint, 3);
    assert.deepEqual(readAll(again, 0), bytes);
    await second.close();
  });
});

test('a shutdown before the broker registers keeps the broker epoch of the last clean shutdown', async () => {
  await withDirectories(1, async ([path]) => {
    await (await opened([path!])).close({ brokerEpoch: 12 });
    await (await opened([path!])).close();
    const third = await opened([path!]);
    assert.equal(third.previousBrokerEpoch, 12);
    await third.close();
  });
});

test('retention runs 30 seconds after startup, even if its period is longer', async () => {
  await withDirectories(1, async ([path]) => {
    const clock = new JumpingClock();
    const config = { ...testLogConfig, retentionMs: 1000, segmentBytes: 200 };
    const manager = await opened([path!], { configOf: () => config }, testDependencies({ clock }));
    const log = manager.getOrCreate(T0, TOPIC_ID, config);
    appendEach(log, ['a'.repeat(60), 'b'.repeat(60), 'c'.repeat(60)]);
    log.updateHighWatermark(3);
    clock.advance(29_000);
    assert.equal(log.startOffset, 0);
    clock.advance(1000);
    assert.ok(log.startOffset > 0);
    await manager.close();
  });
});

test('after a crash logs are recovered from their recovery points', async () => {
  await withDirectories(1, async ([path]) => {
    const first = await opened([path!]);
    const log = first.getOrCreate(T0, TOPIC_ID, testLogConfig);
    appendEach(log, ['a', 'b', 'c']);
    log.maintenance.advanceStartOffset(1);
    await first.close();
    rmSync(`${path}/.kafka_cleanshutdown`);
    const second = await opened([path!]);
    assert.equal(second.get(T0)?.endOffset, 3);
    assert.equal(second.get(T0)?.startOffset, 1);
    assert.equal(second.previousBrokerEpoch, -1);
    await second.close();
  });
});

test('a directory in use by another broker is rejected', async () => {
  await withDirectories(1, async ([path]) => {
    const first = await opened([path!]);
    await assert.rejects(managerOf([path!]).open(), { code: 'DIRECTORY_LOCKED' });
    await first.close();
    await (await opened([path!])).close();
  });
});

test('a directory whose cluster id is empty opens and gets the id of its cluster', async () => {
  await withDirectories(1, async ([path]) => {
    const identity = 'node.id=1\ndirectory.id=wJUNsFiBQZaT2Gzs0cUVjA\n';
    mkdirSync(path!);
    writeFileSync(`${path}/meta.properties`, `#\nversion=1\ncluster.id=\n${identity}`);
    const manager = await opened([path!], { clusterId: 'one' });
    assert.equal(manager.clusterId, 'one');
    assert.equal(readFileSync(`${path}/meta.properties`, 'utf8'), `#\nversion=1\ncluster.id=one\n${identity}`);
    await manager.close();
  });
});

test('a log directory from ZooKeeper-mode Kafka is assigned a directory id, and Kafka still accepts it', async () => {
  await withDirectories(1, async ([path]) => {
    mkdirSync(path!);
    writeFileSync(`${path}/meta.properties`, '#\ncluster.id=one\nversion=0\nbroker.id=1\n');
    const manager = await opened([path!]);
    await manager.close();
    const identity = /^#\nversion=0\ncluster.id=one\nbroker.id=1\ndirectory.id=\S{22}\n$/;
    assert.match(readFileSync(`${path}/meta.properties`, 'utf8'), identity);
    assert.equal((await opened([path!])).clusterId, 'one');
  });
});

test('directories of another node or cluster, or copies of one another, are rejected', async () => {
  await withDirectories(2, async ([a, b]) => {
    await (await opened([a!], { clusterId: 'one' })).close();
    await assert.rejects(managerOf([a!], { nodeId: 2 }).open(), { code: 'FOREIGN_LOG_DIRECTORY' });
    await assert.rejects(managerOf([a!], { clusterId: 'two' }).open(), { code: 'FOREIGN_LOG_DIRECTORY' });
    mkdirSync(b!);
    writeFileSync(`${b}/meta.properties`, readFileSync(`${a}/meta.properties`));
    await assert.rejects(managerOf([a!, b!]).open(), {
      code: 'FOREIGN_LOG_DIRECTORY',
      message: /also used by another directory in log.dirs/,
    });
    rmSync(`${b}/meta.properties`);
    const manager = await opened([a!, b!]);
    assert.equal(manager.clusterId, 'one');
    assert.match(
      readFileSync(`${b}/meta.properties`, 'utf8'),
      /^#\nversion=1\ncluster.id=one\nnode.id=1\ndirectory.id=\S{22}\n$/,
    );
    await manager.close();
  });
});

test('new partitions are created in the directory with the fewest logs', async () => {
  await withDirectories(3, async (paths) => {
    const manager = await opened(paths);
    for (let partition = 0; partition < 9; partition++) {
      manager.getOrCreate({ topic: 't', partition }, TOPIC_ID, testLogConfig);
    }
    assert.deepEqual(
      manager.directories().map((directory) => directory.logs.length),
      [3, 3, 3],
    );
    await manager.close();
  });
});

test('a deleted log can be created again immediately, and its files are removed later', async () => {
  await withDirectories(1, async ([path]) => {
    const clock = new JumpingClock();
    const manager = await opened([path!], {}, testDependencies({ clock }));
    const log = manager.getOrCreate(T0, TOPIC_ID, testLogConfig);
    appendEach(log, ['a']);
    const outcome = log.reader.read(0, { maxBytes: 100, minOneBatch: true, upTo: 1 });
    assert.ok(outcome.ok && outcome.region !== undefined);
    assert.equal(manager.delete(T0), true);
    assert.equal(manager.delete(T0), false);
    assert.equal(manager.get(T0), undefined);
    const refused = log.appender.appendAsLeader(buildRecords({ values: ['x'] }), { leaderEpoch: 0, origin: 'client' });
    assert.equal(refused.ok ? 0 : refused.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    const aside = readdirSync(path!).find((name) => name.endsWith('-delete'));
    assert.match(aside ?? '', /^t-0\.[0-9a-f]{32}-delete$/);
    const bytes = Buffer.alloc(outcome.bytes);
    assert.equal(outcome.region.file.readSync(bytes, outcome.region.position), bytes.length);
    outcome.region.release();
    const next = manager.getOrCreate(T0, OTHER_ID, testLogConfig);
    assert.equal(next.endOffset, 0);
    clock.advance(testLogConfig.fileDeleteDelayMs);
    await until(() => !existsSync(`${path}/${aside}`));
    await manager.close();
  });
});

test('the next startup removes the directories of deleted logs', async () => {
  await withDirectories(1, async ([path]) => {
    const first = await opened([path!]);
    appendEach(first.getOrCreate(T0, TOPIC_ID, testLogConfig), ['a']);
    first.delete(T0);
    await first.close();
    assert.ok(readdirSync(path!).some((name) => name.endsWith('-delete')));
    const second = await opened([path!]);
    await until(() => !readdirSync(path!).some((name) => name.endsWith('-delete')));
    assert.equal(second.get(T0), undefined);
    await second.close();
  });
});

test('the log of a recreated topic never holds records of the old one', async () => {
  await withDirectories(1, async ([path]) => {
    const manager = await opened([path!]);
    appendEach(manager.getOrCreate(T0, TOPIC_ID, testLogConfig), ['old']);
    const log = manager.getOrCreate(T0, OTHER_ID, testLogConfig);
    assert.equal(log.topicId, OTHER_ID);
    assert.equal(log.endOffset, 0);
    assert.ok(
      readdirSync(path!).some((name) => name.endsWith('-stray')),
      'the old records are set aside',
    );
    await manager.close();
    const again = await opened([path!]);
    assert.equal(again.get(T0)?.topicId, OTHER_ID);
    await again.close();
  });
});

test('logs that belong to no topic of the cluster are renamed by setAsideStrays, not by open', async () => {
  await withDirectories(1, async ([path]) => {
    const first = await opened([path!]);
    first.getOrCreate(T0, TOPIC_ID, testLogConfig);
    first.getOrCreate({ topic: 'u', partition: 1 }, OTHER_ID, testLogConfig);
    await first.close();
    const second = await opened([path!], { isStray: (log) => log.topicId === OTHER_ID });
    assert.ok(second.get({ topic: 'u', partition: 1 }) !== undefined);
    second.setAsideStrays();
    assert.ok(second.get(T0) !== undefined);
    assert.equal(second.get({ topic: 'u', partition: 1 }), undefined);
    assert.ok(readdirSync(path!).some((name) => /^u-1\..*-stray$/.test(name)));
    await second.close();
  });
});

test('an I/O error takes only its own directory offline', async () => {
  await withDirectories(2, async (paths) => {
    const disk = failingDisk();
    const failed: string[] = [];
    const onDirectoryFailure = (path: string): void => void failed.push(path);
    const manager = await opened(paths, { onDirectoryFailure }, testDependencies({ fileSystem: disk.fileSystem }));
    const logs = [0, 1, 2, 3].map((partition) =>
      manager.getOrCreate({ topic: 't', partition }, TOPIC_ID, testLogConfig),
    );
    for (const log of logs) appendEach(log, ['a']);
    const broken = logs[0]!.directory.slice(0, -'/t-0'.length);
    disk.faults.push({ operation: 'write', suffix: 't-0/00000000000000000000.log', code: 'EIO' });
    logs[0]!.appender.appendAsLeader(buildRecords({ values: ['x'] }), { leaderEpoch: 0, origin: 'client' });
    disk.faults.length = 0;
    assert.deepEqual(failed, [broken]);
    for (const log of logs) assert.equal(log.offline, log.directory.startsWith(`${broken}/`));
    assert.equal(manager.get(T0), logs[0], 'its logs are still known and return the error');
    assert.equal(manager.directories().filter((directory) => directory.online).length, 1);
    const added = manager.getOrCreate({ topic: 't', partition: 9 }, TOPIC_ID, testLogConfig);
    assert.ok(!added.directory.startsWith(`${broken}/`));
    await manager.close();
    assert.ok(!existsSync(`${broken}/.kafka_cleanshutdown`));
    assert.equal(paths.filter((path) => existsSync(`${path}/.kafka_cleanshutdown`)).length, 1);
    const again = await opened(paths);
    assert.equal([...again.all()].length, 5);
    for (const log of again.all()) assert.ok(log.endOffset <= 1);
    await again.close();
  });
});

test('if a directory cannot be read at startup, no partition that may be in it is created in another one', async () => {
  await withDirectories(2, async (paths) => {
    const disk = failingDisk();
    disk.faults.push({ operation: 'replace', suffix: `${paths[1]}/meta.properties`, code: 'EIO' });
    const manager = await opened(paths, {}, testDependencies({ fileSystem: disk.fileSystem }));
    assert.deepEqual(
      manager.directories().map((directory) => directory.online),
      [true, false],
    );
    await manager.close();
    disk.faults.length = 0;
    rmSync(paths[1]!, { recursive: true });
    writeFileSync(paths[1]!, 'no directory');
    const second = await opened(paths);
    assert.throws(() => second.getOrCreate(T0, TOPIC_ID, testLogConfig), { code: 'STORAGE_FAILED' });
    assert.ok(second.getOrCreate(T0, TOPIC_ID, testLogConfig, { isNew: true }) !== undefined);
    await second.close();
    const none = managerOf([paths[1]!]);
    await assert.rejects(none.open(), { code: 'NO_LOG_DIRECTORY' });
  });
});

test('one partition in two directories is rejected', async () => {
  await withDirectories(2, async ([a, b]) => {
    const manager = await opened([a!, b!]);
    const log = manager.getOrCreate(T0, TOPIC_ID, testLogConfig);
    const other = log.directory.startsWith(`${a}/`) ? b! : a!;
    await manager.close();
    mkdirSync(`${other}/t-0`);
    writeFileSync(`${other}/t-0/leader-epoch-checkpoint`, '0\n0\n');
    await assert.rejects(managerOf([a!, b!]).open(), { code: 'DUPLICATE_PARTITION' });
  });
});

test('a corrupt checkpoint only makes startup slower', async () => {
  await withDirectories(1, async ([path]) => {
    const first = await opened([path!]);
    appendEach(first.getOrCreate(T0, TOPIC_ID, testLogConfig), ['a', 'b']);
    await first.close();
    for (const file of ['recovery-point', 'log-start', 'replication']) {
      writeFileSync(`${path}/${file}-offset-checkpoint`, 'garbage');
    }
    rmSync(`${path}/.kafka_cleanshutdown`);
    const second = await opened([path!]);
    assert.equal(second.get(T0)?.endOffset, 2);
    await second.close();
  });
});

test('retention, flushes and checkpoints run periodically', async () => {
  await withDirectories(1, async ([path]) => {
    const clock = new JumpingClock();
    const manager = await opened([path!], {}, testDependencies({ clock }));
    const config = { ...testLogConfig, segmentBytes: 200, retentionMs: 1000, flushMs: 500, fileDeleteDelayMs: 10 };
    const log = manager.getOrCreate(T0, TOPIC_ID, config);
    appendEach(
      log,
      Array.from({ length: 10 }, () => 'x'.repeat(60)),
    );
    await log.flush();
    appendEach(log, ['y']);
    assert.equal(log.recoveryPoint, 10);
    clock.advance(1000);
    await log.flush();
    assert.equal(log.recoveryPoint, 11);
    clock.advance(300_000);
    // The records are older than the retention time.
    await until(() => log.startOffset === 11);
    const checkpoint = `${path}/recovery-point-offset-checkpoint`;
    await until(() => existsSync(checkpoint) && /t 0 11\n$/.test(readFileSync(checkpoint, 'utf8')));
    await manager.close();
    clock.advance(1e9);
  });
});

test('a topic name of 249 characters can be created and deleted', async () => {
  await withDirectories(1, async ([path]) => {
    const manager = await opened([path!]);
    const id = { topic: 'x'.repeat(249), partition: 10 };
    appendEach(manager.getOrCreate(id, TOPIC_ID, testLogConfig), ['a']);
    manager.delete(id);
    assert.ok(readdirSync(path!).some((name) => name.length === 255 && name.endsWith('-delete')));
    await manager.close();
  });
});

test('if a partition has two logs, the one in the metadata is used and the other is renamed', async () => {
  await withDirectories(2, async ([a, b]) => {
    const ids: (string | undefined)[] = [];
    for (const [path, values] of [[a!, ['old']] as const, [b!, ['new', 'newer']] as const]) {
      const dependencies = { ...testDependencies(), random: seededRandom(values.length) };
      const manager = await opened([path], { clusterId: TOPIC_ID }, dependencies);
      appendEach(manager.getOrCreate(T0, TOPIC_ID, testLogConfig), values);
      ids.push(manager.directories()[0]?.id);
      await manager.close();
    }
    await assert.rejects(opened([a!, b!]), { code: 'DUPLICATE_PARTITION' });
    await assert.rejects(opened([a!, b!], { assignedDirectory: () => OTHER_ID }), { code: 'DUPLICATE_PARTITION' });
    const manager = await opened([a!, b!], { assignedDirectory: () => ids[1] });
    assert.equal(manager.get(T0)?.endOffset, 2);
    assert.ok(readdirSync(a!).some((name) => name.startsWith('t-0.') && name.endsWith('-stray')));
    await manager.close();
  });
});

test('the broker epoch of a clean shutdown is known only if every directory was shut down cleanly', async () => {
  await withDirectories(3, async ([a, b, c]) => {
    const first = await opened([a!, b!]);
    const [idOfA, idOfB] = first.directories().map(({ id }) => id!) as [string, string];
    await first.close({ brokerEpoch: 5 });
    const second = await opened([a!]);
    await second.close({ brokerEpoch: 8 });
    const third = await opened([a!, b!, c!]);
    assert.equal(third.previousBrokerEpoch, -1);
    const begin = (epoch: number, logDirs: string[]) =>
      third.beginIncarnation(OTHER_ID, { epoch, logDirs, incarnationId: OTHER_ID });
    assert.equal(begin(8, [idOfA]), 8);
    assert.equal(begin(8, [idOfA, idOfB]), -1, 'the second was used after its clean shutdown');
    assert.equal(begin(9, [idOfA]), -1, 'the last incarnation did not shut down cleanly');
    await third.close();
  });
});

test('a directory moved to another path keeps its logs', async () => {
  await withDirectories(2, async ([a, b]) => {
    const first = await opened([a!]);
    appendEach(first.getOrCreate(T0, TOPIC_ID, testLogConfig), ['a']);
    await first.close();
    renameSync(a!, b!);
    const second = await opened([b!]);
    assert.equal(second.get(T0)?.endOffset, 1);
    await second.close();
  });
});

test('many logs are made durable with syncfs instead of per-file fsyncs, at shutdown and after a crash', async (t) => {
  await withDirectories(1, async ([path]) => {
    const { fileSystem, operations } = failingDisk();
    if (!(await fileSystem.openVolume(tmpdir()).sync())) return t.skip('this system has no syncfs');
    const dependencies = testDependencies({ fileSystem });
    const start = () => opened([path!], { minLogsInBulk: 2 }, dependencies);
    const first = await start();
    for (const partition of [0, 1, 2]) {
      const log = first.getOrCreate({ topic: 't', partition }, TOPIC_ID, UNFLUSHED_LOG);
      appendEach(log, ['a', 'b']);
      Log.partsOf(log).epochs.assign(7, 2);
    }
    operations.length = 0;
    await first.close();
    const synced = () => operations.filter((operation) => /^(sync|replace) .*\/t-\d/.test(operation));
    assert.deepEqual(synced(), []);
    assert.equal(readFileSync(`${path}/t-1/leader-epoch-checkpoint`, 'utf8'), '0\n1\n0 0\n', 'epoch 7 has no records');
    rmSync(`${path}/.kafka_cleanshutdown`);
    const second = await start();
    assert.deepEqual(synced(), []);
    for (const partition of [0, 1, 2]) assert.equal(second.get({ topic: 't', partition })?.recoveryPoint, 2);
    await second.close();
  });
});

test('a log on another volume is fsynced individually at shutdown', async () => {
  await withDirectories(1, async ([path]) => {
    const { fileSystem, operations } = failingDisk();
    const volume = { sync: async () => true, contains: (other) => !other.endsWith('/t-1'), close: () => undefined };
    const dependencies = testDependencies({ fileSystem: { ...fileSystem, openVolume: () => volume } });
    const manager = await opened([path!], { minLogsInBulk: 2 }, dependencies);
    for (const partition of [0, 1, 2])
      appendEach(manager.getOrCreate({ topic: 't', partition }, TOPIC_ID, UNFLUSHED_LOG), ['a']);
    await manager.close();
    assert.deepEqual(
      operations.flatMap((operation) => /^sync .*\/(t-\d)\/\d+\.log$/.exec(operation)?.[1] ?? []),
      ['t-1'],
    );
  });
});

test('if a write to the volume failed, the next startup checks the logs', async () => {
  await withDirectories(1, async ([path]) => {
    const { fileSystem, faults } = failingDisk();
    const volumes: { readonly openedAfter: number; open: boolean }[] = [];
    const watched = {
      ...fileSystem,
      openVolume: (): Volume => {
        const volume = {
          openedAfter: readdirSync(path!).filter((name) => !name.startsWith('.lock')).length,
          open: true,
        };
        volumes.push(volume);
        const sync = (): Promise<boolean> => Promise.reject(Object.assign(new Error('EIO'), { code: 'EIO' }));
        const close = (): void => {
          volume.open = false;
        };
        return { sync, contains: () => true, close };
      },
    };
    const failures: string[] = [];
    const options = { minLogsInBulk: 1, onDirectoryFailure: (directory: string) => void failures.push(directory) };
    const first = await opened([path!], options, testDependencies({ fileSystem: watched }));
    appendEach(first.getOrCreate(T0, TOPIC_ID, testLogConfig), ['a']);
    await first.close();
    assert.deepEqual(volumes, [{ openedAfter: 0, open: false }], 'one descriptor, opened before the first write');
    assert.ok(!existsSync(`${path}/.kafka_cleanshutdown`));
    assert.deepEqual(failures, [], 'the write may have been that of another program');

    const second = await opened([path!], options, testDependencies({ fileSystem: watched }));
    appendEach(second.get(T0)!, ['b']);
    faults.push({ operation: 'sync', suffix: '.log', code: 'EIO' });
    await second.close();
    assert.deepEqual(failures, [path], 'the sync of a log fails too, so the directory is broken');
  });
});

test('a partition with a corrupt partition.metadata is offline, and no new log replaces it', async () => {
  await withDirectories(2, async (paths) => {
    const first = await opened(paths);
    for (const partition of [0, 1]) {
      appendEach(first.getOrCreate({ topic: 't', partition }, TOPIC_ID, testLogConfig), ['a']);
    }
    const [broken] = paths.filter((path) => existsSync(`${path}/t-0`));
    await first.close();
    writeFileSync(`${broken}/t-0/partition.metadata`, 'garbage');
    const second = await opened(paths);
    assert.ok(second.directories().every(({ online }) => online));
    assert.equal(second.get(T0), undefined);
    assert.throws(() => second.getOrCreate(T0, TOPIC_ID, testLogConfig, { isNew: true }), {
      code: 'STORAGE_FAILED',
    });
    assert.equal(second.getOrCreate({ topic: 't', partition: 1 }, TOPIC_ID, testLogConfig).endOffset, 1);
    await second.close();
    rmSync(`${broken}/t-0/partition.metadata`);
    const third = await opened(paths);
    assert.equal(third.getOrCreate(T0, TOPIC_ID, testLogConfig).endOffset, 1, 'its records are available again');
    await third.close();
  });
});

test('flushes and checkpoints of high watermarks skip idle logs until they change', async (context) => {
  await withDirectories(1, async ([path]) => {
    const clock = new JumpingClock();
    const highWatermarkOf = context.mock.fn((log: Log) => log.highWatermark);
    const manager = await opened([path!], { highWatermarkOf }, { ...testDependencies(), clock });
    const file = `${path}/replication-offset-checkpoint`;
    const advanceUntil = (isDone: () => boolean) =>
      until(() => {
        clock.advance(5000);
        return isDone();
      });
    const untilWritten = (text: string) => advanceUntil(() => existsSync(file) && readFileSync(file, 'utf8') === text);
    const log = manager.getOrCreate(T0, TOPIC_ID, testLogConfig);
    appendEach(log, ['a', 'b']);
    log.updateHighWatermark(1);
    await untilWritten('0\n1\nt 0 1\n');
    await advanceUntil(() => log.recoveryPoint === 2);

    highWatermarkOf.mock.resetCalls();
    const looks = context.mock.getter(log, 'endOffset').mock;
    for (let count = 0; count < 10; count++) {
      clock.advance(5000);
      await new Promise(setImmediate);
    }
    assert.equal(highWatermarkOf.mock.callCount(), 0);
    assert.ok(looks.callCount() <= 1, 'the first round after the background flush forgets the log');

    log.updateHighWatermark(2);
    await untilWritten('0\n1\nt 0 2\n');
    appendEach(log, ['c']);
    log.setConfig({ ...testLogConfig, flushMs: 500 });
    clock.advance(1000);
    await until(() => log.recoveryPoint === 3);
    manager.delete(T0);
    await untilWritten('0\n0\n');
  });
});

function addFolder(path: string, ...files: string[]): void {
  mkdirSync(path, { recursive: true });
  for (const name of files) writeFileSync(`${path}/${name}`, 'keep');
}

test('a folder without Kafka files is left alone, unless the metadata or a checkpoint names its partition', () =>
  withDirectories(1, async ([path]) => {
    const first = await opened([path!]);
    appendEach(first.getOrCreate(T0, TOPIC_ID, testLogConfig), ['a']);
    await first.close();
    rmSync(`${path}/t-0`, { recursive: true });
    for (const name of ['t-0', 'assigned-0', 'backup-20260101'])
      addFolder(`${path}/${name}`, 'notes.txt', '20260101.log.gz', 'sluice-data.tar.gz');
    const manager = await opened([path!], { isInMetadata: ({ topic }) => topic === 'assigned', isStray: () => true });
    assert.deepEqual(Array.from(manager.all(), ({ name }) => name).sort(), ['assigned-0', 't-0']);
    manager.setAsideStrays();
    assert.deepEqual(readdirSync(`${path}/backup-20260101`).sort(), [
      '20260101.log.gz',
      'notes.txt',
      'sluice-data.tar.gz',
    ]);
  }));

test('a new partition sets aside the folders that have its name, in every directory, and its deletion leaves them', () =>
  withDirectories(2, async (paths) => {
    for (const path of paths) addFolder(`${path}/t-0`, 'notes.txt');
    const manager = await opened(paths);
    appendEach(manager.getOrCreate(T0, TOPIC_ID, testLogConfig, { isNew: true }), ['a']);
    await manager.close();
    const restarted = await opened(paths, { isInMetadata: () => true });
    assert.equal(restarted.get(T0)?.endOffset, 1);
    restarted.delete(T0);
    for (const path of paths) {
      const [aside, ...others] = readdirSync(path).filter((name) => name.endsWith('-aside'));
      assert.deepEqual([readdirSync(`${path}/${aside}`), others], [['notes.txt'], []]);
    }
  }));
