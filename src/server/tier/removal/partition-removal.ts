/** Enforces retention and deletes remote segments for one partition, during one leader epoch on this broker. */

import { assert } from '../../../common/base/assert.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { type LeaderEpoch, type Offset, partitionName, type Timestamp } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { TIER_FEATURE } from '../../config/remote-log-topic.ts';
import { topicConfigsOf } from '../../metadata/image.ts';
import { MAX_PAGE_KEYS } from '../../object-store/object-store.ts';
import type { ArchivedPartition } from '../../replication/partition-roles.ts';
import {
  deleteSegmentObjects,
  descriptionName,
  type EndNote,
  hasSegmentObjects,
  type LostLog,
  listEndNotes,
  objectName,
  type PartitionDescription,
  type RemoteSegment,
  RemoteSegmentState,
  restoreCommand,
  soleSinceMs,
  writeEndNote,
} from '../../storage/remote-objects.ts';
import type { PartitionCatalog } from '../catalog/catalog.ts';
import { sharedEndOffset } from '../catalog/lineage.ts';
import { requireAnyCopy } from '../check-store.ts';
import { lineageOf } from '../tiered-replica.ts';
import { CatalogGaps } from './catalog-gaps.ts';
import {
  expiredLostSegments,
  firstAvailableOffset,
  isCovered,
  isSuperseded,
  lostSegments,
  removableSegments,
  retainedStart,
  type TieredLog,
} from './decisions.ts';
import { unlessDamaged } from './read-twice.ts';
import {
  firstOf,
  MAX_SEGMENTS_PER_ROUND,
  type RemovalContext,
  ROUNDS_FOR_LATE_OBJECTS,
  removeSegment,
} from './removal-context.ts';
import { readDescription, type Survey, surveyPartition } from './survey.ts';
import { Sweeper } from './sweeper.ts';

/** A few blocked attempts are normal, because followers adopt a new log start offset only with their next fetch. */
const REJECTIONS_BEFORE_REPORT = 10;

export class PartitionRemoval {
  readonly #partition: ArchivedPartition;
  readonly #context: RemovalContext;
  readonly #catalog: PartitionCatalog;
  readonly #leaderEpoch: LeaderEpoch;
  /** False if tiered storage has been disabled for the topic. */
  readonly #isTiered: boolean;
  /** Whether this broker has seen the topic with tiered storage enabled. */
  readonly #wasTiered: boolean;
  readonly #closed = new AbortController();
  readonly #signal = this.#closed.signal;
  #catchUp: Promise<void> | undefined;
  readonly #sweeper: Sweeper;
  readonly #gaps: CatalogGaps;
  /** The epoch in which the log began at offset 0, if this broker has seen that. */
  readonly #originEpoch: LeaderEpoch;
  #round = 0;
  #survey: (Survey & { readonly round: number }) | undefined;
  /**
   * The round in which each unfinished upload from another leader, or failed upload from this leader, was first seen.
   */
  #startedInRound = new Map<Uuid, number>();
  /** How many consecutive times `#mayDelete` has blocked deletion. */
  #rejections = 0;
  #isInspected = false;
  #mayHaveEndNotes = false;
  #turnedOffAtMs: Timestamp | undefined;
  #lostLog: LostLog | undefined;
  /** The descriptor that this leader has stored, or an empty string after it has deleted the object. */
  #description: string | undefined;

  constructor(
    partition: ArchivedPartition,
    context: RemovalContext,
    { originEpoch, wasTiered }: { readonly originEpoch: LeaderEpoch; readonly wasTiered: boolean },
  ) {
    this.#wasTiered = wasTiered;
    this.#partition = partition;
    this.#context = context;
    this.#catalog = context.catalog.follow(partition);
    this.#sweeper = new Sweeper(partition, context, this.#catalog);
    this.#gaps = new CatalogGaps(context, () => ({
      partition,
      catalog: this.#catalog,
      log: this.#log(),
      signal: this.#signal,
    }));
    this.#originEpoch = originEpoch;
    this.#leaderEpoch = partition.state.leaderEpoch;
    this.#isTiered = partition.log.config.tier !== undefined;
  }

  get isCurrent(): boolean {
    const { isLeader, state, log } = this.#partition;
    const isTiered = log.config.tier !== undefined;
    return !this.#signal.aborted && isLeader && state.leaderEpoch === this.#leaderEpoch && isTiered === this.#isTiered;
  }

  /**
   * Advances the log start offset. This does not need the object store, so retention frees disk space even while the
   * store is unavailable.
   */
  async applyRetention(): Promise<void> {
    await this.#untilLoaded();
    if (!this.isCurrent) return;
    const { log } = this.#partition;
    const { deletePolicy, retentionMs, retentionBytes } = log.config;
    if (!this.#isTiered || !deletePolicy || log.maintenance.retainedFrom === 0) return;
    // Most logs are far below their size limit, and this check shows that without reading the catalog's files.
    const mayExceed = this.#catalog.totals().bytes + log.size > retentionBytes;
    const keepFrom = Math.min(log.highWatermark, log.maintenance.retainedFrom);
    const retention = { retentionMs, retentionBytes: mayExceed ? retentionBytes : -1, keepFrom };
    this.#advanceStart(retainedStart(this.#log(), retention, this.#context.clock.wallMs()), 'of retention');
  }

  /** Must be called before each round. */
  async inspect(): Promise<void> {
    await this.#untilLoaded();
    // Segments that the catalog has lost would look like orphans, or like another cluster's segments.
    if (this.#isTiered && this.isCurrent && (await this.#gaps.fill())) this.#isInspected = false;
    else if (!this.#isInspected) await this.#inspectStore();
  }

  /** Determines whether another cluster writes here, and whether the partition has lost an earlier log. */
  async #inspectStore(): Promise<void> {
    const { kept, image, store } = this.#context;
    const listed = (await this.#takeSurvey()).description;
    const stored = listed && (await readDescription(this.#context, this.#partition, this.#signal));
    const isForeign = stored !== undefined && stored.clusterId !== image().clusterId;
    if (listed && isForeign && listed.modifiedMs > (await soleSinceMs(store, this.#signal))) kept.noteForeign(listed);
    if (!this.isCurrent) return;
    if (listed === undefined) this.#description = '';
    const isNewLoss = this.#originEpoch > (stored?.lostLog?.beforeEpoch ?? 0);
    const found = { beforeEpoch: this.#originEpoch, ...(stored && { startOffset: stored.startOffset }) };
    this.#lostLog = isNewLoss ? found : stored?.lostLog;
    this.#checkLostLog();
    this.#isInspected = true;
  }

  /** Runs one round. Does nothing until `inspect` has succeeded. */
  async removeObjects(): Promise<void> {
    this.#round++;
    await this.#untilLoaded();
    if (!this.isCurrent || this.#partition.log.config.policy.keepsSegments) return;
    if (!this.#isTiered) this.#advanceStart(this.#partition.log.localStartOffset, 'tiered storage is disabled');
    if (!this.#isInspected || (await this.#isNeededByOthers()) || !this.isCurrent) return;
    const log = this.#log();
    // Update the start offset in the descriptor before deleting the segments below it.
    await this.#describe();
    await this.#removeSegments(log);
    await this.#describe();
    if (this.#round >= this.#sweeper.dueRound) await this.#sweep();
  }

  /**
   * Disabling tiered storage is treated like deleting the topic: the store keeps the log as it was for a grace period.
   */
  async #isNeededByOthers(): Promise<boolean> {
    if (this.#isTiered || this.#catalog.totals().segments === 0) return false;
    const { clock, config, dependents } = this.#context;
    const delayMs = config().get('sluice.remote.storage.delete.delay.ms');
    if (delayMs > 0) {
      this.#turnedOffAtMs ??= await this.#recordTurningOff();
      if (this.#turnedOffAtMs === undefined || clock.wallMs() - this.#turnedOffAtMs < delayMs) return true;
    }
    return dependents.need(this.#partition);
  }

  /** The time is stored in the descriptor, so that the grace period does not restart with each new leader. */
  async #recordTurningOff(): Promise<Timestamp | undefined> {
    const { clock, logger, ownership, store } = this.#context;
    if (!ownership.mayRemove()) return undefined;
    const stored = await readDescription(this.#context, this.#partition, this.#signal);
    if (Number.isFinite(stored?.turnedOffAtMs) || !this.isCurrent) return stored?.turnedOffAtMs;
    const turnedOffAtMs = clock.wallMs();
    const text = JSON.stringify({ ...stored, turnedOffAtMs });
    if (stored) await store.put(descriptionName(this.#partition), Buffer.from(text), { signal: this.#signal });
    const { topic, topicId } = this.#partition;
    logger.info(`Retaining the objects of ${topic} for the grace period after tiered storage was disabled`, {
      remedy: `To restore the records, run "${restoreCommand(store.location, topicId, `--as=${topic}-restored`)}".`,
    });
    return turnedOffAtMs;
  }

  /**
   * A missing config alone is not proof, because the metadata may be rebuilt or stale. In that case, segments are
   * deleted only as the log start offset passes them.
   */
  get #isTurnedOff(): boolean {
    return !this.#isTiered && (this.#wasTiered || this.#partition.log.config.deletesTierOnDisable === true);
  }

  close(): void {
    if (this.#signal.aborted) return;
    this.#closed.abort();
    this.#context.kept.lostLogs.delete(this.#partition);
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
      lineage: { epochs: [...log.epochs.entries], logEndOffset: log.endOffset },
      remoteSegments: (from) => this.#catalog.segments(from),
      localSegments: log.maintenance.segmentSummaries(),
      lostBeforeEpoch: this.#lostLog?.beforeEpoch,
    };
  }

  #advanceStart(offset: Offset, reason: string): void {
    const { log, topic, partition } = this.#partition;
    if (offset <= log.startOffset) return;
    assert(this.isCurrent, 'only the current leader moves the start offset');
    log.maintenance.advanceStartOffset(offset);
    this.#context.logger.info(
      `Incremented the log start offset of ${partitionName(topic, partition)} to ${log.startOffset} because ${reason}`,
    );
  }

  #checkLostLog(): void {
    if (this.#lostLog === undefined || !this.isCurrent) return;
    const { kept } = this.#context;
    const log = this.#log();
    // An unclean election can bring the lost log back.
    const isBack = (log.lineage.epochs[0]?.epoch ?? this.#leaderEpoch) < this.#lostLog.beforeEpoch;
    if (this.#isTurnedOff || isBack || firstOf(lostSegments(log), 1).length === 0) {
      this.#lostLog = undefined;
      kept.lostLogs.delete(this.#partition);
    } else kept.noteLostLog(this.#partition);
  }

  async #takeSurvey(): Promise<Survey> {
    const survey = await surveyPartition(this.#context, this.#partition, this.#catalog, this.#signal, () =>
      this.#confirmLeadership(),
    );
    this.#survey = { ...survey, round: this.#round };
    this.#mayHaveEndNotes ||= survey.hasEndNotes;
    // A failed write may have landed after the deletion.
    if (survey.description !== undefined && this.#description === '') this.#description = undefined;
    return survey;
  }

  /** A leader that was replaced while it was isolated can have a stale catalog, which lacks the uploads of its successor. */
  async #confirmLeadership(): Promise<void> {
    if (await this.#context.controller.isLeader(this.#partition, this.#leaderEpoch)) return;
    const name = partitionName(this.#partition.topic, this.#partition.partition);
    throw new SluiceError('NOT_LEADER_OR_FOLLOWER', `the controller did not confirm that this broker leads ${name}`);
  }

  /**
   * A survey of many objects is reused for several rounds, so that a partition lists at most one page per round on
   * average.
   */
  async #isSoleWriter(): Promise<boolean> {
    const { kept } = this.#context;
    const { round = Number.NEGATIVE_INFINITY, objectCount = 0 } = this.#survey ?? {};
    if (kept.foreignKey !== undefined) this.#survey = undefined;
    else if (this.#round - round > objectCount / MAX_PAGE_KEYS) await this.#takeSurvey();
    return kept.foreignKey === undefined;
  }

  *#removable(log: TieredLog): Generator<RemoteSegment> {
    const { clock } = this.#context;
    if (this.#isTurnedOff) return yield* this.#catalog.segments();
    yield* removableSegments(log, this.#abandoned(log), this.#leaderEpoch);
    const { deletePolicy, retentionMs } = this.#partition.log.config;
    if (deletePolicy) yield* expiredLostSegments(log, retentionMs, clock.wallMs());
  }

  /**
   * An earlier leader gets time to finish its upload, because Kafka brokers complete an abandoned upload, which then
   * looks like another cluster's. Kafka brokers would also delete an upload that is abandoned just after it was
   * finished, so if any may be present, other uploads must cover its records first.
   */
  #abandoned(log: TieredLog): RemoteSegment[] {
    const idle = this.#catalog.unfinished().filter(({ segmentId }) => !this.#context.runningCopies.has(segmentId));
    const seen = new Map(idle.map(({ segmentId }) => [segmentId, this.#startedInRound.get(segmentId) ?? this.#round]));
    this.#startedInRound = seen;
    return idle.filter((segment) => {
      if (segment.state !== RemoteSegmentState.COPY_SEGMENT_STARTED) return true;
      if (this.#round - seen.get(segment.segmentId)! < ROUNDS_FOR_LATE_OBJECTS) return false;
      return (
        !this.#mayHaveKafkaBroker() || isCovered(log, segment.startOffset, sharedEndOffset(segment, log.lineage) - 1)
      );
    });
  }

  #mayHaveKafkaBroker(): boolean {
    const brokers = [...this.#context.image().brokers.values()];
    return brokers.some(({ features }) => !features.some(({ name }) => name === TIER_FEATURE.name));
  }

  async #unneeded(log: TieredLog): Promise<RemoteSegment[]> {
    if (!this.isCurrent) return [];
    const isFinished = ({ state }: RemoteSegment) => state === RemoteSegmentState.COPY_SEGMENT_FINISHED;
    const first = firstOf(this.#removable(log), MAX_SEGMENTS_PER_ROUND);
    if (this.#isTurnedOff || !first.some(isFinished)) return first;
    const isNeeded = await this.#context.dependents.neededSegments(this.#partition);
    const unneeded: RemoteSegment[] = [];
    for (const segment of this.isCurrent ? this.#removable(log) : [])
      if (!(isFinished(segment) && isNeeded(segment)) && unneeded.push(segment) === MAX_SEGMENTS_PER_ROUND) break;
    return unneeded;
  }

  async #removeSegments(log: TieredLog): Promise<void> {
    const segments = await this.#unneeded(log);
    if (segments.length === 0 || !this.#context.ownership.mayRemove() || !(await this.#isSoleWriter())) return;
    const signal = this.#signal;
    await requireAnyCopy(this.#context, this.#expectedCopies(log, segments), signal);
    if (!(await this.#mayDelete(log.startOffset))) return;
    // The objects of an abandoned upload may still be in flight. Schedule the sweep now, in case deleting a later
    // segment fails.
    if (segments.some(({ state }) => state !== RemoteSegmentState.COPY_SEGMENT_FINISHED))
      this.#sweeper.hasten(this.#round);
    for (const segment of segments) {
      if (await this.#finishIfComplete(segment)) continue;
      if (!this.isCurrent || this.#context.kept.foreignKey !== undefined) return;
      assert(
        segment.topicId === this.#partition.topicId && segment.partition === this.#partition.partition,
        'a leader removes only the segments of its partition',
      );
      const deleteObjects = async (): Promise<void> => {
        await deleteSegmentObjects(this.#context.store, segment, signal);
        this.#context.logger.info(
          `Removed ${objectName(segment, 'log')} because ${this.#reasonToRemove(segment, log)}`,
        );
        // Delete the descriptor now. After a crash, no broker may ever revisit a partition that has left the catalog.
        if (this.#catalog.totals().segments === 0) await this.#describe();
      };
      await removeSegment(this.#context, this.#catalog, segment, { deleteObjects, signal });
    }
    this.#checkLostLog();
  }

  #reasonToRemove({ state, endOffset }: RemoteSegment, { startOffset }: TieredLog): string {
    if (this.#isTurnedOff) return 'tiered storage is disabled';
    if (state === RemoteSegmentState.COPY_SEGMENT_STARTED) return 'its upload was abandoned';
    if (state === RemoteSegmentState.DELETE_SEGMENT_STARTED) return 'its deletion had already started';
    return endOffset < startOffset ? `the log start offset is ${startOffset}` : 'its leader epochs have expired';
  }

  /**
   * The correct store has at least one of these. The objects of an unfinished upload or deletion may be missing even
   * there.
   */
  #expectedCopies(log: TieredLog, removable: readonly RemoteSegment[]): RemoteSegment[] {
    const first = removable.find(({ state }) => state === RemoteSegmentState.COPY_SEGMENT_FINISHED);
    const newest = this.#catalog.covering(this.#catalog.highestOffset(log.lineage)?.offset ?? -1);
    const own = first === undefined ? newest : [first, ...newest];
    return own.length > 0 ? own : this.#context.liveCopies();
  }

  /** If this cluster was cloned during the upload, the original has finished the upload and relies on it. */
  async #finishIfComplete(segment: RemoteSegment): Promise<boolean> {
    if (!this.#isTiered || segment.state !== RemoteSegmentState.COPY_SEGMENT_STARTED) return false;
    if (!(await hasSegmentObjects(this.#context.store, segment, this.#signal).catch(unlessDamaged))) return false;
    if (isSuperseded(this.#log(), segment)) return false;
    await writeEndNote(this.#context.store, segment, this.#signal);
    await this.#catalog.update(segment, RemoteSegmentState.COPY_SEGMENT_FINISHED, this.#signal);
    return true;
  }

  /**
   * Must be called after choosing what to delete. If this broker is still the leader at that point, no later leader has
   * written any of it, and every replica that can be cleanly elected has dropped the records below `startOffset`.
   * Rejects if deletion stays blocked.
   */
  async #mayDelete(startOffset: Offset): Promise<boolean> {
    const obstacle = await this.#findObstacle(startOffset);
    this.#rejections = obstacle === undefined ? 0 : this.#rejections + 1;
    if (this.#rejections < REJECTIONS_BEFORE_REPORT) return obstacle === undefined && this.isCurrent;
    const name = partitionName(this.#partition.topic, this.#partition.partition);
    throw new SluiceError('REPLICA_NOT_AVAILABLE', `cannot delete obsolete objects of ${name} because ${obstacle}`);
  }

  async #findObstacle(startOffset: Offset): Promise<string | undefined> {
    const partition = this.#partition;
    if (!(await partition.log.maintenance.persistStartOffset()))
      return 'its log start offset cannot be written to disk';
    if (!this.isCurrent) return 'its leader has changed';
    const { followers, inSync } = partition.leadership!;
    const late = followers.find((each) => each.startOffset < startOffset && inSync.maximal.includes(each.brokerId));
    if (late !== undefined) return `broker ${late.brokerId} has not adopted log start offset ${startOffset}`;
    const isLeader = await this.#context.controller.isLeader(partition, this.#leaderEpoch);
    return isLeader ? undefined : 'the controller did not confirm that this broker is the leader';
  }

  /**
   * Only a partition with segments has a descriptor, because the cleanup of a deleted topic finds its partitions
   * through the catalog.
   */
  async #describe(): Promise<void> {
    if (!this.isCurrent) return;
    const { store, controller, ownership } = this.#context;
    const { tier } = this.#partition.log.config;
    const hasSegments = !this.#isTurnedOff && this.#catalog.totals().segments > 0;
    // Keep the stored descriptor, which may have configs that the metadata has lost.
    if (tier?.isAssumed || (hasSegments && tier === undefined)) return;
    const text = hasSegments ? JSON.stringify(this.#currentDescription()) : '';
    if (text === this.#description) return this.#dropEndNotes();
    const isAllowed = this.#description === '' || ownership.mayRemove();
    if (!isAllowed || !(await this.#isSoleWriter())) return;
    if (!(await controller.isLeader(this.#partition, this.#leaderEpoch))) return;
    const key = descriptionName(this.#partition);
    this.#description = undefined;
    await (hasSegments ? store.put(key, Buffer.from(text), { signal: this.#signal }) : store.delete(key, this.#signal));
    this.#description = text;
    this.#mayHaveEndNotes = true;
    await this.#dropEndNotes();
  }

  /**
   * An end marker is kept while it is beyond the end offset in the stored descriptor, unless its segment is not part of
   * this log.
   */
  async #dropEndNotes(): Promise<void> {
    const { store, controller, ownership, kept } = this.#context;
    if (!this.#mayHaveEndNotes || kept.foreignKey !== undefined || !ownership.mayRemove()) return;
    const notes: EndNote[] = [];
    for await (const note of listEndNotes(store, this.#partition, this.#signal))
      if (notes.push(note) === MAX_PAGE_KEYS) break;
    this.#mayHaveEndNotes = notes.length > 0;
    if (notes.length === 0 || !(await controller.isLeader(this.#partition, this.#leaderEpoch))) return;
    await this.#catalog.catchUp(this.#signal);
    if (!this.isCurrent) return;
    const describedEnd: Offset = this.#description ? JSON.parse(this.#description).endOffset : 0;
    const uploadedEnd = this.#isTurnedOff ? 0 : this.#uploadedEnd();
    const started = this.#catalog.unfinished().filter(({ state }) => state === RemoteSegmentState.COPY_SEGMENT_STARTED);
    for (const { key, endOffset, segmentId } of notes) {
      const isOfLog = endOffset <= uploadedEnd || started.some((each) => each.segmentId === segmentId);
      if (endOffset <= describedEnd || !isOfLog) await store.delete(key, this.#signal);
    }
  }

  #uploadedEnd(): Offset {
    return (this.#catalog.highestOffset(lineageOf(this.#partition.log))?.offset ?? -1) + 1;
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
      endOffset: this.#uploadedEnd(),
      ...(this.#lostLog && { lostLog: this.#lostLog }),
    };
  }

  /**
   * A complete but untracked segment is kept until another upload covers its first offset, or the log start offset has
   * passed it.
   */
  async #sweep(): Promise<void> {
    if (this.#context.kept.foreignKey !== undefined) return;
    const { unknown } = this.#survey?.round === this.#round ? this.#survey : await this.#takeSurvey();
    if (!this.isCurrent || this.#context.kept.foreignKey !== undefined) return;
    const log = this.#log();
    const leftovers = unknown.filter(
      ({ isComplete, startOffset }) => this.#isTurnedOff || !isComplete || isCovered(log, startOffset, startOffset),
    );
    const available = firstAvailableOffset(log);
    const mayHaveRecords = unknown.some(({ isComplete, startOffset }) => isComplete && startOffset < available);
    // After an unclean election, the leader may not know the start offset up to which segments were deleted.
    if (!mayHaveRecords) this.#advanceStart(available, 'an earlier leader deleted the preceding records');
    const mayDelete = async () => this.#context.ownership.mayRemove() && this.#mayDelete(log.startOffset);
    const removed = await this.#sweeper.sweep(leftovers, { round: this.#round, mayDelete, signal: this.#signal });
    for (const { key } of removed)
      this.#context.logger.info(
        `Removed ${key} because it is an orphaned object from an incomplete or untracked upload`,
      );
  }
}
