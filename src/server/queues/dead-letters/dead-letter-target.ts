/**
 * Decides where a group's dead letters are written. The broker writes them with its own permissions, and any user who
 * can alter a group can name any topic. So, as in Kafka, the topic name must have the cluster's prefix, and the topic
 * must opt in through its own config.
 */
import type { BrokerId, TopicPartition } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { NEW_DEAD_LETTER_TOPIC_CONFIGS } from '../../../common/config-names/queues.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { schemaDemandsOf } from '../../config/schema-demand.ts';
import { resolveTopicConfig } from '../../config/topic-config.ts';
import { type MetadataImage, NO_LEADER, topicConfigsOf } from '../../metadata/image.ts';
import { SHARE_VERSION_FEATURE } from '../../metadata/records.ts';

const ENABLE_CONFIG = 'errors.deadletterqueue.group.enable';
const AUTO_CREATE = 'errors.deadletterqueue.auto.create.topics.enable';
/** The `share.version` feature level that introduces dead letters. */
const DEAD_LETTER_LEVEL = 2;

export interface DeadLetterTarget {
  readonly kind: 'partition';
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly leader: BrokerId;
  readonly maxBatchBytes: number;
  /** The maximum size of one record in a compressed batch. */
  readonly maxRecordBytes: number;
}

export interface WriteFailure {
  /** After `retry`, the record stays unfinished. */
  readonly kind: 'retry' | 'discard';
  /** The cause and its remedy. */
  readonly problem: string;
}

export type TargetDecision = DeadLetterTarget | { readonly kind: 'create' } | WriteFailure;

export interface DeadLetterTopic {
  readonly topic: string;
  /** The group has no stored topic name. */
  readonly isDefault: boolean;
}

export function findTarget(
  image: MetadataImage,
  broker: BrokerConfig,
  { topic, isDefault }: DeadLetterTopic,
  source: TopicPartition,
): TargetDecision {
  const prefix = broker.get('errors.deadletterqueue.topic.name.prefix') ?? '';
  if (topic.startsWith('__') || !topic.startsWith(prefix)) {
    const rule = topic.startsWith('__') ? 'must not begin with __' : `must begin with ${prefix}`;
    return rejected(`the topic name ${rule}. Change the group's errors.deadletterqueue.topic.name.`);
  }
  if (isDefault && topic === source.topic) {
    const problem =
      "the group reads it, so a failing record would be copied endlessly. Set the group's errors.deadletterqueue.topic.name.";
    return { kind: 'discard', problem };
  }
  const found = image.topics.byName.get(topic);
  if (found === undefined) {
    if (broker.get(AUTO_CREATE) || (isDefault && !broker.hasExplicitValue(AUTO_CREATE))) return { kind: 'create' };
    const problem = `the topic does not exist. Create it with ${ENABLE_CONFIG}=true.`;
    return { kind: isDefault ? 'discard' : 'retry', problem };
  }
  const config = resolveTopicConfig(broker, topicConfigsOf(image, topic));
  if (!config.get(ENABLE_CONFIG))
    return rejected(`the topic is not enabled for dead letters. Set ${ENABLE_CONFIG}=true on the topic.`);
  if (config.get('cleanup.policy').includes('compact')) {
    return rejected('compaction would delete dead letters. Set cleanup.policy=delete for the topic.');
  }
  if (schemaDemandsOf(config).length > 0) {
    return rejected(
      'the topic requires a schema, which dead letters may not match. Disable schema validation on the topic.',
    );
  }
  const partition = source.partition % found.partitions.length;
  const { leader } = found.partitions[partition]!;
  if (leader === NO_LEADER)
    return rejected(`partition ${partition} has no leader. Run "sluice doctor" to find out why.`);
  return {
    kind: 'partition',
    topic,
    topicId: found.id,
    partition,
    leader,
    maxBatchBytes: Math.min(config.get('max.message.bytes'), config.get('segment.bytes')),
    maxRecordBytes: config.get('max.decompressed.message.bytes'),
  };
}

export function supportsDeadLetters(image: MetadataImage): boolean {
  return (image.features.get(SHARE_VERSION_FEATURE) ?? 0) >= DEAD_LETTER_LEVEL;
}

/** The configs of a dead-letter topic that a broker creates. */
export function deadLetterTopicConfigs(broker: BrokerConfig): { name: string; value: string }[] {
  const configs = [
    ...Object.entries(NEW_DEAD_LETTER_TOPIC_CONFIGS).map(([name, value]) => ({ name, value })),
    { name: 'message.timestamp.type', value: 'CreateTime' },
  ];
  if (broker.get('log.cleanup.policy').includes('compact')) configs.push({ name: 'cleanup.policy', value: 'delete' });
  return configs;
}

function rejected(problem: string): TargetDecision {
  return { kind: 'retry', problem };
}
