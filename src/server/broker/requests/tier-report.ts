/** Tiered storage metrics, in the form that SluiceQuery returns. */
import type { TierReport } from '../../../common/protocol/apis/sluice-query.ts';
import type { TierStats } from '../../tier/tier-stats.ts';

/** Error text can come from the object store, and the response repeats it for each partition. */
const MAX_ERROR_LENGTH = 500;

const limited = (text: string | undefined): string | null => text?.slice(0, MAX_ERROR_LENGTH) ?? null;

export function tierReport(
  stats: TierStats | undefined,
  topics: readonly string[] | null,
  nowMs: number,
): TierReport | null {
  if (stats === undefined) return null;
  const { url, cacheBytes, maxCacheBytes, isCacheDiskFull } = stats;
  const { activities, lastError, lastCorruptObject } = stats.counters;
  const { copy, fetch, delete: deletion } = activities;
  const ageOf = (atMs = -1): number => (atMs < 0 ? 0 : Math.max(0, Math.round(nowMs - atMs)));
  const wanted = topics && new Set(topics);
  return {
    url,
    cacheBytes,
    maxCacheBytes,
    isCacheDiskFull,
    uploads: copy.requests - copy.errors,
    uploadedBytes: copy.bytes,
    downloads: fetch.requests - fetch.errors,
    downloadedBytes: fetch.bytes,
    deletions: deletion.requests - deletion.errors,
    failures: copy.errors + fetch.errors + deletion.errors,
    lastError: limited(lastError?.message),
    lastErrorAgeMs: ageOf(lastError?.atMs),
    blockedFollowers: stats.blockedFollowers.length,
    followerError: limited(stats.blockedFollowers[0]?.message),
    followerRemedy: limited(stats.blockedFollowers[0]?.remedy),
    corruptObject: lastCorruptObject?.key ?? null,
    corruptObjectAgeMs: ageOf(lastCorruptObject?.atMs),
    foreignObject: stats.foreignObject,
    lostLogs: [...stats.lostLogs],
    partitions: stats.partitions
      .filter(({ topic }) => wanted === null || wanted.has(topic))
      .map(({ logStartOffset, waitingSinceMs, problem, ...sizes }) => ({
        ...sizes,
        startOffset: logStartOffset,
        waitingMs: ageOf(waitingSinceMs),
        uploadError: limited(problem?.message),
        uploadRemedy: limited(problem?.remedy),
      })),
  };
}
