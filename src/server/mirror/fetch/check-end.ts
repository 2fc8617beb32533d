/**
 * Checks that the local log is still a prefix of the source's log. Compares records where possible, and falls back to
 * leader epochs.
 */

import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { type LeaderLog, type LogView, NO_BATCHES } from '../../backup/leader-log.ts';
import { commonEnd } from './compare-logs.ts';

/** The last batch is almost always conclusive, and any mismatch stops mirroring. */
const SEARCH = { firstWidth: 1, growth: 4, maxBytes: 2 * 2 ** 20, stopsAtDifference: true };

/** `start` equals `end` if the log has no records. */
export interface LocalEnd extends LogView {
  /** The source's leader epoch at the last successful check. */
  readonly checkedEpoch?: LeaderEpoch | undefined;
  /** The source's leader epoch for the batch before `end`. */
  readonly batchEpoch?: LeaderEpoch | undefined;
  /** Local retention deletes records older than this timestamp. */
  readonly expiredBefore: Timestamp;
  /** The source had the last mirrored record when it was last seen, but has since had time to replace and delete it. */
  readonly wasUnwatched?: boolean;
  /** Accept this end offset even if it cannot be verified. An actual mismatch still fails the check. */
  readonly isAccepted?: boolean;
}

export interface Continuation {
  readonly verdict: 'continues';
  readonly start: Offset;
  readonly end: Offset;
  /** The source's first batch after the local end, if it has one. */
  readonly following: Buffer;
  readonly batchEpoch: LeaderEpoch | undefined;
}

export type Check = Continuation | { readonly verdict: 'diverged' | 'unverified'; readonly detail: string };

export async function checkEnd(source: LeaderLog, local: LocalEnd): Promise<Check> {
  const [start, end] = await Promise.all([source.offset('earliest'), source.offset('latest')]);
  if (end < local.end) return diverged(`the log end offset is ${end} on the source, but ${local.end} on this cluster`);
  const next = Math.max(start, local.end);
  const following = next < end ? await source.read(next, 1) : NO_BATCHES;
  if (following.length > 0 && batch.baseOffset(following, 0) < local.end)
    return diverged(`the local log ends at offset ${local.end}, in the middle of a source batch`);
  const common = await commonEnd({ source, local }, { ...SEARCH, from: Math.max(start, local.start), to: local.end });
  if (common.end < local.end) return diverged(`the batches at offset ${common.end} differ`);
  const { lastMatch } = common;
  const match = lastMatch && { end: batch.lastOffset(lastMatch, 0) + 1, epoch: batch.leaderEpoch(lastMatch, 0) };
  const continues: Continuation = { verdict: 'continues', start, end, following, batchEpoch: local.batchEpoch };
  if (match?.end === local.end) return { ...continues, batchEpoch: match.epoch };
  const hadNoElection = source.leaderEpoch >= 0 && source.leaderEpoch === (local.checkedEpoch ?? 0);
  // If the source has nothing below the local end, none of its records can be skipped.
  if (hadNoElection || (start >= local.end && local.wasUnwatched !== true)) return continues;
  // If the source was truncated, a later epoch starts at the truncation offset.
  const epoch = local.batchEpoch ?? match?.epoch ?? 0;
  const found = await source.endOfEpoch(epoch);
  if (found !== undefined && found.endOffset < local.end && local.batchEpoch !== undefined)
    return diverged(
      `the source was truncated to offset ${found.endOffset}, but the local log ends at offset ${local.end}`,
    );
  // For an epoch that it no longer knows, a leader returns its log start offset, which may have advanced since we read
  // it.
  const isProven =
    found?.leaderEpoch === epoch && found.endOffset >= local.end && found.endOffset > (await source.offset('earliest'));
  if (isProven || local.isAccepted === true || (await hasExpired(source, local))) return continues;
  return { verdict: 'unverified', detail: `the local log ends at offset ${local.end}` };
}

/** Whether the local log is empty, and retention would also have emptied it if it held the source's current records. */
async function hasExpired(source: LeaderLog, local: LocalEnd): Promise<boolean> {
  if (local.start < local.end) return false;
  const last = await source.read(local.end - 1, 1);
  return last.length === 0 || batch.maxTimestamp(last, 0) < local.expiredBefore;
}

function diverged(detail: string): Check {
  return { verdict: 'diverged', detail };
}
