/**
 * The segments of one attached partition. The first read scans the store, and a read that finds an object missing
 * triggers a rescan, because the original topic may still be applying retention. Records that it has expired advance
 * the log start offset. Any other missing record fails the reads that need it, and is never skipped.
 */

import { countWhile } from '../../../common/base/collections/binary-search.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { Attachment } from '../../config/attachment.ts';
import { isObjectNotFound, type ObjectStore } from '../../object-store/object-store.ts';
import type { ArchivedPartition } from '../../replication/partition-roles.ts';
import type { AbortedTransaction } from '../../storage/formats.ts';
import { ATTACHED_EPOCH } from '../../storage/logs.ts';
import {
  endsAt,
  type LogEnd,
  loadOpenTransactions,
  partitionPrefix,
  type RemoteSegment,
  type ScannedPartition,
  type SegmentPart,
  scanPartition,
  storedSegment,
  type TopicIdPartition,
} from '../../storage/remote-objects.ts';
import type { FoundSegment, SegmentSource, StoredSegment } from '../../storage/remote-transfers.ts';
import { type Failure, failureOf } from '../../system/problem.ts';
import type { TierContext } from '../tier-context.ts';

export interface SourceContext extends Pick<TierContext, 'clock' | 'logger' | 'counters'> {
  /** How many more scans this broker may run concurrently. */
  readonly scans: { free: number };
}

const MIN_SCAN_INTERVAL_MS = 1000;

export class AttachedSource implements SegmentSource {
  scanCount = 0;
  readonly #partition: ArchivedPartition;
  /** The store, or the reason why the broker cannot use it. */
  readonly #store: ObjectStore | string;
  readonly #context: SourceContext;
  readonly #original: TopicIdPartition;
  readonly #end: LogEnd;
  readonly #closed = new AbortController();
  #scanned: ScannedPartition | undefined;
  #parts: readonly SegmentPart[] = [];
  /**
   * The transactions whose markers are beyond the end offset. Undefined until they have been loaded from the last
   * segment.
   */
  #open: readonly AbortedTransaction[] | undefined;
  /** Why records are missing, if the scan found a reason. */
  #problem: string | undefined;
  #scanFailure: Failure | undefined;
  #isScanning = false;
  #nextScanMs = Number.NEGATIVE_INFINITY;

  constructor(partition: ArchivedPartition, store: ObjectStore | string, context: SourceContext) {
    const { topic, topicId, partitions } = partition.log.config.attachment as Attachment;
    const [, endOffset, lastEpoch] = partitions[partition.partition]!;
    this.#partition = partition;
    this.#store = store;
    this.#context = context;
    this.#original = { topic, topicId, partition: partition.partition };
    this.#end = { endOffset, lastEpoch };
    if (typeof store === 'string') this.#problem = store;
  }

  find(offset: Offset): FoundSegment | undefined {
    const store = this.#store;
    if (typeof store === 'string') return this.#missing(offset, this.#end.endOffset);
    if (this.#scanned === undefined) return void this.#scanSoon();
    const parts = this.#parts;
    const part = parts[countWhile(parts.length, (at) => parts[at]!.endOffset <= offset)];
    if (part === undefined || part.baseOffset > offset) {
      return this.#missing(offset, part?.baseOffset ?? this.#end.endOffset);
    }
    return { segment: this.#readable(store, part.segment), endOffset: part.endOffset };
  }

  highestOffset(): Offset {
    const { startOffset, endOffset } = this.#partition.log;
    return startOffset < endOffset ? endOffset - 1 : -1;
  }

  /**
   * The open transactions that start below `to`. They are treated as aborted, because there is no evidence that they
   * committed.
   */
  openTransactions(to: Offset): readonly AbortedTransaction[] {
    return this.#open?.filter(({ firstOffset }) => firstOffset < to) ?? [];
  }

  close(): void {
    this.#closed.abort();
  }

  #readable(store: ObjectStore, segment: RemoteSegment): StoredSegment {
    const stored = storedSegment(store, segment);
    const noteMissing = (error: unknown): never => {
      if (!isObjectNotFound(error)) throw error;
      this.#scanSoon();
      // A scan does not require the indexes, so it would keep finding this segment.
      const isLasting = this.#scanned?.problems.some((problem) => problem.includes(`${segment.segmentId}.`)) === true;
      throw isLasting ? new SluiceError('OBJECT_DAMAGED', messageOf(error)) : error;
    };
    return {
      ...stored,
      name: this.#nameOf(stored.name),
      epochAt: () => ATTACHED_EPOCH,
      object: { ...stored.object!, epochs: [{ epoch: ATTACHED_EPOCH, startOffset: 0 }], onFailure: noteMissing },
      readIndexes: (signal) => stored.readIndexes(signal).catch(noteMissing),
      readRange: (...range) => stored.readRange(...range).catch(noteMissing),
    };
  }

  /** A placeholder for missing records. It matches every timestamp and may have aborts, so that no lookup skips it. */
  #missing(offset: Offset, endOffset: Offset): FoundSegment {
    this.#scanSoon();
    const reason = this.#problem ?? `the records before offset ${endOffset} no longer exist in the object store`;
    const fail = () => Promise.reject(new SluiceError('OBJECT_DAMAGED', reason));
    const segment = {
      name: this.#nameOf(partitionPrefix(this.#original)),
      baseOffset: offset,
      lastOffset: endOffset - 1,
      sizeBytes: 0,
      maxTimestamp: Number.MAX_SAFE_INTEGER,
      mayHaveAborts: true,
      epochAt: () => ATTACHED_EPOCH,
      readIndexes: fail,
      readRange: fail,
    };
    return { segment, endOffset };
  }

  /**
   * Topics that attach the same objects need separate cache entries, because their epochs and open transactions differ.
   */
  #nameOf(key: string): string {
    return `${key} (attached as ${this.#partition.topic}-${this.#partition.topicId})`;
  }

  get failure(): Failure | undefined {
    if (typeof this.#store !== 'string') return this.#scanFailure;
    return { message: this.#store, remedy: 'Fix sluice.remote.storage.attach.urls, and restart the broker.' };
  }

  /** Lets a failure clear even if no client is reading. */
  retryScan(): void {
    if (this.#scanFailure !== undefined) this.#scanSoon();
  }

  /** Readers retry, so a scan that cannot start now does not need to be queued. */
  #scanSoon(): void {
    const { clock, counters, scans } = this.#context;
    const store = this.#store;
    if (typeof store === 'string' || this.#closed.signal.aborted) return;
    if (this.#isScanning || scans.free === 0 || clock.monotonicMs() < this.#nextScanMs) return;
    this.#isScanning = true;
    scans.free--;
    const startedMs = clock.monotonicMs();
    void this.#scan(store)
      .then(() => {
        this.#scanFailure = undefined;
      })
      .catch((error: unknown) => {
        if (this.#closed.signal.aborted) return;
        counters.failed('fetch', messageOf(error), clock.wallMs());
        this.#scanFailure = failureOf(error);
      })
      .finally(() => {
        const nowMs = clock.monotonicMs();
        this.#nextScanMs = nowMs + Math.max(MIN_SCAN_INTERVAL_MS, nowMs - startedMs);
        this.#isScanning = false;
        scans.free++;
      });
  }

  async #scan(store: ObjectStore): Promise<void> {
    const { signal } = this.#closed;
    const end = this.#end;
    const scanned = await scanPartition(store, this.#original, {
      signal,
      end,
      wantsExpired: true,
      known: this.#scanned?.manifests,
    });
    const last = scanned.manifests.values().find(({ segment }) => endsAt(segment, end));
    let problem = scanned.problems[0];
    try {
      if (last !== undefined) this.#open ??= await loadOpenTransactions(store, last, signal);
    } catch (error) {
      if (!(error instanceof SluiceError && error.code === 'OBJECT_DAMAGED') && !isObjectNotFound(error)) throw error;
      problem = messageOf(error);
    }
    signal.throwIfAborted();
    this.scanCount++;
    this.#scanned = scanned;
    this.#problem = problem;
    // Without the last segment, neither the lineage nor the open transactions are known.
    this.#parts = last === undefined || this.#open === undefined ? [] : scanned.log.parts;
    this.#advanceStart(Math.min(expiredTo(scanned), end.endOffset));
    this.#partition.reader.onLoaded();
  }

  #advanceStart(startOffset: Offset): void {
    const { log, topic, partition } = this.#partition;
    if (startOffset <= log.startOffset) return;
    this.#context.logger.info(
      "Advanced an attached partition's log start offset because the original topic deleted records",
      { topic, partition, startOffset },
    );
    log.maintenance.advanceStartOffset(startOffset);
  }
}

/**
 * Kafka does not store the log start offset, so its first segment is used. A store with no segments may be the wrong
 * one, and proves nothing.
 */
function expiredTo({ description, log, manifests, problems }: ScannedPartition): Offset {
  if (description !== undefined) return log.startOffset;
  if (manifests.size === 0 || problems.length > 0) return 0;
  return manifests.values().reduce((first, { segment }) => Math.min(first, segment.startOffset), Infinity);
}
