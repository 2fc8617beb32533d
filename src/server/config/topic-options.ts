/**
 * All topic configs (Kafka's TopicConfig and LogConfig), and the broker options that supply their defaults. The
 * defaults declared here apply only if there is no such option.
 */
import { parseAttachment } from './attachment.ts';
import type { BrokerOptionName } from './broker-options.ts';
import { bool, double, int, LONG_MAX, list, long, type Option, string, type ValueOf } from './option.ts';
import { logOptions, MAX_RECORD_BYTES } from './options/log.ts';

/** Pairs of partition and broker, or `*` for all. */
const throttledReplicas = {
  accepts: (text: string) => text.trim() === '*' || /^(\d+:\d+)?(\s*,\s*(\d+:\d+)?)*$/.test(text.trim()),
  allowed: '* or a list of partition:broker',
};

const STRATEGIES = ['TopicNameStrategy', 'RecordNameStrategy', 'TopicRecordNameStrategy'];
const STRATEGY_PACKAGE = 'io.confluent.kafka.serializers.subject.';

const nameStrategy = (field: string) =>
  string(
    {
      default: `${STRATEGY_PACKAGE}TopicNameStrategy`,
      check: {
        accepts: (text) => STRATEGIES.some((name) => text === name || text === STRATEGY_PACKAGE + name),
        allowed: `one of ${STRATEGIES.join(', ')}, optionally qualified with Confluent's Java package name`,
      },
    },
    `Naming strategy that determines the subject under which a record's ${field} schema must be registered.`,
  );

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;

export const topicOptions = {
  'cleanup.policy': list(
    { default: 'delete', allowed: ['compact', 'delete'], mayBeEmpty: true },
    'Cleanup policy for old log segments: delete, compact or both. An empty list disables cleanup.',
  ),
  'compression.type': string(
    { default: 'producer', allowed: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'] },
    'Compression codec for stored batches. The value `producer` retains the codec that the producer used.',
  ),
  'compression.gzip.level': int(
    { default: -1, check: logOptions['compression.gzip.level'].check! },
    'Compression level used when the broker compresses with gzip.',
  ),
  'compression.lz4.level': int(
    { default: 9, min: 1, max: 17 },
    'Compression level used when the broker compresses with lz4.',
  ),
  'compression.zstd.level': int(
    { default: 3, min: -131072, max: 22 },
    'Compression level used when the broker compresses with zstd.',
  ),
  'confluent.key.schema.validation': bool(
    { default: false },
    'Whether each record key must reference a registered schema, through either a prefix or a record header.',
  ),
  'confluent.key.subject.name.strategy': nameStrategy('key'),
  'confluent.value.schema.validation': bool(
    { default: false },
    'Whether each record value must reference a registered schema, through either a prefix or a record header.',
  ),
  'confluent.value.subject.name.strategy': nameStrategy('value'),
  'delete.retention.ms': long({ default: DAY_MS, min: 0 }, 'How long tombstones are retained in a compacted log.'),
  'errors.deadletterqueue.group.enable': bool(
    { default: false },
    'Whether share groups can use this topic as a dead-letter queue.',
  ),
  'file.delete.delay.ms': long(
    { default: 60000, min: 0 },
    "How long to wait before removing a deleted segment's file from disk.",
  ),
  'flush.messages': long(
    { default: 1, min: 1 },
    'Number of records written to a log before an fsync is forced. With 1, writes are acknowledged only after an fsync.',
  ),
  'flush.ms': long({ default: LONG_MAX, min: 0 }, 'Maximum time before a record is flushed to disk with fsync.'),
  'follower.replication.throttled.replicas': list(
    { default: '', mayBeEmpty: true, check: throttledReplicas },
    'Followers that follower.replication.throttled.rate applies to, as partition:broker, or * for all.',
  ),
  'index.interval.bytes': int(
    { default: 4096, min: 0 },
    'Number of bytes of record data between offset index entries.',
  ),
  'internal.segment.bytes': int({ default: null, min: 1, internal: true }, 'segment.bytes without its minimum.'),
  'leader.replication.throttled.replicas': list(
    { default: '', mayBeEmpty: true, check: throttledReplicas },
    'Leaders that leader.replication.throttled.rate applies to, as partition:broker, or * for all.',
  ),
  'local.retention.bytes': long(
    { default: -2, min: -2 },
    'Maximum number of bytes that a tiered partition retains on local disk. Set to -2 to use retention.bytes.',
  ),
  'local.retention.ms': long(
    { default: -2, min: -2 },
    'How long segments that have been uploaded to tiered storage are retained on local disk. Set to -2 to use retention.ms.',
  ),
  'max.compaction.lag.ms': long(
    { default: LONG_MAX, min: 1 },
    'Maximum age of a record before it is compacted, even if its partition receives no further records.',
  ),
  'max.decompressed.message.bytes': int(
    { default: MAX_RECORD_BYTES, min: 1, max: MAX_RECORD_BYTES },
    'Maximum uncompressed size of a record in a compressed batch.',
  ),
  'max.message.bytes': int({ default: MIB + 12, min: 0 }, 'Maximum size of a record batch.'),
  'message.timestamp.after.max.ms': long(
    { default: 3600000, min: 0 },
    "How far a record's timestamp may be ahead of the broker's clock.",
  ),
  'message.timestamp.before.max.ms': long(
    { default: LONG_MAX, min: 0 },
    "How far a record's timestamp may be behind the broker's clock.",
  ),
  'message.timestamp.type': string(
    { default: 'CreateTime', allowed: ['CreateTime', 'LogAppendTime'] },
    'Whether record timestamps are set by the producer (CreateTime) or the broker (LogAppendTime).',
  ),
  'min.cleanable.dirty.ratio': double(
    { default: 0.5, min: 0, max: 1 },
    'Minimum fraction of a log that must be uncompacted (dirty) for the log to be eligible for compaction.',
  ),
  'min.compaction.lag.ms': long({ default: 0, min: 0 }, 'Minimum age of a record before it is compacted.'),
  'min.insync.replicas': int(
    { default: 1, min: 1 },
    'Minimum number of in-sync replicas required for a write with acks=all to succeed. Unless the brokers set it, it is 2 for a partition with three or more replicas, and otherwise 1.',
  ),
  preallocate: bool(
    { default: false, effect: logOptions['log.preallocate'].effect },
    'Whether to preallocate new segment files.',
  ),
  'remote.copy.lag.bytes': long(
    { default: -1, min: -1 },
    'Amount of newer log data that triggers the upload of a segment to tiered storage, even if remote.copy.lag.ms has not elapsed. Set to -1 to use local.retention.bytes.',
  ),
  'remote.copy.lag.ms': long(
    { default: 0, min: -1 },
    'Age at which a segment is uploaded to tiered storage. Set to -1 to use local.retention.ms.',
  ),
  'remote.log.copy.disable': bool({ default: false }, "Stops uploading the topic's segments to tiered storage."),
  'remote.log.delete.on.disable': bool(
    { default: false },
    "Whether disabling tiered storage deletes the topic's remote data.",
  ),
  'remote.storage.enable': bool({ default: false }, 'Whether the topic uses tiered storage.'),
  'retention.bytes': long(
    { default: -1 },
    'Maximum size a partition can reach before its oldest segments are deleted. Set to -1 for no size limit.',
  ),
  'retention.ms': long(
    { default: 7 * DAY_MS, min: -1 },
    'How long log segments are retained before they are deleted. Set to -1 for no time limit.',
  ),
  'segment.bytes': int({ default: 1024 * MIB, min: MIB }, 'Maximum size of a log segment file.'),
  'segment.index.bytes': int({ default: 10 * MIB, min: 4 }, 'Maximum size of an offset index.'),
  'segment.jitter.ms': long(
    { default: 0, min: 0 },
    'Maximum random jitter subtracted from segment.ms, so that logs do not all roll at the same time.',
  ),
  'segment.ms': long({ default: 7 * DAY_MS, min: 1 }, 'Maximum time before a new log segment is rolled.'),
  'sluice.attachment': string(
    {
      default: null,
      internal: true,
      check: { accepts: (text) => parseAttachment(text) !== undefined, allowed: 'what sluice tier attach sets' },
    },
    'Remote objects served by an attached read-only topic. Set by sluice tier attach, which requires Alter permission on the cluster, and cannot be changed.',
  ),
  'sluice.delayed.delivery.enable': bool(
    { default: false },
    'Delays delivery of a record to share groups until the time in its sluice-deliver-at header. Once enabled, delayed delivery can be disabled only if the topic is a queue. A topic with this setting cannot use compaction or tiered storage.',
  ),
  'sluice.key.schema.payload.validation': bool(
    { default: false },
    'Whether each record key must reference a registered schema and conform to that schema.',
  ),
  'sluice.mirror': string(
    { default: null, internal: true },
    'Name and state of the mirror that replicates this topic. Managed by sluice mirrors. Produce requests are rejected while the topic is mirrored.',
  ),
  'sluice.mirror.origin': string(
    { default: null, internal: true },
    'Source from which the topic was mirrored, and the offsets at which mirroring ended. Managed by sluice mirrors.',
  ),
  'sluice.queue.enable': bool(
    { default: false },
    'Makes the topic a job queue, which stores job state in its log and protects unfinished jobs from deletion by retention. A queue cannot be compacted or converted back to a regular topic.',
  ),
  'sluice.queue.keep.finished.jobs': int(
    { default: 100_000, min: 0 },
    'Number of finished jobs and their results to retain for lookup, per partition and group.',
  ),
  'sluice.queue.keep.finished.ms': long(
    { default: 3_600_000, min: 0 },
    'How long finished jobs and their results are retained for lookup.',
  ),
  'sluice.queue.keep.ids.ms': long(
    { default: 0, min: 0 },
    "How long a finished job's ID is retained for deduplication.",
  ),
  'sluice.queue.max.jobs': int(
    { default: 5_000_000, min: 1, max: 50_000_000 },
    'Maximum number of jobs that the leader holds in memory, per partition and group. Above this limit, new jobs with a custom ID are rejected, and other new jobs wait in the log.',
  ),
  'sluice.record.validation.enable': bool(
    { default: true },
    'Whether the broker decompresses each batch and checks every record, as Kafka does. If false, the broker validates only the batch header and checksum, so a faulty producer can store a batch that stops consumers.',
  ),
  'sluice.restore.id': string(
    { default: null, internal: true },
    'Backup from which the topic is being restored. Managed by sluice backup restore. During the restore, producers wait and retention is suspended.',
  ),
  'sluice.system.topic.protection.enable': bool(
    { default: true, internal: true },
    'If false, an internal topic such as __consumer_offsets can be deleted, trimmed and expired like any other.',
  ),
  'sluice.system.topic.replica.growth.enable': bool(
    { default: true, internal: true },
    'Whether an internal topic gets missing replicas when brokers join. A reassignment that lowers its replication factor sets this to false.',
  ),
  'sluice.value.schema.payload.validation': bool(
    { default: false },
    'Whether each record value must reference a registered schema and conform to that schema.',
  ),
  'unclean.leader.election.enable': bool(
    { default: false },
    'Whether an out-of-sync replica can be elected leader when no in-sync replica is available. Enabling this option can cause data loss.',
  ),
} as const;

export type TopicOptionName = keyof typeof topicOptions;
export type TopicOptionValue<N extends TopicOptionName> = ValueOf<(typeof topicOptions)[N]>;

export const topicOptionNames = Object.keys(topicOptions) as readonly TopicOptionName[];

export function isTopicOption(name: string): name is TopicOptionName {
  return Object.hasOwn(topicOptions, name);
}

export function findTopicOption(name: string): Option | undefined {
  return isTopicOption(name) ? topicOptions[name] : undefined;
}

/**
 * The broker option with the default of a topic config (Kafka's ServerTopicConfigSynonyms). If several options can
 * supply it, this is the one with the highest precedence.
 */
export const topicSynonyms: Readonly<Partial<Record<TopicOptionName, BrokerOptionName>>> = {
  'segment.bytes': 'log.segment.bytes',
  'segment.ms': 'log.roll.ms',
  'segment.jitter.ms': 'log.roll.jitter.ms',
  'segment.index.bytes': 'log.index.size.max.bytes',
  'flush.messages': 'log.flush.interval.messages',
  'flush.ms': 'log.flush.interval.ms',
  'retention.bytes': 'log.retention.bytes',
  'retention.ms': 'log.retention.ms',
  'max.message.bytes': 'message.max.bytes',
  'max.decompressed.message.bytes': 'max.decompressed.message.bytes',
  'sluice.record.validation.enable': 'sluice.record.validation.enable',
  'index.interval.bytes': 'log.index.interval.bytes',
  'delete.retention.ms': 'log.cleaner.delete.retention.ms',
  'min.compaction.lag.ms': 'log.cleaner.min.compaction.lag.ms',
  'max.compaction.lag.ms': 'log.cleaner.max.compaction.lag.ms',
  'file.delete.delay.ms': 'log.segment.delete.delay.ms',
  'min.cleanable.dirty.ratio': 'log.cleaner.min.cleanable.ratio',
  'cleanup.policy': 'log.cleanup.policy',
  'unclean.leader.election.enable': 'unclean.leader.election.enable',
  'min.insync.replicas': 'min.insync.replicas',
  'compression.type': 'compression.type',
  'compression.gzip.level': 'compression.gzip.level',
  'compression.lz4.level': 'compression.lz4.level',
  'compression.zstd.level': 'compression.zstd.level',
  preallocate: 'log.preallocate',
  'message.timestamp.type': 'log.message.timestamp.type',
  'message.timestamp.before.max.ms': 'log.message.timestamp.before.max.ms',
  'message.timestamp.after.max.ms': 'log.message.timestamp.after.max.ms',
  'local.retention.ms': 'log.local.retention.ms',
  'local.retention.bytes': 'log.local.retention.bytes',
  'remote.copy.lag.ms': 'log.remote.copy.lag.ms',
  'remote.copy.lag.bytes': 'log.remote.copy.lag.bytes',
};
