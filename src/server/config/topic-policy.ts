/** Who may write, trim, grow, reconfigure or delete a topic, and what holds back its retention. Rights are checked before. */

import { ErrorCode } from '../../common/base/error-codes.ts';
import { QUEUE_CONFIG, TAKES_DEAD_LETTERS_CONFIG } from '../../common/config-names/queues.ts';
import { SCHEMAS_TOPIC } from '../../common/config-names/system-topics.ts';
import { ATTACHMENT_CONFIG, READ_ONLY_REASON } from './attachment.ts';
import type { BrokerConfig } from './broker-config.ts';
import { MIRROR_CONFIG, type MirroredTopic, ORIGIN_CONFIG, parseStored, type TopicOrigin } from './mirrors.ts';
import { REMOTE_LOG_METADATA_TOPIC } from './remote-log-topic.ts';
import { internalTopicSettings, SYSTEM_TOPICS } from './system-topics.ts';

export const RESTORE_ID_CONFIG = 'sluice.restore.id';
const UNCLEAN_CONFIG = 'unclean.leader.election.enable';
const PROTECTION_CONFIG = 'sluice.system.topic.protection.enable';

/** A topic's own configs. No default of the brokers changes a policy. */
type Configs = ReadonlyMap<string, string>;

export interface TopicPolicy {
  /** Only its coordinator writes to it. */
  readonly isInternal?: boolean;
  /** It describes this cluster, and would be wrong in any other: it is neither saved nor restored. */
  readonly isOfOneCluster?: boolean;
  /** What every writer gets, also one in the broker. Unless it is temporary, no transaction can include the topic. */
  readonly writeRefusal?: { readonly errorCode: ErrorCode; readonly message: string; readonly isTemporary: boolean };
  /** Despite `writeRefusal`, open transactions get their markers. */
  readonly takesMarkers?: boolean;
  /** Whoever names this id may append batches at their own offsets. */
  readonly restoreId?: string;
  /** The same for the mirror with this id, which runs in the broker. No request can name it. */
  readonly mirrorId?: string;
  /** DeleteRecords is refused. The part of the broker that owns the topic may still trim it. */
  readonly refusesTrimming?: boolean;
  /** What removes records instead of retention, whatever the configs say. */
  readonly cleanup?: 'compaction' | 'owner';
  /** A full disk still takes its records, because no tiered segment can leave the disk without them. */
  readonly usesDiskReserve?: boolean;
  /** With one replica, a record is on the disk before it is acknowledged. */
  readonly flushesSoleReplica?: boolean;
  /** Why no partitions can be added. */
  readonly fixedPartitions?: string;
  /** Retention deletes only below the offsets that all of these have given to `LogUpkeep.retainFrom`. */
  readonly retentionHolds?: readonly string[];
  /** A tiered log keeps its local and its remote segments. */
  readonly keepsSegments?: boolean;
  /** By partition. Records up to this leader epoch are cut on purpose, so a truncation keeps no copy of them. */
  readonly savedEpochs?: readonly number[] | undefined;
}

/** What a config adds to the policy of a topic that has it. */
const POLICY_OF_CONFIG: Readonly<Record<string, (value: string) => TopicPolicy>> = {
  'sluice.delayed.delivery.enable': (value) => (is(value, 'true') ? { retentionHolds: ['delays'] } : {}),
  [QUEUE_CONFIG]: (value) => (is(value, 'true') ? { retentionHolds: ['jobs'] } : {}),
  // After a power failure, a job must not be dead without its dead letter.
  [TAKES_DEAD_LETTERS_CONFIG]: (value) => ({ flushesSoleReplica: is(value, 'true') }),
  [RESTORE_ID_CONFIG]: (restoreId) => ({
    // All producers and coordinators retry after this error.
    writeRefusal: {
      errorCode: ErrorCode.NOT_ENOUGH_REPLICAS,
      message: 'the topic is being restored from a backup',
      isTemporary: true,
    },
    restoreId,
    refusesTrimming: true,
    retentionHolds: ['restore'],
  }),
  [MIRROR_CONFIG]: (value) => mirroredPolicy(parseStored(value) ?? {}),
  [ATTACHMENT_CONFIG]: () => ({
    writeRefusal: { errorCode: ErrorCode.POLICY_VIOLATION, message: READ_ONLY_REASON, isTemporary: false },
    refusesTrimming: true,
    fixedPartitions: READ_ONLY_REASON,
  }),
};

function mirroredPolicy({ mirror = 'NAME', mirrorId, phase, cutAt, savedEpochs }: Partial<MirroredTopic>): TopicPolicy {
  const isTemporary = phase === 'sealing';
  const errorCode = isTemporary ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.POLICY_VIOLATION;
  const message = isTemporary
    ? `the topic is leaving the mirror ${mirror}, and takes writes in a moment`
    : `only the mirror ${mirror} writes to the topic. To end that, run: sluice mirrors promote ${mirror}`;
  const hasUnsavedRecords = phase === 'saving' || phase === 'cutting';
  return {
    writeRefusal: { errorCode, message, isTemporary },
    ...(mirrorId === undefined ? {} : { mirrorId }),
    takesMarkers: phase === 'saving' && cutAt === undefined,
    retentionHolds: hasUnsavedRecords ? ['mirror'] : [],
    keepsSegments: hasUnsavedRecords,
    savedEpochs,
  };
}

/** Features that would stop the writer of a system topic, add other records to it, or take its records from the disks. */
const FEATURE_SWITCH =
  /^(remote\.storage|sluice\.delayed\.delivery|sluice\.queue|errors\.dead.*)\.enable$|\.schema\..*validation$/;

/** A replica has the result in `LogConfig.policy`. */
export function topicPolicy(name: string, configs: Configs = new Map()): TopicPolicy {
  let policy = systemPolicy(name, configs);
  if (policy.isOfOneCluster) return policy;
  const savedEpochs = parseStored<TopicOrigin>(configs.get(ORIGIN_CONFIG))?.savedEpochs;
  if (savedEpochs !== undefined) policy = { ...policy, savedEpochs };
  for (const [config, policyOf] of Object.entries(POLICY_OF_CONFIG)) {
    const value = configs.get(config)?.trim();
    if (!value) continue;
    const { retentionHolds = [], ...added } = policyOf(value);
    policy = { ...policy, ...added, retentionHolds: retentionHolds.concat(policy.retentionHolds ?? []) };
  }
  return policy;
}

function systemPolicy(name: string, configs: Configs): TopicPolicy {
  const topic = SYSTEM_TOPICS.get(name);
  if (topic === undefined) return {};
  const policy = { isInternal: topic.isInternal, isOfOneCluster: name !== SCHEMAS_TOPIC };
  // Without the list of remote segments, records of other topics are lost.
  if (is(configs.get(PROTECTION_CONFIG), 'false') && name !== REMOTE_LOG_METADATA_TOPIC) return policy;
  const cleanup = topic.configs['cleanup.policy'] === 'compact' ? 'compaction' : 'owner';
  return { ...policy, refusesTrimming: true, cleanup, usesDiskReserve: name === REMOTE_LOG_METADATA_TOPIC };
}

/** Only a deletion takes partitions back, so a `_schemas` that may be another registry's gets none either while it `isNeeded`. */
export function growthProblem(name: string, own: Configs, broker: BrokerConfig, isNeeded: boolean): string | undefined {
  if (!isNeeded && !internalTopicSettings(name, broker, own)) return topicPolicy(name, own).fixedPartitions;
  return `it decides where brokers look for ${SYSTEM_TOPICS.get(name)!.holds}`;
}

/** A mirrored topic, or a system topic that another program has created, must not get unclean elections from the default of the brokers. */
export function needsCleanElection(name: string, own: Configs): boolean {
  if (own.has(UNCLEAN_CONFIG)) return false;
  return own.has(MIRROR_CONFIG) || SYSTEM_TOPICS.get(name)?.configs[UNCLEAN_CONFIG] === 'false';
}

/** Brokers fill a new topic with this config from elsewhere, with their own login. So it needs Alter on the cluster. */
export function needsClusterRight(config: string): boolean {
  return config === ATTACHMENT_CONFIG || config === MIRROR_CONFIG;
}

/** `current` is undefined for a new topic. */
export function reconfigurationProblem(name: string, current: Configs | undefined, next: Configs): string | undefined {
  const changes = (config: string): boolean => next.get(config) !== current?.get(config);
  if (current !== undefined && changes(ATTACHMENT_CONFIG)) {
    return `${ATTACHMENT_CONFIG}: only sluice tier attach sets it, for a new topic, and it cannot change. To detach a topic, delete it`;
  }
  if (!SYSTEM_TOPICS.has(name)) return undefined;
  const { isOfOneCluster, cleanup } = topicPolicy(name, next);
  for (const [config, value] of next) {
    const isFeature = FEATURE_SWITCH.test(config) ? is(value, 'true') : Object.hasOwn(POLICY_OF_CONFIG, config);
    const isCopy = config === RESTORE_ID_CONFIG || config === MIRROR_CONFIG;
    if (!isFeature || !changes(config) || (isCopy && !isOfOneCluster)) continue;
    return `${config}: not allowed for ${name}, which brokers write, and read from their own disks`;
  }
  const isCompacted = (configs?: Configs): boolean => is(configs?.get('cleanup.policy'), 'compact');
  if (cleanup !== 'compaction' || !isCompacted(current) || isCompacted(next)) return undefined;
  return `cleanup.policy: must stay compact, because ${name} has ${SYSTEM_TOPICS.get(name)!.holds}. ${anyway(name)}`;
}

/** The controller cannot see what a system topic holds, so the topic stays while one of `topics` may have state in it. */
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

function is(value: string | undefined, expected: string): boolean {
  return value?.trim().toLowerCase() === expected;
}
