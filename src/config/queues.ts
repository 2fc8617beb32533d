/** The configs that make a topic a job queue, and a topic for its dead letters. */

export const QUEUE_CONFIG = 'sluice.queue.enable';
export const TAKES_DEAD_LETTERS_CONFIG = 'errors.deadletterqueue.group.enable';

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
