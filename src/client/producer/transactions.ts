/** Runs a producer's transactions sequentially. The counterpart of `TransactionManager` in Kafka's Java client. */

import type { Clock } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { errorChain } from '../base/describe-error.ts';
import { aborted, clientClosed, mayRetry } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import type {
  CallingHandler,
  ConsumedOffsets,
  Culprit,
  TransactionalConsumer,
} from '../cluster/transactional-consumer.ts';
import type { Sender } from './sender.ts';
import { TransactionSession } from './transaction-session.ts';

/** Errors after which another transaction may succeed, although the failed request cannot be retried. */
const RETRIABLE: ReadonlySet<string> = new Set([
  'INVALID_PRODUCER_EPOCH',
  'INVALID_PRODUCER_ID_MAPPING',
  'TRANSACTION_ABORTABLE',
  'INVALID_TXN_STATE',
  'OUT_OF_ORDER_SEQUENCE_NUMBER',
  'UNKNOWN_PRODUCER_ID',
  'ILLEGAL_GENERATION',
  'UNKNOWN_MEMBER_ID',
  'STALE_MEMBER_EPOCH',
  'REBALANCE_IN_PROGRESS',
  'UNKNOWN_TOPIC_ID',
]);

/**
 * Errors that mean the coordinator rejected the commit. Any other error leaves the outcome unknown, because an earlier
 * attempt may have succeeded without a response.
 */
const COMMIT_REJECTIONS: ReadonlySet<string> = new Set([
  'INVALID_TXN_STATE',
  'TRANSACTION_ABORTABLE',
  'PRODUCER_FENCED',
]);

/** Errors that no other input would avoid. */
const PRODUCER_FAILURES: ReadonlySet<string> = new Set([
  'PRODUCER_FENCED',
  'CLIENT_CLOSED',
  'FENCED_INSTANCE_ID',
  'GROUP_AUTHORIZATION_FAILED',
  'TRANSACTIONAL_ID_AUTHORIZATION_FAILED',
  'TRANSACTION_IN_PROGRESS',
]);

export interface TransactionsOptions {
  readonly transactionalId: string;
  readonly timeoutMs: number;
  readonly connectionName: string;
}

export class Transactions {
  readonly #session: TransactionSession;
  readonly #sender: Sender;
  readonly #flush: () => Promise<void>;
  readonly #clock: Clock;
  readonly timeoutMs: number;
  #beganMs = 0;
  #sequence = 0;
  #initializing: Promise<void> | undefined;
  #state: 'idle' | 'beginning' | 'open' | 'ending' = 'idle';
  /** The first failure of a record in the open transaction. */
  #failure: SluiceError | undefined;
  /** The handler whose transaction is in progress. */
  #handler: CallingHandler | undefined;
  /** Whether a transaction outside any handler has failed since the last one in a handler began. */
  #hasStrayFailure = false;
  #isUsed = false;
  #isAbandoned = false;
  readonly #waitingForIdle: (() => void)[] = [];
  readonly #consumed = new Map<TransactionalConsumer, ConsumedOffsets>();
  /** Offsets that are waiting for another commit. The transaction must not end before they are sent. */
  #delayedOffsets: Promise<unknown> | undefined;

  constructor(
    cluster: Cluster,
    options: TransactionsOptions,
    parts: { readonly sender: Sender; readonly flush: () => Promise<void> },
  ) {
    this.#session = new TransactionSession(cluster, parts.sender.epoch, options);
    this.#sender = parts.sender;
    this.#flush = parts.flush;
    this.#clock = cluster.dependencies.clock;
    this.timeoutMs = options.timeoutMs;
  }

  /** Call before a record is accepted. Throws NO_TRANSACTION. */
  onRecord(): void {
    this.checkOpen();
    this.#isUsed = true;
  }

  /** Throws NO_TRANSACTION. */
  checkOpen(): void {
    if (this.#isAbandoned) throw clientClosed();
    if (this.#state !== 'open') {
      throw new SluiceError('NO_TRANSACTION', 'this producer sends records only in transactions', {
        remedy: 'Send them in the function that you pass to transaction().',
      });
    }
  }

  /** Identifies the open transaction among those of this producer. */
  get sequence(): number {
    return this.#sequence;
  }

  /** CLIENT_CLOSED or NO_TRANSACTION, unless the transaction with this `sequence` is still open. */
  errorIfEnded(sequence: number): SluiceError | undefined {
    if (this.#isAbandoned) return clientClosed();
    if (this.isOpen && sequence === this.#sequence) return undefined;
    return new SluiceError('NO_TRANSACTION', 'this transaction has already ended', {
      remedy: 'Await all work in the function that you pass to transaction() or process().',
    });
  }

  /** Call when a batch has failed. The transaction cannot commit then, so the remaining batches are not sent. */
  onFailure(error: SluiceError): void {
    if (this.#state === 'idle' || this.#failure !== undefined) return;
    this.#failure = error;
    this.#sender.failTransaction(error);
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** Whether the transaction is younger than `maxAgeMs`, can still commit, and has no offsets yet. */
  takesInput(maxAgeMs: number): boolean {
    if (!this.isOpen || this.#failure !== undefined || this.#consumed.size > 0) return false;
    // `close` waits for its end.
    if (this.#waitingForIdle.length > 0) return false;
    return this.#clock.monotonicMs() - this.#beganMs < maxAgeMs;
  }

  /**
   * Calls `run` in a transaction, which commits when `run` has resolved. Rejects with the error of `run` after aborting, and
   * with TRANSACTION_ABORTED, PRODUCER_FENCED or TRANSACTION_OUTCOME_UNKNOWN.
   */
  async run<T>(run: () => Promise<T> | T): Promise<T> {
    await this.begin();
    let result: T;
    try {
      result = await run();
    } catch (error) {
      // A failed record explains more than the errors that follow from it.
      const failure = this.#failure === undefined ? error : this.#aborted(this.#failure);
      await this.abort(failure);
      throw failure;
    }
    await this.commit();
    return result;
  }

  /** Like `run`, for an application's transaction. Concurrent handlers take turns, and learn how their transaction has ended. */
  async runFor<T>(handler: CallingHandler | undefined, run: () => Promise<T>): Promise<T> {
    handler?.onTransactionStarted();
    while (handler !== undefined && this.#isTurnOfAnother(handler))
      await withTimeout(this.#clock, this.timeoutMs, this.whenIdle()!);
    const isFree = this.#state === 'idle' && !this.#isAbandoned;
    if (isFree) this.#handler = handler;
    if (handler !== undefined && this.#hasStrayFailure) {
      this.#hasStrayFailure = false;
      handler.onStrayFailure();
    }
    let beganMs: number | undefined;
    try {
      const result = await this.run(() => {
        beganMs = this.#beganMs;
        return run();
      });
      handler?.onTransactionEnded();
      return result;
    } catch (error) {
      this.#hasStrayFailure ||= isFree && handler === undefined;
      handler?.onTransactionEnded({ error, culprit: this.#culpritOf(error, beganMs) });
      throw error;
    }
  }

  /**
   * A transaction that a failed call has left behind may never end, so it keeps its turn only until it times out. Work that
   * outlives a successful call is no longer part of the handler.
   */
  #isTurnOfAnother(handler: CallingHandler): boolean {
    const other = this.#handler;
    if (other === undefined || other === handler || other.status === 'returned' || handler.status === 'returned')
      return false;
    return other.status === 'running' || !this.isOpen || this.#clock.monotonicMs() - this.#beganMs < this.timeoutMs;
  }

  #culpritOf(error: unknown, beganMs: number | undefined): Culprit {
    if (beganMs === undefined) return mayRetry(error) ? 'cluster' : 'producer';
    const codes = errorChain(error).flatMap((each) => (each instanceof SluiceError ? [each.code] : []));
    // Brokers report a timeout like fencing. If the producer really is fenced, its next transaction cannot begin.
    const isOver = this.#clock.monotonicMs() - beganMs >= this.timeoutMs;
    if (isOver && (codes.includes('INVALID_PRODUCER_EPOCH') || codes.includes('PRODUCER_FENCED'))) return 'timeout';
    if (codes.some((code) => PRODUCER_FAILURES.has(code))) return 'producer';
    // Kafka calls a missing topic retriable, but the input may have named it.
    if (codes.includes('UNKNOWN_TOPIC_OR_PARTITION')) return 'input';
    return codes[0] === 'TRANSACTION_ABORTED' && mayRetry(error) ? 'cluster' : 'input';
  }

  /** Rejects with TRANSACTION_IN_PROGRESS, PRODUCER_FENCED, or because the coordinator cannot be reached. */
  async begin(): Promise<void> {
    if (this.#state !== 'idle') {
      throw new SluiceError('TRANSACTION_IN_PROGRESS', 'this producer already has an open transaction', {
        remedy: 'Wait for it, or use another producer with its own transactionalId.',
      });
    }
    if (this.#isAbandoned) throw clientClosed();
    this.#state = 'beginning';
    try {
      if (this.#session.needsIdentity) await this.#initialize();
      if (this.#isAbandoned) throw clientClosed();
    } catch (error) {
      this.#end();
      throw error;
    }
    this.#failure = undefined;
    this.#isUsed = false;
    this.#beganMs = this.#clock.monotonicMs();
    this.#sender.beginTransaction(this.#session.begin());
    this.#sequence++;
    this.#state = 'open';
  }

  /**
   * Gets the producer's identity ahead of the first transaction, which aborts one that a crashed predecessor has left open. If
   * that fails, `begin` tries again and reports the error.
   */
  prepare(): void {
    if (this.#state === 'idle' && !this.#isAbandoned && this.#session.needsIdentity)
      this.#initialize().catch(() => undefined);
  }

  #initialize(): Promise<void> {
    this.#initializing ??= this.#session.initialize().finally(() => {
      this.#initializing = undefined;
    });
    return this.#initializing;
  }

  /** Waits until all records are written, and commits. If a record has failed, aborts and rejects with TRANSACTION_ABORTED. */
  async commit(): Promise<void> {
    if (this.#isAbandoned) throw this.#aborted(clientClosed());
    this.#state = 'ending';
    if (this.#delayedOffsets !== undefined) await this.#delayedOffsets;
    // `onFailure` has seen every record that failed.
    await this.#flush().catch(() => undefined);
    if (this.#failure !== undefined) {
      const failure = this.#aborted(this.#failure);
      await this.abort(failure);
      throw failure;
    }
    try {
      if (this.#isUsed) await this.#session.end(true);
      for (const [consumer, consumed] of this.#consumed) consumer.onCommitted(consumed);
    } catch (cause) {
      this.#sender.epoch.on('transactionFailed');
      // The rejected request may have been a retry of one that succeeded, so rewinding alone would be wrong.
      for (const [consumer, consumed] of this.#consumed) consumer.onUnknownOutcome(consumed);
      throw this.#commitFailure(cause);
    } finally {
      this.#end();
    }
  }

  #commitFailure(cause: unknown): unknown {
    if (cause instanceof SluiceError && COMMIT_REJECTIONS.has(cause.code)) return this.#aborted(cause);
    const message = 'it is unknown whether the transaction was committed, because its coordinator did not confirm it';
    const remedy =
      'Check whether its records were written before you retry, or commit the input offsets in the transaction.';
    return new SluiceError('TRANSACTION_OUTCOME_UNKNOWN', message, { cause, remedy });
  }

  /** Aborts the transaction, and makes its consumers read its input again. `reason` is the error of records not sent yet. */
  async abort(reason?: unknown): Promise<void> {
    if (this.#isAbandoned) return;
    this.#state = 'ending';
    this.#sender.epoch.on('transactionFailed');
    try {
      const controller = new AbortController();
      controller.abort(reason);
      this.#sender.failWaiting(aborted(controller.signal));
      // In-flight records belong to the transaction and must not arrive after it ends.
      await this.#flush().catch(() => undefined);
      if (this.#delayedOffsets !== undefined) await this.#delayedOffsets;
      for (const consumer of this.#consumed.keys()) consumer.rewind();
      if (this.#isUsed) await this.#session.abort();
      const code = this.#failure?.code;
      if (code !== 'INVALID_PRODUCER_EPOCH' && code !== 'INVALID_PRODUCER_ID_MAPPING') return;
      // The transaction has timed out or its ID has expired. If another producer has taken over, this rejects with PRODUCER_FENCED.
      await this.#session.initialize();
    } finally {
      this.#end();
    }
  }

  #end(): void {
    this.#consumed.clear();
    this.#delayedOffsets = undefined;
    this.#handler = undefined;
    this.#state = 'idle';
    for (const resolve of this.#waitingForIdle.splice(0)) resolve();
  }

  /** Resolves when the current transaction has ended; undefined if there is none. */
  whenIdle(): Promise<void> | undefined {
    return this.#state === 'idle' ? undefined : new Promise((resolve) => this.#waitingForIdle.push(resolve));
  }

  /**
   * Aborts any open transaction, which would otherwise block `read_committed` consumers until it timed out, and rejects
   * new ones.
   */
  abandon(): void {
    // The program gets TRANSACTION_ABORTED when its function returns.
    if (this.#state === 'open') this.abort(clientClosed()).catch(() => undefined);
    this.#isAbandoned = true;
  }

  /** Commits the offsets of everything that the consumer has delivered, together with the records of the transaction. */
  async commitOffsets(consumer: TransactionalConsumer): Promise<void> {
    this.checkOpen();
    const consumed = consumer.consumedOffsets(this);
    this.#consumed.set(consumer, consumed);
    // The coordinator rejects EndTxn for a transaction that it does not know.
    if (consumed.offsets.length === 0) return;
    this.#isUsed = true;
    if (consumed.after === undefined) return this.#session.commitOffsets(consumed);
    const sending = consumed.after.then(() => this.#session.commitOffsets(consumed));
    this.#delayedOffsets = Promise.allSettled([this.#delayedOffsets, sending]);
    await sending;
  }

  /** Like `commitOffsets`, but after a failure the transaction can only abort, because its input would be processed again. */
  async commitOffsetsOrFail(consumer: TransactionalConsumer): Promise<void> {
    this.checkOpen();
    try {
      await this.commitOffsets(consumer);
    } catch (error) {
      if (error instanceof SluiceError) this.onFailure(error);
      throw error;
    }
  }

  #aborted(cause: SluiceError): SluiceError {
    if (cause.code === 'PRODUCER_FENCED') return cause;
    const isOver = this.#clock.monotonicMs() - this.#beganMs >= this.timeoutMs;
    if (isOver && cause.code === 'INVALID_PRODUCER_EPOCH') {
      const message = `the transaction was aborted: it took longer than transactionTimeoutMs (${this.timeoutMs} ms)`;
      const remedy = 'Call transaction() again with less work, or raise transactionTimeoutMs.';
      return new SluiceError('TRANSACTION_ABORTED', message, { cause, retriable: true, remedy });
    }
    const retriable = cause.retriable || RETRIABLE.has(cause.code);
    return new SluiceError('TRANSACTION_ABORTED', `the transaction was aborted: ${cause.message}`, {
      cause,
      retriable,
      remedy: retriable ? 'Call transaction() again.' : cause.remedy,
    });
  }

  close(): Promise<void> {
    return this.#session.close();
  }
}
