/**
 * The loop behind `run` and `runBatches`. Records that must stay in order, those of one partition or one key, form a
 * *key queue*. Each key queue runs one task at a time. A record counts as processed once its handler has
 * resolved or it has been written to the dead-letter topic, which gives at-least-once delivery.
 *
 * `kafkajs/batch-runner.ts` is the equivalent for KafkaJS applications. Here the consumer tracks and commits processed
 * records, whereas there the handler gets whole batches and resolves offsets itself.
 */

import { queueMicrotask, type Timer } from '../../common/base/clock.ts';
import { Sleeper } from '../../common/base/scheduling/waiting.ts';
import { PartitionError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type { ConsumerCore } from '../consumer/consumer-core.ts';
import type { ReceivedRecord } from '../consumer/delivery/received-record.ts';
import type { HandedOver } from '../consumer/delivery/record-delivery.ts';
import { BatchCopies } from '../consumer/handlers/batch-copies.ts';
import { BatchTask } from '../consumer/handlers/batch-task.ts';
import type { HandledRecord } from '../consumer/handlers/handled-records.ts';
import { HandlerCall } from '../consumer/handlers/handler-call.ts';
import { LeadLimit, type MeasuredKeyQueue } from '../consumer/handlers/lead-limit.ts';
import type { ErrorHandlingOptions, RunBatchesOptions, RunOptions } from '../consumer/handlers/run-options.ts';
import { RecordTask, type Task } from '../consumer/handlers/task.ts';
import { TaskProcessor } from '../consumer/handlers/task-processor.ts';
import { deadLetterOutputOf } from './dead-letter-topic.ts';

export type RecordHandler<K, V> = (record: ReceivedRecord<K, V>) => unknown;
/** Receives one or more consecutive records of a partition. */
export type BatchHandler<K, V> = (records: ReceivedRecord<K, V>[]) => unknown;

interface RunnerParts<K, V, Input> {
  readonly cluster: Cluster;
  readonly consumer: ConsumerCore<ReceivedRecord<K, V>>;
  readonly handler: (input: Input) => unknown;
}

type CreateTask<K, V, Input> = (first: HandedOver<ReceivedRecord<K, V>>) => Task<Input>;

export function runRecords<K, V>(
  parts: RunnerParts<K, V, ReceivedRecord<K, V>>,
  options: RunOptions<K, V>,
): Promise<void> {
  const copies = new BatchCopies();
  return new HandlerRunner(parts, options, (record) => new RecordTask(record, copies)).run();
}

export function runBatches<K, V>(
  parts: RunnerParts<K, V, ReceivedRecord<K, V>[]>,
  options: RunBatchesOptions<K, V>,
): Promise<void> {
  const settings = {
    clock: parts.cluster.dependencies.clock,
    consumer: parts.consumer,
    copies: new BatchCopies(),
    maxRecords: options.maxRecords ?? 500,
    maxWaitMs: options.maxWaitMs ?? 0,
  };
  return new HandlerRunner(parts, { ...options, order: 'partition' }, (first) => new BatchTask(first, settings)).run();
}

/** How many records of a partition may wait for an earlier one with their key. `LeadLimit` bounds their time. */
const WAITING_PER_HANDLER = 4;
const MAX_WAITING = 1000;

interface KeyQueue<Input> extends MeasuredKeyQueue {
  readonly id: unknown;
  readonly waiting: Task<Input>[];
}

class HandlerRunner<K, V, Input> {
  readonly #cluster: Cluster;
  readonly #consumer: ConsumerCore<ReceivedRecord<K, V>>;
  readonly #createTask: CreateTask<K, V, Input>;
  readonly #processor: TaskProcessor<Input>;
  readonly #concurrency: number;
  readonly #isByKey: boolean;
  readonly #keyQueues = new Map<unknown, KeyQueue<Input>>();
  /**
   * Key queues without a running task: they wait for a free handler or for their batch to fill, or their partition is
   * paused.
   */
  #idleKeyQueues: KeyQueue<Input>[] = [];
  #running = 0;
  readonly #sleeper = new Sleeper();
  /** Set while a batch waits for more records. */
  #fillTimer: Timer | undefined;
  #isLoopOver = false;
  /** The first error that ends the loop. */
  #failure: { readonly error: unknown } | undefined;
  readonly #leadLimit: LeadLimit | undefined;

  constructor(
    parts: RunnerParts<K, V, Input>,
    options: ErrorHandlingOptions<Input> & Pick<RunOptions, 'concurrency' | 'order'>,
    createTask: CreateTask<K, V, Input>,
  ) {
    this.#cluster = parts.cluster;
    this.#consumer = parts.consumer;
    this.#createTask = createTask;
    this.#concurrency = options.concurrency ?? 1;
    this.#isByKey = options.order === 'key';
    const isLoopEnding = (): boolean => this.#isLoopOver || this.#failure !== undefined;
    const onTransientFailure = this.#startKeyQueuesSoon;
    const deadLetterOutput = deadLetterOutputOf(parts, options);
    this.#processor = new TaskProcessor({ ...parts, isLoopEnding, onTransientFailure, deadLetterOutput }, options);
    if (this.#isByKey) this.#leadLimit = new LeadLimit(parts.consumer.handled);
  }

  async run(): Promise<void> {
    const concurrency = this.#concurrency;
    const { handled } = this.#consumer;
    const maxWaiting = this.#isByKey ? Math.min(MAX_WAITING, WAITING_PER_HANDLER * concurrency) : 0;
    const onIdle = (): void => {
      if (this.#fillTimer !== undefined) this.#startKeyQueuesSoon();
    };
    handled.onChange = () => {
      this.#processor.scheduler.wakeAll();
      this.#startKeyQueuesSoon();
    };
    const parallelism = concurrency === 1 ? 'none' : this.#isByKey ? 'keys' : 'partitions';
    this.#consumer.handlerInput.onLoopStarted(parallelism, (error) => this.#fail(error));
    handled.findCaller = () => this.#findCaller();
    try {
      for await (const next of this.#consumer.recordsForHandlers(
        maxWaiting,
        () => this.#failure !== undefined,
        onIdle,
      )) {
        this.#addToKeyQueue(next);
        this.#startKeyQueues();
        while (this.#running >= concurrency && !handled.isAbandoned) await this.#nextChange();
      }
    } catch (error) {
      // The program may seek past a PartitionError, so the records before it still run.
      if (!(error instanceof PartitionError)) this.#failure ??= { error };
      throw error;
    } finally {
      this.#isLoopOver = true;
      this.#startKeyQueues();
      while (this.#running > 0 && !handled.isAbandoned) await this.#nextChange();
      this.#consumer.handlerInput.onLoopEnded();
      this.#consumer.stillWorking();
      await this.#processor.close();
    }
    if (this.#failure === undefined) return;
    this.#consumer.onLoopFailed(this.#failure.error);
    throw this.#failure.error;
  }

  #fail(error: unknown): void {
    this.#failure ??= { error };
    this.#consumer.wakeLoop();
  }

  #findCaller(): HandledRecord | undefined {
    if (this.#consumer.commitsManually) return HandlerCall.find(this.#consumer)?.record;
    if (this.#concurrency > 1) return undefined;
    return [...this.#consumer.handled.active].find(({ state }) => state.phase === 'running');
  }

  #nextChange(): Promise<void> {
    return this.#sleeper.sleep(this.#cluster.dependencies.clock, undefined);
  }

  #addToKeyQueue(next: HandedOver<ReceivedRecord<K, V>>): void {
    const id = this.#keyQueueIdOf(next);
    const task = this.#createTask(next);
    const known = this.#keyQueues.get(id);
    if (known !== undefined) {
      known.waiting.push(task);
      this.#leadLimit?.check(known);
      return;
    }
    const queue = { id, waiting: [task], durationMs: undefined };
    this.#keyQueues.set(id, queue);
    this.#idleKeyQueues.push(queue);
  }

  #keyQueueIdOf({ record, handled }: HandedOver<ReceivedRecord<K, V>>): unknown {
    if (!this.#isByKey) return handled.delivered.assigned;
    const { topic, partition, rawKey } = record;
    return rawKey === null ? handled : `${topic} ${partition} ${rawKey.toString('latin1')}`;
  }

  /** For changes that a handler may cause, so that others start only after it has returned. */
  readonly #startKeyQueuesSoon = (): void => queueMicrotask(() => this.#startKeyQueues());

  #startKeyQueues(): void {
    this.#fillTimer?.cancel();
    this.#fillTimer = undefined;
    this.#idleKeyQueues = this.#idleKeyQueues.filter((queue) => !this.#advance(queue));
    this.#sleeper.wake();
  }

  /** Returns false if the key queue has to wait. */
  #advance(queue: KeyQueue<Input>): boolean {
    const { handled, closing } = this.#consumer;
    while (queue.waiting.length > 0) {
      const task = queue.waiting[0]!;
      const decision = handled.decide(task.handled, this.#failure !== undefined || closing.aborted);
      if (decision === 'start' && this.#running < this.#concurrency) {
        if (!this.#isFilled(task)) return false;
        void this.#runTask(queue, this.#takeFrom(queue));
        return true;
      }
      // A rebalance must not wait for a handler that only the end of an outage would free.
      if (decision === 'start' && !(task.handled.isRevoked && this.#isBlockedByOutage())) return false;
      if (decision === 'wait' && !this.#isLoopOver) return false;
      handled.giveUp(this.#takeFrom(queue).handled);
    }
    this.#keyQueues.delete(queue.id);
    return true;
  }

  #isFilled(task: Task<Input>): boolean {
    const waitMs = task.fill();
    if (waitMs <= 0 || this.#isLoopOver) return true;
    // Key queues are in the order of their deadlines.
    this.#fillTimer ??= this.#cluster.dependencies.clock.after(Math.ceil(waitMs), () => this.#startKeyQueues());
    return false;
  }

  /** Whether every handler is retrying a transient failure of a partition that stays with this consumer. */
  #isBlockedByOutage(): boolean {
    for (const { state, isRevoked } of this.#consumer.handled.active)
      if (state.phase !== 'waiting' && (state.retryingSinceMs === undefined || isRevoked)) return false;
    return this.#processor.scheduler.hasWaiting;
  }

  #takeFrom(queue: KeyQueue<Input>): Task<Input> {
    const next = queue.waiting.shift()!;
    this.#leadLimit?.check(queue);
    return next;
  }

  async #runTask(queue: KeyQueue<Input>, task: Task<Input>): Promise<void> {
    const { handled } = task;
    const consumer = this.#consumer;
    const { clock } = this.#cluster.dependencies;
    this.#running++;
    consumer.handled.start(handled, clock.monotonicMs());
    try {
      const outcome = await this.#processor.process(task);
      if (outcome === 'finished') {
        this.#leadLimit?.onFinished(queue, clock.monotonicMs() - (handled.state.busySinceMs ?? handled.state.calledMs));
        consumer.interruptedRetries.onProcessed();
        consumer.handled.finish(handled);
      } else if (outcome === 'paused') {
        consumer.handled.putBack(handled);
        queue.waiting.unshift(task);
      } else {
        consumer.interruptedRetries.onGivenUp(handled, clock.monotonicMs());
        consumer.handled.giveUp(handled);
      }
    } catch (error) {
      consumer.handled.giveUp(handled);
      this.#fail(error);
    }
    // The next record of the key queue starts without passing through the consumer's loop.
    if (queue.waiting.length > 0 && consumer.budget.isSpent()) await consumer.budget.yield();
    this.#running--;
    if (queue.waiting.length > 0) this.#idleKeyQueues.push(queue);
    else this.#keyQueues.delete(queue.id);
    this.#startKeyQueues();
  }
}
