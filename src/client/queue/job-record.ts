/** Validates a new job and converts its options to record headers. */

import { isBytes } from '../../common/base/bytes/is-bytes.ts';
import type { Clock } from '../../common/base/clock.ts';
import { toEpochMs } from '../../common/base/instant.ts';
import { parseDate } from '../../common/base/text/parse-date.ts';
import type { Timestamp } from '../../common/base/units.ts';
import { MAX_BACKOFF_MS } from '../../common/protocol/apis/delivery-failure.ts';
import {
  FIRST_PRIORITY,
  LAST_PRIORITY,
  MAX_ATTEMPTS,
  MAX_BACKOFF_MULTIPLIER,
  MAX_JOB_ID_BYTES,
} from '../../common/protocol/apis/job-limits.ts';
import {
  DELAYED_OFFSET_HEADER,
  DELAYED_UNTIL_HEADER,
  DELIVER_AT_HEADER,
  deliveryTimeProblem,
  MIN_TIME_MS,
} from '../../common/records/delivery-time.ts';
import {
  formatBackoff,
  JOB_ADDED_HEADER,
  JOB_ATTEMPTS_HEADER,
  JOB_BACKOFF_HEADER,
  JOB_HEADER_PREFIX,
  JOB_ID_HEADER,
  JOB_NAME_HEADER,
  JOB_PRIORITY_HEADER,
  positionOf,
} from '../../common/records/job-headers.ts';
import {
  anObject,
  type Check,
  checked,
  checkOptions,
  either,
  fields,
  flag,
  must,
  recordHeaders,
  text,
} from '../base/arguments.ts';
import { invalidOption } from '../base/errors.ts';
import { onlyKnown } from '../base/unknown-options.ts';
import type { ProducerRecord } from '../producer/producer-record.ts';
import { between } from '../share/limits.ts';
import { completeBackoff } from './backoff.ts';
import type { AddOptions, Backoff, ScheduleOptions } from './queue.ts';

type Header = NonNullable<ProducerRecord['headers']>[number];

export interface JobRecord<V> {
  readonly topic: string;
  readonly value: V;
  readonly key?: string;
  readonly headers?: readonly Header[];
  readonly id?: string;
  /** The timestamp in the job's uid, if it differs from the record timestamp. */
  readonly uidMs?: Timestamp;
  /** The name of the option that delays this job, if any. */
  readonly delayOption?: string;
  /** The name of an option that requires the topic to be a queue, if any. */
  readonly queueOption?: string;
}

/** UTF-8 encodes every lone surrogate as the same replacement character, so distinct IDs would collide. */
const LONE_SURROGATE = /\p{Surrogate}/u;

export const shortText: Check = must(
  `a string of 1 to ${MAX_JOB_ID_BYTES} bytes`,
  (value) =>
    typeof value === 'string' &&
    value !== '' &&
    Buffer.byteLength(value) <= MAX_JOB_ID_BYTES &&
    !LONE_SURROGATE.test(value),
);

const aValue = must('the job data (pass {} if there is none)', (value) => value !== undefined && value !== null);
const backoff = between(0, MAX_BACKOFF_MS);
const multiplier = must(
  `a number from 1 to ${MAX_BACKOFF_MULTIPLIER}`,
  (value) => typeof value === 'number' && value >= 1 && value <= MAX_BACKOFF_MULTIPLIER,
);

const JOB_OPTIONS = {
  name: shortText,
  priority: between(FIRST_PRIORITY, LAST_PRIORITY),
  attempts: between(1, MAX_ATTEMPTS),
  backoff: either(
    'up to a day in milliseconds, or an object with delayMs',
    backoff,
    onlyKnown(fields<Backoff>({ delayMs: backoff }, { multiplier, maxDelayMs: backoff })),
  ),
  headers: recordHeaders,
};

export const SCHEDULE_OPTIONS: Record<keyof ScheduleOptions, Check> = { ...JOB_OPTIONS, skipIfUnfinished: flag };

const ADD_OPTIONS = {
  ...JOB_OPTIONS,
  id: shortText,
  key: text,
  delayMs: must('a finite number', Number.isFinite),
  at: must('a date, or milliseconds since the epoch', (value) => Number.isFinite(toEpochMs(value))),
};

const QUEUE_OPTIONS = ['id', 'priority', 'attempts', 'backoff'] as const;

/** Throws a SluiceError INVALID_ARGUMENT or INVALID_OPTION. */
export function toJobRecord<V>(clock: Clock, topic: string, value: V, options: AddOptions | undefined): JobRecord<V> {
  checked('value', value, aValue);
  if (options === undefined) return { topic, value };
  checkOptions(checked('options', options, anObject), ADD_OPTIONS);
  const { key, id, name, priority, attempts, backoff, delayMs, at } = options;
  if (id !== undefined && positionOf(id) !== undefined) {
    throw invalidOption(
      `the id ${id} looks like the partition and offset of a job, which is the format of default IDs`,
      `Add a prefix, as in job-${id}.`,
    );
  }
  if (delayMs !== undefined && at !== undefined)
    throw invalidOption('a job cannot have both delayMs and at', 'Remove one of the two options.');
  const delayOption = delayOptionOf(options);
  const dueMs = delayOption === undefined ? undefined : dueTime(options, clock.wallMs());
  const headers = userHeaders(options.headers);
  if (id !== undefined) headers.push({ key: JOB_ID_HEADER, value: id });
  if (name !== undefined) headers.push({ key: JOB_NAME_HEADER, value: name });
  if (priority !== undefined) headers.push({ key: JOB_PRIORITY_HEADER, value: String(priority) });
  if (attempts !== undefined) headers.push({ key: JOB_ATTEMPTS_HEADER, value: String(attempts) });
  if (backoff !== undefined) headers.push({ key: JOB_BACKOFF_HEADER, value: formatBackoff(completeBackoff(backoff)) });
  if (dueMs !== undefined) headers.push({ key: DELIVER_AT_HEADER, value: String(dueMs) });
  const addedMs = at === undefined ? undefined : Math.floor(clock.wallMs());
  if (addedMs !== undefined) headers.push({ key: JOB_ADDED_HEADER, value: String(addedMs) });
  const queueOption = QUEUE_OPTIONS.find((option) => options[option] !== undefined);
  return { topic, value, key, headers, id, uidMs: addedMs ?? dueMs ?? dueTimeIn(headers), delayOption, queueOption };
}

/** Makes `delayMs` relative to a test cluster's clock. */
export function withClusterTime<V>(record: JobRecord<V>, aheadMs: number): JobRecord<V> {
  if (aheadMs === 0 || record.delayOption !== 'delayMs') return record;
  const dueMs = record.uidMs! + aheadMs;
  const headers = [...(record.headers as Header[]).slice(0, -1), { key: DELIVER_AT_HEADER, value: String(dueMs) }];
  return { ...record, headers, uidMs: dueMs };
}

function delayOptionOf({ at, delayMs }: AddOptions): string | undefined {
  if (at !== undefined) return 'at';
  return delayMs !== undefined && delayMs > 0 ? 'delayMs' : undefined;
}

function dueTime(options: AddOptions, nowMs: Timestamp): Timestamp {
  const { delayMs } = options;
  const at = toEpochMs(options.at);
  const dueMs = Math.ceil(at === undefined ? nowMs + delayMs! : at);
  // A delay must also be accepted under a fake Date that starts in 1970.
  const shiftMs = at === undefined ? Math.max(0, MIN_TIME_MS - nowMs) : 0;
  if (deliveryTimeProblem(dueMs + shiftMs, nowMs + shiftMs) === undefined) return dueMs;
  const problem =
    dueMs > nowMs ? 'is more than a year ahead' : 'looks like seconds or a duration rather than a timestamp';
  const remedy =
    'Specify delayMs in milliseconds from now, or at as a Date, a Temporal.Instant or milliseconds since the epoch.';
  throw invalidOption(`${delayOptionOf(options)} ${at ?? delayMs} ${problem}`, remedy);
}

/** An application may set the header directly, in which case the leader validates it. */
function dueTimeIn(headers: readonly Header[]): Timestamp | undefined {
  const value = headers.findLast((header) => header?.key === DELIVER_AT_HEADER)?.value;
  const time = isBytes(value) ? Buffer.from(value).toString() : value;
  return typeof time === 'string' ? Number(time) || parseDate(time) : undefined;
}

/**
 * Drops the queue's own headers. A handler may forward its record's headers to a new job, which would then get the same
 * ID.
 */
function userHeaders(headers: AddOptions['headers']): Header[] {
  if (headers === undefined) return [];
  const list: Header[] = Array.isArray(headers)
    ? headers
    : Object.entries(headers).map(([key, value]) => ({ key, value }));
  return list.filter((header) => {
    // The producer reports a malformed header.
    const key = String(header?.key);
    return key !== DELAYED_OFFSET_HEADER && key !== DELAYED_UNTIL_HEADER && !key.startsWith(JOB_HEADER_PREFIX);
  });
}
