/**
 * The consumer protocol (KIP-848) for the groups of one shard. Requests return records, and only replaying them changes
 * lasting state.
 */
import type { MetadataDelta } from '../../../../metadata/delta.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../protocol/apis/consumer-group-heartbeat.ts';
import type { HeartbeatRequest } from '../../../../protocol/apis/heartbeat.ts';
import type { JoinGroupRequest, JoinGroupResponse } from '../../../../protocol/apis/join-group.ts';
import type { LeaveGroupResponse } from '../../../../protocol/apis/leave-group.ts';
import type { SyncGroupRequest, SyncGroupResponse } from '../../../../protocol/apis/sync-group.ts';
import type { ErrorCode } from '../../../../protocol/error-codes.ts';
import type { ClassicContext, GroupClient } from '../../classic/context.ts';
import type { LeavingMember } from '../../classic/leave.ts';
import type { Group } from '../../group.ts';
import type { GroupResult } from '../../records.ts';
import {
  type GroupContexts,
  heartbeatClassicMember,
  joinClassicMember,
  leaveClassicMembers,
  syncClassicMember,
} from './classic-members.ts';
import { ConsumerGroup } from './consumer-group.ts';
import type { ConsumerGroupContext } from './context.ts';
import { type DescribedConsumerGroup, describeConsumerGroup } from './describe.ts';
import { heartbeat } from './heartbeat.ts';
import { startAllTimers } from './member-timers.ts';
import { protocolChange } from './protocol-change.ts';
import { type ConsumerGroupRecord, replayConsumerGroup } from './replay.ts';

export class ConsumerGroups {
  readonly #context: ConsumerGroupContext;
  readonly #contexts: GroupContexts;

  constructor(
    dependencies: Omit<ConsumerGroupContext, 'protocolChange' | 'newTopicsVersion'>,
    classic: ClassicContext,
  ) {
    this.#context = {
      ...dependencies,
      protocolChange: protocolChange({ context: () => this.#context, classic }),
      newTopicsVersion: -1,
    };
    this.#contexts = { context: this.#context, classic };
  }

  heartbeat(request: ConsumerGroupHeartbeatRequest, client: GroupClient): GroupResult<ConsumerGroupHeartbeatResponse> {
    return heartbeat(this.#context, request, client);
  }

  /** Returns the group if it is a consumer group. */
  find(groupId: string): ConsumerGroup | undefined {
    const group = this.#context.groups.get(groupId);
    return group instanceof ConsumerGroup ? group : undefined;
  }

  // Requests of members that use the classic protocol.

  join(group: ConsumerGroup, request: JoinGroupRequest, client: GroupClient): GroupResult<JoinGroupResponse> {
    return joinClassicMember(this.#contexts, group, request, client);
  }

  sync(group: ConsumerGroup, request: SyncGroupRequest): GroupResult<SyncGroupResponse> {
    return syncClassicMember(this.#contexts, group, request);
  }

  classicHeartbeat(group: ConsumerGroup, request: HeartbeatRequest): GroupResult<{ readonly errorCode: ErrorCode }> {
    return heartbeatClassicMember(this.#contexts, group, request);
  }

  leave(group: ConsumerGroup, leaving: readonly LeavingMember[]): GroupResult<LeaveGroupResponse> {
    return leaveClassicMembers(this.#contexts, group, leaving);
  }

  describe(groupIds: readonly string[]): DescribedConsumerGroup[] {
    const { groups, rebalances, settings, image } = this.#context;
    return groupIds.map((groupId) =>
      describeConsumerGroup(groupId, groups.get(groupId), {
        defaultAssignor: settings(groupId).assignors[0]!.name,
        image: image(),
        lastRebalance: rebalances.last(groupId),
      }),
    );
  }

  replay(record: ConsumerGroupRecord): void {
    replayConsumerGroup(this.#context.groups, record);
  }

  /** Starts the session timeouts of all members when the shard is loaded. */
  onLoaded(groups: Iterable<Group>): void {
    this.#context.newTopicsVersion = this.#context.image().offset;
    for (const group of groups) if (group instanceof ConsumerGroup) startAllTimers(this.#context, group);
  }

  /** Marks the groups whose topics changed. They check the metadata with the next heartbeat of any member. */
  onMetadataUpdate(delta: MetadataDelta, image: MetadataImage, groups: Iterable<Group>): void {
    const topics = [...delta.createdTopics, ...delta.deletedTopics, ...delta.changedTopics.map(({ topic }) => topic)];
    if (delta.createdTopics.length > 0) this.#context.newTopicsVersion = image.offset;
    if (topics.length === 0) return;
    for (const group of groups) {
      if (!(group instanceof ConsumerGroup) || group.metadataStale) continue;
      group.metadataStale = topics.some(({ name }) => group.isSubscribedTo(name));
    }
  }
}
