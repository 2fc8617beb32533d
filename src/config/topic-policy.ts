/** The topics in which the cluster keeps its own state, and what clients and configs must not do to them. */
import { REMOTE_LOG_METADATA_TOPIC } from './remote-log-topic.ts';
import { SHARE_GROUP_STATE_TOPIC } from './share-state-topic.ts';

export const OFFSETS_TOPIC = '__consumer_offsets';
export const TRANSACTION_STATE_TOPIC = '__transaction_state';
/** The topic of the schema registry. It is not internal, because other registries and restores write to it as clients. */
export const SCHEMAS_TOPIC = '_schemas';

export interface TopicPolicy {
  /** Brokers load the topic from their own disks, so it is never tiered or attached. */
  readonly isLocal: boolean;
  /**
   * What may remove records. With `configs`, retention, compaction and DeleteRecords work as usual. With `compaction`, only that
   * does. With `owner`, only the part of the broker that writes the topic, because it alone knows which records are needed.
   */
  readonly removal: 'configs' | 'compaction' | 'owner';
  /** If set, no partitions can be added: a hash decides which of them has this. */
  readonly partitionedState?: string;
}

const ORDINARY: TopicPolicy = { isLocal: false, removal: 'configs' };

const SYSTEM_TOPICS = new Map<string, TopicPolicy>([
  [OFFSETS_TOPIC, { isLocal: true, removal: 'configs', partitionedState: 'the state of a group' }],
  [TRANSACTION_STATE_TOPIC, { isLocal: true, removal: 'configs', partitionedState: 'the state of a transaction' }],
  [SHARE_GROUP_STATE_TOPIC, { isLocal: true, removal: 'owner', partitionedState: 'the state of a group' }],
  [SCHEMAS_TOPIC, { isLocal: true, removal: 'compaction' }],
  [REMOTE_LOG_METADATA_TOPIC, { isLocal: true, removal: 'owner', partitionedState: 'the entry of a remote segment' }],
]);

export function topicPolicy(name: string): TopicPolicy {
  return SYSTEM_TOPICS.get(name) ?? ORDINARY;
}

export function isSystemTopic(name: string): boolean {
  return SYSTEM_TOPICS.has(name);
}
