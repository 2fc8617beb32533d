/** Decides what a restore does, and finds what would make it fail. Nothing here changes the cluster. */
import { SluiceError } from '../base/errors.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import { describeAcls } from '../client/admin/acls.ts';
import { listGroups } from '../client/admin/groups.ts';
import { allOrThrow } from '../client/admin/outcome.ts';
import { createTopics, listTopics, type NewTopic } from '../client/admin/topics.ts';
import { brokerError } from '../client/errors.ts';
import { isTopicOption } from '../config/topic-options.ts';
import { RESTORE_ID_CONFIG } from '../config/topic-policy.ts';
import { sluiceRestoreRecords } from '../protocol/apis/sluice-restore-records.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { type ClusterJob, inChunks, someOf } from './job.ts';
import type { Configs, Manifest, SavedTopic } from './manifest.ts';
import { describeAll, NO_SETTINGS } from './save-settings.ts';

export interface RestoreOptions {
  /** Empty for the whole backup. */
  readonly topics: readonly string[];
  readonly replicationFactor: number | undefined;
  /** For all restored topics. */
  readonly configs: Configs;
  readonly resetConfigs: readonly string[];
  readonly skipExisting: boolean;
  readonly allowExpired: boolean;
  readonly groups: boolean;
  readonly acls: boolean;
  /** Whether to restore users, ACLs, quotas and the configs that belong to no topic. Undefined if the user has not decided. */
  readonly settings?: boolean;
  readonly dryRun: boolean;
}

export interface Plan {
  /** The part of the backup to restore, with the user's changes. */
  readonly manifest: Manifest;
  /** Without those that an interrupted restore has created. */
  readonly newTopics: readonly NewTopic[];
  /** The names of those. */
  readonly continuedTopics: readonly string[];
}

export const MAX_TOPICS_PER_REQUEST = 20;

export async function planRestore(job: ClusterJob, backup: Manifest, options: RestoreOptions): Promise<Plan> {
  const selected = selectTopics(backup, options.topics);
  const listed = await listTopics(job.cluster, { signal: job.signal });
  const existing = new Set(listed.filter(({ internal }) => !internal).map(({ name }) => name));
  await checkBrokers(job);
  const foreign = await foreignTopics(
    job,
    selected.filter(({ name }) => existing.has(name)),
    backup.id,
  );
  if (foreign.length > 0 && !options.skipExisting) throw topicsExist(foreign);
  if (foreign.length > 0) job.note(`These topics exist and stay as they are: ${someOf(foreign)}`);
  const topics = selected
    .filter(({ name }) => !foreign.includes(name))
    .map((topic) => withChanges(job, topic, options));
  if (!options.allowExpired) checkRetention(topics, job.cluster.dependencies.clock.wallMs());
  const names = new Set(topics.map(({ name }) => name));
  const groups = (options.groups ? backup.groups : [])
    .map(({ id, offsets }) => ({ id, offsets: offsets.filter(({ topic }) => names.has(topic)) }))
    .filter(({ offsets }) => offsets.length > 0);
  const manifest = {
    ...backup,
    topics,
    groups,
    ...((options.topics.length > 0 || options.settings === false) && NO_SETTINGS),
    ...(!options.acls && { acls: [] }),
  };
  if (options.settings === undefined)
    checkUnused(
      manifest,
      [...existing].filter((name) => !names.has(name)),
    );
  await checkGroups(job, manifest);
  if (options.acls && backup.acls.length > 0) {
    await checkAccessControl(job);
    if (manifest.acls.length === 0) job.note('The ACLs of the backup are not restored. Those of the cluster apply.');
  }
  const newTopics = topics
    .filter(({ name }) => !existing.has(name))
    .map(({ name, partitions, replicationFactor, configs }) => ({
      name,
      partitions: partitions.length,
      replicationFactor,
      configs: { ...configs, [RESTORE_ID_CONFIG]: backup.id },
    }));
  await checkNewTopics(job, newTopics);
  return { manifest, newTopics, continuedTopics: [...names].filter((name) => existing.has(name)) };
}

function selectTopics({ id, topics }: Manifest, wanted: readonly string[]): readonly SavedTopic[] {
  const unknown = wanted.filter((name) => !topics.some((topic) => topic.name === name));
  if (unknown.length > 0) {
    throw cannotRestore(
      `backup ${id} lacks these topics: ${someOf(unknown)}`,
      'Check the names, or choose an older backup with --backup.',
    );
  }
  return wanted.length === 0 ? topics : topics.filter(({ name }) => wanted.includes(name));
}

/** A request for no topic shows whether the user has the right on the cluster. */
async function checkBrokers({ cluster, signal }: ClusterJob): Promise<void> {
  const probe = { topicId: ZERO_UUID, partition: 0, restoreId: '', timeoutMs: 0, previousEndOffset: 0 };
  await cluster.retrying({ signal }, async () => {
    await cluster.fetchMetadata([]);
    for (const { id } of cluster.brokers) {
      const connection = await cluster.connection(id);
      if (!connection.versions.serves(sluiceRestoreRecords)) {
        throw cannotRestore(
          `broker ${id} cannot write records at their offsets`,
          'Restore into a cluster of this release of Sluice.',
        );
      }
      const { errorCode } = await connection.request(sluiceRestoreRecords, probe);
      if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        throw brokerError(errorCode, 'a restore needs Alter on the cluster');
    }
  });
}

/** The topics that do not come from an interrupted restore of this backup. */
async function foreignTopics(job: ClusterJob, topics: readonly SavedTopic[], id: string): Promise<string[]> {
  const described = await describeAll(job, 'topic', topics);
  return described.flatMap(({ name, entries }) => {
    const restoreId = entries.find((entry) => entry.name === RESTORE_ID_CONFIG)?.value;
    if (!restoreId) return [name];
    if (restoreId === id) return [];
    throw cannotRestore(
      `topic ${name} has a part of backup ${restoreId}`,
      `Continue with --backup ${restoreId}, or delete the topic.`,
    );
  });
}

function withChanges(job: ClusterJob, topic: SavedTopic, options: RestoreOptions): SavedTopic {
  const unknown = Object.keys(topic.configs).filter((name) => !isTopicOption(name));
  if (unknown.length > 0) job.note(`Sluice does not have these configs of topic ${topic.name}: ${someOf(unknown)}`);
  const change = (configs: Configs): Configs => ({
    ...Object.fromEntries(
      Object.entries(configs).filter(([name]) => isTopicOption(name) && !options.resetConfigs.includes(name)),
    ),
    ...options.configs,
  });
  return {
    ...topic,
    replicationFactor: options.replicationFactor ?? topic.replicationFactor,
    configs: change(topic.configs),
    effectiveConfigs: change(topic.effectiveConfigs),
  };
}

/** Records keep their timestamps, so they have aged in the backup. */
function checkRetention(topics: readonly SavedTopic[], nowMs: number): void {
  const expired = topics.filter(({ effectiveConfigs: configs, partitions }) => {
    const retentionMs = Number(configs['retention.ms'] ?? -1);
    if (retentionMs < 0 || configs['cleanup.policy']?.includes('delete') === false) return false;
    return partitions.some(({ files }) =>
      files.some(({ maxTimestamp }) => maxTimestamp >= 0 && nowMs - maxTimestamp > retentionMs),
    );
  });
  if (expired.length === 0) return;
  throw cannotRestore(
    `retention would delete restored records of these topics at once: ${someOf(expired.map(({ name }) => name))}`,
    'Keep them with --config retention.ms=-1 or a longer time, or let them expire with --allow-expired.',
  );
}

/** In a cluster that is in use, old settings can shorten the retention of other topics, and bring back revoked rights. */
function checkUnused({ configs, credentials, acls, quotas }: Manifest, otherTopics: readonly string[]): void {
  const kinds = Object.entries({ configs, users: credentials, ACLs: acls, quotas })
    .filter(([, saved]) => saved.length > 0)
    .map(([kind]) => kind);
  if (kinds.length === 0 || otherTopics.length === 0) return;
  throw cannotRestore(
    `the backup has settings for the whole cluster (${kinds.join(', ')}), which is in use: it has ${someOf(otherTopics)}`,
    'Restore only topics and group offsets with --no-settings, or the settings too with --settings.',
  );
}

async function checkGroups({ cluster, signal }: ClusterJob, { groups }: Manifest): Promise<void> {
  if (groups.length === 0) return;
  const ids = new Set(groups.map(({ id }) => id));
  const active = (await listGroups(cluster, { signal })).filter(
    ({ id, state }) => ids.has(id) && state !== 'Empty' && state !== 'Dead',
  );
  if (active.length === 0) return;
  throw cannotRestore(
    `these groups have members: ${someOf(active.map(({ id }) => id))}`,
    'Stop their consumers, or restore no offsets with --no-groups.',
  );
}

async function checkAccessControl({ cluster, signal }: ClusterJob): Promise<void> {
  await describeAcls(cluster, { resourceType: 'cluster' }, { signal }).catch((error: unknown) => {
    if (!(error instanceof SluiceError) || error.code !== 'SECURITY_DISABLED') throw error;
    throw cannotRestore(
      'the backup has ACLs, but the cluster has no access control',
      'Set authorizer.class.name on the brokers, or open the topics to everybody with --no-acls.',
    );
  });
}

async function checkNewTopics({ cluster, signal }: ClusterJob, topics: readonly NewTopic[]): Promise<void> {
  const brokers = cluster.brokers.length;
  const tooWide = topics.filter(({ replicationFactor = 1 }) => replicationFactor > brokers).map(({ name }) => name);
  if (tooWide.length > 0) {
    throw cannotRestore(
      `these topics have more replicas than the cluster has brokers: ${someOf(tooWide)}`,
      `Start more brokers, or give --replication-factor ${brokers}.`,
    );
  }
  for (const chunk of inChunks(topics, MAX_TOPICS_PER_REQUEST)) {
    const outcomes = await createTopics(cluster, chunk, { signal, validateOnly: true });
    const invalid = outcomes.find((each) => !each.ok && each.error.code === 'INVALID_CONFIG');
    if (invalid?.ok === false)
      throw cannotRestore(invalid.error.message, 'Change the config with --config, or leave it out with --reset.');
    allOrThrow(outcomes);
  }
}

export function topicsExist(names: readonly string[]): SluiceError {
  return cannotRestore(
    `these topics exist already: ${someOf(names)}`,
    'Delete them, or leave them as they are with --skip-existing.',
  );
}

/** For what a restore or an attach finds before it changes the cluster. */
export function cannotRestore(reason: string, remedy: string): SluiceError {
  return new SluiceError('CANNOT_RESTORE', `${reason}; nothing was changed`, { remedy });
}
