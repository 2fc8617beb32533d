/** Options for on-disk logs: directories, segments, retention, flushing, compression and compaction. */
import { ignored } from '../effect.ts';
import { absolutePath, bool, DOUBLE_MAX, double, INT_MAX, int, LONG_MAX, list, long, string } from '../option.ts';
import { JAVA_THREADS } from './reasons.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const CLUSTER_WIDE = 'cluster-wide';
/** Kafka's default, the maximum size of an array in a JVM. In effect there is no limit. */
export const MAX_RECORD_BYTES = INT_MAX - 8;
/** -1 selects gzip's default level. */
const gzipLevel = {
  accepts: (text: string) => /^(-1|[1-9])$/.test(text),
  allowed: 'an integer from 1 to 9, or -1',
};

export const logOptions = {
  'log.dirs': list(
    { default: null, normalize: absolutePath, fallbacks: [{ option: 'log.dir', times: 1 }] },
    'Directories where log data is stored, usually one per disk.',
  ),
  'log.dir': list(
    { default: '/tmp/kafka-logs', normalize: absolutePath },
    'Directory where log data is stored if log.dirs is not set.',
  ),
  'cordoned.log.dirs': list(
    {
      default: '',
      mayBeEmpty: true,
      mode: 'per-broker',
      normalize: (path) => (path === '*' ? path : absolutePath(path)),
    },
    'Directories in log.dirs that receive no new partitions, or * to cordon the whole broker. The drain and rebalance commands never move replicas onto a fully cordoned broker. If metadata.version is below 4.3, a whole broker can be cordoned only through a dynamic config update.',
  ),
  'log.segment.bytes': int(
    { default: 1073741824, min: 1048576, mode: CLUSTER_WIDE },
    'Maximum size of a log segment file.',
  ),
  'log.roll.ms': long(
    { default: null, min: 1, mode: CLUSTER_WIDE, fallbacks: [{ option: 'log.roll.hours', times: HOUR_MS }] },
    'Maximum time before a new log segment is rolled.',
  ),
  'log.roll.hours': int(
    { default: 168, min: 1 },
    'Maximum time in hours before a new log segment is rolled. Used if log.roll.ms is not set.',
  ),
  'log.roll.jitter.ms': long(
    { default: null, min: 0, mode: CLUSTER_WIDE, fallbacks: [{ option: 'log.roll.jitter.hours', times: HOUR_MS }] },
    'Maximum random jitter subtracted from log.roll.ms, so that logs do not all roll at the same time.',
  ),
  'log.roll.jitter.hours': int(
    { default: 0, min: 0 },
    'Maximum segment roll jitter in hours. Used if log.roll.jitter.ms is not set.',
  ),
  'log.retention.ms': long(
    {
      default: null,
      min: -1,
      mode: CLUSTER_WIDE,
      fallbacks: [
        { option: 'log.retention.minutes', times: MINUTE_MS },
        { option: 'log.retention.hours', times: HOUR_MS },
      ],
    },
    'How long log segments are retained before they are deleted. Set to -1 for no time limit; 0 is not allowed.',
  ),
  'log.retention.minutes': int(
    { default: null },
    'Log retention time in minutes. Used if log.retention.ms is not set.',
  ),
  'log.retention.hours': int(
    { default: 168 },
    'Log retention time in hours. Used if neither log.retention.ms nor log.retention.minutes is set.',
  ),
  'log.retention.bytes': long(
    { default: -1, mode: CLUSTER_WIDE },
    'Maximum size a partition can reach before its oldest segments are deleted. Set to -1 for no size limit.',
  ),
  'log.retention.check.interval.ms': long(
    { default: 300000, min: 1 },
    'How often the broker checks for segments to delete. The first check runs 30 seconds after startup.',
  ),
  'log.cleanup.policy': list(
    { default: 'delete', allowed: ['compact', 'delete'], mayBeEmpty: true, mode: CLUSTER_WIDE },
    'Cleanup policy for old log segments: delete, compact or both. An empty list disables cleanup.',
  ),
  'log.index.size.max.bytes': int(
    { default: 10485760, min: 4, mode: CLUSTER_WIDE },
    'Maximum size of an offset index.',
  ),
  'log.index.interval.bytes': int(
    { default: 4096, min: 0, mode: CLUSTER_WIDE },
    'Number of bytes of record data between offset index entries.',
  ),
  'log.flush.interval.messages': long(
    { default: 1, min: 1, mode: CLUSTER_WIDE },
    'Number of records written to a log before an fsync is forced. With 1, writes are acknowledged only after an fsync. Kafka defaults to 9223372036854775807, which never waits for one.',
  ),
  'log.flush.interval.ms': long(
    { default: null, mode: CLUSTER_WIDE, fallbacks: [{ option: 'log.flush.scheduler.interval.ms', times: 1 }] },
    'Maximum time before a record is flushed to disk with fsync.',
  ),
  'log.flush.scheduler.interval.ms': long({ default: LONG_MAX }, 'How often the broker checks for logs to flush.'),
  'log.flush.offset.checkpoint.interval.ms': int(
    { default: 60000, min: 0 },
    'How often recovery points are written to disk.',
  ),
  'log.flush.start.offset.checkpoint.interval.ms': int(
    { default: 60000, min: 0 },
    'How often log start offsets are written to disk.',
  ),
  'log.segment.delete.delay.ms': long(
    { default: 60000, min: 0, mode: CLUSTER_WIDE },
    "How long to wait before removing a deleted segment's file from disk.",
  ),
  'log.preallocate': bool(
    { default: false, mode: CLUSTER_WIDE, effect: ignored('segment files grow as records arrive') },
    'Whether to preallocate new segment files.',
  ),
  'log.message.timestamp.type': string(
    { default: 'CreateTime', allowed: ['CreateTime', 'LogAppendTime'], mode: CLUSTER_WIDE },
    'Whether record timestamps are set by the producer (CreateTime) or the broker (LogAppendTime).',
  ),
  'log.message.timestamp.before.max.ms': long(
    { default: LONG_MAX, min: 0, mode: CLUSTER_WIDE },
    "How far a record's timestamp may be behind the broker's clock.",
  ),
  'log.message.timestamp.after.max.ms': long(
    { default: 3600000, min: 0, mode: CLUSTER_WIDE },
    "How far a record's timestamp may be ahead of the broker's clock.",
  ),
  'log.dir.failure.timeout.ms': long(
    {
      default: 30000,
      min: 1,
      effect: ignored('a broker reports a failed log directory until the controller acknowledges it'),
    },
    'How long a broker tries to report a failed log directory.',
  ),
  'num.recovery.threads.per.data.dir': int(
    { default: 2, min: 1, mode: CLUSTER_WIDE, effect: JAVA_THREADS },
    'Number of recovery threads in a Java broker for each log directory.',
  ),
  'num.replica.alter.log.dirs.threads': int(
    { default: null, effect: JAVA_THREADS },
    'Number of threads that move replicas between log directories.',
  ),
  'message.max.bytes': int({ default: 1048588, min: 0, mode: CLUSTER_WIDE }, 'Maximum size of a record batch.'),
  'max.decompressed.message.bytes': int(
    { default: MAX_RECORD_BYTES, min: 1, max: MAX_RECORD_BYTES, mode: CLUSTER_WIDE },
    'Maximum uncompressed size of a record in a compressed batch.',
  ),
  'sluice.record.validation.enable': bool(
    { default: true, mode: CLUSTER_WIDE },
    'Whether the broker decompresses each batch and checks every record, as Kafka does. If false, the broker validates only the batch header and checksum, so a faulty producer can store a batch that stops consumers.',
  ),
  'sluice.log.writer.thread': string(
    { default: 'auto', allowed: ['auto', 'always', 'never'] },
    'Controls whether each log directory has a dedicated writer thread, so that a slow disk delays only its own partitions. With `auto`, writer threads are used if there are multiple log directories, while the only directory is slow, and for partitions under bulk load. Setting `never` avoids two memory copies per batch.',
  ),
  'min.insync.replicas': int(
    { default: 1, min: 1, mode: CLUSTER_WIDE },
    "Minimum number of in-sync replicas required for a write with acks=all to succeed. If a broker's configuration file does not set this option, its partitions with three or more replicas require at least 2, even if the cluster-wide value is 1. The cluster-wide value overrides every file, and initially comes from the first controller's file. Restarting a node with a changed value in its file updates the cluster-wide value, unless you have set it with `sluice config alter broker`. Once the value is set dynamically, a node with a different value in its file logs a warning.",
  ),
  'unclean.leader.election.enable': bool(
    { default: false, mode: CLUSTER_WIDE },
    'Whether an out-of-sync replica can be elected leader when no in-sync replica is available. Enabling this option can cause data loss.',
  ),
  'compression.type': string(
    {
      default: 'producer',
      allowed: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'],
      mode: CLUSTER_WIDE,
    },
    'Compression codec for stored batches. The value `producer` retains the codec that the producer used.',
  ),
  'compression.gzip.level': int(
    { default: -1, mode: CLUSTER_WIDE, check: gzipLevel },
    'Compression level used when the broker compresses with gzip.',
  ),
  'compression.lz4.level': int(
    { default: 9, min: 1, max: 17, mode: CLUSTER_WIDE },
    'Compression level used when the broker compresses with lz4.',
  ),
  'compression.zstd.level': int(
    { default: 3, min: -131072, max: 22, mode: CLUSTER_WIDE },
    'Compression level used when the broker compresses with zstd.',
  ),

  'log.cleaner.enable': bool({ default: true }, 'Enables the log cleaner, which performs log compaction.'),
  'log.cleaner.threads': int(
    { default: 1, min: 0, mode: CLUSTER_WIDE, effect: JAVA_THREADS },
    'Number of compaction threads in a Java broker.',
  ),
  'log.cleaner.io.max.bytes.per.second': double(
    { default: DOUBLE_MAX, mode: CLUSTER_WIDE },
    "Limit on the log cleaner's read and write I/O, in bytes per second.",
  ),
  'log.cleaner.dedupe.buffer.size': long(
    { default: 134217728, mode: CLUSTER_WIDE },
    'Memory used to deduplicate keys during log compaction. Each key uses 24 bytes. If the keys do not fit in the buffer, the log is compacted in multiple passes. In a container, the memory budget can lower the default.',
  ),
  'log.cleaner.io.buffer.size': int(
    { default: 524288, min: 0, mode: CLUSTER_WIDE },
    "Size of the log cleaner's read buffer.",
  ),
  'log.cleaner.io.buffer.load.factor': double(
    { default: 0.9, mode: CLUSTER_WIDE },
    'Maximum fraction of log.cleaner.dedupe.buffer.size that can be filled with keys.',
  ),
  'log.cleaner.backoff.ms': long(
    { default: 15000, min: 0, mode: CLUSTER_WIDE },
    'How long the log cleaner sleeps when there are no logs to compact.',
  ),
  'log.cleaner.min.cleanable.ratio': double(
    { default: 0.5, min: 0, max: 1, mode: CLUSTER_WIDE },
    'Minimum fraction of a log that must be uncompacted (dirty) for the log to be eligible for compaction.',
  ),
  'log.cleaner.delete.retention.ms': long(
    { default: 86400000, min: 0, mode: CLUSTER_WIDE },
    'How long tombstones are retained in a compacted log.',
  ),
  'log.cleaner.min.compaction.lag.ms': long(
    { default: 0, min: 0, mode: CLUSTER_WIDE },
    'Minimum age of a record before it is compacted.',
  ),
  'log.cleaner.max.compaction.lag.ms': long(
    { default: LONG_MAX, min: 1, mode: CLUSTER_WIDE },
    'Maximum age of a record before it is compacted, even if its partition receives no further records.',
  ),

  'producer.id.expiration.ms': int(
    { default: 86400000, min: 1, mode: CLUSTER_WIDE },
    'How long an idempotent producer can be inactive before its producer ID expires.',
  ),
  'producer.id.expiration.check.interval.ms': int(
    { default: 600000, min: 1 },
    'How often the broker removes expired producer IDs.',
  ),
} as const;
