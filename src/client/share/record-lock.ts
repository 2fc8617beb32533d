/** This member's acquisition lock on one record. */
import { SluiceError } from '../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';
import { MAX_REASON_LENGTH, MAX_STACK_LENGTH } from '../../common/protocol/apis/delivery-failure.ts';
import type { JobDetails } from '../../common/protocol/apis/queue-tags.ts';
import { AcknowledgeType, type Failure, type OnAcknowledged, UNATTEMPTED, UNSTARTED } from './acknowledgements.ts';

/** The partition that a lock belongs to, on the broker that granted it. */
export interface LockOwner extends TopicPartition {
  readonly isOnSluice: boolean;
  readonly isQueue: boolean;
  /** Whether the broker has said that the group does not allow renewals. */
  readonly rejectsRenewals: boolean;
  /** The group's attempt limit, or 0 if the leader does not report it. */
  readonly maxAttempts: number;
  readonly locks: Map<Offset, RecordLock>;
  acknowledge(lock: RecordLock, type: AcknowledgeType, failure: Failure | null, done: OnAcknowledged | undefined): void;
}

export class RecordLock {
  readonly partition: LockOwner;
  readonly offset: Offset;
  readonly deliveryCount: number;
  /** Measured from the arrival of the response, so the lock has certainly expired on the broker by this time. */
  expiresAtMs: number;
  isRenewing = false;
  /** The deadline for starting the job. `cancel` waits for it to pass before reporting that the job will not start. */
  startByMs = 0;
  hasStarted = false;
  /** The stack trace of the error that ended the attempt. */
  stack: string | undefined = undefined;
  /** The job's progress and result, which are sent with the next acknowledgement. */
  progress: Buffer | null = null;
  result: Buffer | null = null;
  #isHeld = true;
  #loss: SluiceError | undefined;
  /** Created lazily, because an AbortController costs more than all the other overhead of a short job. */
  #controller: AbortController | undefined;

  constructor(partition: LockOwner, offset: Offset, deliveryCount: number, expiresAtMs: number) {
    this.partition = partition;
    this.offset = offset;
    this.deliveryCount = deliveryCount;
    this.expiresAtMs = expiresAtMs;
  }

  /** False after any acknowledgement other than a renewal, and once the lock is lost. */
  get isHeld(): boolean {
    return this.#isHeld;
  }

  get loss(): SluiceError | undefined {
    return this.#loss;
  }

  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.#loss !== undefined) this.#controller.abort(this.#loss);
    return this.#controller.signal;
  }

  takeDetails(): JobDetails | undefined {
    const { offset, progress, result } = this;
    this.progress = null;
    return (progress ?? result) === null ? undefined : { offset, progress, result };
  }

  /** Apache Kafka counts every delivery, so returning a redelivered record could use up its last attempt. */
  get canHandBack(): boolean {
    return this.partition.isOnSluice || this.deliveryCount === 1;
  }

  accept(done?: OnAcknowledged): void {
    this.#finish(AcknowledgeType.ACCEPT, null, done);
  }

  release(pauseMs: number | undefined, reason: string | undefined, done?: OnAcknowledged): void {
    this.#finish(AcknowledgeType.RELEASE, failureOf(pauseMs, reason, this.stack), done);
  }

  reject(reason: string | undefined, done?: OnAcknowledged): void {
    this.#finish(AcknowledgeType.REJECT, failureOf(undefined, reason, this.stack), done);
  }

  /** Releases the record without using up an attempt. */
  handBack(): void {
    this.#finish(AcknowledgeType.RELEASE, this.hasStarted ? UNATTEMPTED : UNSTARTED, undefined);
  }

  /** Releases the job with a delay, without using up an attempt. */
  postpone(pauseMs: number, done?: OnAcknowledged): void {
    this.#finish(AcknowledgeType.RELEASE, { ...UNATTEMPTED, pauseMs }, done);
  }

  /** Aborts the signal. The lock is held until the handler finishes, so that the next job with the same key waits. */
  cancel(): void {
    this.#interrupt(
      this.#loss ?? new SluiceError('JOB_CANCELLED', 'the job was cancelled', { remedy: 'Stop processing this job.' }),
    );
  }

  /**
   * Called when the lock has expired locally, but a new queue leader may still honor it. A handler that has accessed
   * the signal is told to stop. Any other handler runs to completion, so its success can still count.
   */
  doubt(): void {
    if (this.#controller !== undefined) this.#interrupt(this.#loss ?? this.#lost('it expired'));
  }

  renew(done?: OnAcknowledged): void {
    if (!this.#isHeld) {
      done?.(this.#loss ?? this.#lost('the record was already acknowledged'));
      return;
    }
    this.isRenewing = true;
    this.partition.acknowledge(this, AcknowledgeType.RENEW, null, done);
  }

  /** Renews the lock of a job that is past `startByMs`, which also reveals whether the job was canceled. */
  askToStart(done: OnAcknowledged): void {
    this.isRenewing = true;
    this.partition.acknowledge(this, AcknowledgeType.RENEW, UNSTARTED, done);
  }

  /** Marks the lock as lost, and returns the signal's abort reason. */
  lose(why: string, cause?: unknown): SluiceError {
    return this.abort(this.#loss ?? this.#lost(why, cause));
  }

  abort(error: SluiceError): SluiceError {
    if (this.#isHeld) this.partition.locks.delete(this.offset);
    this.#isHeld = false;
    return this.#interrupt(error);
  }

  #interrupt(error: SluiceError): SluiceError {
    this.#loss ??= error;
    this.#controller?.abort(this.#loss);
    return this.#loss;
  }

  #finish(type: AcknowledgeType, failure: Failure | null, done: OnAcknowledged | undefined): void {
    if (!this.#isHeld) {
      done?.(this.#loss ?? this.#lost('the record was already acknowledged'));
      return;
    }
    this.#isHeld = false;
    this.partition.locks.delete(this.offset);
    this.partition.acknowledge(this, type, failure, done);
  }

  #lost(why: string, cause?: unknown): SluiceError {
    const name = partitionName(this.partition.topic, this.partition.partition);
    return new SluiceError('LOCK_LOST', `lost the lock on offset ${this.offset} of ${name}: ${why}`, {
      cause,
      remedy: 'Stop processing this record. It may be redelivered to the group.',
    });
  }
}

function failureOf(pauseMs: number | undefined, reason: string | undefined, stack: string | undefined): Failure | null {
  if (pauseMs === undefined && reason === undefined) return null;
  return {
    pauseMs: pauseMs ?? -1,
    reason: reason?.slice(0, MAX_REASON_LENGTH) ?? null,
    stack: stack?.slice(0, MAX_STACK_LENGTH) ?? null,
  };
}
