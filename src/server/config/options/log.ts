/** Options of the logs on disk: directories, segments, retention, flushing, compression and compaction. */
import { ignored } from '../effect.ts';
import { absolutePath, bool, DOUBLE_MAX, double, INT_MAX, int, LONG_MAX, list, long, string } from '../option.ts';
import { JAVA_THREADS } from './reasons.ts';

const MINUTE_MS = 60_000;
const HOUR_MS = 3_600_000;
const CLUSTER_WIDE = 'cluster-wide';
/** Kafka's default, the maximum size of an array in a JVM. In effect there is no limit. */
export const MAX_RECORD_BYTES = INT_MAX - 8;
/** -1 stands for the default of gzip. */
const gzipLevel = {
  accepts: (text: string) => /^(-1|[1-9])$/.test(text),
  allowed: 'a whole number from 1 to 9, or -1',
};

export const logOptions = {
  'log.dirs': list(
    { default: null, normalize: absolutePath, fallbacks: [{ option: 'log.dir', times: 1 }] },
    'Directories for the data, usually one per disk.',
  ),
  'log.dir': list(
    { default: '/tmp/kafka-logs', normalize: absolutePath },
    'Directory for the data, if log.dirs is unset.',
  ),
  'cordoned.log.dirs': list(
    {
      default: '',
      mayBeEmpty: true,
      mode: 'per-broker',
      normalize: (path) => (path === '*' ? path : absolutePath(path)),
    },
    'Directories of log.dirs that get no new partitions, or * for all of them. With *, drain and rebalance move replicas only away from the broker. Below metadata.version 4.3, only a live change cordons a whole broker.',
  ),
  'log.segment.bytes': int({ default: 1073741824, min: 1048576, mode: CLUSTER_WIDE }, 'Maximum size of a segment.'),
  'log.roll.ms': long(
    { default: null, min: 1, mode: CLUSTER_WIDE, fallbacks: [{ option: 'log.roll.hours', times: HOUR_MS }] },
    'Time after which a log starts a new segment.',
  ),
  'log.roll.hours': int({ default: 168, min: 1 }, 'log.roll.ms in hours. Used if log.roll.ms is unset.'),
  'log.roll.jitter.ms': long(
    { default: null, min: 0, mode: CLUSTER_WIDE, fallbacks: [{ option: 'log.roll.jitter.hours', times: HOUR_MS }] },
    'Maximum random time by which log.roll.ms is reduced, so that not all logs start a new segment at once.',
  ),
  'log.roll.jitter.hours': int(
    { default: 0, min: 0 },
    'log.roll.jitter.ms in hours. Used if log.roll.jitter.ms is unset.',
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
    'Age at which segments are deleted. -1 disables this limit, and 0 is not allowed.',
  ),
  'log.retention.minutes': int({ default: null }, 'log.retention.ms in minutes. Used if log.retention.ms is unset.'),
  'log.retention.hours': int(
    { default: 168 },
    'log.retention.ms in hours. Used if log.retention.ms and log.retention.minutes are unset.',
  ),
  'log.retention.bytes': long(
    { default: -1, mode: CLUSTER_WIDE },
    'Maximum size of a partition. Above it, the oldest segments are deleted. -1 disables this limit.',
  ),
  'log.retention.check.interval.ms': long(
    { default: 300000, min: 1 },
    'Interval at which the broker looks for segments to delete. The first check is 30 seconds after the start.',
  ),
  'log.cleanup.policy': list(
    { default: 'delete', allowed: ['compact', 'delete'], mayBeEmpty: true, mode: CLUSTER_WIDE },
    'What happens to old segments: delete, compact, both, or nothing if empty.',
  ),
  'log.index.size.max.bytes': int(
    { default: 10485760, min: 4, mode: CLUSTER_WIDE },
    'Maximum size of an offset index.',
  ),
  'log.index.interval.bytes': int(
    { default: 4096, min: 0, mode: CLUSTER_WIDE },
    'Size of the records between two entries of the offset index.',
  ),
  'log.flush.interval.messages': long(
    { default: LONG_MAX, min: 1, mode: CLUSTER_WIDE },
    'Number of records after which a log is flushed to disk. With 1, acknowledgements wait for the disk.',
  ),
  'log.flush.interval.ms': long(
    { default: null, mode: CLUSTER_WIDE, fallbacks: [{ option: 'log.flush.scheduler.interval.ms', times: 1 }] },
    'Maximum time until a record is flushed to disk.',
  ),
  'log.flush.scheduler.interval.ms': long(
    { default: LONG_MAX },
    'Interval at which the broker looks for logs to flush.',
  ),
  'log.flush.offset.checkpoint.interval.ms': int(
    { default: 60000, min: 0 },
    'Interval at which recovery points are written to disk.',
  ),
  'log.flush.start.offset.checkpoint.interval.ms': int(
    { default: 60000, min: 0 },
    'Interval at which log start offsets are written to disk.',
  ),
  'log.segment.delete.delay.ms': long(
    { default: 60000, min: 0, mode: CLUSTER_WIDE },
    'How long the file of a deleted segment stays on disk.',
  ),
  'log.preallocate': bool(
    { default: false, mode: CLUSTER_WIDE, effect: ignored('segment files grow as records arrive') },
    'Whether a new segment file gets its full size at once.',
  ),
  'log.message.timestamp.type': string(
    { default: 'CreateTime', allowed: ['CreateTime', 'LogAppendTime'], mode: CLUSTER_WIDE },
    'Whether records have the timestamp of the producer (CreateTime) or of the broker (LogAppendTime).',
  ),
  'log.message.timestamp.before.max.ms': long(
    { default: LONG_MAX, min: 0, mode: CLUSTER_WIDE },
    'Maximum time that the timestamp of a record may be behind the clock of the broker.',
  ),
  'log.message.timestamp.after.max.ms': long(
    { default: 3600000, min: 0, mode: CLUSTER_WIDE },
    'Maximum time that the timestamp of a record may be ahead of the clock of the broker.',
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
    'Number of recovery threads of a Java broker for each log directory.',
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
    { default: false, mode: CLUSTER_WIDE },
    'Whether the broker decompresses each batch and checks every record, as Kafka does. Otherwise it checks the header and the checksum.',
  ),
  'sluice.log.writer.thread': string(
    { default: 'auto', allowed: ['auto', 'always', 'never'] },
    'Whether a thread writes the records of each log directory, so that a slow disk delays only its own partitions. auto: with several directories, or while the only one is slow. never saves two copies of each batch.',
  ),
  'min.insync.replicas': int(
    { default: 1, min: 1, mode: CLUSTER_WIDE },
    'Minimum number of in-sync replicas for a write with acks=all. The default is one value for the cluster, from the file of the first controller. A node that restarts with a changed file changes it, until you set it with sluice config alter broker. A node whose file differs then logs a warning.',
  ),
  'unclean.leader.election.enable': bool(
    { default: false, mode: CLUSTER_WIDE },
    'Whether a replica that is not in sync can become the leader if no other is left. Records can be lost.',
  ),
  'compression.type': string(
    {
      default: 'producer',
      allowed: ['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer'],
      mode: CLUSTER_WIDE,
    },
    'Codec in which batches are stored. producer keeps the codec of the producer.',
  ),
  'compression.gzip.level': int(
    { default: -1, mode: CLUSTER_WIDE, check: gzipLevel },
    'Compression level, if the broker compresses with gzip.',
  ),
  'compression.lz4.level': int(
    { default: 9, min: 1, max: 17, mode: CLUSTER_WIDE },
    'Compression level, if the broker compresses with lz4.',
  ),
  'compression.zstd.level': int(
    { default: 3, min: -131072, max: 22, mode: CLUSTER_WIDE },
    'Compression level, if the broker compresses with zstd.',
  ),

  'log.cleaner.enable': bool({ default: true }, 'Whether compacted topics are compacted.'),
  'log.cleaner.threads': int(
    { default: 1, min: 0, mode: CLUSTER_WIDE, effect: JAVA_THREADS },
    'Number of compaction threads of a Java broker.',
  ),
  'log.cleaner.io.max.bytes.per.second': double(
    { default: DOUBLE_MAX, mode: CLUSTER_WIDE },
    'Maximum bytes per second that compaction reads and writes.',
  ),
  'log.cleaner.dedupe.buffer.size': long(
    { default: 134217728, mode: CLUSTER_WIDE },
    'Memory for the keys of a log while it is compacted. A key takes 24 bytes. A log with more keys is compacted in several passes.',
  ),
  'log.cleaner.io.buffer.size': int(
    { default: 524288, min: 0, mode: CLUSTER_WIDE },
    'Size of the read buffer of compaction.',
  ),
  'log.cleaner.io.buffer.load.factor': double(
    { default: 0.9, mode: CLUSTER_WIDE },
    'Maximum share of log.cleaner.dedupe.buffer.size that is filled with keys.',
  ),
  'log.cleaner.backoff.ms': long(
    { default: 15000, min: 0, mode: CLUSTER_WIDE },
    'How long compaction waits if there is nothing to compact.',
  ),
  'log.cleaner.min.cleanable.ratio': double(
    { default: 0.5, min: 0, max: 1, mode: CLUSTER_WIDE },
    'Minimum share of a log that is not compacted yet before it is compacted again.',
  ),
  'log.cleaner.delete.retention.ms': long(
    { default: 86400000, min: 0, mode: CLUSTER_WIDE },
    'Time that a compacted log keeps tombstones.',
  ),
  'log.cleaner.min.compaction.lag.ms': long(
    { default: 0, min: 0, mode: CLUSTER_WIDE },
    'Minimum age of a record before it is compacted.',
  ),
  'log.cleaner.max.compaction.lag.ms': long(
    { default: LONG_MAX, min: 1, mode: CLUSTER_WIDE },
    'Maximum age of a record before it is compacted. As in Kafka, the newest segment of an idle partition waits for the next record.',
  ),

  'producer.id.expiration.ms': int(
    { default: 86400000, min: 1, mode: CLUSTER_WIDE },
    'Time without a write after which the broker forgets an idempotent producer.',
  ),
  'producer.id.expiration.check.interval.ms': int(
    { default: 600000, min: 1 },
    'Interval at which the broker looks for producers to forget.',
  ),
} as const;
