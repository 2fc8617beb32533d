import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { validateBatches } from '../../../common/records/validate.ts';
import {
  type AppendOutcome,
  type AppendRejected,
  applyTimestampType,
  assignOffsets,
  batchesToStore,
  configForAppend,
  type LeaderAppendOptions,
  leaderRules,
  rejectAppend,
} from '../record-work/prepare-append.ts';
import { type CostlyBatch, recordCostUs } from '../record-work/record-cost.ts';
import { MAX_RELATIVE_OFFSET } from '../segment/offset-index.ts';
import type { LogParts } from './log-parts.ts';
import type { LogProducers } from './log-producers.ts';
import type { WriteTime } from './log-writes.ts';

type Parts = Pick<
  LogParts,
  'commits' | 'config' | 'durability' | 'gaps' | 'health' | 'ioBatch' | 'logger' | 'offsets' | 'writes'
>;

export interface FollowerAppendOptions {
  /** Batches of later epochs are ignored: they come from a fetch that was sent before this replica's role changed. */
  readonly leaderEpoch?: LeaderEpoch;
}

/**
 * Validates appends and assigns offsets synchronously, so a caller that checks something and then appends needs no
 * lock. `LogWrites` writes the batches.
 */
export class LogAppender {
  readonly #log: Parts;
  readonly #producers: LogProducers;

  constructor(log: Parts, producers: LogProducers) {
    this.#log = log;
    this.#producers = producers;
  }

  /** Estimates the cost of processing the records of a client's batch. Undefined if only the header is needed. */
  costOf(records: Buffer): CostlyBatch | undefined {
    const { config, ioBatch, logger } = this.#log;
    const costUs = recordCostUs(config, records, ioBatch.wallMs());
    return costUs === 0 ? undefined : { records, config, costUs, logger };
  }

  /**
   * Appends batches that have no offsets yet, modifying `sent` in place. KAFKA_STORAGE_ERROR means that nothing was
   * written. Unless `time` is 'now', the write may still be pending on return, and so may the write of a duplicate's
   * original.
   */
  appendAsLeader(sent: Buffer, options: LeaderAppendOptions, time: WriteTime = 'now'): AppendOutcome {
    const { writes, health } = this.#log;
    writes.prepare(time);
    if (!health.isUsable) return rejectAppend(ErrorCode.KAFKA_STORAGE_ERROR, health.unusableReason);
    if (this.#wouldReuseOffsets()) {
      // The caller may have predicted the offsets of its records, so it has to start over.
      this.skipLostOffsets(options.leaderEpoch);
      return rejectAppend(ErrorCode.KAFKA_STORAGE_ERROR, 'the log has not yet skipped the offsets of its lost records');
    }
    const config = configForAppend(this.#log.config, options);
    const nowMs = this.#log.ioBatch.wallMs();
    const prepared = options.prepared?.config === config ? options.prepared : undefined;
    const valid = prepared?.valid ?? validateBatches(sent, leaderRules(config, options, nowMs));
    if (!valid.ok) return valid;
    const rejectedOrDuplicate = this.#producers.check(sent, options);
    if (rejectedOrDuplicate !== undefined) return rejectedOrDuplicate;
    const stored = prepared?.stored ?? batchesToStore(config, sent, valid);
    if (!stored.ok) return stored;
    const { bytes } = stored;
    applyTimestampType(config, bytes, nowMs);
    const firstOffset = writes.end;
    const lastOffset = assignOffsets(bytes, firstOffset, options.leaderEpoch);
    const appendTimeMs = config.timestampType === 'LogAppendTime' ? nowMs : batch.NO_TIMESTAMP;
    const maxTimestamp = appendTimeMs === batch.NO_TIMESTAMP ? valid.maxTimestamp : appendTimeMs;
    const rejected = writes.add(bytes, lastOffset, maxTimestamp, time);
    if (rejected !== undefined) this.#producers.expectRetry(bytes);
    return this.#appended(rejected, firstOffset, lastOffset, appendTimeMs);
  }

  /**
   * For a new leader whose recovery has lost durable records: fills their offsets with an empty batch, like those that compaction
   * leaves. Otherwise new records would get the same offsets, and consumers that are past them would never see those records.
   */
  skipLostOffsets(leaderEpoch: LeaderEpoch): void {
    if (!this.#wouldReuseOffsets()) return;
    const { writes, gaps, durability, logger } = this.#log;
    const [from, to] = [writes.end, gaps.endBeforeLoss];
    const baseOffset = Math.max(from, to - MAX_RELATIVE_OFFSET);
    const filler = buildBatch({ records: [], baseOffset, lastOffsetDelta: to - 1 - baseOffset, leaderEpoch });
    // The log reports a failure itself.
    if (!this.appendAsFollower(filler, {}, 'soon').ok) return;
    void durability.flushAfterWrites();
    logger.warn('Skipping the offsets of records that were lost from the end of the log', { from, to });
  }

  /** A mirror or a restore appends the lost records again. */
  #wouldReuseOffsets(): boolean {
    const { gaps, writes, config } = this.#log;
    return gaps.endBeforeLoss > writes.end && config.policy.writeRejection === undefined;
  }

  /**
   * Appends batches that have the offsets and epochs of their leader. Ignores an incomplete batch at the end. Returns
   * OFFSET_OUT_OF_RANGE if they begin below this log's end. If their write is pending, `durable` waits for it.
   */
  appendAsFollower(fetched: Buffer, options: FollowerAppendOptions = {}, time: WriteTime = 'now'): AppendOutcome {
    const { writes, health } = this.#log;
    writes.prepare(time);
    if (!health.isUsable) return rejectAppend(ErrorCode.KAFKA_STORAGE_ERROR, health.unusableReason);
    const { config } = this.#log;
    const valid = validateBatches(fetched, {
      origin: 'replica',
      maxMessageBytes: config.maxMessageBytes,
      segmentBytes: config.segmentBytes,
      timestampType: config.timestampType,
      timestampBeforeMaxMs: config.timestampBeforeMaxMs,
      timestampAfterMaxMs: config.timestampAfterMaxMs,
      nowMs: this.#log.ioBatch.wallMs(),
      compacted: config.compactPolicy,
      leaderEpoch: options.leaderEpoch,
    });
    if (!valid.ok) return valid;
    if (valid.batches === 0) return this.#nothingAppended();
    const { firstOffset, lastOffset, maxTimestamp } = valid;
    if (firstOffset < writes.end) {
      const message = `the fetched batches begin at offset ${firstOffset}, below the log's end at ${writes.end}`;
      return rejectAppend(ErrorCode.OFFSET_OUT_OF_RANGE, message);
    }
    const bytes = valid.bytes === fetched.length ? fetched : fetched.subarray(0, valid.bytes);
    try {
      this.#log.gaps.prepareCopy(bytes, writes.end);
    } catch (error) {
      return rejectAppend(ErrorCode.KAFKA_STORAGE_ERROR, health.noteError(error, 'append to the log'));
    }
    const rejected = writes.add(bytes, lastOffset, maxTimestamp, time);
    const outcome = this.#appended(rejected, firstOffset, lastOffset, batch.NO_TIMESTAMP);
    if (!outcome.ok || outcome.durable !== undefined || !writes.isPending) return outcome;
    return { ...outcome, durable: this.#log.commits.afterWrites() };
  }

  #nothingAppended(): AppendOutcome {
    const { start, end } = this.#log.offsets;
    return {
      ok: true,
      firstOffset: end,
      lastOffset: end - 1,
      appendTimeMs: batch.NO_TIMESTAMP,
      startOffset: start,
      duplicate: false,
      durable: undefined,
    };
  }

  #appended(
    rejected: AppendRejected | undefined,
    firstOffset: Offset,
    lastOffset: Offset,
    appendTimeMs: Timestamp,
  ): AppendOutcome {
    const { commits, offsets, writes, config } = this.#log;
    const durable = rejected === undefined ? commits.commitIfDue(config.flushMessages) : undefined;
    writes.report();
    const startOffset = offsets.start;
    return rejected ?? { ok: true, firstOffset, lastOffset, appendTimeMs, startOffset, duplicate: false, durable };
  }
}
