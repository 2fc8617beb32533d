/** The broker rejects corrupt or oversized record batches, decompression bombs and invalid topic names. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { BATCH_HEADER_BYTES, batchBytes } from '../../../src/common/records/batch.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { CODECS, compress, MAX_UNCOMPRESSED_BYTES } from '../../../src/common/records/compression/codecs.ts';
import { crc32c } from '../../../src/common/records/crc32c.ts';
import { readRecords } from '../../../src/common/records/reader.ts';
import { batchOf, fetchFrom, produceTo, readAll } from '../../harness/protocol/partition-io.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { type InProcessNode, isResponding, makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

let broker: InProcessNode;
let connection: TestConnection;

before(async () => {
  broker = await startTestBroker();
  connection = broker.connect();
});

after(async () => {
  connection.close();
  await broker.close();
});

/** A batch with a valid header and checksum whose compressed records are the given bytes. */
function batchWithPayload(payload: Buffer, codec: number): Buffer {
  const header = batchOf(['x']).subarray(0, BATCH_HEADER_BYTES);
  const bytes = Buffer.concat([header, payload]);
  bytes.writeInt32BE(bytes.length - 12, 8);
  bytes.writeInt16BE(codec, 21);
  bytes.writeUInt32BE(crc32c(bytes, 21, bytes.length), 17);
  return bytes;
}

test('a decompression bomb is rejected, with bounded memory usage', async () => {
  await makeTopic(connection, 'bomb');
  await makeTopic(connection, 'bomb-compact', { configs: { 'cleanup.policy': 'compact' } });
  await makeTopic(connection, 'bomb-codec', { configs: { 'compression.type': 'lz4' } });
  const zeros = Buffer.alloc(32 * 2 ** 20);
  // Both formats allow concatenated parts: 16 parts of 32 MiB decompress to 512 MiB.
  const bombs = [CODECS.zstd, CODECS.gzip].map((codec) => {
    const part = compress(codec, zeros);
    return batchWithPayload(Buffer.concat(Array.from({ length: 16 }, () => part)), codec);
  });
  for (const topic of ['bomb', 'bomb-compact', 'bomb-codec']) {
    for (const bomb of bombs) {
      assert.ok(bomb.length < 1_000_000, `the compressed bomb has ${bomb.length} bytes`);
      // Measured for each request, because the garbage of several ones adds up until V8 chooses to collect it.
      const memoryBefore = process.memoryUsage().rss;
      const before = process.cpuUsage();
      const { errorCode } = await produceTo(connection, { topic }, bomb);
      assert.equal(errorCode, ErrorCode.INVALID_RECORD);
      const { user, system } = process.cpuUsage(before);
      assert.ok(user + system < 3e6, `rejecting the batch took ${(user + system) / 1e6} s of CPU time`);
      const growth = process.memoryUsage().rss - memoryBefore;
      // zlib holds its chunks and their concatenation, so twice the limit is normal.
      assert.ok(growth < 3 * MAX_UNCOMPRESSED_BYTES, `memory grew by ${Math.round(growth / 2 ** 20)} MiB`);
    }
    assert.equal((await fetchFrom(connection, { topic }, 0)).highWatermark, 0, 'nothing is appended');
  }
  assert.ok(await isResponding(connection));
});

test('by default, a batch whose records contradict its valid header is rejected', async () => {
  const target = { topic: 'validated' };
  await makeTopic(connection, target.topic);
  const two = batchOf(['a', 'b']).subarray(BATCH_HEADER_BYTES);
  const one = batchOf(['a']).subarray(BATCH_HEADER_BYTES);
  for (const malformed of [
    batchWithPayload(Buffer.from('no gzip at all'), CODECS.gzip),
    batchWithPayload(compress(CODECS.gzip, one).subarray(0, 15), CODECS.gzip),
    batchWithPayload(one.subarray(0, -1), CODECS.none),
    batchWithPayload(two, CODECS.none),
    batchWithPayload(compress(CODECS.lz4, two), CODECS.lz4),
  ]) {
    assert.equal((await produceTo(connection, target, malformed)).errorCode, ErrorCode.INVALID_RECORD);
  }
  assert.equal((await produceTo(connection, target, batchOf(['a']))).baseOffset, 0);
});

test('records with wrong offset deltas are renumbered, and a retry is still recognized', async () => {
  const record = (value: string, offsetDelta: number) => ({
    key: Buffer.from('k'),
    value: Buffer.from(value),
    timestamp: Date.now(),
    offsetDelta,
  });
  const topics = {
    renumbered: {},
    'renumbered-compact': { 'cleanup.policy': 'compact' },
    'renumbered-lz4': { 'compression.type': 'lz4' },
  };
  for (const [topic, configs] of Object.entries(topics)) {
    await makeTopic(connection, topic, { configs });
    const expected = [];
    for (const codec of Object.values(CODECS)) {
      const producer = { producerId: 1, producerEpoch: 0, baseSequence: expected.length };
      const sent = buildBatch({ records: [record('a', 3), record('b', 900)], lastOffsetDelta: 1, codec, ...producer });
      for (let attempt = 0; attempt < 2; attempt++)
        assert.equal((await produceTo(connection, { topic }, sent)).baseOffset, expected.length);
      expected.push(`${expected.length}:a`, `${expected.length + 1}:b`);
    }
    const { records } = await fetchFrom(connection, { topic }, 0);
    const stored = [];
    for (let at = 0; at < records.length; at += batchBytes(records, at))
      for (const { offset, value } of readRecords(records, at)) stored.push(`${offset}:${value}`);
    assert.deepEqual(stored, expected);
  }
});

test('ListOffsets by timestamp and fetches succeed even if a batch cannot be decompressed', async () => {
  await makeTopic(connection, 'unreadable', { configs: { 'sluice.record.validation.enable': 'false' } });
  const target = { topic: 'unreadable' };
  await produceTo(connection, target, batchOf(['a']));
  const garbage = batchWithPayload(Buffer.from('no gzip at all'), CODECS.gzip);
  assert.equal((await produceTo(connection, target, garbage)).errorCode, ErrorCode.NONE, 'the checksum is valid');
  await produceTo(connection, target, batchOf(['c']));
  for (const timestamp of [-3, Date.now() - 500, Date.now() + 60_000]) {
    const partitions = [{ partitionIndex: 0, timestamp }];
    const result = await connection.send(listOffsets, 7, {
      replicaId: -1,
      topics: [{ name: 'unreadable', partitions }],
    });
    assert.equal(result.kind, 'response', `timestamp ${timestamp}`);
  }
  const { errorCode, highWatermark } = await fetchFrom(connection, target, 1);
  assert.deepEqual({ errorCode, highWatermark }, { errorCode: 0, highWatermark: 3 });
});

test('batches larger than max.message.bytes or segment.bytes are rejected', async () => {
  await makeTopic(connection, 'small', { configs: { 'max.message.bytes': '1000' } });
  await makeTopic(connection, 'segment', { configs: { 'segment.bytes': '1048576', 'max.message.bytes': '3000000' } });
  const large = (bytes: number): Buffer => batchOf(['x'.repeat(bytes)]);
  assert.equal((await produceTo(connection, { topic: 'small' }, large(1000))).errorCode, ErrorCode.MESSAGE_TOO_LARGE);
  assert.equal(
    (await produceTo(connection, { topic: 'segment' }, large(1_100_000))).errorCode,
    ErrorCode.RECORD_LIST_TOO_LARGE,
  );
  assert.equal((await produceTo(connection, { topic: 'small' }, large(100))).baseOffset, 0);
  assert.deepEqual(await readAll(connection, { topic: 'segment' }), []);
});

test('topics cannot have names that are invalid as a directory or collide with another topic', async () => {
  const names = ['../up', '..', '.', 'a/b', 'a\\b', 'a\0b', '', 'x'.repeat(250), '__cluster_metadata', 'a b', 'ä'];
  for (const name of names) {
    const topics = [{ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }];
    const { topics: results } = await connection.request(createTopics, 7, { topics, timeoutMs: 30_000 });
    const [{ errorCode }] = results as [{ errorCode: number }];
    assert.ok(
      [ErrorCode.INVALID_TOPIC_EXCEPTION, ErrorCode.INVALID_REQUEST].includes(errorCode as 17 | 42),
      JSON.stringify(name),
    );
  }
  await makeTopic(connection, 'with.dots');
  await assert.rejects(makeTopic(connection, 'with_dots'), /collides/);
});
