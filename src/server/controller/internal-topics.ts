/**
 * The internal topics that hold coordinator state. However such a topic is created, it gets its own settings instead of
 * the usual topic defaults: with `cleanup.policy=delete`, committed offsets would be lost after the retention period.
 *
 * If the cluster has fewer brokers (or hosts, see replica-hosts.ts) than the replication factor, the topic gets one
 * replica on each, so that a single node can serve consumer groups. `repairInternalTopics` adds the missing replicas
 * when more brokers join, unless an operator has removed some.
 */
import { pushAll } from '../../common/base/collections/push-all.ts';
import type { Random } from '../../common/base/random.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { SCHEMAS_TOPIC } from '../../common/config-names/system-topics.ts';
import type { CreateTopicsRequest, CreateTopicsResponse } from '../../common/protocol/apis/create-topics.ts';
import { ALTER_OPERATION } from '../config/alter.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import {
  GROWTH_CONFIG,
  type InternalTopicSettings,
  internalTopicSettings,
  type ReplicationFactors,
  SYSTEM_TOPICS,
} from '../config/system-topics.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import {
  type MetadataImage,
  type PartitionImage,
  RESOURCE_TYPE,
  type TopicImage,
  topicConfigsOf,
} from '../metadata/image.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { incrementalAlterConfigs } from './configs.ts';
import { possibleReplicas, usableBrokers } from './new-partitions.ts';
import { countHosts, placeReplicas, type UsableBroker } from './placement.ts';
import { alterPartitionReassignments } from './reassignments.ts';
import { withHost } from './replica-hosts.ts';

export type NewTopic = CreateTopicsRequest['topics'][number];
/** Rejects with a SluiceError if no controller responded. */
export type CreateTopics = (topics: CreateTopicsRequest['topics']) => Promise<CreateTopicsResponse>;

/** The request entry that a broker sends to auto-create a topic. */
export function newTopic(name: string): NewTopic {
  return { name, numPartitions: -1, replicationFactor: -1, assignments: [], configs: [] };
}

function missingFrom(
  given: { has(name: string): boolean },
  { configs }: InternalTopicSettings,
): { name: string; value: string }[] {
  return Object.entries(configs).flatMap(([name, value]) => (given.has(name) ? [] : [{ name, value }]));
}

/**
 * Adds the counts and configs of an internal topic to a request that creates it. As in Kafka, values in the request take
 * precedence. Other topics are returned unchanged.
 */
export function withInternalSettings(topic: NewTopic, image: MetadataImage, config: BrokerConfig): NewTopic {
  const settings = internalTopicSettings(topic.name, config);
  if (settings === undefined) return topic;
  const given = new Set(topic.configs.map(({ name }) => name));
  const configs = [...topic.configs, ...missingFrom(given, settings)];
  if (topic.assignments.length > 0) return { ...topic, configs };
  const { numPartitions, replicationFactor } = topic;
  return {
    ...topic,
    numPartitions: numPartitions === -1 ? settings.partitions : numPartitions,
    replicationFactor:
      replicationFactor === -1 ? possibleReplicas(image, config, settings.replicationFactor) : replicationFactor,
    configs,
  };
}

/**
 * Adds what existing internal topics are missing: unset configs, and replicas up to the replication factor. The
 * partition count never changes, because it determines which partition holds a group's offsets.
 *
 * The replication factor is a broker option, and the lowest value wins. A broker that does not set it uses the
 * controller's value.
 */
export function repairInternalTopics(
  image: MetadataImage,
  config: BrokerConfig,
  random: Random,
  factorsByBroker: readonly ReplicationFactors[] = [[]],
): MetadataRecord[] {
  const records: MetadataRecord[] = [];
  for (const name of SYSTEM_TOPICS.keys()) {
    const topic = image.topics.byName.get(name);
    const settings = internalTopicSettings(name, config, topicConfigsOf(image, name));
    if (topic === undefined || settings === undefined) continue;
    // Another registry may have created its topic, with the configs that its operator chose.
    if (name !== SCHEMAS_TOPIC) pushAll(records, missingConfigs(image, name, settings, config));
    if (!resolveTopicConfig(config, topicConfigsOf(image, name)).get(GROWTH_CONFIG)) continue;
    const factors = factorsByBroker.map(
      (own) => own.find((each) => each.topic === name)?.factor ?? settings.replicationFactor,
    );
    pushAll(records, missingReplicas(image, topic, Math.min(...factors), config, random));
  }
  return records;
}

/**
 * Extends a manual reassignment with config records that disable automatic growth for the internal topics that it
 * shrinks.
 */
export function withoutRegrowth(image: MetadataImage, records: readonly MetadataRecord[]): MetadataRecord[] {
  const shrunk = new Set<string>();
  for (const { kind, value } of records) {
    if (kind !== 'partitionChange') continue;
    const { name, partitions } = image.topics.byId.get(value.topicId)!;
    if (!SYSTEM_TOPICS.has(name)) continue;
    const before = partitions[value.partitionId]!;
    const replicas = value.replicas ?? before.replicas;
    const removingReplicas = value.removingReplicas ?? before.removingReplicas;
    // Cancelling an expansion does not count as shrinking, because it removes none of the original replicas.
    const hadReplicas = before.replicas.length - before.addingReplicas.length;
    if (stayingReplicas({ replicas, removingReplicas }).length < hadReplicas) shrunk.add(name);
  }
  const stopGrowth = (resourceName: string): MetadataRecord =>
    newRecord('config', { resourceType: RESOURCE_TYPE.TOPIC, resourceName, name: GROWTH_CONFIG, value: 'false' });
  return [...records, ...Array.from(shrunk, stopGrowth)];
}

function missingConfigs(
  image: MetadataImage,
  resourceName: string,
  settings: InternalTopicSettings,
  config: BrokerConfig,
): readonly MetadataRecord[] {
  const missing = missingFrom(topicConfigsOf(image, resourceName), settings);
  if (missing.length === 0) return [];
  const changes = missing.map((change) => ({ ...change, configOperation: ALTER_OPERATION.SET }));
  const resources = [{ resourceType: RESOURCE_TYPE.TOPIC, resourceName, configs: changes }];
  return incrementalAlterConfigs(image, { resources, validateOnly: false }, config).records;
}

function missingReplicas(
  image: MetadataImage,
  topic: TopicImage,
  replicationFactor: number,
  config: BrokerConfig,
  random: Random,
): readonly MetadataRecord[] {
  // A replica on a fenced broker would only hold up the reassignment.
  const all = new Map([...image.brokers.values()].map((broker) => [broker.id, withHost(broker, config)]));
  const brokers = usableBrokers(image, config).filter(({ fenced }) => !fenced);
  const factor = Math.min(countHosts(brokers), replicationFactor);
  const needsReplicas = (partition: PartitionImage): boolean => stayingReplicas(partition).length < factor;
  if (!topic.partitions.some(needsReplicas)) return [];
  const placed = placeReplicas(brokers, { partitions: topic.partitions.length, replicationFactor: factor }, random);
  if (typeof placed === 'string') return [];
  const partitions = topic.partitions.flatMap((partition, partitionIndex) =>
    needsReplicas(partition)
      ? [{ partitionIndex, replicas: keepReplicas(all, placed[partitionIndex]!, stayingReplicas(partition)) }]
      : [],
  );
  const request = { topics: [{ name: topic.name, partitions }], allowReplicationFactorChange: true, timeoutMs: 0 };
  return alterPartitionReassignments(image, request, config).records;
}

/** The replicas that remain once any ongoing reassignment completes. */
function stayingReplicas({
  replicas,
  removingReplicas,
}: Pick<PartitionImage, 'replicas' | 'removingReplicas'>): BrokerId[] {
  return replicas.filter((id) => !removingReplicas.includes(id));
}

/**
 * Merges the `existing` replicas into `placed`. Each replaces a new replica, preferably one on the same host or rack.
 */
function keepReplicas(
  brokers: ReadonlyMap<BrokerId, UsableBroker>,
  placed: readonly BrokerId[],
  existing: readonly BrokerId[],
): BrokerId[] {
  const replicas = [...placed];
  const rackOf = (id: BrokerId): string | null => brokers.get(id)?.rack ?? null;
  const sharesHost = (left: BrokerId, right: BrokerId): boolean => {
    const host = brokers.get(left)?.host;
    return host !== undefined && host === brokers.get(right)?.host;
  };
  for (const id of existing) {
    if (replicas.includes(id)) continue;
    const replaceable = replicas.filter((other) => !existing.includes(other));
    const out =
      replaceable.find((other) => sharesHost(other, id)) ??
      replaceable.find((other) => rackOf(other) === rackOf(id)) ??
      replaceable.at(-1)!;
    replicas[replicas.indexOf(out)] = id;
  }
  return replicas;
}
