/**
 * All topic configs (Kafka's TopicConfig and LogConfig) with the broker options that have their defaults. The defaults
 * here apply only if there is no such option.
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
        allowed: `one of ${STRATEGIES.join(', ')}, with or without Confluent's package`,
      },
    },
    `In which subject the schema of a ${field} must be registered.`,
  );

const MIB = 1024 * 1024;
const DAY_MS = 86_400_000;

export const topicOptions = {
  'cleanup.policy': list(
    { default: 'delete', allowed: ['compact', 'delete'], mayBeEmpty: true },
    'What happens to old segments: delete, compact, both, or nothing if empty.',
  ),
  'compression.type': string(
    { default: 'producer', allowed: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'] },
    'Codec in which batches are stored. producer keeps the codec of the producer.',
  ),
  'compression.gzip.level': int(
    { default: -1, check: logOptions['compression.gzip.level'].check! },
    'Compression level, if the broker compresses with gzip.',
  ),
  'compression.lz4.level': int(
    { default: 9, min: 1, max: 17 },
    'Compression level, if the broker compresses with lz4.',
  ),
  'compression.zstd.level': int(
    { default: 3, min: -131072, max: 22 },
    'Compression level, if the broker compresses with zstd.',
  ),
  'confluent.key.schema.validation': bool({ default: false }, 'Whether each key must name a registered schema.'),
  'confluent.key.subject.name.strategy': nameStrategy('key'),
  'confluent.value.schema.validation': bool({ default: false }, 'Whether each value must name a registered schema.'),
  'confluent.value.subject.name.strategy': nameStrategy('value'),
  'delete.retention.ms': long({ default: DAY_MS, min: 0 }, 'Time that a compacted log keeps tombstones.'),
  'errors.deadletterqueue.group.enable': bool(
    { default: false },
    'Whether share groups can write records that they cannot process to this topic.',
  ),
  'file.delete.delay.ms': long({ default: 60000, min: 0 }, 'How long the file of a deleted segment stays on disk.'),
  'flush.messages': long({ default: LONG_MAX, min: 1 }, 'Number of records after which a log is flushed to disk.'),
  'flush.ms': long({ default: LONG_MAX, min: 0 }, 'Maximum time until a record is flushed to disk.'),
  'follower.replication.throttled.replicas': list(
    { default: '', mayBeEmpty: true, check: throttledReplicas },
    'Followers that follower.replication.throttled.rate applies to, as partition:broker, or * for all.',
  ),
  'index.interval.bytes': int(
    { default: 4096, min: 0 },
    'Size of the records between two entries of the offset index.',
  ),
  'internal.segment.bytes': int({ default: null, min: 1, internal: true }, 'segment.bytes without its minimum.'),
  'leader.replication.throttled.replicas': list(
    { default: '', mayBeEmpty: true, check: throttledReplicas },
    'Leaders that leader.replication.throttled.rate applies to, as partition:broker, or * for all.',
  ),
  'local.retention.bytes': long(
    { default: -2, min: -2 },
    'Size of a tiered partition on local disks. -2 stands for retention.bytes.',
  ),
  'local.retention.ms': long(
    { default: -2, min: -2 },
    'Time that segments in tiered storage also stay on local disks. -2 stands for retention.ms.',
  ),
  'max.compaction.lag.ms': long(
    { default: LONG_MAX, min: 1 },
    'Maximum age of a record before it is compacted. As in Kafka, the newest segment of an idle partition waits for the next record.',
  ),
  'max.decompressed.message.bytes': int(
    { default: MAX_RECORD_BYTES, min: 1, max: MAX_RECORD_BYTES },
    'Maximum uncompressed size of a record in a compressed batch.',
  ),
  'max.message.bytes': int({ default: MIB + 12, min: 0 }, 'Maximum size of a record batch.'),
  'message.timestamp.after.max.ms': long(
    { default: 3600000, min: 0 },
    'Maximum time that the timestamp of a record may be ahead of the clock of the broker.',
  ),
  'message.timestamp.before.max.ms': long(
    { default: LONG_MAX, min: 0 },
    'Maximum time that the timestamp of a record may be behind the clock of the broker.',
  ),
  'message.timestamp.type': string(
    { default: 'CreateTime', allowed: ['CreateTime', 'LogAppendTime'] },
    'Whether records have the timestamp of the producer (CreateTime) or of the broker (LogAppendTime).',
  ),
  'min.cleanable.dirty.ratio': double(
    { default: 0.5, min: 0, max: 1 },
    'Minimum share of a log that is not compacted yet before it is compacted again.',
  ),
  'min.compaction.lag.ms': long({ default: 0, min: 0 }, 'Minimum age of a record before it is compacted.'),
  'min.insync.replicas': int({ default: 1, min: 1 }, 'Minimum number of in-sync replicas for a write with acks=all.'),
  preallocate: bool(
    { default: false, effect: logOptions['log.preallocate'].effect },
    'Whether a new segment file gets its full size at once.',
  ),
  'remote.copy.lag.bytes': long(
    { default: -1, min: -1 },
    'Size of newer segments after which a segment is copied to tiered storage. -1 stands for local.retention.bytes.',
  ),
  'remote.copy.lag.ms': long(
    { default: 0, min: -1 },
    'Age at which a segment is copied to tiered storage. -1 stands for local.retention.ms.',
  ),
  'remote.log.copy.disable': bool({ default: false }, 'Whether segments are no longer copied to tiered storage.'),
  'remote.log.delete.on.disable': bool({ default: false }, 'Whether disabling tiered storage deletes the data there.'),
  'remote.storage.enable': bool({ default: false }, 'Whether the topic uses tiered storage.'),
  'retention.bytes': long(
    { default: -1 },
    'Maximum size of a partition. Above it, the oldest segments are deleted. -1 disables this limit.',
  ),
  'retention.ms': long({ default: 7 * DAY_MS, min: -1 }, 'Age at which segments are deleted. -1 disables this limit.'),
  'segment.bytes': int({ default: 1024 * MIB, min: MIB }, 'Maximum size of a segment.'),
  'segment.index.bytes': int({ default: 10 * MIB, min: 4 }, 'Maximum size of an offset index.'),
  'segment.jitter.ms': long(
    { default: 0, min: 0 },
    'Maximum random time by which segment.ms is reduced, so that not all logs start a new segment at once.',
  ),
  'segment.ms': long({ default: 7 * DAY_MS, min: 1 }, 'Time after which a log starts a new segment.'),
  'sluice.attachment': string(
    {
      default: null,
      internal: true,
      check: { accepts: (text) => parseAttachment(text) !== undefined, allowed: 'what sluice tier attach sets' },
    },
    'The objects that a read-only topic serves. sluice tier attach sets it, with Alter on the cluster, and it cannot change.',
  ),
  'sluice.delayed.delivery.enable': bool(
    { default: false },
    'Whether share groups get a record with the header sluice-deliver-at only at that time. Only a queue can turn it off again, and the topic cannot be compacted or tiered.',
  ),
  'sluice.key.schema.payload.validation': bool(
    { default: false },
    'Whether each key must name a registered schema and match it.',
  ),
  'sluice.mirror': string(
    { default: null, internal: true },
    'The mirror that copies the topic, and its state. Only sluice mirrors changes it. Meanwhile producers are refused.',
  ),
  'sluice.mirror.origin': string(
    { default: null, internal: true },
    'The source from which the topic was mirrored, and the offsets at which that ended. Only sluice mirrors changes it.',
  ),
  'sluice.queue.enable': bool(
    { default: false },
    'Whether the topic is a job queue: its log also has the state of each job, and retention keeps unfinished jobs. It cannot be turned off again, and the topic cannot be compacted.',
  ),
  'sluice.queue.keep.finished.jobs': int(
    { default: 100_000, min: 0 },
    'How many finished jobs of a partition and group can be looked up, with their results.',
  ),
  'sluice.queue.keep.finished.ms': long(
    { default: 3_600_000, min: 0 },
    'How long a finished job can be looked up, with its result.',
  ),
  'sluice.queue.keep.ids.ms': long(
    { default: 0, min: 0 },
    'How long the id of a finished job still prevents another job with that id.',
  ),
  'sluice.queue.max.jobs': int(
    { default: 5_000_000, min: 1, max: 50_000_000 },
    'How many jobs of a partition and group the leader has in memory. Further jobs wait in the log, and those with an id are refused.',
  ),
  'sluice.record.validation.enable': bool(
    { default: false },
    'Whether the broker decompresses each batch and checks every record, as Kafka does. Otherwise it checks the header and the checksum.',
  ),
  'sluice.restore.id': string(
    { default: null, internal: true },
    'The backup from which the topic is being restored. sluice backup restore sets and removes it. Meanwhile producers wait, and retention deletes nothing.',
  ),
  'sluice.system.topic.protection.enable': bool(
    { default: true, internal: true },
    'If false, a system topic such as __consumer_offsets can be deleted, trimmed and expired like any other.',
  ),
  'sluice.system.topic.replica.growth.enable': bool(
    { default: true, internal: true },
    'Whether a system topic gets missing replicas when brokers join. A reassignment that lowers its replication factor sets this to false.',
  ),
  'sluice.value.schema.payload.validation': bool(
    { default: false },
    'Whether each value must name a registered schema and match it.',
  ),
  'unclean.leader.election.enable': bool(
    { default: false },
    'Whether a replica that is not in sync can become the leader if no other is left. Records can be lost.',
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
