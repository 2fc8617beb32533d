/** The internal topics that hold the cluster's state. topic-policy.ts derives their restrictions from this table. */
import {
  OFFSETS_TOPIC,
  SCHEMAS_TOPIC,
  SHARE_GROUP_STATE_TOPIC,
  TRANSACTION_STATE_TOPIC,
} from '../../common/config-names/system-topics.ts';
import type { BrokerConfig } from './broker-config.ts';
import type { BrokerOptionName } from './broker-options.ts';
import { REMOTE_LOG_METADATA_TOPIC } from './remote-log-topic.ts';

/** Holds the highest schema IDs in `_schemas`. */
export const SCHEMA_IDS_OPTION = 'sluice.schema.registry.highest.ids';
/** A config of internal topics. The controller disables it when an operator removes replicas. */
export const GROWTH_CONFIG = 'sluice.system.topic.replica.growth.enable';

export interface SystemTopic {
  /** Describes the topic's contents in messages. */
  readonly holds: string;
  /** As in Kafka, true for coordinator topics. Kafka brokers and other registries write to the rest as clients. */
  readonly isInternal: boolean;
  /** The settings at creation. Each config has either a fixed value or the value of a broker option. */
  readonly partitions: BrokerOptionName | number;
  readonly replicationFactor: BrokerOptionName;
  readonly configs: Readonly<Record<string, string>>;
  readonly configsFrom: Readonly<Record<string, BrokerOptionName>>;
}

/** A lost schema ID would be reused for another schema, and a lost remote segment entry loses the segment's records. */
const DURABLE = { 'unclean.leader.election.enable': 'false', 'flush.messages': '1' };

export const SYSTEM_TOPICS = new Map<string, SystemTopic>()
  .set(OFFSETS_TOPIC, {
    holds: 'the groups and committed offsets',
    isInternal: true,
    partitions: 'offsets.topic.num.partitions',
    replicationFactor: 'offsets.topic.replication.factor',
    configs: { 'cleanup.policy': 'compact', 'compression.type': 'producer' },
    configsFrom: { 'segment.bytes': 'offsets.topic.segment.bytes' },
  })
  .set(TRANSACTION_STATE_TOPIC, {
    holds: 'the transactions',
    isInternal: true,
    partitions: 'transaction.state.log.num.partitions',
    replicationFactor: 'transaction.state.log.replication.factor',
    configs: {
      'cleanup.policy': 'compact',
      'compression.type': 'uncompressed',
      'unclean.leader.election.enable': 'false',
    },
    configsFrom: {
      'segment.bytes': 'transaction.state.log.segment.bytes',
      'min.insync.replicas': 'transaction.state.log.min.isr',
    },
  })
  .set(SHARE_GROUP_STATE_TOPIC, {
    holds: 'the queue state',
    isInternal: true,
    partitions: 'share.coordinator.state.topic.num.partitions',
    replicationFactor: 'share.coordinator.state.topic.replication.factor',
    configs: { 'cleanup.policy': 'delete', 'compression.type': 'producer', 'retention.ms': '-1' },
    configsFrom: {
      'segment.bytes': 'share.coordinator.state.topic.segment.bytes',
      'min.insync.replicas': 'share.coordinator.state.topic.min.isr',
    },
  })
  .set(SCHEMAS_TOPIC, {
    holds: 'the schemas',
    isInternal: false,
    partitions: 1,
    replicationFactor: 'transaction.state.log.replication.factor',
    configs: { 'cleanup.policy': 'compact', ...DURABLE },
    configsFrom: { 'min.insync.replicas': 'transaction.state.log.min.isr' },
  })
  .set(REMOTE_LOG_METADATA_TOPIC, {
    holds: 'the list of remote segments',
    isInternal: false,
    partitions: 'rlmm.config.remote.log.metadata.topic.num.partitions',
    replicationFactor: 'rlmm.config.remote.log.metadata.topic.replication.factor',
    configs: {
      'cleanup.policy': 'delete',
      'retention.ms': '-1',
      'retention.bytes': '-1',
      'remote.storage.enable': 'false',
      ...DURABLE,
    },
    configsFrom: { 'min.insync.replicas': 'rlmm.config.remote.log.metadata.topic.min.isr' },
  });

export function isInternalTopic(name: string): boolean {
  return SYSTEM_TOPICS.get(name)?.isInternal === true;
}

export type ReplicationFactors = readonly { readonly topic: string; readonly factor: number }[];

/** The internal topic replication factors that this configuration sets explicitly. */
export function explicitReplicationFactors(config: BrokerConfig): ReplicationFactors {
  return [...SYSTEM_TOPICS].flatMap(([topic, { replicationFactor: option }]) =>
    config.hasExplicitValue(option) ? { topic, factor: Number(config.get(option)) } : [],
  );
}

export interface InternalTopicSettings {
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
}

/**
 * Returns undefined for an ordinary topic, and for another registry's `_schemas`. A controller that lacks the registry
 * option recognizes the topic by the `own` configs that a broker created it with.
 */
export function internalTopicSettings(
  name: string,
  config: BrokerConfig,
  own?: ReadonlyMap<string, string>,
): InternalTopicSettings | undefined {
  const topic = SYSTEM_TOPICS.get(name);
  if (topic === undefined) return undefined;
  const mayBeForeign = name === SCHEMAS_TOPIC && !config.get('sluice.schema.registry.enable');
  if (mayBeForeign && Object.entries(topic.configs).some(([key, value]) => own?.get(key) !== value)) return undefined;
  const configs = { ...topic.configs };
  for (const [key, option] of Object.entries(topic.configsFrom)) configs[key] = String(config.get(option));
  const partitions = typeof topic.partitions === 'number' ? topic.partitions : Number(config.get(topic.partitions));
  return { partitions, replicationFactor: Number(config.get(topic.replicationFactor)), configs };
}
