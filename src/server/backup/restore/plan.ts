/**
 * Plans a restore, and finds anything that would make it fail or lose data. Nothing in this file changes the cluster.
 */
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { createTopics, type NewTopic } from '../../../client/admin/topics.ts';
import { brokerError } from '../../../client/base/errors.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { sluiceRestoreRecords } from '../../../common/protocol/apis/sluice-restore-records.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { isTopicOption } from '../../config/topic-options.ts';
import { RESTORE_ID_CONFIG } from '../../state/config-policies.ts';
import { type ClusterJob, inChunks, someOf } from '../job.ts';
import type { RestoreLoss } from '../loss-names.ts';
import { LossReport } from '../loss-report.ts';
import type { Configs, SavedTopic } from '../manifest.ts';
import { BACKUP_PARTS } from '../parts/all.ts';
import { consumerGroupsPart } from '../parts/consumer-groups.ts';
import { unsavedQueuesPart } from '../parts/unsaved-queues.ts';
import type { Settings } from '../save-settings.ts';
import { withSavedJobProgress } from './job-progress.ts';
import { savedBatches } from './saved-batches.ts';
import {
  cannotRestore,
  isOriginalCluster,
  type PartPlan,
  type PlanningJob,
  type RestoredTopic,
  type RestoreOptions,
  type RestoreScope,
  type Source,
} from './scope.ts';
import { selectTopics } from './select-topics.ts';
import { planSettings } from './settings.ts';

export interface Plan {
  /** With the user's overrides applied. */
  readonly topics: readonly RestoredTopic[];
  /** Excludes topics that an interrupted restore has already created. */
  readonly newTopics: readonly NewTopic[];
  /** The topics created by an interrupted restore, to which the user's overrides must still be applied. */
  readonly continuedTopics: readonly string[];
  readonly settings: Settings;
  readonly parts: readonly PartPlan[];
}

export const MAX_TOPICS_PER_REQUEST = 20;

export async function planRestore(given: ClusterJob, source: Source, options: RestoreOptions): Promise<Plan> {
  const losses = new LossReport<RestoreLoss>();
  const job: PlanningJob = { ...given, missing: losses.add };
  await checkBrokers(job);
  const { scope, continued } = await selectTopics(job, source, options);
  const selected = options.offsetsOnly ? [] : scope.topics;
  checkGaps(job, selected);
  // Verify before planning the parts, which read records.
  await source.verify(selected);
  await checkSource(job, scope);
  const parts: PartPlan[] = [];
  for (const part of [consumerGroupsPart, unsavedQueuesPart, ...BACKUP_PARTS, ...(options.parts ?? [])])
    parts.push(await part.plan(job, scope));
  checkNamedGroups(parts, options);
  const added = parts.flatMap(({ topics = [] }) => topics);
  const topics = [...added.map((topic) => withChanges(job, topic, { ...options, configs: {}, resetConfigs: [] }))];
  for (const topic of selected) topics.push(withChanges(job, await withSavedJobProgress(job, scope, topic), options));
  checkRetention(job, topics);
  const settings = await planSettings(job, scope);
  const newTopics = topics.filter(({ name }) => !continued.has(name)).map(newTopicOf);
  await checkNewTopics(job, newTopics);
  const rejection = losses.rejection(job, (name) => isAccepted(name, options));
  if (rejection !== undefined) {
    const { lines, remedy } = rejection;
    throw new SluiceError('CANNOT_RESTORE', `nothing was changed, because the restore would be incomplete:${lines}`, {
      remedy,
    });
  }
  for (const { name, reason } of losses.all) job.note(`The restore is incomplete: ${reason} (${name})`);
  for (const text of topics.flatMap(({ notes = [] }) => notes)) job.note(text);
  const continuedTopics = selected.map(({ name }) => name).filter((name) => continued.has(name));
  return { topics, newTopics, continuedTopics, settings, parts };
}

/** Sends a request with no topic to check that the user has permission on the cluster. */
async function checkBrokers({ cluster, signal }: ClusterJob): Promise<void> {
  const probe = { topicId: ZERO_UUID, partition: 0, restoreId: '', timeoutMs: 0, previousEndOffset: 0 };
  await cluster.retrying({ signal }, async () => {
    await cluster.fetchMetadata([]);
    for (const { id } of cluster.brokers) {
      const connection = await cluster.connection(id);
      if (!connection.versions.serves(sluiceRestoreRecords)) {
        throw cannotRestore(
          `broker ${id} does not support restoring records at their original offsets`,
          'Restore into a cluster that runs this release of Sluice.',
        );
      }
      const { errorCode } = await connection.request(sluiceRestoreRecords, probe);
      if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
        throw brokerError(errorCode, 'a restore requires Alter permission on the cluster');
    }
  });
}

function isAccepted(
  name: RestoreLoss,
  { accept = [], allowExpired, allowGaps, allowIncomplete }: RestoreOptions,
): boolean {
  if (accept.includes(name) || (name === 'missing-segments' && allowGaps)) return true;
  return name === 'expired-records' ? allowExpired : allowIncomplete === true;
}

function checkGaps(job: PlanningJob, topics: readonly RestoredTopic[]): void {
  for (const { savedName, gaps = [], isAttached, hasDivergedTier } of topics) {
    const rest = isAttached ? ' Otherwise only the records after the last gap are attached.' : '';
    for (const gap of gaps) job.missing('missing-segments', gap, `Put the missing objects back in the bucket.${rest}`);
    if (!hasDivergedTier) continue;
    job.missing(
      'diverged-tier',
      `the bucket and the backup contain different records for ${savedName}, and only those in the backup can be restored`,
      'Select a newer backup with --backup, or omit --tier.',
    );
  }
}

async function checkSource(job: PlanningJob, scope: RestoreScope): Promise<void> {
  const { source, topics } = scope;
  const { id, missing = [], parts = {}, losses = [] } = source.manifest;
  for (const { name, reason, remedy } of losses) job.missing(name, reason, remedy);
  for (const text of missing)
    job.missing(
      'incomplete-backup',
      `backup ${id} is incomplete (${text})`,
      'Select a different backup with --backup.',
    );
  for (const name of Object.keys(parts).filter((each) => !BACKUP_PARTS.some((part) => part.name === each)))
    job.missing(
      'unknown-part',
      `backup ${id} contains data that this release does not recognize: ${name}`,
      'Use the release that created the backup.',
    );
  // The original cluster still has the transactions' writes to other partitions.
  if (isOriginalCluster(job, scope)) return;
  for (const topic of topics) {
    if (!(await endsLaterTransaction(job, source, topic))) continue;
    job.missing(
      'later-transactions',
      `${topic.savedName} has transactions from after backup ${id}, whose offset commits and writes to other partitions may be missing`,
      'To keep transactions atomic, restore the backup without --tier.',
    );
  }
}

async function endsLaterTransaction(job: ClusterJob, source: Source, topic: RestoredTopic): Promise<boolean> {
  for await (const each of savedBatches(job, source, topic, 'later')) {
    const bits = batch.attributes(each, 0);
    if (batch.isControl(bits) && batch.isTransactional(bits)) return true;
  }
  return false;
}

function checkNamedGroups(parts: readonly PartPlan[], { onlyGroups = [], offsetsOnly }: RestoreOptions): void {
  const found = new Set(parts.flatMap(({ groups = [] }) => groups));
  const unknown = onlyGroups.filter((id) => !found.has(id));
  if (unknown.length === 0 && (found.size > 0 || !offsetsOnly)) return;
  throw cannotRestore(
    `there are no offsets to restore for ${someOf(unknown) || 'any group'} in these topics`,
    'Check the names, or select an older backup with --backup.',
  );
}

function withChanges(job: PlanningJob, topic: RestoredTopic, options: RestoreOptions): RestoredTopic {
  const isKept = (name: string): boolean => !options.resetConfigs.includes(name);
  const unknown = Object.keys(topic.configs).filter((name) => !isTopicOption(name) && isKept(name));
  if (unknown.length > 0)
    job.missing(
      'unknown-topic-configs',
      `topic ${topic.name} has configs that Sluice does not support: ${someOf(unknown)}`,
      'Omit them with --reset.',
    );
  const change = (configs: Configs): Configs => ({
    ...Object.fromEntries(Object.entries(configs).filter(([name]) => isTopicOption(name) && isKept(name))),
    ...options.configs,
  });
  return {
    ...topic,
    replicationFactor: options.replicationFactor ?? topic.replicationFactor,
    configs: change(topic.configs),
    effectiveConfigs: change(topic.effectiveConfigs),
  };
}

function newTopicOf({ name, partitions, replicationFactor, configs, isAttached, restoreId }: RestoredTopic): NewTopic {
  const all = isAttached ? configs : { ...configs, [RESTORE_ID_CONFIG]: restoreId };
  return { name, partitions: partitions.length, replicationFactor, configs: all };
}

/** Restored records keep their timestamps, so they may have expired while in the backup. */
function checkRetention(job: PlanningJob, topics: readonly SavedTopic[]): void {
  const nowMs = job.cluster.dependencies.clock.wallMs();
  const expired = topics.filter(({ effectiveConfigs: configs, partitions }) => {
    const retentionMs = Number(configs['retention.ms'] ?? -1);
    if (retentionMs < 0 || configs['cleanup.policy']?.includes('delete') === false) return false;
    return partitions.some(({ files }) =>
      files.some(({ maxTimestamp }) => maxTimestamp >= 0 && nowMs - maxTimestamp > retentionMs),
    );
  });
  if (expired.length === 0) return;
  job.missing(
    'expired-records',
    `these topics have expired records, which retention deletes no later than retention.ms after the restore: ${someOf(expired.map(({ name }) => name))}`,
    'To keep the records, pass --config retention.ms=-1 or a longer retention period.',
  );
}

async function checkNewTopics({ cluster, signal }: ClusterJob, topics: readonly NewTopic[]): Promise<void> {
  const brokers = cluster.brokers.length;
  const tooWide = topics.filter(({ replicationFactor = 1 }) => replicationFactor > brokers).map(({ name }) => name);
  if (tooWide.length > 0) {
    throw cannotRestore(
      `the replication factor of these topics exceeds the number of brokers: ${someOf(tooWide)}`,
      `Start more brokers, or pass --replication-factor ${brokers}.`,
    );
  }
  for (const chunk of inChunks(topics, MAX_TOPICS_PER_REQUEST)) {
    const outcomes = await createTopics(cluster, chunk, { signal, validateOnly: true });
    const invalid = outcomes.find((each) => !each.ok && each.error.code === 'INVALID_CONFIG');
    if (invalid?.ok === false)
      throw cannotRestore(invalid.error.message, 'Override the config with --config, or omit it with --reset.');
    allOrThrow(outcomes);
  }
}
