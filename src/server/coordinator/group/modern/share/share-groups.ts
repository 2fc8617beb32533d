/** The share groups of one shard, and the steps that initialize and delete the state of their partitions. */
import type { Offset } from '../../../../../common/base/units.ts';
import type { Uuid } from '../../../../../common/base/uuid.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import { groupConfigValue } from '../../../../config/group-config.ts';
import type { MetadataDelta } from '../../../../metadata/delta.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from '../../../../metadata/image.ts';
import type { CoordinatorRecord } from '../../../runtime/record-kind.ts';
import type { TopicPartitions } from '../../assignors/assignor.ts';
import type { GroupResult } from '../../group-type.ts';
import { type FoundGroup, ModernGroups, type ModernSettings } from '../modern-groups.ts';
import type { RequestError } from '../request-error.ts';
import { SHARE_RECORDS, ShareGroup, type ShareMember } from './share-group.ts';
import { topicsWithState, withDeleting, withInitialized, withInitializing, withoutTopics } from './state-partitions.ts';

/** Keyed by topic id and partition. */
export type StartOffsets = Map<Uuid, ReadonlyMap<number, Offset>>;

/**
 * The calls that initialize the state of partitions. They are tracked only in memory, so a new coordinator starts over.
 */
export interface Initialization {
  readonly groupId: string;
  readonly stateEpoch: number;
  /** A topic is removed if its state is deleted meanwhile. */
  readonly startOffsets: StartOffsets;
  readonly startedMs: number;
}

export class ShareGroups extends ModernGroups<ShareGroup, ShareMember, TopicPartitions> {
  static readonly records = Object.values(SHARE_RECORDS);
  protected readonly type = 'share';
  protected readonly groupClass = ShareGroup;
  /** Keyed by group id. */
  readonly #initializations = new Map<string, Set<Initialization>>();

  settings(groupId: string): ModernSettings {
    const broker = this.shard.config();
    const own = configsOf(this.shard.image(), RESOURCE_TYPE.GROUP, groupId);
    return {
      sessionTimeoutMs: groupConfigValue(broker, own, 'share.session.timeout.ms'),
      heartbeatIntervalMs: groupConfigValue(broker, own, 'share.heartbeat.interval.ms'),
      assignmentIntervalMs: groupConfigValue(broker, own, 'share.assignment.interval.ms'),
      maxMembers: broker.get('group.share.max.size'),
    };
  }

  hasOffsetReset(groupId: string): boolean {
    return configsOf(this.shard.image(), RESOURCE_TYPE.GROUP, groupId).has('share.auto.offset.reset');
  }

  /** A share group does not take over the id of an empty group, whose offsets would be lost. */
  override findOrCreate(groupId: string, isJoining: boolean): FoundGroup<ShareGroup> | RequestError {
    return super.findOrCreate(groupId, isJoining && this.shard.groups.get(groupId) === undefined);
  }

  /** Whether the group is waiting for share coordinators. Discards the calls that have taken too long. */
  isInitializing(groupId: string): boolean {
    const { clock, config } = this.shard;
    const retryMs = config().get('group.share.initialize.retry.interval.ms');
    for (const running of this.#initializations.get(groupId) ?? []) {
      const ageMs = clock.monotonicMs() - running.startedMs;
      if (ageMs >= retryMs) this.#forget(running);
    }
    return this.#initializations.has(groupId);
  }

  /** `finishInitialization` must follow, whether or not the records are written. */
  beginInitialization(group: ShareGroup, stateEpoch: number, startOffsets: StartOffsets): GroupResult<Initialization> {
    const { groupId } = group;
    const reply = { groupId, stateEpoch, startOffsets, startedMs: this.shard.clock.monotonicMs() };
    this.#initializations.set(groupId, (this.#initializations.get(groupId) ?? new Set()).add(reply));
    const state = withInitializing(group.statePartitions, partitionsOf(startOffsets));
    return { records: [group.statePartitionsRecord(state, this.shard.image())], reply };
  }

  /** Makes the partitions of the topics that succeeded assignable. The next heartbeat retries the others. */
  finishInitialization(initialization: Initialization, succeeded: ReadonlySet<Uuid>): GroupResult<ErrorCode> {
    const group = this.find(initialization.groupId);
    if (!this.#forget(initialization) || group === undefined) {
      return { records: [], reply: ErrorCode.COORDINATOR_NOT_AVAILABLE };
    }
    const done = new Map([...initialization.startOffsets].filter(([topicId]) => succeeded.has(topicId)));
    if (done.size === 0) return { records: [], reply: ErrorCode.NONE };
    const state = withInitialized(group.statePartitions, partitionsOf(done));
    return { records: [group.statePartitionsRecord(state, this.shard.image())], reply: ErrorCode.NONE };
  }

  beginDeletion(group: ShareGroup, topicIds: readonly Uuid[]): CoordinatorRecord[] {
    if (topicIds.length === 0) return [];
    this.#abandon(group, topicIds);
    return [group.statePartitionsRecord(withDeleting(group.statePartitions, topicIds), this.shard.image())];
  }

  override onLoaded(): void {
    super.onLoaded();
    this.#forgetDeletedTopics();
  }

  override onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    super.onMetadataUpdate(delta, image);
    if (delta.deletedTopics.length > 0) this.#forgetDeletedTopics();
  }

  /** The share coordinators delete the state of these topics on their own. */
  #forgetDeletedTopics(): void {
    const { timers, groups, image } = this.shard;
    timers.schedule('share-deleted-topics', 0, () => ({
      records: groups.ofType(ShareGroup).flatMap((group) => {
        const topicIds = [...topicsWithState(group.statePartitions)].filter((id) => !image().topics.byId.has(id));
        if (topicIds.length === 0) return [];
        this.#abandon(group, topicIds);
        return [group.statePartitionsRecord(withoutTopics(group.statePartitions, topicIds), image())];
      }),
      reply: undefined,
    }));
  }

  #abandon({ groupId }: ShareGroup, topicIds: readonly Uuid[]): void {
    for (const { startOffsets } of this.#initializations.get(groupId) ?? []) {
      for (const topicId of topicIds) startOffsets.delete(topicId);
    }
  }

  /** Returns false if the initialization was not running. */
  #forget(initialization: Initialization): boolean {
    const running = this.#initializations.get(initialization.groupId);
    const wasRunning = running?.delete(initialization) === true;
    if (running?.size === 0) this.#initializations.delete(initialization.groupId);
    return wasRunning;
  }
}

function partitionsOf(startOffsets: StartOffsets): TopicPartitions {
  return new Map(Array.from(startOffsets, ([topicId, offsets]) => [topicId, new Set(offsets.keys())]));
}
