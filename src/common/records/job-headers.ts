/** The headers that carry a job's options. Any producer may set them. */
import { isUtf8 } from 'node:buffer';
import type { Offset, Timestamp } from '../base/units.ts';
import { MAX_BACKOFF_MS } from '../protocol/apis/delivery-failure.ts';
import {
  DEFAULT_PRIORITY,
  FIRST_PRIORITY,
  LAST_PRIORITY,
  MAX_ATTEMPTS,
  MAX_BACKOFF_MULTIPLIER,
  MAX_JOB_ID_BYTES,
} from '../protocol/apis/job-limits.ts';
import { DELAYED_OFFSET_HEADER, DELIVER_AT_HEADER, deliveryTimeOf } from './delivery-time.ts';
import type { RecordCursor } from './record-cursor.ts';

export const JOB_HEADER_PREFIX = 'sluice-job-';
export const JOB_ID_HEADER = 'sluice-job-id';
export const JOB_NAME_HEADER = 'sluice-job-name';
export const JOB_PRIORITY_HEADER = 'sluice-job-priority';
export const JOB_ATTEMPTS_HEADER = 'sluice-job-attempts';
/** `DELAY,MULTIPLIER,MAX` */
export const JOB_BACKOFF_HEADER = 'sluice-job-backoff';
/** `TIME:NAME` */
export const JOB_SCHEDULED_HEADER = 'sluice-job-scheduled';
/**
 * When a job with a fixed delivery time was added. The job's uid uses this time, because a recreated queue could repeat
 * the delivery time.
 */
export const JOB_ADDED_HEADER = 'sluice-job-added';
/**
 * `FIRST,LAST`: the offsets at which a retried job was originally added and at which it last failed. The first is part
 * of its ID.
 */
export const JOB_RETRIED_HEADER = 'sluice-job-retried';

export interface JobHeaders {
  id?: string;
  name?: string;
  priority: number;
  /** 0 means that the group's setting applies. */
  attempts: number;
  backoff?: JobBackoff;
  dueMs?: Timestamp;
  addedMs?: Timestamp;
  scheduled?: { name: string; atMs: Timestamp };
  retried?: { firstOffset: Offset; lastOffset: Offset };
}

export interface JobBackoff {
  delayMs: number;
  multiplier: number;
  maxDelayMs: number;
}

/** The longest valid value, which is a time plus a schedule name. */
const MAX_VALUE_BYTES = MAX_JOB_ID_BYTES + 16;
const POSITION = /^(\d+)-(\d+)$/;
const SCHEDULED = /^(\d{1,15}):(.+)$/s;
const RETRIED = /^(\d{1,15}),(\d{1,15})$/;
const DIGIT_ZERO = 0x30;
const NO_HEADERS: Readonly<JobHeaders> = Object.freeze(defaults());

const SHORT_TEXT = `UTF-8 of 1 to ${MAX_JOB_ID_BYTES} bytes`;
/** The format that a leader requires for each header. */
const FORMATS: readonly {
  readonly header: string;
  readonly rule: string;
  readonly isValid: (bytes: Buffer, from: number, to: number) => boolean;
}[] = [
  {
    header: JOB_ID_HEADER,
    rule: `${SHORT_TEXT} that does not look like a partition and offset, such as 0-17`,
    isValid: (bytes, from, to) =>
      isShortText(bytes, from, to) && !(isDigit(bytes[from]!) && POSITION.test(bytes.toString('latin1', from, to))),
  },
  { header: JOB_NAME_HEADER, rule: SHORT_TEXT, isValid: isShortText },
  {
    header: JOB_PRIORITY_HEADER,
    rule: `a whole number from ${FIRST_PRIORITY} to ${LAST_PRIORITY}, as text`,
    isValid: (bytes, from, to) => isBetween(parseDigits(bytes, from, to), FIRST_PRIORITY, LAST_PRIORITY),
  },
  {
    header: JOB_ATTEMPTS_HEADER,
    rule: `a whole number from 1 to ${MAX_ATTEMPTS}, as text`,
    isValid: (bytes, from, to) => isBetween(parseDigits(bytes, from, to), 1, MAX_ATTEMPTS),
  },
  {
    header: JOB_BACKOFF_HEADER,
    rule: `DELAY,MULTIPLIER,MAX such as 1000,2,60000, with at most ${MAX_BACKOFF_MS} ms and a multiplier from 1 to ${MAX_BACKOFF_MULTIPLIER}`,
    isValid: (bytes, from, to) => parseBackoff(bytes.toString('latin1', from, to)) !== undefined,
  },
];

/**
 * The job options of the cursor's record. If a header is repeated, the last one wins. A malformed header is treated as
 * absent: the leader rejects such records, but this one may predate the topic becoming a queue.
 * @throws CorruptRecords
 */
export function jobHeadersOf(cursor: RecordCursor): Readonly<JobHeaders> {
  if (cursor.headerCount === 0) return NO_HEADERS;
  const { bytes } = cursor;
  const job = defaults();
  let isDelayed = false;
  cursor.forEachHeader((keyAt, keyLength, from, length) => {
    if (length <= 0 || length > MAX_VALUE_BYTES) return;
    const to = from + length;
    if (isKey(bytes, keyAt, keyLength, JOB_ID_HEADER)) {
      const id = bytes.toString('utf8', from, to);
      if (length <= MAX_JOB_ID_BYTES && !POSITION.test(id)) job.id = id;
    } else if (isKey(bytes, keyAt, keyLength, JOB_PRIORITY_HEADER)) {
      const priority = parseDigits(bytes, from, to);
      if (priority >= FIRST_PRIORITY && priority <= LAST_PRIORITY) job.priority = priority;
    } else if (isKey(bytes, keyAt, keyLength, JOB_NAME_HEADER)) {
      if (length <= MAX_JOB_ID_BYTES) job.name = bytes.toString('utf8', from, to);
    } else if (isKey(bytes, keyAt, keyLength, JOB_ATTEMPTS_HEADER)) {
      const attempts = parseDigits(bytes, from, to);
      if (attempts <= MAX_ATTEMPTS) job.attempts = attempts;
    } else if (isKey(bytes, keyAt, keyLength, JOB_BACKOFF_HEADER)) {
      job.backoff = parseBackoff(bytes.toString('latin1', from, to)) ?? job.backoff;
    } else if (isKey(bytes, keyAt, keyLength, JOB_SCHEDULED_HEADER)) {
      const match = SCHEDULED.exec(bytes.toString('utf8', from, to));
      if (match !== null) job.scheduled = { name: match[2]!, atMs: Number(match[1]) };
    } else if (isKey(bytes, keyAt, keyLength, DELIVER_AT_HEADER)) {
      isDelayed = true;
    } else if (isKey(bytes, keyAt, keyLength, JOB_ADDED_HEADER)) {
      const addedMs = parseDigits(bytes, from, to);
      if (Number.isSafeInteger(addedMs)) job.addedMs = addedMs;
    } else if (isKey(bytes, keyAt, keyLength, JOB_RETRIED_HEADER)) {
      job.retried = parseRetried(bytes.toString('latin1', from, to));
    }
  });
  if (isDelayed) job.dueMs = deliveryTimeOf(cursor) || undefined;
  return job;
}

/**
 * Why a queue's leader rejects the cursor's record, or undefined if it accepts it.
 * @throws CorruptRecords
 */
export function jobHeaderProblem(cursor: RecordCursor): string | undefined {
  if (cursor.headerCount === 0) return undefined;
  const { bytes } = cursor;
  let problem: string | undefined;
  cursor.forEachHeader((keyAt, keyLength, from, length) => {
    for (const { header, rule, isValid } of FORMATS) {
      if (!isKey(bytes, keyAt, keyLength, header)) continue;
      if (length > 0 && length <= MAX_VALUE_BYTES && isValid(bytes, from, from + length)) return;
      problem ??= `the header ${header} must be ${rule}`;
    }
  });
  return problem;
}

/** The position that an ID such as `0-17` refers to. Undefined for an application-chosen ID. */
export function positionOf(id: string): { partition: number; offset: Offset } | undefined {
  const match = POSITION.exec(id);
  return match === null ? undefined : { partition: Number(match[1]), offset: Number(match[2]) };
}

/** The ID that a worker sees for the record at this position. A dead-letter record carries its job's headers. */
export function jobIdOf(
  partition: number,
  offset: Offset,
  headers: readonly { readonly key: string; readonly value: Buffer | null }[],
): string {
  const text = (name: string) => headers.findLast(({ key }) => key === name)?.value?.toString() ?? '';
  const id = text(JOB_ID_HEADER);
  if (id !== '' && Buffer.byteLength(id) <= MAX_JOB_ID_BYTES && !POSITION.test(id)) return id;
  const delayed = /^\d{1,15}$/.exec(text(DELAYED_OFFSET_HEADER))?.[0];
  return `${partition}-${delayed ?? parseRetried(text(JOB_RETRIED_HEADER))?.firstOffset ?? offset}`;
}

/** The headers for retrying a job that failed permanently at `offset`. */
export function retriedHeaders<Header extends { readonly key: string; readonly value: Buffer | null }>(
  headers: readonly Header[],
  offset: Offset,
): (Header | { key: string; value: Buffer })[] {
  const before = parseRetried(String(headers.findLast(({ key }) => key === JOB_RETRIED_HEADER)?.value));
  return [
    ...headers.filter(({ key }) => key !== JOB_RETRIED_HEADER && key !== DELIVER_AT_HEADER),
    { key: JOB_RETRIED_HEADER, value: Buffer.from(`${before?.firstOffset ?? offset},${offset}`) },
  ];
}

function parseRetried(text: string): JobHeaders['retried'] {
  const match = RETRIED.exec(text);
  return match === null ? undefined : { firstOffset: Number(match[1]), lastOffset: Number(match[2]) };
}

export function formatBackoff({ delayMs, multiplier, maxDelayMs }: JobBackoff): string {
  return `${delayMs},${multiplier},${maxDelayMs}`;
}

function parseBackoff(text: string): JobBackoff | undefined {
  if (!/^\d+,\d+(?:\.\d+)?,\d+$/.test(text)) return undefined;
  const [delayMs, multiplier, maxDelayMs] = text.split(',').map(Number) as [number, number, number];
  const isValid =
    Math.max(delayMs, maxDelayMs) <= MAX_BACKOFF_MS && multiplier >= 1 && multiplier <= MAX_BACKOFF_MULTIPLIER;
  return isValid ? { delayMs, multiplier, maxDelayMs } : undefined;
}

/** Sets every field, so that all results share one object shape. */
function defaults(): JobHeaders {
  return {
    id: undefined,
    name: undefined,
    priority: DEFAULT_PRIORITY,
    attempts: 0,
    backoff: undefined,
    dueMs: undefined,
    addedMs: undefined,
    scheduled: undefined,
    retried: undefined,
  };
}

/** Compares from the end, because the names share a prefix. */
function isKey(bytes: Buffer, at: number, length: number, name: string): boolean {
  if (length !== name.length) return false;
  for (let index = length - 1; index >= 0; index--) if (bytes[at + index] !== name.charCodeAt(index)) return false;
  return true;
}

/**
 * Requires valid UTF-8, because invalid bytes all decode to the same replacement character, and distinct IDs would
 * collide.
 */
function isShortText(bytes: Buffer, from: number, to: number): boolean {
  if (to - from > MAX_JOB_ID_BYTES) return false;
  for (let at = from; at < to; at++) if (bytes[at]! >= 0x80) return isUtf8(bytes.subarray(at, to));
  return true;
}

function isDigit(byte: number): boolean {
  return isBetween(byte - DIGIT_ZERO, 0, 9);
}

function isBetween(value: number, least: number, most: number): boolean {
  return value >= least && value <= most;
}

/** NaN for anything but digits. */
function parseDigits(bytes: Buffer, from: number, to: number): number {
  let value = 0;
  for (let at = from; at < to; at++) {
    const digit = bytes[at]! - DIGIT_ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = 10 * value + digit;
  }
  return value;
}
