/**
 * What a leader does with batches before it writes them: it applies the topic's timestamp type and compression, and
 * assigns offsets. Nothing here changes the log, so a rejected append leaves no trace.
 */
import { messageOf } from '../../../common/base/errors.ts';
import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { setAppendTime } from '../../../common/records/patch-batch.ts';
import { recompress } from '../../../common/records/recompress.ts';
import { renumber } from '../../../common/records/renumber.ts';
import type { RecordError, ValidationResult, ValidationRules, ValidBatches } from '../../../common/records/validate.ts';
import type { LogConfig } from '../base/log-config.ts';
import type { VerificationGuard } from '../producers/transaction-verification.ts';

export interface LeaderAppendOptions {
  readonly leaderEpoch: LeaderEpoch;
  /** Batches from a `client` are fully validated. This broker's coordinators are trusted with offsets and sequences. */
  readonly origin: 'client' | 'coordinator';
  /** Version of the produce request, if there was one. */
  readonly produceVersion?: number | undefined;
  /** Version of the transaction protocol that a marker belongs to (KIP-890); default 0. */
  readonly transactionVersion?: number | undefined;
  /**
   * If set, a batch that begins a transaction must have been verified with the transaction coordinator (KIP-890):
   * `guard` is the result of `beginVerification`.
   */
  readonly verification?: { readonly guard: VerificationGuard | undefined } | undefined;
  readonly prepared?: PreparedBatch | undefined;
}

/** The result of processing a batch's records before its append. Valid only if the log still has the same `config`. */
export interface PreparedBatch {
  readonly config: LogConfig;
  readonly valid: ValidationResult;
  readonly stored: StoredBatches;
}

/** As in every step of an append, `ok` alone distinguishes success from rejection. */
export type StoredBatches = { readonly ok: true; readonly bytes: Buffer } | AppendRejected;

export interface Appended {
  readonly ok: true;
  /** For a duplicate: offsets of the original batch. */
  readonly firstOffset: Offset;
  readonly lastOffset: Offset;
  /**
   * LogAppendTime of the records, or -1 if the topic keeps the producer's timestamps; for a duplicate the original's.
   */
  readonly appendTimeMs: Timestamp;
  /** Start offset of the log. */
  readonly startOffset: Offset;
  /** Nothing was written, because the log has a batch with these sequence numbers. */
  readonly duplicate: boolean;
  /** Resolves when the records are durable, if flush.messages requires that; rejects with STORAGE_FAILED. */
  readonly durable: Promise<void> | undefined;
}

export interface AppendRejected {
  readonly ok: false;
  readonly errorCode: ErrorCode;
  readonly message: string;
  readonly recordErrors?: readonly RecordError[];
}

export type AppendOutcome = Appended | AppendRejected;

const unlimitedConfigs = new WeakMap<LogConfig, LogConfig>();

export function rejectAppend(errorCode: ErrorCode, message: string): AppendRejected {
  return { ok: false, errorCode, message };
}

/** Copies of delayed records and job state records must be accepted regardless of the topic's limits for clients. */
export function configForAppend(config: LogConfig, { origin }: LeaderAppendOptions): LogConfig {
  if (origin === 'client' || (config.delaysDelivery !== true && config.queue === undefined)) return config;
  if (!unlimitedConfigs.has(config)) unlimitedConfigs.set(config, withoutLimits(config));
  return unlimitedConfigs.get(config)!;
}

function withoutLimits(config: LogConfig): LogConfig {
  const sizes = { maxMessageBytes: Infinity, maxRecordBytes: Infinity, segmentBytes: Infinity };
  const times = { timestampBeforeMaxMs: -1, timestampAfterMaxMs: -1 };
  return { ...config, ...sizes, ...times, delaysDelivery: false, queue: undefined, compactPolicy: false };
}

/** Every batch needs its rules, so this object is reused. */
const rules = {
  origin: 'client' as LeaderAppendOptions['origin'],
  maxMessageBytes: 0,
  maxRecordBytes: Infinity,
  validatesRecords: false,
  delaysDelivery: false,
  isQueue: false,
  segmentBytes: 0,
  timestampType: 'CreateTime' as LogConfig['timestampType'],
  timestampBeforeMaxMs: -1,
  timestampAfterMaxMs: -1,
  nowMs: 0,
  compacted: false,
  produceVersion: undefined as number | undefined,
  // Copies set these. Adding a field after a spread would give each copy its own hidden class, and slow down every reader.
  maxUncompressedBytes: undefined,
  maxParts: undefined,
};

/** The result is overwritten by the next call. Copy it to keep it. */
export function leaderRules(
  config: LogConfig,
  options: Pick<LeaderAppendOptions, 'origin' | 'produceVersion'>,
  nowMs: Timestamp,
): ValidationRules {
  rules.origin = options.origin;
  rules.maxMessageBytes = config.maxMessageBytes;
  rules.maxRecordBytes = config.maxRecordBytes ?? Infinity;
  rules.validatesRecords = config.validatesRecords && options.origin === 'client';
  rules.delaysDelivery = config.delaysDelivery === true || config.queue !== undefined;
  rules.isQueue = config.queue !== undefined;
  rules.segmentBytes = config.segmentBytes;
  rules.timestampType = config.timestampType;
  rules.timestampBeforeMaxMs = config.timestampBeforeMaxMs;
  rules.timestampAfterMaxMs = config.timestampAfterMaxMs;
  rules.nowMs = nowMs;
  rules.compacted = config.compactPolicy;
  rules.produceVersion = options.produceVersion;
  return rules;
}

export function applyTimestampType({ timestampType }: LogConfig, bytes: Buffer, nowMs: Timestamp): void {
  if (timestampType !== 'LogAppendTime') return;
  for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) setAppendTime(bytes, at, nowMs);
}

/** Returns `sent` unchanged, unless its records must be renumbered or the topic requires another codec. */
export function batchesToStore(
  config: Pick<LogConfig, 'compression' | 'maxMessageBytes'>,
  sent: Buffer,
  valid: ValidBatches,
  maxUncompressedBytes?: number,
): StoredBatches {
  if (!valid.isMisnumbered) return applyCompression(config, sent, maxUncompressedBytes);
  const { compression, maxMessageBytes } = config;
  // Only clients' batches are renumbered, and a client sends exactly one.
  const bytes = renumber(sent, 0, compression === 'producer' ? valid : compression, maxUncompressedBytes);
  if (bytes.length <= maxMessageBytes) return { ok: true, bytes };
  const message = `the batch has ${bytes.length} bytes with corrected offsets, more than max.message.bytes=${maxMessageBytes}`;
  return rejectAppend(ErrorCode.MESSAGE_TOO_LARGE, message);
}

function applyCompression(
  { compression, maxMessageBytes }: Pick<LogConfig, 'compression' | 'maxMessageBytes'>,
  sent: Buffer,
  maxUncompressedBytes?: number,
): StoredBatches {
  if (compression === 'producer') return { ok: true, bytes: sent };
  const parts: Buffer[] = [];
  try {
    for (let at = 0; at < sent.length; at += batch.batchBytes(sent, at)) {
      const part = batch.isControl(batch.attributes(sent, at))
        ? sent.subarray(at, at + batch.batchBytes(sent, at))
        : recompress(sent, at, compression.codec, compression.level, maxUncompressedBytes);
      if (part.length > maxMessageBytes) {
        const message = `the batch has ${part.length} bytes in the topic's codec, more than max.message.bytes=${maxMessageBytes}`;
        return rejectAppend(ErrorCode.MESSAGE_TOO_LARGE, message);
      }
      parts.push(part);
    }
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
    return rejectAppend(ErrorCode.INVALID_RECORD, `the records cannot be decompressed: ${messageOf(error)}`);
  }
  return { ok: true, bytes: parts.length === 1 ? parts[0]! : Buffer.concat(parts) };
}

/** Sets the offset and leader epoch of each batch in place; returns the last offset. */
export function assignOffsets(bytes: Buffer, firstOffset: Offset, epoch: LeaderEpoch): Offset {
  let next = firstOffset;
  for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) {
    batch.setOffsetAndEpoch(bytes, at, next, epoch);
    next += batch.lastOffsetDelta(bytes, at) + 1;
  }
  return next - 1;
}
