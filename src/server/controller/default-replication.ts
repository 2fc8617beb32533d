/**
 * The replication of a topic whose creator leaves it to the cluster. Kafka gives such a topic one replica, however many brokers
 * there are, so the loss of one disk loses records.
 */
import type { BrokerConfig } from '../config/broker-config.ts';
import type { MetadataImage } from '../metadata/image.ts';
import type { NewTopic } from './internal-topics.ts';
import { possibleReplicas } from './new-partitions.ts';
import { clusterMinInSync, MIN_IN_SYNC } from './partition-rules.ts';

const MAX_DEFAULT_REPLICAS = 3;
/** With three replicas, an acknowledged record is on two disks, and producers can write while one broker is down. */
const DEFAULT_MIN_IN_SYNC = 2;

/**
 * Fills in the replication factor if the request has none. The minimum ISR is stored with the topic, because a cluster-wide
 * value would stop writes to two-replica topics whenever a broker restarts.
 */
export function withDefaultReplication(topic: NewTopic, image: MetadataImage, config: BrokerConfig): NewTopic {
  if (topic.replicationFactor !== -1 || topic.assignments.length > 0) return topic;
  if (config.hasExplicitValue('default.replication.factor'))
    return { ...topic, replicationFactor: config.get('default.replication.factor') };
  const replicationFactor = possibleReplicas(image, config, MAX_DEFAULT_REPLICAS);
  const defaults = Object.entries(defaultTopicConfigs(replicationFactor, image, config))
    .filter(([name]) => !topic.configs.some((each) => each.name === name))
    .map(([name, value]) => ({ name, value }));
  return { ...topic, replicationFactor, configs: [...topic.configs, ...defaults] };
}

/** The configs of a topic whose replication factor Sluice has chosen. */
export function defaultTopicConfigs(
  replicas: number,
  image: MetadataImage,
  config: BrokerConfig,
): Record<string, string> {
  const isExplicit = config.hasExplicitValue('default.replication.factor') || hasMinInSync(image, config);
  return isExplicit || replicas < MAX_DEFAULT_REPLICAS ? {} : { [MIN_IN_SYNC]: String(DEFAULT_MIN_IN_SYNC) };
}

/** A cluster-wide value of 1 does not count, because a cluster with eligible leader replicas stores that by itself. */
function hasMinInSync(image: MetadataImage, { given, dynamic }: BrokerConfig): boolean {
  return given.has(MIN_IN_SYNC) || dynamic.perBroker.has(MIN_IN_SYNC) || (clusterMinInSync(image) ?? 1) > 1;
}
