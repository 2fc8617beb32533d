import type { Clock } from '../../../base/clock.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Random } from '../../../base/random.ts';
import type { ShardTimers } from '../../runtime/shard-state.ts';
import type { Groups } from '../groups.ts';
import type { Rebalances } from '../rebalances.ts';
import type { GroupRecord } from '../records.ts';
import type { GroupSettings } from '../settings.ts';

/** State and services for the classic protocol. */
export interface ClassicContext {
  readonly groups: Groups;
  readonly rebalances: Rebalances;
  readonly timers: ShardTimers<GroupRecord>;
  readonly settings: () => GroupSettings;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
}

/** The client that sent a request. */
export interface GroupClient {
  readonly clientId: string;
  /** In Kafka's format: `/127.0.0.1`. */
  readonly clientHost: string;
  readonly apiVersion: number;
  /** Whether a pattern of this client may match the topic. Default: all topics. */
  readonly mayDescribe?: (topic: string) => boolean;
}
