/**
 * The changes that a follower makes to its log: it appends fetched records, truncates its log where it diverges from the
 * leader's, and starts again if the leader does not have its position. Truncation uses leader epochs, because the high watermark
 * of a follower can be too low (KIP-101, KIP-279).
 */
import type { LeaderEpoch, Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import type { AppendOutcome, EpochEnd, FollowerLog } from '../../storage/logs.ts';
import type { Step } from './next-step.ts';

/** Ignores batches from epochs after `leaderEpoch`: the leader changed during the fetch. */
export function appendFetched(log: FollowerLog, fetched: Buffer, leaderEpoch: LeaderEpoch): AppendOutcome {
  const outcome = log.appender.appendAsFollower(fetched, { leaderEpoch }, 'soon');
  if (outcome.ok || outcome.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE || !startsBeforeEmptyLog(log, fetched)) {
    return outcome;
  }
  return appendAcrossStart(log, fetched, leaderEpoch);
}

/**
 * DeleteRecords moved the start of the leader's log into the middle of the first batch. Batches are only copied as a
 * whole, so the files must begin earlier. The write is synchronous, so that no fetch sees the start offset or the high
 * watermark move backwards. Otherwise a consumer could read the deleted records.
 */
function appendAcrossStart(log: FollowerLog, fetched: Buffer, leaderEpoch: LeaderEpoch): AppendOutcome {
  requireIdle(log);
  const { startOffset, endOffset, highWatermark } = log;
  log.truncateFullyAndStartAt(batch.baseOffset(fetched, 0));
  const outcome = log.appender.appendAsFollower(fetched, { leaderEpoch }, 'now');
  if (log.failure !== undefined) return outcome;
  if (log.endOffset < endOffset) log.truncateFullyAndStartAt(endOffset, startOffset);
  log.updateHighWatermark(highWatermark);
  log.maintenance.advanceStartOffset(startOffset);
  return outcome;
}

function startsBeforeEmptyLog(log: FollowerLog, fetched: Buffer): boolean {
  if (log.nextOffset !== log.localStartOffset || fetched.length < batch.BATCH_HEADER_BYTES) return false;
  return batch.baseOffset(fetched, 0) < log.endOffset && batch.lastOffset(fetched, 0) >= log.endOffset;
}

/** Whether the leader has compacted the range that it has sent. `batches` are not validated yet. */
export function isCompacted(log: FollowerLog, batches: Buffer): boolean {
  if (!log.config.compactPolicy) return false;
  for (let at = 0, end = log.nextOffset; at + batch.BATCH_HEADER_BYTES <= batches.length;) {
    if (batch.showsCompaction(batches, at, end)) return true;
    end = batch.lastOffset(batches, at) + 1;
    at += Math.max(batch.BATCH_HEADER_BYTES, batch.batchBytes(batches, at));
  }
  return false;
}

/** Carries out a step that removes records from the log. */
export function trimLog(log: FollowerLog, step: Exclude<Step, { action: 'continue' | 'rebuild' }>): void {
  requireIdle(log);
  if (step.action === 'restart') log.truncateFullyAndStartAt(step.offset);
  else if (step.action === 'failBack') log.truncateIntoCompacted(step.offset);
  else log.truncateTo(step.offset, { mayBeCommitted: step.action === 'saveAndTruncate' });
}

/**
 * The end of the leader's epoch, in the leader's log or in this one, whichever is lower. If this log does not have that epoch, the
 * next fetch shows whether it still diverges.
 */
export function divergingOffset(log: FollowerLog, leader: EpochEnd): Offset {
  const own = leader.epoch < 0 ? UNKNOWN : log.endOffsetForEpoch(leader.epoch);
  return Math.min(leader.endOffset, own.epoch < 0 ? Infinity : own.endOffset, log.endOffset);
}

/** A truncation would block the event loop until the pending write completes, so throw and let the fetcher retry. */
export function requireIdle(log: FollowerLog): void {
  if (log.writes.hasJob) throw new Error('cannot truncate the log while a write is in progress');
}

const UNKNOWN: EpochEnd = { epoch: -1, endOffset: -1 };
