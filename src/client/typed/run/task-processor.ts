import { AsyncLocalStorage } from 'node:async_hooks';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { type Backoff, backoffMs } from '../../../common/base/scheduling/waiting.ts';
import { shown } from '../../base/arguments.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { ConsumerCore } from '../../consumer/consumer-core.ts';
import type { HandledRecord } from '../../consumer/handled-records.ts';
import { DeadLetterWriter } from './dead-letter-writer.ts';
import { FailureReporter } from './failure-reporter.ts';
import { RetryScheduler } from './retry-scheduler.ts';
import type { ErrorHandlingOptions, ErrorKind } from './run-options.ts';
import type { Task } from './task.ts';

/** `givenUp`: the next loop or the next owner of the partition has to process the task. `paused`: it waits for `resume`. */
type Outcome = 'finished' | 'givenUp' | 'paused';

/** How long a transient failure may hold up a rebalance or `close` to avoid duplicates. One that lasts longer is an outage. */
const BRIEF_FAILURE_MS = 2000;

export interface ProcessorParts<Input> {
  readonly cluster: Cluster;
  readonly consumer: Pick<
    ConsumerCore,
    'handled' | 'budget' | 'closing' | 'failure' | 'rebalanceRetriesMs' | 'commitsManually' | 'reads'
  >;
  readonly handler: (input: Input) => unknown;
  /** Whether the loop takes no more records. */
  readonly isLoopEnding: () => boolean;
  readonly onTransientFailure: () => void;
}

/**
 * Calls the handler until a task is done, like Spring Kafka's `DefaultErrorHandler`. A record is dead-lettered only after it
 * has failed on its own, with a permanent error or with more than `retries` unclassified ones.
 */
export class TaskProcessor<Input> {
  readonly scheduler: RetryScheduler;
  /** Identifies the handler that calls `commit`. AsyncLocalStorage slows down all promises, so only manual commits use it. */
  readonly caller: AsyncLocalStorage<HandledRecord> | undefined;
  readonly #parts: ProcessorParts<Input>;
  readonly #retries: number;
  readonly #backoff: Backoff;
  readonly #classifyError: ErrorHandlingOptions<Input>['classifyError'];
  readonly #deadLetters: DeadLetterWriter | undefined;
  readonly #reporter: FailureReporter<Input>;

  constructor(parts: ProcessorParts<Input>, options: ErrorHandlingOptions<Input>) {
    const { cluster, consumer } = parts;
    const { retries = 5, retryBackoffMs: firstMs = 200, retryBackoffMaxMs: maxMs = 10_000, deadLetterTopic } = options;
    this.#parts = parts;
    this.#retries = retries;
    this.#backoff = { firstMs, maxMs };
    this.#classifyError = options.classifyError;
    if (deadLetterTopic !== undefined)
      this.#deadLetters = new DeadLetterWriter(cluster, deadLetterTopic, (topic) => consumer.reads(topic));
    this.#reporter = new FailureReporter(cluster, options.onError ?? undefined);
    this.scheduler = new RetryScheduler(cluster.dependencies.clock, maxMs);
    if (consumer.commitsManually) this.caller = new AsyncLocalStorage();
  }

  /** Rejects if a record has failed permanently and cannot be dead-lettered. */
  async process(task: Task<Input>): Promise<Outcome> {
    const { handler } = this.#parts;
    const { handled } = task;
    for (handled.calledMs = handled.startedMs; ; handled.calledMs = this.#nowMs()) {
      const input = task.input();
      try {
        await (this.caller === undefined ? handler(input) : this.caller.run(handled, handler, input));
      } catch (error) {
        const outcome = await this.#onFailure(task, input, error);
        if (outcome === undefined) continue;
        return outcome;
      }
      if (this.scheduler.onSuccess()) this.#reporter.onRecovered(handled);
      const outcome = task.advance() ? await this.#beforeNextRange(task) : 'finished';
      if (outcome !== undefined) return outcome;
    }
  }

  async close(): Promise<void> {
    this.caller?.disable();
    await this.#deadLetters?.close(this.#parts.consumer.handled.isAbandoned ? { timeoutMs: 0 } : {});
  }

  #nowMs(): number {
    return this.#parts.cluster.dependencies.clock.monotonicMs();
  }

  #isStopping(): boolean {
    const { consumer, isLoopEnding } = this.#parts;
    return consumer.closing.aborted || consumer.failure !== undefined || isLoopEnding();
  }

  /** Resolves with undefined when the handler is to be called again. */
  async #onFailure(task: Task<Input>, input: Input, error: unknown): Promise<Outcome | undefined> {
    const { consumer } = this.#parts;
    const { handled } = task;
    handled.calledMs = undefined;
    handled.failure = { error };
    handled.failures++;
    void this.#reporter.onFailure(error, input, handled);
    if (consumer.handled.isAbandoned) return 'givenUp';
    const kind = this.#kindOf(error);
    if (kind === 'transient') return this.#retryTransient(handled);
    handled.transientSinceMs = undefined;
    if (kind === undefined && !task.isBisecting && ++task.countedFailures <= this.#retries)
      return this.#retryCounted(handled);
    if (task.split()) return this.#beforeNextRange(task);
    if (this.#deadLetters === undefined) throw error;
    await this.#deadLetters.write(task.original(), error);
    consumer.handled.onDeadLetter(handled);
    this.#reporter.onDeadLetter(error, handled, this.#deadLetters.topic);
    return task.advance() ? this.#beforeNextRange(task) : 'finished';
  }

  #kindOf(error: unknown): ErrorKind | undefined {
    // A record that cannot be deserialized would fail again on every retry.
    if (error instanceof SluiceError && error.code === 'DESERIALIZATION_FAILED') return 'permanent';
    let kind: unknown;
    try {
      kind = this.#classifyError?.(error) ?? undefined;
    } catch (own) {
      throw brokenClassifier(`threw "${messageOf(own)}"`, error, own);
    }
    if (kind === 'permanent' || kind === 'transient') return kind;
    if (kind !== undefined)
      throw brokenClassifier(`returned ${kind instanceof Promise ? 'a promise' : shown(kind)}`, error, error);
    return this.#retries === Infinity ? 'transient' : undefined;
  }

  /** Each part of a split batch starts like a new task. */
  async #beforeNextRange(task: Task<Input>): Promise<Outcome | undefined> {
    const { consumer } = this.#parts;
    const { handled } = task;
    task.countedFailures = handled.failures = 0;
    handled.calledMs = handled.failure = handled.transientSinceMs = undefined;
    handled.startedMs = this.#nowMs();
    if (consumer.budget.isSpent()) await consumer.budget.yield();
    const decision = consumer.handled.decide(handled, this.#isStopping());
    return decision === 'start' ? undefined : decision === 'wait' ? 'paused' : 'givenUp';
  }

  /** `close` and a rebalance leave the retry to the next owner, unless later records would then run twice and there is still time. */
  async #retryCounted(record: HandledRecord): Promise<Outcome | undefined> {
    const { closing, handled, rebalanceRetriesMs } = this.#parts.consumer;
    const { assigned } = record.window;
    const retryAtMs = this.#retryAtMs(record);
    const wasSought = isSought(record);
    const mayRetry = (): boolean =>
      (!closing.aborted && !record.isRevoked) ||
      (handled.holdsBackCommit(record) && retryAtMs <= assigned.revokedAtMs + rebalanceRetriesMs);
    if (!(await this.scheduler.wait(retryAtMs, false, mayRetry))) return 'givenUp';
    // A seek during the backoff ends the retries. A seek by the failing handler itself does not, or its retries would
    // never be exhausted.
    if (!wasSought && isSought(record)) return 'givenUp';
    return assigned.paused ? 'paused' : undefined;
  }

  /** These retries never run out, so they yield to everything that waits for the record. */
  async #retryTransient(record: HandledRecord): Promise<Outcome | undefined> {
    const { consumer, onTransientFailure } = this.#parts;
    const failingSinceMs = this.scheduler.onTransientFailure(record.startedMs!);
    record.transientSinceMs ??= failingSinceMs;
    onTransientFailure();
    const retryAtMs = this.#retryAtMs(record);
    const briefUntilMs = record.transientSinceMs + BRIEF_FAILURE_MS;
    // A handler that seeks back before it throws still has to back off.
    const wasSought = isSought(record);
    const mayRetry = (): boolean =>
      this.#isStopping() || record.isRevoked
        ? consumer.handled.holdsBackCommit(record) && Math.max(retryAtMs, this.#nowMs()) <= briefUntilMs
        : wasSought || !isSought(record);
    const wasLeaving = this.#isStopping() || record.isRevoked;
    const isDue = await this.scheduler.wait(retryAtMs, true, mayRetry);
    // If the outage ended during the backoff, one immediate attempt saves later records from running twice.
    const getsLastAttempt = !wasLeaving && this.scheduler.hasRecovered && consumer.handled.holdsBackCommit(record);
    if ((isDue || getsLastAttempt) && !isSought(record)) return record.window.assigned.paused ? 'paused' : undefined;
    if (consumer.failure !== undefined) throw consumer.failure;
    return 'givenUp';
  }

  #retryAtMs({ failures }: HandledRecord): number {
    return this.#nowMs() + backoffMs(this.#backoff, failures, this.#parts.cluster.dependencies.random);
  }
}

function isSought({ window }: HandledRecord): boolean {
  return window.assigned.position !== window.position;
}

/** Guessing the kind could dead-letter good records, so the loop ends instead. */
function brokenClassifier(what: string, error: unknown, cause: unknown): SluiceError {
  return new SluiceError('INVALID_OPTION', `classifyError ${what} for the handler's error: ${messageOf(error)}`, {
    cause,
    remedy: "Return 'permanent', 'transient' or undefined for every error. The next run starts with the failed record.",
  });
}
