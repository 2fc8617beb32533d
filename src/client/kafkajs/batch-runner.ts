/**
 * The loop behind KafkaJS's `consumer.run`. It passes batches to the handler, for several partitions concurrently, and
 * retries when the handler fails.
 *
 * It stores no offsets, and instead reports what the handler resolves to the consumer's `HandledRecords`. As in
 * KafkaJS, anything unresolved when a batch ends is fetched again, whether after a failure, a pause or an early return.
 */

import type { Clock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { backoffMs, Sleeper, withTimeout } from '../../common/base/scheduling/waiting.ts';
import { type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { permanentBrokerError } from '../base/errors.ts';
import { sanitizeError } from '../base/sanitize-error.ts';
import { publishHandlerFailure } from '../base/test-channels.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { AssignedPartition } from '../consumer/assignment/assigned-partition.ts';
import type { ConsumerCore } from '../consumer/consumer-core.ts';
import type { HandledRecord } from '../consumer/handlers/handled-records.ts';
import type { BatchEvent, ConsumerEventPayloads } from './consumer-event-payloads.ts';
import { type HandlerBatch, needsRegisteredCodec, toHandlerBatch, withRegisteredCodecs } from './handler-batch.ts';
import { toOffsetList } from './kafkajs-arguments.ts';
import { KafkaJSError, KafkaJSNonRetriableError, KafkaJSNumberOfRetriesExceeded } from './kafkajs-errors.ts';
import type { Instrumentation } from './kafkajs-events.ts';
import type { Logger } from './kafkajs-logger.ts';
import type { ConsumerRunConfig } from './kafkajs-types.ts';
import { asError, isOn, limitOr } from './loose-values.ts';
import type { OffsetCommitter } from './offset-committer.ts';
import { backoffOf, hasRetriableCause, isRetriable, type ResolvedRetry } from './retry-options.ts';
import { SharedHeartbeats } from './shared-heartbeats.ts';
import { toKafkaJSError, withKafkaJSErrors } from './to-kafkajs-error.ts';

/**
 * Unlike in KafkaJS, commits are retried. These limits keep a long series of retries from delaying `disconnect` or
 * `CRASH`.
 */
const LAST_COMMIT_TIMEOUT_MS = 30_000;
const OUTAGE_COMMIT_TIMEOUT_MS = 1000;

export interface RunnerParts {
  readonly consumer: ConsumerCore;
  readonly groupId: string;
  readonly cluster: Cluster;
  readonly committer: OffsetCommitter;
  readonly logger: Logger;
  readonly events: Instrumentation<ConsumerEventPayloads>;
  readonly retry: ResolvedRetry;
  /** Returns a function that resumes the partition. */
  pause(topicPartition: TopicPartition): () => void;
}

/** Why the loop ended without `stop`. A restart does not help if the crash is final. */
export interface Crash {
  readonly error: Error;
  readonly isFinal: boolean;
  readonly isOutage?: boolean;
}

/** A batch that the handler is processing, or that waits for its retry. */
interface RunningBatch {
  readonly handled: HandledRecord;
  readonly assigned: AssignedPartition;
  /** The program has called `seek`. What the handler resolves from now on does not count. */
  isSought: boolean;
  /** Used for the retry backoff. */
  readonly sleeper: Sleeper;
  done?: Promise<void>;
}

export class BatchRunner {
  readonly heartbeats: SharedHeartbeats;
  readonly #config: ConsumerRunConfig;
  readonly #concurrency: number;
  readonly #parts: RunnerParts;
  readonly #clock: Clock;
  readonly #running = new Map<AssignedPartition, RunningBatch>();
  /** How many batches of a partition have failed in a row. */
  readonly #failures = new WeakMap<AssignedPartition, number>();
  /** The loop waits here for a free handler. */
  readonly #sleeper = new Sleeper();
  #busyHandlers = 0;
  #isStopped = false;
  #stopping: Promise<void> | undefined;
  #crash: Crash | undefined;

  constructor(config: ConsumerRunConfig, parts: RunnerParts) {
    this.#config = {
      // As in kafkajs, `eachMessage` has precedence.
      eachMessage: config.eachMessage || undefined,
      eachBatch: config.eachMessage ? undefined : config.eachBatch || undefined,
      eachBatchAutoResolve: isOn(config.eachBatchAutoResolve),
    };
    this.#concurrency = Math.max(1, limitOr(config.partitionsConsumedConcurrently, 1));
    this.#parts = parts;
    this.#clock = parts.cluster.dependencies.clock;
    this.heartbeats = new SharedHeartbeats(parts.cluster, parts.consumer, this.#concurrency);
  }

  /** Runs until `stop`, or until it crashes. */
  async run(): Promise<Crash | undefined> {
    const { consumer } = this.#parts;
    consumer.handled.onChange = () => this.#endNeedlessPauses();
    try {
      for await (const handled of consumer.batchesForHandlers(() => this.#isOver())) {
        const { assigned } = handled.window;
        const running: RunningBatch = { handled, assigned, isSought: false, sleeper: new Sleeper() };
        this.#running.set(assigned, running);
        // Deferred so that `done` is already set if the handler calls `stop`.
        running.done = Promise.resolve().then(() => this.#process(running));
        this.#busyHandlers++;
        while (this.#busyHandlers >= this.#concurrency) await this.#sleeper.sleep(this.#clock, undefined);
      }
    } catch (error) {
      // A custom partition assigner failed: report the assigner's error, as kafkajs does.
      const isAssignerError =
        error instanceof SluiceError && error.code === 'UNEXPECTED' && error.cause instanceof Error;
      const crash = isAssignerError ? { error: error.cause as Error, isFinal: true } : crashOf(toKafkaJSError(error));
      if (this.isRunning) this.crash(crash);
    }
    await this.whenIdle();
    return this.isRunning ? this.#crash : undefined;
  }

  /** Passes no further message to the handler. Resolves when the running handlers are done and their offsets are committed. */
  stop(): Promise<void> {
    this.#stopping ??= this.#stop();
    return this.#stopping;
  }

  async #stop(): Promise<void> {
    this.#isStopped = true;
    this.#endNeedlessPauses();
    await this.whenIdle();
    const { committer } = this.#parts;

    await withTimeout(
      this.#clock,
      this.#commitTimeoutMs(),
      committer.autoCommitLast({ isShutdown: this.#crash === undefined }),
    );
  }

  #commitTimeoutMs(): number {
    return this.#crash?.isOutage ? OUTAGE_COMMIT_TIMEOUT_MS : LAST_COMMIT_TIMEOUT_MS;
  }

  get isRunning(): boolean {
    return !this.#isStopped;
  }

  get isIdle(): boolean {
    return this.#running.size === 0;
  }

  async whenIdle(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ done }) => done));
  }

  /** The handler gets no further message of the running batch. */
  onSeek(topicPartition: TopicPartition): void {
    const assigned = this.#parts.consumer.partitions.get(topicPartition);
    const running = assigned && this.#running.get(assigned);
    if (running !== undefined) running.isSought = true;
  }

  /** Whether no further batch starts. */
  #isOver(): boolean {
    return this.#isStopped || this.#crash !== undefined;
  }

  /** Ends `run` when the running handlers have returned. */
  crash(crash: Crash): void {
    this.#crash ??= crash;
    this.#endNeedlessPauses();
    this.#parts.consumer.wakeLoop();
  }

  #endNeedlessPauses(): void {
    for (const { handled, sleeper } of this.#running.values()) if (this.#isOver() || handled.isRevoked) sleeper.wake();
  }

  /** Never rejects. */
  async #process(running: RunningBatch): Promise<void> {
    const { consumer } = this.#parts;
    const { handled, assigned } = running;
    consumer.handled.start(handled, this.#clock.monotonicMs());
    const pauseMs = await this.#attempt(running).catch((error: unknown) => this.#onFailure(running, error));
    handled.state.onReturned();
    // Other partitions continue while this one waits for its retry.
    this.#busyHandlers--;
    this.#sleeper.wake();
    if (pauseMs !== undefined && !this.#isOver() && !handled.isRevoked)
      await running.sleeper.sleep(this.#clock, pauseMs);
    // Failures while paused do not count, because a crash would cancel the pause that the application is using to wait
    // out the problem.
    if (pauseMs === undefined || assigned.paused) this.#failures.delete(assigned);
    this.#running.delete(assigned);
    this.heartbeats.onBatchEnded(handled);
    consumer.stillWorking();
    consumer.handled.endBatch(handled);
  }

  async #attempt(running: RunningBatch): Promise<undefined> {
    const { batch } = running.handled;
    const plain = needsRegisteredCodec(batch) ? await withKafkaJSErrors(withRegisteredCodecs(batch)) : batch;
    if (this.#mayGoOn(running)) await this.#handle(toHandlerBatch(plain), running);
  }

  /** Whether the handler may get a further message of this batch. */
  #mayGoOn({ handled, isSought }: RunningBatch): boolean {
    if (this.#crash?.isOutage) return false;
    return !isSought && this.#parts.consumer.handled.decide(handled, this.#isStopped) === 'start';
  }

  /** Returns the retry backoff, or undefined if this consumer will not retry. */
  #onFailure({ handled, assigned }: RunningBatch, thrown: unknown): number | undefined {
    if (this.#isStopped || handled.isRevoked) return undefined;
    const { cluster, retry } = this.#parts;
    const failure = asError(thrown);
    const failures = (this.#failures.get(assigned) ?? 0) + 1;
    this.#failures.set(assigned, failures);
    if (!isRetriable(failure)) {
      const error = new KafkaJSNonRetriableError(failure, { cause: failure.cause ?? failure });
      this.crash({ error, isFinal: !hasRetriableCause(failure) });
      return undefined;
    }
    const retryTime = backoffMs(backoffOf(retry), failures, cluster.dependencies.random);
    if (failures <= retry.retries) return retryTime;
    const error = new KafkaJSNumberOfRetriesExceeded(failure, { retryCount: retry.retries, retryTime });
    this.crash({ error, isFinal: false });
    return undefined;
  }

  async #handle(batch: HandlerBatch, running: RunningBatch): Promise<void> {
    const { committer, events } = this.#parts;
    const startedMs = this.#clock.monotonicMs();
    const about = eventOf(batch);
    events.emit('consumer.start_batch_process', about);
    try {
      // A batch of transaction markers and aborted records has events, but no handler sees it.
      if (batch.isEmpty()) this.#resolve(running, batch.next);
      else if (this.#config.eachBatch !== undefined) await this.#eachBatch(batch, running);
      else await this.#eachMessage(batch, running);
    } catch (error) {
      const handler = this.#config.eachBatch === undefined ? 'eachMessage' : 'eachBatch';
      const { topic, partition } = running.assigned;
      const { processed } = running.assigned.progress;
      const offset =
        handler === 'eachBatch'
          ? batch.firstOffset()
          : batch.messages.find((message) => Number(message.offset) >= processed)?.offset;
      publishHandlerFailure(
        this.#parts.cluster,
        `offset ${offset ?? processed} of ${partitionName(topic, partition)}`,
        error,
      );
      if (!(error instanceof KafkaJSError)) {
        const shown = sanitizeError(error);
        const stack = shown instanceof Error ? shown.stack : undefined;
        this.#parts.logger.error(`Error when calling ${handler}`, { topic, partition, offset, stack, error: shown });
      }
      await withTimeout(this.#clock, this.#commitTimeoutMs(), committer.autoCommit());
      throw error;
    }
    events.emit('consumer.end_batch_process', {
      ...about,
      duration: Math.round(this.#clock.monotonicMs() - startedMs),
    });
    if (!isStale(running)) committer.autoCommitInBackground();
  }

  async #eachMessage(batch: HandlerBatch, running: RunningBatch): Promise<void> {
    const { committer, consumer } = this.#parts;
    const { topic, partition, messages } = batch;
    const heartbeat = () => this.#heartbeat(running, { hasResolved: false });
    const pause = () => this.#parts.pause({ topic, partition });
    const last = messages.at(-1);
    for (const message of messages) {
      if (consumer.budget.isSpent(running.handled.state.calledMs)) await consumer.budget.yield();
      if (!this.#mayGoOn(running)) return;
      // The handler may change the message.
      const next = message === last ? batch.next : Number(message.offset) + 1;
      await this.#config.eachMessage?.({ topic, partition, message, heartbeat, pause });
      this.#resolve(running, next);
      if (committer.isAutomatic && committer.isDue) await committer.autoCommit();
      running.handled.state.onHeartbeat(this.#clock.monotonicMs());
    }
  }

  async #eachBatch(batch: HandlerBatch, running: RunningBatch): Promise<void> {
    const { committer } = this.#parts;
    const { assigned, handled } = running;
    const last = batch.messages.at(-1)?.offset;
    let hasSeenStop = false;
    await this.#config.eachBatch!({
      batch,
      // Transaction markers after the last message are resolved with it, because no handler sees them.
      resolveOffset: (offset) => this.#resolve(running, String(offset) === last ? batch.next : Number(offset) + 1),
      heartbeat: () => this.#heartbeat(running, { hasResolved: assigned.progress.processed > handled.offset }),
      pause: () => this.#parts.pause(assigned),
      commitOffsetsIfNecessary: async (offsets) => {
        if (offsets?.topics) await withKafkaJSErrors(committer.commit(toOffsetList(offsets), offsets.topics));
        else if (offsets || committer.isDue) await withKafkaJSErrors(committer.commitResolved());
      },
      uncommittedOffsets: () => committer.uncommittedOffsets(),
      isRunning: () => {
        hasSeenStop ||= !this.isRunning;
        return this.isRunning;
      },
      isStale: () => isStale(running),
    });
    // The handler may have ended early because the consumer stops.
    if (this.#config.eachBatchAutoResolve && !hasSeenStop) this.#resolve(running, batch.next);
  }

  /** A program may resolve an offset after its handler has returned. That only moves the partition forward. */
  #resolve(running: RunningBatch, next: Offset): void {
    const { consumer, committer } = this.#parts;
    const { assigned } = running;
    const current = this.#running.get(assigned);
    if (isStale(running) || Number.isNaN(next) || next < 0) return;
    if (current !== running && (next <= assigned.progress.processed || assigned.isRevoked)) return;
    committer.onResolved(assigned, next - assigned.progress.processed);
    if (current === undefined) consumer.seek(assigned, next, { inReadLog: true });
    else consumer.handled.resolve(current.handled, next);
  }

  /**
   * Signals that the handler is still alive. As in KafkaJS, it throws during a rebalance so that a long call ends
   * early. A call that has resolved nothing would have to be redone, so it may continue until the member is at risk of
   * being removed.
   */
  async #heartbeat(
    { handled, assigned }: RunningBatch,
    { hasResolved }: { readonly hasResolved: boolean },
  ): Promise<void> {
    const { budget } = this.#parts.consumer;
    if (budget.isSpent()) await budget.yield();
    if (handled.state.phase !== 'running') return;
    if (assigned.isLost) throw this.#groupError(ErrorCode.UNKNOWN_MEMBER_ID);
    handled.state.onHeartbeat(this.#clock.monotonicMs());
    if (!assigned.isRevoked) return;
    const isLate = handled.state.calledMs - assigned.revokedAtMs >= this.#parts.consumer.rebalanceRetriesMs;
    if (isLate || (hasResolved && this.isRunning)) throw this.#groupError(ErrorCode.REBALANCE_IN_PROGRESS);
  }

  #groupError(code: ErrorCode): KafkaJSError {
    return toKafkaJSError(permanentBrokerError(code, `group ${this.#parts.groupId}`));
  }
}

function isStale({ isSought, assigned }: RunningBatch): boolean {
  return isSought || assigned.isLost;
}

function crashOf(error: KafkaJSError): Crash {
  return { error, isFinal: !error.retriable };
}

function eventOf(batch: HandlerBatch): BatchEvent {
  const { topic, partition, highWatermark, messages } = batch;
  const lags = { offsetLag: batch.offsetLag(), offsetLagLow: batch.offsetLagLow() };
  const ends = { firstOffset: batch.firstOffset(), lastOffset: batch.lastOffset() };
  return { topic, partition, highWatermark, ...lags, batchSize: messages.length, ...ends };
}
