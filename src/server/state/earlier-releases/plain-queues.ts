/** Recognizes what a6113bd7 stored, where queues are plain topics with delayed delivery, set up by the client. */
import { DELAYED_DELIVERY_CONFIG, servesQueues } from '../../../common/config-names/queues.ts';

type Configs = ReadonlyMap<string, string>;

/** Recognizes a queue by the two configs that such a client has set on the topic and the group. */
export function isEarlierQueue(ofTopic: Configs, ofGroup: Configs): boolean {
  return ofTopic.get(DELAYED_DELIVERY_CONFIG) === 'true' && ofGroup.has('sluice.share.retry.backoff.ms');
}

/**
 * Checks a broker's own previous registration. Kafka and the releases before queues leave no marker files in logs and
 * no ownership claims in an object store.
 */
export function isUpgradeFrom(last: Parameters<typeof servesQueues>[0] | undefined): boolean {
  return last !== undefined && !servesQueues(last);
}
