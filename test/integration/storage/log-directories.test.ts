/**
 * A broker with several log directories. If one fails or is full, the others are not affected. Partitions move between
 * directories while clients read and write them.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { SluiceError } from '../../../src/common/base/errors.ts';
import { seededRandom } from '../../../src/common/base/random.ts';
import { forEachSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { alterReplicaLogDirs } from '../../../src/common/protocol/apis/alter-replica-log-dirs.ts';
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { describeLogDirs } from '../../../src/common/protocol/apis/describe-log-dirs.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { SimulatedDisk } from '../../../src/server/system/files/simulated-disk.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { batchOf, produceTo, readAll } from '../../harness/protocol/partition-io.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { type InProcessNode, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const TOPIC = 'spread';
const PARTITIONS = 4;

interface DescribedPartition {
  readonly partitionIndex: number;
  readonly isFutureKey: boolean;
  readonly offsetLag: number;
}

interface DescribedDirectory {
  readonly errorCode: number;
  readonly logDir: string;
  readonly topics: readonly { readonly name: string; readonly partitions: readonly DescribedPartition[] }[];
}

async function directoriesOf(connection: TestConnection): Promise<DescribedDirectory[]> {
  const { results } = await connection.request(describeLogDirs, 4, { topics: null });
  return results as DescribedDirectory[];
}

async function partitionsIn(connection: TestConnection, path: string): Promise<DescribedPartition[]> {
  const found = (await directoriesOf(connection)).find(({ logDir }) => logDir === path);
  return (found?.topics ?? []).filter(({ name }) => name === TOPIC).flatMap(({ partitions }) => partitions);
}

async function move(connection: TestConnection, path: string, partition: number): Promise<number> {
  const topics = [{ name: TOPIC, partitions: [partition] }];
  const { results } = await connection.request(alterReplicaLogDirs, 2, { dirs: [{ path, topics }] });
  return (results as { partitions: { errorCode: number }[] }[])[0]!.partitions[0]!.errorCode;
}

async function waitUntilMoved(connection: TestConnection, path: string): Promise<void> {
  const hasMoved = async () => (await partitionsIn(connection, path)).some(({ isFutureKey }) => !isFutureKey);
  await until(hasMoved, `${TOPIC} moves to ${path}`);
}

function startOn(disk: SimulatedDisk): Promise<InProcessNode> {
  return startTestBroker({ dataDirectory: '/a,/b', config: { 'metadata.log.dir': '/m' }, fileSystem: disk.boot() });
}

for (const code of ['EIO', 'EROFS']) {
  test(`a directory that fails with ${code} goes offline, and a restart after its repair loses no record`, async () => {
    const disk = new SimulatedDisk({ random: seededRandom(1) });
    let broker = await startOn(disk);
    let connection = broker.connect();
    await makeTopic(connection, TOPIC, { partitions: PARTITIONS });
    const acknowledged = Array.from({ length: PARTITIONS }, (): string[] => []);
    const send = async (partition: number): Promise<number> => {
      const value = `${partition}:${acknowledged[partition]!.length}`;
      const { errorCode } = await produceTo(connection, { topic: TOPIC, partition }, batchOf([value]));
      if (errorCode === 0) acknowledged[partition]!.push(value);
      return errorCode;
    };
    for (let round = 0; round < 5; round++) for (let each = 0; each < PARTITIONS; each++) await send(each);
    const failing = new Set((await partitionsIn(connection, '/b')).map(({ partitionIndex }) => partitionIndex));
    assert.equal(failing.size, PARTITIONS / 2);

    disk.failBelow('/b', code);
    for (let round = 0; round < 3; round++) {
      for (let each = 0; each < PARTITIONS; each++) {
        assert.equal(await send(each), failing.has(each) ? ErrorCode.KAFKA_STORAGE_ERROR : 0, `partition ${each}`);
      }
    }
    const described = await directoriesOf(connection);
    assert.deepEqual(
      described.map(({ logDir, errorCode }) => [logDir, errorCode]),
      [
        ['/a', 0],
        ['/b', ErrorCode.KAFKA_STORAGE_ERROR],
      ],
    );
    const lines = broker.lines.filter(({ message }) => message.includes('log directory is offline'));
    assert.equal(lines.length, 1, 'the failure is logged once');
    for (let each = 0; each < PARTITIONS; each++) {
      if (!failing.has(each))
        assert.deepEqual(await readAll(connection, { topic: TOPIC, partition: each }), acknowledged[each]);
    }
    connection.close();
    await broker.close();

    disk.heal('/b');
    broker = await startOn(disk);
    connection = broker.connect();
    for (let each = 0; each < PARTITIONS; each++) {
      assert.deepEqual(await readAll(connection, { topic: TOPIC, partition: each }), acknowledged[each]);
      assert.equal(await send(each), 0);
    }
    connection.close();
    await broker.close();
  });
}

test('records stay deleted after a power loss once DeleteRecords has returned', async () => {
  await forEachSeed({ quick: 1, thorough: 100 }, async (seed) => {
    const disk = new SimulatedDisk({ random: seededRandom(seed), mode: 'any' });
    let broker = await startOn(disk);
    let connection = broker.connect();
    await makeTopic(connection, TOPIC);
    for (let index = 0; index < 10; index++) await produceTo(connection, { topic: TOPIC }, batchOf([`${index}`]));
    const topics = [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 7 }] }];
    const response = await connection.request(deleteRecords, 2, { topics, timeoutMs: 30_000 });
    const [deleted] = (response['topics'] as { partitions: { errorCode: number }[] }[])[0]!.partitions;
    assert.equal(deleted!.errorCode, 0);
    disk.losePower();
    connection.close();
    // If the broker has noticed the failure already, it has nothing left to write.
    await broker.close().catch(({ code }: SluiceError) => assert.equal(code, 'STORAGE_FAILED'));
    broker = await startOn(disk);
    connection = broker.connect();
    const again = await connection.request(deleteRecords, 2, {
      topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, offset: 0 }] }],
      timeoutMs: 30_000,
    });
    const [result] = (again['topics'] as { partitions: { lowWatermark: number }[] }[])[0]!.partitions;
    assert.equal(result?.lowWatermark, 7);
    connection.close();
    await broker.close();
  });
});

const parent = makeTemporaryDirectory('sluice-directories');
/** The mount point of a small volume. */
const small = join(parent, 'small');
mkdirSync(small);
const VOLUME_BYTES = 12 * 2 ** 20;
const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${VOLUME_BYTES}`, 'tmpfs', small]).status === 0;

after(() => {
  if (mounted) spawnSync('umount', [small]);
  rmSync(parent, { recursive: true, force: true });
});

test('a full directory rejects records but stays online, and accepts them once there is free space', {
  skip: !mounted && 'cannot mount a volume',
}, async () => {
  const ballast = join(small, 'ballast');
  writeFileSync(ballast, Buffer.alloc(4 * 2 ** 20));
  const [large, full] = [join(parent, 'large'), join(small, 'data')];
  const broker = await startTestBroker({ dataDirectory: `${large},${full}` });
  const connection = broker.connect();
  await makeTopic(connection, TOPIC, { partitions: PARTITIONS, configs: { 'segment.bytes': '1048576' } });
  const onFullVolume = new Set((await partitionsIn(connection, full)).map(({ partitionIndex }) => partitionIndex));
  const counts = Array.from({ length: PARTITIONS }, () => 0);
  const send = async (partition: number): Promise<number> => {
    const { errorCode } = await produceTo(connection, { topic: TOPIC, partition }, batchOf(['x'.repeat(60_000)]));
    if (errorCode === 0) counts[partition]!++;
    return errorCode;
  };
  let rejected = 0;
  for (let round = 0; rejected < 20; round++) {
    assert.ok(round < 1000, 'the volume never ran full');
    for (let each = 0; each < PARTITIONS; each++) {
      const errorCode = await send(each);
      if (errorCode === 0) continue;
      assert.ok(
        onFullVolume.has(each) && errorCode === ErrorCode.KAFKA_STORAGE_ERROR,
        `partition ${each}: ${errorCode}`,
      );
      rejected++;
    }
  }
  assert.ok(
    (await directoriesOf(connection)).every(({ errorCode }) => errorCode === 0),
    'no directory is offline',
  );
  rmSync(ballast);
  assert.ok(statfsSync(small).bavail > 0);
  for (let each = 0; each < PARTITIONS; each++) assert.equal(await send(each), 0, 'there is free space again');
  for (let each = 0; each < PARTITIONS; each++) {
    assert.equal((await readAll(connection, { topic: TOPIC, partition: each })).length, counts[each]);
  }
  connection.close();
  await broker.close();
});

test('a partition moves between directories while it is written and read, and a move continues after a restart', async () => {
  const [first, second] = [join(parent, 'first'), join(parent, 'second')];
  let broker = await startTestBroker({ dataDirectory: `${first},${second}` });
  let connection = broker.connect();
  await makeTopic(connection, TOPIC, { configs: { 'segment.bytes': '1048576', 'file.delete.delay.ms': '0' } });
  const sent: string[] = [];
  let writing = true;
  const writer = (async (): Promise<void> => {
    const connection = broker.connect();
    while (writing) {
      const value = `${sent.length}:`.padEnd(30_000, 'x');
      const { errorCode, baseOffset } = await produceTo(connection, { topic: TOPIC }, batchOf([value]));
      assert.equal(errorCode, 0, 'appends succeed during a move');
      assert.equal(baseOffset, sent.push(value) - 1);
    }
    connection.close();
  })();
  assert.equal(await move(connection, '/nowhere', 0), ErrorCode.LOG_DIR_NOT_FOUND);
  assert.equal(await move(connection, second, 9), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  for (const path of [second, first, second, first]) {
    const before = sent.length;
    await until(() => sent.length >= before + 10);
    assert.equal(await move(connection, path, 0), 0);
    await waitUntilMoved(connection, path);
    const read = await readAll(connection, { topic: TOPIC });
    // A record can be read before its acknowledgment arrives.
    await until(() => sent.length >= read.length);
    assert.deepEqual(read, sent.slice(0, read.length));
  }
  writing = false;
  await writer;

  // A throttled move is still in progress at the restart.
  const name = 'replica.alter.log.dirs.io.max.bytes.per.second';
  const limit = (value: string): Promise<unknown> =>
    connection.request(incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 4, resourceName: '1', configs: [{ name, configOperation: 0, value }] }],
      validateOnly: false,
    });
  await limit('1000');
  assert.equal(await move(connection, second, 0), 0);
  const [copy] = await partitionsIn(connection, second);
  assert.ok(copy?.isFutureKey === true && copy.offsetLag > 0, JSON.stringify(copy));
  connection.close();
  await broker.close();
  broker = await startTestBroker({ dataDirectory: `${first},${second}` });
  connection = broker.connect();
  await limit('1000000000');
  await waitUntilMoved(connection, second);
  assert.deepEqual(await readAll(connection, { topic: TOPIC }), sent);
  connection.close();
  await broker.close();
  assert.ok(existsSync(join(second, `${TOPIC}-0`)));
  assert.ok(!readdirSync(first).includes(`${TOPIC}-0`));
});
