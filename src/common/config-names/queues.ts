/** The configs of a job queue's topic, group and dead-letter topic. */

import { createHash } from 'node:crypto';

export const QUEUE_CONFIG = 'sluice.queue.enable';
export const DELAYED_DELIVERY_CONFIG = 'sluice.delayed.delivery.enable';
export const TAKES_DEAD_LETTERS_CONFIG = 'errors.deadletterqueue.group.enable';
/** The configs of a dead-letter topic that Sluice creates. Dead jobs are kept until someone handles them. */
export const NEW_DEAD_LETTER_TOPIC_CONFIGS: Readonly<Record<string, string>> = {
  [TAKES_DEAD_LETTERS_CONFIG]: 'true',
  'retention.ms': '-1',
};
export const DEAD_LETTER_TOPIC_CONFIG = 'errors.deadletterqueue.topic.name';
export const COPY_RECORD_CONFIG = 'errors.deadletterqueue.copy.record.enable';
export const DELIVERY_LIMIT_CONFIG = 'share.delivery.count.limit';
export const ATTEMPTS_CONFIG = 'sluice.queue.attempts';

export const DEFAULT_BACKOFF = { delayMs: 1000, multiplier: 2, maxDelayMs: 60_000 } as const;

/** The default configs of a queue's group. A worker may set these without permission to alter configs. */
export function queueGroupDefaults(groupId: string, deadLetterPrefix: string): Map<string, string> {
  return new Map([
    ['share.auto.offset.reset', 'earliest'],
    ['share.isolation.level', 'read_committed'],
    ['sluice.share.retry.backoff.ms', `${DEFAULT_BACKOFF.delayMs}`],
    ['sluice.share.retry.backoff.multiplier', `${DEFAULT_BACKOFF.multiplier}`],
    ['sluice.share.retry.backoff.max.ms', `${DEFAULT_BACKOFF.maxDelayMs}`],
    [DEAD_LETTER_TOPIC_CONFIG, defaultDeadLetterTopic(groupId, deadLetterPrefix)],
    [COPY_RECORD_CONFIG, 'true'],
  ]);
}

const MAX_TOPIC_LENGTH = 249;
const HASH_LENGTH = 16;

/** Group IDs can be longer than topic names, and contain characters that are illegal in them. */
export function defaultDeadLetterTopic(groupId: string, prefix: string): string {
  const name = groupId.replaceAll(/[^\w.-]/g, '_');
  const topic = `dlq.${name}`.startsWith(prefix) ? `dlq.${name}` : `${prefix}${name}`;
  return topic.length <= MAX_TOPIC_LENGTH ? topic : withGroupHash(topic, groupId);
}

/** The name of a default topic whose plain name is too long, or collides with another topic's, as `dlq.a_b` does with `dlq.a.b`. */
export function withGroupHash(topic: string, groupId: string): string {
  const hash = createHash('sha256').update(groupId).digest('hex').slice(0, HASH_LENGTH);
  return `${topic.slice(0, MAX_TOPIC_LENGTH - HASH_LENGTH - 1)}-${hash}`;
}

/** Compares numbers by value, because brokers report some configs as `2.0` rather than `2`. */
export function isSameValue(wanted: string | null, found: string | null | undefined): boolean {
  return (wanted ?? '') === (found ?? '') || (!!wanted && !!found && Number(wanted) === Number(found));
}

/** Appended to a group's ID to name the consumer group whose offsets track its redriven dead letters. */
export const REDRIVE_SUFFIX = '.redrive';
/** Begins the metadata of that group's offsets. It has no digits, because earlier releases parse every number as an offset. */
export const REDRIVE_MARK = 'redrive;';

/** The feature that a broker advertises in its registration if it can lead a queue. */
export const QUEUE_FEATURE = { name: 'sluice.queues', minSupportedVersion: 0, maxSupportedVersion: 1 };

/** `own` holds the topic's config overrides. */
export function isQueue(own: ReadonlyMap<string, string>): boolean {
  return isTrue(own.get(QUEUE_CONFIG));
}

export function takesDeadLetters(own: ReadonlyMap<string, string>): boolean {
  return isTrue(own.get(TAKES_DEAD_LETTERS_CONFIG));
}

export function servesQueues({ features }: { readonly features: readonly { readonly name: string }[] }): boolean {
  return features.some(({ name }) => name === QUEUE_FEATURE.name);
}

function isTrue(value: string | undefined): boolean {
  return value?.trim().toLowerCase() === 'true';
}
