/** The classic groups of one shard. */
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { CONSUMER_PROTOCOL_TYPE } from '../../../../common/protocol/state/consumer-protocol.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import type { ExpirableSession } from '../disconnect-detector.ts';
import type { GroupContext, GroupManager } from '../group-type.ts';
import { ClassicGroup, GROUP_METADATA } from './classic-group.ts';
import { groupFromRecord } from './group-record.ts';
import { isKafkaStreams } from './member.ts';
import { expireDisconnected, prepareRebalance, renewSession } from './rebalance.ts';

export class ClassicGroups implements GroupManager {
  static readonly records = [GROUP_METADATA];
  readonly #shard: GroupContext;

  constructor(shard: GroupContext) {
    this.#shard = shard;
  }

  replay(record: CoordinatorRecord): void {
    if (!GROUP_METADATA.has(record)) return;
    if (record.value === null) this.#shard.groups.delete(record.key.group);
    else this.#shard.groups.set(groupFromRecord(record.key.group, record.value));
  }

  /** Members get a full session timeout, because the time of their last heartbeat is not stored. */
  onLoaded(): void {
    const shard = this.#shard;
    for (const group of shard.groups.ofType(ClassicGroup)) {
      for (const member of group.members.values()) renewSession(shard, group, member);
      // If the maximum size was lowered, the group must shrink. A rebalance lets members commit their offsets first.
      if (group.members.size > shard.config().get('group.max.size')) {
        prepareRebalance(shard, group, 'the group has more members than group.max.size');
      }
    }
  }

  expirableSession(groupId: string, memberId: string): ExpirableSession | undefined {
    const group = this.#shard.groups.classic(groupId);
    const member = group?.members.get(memberId);
    if (group?.protocolType !== CONSUMER_PROTOCOL_TYPE || member === undefined) return undefined;
    if (member.groupInstanceId !== null || isKafkaStreams(member.protocols)) return undefined;
    return {
      timeoutMs: member.sessionTimeoutMs,
      heartbeatIntervalMs: undefined,
      expire: (disconnect) => expireDisconnected(this.#shard, group, member, disconnect),
    };
  }

  onUnloaded(): void {
    for (const group of this.#shard.groups.ofType(ClassicGroup)) {
      group.transition('removed', this.#shard.clock.wallMs());
      group.failPendingRequests(ErrorCode.NOT_COORDINATOR);
    }
  }
}
