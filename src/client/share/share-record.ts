/** A record of a share consumer, with the methods that acknowledge it. */
import { MAX_BACKOFF_MS } from '../../common/protocol/apis/delivery-failure.ts';
import type { RecordCursor } from '../../common/records/record-cursor.ts';
import { type Check, checked, must, optional, text } from '../base/arguments.ts';
import { knownOptions } from '../base/unknown-options.ts';
import { type Deserializers, ReceivedRecord } from '../consumer/delivery/received-record.ts';
import type { FetchedBatch } from '../consumer/fetching/fetched-batch.ts';
import type { OnAcknowledged } from './acknowledgements.ts';
import { needsSluice } from './broker-support.ts';
import type { RecordLock } from './record-lock.ts';

export interface RejectOptions {
  /** The failure reason. Sluice stores up to 1000 characters; Apache Kafka does not store it. */
  readonly reason?: string;
}

export interface ReleaseOptions extends RejectOptions {
  /** The delay before redelivery, up to a day. Requires a Sluice broker. Default: the group's backoff. */
  readonly delayMs?: number;
}

const pause: Check = must(
  `a number from 0 to ${MAX_BACKOFF_MS}`,
  (value) => typeof value === 'number' && value >= 0 && value <= MAX_BACKOFF_MS,
);
const releaseOptions = optional(knownOptions<ReleaseOptions>({ reason: text, delayMs: pause }));

/** Returns the delay in whole milliseconds. Throws a SluiceError INVALID_ARGUMENT or NEEDS_SLUICE. */
export function checkedPause(lock: RecordLock, options: ReleaseOptions | undefined): number | undefined {
  const delayMs = checked('options', options, releaseOptions)?.delayMs ?? undefined;
  if (delayMs === undefined) return undefined;
  if (delayMs > 0 && !lock.partition.isOnSluice) throw needsSluice('delayMs', 'redelivery delays');
  return Math.ceil(delayMs);
}

/**
 * A record delivered to a share consumer. Its methods resolve to true once the broker confirms the acknowledgment, or
 * false if the lock was lost or the record was already acknowledged. They never reject, so awaiting them is optional.
 */
export class ShareRecord<K, V> extends ReceivedRecord<K, V> {
  /** The delivery count, starting at 1. */
  readonly deliveryCount: number;
  readonly #lock: RecordLock;
  readonly #onProgress: () => void;

  constructor(
    batch: FetchedBatch,
    cursor: RecordCursor,
    deserializers: Deserializers<K, V>,
    lock: RecordLock,
    onProgress: () => void,
  ) {
    super(batch, cursor, deserializers);
    this.deliveryCount = lock.deliveryCount;
    this.#lock = lock;
    this.#onProgress = onProgress;
  }

  /** Aborted when the lock is lost, with a LOCK_LOST SluiceError as the reason. */
  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  /** Acknowledges the record as successfully processed. */
  accept(): Promise<boolean> {
    return this.#send((done) => this.#lock.accept(done));
  }

  /** Releases the record for redelivery, unless it has reached the delivery limit. Can throw NEEDS_SLUICE. */
  release(options?: ReleaseOptions): Promise<boolean> {
    const pauseMs = checkedPause(this.#lock, options);
    return this.#send((done) => this.#lock.release(pauseMs, options?.reason ?? undefined, done));
  }

  /** Rejects the record permanently. It is dead-lettered if the group has a dead-letter topic. */
  reject(options?: RejectOptions): Promise<boolean> {
    const reason = checked('options', options, releaseOptions)?.reason ?? undefined;
    return this.#send((done) => this.#lock.reject(reason, done));
  }

  /** Renews the lock, restarting its timeout. */
  renew(): Promise<boolean> {
    return this.#send((done) => this.#lock.renew(done));
  }

  #send(acknowledge: (done: OnAcknowledged) => void): Promise<boolean> {
    this.#onProgress();
    return new Promise((resolve) => acknowledge((error) => resolve(error === undefined)));
  }
}
