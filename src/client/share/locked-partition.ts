/**
 * The locks that a member holds in one partition on one broker, and its unconfirmed acknowledgements. On a queue, the
 * locks outlive the session: the member reclaims them in its next session, even on a different broker.
 */

import type { SluiceError } from '../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { QueueStatus } from '../../common/protocol/apis/queue-tags.ts';
import { ErrorCode, isRetriable } from '../../common/protocol/error-codes.ts';
import { Contact } from '../base/contact.ts';
import { brokerError } from '../base/errors.ts';
import { type AcknowledgedRange, AcknowledgeType, type Failure, type OnAcknowledged } from './acknowledgements.ts';
import type { LockOwner, RecordLock } from './record-lock.ts';

export interface SharedPartition extends TopicPartition {
  readonly topicId: Uuid;
}

export interface Acknowledgement extends AcknowledgedRange {
  /** The acknowledgement is not sent after this time. */
  readonly expiresAtMs: number;
  /** Undefined for offsets without a readable record. */
  readonly lock: RecordLock | undefined;
  readonly done: OnAcknowledged | undefined;
  /** Set when a release with a delay is first sent. */
  readonly backoffEndMs?: number;
}

/** Tells a leader which jobs the member holds. The leader renews those locks and releases the member's other locks. */
export interface Claim {
  readonly offsets: Offset[];
  confirm(status: QueueStatus | null, renewedUntilMs: number): void;
}

/**
 * After these errors, the broker holds no locks for the partition. Except on a queue, a new leader starts with none.
 */
export const LEADER_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.FENCED_STATE_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
]);

/** Errors about one record, such as a lost lock. */
export const RECORD_ERRORS: ReadonlySet<number> = new Set([ErrorCode.INVALID_RECORD_STATE, ErrorCode.INVALID_REQUEST]);

/** On both Apache Kafka and Sluice, only the error message distinguishes disabled renewals from a lost lock. */
const RENEWALS_DISABLED = /not enabled|share\.renew\.acknowledge\.enable/;

/** Keeps a request under a few megabytes, even if every acknowledgement has a maximum-length reason. */
const MAX_ACKNOWLEDGEMENTS_PER_REQUEST = 2000;
const MAX_DETAIL_BYTES_PER_REQUEST = 1024 * 1024;
/**
 * How long after its lock expires a job keeps waiting for a leader. Bounded because the topic may have been deleted.
 */
const MAX_OUTAGE_MS = 60 * 60_000;

export class LockedPartition implements SharedPartition, LockOwner {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly locks = new Map<Offset, RecordLock>();
  /** Tracks the failures of acknowledgements. */
  readonly contact = new Contact();
  /** Tracks the partition's errors in responses to fetches. */
  readonly fetches = new Contact();
  isOnSluice = false;
  /** Whether the leader persists this member's locks. */
  isQueue = false;
  rejectsRenewals = false;
  maxAttempts = 0;
  /**
   * Whether the locks have moved to another broker. This object then only removes the partition from the old session.
   */
  hasMoved = false;
  /** Whether the member fetches this partition from this broker. */
  isWanted = false;
  /** Whether the partition is in the broker's share session. */
  isInSession = false;
  readonly #wakeUp: () => void;
  #finished: Acknowledgement[] = [];
  #renewals: Acknowledgement[] = [];
  /** Acknowledgements to retry. Each list is sent in a separate request. */
  #repeated: Acknowledgement[][] = [];
  readonly #inFlight = new Set<Acknowledgement[]>();
  /** A token for the pending claim, so that the response to an earlier claim is ignored. */
  #dueClaim: object | undefined = {};

  constructor({ topic, topicId, partition }: SharedPartition, wakeUp: () => void) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
    this.#wakeUp = wakeUp;
  }

  get hasAcknowledgements(): boolean {
    return this.#finished.length > 0 || this.#renewals.length > 0 || this.#repeated.length > 0;
  }

  /** Whether requests must wait until the leader has confirmed a claim. */
  get isSuspended(): boolean {
    return this.isQueue && this.needsClaim;
  }

  get needsClaim(): boolean {
    return this.#dueClaim !== undefined;
  }

  get canAcknowledge(): boolean {
    return this.hasAcknowledgements && !this.isSuspended;
  }

  get hasUnconfirmed(): boolean {
    return this.hasAcknowledgements || this.#inFlight.size > 0;
  }

  /** Renewals can succeed while the broker cannot store the outcomes of finished records. */
  get hasUnconfirmedOutcome(): boolean {
    const isOutcome = ([first]: Acknowledgement[]): boolean =>
      first !== undefined && first.type !== AcknowledgeType.RENEW;
    return this.#finished.length > 0 || this.#repeated.some(isOutcome) || [...this.#inFlight].some(isOutcome);
  }

  get holdsJobs(): boolean {
    return this.isQueue && (this.locks.size > 0 || this.hasUnconfirmed);
  }

  /** Whether a finished job would run again if the member left now. */
  get hasUnconfirmedSuccess(): boolean {
    return this.isQueue && this.#unconfirmed().some(({ type }) => type === AcknowledgeType.ACCEPT);
  }

  #unconfirmed(): Acknowledgement[] {
    return [this.#finished, ...this.#repeated, ...this.#inFlight].flat();
  }

  /** Called when the session has ended or its broker no longer leads the partition. */
  interrupt(why: string, cause?: unknown): void {
    this.requireClaim();
    if (!this.isQueue) this.loseAll(why, cause);
    // Requeue in-flight acknowledgements, because a hung broker may never respond.
    else for (const acknowledgements of this.#inFlight) this.repeat(acknowledgements);
  }

  requireClaim(): void {
    this.#dueClaim = {};
  }

  beginClaim(): Claim {
    const due = this.#dueClaim;
    const locks = [...this.locks.values()];
    const offsets = new Set([...this.locks.keys(), ...this.#unconfirmed().map(({ firstOffset }) => firstOffset)]);
    const confirm = (status: QueueStatus | null, renewedUntilMs: number): void => {
      if (this.#dueClaim !== due) return;
      this.#dueClaim = undefined;
      if (status === null) return;
      const lost = lostJobs(status);
      for (const lock of locks) {
        lock.expiresAtMs = renewedUntilMs;
        if (lock.isHeld) applyLoss(lock, lost);
      }
    };
    return { offsets: [...offsets].sort((left, right) => left - right), confirm };
  }

  /** A fetch cannot carry renewals, and any partition that it lists is added to the session. */
  get fitsIntoFetch(): boolean {
    if (this.isSuspended) return true;
    return this.#renewals.length === 0 && this.#repeated.length === 0 && (this.isWanted || this.#finished.length === 0);
  }

  acknowledge(
    lock: RecordLock,
    type: AcknowledgeType,
    failure: Failure | null,
    done: OnAcknowledged | undefined,
  ): void {
    const { offset, expiresAtMs } = lock;
    this.add({
      firstOffset: offset,
      lastOffset: offset,
      type,
      failure,
      expiresAtMs,
      lock,
      done,
      details: lock.takeDetails(),
      releasedDelivery:
        this.isQueue && type === AcknowledgeType.RELEASE && !failure?.isUnattempted ? lock.deliveryCount : 0,
    });
  }

  add(acknowledgement: Acknowledgement): void {
    (acknowledgement.type === AcknowledgeType.RENEW ? this.#renewals : this.#finished).push(acknowledgement);
    this.#wakeUp();
  }

  /**
   * Takes the acknowledgements for the next request. Renewals are sent separately, because a group may disallow them.
   */
  take(nowMs: number): Acknowledgement[] {
    if (this.isQueue && this.#repeated.length > 0) this.#dropOutdated();
    const waiting = this.#renewals.length > 0 ? this.#renewals : this.#finished;
    const taken = this.#repeated.shift() ?? waiting.splice(0, countForRequest(waiting));
    for (let at = 0; at < taken.length; at++)
      if ((taken[at]!.failure?.pauseMs ?? 0) > 0) taken[at] = withBackoffFrom(nowMs, taken[at]!);
    this.#inFlight.add(taken);
    return taken;
  }

  /**
   * Drops retried releases of redelivered jobs. The broker may already have applied them, and they must not end the new
   * delivery.
   */
  #dropOutdated(): void {
    const isCurrent = ({ type, firstOffset }: Acknowledgement): boolean =>
      type !== AcknowledgeType.RELEASE || !this.locks.has(firstOffset);
    this.#repeated = this.#repeated.map((list) => list.filter(isCurrent)).filter((list) => list.length > 0);
  }

  /** Requeues acknowledgements that the broker may not have applied. */
  repeat(acknowledgements: Acknowledgement[]): void {
    if (!this.#inFlight.delete(acknowledgements)) return;
    // Copy the list, so that a late response to the original request is ignored.
    this.#repeated.push([...acknowledgements]);
  }

  confirm(acknowledgements: Acknowledgement[], renewedUntilMs: number, status: QueueStatus | null): void {
    if (!this.#inFlight.delete(acknowledgements)) return;
    const lost = lostJobs(status);
    for (const { type, lock, done } of acknowledgements) {
      if (type === AcknowledgeType.RENEW && lock !== undefined) {
        lock.isRenewing = false;
        lock.expiresAtMs = renewedUntilMs;
      }
      if (lock !== undefined && lost?.get(lock.offset) === true) lock.cancel();
      // A retried release or rejection also finds no lock, so that does not count as a loss.
      const isLost = lock !== undefined && (lock.isHeld || type === AcknowledgeType.ACCEPT) && applyLoss(lock, lost);
      done?.(isLost || type === AcknowledgeType.RENEW ? lock?.loss : undefined);
    }
  }

  /** Handles rejected acknowledgements. Returns whether to back off before retrying them. */
  reject(acknowledgements: Acknowledgement[], code: number, message: string | null): boolean {
    if (!this.#inFlight.delete(acknowledgements)) return false;
    const error = brokerError(code, partitionName(this.topic, this.partition), message);
    if (LEADER_ERRORS.has(code)) {
      this.#repeated.push(acknowledgements);
      this.interrupt('the broker is no longer the partition leader', error);
    } else if (isRetriable(code as ErrorCode)) {
      this.#repeated.push(acknowledgements);
      return true;
    } else if (acknowledgements[0]?.type === AcknowledgeType.RENEW && RENEWALS_DISABLED.test(message ?? '')) {
      this.rejectsRenewals = true;
      // The locks remain valid until they expire.
      for (const { done } of acknowledgements) done?.(error);
    } else if (RECORD_ERRORS.has(code) && acknowledgements.length > 1) {
      // One lost lock fails the whole list. Bisect to find it, so that the other records are not redelivered.
      const half = acknowledgements.length >> 1;
      this.#repeated.push(acknowledgements.slice(0, half), acknowledgements.slice(half));
    } else {
      fail(acknowledgements, 'the broker rejected its acknowledgement', error);
    }
    return false;
  }

  /** Drops expired locks, and renews those that expire before `renewBeforeMs`. */
  checkLocks(nowMs: number, renewBeforeMs: number): void {
    const overMs = this.isQueue ? nowMs - MAX_OUTAGE_MS : nowMs;
    this.#dropWaiting(overMs, 'it expired before the broker could be reached');
    for (const lock of this.locks.values()) {
      if (lock.expiresAtMs <= overMs) lock.lose('it expired');
      else if (lock.expiresAtMs <= nowMs) lock.doubt();
      if (lock.isHeld && lock.expiresAtMs <= renewBeforeMs && !lock.isRenewing) lock.renew();
    }
  }

  loseAll(why: string, cause?: unknown): void {
    this.#dropWaiting(Infinity, why, cause);
    for (const lock of this.locks.values()) lock.lose(why, cause);
  }

  #dropWaiting(untilMs: number, why: string, cause?: unknown): void {
    if (!this.hasAcknowledgements) return;
    const isOver = ({ expiresAtMs }: Acknowledgement): boolean => expiresAtMs <= untilMs;
    const rest = (list: Acknowledgement[]): Acknowledgement[] => list.filter((each) => !isOver(each));
    const over = [this.#finished, this.#renewals, ...this.#repeated].flat().filter(isOver);
    this.#finished = rest(this.#finished);
    this.#renewals = rest(this.#renewals);
    this.#repeated = this.#repeated.map(rest).filter((list) => list.length > 0);
    fail(over, why, cause);
  }
}

function countForRequest(waiting: readonly Acknowledgement[]): number {
  const most = Math.min(waiting.length, MAX_ACKNOWLEDGEMENTS_PER_REQUEST);
  let count = 0;
  for (let bytes = 0; count < most && bytes < MAX_DETAIL_BYTES_PER_REQUEST; count++) {
    const { details, failure } = waiting[count]!;
    bytes += details?.result?.length ?? failure?.stack?.length ?? 0;
  }
  return count;
}

/** Maps the offset of each lost job to whether it was canceled. */
type LostJobs = ReadonlyMap<Offset, boolean> | undefined;

function lostJobs(status: QueueStatus | null): LostJobs {
  return status?.lost.length ? new Map(status.lost.map(({ offset, isCancelled }) => [offset, isCancelled])) : undefined;
}

/** Applies the loss if the job is in `lost`, and returns whether it was. */
function applyLoss(lock: RecordLock, lost: LostJobs): boolean {
  const isCancelled = lost?.get(lock.offset);
  if (isCancelled === undefined) return false;
  if (isCancelled) lock.cancel();
  else lock.lose('the broker released it');
  return true;
}

function fail(acknowledgements: readonly Acknowledgement[], why: string, cause: unknown): void {
  for (const { lock, done } of acknowledgements) {
    const error: SluiceError | undefined = lock?.lose(why, cause);
    done?.(error);
  }
}

/** A retry carries only the remaining delay, so that the job is due at the same time whichever request is applied. */
function withBackoffFrom(nowMs: number, acknowledgement: Acknowledgement): Acknowledgement {
  const { failure, backoffEndMs } = acknowledgement;
  if (backoffEndMs === undefined) return { ...acknowledgement, backoffEndMs: nowMs + failure!.pauseMs };
  return { ...acknowledgement, failure: { ...failure!, pauseMs: Math.max(0, Math.ceil(backoffEndMs - nowMs)) } };
}
