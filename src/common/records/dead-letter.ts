/**
 * The headers of a dead-letter record. A broker writes those from KIP-1191, plus four that Sluice adds. A consumer writes its
 * own set.
 */
import { type Int64, parseInt64 } from '../base/bytes/int64.ts';
import type { Offset } from '../base/units.ts';
import type { NewHeader } from './builder.ts';
import { DELIVER_AT_HEADER } from './delivery-time.ts';

/**
 * Whether a dead letter contains the original key, value and headers and, if not, why: copying is disabled for the
 * group, the record is too large for the target topic, or the record was deleted or corrupt.
 */
export type DeadLetterContent = (typeof CONTENTS)[number];
const CONTENTS = ['copied', 'omitted', 'too-large', 'unavailable'] as const;

export interface DeadLetter {
  /** With `partition` and `offset`, the location of the record that failed. */
  readonly topic: string;
  readonly partition: number;
  readonly offset: Offset;
  readonly group: string;
  readonly deliveryCount: number | undefined;
  /** The broker's description of the rejection, or of the attempts running out. */
  readonly message: string | undefined;
  /** The reason given by the worker. Apache Kafka writes neither this field nor the next three. */
  readonly reason: string | undefined;
  /** The stack trace of a job's last failure. */
  readonly stack: string | undefined;
  readonly content: DeadLetterContent | undefined;
  /** The failed record's timestamp. A recreated topic has different records at the same offsets. */
  readonly timestamp: Int64 | undefined;
}

interface AnyHeader {
  readonly key: string;
  readonly value: Buffer | string | null;
}

const KAFKA_PREFIX = '__dlq.errors.';
const SLUICE_PREFIX = 'sluice-dlq-';
const HEADERS = {
  topic: `${KAFKA_PREFIX}topic`,
  partition: `${KAFKA_PREFIX}partition`,
  offset: `${KAFKA_PREFIX}offset`,
  group: `${KAFKA_PREFIX}group`,
  deliveryCount: `${KAFKA_PREFIX}delivery.count`,
  message: `${KAFKA_PREFIX}message`,
  reason: `${SLUICE_PREFIX}reason`,
  stack: `${SLUICE_PREFIX}stack`,
  content: `${SLUICE_PREFIX}content`,
  timestamp: `${SLUICE_PREFIX}timestamp`,
} as const satisfies Record<keyof DeadLetter, string>;
const FIELDS = Object.keys(HEADERS) as (keyof DeadLetter)[];

export function deadLetterHeaders(letter: DeadLetter): NewHeader[] {
  return FIELDS.filter((field) => letter[field] !== undefined).map((field) => ({
    key: HEADERS[field],
    value: Buffer.from(String(letter[field])),
  }));
}

/** The order matters: `topic` begins a set, and a record that has failed in several topics has a set for each. */
const CONSUMER_FIELDS = ['topic', 'partition', 'offset', 'error', 'timestamp', 'group'] as const;
const CONSUMER_PREFIX = 'dead-letter-';
const CONSUMER_HEADERS: ReadonlySet<string> = new Set(CONSUMER_FIELDS.map((field) => `${CONSUMER_PREFIX}${field}`));
const TOPIC_NAME = /^[\w.-]{1,249}$/;

export function consumerDeadLetterHeaders(
  fields: Record<(typeof CONSUMER_FIELDS)[number], string | Int64 | undefined>,
): { key: string; value: Buffer }[] {
  return CONSUMER_FIELDS.filter((field) => fields[field] !== undefined).map((field) => ({
    key: `${CONSUMER_PREFIX}${field}`,
    value: Buffer.from(String(fields[field])),
  }));
}

/**
 * Whether a header is copied with its record into a dead-letter record and back. The others are dropped, so that a
 * producer cannot forge them.
 */
export function isKeptHeader({ key }: { readonly key: string }): boolean {
  return !key.startsWith(KAFKA_PREFIX) && !key.startsWith(SLUICE_PREFIX) && key !== DELIVER_AT_HEADER;
}

/** Returns undefined if these are not the headers of a broker's dead letter. */
export function parseDeadLetter(headers: readonly AnyHeader[]): DeadLetter | undefined {
  const text = (field: keyof DeadLetter) => lastText(headers, HEADERS[field]);
  const number = (field: keyof DeadLetter) => wholeNumber(text(field));
  const timestamp = parseInt64(text('timestamp') ?? '');
  const [topic, partition, offset, group] = [text('topic'), number('partition'), number('offset'), text('group')];
  if (topic === undefined || partition === undefined || offset === undefined || group === undefined) return undefined;
  return {
    topic,
    partition,
    offset,
    group,
    deliveryCount: number('deliveryCount'),
    message: text('message'),
    reason: text('reason'),
    stack: text('stack'),
    content: CONTENTS.find((content) => content === text('content')),
    timestamp: timestamp !== undefined && timestamp >= 0 ? timestamp : undefined,
  };
}

/**
 * Parses the last set of a consumer's headers, and returns the other headers as `ownHeaders`. Returns undefined if there is no
 * valid set, or if a broker has dead-lettered the record since. A set that names no group belongs to `defaultGroup`.
 */
export function parseConsumerDeadLetter<Header extends AnyHeader>(
  headers: readonly Header[],
  defaultGroup: string,
): { readonly letter: DeadLetter; readonly ownHeaders: Header[] } | undefined {
  const start = headers.findLastIndex(({ key }) => key === `${CONSUMER_PREFIX}topic`);
  if (start <= headers.findLastIndex(({ key }) => key === HEADERS.topic)) return undefined;
  const isOfSet = ({ key }: Header, at: number) => at >= start && CONSUMER_HEADERS.has(key);
  const set = headers.filter(isOfSet);
  const text = (field: (typeof CONSUMER_FIELDS)[number]) => lastText(set, `${CONSUMER_PREFIX}${field}`);
  const [topic, partition, offset] = [text('topic'), wholeNumber(text('partition')), wholeNumber(text('offset'))];
  if (topic === undefined || !TOPIC_NAME.test(topic) || partition === undefined || offset === undefined)
    return undefined;
  const letter: DeadLetter = {
    topic,
    partition,
    offset,
    group: text('group') ?? defaultGroup,
    deliveryCount: undefined,
    message: undefined,
    reason: text('error'),
    stack: undefined,
    content: 'copied',
    timestamp: parseInt64(text('timestamp') ?? ''),
  };
  return { letter, ownHeaders: headers.filter((header, at) => !isOfSet(header, at)) };
}

function lastText(headers: readonly AnyHeader[], name: string): string | undefined {
  return headers.findLast(({ key }) => key === name)?.value?.toString();
}

function wholeNumber(text = ''): number | undefined {
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}
