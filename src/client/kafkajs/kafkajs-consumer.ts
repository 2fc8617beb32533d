/**
 * The KafkaJS consumer. This file tracks subscriptions, seeks and pauses, and `batch-runner.ts` runs the handlers.
 * Unlike KafkaJS, it sends heartbeats while a handler runs.
 */

import type { Timer } from '../../common/base/clock.ts';
import { formatEndpoint } from '../../common/base/endpoint.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import { hideSecrets } from '../../common/base/text/hide-secrets.ts';
import type { Offset, TopicPartition } from '../../common/base/units.ts';
import { partitionName } from '../../common/base/units.ts';
import { listTopics } from '../admin/topics.ts';
import { listOf } from '../base/arguments.ts';
import { groupByTopic } from '../base/group-by-topic.ts';
import { sanitizeError } from '../base/sanitize-error.ts';
import { listOffsetsAt } from '../cluster/list-offsets.ts';
import type { ClassicAssignor } from '../consumer/assignors/assignor.ts';
import { ConsumerCore } from '../consumer/consumer-core.ts';
import type { JoinedGroup } from '../consumer/group/group-settings.ts';
import { BatchRunner } from './batch-runner.ts';
import type { ConsumerEventPayloads, GroupMember } from './consumer-event-payloads.ts';
import { createAssignors } from './create-assignors.ts';
import {
  anObject,
  checkEventName,
  checkPausedTopics,
  checkSubscribedTopic,
  type PausedTopic,
  valid,
  validOffset,
  validSeekOffset,
  validTopicPartition,
} from './kafkajs-arguments.ts';
import { PartitionAssigners } from './kafkajs-assigners.ts';
import { KafkaJSNonRetriableError, type KafkaJSNumberOfRetriesExceeded } from './kafkajs-errors.ts';
import type { ConsumerEvents, RequestEvent } from './kafkajs-event-types.ts';
import { Instrumentation, type InstrumentationEvent } from './kafkajs-events.ts';
import { groupDescription } from './kafkajs-groups.ts';
import type { Logger } from './kafkajs-logger.ts';
import type { ReportNetworkEvent } from './kafkajs-network-events.ts';
import type {
  ConsumerConfig,
  ConsumerRunConfig,
  ConsumerSubscribeTopic,
  ConsumerSubscribeTopics,
  GroupDescription,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from './kafkajs-types.ts';
import type { LazyCluster } from './lazy-cluster.ts';
import { isOn } from './loose-values.ts';
import {
  type ConsumerHooks,
  consumerOptions,
  HEARTBEAT_INTERVAL_MS,
  MIN_INTERVAL_MS,
  SESSION_TIMEOUT_MS,
} from './native-options.ts';
import { OffsetCommitter } from './offset-committer.ts';
import { watchForOutage } from './outage-watcher.ts';
import { PausedTopics } from './paused-topics.ts';
import { resolveRetry } from './retry-options.ts';
import { toKafkaJSError, withKafkaJSErrors } from './to-kafkajs-error.ts';
import { TransactionOffsets } from './transaction-offsets.ts';

/** In the same order as in KafkaJS, because an error message lists them. */
export const CONSUMER_EVENTS: ConsumerEvents = {
  HEARTBEAT: 'consumer.heartbeat',
  COMMIT_OFFSETS: 'consumer.commit_offsets',
  GROUP_JOIN: 'consumer.group_join',
  FETCH: 'consumer.fetch',
  FETCH_START: 'consumer.fetch_start',
  START_BATCH_PROCESS: 'consumer.start_batch_process',
  END_BATCH_PROCESS: 'consumer.end_batch_process',
  CONNECT: 'consumer.connect',
  DISCONNECT: 'consumer.disconnect',
  STOP: 'consumer.stop',
  CRASH: 'consumer.crash',
  REBALANCING: 'consumer.rebalancing',
  RECEIVED_UNSUBSCRIBED_TOPICS: 'consumer.received_unsubscribed_topics',
  REQUEST: 'consumer.network.request',
  REQUEST_TIMEOUT: 'consumer.network.request_timeout',
  REQUEST_QUEUE_SIZE: 'consumer.network.request_queue_size',
};

const LATEST = -1;
const EARLIEST = -2;

interface Position extends TopicPartition {
  /** Or -1 for the end of the log, -2 for its start. */
  readonly offset: Offset;
}

/** With the flags g and y, `test` would start where the last match ended. */
function withoutPosition({ source, flags }: RegExp): RegExp {
  return new RegExp(source, flags.replace(/[gy]/g, ''));
}

/** Broker IDs in events are strings, despite KafkaJS's declared types. */
function asText(nodeId: number): number {
  return String(nodeId) as unknown as number;
}

/** Never calls its own public methods, because applications wrap them and spy on them. */
export class KafkaJSConsumer {
  readonly events = CONSUMER_EVENTS;
  readonly #lazyCluster: LazyCluster;
  readonly #config: ConsumerConfig;
  readonly #options: ReturnType<typeof consumerOptions>;
  /**
   * By partition name, the position of a new group that could not commit because of an outage. Restarting at `latest`
   * would skip messages.
   */
  readonly #startOffsets = new Map<string, Offset>();
  readonly #logger: Logger;
  readonly #groupLogger: Logger;
  readonly #runnerLogger: Logger;
  readonly #transactionOffsets: TransactionOffsets;
  #stopListening: (() => void) | undefined;
  #idleTimer: Timer | undefined;
  /** Whether a Fetch request was sent since the idle timer last fired. */
  #hasFetched = false;
  #stopping: Promise<void> | undefined;
  readonly #instrumentation: Instrumentation<ConsumerEventPayloads>;
  readonly #assignors: readonly ClassicAssignor[];
  /** The subscribed topics, and whether each is read from the beginning. */
  readonly #topics = new Map<string, boolean>();
  /** Whether `run` was called. The consumer may not be connected yet. */
  #isStarted = false;
  #joined: JoinedGroup | undefined;
  #isRebalancing = false;
  /** Aborts a start, or the restart after a crash. */
  #starting: AbortController | undefined;
  #consumer: ConsumerCore | undefined;
  #runner: BatchRunner | undefined;
  #committer: OffsetCommitter | undefined;
  #runConfig: ConsumerRunConfig | undefined;
  #resolveRun: () => void = () => undefined;
  /** Seeks that wait for their partition to be assigned, or for the start or end of its log. By the name of the partition. */
  readonly #seeks = new Map<string, Position>();
  /** What the program paused: whole topics, or partitions of them. */
  readonly #paused = new PausedTopics();

  constructor(
    lazyCluster: LazyCluster,
    config: ConsumerConfig,
    logger: Logger,
    transactionOffsets = new TransactionOffsets(),
  ) {
    if (!config.groupId || typeof config.groupId !== 'string')
      throw new KafkaJSNonRetriableError('Consumer groupId must be a non-empty string.');
    const { groupId, sessionTimeout = SESSION_TIMEOUT_MS, heartbeatInterval = HEARTBEAT_INTERVAL_MS } = config;
    if (Number(heartbeatInterval) >= Number(sessionTimeout)) {
      throw new KafkaJSNonRetriableError(
        `Consumer heartbeatInterval (${heartbeatInterval}) must be lower than sessionTimeout (${sessionTimeout}). It is recommended to set heartbeatInterval to approximately a third of the sessionTimeout.`,
      );
    }
    this.#lazyCluster = lazyCluster;
    this.#config = config;
    this.#options = consumerOptions(config);
    this.#logger = logger.namespace('Consumer');
    this.#groupLogger = logger.namespace('ConsumerGroup');
    this.#runnerLogger = logger.namespace('Runner');
    this.#transactionOffsets = transactionOffsets;
    this.#instrumentation = new Instrumentation(lazyCluster.clock, this.#logger);
    lazyCluster.networkEvents = {
      hasListeners: () => this.#instrumentation.hasListeners,
      report: (name, payload) => this.#onNetworkEvent(name, payload),
    };
    const assigners = config.partitionAssigners ?? [PartitionAssigners.roundRobin];
    this.#assignors = createAssignors(
      assigners,
      { lazyCluster, groupId, logger: this.#logger, isolation: this.#options.isolation },
      (topics) => this.#inSubscriptionOrder(topics),
    );
  }

  #inSubscriptionOrder(topics: readonly string[]): string[] {
    const order = [...this.#topics.keys()];
    return [...topics].sort((left, right) => order.indexOf(left) - order.indexOf(right));
  }

  connect(): Promise<void> {
    return this.#connect();
  }

  async #connect(): Promise<void> {
    await this.#lazyCluster.connect();
    this.#instrumentation.emit('consumer.connect', undefined);
  }

  disconnect(): Promise<void> {
    return this.#disconnect();
  }

  async #disconnect(): Promise<void> {
    try {
      await this.#stop();
    } finally {
      await this.#lazyCluster.close();
    }
    this.#instrumentation.emit('consumer.disconnect', undefined);
  }

  /**
   * Adds topics to the subscription. `fromBeginning` applies to the topics in this call. As in KafkaJS, a pattern is
   * expanded to the topics that exist now, and can match any part of a name.
   */
  async subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void> {
    if (this.#isStarted) throw new KafkaJSNonRetriableError('Cannot subscribe to topic while consumer is running');
    const { fromBeginning = false } = valid(subscription, anObject);
    const { topic: single, topics: several } = subscription as Partial<
      ConsumerSubscribeTopic & ConsumerSubscribeTopics
    >;
    if (!single && !several) throw new KafkaJSNonRetriableError('Missing required argument "topics"');
    if (several != null && !Array.isArray(several)) {
      throw new KafkaJSNonRetriableError('Argument "topics" must be an array');
    }
    const topics = several || [single!];
    for (const topic of topics) checkSubscribedTopic(topic);
    const patterns = topics.filter((topic) => typeof topic !== 'string').map(withoutPosition);
    const existing =
      patterns.length === 0 ? [] : await this.#lazyCluster.settled(listTopics(this.#lazyCluster.current));
    const matching = existing.filter(
      ({ name, internal }) => !internal && patterns.some((pattern) => pattern.test(name)),
    );
    const names = topics.filter((topic) => typeof topic === 'string');
    for (const name of [...names, ...matching.map(({ name }) => name)]) this.#topics.set(name, Boolean(fromBeginning));
    await this.#findTopics(names);
  }

  /** Creates missing topics if `allowAutoTopicCreation` is not false, and rejects if one does not exist. */
  async #findTopics(names: readonly string[]): Promise<void> {
    const { current } = this.#lazyCluster;
    const create = this.#options.createTopics;
    await this.#lazyCluster.settled(Promise.all(names.map((name) => current.topic(name, { create }))));
  }

  /** Resolves when the consumer has joined its group. Does nothing if the consumer is running. */
  async run(config: ConsumerRunConfig = {}): Promise<void> {
    valid(config, anObject);
    if (this.#isStarted) {
      this.#logger.warn('consumer#run was called, but the consumer is already running', {
        groupId: this.#config.groupId,
      });
      return;
    }
    // Snapshot the options for restarts, because NestJS writes each consumer's handler into the same options object.
    const { eachMessage, eachBatch, eachBatchAutoResolve, partitionsConsumedConcurrently } = config;
    const { autoCommit, autoCommitInterval, autoCommitThreshold } = config;
    this.#runConfig = {
      eachMessage,
      eachBatch,
      eachBatchAutoResolve,
      partitionsConsumedConcurrently,
      autoCommit,
      autoCommitInterval,
      autoCommitThreshold,
    };
    this.#startOffsets.clear();
    await this.#start(this.#runConfig);
  }

  /** Resolves when the consumer has joined its group, or has failed. */
  async #start(config: ConsumerRunConfig): Promise<void> {
    const starting = new AbortController();
    this.#starting = starting;
    this.#isStarted = true;
    // Pauses and seeks of the program apply until the consumer stops.
    this.#paused.clear();
    this.#seeks.clear();
    const { signal } = starting;
    this.#logger.info('Starting', { groupId: this.#config.groupId });
    try {
      await this.#connect();
    } catch (error) {
      return signal.aborted ? undefined : this.#crashed(toKafkaJSError(error), false);
    }
    if (signal.aborted || this.#consumer !== undefined) return;
    const consumer = this.#makeConsumer(isOn(config.autoCommit));
    this.#consumer = consumer;
    const { groupId } = this.#config;
    const retry = resolveRetry(this.#config.retry);
    const cluster = this.#lazyCluster.current;
    const { clock } = cluster.dependencies;
    const logger = this.#runnerLogger;
    const events = this.#instrumentation;
    const committer = new OffsetCommitter(config, {
      consumer,
      clock,
      startsAtEnd: (topic) => this.#topics.get(topic) !== true,
      onCommitted: (topics) => events.emit('consumer.commit_offsets', { ...this.#member, topics }),
      onFailure: (error) => logger.warn(`Commit failed: ${toKafkaJSError(error).message}`, { groupId }),
    });
    const pause = (topicPartition: TopicPartition) => this.#pausePartition(topicPartition);
    const runner = new BatchRunner(config, { consumer, cluster, committer, groupId, logger, events, retry, pause });
    this.#committer = committer;
    this.#runner = runner;
    this.#stopListening = this.#transactionOffsets.listen({
      groupId,
      withOrigins: (offsets) => consumer.partitions.withOrigins(offsets),
      onSent: (offsets) => committer.onSentInTransaction(offsets),
    });
    const idleMs = Math.max(MIN_INTERVAL_MS, this.#options.maxWaitMs);
    this.#idleTimer = clock.every(idleMs, () => this.#reportIdleFetches(idleMs));
    consumer.subscribe([...this.#topics.keys()]);
    void watchForOutage(consumer, this.#lazyCluster, retry).then(
      (error) => error && runner.crash({ error, isFinal: false, isOutage: true }),
    );
    await new Promise<void>((resolve) => {
      this.#resolveRun = resolve;
      void runner
        .run()
        .then((crash) => (crash === undefined ? undefined : this.#crashed(crash.error, crash.isFinal)))
        .finally(resolve);
    });
  }

  /** KafkaJS emits fetch events even when it has nothing to fetch, and health checks rely on them. */
  #reportIdleFetches(duration: number): void {
    const hasFetched = this.#hasFetched;
    this.#hasFetched = false;
    if (hasFetched || this.#joined === undefined || !this.#runner?.isIdle) return;
    if (this.#consumer!.assignment.some((each) => !this.#isPaused(each))) return;
    for (const { id } of this.#lazyCluster.current.brokers) {
      this.#instrumentation.emit('consumer.fetch_start', { nodeId: asText(id) });
      this.#instrumentation.emit('consumer.fetch', { numberOfBatches: 0, duration, nodeId: asText(id) });
    }
  }

  #makeConsumer(autoCommit: boolean): ConsumerCore {
    const topics = [...this.#topics.keys()];
    const config = this.#config;
    const { maxPollIntervalMs } = this.#options;
    const hooks: ConsumerHooks = {
      assignors: this.#assignors,
      groupObserver: {
        onRebalancing: () => this.#onRebalancing(),
        onJoined: (joined) => this.#onJoined(joined),
        onHeartbeat: () => this.#onHeartbeat(),
      },
      topicsFromBeginning: new Set(topics.filter((topic) => this.#topics.get(topic))),
      topicsThatMayHaveGrown: autoCommit ? topics.filter((topic) => !this.#topics.get(topic)) : [],
      startOffsets: this.#startOffsets,
      onAssigned: (partitions) => this.#onAssigned(partitions),
      onRevoked: () => this.#onRevoked(),
      // Otherwise a partition could come back while its handler still runs.
      onLost: () => this.#runner?.whenIdle(),
      onOverdue: (what) =>
        this.#runnerLogger.error(
          `Leaving the group, because ${what} for ${maxPollIntervalMs}ms. Call heartbeat() in the handler, or raise sessionTimeout`,
          { groupId: config.groupId, memberId: this.#memberId },
        ),
      onReset: (message) => this.#groupLogger.warn(message, { groupId: config.groupId, memberId: this.#memberId }),
    };
    return new ConsumerCore(this.#lazyCluster.current, { ...this.#options, ...hooks });
  }

  /** The handlers have returned by now. */
  async #onRevoked(): Promise<void> {
    if (this.#runner?.isRunning !== true) return this.#runner?.stop();
    await this.#committer!.autoCommitLast();
  }

  /** Emitted once per assignment, however many attempts the join takes. */
  #onRebalancing(): void {
    if (this.#isRebalancing || this.#runner?.isRunning !== true) return;
    this.#isRebalancing = true;
    const about = { groupId: this.#config.groupId, memberId: this.#memberId };
    this.#runnerLogger.warn('The group is rebalancing, re-joining', about);
    this.#instrumentation.emit('consumer.rebalancing', about);
  }

  get #member(): GroupMember {
    const { groupId } = this.#config;
    return { groupId, memberId: this.#memberId, groupGenerationId: this.#joined?.generation ?? -1 };
  }

  #onHeartbeat(): void {
    this.#runner?.heartbeats.share();
    this.#commitStarts();
    this.#instrumentation.emit('consumer.heartbeat', this.#member);
  }

  /**
   * After an outage another member may get these partitions, and it would not know where they started. And if only a topic's first
   * partitions had offsets, the next consumer would take the others for new ones and replay them.
   */
  #commitStarts(): void {
    if (this.#joined === undefined || this.#runner?.isRunning !== true) return;
    const { topics, partitions } = this.#joined;
    const counts = topics.map((topic) => this.#lazyCluster.current.lastKnownTopic(topic)?.partitions.length ?? 0);
    const sharesTopics = partitions.length < counts.reduce((sum, count) => sum + count, 0);
    if (sharesTopics || counts.some((count) => count > 1)) void this.#committer?.commitStarts();
  }

  /** Leaves out topics that the consumer does not subscribe to, which a leader of another version may assign. */
  #onJoined(joined: JoinedGroup): readonly TopicPartition[] {
    this.#joined = joined;
    this.#isRebalancing = false;
    const { memberId, generation: generationId, partitions, topics } = joined;
    const assignedTopics = [...new Set(partitions.map(({ topic }) => topic))];
    const topicsNotSubscribed = assignedTopics.filter((topic) => !topics.includes(topic));
    if (topicsNotSubscribed.length === 0) return partitions;
    const { groupId } = this.#config;
    const topicsSubscribed = this.#inSubscriptionOrder(topics);
    const about = { groupId, generationId, memberId, assignedTopics, topicsSubscribed, topicsNotSubscribed };
    this.#instrumentation.emit('consumer.received_unsubscribed_topics', about);
    this.#groupLogger.warn('Consumer group received unsubscribed topics', about);
    return partitions.filter(({ topic }) => topics.includes(topic));
  }

  #onNetworkEvent: ReportNetworkEvent = (name, payload) => {
    const { apiName, broker } = payload as RequestEvent['payload'];
    const isRequest = name === 'network.request';
    if (apiName === 'Fetch' && (isRequest || name === 'network.request_sent')) {
      this.#hasFetched = true;
      const nodeId = asText(
        this.#lazyCluster.current.brokers.find((each) => formatEndpoint(each) === broker)?.id ?? -1,
      );
      const { duration } = payload as RequestEvent['payload'];
      if (isRequest) this.#instrumentation.emit('consumer.fetch', { numberOfBatches: 0, duration, nodeId });
      else this.#instrumentation.emit('consumer.fetch_start', { nodeId });
    }
    this.#instrumentation.emit(`consumer.${name}`, payload as never);
  };

  get #memberId(): string {
    return this.#consumer?.memberId ?? '';
  }

  #onAssigned(partitions: readonly TopicPartition[]): void {
    const memberAssignment: Record<string, number[]> = {};
    for (const topicPartition of partitions) {
      memberAssignment[topicPartition.topic] = [
        ...(memberAssignment[topicPartition.topic] ?? []),
        topicPartition.partition,
      ];
      const seek = this.#seeks.get(partitionName(topicPartition.topic, topicPartition.partition));
      if (seek !== undefined) this.#seek(seek);
    }
    this.#applyPauses();
    void this.#consumer?.whenPositioned().then(() => this.#commitStarts());
    const { leaderId = '', assignor: groupProtocol = '', durationMs = 0 } = this.#joined ?? {};
    const { groupId } = this.#config;
    const memberId = this.#memberId;
    const about = { groupId, memberId, leaderId, isLeader: leaderId === memberId, memberAssignment, groupProtocol };
    const joined = { ...about, duration: Math.round(durationMs) };
    this.#groupLogger.info('Consumer has joined the group', joined);
    this.#instrumentation.emit('consumer.group_join', joined);
    this.#resolveRun();
  }

  /** Restarts the consumer if the error is retriable, unless `restartOnFailure` forbids it. */
  async #crashed(error: Error, isFinal: boolean): Promise<void> {
    const { groupId } = this.#config;
    const retry = resolveRetry(this.#config.retry);
    const { name, message, stack } = error;
    const { retryCount, retryTime } = error as Partial<KafkaJSNumberOfRetriesExceeded>;
    this.#logger.error(hideSecrets(`Crash: ${name}: ${message}`), { groupId, retryCount, stack: sanitizeError(stack) });
    for (const { topic, partition, offset } of this.#committer?.uncommittedStarts() ?? [])
      this.#startOffsets.set(partitionName(topic, partition), offset);
    const disconnected = this.#disconnect().catch((failure: unknown) =>
      this.#logger.error(`Stopping failed: ${toKafkaJSError(failure).message}`),
    );
    // From here on, `stop` of the program prevents the restart.
    const pending = new AbortController();
    this.#starting = pending;
    await disconnected;
    const restart = !isFinal && (await this.#mayRestart(error));
    const isCanceled = pending.signal.aborted;
    this.#instrumentation.emit('consumer.crash', { error, groupId, restart });
    if (!restart || isCanceled || this.#starting !== pending) return;
    // KafkaJS schedules the restart after the event, so listeners that disconnect and connect again keep consuming.
    const scheduled = new AbortController();
    this.#starting = scheduled;
    const pauseMs = retryTime ?? retry.initialRetryTime;
    this.#logger.error(`Restarting the consumer in ${pauseMs}ms`, { retryCount, retryTime: pauseMs, groupId });
    void sleep(this.#lazyCluster.clock, pauseMs, { signals: [scheduled.signal] }).then(() =>
      scheduled.signal.aborted || this.#starting !== scheduled ? undefined : this.#start(this.#runConfig!),
    );
  }

  async #mayRestart(error: Error): Promise<boolean> {
    try {
      const { retry } = this.#config;
      return !retry?.restartOnFailure || Boolean(await retry.restartOnFailure(error));
    } catch (failure) {
      this.#logger.error(`restartOnFailure failed: ${hideSecrets(toKafkaJSError(failure).message)}`, {
        groupId: this.#config.groupId,
      });
      return true;
    }
  }

  /** Finishes the current message, commits, and leaves the group. `run` starts the consumer again. */
  stop(): Promise<void> {
    return this.#stop();
  }

  async #stop(): Promise<void> {
    this.#starting?.abort();
    this.#stopping ??= this.#leaveGroup()
      .then(() => this.#logger.info('Stopped', { groupId: this.#config.groupId }))
      .finally(() => {
        this.#stopping = undefined;
      });
    await this.#stopping;
  }

  async #leaveGroup(): Promise<void> {
    this.#idleTimer?.cancel();
    const consumer = this.#consumer;
    if (consumer === undefined) {
      const wasConnecting = this.#isStarted;
      this.#isStarted = false;
      if (wasConnecting) this.#instrumentation.emit('consumer.stop', undefined);
      return;
    }
    this.#resolveRun();
    await this.#runner?.stop();
    this.#stopListening?.();
    await withKafkaJSErrors(consumer.close());
    if (this.#consumer !== consumer) return;
    this.#consumer = undefined;
    this.#runner = undefined;
    this.#committer = undefined;
    this.#joined = undefined;
    this.#isStarted = false;
    this.#instrumentation.emit('consumer.stop', undefined);
  }

  /** As in kafkajs, does nothing before the consumer has joined its group. */
  async commitOffsets(list: readonly TopicPartitionOffsetAndMetadata[] = []): Promise<void> {
    const offsets = valid(list, listOf(anObject)).map(({ offset, metadata = null, ...topicPartition }) => {
      const position = { ...validTopicPartition(topicPartition), ...validOffset(offset) };
      if (metadata === null || typeof metadata === 'string') return { ...position, metadata: metadata ?? undefined };
      throw new KafkaJSNonRetriableError(`Invalid offset metadata, expected string or null, received ${metadata}`);
    });
    this.#checkStarted();
    if (this.#joined === undefined) return;
    const topics = groupByTopic(offsets, ({ partition, offset, exactOffset, metadata = null }) => {
      return { partition, offset: exactOffset ?? String(offset), metadata };
    }).map(({ name: topic, partitions }) => ({ topic, partitions }));
    await this.#committer!.commit(offsets, topics).catch((cause: unknown) => {
      const error = toKafkaJSError(cause);
      throw error.retriable
        ? this.#lazyCluster.retriesExceeded(error)
        : new KafkaJSNonRetriableError(error, { cause: error });
    });
  }

  /** -1 is the end of the log, -2 its start. In partitions that are not assigned yet, the seek takes effect when they are. */
  seek(target: TopicPartitionOffset): void {
    const { offset, ...topicPartition } = valid(target, anObject);
    const position = { ...validTopicPartition(topicPartition), offset: validSeekOffset(offset, EARLIEST) };
    this.#checkStarted();
    // As in kafkajs, null is not partition 0.
    if (target.partition === null) return;
    this.#seek(position);
  }

  #seek(position: Position): void {
    const name = partitionName(position.topic, position.partition);
    this.#seeks.set(name, position);
    this.#runner?.onSeek(position);
    if (this.#consumer?.holds(position) !== true) return;
    if (position.offset < 0) void this.#seekToStartOrEnd(position, this.#consumer.closing);
    else {
      this.#seeks.delete(name);
      this.#consumer.seek(position, position.offset);
      this.#committer!.onSeek(position);
    }
    this.#applyPauses([position]);
  }

  async #seekToStartOrEnd(position: Position, signal: AbortSignal): Promise<void> {
    const { topic, partition, offset } = position;
    const name = partitionName(topic, partition);
    const isWanted = (): boolean => this.#seeks.get(name) === position && !signal.aborted;
    const at = offset === LATEST ? 'latest' : 'earliest';
    try {
      const options = { isolation: this.#options.isolation, signal };
      const [found] = await listOffsetsAt(this.#lazyCluster.current, [{ topic, partition }], at, options);
      if (isWanted()) this.#seek({ topic, partition, offset: found!.offset });
    } catch (error) {
      if (!isWanted()) return;
      this.#logger.error(`Seek failed: ${toKafkaJSError(error).message}`, { topic, partition });
      this.#seeks.delete(name);
      this.#applyPauses();
    }
  }

  /** A partition delivers nothing while the program has paused it, or while its seek waits. */
  #applyPauses(partitions = this.#consumer?.assignment ?? []): void {
    const waits = (each: TopicPartition): boolean =>
      this.#isPaused(each) || this.#seeks.has(partitionName(each.topic, each.partition));
    this.#consumer?.pause(partitions.filter(waits));
    this.#consumer?.resume(partitions.filter((each) => !waits(each)));
  }

  async describeGroup(): Promise<GroupDescription> {
    return this.#lazyCluster.settled(groupDescription(this.#lazyCluster.current, this.#config.groupId));
  }

  pause(topics: readonly PausedTopic[] = []): void {
    this.#pause(topics);
  }

  #pause(topics: readonly PausedTopic[]): void {
    checkPausedTopics('pause', topics);
    this.#checkStarted();
    this.#groupLogger.info(`Pausing fetching from ${topics.length} topics`, { topicPartitions: topics });
    for (const each of topics) this.#paused.pause(each);
    this.#applyPauses();
  }

  #pausePartition({ topic, partition }: TopicPartition): () => void {
    const topics = [{ topic, partitions: [partition] }];
    const runner = this.#runner;
    this.#pause(topics);
    // A timer may call this after a crash or a stop, which has ended the pause.
    return () => (this.#runner === runner ? this.#resume(topics) : undefined);
  }

  resume(topics: readonly PausedTopic[] = []): void {
    this.#resume(topics);
  }

  #resume(topics: readonly PausedTopic[]): void {
    checkPausedTopics('resume', topics);
    this.#checkStarted();
    this.#groupLogger.info(`Resuming fetching from ${topics.length} topics`, { topicPartitions: topics });
    for (const each of topics) this.#paused.resume(each);
    this.#applyPauses();
  }

  paused(): TopicPartitions[] {
    const paused = new Map<string, number[]>();
    // During a rebalance, these are the partitions from before it.
    for (const topicPartition of this.#joined?.partitions ?? []) {
      if (this.#isPaused(topicPartition))
        paused.set(topicPartition.topic, [...(paused.get(topicPartition.topic) ?? []), topicPartition.partition]);
    }
    return [...paused].map(([topic, partitions]) => ({ topic, partitions }));
  }

  #isPaused(topicPartition: TopicPartition): boolean {
    return this.#paused.includes(topicPartition);
  }

  on<Name extends keyof ConsumerEventPayloads>(
    name: Name,
    listener: (event: InstrumentationEvent<ConsumerEventPayloads[Name]>) => void,
  ): () => void {
    checkEventName('consumer', CONSUMER_EVENTS, name);
    return this.#instrumentation.on(name, listener);
  }

  logger(): Logger {
    return this.#logger;
  }

  #checkStarted(): void {
    if (this.#isStarted) return;
    throw new KafkaJSNonRetriableError('Consumer group was not initialized, consumer#run must be called first');
  }
}
