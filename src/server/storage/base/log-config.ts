/** The topic configuration that a log needs. See Kafka's topic options of the same names. */

import type { Attachment } from '../../config/attachment.ts';
import type { TopicPolicy } from '../../state/config-policies.ts';

export interface LogConfig {
  /** Maximum size of a segment. */
  readonly segmentBytes: number;
  /** A segment is closed this long after the timestamp of its first batch. */
  readonly segmentMs: number;
  /** Each segment is closed earlier by a random time up to this, so that logs do not all roll at once. */
  readonly segmentJitterMs: number;
  readonly indexIntervalBytes: number;
  readonly indexMaxBytes: number;
  /** -1 for no limit. */
  readonly retentionMs: number;
  /** -1 for no limit. */
  readonly retentionBytes: number;
  /** A flush is required after this many records. Values above 2^53 mean never. */
  readonly flushMessages: number;
  readonly flushMs: number;
  /** A segment is durable before the next one exists, so a power loss can tear only the last one. */
  readonly syncsBeforeRoll?: boolean;
  readonly fileDeleteDelayMs: number;
  readonly maxMessageBytes: number;
  /** Maximum size of one uncompressed record in a compressed batch; Infinity for no limit. */
  readonly maxRecordBytes: number;
  /** Whether a leader reads and checks every record that a client sends. */
  readonly validatesRecords: boolean;
  readonly deletePolicy: boolean;
  readonly compactPolicy: boolean;
  readonly policy: TopicPolicy;
  /** Whether records can have a delivery time. */
  readonly delaysDelivery?: boolean;
  /** Undefined unless the topic is a job queue. */
  readonly queue?: QueueConfig | undefined;
  /** Undefined unless the topic has `remote.storage.enable`. */
  readonly tier?: TierConfig | undefined;
  readonly deletesTierOnDisable?: boolean;
  /** The topic's actual config, while tiering is only assumed. */
  readonly withoutTier?: LogConfig;
  /** The objects that hold the records of a read-only topic. The local segments stay empty. */
  readonly attachment?: Attachment | undefined;
  /** `producer` keeps the producer's codec. Otherwise batches with another codec are recompressed. */
  readonly compression: 'producer' | { readonly codec: number; readonly level?: number };
  readonly timestampType: 'CreateTime' | 'LogAppendTime';
  readonly timestampBeforeMaxMs: number;
  readonly timestampAfterMaxMs: number;
  /** Accepted for compatibility and ignored: files grow as they are written. */
  readonly preallocate: boolean;
  readonly deleteRetentionMs: number;
  readonly minCompactionLagMs: number;
  readonly maxCompactionLagMs: number;
  readonly minCleanableRatio: number;
  /** Set for the internal topics that brokers replay. See `EagerCompaction`. */
  readonly eagerCompaction?: boolean;
}

/** The topic's sluice.queue.* */
export interface QueueConfig {
  readonly keepIdsMs: number;
  readonly keepFinishedMs: number;
  readonly keepFinishedJobs: number;
  readonly maxJobs: number;
}

/** All values are -1 for no limit. */
export interface TierConfig {
  readonly localRetentionMs: number;
  readonly localRetentionBytes: number;
  /** A segment is copied when it is this old, or when the newer ones have `copyLagBytes`. */
  readonly copyLagMs: number;
  readonly copyLagBytes: number;
  readonly isCopyDisabled: boolean;
  /** The topic has no tiering config, but the log was loaded with a start offset that may be in tiered storage. */
  readonly isAssumed?: boolean;
}

/**
 * The config for a log whose start offset is below its local segments. Metadata that has lost a topic's tiering config
 * has also lost its retention, so the log keeps everything until the topic's config says whether tiering is on or off.
 */
export function keepingAssumedTier({ tier }: LogConfig, next: LogConfig): LogConfig {
  const isDecided = next.tier !== undefined || next.attachment !== undefined || next.deletesTierOnDisable;
  if (!tier?.isAssumed || isDecided) return next;
  return { ...next, tier, retentionMs: -1, retentionBytes: -1, compactPolicy: false, withoutTier: next };
}

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
const WEEK_MS = 7 * DAY_MS;
const GIBIBYTE = 2 ** 30;
/** Kafka's Long.MAX_VALUE, rounded to the nearest number. */
const NEVER = 2 ** 63;

/** Kafka 4.4's defaults (LogConfig, ServerLogConfigs), and those of Sluice's own configs. */
export const defaultLogConfig: LogConfig = {
  segmentBytes: GIBIBYTE,
  segmentMs: WEEK_MS,
  segmentJitterMs: 0,
  indexIntervalBytes: 4096,
  indexMaxBytes: 10 * 2 ** 20,
  retentionMs: WEEK_MS,
  retentionBytes: -1,
  flushMessages: NEVER,
  flushMs: NEVER,
  fileDeleteDelayMs: 60_000,
  maxMessageBytes: 2 ** 20 + 12,
  maxRecordBytes: Infinity,
  validatesRecords: true,
  policy: {},
  deletePolicy: true,
  compactPolicy: false,
  compression: 'producer',
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: NEVER,
  timestampAfterMaxMs: HOUR_MS,
  preallocate: false,
  deleteRetentionMs: DAY_MS,
  minCompactionLagMs: 0,
  maxCompactionLagMs: NEVER,
  minCleanableRatio: 0.5,
};

/** How long a segment may stay active. Compaction needs closed segments within max.compaction.lag.ms (KIP-354). */
export function maxSegmentMs(config: LogConfig): number {
  if (config.compactPolicy && config.maxCompactionLagMs > 0)
    return Math.min(config.maxCompactionLagMs, config.segmentMs);
  return config.segmentMs;
}

/** Whether the log is replayed into state, and its owner deletes the records that later ones have made obsolete. */
export function startsFromSnapshot({ policy, compactPolicy, queue }: LogConfig): boolean {
  return queue !== undefined || (policy.isOfOneCluster === true && !compactPolicy);
}

/** Whether deleting the oldest records relies on later ones: a snapshot, or the delivered copy of a delayed record. */
export function isPruned(config: LogConfig): boolean {
  return startsFromSnapshot(config) || config.delaysDelivery === true;
}
