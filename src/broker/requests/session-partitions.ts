/**
 * The partitions of one fetch session, in the order in which they are read. A follower fetches thousands of partitions, of which
 * few have new records. Its requests skip idle partitions, so that their cost depends only on the busy ones.
 */

import { assert } from '../../base/assert.ts';
import type { Offset } from '../../base/units.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import type { PartitionFetch, ReadResult } from '../../replication/partition-fetch.ts';

export interface SessionPartition {
  fetch: PartitionFetch;
  /** As last sent to the client; -1 if the client does not know them. */
  highWatermark: Offset;
  logStartOffset: Offset;
  /** The number of the last request that contained the partition. */
  lastRequest: number;
}

/**
 * Calls `wake` when the partition gets a record or another leader epoch, until the returned function is called. Returns
 * undefined if the partition is not idle.
 */
export type WatchIdle = (fetch: PartitionFetch, wake: () => void) => (() => void) | undefined;

/**
 * After this time, the next request reads the idle partitions too. Only a read tells the leader that the follower is alive, lets it
 * join the ISR, and finds a new start of the log.
 */
const FULL_READ_INTERVAL_MS = 200;

export class SessionPartitions {
  readonly #all = new Map<string, SessionPartition>();
  readonly #busy = new Set<SessionPartition>();
  /** Maps each idle partition to the function that stops watching it. */
  readonly #idle = new Map<SessionPartition, () => void>();
  #nextFullReadMs = 0;
  #onWake: ((partition: SessionPartition) => void) | undefined;

  get size(): number {
    return this.#all.size;
  }

  /** Adds a partition, or changes its position. */
  put(key: string, fetch: PartitionFetch, requestNumber: number): SessionPartition {
    const known = this.#all.get(key) ?? { fetch, highWatermark: -1, logStartOffset: -1, lastRequest: 0 };
    // A follower in a new leader epoch may ignore the response to its previous fetch.
    if (known.fetch.currentLeaderEpoch !== fetch.currentLeaderEpoch) known.highWatermark = -1;
    known.fetch = fetch;
    known.lastRequest = requestNumber;
    this.#all.set(key, known);
    this.#makeBusy(known);
    return known;
  }

  forget(key: string): void {
    const known = this.#all.get(key);
    if (known === undefined) return;
    this.#makeBusy(known);
    this.#busy.delete(known);
    this.#all.delete(key);
  }

  readLast(partition: SessionPartition): void {
    if (this.#busy.delete(partition)) this.#busy.add(partition);
  }

  /** Returns the partitions that a new request reads. Until `endRequest`, `onWake` gets those that it must read in addition. */
  beginRequest(nowMs: number, onWake: (partition: SessionPartition) => void): SessionPartition[] {
    assert(this.#busy.size + this.#idle.size === this.#all.size, 'a partition of a session is either read or watched');
    if (nowMs >= this.#nextFullReadMs) {
      this.stopWatching();
      this.#nextFullReadMs = nowMs + FULL_READ_INTERVAL_MS;
    }
    this.#onWake = onWake;
    return [...this.#busy];
  }

  /** Call it only for the latest request. `results` belong to the first partitions of `read`. */
  endRequest(
    { read, results }: { readonly read: readonly SessionPartition[]; readonly results: readonly ReadResult[] },
    nowMs: number,
    watchIdle: WatchIdle | undefined,
  ): void {
    this.#onWake = undefined;
    if (watchIdle === undefined || nowMs >= this.#nextFullReadMs) return;
    for (let index = 0; index < results.length; index++) {
      const partition = read[index]!;
      if (!isAtEnd(partition.fetch, results[index]!)) continue;
      const stop = watchIdle(partition.fetch, () => this.#wake(partition));
      if (stop === undefined) continue;
      this.#busy.delete(partition);
      this.#idle.set(partition, stop);
    }
  }

  /** Makes all partitions busy, and removes their listeners. */
  stopWatching(): void {
    for (const partition of this.#idle.keys()) this.#makeBusy(partition);
  }

  #wake(partition: SessionPartition): void {
    this.#makeBusy(partition);
    this.#onWake?.(partition);
  }

  #makeBusy(partition: SessionPartition): void {
    this.#idle.get(partition)?.();
    this.#idle.delete(partition);
    this.#busy.add(partition);
  }
}

function isAtEnd({ offset }: PartitionFetch, { errorCode, divergingEpoch, highWatermark }: ReadResult): boolean {
  return errorCode === ErrorCode.NONE && divergingEpoch === undefined && highWatermark === offset;
}
