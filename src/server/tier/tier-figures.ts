/** What a broker reports about its part of tiered storage, for metrics, `sluice tier status` and findings. */
import type { Failure } from '../system/problem.ts';

/** A tiered partition that this broker leads. Times are milliseconds since 1970. */
export interface PartitionFigures {
  readonly topic: string;
  readonly partition: number;
  readonly logStartOffset: number;
  readonly localStartOffset: number;
  readonly localBytes: number;
  /** Of the log's disk while segments wait; otherwise -1. */
  readonly freeBytes: number;
  /** -1 while the list of remote segments is not loaded. */
  readonly remoteBytes: number;
  readonly remoteSegments: number;
  /** Closed segments that are due for upload, or would be without an open transaction. The active segment does not count. */
  readonly waitingBytes: number;
  readonly waitingSegments: number;
  /** When the oldest of them became due, or when this broker first saw it waiting; -1 if none waits. */
  readonly waitingSinceMs: number;
  /** The first offset of the transaction that holds them back; -1 if none does. */
  readonly openTransactionOffset: number;
  /** Why the last upload failed, or why uploaded segments stay on the disk. */
  readonly problem: Failure | undefined;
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
  /** The last one of each topic by its id, oldest first. */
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

  /** An object failed its checks, or is missing although the metadata names it. */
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

/** A key begins with the folder of its topic. That of an attached topic has the original's folder, and ends with its own id. */
function topicIdIn(key: string): string {
  return (/ \(attached as .*([\w-]{22})\)$/.exec(key) ?? /([\w-]{22})\//.exec(key))?.[1] ?? '';
}

export interface TierFigures {
  /** `sluice.remote.storage.url` */
  readonly url: string;
  readonly cacheBytes: number;
  readonly maxCacheBytes: number;
  /** Old records cannot be read then. */
  readonly isCacheDiskFull: boolean;
  readonly counters: TierCounters;
  readonly partitions: readonly PartitionFigures[];
  /** The key of an object from another cluster with the same ids. While there is one, the broker removes nothing. */
  readonly foreignObject: string | null;
  /** The partitions that it leads, and whose records from before a loss of all disks are in the store. */
  readonly lostLogs: readonly { readonly topic: string; readonly partition: number }[];
  /** One reason for each follower that keeps local segments which should leave its disk. */
  readonly blockedFollowers: readonly Failure[];
}
