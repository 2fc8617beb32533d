import { SluiceError } from '../../../common/base/errors.ts';
import { type Backoff, backoffMs } from '../../../common/base/scheduling/waiting.ts';
import { shown } from '../../base/arguments.ts';
import { describeError, errorChain } from '../../base/describe-error.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { ConsumerCore } from '../consumer-core.ts';
import { callingHandler, handlerContext } from './calling-handler.ts';
import { type DeadLetterOutput, DeadLetterWriter } from './dead-letter-writer.ts';
import {
  type Circumstances,
  decideAfterFailure,
  type FailedCall,
  type FailureAction,
  type FailurePolicy,
  keepsWaiting,
  type PendingRetry,
  retriesAfterWait,
} from './failure-policy.ts';
import { FailureReporter } from './failure-reporter.ts';
import type { HandledRecord } from './handled-records.ts';
import { HandlerCall } from './handler-call.ts';
import { RetryScheduler } from './retry-scheduler.ts';
import type { ErrorHandlingOptions } from './run-options.ts';
import type { Task } from './task.ts';
import { UnsafeTransactionError } from './unsafe-transaction-error.ts';

/** `givenUp`: the next loop or the next owner of the partition has to process the task. `paused`: it waits for `resume`. */
type Outcome = 'finished' | 'givenUp' | 'paused';

/** How long a transient failure may hold up a rebalance or `close` to avoid duplicates. One that lasts longer is an outage. */
const BRIEF_FAILURE_MS = 2000;

export interface ProcessorParts<Input> {
  readonly cluster: Cluster;
  readonly consumer: ConsumerCore<unknown>;
  readonly handler: (input: Input) => unknown;
  /** Whether the loop takes no more records. */
  readonly isLoopEnding: () => boolean;
  readonly onTransientFailure: () => void;
  readonly deadLetterOutput: DeadLetterOutput;
}

/** Calls the handler until a task is done, and carries out what `decideAfterFailure` decides. */
export class TaskProcessor<Input> {
  readonly scheduler: RetryScheduler;
  readonly #parts: ProcessorParts<Input>;
  readonly #policy: FailurePolicy;
  /** Whether commits need to know their handler. That slows down all promises, so only manual commits do. */
  readonly #tracksCalls: boolean;
  /** The call of another consumer's handler that has started this loop. */
  readonly #outer = callingHandler();
  readonly #backoff: Backoff;
  readonly #classifyError: ErrorHandlingOptions<Input>['classifyError'];
  readonly #deadLetters: DeadLetterWriter | undefined;
  readonly #reporter: FailureReporter<Input>;

  constructor(parts: ProcessorParts<Input>, options: ErrorHandlingOptions<Input>) {
    const { cluster, consumer } = parts;
    const { retries = 5, retryBackoffMs: firstMs = 200, retryBackoffMaxMs: maxMs = 10_000, deadLetterTopic } = options;
    this.#parts = parts;
    this.#policy = { retries, hasDeadLetterTopic: deadLetterTopic !== undefined };
    this.#backoff = { firstMs, maxMs };
    this.#classifyError = options.classifyError;
    if (deadLetterTopic !== undefined)
      this.#deadLetters = new DeadLetterWriter(parts.deadLetterOutput, deadLetterTopic, consumer);
    this.#reporter = new FailureReporter(cluster, options.onError ?? undefined);
    this.scheduler = new RetryScheduler(cluster.dependencies.clock, maxMs);
    this.#tracksCalls = consumer.commitsManually;
    if (this.#tracksCalls) handlerContext().retain();
  }

  /** Rejects if a record has failed permanently and cannot be dead-lettered. */
  async process(task: Task<Input>): Promise<Outcome> {
    const { handler, consumer } = this.#parts;
    const { handled } = task;
    const redelivery = this.#tracksCalls ? consumer.handlerInput.redeliveryOf(handled) : undefined;
    if (redelivery?.hasBoundaryAfter(handled.offset)) task.splitAt(redelivery.boundaries);
    for (; ; handled.state.callAgain(this.#nowMs())) {
      if (redelivery?.isDeadLetter(handled.delivered) && task.inputKind === 'record') {
        handled.state.onReturned();
        const outcome = await this.#passDeadLetter(task);
        if (outcome === undefined) continue;
        return outcome;
      }
      const input = task.input();
      const call = this.#tracksCalls ? new HandlerCall(handled, consumer, this.#outer) : undefined;
      try {
        await (call === undefined ? handler(input) : call.run(handler, input));
      } catch (error) {
        handled.state.onFailed(error, redelivery?.takeFailures(handled.delivered));
        // `onError` is not told of an error that the handler has caught.
        if (!call?.hasCaughtAbort) void this.#reporter.onFailure(error, input, handled);
        const outcome = await this.#onFailure(task, error, call);
        if (outcome === undefined) continue;
        return outcome;
      }
      handled.state.onReturned();
      if (this.scheduler.onSuccess()) this.#reporter.onRecovered(handled);
      const outcome = task.advance() ? await this.#beforeNextRange(task) : 'finished';
      if (outcome !== undefined) return outcome;
    }
  }

  async close(): Promise<void> {
    if (this.#tracksCalls) handlerContext().release();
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
  async #onFailure(task: Task<Input>, thrown: unknown, call: HandlerCall | undefined): Promise<Outcome | undefined> {
    const { handled } = task;
    const { handlerInput, failedWrites } = this.#parts.consumer;
    if (this.#parts.consumer.handled.isAbandoned) return 'givenUp';
    // Nothing is committed anymore, so the next run would repeat the output of each retry, and each dead letter.
    if (failedWrites.failure !== undefined) throw failedWrites.failure;
    const { kind, error } = this.#classify(thrown, call);
    const failed: FailedCall = {
      kind,
      input: task.inputKind,
      usedRetries: handled.state.failures.counted,
      isRedelivered: call?.isRedelivered ?? false,
      committed: call?.hasCommitted ? (task.isBatch ? 'batch' : 'record') : undefined,
      culprit: errorChain(error).some(isProducerMisuse) ? 'producer' : (call?.culprit ?? 'input'),
    };
    const action = decideAfterFailure(failed, this.#policy);
    if (action === 'wait' || action === 'giveUp') this.#onTransientFailure(handled);
    else handled.state.markCounted();
    if (action === 'split') task.split();
    if (call !== undefined && !call.hasCommitted) {
      handlerInput.drop(handled);
      const redelivery = handlerInput.redeliveryOf(handled);
      redelivery.addBoundaries(task.boundaries());
      if (action === 'retry' || action === 'wait' || action === 'giveUp')
        redelivery.keepFailures(handled.offset, handled.state.failures);
      const needsRedelivery = call.hasFailedTransaction && handlerInput.coversEarlierCalls(handled);
      if (needsRedelivery && action !== 'stop' && action !== 'giveUp') return this.#redeliver(task, action, error);
      if (action === 'retry' || action === 'wait') handlerInput.onRetry(handled, error);
    }
    switch (action) {
      case 'retry':
      case 'wait':
        return this.#backOff(handled, action === 'retry' ? 'counted' : 'transient');
      case 'giveUp':
        await this.#backOff(handled, 'transient');
        return 'givenUp';
      case 'split':
        return this.#beforeNextRange(task);
      case 'deadLetter':
        await (call?.hasCommitted ? this.#deadLetterCommitted(task, error) : this.#writeDeadLetter(task, error));
        return this.#passDeadLetter(task);
      case 'stopAfter':
        this.#reporter.onWorkSkipped(error, handled);
        task.advance();
        this.#parts.consumer.handled.finish(handled);
        throw failedAfterCommit(handled, error, 'a restart continues after it');
      case 'moveBack': {
        const outcome = (await this.#moveBack(handled, error))
          ? 'the group has moved back, so a restart repeats its output'
          : 'the group could not be moved back, so a restart skips its remaining work';
        throw kind === 'fatal' ? error : failedAfterCommit(handled, error, outcome);
      }
      case 'stop':
        call?.rewindIfAborted();
        throw call?.status === 'returned' && kind !== 'fatal' && failed.culprit === 'input'
          ? caughtButNotSkipped(handled, error)
          : error;
    }
  }

  async #moveBack(handled: HandledRecord, error: unknown): Promise<boolean> {
    const isReverted = await this.#parts.consumer.handlerInput.revertCommit(handled);
    if (!isReverted) this.#reporter.onWorkSkipped(error, handled);
    return isReverted;
  }

  async #deadLetterCommitted(task: Task<Input>, error: unknown): Promise<void> {
    try {
      await this.#writeDeadLetter(task, failedAfterCommit(task.handled, error, 'a redrive repeats its output'));
    } catch (rejection) {
      // Without a dead letter, only the next run can finish the work.
      await this.#moveBack(task.handled, error);
      throw rejection;
    }
  }

  /** The handler may have emptied a buffer into the aborted transaction, and only a redelivery fills it again. */
  async #redeliver(task: Task<Input>, action: FailureAction, error: unknown): Promise<Outcome> {
    try {
      if (action === 'deadLetter') await this.#writeDeadLetter(task, error);
    } finally {
      this.#parts.consumer.handlerInput.rewind(task.handled);
    }
    if (action === 'retry' || action === 'wait')
      await this.#backOff(task.handled, action === 'retry' ? 'counted' : 'transient');
    return 'givenUp';
  }

  /** A fatal error replaces the handler's. */
  #classify(error: unknown, call: HandlerCall | undefined): { kind: FailedCall['kind']; error: unknown } {
    const unsafe = this.#parts.consumer.handlerInput.violation ?? UnsafeTransactionError.findIn(error);
    if (unsafe !== undefined) return { kind: 'fatal', error: unsafe };
    if (call?.hasCaughtAbort) return { kind: 'transient', error };
    // A record that cannot be deserialized would fail again on every retry.
    if (error instanceof SluiceError && error.code === 'DESERIALIZATION_FAILED') return { kind: 'permanent', error };
    try {
      const kind: unknown = this.#classifyError?.(error);
      if (kind === undefined || kind === null) return { kind: 'unclassified', error };
      if (kind === 'permanent' || kind === 'transient') return { kind, error };
      const what = `returned ${kind instanceof Promise ? 'a promise' : shown(kind)}`;
      return { kind: 'fatal', error: brokenClassifier(what, error, error) };
    } catch (own) {
      return { kind: 'fatal', error: brokenClassifier(`threw "${describeError(own)}"`, error, own) };
    }
  }

  #onTransientFailure({ state }: HandledRecord): void {
    state.markTransient(this.scheduler.onTransientFailure(state.startedMs));
    this.#parts.onTransientFailure();
  }

  async #writeDeadLetter(task: Task<Input>, error: unknown): Promise<void> {
    const writer = this.#deadLetters!;
    await writer.write(task.original(), error);
    this.#reporter.onDeadLetter(error, task.handled, writer.topic);
    if (this.#tracksCalls) this.#parts.consumer.handlerInput.skipOnRedelivery(task.handled, error);
  }

  async #passDeadLetter(task: Task<Input>): Promise<Outcome | undefined> {
    const { consumer } = this.#parts;
    consumer.handled.onDeadLetter(task.handled);
    await consumer.handlerInput.commitDeadLetter(task.handled);
    return task.advance() ? this.#beforeNextRange(task) : 'finished';
  }

  async #beforeNextRange(task: Task<Input>): Promise<Outcome | undefined> {
    const { consumer } = this.#parts;
    const { handled } = task;
    handled.state.nextRange(this.#nowMs());
    if (consumer.budget.isSpent()) await consumer.budget.yield();
    const decision = consumer.handled.decide(handled, this.#isStopping());
    return decision === 'start' ? undefined : decision === 'wait' ? 'paused' : 'givenUp';
  }

  /** Resolves with undefined when the retry is due. */
  async #backOff(record: HandledRecord, kind: PendingRetry['kind']): Promise<Outcome | undefined> {
    const { consumer, cluster } = this.#parts;
    const dueAtMs = this.#nowMs() + backoffMs(this.#backoff, record.state.failures.total, cluster.dependencies.random);
    const retry = { kind, dueAtMs, atFailure: this.#circumstances(record, kind) };
    const isDue = await this.scheduler.wait(dueAtMs, kind === 'transient', () =>
      keepsWaiting(retry, this.#circumstances(record, kind)),
    );
    if (retriesAfterWait(retry, this.#circumstances(record, kind), isDue))
      return record.window.assigned.paused ? 'paused' : undefined;
    if (kind === 'transient' && consumer.failure !== undefined) throw consumer.failure;
    return 'givenUp';
  }

  /** Transient retries never run out, so they yield to everything that waits for the record, and sooner. */
  #circumstances(record: HandledRecord, kind: PendingRetry['kind']): Circumstances {
    const { closing, handled, rebalanceRetriesMs } = this.#parts.consumer;
    const isTransient = kind === 'transient';
    return {
      nowMs: this.#nowMs(),
      isLeaving: record.isRevoked || (isTransient ? this.#isStopping() : closing.aborted),
      leaveByMs: isTransient
        ? record.state.retryingSinceMs! + BRIEF_FAILURE_MS
        : record.window.assigned.revokedAtMs + rebalanceRetriesMs,
      isOvertaken: handled.holdsBackCommit(record),
      isSought: record.isSought,
      hasRecovered: this.scheduler.hasRecovered,
    };
  }
}

/** The advice is part of the message, which is all that a dead letter and the log show. */
function failedAfterCommit({ name }: HandledRecord, cause: unknown, outcome: string): SluiceError {
  const message = `the handler failed after its transaction had committed ${name}. It is not retried, and ${outcome}. Move this work before the transaction, or catch its errors: ${describeError(cause)}`;
  return new SluiceError('FAILED_AFTER_COMMIT', message, { cause });
}

/** The handler's own error would not explain why the loop ends although the handler has caught it. */
function caughtButNotSkipped({ name }: HandledRecord, cause: unknown): SluiceError {
  const message = `the handler caught the abort of its transaction for ${name}, but that cannot skip it while the records of earlier calls are uncommitted, because they may have been buffered for that transaction: ${describeError(cause)}`;
  const remedy =
    'To skip a record, catch its error inside the transaction and call commitOffsets, or set a deadLetterTopic.';
  return new SluiceError('TRANSACTION_ABORTED', message, { cause, remedy });
}

function isProducerMisuse(error: unknown): boolean {
  return error instanceof SluiceError && (error.code === 'TRANSACTION_IN_PROGRESS' || error.code === 'NO_TRANSACTION');
}

/** Guessing the kind could dead-letter good records, so the loop ends instead. */
function brokenClassifier(what: string, error: unknown, cause: unknown): SluiceError {
  return new SluiceError('INVALID_OPTION', `classifyError ${what} for the handler's error: ${describeError(error)}`, {
    cause,
    remedy: "Return 'permanent', 'transient' or undefined for every error. The next run starts with the failed record.",
  });
}
