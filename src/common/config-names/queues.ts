/** The configs of a job queue: of its topic, its group and the topic for its dead letters. */

export const QUEUE_CONFIG = 'sluice.queue.enable';
export const DELAYED_DELIVERY_CONFIG = 'sluice.delayed.delivery.enable';
export const TAKES_DEAD_LETTERS_CONFIG = 'errors.deadletterqueue.group.enable';
export const DEAD_LETTER_TOPIC_CONFIG = 'errors.deadletterqueue.topic.name';
export const DELIVERY_LIMIT_CONFIG = 'share.delivery.count.limit';
export const ATTEMPTS_CONFIG = 'sluice.queue.attempts';

export const DEFAULT_BACKOFF = { delayMs: 1000, multiplier: 2, maxDelayMs: 60_000 } as const;

/** What the group of a queue gets unless it has another value. A worker may set these without the right to change configs. */
export function queueGroupDefaults(groupId: string, deadLetterPrefix: string): Map<string, string> {
  return new Map([
    ['share.auto.offset.reset', 'earliest'],
    ['share.isolation.level', 'read_committed'],
    ['sluice.share.retry.backoff.ms', `${DEFAULT_BACKOFF.delayMs}`],
    ['sluice.share.retry.backoff.multiplier', `${DEFAULT_BACKOFF.multiplier}`],
    ['sluice.share.retry.backoff.max.ms', `${DEFAULT_BACKOFF.maxDelayMs}`],
    [DEAD_LETTER_TOPIC_CONFIG, defaultDeadLetterTopic(groupId, deadLetterPrefix)],
    ['errors.deadletterqueue.copy.record.enable', 'true'],
  ]);
}

/** The name of a group may have characters that the name of a topic may not. */
function defaultDeadLetterTopic(groupId: string, prefix: string): string {
  const name = groupId.replaceAll(/[^\w.-]/g, '_');
  return `dlq.${name}`.startsWith(prefix) ? `dlq.${name}` : `${prefix}${name}`;
}

/** Brokers print the number 2 of some configs as 2.0. */
export function isSameValue(wanted: string | null, found: string | null | undefined): boolean {
  return (wanted ?? '') === (found ?? '') || (!!wanted && !!found && Number(wanted) === Number(found));
}

/** The consumer group whose offsets say which dead letters of a share group were sent again has this after its id. */
export const REDRIVE_SUFFIX = '.redrive';

/** A broker that can lead a queue has this in its registration. */
export const QUEUE_FEATURE = { name: 'sluice.queues', minSupportedVersion: 0, maxSupportedVersion: 1 };

/** `own` are the configs of a topic. */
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
