import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CODECS } from '../../../common/records/compression/codecs.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { internalTopicSettings } from '../../config/system-topics.ts';
import { resolveTopicConfig } from '../../config/topic-config.ts';
import { defaultLogConfig } from './log-config.ts';
import { topicLogConfig } from './topic-log-config.ts';

function configOf(topic: string, configs: Record<string, string> = {}, overrides: Record<string, string> = {}) {
  const broker = loadBrokerConfig({ overrides });
  const own = new Map(Object.entries({ ...internalTopicSettings(topic, broker)?.configs, ...configs }));
  return topicLogConfig(topic, resolveTopicConfig(broker, own));
}

test('only the topics that brokers replay are compacted eagerly', () => {
  assert.equal(configOf('__consumer_offsets').eagerCompaction, true);
  assert.equal(configOf('__transaction_state').eagerCompaction, true);
  assert.equal(configOf('_schemas').eagerCompaction, true);
  assert.equal(configOf('orders', { 'cleanup.policy': 'compact' }).eagerCompaction, undefined);
});

test('explicit settings of an internal topic are honored', () => {
  const topic = '__consumer_offsets';
  const smaller = configOf(topic, { 'segment.ms': '1000' }, { 'offsets.topic.segment.bytes': '1048576' });
  assert.deepEqual([smaller.segmentBytes, smaller.segmentMs], [1_048_576, 1000]);
  assert.equal(smaller.eagerCompaction, true);
  assert.equal(configOf(topic, {}, { 'offsets.topic.segment.bytes': '209715200' }).eagerCompaction, false);
  assert.equal(configOf(topic, { 'segment.ms': '2592000000' }).eagerCompaction, false);
});

function assertIncludes(actual: object, expected: object): void {
  assert.deepEqual(actual, { ...actual, ...expected });
}

test("a topic's configs become the options of its log", () => {
  for (const [configs, expected] of [
    [{}, { ...defaultLogConfig, flushMessages: 1, tier: undefined, queue: undefined, attachment: undefined }],
    [{ 'cleanup.policy': 'compact' }, { compactPolicy: true, deletePolicy: false }],
    [{ 'max.decompressed.message.bytes': '5000' }, { maxRecordBytes: 5000 }],
    [{ 'compression.type': 'uncompressed' }, { compression: { codec: CODECS.none } }],
    [{ 'compression.type': 'snappy' }, { compression: { codec: CODECS.snappy } }],
    ...['gzip', 'lz4', 'zstd'].map((type) => [
      { 'compression.type': type, [`compression.${type}.level`]: '2' },
      { compression: { codec: CODECS[type], level: 2 } },
    ]),
  ])
    assertIncludes(configOf('orders', configs), expected);
  assert.equal(
    configOf('jobs', { 'sluice.queue.enable': 'true', 'sluice.queue.max.jobs': '5000' }).queue.maxJobs,
    5000,
  );
  const attachment = { url: 'file:///a', topic: 't', topicId: 'a'.repeat(22), partitions: [[0, 1, 0]] };
  assertIncludes(configOf('old', { 'sluice.attachment': JSON.stringify(attachment) }), { attachment });
});

test("the broker's cleanup policy does not compact a topic whose features forbid it", () => {
  for (const feature of ['sluice.queue.enable', 'sluice.delayed.delivery.enable', 'remote.storage.enable'])
    assert.equal(configOf('orders', { [feature]: 'true' }, { 'log.cleanup.policy': 'compact' }).compactPolicy, false);
});

test('local retention never exceeds total retention, and a copy lag of -1 follows it', () => {
  for (const [local, total, expected] of [
    [-2, 9, 9],
    [-2, -1, -1],
    [-1, 9, 9],
    [10, 0, 0],
    [1, 9, 1],
    [5, -1, 5],
  ]) {
    const retention = { 'local.retention.ms': `${local}`, 'retention.ms': `${total}` };
    const lag = { 'remote.copy.lag.ms': '-1', 'remote.copy.lag.bytes': '7' };
    const { tier } = configOf('orders', { 'remote.storage.enable': 'true', ...retention, ...lag });
    assertIncludes(tier, { localRetentionMs: expected, copyLagMs: expected, copyLagBytes: 7 });
  }
});

test('retention overrides do not apply to internal topics, nor message size overrides to coordinator topics', () => {
  const limits = { 'retention.ms': '5', 'retention.bytes': '5', 'max.message.bytes': '5' };
  const kept = { retentionMs: -1, retentionBytes: -1 };
  const unlimited = { ...kept, maxMessageBytes: 1_048_588, timestampBeforeMaxMs: -1, timestampAfterMaxMs: -1 };
  assertIncludes(configOf('__consumer_offsets', limits), { ...unlimited, compactPolicy: true, deletePolicy: false });
  assertIncludes(configOf('__share_group_state', limits), { ...unlimited, compactPolicy: false, deletePolicy: true });
  assertIncludes(configOf('_schemas', limits), { ...kept, maxMessageBytes: 5 });
});

test('eager compaction is disabled only if a topic-level config raises the segment limits', () => {
  const raised = { 'log.roll.ms': '2592000000', 'log.segment.bytes': '2000000000' };
  assert.ok(configOf('_schemas', {}, raised).eagerCompaction);
  assert.ok(configOf('_schemas', { 'segment.ms': `${defaultLogConfig.segmentMs}` }).eagerCompaction);
});
