/** Converts the configuration of a topic to the options of its replicas. */
import type { TopicConfig } from '../config/topic-config.ts';
import { topicLogConfig } from '../storage/logs.ts';
import type { ReplicaConfig } from './replicas.ts';

export function replicaConfigOf(topic: string, config: TopicConfig): ReplicaConfig {
  return {
    log: topicLogConfig(topic, config),
    minInSyncReplicas: config.minIsr(),
    throttledLeaders: config.get('leader.replication.throttled.replicas'),
    throttledFollowers: config.get('follower.replication.throttled.replicas'),
  };
}
