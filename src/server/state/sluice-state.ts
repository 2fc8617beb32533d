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
  since:
    | '786f72c'
    | '78167f8'
    | 'a6113bd7'
    | '2df36557'
    | 'b27b31ee'
    | 'ec63572a'
    | 'ef652a76'
    | '27687cb0'
    | 'e35df83c8'
    | 'b6e24e7b3'
    | '055e6e255'
    | 'a16edcb4f'
    | '3288ea703'
    | 'c7b9f306a'
    | 'next',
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
  // name, owner, codec, since, copied by, if lost, if older, if copied, after Kafka, rules
  file: [
    ['sluice-incarnations', 'storage', 'JSON', '78167f8', 'neither', 'repaired', 'reported', 'reported', 'kept'],
    ['sluice-aborts-checkpoint', 'storage', 'text', '2df36557', 'neither', 'repaired', 'repaired', 'repaired', 'kept'],
    ['sluice-journal-*', 'storage', 'binary', 'c7b9f306a', 'neither', 'accepted', 'repaired', 'repaired', 'kept'],
    ['.sluice-reserve', 'storage', 'filler', '78167f8', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['.lock.owner', 'system', 'text', '786f72c', 'neither', 'never', 'repaired', 'repaired', 'kept'],
    ['sluice-min-insync-replicas', 'node', 'text', 'a6113bd7', 'neither', 'accepted', 'repaired', 'repaired', 'kept'],
    ['sluice-moved', 'node', 'empty', '2df36557', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-mirror-switches', 'mirror', 'text', '2df36557', 'neither', 'repaired', 'repaired', 'repaired', 'kept'],
    ['remote-segments-*.catalog', 'tier', 'binary', 'a6113bd7', 'neither', 'repaired', 'repaired', 'reported', 'kept'],
    ['remote-log-index-cache/range-*', 'storage', 'binary', 'a6113bd7', 'neither', 'never', 'repaired', 'repaired', 'dropped'],
    ['console-history.*', 'console', 'binary', '78167f8', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-has-*', 'storage', 'empty', '2df36557', 'neither', 'repaired', 'never', 'reported', 'kept'],
    ['*/sluice-gaps-below-*', 'storage', 'empty', '2df36557', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-compacted-to-*', 'storage', 'empty', 'e35df83c8', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-pruned-*', 'storage', 'empty', 'b6e24e7b3', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-backfill-*', 'storage', 'empty', '3288ea703', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-journal-*', 'storage', 'empty', 'c7b9f306a', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['*/sluice-remainder-of-*', 'storage', 'empty', 'b6e24e7b3', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['__cluster_metadata-0/directory-id', 'metadata', 'text', 'a6113bd7', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['__cluster_metadata-0/restoring', 'metadata', 'empty', '78167f8', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['__cluster_metadata-0/joining', 'metadata', 'empty', '78167f8', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
  ],
  property: [
    ['sluice.replica.directory.id', 'storage', 'id', 'a6113bd7', 'neither', 'reported', 'never', 'reported', 'kept'],
    ['sluice.former.directory.ids', 'storage', 'list', 'a6113bd7', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice.tiered.storage', 'storage', 'text', 'a6113bd7', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['sluice.mirrors', 'storage', 'text', '2df36557', 'neither', 'repaired', 'never', 'never', 'kept'],
  ],
  machine: [['volumes/*', 'node', 'text', '2df36557', 'neither', 'repaired', 'never', 'accepted', 'kept']],
  topicConfig: [
    ['sluice.delayed.delivery.enable', 'queues', 'option', 'a6113bd7', 'both', 'reported', 'never', 'accepted', 'dropped', DELAYS],
    ['sluice.queue.enable', 'queues', 'option', '2df36557', 'both', 'reported', 'never', 'accepted', 'dropped', QUEUE],
    ['sluice.queue.*', 'queues', 'option', '2df36557', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.restore.id', 'backup', 'id', 'a6113bd7', 'backups', 'accepted', 'accepted', 'accepted', 'dropped', { policy: restorePolicy }],
    ['sluice.mirror', 'mirror', 'JSON', '2df36557', 'neither', 'reported', 'accepted', 'accepted', 'dropped', { ...INTERNAL, policy: mirroredPolicy }],
    ['sluice.mirror.origin', 'mirror', 'JSON', '2df36557', 'neither', 'accepted', 'accepted', 'accepted', 'dropped', INTERNAL],
    ['sluice.attachment', 'tier', 'JSON', 'a6113bd7', 'neither', 'accepted', 'never', 'accepted', 'dropped', { policy: attachedPolicy }],
    ['sluice.system.topic.protection.enable', 'state', 'option', '2df36557', 'neither', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.system.topic.replica.growth.enable', 'controller', 'option', 'b27b31ee', 'neither', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.record.validation.enable', 'storage', 'option', 'a6113bd7', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.*.schema.payload.validation', 'registry', 'option', 'a6113bd7', 'both', 'accepted', 'accepted', 'accepted', 'dropped', SWITCH],
  ],
  groupConfig: [
    ['sluice.share.*', 'queues', 'option', 'a6113bd7', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
    ['sluice.queue.*', 'queues', 'option', '2df36557', 'both', 'accepted', 'accepted', 'accepted', 'dropped'],
  ],
  brokerConfig: [
    ['sluice.mirrors.*', 'mirror', 'JSON', '2df36557', 'neither', 'accepted', 'reported', 'reported', 'dropped'],
    ['sluice.schema.registry.highest.ids', 'registry', 'list', '2df36557', 'neither', 'repaired', 'repaired', 'accepted', 'dropped', INTERNAL],
    ['sluice.balancer.running.copies', 'balancer', 'list', 'a6113bd7', 'neither', 'accepted', 'repaired', 'repaired', 'dropped', INTERNAL],
  ],
  metadata: [
    ['sluice.queues', 'queues', 'feature', '2df36557', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.mirrors', 'mirror', 'feature', '2df36557', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.tiered.storage', 'tier', 'feature', 'a6113bd7', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.one.replica.per.host', 'controller', 'feature', '78167f8', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.derived.min.isr', 'controller', 'feature', 'c7b9f306a', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['sluice.volume:*', 'node', 'feature', '2df36557', 'neither', 'repaired', 'never', 'never', 'dropped'],
    ['order of features', 'metadata', 'special value', '78167f8', 'neither', 'never', 'never', 'never', 'dropped'],
    ['coordinator epochs', 'metadata', 'tagged field', '2df36557', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['own incarnation', 'storage', 'special value', 'a6113bd7', 'neither', 'never', 'never', 'never', 'dropped'],
    ['repaired epoch', 'repair', 'special value', 'a6113bd7', 'neither', 'never', 'never', 'never', 'kept'],
  ],
  record: [
    ['job facts', 'queues', 'control batch', '2df36557', 'both', 'never', 'never', 'never', 'kept'],
    ['schedule owner', 'queues', 'tagged field', 'b27b31ee', 'both', 'accepted', 'never', 'never', 'kept'],
    ['schedule that skips', 'queues', 'tagged field', 'b27b31ee', 'both', 'accepted', 'never', 'never', 'kept'],
    ['stack trace', 'queues', 'tagged field', 'b27b31ee', 'both', 'accepted', 'never', 'never', 'kept'],
    ['retried job', 'queues', 'headers', 'b27b31ee', 'both', 'never', 'never', 'never', 'kept'],
    ['scheduled job', 'queues', 'special value', '2df36557', 'both', 'never', 'never', 'never', 'kept'],
    ['job options', 'queues', 'headers', '2df36557', 'both', 'never', 'never', 'never', 'kept'],
    ['delayed copy', 'queues', 'special value', 'a6113bd7', 'both', 'never', 'never', 'never', 'kept'],
    ['dead letter', 'queues', 'headers', 'a6113bd7', 'both', 'never', 'never', 'never', 'kept'],
    ['redrive progress', 'client', 'text', '2df36557', 'both', 'never', 'never', 'never', 'kept'],
    ['end of a pause', 'coordinator', 'tagged field', 'a6113bd7', 'backups', 'accepted', 'never', 'never', 'dropped'],
    ['transaction positions', 'coordinator', 'tagged field', '27687cb0', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['last producer epoch', 'coordinator', 'tagged field', '3288ea703', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['earliest start', 'coordinator', 'tagged field', '3288ea703', 'neither', 'accepted', 'never', 'never', 'dropped'],
    ['copied progress', 'queues', 'special value', '2df36557', 'both', 'never', 'never', 'never', 'kept'],
    ['local commit', 'mirror', 'special value', '2df36557', 'neither', 'never', 'never', 'never', 'kept'],
    ['conditional deletion', 'tier', 'special value', 'a6113bd7', 'neither', 'never', 'never', 'never', 'kept'],
    ['backfill time', 'tier', 'tagged field', '3288ea703', 'neither', 'accepted', 'never', 'never', 'kept'],
    ['reserved schema ids', 'registry', 'subjects', 'a6113bd7', 'both', 'never', 'never', 'never', 'kept'],
  ],
  object: [
    ['sluice-owners/*', 'tier', 'JSON', '2df36557', 'neither', 'repaired', 'repaired', 'reported', 'kept'],
    ['sluice-sole-cluster', 'tier', 'empty', 'a6113bd7', 'neither', 'accepted', 'never', 'reported', 'kept'],
    ['sluice-store-of-*', 'tier', 'empty', 'a6113bd7', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-purges/*', 'tier', 'empty', '2df36557', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-attachments/*', 'tier', 'empty', '2df36557', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['sluice-restores/*', 'backup', 'empty', '2df36557', 'neither', 'accepted', 'accepted', 'accepted', 'kept'],
    ['sluice-backups/*', 'backup', 'backup', '2df36557', 'neither', 'repaired', 'repaired', 'accepted', 'kept'],
    ['*/sluice-partition.json', 'tier', 'JSON', 'a6113bd7', 'neither', 'repaired', 'repaired', 'accepted', 'kept'],
    ['*/sluice-end-*', 'tier', 'empty', '2df36557', 'neither', 'accepted', 'never', 'accepted', 'kept'],
    ['.sluice-store', 'object-store', 'empty', 'a6113bd7', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['segment checksums', 'storage', 'JSON fields', 'a6113bd7', 'neither', 'never', 'never', 'never', 'kept'],
  ],
  znode: [
    ['/sluice/brokers', 'metadata', 'JSON', '786f72c', 'neither', 'accepted', 'never', 'never', 'kept'],
    ['/sluice/commit', 'metadata', 'JSON', '786f72c', 'neither', 'repaired', 'refused', 'never', 'kept'],
    ['/sluice/features', 'metadata', 'JSON', '78167f8', 'neither', 'repaired', 'never', 'never', 'kept'],
    ['/sluice/carried', 'metadata', 'records', '786f72c', 'backups', 'repaired', 'never', 'never', 'kept'],
    ['further fields', 'metadata', 'JSON fields', '786f72c', 'neither', 'accepted', 'never', 'never', 'dropped'],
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
  .map(([name, , , , copiedBy, , , , , rules]: StateRow) => configRow(name, copiedBy, rules))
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
