/** A job, as passed to a handler. */

import type { Timestamp } from '../../common/base/units.ts';
import { MAX_PROGRESS_BYTES } from '../../common/protocol/apis/job-limits.ts';
import { DELAYED_OFFSET_HEADER, DELAYED_UNTIL_HEADER, DELIVER_AT_HEADER } from '../../common/records/delivery-time.ts';
import { JOB_HEADER_PREFIX, type JobHeaders } from '../../common/records/job-headers.ts';
import type { RecordHeader } from '../../common/records/reader.ts';
import { atLeast, checked, fields, must } from '../base/arguments.ts';
import { withoutBigints } from '../base/with-json.ts';
import type { ReceivedRecord } from '../consumer/delivery/received-record.ts';
import { needsSluice } from '../share/broker-support.ts';
import type { RecordLock } from '../share/record-lock.ts';
import { checkedPause, type ReleaseOptions } from '../share/share-record.ts';
import { notAQueue } from './queue-leaders.ts';
import { reasonOf } from './reason.ts';

export interface Job<V> {
  /** The job ID returned by `add`: either a custom ID or the partition and offset, such as `0-17`. */
  readonly id: string;
  /**
   * A unique identifier that is stable across attempts, for use as an idempotency key. It is never reused, even by a
   * job with the same `id` or in a recreated queue.
   */
  readonly uid: string;
  readonly name: string | undefined;
  readonly priority: number;
  /** The scheduled time of a job added by a schedule, in milliseconds since the epoch. */
  readonly scheduledAt: Timestamp | undefined;
  readonly value: V;
  readonly key: string | null;
  /** The attempt number, starting at 1. */
  readonly attempt: number;
  /** When the job was added, or became due, in milliseconds since the epoch. */
  readonly timestamp: Timestamp;
  readonly headers: readonly RecordHeader[];
  /**
   * Aborted with JOB_CANCELLED, JOB_TIMED_OUT, LOCK_LOST or CLIENT_CLOSED. After that, the handler's result or error is
   * ignored.
   */
  readonly signal: AbortSignal;
  /** The underlying record, including its raw bytes. */
  readonly record: ReceivedRecord<string, V>;
  /** Fails this attempt once the handler finishes. `delayMs` overrides the backoff and requires Sluice. */
  retry(options?: ReleaseOptions): void;
  /** Fails the job permanently and dead-letters it once the handler finishes. */
  reject(reason?: string | Error): void;
  /**
   * Postpones the job by up to a day once the handler finishes, without using up an attempt. Requires a Sluice broker.
   */
  postpone(options: PostponeOptions): void;
  /**
   * Reports progress, which is visible through `get` within about a second. Limited to 1 KiB of JSON. Requires a Sluice
   * broker.
   */
  progress(value: unknown): void;
}

export interface PostponeOptions {
  readonly delayMs: number;
}

const postponeOptions = fields<PostponeOptions>({ delayMs: atLeast(0) }, {});

export interface Decision {
  readonly action: 'retry' | 'reject' | 'postpone';
  readonly pauseMs: number | undefined;
  readonly reason: string | undefined;
  /** What the handler passed to `reject`. */
  readonly cause?: unknown;
}

export class HeldJob<V> implements Job<V> {
  readonly record: ReceivedRecord<string, V>;
  readonly attempt: number;
  /** Set by the worker before it calls the handler. */
  value!: V;
  readonly #lock: RecordLock;
  readonly #options: JobHeaders;
  #decision: Decision | undefined;

  constructor(record: ReceivedRecord<string, V>, lock: RecordLock, options: JobHeaders) {
    this.#options = options;
    this.record = record;
    this.attempt = lock.deliveryCount;
    this.#lock = lock;
  }

  /** These accessors are static, so that they do not show up when an application logs or copies a job. */
  static lockOf(job: HeldJob<unknown>): RecordLock {
    return job.#lock;
  }

  static decisionOf(job: HeldJob<unknown>): Decision | undefined {
    return job.#decision;
  }

  /** False if the limit is unknown. `configured` is the group's limit, for a leader that does not report it. */
  static isLastAttempt(job: HeldJob<unknown>, configured: number | undefined): boolean {
    const { isQueue, maxAttempts } = job.#lock.partition;
    return job.attempt >= ((isQueue && job.#options.attempts) || maxAttempts || configured || Infinity);
  }

  get id(): string {
    return this.#options.id ?? addedPosition(this.record, this.#options);
  }

  get uid(): string {
    return uidOf(this.record, this.#options);
  }

  get name(): string | undefined {
    return this.#options.name;
  }

  get priority(): number {
    return this.#options.priority;
  }

  get scheduledAt(): Timestamp | undefined {
    return this.#options.scheduled?.atMs;
  }

  get key(): string | null {
    return this.record.key;
  }

  get timestamp(): Timestamp {
    return Math.max(this.record.timestamp, this.#options.dueMs ?? -1);
  }

  get headers(): readonly RecordHeader[] {
    return this.record.headers.filter(({ key }) => key !== DELIVER_AT_HEADER && !key.startsWith(JOB_HEADER_PREFIX));
  }

  get signal(): AbortSignal {
    return this.#lock.signal;
  }

  retry(options?: ReleaseOptions): void {
    const pauseMs = checkedPause(this.#lock, options);
    this.#decision = { action: 'retry', pauseMs, reason: options?.reason ?? undefined };
  }

  /** Accepts a reason of any type, because throwing here would retry a job that must not run again. */
  reject(reason?: unknown): void {
    const text = reason === undefined || reason === null ? undefined : reasonOf(reason);
    this.#decision = { action: 'reject', pauseMs: undefined, reason: text, cause: reason };
  }

  postpone(options: PostponeOptions): void {
    this.#requireQueue('postpone');
    const pauseMs = checkedPause(this.#lock, checked('options', options, postponeOptions));
    this.#decision = { action: 'postpone', pauseMs, reason: undefined };
  }

  progress(value: unknown): void {
    this.#requireQueue('progress');
    const json = toJson(value, MAX_PROGRESS_BYTES, stringifyProgress);
    checked(
      'progress',
      value,
      must(`JSON of at most ${MAX_PROGRESS_BYTES} bytes`, () => json.length > 0),
    );
    this.#lock.progress = json;
  }

  toJSON(): Record<string, unknown> {
    const { id, uid, name, priority, scheduledAt, key, attempt, timestamp } = this;
    const record = this.record.toJSON();
    return { id, uid, name, priority, scheduledAt, key, attempt, timestamp, value: withoutBigints(this.value), record };
  }

  #requireQueue(call: string): void {
    const { isQueue, isOnSluice, topic } = this.#lock.partition;
    if (!isQueue) throw isOnSluice ? notAQueue(topic) : needsSluice(call, 'job queues');
  }
}

/** Progress is only displayed, so neither a NaN from dividing 0 by 0 nor a large ID from the job's value may fail the job. */
function stringifyProgress(value: unknown): string {
  return JSON.stringify(value, (_, part: unknown) => (typeof part === 'bigint' ? String(part) : part));
}

/** Returns an empty buffer if the value cannot be serialized within `maxBytes`. */
export function toJson(value: unknown, maxBytes: number, stringify: (value: unknown) => string): Buffer {
  try {
    // Serializing a large binary value would take seconds.
    const text = ArrayBuffer.isView(value) && value.byteLength > maxBytes ? '' : (stringify(value) ?? '');
    return Buffer.from(Buffer.byteLength(text) > maxBytes ? '' : text);
  } catch {
    return Buffer.alloc(0);
  }
}

export function uidOf(record: ReceivedRecord<string, unknown>, options: JobHeaders): string {
  const { addedMs, dueMs } = options;
  const time = addedMs ?? dueMs ?? record.header(DELAYED_UNTIL_HEADER)?.toString() ?? record.timestamp;
  return formatUid(record.topic, addedPosition(record, options), time);
}

/** The timestamp distinguishes two jobs at the same position after a topic has been recreated or truncated. */
export function formatUid(topic: string, position: string, time: Timestamp | string): string {
  return `${topic}:${position}:${time}`;
}

/** The job's original position. Its offset changes after a retry, and when a non-queue topic copies a delayed job. */
function addedPosition(record: ReceivedRecord<string, unknown>, { retried }: JobHeaders): string {
  return `${record.partition}-${record.header(DELAYED_OFFSET_HEADER) ?? retried?.firstOffset ?? record.offset}`;
}
