/** Options of a consumer. Names follow Kafka's Java client, and so do the defaults, except for `offsetReset` and `isolation`. */

import type { Offset, TopicPartition } from '../../common/base/units.ts';
import {
  abortSignal,
  anObject,
  atLeast,
  callback,
  checkOptions,
  either,
  fields,
  flag,
  listOf,
  oneOf,
  text,
} from '../base/arguments.ts';
import { processLog } from '../base/client-log.ts';
import { invalidOption } from '../base/errors.ts';
import type { ClassicAssignor } from './assignors/assignor.ts';
import { rangeAssignor } from './assignors/range.ts';
import { kafkaJSAssignor, roundRobinAssignor } from './assignors/round-robin.ts';
import { cooperativeStickyAssignor, stickyAssignor } from './assignors/sticky.ts';
import { type FetchOptions, type FetchSettings, fetchSettingChecks, resolveFetchOptions } from './fetching/options.ts';
import { openTransactionsError, type StableEnd } from './fetching/stable-ends.ts';
import type { GroupObserver, GroupSettings } from './group/group-settings.ts';

const ASSIGNORS = {
  range: rangeAssignor,
  roundrobin: roundRobinAssignor,
  sticky: stickyAssignor,
  'cooperative-sticky': cooperativeStickyAssignor,
  kafkajs: kafkaJSAssignor,
} as const satisfies Record<string, ClassicAssignor>;

/**
 * Where to start when a partition has no committed offset, or the offset is beyond the end of the log. `withinMs` starts at
 * the first record no older than the given age.
 */
export type OffsetReset = 'earliest' | 'latest' | 'none' | { readonly withinMs: number };

/** A rebalance listener. The rebalance, and therefore record delivery, waits for the returned promise. */
export type RebalanceCallback = (partitions: readonly TopicPartition[]) => void | Promise<void>;

export interface ConsumerOptions extends FetchSettings {
  /**
   * The consumer group ID. If you omit it, the consumer reads every partition of its topics and commits nothing. Subscribing
   * fails if it is present but undefined, as with an unset environment variable. Without `onCaughtUp`, it also fails if
   * options for groups are set.
   */
  readonly groupId?: string;
  /** Makes this a static member: it keeps its partitions when the process restarts (KIP-345). */
  readonly groupInstanceId?: string;
  /** `'consumer'` is the protocol of KIP-848, in which the broker assigns partitions. Default `'classic'`. */
  readonly groupProtocol?: 'classic' | 'consumer';
  /**
   * Partition assignors for the classic protocol, in order of preference. Rebalancing is cooperative if every assignor
   * supports it. Default `range`, `cooperative-sticky`, as in the Java client. Add `kafkajs` to share a group with
   * KafkaJS consumers.
   */
  readonly assignors?: readonly (keyof typeof ASSIGNORS | ClassicAssignor)[];
  /** The server-side assignor for the KIP-848 protocol: `uniform` or `range`. Default: chosen by the broker. */
  readonly serverAssignor?: string;
  /** The coordinator removes a member whose heartbeats stop for this long. Classic protocol only. Default 45000. */
  readonly sessionTimeoutMs?: number;
  /** Time between heartbeats. Classic protocol only. Default 3000. */
  readonly heartbeatIntervalMs?: number;
  /**
   * How long the application may process one record or batch before the member gives up its partitions. Default 300000.
   */
  readonly maxPollIntervalMs?: number;
  /** Commit processed records in the background, once the client's buffered records have settled. Default true with a group. */
  readonly autoCommit?: boolean;
  /** Time between background commits. Default 5000. */
  readonly autoCommitIntervalMs?: number;
  /**
   * Where to start without a valid committed offset. Default `'earliest'`, but `'latest'` for `assign` without
   * `groupId`, `until: 'end'` or `onCaughtUp`. Unless this is `'none'`, partitions created after the consumer started are read from the
   * beginning, and a consumer whose next record has been deleted continues at the start of the log.
   */
  readonly offsetReset?: OffsetReset;
  /**
   * With `'end'`, iteration stops once every partition reaches the end offset it had when it was assigned, and a
   * missing topic is an error. With `read_committed`, the consumer first waits up to five seconds for open transactions.
   * If one remains, iteration stops before it and rejects with OPEN_TRANSACTION, or only warns if you set `isolation`.
   * A start offset beyond the end of the log follows `offsetReset`, or yields no records if neither that nor `groupId` is set.
   * Once a partition has delivered records, a `seek` past its end finishes it. Default `'forever'`.
   */
  readonly until?: 'end' | 'forever';
  /**
   * Let the brokers create subscribed topics that do not exist, if their settings allow it. Default false: the consumer
   * waits for the topic and emits a process warning.
   */
  readonly createTopics?: boolean;
  /** Called before records from newly assigned partitions are delivered. You can seek in this callback. */
  readonly onAssigned?: RebalanceCallback;
  /** Called before partitions are revoked, while their offsets can still be committed. */
  readonly onRevoked?: RebalanceCallback;
  /** Called when partitions are lost and may already belong to other members. Default: `onRevoked`. */
  readonly onLost?: RebalanceCallback;
  /**
   * Called once, when the application has processed the records that existed at the start. The consumer then keeps reading,
   * and `health()` reports it as ready.
   * It first waits for missing topics, and with `read_committed` for open transactions. Not for consumers with a `groupId` or
   * with `until: 'end'`.
   */
  readonly onCaughtUp?: () => void;
  /** Aborting this signal makes reads fail with ABORTED. */
  readonly signal?: AbortSignal;
}

/** For other APIs on top of this consumer. */
export interface ObservedConsumerOptions extends ConsumerOptions {
  readonly groupObserver?: GroupObserver;
  /** For `batches` only. */
  readonly joinsBatches?: boolean;
  readonly topicsFromBeginning?: Pick<ReadonlySet<string>, 'has'>;
  /** Topics that start at `latest`, except in partitions that were added while the group was down. */
  readonly topicsThatMayHaveGrown?: readonly string[];
  /** Start offsets by partition name. They override `offsetReset` if no offset is committed. */
  readonly startOffsets?: ReadonlyMap<string, Offset>;
  /** Replaces the process warning about a position that has moved because it is not in the log. */
  readonly onReset?: (message: string) => void;
  /** Replaces the process warning about a record that has exceeded `maxPollIntervalMs`. */
  readonly onOverdue?: (what: string) => void;
  /** Replaces the process warning about a rebalance that keeps the member waiting. */
  readonly onSlowJoin?: (message: string) => void;
  /** Replaces the error or warning about the open transactions at which `until: 'end'` has stopped. */
  readonly onCutShort?: (ends: readonly StableEnd[]) => void;
  /** How long a rebalance waits for this member. Default: `maxPollIntervalMs`. */
  readonly rebalanceTimeoutMs?: number;
}

export interface ResolvedConsumerOptions {
  readonly group: GroupSettings | undefined;
  readonly groupProtocol: 'classic' | 'consumer';
  readonly autoCommit: boolean;
  readonly autoCommitIntervalMs: number;
  readonly maxPollIntervalMs: number;
  readonly offsetReset: OffsetReset;
  readonly startOffsets: ReadonlyMap<string, Offset> | undefined;
  readonly topicsThatMayHaveGrown: readonly string[];
  readonly until: 'end' | 'forever';
  readonly createTopics: boolean;
  /** False if the options suggest a group that is missing by mistake. */
  readonly maySubscribe: boolean;
  /** An option that is set and has no effect without a group. */
  readonly groupOption: string | undefined;
  readonly onCaughtUp: (() => void) | undefined;
  readonly fetch: FetchOptions;
  readonly onAssigned: RebalanceCallback | undefined;
  readonly onRevoked: RebalanceCallback | undefined;
  readonly onLost: RebalanceCallback | undefined;
  readonly onOverdue: (what: string) => void;
  readonly onReset: (message: string) => void;
  readonly onSlowJoin: (message: string) => void;
  /** May throw. */
  readonly onCutShort: (ends: readonly StableEnd[]) => void;
}

const GROUP_OPTIONS = [
  'groupProtocol',
  'assignors',
  'serverAssignor',
  'sessionTimeoutMs',
  'heartbeatIntervalMs',
  'autoCommitIntervalMs',
] as const;

const offsetReset = either(
  '"earliest", "latest", "none" or { withinMs }',
  oneOf('earliest', 'latest', 'none'),
  fields<{ readonly withinMs: number }>({ withinMs: atLeast(0) }, {}),
);
const assignor = either(
  `an assignor or one of ${Object.keys(ASSIGNORS).join(', ')}`,
  oneOf(...Object.keys(ASSIGNORS)),
  anObject,
);

/** `connectionName` separates the connections of this consumer from those of other consumers of the cluster. Throws INVALID_OPTION. */
export function resolveConsumerOptions(
  options: ObservedConsumerOptions,
  connectionName: string,
  log = processLog,
): ResolvedConsumerOptions {
  const {
    groupObserver,
    joinsBatches,
    onOverdue,
    onReset,
    onSlowJoin,
    onCutShort,
    startOffsets,
    topicsFromBeginning,
    topicsThatMayHaveGrown = [],
    rebalanceTimeoutMs,
    ...ofProgram
  } = options;
  checkOptions({ rebalanceTimeoutMs }, { rebalanceTimeoutMs: atLeast(1) });
  checkOptions(
    ofProgram,
    {
      ...fetchSettingChecks,
      groupId: text,
      groupInstanceId: text,
      groupProtocol: oneOf('classic', 'consumer'),
      assignors: listOf(assignor),
      serverAssignor: text,
      sessionTimeoutMs: atLeast(1),
      heartbeatIntervalMs: atLeast(1),
      maxPollIntervalMs: atLeast(1),
      autoCommit: flag,
      autoCommitIntervalMs: atLeast(0),
      offsetReset,
      until: oneOf('end', 'forever'),
      createTopics: flag,
      onAssigned: callback,
      onRevoked: callback,
      onLost: callback,
      onCaughtUp: callback,
      signal: abortSignal,
    },
    ['topics', 'key', 'value'],
  );
  const { groupId, until = 'forever', onCaughtUp } = options;
  // At 'latest', a group would skip what was written to a partition before its first commit, and `until: 'end'` would read nothing.
  const readsAll = groupId !== undefined || until === 'end' || onCaughtUp !== undefined;
  const reset = options.offsetReset ?? (readsAll ? 'earliest' : 'latest');
  const autoCommit = options.autoCommit ?? groupId !== undefined;
  if (groupId === '') throw invalidOption('groupId is empty', 'Set a group ID, or omit groupId.');
  if (autoCommit && groupId === undefined) throw invalidOption('autoCommit needs a group', 'Set groupId.');
  if (onCaughtUp !== undefined && groupId !== undefined)
    throw invalidOption(
      'onCaughtUp is for a consumer without a group',
      'Omit groupId to read every record at each start.',
    );
  if (onCaughtUp !== undefined && until === 'end')
    throw invalidOption("onCaughtUp cannot be combined with until: 'end'", 'Remove one of them.');
  const whenOutOfRange = reset === 'none' ? 'fail' : reset;
  const maxPollIntervalMs = options.maxPollIntervalMs ?? 300_000;
  const warnOfOverdue = (what: string): void =>
    log.warn(
      `${what} for longer than maxPollIntervalMs (${maxPollIntervalMs}). The consumer is leaving group ${groupId} until processing finishes, and the record will be redelivered.`,
    );
  const reportCutShort = (ends: readonly StableEnd[]): void => {
    const error = openTransactionsError(ends, "set isolation: 'read_uncommitted'");
    if (options.isolation === undefined) throw error;
    log.warn(error.message);
  };
  return {
    group: groupId === undefined ? undefined : resolveGroup(groupId, options),
    groupProtocol: options.groupProtocol ?? 'classic',
    autoCommit,
    autoCommitIntervalMs: options.autoCommitIntervalMs ?? 5000,
    maxPollIntervalMs,
    offsetReset: reset,
    startOffsets,
    topicsThatMayHaveGrown,
    until,
    createTopics: options.createTopics ?? false,
    maySubscribe: groupId !== undefined || !('groupId' in options || options.groupInstanceId !== undefined),
    groupOption: GROUP_OPTIONS.find((name) => options[name] !== undefined),
    onCaughtUp,
    fetch: resolveFetchOptions({
      ...options,
      isolation: options.isolation ?? 'read_committed',
      whenOutOfRange,
      connectionName: `${connectionName}-fetch`,
      waitsForTopics: true,
    }),
    onAssigned: options.onAssigned,
    onRevoked: options.onRevoked,
    onLost: options.onLost ?? options.onRevoked,
    onOverdue: onOverdue ?? warnOfOverdue,
    onReset: onReset ?? ((message) => log.warn(groupId === undefined ? message : `group ${groupId}, ${message}`)),
    onSlowJoin: onSlowJoin ?? log.warn,
    onCutShort: onCutShort ?? reportCutShort,
  };
}

function resolveGroup(groupId: string, options: ObservedConsumerOptions): GroupSettings {
  const sessionTimeoutMs = options.sessionTimeoutMs ?? 45_000;
  const heartbeatIntervalMs = options.heartbeatIntervalMs ?? Math.min(3000, sessionTimeoutMs / 3);
  if (heartbeatIntervalMs >= sessionTimeoutMs) {
    throw invalidOption('heartbeatIntervalMs must be less than sessionTimeoutMs', 'Lower heartbeatIntervalMs.');
  }
  const assignors = (options.assignors ?? ['range', 'cooperative-sticky']).map((each) =>
    typeof each === 'string' ? ASSIGNORS[each] : each,
  );
  if (assignors.length === 0) throw invalidOption('assignors is an empty list', 'Specify at least one assignor.');
  return {
    groupId,
    instanceId: options.groupInstanceId ?? null,
    rack: options.rack ?? '',
    sessionTimeoutMs,
    heartbeatIntervalMs,
    maxPollIntervalMs: options.rebalanceTimeoutMs ?? options.maxPollIntervalMs ?? 300_000,
    assignors,
    serverAssignor: options.serverAssignor ?? null,
    observer: options.groupObserver,
  };
}
