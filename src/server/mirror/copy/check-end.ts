/** Finds out whether the source's log still continues the local one. Records decide, and without them leader epochs. */
import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { compareLogs } from './compare-logs.ts';
import { type LeaderLog, NO_BATCHES } from '../../backup/leader-log.ts';

const MAX_COMPARED_BYTES = 2 * 2 ** 20;
const WINDOW_GROWTH = 4;

export type SourceLog = Pick<LeaderLog, 'leaderEpoch' | 'offset' | 'read' | 'endOfEpoch'>;

export interface LocalEnd extends Pick<LeaderLog, 'read'> {
  /** Equals `end` if the log has no records. */
  readonly start: Offset;
  readonly end: Offset;
  /** Of the source's leader, at the last check that passed. */
  readonly checkedEpoch?: LeaderEpoch | undefined;
  /** The source's epoch of the batch before `end`. */
  readonly batchEpoch?: LeaderEpoch | undefined;
  /** The local retention deletes records from before this time. */
  readonly expiredBefore: Timestamp;
  /** The source had the last copied record when it was last seen, and has had time to replace and delete it. */
  readonly wasUnwatched?: boolean;
  /** This end needs no proof. A difference still counts. */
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

export async function checkEnd(source: SourceLog, local: LocalEnd): Promise<Check> {
  const [start, end] = await Promise.all([source.offset('earliest'), source.offset('latest')]);
  if (end < local.end) return diverged(`the source ends at offset ${end}, and the copy at ${local.end}`);
  const next = Math.max(start, local.end);
  const following = next < end ? await source.read(next, 1) : NO_BATCHES;
  if (following.length > 0 && batch.baseOffset(following, 0) < local.end)
    return diverged(`the copy ends at offset ${local.end}, inside a batch of the source`);
  const { differsAt, match } = await findLastMatch(source, local, Math.max(start, local.start));
  if (differsAt !== undefined) return diverged(`the batches at offset ${differsAt} differ`);
  const continues: Continuation = { verdict: 'continues', start, end, following, batchEpoch: local.batchEpoch };
  if (match?.end === local.end) return { ...continues, batchEpoch: match.epoch };
  const hadNoElection = source.leaderEpoch >= 0 && source.leaderEpoch === (local.checkedEpoch ?? 0);
  // If the source has nothing below the local end, none of its records can be skipped.
  if (hadNoElection || (start >= local.end && local.wasUnwatched !== true)) return continues;
  // After a truncation, a later epoch begins at its offset.
  const epoch = local.batchEpoch ?? match?.epoch ?? 0;
  const found = await source.endOfEpoch(epoch);
  if (found !== undefined && found.endOffset < local.end && local.batchEpoch !== undefined)
    return diverged(`the source was truncated to offset ${found.endOffset}, and the copy ends at ${local.end}`);
  // For an epoch that it has forgotten, a leader returns the start of its log, which may have advanced meanwhile.
  const isProven =
    found?.leaderEpoch === epoch && found.endOffset >= local.end && found.endOffset > (await source.offset('earliest'));
  if (isProven || local.isAccepted === true || (await hasExpired(source, local))) return continues;
  return { verdict: 'unverified', detail: `the copy ends at offset ${local.end}` };
}

/** Whether the local log is empty, and would be so with the present records of the source too. */
async function hasExpired(source: SourceLog, local: LocalEnd): Promise<boolean> {
  if (local.start < local.end) return false;
  const last = await source.read(local.end - 1, 1);
  return last.length === 0 || batch.maxTimestamp(last, 0) < local.expiredBefore;
}

function diverged(detail: string): Check {
  return { verdict: 'diverged', detail };
}

interface Match {
  readonly end: Offset;
  readonly epoch: LeaderEpoch;
}

/** Goes back from the local end in growing windows. */
async function findLastMatch(
  source: SourceLog,
  local: LocalEnd,
  start: Offset,
): Promise<{ differsAt?: Offset | undefined; match?: Match | undefined }> {
  let match: Match | undefined;
  const onMatch = (bytes: Buffer): void => {
    match = { end: batch.lastOffset(bytes, 0) + 1, epoch: batch.leaderEpoch(bytes, 0) };
  };
  for (let to = local.end, width = 1; to > start; to -= width, width *= WINDOW_GROWTH) {
    const bytes = width === 1 ? 1 : undefined;
    const logs = { source: (at: Offset) => source.read(at, bytes), local: (at: Offset) => local.read(at, bytes) };
    const range = { from: Math.max(start, to - width), to, maxBytes: MAX_COMPARED_BYTES };
    const { differsAt } = await compareLogs(logs, range, onMatch);
    if (differsAt !== undefined || match !== undefined) return { differsAt, match };
  }
  return {};
}
