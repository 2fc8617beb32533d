/** Uploads a partition's closed segments to the object store. */
import { assert } from '../../common/base/assert.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import type { Offset, Timestamp } from '../../common/base/units.ts';
import { newUuid } from '../../common/base/uuid.ts';
import { crc32c } from '../../common/records/crc32c.ts';
import { encodeEpochs } from '../storage/formats.ts';
import type { ClosedSegment, SegmentSummary, TierConfig } from '../storage/logs.ts';
import {
  backfillField,
  objectName,
  partitionPrefix,
  type RemoteSegment,
  RemoteSegmentState,
  uploadSegment,
  writeEndNote,
} from '../storage/remote-objects.ts';
import type { TransferThreads } from '../storage/remote-transfers.ts';
import { type Failure, failureOf } from '../system/problem.ts';
import { checkStore } from './check-store.ts';
import { LostCopies } from './lost-copies.ts';
import type { PartitionStats } from './tier-stats.ts';
import { copyAt, type TieredReplica } from './tiered-replica.ts';

/** An upload that is recorded in the catalog but has not finished. */
interface StartedCopy {
  readonly segment: RemoteSegment;
  readonly fingerprint: string;
  readonly isUnchanged: () => boolean;
}

/**
 * Uploads one partition's segments, oldest first, for the duration of one leader epoch. It corresponds to the copy task
 * of Kafka's `RemoteLogManager`.
 *
 * A failed upload stays in COPY_SEGMENT_STARTED until a retry finishes it or remote deletion removes it. Brokers never
 * serve a segment in that state.
 */
export class Copier {
  readonly lostCopies: LostCopies;
  readonly #replica: TieredReplica;
  readonly #others: () => Iterable<TieredReplica>;
  readonly #signal: AbortSignal;
  /** All local records below this offset have been uploaded. */
  #copiedTo: Offset = 0;
  #remoteSegments = 0;
  #isCaughtUp = false;
  #isStoreChecked = false;
  #started: StartedCopy | undefined;
  /** When each waiting segment was first seen, keyed by base offset. */
  #dueSinceMs = new Map<Offset, Timestamp>();
  #lastError: Failure | undefined;

  /** `others` returns the broker's tiered replicas. `signal` is aborted when the leader epoch ends. */
  constructor(replica: TieredReplica, others: () => Iterable<TieredReplica>, signal: AbortSignal) {
    this.#replica = replica;
    this.#others = others;
    this.#signal = signal;
    this.lostCopies = new LostCopies(replica, signal);
    onAbort(signal, () => this.#setStarted(undefined));
  }

  /** Uploads the oldest segment that is due. Resolves to false if there is none. */
  async copyNext(): Promise<boolean> {
    const { catalog, context } = this.#replica;
    try {
      await this.lostCopies.advance();
      if (this.#due().length === 0) {
        this.#setStarted(undefined);
        this.#lastError = undefined;
        return false;
      }
      if (!this.#isCaughtUp) await catalog.catchUp(this.#signal);
      this.#isCaughtUp = true;
      if (!this.#isStoreChecked) await checkStore(this.#replica, this.#others(), this.#signal);
      this.#isStoreChecked = true;
      await context.copyLimits.run(this.#signal, () => this.#copyOldest());
      this.#lastError = undefined;
      return true;
    } catch (error) {
      // A catalog write that failed may still have taken effect.
      this.#isCaughtUp = false;
      this.#lastError = failureOf(error);
      if (!this.#signal.aborted) context.counters.failed('copy', this.#lastError.message, context.clock.wallMs());
      throw error;
    }
  }

  #due(): SegmentSummary[] {
    return this.#waiting().filter(({ nextOffset }) => nextOffset <= this.#replica.partition.log.lastStableOffset);
  }

  /** Includes segments that are blocked by an open transaction. */
  #waiting(): SegmentSummary[] {
    const { partition, catalog, context } = this.#replica;
    const { log } = partition;
    const remoteSegments = catalog.isLoaded ? catalog.totals().segments : this.#remoteSegments;
    // If tiered storage was disabled and re-enabled, a deleted remote segment may have covered records that are still
    // local.
    if (remoteSegments < this.#remoteSegments) this.#copiedTo = 0;
    this.#remoteSegments = remoteSegments;
    this.#copiedTo = Math.max(this.#copiedTo, log.localStartOffset);
    while (catalog.isLoaded) {
      const copy = copyAt(this.#replica, this.#copiedTo);
      if (copy === undefined) break;
      this.#copiedTo = copy.nextOffset;
    }
    const nowMs = context.clock.wallMs();
    const again = this.lostCopies.range ?? { from: this.#copiedTo, to: 0 };
    const from = Math.min(this.#copiedTo, again.from);
    const due =
      log.config.tier === undefined
        ? []
        : dueSegments(log.maintenance.segmentSummaries(), from, log.config.tier, nowMs);
    const waiting = due.filter(({ baseOffset, nextOffset }) => baseOffset < again.to || nextOffset > this.#copiedTo);
    const sinceMs = this.#dueSinceMs;
    this.#dueSinceMs = new Map(waiting.map(({ baseOffset }) => [baseOffset, sinceMs.get(baseOffset) ?? nowMs]));
    return waiting;
  }

  async #copyOldest(): Promise<void> {
    const { partition, catalog, context } = this.#replica;
    const [due] = this.#due();
    if (due === undefined) return;
    // Probe first, so that retries do not reread the segment while the store is unavailable.
    if (this.#lastError !== undefined) await context.store.head(`${partitionPrefix(partition)}probe`, this.#signal);
    const local = await partition.log.maintenance.closedSegment(due.baseOffset, this.#signal, this.#threadsFor(due));
    if (local === undefined) {
      if (partition.log.failure !== undefined) throw partition.log.failure;
      throw new SluiceError(
        'STORAGE_FAILED',
        `the segment at offset ${due.baseOffset} changed before it could be uploaded`,
      );
    }
    assert(
      this.#signal.aborted || local.nextOffset <= partition.log.highWatermark,
      'only committed records are copied',
    );
    const segment = (await this.#resume(local)) ?? (await this.#start(local));
    if (!(await this.#upload(segment, local))) return;
    await writeEndNote(context.store, segment, this.#signal);
    this.#signal.throwIfAborted();
    assert(context.runningCopies.has(segment.segmentId), 'an upload is protected from deletion until it is finished');
    assert(
      segment.endOffset === local.nextOffset - 1 && segment.sizeBytes === local.sizeBytes,
      'the catalog describes what was uploaded',
    );
    await catalog.update(segment, RemoteSegmentState.COPY_SEGMENT_FINISHED, this.#signal);
    this.#setStarted(undefined);
    // Count this upload now, or it would mask a concurrent deletion.
    this.#remoteSegments++;
    this.lostCopies.onCopied(local);
    this.#copiedTo = Math.max(this.#copiedTo, local.nextOffset);
    context.counters.succeeded('copy', segment.sizeBytes);
    const { topic, startOffset, endOffset } = segment;
    context.logger.debug('Uploaded a segment to remote storage', {
      topic,
      partition: segment.partition,
      startOffset,
      endOffset,
    });
  }

  async #start(local: ClosedSegment): Promise<RemoteSegment> {
    const segment = this.#describe(local);
    this.#signal.throwIfAborted();
    this.#setStarted({ segment, fingerprint: fingerprintOf(local), isUnchanged: local.isUnchanged });
    await this.#replica.catalog.add(segment, this.#signal);
    return segment;
  }

  /**
   * A retry reuses the segment ID, so that a store that rejects writes does not bloat the metadata topic. A failed
   * write may still land, so the objects must have identical content.
   */
  async #resume(local: ClosedSegment): Promise<RemoteSegment | undefined> {
    if (this.#started === undefined) return undefined;
    const { segment, fingerprint, isUnchanged } = this.#started;
    if (!isUnchanged() || fingerprint !== fingerprintOf(local) || !this.#isStarted(segment)) return undefined;
    const { store } = this.#replica.context;
    try {
      // Abort the old multipart uploads here, because the sweeper spares those of segments that are in the catalog.
      const uploads = await store.listUploads(objectName(segment, 'log'), this.#signal);
      for (const upload of uploads) await store.abortUpload(upload, this.#signal);
    } catch (error) {
      // Uploading does not require permission to list or abort multipart uploads.
      if (!(error instanceof SluiceError && error.code === 'OBJECT_STORE_MISCONFIGURED')) throw error;
    }
    return segment;
  }

  #setStarted(copy: StartedCopy | undefined): void {
    const { runningCopies } = this.#replica.context;
    if (this.#started !== undefined) runningCopies.delete(this.#started.segment.segmentId);
    if (copy !== undefined) runningCopies.add(copy.segment.segmentId);
    this.#started = copy;
  }

  #isStarted({ segmentId }: RemoteSegment): boolean {
    const state = this.#replica.catalog.unfinished().find((each) => each.segmentId === segmentId)?.state;
    return state === RemoteSegmentState.COPY_SEGMENT_STARTED;
  }

  #threadsFor({ sizeBytes }: SegmentSummary): TransferThreads | undefined {
    const { uploadThreads } = this.#replica.context;
    return uploadThreads?.takes(sizeBytes) ? uploadThreads : undefined;
  }

  #describe(local: ClosedSegment): RemoteSegment {
    const { partition, context } = this.#replica;
    if (local.epochs.length === 0) {
      throw new SluiceError('STORAGE_FAILED', `the records in ${local.path} have no leader epoch`);
    }
    return {
      topicId: partition.topicId,
      topic: partition.topic,
      partition: partition.partition,
      segmentId: newUuid(context.random),
      startOffset: local.baseOffset,
      endOffset: local.nextOffset - 1,
      maxTimestampMs: local.maxTimestamp,
      ...backfillField(local.backfillMs),
      brokerId: context.brokerId,
      eventTimestampMs: context.clock.wallMs(),
      leaderEpochs: local.epochs,
      sizeBytes: local.sizeBytes,
      customMetadata: null,
      isTransactionIndexEmpty: local.transactionIndex.length === 0,
      state: RemoteSegmentState.COPY_SEGMENT_STARTED,
    };
  }

  /** Resolves to false if the segment was deleted, truncated or moved during the upload. */
  async #upload(segment: RemoteSegment, local: ClosedSegment): Promise<boolean> {
    const { store, fileSystem, copyLimits } = this.#replica.context;
    if (!local.isUnchanged()) return false;
    const signal = this.#signal;
    const indexes = {
      offset: local.offsetIndex,
      timestamp: local.timeIndex,
      producerSnapshot: local.producerSnapshot,
      leaderEpoch: encodeEpochs(local.lineage),
      transaction: segment.isTransactionIndexEmpty ? null : local.transactionIndex,
    };
    // Open a separate descriptor, because the log closes its own when it deletes the segment.
    const file = fileSystem.openReadOnly(local.path);
    try {
      const throttle = (bytes: number) => copyLimits.throttle(bytes, signal);
      const threads = this.#threadsFor(local);
      const beforeManifest = () => this.#checkWanted(segment);
      await uploadSegment(store, segment, { file, indexes }, { signal, throttle, beforeManifest, threads });
    } finally {
      file.close();
    }
    return local.isUnchanged();
  }

  /**
   * A later leader may have abandoned the upload. Its objects must then stay incomplete, or they would look like
   * another cluster's.
   */
  async #checkWanted(segment: RemoteSegment): Promise<void> {
    await this.#replica.catalog.catchUp(this.#signal);
    if (!this.#isStarted(segment))
      throw new SluiceError(
        'STORAGE_FAILED',
        `another broker abandoned the upload of remote segment ${segment.segmentId}`,
      );
  }

  stats(): Pick<PartitionStats, `waiting${'Bytes' | 'Segments' | 'SinceMs'}` | 'openTransactionOffset' | 'problem'> {
    const waiting = this.#waiting();
    const { lastStableOffset, highWatermark } = this.#replica.partition.log;
    const isHeld = lastStableOffset < Math.min(highWatermark, waiting[0]?.nextOffset ?? 0);
    return {
      waitingBytes: waiting.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      waitingSegments: waiting.length,
      waitingSinceMs: this.#dueSinceMs.values().next().value ?? -1,
      openTransactionOffset: isHeld ? lastStableOffset : -1,
      problem: this.#lastError,
    };
  }
}

/**
 * Differs whenever two attempts would produce different objects: indexes can be rebuilt, and producers and epochs
 * expire.
 */
function fingerprintOf(local: ClosedSegment): string {
  const { offsetIndex, timeIndex, transactionIndex, producerSnapshot } = local;
  const indexes = [offsetIndex, timeIndex, transactionIndex, producerSnapshot, encodeEpochs(local.lineage)];
  const checksums = indexes.map((bytes) => `${bytes.length}:${crc32c(bytes, 0, bytes.length)}`);
  return [local.baseOffset, local.nextOffset, local.sizeBytes, ...checksums].join();
}

/** The closed segments that have records at or after `from` and whose copy lag has passed (KIP-1241). */
export function dueSegments(
  segments: readonly SegmentSummary[],
  from: Offset,
  { copyLagMs, copyLagBytes, isCopyDisabled }: TierConfig,
  nowMs: Timestamp,
): SegmentSummary[] {
  const due: SegmentSummary[] = [];
  let newerBytes = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const isOld = ({ maxTimestamp }: SegmentSummary) => maxTimestamp > nowMs || nowMs - maxTimestamp >= copyLagMs;
  for (const segment of isCopyDisabled ? [] : segments.slice(0, -1)) {
    newerBytes -= segment.sizeBytes;
    if (segment.nextOffset <= from) continue;
    const isDueBySize = copyLagBytes >= 0 && newerBytes >= copyLagBytes;
    const isDue = copyLagMs === 0 || isDueBySize || (copyLagMs > 0 && isOld(segment));
    if (!isDue) break;
    due.push(segment);
  }
  return due;
}
