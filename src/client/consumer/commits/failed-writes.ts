/**
 * Decides whether a failed `write` stops an auto-committing consumer. Nothing says whose output the record was, so the consumer
 * continues only if the record was rejected during the only running handler call, and that error leads to a dead letter.
 *
 * A retry that succeeds proves nothing: the handler may have emptied a buffer, or may skip an input that it has already seen.
 */
import type { SluiceError } from '../../../common/base/errors.ts';
import { errorChain } from '../../base/describe-error.ts';
import { isRejectedRecord } from '../../base/rejected-record.ts';
import type { OutputConsumer, OutputDependent } from '../../cluster/pending-output.ts';
import type { HandledRecord } from '../handlers/handled-records.ts';

interface FailedWritesParts {
  readonly hasRecordInProgress: () => boolean;
  readonly stop: (error: SluiceError) => void;
}

export class FailedWrites implements OutputConsumer {
  readonly #parts: FailedWritesParts;
  #runningCalls = 0;
  /** The record of the running call, as long as no other call has run beside it. */
  #soleRecord: HandledRecord | undefined;
  /** Shared by the writes until a call starts or ends. */
  #dependent: OutputDependent | undefined;
  /** The running call that has to fail, because its write was rejected. */
  #failing: HandledRecord | undefined;
  /** The records that have to become dead letters, with the error of their write. */
  readonly #undecided = new Map<HandledRecord, SluiceError>();
  /** Every error that has been in `#undecided`. */
  readonly #rejections = new WeakSet<SluiceError>();
  #fatal: SluiceError | undefined;

  constructor(parts: FailedWritesParts) {
    this.#parts = parts;
  }

  /** While this is set, a commit could pass a record whose output is lost. */
  get failure(): SluiceError | undefined {
    return this.#fatal ?? this.#undecided.values().next().value;
  }

  dependentOfWrite(): OutputDependent | undefined {
    if (!this.#parts.hasRecordInProgress()) return undefined;
    this.#dependent ??= this.#newDependent();
    return this.#dependent;
  }

  #newDependent(): OutputDependent {
    const dependent: OutputDependent = {
      onWriteFailed: (error) => {
        const record = this.#dependent === dependent ? this.#soleRecord : undefined;
        if (record === undefined || !isRejectedRecord(error)) return this.#stop(error);
        this.#failing = record;
        this.#undecided.set(record, error);
        this.#rejections.add(error);
      },
    };
    return dependent;
  }

  onCallStarted(record: HandledRecord): void {
    this.#soleRecord = ++this.#runningCalls === 1 ? record : undefined;
    this.#dependent = undefined;
  }

  /** Call before the record counts as processed. Returns whether the call has failed only with the error of another call's write. */
  onCallEnded(record: HandledRecord, failure: { readonly error: unknown } | undefined): boolean {
    this.#runningCalls--;
    this.#soleRecord = this.#dependent = undefined;
    const hasRejection = failure !== undefined && this.#isRejection(failure.error);
    if (this.#failing !== record) return hasRejection;
    this.#failing = undefined;
    if (!hasRejection) this.onTaskEnded(record);
    return false;
  }

  onDeadLetter(record: HandledRecord, error: unknown): void {
    if (this.#isRejection(error)) this.#undecided.delete(record);
  }

  /** The handler is not called again for `record`. */
  onTaskEnded(record: HandledRecord): void {
    const error = this.#undecided.get(record);
    if (error !== undefined) this.#stop(error);
  }

  /** Any rejection counts, because `flush` reports only the first of several. */
  #isRejection(thrown: unknown): boolean {
    return errorChain(thrown).some((each) => this.#rejections.has(each as SluiceError));
  }

  #stop(error: SluiceError): void {
    if (this.#fatal !== undefined) return;
    this.#fatal = error;
    this.#parts.stop(error);
  }
}
