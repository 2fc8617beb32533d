import type { Clock } from '../../../../base/clock.ts';
import type { Logger } from '../../../../base/logger.ts';
import type { Random } from '../../../../base/random.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import type { ErrorCode } from '../../../../protocol/error-codes.ts';
import type { ShardTimers } from '../../../runtime/shard-state.ts';
import type { Assignor } from '../../assignors/assignor.ts';
import type { Group } from '../../group.ts';
import type { Rebalances } from '../../rebalances.ts';
import type { GroupRecord } from '../../records.ts';
import type { RequestError } from '../request-error.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import type { GroupDirectory } from './replay.ts';

/** Settings of one consumer group: its own configs, or else the broker's. */
export interface ConsumerGroupSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  /** Minimum time between two target assignments. */
  readonly assignmentIntervalMs: number;
  readonly maxMembers: number;
  /** The first one is the default. */
  readonly assignors: readonly Assignor[];
  /** Maximum time until patterns are resolved again. */
  readonly patternRefreshMs: number;
  /** From group.consumer.migration.policy. */
  readonly allowsUpgrade: boolean;
  readonly allowsDowngrade: boolean;
}

/** The result of converting a classic group to a consumer group. */
export interface Upgrade {
  /** The converted group. It becomes visible when its records are replayed. */
  readonly group: ConsumerGroup;
  readonly records: readonly GroupRecord[];
  /** Called when the joining member is accepted. Pending requests are answered so that members join again. */
  onAccepted(): void;
}

/**
 * The result of converting a consumer group to a classic group. The classic group exists immediately, and is removed if
 * the write fails.
 */
export interface Downgrade {
  readonly records: readonly GroupRecord[];
  readonly onWriteCompleted: (errorCode: ErrorCode) => void;
}

/** Converts groups between the two protocols while they have members. */
export interface ProtocolChange {
  /** Converts a classic group that has members. */
  upgrade(group: Group): Upgrade | RequestError;
  /** Converts the group if only members with the classic protocol stay and the policy allows it. */
  downgrade(group: ConsumerGroup, leaving: ReadonlySet<string>): Downgrade | undefined;
}

/** State and services for the consumer protocol. */
export interface ConsumerGroupContext {
  readonly groups: GroupDirectory;
  readonly rebalances: Rebalances;
  readonly timers: ShardTimers<GroupRecord>;
  readonly settings: (groupId: string) => ConsumerGroupSettings;
  readonly image: () => MetadataImage;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly protocolChange: ProtocolChange;
  /** Offset of the last metadata record that created a topic. */
  newTopicsVersion: number;
}
