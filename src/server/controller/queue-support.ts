/**
 * Rejects queues unless every broker supports them. An unaware broker would redeliver finished jobs and delete
 * unfinished ones.
 */
import { isQueue, QUEUE_CONFIG, servesQueues } from '../../common/config-names/queues.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { ConfigChange } from '../config/alter.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { type ApiError, apiError } from './api-error.ts';

export function whyNoQueues(image: MetadataImage): string | undefined {
  const other = image.brokers.values().find((broker) => !servesQueues(broker));
  return other && `broker ${other.id} is Apache Kafka or an older Sluice, and must be upgraded or unregistered`;
}

/** Rejects a config change that turns a topic into a queue if any broker lacks queue support. */
export function checkQueueSupport(image: MetadataImage, changes: readonly ConfigChange[]): ApiError | undefined {
  const why = isQueue(new Map(changes.map(({ name, value }) => [name, value ?? '']))) && whyNoQueues(image);
  return why ? apiError(ErrorCode.INVALID_CONFIG, `${QUEUE_CONFIG}=true: ${why}`) : undefined;
}
