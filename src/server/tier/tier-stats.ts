/** A broker's tiered storage statistics, used for metrics, `sluice tier status` and findings. */
import type { Failure } from '../system/problem.ts';

/** A tiered partition that this broker leads. Times are in milliseconds since the Unix epoch. */
export interface PartitionStats {
  readonly topic: string;
  readonly partition: number;
  readonly logStartOffset: number;
  readonly localStartOffset: number;
  readonly localBytes: number;
  /** Free space on the log's disk while segments are waiting for upload, and otherwise -1. */
  readonly freeBytes: number;
  /** -1 while the catalog is not loaded. */
  readonly remoteBytes: number;
  readonly remoteSegments: number;
  /** Closed segments that are due for upload, or would be without an open transaction. The active segment does not count. */
  readonly waitingBytes: number;
  readonly waitingSegments: number;
  /**
   * When the oldest waiting segment became due, or when this broker first saw it waiting. -1 if no segment is waiting.
   */
  readonly waitingSinceMs: number;
  /** The first offset of the transaction that is blocking the uploads, or -1. */
  readonly openTransactionOffset: number;
  /** Why the last upload failed, or why uploaded segments cannot be deleted from local disk. */
  readonly problem: Failure | undefined;
}

export type TierActivity = 'copy' | 'fetch' | 'delete';

export interface ActivityCounts {
  requests: number;
  errors: number;
  bytes: number;
}

/** Counters since broker startup. Every part of tiered storage reports its object store activity here. */
export class TierCounters {
  readonly activities: Readonly<Record<TierActivity, ActivityCounts>> = {
    copy: { requests: 0, errors: 0, bytes: 0 },
    fetch: { requests: 0, errors: 0, bytes: 0 },
    delete: { requests: 0, errors: 0, bytes: 0 },
  };
  lastError: { readonly message: string; readonly atMs: number } | undefined;
  corruptReads = 0;
  /** The last corrupt object of each topic, keyed by topic ID, oldest first. */
  readonly #corruptObjects = new Map<string, CorruptObject>();

  get lastCorruptObject(): CorruptObject | undefined {
    return [...this.#corruptObjects.values()].at(-1);
  }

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

  /** An object failed validation, or is missing even though the metadata references it. */
  foundCorrupt(key: string, atMs: number): void {
    this.corruptReads++;
    const topicId = topicIdIn(key);
    this.#corruptObjects.delete(topicId);
    this.#corruptObjects.set(topicId, { key, atMs });
  }

  forgetDeletedTopics(exists: (topicId: string) => boolean): void {
    for (const topicId of this.#corruptObjects.keys()) if (!exists(topicId)) this.#corruptObjects.delete(topicId);
  }
}

interface CorruptObject {
  readonly key: string;
  readonly atMs: number;
}

/**
 * A key starts with its topic's prefix. An attached topic's key starts with the original's prefix, and ends with its
 * own topic ID.
 */
function topicIdIn(key: string): string {
  return (/ \(attached as .*([\w-]{22})\)$/.exec(key) ?? /([\w-]{22})\//.exec(key))?.[1] ?? '';
}

export interface TierStats {
  /** `sluice.remote.storage.url` */
  readonly url: string;
  readonly cacheBytes: number;
  readonly maxCacheBytes: number;
  /** If true, remote records cannot be read. */
  readonly isCacheDiskFull: boolean;
  readonly counters: TierCounters;
  readonly partitions: readonly PartitionStats[];
  /** The key of an object from another cluster with the same IDs. While there is one, the broker deletes nothing. */
  readonly foreignObject: string | null;
  /** The partitions led by this broker that have records in the store from before a loss of all disks. */
  readonly lostLogs: readonly { readonly topic: string; readonly partition: number }[];
  /** One reason for each follower that cannot delete its expired local segments. */
  readonly blockedFollowers: readonly Failure[];
}
