/** A job as its handler sees it. */
import type { Timestamp } from '../../base/units.ts';
import { DELAYED_OFFSET_HEADER } from '../../records/delivery-time.ts';
import type { RecordHeader } from '../../records/reader.ts';
import type { ReceivedRecord } from '../public/received-record.ts';
import type { RecordLock } from '../share/record-lock.ts';
import { checkedPause, type ReleaseOptions } from '../share/share-record.ts';
import { reasonOf } from './reason.ts';

export interface Job<V> {
  /** Partition and offset, such as `0-17`. It is what `add` has returned, in every attempt. */
  readonly id: string;
  readonly value: V;
  readonly key: string | null;
  /** 1 at the first attempt. */
  readonly attempt: number;
  /** When the job was added, or became due, in milliseconds since the epoch. */
  readonly timestamp: Timestamp;
  readonly headers: readonly RecordHeader[];
  /** Fires when this attempt does not count any more, because its lock is lost or its time is over. */
  readonly signal: AbortSignal;
  /** The record of the job, with its bytes. */
  readonly record: ReceivedRecord<string, V>;
  /** When the handler ends, this attempt has failed. `delayMs` replaces the backoff, and needs Sluice. */
  retry(options?: ReleaseOptions): void;
  /** When the handler ends, the job has failed for good and becomes a dead letter. */
  reject(reason?: string | Error): void;
}

export interface Decision {
  readonly isFinal: boolean;
  readonly pauseMs: number | undefined;
  readonly reason: string | undefined;
}

export class HeldJob<V> implements Job<V> {
  readonly record: ReceivedRecord<string, V>;
  readonly attempt: number;
  /** Set by the worker before it calls the handler. */
  value!: V;
  readonly #lock: RecordLock;
  #decision: Decision | undefined;

  constructor(record: ReceivedRecord<string, V>, lock: RecordLock) {
    this.record = record;
    this.attempt = lock.deliveryCount;
    this.#lock = lock;
  }

  /** These are static, so that a program that logs or copies a job does not see them. */
  static lockOf(job: HeldJob<unknown>): RecordLock {
    return job.#lock;
  }

  static decisionOf(job: HeldJob<unknown>): Decision | undefined {
    return job.#decision;
  }

  get id(): string {
    // A job for later is delivered as a copy at another offset.
    return `${this.record.partition}-${this.record.header(DELAYED_OFFSET_HEADER) ?? this.#lock.offset}`;
  }

  get key(): string | null {
    return this.record.key;
  }

  get timestamp(): Timestamp {
    return this.record.timestamp;
  }

  get headers(): readonly RecordHeader[] {
    return this.record.headers;
  }

  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  retry(options?: ReleaseOptions): void {
    const pauseMs = checkedPause(this.#lock, options);
    this.#decision = { isFinal: false, pauseMs, reason: options?.reason ?? undefined };
  }

  /** Takes any reason, because an error here would retry a job that must not run again. */
  reject(reason?: unknown): void {
    const text = reason === undefined || reason === null ? undefined : reasonOf(reason);
    this.#decision = { isFinal: true, pauseMs: undefined, reason: text };
  }
}
