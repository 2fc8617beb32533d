/** Refuses to delete a system topic on which the records of other topics depend. */
import type { BrokerConfig } from '../config/broker-config.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../config/remote-log-topic.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import { isSystemTopic } from '../config/topic-policy.ts';
import { type MetadataImage, topicConfigsOf } from '../metadata/image.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { type ApiError, apiError } from './api-error.ts';
import { isRegistryTopic } from './internal-topics.ts';

export function checkNotNeeded(image: MetadataImage, name: string, config: BrokerConfig): ApiError | undefined {
  if (!isSystemTopic(name)) return undefined;
  const configOf = (topic: string) => resolveTopicConfig(config, topicConfigsOf(image, topic));
  const others = [...image.topics.byName.values()].map((topic) => topic.name).filter((topic) => !isSystemTopic(topic));
  if (name === REMOTE_LOG_METADATA_TOPIC) {
    const tiered = others.find((topic) => configOf(topic).get('remote.storage.enable'));
    if (tiered === undefined) return undefined;
    const why = `${name} lists the remote segments of tiered topics such as ${tiered}. Delete those topics first.`;
    return apiError(ErrorCode.POLICY_VIOLATION, why);
  }
  // The registry does not use any other form of its topic, and deleting that is the remedy.
  const servesRegistry =
    isRegistryTopic(name, image, config) &&
    image.topics.byName.get(name)?.partitions.length === 1 &&
    configOf(name).get('cleanup.policy').join() === 'compact' &&
    !configOf(name).get('sluice.restore.id');
  if (!servesRegistry || others.length === 0) return undefined;
  const why = `Records in topics such as ${others[0]} may need the schemas in ${name}, whose ids would be given to other schemas. To delete it anyway, first run: sluice config alter topic ${name} --set cleanup.policy=delete`;
  return apiError(ErrorCode.POLICY_VIOLATION, why);
}
