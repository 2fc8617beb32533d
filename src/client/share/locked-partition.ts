/** The locks that a member holds in one partition at one broker, and its acknowledgements that are not sent yet. */
import type { SluiceError } from '../../base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../base/units.ts';
import type { Uuid } from '../../base/uuid.ts';
import { ErrorCode, isRetriable } from '../../protocol/error-codes.ts';
import { brokerError } from '../errors.ts';
import { type AcknowledgedRange, AcknowledgeType, type Failure, type OnAcknowledged } from './acknowledgements.ts';
import type { LockOwner, RecordLock } from './record-lock.ts';

export interface SharedPartition extends TopicPartition {
  readonly topicId: Uuid;
}

export interface Acknowledgement extends AcknowledgedRange {
  /** After this time it is not sent any more. */
  readonly expiresAtMs: number;
  /** Undefined for offsets without a readable record. */
  readonly lock: RecordLock | undefined;
  readonly done: OnAcknowledged | undefined;
}

/** After these errors the broker has no locks in the partition. A new leader starts without any. */
export const LEADER_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.FENCED_STATE_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
]);

/** Only the message, of Apache Kafka or of Sluice, tells this from a lost lock. */
const RENEWALS_DISABLED = /not enabled|share\.renew\.acknowledge\.enable/;

/** With a reason of the greatest length in each, a request stays below a few megabytes. */
const MAX_ACKNOWLEDGEMENTS_PER_REQUEST = 2000;

export class LockedPartition implements SharedPartition, LockOwner {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly locks = new Map<Offset, RecordLock>();
  isOnSluice = false;
  /** Whether the member fetches this partition from this broker. */
  isWanted = false;
  /** Whether the broker's session contains it. */
  isInSession = false;
  readonly #wakeUp: () => void;
  #finished: Acknowledgement[] = [];
  #renewals: Acknowledgement[] = [];
  /** Each of these lists is sent again in a request of its own. */
  #repeated: Acknowledgement[][] = [];

  constructor({ topic, topicId, partition }: SharedPartition, wakeUp: () => void) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
    this.#wakeUp = wakeUp;
  }

  get hasAcknowledgements(): boolean {
    return this.#finished.length > 0 || this.#renewals.length > 0 || this.#repeated.length > 0;
  }

  /** A fetch cannot carry renewals, and a partition that it names joins the session. */
  get fitsIntoFetch(): boolean {
    return this.#renewals.length === 0 && this.#repeated.length === 0 && (this.isWanted || this.#finished.length === 0);
  }

  acknowledge(
    lock: RecordLock,
    type: AcknowledgeType,
    failure: Failure | null,
    done: OnAcknowledged | undefined,
  ): void {
    const { offset, expiresAtMs } = lock;
    this.add({ firstOffset: offset, lastOffset: offset, type, failure, expiresAtMs, lock, done });
  }

  add(acknowledgement: Acknowledgement): void {
    (acknowledgement.type === AcknowledgeType.RENEW ? this.#renewals : this.#finished).push(acknowledgement);
    this.#wakeUp();
  }

  /** The acknowledgements for the next request. Renewals go alone, because a group may refuse them all. */
  take(): Acknowledgement[] {
    const waiting = this.#renewals.length > 0 ? this.#renewals : this.#finished;
    return this.#repeated.shift() ?? waiting.splice(0, MAX_ACKNOWLEDGEMENTS_PER_REQUEST);
  }

  /** Takes back acknowledgements that the broker may not have applied. */
  repeat(acknowledgements: Acknowledgement[]): void {
    this.#repeated.push(acknowledgements);
  }

  confirm(acknowledgements: readonly Acknowledgement[], renewedUntilMs: number): void {
    for (const { type, lock, done } of acknowledgements) {
      if (type === AcknowledgeType.RENEW && lock !== undefined) {
        lock.isRenewing = false;
        lock.expiresAtMs = renewedUntilMs;
      }
      done?.(type === AcknowledgeType.RENEW ? lock?.loss : undefined);
    }
  }

  /** Returns whether the broker needs time before they are sent again. */
  refuse(acknowledgements: Acknowledgement[], code: number, message: string | null): boolean {
    const error = brokerError(code, partitionName(this.topic, this.partition), message);
    const isAboutRecord = code === ErrorCode.INVALID_RECORD_STATE || code === ErrorCode.INVALID_REQUEST;
    if (LEADER_ERRORS.has(code)) {
      fail(acknowledgements, 'the broker does not lead the partition any more', error);
      this.loseAll('the broker does not lead the partition any more', error);
    } else if (isRetriable(code as ErrorCode)) {
      this.repeat(acknowledgements);
      return true;
    } else if (acknowledgements[0]?.type === AcknowledgeType.RENEW && RENEWALS_DISABLED.test(message ?? '')) {
      // The locks last until their time is over.
      for (const { done } of acknowledgements) done?.(error);
    } else if (isAboutRecord && acknowledgements.length > 1) {
      // One lost lock fails the whole list. Halving finds it, so that the other records are not delivered again.
      const half = acknowledgements.length >> 1;
      this.#repeated.push(acknowledgements.slice(0, half), acknowledgements.slice(half));
    } else {
      fail(acknowledgements, 'the broker has refused its acknowledgement', error);
    }
    return false;
  }

  /** Gives up locks whose time is over, and renews those that end before `renewBeforeMs`. */
  checkLocks(nowMs: number, renewBeforeMs: number): void {
    this.#dropWaiting(nowMs, 'its time was over before the broker could be reached');
    for (const lock of this.locks.values()) {
      if (lock.expiresAtMs <= nowMs) lock.lose('its time is over');
      else if (lock.expiresAtMs <= renewBeforeMs && !lock.isRenewing) lock.renew();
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

function fail(acknowledgements: readonly Acknowledgement[], why: string, cause: unknown): void {
  for (const { lock, done } of acknowledgements) {
    const error: SluiceError | undefined = lock?.lose(why, cause);
    done?.(error);
  }
}
