/** What a broker reports about its part of tiered storage, for metrics, `sluice tier status` and findings. */

/** A tiered partition that this broker leads. Times are milliseconds since 1970. */
export interface PartitionFigures {
  readonly topic: string;
  readonly partition: number;
  readonly logStartOffset: number;
  readonly localStartOffset: number;
  readonly localBytes: number;
  /** -1 while the list of remote segments is not loaded. */
  readonly remoteBytes: number;
  readonly remoteSegments: number;
  /** Closed segments that are due for upload. The active segment does not count. */
  readonly waitingBytes: number;
  readonly waitingSegments: number;
  /** When the oldest of them became due, or when this broker first saw it waiting; -1 if none waits. */
  readonly waitingSinceMs: number;
  /** Why the last upload failed; null after one has succeeded. */
  readonly uploadError: string | null;
}

export type TierActivity = 'copy' | 'fetch' | 'delete';

export interface ActivityCounts {
  requests: number;
  errors: number;
  bytes: number;
}

/** Counts since the start of the broker. Each part of tiered storage reports here what it did with the store. */
export class TierCounters {
  readonly activities: Readonly<Record<TierActivity, ActivityCounts>> = {
    copy: { requests: 0, errors: 0, bytes: 0 },
    fetch: { requests: 0, errors: 0, bytes: 0 },
    delete: { requests: 0, errors: 0, bytes: 0 },
  };
  lastError: { readonly message: string; readonly atMs: number } | undefined;
  corruptReads = 0;
  lastCorruptObject: { readonly key: string; readonly atMs: number } | undefined;

  /** A segment was uploaded or deleted, or a range was downloaded. */
  succeeded(activity: TierActivity, bytes = 0): void {
    this.activities[activity].requests++;
    this.activities[activity].bytes += bytes;
  }

  failed(activity: TierActivity, message: string, atMs: number): void {
    this.activities[activity].requests++;
    this.activities[activity].errors++;
    this.lastError = { message, atMs };
  }

  /** An object failed its checks, or is missing although the metadata names it. */
  foundCorrupt(key: string, atMs: number): void {
    this.corruptReads++;
    this.lastCorruptObject = { key, atMs };
  }
}

export interface TierFigures {
  /** `sluice.remote.storage.url` */
  readonly url: string;
  readonly cacheBytes: number;
  readonly maxCacheBytes: number;
  readonly counters: TierCounters;
  readonly partitions: readonly PartitionFigures[];
  /** One reason for each follower that keeps its local segments, because it does not find their copies in the store. */
  readonly blockedFollowers: readonly string[];
  /** The key of an object from another cluster with the same ids. While there is one, the broker removes nothing. */
  readonly foreignObject: string | null;
  /** The partitions that it leads, and whose records from before a loss of all disks are in the store. */
  readonly lostLogs: readonly { readonly topic: string; readonly partition: number }[];
}
