import type { Clock } from '../../common/base/clock.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../common/base/errors.ts';
import type { Logger } from '../../common/base/logging/logger.ts';
import { inParallel } from '../../common/base/scheduling/semaphore.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { type BrokerId, type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { MinIsrSetting } from '../config/min-isr.ts';
import {
  isPlain,
  type Log,
  type LogConfig,
  type LogManager,
  type LogSummary,
  type OpenPurpose,
  type UnopenedLog,
} from '../storage/logs.ts';
import { ownerRemedy } from '../system/files/foreign-owner.ts';
import type { Steps } from '../system/scheduling/steps.ts';
import { TurnBudget } from '../system/scheduling/turn-budget.ts';
import type { BusyFollowers } from './leader/busy-followers.ts';
import type { EndChecks } from './leader/end-checks.ts';
import type { LeaderEnvironment } from './leader/leadership.ts';
import type { Reachability } from './leader/reachability.ts';
import { LogBacklog } from './log-backlog.ts';
import { Partition } from './partition.ts';
import type { PartitionState } from './partition-state.ts';
import { NO_OFFSET, type OffsetLookup } from './reads/offset-lookup.ts';
import type { ServedPartitions } from './served-partition.ts';
import type { ReplicaStatistics } from './statistics.ts';
import { isThrottled, type PartitionThrottle, type ReplicationThrottle } from './throttle.ts';
import { WatchList } from './watch-list.ts';

/** The part of a topic's configuration that its replicas use. */
export interface ReplicaConfig {
  readonly log: LogConfig;
  readonly minInSyncReplicas: MinIsrSetting;
  /** Any replica may be elected, so a new leader does not wait for a replica with a longer log. */
  readonly prefersAvailability?: boolean;
  /** The values of leader.replication.throttled.replicas and follower.replication.throttled.replicas. */
  readonly throttledLeaders: readonly string[];
  readonly throttledFollowers: readonly string[];
}

/** Copies records from the leaders of partitions that this broker follows. */
export interface Fetchers {
  /** Fetches from the current leader of the partition. */
  follow(partition: Partition): void;
  unfollow(partition: Partition): void;
}

/** Is notified about partitions that have a log, before any request uses them. */
export interface PartitionListener {
  /** The partition is new, or has another state, configuration or log. */
  onPartitionChanged?(partition: Partition): void;
  onPartitionRemoved?(partition: Partition): void;
}

/** Finds any topic of the cluster. */
export interface TopicLookup {
  hasPartition(topic: string, partition: number): boolean;
  topicName(id: Uuid): string | undefined;
}

export interface PartitionId extends TopicPartition {
  readonly topicId: Uuid;
}

export interface ReplicasDependencies {
  readonly logs: LogManager;
  readonly topicLookup: TopicLookup;
  readonly logger: Logger;
  readonly clock: Clock;
  readonly environment: LeaderEnvironment;
  readonly fetchers: Fetchers;
  /** The throttles that all throttled replicas of this broker share. */
  readonly throttle: PartitionThrottle;
  /** Returns the throttle of a reassignment by the balancer, which overrides the follower's configured throttle. */
  readonly balancerThrottle?: ((partition: TopicPartition) => ReplicationThrottle | undefined) | undefined;
  readonly statistics: ReplicaStatistics;
  readonly endChecks: EndChecks;
  readonly reachability: Reachability;
}

/** An assigned partition whose log is not created yet. */
interface PendingPartition {
  readonly id: PartitionId;
  state: PartitionState;
  config: ReplicaConfig;
  /** The metadata places the log in a directory that is missing. The directory may come back. */
  readonly isInMissingDirectory: boolean;
}

/** A partition without a log, because its directory is offline or the disk is full. */
class OfflinePartition {
  readonly pending: PendingPartition;
  readonly isNew: boolean;

  constructor(pending: PendingPartition, isNew: boolean) {
    this.pending = pending;
    this.isNew = isNew;
  }
}

/**
 * A partition whose log is unopened. It becomes a `Partition` when the log is open, and listeners are notified only
 * then.
 */
export class UnopenedPartition {
  readonly pending: PendingPartition;
  /** The log belongs to an earlier partition with this name, and is about to be removed. */
  readonly isNew: boolean;
  readonly log: UnopenedLog;
  /** The listeners get this config first, so that they see a later config as a change. */
  readonly firstConfig: ReplicaConfig;
  /** The first record with the largest timestamp. Undefined until a request looks it up. */
  newest: OffsetLookup | undefined;

  constructor(pending: PendingPartition, isNew: boolean, log: UnopenedLog) {
    this.pending = pending;
    this.isNew = isNew;
    this.log = log;
    this.firstConfig = pending.config;
  }

  /** Undefined until the log is checked. */
  get summary(): LogSummary | undefined {
    return this.isIdle ? this.log.summary : undefined;
  }

  /** Whether its log may stay unopened. */
  get isIdle(): boolean {
    const { id, state, config } = this.pending;
    const isAlone = state.replicas.length === 1 && state.isRecovering !== true;
    return isAlone && !this.isNew && id.topicId === this.log.topicId && isPlain(config.log);
  }
}

type HostedPartition = Partition | OfflinePartition | UnopenedPartition | PendingPartition;

const MAX_LOGGED_NAMES = 20;
const REMOVALS_PER_STEP = 100;
/** How long a request waits for logs to open before it gets a retriable error. */
export const MAX_OPEN_WAIT_MS = 10_000;

/** The partitions that the controller has assigned to this broker. Kafka's counterpart is ReplicaManager. */
export class Replicas implements ServedPartitions {
  readonly statistics: ReplicaStatistics;
  readonly busyFollowers: BusyFollowers;
  readonly reachability: Reachability;
  readonly #listeners: PartitionListener[] = [];
  readonly #brokerId: BrokerId;
  readonly #dependencies: ReplicasDependencies;
  readonly #topics = new Map<string, Map<number, HostedPartition>>();
  readonly #backlog: LogBacklog;
  /** Removed partitions whose logs wait for their deletion, by name. None of them is hosted. */
  readonly #obsolete = new Map<string, TopicPartition>();
  /** The entries of `#topics` that have a log, so that periodic work skips the others. */
  readonly #partitions = new Set<Partition>();
  /** The partitions whose followers may need a check. */
  readonly #watched = new WatchList<Partition>(({ reader }) => reader);
  readonly #offline = new Set<OfflinePartition>();
  #count = 0;
  #unopenedCount = 0;
  #pendingCount = 0;
  #isStopped = false;
  /** Names for `logMissing`. */
  readonly #inMissingDirectories = new Set<string>();
  #recreatedEmpty: string[] = [];
  /** Partitions whose log was removed, although it had records. */
  readonly #lost = new Set<string>();

  constructor(options: { readonly brokerId: BrokerId }, dependencies: ReplicasDependencies) {
    this.#brokerId = options.brokerId;
    this.#dependencies = dependencies;
    this.#backlog = new LogBacklog(TurnBudget.of(dependencies.clock));
    this.busyFollowers = dependencies.environment.busyFollowers;
    this.reachability = dependencies.reachability;
    this.statistics = dependencies.statistics;
  }

  addListener(listener: PartitionListener): void {
    this.#listeners.push(listener);
  }

  get count(): number {
    return this.#count;
  }

  /** Does not include partitions without an open log. */
  partitions(): Iterable<Partition> {
    return this.#partitions.values();
  }

  *unopened(): Iterable<UnopenedPartition> {
    for (const partitions of this.#topics.values()) {
      for (const hosted of partitions.values()) if (hosted instanceof UnopenedPartition) yield hosted;
    }
  }

  /** Whether `untilOpen` may have a log to open or create. */
  get hasUnopened(): boolean {
    return this.#unopenedCount > 0 || this.#pendingCount > 0;
  }

  /** Whether the log of a new partition waits for its creation. */
  isUncreated(topic: string, partition: number): boolean {
    return this.#pendingCount > 0 && isPending(this.#topics.get(topic)?.get(partition));
  }

  /** Whether a request for the partition has to call `untilOpen` first. */
  needsOpening(topic: string, partition: number): boolean {
    return this.isUncreated(topic, partition) || this.findUnopened(topic, partition) !== undefined;
  }

  /** Unlike `find`, it neither opens nor creates a log. */
  findOpen(topic: string, partition: number): Partition | undefined {
    const hosted = this.#topics.get(topic)?.get(partition);
    return hosted instanceof Partition ? hosted : undefined;
  }

  findUnopened(topic: string, partition: number): UnopenedPartition | undefined {
    const hosted = this.#unopenedCount === 0 ? undefined : this.#topics.get(topic)?.get(partition);
    return hosted instanceof UnopenedPartition ? hosted : undefined;
  }

  untilOpen(partitions: readonly TopicPartition[], purpose: OpenPurpose = 'request'): Promise<unknown> | undefined {
    const { logs, clock } = this.#dependencies;
    const unopened = partitions.filter(({ topic, partition }) => this.findUnopened(topic, partition) !== undefined);
    const creating = this.#untilCreated(partitions);
    if (unopened.length === 0) return creating;
    const opening = withTimeout(clock, MAX_OPEN_WAIT_MS, logs.openLate(unopened, purpose));
    return creating === undefined ? opening : Promise.all([creating, opening]);
  }

  /**
   * `find` would create all logs of a request in one event loop turn, which can exceed this broker's session timeout.
   */
  #untilCreated(partitions: readonly TopicPartition[]): Promise<unknown> | undefined {
    if (this.#pendingCount === 0) return undefined;
    const uncreated = partitions.filter(({ topic, partition }) => this.isUncreated(topic, partition));
    const create = ({ topic, partition }: TopicPartition): void => {
      if (!this.#isStopped) this.find(topic, partition);
    };
    if (uncreated.length > 1) return TurnBudget.of(this.#dependencies.clock).map('creating logs', uncreated, create);
    // Creating the logs synchronously keeps the appends to each partition in order.
    uncreated.forEach(create);
    return undefined;
  }

  untilChecked(partitions: readonly TopicPartition[]): Promise<unknown> | undefined {
    const { logs, clock } = this.#dependencies;
    const unchecked = partitions.filter(({ topic, partition }) => {
      const found = this.findUnopened(topic, partition);
      return found !== undefined && found.summary === undefined;
    });
    return unchecked.length === 0 ? undefined : withTimeout(clock, MAX_OPEN_WAIT_MS, logs.checkUnopened(unchecked));
  }

  /** Undefined unless this broker leads the partition, and its log is checked and unopened. */
  findIdleLeader(topic: string, partition: number): UnopenedPartition | undefined {
    const found = this.findUnopened(topic, partition);
    return found?.summary !== undefined && found.pending.state.leader === this.#brokerId ? found : undefined;
  }

  /** Like `untilChecked`, and also finds `newest` for the partitions that stay unopened. */
  untilNewestKnown(partitions: readonly TopicPartition[]): Promise<unknown> | undefined {
    const { logs, clock } = this.#dependencies;
    const unopened = partitions.flatMap(({ topic, partition }) => this.findUnopened(topic, partition) ?? []);
    if (unopened.length === 0) return undefined;
    const searches = inParallel(unopened, { limit: 1 }, async (each) => {
      each.newest ??= await logs.peek(each.log, async ({ reader }) => (await reader.maxTimestampOffset()) ?? NO_OFFSET);
    });
    return withTimeout(clock, MAX_OPEN_WAIT_MS, searches);
  }

  /** Call when a deferred log load has ended. Returns true if the partition got a new log instead. */
  logOpened(id: TopicPartition): boolean {
    const hosted = this.findUnopened(id.topic, id.partition);
    if (hosted === undefined || this.#isStopped) return false;
    const { pending, isNew, firstConfig } = hosted;
    const hasLog = this.#dependencies.logs.get(id) !== undefined;
    const opened = this.#open(hasLog ? { ...pending, config: firstConfig } : pending, { isNew });
    if (hasLog && firstConfig !== pending.config) this.#configure(opened, pending.config);
    this.logMissing();
    return !hasLog && opened instanceof Partition;
  }

  #updateUnopened(hosted: UnopenedPartition): void {
    hosted.log.config = hosted.pending.config.log;
    if (!hosted.isIdle) void this.#dependencies.logs.openLate([hosted.log]);
  }

  find(topic: string, partition: number): Partition | ErrorCode {
    const known = this.#topics.get(topic)?.get(partition);
    const hosted = isPending(known) ? this.#open(known, { isNew: true }) : known;
    if (hosted instanceof Partition) return hosted.log.failure === undefined ? hosted : ErrorCode.KAFKA_STORAGE_ERROR;
    if (hosted instanceof OfflinePartition) return ErrorCode.KAFKA_STORAGE_ERROR;
    // Start opening the log, so that the client's retry finds it open.
    if (hosted !== undefined) void this.#dependencies.logs.openLate([hosted.log]);
    return this.#dependencies.topicLookup.hasPartition(topic, partition)
      ? ErrorCode.NOT_LEADER_OR_FOLLOWER
      : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  }

  findById(topicId: Uuid, partition: number): Partition | ErrorCode {
    const topic = this.#dependencies.topicLookup.topicName(topicId);
    if (topic === undefined) return ErrorCode.UNKNOWN_TOPIC_ID;
    const found = this.find(topic, partition);
    if (typeof found !== 'number' && found.topicId !== topicId) return ErrorCode.INCONSISTENT_TOPIC_ID;
    return found;
  }

  /**
   * Adds a partition, or updates its state. `isNew` means that the controller has just assigned it to this broker. Otherwise its
   * log should exist, but may be in a directory that is offline. With `isInMissingDirectory`, no new log is created.
   */
  host(
    id: PartitionId,
    state: PartitionState,
    config: ReplicaConfig,
    { isNew, isInMissingDirectory = false }: { readonly isNew: boolean; readonly isInMissingDirectory?: boolean },
  ): void {
    const known = this.#topics.get(id.topic)?.get(id.partition);
    if (isPending(known) && known.id.topicId === id.topicId) {
      known.state = state;
      return;
    }
    if (known instanceof UnopenedPartition && known.pending.id.topicId === id.topicId) {
      known.pending.state = state;
      this.#updateUnopened(known);
      return;
    }
    if (known instanceof Partition && known.topicId === id.topicId) {
      known.update(state);
      this.#updateFetching(known);
      return;
    }
    if (known === undefined) this.#count++;
    if (known instanceof Partition) this.#stopPartition(known);
    const wasNew = known instanceof OfflinePartition && known.isNew && known.pending.id.topicId === id.topicId;
    this.#create({ id, state, config, isInMissingDirectory }, isNew || wasNew);
  }

  #create(pending: PendingPartition, isNew: boolean): void {
    const { topic, partition } = pending.id;
    if (this.#obsolete.size > 0) this.#deleteObsolete(partitionName(topic, partition));
    this.#store(pending.id, pending);
    const open = (): void => {
      // A request may have created the log in the meantime, or the topic may have been deleted.
      if (this.#topics.get(topic)?.get(partition) === pending) this.#open(pending, { isNew });
    };
    if (isNew) this.#backlog.add(open);
    else open();
  }

  /**
   * Creates and deletes the logs of added and removed partitions. Call after each change of the metadata. If there are
   * many, that takes several turns and ends with `onCaughtUp`. Meanwhile `untilOpen` and `find` create the logs that a
   * request needs.
   */
  updateLogs(onCaughtUp: () => void): void {
    this.#backlog.run(onCaughtUp);
  }

  #updateFetching(partition: Partition): void {
    this.notifyChanged(partition);
    if (partition.role !== 'follower' || partition.log.failure !== undefined)
      this.#dependencies.fetchers.unfollow(partition);
    else this.#dependencies.fetchers.follow(partition);
  }

  notifyChanged(partition: Partition): void {
    for (const listener of this.#listeners) listener.onPartitionChanged?.(partition);
  }

  #notifyRemoved(partition: Partition): void {
    for (const listener of this.#listeners) listener.onPartitionRemoved?.(partition);
  }

  #stopPartition(partition: Partition): void {
    this.#notifyRemoved(partition);
    this.#dependencies.fetchers.unfollow(partition);
    partition.markRemoved();
  }

  #store<Hosted extends HostedPartition>({ topic, partition }: PartitionId, hosted: Hosted): Hosted {
    const partitions = this.#topics.getOrInsertComputed(topic, () => new Map());
    this.#forget(partitions.get(partition));
    partitions.set(partition, hosted);
    if (hosted instanceof Partition) {
      this.#partitions.add(hosted);
      this.#watched.add(hosted);
    } else if (hosted instanceof UnopenedPartition) this.#unopenedCount++;
    else if (hosted instanceof OfflinePartition) this.#offline.add(hosted);
    else this.#pendingCount++;
    return hosted;
  }

  #forget(hosted: HostedPartition | undefined): void {
    if (hosted instanceof Partition) {
      this.#partitions.delete(hosted);
      this.#watched.delete(hosted);
    } else if (hosted instanceof UnopenedPartition) this.#unopenedCount--;
    else if (hosted instanceof OfflinePartition) this.#offline.delete(hosted);
    else if (hosted !== undefined) this.#pendingCount--;
  }

  /** Opens or creates the log. */
  #open(pending: PendingPartition, { isNew }: { readonly isNew: boolean }): Exclude<HostedPartition, PendingPartition> {
    const { id, state, config } = pending;
    const unopened = this.#dependencies.logs.unopened(id);
    if (unopened !== undefined) {
      const hosted = this.#store(id, new UnopenedPartition(pending, isNew, unopened));
      this.#updateUnopened(hosted);
      return hosted;
    }
    const name = partitionName(id.topic, id.partition);
    const hasLog = this.#dependencies.logs.get(id) !== undefined;
    if (pending.isInMissingDirectory && !hasLog) {
      this.#inMissingDirectories.add(name);
      return this.#store(id, new OfflinePartition(pending, false));
    }
    if (!isNew && this.#isLost(pending)) return this.#store(id, new OfflinePartition(pending, false));
    const log = this.#openLog(id, config, isNew);
    if (log === undefined) return this.#store(id, new OfflinePartition(pending, isNew));
    if (!isNew && !hasLog && mustHaveHadLog(state, this.#brokerId)) this.#recreatedEmpty.push(name);
    const partition = new Partition(
      {
        topicId: id.topicId,
        log,
        brokerId: this.#brokerId,
        state,
        minInSyncReplicas: config.minInSyncReplicas,
        highWatermark: this.#dependencies.logs.checkpointedHighWatermark(id) ?? 0,
        throttle: this.#throttleOf(id, config),
        statistics: this.statistics.topic(id.topic),
        endChecks: isNew || config.prefersAvailability ? undefined : this.#dependencies.endChecks,
      },
      this.#dependencies.environment,
    );
    this.#store(id, partition);
    this.#updateFetching(partition);
    return partition;
  }

  #openLog(id: PartitionId, config: ReplicaConfig, isNew: boolean): Log | undefined {
    const { topic, partition } = id;
    try {
      const log = this.#dependencies.logs.getOrCreate(id, id.topicId, config.log, { isNew });
      log.setConfig(config.log);
      return log;
    } catch (error) {
      if (!(error instanceof SluiceError) && systemErrorCode(error) === undefined) throw error;
      this.#dependencies.logger.error('Partition is offline', {
        topic,
        partition,
        reason: messageOf(error),
        remedy: ownerRemedy(error),
      });
      return undefined;
    }
  }

  /**
   * Returns true if the log had records but is missing, and this broker leads the partition or may be elected. A leader
   * with an empty log would make the other replicas delete their records. Therefore the log is not created again.
   */
  #isLost({ id, state }: PendingPartition): boolean {
    const name = partitionName(id.topic, id.partition);
    const mayLead = state.leader === this.#brokerId || state.leader < 0;
    const hadRecords =
      this.#dependencies.logs.get(id) === undefined && (this.#dependencies.logs.checkpointedHighWatermark(id) ?? 0) > 0;
    if (!mayLead || !hadRecords || state.replicas.length < 2) {
      this.#lost.delete(name);
      return false;
    }
    // A log that exists but could not be loaded has been reported with its cause.
    if (!this.#lost.has(name) && this.#dependencies.logs.isAbsent(id)) {
      this.#dependencies.logger.error(
        'Partition is offline because its log is missing; another replica must become leader',
        {
          topic: id.topic,
          partition: id.partition,
          remedy: 'If the log still exists, stop the broker, restore the log, and start the broker again.',
        },
      );
    }
    this.#lost.add(name);
    return true;
  }

  /** Whether the log of a partition is missing, although it had records. */
  hasLost({ topic, partition }: TopicPartition): boolean {
    return this.#lost.size > 0 && this.#lost.has(partitionName(topic, partition));
  }

  /** Writes one log message for each kind of missing log since the last call. */
  logMissing(): void {
    const offline = [...this.#inMissingDirectories];
    this.#inMissingDirectories.clear();
    if (offline.length > 0) {
      this.#dependencies.logger.error('Partitions are offline because their log directory is missing', {
        count: offline.length,
        partitions: offline.slice(0, MAX_LOGGED_NAMES),
        remedy:
          'Stop the broker, mount or restore that directory, and start it again. If it is permanently lost: sluice cluster elect-leaders --unclean --topic TOPIC:PARTITION.',
      });
    }
    const empty = this.#recreatedEmpty.splice(0);
    if (empty.length === 0) return;
    this.#dependencies.logger.warn('Missing logs were recreated as empty logs', {
      count: empty.length,
      partitions: empty.slice(0, MAX_LOGGED_NAMES),
    });
  }

  /**
   * Creates no more logs, because the log directories are about to close. Pending ones are created at the next startup.
   */
  stop(): void {
    this.#isStopped = true;
    this.#backlog.stop();
    // The next startup would keep them as strays.
    for (const name of this.#obsolete.keys()) this.#deleteObsolete(name);
  }

  #throttleOf(id: TopicPartition, { throttledLeaders, throttledFollowers }: ReplicaConfig): PartitionThrottle {
    const { throttle, balancerThrottle } = this.#dependencies;
    const applies = (replicas: readonly string[]): boolean => isThrottled(replicas, id.partition, this.#brokerId);
    return {
      leader: applies(throttledLeaders) ? throttle.leader : undefined,
      follower: balancerThrottle?.(id) ?? (applies(throttledFollowers) ? throttle.follower : undefined),
    };
  }

  /** A log was moved to another directory. */
  logMoved(log: Log): void {
    const hosted = this.#topics.get(log.topic)?.get(log.partition);
    if (!(hosted instanceof Partition)) return;
    hosted.replaceLog(log);
    this.notifyChanged(hosted);
  }

  /** Applies a new configuration to all partitions of a topic. */
  configure(topic: string, configOf: (partition: number) => ReplicaConfig): void {
    for (const [partition, hosted] of this.#topics.get(topic) ?? []) this.#configure(hosted, configOf(partition));
  }

  configurePartition({ topic, partition }: TopicPartition, config: ReplicaConfig): void {
    const hosted = this.#topics.get(topic)?.get(partition);
    if (hosted !== undefined) this.#configure(hosted, config);
  }

  #configure(hosted: HostedPartition, config: ReplicaConfig): void {
    if (!(hosted instanceof Partition)) {
      (isPending(hosted) ? hosted : hosted.pending).config = config;
      if (hosted instanceof UnopenedPartition) this.#updateUnopened(hosted);
      return;
    }
    const { log } = hosted;
    const beginsToFlush = config.log.flushMessages === 1 && log.config.flushMessages !== 1;
    log.setConfig(config.log);
    // The earlier records must be as durable as the next ones. A log reports its own flush failure.
    if (beginsToFlush && log.recoveryPoint < log.endOffset) log.flush().catch(() => undefined);
    hosted.throttle = this.#throttleOf(hosted, config);
    hosted.commits.setMinInSyncReplicas(config.minInSyncReplicas);
    hosted.reader.noteChange();
    this.notifyChanged(hosted);
  }

  /** Removes all partitions of a topic. */
  deleteTopic(topic: string): void {
    this.statistics.topics.delete(topic);
    for (const partition of this.#topics.get(topic)?.keys() ?? []) this.removePartition({ topic, partition });
  }

  /** Removes the partitions of topics whose deletion is committed, so that little is left for `deleteTopic`. */
  *removeInSteps(topics: readonly { readonly name: string }[]): Steps<void> {
    let count = 0;
    for (const { name: topic } of topics) {
      for (const partition of this.#topics.get(topic)?.keys() ?? []) {
        this.removePartition({ topic, partition });
        if (++count % REMOVALS_PER_STEP === 0) yield;
      }
    }
  }

  /** Removes a partition that this broker no longer has. It serves no more requests, and `updateLogs` deletes its log. */
  removePartition({ topic, partition }: TopicPartition): void {
    const partitions = this.#topics.get(topic);
    const hosted = partitions?.get(partition);
    if (partitions === undefined || hosted === undefined) return;
    this.#forget(hosted);
    partitions.delete(partition);
    if (partitions.size === 0) this.#topics.delete(topic);
    this.#count--;
    if (hosted instanceof Partition) this.#stopPartition(hosted);
    const name = partitionName(topic, partition);
    this.#obsolete.set(name, { topic, partition });
    this.#backlog.add(() => this.#deleteObsolete(name));
  }

  /** Makes the next `host` begin with an empty log. */
  discardLog(id: PartitionId): void {
    if (this.#dependencies.logs.get(id)?.topicId !== id.topicId) return;
    const { topic, partition } = id;
    this.#dependencies.logger.info(
      'Replicating a compacted partition from the beginning because the local log may be outdated',
      {
        topic,
        partition,
      },
    );
    this.removePartition(id);
    this.#obsolete.set(partitionName(topic, partition), id);
  }

  #deleteObsolete(name: string): void {
    const id = this.#obsolete.get(name);
    if (id === undefined) return;
    this.#obsolete.delete(name);
    this.#dependencies.logs.delete(id);
  }

  /** Call periodically. `wasStalled` means that this broker did not run for a while. */
  checkFollowers(options: { readonly wasStalled: boolean }): void {
    if (this.#dependencies.logs.hasStalledDirectory) this.wakeIdle();
    for (const partition of this.#watched.awake) {
      if (!partition.commits.checkFollowers(options)) this.#watched.rest(partition);
    }
  }

  /** Makes periodic work visit every partition again, after an external change. */
  wakeIdle(): void {
    for (const { reader } of this.#partitions) reader.noteChange();
  }

  /** Fails waiting requests, so that producers look for the new leader. The broker is stopping: no follower will fetch again. */
  failWaits(): void {
    for (const { commits } of this.partitions()) commits.failWaits();
  }

  /** Takes the partitions of a failed log directory offline. */
  directoryFailed(): void {
    for (const partition of this.partitions()) {
      if (partition.log.failure === undefined) continue;
      this.#dependencies.fetchers.unfollow(partition);
      this.#notifyRemoved(partition);
      partition.markOffline();
    }
  }

  /** Tries again to create logs, for example because a full disk may have space now. Returns true if it created any. */
  retryOffline(): boolean {
    let hasCreated = false;
    for (const { pending, isNew } of [...this.#offline]) {
      if (pending.isInMissingDirectory || this.hasLost(pending.id)) continue;
      if (!isNew && !this.#dependencies.logs.isAbsent(pending.id)) continue;
      if (this.#open(pending, { isNew: true }) instanceof Partition) hasCreated = true;
    }
    return hasCreated;
  }

  /**
   * Returns the high watermark for replication-offset-checkpoint. If no partition uses the log yet, this is the value that the
   * checkpoint already has.
   */
  highWatermarkOf(log: Log): Offset | undefined {
    const hosted = this.#topics.get(log.topic)?.get(log.partition);
    const isUsed = hosted instanceof Partition && hosted.log === log;
    return isUsed ? log.highWatermark : this.#dependencies.logs.checkpointedHighWatermark(log);
  }
}

function isPending(hosted: HostedPartition | undefined): hosted is PendingPartition {
  if (hosted === undefined || hosted instanceof Partition) return false;
  return !(hosted instanceof OfflinePartition || hosted instanceof UnopenedPartition);
}

/**
 * A replica that was never in sync may not have had a log yet. A restart takes a broker out of each ISR that has other
 * members, so such an ISR that has never changed belongs to a partition that was created during startup.
 */
function mustHaveHadLog({ inSyncReplicas, partitionEpoch }: PartitionState, brokerId: BrokerId): boolean {
  return inSyncReplicas.includes(brokerId) && (partitionEpoch > 0 || inSyncReplicas.length === 1);
}
