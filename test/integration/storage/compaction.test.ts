/** What consumers read from a topic while the broker compacts it, and after it becomes compacted. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { incrementalAlterConfigs } from '../../../src/common/protocol/apis/incremental-alter-configs.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { batchBytes, codecOf, LOG_OVERHEAD } from '../../../src/common/records/batch.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { readRecords } from '../../../src/common/records/reader.ts';
import { fetchFrom, produceTo } from '../../harness/protocol/partition-io.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { type InProcessNode, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

const TOPIC_RESOURCE = 2;
const SET = 0;
const EARLIEST = -2;
const LATEST = -1;
const KEYS = 50;
const RECORDS = 2000;
/** Large enough to fill several segments, which have 1 MiB at least. */
const VALUE_BYTES = 4000;
/** Compaction is slow on a busy machine, because it gives way to requests. */
const COMPACTION_TIMEOUT_MS = 300_000;

interface Entry {
  readonly offset: number;
  readonly key: string;
  readonly value: string | undefined;
}

/** Every record from `from` on, following offsets as a consumer does. */
async function consume(connection: TestConnection, topic: string, from = 0): Promise<Entry[]> {
  const entries: Entry[] = [];
  for (let offset = from; ;) {
    const { errorCode, highWatermark, records } = await fetchFrom(connection, { topic }, offset);
    assert.equal(errorCode, 0);
    if (offset >= highWatermark || records.length === 0) return entries;
    for (let at = 0; at + LOG_OVERHEAD <= records.length && at + batchBytes(records, at) <= records.length;) {
      for (const record of readRecords(records, at)) {
        if (record.offset < offset) continue;
        entries.push({ offset: record.offset, key: String(record.key), value: record.value?.toString().slice(0, 12) });
      }
      offset = Number(records.readBigInt64BE(at)) + records.readInt32BE(at + 23) + 1;
      at += batchBytes(records, at);
    }
  }
}

async function offsetAt(connection: TestConnection, topic: string, timestamp: number): Promise<number> {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }];
  const body = await connection.request(listOffsets, 6, {
    replicaId: -1,
    isolationLevel: 0,
    topics: [{ name: topic, partitions }],
  });
  return (body['topics'] as { partitions: { offset: number }[] }[])[0]!.partitions[0]!.offset;
}

/** Appends `count` records over the keys, in lz4 batches of ten. */
async function produceMany(connection: TestConnection, topic: string, from: number, count: number): Promise<void> {
  for (let number = from; number < from + count; number += 10) {
    const records = Array.from({ length: 10 }, (_, index) => ({
      key: Buffer.from(`k${(number + index) % KEYS}`),
      value: Buffer.from(`${number + index} ${randomBytes(VALUE_BYTES / 2).toString('hex')}`),
      timestamp: Date.now(),
    }));
    const { errorCode } = await produceTo(connection, { topic }, buildBatch({ codec: 3, records }));
    assert.equal(errorCode, 0);
  }
}

/** Waits for the broker's log message. Polling the topic instead would keep the broker busy and delay the compaction. */
async function waitForCompaction({ lines }: InProcessNode): Promise<void> {
  const isCompacted = () => lines.some(({ message }) => message === 'Compacted a log');
  await until(isCompacted, () => `a compaction: ${JSON.stringify(lines)}`, { timeoutMs: COMPACTION_TIMEOUT_MS });
}

async function brokerFor(context: TestContext) {
  const broker = await startTestBroker({ config: { 'log.cleaner.backoff.ms': '50' } });
  context.after(() => broker.close());
  const connection = broker.connect();
  context.after(() => connection.close());
  return { broker, connection };
}

test('a topic that becomes compacted keeps the last record of each key, at its offset', async (context) => {
  const { broker, connection } = await brokerFor(context);
  const configs = { 'segment.bytes': '1048576', 'min.cleanable.dirty.ratio': '0.01', 'index.interval.bytes': '1000' };
  await makeTopic(connection, 'states', { configs });
  await produceMany(connection, 'states', 0, RECORDS);
  assert.equal((await consume(connection, 'states')).length, RECORDS);
  const alterations = [{ name: 'cleanup.policy', configOperation: SET, value: 'compact' }];
  const resources = [{ resourceType: TOPIC_RESOURCE, resourceName: 'states', configs: alterations }];
  await connection.request(incrementalAlterConfigs, 1, { resources, validateOnly: false });
  await waitForCompaction(broker);
  const compacted = await consume(connection, 'states');
  assert.ok(compacted.length < 1000, `${compacted.length} records are left`);
  const last = new Map(compacted.map(({ offset, key }) => [key, offset]));
  assert.deepEqual(
    [...last.values()].sort((left, right) => left - right),
    Array.from({ length: KEYS }, (_, index) => RECORDS - KEYS + index),
  );
  for (const { offset, value } of compacted) assert.equal(value?.split(' ')[0], String(offset));
  assert.deepEqual(await consume(connection, 'states', compacted[0]!.offset + 1), compacted.slice(1));
  assert.equal(await offsetAt(connection, 'states', LATEST), RECORDS);
  assert.equal(await offsetAt(connection, 'states', EARLIEST), 0);
  const { records } = await fetchFrom(connection, { topic: 'states' }, 0);
  assert.equal(codecOf(records.readInt16BE(21)), 3, 'batches stay compressed');
  assert.deepEqual(
    broker.lines.filter(({ level }) => level === 'error'),
    [],
  );
});

test('producers and consumers continue while a topic is compacted', async (context) => {
  const { broker, connection } = await brokerFor(context);
  const configs = { 'cleanup.policy': 'compact', 'segment.bytes': '1048576', 'min.cleanable.dirty.ratio': '0.01' };
  await makeTopic(connection, 'busy', { configs });
  for (let round = 0; round < 4; round++) {
    await produceMany(connection, 'busy', round * 500, 500);
    const entries = await consume(connection, 'busy');
    const seen = new Map(entries.map(({ key, offset }) => [key, offset]));
    assert.equal(seen.size, KEYS);
    assert.equal(Math.min(...seen.values()), (round + 1) * 500 - KEYS, 'the last record of every key is there');
  }
  await waitForCompaction(broker);
});
