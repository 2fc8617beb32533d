/**
 * Copies the closed segments of a partition to the store during one leader epoch. Every attempt has a new segment id. One that
 * fails stays in COPY_SEGMENT_STARTED, which nobody reads, until the removal finds it.
 */
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { Offset, Timestamp } from '../../base/units.ts';
import { newUuid } from '../../base/uuid.ts';
import { encodeEpochs } from '../../storage/directories/checkpoint-file.ts';
import type { TierConfig } from '../../storage/log/log-config.ts';
import type { ClosedSegment, SegmentSummary } from '../../storage/log/segment-copies.ts';
import { partitionPrefix } from '../../storage/remote/object-names.ts';
import { type RemoteSegment, RemoteSegmentState } from '../../storage/remote/remote-segment.ts';
import { uploadSegment } from '../../storage/remote/segment-objects.ts';
import type { PartitionFigures } from './tier-figures.ts';
import { copyAt, type TieredReplica } from './tiered-replica.ts';

export class Copier {
  readonly #replica: TieredReplica;
  readonly #signal: AbortSignal;
  /** The tier has all records of the local files below. */
  #copiedTo: Offset = 0;
  #remoteSegments = 0;
  #isCaughtUp = false;
  /** When each waiting segment was first seen, by base offset. */
  #dueSinceMs = new Map<Offset, Timestamp>();
  #lastError: string | undefined;

  /** `signal` fires at the end of the leader epoch. */
  constructor(replica: TieredReplica, signal: AbortSignal) {
    this.#replica = replica;
    this.#signal = signal;
  }

  /** Copies the oldest segment that is due. Resolves with false if there is none. */
  async copyNext(): Promise<boolean> {
    const { catalog, context } = this.#replica;
    try {
      if (this.#due().length === 0) {
        this.#lastError = undefined;
        return false;
      }
      if (!this.#isCaughtUp) await catalog.catchUp(this.#signal);
      this.#isCaughtUp = true;
      await context.copyLimits.run(this.#signal, () => this.#copyOldest());
      this.#lastError = undefined;
      return true;
    } catch (error) {
      // The record that failed may have been written.
      this.#isCaughtUp = false;
      this.#lastError = messageOf(error);
      if (!this.#signal.aborted) context.counters.failed('copy', this.#lastError, context.clock.wallMs());
      throw error;
    }
  }

  #due(): SegmentSummary[] {
    const { partition, catalog, context } = this.#replica;
    const { log } = partition;
    const remoteSegments = catalog.isLoaded ? catalog.totals().segments : this.#remoteSegments;
    // A deleted copy may have been one of local records, if tiered storage was turned off and on again.
    if (remoteSegments < this.#remoteSegments) this.#copiedTo = 0;
    this.#remoteSegments = remoteSegments;
    this.#copiedTo = Math.max(this.#copiedTo, log.localStartOffset);
    while (catalog.isLoaded) {
      const copy = copyAt(this.#replica, this.#copiedTo);
      if (copy === undefined) break;
      this.#copiedTo = copy.nextOffset;
    }
    const nowMs = context.clock.wallMs();
    const range = { from: this.#copiedTo, to: log.lastStableOffset };
    const due = log.config.tier === undefined ? [] : dueSegments(log.segmentSummaries(), range, log.config.tier, nowMs);
    this.#dueSinceMs = new Map(due.map(({ baseOffset }) => [baseOffset, this.#dueSinceMs.get(baseOffset) ?? nowMs]));
    return due;
  }

  async #copyOldest(): Promise<void> {
    const { partition, catalog, context } = this.#replica;
    const [due] = this.#due();
    if (due === undefined) return;
    // While the store is away, retries must neither read the segment again nor fill the metadata topic.
    if (this.#lastError !== undefined) await context.store.head(`${partitionPrefix(partition)}probe`, this.#signal);
    const local = await partition.log.closedSegment(due.baseOffset, this.#signal);
    if (local === undefined) {
      if (partition.log.failure !== undefined) throw partition.log.failure;
      throw new SluiceError('STORAGE_FAILED', `the segment at ${due.baseOffset} changed before its copy`);
    }
    const segment = this.#describe(local);
    context.runningCopies.add(segment.segmentId);
    try {
      await catalog.add(segment, this.#signal);
      if (!(await this.#upload(segment, local))) return;
      this.#signal.throwIfAborted();
      await catalog.update(segment, RemoteSegmentState.COPY_SEGMENT_FINISHED, this.#signal);
    } finally {
      context.runningCopies.delete(segment.segmentId);
    }
    this.#copiedTo = Math.max(this.#copiedTo, local.nextOffset);
    context.counters.succeeded('copy', segment.sizeBytes);
    const { topic, startOffset, endOffset } = segment;
    context.logger.debug('Copied a segment', { topic, partition: segment.partition, startOffset, endOffset });
  }

  #describe(local: ClosedSegment): RemoteSegment {
    const { partition, context } = this.#replica;
    if (local.epochs.length === 0) {
      throw new SluiceError('STORAGE_FAILED', `the records of ${local.path} have no leader epoch`);
    }
    return {
      topicId: partition.topicId,
      topic: partition.topic,
      partition: partition.partition,
      segmentId: newUuid(context.random),
      startOffset: local.baseOffset,
      endOffset: local.nextOffset - 1,
      maxTimestampMs: local.maxTimestamp,
      brokerId: context.brokerId,
      eventTimestampMs: context.clock.wallMs(),
      leaderEpochs: local.epochs,
      sizeBytes: local.sizeBytes,
      customMetadata: null,
      isTransactionIndexEmpty: local.transactionIndex.length === 0,
      state: RemoteSegmentState.COPY_SEGMENT_STARTED,
    };
  }

  /** Resolves with false if the segment was deleted, truncated or moved meanwhile. */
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
    // The log closes its own descriptor when it deletes the segment.
    const file = fileSystem.openReadOnly(local.path);
    try {
      const throttle = (bytes: number) => copyLimits.throttle(bytes, signal);
      const beforeManifest = () => this.#checkWanted(segment);
      await uploadSegment(store, segment, { file, indexes }, { signal, throttle, beforeManifest });
    } finally {
      file.close();
    }
    return local.isUnchanged();
  }

  /** A later leader may have removed the copy. Its objects must then stay incomplete, or they would look like another cluster's. */
  async #checkWanted({ segmentId }: RemoteSegment): Promise<void> {
    const { catalog } = this.#replica;
    await catalog.catchUp(this.#signal);
    const state = catalog.unfinished().find((each) => each.segmentId === segmentId)?.state;
    if (state !== RemoteSegmentState.COPY_SEGMENT_STARTED)
      throw new SluiceError('STORAGE_FAILED', `another broker has given up the copy ${segmentId}`);
  }

  figures(): Pick<PartitionFigures, 'waitingBytes' | 'waitingSegments' | 'waitingSinceMs' | 'uploadError'> {
    const due = this.#due();
    return {
      waitingBytes: due.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
      waitingSegments: due.length,
      waitingSinceMs: this.#dueSinceMs.values().next().value ?? -1,
      uploadError: this.#lastError ?? null,
    };
  }
}

/** The closed segments with records from `from` on and none from `to` on, as far as their copy lag has passed (KIP-1241). */
export function dueSegments(
  segments: readonly SegmentSummary[],
  { from, to }: { readonly from: Offset; readonly to: Offset },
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
    if (segment.nextOffset > to || !isDue) break;
    due.push(segment);
  }
  return due;
}
