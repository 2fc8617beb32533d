/**
 * Decides who may write to, trim, expand, reconfigure or delete a topic, and what blocks its retention. Authorization
 * is checked before these rules apply.
 */

import { SCHEMAS_TOPIC } from '../../common/config-names/system-topics.ts';
import type { PolicyCheck } from '../config/alter.ts';
import { ATTACHMENT_CONFIG } from '../config/attachment.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { MIRROR_CONFIG, ORIGIN_CONFIG, parseStored, type TopicOrigin } from '../config/mirrors.ts';
import { REMOTE_LOG_METADATA_TOPIC } from '../config/remote-log-topic.ts';
import { internalTopicSettings, SYSTEM_TOPICS } from '../config/system-topics.ts';
import { is, RESTORE_ID_CONFIG, type TopicPolicy } from './config-policies.ts';
import { configRules, POLICY_CONFIGS } from './sluice-state.ts';

const UNCLEAN_CONFIG = 'unclean.leader.election.enable';
const PROTECTION_CONFIG = 'sluice.system.topic.protection.enable';

/** A topic's config overrides. Broker defaults never affect a policy. */
type Configs = ReadonlyMap<string, string>;

/** Replicas expose the result as `LogConfig.policy`. */
export function topicPolicy(name: string, configs: Configs = new Map()): TopicPolicy {
  let policy = systemPolicy(name, configs);
  if (policy.isOfOneCluster) return policy;
  const savedEpochs = parseStored<TopicOrigin>(configs.get(ORIGIN_CONFIG))?.savedEpochs;
  if (savedEpochs !== undefined) policy = { ...policy, savedEpochs };
  for (const { name: config, policy: policyOf } of POLICY_CONFIGS) {
    const value = configs.get(config)?.trim();
    if (!value) continue;
    const { retentionHolds = [], ...added } = policyOf!(value, name);
    policy = { ...policy, ...added, retentionHolds: retentionHolds.concat(policy.retentionHolds ?? []) };
  }
  return policy;
}

function systemPolicy(name: string, configs: Configs): TopicPolicy {
  const topic = SYSTEM_TOPICS.get(name);
  if (topic === undefined) return {};
  const policy = { isInternal: topic.isInternal, isOfOneCluster: name !== SCHEMAS_TOPIC };
  // Never unprotect the remote segment list: losing it would lose the records of other topics.
  if (is(configs.get(PROTECTION_CONFIG), 'false') && name !== REMOTE_LOG_METADATA_TOPIC) return policy;
  const cleanup = topic.configs['cleanup.policy'] === 'compact' ? 'compaction' : 'owner';
  return { ...policy, rejectsTrimming: true, cleanup, usesDiskReserve: name === REMOTE_LOG_METADATA_TOPIC };
}

/**
 * Only deleting a topic undoes an expansion, so while `isNeeded`, this also protects a `_schemas` topic that may belong
 * to another registry.
 */
export function growthProblem(name: string, own: Configs, broker: BrokerConfig, isNeeded: boolean): string | undefined {
  if (!isNeeded && !internalTopicSettings(name, broker, own)) return topicPolicy(name, own).fixedPartitions;
  return `the partition count determines where brokers look for ${SYSTEM_TOPICS.get(name)!.holds}`;
}

/**
 * A mirrored topic, or an internal topic created by another application, must not inherit unclean leader election from
 * the broker default.
 */
export function needsCleanElection(name: string, own: Configs): boolean {
  if (own.has(UNCLEAN_CONFIG)) return false;
  return own.has(MIRROR_CONFIG) || SYSTEM_TOPICS.get(name)?.configs[UNCLEAN_CONFIG] === 'false';
}

/**
 * Brokers populate such a topic from elsewhere with their own credentials, so creating it needs Alter on the cluster.
 */
export function needsClusterPermission(config: string): boolean {
  return config === ATTACHMENT_CONFIG || config === MIRROR_CONFIG;
}

export function policyCheck(name: string): PolicyCheck {
  return (current, next) => reconfigurationProblem(name, current, next);
}

function reconfigurationProblem(name: string, current: Configs | undefined, next: Configs): string | undefined {
  const changes = (config: string): boolean => next.get(config) !== current?.get(config);
  if (current !== undefined && changes(ATTACHMENT_CONFIG)) {
    return `${ATTACHMENT_CONFIG}: only sluice tier attach can set it, on a new topic, and its value cannot change. To detach a topic, delete it`;
  }
  if (!SYSTEM_TOPICS.has(name)) return undefined;
  const { isOfOneCluster, cleanup } = topicPolicy(name, next);
  for (const [config, value] of next) {
    const { isFeatureSwitch, policy } = configRules(config);
    const isFeature = isFeatureSwitch ? is(value, 'true') : policy !== undefined;
    const isCopy = config === RESTORE_ID_CONFIG || config === MIRROR_CONFIG;
    if (!isFeature || !changes(config) || (isCopy && !isOfOneCluster)) continue;
    return `${config}: not allowed for ${name}, an internal topic that brokers write and must read from their own disks`;
  }
  const isCompacted = (configs?: Configs): boolean => is(configs?.get('cleanup.policy'), 'compact');
  if (cleanup !== 'compaction' || !isCompacted(current) || isCompacted(next)) return undefined;
  return `cleanup.policy: must stay compact, because ${name} holds ${SYSTEM_TOPICS.get(name)!.holds}. ${anyway(name)}`;
}

/**
 * The controller cannot see an internal topic's contents, so it blocks deletion while any of `topics` may have state
 * there.
 */
export function deletionProblem(
  name: string,
  topics: () => string[],
  configsOf: (topic: string) => Configs,
): string | undefined {
  const { cleanup, restoreId } = topicPolicy(name, configsOf(name));
  if (cleanup === undefined || restoreId !== undefined) return undefined;
  const isCatalog = name === REMOTE_LOG_METADATA_TOPIC;
  const isTiered = (topic: string): boolean => is(configsOf(topic).get('remote.storage.enable'), 'true');
  const user = topics().find((topic) => !SYSTEM_TOPICS.has(topic) && (!isCatalog || isTiered(topic)));
  if (user === undefined) return undefined;
  const remedy = isCatalog ? 'Delete the tiered topics first.' : anyway(name);
  return `Topics such as ${user} may need ${SYSTEM_TOPICS.get(name)!.holds} in ${name}. ${remedy}`;
}

function anyway(name: string): string {
  return `To accept the loss, first run: sluice config alter topic ${name} --set ${PROTECTION_CONFIG}=false`;
}
