import type { Clock } from '../base/clock.ts';
import { isFileRegion } from '../base/file-region.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { type FetchParams, failedRead, type PartitionFetch, type ReadResult } from './partition-fetch.ts';
import type { ServedPartition } from './served-partition.ts';

/** Informs a waiting request that its connection closes. */
export interface Cancellation {
  /** The client has disconnected and cannot receive the response. */
  readonly cancelled: boolean;
  /** The broker or the client closes the connection. Waiting requests respond immediately with the available records. */
  readonly stopping: boolean;
  /** Calls `callback` when either becomes true, until the returned function is called. */
  onCancel(callback: () => void): () => void;
}

/** Ends the wait of a fetch, which then responds with the available records. */
export interface EarlyCompletion {
  readonly isRequested: boolean;
  /** Calls `callback` when early completion is requested, until the returned function is called. */
  onRequest(callback: () => void): () => void;
}

export interface FetchDependencies {
  readonly clock: Clock;
  readonly cancellation: Cancellation;
  readonly earlyCompletion?: EarlyCompletion;
  /** Calls `listener` when the fetch session has added a partition to the end of `fetches`, until the returned function is called. */
  readonly onAdded?: ((listener: () => void) => () => void) | undefined;
  /** Returns the hosted partition, or the error to respond with. */
  readonly findPartition: (fetch: PartitionFetch) => ServedPartition | ErrorCode;
}

type FoundPartitions = readonly (ServedPartition | ErrorCode)[];

/**
 * Reads the partitions of a Fetch request. If they have less than `minBytes`, waits for appends or until `maxWaitMs` have
 * passed. The results have the order of `fetches`, and the caller must send or release every region among them.
 */
export async function fetchPartitions(
  fetches: readonly PartitionFetch[],
  params: FetchParams,
  dependencies: FetchDependencies,
): Promise<ReadResult[]> {
  const { clock, cancellation, earlyCompletion, findPartition } = dependencies;
  const partitions = fetches.map(findPartition);
  const deadlineMs = clock.monotonicMs() + params.maxWaitMs;
  for (let isRetry = false; ; isRetry = true) {
    const loading = loadFromDisk(fetches, partitions);
    if (loading.length > 0) await Promise.all(loading);
    while (partitions.length < fetches.length) partitions.push(findPartition(fetches[partitions.length]!));
    const { results, bytes, isUrgent } = readAll(fetches, partitions, params, isRetry);
    const remainingMs = deadlineMs - clock.monotonicMs();
    // If all partitions of a session are idle, the request waits until one is added.
    const isEmpty = fetches.length === 0 && dependencies.onAdded === undefined;
    const isComplete = isEmpty || isUrgent || bytes >= params.minBytes || remainingMs <= 0;
    if (isComplete || cancellation.cancelled || cancellation.stopping || earlyCompletion?.isRequested === true) {
      return results;
    }
    releaseAll(results);
    // The session can add a partition during the read: if the high watermark rises, a coordinator may append at once.
    if (partitions.length < fetches.length) continue;
    const uncommitted = params.follower !== undefined;
    await untilReadable(partitions, { missingBytes: params.minBytes - bytes, remainingMs, uncommitted }, dependencies);
  }
}

/** Releases the file regions of results that will not be sent. */
export function releaseAll(results: readonly ReadResult[]): void {
  for (const { records } of results) if (records !== undefined && isFileRegion(records)) records.release();
}

/** Loads old records into the page cache first, so that a read from disk does not block the event loop. */
function loadFromDisk(fetches: readonly PartitionFetch[], partitions: FoundPartitions): Promise<void>[] {
  const pending: Promise<void>[] = [];
  for (let index = 0; index < partitions.length; index++) {
    const partition = partitions[index]!;
    const loading = typeof partition === 'number' ? undefined : partition.warm(fetches[index]!.offset);
    if (loading !== undefined) pending.push(loading);
  }
  return pending;
}

function readAll(
  fetches: readonly PartitionFetch[],
  partitions: FoundPartitions,
  params: FetchParams,
  isRetry: boolean,
): { readonly results: ReadResult[]; readonly bytes: number; readonly isUrgent: boolean } {
  const results: ReadResult[] = [];
  let bytes = 0;
  let isUrgent = false;
  for (let index = 0; index < partitions.length; index++) {
    const fetch = fetches[index]!;
    const partition = partitions[index]!;
    const maxBytes = Math.max(0, Math.min(fetch.maxBytes, params.maxBytes - bytes));
    const result =
      typeof partition === 'number'
        ? failedRead(partition)
        : partition.read(fetch, params, { maxBytes, minOneBatch: bytes === 0, isRetry });
    bytes += result.records?.length ?? 0;
    isUrgent ||= needsImmediateResponse(result);
    results.push(result);
  }
  return { results, bytes, isUrgent };
}

function needsImmediateResponse({ errorCode, divergingEpoch, preferredReadReplica }: ReadResult): boolean {
  return errorCode !== ErrorCode.NONE || divergingEpoch !== undefined || preferredReadReplica >= 0;
}

/** Resolves when `missingBytes` more are readable, when the time is up, or when the fetch should end early. */
function untilReadable(
  partitions: FoundPartitions,
  wait: { readonly missingBytes: number; readonly remainingMs: number; readonly uncommitted: boolean },
  { clock, cancellation, earlyCompletion, onAdded }: FetchDependencies,
): Promise<void> {
  return new Promise((resolve) => {
    const stops: (() => void)[] = [];
    let { missingBytes } = wait;
    const finish = (): void => {
      for (const stop of stops) stop();
      stops.length = 0;
      resolve();
    };
    const timer = clock.after(wait.remainingMs, finish);
    stops.push(() => timer.cancel(), cancellation.onCancel(finish));
    if (earlyCompletion !== undefined) stops.push(earlyCompletion.onRequest(finish));
    const onReadable = (bytes: number): void => {
      const wasWaiting = missingBytes > 0;
      missingBytes -= bytes;
      // Respond at the end of this turn of the event loop, to include appends from other connections that have already
      // arrived.
      if (wasWaiting && missingBytes <= 0) clock.afterTurn(finish);
    };
    // The request does not listen to an added partition yet, so it must read again even if bytes are still missing.
    if (onAdded !== undefined) stops.push(onAdded(() => onReadable(Number.POSITIVE_INFINITY)));
    for (const partition of partitions) {
      if (typeof partition !== 'number') stops.push(partition.onReadable(onReadable, wait));
    }
  });
}
