/** Valid topic names (Kafka's Topic.validate) and the internal topics. */

import type { BrokerConfig } from '../config/broker-config.ts';
import { SHARE_GROUP_STATE_TOPIC } from '../config/share-state-topic.ts';
import { OFFSETS_TOPIC, SCHEMAS_TOPIC, TRANSACTION_STATE_TOPIC } from '../config/topic-policy.ts';

const MAX_NAME_LENGTH = 249;
/** The name of the metadata log, which no topic may have. */
export const METADATA_TOPIC_NAME = '__cluster_metadata';
export { OFFSETS_TOPIC, SCHEMAS_TOPIC, SHARE_GROUP_STATE_TOPIC, TRANSACTION_STATE_TOPIC };

export interface InternalTopicSettings {
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
}

/** The topics of coordinators, with the settings that Kafka gives them. */
export const INTERNAL_TOPICS = new Map<string, (config: BrokerConfig) => InternalTopicSettings>([
  [
    OFFSETS_TOPIC,
    (config) => ({
      partitions: config.get('offsets.topic.num.partitions'),
      replicationFactor: config.get('offsets.topic.replication.factor'),
      configs: {
        'cleanup.policy': 'compact',
        'compression.type': 'producer',
        'segment.bytes': String(config.get('offsets.topic.segment.bytes')),
      },
    }),
  ],
  [
    TRANSACTION_STATE_TOPIC,
    (config) => ({
      partitions: config.get('transaction.state.log.num.partitions'),
      replicationFactor: config.get('transaction.state.log.replication.factor'),
      configs: {
        'cleanup.policy': 'compact',
        'compression.type': 'uncompressed',
        'segment.bytes': String(config.get('transaction.state.log.segment.bytes')),
        'min.insync.replicas': String(config.get('transaction.state.log.min.isr')),
        'unclean.leader.election.enable': 'false',
      },
    }),
  ],
  [
    SHARE_GROUP_STATE_TOPIC,
    (config) => ({
      partitions: config.get('share.coordinator.state.topic.num.partitions'),
      replicationFactor: config.get('share.coordinator.state.topic.replication.factor'),
      configs: {
        'cleanup.policy': 'delete',
        'compression.type': 'producer',
        'segment.bytes': String(config.get('share.coordinator.state.topic.segment.bytes')),
        'min.insync.replicas': String(config.get('share.coordinator.state.topic.min.isr')),
        'retention.ms': '-1',
      },
    }),
  ],
]);

export const SCHEMAS_TOPIC_CONFIGS = {
  'cleanup.policy': 'compact',
  'unclean.leader.election.enable': 'false',
  'flush.messages': '1',
} as const;

/** An id that is lost would be given to another schema, so the topic is as safe as the transaction log, and is flushed. */
export function schemasTopicSettings(config: BrokerConfig): InternalTopicSettings {
  return {
    partitions: 1,
    replicationFactor: config.get('transaction.state.log.replication.factor'),
    configs: { ...SCHEMAS_TOPIC_CONFIGS, 'min.insync.replicas': String(config.get('transaction.state.log.min.isr')) },
  };
}

/** Local segments are deleted once their records here are committed, so these must survive a power failure. */
export function remoteLogTopicSettings(config: BrokerConfig): InternalTopicSettings {
  return {
    partitions: config.get('rlmm.config.remote.log.metadata.topic.num.partitions'),
    replicationFactor: config.get('rlmm.config.remote.log.metadata.topic.replication.factor'),
    configs: {
      'cleanup.policy': 'delete',
      'retention.ms': '-1',
      'retention.bytes': '-1',
      'remote.storage.enable': 'false',
      'min.insync.replicas': String(config.get('rlmm.config.remote.log.metadata.topic.min.isr')),
      'unclean.leader.election.enable': 'false',
      'flush.messages': '1',
    },
  };
}

/** Why a topic name is invalid. Undefined if it is valid. */
export function topicNameProblem(name: string): string | undefined {
  if (name === '') return 'Topic name is invalid: the empty string is not allowed';
  if (name === '.' || name === '..') return `Topic name is invalid: '${name}' is not allowed`;
  if (name.length > MAX_NAME_LENGTH) return `Topic name is invalid: it is longer than ${MAX_NAME_LENGTH} characters`;
  if (/^[a-zA-Z0-9._-]+$/.test(name)) return undefined;
  return `Topic name is invalid: '${name}' has characters other than ASCII letters, digits, '.', '_' and '-'`;
}

/** Whether the topic contains the state of coordinators. */
export function isInternalTopic(name: string): boolean {
  return INTERNAL_TOPICS.has(name);
}
