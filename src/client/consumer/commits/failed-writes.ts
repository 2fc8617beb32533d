/**
 * Decides whether a failed `write` stops an auto-committing consumer. Nothing says whose output the record was, so the consumer
 * continues only if the write was made during handler calls, and each of them fails with a write's error. Their records are
 * then retried or dead-lettered, and no output is lost unnoticed.
 *
 * Calls are numbered, so that a `write` costs the same at any concurrency.
 */
import type { SluiceError } from '../../../common/base/errors.ts';
import { errorChain } from '../../base/describe-error.ts';
import type { OutputConsumer, OutputDependent, PendingOutput } from '../../cluster/pending-output.ts';
import type { RecordDelivery } from '../delivery/record-delivery.ts';
import type { HandledRecord } from '../handlers/handled-records.ts';

interface FailedWritesParts {
  readonly output: PendingOutput;
  readonly delivery: Pick<RecordDelivery<unknown>, 'hasRecordInProgress' | 'handled'>;
  readonly stop: (error: SluiceError) => void;
}

export class FailedWrites implements OutputConsumer {
  readonly #parts: FailedWritesParts;
  #lastCall = 0;
  #runningCalls = 0;
  /** Shared by the writes until a call starts or ends. */
  #dependents: readonly [OutputDependent] | undefined;
  /** The running calls that have to fail, each with the first failure of a write that was made during it. */
  readonly #undecided = new Map<HandledRecord, SluiceError>();
  #fatal: SluiceError | undefined;

  constructor(parts: FailedWritesParts) {
    this.#parts = parts;
  }

  /** While this is set, a commit could pass a record whose output is lost. */
  get failure(): SluiceError | undefined {
    return this.#fatal ?? this.#undecided.values().next().value;
  }

  dependentsOfWrite(): readonly [OutputDependent] | undefined {
    if (!this.#parts.delivery.hasRecordInProgress()) return undefined;
    this.#dependents ??= [new CallsAtWrite(this, this.#lastCall, this.#runningCalls)];
    return this.#dependents;
  }

  onCallStarted(record: HandledRecord): void {
    record.runningCall = ++this.#lastCall;
    this.#runningCalls++;
    this.#dependents = undefined;
  }

  /** Call before the record counts as processed. `thrown` is undefined if the handler has returned. */
  onCallEnded(record: HandledRecord, thrown?: unknown): void {
    record.runningCall = Infinity;
    this.#runningCalls--;
    this.#dependents = undefined;
    const failure = this.#undecided.size === 0 ? undefined : this.#undecided.get(record);
    if (failure === undefined) return;
    this.#undecided.delete(record);
    // Any write's error counts, because `flush` rejects with only the first of several.
    if (!errorChain(thrown).some((each) => this.#parts.output.isWriteFailure(each))) this.#stop(failure);
  }

  onWriteFailed(error: SluiceError, { lastCall, count }: CallsAtWrite): void {
    const running = [...this.#parts.delivery.handled.active].filter(({ runningCall }) => runningCall <= lastCall);
    if (count === 0 || running.length < count) this.#stop(error);
    else for (const record of running) this.#undecided.getOrInsert(record, error);
  }

  #stop(error: SluiceError): void {
    this.#fatal ??= error;
    this.#parts.stop(error);
  }
}

/** The handler calls that were running when a record was written: `count` of those up to `lastCall`. */
class CallsAtWrite implements OutputDependent {
  readonly lastCall: number;
  readonly count: number;
  readonly #writes: FailedWrites;

  constructor(writes: FailedWrites, lastCall: number, count: number) {
    this.#writes = writes;
    this.lastCall = lastCall;
    this.count = count;
  }

  onWriteFailed(error: SluiceError): void {
    this.#writes.onWriteFailed(error, this);
  }
}
