/**
 * The table of everything that Sluice stores beyond Kafka's formats, and the resulting rules for configs.
 * docs/internals/formats.md is generated from this table and explains its columns. test/integration/sluice-state runs
 * each failure scenario against a node.
 */
import { BoundedMap } from '../../common/base/collections/bounded-map.ts';
import type { ProblemKind } from '../system/problem.ts';
import {
  attachedPolicy,
  deadLetterPolicy,
  delaysPolicy,
  holdPolicy,
  mirroredPolicy,
  restorePolicy,
  type TopicPolicy,
} from './config-policies.ts';

export type Outcome = 'repaired' | 'reported' | 'refused' | 'accepted' | 'never';
type CopiedBy = 'both' | 'backups' | 'neither';

/** A `*` in the name is a wildcard. */
export type StateRow = readonly [
  name: string,
  owner: string,
  codec: string,
  copiedBy: CopiedBy,
  lost: Outcome,
  older: Outcome,
  copied: Outcome,
  inKafka: 'kept' | 'dropped',
  rules?: Rules,
];

interface Rules {
  /** What the config adds to the policy of its topic. */
  readonly policy?: (value: string, topic: string) => TopicPolicy;
  /**
   * Enabling it on an internal topic would block the topic's writer, add other records, or move its records off disk.
   */
  readonly isFeatureSwitch?: boolean;
  /** Set by brokers rather than users, so a backup omits it silently. */
  readonly isKeptByBrokers?: boolean;
  /** It determines which records exist, so a mirror copies it even if it is only a default on the source. */
  readonly decidesRecords?: boolean;
  /** An operator may tune it for the local disks, so a mirror does not remove it. */
  readonly isOfFiles?: boolean;
  /** If false, the config's owner marks the log itself, after checking whether the config is new to that log. */
  readonly isMarkedAtOnce?: boolean;
  /** The finding to report if a log once had the config but has lost the retention hold of its `policy`. */
  readonly whenLost?: Omit<ProblemKind, 'severity'>;
}

const SWITCH: Rules = { isFeatureSwitch: true };
const INTERNAL: Rules = { isKeptByBrokers: true };
const QUEUE: Rules = {
  ...SWITCH,
  policy: holdPolicy('jobs'),
  isMarkedAtOnce: true,
  whenLost: {
    check: 'queue-config-lost',
    summary: 'Queues have become plain topics: retention deletes unfinished jobs, and finished jobs can run again',
    remedy: 'Run "sluice queues create" with the options of the queue.',
  },
};
const DELAYS: Rules = {
  ...SWITCH,
  policy: delaysPolicy,
  whenLost: {
    check: 'delay-config-lost',
    summary: 'Topics have lost delayed delivery: waiting records are not delivered, and new ones are delivered at once',
    remedy: 'Set sluice.delayed.delivery.enable=true for these topics.',
  },
};

// biome-ignore format: a row is a line
export const SLUICE_STATE = {
  // name, owner, codec, copied by, if lost, if older, if copied, after Kafka, rules
  file: [
    ['sluice-incarnations', 'storage', 'JSON', 'neither', 'repaired', 'reported', 'reported', 'kept'],
    ['sluice-aborts-checkpoint', 'storage', 'text', 'neither', 'repaired', 'repaired', 'repaired', 'kept'],
    ['sluice-journal-*', 'storage', 'binary', 'neither', 'accepted', 'repaired', 'repaired', 'kept'],
    ['.sluice-reserve', 'storage', 'filler', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['.lock.owner', 'system', 'text', 'neither', 'never', 'repaired', 'repaired', 'kept'],
    ['sluice-min-insync-replicas', 'node', 'text', 'neither', 'accepted', 'repaired', 'repaired', 'kept'],
    ['sluice-moved', 'node', 'empty', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-mirror-switches', 'mirror', 'text', 'neither', 'repaired', 'repaired', 'repaired', 'kept'],
    ['remote-segments-*.catalog', 'tier', 'binary', 'neither', 'repaired', 'repaired', 'reported', 'kept'],
    ['remote-log-index-cache/range-*', 'storage', 'binary', 'neither', 'never', 'repaired', 'repaired', 'dropped'],
    ['console-history.*', 'console', 'binary', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-has-*', 'storage', 'empty', 'neither', 'repaired', 'never', 'reported', 'kept'],
    ['*/sluice-gaps-below-*', 'storage', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-compacted-to-*', 'storage', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-pruned-*', 'storage', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-backfill-*', 'storage', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-journal-*', 'storage', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-remainder-of-*', 'storage', 'empty', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['__cluster_metadata-0/directory-id', 'metadata', 'text', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['__cluster_metadata-0/restoring', 'metadata', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['__cluster_metadata-0/joining', 'metadata', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
  ],
  property: [
    ['sluice.replica.directory.id', 'storage', 'id', 'neither', 'reported', 'never', 'reported', 'kept'],
    ['sluice.former.directory.ids', 'storage', 'list', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice.tiered.storage', 'storage', 'text', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['sluice.mirrors', 'storage', 'text', 'neither', 'repaired', 'never', 'never', 'kept'],
  ],
  machine: [['volumes/*', 'node', 'text', 'neither', 'repaired', 'never', 'accepted', 'kept']],
  topicConfig: [
    ['sluice.delayed.delivery.enable', 'queues', 'option', 'both', 'reported', 'never', 'accepted', 'dropped', DELAYS],
    ['sluice.queue.enable', 'queues', 'option', 'both', 'reported', 'never', 'accepted', 'dropped', QUEUE],
    ['sluice.queue.*', 'queues', 'option', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.restore.id', 'backup', 'id', 'backups', 'accepted', 'accepted', 'accepted', 'dropped', { policy: restorePolicy }],
    ['sluice.mirror', 'mirror', 'JSON', 'neither', 'reported', 'accepted', 'accepted', 'dropped', { ...INTERNAL, policy: mirroredPolicy }],
    ['sluice.mirror.origin', 'mirror', 'JSON', 'neither', 'accepted', 'accepted', 'accepted', 'dropped', INTERNAL],
    ['sluice.attachment', 'tier', 'JSON', 'neither', 'accepted', 'never', 'accepted', 'dropped', { policy: attachedPolicy }],
    ['sluice.system.topic.protection.enable', 'state', 'option', 'neither', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.system.topic.replica.growth.enable', 'controller', 'option', 'neither', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.record.validation.enable', 'storage', 'option', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.*.schema.payload.validation', 'registry', 'option', 'both', 'accepted', 'accepted', 'accepted', 'dropped', SWITCH],
  ],
  groupConfig: [
    ['sluice.share.*', 'queues', 'option', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.queue.*', 'queues', 'option', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
  ],
  brokerConfig: [
    ['sluice.mirrors.*', 'mirror', 'JSON', 'neither', 'accepted', 'reported', 'reported', 'dropped'],
    ['sluice.schema.registry.highest.ids', 'registry', 'list', 'neither', 'repaired', 'repaired', 'accepted', 'dropped', INTERNAL],
    ['sluice.balancer.running.copies', 'balancer', 'list', 'neither', 'accepted', 'repaired', 'repaired', 'dropped', INTERNAL],
  ],
  metadata: [
    ['sluice.queues', 'queues', 'feature', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.mirrors', 'mirror', 'feature', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.tiered.storage', 'tier', 'feature', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.one.replica.per.host', 'controller', 'feature', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.derived.min.isr', 'controller', 'feature', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.volume:*', 'node', 'feature', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['order of features', 'metadata', 'special value', 'neither', 'never', 'never', 'never', 'dropped'],
    ['coordinator epochs', 'metadata', 'tagged field', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['own incarnation', 'storage', 'special value', 'neither', 'never', 'never', 'never', 'dropped'],
    ['repaired epoch', 'repair', 'special value', 'neither', 'never', 'never', 'never', 'kept'],
  ],
  record: [
    ['job facts', 'queues', 'control batch', 'both', 'never', 'never', 'never', 'kept'],
    ['schedule owner', 'queues', 'tagged field', 'both', 'accepted', 'never', 'never', 'kept'],
    ['schedule that skips', 'queues', 'tagged field', 'both', 'accepted', 'never', 'never', 'kept'],
    ['stack trace', 'queues', 'tagged field', 'both', 'accepted', 'never', 'never', 'kept'],
    ['retried job', 'queues', 'headers', 'both', 'never', 'never', 'never', 'kept'],
    ['scheduled job', 'queues', 'special value', 'both', 'never', 'never', 'never', 'kept'],
    ['job options', 'queues', 'headers', 'both', 'never', 'never', 'never', 'kept'],
    ['delayed copy', 'queues', 'special value', 'both', 'never', 'never', 'never', 'kept'],
    ['dead letter', 'queues', 'headers', 'both', 'never', 'never', 'never', 'kept'],
    ['redrive progress', 'client', 'text', 'both', 'never', 'never', 'never', 'kept'],
    ['end of a pause', 'coordinator', 'tagged field', 'backups', 'accepted', 'never', 'never', 'dropped'],
    ['transaction positions', 'coordinator', 'tagged field', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['last producer epoch', 'coordinator', 'tagged field', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['earliest start', 'coordinator', 'tagged field', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['copied progress', 'queues', 'special value', 'both', 'never', 'never', 'never', 'kept'],
    ['local commit', 'mirror', 'special value', 'neither', 'never', 'never', 'never', 'kept'],
    ['conditional deletion', 'tier', 'special value', 'neither', 'never', 'never', 'never', 'kept'],
    ['backfill time', 'tier', 'tagged field', 'neither', 'accepted', 'never', 'never', 'kept'],
    ['reserved schema ids', 'registry', 'subjects', 'both', 'never', 'never', 'never', 'kept'],
  ],
  object: [
    ['sluice-owners/*', 'tier', 'JSON', 'neither', 'repaired', 'repaired', 'reported', 'kept'],
    ['sluice-sole-cluster', 'tier', 'empty', 'neither', 'accepted', 'never', 'reported', 'kept'],
    ['sluice-store-of-*', 'tier', 'empty', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-purges/*', 'tier', 'empty', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-attachments/*', 'tier', 'empty', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-restores/*', 'backup', 'empty', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['sluice-backups/*', 'backup', 'backup', 'neither', 'repaired', 'repaired', 'accepted', 'kept'],
    ['*/sluice-partition.json', 'tier', 'JSON', 'neither', 'repaired', 'repaired', 'accepted', 'kept'],
    ['*/sluice-end-*', 'tier', 'empty', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['.sluice-store', 'object-store', 'empty', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['segment checksums', 'storage', 'JSON fields', 'neither', 'never', 'never', 'never', 'kept'],
  ],
  znode: [
    ['/sluice/brokers', 'metadata', 'JSON', 'neither', 'accepted', 'never', 'never', 'kept'],
    ['/sluice/commit', 'metadata', 'JSON', 'neither', 'repaired', 'refused', 'never', 'kept'],
    ['/sluice/features', 'metadata', 'JSON', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['/sluice/carried', 'metadata', 'records', 'backups', 'repaired', 'never', 'never', 'kept'],
    ['further fields', 'metadata', 'JSON fields', 'neither', 'accepted', 'never', 'never', 'dropped'],
  ],
} as const satisfies Record<string, readonly StateRow[]>;

/** The Kafka and Confluent configs that have special copy rules. Names are separated by spaces. */
export const FOREIGN_CONFIGS: readonly (readonly [names: string, copiedBy: CopiedBy, rules?: Rules])[] = [
  ['listeners listener.* advertised.* ssl.* sasl.* *.throttled.*', 'neither'],
  ['remote.storage.enable', 'backups', SWITCH],
  ['min.insync.* unclean.* remote.* local.retention.*', 'backups'],
  ['errors.deadletterqueue.group.enable', 'both', { ...SWITCH, policy: deadLetterPolicy }],
  ['*.schema.validation', 'both', SWITCH],
  ['cleanup.policy retention.ms retention.bytes delete.retention.ms', 'both', { decidesRecords: true }],
  ['*.compaction.lag.ms max.message.bytes message.timestamp.type', 'both', { decidesRecords: true }],
  ['segment.* internal.segment.* flush.* index.* file.* preallocate', 'both', { isOfFiles: true }],
];

const CONFIGS = [...SLUICE_STATE.topicConfig, ...SLUICE_STATE.groupConfig, ...SLUICE_STATE.brokerConfig]
  .map(([name, , , copiedBy, , , , , rules]: StateRow) => configRow(name, copiedBy, rules))
  .concat(FOREIGN_CONFIGS.flatMap(([names, ...rest]) => names.split(' ').map((name) => configRow(name, ...rest))));
const PLAIN_CONFIG = configRow('*', 'both');
const MAX_KNOWN_CONFIGS = 1024;
/** Cached, because a mirror looks up every config of every topic in each round. */
const found = new BoundedMap<string, typeof PLAIN_CONFIG>(MAX_KNOWN_CONFIGS);

/** Later policies override earlier ones. */
export const POLICY_CONFIGS = CONFIGS.filter(({ policy }) => policy !== undefined);

/** The first matching row wins. */
export function configRules(name: string): typeof PLAIN_CONFIG {
  return found.getOrInsertComputed(name, () => CONFIGS.find(({ pattern }) => pattern.test(name)) ?? PLAIN_CONFIG);
}

export function patternOf(name: string): RegExp {
  return new RegExp(`^${name.replaceAll('.', '\\.').replaceAll('*', '.*')}$`);
}

function configRow(name: string, copiedBy: CopiedBy, rules: Rules = {}) {
  return {
    ...rules,
    name,
    pattern: patternOf(name),
    isInBackups: copiedBy !== 'neither',
    isMirrored: copiedBy === 'both',
  };
}
