/** The groups and committed offsets of one partition of `__consumer_offsets`. */
import { assert } from '../../../common/base/assert.ts';
import type { ProducerId } from '../../../common/base/units.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { type CoordinatorRecord, formatOf, type RecordKind } from '../runtime/record-kind.ts';
import type { RecordFormat, RecordPosition, ShardState, ShardTimers } from '../runtime/shard-state.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import { ClassicGroups } from './classic/classic-groups.ts';
import { DisconnectDetector } from './disconnect-detector.ts';
import type { GroupContext, GroupManager, GroupResult, GroupServices, GroupType } from './group-type.ts';
import { Groups } from './groups.ts';
import { ConsumerGroups } from './modern/consumer/consumer-groups.ts';
import { ShareGroups } from './modern/share/share-groups.ts';
import { StreamsGroups } from './modern/streams/streams-groups.ts';
import { AssumedTopicIds, topicIdOf } from './offsets/assumed-topic-ids.ts';
import {
  CommittedOffsets,
  LEGACY_OFFSET_COMMIT,
  OFFSET_COMMIT,
  type OffsetKey,
  type OffsetValue,
} from './offsets/committed-offsets.ts';
import { DeletedTopicCleaner } from './offsets/deleted-topics.ts';
import { expireSomeOffsets } from './offsets/expiry.ts';
import { withTopicIdHeader } from './offsets/topic-id-header.ts';
import { Rebalances } from './rebalances.ts';

const EXPIRY_KEY = 'expire-offsets';

/** The table of group types. */
export const GROUP_TYPES: GroupType[] = [ClassicGroups, ConsumerGroups, ShareGroups, StreamsGroups];

/** The format of `__consumer_offsets`. */
export function groupFormat(): RecordFormat<CoordinatorRecord> {
  return withTopicIdHeader(
    formatOf([LEGACY_OFFSET_COMMIT, OFFSET_COMMIT, ...GROUP_TYPES.flatMap(({ records }) => records)]),
  );
}

export class GroupShard implements ShardState<CoordinatorRecord> {
  readonly context: GroupContext;
  readonly #managers = new Map<GroupType, GroupManager>();
  readonly #managerOfKind = new Map<RecordKind, GroupManager>();
  readonly #cleaner: DeletedTopicCleaner | undefined;
  readonly #assumedIds: AssumedTopicIds | undefined;

  /** If `latest` is given, this instance is the committed state of that shard. */
  constructor(services: GroupServices, timers: ShardTimers<CoordinatorRecord>, latest?: GroupContext) {
    const rebalances = latest?.rebalances ?? new Rebalances(services);
    const groups = new Groups(latest?.groups);
    const offsets = new CommittedOffsets(latest?.offsets);
    const disconnects = latest?.disconnects ?? this.#createDetector(services, groups);
    const loadedAtMs = services.clock.wallMs();
    this.context = { ...services, timers, rebalances, disconnects, groups, offsets, loadedAtMs };
    this.#cleaner = latest === undefined ? new DeletedTopicCleaner(this.context) : undefined;
    this.#assumedIds = latest === undefined ? new AssumedTopicIds(this.context) : undefined;
    for (const type of GROUP_TYPES) {
      const manager = new type(this.context);
      this.#managers.set(type, manager);
      for (const kind of type.records) this.#managerOfKind.set(kind, manager);
    }
  }

  #createDetector({ clock, config }: GroupServices, groups: Groups): DisconnectDetector {
    return new DisconnectDetector({
      clock,
      groups,
      isEnabled: () => config().get('sluice.group.disconnect.detection.enable'),
      sessionOf: (groupId, memberId) =>
        this.#managers
          .values()
          .map((manager) => manager.expirableSession?.(groupId, memberId))
          .find((session) => session !== undefined),
    });
  }

  /** The groups of one type. */
  of<Manager extends GroupManager>(type: GroupType<Manager>): Manager {
    const manager = this.#managers.get(type);
    assert(manager instanceof type, 'the group type is in GROUP_TYPES');
    return manager;
  }

  replay(record: CoordinatorRecord, position: RecordPosition): void {
    if (OFFSET_COMMIT.has(record)) {
      this.#replayOffset(record.key, record.value, position);
    } else if (LEGACY_OFFSET_COMMIT.has(record)) {
      const value = record.value && { ...record.value, leaderEpoch: -1, expireTimestamp: -1, topicId: ZERO_UUID };
      this.#replayOffset(record.key, value, position);
    } else {
      this.#managerOfKind.get(record.kind)!.replay(record);
    }
  }

  endTransaction(producerId: ProducerId, committed: boolean): void {
    this.context.offsets.endTransaction(producerId, committed);
  }

  onLoaded(): void {
    this.#assumedIds?.onLoaded();
    for (const manager of this.#managers.values()) manager.onLoaded();
    this.#scheduleExpiry();
  }

  onUnloaded(): void {
    this.context.disconnects.close();
    for (const manager of this.#managers.values()) manager.onUnloaded?.();
  }

  onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    this.#assumedIds?.onMetadataUpdate(delta);
    this.#cleaner?.onMetadataUpdate(delta);
    for (const manager of this.#managers.values()) manager.onMetadataUpdate?.(delta, image);
  }

  #replayOffset(key: OffsetKey, value: OffsetValue | null, position: RecordPosition): void {
    const { groups, offsets } = this.context;
    // A group that only commits offsets has no group record: create it with its first offset.
    if (value !== null && groups.get(key.group) === undefined) groups.set(new ClassicGroup(key.group, 'empty'));
    const topicId = value === null ? undefined : topicIdOf(this.context, key, value, position);
    const assumedId = topicId === value?.topicId ? undefined : topicId;
    offsets.replay(key, value, position, assumedId);
    if (topicId !== undefined) this.#cleaner?.onOffsetReplayed(key.topic, topicId);
    if (assumedId !== undefined) this.#assumedIds?.onAssumed(key.group);
  }

  #scheduleExpiry(): void {
    const { timers, config, rebalances, groups } = this.context;
    timers.schedule(EXPIRY_KEY, config().get('offsets.retention.check.interval.ms'), () => {
      rebalances.forgetUnknown(groups);
      return this.#expire(
        Array.from(groups.values(), ({ groupId }) => groupId),
        0,
      );
    });
  }

  #expire(groupIds: readonly string[], from: number): GroupResult<void> {
    this.#scheduleExpiry();
    const { records, next } = expireSomeOffsets(this.context, groupIds, from);
    if (next < groupIds.length) this.context.timers.continueLater(EXPIRY_KEY, () => this.#expire(groupIds, next));
    return { records, reply: undefined };
  }
}
