/** The groups and committed offsets of one partition of `__consumer_offsets`. */
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import type { Random } from '../../base/random.ts';
import type { ProducerId } from '../../base/units.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from '../../metadata/image.ts';
import type { RecordPosition, ShardState, ShardTimers } from '../runtime/shard-state.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import type { ClassicContext } from './classic/context.ts';
import { groupFromRecord } from './classic/group-record.ts';
import { onGroupLoaded, onGroupUnloaded } from './classic/lifecycle.ts';
import { renewSession } from './classic/rebalance.ts';
import type { Group } from './group.ts';
import { Groups } from './groups.ts';
import { ConsumerGroups } from './modern/consumer/consumer-groups.ts';
import type { ConsumerGroupSettings } from './modern/consumer/context.ts';
import { isConsumerGroupRecord } from './modern/consumer/replay.ts';
import { CommittedOffsets } from './offsets/committed-offsets.ts';
import type { OffsetContext } from './offsets/context.ts';
import { deleteTopicOffsets, expireOffsets } from './offsets/expiry.ts';
import { Rebalances } from './rebalances.ts';
import type { GroupRecord, GroupRecordOf, GroupResult } from './records.ts';
import type { GroupSettings } from './settings.ts';

export interface GroupShardOptions {
  readonly settings: () => GroupSettings;
  /** Settings of a consumer group that has these configs of its own. */
  readonly consumerSettings: (own: ReadonlyMap<string, string>) => ConsumerGroupSettings;
}

export interface GroupShardDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
}

const EXPIRY_KEY = 'expire-offsets';

export class GroupShard implements ShardState<GroupRecord> {
  readonly groups = new Groups();
  readonly offsets = new CommittedOffsets();
  readonly rebalances: Rebalances;
  readonly classicContext: ClassicContext;
  readonly consumerGroups: ConsumerGroups;
  readonly offsetContext: OffsetContext;
  readonly #timers: ShardTimers<GroupRecord>;
  readonly #settings: () => GroupSettings;

  constructor(
    { settings, consumerSettings }: GroupShardOptions,
    timers: ShardTimers<GroupRecord>,
    { clock, random, logger, image }: GroupShardDependencies,
  ) {
    const { groups, offsets } = this;
    const rebalances = new Rebalances({ clock, logger });
    this.rebalances = rebalances;
    this.#timers = timers;
    this.#settings = settings;
    this.classicContext = { groups, rebalances, timers, settings, clock, random, logger };
    this.consumerGroups = new ConsumerGroups(
      {
        groups,
        rebalances,
        timers,
        settings: (groupId) => consumerSettings(configsOf(image(), RESOURCE_TYPE.GROUP, groupId)),
        image,
        clock,
        random,
        logger,
      },
      this.classicContext,
    );
    this.offsetContext = {
      groups,
      offsets,
      settings,
      clock,
      renewSession: (group, memberId) => this.#renewSession(group, memberId),
    };
  }

  replay(record: GroupRecord, position: RecordPosition): void {
    switch (record.kind) {
      case 'legacyOffsetCommit':
        this.#replayOffset(asOffsetCommit(record), position);
        return;
      case 'offsetCommit':
        this.#replayOffset(record, position);
        return;
      case 'groupMetadata':
        if (record.value === null) this.groups.delete(record.key.group);
        else this.groups.set(groupFromRecord(record));
        return;
      default:
        if (isConsumerGroupRecord(record)) this.consumerGroups.replay(record);
    }
  }

  endTransaction(producerId: ProducerId, committed: boolean): void {
    this.offsets.endTransaction(producerId, committed);
  }

  onLoaded(): void {
    for (const group of this.groups.values()) {
      if (group instanceof ClassicGroup) onGroupLoaded(this.classicContext, group);
    }
    this.consumerGroups.onLoaded(this.groups.values());
    this.#scheduleExpiry();
  }

  onUnloaded(): void {
    for (const group of this.groups.values()) {
      if (group instanceof ClassicGroup) onGroupUnloaded(this.classicContext, group);
    }
  }

  /** Marks consumer groups whose topics changed, so that their next heartbeat computes a new assignment. */
  onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    this.consumerGroups.onMetadataUpdate(delta, image, this.groups.values());
  }

  /** Deletes the committed offsets of deleted topics. */
  onTopicsDeleted(topics: readonly { readonly name: string; readonly id: Uuid }[]): GroupResult<void> {
    return { records: deleteTopicOffsets(this.offsetContext, topics), reply: undefined };
  }

  #replayOffset({ key, value }: GroupRecordOf<'offsetCommit'>, position: RecordPosition): void {
    // A group that only commits offsets has no group record: create it with its first offset.
    if (value !== null && this.groups.get(key.group) === undefined) {
      this.groups.set(new ClassicGroup(key.group, 'empty'));
    }
    this.offsets.replay(key, value, position);
  }

  #scheduleExpiry(): void {
    this.#timers.schedule(EXPIRY_KEY, this.#settings().offsetsRetentionCheckMs, () => {
      this.#scheduleExpiry();
      this.rebalances.forgetUnknown(this.groups);
      return { records: expireOffsets(this.offsetContext), reply: undefined };
    });
  }

  #renewSession(group: Group, memberId: string): void {
    if (!(group instanceof ClassicGroup)) return;
    const member = group.members.get(memberId);
    const canRenew = group.state === 'stable' || group.state === 'preparingRebalance';
    if (canRenew && member !== undefined) renewSession(this.classicContext, group, member);
  }
}

/** Converts an offset record in the format of Kafka versions before 0.9. */
function asOffsetCommit({ key, value }: GroupRecordOf<'legacyOffsetCommit'>): GroupRecordOf<'offsetCommit'> {
  const { offset, metadata, commitTimestamp } = value ?? { offset: -1, metadata: '', commitTimestamp: -1 };
  const more = { leaderEpoch: -1, expireTimestamp: -1, topicId: ZERO_UUID };
  return {
    kind: 'offsetCommit',
    key,
    value: value === null ? null : { offset, metadata, commitTimestamp, ...more },
  };
}
