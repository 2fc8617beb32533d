/**
 * The loop behind `run` of kafkajs. It passes batches to the handler, commits the offsets that the handler resolves, and
 * retries when the handler fails. It processes several partitions at once, but one batch per partition, and keeps the resolved
 * and the committed offsets.
 *
 * `public/handler-runner.ts` is the loop of this package's own client. There the consumer tracks and commits the processed
 * records. That does not fit here: a handler of kafkajs may resolve any offset of its batch in any order, ask which offsets
 * are not committed, and seek or pause in the middle of a batch.
 */
import type { Clock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { Random } from '../../common/base/random.ts';
import { backoffMs, sleep } from '../../common/base/scheduling/waiting.ts';
import { type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Consumer } from '../consumer/consumer.ts';
import type { FetchedBatch } from '../consumer/fetched-batch.ts';
import type { OffsetToCommit } from '../consumer/group/committed-offsets.ts';
import { permanentBrokerError } from '../errors.ts';
import { groupByTopic } from '../group-by-topic.ts';
import type { BatchEvent, ConsumerEventPayloads, GroupMember } from './consumer-event-payloads.ts';
import { type HandlerBatch, needsRegisteredCodec, toHandlerBatch, withRegisteredCodecs } from './handler-batch.ts';
import { toOffsetList } from './kafkajs-arguments.ts';
import { KafkaJSError, KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded } from './kafkajs-errors.ts';
import type { Instrumentation } from './kafkajs-events.ts';
import type { Logger } from './kafkajs-logger.ts';
import type { ConsumerRunConfig, OffsetsByTopicPartition, RetryOptions } from './kafkajs-types.ts';
import { DEFAULT_RETRY, isOn, limitOr, numberOr } from './loose-values.ts';
import { toKafkaJSError, withKafkaJSErrors } from './to-kafkajs-error.ts';

export interface RunnerParts {
  readonly consumer: Consumer;
  readonly groupId: string;
  readonly member: () => GroupMember;
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly events: Instrumentation<ConsumerEventPayloads>;
  readonly retry: RetryOptions | undefined;
}

/** The partitions that the program has paused. */
export interface PausedPartitions {
  isPaused(topicPartition: TopicPartition): boolean;
  pause(topicPartition: TopicPartition): void;
  resume(topicPartition: TopicPartition): void;
}

/** Why the loop ended without `stop`. A restart does not help if the crash is final. */
export interface Crash {
  readonly error: Error;
  readonly isFinal: boolean;
}

/** A batch that the handler is processing. */
interface RunningBatch extends TopicPartition {
  /** After a seek, or when the partition is lost. What the handler resolves from now on does not count. */
  isStale: boolean;
  /** The rebalance waits for the message that the handler is processing, or for the batch in `eachBatch`. */
  isRevoked: boolean;
  /** Ends the pause before a retry; undefined if there is none. */
  endPause: (() => void) | undefined;
  /** Offset of the first message. */
  first: Offset;
  /**
   * Offset after the last processed message of this batch; -1 if there is none. Offsets of earlier batches do not count,
   * because this batch may have lower offsets after a reset.
   */
  next: Offset;
  done: Promise<void>;
}

export class BatchRunner {
  readonly #config: ConsumerRunConfig;
  readonly #parts: RunnerParts;
  readonly #paused: PausedPartitions;
  readonly #running = new Map<string, RunningBatch>();
  /** By partition: the offset after the last resolved message. */
  readonly #resolved = new Map<string, TopicPartition & { readonly next: Offset }>();
  readonly #committed = new Map<string, Offset>();
  /** By partition: how often the handler has failed on the messages that are being fetched again. */
  readonly #failures = new Map<string, number>();
  readonly #stop = new AbortController();
  #uncommittedRecords = 0;
  #committedMs: number;
  #crash: Crash | undefined;
  #backgroundCommit: Promise<void> | undefined;
  /** Batches have ended since the commit in the background began. */
  #mustCommitAgain = false;

  constructor(config: ConsumerRunConfig, parts: RunnerParts, paused: PausedPartitions) {
    this.#config = {
      // As in kafkajs, `eachMessage` has precedence.
      eachMessage: config.eachMessage || undefined,
      eachBatch: config.eachMessage ? undefined : config.eachBatch || undefined,
      autoCommit: isOn(config.autoCommit),
      eachBatchAutoResolve: isOn(config.eachBatchAutoResolve),
      autoCommitInterval: numberOr(config.autoCommitInterval, null),
      autoCommitThreshold: numberOr(config.autoCommitThreshold, null),
      partitionsConsumedConcurrently: limitOr(config.partitionsConsumedConcurrently, 1),
    };
    this.#parts = parts;
    this.#paused = paused;
    this.#committedMs = parts.clock.monotonicMs();
  }

  get isRunning(): boolean {
    return !this.#stop.signal.aborted;
  }

  /** Passes no further message to the handler. Resolves when the running handlers are done and their offsets are committed. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#allDone();
    await this.#backgroundCommit;
    if (this.#autoCommits) await this.#commitQuietly();
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  /** Commits offsets that the program has chosen. The event has `topics`. */
  async commitOffsets(offsets: readonly OffsetToCommit[], topics: OffsetsByTopicPartition['topics']): Promise<void> {
    if (offsets.length === 0) return;
    const { consumer, events, member } = this.#parts;
    await consumer.commit(offsets);
    this.markCommitted(offsets);
    events.emit('consumer.commit_offsets', { ...member(), topics });
  }

  markCommitted(offsets: readonly OffsetToCommit[]): void {
    for (const each of offsets) {
      if (this.#parts.consumer.holds(each)) this.#committed.set(partitionName(each.topic, each.partition), each.offset);
    }
  }

  isProcessing({ topic, partition }: TopicPartition): boolean {
    return this.#maxConcurrency > 1 && this.#running.has(partitionName(topic, partition));
  }

  /**
   * The program seeks: drops the rest of the running batch and the resolved offset. Commits the new offset, so that the
   * next member starts there too.
   */
  seekTo({ topic, partition }: TopicPartition, offset: Offset): void {
    const name = partitionName(topic, partition);
    const batch = this.#running.get(name);
    if (batch !== undefined) batch.isStale = true;
    this.#forget(name);
    if (offset < 0 || !this.#autoCommits) return;
    this.#resolved.set(name, { topic, partition, next: offset });
    void this.#commitQuietly([name], { isSeek: true });
  }

  /** Resolves when no handler runs for these partitions and their resolved offsets are committed. */
  async revoke(partitions: readonly TopicPartition[]): Promise<void> {
    const names = partitions.map(({ topic, partition }) => partitionName(topic, partition));
    const running = this.#runningOf(names);
    for (const batch of running) {
      batch.isRevoked = true;
      batch.endPause?.();
    }
    await Promise.all(running.map(({ done }) => done));
    await this.#backgroundCommit;
    if (this.#autoCommits) await this.#commitQuietly(names);
    for (const name of names) this.#forget(name);
  }

  /** Other members may have these partitions already, so nothing can be committed for them. */
  lose(partitions: readonly TopicPartition[]): void {
    const names = partitions.map(({ topic, partition }) => partitionName(topic, partition));
    for (const batch of this.#runningOf(names)) {
      batch.isStale = true;
      batch.endPause?.();
    }
    for (const name of names) this.#forget(name);
  }

  #runningOf(names: readonly string[]): RunningBatch[] {
    return names.map((name) => this.#running.get(name)).filter((batch) => batch !== undefined);
  }

  #forget(name: string): void {
    this.#resolved.delete(name);
    this.#committed.delete(name);
    this.#failures.delete(name);
  }

  get #maxConcurrency(): number {
    return Math.max(1, this.#config.partitionsConsumedConcurrently ?? 1);
  }

  get #autoCommits(): boolean {
    return this.#config.autoCommit !== false;
  }

  /** Runs until `stop`, or until it crashes. */
  async run(): Promise<Crash | undefined> {
    const { consumer } = this.#parts;
    try {
      for await (const batch of consumer.batches()) {
        if (!this.isRunning) break;
        // The consumer need not track this batch: `revoke` waits for the handler and commits.
        consumer.release();
        this.#start(batch);
        while (this.#running.size >= this.#maxConcurrency && this.#crash === undefined) await this.#anyDone();
        if (this.#crash !== undefined) break;
      }
    } catch (error) {
      // A custom partition assigner failed: report the assigner's error, as kafkajs does.
      const isAssignerError =
        error instanceof SluiceError && error.code === 'UNEXPECTED' && error.cause instanceof Error;
      const crash = isAssignerError ? { error: error.cause as Error, isFinal: true } : crashOf(toKafkaJSError(error));
      if (this.isRunning) this.#crash ??= crash;
    }
    await this.#allDone();
    return this.isRunning ? this.#crash : undefined;
  }

  async #allDone(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ done }) => done));
  }

  async #anyDone(): Promise<void> {
    await Promise.race([...this.#running.values()].map(({ done }) => done));
  }

  #start(batch: FetchedBatch): void {
    const { topic, partition } = batch;
    const name = partitionName(topic, partition);
    // Lower offsets than before: the log was truncated or the topic created again. Offsets resolved earlier are not valid.
    if (batch.baseOffset < (this.#resolved.get(name)?.next ?? 0)) this.#forget(name);
    const running: RunningBatch = {
      topic,
      partition,
      isStale: false,
      isRevoked: false,
      endPause: undefined,
      first: batch.baseOffset,
      next: -1,
      done: Promise.resolve(),
    };
    this.#running.set(name, running);
    // Holds back the next batch of the partition until this one is done. With a concurrency of 1 the loop waits anyway.
    if (this.#maxConcurrency > 1 && this.#parts.consumer.holds(running)) this.#parts.consumer.pause([running]);
    running.done = this.#process(batch, running).finally(() => {
      this.#running.delete(name);
      if (this.#maxConcurrency > 1 && this.#parts.consumer.holds(running) && !this.#paused.isPaused(running))
        this.#parts.consumer.resume([running]);
    });
  }

  /** Retries the handler with the unresolved messages, then ends the loop with a crash. Never rejects. */
  async #process(fetched: FetchedBatch, running: RunningBatch): Promise<void> {
    const { random, retry } = this.#parts;
    const {
      retries = DEFAULT_RETRY.retries,
      initialRetryTime = DEFAULT_RETRY.initialRetryTime,
      maxRetryTime = DEFAULT_RETRY.maxRetryTime,
    } = retry ?? {};
    let plain: FetchedBatch | undefined;
    const name = partitionName(running.topic, running.partition);
    let failures = this.#failures.get(name) ?? 0;
    this.#failures.delete(name);
    for (let isRetry = false; ; isRetry = true) {
      try {
        const usesCodec = plain === undefined && needsRegisteredCodec(fetched);
        plain ??= usesCodec ? await withKafkaJSErrors(withRegisteredCodecs(fetched)) : fetched;
        if (usesCodec && this.#isEnding(running)) return;
        const batch = toHandlerBatch(plain, isRetry ? running.next : undefined);
        running.first = Number(batch.firstOffset() ?? batch.next);
        if (!isRetry || batch.messages.length > 0) await this.#handle(batch, running);
        return;
      } catch (error) {
        failures++;
        const failure = error instanceof Error ? error : new Error(String(error));
        const pauseMs = backoffMs({ firstMs: initialRetryTime, maxMs: maxRetryTime }, failures, random);
        if (this.#isEnding(running)) return;
        if (!isWorthRetry(failure)) {
          return this.#fail(new KafkaJSNonRetriableError(failure, { cause: failure.cause ?? failure }), true);
        }
        if (failures > retries) {
          const exceeded = new KafkaJSNumberOfRetriesExceeded(failure, { retryCount: retries, retryTime: pauseMs });
          return this.#fail(exceeded, false);
        }
        await this.#pauseBeforeRetry(running, pauseMs);
        if (this.#isEnding(running)) return;
        if (this.#paused.isPaused(running)) return this.#seekToUnresolved(running);
        this.#parts.consumer.stillWorking();
        // kafkajs fetches again for every retry, so a handler may overwrite the buffers of its messages.
        if (running.next <= fetched.lastOffset && plain?.isIntact() === false) {
          this.#failures.set(name, failures);
          return this.#seekToUnresolved(running);
        }
      }
    }
  }

  /** Whether the handler gets no further message of this batch. */
  #isEnding({ isStale, isRevoked }: RunningBatch): boolean {
    return isStale || isRevoked || !this.isRunning;
  }

  async #pauseBeforeRetry(running: RunningBatch, pauseMs: number): Promise<void> {
    const revoked = new AbortController();
    running.endPause = () => revoked.abort();
    await sleep(this.#parts.clock, pauseMs, { signals: [this.#stop.signal, revoked.signal] });
    running.endPause = undefined;
  }

  #fail(error: Error, isFinal: boolean): void {
    this.#crash ??= { error, isFinal };
  }

  /** Makes the consumer deliver the unresolved messages of the batch again. */
  #seekToUnresolved(running: RunningBatch): void {
    const next = Math.max(running.next, running.first);
    if (this.#parts.consumer.holds(running) && !running.isStale) this.#parts.consumer.seek(running, next);
  }

  async #handle(batch: HandlerBatch, running: RunningBatch): Promise<void> {
    const { clock, events } = this.#parts;
    const startedMs = clock.monotonicMs();
    const about = eventOf(batch);
    events.emit('consumer.start_batch_process', about);
    try {
      // A batch of transaction markers and aborted records has events, but no handler sees it.
      if (batch.isEmpty()) this.#resolve(running, batch.next);
      else if (this.#config.eachBatch !== undefined) await this.#eachBatch(batch, running);
      else await this.#eachMessage(batch, running);
    } catch (error) {
      if (!(error instanceof KafkaJSError)) {
        const handler = this.#config.eachBatch === undefined ? 'eachMessage' : 'eachBatch';
        const { topic, partition, next } = running;
        const offset =
          handler === 'eachBatch'
            ? batch.firstOffset()
            : batch.messages.find((message) => Number(message.offset) >= next)?.offset;
        const stack = error instanceof Error ? error.stack : undefined;
        this.#parts.logger.error(`Error when calling ${handler}`, { topic, partition, offset, stack, error });
      }
      if (this.#autoCommits) await this.#commitQuietly();
      throw error;
    }
    events.emit('consumer.end_batch_process', { ...about, duration: Math.round(clock.monotonicMs() - startedMs) });
    if (this.#autoCommits && !running.isStale) this.#commitInBackground();
  }

  async #eachMessage(batch: HandlerBatch, running: RunningBatch): Promise<void> {
    const { topic, partition } = running;
    for (const message of batch.messages) {
      if (this.#isEnding(running)) return;
      // The handler may change the message.
      const next = Number(message.offset) + 1;
      await this.#config.eachMessage?.({
        topic,
        partition,
        message,
        heartbeat: () => this.#heartbeat(),
        pause: () => this.#pause(running),
      });
      if (running.isStale) return;
      this.#resolve(running, next);
      await this.#heartbeat();
      if (this.#autoCommits && this.#isCommitDue()) await this.#commitQuietly();
      if (this.#paused.isPaused(running) && message !== batch.messages.at(-1)) {
        this.#seekToUnresolved(running);
        return;
      }
    }
    this.#resolve(running, batch.next);
  }

  async #eachBatch(batch: HandlerBatch, running: RunningBatch): Promise<void> {
    const last = batch.messages.at(-1)?.offset;
    let hasSeenStop = false;
    await this.#config.eachBatch!({
      batch,
      // Transaction markers after the last message are resolved with it, because no handler sees them.
      resolveOffset: (offset) => this.#resolve(running, String(offset) === last ? batch.next : Number(offset) + 1),
      heartbeat: () => this.#heartbeatInBatch(running),
      pause: () => this.#pause(running),
      commitOffsetsIfNecessary: async (offsets) => {
        if (offsets?.topics) await withKafkaJSErrors(this.commitOffsets(toOffsetList(offsets), offsets.topics));
        else if (offsets || this.#isCommitDue()) await withKafkaJSErrors(this.#commit());
      },
      uncommittedOffsets: () => ({ topics: toTopicOffsets(this.#uncommittedPositions()) }),
      isRunning: () => {
        hasSeenStop ||= !this.isRunning;
        return this.isRunning;
      },
      isStale: () => running.isStale,
    });
    if (running.isStale) return;
    // The handler may have ended early because the consumer stops.
    if (hasSeenStop) return;
    if (this.#config.eachBatchAutoResolve !== false) this.#resolve(running, batch.next);
    else if (running.next !== batch.next) this.#seekToUnresolved(running);
  }

  #resolve(running: RunningBatch, next: Offset): void {
    if (running.isStale) return;
    const { topic, partition } = running;
    this.#uncommittedRecords += Math.max(0, next - Math.max(running.next, running.first));
    running.next = next;
    this.#resolved.set(partitionName(topic, partition), { topic, partition, next });
  }

  #pause(running: RunningBatch): () => void {
    this.#paused.pause(running);
    return () => this.#paused.resume(running);
  }

  async #heartbeat(): Promise<void> {
    this.#parts.consumer.stillWorking();
  }

  /**
   * Rejects during a rebalance, as in kafkajs, so that a long batch ends early. Not if the handler has resolved no offset,
   * because then the whole batch would be processed again.
   */
  async #heartbeatInBatch(running: RunningBatch): Promise<void> {
    await this.#heartbeat();
    if (!running.isRevoked || !this.isRunning || running.next < 0) return;
    throw toKafkaJSError(permanentBrokerError(ErrorCode.REBALANCE_IN_PROGRESS, `group ${this.#parts.groupId}`));
  }

  #isCommitDue(): boolean {
    const { autoCommitInterval, autoCommitThreshold } = this.#config;
    if (autoCommitInterval === null && autoCommitThreshold === null) return false;
    const waitedMs = this.#parts.clock.monotonicMs() - this.#committedMs;
    return (
      (typeof autoCommitInterval === 'number' && waitedMs >= autoCommitInterval) ||
      (typeof autoCommitThreshold === 'number' && this.#uncommittedRecords >= autoCommitThreshold)
    );
  }

  /** Resolved offsets that are not committed. */
  #uncommittedPositions(
    names: Iterable<string> = this.#resolved.keys(),
  ): (TopicPartition & { readonly next: Offset })[] {
    const found = [...names].map((name) => [name, this.#resolved.get(name)] as const);
    return found.flatMap(([name, each]) =>
      each === undefined || this.#committed.get(name) === each.next ? [] : [each],
    );
  }

  async #commit(names?: readonly string[], { isSeek = false } = {}): Promise<void> {
    const offsets = this.#uncommittedPositions(names);
    this.#uncommittedRecords = 0;
    this.#committedMs = this.#parts.clock.monotonicMs();
    if (offsets.length === 0) return;
    const { consumer, events, member } = this.#parts;
    await consumer.commit(offsets.map(({ topic, partition, next }) => ({ topic, partition, offset: next })));
    for (const { topic, partition, next } of offsets) {
      const name = partitionName(topic, partition);
      // The partition may have been lost meanwhile.
      if (this.#resolved.has(name)) this.#committed.set(name, next);
    }
    if (!isSeek) events.emit('consumer.commit_offsets', { ...member(), topics: toTopicOffsets(offsets) });
  }

  /**
   * Commits while the handler gets the next batch. Stored batches can be small, and a commit for each would take longer
   * than processing their messages.
   */
  #commitInBackground(): void {
    this.#mustCommitAgain = true;
    this.#backgroundCommit ??= this.#commitWhileNecessary();
  }

  async #commitWhileNecessary(): Promise<void> {
    while (this.#mustCommitAgain) {
      this.#mustCommitAgain = false;
      await this.#commitQuietly();
    }
    this.#backgroundCommit = undefined;
  }

  /** Logs a failure instead of throwing it, because the next commit includes these offsets. */
  async #commitQuietly(names?: readonly string[], options?: { isSeek: boolean }): Promise<void> {
    try {
      await this.#commit(names, options);
    } catch (error) {
      this.#parts.logger.warn(`Commit failed: ${toKafkaJSError(error).message}`, { groupId: this.#parts.groupId });
    }
  }
}

/** A program's mistake, such as a TypeError, ends the consumer at once, as in kafkajs. */
const PROGRAMMING_ERRORS = new Set(['RangeError', 'ReferenceError', 'SyntaxError', 'TypeError']);

function isWorthRetry(error: Error & { readonly retriable?: unknown }): boolean {
  return error.retriable !== false && !PROGRAMMING_ERRORS.has(error.name);
}

function crashOf(error: KafkaJSError): Crash {
  return { error, isFinal: !error.retriable };
}

/** Partitions are text, as in kafkajs, although its types say otherwise. */
function toTopicOffsets(
  positions: readonly (TopicPartition & { readonly next: Offset })[],
): OffsetsByTopicPartition['topics'] {
  const topics = groupByTopic(positions, ({ partition, next }) => {
    return { partition: String(partition) as unknown as number, offset: String(next) };
  });
  return topics.map(({ name: topic, partitions }) => ({ topic, partitions }));
}

function eventOf(batch: HandlerBatch): BatchEvent {
  const { topic, partition, highWatermark, messages } = batch;
  const lags = { offsetLag: batch.offsetLag(), offsetLagLow: batch.offsetLagLow() };
  const ends = { firstOffset: batch.firstOffset(), lastOffset: batch.lastOffset() };
  return { topic, partition, highWatermark, ...lags, batchSize: messages.length, ...ends };
}
