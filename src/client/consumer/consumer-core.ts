/**
 * The consumer engine, the counterpart of Java's `KafkaConsumer`. It reads subscribed topics, alone or as a group member,
 * or manually assigned partitions. Callers iterate over records, or over batches for higher throughput. It connects and
 * joins its group when iteration starts.
 *
 * A record counts as processed when the application requests the next one, and only processed records are
 * auto-committed. While the application processes a record, heartbeats continue and any rebalance waits for it.
 */

import type { Timer } from '../../common/base/clock.ts';
import type { SluiceErrorCode } from '../../common/base/error-codes.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { onAbort, withTimeout } from '../../common/base/scheduling/waiting.ts';
import type { Offset, Timestamp, TopicPartition } from '../../common/base/units.ts';
import { partitionName } from '../../common/base/units.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Stall } from '../base/contact.ts';
import { debug, listPartitions } from '../base/debug.ts';
import { describeError } from '../base/describe-error.ts';
import { aborted, asSluiceError, PartitionError, permanentBrokerError } from '../base/errors.ts';
import { EventLoopBudget } from '../base/event-loop-budget.ts';
import { type Finding, type Health, toHealth } from '../base/health.ts';
import { type StallSource, withStall } from '../base/outage-log.ts';
import { HANDLER_TIMEOUT_MS, LOOP_TIMEOUT_MS } from '../base/shutdown.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { CommittedOffset, OffsetToCommit } from '../cluster/committed-offsets.ts';
import { CoordinatorLink } from '../cluster/coordinator-link.ts';
import { listOffsetsAt } from '../cluster/list-offsets.ts';
import type { ConsumedOffsets, TransactionalConsumer } from '../cluster/transactional-consumer.ts';
import type { AssignedPartition } from './assignment/assigned-partition.ts';
import { AssignedPartitions } from './assignment/assigned-partitions.ts';
import { AssignmentManager, callbackFailed } from './assignment/assignment-manager.ts';
import { InitialPartitions } from './assignment/initial-partitions.ts';
import { StandaloneAssignment } from './assignment/standalone-assignment.ts';
import { FailedWrites } from './commits/failed-writes.ts';
import { GroupStart } from './commits/group-start.ts';
import { OffsetManager } from './commits/offset-manager.ts';
import type { ConsumerCounters } from './consumer-counters.ts';
import { DEFAULT_STUCK_AFTER_MS, judgeConsumer, partitionStalls } from './consumer-health.ts';
import { type ConsumerOptions, type ResolvedConsumerOptions, resolveConsumerOptions } from './consumer-options.ts';
import { BatchSizer } from './delivery/batch-sizer.ts';
import { type HandedOver, type MakeRecord, type RecordCollector, RecordDelivery } from './delivery/record-delivery.ts';
import { type ConsumedRecord, consumedRecord, type FetchedBatch } from './fetching/fetched-batch.ts';
import { Fetcher } from './fetching/fetcher.ts';
import { readPosition } from './fetching/read-position.ts';
import { ClassicMember } from './group/classic-member.ts';
import { ConsumerMember } from './group/consumer-member.ts';
import { JoinWatch } from './group/join-watch.ts';
import type { GroupMembership, Subscription } from './group/membership.ts';
import { re2PatternOf } from './group/re2-pattern.ts';
import { includesTopic } from './group/subscribed-topics.ts';
import type { HandledRecord, HandledRecords } from './handlers/handled-records.ts';
import { HandlerInput } from './handlers/handler-input.ts';
import { InterruptedRetries } from './handlers/interrupted-retries.ts';
import { UnsafeTransactionError } from './handlers/unsafe-transaction-error.ts';

export interface CloseOptions {
  /**
   * Leave the group at once instead of waiting for the session to time out. Default: true, except for static members.
   */
  readonly leave?: boolean;
  /**
   * How long to wait for records in progress. Default: 30000 for `run` handlers and 5000 for a loop, plus the expected
   * processing time of the current batch when using `batches`. Unfinished records are left uncommitted and redelivered
   * to another member. `close` resolves within a second of the timeout.
   */
  readonly timeoutMs?: number;
}

/** Maximum interval between checks whether the program has exceeded `maxPollIntervalMs`. */
const MAX_POLL_CHECK_MS = 1000;
/** How long delivery waits for a heartbeat after a handler has blocked the event loop. */
const CATCH_UP_TIMEOUT_MS = 1000;
/** The share of the session timeout or of `maxPollIntervalMs` that a joined batch may take. */
const JOINED_BATCH_TIME_SHARE = 1 / 3;

let consumers = 0;

/** `R` is the type of the records that the iteration returns, see `MakeRecord`. */
export class ConsumerCore<R = ConsumedRecord> implements AsyncIterable<R>, AsyncDisposable {
  /** Runners that call several handlers per delivery check it between the calls. */
  readonly budget: EventLoopBudget;
  readonly interruptedRetries: InterruptedRetries = new InterruptedRetries();
  readonly handlerInput: HandlerInput;
  readonly failedWrites: FailedWrites;
  readonly #cluster: Cluster;
  readonly #sizer: BatchSizer;
  readonly #options: ResolvedConsumerOptions;
  readonly #connectionName = `consumer-${++consumers}`;
  readonly #assigned: AssignedPartitions;
  readonly #fetcher: Fetcher;
  readonly #delivery: RecordDelivery<R>;
  readonly #assignmentManager: AssignmentManager;
  readonly #initial: InitialPartitions;
  readonly #offsetManager: OffsetManager;
  readonly #link: CoordinatorLink | undefined;
  readonly #stop = new AbortController();
  readonly #closingSignal = new AbortController();
  readonly #detach: () => void;
  #subscription: Subscription | undefined;
  #membership: GroupMembership | undefined;
  #groupStart: GroupStart | undefined;
  /** Takes the place of the membership if there is a subscription but no group. */
  #standalone: StandaloneAssignment | undefined;
  #isStarted = false;
  /** Total time the application has waited for records before the current wait, and when the current wait began. */
  #waitedMs = 0;
  #waitingSinceMs = 0;
  #isSuspended = false;
  #pollIntervalTimer: Timer | undefined;
  #failure: SluiceError | undefined;
  /** No more records are delivered. */
  #isStopping = false;
  #closing: Promise<void> | undefined;
  /** The partitions that it had when `close` was called. Emptied by the warning of a late commit, which is logged once. */
  #partitionsAtClose: readonly AssignedPartition[] | undefined;
  /** Whether it has had its first assignment, which may be empty. */
  #hasJoined = false;
  /** Whether it has found the start offsets of its first assignment. */
  #hasPositions = false;
  /** Whether `health` has reported it as ready. After that, a missing topic must not fail the probes of every instance. */
  #hasBeenReady = false;
  /** Why no loop is currently consuming. Undefined while one is. */
  #loopEnd: string | undefined;
  /** What `batches` returns next, within a transaction of `process`. */
  #promisedBatch: FetchedBatch | undefined;

  /** The cluster is shared and stays open when the consumer is closed. Throws a SluiceError INVALID_OPTION. */
  constructor(cluster: Cluster, options: ConsumerOptions = {}, makeRecord?: MakeRecord<R>) {
    this.#cluster = cluster;
    // The default start of a consumer without a group depends on whether it subscribes or assigns, which it does later.
    const topicsFromBeginning = { has: () => this.#standalone !== undefined && options.offsetReset === undefined };
    this.#options = resolveConsumerOptions({ topicsFromBeginning, ...options }, this.#connectionName, cluster.log);
    const { group, fetch, until, createTopics, onCaughtUp } = this.#options;
    this.#assigned = new AssignedPartitions({
      hasEnds: until === 'end' || onCaughtUp !== undefined,
      // A read that only pages through a topic has no stored position that a reset would repair.
      checksStart: until !== 'end' || group !== undefined || options.offsetReset !== undefined,
    });
    this.#link = group === undefined ? undefined : new CoordinatorLink(cluster, group.groupId, this.#connectionName);
    this.#fetcher = new Fetcher(cluster, fetch, []);
    this.#fetcher.onReset = this.#options.onReset;
    // Without `makeRecord`, `R` is its default, ConsumedRecord.
    const make = makeRecord ?? (consumedRecord as MakeRecord<unknown> as MakeRecord<R>);
    const { clock } = cluster.dependencies;
    this.budget = new EventLoopBudget(
      clock,
      () => this.#membership && withTimeout(clock, CATCH_UP_TIMEOUT_MS, this.#membership.confirm()),
    );
    const deadlineMs = Math.min(this.#options.maxPollIntervalMs, group?.sessionTimeoutMs ?? Infinity);
    this.#sizer = new BatchSizer(clock, JOINED_BATCH_TIME_SHARE * deadlineMs);
    this.#delivery = new RecordDelivery(
      { clock, log: cluster.log, budget: this.budget, fetcher: this.#fetcher, assigned: this.#assigned },
      make,
    );
    const mustExist = until === 'end';
    this.#initial = new InitialPartitions(cluster, { groupId: group?.groupId, createTopics, mustExist });
    this.failedWrites = new FailedWrites({
      log: cluster.log,
      hasRecordInProgress: () => this.#delivery.hasRecordInProgress(),
      stop: (error) => this.#fail(error),
    });
    this.#offsetManager = new OffsetManager(cluster, this.#options, {
      link: this.#link,
      assigned: this.#assigned,
      initial: this.#initial,
      failedWrites: this.failedWrites,
    });
    this.#assignmentManager = new AssignmentManager(cluster, this.#options, {
      assigned: this.#assigned,
      fetcher: this.#fetcher,
      delivery: this.#delivery,
      offsetManager: this.#offsetManager,
      stop: this.#stop.signal,
      fail: (error) => this.#fail(error),
    });
    this.handlerInput = new HandlerInput({
      assigned: this.#assigned,
      delivery: this.#delivery,
      offsetManager: this.#offsetManager,
      assignmentManager: this.#assignmentManager,
      seekToCheckpoint: (assigned) => this.#seekToCheckpoint(assigned),
    });
    const { signal } = options;
    this.#detach = signal === undefined ? () => undefined : onAbort(signal, () => this.#fail(aborted(signal)));
  }

  /**
   * Reads these topics, as a member if there is a group, instead of the topics subscribed before. A pattern has to match the
   * whole name of a topic. With the protocol of KIP-848 the broker matches it as an RE2 expression, and functions are
   * not supported.
   */
  subscribe(topics: string | readonly string[] | RegExp | ((name: string) => boolean)): void {
    if (!this.#options.maySubscribe) {
      const remedy = 'Set groupId. To read every partition without a group, omit groupId and groupInstanceId.';
      throw usageError('NO_GROUP', 'groupId is undefined', remedy);
    }
    if (this.#assigned.all.length > 0 && this.#subscription === undefined) throw mixedAssignment();
    if (this.#options.groupOption !== undefined) this.#requireGroupFor(this.#options.groupOption);
    this.#subscription = subscriptionTo(topics, this.#options.groupProtocol);
    if (!this.#isStopping && this.#failure === undefined) this.#standalone?.follow(this.#subscription);
    const membership = this.#membership;
    if (membership !== undefined)
      void this.#loadInitialPartitions(this.#subscription, () => membership.subscriptionChanged());
  }

  /** Throws NO_GROUP if the consumer subscribes, and a dead-letter topic suggests that its group is missing by mistake. */
  allowDeadLetters(): void {
    if (this.#subscription !== undefined) this.#requireGroupFor('deadLetterTopic');
  }

  #requireGroupFor(option: string): void {
    if (this.#link !== undefined || this.#options.onCaughtUp !== undefined) return;
    const remedy = `Set groupId. To read every record at each start, remove ${option} or set onCaughtUp.`;
    throw usageError('NO_GROUP', `${option} is set, but groupId is not`, remedy);
  }

  /**
   * Records which partitions exist before the group assigns any. Partitions created later are read from the beginning,
   * regardless of `offsetReset`.
   */
  async #loadInitialPartitions(subscription: Subscription, next: () => void): Promise<void> {
    try {
      await this.#initial.load(subscription, this.#stop.signal);
      await this.#initial.detectAddedPartitions(this.#link!, this.#options.topicsThatMayHaveGrown, this.#stop.signal);
      this.#groupStart?.onSubscribed();
      next();
    } catch (error) {
      this.#fail(asSluiceError(error));
    }
  }

  /** Reads exactly these partitions, instead of those assigned before, without joining the group. */
  assign(partitions: readonly TopicPartition[]): void {
    if (this.#subscription !== undefined) throw mixedAssignment();
    const names = new Set(partitions.map(({ topic, partition }) => partitionName(topic, partition)));
    const gone = this.#assigned.all.filter(({ topic, partition }) => !names.has(partitionName(topic, partition)));
    this.#assignmentManager.unassignManually(gone);
    this.#assignmentManager.assignManually(partitions.filter((each) => this.#assigned.get(each) === undefined));
  }

  /** The partitions that this consumer reads at the moment. */
  get assignment(): readonly TopicPartition[] {
    return this.#assigned.topicPartitions();
  }

  /** Whether the partition is assigned to this consumer and not being revoked. */
  holds(topicPartition: TopicPartition): boolean {
    return this.#assigned.get(topicPartition)?.isRevoked === false;
  }

  /** Whether the topic is subscribed or assigned. */
  reads(topic: string): boolean {
    if (this.#subscription !== undefined) return includesTopic(this.#subscription, topic);
    return this.#assigned.all.some((each) => each.topic === topic);
  }

  get groupId(): string | undefined {
    return this.#options.group?.groupId;
  }

  /** Whether only the program commits the offsets of the group. */
  get commitsManually(): boolean {
    return this.#link !== undefined && !this.#options.autoCommit;
  }

  /** Id of this member in its group; empty until it has joined. */
  get memberId(): string {
    return this.#membership?.identity.memberId ?? '';
  }

  /** Whether this member has had its first assignment, which may be empty. */
  get hasJoined(): boolean {
    return this.#hasJoined || this.#membership?.state === 'stable';
  }

  /**
   * Iterates over single records, those of one partition in the order of their offsets. After a loop has ended,
   * another one can continue. It starts with the last record again, unless `commit` was called, because the program may
   * have failed to process it. After a PartitionError the same error is thrown again unless the program seeks. Other errors
   * end the consumer.
   */
  [Symbol.asyncIterator](): AsyncIterableIterator<R> {
    return this.#iterate(() => this.#delivery.takeRecord());
  }

  /** Iterates over batches as they are stored in the log, those of one partition in the order of their offsets. */
  batches(): AsyncIterableIterator<FetchedBatch> {
    const iterator = this.#iterate(() => this.#delivery.takeBatch());
    const { next } = iterator;
    iterator.next = () => {
      const value = this.#promisedBatch;
      this.#promisedBatch = undefined;
      return value === undefined ? next() : Promise.resolve({ done: false, value });
    };
    return iterator;
  }

  /** Like `batches`, but the buffered batches of a partition are joined. */
  joinedBatches(): AsyncIterableIterator<FetchedBatch> {
    const iterator = this.#iterate(() => this.#delivery.takeJoinedBatch(this.#sizer));
    const { next } = iterator;
    iterator.next = () => {
      this.#sizer.onProcessed();
      return next();
    };
    return iterator;
  }

  /**
   * Iterates over records for handlers, until `isStopped` returns true. Up to `maxWaiting` records of a partition may wait
   * for one. With 0, a partition has one record at a time. `onIdle` is called whenever the loop has woken up and found no
   * record, as after a fetch for a held partition.
   */
  recordsForHandlers(
    maxWaiting: number,
    isStopped: () => boolean,
    onIdle?: () => void,
  ): AsyncIterableIterator<HandedOver<R>> {
    return this.#iterate(() => this.#delivery.takeForHandler(maxWaiting) ?? void onIdle?.(), isStopped);
  }

  /** See `RecordDelivery.collect`. */
  collect(collector: RecordCollector<R>): boolean {
    return this.#delivery.collect(collector);
  }

  /** Every partition may be collecting a batch at once, and together they must not exceed the size of the fetch buffer. */
  get maxCollectedBytes(): number {
    const { partitionMaxBytes, prefetchBytes } = this.#options.fetch;
    return Math.min(partitionMaxBytes, prefetchBytes / this.#assigned.count);
  }

  /** The error that has stopped the consumer or its fetches. */
  get failure(): SluiceError | undefined {
    return this.#failure ?? this.#fetcher.failure;
  }

  /** Iterates over batches for handlers, until `isStopped` returns true. Each has to be passed to `handled.endBatch`. */
  batchesForHandlers(isStopped: () => boolean): AsyncIterableIterator<HandledRecord> {
    return this.#iterate(() => this.#delivery.takeBatchForHandler(), isStopped);
  }

  /** For an API that has its own rules for when to commit. */
  get partitions(): Pick<AssignedPartitions, 'all' | 'get' | 'withOrigins'> {
    return this.#assigned;
  }

  /** Resolves when the start offsets of the group's last assignment are known, or no longer needed. */
  whenPositioned(): Promise<void> {
    return this.#assignmentManager.whenPositioned();
  }

  get handled(): HandledRecords {
    return this.#delivery.handled;
  }

  /**
   * How long a rebalance waits for work that could be abandoned. The coordinator removes a member that takes
   * `maxPollIntervalMs`.
   */
  get rebalanceRetriesMs(): number {
    return Math.min(HANDLER_TIMEOUT_MS, (this.#options.group ?? this.#options).maxPollIntervalMs / 2);
  }

  /** For `health`, until the next loop starts. */
  onLoopFailed(error: unknown): void {
    this.#loopEnd = `the consume loop ended with an error: ${describeError(error)}`;
  }

  /** Delivers a batch only when `isReady` returns true for it. Call `wakeLoop` when that may have changed. */
  holdBatchesUntil(isReady: (batch: FetchedBatch) => boolean): void {
    this.#delivery.isReady = isReady;
  }

  /** Wakes a waiting loop so that it re-evaluates `isStopped`. */
  wakeLoop(): void {
    this.#fetcher.wakeReader();
  }

  /** Fires when the consumer stops delivering records, because it closes. */
  get closing(): AbortSignal {
    return this.#closingSignal.signal;
  }

  #iterate<T>(take: () => T | undefined, isStopped = () => false): AsyncIterableIterator<T> {
    let isNew = true;
    const iterator: AsyncIterableIterator<T> = {
      next: () => {
        // Without a group, the program cannot confirm a record by `commit`, so the next loop continues after it.
        if (isNew && this.#link !== undefined) this.#delivery.redeliverUnconfirmed();
        isNew = false;
        this.#loopEnd = undefined;
        return this.#next(take, isStopped);
      },
      return: async () => {
        this.#delivery.endLoop();
        this.#sizer.onLoopEnded();
        this.#loopEnd ??= 'the consume loop has ended';
        return { done: true, value: undefined };
      },
      [Symbol.asyncIterator]: () => iterator,
    };
    return iterator;
  }

  #next<T>(take: () => T | undefined, isStopped: () => boolean): Promise<IteratorResult<T, undefined>> {
    const isTurnOver = this.#delivery.onNextCall();
    if (
      !isTurnOver &&
      !isStopped() &&
      this.#isStarted &&
      !this.#isSuspended &&
      this.#failure === undefined &&
      !this.#isStopping
    ) {
      try {
        const value = take();
        if (value !== undefined) return Promise.resolve({ done: false, value });
      } catch (error) {
        this.onLoopFailed(error);
        if (error instanceof PartitionError) return Promise.reject(error);
        this.#fail(asSluiceError(error));
      }
    }
    return this.#wait(take, isStopped);
  }

  async #wait<T>(take: () => T | undefined, isStopped: () => boolean): Promise<IteratorResult<T, undefined>> {
    if (this.#failure === undefined && !this.#isStopping) this.#start();
    this.#waitedMs = this.#waitingMs();
    this.#waitingSinceMs = this.#cluster.dependencies.clock.monotonicMs();
    this.#delivery.isWaiting = true;
    try {
      // Lets timers and sockets run, however many records are buffered.
      await this.budget.yield();
      for (;;) {
        if (this.#failure !== undefined) throw this.#failure;
        if (this.#isStopping || isStopped()) return { done: true, value: undefined };
        const value = take();
        if (value !== undefined) return { done: false, value };
        if (this.#fetcher.failure !== undefined) throw this.#fetcher.failure;
        const isAtEnd = this.#isAtEnd();
        if (isAtEnd && this.#options.onCaughtUp !== undefined) {
          this.#assigned.removeEnds();
          this.#fetcher.wakeUp();
          this.#callOnCaughtUp(this.#options.onCaughtUp);
          continue;
        }
        if (isAtEnd) {
          this.#reportOpenTransactions();
          this.#loopEnd = 'the consumer has read up to the end';
          return { done: true, value: undefined };
        }
        await this.#fetcher.whenReady();
      }
    } catch (error) {
      this.onLoopFailed(error);
      if (error instanceof PartitionError) throw error;
      this.#fail(asSluiceError(error));
      throw this.#failure;
    } finally {
      this.#waitedMs = this.#waitingMs();
      this.#delivery.isWaiting = false;
      // The time that the program has waited does not count against `maxPollIntervalMs`.
      this.#delivery.touch();
    }
  }

  /** The callback is not awaited, but its rejection ends the loop too. */
  #callOnCaughtUp(onCaughtUp: () => unknown): void {
    const onError = (cause: unknown): void => {
      const error = callbackFailed('onCaughtUp', cause);
      if (this.#isStopping) throw error;
      this.#fail(error);
    };
    try {
      void Promise.resolve(onCaughtUp()).catch(onError);
    } catch (cause) {
      throw callbackFailed('onCaughtUp', cause);
    }
  }

  #waitingMs(): number {
    if (!this.#delivery.isWaiting) return this.#waitedMs;
    return this.#waitedMs + this.#cluster.dependencies.clock.monotonicMs() - this.#waitingSinceMs;
  }

  get counters(): ConsumerCounters {
    const { assignment } = this;
    return {
      ...this.#fetcher.counters,
      ...this.#offsetManager.counters,
      waitingMs: this.#waitingMs(),
      assignedPartitions: assignment.length,
      maxLag: assignment.reduce((max, each) => Math.max(max, this.lag(each) ?? max), -Infinity),
    };
  }

  health(stuckAfterMs: number = DEFAULT_STUCK_AFTER_MS): Health {
    const { length } = this.#assigned.all;
    const health = toHealth(this.#judge(stuckAfterMs), length);
    if (!health.ok || this.#hasBeenReady) return health;
    if (this.#options.onCaughtUp !== undefined && this.#assigned.hasEnds)
      return toHealth(['starting', `onCaughtUp has not run yet: ${health.reason}`], length);
    this.#hasBeenReady = true;
    return health;
  }

  /** Whether the consumer subscribes by name, and none of its topics exists. */
  #findsNoTopic(): boolean {
    if (this.#subscription?.kind !== 'topics') return false;
    const missing = (this.#groupStart ?? this.#standalone)?.missingTopics ?? [];
    return missing.length > 0 && this.#subscription.topics.every((topic) => missing.includes(topic));
  }

  /** Why requests to the coordinator or for a partition are being retried; undefined if none is. */
  get retriedFailure(): unknown {
    if (this.#isSuspended) return undefined;
    let failure: unknown = this.#link?.contact.failure ?? (this.#hasJoined ? undefined : this.#cluster.lastFailure);
    for (const { paused, isRevoked, position, lookup } of this.#assigned.all)
      if (!paused && !isRevoked) failure ??= position?.contact.failure ?? lookup.failure;
    return failure;
  }

  #judge(stuckAfterMs: number): Finding {
    if (this.#failure !== undefined) return ['failed', describeError(this.#failure)];
    if (this.#isStopping) return ['closed', 'close() was called'];
    if (!this.#isStarted) return ['starting', 'no loop has started yet'];
    if (this.#loopEnd !== undefined) return ['stopped', this.#loopEnd];
    if (this.#isSuspended)
      return ['stuck', 'processing a record exceeded maxPollIntervalMs, so the consumer left its group'];
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const member = this.#membership?.state;
    const finding = judgeConsumer({
      nowMs,
      stuckAfterMs,
      maxWaitMs: this.#options.fetch.maxWaitMs,
      partitions: this.#assigned.all,
      member,
      coordinatorOutage: member && this.#link!.outage(nowMs, this.#heartbeatWaitMs()),
      starting: this.#whyStarting(),
      missing: (this.#groupStart ?? this.#standalone)?.missing,
      processing: this.#delivery.longestProcessing(),
      retrying:
        this.#delivery.longestRetrying() ??
        this.interruptedRetries.find(nowMs, this.#assigned.all, member !== undefined && member !== 'stable'),
      schemaWait: this.#delivery.schemaWait(),
    });
    return withStall(finding, this.#metadataStall(nowMs) ?? this.#offsetManager.stalls(nowMs).find(Boolean), nowMs);
  }

  readonly #stalls: StallSource = (nowMs) => {
    if (this.#isSuspended || this.failure !== undefined) return [];
    return [
      ...partitionStalls(this.#assigned.all, nowMs, this.#options.fetch.maxWaitMs),
      this.#membership && this.#link!.stall(nowMs, this.#heartbeatWaitMs()),
      this.#metadataStall(nowMs),
      ...this.#offsetManager.stalls(nowMs),
    ];
  };

  /** The classic protocol retries a heartbeat only at the next interval. */
  #heartbeatWaitMs(): number {
    return this.#options.groupProtocol === 'classic' ? this.#options.group!.heartbeatIntervalMs : 0;
  }

  /** A consumer needs metadata to join, and to resolve its assignment. */
  #metadataStall(nowMs: number): Stall | undefined {
    if (this.#standalone?.isLoading) return this.#cluster.metadataContact.stall(nowMs, 'look up the subscribed topics');
    if (this.#membership === undefined || this.#membership.state === 'stable') return undefined;
    return this.#cluster.metadataContact.stall(nowMs, `load the metadata for group ${this.#link!.key}`);
  }

  #whyStarting(): string | undefined {
    const { brokers, lastFailure } = this.#cluster;
    if (brokers.length === 0) return lastFailure?.message ?? 'connecting to the cluster';
    if (this.#standalone?.isLoading) return 'looking up the subscribed topics';
    this.#noteProgress();
    if (!this.#hasJoined) return `joining group ${this.#link!.key}`;
    if (!this.#hasBeenReady && this.#findsNoTopic()) {
      const { missing } = (this.#groupStart ?? this.#standalone)!;
      return `${missing}. Check the name, create the topic, or set createTopics: true`;
    }
    return this.#hasPositions ? this.#groupStart?.whyNotReady : 'looking up start offsets';
  }

  #noteProgress(): void {
    const isStable = this.#membership === undefined || this.#membership.state === 'stable';
    this.#hasJoined ||= isStable;
    this.#hasPositions ||= isStable && this.#assigned.all.every(({ position }) => position !== undefined);
  }

  /** A member without partitions keeps waiting, because it is a standby for members that fail. */
  #isAtEnd(): boolean {
    if (!this.#assigned.hasEnds || this.#standalone?.isComplete === false) return false;
    const assigned = this.#assigned.all.filter(({ isRevoked }) => !isRevoked);
    return assigned.length > 0 && assigned.every((each) => this.#delivery.isAtEnd(each));
  }

  #reportOpenTransactions(): void {
    const ends = this.#assigned.all.flatMap((each) => (each.isRevoked ? [] : (each.takeCutShort() ?? [])));
    if (ends.length > 0) this.#options.onCutShort(ends);
  }

  /**
   * Runs with the first request for a record, and when the program returns after it has exceeded `maxPollIntervalMs`.
   */
  #start(): void {
    if (this.#isSuspended) this.#rejoinUnlessOverdue();
    if (this.#isStarted) return;
    if (this.#subscription === undefined && this.#assigned.all.length === 0) {
      throw usageError(
        'NOTHING_TO_READ',
        'the consumer has no subscription and no assigned partitions',
        'Call subscribe or assign first.',
      );
    }
    this.#isStarted = true;
    this.#cluster.outages?.watch(this.#stalls);
    if (this.#options.autoCommit) {
      this.#cluster.output.addConsumer(this.failedWrites);
      this.#startBackgroundCommits();
    }
    if (this.#subscription === undefined) return;
    if (this.#link === undefined) this.#readAlone(this.#subscription);
    else this.#joinGroup(this.#subscription);
  }

  #readAlone(subscription: Subscription): void {
    const standalone = new StandaloneAssignment(this.#cluster, {
      assigned: this.#assigned,
      assignmentManager: this.#assignmentManager,
      initial: this.#initial,
      keepsChecking: this.#options.until === 'forever',
      onChecked: () => this.#fetcher.wakeReader(),
      fail: (error) => this.#fail(error),
    });
    this.#standalone = standalone;
    // The application must learn that it has lost a deleted topic before it gets a record of the new one.
    this.#fetcher.confirmMembership = () => standalone.check();
    standalone.follow(subscription);
  }

  #startBackgroundCommits(): void {
    if (!this.#isStopping) this.#offsetManager.startAutoCommit(() => this.#delivery.skipGaps());
  }

  #joinGroup(first: Subscription): void {
    const { group, groupProtocol, maxPollIntervalMs } = this.#options;
    const subscription = (): Subscription => this.#subscription ?? first;
    const assigned = this.#assigned;
    const assignmentManager = this.#assignmentManager;
    const host = {
      get subscription() {
        return subscription();
      },
      get owned() {
        return assigned.topicPartitions();
      },
      revoke: (partitions: readonly TopicPartition[]) => assignmentManager.revoke(partitions),
      lose: (partitions: readonly TopicPartition[]) => assignmentManager.lose(partitions),
      beforeJoin: (): Promise<void> => groupStart.commitNewPartitions(),
      assign: async (partitions: readonly TopicPartition[]): Promise<void> => {
        this.#hasJoined = true;
        await assignmentManager.assign(partitions);
        groupStart.check();
      },
      fail: (error: SluiceError) => this.#fail(error),
    };
    const Member = groupProtocol === 'consumer' ? ConsumerMember : ClassicMember;
    const membership = new Member(this.#cluster, this.#link!, group!, host);
    this.#membership = membership;
    this.#offsetManager.setMembership(membership);
    const parts = { assigned, initial: this.#initial, offsetManager: this.#offsetManager, membership, subscription };
    const groupStart = new GroupStart(this.#cluster, { ...parts, groupId: group!.groupId });
    this.#groupStart = groupStart;
    this.#fetcher.onTopicRecreated = () => membership.topicsChanged();
    this.#fetcher.confirmMembership = () => membership.confirm();
    void this.#loadInitialPartitions(first, () => membership.start());
    const checkMs = Math.min(MAX_POLL_CHECK_MS, maxPollIntervalMs / 4);
    const { clock } = this.#cluster.dependencies;
    const joinWatch = new JoinWatch({
      groupId: group!.groupId,
      membership,
      isHeld: () => this.#link!.isJoinHeld,
      isUnassigned: () => assigned.count === 0 && subscription().kind === 'topics' && groupStart.missing === undefined,
      warn: this.#options.onSlowJoin,
      info: this.#cluster.log.info,
    });
    this.#pollIntervalTimer = clock.every(checkMs, () => {
      this.#checkPollInterval();
      joinWatch.check(clock.monotonicMs());
    });
  }

  /**
   * Leaves the group if the program has exceeded `maxPollIntervalMs`, so that other members read its partitions until
   * it returns.
   */
  #checkPollInterval(): void {
    this.#noteProgress();
    // While a handler slot is free, the `run` loop stays in its wait and makes no new call that would trigger the
    // rejoin.
    if (this.#isSuspended && this.#delivery.isWaiting) this.#rejoinUnlessOverdue();
    if (this.#isSuspended || !this.#isOverdue()) return;
    const slow = this.#delivery.longestProcessing()?.what;
    if (slow !== undefined) this.#options.onOverdue(slow);
    this.#isSuspended = true;
    this.#assignmentManager.discardAll();
    void this.#membership?.suspend();
  }

  #isOverdue(): boolean {
    return this.#delivery.processingMs() > this.#options.maxPollIntervalMs;
  }

  #rejoinUnlessOverdue(): void {
    if (this.#isOverdue()) return;
    this.#isSuspended = false;
    void this.#membership?.resume();
  }

  /**
   * Continues with this offset in the log as it is now. With `inReadLog`, the offset refers to the records that were read, so a
   * truncation or a recreated topic is detected. `isInLog` says that a broker has returned the offset. Throws NOT_ASSIGNED.
   */
  seek(topicPartition: TopicPartition, wanted: Offset, { inReadLog = false, isInLog = false } = {}): void {
    const assigned = this.#assigned.get(topicPartition);
    if (assigned === undefined || assigned.isRevoked) throw notAssigned(topicPartition);
    const offset = this.#options.until === 'end' && !isInLog ? assigned.withinLog(wanted) : wanted;
    debug?.(`seeking to offset ${offset} of ${listPartitions([assigned])}`);
    this.#delivery.discard(assigned);
    if (assigned.position !== undefined) this.#fetcher.drop([assigned.position]);
    assigned.startAt(
      inReadLog ? assigned.positionForRedelivery(offset) : readPosition(topicPartition, offset, assigned.end),
    );
    assigned.position!.isHeld = this.handled.hasBatch(assigned);
    // The end is unknown if this is called right after the assignment. Fetching starts when it is found.
    if (assigned.end !== undefined) this.#fetcher.add([assigned.position!]);
    this.#fetcher.wakeReader();
  }

  /** Default: all assigned partitions. */
  async seekToBeginning(partitions: readonly TopicPartition[] = this.assignment): Promise<void> {
    await this.#seekBy(partitions, 'earliest');
  }

  async seekToEnd(partitions: readonly TopicPartition[] = this.assignment): Promise<void> {
    await this.#seekBy(partitions, 'latest');
  }

  /** Continues with the first record at or after a time, or at the end of the log if there is none. */
  async seekToTimestamp(timestamp: Timestamp, partitions: readonly TopicPartition[] = this.assignment): Promise<void> {
    await this.#seekBy(partitions, timestamp);
  }

  async #seekBy(partitions: readonly TopicPartition[], at: 'earliest' | 'latest' | Timestamp): Promise<void> {
    const { isolation } = this.#options.fetch;
    const ask = (where: typeof at) =>
      listOffsetsAt(this.#cluster, partitions, where, { isolation, signal: this.#stop.signal });
    const found = await ask(at);
    const ends = found.some(({ offset }) => offset < 0) ? await ask('latest') : found;
    for (const [index, topicPartition] of partitions.entries()) {
      const { offset } = found[index]!;
      // The partition may have been revoked while the request was in flight.
      if (this.#assigned.get(topicPartition)?.isRevoked === false)
        this.seek(topicPartition, offset < 0 ? ends[index]!.offset : offset, { isInLog: true });
    }
  }

  /** Delivers no records of these partitions until `resume`, or until they go to another member. Fetched records stay in memory. */
  pause(partitions?: readonly TopicPartition[]): void {
    debug?.(`pausing ${listPartitions(partitions ?? this.#assigned.pausable)}`);
    if (partitions === undefined) this.#assigned.isNextPaused = this.#assigned.pausable.length === 0;
    for (const each of partitions ?? this.#assigned.pausable)
      if (!this.#assigned.setPaused(each, true)) throw notAssigned(each);
  }

  resume(partitions: readonly TopicPartition[] = this.#assigned.pausable): void {
    debug?.(`resuming ${listPartitions(partitions)}`);
    this.#assigned.isNextPaused = false;
    for (const each of partitions) {
      // The group may have taken the partition away since the pause.
      if (!this.#assigned.setPaused(each, false) && (this.#membership ?? this.#standalone) === undefined)
        throw notAssigned(each);
    }
    this.handled.onChange?.();
    this.#fetcher.wakeUp();
    this.#fetcher.wakeReader();
  }

  get paused(): readonly TopicPartition[] {
    return this.#assigned.pausable.filter(({ paused }) => paused).map(({ topic, partition }) => ({ topic, partition }));
  }

  /** Offset of the next record to deliver; undefined until the consumer has found its start position. */
  position(topicPartition: TopicPartition): Offset | undefined {
    const assigned = this.#assigned.get(topicPartition);
    if (assigned === undefined) throw notAssigned(topicPartition);
    // The log may end with the marker of a transaction, which is not delivered.
    this.#delivery.skipGaps([assigned]);
    return assigned.progress.delivered < 0 ? undefined : assigned.progress.delivered;
  }

  /** Number of offsets from the position to the end of the log; undefined until a broker has returned that end. */
  lag(topicPartition: TopicPartition): number | undefined {
    const next = this.position(topicPartition);
    const end = this.#assigned.get(topicPartition)?.position?.endOffset ?? -1;
    return next === undefined || end < 0 ? undefined : Math.max(0, end - next);
  }

  /**
   * Commits these offsets. Without arguments it commits what is processed, and the record or batch that the caller
   * is processing. Rejects with the error that the broker returned.
   */
  async commit(offsets?: readonly OffsetToCommit[]): Promise<void> {
    if (this.failedWrites.failure !== undefined) throw this.failedWrites.failure;
    this.#warnOfLateCommit(offsets);
    if (offsets === undefined && this.commitsManually && this.handled.requestCommitOfCaller())
      this.#startBackgroundCommits();
    if (offsets === undefined) this.#delivery.markDeliveredProcessed();
    else this.#delivery.markProcessedBefore(offsets);
    await this.#offsetManager.commitForApplication(offsets ?? this.#delivery.deliveredOffsets(), this.#stop.signal);
  }

  /** A partition that `close` has given up is not committed any more, because that could overwrite a later member's offset. */
  #warnOfLateCommit(offsets: readonly OffsetToCommit[] | undefined): void {
    if (this.#partitionsAtClose === undefined || this.#link === undefined) return;
    // Explicit offsets are sent until the consumer has left its group.
    if (offsets !== undefined && !this.#stop.signal.aborted) return;
    const names = this.#partitionsAtClose
      .filter((each) => this.#assigned.get(each) !== each && each.progress.hasUncommittedRecords)
      .map(({ topic, partition }) => partitionName(topic, partition));
    if (names.length === 0) return;
    this.#partitionsAtClose = [];
    this.#cluster.log.warn(
      `commit() was called after close() had given up the partitions, so group ${this.#link.key} will get the uncommitted records of ${names.join(', ')} again. End the loop with the consumer's signal option, commit, and then call close(). If a handler was still running, give close() a longer timeoutMs.`,
    );
  }

  /** Like `commit`, but does not mark any record as processed. */
  commitOnly(offsets: readonly OffsetToCommit[]): Promise<void> {
    return this.#offsetManager.commit(offsets, this.#stop.signal);
  }

  /**
   * The offsets for a transaction to commit (`TransactionalConsumer`): those after all delivered records. A delivered
   * record is called open until its transaction has ended.
   */
  consumedOffsets(): ConsumedOffsets {
    if (this.#link === undefined) {
      const message = 'a consumer without a group has no offsets to commit';
      throw new UnsafeTransactionError('NO_GROUP', message, { remedy: 'Set groupId.' });
    }
    if (this.#options.autoCommit) {
      const message = 'the consumer auto-commits offsets, which would include those of aborted transactions';
      throw new UnsafeTransactionError('INVALID_OPTION', message, { remedy: 'Set autoCommit to false.' });
    }
    this.handlerInput.checkOffsetsOutsideCall();
    try {
      // The coordinator would accept a commit that omits the lost partitions.
      if (this.#assigned.hasLostOpenRecords) throw this.#offsetManager.partitionsLost();
      return this.#offsetManager.forTransaction(this.#delivery.deliveredOffsets());
    } catch (error) {
      this.rewind();
      throw error;
    }
  }

  /** `ProcessedConsumer` describes this method and the next three. */
  async keepAndContinue(): Promise<boolean> {
    if (this.budget.isSpent()) await this.budget.yield();
    if (!this.commitsManually || this.#isStopping || this.#failure !== undefined) return false;
    this.#promisedBatch = this.#delivery.takeFurtherBatch();
    return this.#promisedBatch !== undefined;
  }

  repeatKept(index: number): boolean {
    this.#delivery.touch();
    this.#promisedBatch = this.#delivery.kept.at(index);
    return this.#promisedBatch !== undefined;
  }

  keptInput(): TransactionalConsumer {
    const { kept } = this.#delivery;
    return {
      consumedOffsets: () => {
        const { partitions } = kept;
        if (partitions.length === 0 || partitions.some((each) => each.isLost || this.#assigned.get(each) !== each))
          throw permanentBrokerError(ErrorCode.UNKNOWN_MEMBER_ID, `committing offsets of group ${this.#link!.key}`);
        return { ...this.consumedOffsets(), offsets: this.#assigned.withOrigins(kept.offsets()) };
      },
      onCommitted: () => {
        kept.confirm();
        this.rewind();
      },
      rewind: () => this.rewindKept(),
      onUnknownOutcome: (consumed) => this.onUnknownOutcome(consumed),
    };
  }

  rewindKept(): void {
    if (this.#delivery.kept.giveBack()) this.rewind();
  }

  onCommitted({ offsets }: ConsumedOffsets): void {
    this.#delivery.kept.clear();
    this.#assigned.closeRecords();
    this.#delivery.markProcessedBefore(offsets);
    for (const each of offsets) this.#assigned.get(each)?.progress.onCommitted(each.offset, { wasSought: false });
  }

  /** Seeks back to the `checkpoint` of each partition: its start position, or the end of the last transaction. */
  rewind(): void {
    this.#assigned.closeRecords();
    for (const assigned of this.#assigned.all) this.#seekToCheckpoint(assigned);
  }

  #seekToCheckpoint(assigned: AssignedPartition): void {
    const { checkpoint, delivered, position } = assigned.progress;
    // A partition without a position is waiting for the outcome of an earlier transaction, which may be past the checkpoint.
    if (position === undefined || delivered === checkpoint) return;
    this.handled.markRewound(assigned);
    if (!assigned.isRevoked) this.seek(assigned, checkpoint, { inReadLog: true });
  }

  /** The transaction may have committed. Reads its records again unless the group has these offsets. */
  onUnknownOutcome({ offsets }: ConsumedOffsets): void {
    this.#delivery.kept.giveBack();
    this.rewind();
    this.#assignmentManager.continueAfterTransaction(offsets);
  }

  /** The committed offsets of the group, -1 for partitions without one. */
  committed(partitions: readonly TopicPartition[] = this.assignment): Promise<CommittedOffset[]> {
    return this.#offsetManager.committed(partitions, this.#stop.signal);
  }

  /** Resets the time that counts against `maxPollIntervalMs`, while the program processes a long batch. */
  stillWorking(): void {
    this.#delivery.touch();
  }

  #fail(error: SluiceError): void {
    if (this.#isStopping || this.#failure !== undefined) return;
    this.#failure = error;
    this.#cluster.outages?.unwatch(this.#stalls);
    this.#groupStart?.stop();
    this.#standalone?.stop();
    this.#assignmentManager.publishFailure(error);
    this.#fetcher.wakeReader();
  }

  /**
   * Waits for the record that the program is processing, commits, gives up the partitions and leaves the group. Ends a
   * running loop.
   */
  close(options: CloseOptions = {}): Promise<void> {
    this.stop();
    this.#closing ??= this.#close(options);
    return this.#closing;
  }

  /** Delivers no more records, and ends a running loop. The consumer stays in its group. */
  stop(): void {
    this.#assignmentManager.onClosing();
    this.#isStopping = true;
    this.#cluster.outages?.unwatch(this.#stalls);
    this.#partitionsAtClose ??= this.#assigned.all;
    this.#closingSignal.abort();
    this.#detach();
    this.#pollIntervalTimer?.cancel();
    this.#groupStart?.stop();
    this.#standalone?.stop();
    this.#fetcher.wakeReader();
  }

  /** Resolves when the program has finished its records, or after `timeoutMs`. */
  async finishWork(timeoutMs?: number): Promise<void> {
    const loopMs = Math.min(HANDLER_TIMEOUT_MS, LOOP_TIMEOUT_MS + this.#sizer.expectedMs);
    const limitMs = timeoutMs ?? (this.handled.active.size > 0 ? HANDLER_TIMEOUT_MS : loopMs);
    await withTimeout(this.#cluster.dependencies.clock, limitMs, this.#delivery.whenProcessed(this.#assigned.all));
  }

  giveUpWork(): void {
    this.#delivery.abandon();
  }

  /** Closes without a commit. */
  abort(): void {
    this.#offsetManager.onLastCommitSkipped();
    this.#isSuspended = true;
    this.#assignmentManager.discardAll();
    void this.close({ timeoutMs: 0 });
  }

  async #close({ leave = this.#options.group?.instanceId === null, timeoutMs }: CloseOptions): Promise<void> {
    await this.finishWork(timeoutMs);
    this.giveUpWork();
    this.#cluster.output.removeConsumer(this.failedWrites);
    if (this.#isSuspended) await this.#assignmentManager.lose(this.assignment);
    await this.#assignmentManager.revoke(this.assignment);
    await this.#offsetManager.stop();
    if (!this.#isSuspended) await this.#groupStart?.commitNewPartitions();
    await this.#membership?.close(leave);
    this.#stop.abort();
    this.#fetcher.stop();
    await this.#fetcher.closeSessions();
    await this.#link?.close();
    await this.#cluster.closeConnections(this.#options.fetch.connectionName);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function subscriptionTo(
  topics: Parameters<ConsumerCore['subscribe']>[0],
  groupProtocol: ResolvedConsumerOptions['groupProtocol'],
): Subscription {
  if (topics instanceof RegExp) {
    // Throws if the broker cannot match the pattern.
    if (groupProtocol === 'consumer') re2PatternOf(topics);
    return { kind: 'pattern', pattern: topics };
  }
  if (typeof topics !== 'function')
    return { kind: 'topics', topics: typeof topics === 'string' ? [topics] : [...topics] };
  if (groupProtocol === 'classic') return { kind: 'function', matches: topics };
  throw usageError(
    'INVALID_OPTION',
    'with groupProtocol "consumer", topics cannot be matched by a function',
    'Pass a regular expression.',
  );
}

function usageError(code: SluiceErrorCode, message: string, remedy: string): SluiceError {
  return new SluiceError(code, message, { remedy });
}

function mixedAssignment(): SluiceError {
  return usageError('MIXED_ASSIGNMENT', 'a consumer cannot use both subscribe and assign', 'Create two consumers.');
}

function notAssigned({ topic, partition }: TopicPartition): SluiceError {
  const message = `${partitionName(topic, partition)} is not assigned to this consumer`;
  return usageError('NOT_ASSIGNED', message, 'Wait for onAssigned, or call assign.');
}
