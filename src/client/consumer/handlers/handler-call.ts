import type { SluiceError } from '../../../common/base/errors.ts';
import type { CallingHandler, Culprit, Failure, TransactionalConsumer } from '../../cluster/transactional-consumer.ts';
import { callingHandler, handlerContext } from './calling-handler.ts';
import type { HandledRecord } from './handled-records.ts';
import { type HandlerInput, type InputOffsets, outputDropped, supersededCall } from './handler-input.ts';
import { UnsafeTransactionError, type Violation } from './unsafe-transaction-error.ts';

/** What has become of a call's offsets. `none`: the handler has not called `commitOffsets`. */
type OffsetsState = 'none' | 'pending' | 'committed' | 'aborted' | 'unknown';

type Consumer = TransactionalConsumer & { readonly handlerInput: HandlerInput };

/**
 * One call of a handler whose consumer commits manually. It enforces the rule that **a call commits its offsets once, while it is
 * running**. The offsets of a failed call abort their transaction, because a timeout leaves work behind. Any other violation ends
 * the loop.
 *
 * In the call's transactions, it takes the place of the consumer and only records how they end. The handler loop then decides how
 * the records are redelivered, so an abort and a retry never both do.
 */
export class HandlerCall implements CallingHandler, TransactionalConsumer {
  readonly record: HandledRecord;
  readonly #consumer: Consumer;
  readonly #input: HandlerInput;
  readonly #outer: CallingHandler | undefined;
  /** A retry after a backward seek, which delivers the record too. */
  readonly #isDuplicate: boolean;
  #status: CallingHandler['status'] = 'running';
  #offsets: OffsetsState = 'none';
  /** The producer that has most recently taken the offsets. */
  #producer: object | undefined;
  #openTransactions = 0;
  /** Rejects the functions of transactions that are still at work. */
  readonly #working = new Set<(error: unknown) => void>();
  #lastFailure: Failure | undefined;
  #culprit: Culprit = 'input';
  /** Set once the offsets were rejected for covering dropped records: the culprit of this call's own failure, if it had one. */
  #droppedBy: Culprit | 'anotherCall' | undefined;
  #hasViolatedRule = false;
  #onOffsetsSettled: (() => void) | undefined;

  /** `outer` is set if the loop runs inside a handler of another consumer. */
  constructor(record: HandledRecord, consumer: Consumer, outer: CallingHandler | undefined) {
    this.record = record;
    this.#consumer = consumer;
    this.#input = consumer.handlerInput;
    this.#outer = outer?.status === 'returned' ? undefined : outer;
    this.#isDuplicate = record.isSought && record.window.assigned.progress.processed < record.delivered.next;
  }

  /** The call of this consumer's handler in whose async context the caller runs. */
  static find(consumer: Consumer): HandlerCall | undefined {
    for (let call = callingHandler(); call instanceof HandlerCall; call = call.#outer)
      if (call.#consumer === consumer) return call;
    return undefined;
  }

  get status(): CallingHandler['status'] {
    return this.#status;
  }

  get hasCommitted(): boolean {
    return this.#offsets === 'committed';
  }

  get hasFailedTransaction(): boolean {
    return this.#offsets === 'aborted' || this.#lastFailure !== undefined;
  }

  /** Whether the handler has returned although the transaction with its offsets has failed. */
  get hasCaughtAbort(): boolean {
    return this.#status === 'returned' && (this.#offsets === 'aborted' || this.#offsets === 'unknown');
  }

  get culprit(): Culprit {
    return this.#droppedBy === undefined || this.#droppedBy === 'anotherCall' ? this.#culprit : this.#droppedBy;
  }

  /** See `FailedCall.isRedelivered`. */
  get isRedelivered(): boolean {
    if (this.hasCaughtAbort || this.#offsets === 'unknown' || this.#droppedBy === 'anotherCall') return true;
    return (this.#offsets === 'aborted' && this.#isDuplicate) || this.#input.isSuperseded(this.record);
  }

  /** Rejects with the handler's error, or with that of its transaction if the handler has ignored it. */
  async run<Input>(handler: (input: Input) => unknown, input: Input): Promise<void> {
    const context = handlerContext();
    // The call may outlive its loop.
    context.retain();
    try {
      await context.run(this, handler, input);
    } catch (error) {
      this.#status = 'failed';
      await this.#endTransactions(error);
      if (this.#droppedBy === 'anotherCall') this.rewindIfAborted();
      throw error;
    } finally {
      context.release();
    }
    this.#status = 'returned';
    if (this.#offsets === 'pending')
      await this.#endTransactions(this.#working.size > 0 ? this.#reject('outsideCall') : undefined);
    this.#onReturned();
  }

  /** Aborts the transactions that the call has left behind, and waits for the outcome of one that is already committing. */
  async #endTransactions(error: unknown): Promise<void> {
    for (const abandon of this.#working) abandon(error);
    if (this.#offsets !== 'pending') return;
    await new Promise<void>((resolve) => {
      this.#onOffsetsSettled = resolve;
    });
  }

  /** A handler that catches an abort relies on redelivery, as a loop does, unless it seeks to skip its records. */
  #onReturned(): void {
    if (this.hasCommitted && !this.#hasViolatedRule) return;
    if (this.#input.violation !== undefined) throw this.#input.violation;
    if (this.#offsets === 'none') {
      // The earlier calls are redelivered, and this one with them. Only counting its failure lets that end.
      if (this.hasFailedTransaction && !this.record.isSought && this.#input.coversEarlierCalls(this.record))
        throw this.#lastFailure!.error;
      this.#input.onFinishedWithoutCommit(this.record);
      return;
    }
    const error = this.#lastFailure?.error ?? supersededCall(this.record);
    const isSkipped = this.#offsets === 'aborted' && this.record.isSought && !UnsafeTransactionError.findIn(error);
    this.rewindIfAborted();
    if (!isSkipped) throw error;
  }

  /** Call if no retry follows. The aborted transaction may have held the output of earlier records too. */
  rewindIfAborted(): void {
    if (this.#offsets !== 'aborted') return;
    if (this.#droppedBy === 'anotherCall') this.#input.rewindAfterOtherFailure(this.record);
    else this.#input.rewind(this.record);
  }

  /** Call before `consumer.commit`. */
  checkManualCommit(): void {
    if (this.#openTransactions > 0) throw this.#reject('manualCommit');
  }

  #reject(violation: Violation): SluiceError {
    this.#hasViolatedRule = true;
    return this.#input.reject(violation);
  }

  async supervise<T>(work: () => Promise<T> | T): Promise<T> {
    let abandon: (error: unknown) => void;
    const result = await new Promise<T>((resolve, reject) => {
      abandon = reject;
      this.#working.add(abandon);
      Promise.resolve(work()).then(resolve, reject);
    }).finally(() => this.#working.delete(abandon));
    if (this.#input.violation !== undefined) throw this.#input.violation;
    // Another transaction may have failed since this one took the offsets.
    if (this.#offsets === 'pending') this.#checkEarlierCalls();
    return result;
  }

  #checkEarlierCalls(): void {
    if (!this.#input.coversDropped(this.record)) return;
    this.#droppedBy ??= this.#lastFailure?.culprit ?? 'anotherCall';
    throw outputDropped();
  }

  inputFrom(consumer: TransactionalConsumer): TransactionalConsumer {
    if (consumer !== this.#consumer) return this.#outer?.inputFrom(consumer) ?? consumer;
    return this.#status === 'returned' ? consumer : this;
  }

  onTransactionStarted(): void {
    this.#openTransactions++;
    this.#culprit = 'input';
    this.#input.onTransactionStarted();
    this.#outer?.onTransactionStarted();
  }

  onTransactionEnded(failure?: Failure): void {
    this.#openTransactions--;
    this.#outer?.onTransactionEnded(failure);
    if (failure === undefined) return;
    this.#lastFailure = failure;
    this.#culprit = failure.culprit;
    this.#input.drop(this.record, { includesRunning: this.#status !== 'running' });
  }

  onStrayFailure(): void {
    this.#input.drop(this.record);
  }

  consumedOffsets(producer?: object): InputOffsets {
    if (this.#status === 'failed' || this.#offsets === 'unknown') throw supersededCall(this.record);
    if (this.hasCommitted || (this.#offsets === 'pending' && producer !== this.#producer))
      throw this.#reject('secondTransaction');
    try {
      if (this.#isDuplicate) throw supersededCall(this.record);
      const consumed = this.#input.offsetsOf(this.record);
      this.#checkEarlierCalls();
      this.#producer = producer;
      this.#setOffsets('pending');
      return consumed;
    } catch (error) {
      this.#setOffsets('aborted');
      throw error;
    }
  }

  onCommitted(consumed: InputOffsets): void {
    consumed.confirm();
    this.#setOffsets('committed');
  }

  rewind(): void {
    this.#setOffsets('aborted');
  }

  onUnknownOutcome(consumed: InputOffsets): void {
    this.#input.onUnknownOutcome(this.record, consumed);
    this.#setOffsets('unknown');
  }

  /** No other transaction undoes a commit. */
  #setOffsets(state: OffsetsState): void {
    if (!this.hasCommitted) this.#offsets = state;
    this.#onOffsetsSettled?.();
  }
}
