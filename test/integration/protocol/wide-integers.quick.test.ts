/** Users may choose any 64-bit value for timestamps, committed offsets and configs, although numbers have 53 bits. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { Client } from 'sluice';
import type { Int64 } from '../../../src/common/base/bytes/int64.ts';
import { deleteRecords } from '../../../src/common/protocol/apis/delete-records.ts';
import { endTxn } from '../../../src/common/protocol/apis/end-txn.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { offsetCommit } from '../../../src/common/protocol/apis/offset-commit.ts';
import { offsetFetch } from '../../../src/common/protocol/apis/offset-fetch.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { BatchWriter } from '../../../src/common/records/builder.ts';
import { topicOptionNames, topicOptions } from '../../../src/server/config/topic-options.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { fetchFrom, produceTo } from '../../harness/protocol/partition-io.ts';
import type { Body, TestConnection } from '../../harness/protocol/test-connection.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const LONG_MAX = 2n ** 63n - 1n;
const NANOSECONDS = 1_730_176_462_000_000_123n;
const MILLISECONDS = 1_730_176_462_001;
const topic = 'wide';
const config = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' };

function firstPartition(response: Body): Body {
  return (response['topics'] as { partitions: Body[] }[])[0]!.partitions[0]!;
}

async function search(connection: TestConnection, timestamp: Int64): Promise<unknown[]> {
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, timestamp }] }];
  const found = firstPartition(await connection.request(listOffsets, 7, { replicaId: -1, topics }));
  return [found['errorCode'], found['offset'], found['timestamp']];
}

test('nanosecond timestamps are stored, looked up, consumed and printed at full precision', async () => {
  await using broker = await startTestBroker();
  const connection = broker.connect();
  // Every 64-bit config of the topic has its largest value.
  const longs = topicOptionNames.filter((name) => topicOptions[name].type === 'long');
  await makeTopic(connection, topic, { configs: Object.fromEntries(longs.map((name) => [name, String(LONG_MAX)])) });
  const timestamps = [NANOSECONDS, MILLISECONDS, NANOSECONDS + 1n];
  const writer = new BatchWriter();
  for (const timestamp of timestamps) writer.append(timestamp, null, Buffer.from('value'));
  assert.equal((await produceTo(connection, { topic }, writer.finish({}))).errorCode, ErrorCode.NONE);
  assert.deepEqual(await search(connection, MILLISECONDS), [ErrorCode.NONE, 0, NANOSECONDS]);
  assert.deepEqual(await search(connection, NANOSECONDS + 1n), [ErrorCode.NONE, 2, NANOSECONDS + 1n]);
  assert.deepEqual(await search(connection, -3), [ErrorCode.NONE, 2, NANOSECONDS + 1n]);
  assert.deepEqual(await search(connection, LONG_MAX), [ErrorCode.NONE, -1, -1]);
  connection.close();

  const brokers = `127.0.0.1:${broker.port}`;
  await using client = new Client({ brokers });
  await using consumer = client.consumer({ offsetReset: 'earliest' });
  consumer.assign([{ topic, partition: 0 }]);
  const read: number[] = [];
  for await (const { timestamp } of consumer) if (read.push(timestamp) === timestamps.length) break;
  assert.deepEqual(read, timestamps.map(Number));
  await Promise.all(read.map((timestamp) => client.producer().send({ topic, value: 'copy', timestamp })));
  for (const output of [[], ['--json'], ['--format', '%T{iso}\\n']]) {
    const { code, stderr } = await new SluiceCommand({}).run([
      'consume',
      topic,
      '-b',
      brokers,
      '-o',
      ':end',
      ...output,
    ]);
    assert.equal(code, 0, stderr);
  }
  const described = await new SluiceCommand({}).run(['topics', 'describe', topic, '-b', brokers]);
  assert.equal(described.code, 0, described.stderr);
});

test('a committed offset of any size is returned unchanged, even after a restart', async () => {
  const dataDirectory = makeTemporaryDirectory('sluice-wide');
  const offsets = [2n ** 53n + 1n, NANOSECONDS, LONG_MAX, -LONG_MAX];
  try {
    for (const isFirstStart of [true, false]) {
      await using broker = await startTestBroker({ dataDirectory, config });
      const connection = broker.connect();
      if (isFirstStart) await makeTopic(connection, topic, { partitions: offsets.length });
      // The client waits until the coordinator has loaded its log.
      await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
      assert.equal((await client.admin().groupOffsets('group')).length > 0, !isFirstStart);
      if (isFirstStart) {
        const partitions = offsets.map((committedOffset, partitionIndex) => ({
          partitionIndex,
          committedOffset,
          committedMetadata: '',
        }));
        const commit = {
          groupId: 'group',
          memberId: '',
          retentionTimeMs: 2 ** 62,
          topics: [{ name: topic, partitions }],
        };
        assert.equal(firstPartition(await connection.request(offsetCommit, 4, commit))['errorCode'], ErrorCode.NONE);
      }
      const { topics } = await connection.request(offsetFetch, 5, { groupId: 'group', topics: null });
      const [fetched] = topics as { partitions: { committedOffset: Int64 }[] }[];
      assert.deepEqual(
        fetched!.partitions.map(({ committedOffset }) => committedOffset),
        offsets,
      );
      connection.close();
    }
  } finally {
    rmSync(dataDirectory, { recursive: true, force: true });
  }
});

test('an offset or a producer id beyond 2^53 gets an error code, and the connection stays open', async () => {
  await using broker = await startTestBroker({ config });
  const connection = broker.connect();
  await makeTopic(connection, topic);
  const wide = 2 ** 60;
  assert.equal((await fetchFrom(connection, { topic }, wide)).errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
  const topics = [{ name: topic, partitions: [{ partitionIndex: 0, offset: wide }] }];
  const deleted = await connection.request(deleteRecords, 2, { topics, timeoutMs: 1000 });
  assert.equal(firstPartition(deleted)['errorCode'], ErrorCode.OFFSET_OUT_OF_RANGE);
  await using client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  await client.producer({ transactionalId: 'writer' }).transaction(({ send }) => send({ topic, value: 'value' }));
  const ended = await connection.request(endTxn, 3, { transactionalId: 'writer', producerId: wide, committed: true });
  assert.equal(ended['errorCode'], ErrorCode.INVALID_PRODUCER_ID_MAPPING);
  connection.close();
});
