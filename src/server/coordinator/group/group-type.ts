/** The interface between a group type and its shard. `GROUP_TYPES` in group-shard.ts lists the types. */
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { CoordinatorContext } from '../runtime/coordinator.ts';
import type { CoordinatorRecord, RecordKind } from '../runtime/record-kind.ts';
import type { CoordinatorResult, ShardTimers } from '../runtime/shard-state.ts';
import type { DisconnectDetector, ExpirableSession } from './disconnect-detector.ts';
import type { Groups } from './groups.ts';
import type { MemberConnection } from './member-connection.ts';
import type { CommittedOffsets } from './offsets/committed-offsets.ts';
import type { Rebalances } from './rebalances.ts';

/** A class with one instance in each shard, which serves all groups of the type. */
export interface GroupType<Manager extends GroupManager = GroupManager> {
  /** The record types that `replay` gets. */
  readonly records: readonly RecordKind[];
  new (shard: GroupContext): Manager;
}

/** The methods without a comment have the same meaning as in `ShardState`. */
export interface GroupManager {
  replay(record: CoordinatorRecord): void;
  onLoaded(): void;
  onUnloaded?(): void;
  onMetadataUpdate?(delta: MetadataDelta, image: MetadataImage): void;
  /** The session of a member of this group type, if it may end early because the member's client has disconnected. */
  expirableSession?(groupId: string, memberId: string): ExpirableSession | undefined;
}

export type GroupServices = Pick<
  CoordinatorContext,
  'config' | 'image' | 'clock' | 'random' | 'logger' | 'endOffsetOf'
>;

/** The state of one shard, and the services of its broker. */
export interface GroupContext extends GroupServices {
  readonly groups: Groups;
  readonly offsets: CommittedOffsets;
  readonly rebalances: Rebalances;
  readonly disconnects: DisconnectDetector;
  readonly timers: ShardTimers<CoordinatorRecord>;
  /** When this broker became the coordinator. */
  readonly loadedAtMs: number;
}

/** The client that sent a request. */
export interface GroupClient {
  readonly clientId: string;
  /** In Kafka's format: `/127.0.0.1`. */
  readonly clientHost: string;
  readonly apiVersion: number;
  /** Whether a pattern of this client may match the topic. Default: all topics. */
  readonly mayDescribe?: (topic: string) => boolean;
  readonly connection?: MemberConnection;
}

/** The outcome of a request to the group coordinator. */
export type GroupResult<Reply> = CoordinatorResult<Reply, CoordinatorRecord>;

/** The result of a request without records whose reply, if any, is sent through a callback. */
export const EMPTY_RESULT: GroupResult<void> = { records: [], reply: undefined };
