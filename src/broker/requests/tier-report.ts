/** The figures of tiered storage, as SluiceQuery returns them. */
import type { TierReport } from '../../protocol/apis/sluice-query.ts';
import type { TierFigures } from '../../replication/tier/tier-figures.ts';

/** The text of an error can come from the store, and the response repeats it for each partition. */
const MAX_ERROR_LENGTH = 500;

export function tierReport(
  figures: TierFigures | undefined,
  topics: readonly string[] | null,
  nowMs: number,
): TierReport | null {
  if (figures === undefined) return null;
  const { url, cacheBytes, maxCacheBytes } = figures;
  const { activities, lastError, lastCorruptObject } = figures.counters;
  const { copy, fetch, delete: deletion } = activities;
  const ageOf = (atMs = -1): number => (atMs < 0 ? 0 : Math.max(0, Math.round(nowMs - atMs)));
  const wanted = topics && new Set(topics);
  return {
    url,
    cacheBytes,
    maxCacheBytes,
    uploads: copy.requests - copy.errors,
    uploadedBytes: copy.bytes,
    downloads: fetch.requests - fetch.errors,
    downloadedBytes: fetch.bytes,
    deletions: deletion.requests - deletion.errors,
    failures: copy.errors + fetch.errors + deletion.errors,
    lastError: lastError?.message.slice(0, MAX_ERROR_LENGTH) ?? null,
    lastErrorAgeMs: ageOf(lastError?.atMs),
    blockedFollowers: figures.blockedFollowers.length,
    followerError: figures.blockedFollowers[0]?.slice(0, MAX_ERROR_LENGTH) ?? null,
    corruptObject: lastCorruptObject?.key ?? null,
    corruptObjectAgeMs: ageOf(lastCorruptObject?.atMs),
    foreignObject: figures.foreignObject,
    lostLogs: [...figures.lostLogs],
    partitions: figures.partitions
      .filter(({ topic }) => wanted === null || wanted.has(topic))
      .map(({ logStartOffset, waitingSinceMs, uploadError, ...sizes }) => ({
        ...sizes,
        startOffset: logStartOffset,
        waitingMs: ageOf(waitingSinceMs),
        uploadError: uploadError?.slice(0, MAX_ERROR_LENGTH) ?? null,
      })),
  };
}
