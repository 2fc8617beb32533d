/**
 * What a leader does with batches before it writes them: it checks their producers, applies the topic's timestamp type
 * and compression, and assigns offsets. Nothing here changes the log, so a refused append leaves no trace.
 */
import { messageOf } from '../../../common/base/errors.ts';
import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { setAppendTime } from '../../../common/records/patch-batch.ts';
import { recompress } from '../../../common/records/recompress.ts';
import type { RecordError, ValidationResult, ValidationRules } from '../../../common/records/validate.ts';
import type { MissedBatches } from '../producers/missed-batches.ts';
import { isInTransaction } from '../producers/producer-entry.ts';
import type { ProducerRefusal, ProducerStates } from '../producers/producer-state.ts';
import type { StagedProducers } from '../producers/staged-producers.ts';
import type { TransactionVerifications, VerificationGuard } from '../producers/transaction-verification.ts';
import type { LogConfig } from './log-config.ts';
import type { LogDurability } from './log-durability.ts';
import type { LogOffsets } from './log-offsets.ts';

export interface LeaderAppendOptions {
  readonly leaderEpoch: LeaderEpoch;
  /**
   * Batches of a `client` are validated in full. A coordinator of this broker is trusted with offsets and sequences.
   */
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

/** The work on the records of a batch, done before its append. It counts only if the log still has the same `config`. */
export interface PreparedBatch {
  readonly config: LogConfig;
  readonly valid: ValidationResult;
  readonly stored: Buffer | AppendRefused;
}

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

export interface AppendRefused {
  readonly ok: false;
  readonly errorCode: ErrorCode;
  readonly message: string;
  readonly recordErrors?: readonly RecordError[];
}

export type AppendOutcome = Appended | AppendRefused;

interface CheckedParts {
  readonly writes: { readonly producers: StagedProducers };
  readonly verifications: TransactionVerifications;
  readonly missedBatches: MissedBatches;
  readonly offsets: LogOffsets;
  readonly durability: LogDurability;
}

const DEFAULT_TRANSACTION_VERSION = 0;
const unlimitedConfigs = new WeakMap<LogConfig, LogConfig>();

export function refuseAppend(errorCode: ErrorCode, message: string): AppendRefused {
  return { ok: false, errorCode, message };
}

/** The copies of delayed records and the facts of a queue must be accepted, whatever limits the topic has for clients. */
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
};

/** The next call changes the result. Copy it to keep it. */
export function leaderRules(
  config: LogConfig,
  options: Pick<LeaderAppendOptions, 'origin' | 'produceVersion'>,
  nowMs: Timestamp,
): ValidationRules {
  rules.origin = options.origin;
  rules.maxMessageBytes = config.maxMessageBytes;
  rules.maxRecordBytes = config.maxRecordBytes ?? Infinity;
  rules.validatesRecords = config.validatesRecords === true;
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

/** Returns an outcome if a batch is out of sequence or a duplicate, and undefined if the batches can be appended. */
export function checkProducers(
  log: CheckedParts,
  bytes: Buffer,
  options: LeaderAppendOptions,
): AppendOutcome | undefined {
  const { writes, offsets, durability } = log;
  for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) {
    const producerId = batch.producerId(bytes, at);
    if (producerId === batch.NO_PRODUCER_ID) continue;
    if (options.origin === 'client' && writes.producers.isContinuedBy(producerId, bytes, at)) continue;
    const producers = writes.producers.statesFor(producerId);
    if (options.origin === 'client') {
      const original = producers.duplicateOf(bytes, at);
      if (original !== undefined) {
        return {
          ok: true,
          firstOffset: original.lastOffset - original.offsetDelta,
          lastOffset: original.lastOffset,
          // Like Kafka, return the original's timestamp whatever the topic's timestamp type is.
          appendTimeMs: original.timestamp,
          startOffset: offsets.start,
          duplicate: true,
          durable: durability.flushIfRequested(original.lastOffset),
        };
      }
    }
    const unverified = checkVerification(log, producers, bytes, at, options);
    if (unverified !== undefined) return { ok: false, ...unverified };
    const refusal = producers.refusalOf(bytes, at, {
      origin: options.origin,
      transactionVersion: options.transactionVersion ?? DEFAULT_TRANSACTION_VERSION,
    });
    if (refusal !== undefined) return { ok: false, ...refusal };
    const early = log.missedBatches.refusalOf(bytes, at, producers);
    if (early !== undefined) return { ok: false, ...early };
  }
  return undefined;
}

/** Why the batch at `at` may not begin a transaction. `refusalOf` reports an old producer epoch. */
function checkVerification(
  { verifications }: CheckedParts,
  producers: ProducerStates,
  bytes: Buffer,
  at: number,
  { origin, verification }: LeaderAppendOptions,
): ProducerRefusal | undefined {
  if (verification === undefined && verifications.isIdle) return undefined;
  const attributes = batch.attributes(bytes, at);
  if (batch.isControl(attributes)) return undefined;
  const producerId = batch.producerId(bytes, at);
  const entry = producers.entries.get(producerId);
  const epoch = batch.producerEpoch(bytes, at);
  if (entry !== undefined && epoch < entry.epoch) return undefined;
  if (verification !== undefined && batch.isTransactional(attributes) && !isInTransaction(entry, epoch)) {
    if (!verifications.holds(producerId, verification.guard)) {
      const message = `the transaction coordinator knows no transaction of producer ${producerId} in this partition`;
      return { errorCode: ErrorCode.INVALID_TXN_STATE, message };
    }
  }
  return origin === 'client' ? verifications.sequenceRefusal(bytes, at, entry) : undefined;
}

export function applyTimestampType({ timestampType }: LogConfig, bytes: Buffer, nowMs: Timestamp): void {
  if (timestampType !== 'LogAppendTime') return;
  for (let at = 0; at < bytes.length; at += batch.batchBytes(bytes, at)) setAppendTime(bytes, at, nowMs);
}

/** The same bytes, unless the topic has another codec. */
export function applyCompression(
  { compression, maxMessageBytes }: Pick<LogConfig, 'compression' | 'maxMessageBytes'>,
  sent: Buffer,
  maxUncompressedBytes?: number,
): Buffer | AppendRefused {
  if (compression === 'producer') return sent;
  const parts: Buffer[] = [];
  try {
    for (let at = 0; at < sent.length; at += batch.batchBytes(sent, at)) {
      const part = batch.isControl(batch.attributes(sent, at))
        ? sent.subarray(at, at + batch.batchBytes(sent, at))
        : recompress(sent, at, compression.codec, compression.level, maxUncompressedBytes);
      if (part.length > maxMessageBytes) {
        const message = `the batch has ${part.length} bytes in the topic's codec, more than max.message.bytes=${maxMessageBytes}`;
        return refuseAppend(ErrorCode.MESSAGE_TOO_LARGE, message);
      }
      parts.push(part);
    }
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
    return refuseAppend(ErrorCode.INVALID_RECORD, `the records cannot be decompressed: ${messageOf(error)}`);
  }
  return parts.length === 1 ? parts[0]! : Buffer.concat(parts);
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
