/** The consumer groups (KIP-848) of one shard. Their requests are in heartbeat.ts, classic-members.ts and describe.ts. */
import type { MetadataDelta } from '../../../../metadata/delta.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE } from '../../../../metadata/image.ts';
import type { TopicPartitions } from '../../assignors/assignor.ts';
import { isKafkaStreams } from '../../classic/member.ts';
import type { ExpirableSession } from '../../disconnect-detector.ts';
import type { GroupResult } from '../../group-type.ts';
import { MEMBER_STATE } from '../member.ts';
import { type FoundGroup, type MemberTimeout, ModernGroups, SESSION_TIMEOUT } from '../modern-groups.ts';
import type { RequestError } from '../request-error.ts';
import { CONSUMER_RECORDS, ConsumerGroup } from './consumer-group.ts';
import type { ConsumerMember } from './member.ts';
import { canDowngrade, downgrade, upgrade } from './protocol-change.ts';
import { type ConsumerGroupSettings, consumerGroupSettings } from './settings.ts';

const REBALANCE_TIMEOUT: MemberTimeout = { name: 'rebalance', failure: 'did not revoke its partitions' };
/** These two timeouts apply only to members that use the classic protocol. */
export const JOIN_TIMEOUT: MemberTimeout = { name: 'join', failure: 'did not rejoin' };
export const SYNC_TIMEOUT: MemberTimeout = { name: 'sync', failure: 'did not request its assignment' };

export class ConsumerGroups extends ModernGroups<ConsumerGroup, ConsumerMember, TopicPartitions> {
  static readonly records = Object.values(CONSUMER_RECORDS);
  protected readonly type = 'consumer';
  protected readonly groupClass = ConsumerGroup;
  protected override readonly timeouts = [SESSION_TIMEOUT, REBALANCE_TIMEOUT, JOIN_TIMEOUT, SYNC_TIMEOUT];
  /** Offset of the last metadata record that created a topic. */
  newTopicsVersion = -1;

  settings(groupId: string): ConsumerGroupSettings {
    const { config, image } = this.shard;
    return consumerGroupSettings(config(), configsOf(image(), RESOURCE_TYPE.GROUP, groupId));
  }

  /** A joining member converts a classic group that has members. */
  override findOrCreate(groupId: string, isJoining: boolean): FoundGroup<ConsumerGroup> | RequestError {
    // As in Kafka, a consumer that uses the group id of a stopped Streams application does not delete its topology.
    if (this.shard.groups.get(groupId)?.type === 'streams') return this.notFound(groupId);
    const classic = isJoining ? this.shard.groups.classic(groupId) : undefined;
    return classic?.isEmpty === false ? upgrade(this, classic) : super.findOrCreate(groupId, isJoining);
  }

  /** Downgrades the group if only classic members remain and the migration policy allows it. */
  protected override removeMembers(
    group: ConsumerGroup,
    members: readonly ConsumerMember[],
    reason: string,
  ): Omit<GroupResult<void>, 'reply'> {
    const leaving = new Set(members.map(({ memberId }) => memberId));
    const remaining = [...group.members.values()].filter(({ memberId }) => !leaving.has(memberId));
    return canDowngrade(this, group, remaining)
      ? downgrade(this.shard, group, remaining)
      : super.removeMembers(group, members, reason);
  }

  override startSession(groupId: string, member: ConsumerMember): void {
    super.startSession(groupId, member, member.classic?.sessionTimeoutMs);
  }

  expirableSession(groupId: string, memberId: string): ExpirableSession | undefined {
    const member = this.find(groupId)?.members.get(memberId);
    if (member === undefined || member.instanceId !== null) return undefined;
    const { classic } = member;
    if (classic !== null && isKafkaStreams(classic.supportedProtocols)) return undefined;
    const { sessionTimeoutMs, heartbeatIntervalMs } = this.settings(groupId);
    return {
      timeoutMs: classic?.sessionTimeoutMs ?? sessionTimeoutMs,
      heartbeatIntervalMs: classic === null ? heartbeatIntervalMs : undefined,
      expire: (disconnect) => this.expireDisconnected(groupId, memberId, disconnect),
    };
  }

  /** Starts the rebalance timeout of a member that must revoke partitions, and cancels it otherwise. */
  updateRevocationTimer(groupId: string, member: ConsumerMember): void {
    const { memberId, memberEpoch, rebalanceTimeoutMs } = member;
    if (member.classic !== null) return;
    if (member.state === MEMBER_STATE.UNREVOKED_PARTITIONS) {
      const isInSameEpoch = (current: ConsumerMember): boolean => current.memberEpoch === memberEpoch;
      this.startTimer(REBALANCE_TIMEOUT, groupId, memberId, rebalanceTimeoutMs, isInSameEpoch);
    } else {
      this.cancelTimer(REBALANCE_TIMEOUT, groupId, memberId);
    }
  }

  override onLoaded(): void {
    this.newTopicsVersion = this.shard.image().offset;
    super.onLoaded();
  }

  protected override onMemberLoaded(groupId: string, member: ConsumerMember): void {
    super.onMemberLoaded(groupId, member);
    this.updateRevocationTimer(groupId, member);
  }

  override onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    if (delta.createdTopics.length > 0) this.newTopicsVersion = image.offset;
    super.onMetadataUpdate(delta, image);
  }
}
