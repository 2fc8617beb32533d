/** Estimates how long it takes to validate and recompress the records of a batch, in microseconds. */

import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { openRecords } from '../../../common/records/reader.ts';
import { readsRecords } from '../../../common/records/validate.ts';
import type { LogConfig } from '../base/log-config.ts';
import { leaderRules } from './prepare-append.ts';

export interface CostlyBatch {
  readonly records: Buffer;
  readonly config: LogConfig;
  readonly costUs: number;
  readonly logger: Logger;
}

/** Limit on the inline work for all batches of a request. */
export const MAX_INLINE_US = 1000;

/** The headers of delayed records and jobs are parsed too. */
const RECORD_US = { plain: 0.04, delayed: 0.1 };
const CODEC_CALL_US = 20;
const BYTES_PER_US = { read: 4000, unpack: 1000, gunzip: 400, fastCodec: 200, gzip: 30, highLevel: 3 };
const MAX_FAST_LEVEL = 6;
/** Assumed compression ratio. Most records compress less. */
const ASSUMED_RATIO = 10;
/** Smaller batches are cheap enough without a look at their records. */
const MIN_LARGE_RECORD_BYTES = 2 ** 20;
const FROM_CLIENT = { origin: 'client' } as const;

/** 0 if the topic needs only the header. */
export function recordCostUs(config: LogConfig, sent: Buffer, nowMs: Timestamp): number {
  if (sent.length < batch.BATCH_HEADER_BYTES || sent.length > config.maxMessageBytes) return 0;
  const { compression } = config;
  const codec = batch.codecOf(batch.attributes(sent, 0));
  const converts = compression !== 'producer' && compression.codec !== codec;
  const rules = leaderRules(config, FROM_CLIENT, nowMs);
  const reads = readsRecords(sent, 0, rules);
  if (!converts && !reads) return 0;
  const bytes = assumedBytes(sent);
  const unpackSpeed = codec === CODECS.gzip ? BYTES_PER_US.gunzip : BYTES_PER_US.unpack;
  const unpackUs = codec === CODECS.none ? 0 : CODEC_CALL_US + bytes / unpackSpeed;
  const recordUs = rules.delaysDelivery === true ? RECORD_US.delayed : RECORD_US.plain;
  const parsedBytes = bytes - largeValueBytes(sent);
  const readUs = unpackUs + Math.abs(batch.recordCount(sent, 0)) * recordUs + parsedBytes / BYTES_PER_US.read;
  return (reads ? readUs : 0) + (converts ? unpackUs + CODEC_CALL_US + bytes / speedOf(compression) : 0);
}

/** A compressed batch can hide any amount of work. */
export function isSurelyQuick(batches: readonly CostlyBatch[]): boolean {
  let sumUs = 0;
  for (const { records, costUs } of batches) sumUs += isCompressed(records) ? Number.POSITIVE_INFINITY : costUs;
  return sumUs <= MAX_INLINE_US;
}

/** The uncompressed size up to which the estimate holds. */
export function assumedBytes(sent: Buffer): number {
  return isCompressed(sent) ? ASSUMED_RATIO * sent.length : sent.length;
}

export function isCompressed(sent: Buffer): boolean {
  return batch.codecOf(batch.attributes(sent, 0)) !== CODECS.none;
}

/**
 * Producers send a large record in a batch of its own. Validation skips its value unless the record must be renumbered, so copying it
 * to a thread would cost far more than the work.
 */
function largeValueBytes(sent: Buffer): number {
  if (sent.length < MIN_LARGE_RECORD_BYTES || isCompressed(sent) || batch.recordCount(sent, 0) !== 1) return 0;
  try {
    const cursor = openRecords(sent, 0);
    return cursor.next() && cursor.offsetDelta === 0 ? Math.max(0, cursor.valueLength) : 0;
  } catch (error) {
    if (error instanceof CorruptRecords) return 0;
    throw error;
  }
}

function speedOf({ codec, level = 0 }: Exclude<LogConfig['compression'], 'producer'>): number {
  if (codec !== CODECS.gzip && codec !== CODECS.zstd) return BYTES_PER_US.fastCodec;
  if (level > MAX_FAST_LEVEL) return BYTES_PER_US.highLevel;
  return codec === CODECS.gzip ? BYTES_PER_US.gzip : BYTES_PER_US.fastCodec;
}
