/**
 * Decides whether a failed `write` stops an auto-committing consumer. Nothing says whose output the record was, so the consumer
 * continues only if the write was made during handler calls, and each of them fails with a write's error. Their records are
 * then retried or dead-lettered, and no output is lost unnoticed.
 *
 * Calls are numbered, so that a `write` costs the same at any concurrency.
 */
import type { SluiceError } from '../../../common/base/errors.ts';
import type { ClientLog } from '../../base/client-log.ts';
import { errorChain } from '../../base/describe-error.ts';
import type { OutputConsumer, OutputDependent, PendingOutput } from '../../cluster/pending-output.ts';
import type { RecordDelivery } from '../delivery/record-delivery.ts';
import type { HandledRecord } from '../handlers/handled-records.ts';

interface FailedWritesParts {
  readonly output: PendingOutput;
  readonly delivery: Pick<RecordDelivery<unknown>, 'hasRecordInProgress' | 'handled'>;
  readonly log: ClientLog;
  readonly stop: (error: SluiceError) => void;
}

interface Undecided {
  readonly error: SluiceError;
  /** Whether other calls were running too. */
  readonly isShared: boolean;
}

const SHARED_WRITE_WARNING =
  'a consumer stops because a write failed that any of several concurrent handler calls may have made. To retry or dead-letter only the record concerned, await send instead of write and flush.';

export class FailedWrites implements OutputConsumer {
  readonly #parts: FailedWritesParts;
  #lastCall = 0;
  #runningCalls = 0;
  /** Shared by the writes until a call starts or ends. */
  #dependent: OutputDependent | undefined;
  /** The running calls that have to fail, because a write that was made during them has failed. */
  readonly #undecided = new Map<HandledRecord, Undecided>();
  /** The errors of writes that were made during calls. */
  readonly #errors = new WeakSet<SluiceError>();
  #fatal: SluiceError | undefined;

  constructor(parts: FailedWritesParts) {
    this.#parts = parts;
  }

  /** While this is set, a commit could pass a record whose output is lost. */
  get failure(): SluiceError | undefined {
    return this.#fatal ?? this.#undecided.values().next().value?.error;
  }

  dependentOfWrite(): OutputDependent | undefined {
    if (!this.#parts.delivery.hasRecordInProgress()) return undefined;
    this.#dependent ??= new CallsAtWrite(this, this.#lastCall, this.#runningCalls);
    return this.#dependent;
  }

  onCallStarted(record: HandledRecord): void {
    record.runningCall = ++this.#lastCall;
    this.#runningCalls++;
    this.#dependent = undefined;
  }

  /** Call before the record counts as processed. */
  onCallReturned(record: HandledRecord): void {
    const undecided = this.#endCall(record);
    if (undecided !== undefined) this.#stop(undecided);
  }

  /** If the call has failed with a write's error, returns whether that write is its own or may be another call's. */
  onCallFailed(record: HandledRecord, thrown: unknown): 'own' | 'shared' | undefined {
    const undecided = this.#endCall(record);
    // Any write's error counts, because `flush` rejects with only the first of several.
    const errors = errorChain(thrown).filter((each) => this.#parts.output.isWriteFailure(each));
    if (undecided === undefined) return errors.some((each) => this.#errors.has(each)) ? 'shared' : undefined;
    if (errors.length > 0) return undecided.isShared ? 'shared' : 'own';
    this.#stop(undecided);
    return undefined;
  }

  #endCall(record: HandledRecord): Undecided | undefined {
    record.runningCall = 0;
    this.#runningCalls--;
    this.#dependent = undefined;
    if (this.#undecided.size === 0) return undefined;
    const undecided = this.#undecided.get(record);
    this.#undecided.delete(record);
    return undecided;
  }

  onWriteFailed(error: SluiceError, { lastCall, count }: CallsAtWrite): void {
    const { active } = this.#parts.delivery.handled;
    const running = [...active].filter(({ runningCall }) => runningCall > 0 && runningCall <= lastCall);
    const undecided = { error, isShared: count > 1 };
    this.#errors.add(error);
    if (count === 0 || running.length < count) this.#stop(undecided);
    for (const record of running)
      if (this.#undecided.get(record)?.isShared !== false) this.#undecided.set(record, undecided);
  }

  #stop({ error, isShared }: Undecided): void {
    if (this.#fatal !== undefined) return;
    this.#fatal = error;
    if (isShared) this.#parts.log.warn(SHARED_WRITE_WARNING);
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
