import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { test } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { listOffsets } from '../../../common/protocol/apis/list-offsets.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codecs.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { ScriptedBroker } from '../../cluster/scripted-broker.test-support.ts';
import type { ReaderOptions } from './options.ts';
import { PartitionReader } from './reader.ts';

const TOPIC_ID = 'b8tRS7h4TJ2Vt43Dp85v2A';

/** Partitions of a scripted broker with batches of three records, whose values are their offsets. */
class ScriptedRecords {
  readonly batches: Buffer[][];
  /** Log start offset. */
  start = 0;
  /** Offsets after the last batch whose records were compacted. */
  compactedAtEnd = 0;
  /** Earlier offsets are in an object store that is away. */
  localStart = 0;
  /** Error codes for the next fetches of a partition. */
  rejections: number[] = [];
  largestRequest = 0;

  constructor(broker: ScriptedBroker, partitions: number, batchesEach: number) {
    this.batches = Array.from({ length: partitions }, () => []);
    for (let partition = 0; partition < partitions; partition++) {
      for (let index = 0; index < batchesEach; index++) this.append(partition);
    }
    broker.topics = [{ name: 'orders', topicId: TOPIC_ID, leaders: this.batches.map(() => broker.nodeId) }];
    this.#serveOffsets(broker);
    this.#serveFetches(broker);
  }

  append(partition: number): void {
    const list = this.batches[partition]!;
    const baseOffset = list.length * 3;
    const records = [0, 1, 2].map((delta) => ({
      key: null,
      value: Buffer.from(String(baseOffset + delta)),
      timestamp: 1000 + baseOffset + delta,
    }));
    list.push(buildBatch({ baseOffset, leaderEpoch: 0, codec: list.length % 5, records }));
  }

  end(partition: number): number {
    return this.batches[partition]!.length * 3 + this.compactedAtEnd;
  }

  #serveOffsets(broker: ScriptedBroker): void {
    const offsetAt = (partition: number, timestamp: number): number => {
      if (timestamp === -2) return this.start;
      if (timestamp === -4) return this.localStart;
      if (timestamp === -1) return this.end(partition);
      return timestamp - 1000 < this.end(partition) ? Math.max(0, timestamp - 1000) : -1;
    };
    broker.serve(listOffsets, ({ topics }) => ({
      topics: topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp }) => ({
          partitionIndex,
          errorCode: 0,
          timestamp: -1,
          offset: offsetAt(partitionIndex, Number(timestamp)),
        })),
      })),
    }));
  }

  #serveFetches(broker: ScriptedBroker): void {
    broker.serve(fetch, async ({ topics, maxWaitMs }) => {
      const responses = topics.map(({ topicId, partitions }) => ({
        topicId,
        topic: 'orders',
        partitions: partitions.map(({ partition, fetchOffset, partitionMaxBytes }) => {
          this.largestRequest = Math.max(this.largestRequest, partitions.length);
          return this.#fetch(partition, fetchOffset, partitionMaxBytes);
        }),
      }));
      const empty = responses.every(({ partitions }) => partitions.every(({ records }) => records.length === 0));
      if (empty) await new Promise((resolve) => setTimeout(resolve, Math.min(maxWaitMs, 10)));
      return { errorCode: 0, sessionId: 0, responses };
    });
  }

  #fetch(partitionIndex: number, offset: number, maxBytes: number) {
    const highWatermark = this.end(partitionIndex);
    const about = { partitionIndex, highWatermark, preferredReadReplica: -1, abortedTransactions: null };
    const rejection = this.rejections.shift();
    if (rejection !== undefined) return { ...about, errorCode: rejection, records: Buffer.alloc(0) };
    if (offset < this.start || offset > highWatermark) return { ...about, errorCode: 1, records: Buffer.alloc(0) };
    if (offset < this.localStart) return { ...about, errorCode: 0, records: Buffer.alloc(0) };
    const found: Buffer[] = [];
    let bytes = 0;
    for (const each of this.batches[partitionIndex]!.slice(Math.floor(offset / 3))) {
      if (bytes > 0 && bytes + each.length > maxBytes) break;
      found.push(each);
      bytes += each.length;
    }
    return { ...about, errorCode: 0, records: Buffer.concat(found) };
  }
}

interface Fixture {
  readonly broker: ScriptedBroker;
  readonly records: ScriptedRecords;
  readonly open: (options?: Partial<ReaderOptions>) => Promise<PartitionReader>;
}

async function withRecords(partitions: number, batchesEach: number, run: (fixture: Fixture) => Promise<void>) {
  const broker = await ScriptedBroker.start();
  const records = new ScriptedRecords(broker, partitions, batchesEach);
  const cluster = new Cluster({ bootstrapServers: broker.address, retryBackoffMs: 1, retryBackoffMaxMs: 4 });
  try {
    await run({
      broker,
      records,
      open: (options) => PartitionReader.open(cluster, { partitions: ['orders'], until: 'end', ...options }),
    });
  } finally {
    await cluster.close();
    await broker.stop();
  }
}

async function offsetsOf(reader: PartitionReader, partition = 0): Promise<number[]> {
  const offsets: number[] = [];
  for await (const record of reader) {
    assert.equal(String(record.value), String(record.offset));
    if (record.partition === partition) offsets.push(record.offset);
  }
  return offsets;
}

const range = (from: number, before: number) => Array.from({ length: before - from }, (_, index) => from + index);
const failsWith = (code: string) => (error: unknown) => error instanceof SluiceError && error.code === code;

test('reads all records in order, with every codec', () =>
  withRecords(1, 20, async ({ open }) => {
    assert.deepEqual(await offsetsOf(await open()), range(0, 60));
  }));

test('reads all partitions of a topic, several in one request', () =>
  withRecords(4, 5, async ({ open, records }) => {
    for (let partition = 0; partition < 4; partition++) {
      assert.deepEqual(await offsetsOf(await open(), partition), range(0, 15));
    }
    assert.equal(records.largestRequest, 4);
  }));

test('starts at the given position', () =>
  withRecords(1, 10, async ({ open }) => {
    assert.deepEqual(await offsetsOf(await open({ from: { offset: 13 } })), range(13, 30));
    assert.deepEqual(await offsetsOf(await open({ from: { last: 4 } })), range(26, 30));
    assert.deepEqual(await offsetsOf(await open({ from: { last: 99 } })), range(0, 30));
    assert.deepEqual(await offsetsOf(await open({ from: { timestamp: 1020 } })), range(20, 30));
    assert.deepEqual(await offsetsOf(await open({ from: { timestamp: 9999 } })), []);
    assert.deepEqual(await offsetsOf(await open({ from: 'latest' })), []);
    assert.deepEqual(await offsetsOf(await open({ from: ({ partition }) => ({ offset: 28 + partition }) })), [28, 29]);
  }));

test('stops at the log end offset captured when reading started', () =>
  withRecords(1, 3, async ({ open, records }) => {
    const reader = await open();
    for (let more = 0; more < 5; more++) records.append(0);
    assert.deepEqual(await offsetsOf(reader), range(0, 9));
  }));

test('stops at the end if compaction removed the last records', () =>
  withRecords(2, 3, async ({ open, records }) => {
    records.compactedAtEnd = 4;
    assert.deepEqual(await offsetsOf(await open()), range(0, 9));
  }));

test('waits for records in an unavailable object store instead of treating them as the end of the log', () =>
  withRecords(1, 3, async ({ open, records }) => {
    records.localStart = 6;
    await assert.rejects(offsetsOf(await open({ tierTimeoutMs: 0 })), failsWith('OBJECT_STORE_UNAVAILABLE'));
    const repair = (): void => {
      records.localStart = 0;
    };
    subscribe('sluice:consumer:waiting-for-tier', repair);
    const offsets = await offsetsOf(await open()).finally(() =>
      unsubscribe('sluice:consumer:waiting-for-tier', repair),
    );
    assert.deepEqual(offsets, range(0, 9));
  }));

test('fails if the broker keeps reporting records as corrupt', () =>
  withRecords(1, 3, async ({ open, records }) => {
    records.rejections = [ErrorCode.CORRUPT_MESSAGE];
    assert.deepEqual(await offsetsOf(await open()), range(0, 9));
    records.rejections = Array(20).fill(ErrorCode.CORRUPT_MESSAGE);
    await assert.rejects(offsetsOf(await open()), failsWith('CORRUPT_RECORDS'));
  }));

test('stops at the end of a log that was truncated after reading started', () =>
  withRecords(1, 3, async ({ open, records }) => {
    records.compactedAtEnd = 4;
    const reader = await open();
    records.compactedAtEnd = 0;
    assert.deepEqual(await offsetsOf(reader), range(0, 9));
  }));

test('waits for new records', () =>
  withRecords(1, 1, async ({ open, records }) => {
    const reader = await open({ until: 'forever', from: 'latest' });
    setTimeout(() => records.append(0), 30);
    for await (const record of reader) {
      assert.equal(record.offset, 3);
      break;
    }
  }));

test('continues after a leader change, a lost connection and an unknown topic id', () =>
  withRecords(1, 30, async ({ open, records, broker }) => {
    records.rejections = [6, 74, 100, 9];
    const reader = await open({ partitionMaxBytes: 200 });
    setTimeout(() => broker.disconnect(), 5);
    assert.deepEqual(await offsetsOf(reader), range(0, 90));
  }));

test('an offset below the log fails or moves to its start, depending on the options', () =>
  withRecords(1, 10, async ({ open, records }) => {
    records.start = 12;
    const gone = { from: { offset: 2 } };
    await assert.rejects(offsetsOf(await open(gone)), failsWith('OFFSET_OUT_OF_RANGE'));
    assert.deepEqual(await offsetsOf(await open({ ...gone, whenOutOfRange: 'earliest' })), range(12, 30));
    assert.deepEqual(await offsetsOf(await open({ ...gone, whenOutOfRange: 'latest' })), range(12, 30));
  }));

test('delivers the batches before a corrupt batch, and then fails', () =>
  withRecords(1, 5, async ({ open, records }) => {
    const broken = records.batches[0]![3]!;
    broken[broken.length - 1]! ^= 0x40;
    const seen: number[] = [];
    const reading = (async () => {
      for await (const { offset } of await open({ partitionMaxBytes: 1 })) seen.push(offset);
    })();
    await assert.rejects(reading, failsWith('CORRUPT_RECORDS'));
    assert.deepEqual(seen, range(0, 9));
  }));

test('a non-retriable error stops the reader', () =>
  withRecords(1, 5, async ({ open, records }) => {
    records.rejections = [29];
    await assert.rejects(offsetsOf(await open()), failsWith('TOPIC_AUTHORIZATION_FAILED'));
  }));

test('prefetching stops at its limit until the application reads', () =>
  withRecords(1, 500, async ({ open, broker }) => {
    const reader = await open({ prefetchBytes: 1000, partitionMaxBytes: 300 });
    const batches = reader.batches();
    await batches.next();
    await new Promise((resolve) => setTimeout(resolve, 80));
    assert.ok(broker.count('Fetch') <= 8, `${broker.count('Fetch')} fetches`);
    let count = 1;
    for await (const _ of batches) count++;
    assert.equal(count, 500);
  }));

test('an aborted reader fails with ABORTED, and a closed reader ends normally', () =>
  withRecords(1, 1, async ({ open }) => {
    const controller = new AbortController();
    const waiting = offsetsOf(await open({ until: 'forever', signal: controller.signal }));
    setTimeout(() => controller.abort(), 20);
    await assert.rejects(waiting, failsWith('ABORTED'));
    const reader = await open({ until: 'forever' });
    const offsets: number[] = [];
    for await (const { offset } of reader) if (offsets.push(offset) === 3) void reader.close();
    assert.deepEqual(offsets, range(0, 3));
  }));

test('progress() returns the next offset and the high watermark', () =>
  withRecords(1, 4, async ({ open }) => {
    const reader = await open();
    assert.deepEqual(reader.progress(), [{ topic: 'orders', partition: 0, next: 0, highWatermark: -1, endOffset: -1 }]);
    await offsetsOf(reader);
    assert.deepEqual(reader.progress(), [
      { topic: 'orders', partition: 0, next: 12, highWatermark: 12, endOffset: 12 },
    ]);
  }));

test('a batch has the codec that it was compressed with', () =>
  withRecords(1, 5, async ({ open }) => {
    const codecs: number[] = [];
    for await (const each of (await open()).batches()) codecs.push(each.codec);
    assert.deepEqual(codecs, Object.values(CODECS));
  }));

test('rejects a reader without partitions', () =>
  withRecords(1, 1, async ({ open }) => {
    await assert.rejects(open({ partitions: [] }), failsWith('NOTHING_TO_READ'));
    await assert.rejects(open({ partitions: ['nowhere'] }), failsWith('UNKNOWN_TOPIC_OR_PARTITION'));
  }));
