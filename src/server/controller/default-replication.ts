/**
 * The replication of a topic whose creator leaves it to the cluster. Kafka gives such a topic one replica, however many brokers
 * there are, so the loss of one disk loses records.
 */
import type { BrokerConfig } from '../config/broker-config.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { NewTopic } from './internal-topics.ts';
import { possibleReplicas } from './new-partitions.ts';

const MAX_DEFAULT_REPLICAS = 3;

/** Fills in the replication factor if the request has none. */
export function withDefaultReplication(topic: NewTopic, image: MetadataImage, config: BrokerConfig): NewTopic {
  if (topic.replicationFactor !== -1 || topic.assignments.length > 0) return topic;
  return { ...topic, replicationFactor: defaultReplicas(image, config) };
}

export function defaultReplicas(image: MetadataImage, config: BrokerConfig): number {
  return config.hasExplicitValue('default.replication.factor')
    ? config.get('default.replication.factor')
    : possibleReplicas(image, config, MAX_DEFAULT_REPLICAS);
}
