/**
 * When the disk is full, producers get KAFKA_STORAGE_ERROR and consumers continue to read. Once there is free space again,
 * the broker accepts records. It never serves a batch that was written in part, not even after a restart. The test needs
 * a volume of its own, which only root can mount.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, rmSync, statfsSync, writeFileSync, writeSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { allocateProducerIds } from '../../../src/common/protocol/apis/allocate-producer-ids.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { initializeShareGroupState } from '../../../src/common/protocol/apis/initialize-share-group-state.ts';
import { offsetCommit } from '../../../src/common/protocol/apis/offset-commit.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { smallDiskAt } from '../../harness/cluster/small-disk.ts';
import { batchOf, produceTo, readAll } from '../../harness/protocol/partition-io.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { isResponding, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const VOLUME_BYTES = 24 * 2 ** 20;
/** A file that the test deletes at the end to free space. */
const BALLAST_BYTES = 6 * 2 ** 20;
const VALUE_BYTES = 60_000;

const volume = mkdtempSync(join(tmpdir(), 'sluice-full-'));
const mounted = spawnSync('mount', ['-t', 'tmpfs', '-o', `size=${VOLUME_BYTES}`, 'tmpfs', volume]).status === 0;

after(() => {
  if (mounted) spawnSync('umount', [volume]);
  rmSync(volume, { recursive: true, force: true });
});

function brokerEpochIn(lines: readonly unknown[]): number {
  const match = /"?brokerEpoch"?: ?(\d+)/.exec(JSON.stringify(lines).replaceAll('\\"', '"'));
  assert.ok(match !== null, 'the broker logs its epoch');
  return Number(match[1]);
}

/** Fills the volume, then writes metadata until the space that the metadata log has already allocated is used up too. */
async function fillMetadata(connection: TestConnection, directory: string, brokerEpoch: number): Promise<void> {
  const last = openSync(join(directory, 'last'), 'w');
  assert.throws(() => {
    for (;;) writeSync(last, Buffer.alloc(4096));
  }, /ENOSPC/);
  closeSync(last);
  let created = 0;
  for (;;) {
    const topics = [
      { name: `no-room-${created}`, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] },
    ];
    const reply = await connection.request(createTopics, 7, { topics, timeoutMs: 1000 });
    if ((reply['topics'] as { errorCode: number }[])[0]!.errorCode !== 0) break;
    assert.ok(created++ < 500, 'the metadata log never ran out of space');
  }
  // A topic needs more bytes than a block of producer ids, which may still fit.
  const brokerReference = { brokerId: 1, brokerEpoch };
  for (let blocks = 0; ; blocks++) {
    const { errorCode } = await connection.request(allocateProducerIds, 0, brokerReference);
    if (errorCode === ErrorCode.UNKNOWN_SERVER_ERROR) break;
    assert.equal(errorCode, 0);
    assert.ok(blocks < 500, 'the metadata log never ran out of space');
  }
}

test('the group, transaction and share coordinators resume after a full disk without a restart', {
  skip: !mounted && 'cannot mount a volume',
}, async (context) => {
  const config = {
    'offsets.topic.num.partitions': '1',
    'transaction.state.log.num.partitions': '1',
    'share.coordinator.state.topic.num.partitions': '1',
  };
  const options = { dataDirectory: join(volume, 'coordinators'), config };
  const disk = smallDiskAt(volume);
  let broker = await startTestBroker(options);
  let connection = broker.connect();
  context.after(async () => {
    disk.free();
    connection.close();
    await broker.close();
    rmSync(options.dataDirectory, { recursive: true });
  });
  const topicId = await makeTopic(connection, 'orders');
  for (const [keyType, key] of ['group', 'transactional', `share:${topicId}:0`].entries())
    await connection.request(findCoordinator, 6, { keyType, coordinatorKeys: [key] });
  let round = 0;
  async function writeAll(): Promise<number[]> {
    const offsets = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: ++round }] }];
    const states = [{ topicId, partitions: [{ partition: 0, stateEpoch: round, startOffset: 0 }] }];
    const [group, transaction, share] = await Promise.all([
      connection.request(offsetCommit, 8, { groupId: 'group', topics: offsets }),
      connection.request(initProducerId, 4, { transactionalId: 'transactional', transactionTimeoutMs: 1000 }),
      connection.request(initializeShareGroupState, 0, { groupId: 'share', topics: states }),
    ]);
    return [group.topics[0].partitions[0], transaction, share.results[0].partitions[0]].map((each) => each.errorCode);
  }
  const untilWritten = () =>
    until(async () => (await writeAll()).every((code) => code === ErrorCode.NONE), 'every coordinator writes');
  await untilWritten();

  // The first flush after a restart also needs space for the leader epochs, so the append succeeds and the flush fails.
  connection.close();
  await broker.close();
  broker = await startTestBroker(options);
  connection = broker.connect();
  disk.fill();
  await until(async () => (await writeAll()).every((code) => code !== ErrorCode.NONE), 'every coordinator fails');
  disk.free();
  await untilWritten();
});

test('on a full disk, produce requests fail and fetches succeed, until there is free space again', {
  skip: !mounted && 'cannot mount a volume',
}, async () => {
  const ballast = join(volume, 'ballast');
  writeFileSync(ballast, Buffer.alloc(BALLAST_BYTES));
  const dataDirectory = join(volume, 'data');
  let broker = await startTestBroker({ dataDirectory });
  let connection = broker.connect();
  await makeTopic(connection, 'filling', { configs: { 'segment.bytes': '1048576' } });
  const target = { topic: 'filling' };
  const acknowledged: string[] = [];
  let rejected = 0;
  const send = async (): Promise<number> => {
    const value = `${acknowledged.length}:`.padEnd(VALUE_BYTES, 'x');
    const { errorCode, baseOffset } = await produceTo(connection, target, batchOf([value]));
    if (errorCode === 0) assert.equal(baseOffset, acknowledged.push(value) - 1);
    else rejected++;
    return errorCode;
  };

  while ((await send()) === 0) assert.ok(acknowledged.length * VALUE_BYTES < VOLUME_BYTES, 'the disk never ran full');
  assert.ok(acknowledged.length > 50);
  const linesBefore = broker.lines.length;
  for (let round = 0; round < 10; round++) assert.equal(await send(), ErrorCode.KAFKA_STORAGE_ERROR);
  assert.ok(broker.lines.length - linesBefore <= 10, 'at most one log line per request');
  assert.deepEqual(await readAll(connection, target), acknowledged, 'exactly the acknowledged records');
  await fillMetadata(connection, volume, brokerEpochIn(broker.lines));
  assert.ok(await isResponding(connection));

  rmSync(join(volume, 'last'));
  rmSync(ballast);
  const { bavail, bsize } = statfsSync(volume);
  assert.ok(bavail * bsize > BALLAST_BYTES / 2);
  for (let round = 0; round < 20; round++) assert.equal(await send(), 0, 'there is free space again');
  await makeTopic(connection, 'space-again');
  assert.equal(
    (await connection.request(initProducerId, 4, { transactionalId: null, transactionTimeoutMs: 1000 }))['errorCode'],
    0,
  );
  assert.deepEqual(await readAll(connection, target), acknowledged);
  connection.close();
  await broker.close();

  broker = await startTestBroker({ dataDirectory });
  connection = broker.connect();
  assert.deepEqual(await readAll(connection, target), acknowledged, 'after a restart');
  assert.equal(await send(), 0);
  connection.close();
  await broker.close();
  assert.ok(rejected >= 11);
});
