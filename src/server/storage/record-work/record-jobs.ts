/** CPU-bound work on records. It is stateless, so it gives the same result on the event loop and in a thread. */

import type { Int64 } from '../../../common/base/bytes/int64.ts';
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import { BATCH_HEADER_BYTES, leaderEpoch } from '../../../common/records/batch.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { openRecords } from '../../../common/records/reader.ts';
import { recompress } from '../../../common/records/recompress.ts';
import { type ValidationResult, type ValidationRules, validateBatches } from '../../../common/records/validate.ts';
import { memoryLimits } from '../../system/process/memory-limits.ts';
import type { LogConfig } from '../base/log-config.ts';
import { type AppendRejected, batchesToStore } from './prepare-append.ts';

export type RecordJob = PrepareJob | SearchJob | UnpackJob;

export interface PrepareJob {
  readonly kind: 'prepare';
  readonly batch: Uint8Array;
  readonly rules: ValidationRules;
  readonly compression: LogConfig['compression'];
}

export interface SearchJob {
  readonly kind: 'search';
  readonly batch: Uint8Array;
  readonly timestamp: Int64;
  readonly from: Offset;
}

interface UnpackJob {
  readonly kind: 'unpack';
  readonly batch: Uint8Array;
  readonly maxBytes: number;
}

export interface TimestampedOffset {
  readonly offset: Offset;
  readonly timestamp: Int64;
  /** -1 if the record's batch has none. */
  readonly leaderEpoch: LeaderEpoch;
}

export interface JobResult {
  /** The batch in another codec, or with corrected offsets. */
  readonly converted?: Uint8Array;
  readonly valid?: ValidationResult;
  /** The batch must be compressed again, which the caller's estimate does not cover. Run the job without a limit. */
  readonly exceedsEstimate?: boolean;
  /** The batch header, which validation may have corrected. */
  readonly header?: Uint8Array;
  /** Why a valid batch cannot be stored after its conversion. */
  readonly refusal?: AppendRejected;
  readonly found?: TimestampedOffset;
  readonly threadMs?: number;
}

/** Clients write blocks of 32 KiB or more. Many smaller ones take longer than their size suggests. */
const MIN_ESTIMATED_PART_BYTES = 16 * 1024;

/**
 * Records that decompress to more than `maxUncompressedBytes` count as corrupt. Only `prepare` never throws
 * CorruptRecords.
 */
export function runJob(job: RecordJob, maxUncompressedBytes?: number): JobResult {
  const batch = asBuffer(job.batch);
  if (job.kind === 'unpack') return { converted: recompress(batch, 0, CODECS.none, undefined, job.maxBytes) };
  if (job.kind === 'search') return search(batch, job, maxUncompressedBytes);
  return prepare(batch, job, maxUncompressedBytes);
}

function prepare(batch: Buffer, { rules, compression }: PrepareJob, estimatedBytes: number | undefined): JobResult {
  const maxUncompressedBytes = estimatedBytes ?? memoryLimits().decompressedBatchBytes;
  const maxParts = estimatedBytes === undefined ? undefined : Math.ceil(estimatedBytes / MIN_ESTIMATED_PART_BYTES);
  const valid = validateBatches(batch, { ...rules, maxUncompressedBytes, maxParts });
  if (!valid.ok) return { valid };
  if (valid.isMisnumbered && valid.codec !== CODECS.none && estimatedBytes !== undefined)
    return { valid, exceedsEstimate: true };
  const header = new Uint8Array(batch.subarray(0, BATCH_HEADER_BYTES));
  const keepsCodec = compression === 'producer' || compression.codec === valid.codec;
  if (keepsCodec && !valid.isMisnumbered) return { valid, header };
  const stored = batchesToStore(
    { compression, maxMessageBytes: rules.maxMessageBytes },
    batch,
    valid,
    maxUncompressedBytes,
  );
  return stored.ok ? { valid, header, converted: stored.bytes } : { valid, header, refusal: stored };
}

function search(batch: Buffer, { timestamp, from }: SearchJob, maxUncompressedBytes: number | undefined): JobResult {
  for (const records = openRecords(batch, 0, { maxUncompressedBytes }); records.next();) {
    if (records.exactTimestamp < timestamp || records.offset < from) continue;
    return { found: { offset: records.offset, timestamp: records.exactTimestamp, leaderEpoch: leaderEpoch(batch, 0) } };
  }
  return {};
}

/** A Buffer that is posted between threads arrives as a Uint8Array. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
}
