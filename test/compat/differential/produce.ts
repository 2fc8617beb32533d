/** Produce, InitProducerId and DescribeProducers: which batches the brokers accept, and what they store. */
import { describeProducers } from '../../../src/common/protocol/apis/describe-producers.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { CODECS, type CodecName } from '../../../src/common/records/compression/codecs.ts';
import type { BrokerPair } from '../../harness/differential/broker-pair.ts';
import type { Scenarios } from '../../harness/differential/scenarios.ts';
import type { Body } from '../../harness/protocol/test-connection.ts';
import {
  batchOf,
  bytesOf,
  changed,
  compareFetch,
  compareProduce,
  compareRecords,
  FIELD,
  NEWEST_PRODUCE,
  NOW_MS,
  records,
  UNKNOWN_ID,
} from './requests.ts';

const CODEC_NAMES = Object.keys(CODECS) as CodecName[];
const DAY_MS = 86_400_000;
/** The timeout for requests that Kafka does not respond to. */
const NO_RESPONSE_TIMEOUT_MS = 2000;

async function everyVersion(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'produced', partitions: 2 }, { name: 'produced-twice', partitions: 2 });
  for (let version = 3; version <= NEWEST_PRODUCE; version++) {
    for (const acks of [-1, 1]) {
      await compareProduce(pair, `acks ${acks}`, { topic: 'produced', records: batchOf(3), version, acks });
    }
    await compareProduce(pair, 'acks 2', { topic: 'produced', records: batchOf(1), version, acks: 2 });
    await compareProduce(pair, 'acks -2', { topic: 'produced', records: batchOf(1), version, acks: -2 });
    await compareProduce(pair, 'no records', { topic: 'produced', records: Buffer.alloc(0), version });
    await compareProduce(pair, 'unknown partition', { topic: 'produced', partition: 9, records: batchOf(1), version });
    await compareProduce(pair, 'negative partition', {
      topic: 'produced',
      partition: -1,
      records: batchOf(1),
      version,
    });
    await compareProduce(pair, 'unknown topic', { topic: 'produced-none', records: batchOf(1), version });
    await compareProduce(pair, 'a transactional id', {
      topic: 'produced',
      records: batchOf(1),
      version,
      transactionalId: 'tx',
    });
    for (const name of CODEC_NAMES) {
      await compareProduce(pair, name, { topic: 'produced', records: batchOf(20, { codec: CODECS[name] }), version });
    }
  }
  await compareRecords(pair, 'all records', 'produced');
  const partitionData = (index: number) => ({ index, records: batchOf(1) });
  const threePartitions = { name: 'produced', partitionData: [partitionData(0), partitionData(1), partitionData(7)] };
  const body: Body = { transactionalId: null, acks: -1, timeoutMs: 1000 };
  await pair.compare('three partitions', produce, 9, { ...body, topicData: [threePartitions] });
  await pair.compare('the same partition twice', produce, 9, {
    ...body,
    topicData: [{ name: 'produced-twice', partitionData: [partitionData(0), partitionData(0)] }],
  });
  await pair.compare('the same topic twice', produce, 9, {
    ...body,
    topicData: [
      { name: 'produced-twice', partitionData: [partitionData(1)] },
      { name: 'produced-twice', partitionData: [partitionData(1)] },
    ],
  });
  await pair.compare('no topics', produce, 9, { ...body, topicData: [] });
  await pair.compare('unknown topic id', produce, 13, {
    ...body,
    topicData: [{ topicId: UNKNOWN_ID, partitionData: [partitionData(0)] }],
  });
  await pair.compare('no topic id', produce, 13, { ...body, topicData: [{ partitionData: [partitionData(0)] }] });
  await pair.compare('acks 2 and an unknown topic', produce, 9, {
    ...body,
    acks: 2,
    topicData: [{ name: 'x', partitionData: [partitionData(0)] }],
  });
  await compareRecords(pair, 'all records again', 'produced');
  await produceWithoutResponse(pair);
}

/** With acks=0 the broker does not respond. If there is an error, it closes the connection. */
async function produceWithoutResponse(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'silent' });
  const request = { topic: 'silent', records: batchOf(2), acks: 0 };
  await compareProduce(pair, 'acks 0', request, { timeoutMs: 150 });
  await compareProduce(pair, 'acks 0, invalid records', { ...request, records: Buffer.alloc(100) });
  await compareProduce(pair, 'acks 0, unknown topic', { ...request, topic: 'silent-none' });
  await compareRecords(pair, 'acks 0', 'silent');
  await compareProduce(pair, 'null records', { topic: 'silent', records: null }, { timeoutMs: NO_RESPONSE_TIMEOUT_MS });
  await compareProduce(
    pair,
    'acks 0, null records',
    { ...request, records: null },
    { timeoutMs: NO_RESPONSE_TIMEOUT_MS },
  );
}

/** Changes a copy of a batch and keeps its checksum. */
function changedWithOldChecksum(bytes: Buffer, change: (copy: Buffer) => void): Buffer {
  const copy = Buffer.from(bytes);
  change(copy);
  return copy;
}

/** Bytes that are not exactly one complete batch of the current format. */
function invalidBatches(): Readonly<Record<string, Buffer>> {
  const valid = batchOf(3);
  return {
    'two batches': Buffer.concat([valid, valid]),
    'trailing bytes': Buffer.concat([valid, Buffer.alloc(5)]),
    'trailing half batch': Buffer.concat([valid, valid.subarray(0, 70)]),
    'a batch without its last byte': valid.subarray(0, valid.length - 1),
    'only the header': valid.subarray(0, 61),
    'half a header': valid.subarray(0, 30),
    'twelve bytes': valid.subarray(0, 12),
    'a single byte': valid.subarray(0, 1),
    'only zero bytes': Buffer.alloc(100),
    'only 0xff bytes': Buffer.alloc(100, 0xff),
    'a wrong checksum': changedWithOldChecksum(valid, (copy) => copy.writeUInt32BE(1, FIELD.checksum)),
    'a changed bit in the records': changedWithOldChecksum(valid, (copy) =>
      copy.writeUInt8(copy.readUInt8(70) ^ 1, 70),
    ),
    'magic 3': changedWithOldChecksum(valid, (copy) => copy.writeInt8(3, FIELD.magic)),
    'magic -1': changedWithOldChecksum(valid, (copy) => copy.writeInt8(-1, FIELD.magic)),
    'magic 0': messageWithMagic(0),
    'magic 1': messageWithMagic(1),
    'magic 0 in a batch of magic 2': changedWithOldChecksum(valid, (copy) => copy.writeInt8(0, FIELD.magic)),
    'magic 1 in a batch of magic 2': changedWithOldChecksum(valid, (copy) => copy.writeInt8(1, FIELD.magic)),
    'a length of 0': changedWithOldChecksum(valid, (copy) => copy.writeInt32BE(0, FIELD.length)),
    'a negative length': changedWithOldChecksum(valid, (copy) => copy.writeInt32BE(-5, FIELD.length)),
    'a length of 13': changedWithOldChecksum(valid, (copy) => copy.writeInt32BE(13, FIELD.length)),
    'a length of 48': changedWithOldChecksum(valid, (copy) => copy.writeInt32BE(48, FIELD.length)),
    'a length beyond the end': changedWithOldChecksum(valid, (copy) => copy.writeInt32BE(copy.length, FIELD.length)),
    'base offset 7': changedWithOldChecksum(valid, (copy) => copy.writeBigInt64BE(7n, FIELD.baseOffset)),
    'a negative base offset': changedWithOldChecksum(valid, (copy) => copy.writeBigInt64BE(-7n, FIELD.baseOffset)),
    'leader epoch 9': changedWithOldChecksum(valid, (copy) => copy.writeInt32BE(9, FIELD.leaderEpoch)),
  };
}

/** Complete batches with a valid checksum and unusual headers. */
function unusualHeaders(): Readonly<Record<string, Buffer>> {
  const valid = batchOf(3);
  return {
    'record count 0': changed(valid, (copy) => copy.writeInt32BE(0, FIELD.recordCount)),
    'record count -1': changed(valid, (copy) => copy.writeInt32BE(-1, FIELD.recordCount)),
    'record count 2 instead of 3': changed(valid, (copy) => copy.writeInt32BE(2, FIELD.recordCount)),
    'record count 4 instead of 3': changed(valid, (copy) => copy.writeInt32BE(4, FIELD.recordCount)),
    'last offset delta 5': changed(valid, (copy) => copy.writeInt32BE(5, FIELD.lastOffsetDelta)),
    'last offset delta -1': changed(valid, (copy) => copy.writeInt32BE(-1, FIELD.lastOffsetDelta)),
    '1 of 3 records in the header': changed(
      changed(valid, (copy) => copy.writeInt32BE(0, FIELD.lastOffsetDelta)),
      (copy) => copy.writeInt32BE(1, FIELD.recordCount),
    ),
    'a control batch': changed(valid, (copy) => copy.writeInt16BE(0x20, FIELD.attributes)),
    'marked as LogAppendTime': changed(valid, (copy) => copy.writeInt16BE(0x08, FIELD.attributes)),
    'a transactional batch without a producer id': changed(valid, (copy) => copy.writeInt16BE(0x10, FIELD.attributes)),
    'attributes with a delete horizon': changed(valid, (copy) => copy.writeInt16BE(0x40, FIELD.attributes)),
    'attributes with an unused bit': changed(valid, (copy) => copy.writeInt16BE(0x80, FIELD.attributes)),
    'attributes with all high bits': changed(valid, (copy) => copy.writeInt16BE(-256, FIELD.attributes)),
    'unknown codec 5': changed(valid, (copy) => copy.writeInt16BE(5, FIELD.attributes)),
    'unknown codec 7': changed(valid, (copy) => copy.writeInt16BE(7, FIELD.attributes)),
    'uncompressed but marked as gzip': changed(valid, (copy) => copy.writeInt16BE(1, FIELD.attributes)),
    'uncompressed but marked as zstd': changed(valid, (copy) => copy.writeInt16BE(4, FIELD.attributes)),
    'producer id without a sequence number': batchOf(1, { producerId: 5, producerEpoch: 0, baseSequence: -1 }),
    'producer id without an epoch': batchOf(1, { producerId: 5, producerEpoch: -1, baseSequence: 0 }),
    'producer id -2': changed(valid, (copy) => copy.writeBigInt64BE(-2n, FIELD.producerId)),
    'producer epoch without an id': changed(valid, (copy) => copy.writeInt16BE(3, FIELD.producerEpoch)),
    'sequence number without a producer id': changed(valid, (copy) => copy.writeInt32BE(3, FIELD.baseSequence)),
    'max timestamp too low': changed(valid, (copy) => copy.writeBigInt64BE(5n, FIELD.maxTimestamp)),
    'max timestamp -1': changed(valid, (copy) => copy.writeBigInt64BE(-1n, FIELD.maxTimestamp)),
    'no timestamps': buildBatch({ records: records(2).map((record) => ({ ...record, timestamp: -1 })) }),
    'timestamp 0': buildBatch({ records: records(2, 0, 0) }),
    'a negative timestamp': buildBatch({ records: records(2, 0, -1000) }),
  };
}

async function unusualBatches(pair: BrokerPair): Promise<void> {
  const cases = { ...invalidBatches(), ...unusualHeaders() };
  // Each batch gets its own partition. If only one broker accepts a batch, the offsets of the others stay equal.
  await pair.createTopics({ name: 'unusual', partitions: Object.keys(cases).length });
  for (const [partition, [description, bytes]] of Object.entries(cases).entries()) {
    await compareProduce(pair, description, { topic: 'unusual', partition, records: bytes });
    await compareProduce(pair, description, { topic: 'unusual', partition, records: bytes, version: 7 });
    await compareFetch(pair, `${description}, read back`, { partitions: [{ topic: 'unusual', partition }] });
  }
}

function withChecksum(bytes: Buffer, crc: number): Buffer {
  bytes.writeUInt32BE(crc, FIELD.checksum);
  return bytes;
}

/** A message in the old format with magic 0 or 1. Its checksum is invalid, but brokers check the magic first. */
function messageWithMagic(magic: number): Buffer {
  const value = Buffer.from('old');
  const size = magic === 0 ? 14 + value.length : 22 + value.length;
  const bytes = Buffer.alloc(12 + size);
  bytes.writeInt32BE(size, FIELD.length);
  bytes.writeInt8(magic, FIELD.magic);
  let at = magic === 0 ? 18 : 26;
  at = bytes.writeInt32BE(-1, at);
  at = bytes.writeInt32BE(value.length, at);
  value.copy(bytes, at);
  return bytes;
}

async function topicConfigs(pair: BrokerPair): Promise<void> {
  await pair.createTopics(
    { name: 'limit-none' },
    { name: 'limit-size', configs: { 'max.message.bytes': '500' } },
    { name: 'limit-compact', configs: { 'cleanup.policy': 'compact' } },
    { name: 'limit-both', configs: { 'cleanup.policy': 'compact,delete' } },
    {
      name: 'limit-time',
      configs: { 'message.timestamp.before.max.ms': `${DAY_MS}`, 'message.timestamp.after.max.ms': '60000' },
    },
    { name: 'limit-segment', configs: { 'segment.bytes': '1048576', 'max.message.bytes': '5000000' } },
  );
  const batchWithValue = (bytes: number): Buffer =>
    buildBatch({ records: [{ key: null, value: Buffer.alloc(bytes, 'x'), timestamp: NOW_MS }] });
  for (const bytes of [400, 425, 426, 427, 428, 429, 430, 431, 432, 433, 434, 500, 5000]) {
    await compareProduce(pair, `${batchWithValue(bytes).length} bytes, limit 500`, {
      topic: 'limit-size',
      records: batchWithValue(bytes),
    });
  }
  await compareProduce(pair, 'larger than a segment', { topic: 'limit-segment', records: batchWithValue(1_500_000) });
  await compareProduce(pair, 'larger than the default', { topic: 'limit-none', records: batchWithValue(1_100_000) });
  await compareProduce(pair, 'too large, invalid checksum', {
    topic: 'limit-size',
    records: withChecksum(batchWithValue(900), 1),
  });
  await recordSizes(pair);
  await keysInCompactedTopics(pair);
  await timestampLimits(pair);
}

/** The limit for single records applies only to compressed batches. */
async function recordSizes(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'limit-record', configs: { 'max.decompressed.message.bytes': '1000' } });
  for (const name of CODEC_NAMES) {
    for (const bytes of [985, 990, 991, 992, 993, 994, 995, 2000]) {
      const records = [5, bytes].map((size) => ({ key: null, value: Buffer.alloc(size, 'x'), timestamp: NOW_MS }));
      await compareProduce(pair, `a record of ${bytes} bytes, limit 1000, ${name}`, {
        topic: 'limit-record',
        records: buildBatch({ codec: CODECS[name], records }),
      });
    }
  }
}

async function keysInCompactedTopics(pair: BrokerPair): Promise<void> {
  const keyless = [{ key: null, value: bytesOf('v'), timestamp: NOW_MS }];
  for (const topic of ['limit-compact', 'limit-both']) {
    for (const name of CODEC_NAMES) {
      const codec = CODECS[name];
      await compareProduce(pair, `no key, ${name}`, {
        topic,
        records: buildBatch({ codec, records: [...records(1), ...keyless, ...records(1), ...keyless] }),
      });
      await compareProduce(pair, `keys, ${name}`, {
        topic,
        records: buildBatch({ codec, records: [...records(2), { key: bytesOf('k'), value: null, timestamp: NOW_MS }] }),
      });
      await compareProduce(pair, `an empty key, ${name}`, {
        topic,
        records: buildBatch({ codec, records: [{ key: bytesOf(''), value: null, timestamp: NOW_MS }] }),
      });
    }
    await compareProduce(pair, 'invalid gzip data', {
      topic,
      records: changed(batchOf(2), (copy) => copy.writeInt16BE(1, FIELD.attributes)),
    });
    await compareRecords(pair, topic, topic);
  }
}

async function timestampLimits(pair: BrokerPair): Promise<void> {
  const times: Record<string, readonly number[]> = {
    now: [NOW_MS],
    'too old': [NOW_MS - 2 * DAY_MS],
    'too new': [NOW_MS + 120_000],
    'one too old': [NOW_MS, NOW_MS - 2 * DAY_MS, NOW_MS],
    'one too new': [NOW_MS, NOW_MS, NOW_MS + 120_000],
    'old and new': [NOW_MS - 2 * DAY_MS, NOW_MS + 120_000],
    'no timestamp': [-1],
    'some without timestamps': [-1, NOW_MS],
    'timestamp 0': [0],
    'close to both limits': [NOW_MS - DAY_MS + 30_000, NOW_MS + 30_000],
  };
  for (const [description, timestamps] of Object.entries(times)) {
    const batch = timestamps.map((timestamp) => ({ key: null, value: bytesOf('v'), timestamp }));
    for (const name of ['none', 'gzip'] as const) {
      await compareProduce(pair, `${description}, ${name}`, {
        topic: 'limit-time',
        records: buildBatch({ codec: CODECS[name], records: batch }),
      });
      await compareProduce(pair, `${description}, ${name}, default limits`, {
        topic: 'limit-none',
        records: buildBatch({ codec: CODECS[name], records: batch }),
      });
    }
  }
  const futureBatch = buildBatch({ records: [{ key: null, value: null, timestamp: NOW_MS + 2 * DAY_MS }] });
  await compareProduce(pair, 'two days ahead, default limits', { topic: 'limit-none', records: futureBatch });
  await compareRecords(pair, 'timestamp limits', 'limit-time');
}

async function sequences(pair: BrokerPair): Promise<void> {
  await pair.createTopics({ name: 'sequenced' }, { name: 'sequenced-wrap' });
  const compare = (
    description: string,
    producerId: number,
    producerEpoch: number,
    baseSequence: number,
    count = 2,
    topic = 'sequenced',
  ) =>
    compareProduce(pair, description, { topic, records: batchOf(count, { producerId, producerEpoch, baseSequence }) });
  await compare('first batch', 1000, 0, 0);
  await compare('second batch', 1000, 0, 2);
  await compare('duplicate of the second', 1000, 0, 2);
  await compare('duplicate of the first', 1000, 0, 0);
  await compare('a part of the first batch', 1000, 0, 0, 1);
  await compare('gap', 1000, 0, 9);
  await compare('an old sequence number that starts no batch', 1000, 0, 1);
  for (const sequence of [4, 6, 8, 10]) await compare('next batch', 1000, 0, sequence);
  await compare('duplicate of the fifth last batch', 1000, 0, 2);
  await compare('duplicate of the sixth last batch', 1000, 0, 0);
  await compare('new epoch, sequence number above 0', 1000, 1, 12);
  await compare('new epoch', 1000, 1, 0);
  await compare('old epoch', 1000, 0, 12);
  await compare('duplicate of the old epoch', 1000, 0, 10);
  await compare('a skipped epoch', 1000, 5, 0);
  await compare('unknown producer, sequence number 7', 1001, 0, 7);
  await compare('next batch of the same producer', 1001, 0, 9);
  await compare('unknown producer, epoch 3', 1002, 3, 0);
  await compare('before the largest sequence number', 1003, 0, 2 ** 31 - 3, 2, 'sequenced-wrap');
  await compare('across the largest sequence number', 1003, 0, 2 ** 31 - 1, 3, 'sequenced-wrap');
  await compare('duplicate across the largest sequence number', 1003, 0, 2 ** 31 - 1, 3, 'sequenced-wrap');
  await compare('after the largest sequence number', 1003, 0, 2, 2, 'sequenced-wrap');
  await compare('sequence number 0 again', 1003, 0, 0, 2, 'sequenced-wrap');
  await compareProduce(pair, 'a transactional batch', {
    topic: 'sequenced',
    records: batchOf(1, { producerId: 1004, producerEpoch: 0, baseSequence: 0, transactional: true }),
  });
  await compareProduce(pair, 'transactional batch in a transaction', {
    topic: 'sequenced',
    transactionalId: 'tx',
    records: batchOf(1, { producerId: 1004, producerEpoch: 0, baseSequence: 0, transactional: true }),
  });
  await compareProduce(pair, 'an idempotent batch with a transactional id', {
    topic: 'sequenced',
    transactionalId: 'tx',
    records: batchOf(1, { producerId: 1005, producerEpoch: 0, baseSequence: 0 }),
  });
  await compareRecords(pair, 'sequenced', 'sequenced');
  await compareRecords(pair, 'sequence numbers after the largest', 'sequenced-wrap');
  const describe = (description: string, name: string, partitionIndexes: readonly number[]) =>
    pair.compare(description, describeProducers, 0, { topics: [{ name, partitionIndexes }] });
  await describe('producers', 'sequenced', [0]);
  await describe('producers', 'sequenced-wrap', [0]);
  await describe('unknown partition', 'sequenced', [0, 5, -1]);
  await describe('unknown topic', 'sequenced-none', [0]);
  await describe('invalid topic', 'a b', [0]);
  await describe('no partition', 'sequenced', []);
}

async function producerIds(pair: BrokerPair): Promise<void> {
  const select = ({ producerId, ...rest }: Body): unknown => ({
    ...rest,
    id: Number(producerId) >= 0 ? '<producer id>' : producerId,
  });
  const body: Body = { transactionalId: null, transactionTimeoutMs: 60_000 };
  await pair.waitUntil(initProducerId, 4, body, ({ errorCode }) => errorCode === 0);
  await pair.compareAllVersions('without a transactional id', initProducerId, body, { select });
  await pair.compareAllVersions('timeout 0', initProducerId, { ...body, transactionTimeoutMs: 0 }, { select });
  await pair.compareAllVersions(
    'a negative timeout',
    initProducerId,
    { ...body, transactionTimeoutMs: -1 },
    { select },
  );
  await pair.compareAllVersions(
    'an empty transactional id',
    initProducerId,
    { ...body, transactionalId: '' },
    { select },
  );
  await pair.compareAllVersions(
    'with a transactional id',
    initProducerId,
    { ...body, transactionalId: 'tx' },
    { select },
  );
  for (const [producerId, producerEpoch] of [
    [5, -1],
    [-1, 5],
    [5, 3],
    [5, 32767],
    [-2, -2],
    [-2, 0],
    [0, 0],
    [-1, -2],
  ]) {
    const more = { producerId, producerEpoch };
    await pair.compareAllVersions(
      `id ${producerId} and epoch ${producerEpoch}`,
      initProducerId,
      { ...body, ...more },
      { select, from: 3 },
    );
    await pair.compare(
      `id ${producerId} and epoch ${producerEpoch}, with a transactional id`,
      initProducerId,
      5,
      { ...body, transactionalId: 'tx', ...more },
      { select },
    );
  }
}

async function appendTime(pair: BrokerPair): Promise<void> {
  const configs = { 'message.timestamp.type': 'LogAppendTime' };
  await pair.createTopics(
    { name: 'stamped', configs },
    { name: 'stamped-compact', configs: { ...configs, 'cleanup.policy': 'compact' } },
  );
  for (const topic of ['stamped', 'stamped-compact']) {
    for (const name of CODEC_NAMES)
      await compareProduce(pair, name, { topic, records: batchOf(3, { codec: CODECS[name] }) });
    await compareProduce(pair, 'an old version', { topic, records: batchOf(1), version: 3 });
    await compareProduce(pair, 'old records', { topic, records: buildBatch({ records: records(2, 0, 1000) }) });
    await compareProduce(pair, 'records of the future', {
      topic,
      records: buildBatch({ records: records(2, 0, NOW_MS + 9 * DAY_MS) }),
    });
    await compareProduce(pair, 'records without timestamps', {
      topic,
      records: buildBatch({ records: records(1).map((record) => ({ ...record, timestamp: -1 })) }),
    });
    await compareProduce(pair, 'marked as LogAppendTime', {
      topic,
      records: changed(batchOf(1), (copy) => copy.writeInt16BE(0x08, FIELD.attributes)),
    });
    await compareProduce(pair, 'idempotent', {
      topic,
      records: batchOf(1, { producerId: 70, producerEpoch: 0, baseSequence: 0 }),
    });
    await compareProduce(pair, 'duplicate', {
      topic,
      records: batchOf(1, { producerId: 70, producerEpoch: 0, baseSequence: 0 }),
    });
    await compareRecords(pair, topic, topic, { batches: 'contents' });
  }
}

async function topicCompression(pair: BrokerPair): Promise<void> {
  const types = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'];
  await pair.createTopics(
    ...types.map((type) => ({ name: `codec-${type}`, configs: { 'compression.type': type } })),
    { name: 'codec-stamped', configs: { 'compression.type': 'gzip', 'message.timestamp.type': 'LogAppendTime' } },
    { name: 'codec-small', configs: { 'compression.type': 'uncompressed', 'max.message.bytes': '1000' } },
    { name: 'codec-compact', configs: { 'compression.type': 'lz4', 'cleanup.policy': 'compact' } },
  );
  for (const topic of [...types.map((type) => `codec-${type}`), 'codec-stamped', 'codec-compact']) {
    for (const name of CODEC_NAMES) {
      const codec = CODECS[name];
      await compareProduce(pair, name, { topic, records: batchOf(10, { codec }) });
      const headers = [
        { key: 'h', value: bytesOf('1') },
        { key: '', value: null },
      ];
      const record = { key: bytesOf('k'), value: null, timestamp: NOW_MS, headers };
      await compareProduce(pair, `${name}, headers`, { topic, records: buildBatch({ codec, records: [record] }) });
      await compareProduce(pair, `${name}, idempotent`, {
        topic,
        records: batchOf(2, { codec, producerId: 80 + codec, producerEpoch: 0, baseSequence: 0 }),
      });
      await compareProduce(pair, `${name}, decreasing timestamps`, {
        topic,
        records: buildBatch({
          codec,
          records: [5, 3, 4].map((ageMs) => ({ key: bytesOf('k'), value: null, timestamp: NOW_MS - ageMs })),
        }),
      });
    }
    if (topic !== 'codec-gzip' && topic !== 'codec-stamped') {
      const invalidGzip = changed(batchOf(2), (copy) => copy.writeInt16BE(1, FIELD.attributes));
      await compareProduce(pair, 'invalid gzip data', { topic, records: invalidGzip });
    }
    await compareProduce(pair, 'zstd with an old version', {
      topic,
      records: batchOf(2, { codec: CODECS.zstd }),
      version: 6,
    });
    await compareRecords(pair, topic, topic, { batches: 'contents' });
  }
  for (const [count, topic] of [
    [2, 'codec-fewer'],
    [4, 'codec-more'],
  ] as const) {
    const batch = changed(batchOf(3), (copy) => {
      copy.writeInt32BE(count, FIELD.recordCount);
      copy.writeInt32BE(count - 1, FIELD.lastOffsetDelta);
    });
    await pair.createTopics({ name: topic, configs: { 'compression.type': 'lz4' } });
    await compareProduce(pair, `${count} of 3 records in the header`, { topic, records: batch });
  }
  const large = buildBatch({
    codec: CODECS.gzip,
    records: [{ key: null, value: Buffer.alloc(5000, 'x'), timestamp: NOW_MS }],
  });
  await compareProduce(pair, 'too large after decompression', { topic: 'codec-small', records: large });
  await compareRecords(pair, 'too large after decompression', 'codec-small', { batches: 'contents' });
}

export const produceScenarios: Scenarios = {
  'Produce in every version': everyVersion,
  'Produce with invalid and unusual batches': unusualBatches,
  'Produce with the limits of topic configs': topicConfigs,
  'Produce with sequence numbers, and DescribeProducers': sequences,
  InitProducerId: producerIds,
  'Produce to topics with LogAppendTime': appendTime,
  'Produce to topics with a compression type': topicCompression,
};
