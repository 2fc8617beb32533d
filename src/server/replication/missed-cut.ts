/**
 * The way back of a mirror cuts committed records, which may have been the reason to remove earlier ones. Leader epochs tell a
 * replica that was absent only where its log must end. In these cases it must copy the whole log again.
 */
import type { EpochEnd } from '../storage/log/leader-epochs.ts';
import type { ReadableLog } from '../storage/log/log-roles.ts';
import type { PartitionFetch } from './partition-fetch.ts';

/** For a follower that is not in sync. Returns a divergence at the start of the leader's log, or undefined. */
export function missedCut(log: ReadableLog, fetch: PartitionFetch): EpochEnd | undefined {
  const { offset, lastFetchedEpoch, logStartOffset } = fetch;
  if (!mayHaveCutRecords(log, fetch) || offset <= log.startOffset) return undefined;
  // The first epoch of a compacted log can begin after a gap, in which the follower still has records.
  const hasStaleRecords = log.config.compactPolicy && lastFetchedEpoch < (log.epochs.entries[0]?.epoch ?? -1);
  // An empty log has no epoch that would show the cut.
  const mayHaveTail = offset === logStartOffset || log.endOffsetForEpoch(lastFetchedEpoch).endOffset < offset;
  const startsTooLate = logStartOffset > log.startOffset && mayHaveTail;
  if (!hasStaleRecords && !startsTooLate) return undefined;
  return { epoch: Math.max(0, lastFetchedEpoch), endOffset: log.startOffset };
}

/** Whether the follower has no record from after the cut. If its log is longer, it is then an outdated one. */
export function mayHaveCutRecords(log: ReadableLog, { lastFetchedEpoch }: PartitionFetch): boolean {
  const savedEpoch = log.config.policy.savedEpochs?.[log.partition];
  return savedEpoch !== undefined && lastFetchedEpoch <= savedEpoch;
}
