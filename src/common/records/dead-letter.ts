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

/** Returns undefined if these are not the headers of a dead-letter record. */
export function parseDeadLetter(
  headers: readonly { readonly key: string; readonly value: Buffer | string | null }[],
): DeadLetter | undefined {
  const text = (field: keyof DeadLetter) => headers.findLast(({ key }) => key === HEADERS[field])?.value?.toString();
  const number = (field: keyof DeadLetter) => (/^\d{1,15}$/.test(text(field) ?? '') ? Number(text(field)) : undefined);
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
