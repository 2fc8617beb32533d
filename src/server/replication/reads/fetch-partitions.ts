/**
 * The partitions that one reader fetches repeatedly, and its current request, which may wait for records. A reader can
 * fetch thousands of partitions, few of which have new data. So a partition that the reader has caught up with becomes
 * idle: it keeps its last result and is not read again until it reports a change.
 */
import { assert } from '../../../common/base/assert.ts';
import { isFileRegion } from '../../../common/base/files/file-region.ts';
import type { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import type { Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { type Deadlines, type Expiring, NO_DEADLINE } from '../../system/scheduling/deadlines.ts';
import { MAX_QUIET_BYTES, MAX_QUIET_PARTITION_BYTES } from '../leader/send-window.ts';
import type { ServedPartition } from '../served-partition.ts';
import { type FetchParams, failedRead, type PartitionFetch, type ReadResult } from './partition-fetch.ts';
import type { ReadableListener } from './partition-reader.ts';

/** Tells a waiting request that its connection is closing. */
export interface Cancellation {
  /** The client has disconnected and cannot receive the response. */
  readonly cancelled: boolean;
  /** The broker or the client closes the connection. Waiting requests respond immediately with the available records. */
  readonly stopping: boolean;
  /** Calls `callback` when either becomes true, until the returned function is called. */
  onCancel(callback: () => void): () => void;
}

export interface ReadRequest {
  readonly params: FetchParams;
  readonly cancellation: Cancellation;
  /** For a follower, the size of its `SendWindow`. Only low-traffic partitions may exceed it. */
  readonly windowBytes?: number;
  /** While this is the same object, `findPartition` allows the same partitions. */
  readonly access: object;
  /** Returns the hosted partition, or the error to respond with. */
  findPartition(fetch: PartitionFetch): ServedPartition | ErrorCode;
  /**
   * The partitions hold their results until this returns. It must send every file region among them, or call `discard`.
   */
  complete(): void;
  /** Called instead of `complete`, or after it has thrown. The cause is always a bug. */
  fail(error: unknown): void;
}

export interface FetchDependencies {
  readonly ioBatch: IoBatch;
  readonly deadlines: Deadlines;
}

/** Only a read tells the leader that a follower is alive, and lets it join the ISR. */
const FOLLOWER_FULL_READ_MS = 200;
/** Periodic full reads let a consumer see changes that nothing reports, such as a closed log. */
const CONSUMER_FULL_READ_MS = 1000;
/** Copies stay in memory for as long as a client does not read its response. Later records of a response are file regions. */
const MAX_COPIED_BYTES = 64 * 1024;
const UNCOMMITTED = { uncommitted: true };

/** One partition of a reader. `FetchedPartitions` writes its fields, except those marked for the owner. */
export class FetchedPartition {
  fetch: PartitionFetch;
  /** Undefined if the request ended before it read the partition. */
  result: ReadResult | undefined = undefined;
  source: ServedPartition | ErrorCode | undefined = undefined;
  /** Partitions are read in the order of their ranks. */
  rank = 0;
  /** Another read would give `result` again. */
  isIdle = false;
  isActive = false;
  isRemoved = false;
  listener: ReadableListener | undefined = undefined;
  stopListening: (() => void) | undefined = undefined;
  /** For the owner: the values last sent to the client, or -1 if the client does not know them. */
  sentHighWatermark: Offset = -1;
  sentStartOffset: Offset = -1;
  /** For the owner: the number of the last request that contained the partition. */
  lastRequest = 0;

  constructor(fetch: PartitionFetch) {
    this.fetch = fetch;
  }
}

export class FetchedPartitions implements Expiring {
  deadlineIndex = NO_DEADLINE;
  readonly #ioBatch: IoBatch;
  readonly #deadlines: Deadlines;
  readonly #all = new Set<FetchedPartition>();
  readonly #active: FetchedPartition[] = [];
  #nextRank = 0;
  #nextFullReadMs = 0;
  #isClosed = false;
  #request: ReadRequest | undefined;
  /** The parameters of the last request. The results of idle partitions depend on them. */
  #params: FetchParams | undefined;
  #access: object | undefined;
  #cancellation: Cancellation | undefined;
  #stopCancellation: (() => void) | undefined;
  #isRetry = false;
  #mayWait = false;
  #isWaiting = false;
  #isScheduled = false;
  /** How many more bytes must become readable before another read is worth it. */
  #missingBytes = 0;
  #beganMs = 0;
  /** From the last read: how long the request may wait because its only records are still being downloaded. */
  #remoteWaitMs = 0;
  /** The request has already used that wait, or may not use it. */
  #hasWaitedForStore = false;

  constructor({ ioBatch, deadlines }: FetchDependencies) {
    this.#ioBatch = ioBatch;
    this.#deadlines = deadlines;
  }

  get size(): number {
    return this.#all.size;
  }

  get hasRequest(): boolean {
    return this.#request !== undefined;
  }

  /** During `complete`: the partitions that the request has read, in order. The others stayed idle throughout. */
  get active(): readonly FetchedPartition[] {
    return this.#active;
  }

  add(fetch: PartitionFetch): FetchedPartition {
    const partition = new FetchedPartition(fetch);
    this.#all.add(partition);
    this.readLast(partition);
    this.move(partition, fetch);
    return partition;
  }

  /** The next request reads the partition with `fetch`. */
  move(partition: FetchedPartition, fetch: PartitionFetch): void {
    assert(this.#request === undefined, 'positions change between requests');
    partition.fetch = fetch;
    this.#wake(partition);
  }

  remove(partition: FetchedPartition): void {
    assert(this.#request === undefined, 'partitions are removed between requests');
    partition.isRemoved = true;
    this.#all.delete(partition);
    forgetSource(partition);
  }

  readLast(partition: FetchedPartition): void {
    partition.rank = this.#nextRank++;
  }

  /** Reads the partitions. If they have less than `minBytes`, waits for appends or until `maxWaitMs` have passed. */
  read(request: ReadRequest): void {
    assert(this.#request === undefined && !this.#isClosed, 'a reader has one request at a time');
    this.#request = request;
    this.#isRetry = false;
    this.#hasWaitedForStore = false;
    this.#mayWait = request.params.maxWaitMs > 0 && this.#all.size > 0;
    try {
      this.#begin(request);
    } catch (error) {
      this.#fail(request, error);
      return;
    }
    this.#attempt(request, true);
  }

  /** Completes the current request immediately, without the partitions that would have to wait for the disk. */
  completeNow(): void {
    const request = this.#request;
    if (request === undefined) return;
    this.#mayWait = false;
    this.#hasWaitedForStore = true;
    this.#attempt(request, true);
    if (this.#request === request) this.#complete(request);
  }

  /** Call during `complete` if the results will not be sent. */
  discard(): void {
    this.#wakeAll();
    this.#releaseResults();
  }

  /** Stops listening to the partitions, now or after the current request. */
  close(): void {
    this.#isClosed = true;
    if (this.#request !== undefined) return;
    for (const partition of this.#all) forgetSource(partition);
    this.#stopCancellation?.();
    this.#stopCancellation = undefined;
  }

  expire(): void {
    this.#mayWait = false;
    this.#readAgain();
  }

  #begin(request: ReadRequest): void {
    const { params, access, cancellation } = request;
    const nowMs = this.#ioBatch.monotonicMs();
    const isAlike = access === this.#access && readsAlike(params, this.#params!);
    // Followers and consumers listen to different events.
    if (!isAlike) for (const partition of this.#all) forgetSource(partition);
    if (!isAlike || nowMs >= this.#nextFullReadMs) {
      this.#wakeAll();
      this.#nextFullReadMs = nowMs + (params.follower === undefined ? CONSUMER_FULL_READ_MS : FOLLOWER_FULL_READ_MS);
    }
    this.#beganMs = nowMs;
    this.#params = params;
    this.#access = access;
    if (cancellation !== this.#cancellation) {
      this.#stopCancellation?.();
      this.#cancellation = cancellation;
      this.#stopCancellation = cancellation.onCancel(() => this.#schedule());
    }
    if (this.#mayWait) this.#deadlines.add(this, nowMs + params.maxWaitMs);
    this.#dropInactive();
    for (const partition of this.#active) this.#findSource(partition, request);
  }

  #findSource(partition: FetchedPartition, request: ReadRequest): void {
    const source = request.findPartition(partition.fetch);
    if (source === partition.source) return;
    forgetSource(partition);
    partition.source = source;
    if (typeof source === 'number') return;
    partition.listener ??= this.#listenerOf(partition);
    const options = request.params.follower === undefined ? undefined : UNCOMMITTED;
    partition.stopListening = source.reader.onReadable(partition.listener, options);
  }

  #listenerOf(partition: FetchedPartition): ReadableListener {
    return (bytes) => {
      this.#wake(partition);
      // The reader may never return, and appends should not keep paying for its listener.
      if (this.#request === undefined) forgetSource(partition);
      this.#missingBytes -= bytes;
      if (this.#missingBytes <= 0) this.#schedule();
    };
  }

  #wake(partition: FetchedPartition): void {
    partition.isIdle = false;
    if (partition.isActive) return;
    partition.isActive = true;
    this.#active.push(partition);
  }

  #wakeAll(): void {
    for (const partition of this.#all) this.#wake(partition);
  }

  /** Schedules another read after all writes of this I/O batch. */
  #schedule(): void {
    if (!this.#isWaiting || this.#isScheduled) return;
    this.#isScheduled = true;
    this.#ioBatch.respond(this.#respond);
  }

  readonly #respond = (): void => {
    this.#isScheduled = false;
    this.#readAgain();
  };

  #readAgain(): void {
    if (this.#isWaiting) this.#attempt(this.#request!, true);
  }

  #attempt(request: ReadRequest, loadsFirst: boolean): void {
    this.#isWaiting = false;
    try {
      const loading = loadsFirst ? this.#loadFromDisk() : undefined;
      if (loading !== undefined) {
        this.#attemptAfter(loading, request);
        return;
      }
      const isEnough = this.#readActive(request);
      const { cancelled, stopping } = request.cancellation;
      if (!isEnough && !cancelled && !stopping && (this.#mayWait || this.#waitsForStore())) {
        this.#releaseResults();
        this.#isWaiting = true;
        // Records can arrive during the read: if it raises the high watermark, a coordinator may append immediately.
        if (this.#missingBytes <= 0) this.#schedule();
        return;
      }
    } catch (error) {
      this.#fail(request, error);
      return;
    }
    this.#complete(request);
  }

  /** As in Kafka, `remote.fetch.max.wait.ms` applies even if the request's own wait is shorter. */
  #waitsForStore(): boolean {
    if (this.#remoteWaitMs === 0 || this.#hasWaitedForStore) return false;
    this.#hasWaitedForStore = true;
    const endMs = this.#beganMs + this.#remoteWaitMs;
    this.#mayWait = endMs > this.#ioBatch.monotonicMs();
    if (this.#mayWait) this.#deadlines.add(this, endMs);
    return this.#mayWait;
  }

  #attemptAfter(loading: readonly Promise<void>[], request: ReadRequest): void {
    void Promise.all(loading).then(() => {
      if (this.#request === request) this.#attempt(request, false);
    });
  }

  /** Loads old records into the page cache first, so that a read from disk does not block the event loop. */
  #loadFromDisk(): Promise<void>[] | undefined {
    let pending: Promise<void>[] | undefined;
    for (const { isIdle, source, fetch } of this.#active) {
      const loading = isIdle || typeof source === 'number' ? undefined : source!.log.reader.warm(fetch.offset);
      if (loading === undefined) continue;
      pending ??= [];
      pending.push(loading);
    }
    return pending;
  }

  /**
   * Returns whether the results are enough for a response. As in Kafka's DelayedFetch, `minBytes` counts what is available,
   * because a read ends with a batch or a segment, and waiting would not make it longer.
   */
  #readActive({ params, windowBytes = Infinity }: ReadRequest): boolean {
    const busyMaxBytes = Math.min(params.maxBytes, windowBytes);
    const active = this.#active;
    const isRetry = this.#isRetry;
    this.#isRetry = true;
    this.#missingBytes = params.minBytes;
    sortByRank(active);
    let bytes = 0;
    let availableBytes = 0;
    let quietBytes = 0;
    let copiedBytes = 0;
    let isUrgent = false;
    let remoteWaitMs = 0;
    for (let index = 0; index < active.length; index++) {
      const partition = active[index]!;
      if (partition.isIdle) continue;
      const { fetch } = partition;
      const source = partition.source!;
      const maxBytes = Math.max(0, Math.min(fetch.maxBytes, busyMaxBytes - bytes));
      const limits = { maxBytes, minOneBatch: bytes === 0, isRetry, allowsCopy: copiedBytes < MAX_COPIED_BYTES };
      let result = typeof source === 'number' ? failedRead(source) : source.read(fetch, params, limits);
      if (
        quietBytes < MAX_QUIET_BYTES &&
        isQuietAndTruncated(result, Math.min(fetch.maxBytes, params.maxBytes - bytes))
      ) {
        release(result);
        quietBytes += result.availableBytes!;
        result = (source as ServedPartition).read(fetch, params, {
          ...limits,
          maxBytes: result.availableBytes!,
          isRetry: true,
        });
      }
      const { records } = result;
      availableBytes += countForMinBytes(fetch, result);
      partition.result = result;
      if (result.remoteWaitMs !== undefined) {
        remoteWaitMs = result.remoteWaitMs;
        // A remote read ends with its downloaded range, so waiting would not return more.
        if (records !== undefined) isUrgent = true;
      }
      if (needsImmediateResponse(result)) isUrgent = true;
      else if (records === undefined) partition.isIdle = isAtEnd(source as ServedPartition, fetch, result, params);
      else {
        bytes += records.length;
        if (!isFileRegion(records)) copiedBytes += records.length;
      }
    }
    this.#missingBytes -= availableBytes;
    this.#remoteWaitMs = bytes === 0 ? remoteWaitMs : 0;
    if (this.#remoteWaitMs > 0) {
      // Even with `minBytes` 0, an empty response would look like the end of the partition.
      this.#missingBytes = Math.max(1, this.#missingBytes);
      return isUrgent;
    }
    // The request's `maxWaitMs` has passed, so any available records complete it.
    if (this.#hasWaitedForStore && bytes > 0) return true;
    return isUrgent || availableBytes >= params.minBytes;
  }

  #releaseResults(): void {
    for (const partition of this.#active) {
      if (partition.isIdle || partition.result === undefined) continue;
      release(partition.result);
      partition.result = undefined;
    }
  }

  #complete(request: ReadRequest): void {
    try {
      request.complete();
    } catch (error) {
      this.#fail(request, error);
      return;
    }
    this.#end();
  }

  #fail(request: ReadRequest, error: unknown): void {
    this.discard();
    this.#end();
    request.fail(error);
  }

  #end(): void {
    this.#request = undefined;
    this.#isWaiting = false;
    this.#deadlines.remove(this);
    for (const partition of this.#active) {
      if (partition.isIdle) continue;
      // A removed partition reports nothing more, and its log should not stay in memory.
      if (partition.result?.errorCode !== ErrorCode.NONE) forgetSource(partition);
      partition.result = undefined;
    }
    if (this.#isClosed) this.close();
  }

  #dropInactive(): void {
    const active = this.#active;
    let count = 0;
    for (const partition of active) {
      partition.isActive = !partition.isIdle && !partition.isRemoved;
      if (partition.isActive) active[count++] = partition;
    }
    // Unlike setting `length`, this keeps the array's capacity.
    while (active.length > count) active.pop();
  }
}

/** Releases the file regions of results that will not be sent. */
export function releaseAll(results: readonly ReadResult[]): void {
  for (const result of results) release(result);
}

function release({ records }: ReadResult): void {
  if (records !== undefined && isFileRegion(records)) records.release();
}

function forgetSource(partition: FetchedPartition): void {
  partition.stopListening?.();
  partition.stopListening = undefined;
  partition.source = undefined;
}

function sortByRank(partitions: FetchedPartition[]): void {
  for (let index = 1; index < partitions.length; index++) {
    if (partitions[index - 1]!.rank < partitions[index]!.rank) continue;
    partitions.sort((one, other) => one.rank - other.rank);
    return;
  }
}

/**
 * Whether the send window held back records of a low-traffic partition, although the request has room for all of them.
 */
function isQuietAndTruncated({ records, availableBytes = 0 }: ReadResult, capacityBytes: number): boolean {
  return (
    availableBytes > (records?.length ?? 0) && availableBytes <= Math.min(capacityBytes, MAX_QUIET_PARTITION_BYTES)
  );
}

function countForMinBytes({ maxBytes }: PartitionFetch, { records, availableBytes = 0 }: ReadResult): number {
  return availableBytes === Infinity ? Infinity : Math.max(records?.length ?? 0, Math.min(availableBytes, maxBytes));
}

function needsImmediateResponse({ errorCode, divergingEpoch, preferredReadReplica }: ReadResult): boolean {
  return errorCode !== ErrorCode.NONE || divergingEpoch !== undefined || preferredReadReplica >= 0;
}

function isAtEnd(source: ServedPartition, fetch: PartitionFetch, result: ReadResult, params: FetchParams): boolean {
  if (params.follower !== undefined) return result.highWatermark === fetch.offset && source.reader.isIdleAt(fetch);
  // The preferred replica depends on the progress of the followers, which the partition does not report.
  if (params.selectReplica !== undefined) return false;
  return fetch.offset >= (params.isolation === 'read_committed' ? result.lastStableOffset : result.highWatermark);
}

/** Whether two fetches return the same result at the end of a partition. */
function readsAlike(one: FetchParams, other: FetchParams): boolean {
  return (
    one.isolation === other.isolation &&
    one.allowsFollowers === other.allowsFollowers &&
    one.follower?.brokerId === other.follower?.brokerId &&
    one.follower?.brokerEpoch === other.follower?.brokerEpoch &&
    (one.selectReplica === undefined) === (other.selectReplica === undefined)
  );
}
