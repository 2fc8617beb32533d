/** Retention and removal for one partition, during one leader epoch on this broker. */
import { type LeaderEpoch, type Offset, partitionName } from '../../../base/units.ts';
import { topicConfigsOf } from '../../../metadata/image.ts';
import { listObjects } from '../../../object-store/object-store.ts';
import { parseObjectName, partitionPrefix } from '../../../storage/remote/object-names.ts';
import { descriptionName, type PartitionDescription } from '../../../storage/remote/partition-description.ts';
import type { RemoteSegmentName } from '../../../storage/remote/remote-segment.ts';
import { deleteSegmentObjects } from '../../../storage/remote/segment-objects.ts';
import type { Partition } from '../../partition.ts';
import type { PartitionCatalog } from '../metadata/catalog.ts';
import { firstAvailableOffset, isCovered, removableSegments, retainedStart, type TieredLog } from './decisions.ts';
import { firstOf, MAX_SEGMENTS_PER_ROUND, type RemovalContext, removeSegment } from './removal-context.ts';

/** Lists cost money, and leftovers are rare. By default, this is an hour. */
const ROUNDS_PER_SWEEP = 120;
const MAX_LEFTOVERS_PER_SWEEP = 10_000;

export class PartitionRemoval {
  readonly #partition: Partition;
  readonly #context: RemovalContext;
  readonly #catalog: PartitionCatalog;
  readonly #leaderEpoch: LeaderEpoch;
  /** False if the topic has turned tiering off with `remote.log.delete.on.disable`. */
  readonly #isTiered: boolean;
  readonly #closed = new AbortController();
  readonly #signal = this.#closed.signal;
  #catchUp: Promise<void> | undefined;
  #roundsToSweep = 0;
  /** What this leader has stored; empty after it has deleted the object. */
  #description: string | undefined;

  constructor(partition: Partition, context: RemovalContext) {
    this.#partition = partition;
    this.#context = context;
    this.#catalog = context.catalog.follow(partition);
    this.#leaderEpoch = partition.state.leaderEpoch;
    this.#isTiered = partition.log.config.tier !== undefined;
  }

  get isCurrent(): boolean {
    const { isLeader, state, log } = this.#partition;
    const isTiered = log.config.tier !== undefined;
    return !this.#signal.aborted && isLeader && state.leaderEpoch === this.#leaderEpoch && isTiered === this.#isTiered;
  }

  /** Moves the start offset. It does not need the store, so retention frees the disks also while that is away. */
  async applyRetention(): Promise<void> {
    await this.#untilLoaded();
    if (!this.isCurrent) return;
    const { log } = this.#partition;
    const { deletePolicy, restoreId, retentionMs, retentionBytes, delaysDelivery } = log.config;
    if (!this.#isTiered || !deletePolicy || restoreId !== undefined) return;
    // Most logs are far from their limit, which this shows without reading the catalog's files.
    const mayExceed = this.#catalog.totals().bytes + log.size > retentionBytes;
    const keepFrom = Math.min(log.highWatermark, delaysDelivery ? log.retainedFrom : Number.POSITIVE_INFINITY);
    const retention = { retentionMs, retentionBytes: mayExceed ? retentionBytes : -1, keepFrom };
    this.#advanceStart(retainedStart(this.#log(), retention, this.#context.clock.wallMs()), 'of retention');
  }

  async removeObjects(): Promise<void> {
    await this.#untilLoaded();
    if (!this.isCurrent) return;
    if (!this.#isTiered) this.#advanceStart(this.#partition.log.localStartOffset, 'tiering is turned off');
    const log = this.#log();
    // The start offset in the store moves before the segments below it go.
    await this.#describe();
    await this.#removeSegments(log);
    await this.#describe();
    if (--this.#roundsToSweep > 0) return;
    if (await this.#sweep()) this.#roundsToSweep = ROUNDS_PER_SWEEP;
  }

  close(): void {
    if (this.#signal.aborted) return;
    this.#closed.abort();
    this.#catalog.release();
  }

  #untilLoaded(): Promise<void> {
    this.#catchUp ??= this.#catalog.catchUp(this.#signal).catch((error: unknown) => {
      this.#catchUp = undefined;
      throw error;
    });
    return this.#catchUp;
  }

  #log(): TieredLog {
    const { log } = this.#partition;
    return {
      startOffset: log.startOffset,
      localStartOffset: log.localStartOffset,
      lineage: { epochs: [...log.epochStarts], logEndOffset: log.endOffset },
      remoteSegments: (from) => this.#catalog.segments(from),
      localSegments: log.segmentSummaries(),
    };
  }

  #advanceStart(offset: Offset, reason: string): void {
    const { log, topic, partition } = this.#partition;
    if (offset <= log.startOffset) return;
    log.advanceStartOffset(offset);
    this.#context.logger.info(
      `${partitionName(topic, partition)} starts at offset ${log.startOffset} because ${reason}`,
    );
  }

  async #removeSegments(log: TieredLog): Promise<void> {
    if (!this.isCurrent) return;
    const catalog = this.#catalog;
    const unfinished = catalog.unfinished().filter(({ segmentId }) => !this.#context.runningCopies.has(segmentId));
    const removable = this.#isTiered ? removableSegments(log, unfinished, this.#leaderEpoch) : catalog.segments();
    const segments = firstOf(removable, MAX_SEGMENTS_PER_ROUND);
    if (segments.length === 0 || !(await this.#mayDelete(log.startOffset))) return;
    for (const segment of segments) {
      if (!this.isCurrent) return;
      const deleteObjects = () => deleteSegmentObjects(this.#context.store, segment, this.#signal);
      await removeSegment(this.#context, catalog, segment, { deleteObjects, signal: this.#signal });
    }
    if (!this.#isTiered || catalog.totals().segments === 0) this.#roundsToSweep = 0;
    // An abandoned copy may have left parts of an upload.
    else if (unfinished.length > 0) this.#roundsToSweep = 0;
  }

  /**
   * Call it after choosing what to delete. If this broker still leads then, no later leader has written any of it, and every
   * replica that can be elected cleanly has given up the records below `startOffset`.
   */
  async #mayDelete(startOffset: Offset): Promise<boolean> {
    const partition = this.#partition;
    if (!(await partition.log.persistStartOffset()) || !this.isCurrent) return false;
    const { followers, inSync } = partition.leadership!;
    if (followers.some((each) => each.startOffset < startOffset && inSync.maximal.includes(each.brokerId)))
      return false;
    return (await this.#context.controller.isLeader(partition, this.#leaderEpoch)) && this.isCurrent;
  }

  /** Only a partition with segments has a description, because nobody would remove another one with its topic. */
  async #describe(): Promise<void> {
    if (!this.isCurrent) return;
    const { store, controller } = this.#context;
    const hasSegments = this.#isTiered && this.#catalog.totals().segments > 0;
    const text = hasSegments ? JSON.stringify(this.#currentDescription()) : '';
    if (text === this.#description || !(await controller.isLeader(this.#partition, this.#leaderEpoch))) return;
    const key = descriptionName(this.#partition);
    this.#description = undefined;
    await (hasSegments ? store.put(key, Buffer.from(text), { signal: this.#signal }) : store.delete(key, this.#signal));
    this.#description = text;
  }

  #currentDescription(): PartitionDescription {
    const { topic, topicId, partition, log } = this.#partition;
    const image = this.#context.image();
    const partitions = image.topics.byId.get(topicId)?.partitions ?? [];
    const { replicas = [], addingReplicas = [] } = partitions[partition] ?? {};
    const limit = (value: number): string => String(Number.isSafeInteger(value) ? value : -1);
    return {
      version: 1,
      clusterId: image.clusterId,
      partitions: Math.max(partitions.length, partition + 1),
      replicationFactor: Math.max(replicas.length - addingReplicas.length, 1),
      configs: {
        ...Object.fromEntries(topicConfigsOf(image, topic)),
        'retention.ms': limit(log.config.retentionMs),
        'retention.bytes': limit(log.config.retentionBytes),
      },
      startOffset: log.startOffset,
    };
  }

  /**
   * Removes objects that arrived after their segment was deleted, and unfinished uploads. The catalog learns of a copy before
   * its first byte is sent. Still, an unknown segment that is complete stays unless the tier has its offset anyway or the log
   * has given that up, so that a lost catalog does not cost the records. Resolves with whether it is done.
   */
  async #sweep(): Promise<boolean> {
    const { store } = this.#context;
    const signal = this.#signal;
    const prefix = partitionPrefix(this.#partition);
    const suspects: { name: RemoteSegmentName & { kind: string }; remove(): Promise<void> }[] = [];
    const check = (key: string, remove: () => Promise<void>): void => {
      const name = parseObjectName(key);
      if (name !== undefined && suspects.length < MAX_LEFTOVERS_PER_SWEEP && !this.#isKnown(name))
        suspects.push({ name, remove });
    };
    for await (const { key } of listObjects(store, prefix, signal)) check(key, () => store.delete(key, signal));
    for (const upload of await store.listUploads(prefix, signal))
      check(upload.key, () => store.abortUpload(upload, signal));
    await this.#catalog.catchUp(signal);
    if (!this.isCurrent) return false;
    const log = this.#log();
    const unknown = suspects.filter(({ name }) => !this.#isKnown(name));
    const idsWith = (kind: string) => unknown.flatMap(({ name }) => (name.kind === kind ? [name.segmentId] : []));
    const withRecords = new Set(idsWith('log'));
    const complete = new Set(idsWith('rsm-manifest').filter((id) => withRecords.has(id)));
    const leftovers = unknown.filter(
      ({ name }) =>
        !this.#isTiered || !complete.has(name.segmentId) || isCovered(log, name.startOffset, name.startOffset),
    );
    const available = firstAvailableOffset(log);
    const mayHaveRecords = unknown.some(({ name }) => name.kind === 'rsm-manifest' && name.startOffset < available);
    // After an unclean election, the leader may not have heard of the start offset up to which segments were deleted.
    if (!mayHaveRecords) this.#advanceStart(available, 'an earlier leader has deleted the records before it');
    if (leftovers.length === 0) return true;
    if (!(await this.#mayDelete(log.startOffset))) return false;
    for (const { remove } of leftovers) await remove();
    return leftovers.length < MAX_LEFTOVERS_PER_SWEEP;
  }

  #isKnown({ segmentId, startOffset }: RemoteSegmentName): boolean {
    for (const segment of this.#catalog.segments(startOffset)) {
      if (segment.segmentId === segmentId) return true;
      if (segment.startOffset > startOffset) break;
    }
    return false;
  }
}
