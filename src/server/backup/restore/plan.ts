/** Decides what a restore does, and finds what would make it fail or leave something out. Nothing here changes the cluster. */
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { createTopics, type NewTopic } from '../../../client/admin/topics.ts';
import { brokerError } from '../../../client/errors.ts';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { sluiceRestoreRecords } from '../../../common/protocol/apis/sluice-restore-records.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { isTopicOption } from '../../config/topic-options.ts';
import { RESTORE_ID_CONFIG } from '../../state/config-policies.ts';
import { type ClusterJob, inChunks, someOf } from '../job.ts';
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
  /** With the user's changes. */
  readonly topics: readonly RestoredTopic[];
  /** Without those that an interrupted restore has created. */
  readonly newTopics: readonly NewTopic[];
  /** The names of those to which the user's changes still have to be applied. */
  readonly continuedTopics: readonly string[];
  readonly settings: Settings;
  readonly parts: readonly PartPlan[];
}

export const MAX_TOPICS_PER_REQUEST = 20;

export async function planRestore(given: ClusterJob, source: Source, options: RestoreOptions): Promise<Plan> {
  const missing = new Map<string, string>();
  const job: PlanningJob = { ...given, missing: (reason, remedy) => void missing.set(reason, remedy) };
  await checkBrokers(job);
  const { scope, continued } = await selectTopics(job, source, options);
  const selected = options.offsetsOnly ? [] : scope.topics;
  checkGaps(job, selected, options);
  // Before the parts, which read records.
  await source.verify(selected);
  await checkSource(job, scope);
  const parts: PartPlan[] = [];
  for (const part of [consumerGroupsPart, unsavedQueuesPart, ...BACKUP_PARTS, ...(options.parts ?? [])])
    parts.push(await part.plan(job, scope));
  checkNamedGroups(parts, options);
  const added = parts.flatMap(({ topics = [] }) => topics);
  const topics = [...added.map((topic) => withChanges(job, topic, { ...options, configs: {}, resetConfigs: [] }))];
  for (const topic of selected) topics.push(withChanges(job, await withSavedJobProgress(job, scope, topic), options));
  if (!options.allowExpired) checkRetention(topics, job.cluster.dependencies.clock.wallMs());
  const settings = await planSettings(job, scope);
  const newTopics = topics.filter(({ name }) => !continued.has(name)).map(newTopicOf);
  await checkNewTopics(job, newTopics);
  if (missing.size > 0 && !options.allowIncomplete) {
    throw cannotRestore(
      `the restore would be incomplete: ${someOf([...missing.keys()])}`,
      [...new Set(missing.values()), 'To restore the rest, add --allow-incomplete.'].join(' '),
    );
  }
  for (const reason of missing.keys()) job.note(`The restore is incomplete: ${reason}`);
  for (const text of topics.flatMap(({ notes = [] }) => notes)) job.note(text);
  const continuedTopics = selected.map(({ name }) => name).filter((name) => continued.has(name));
  return { topics, newTopics, continuedTopics, settings, parts };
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

function checkGaps(job: ClusterJob, topics: readonly RestoredTopic[], options: RestoreOptions): void {
  const gaps = topics.flatMap((topic) => topic.gaps ?? []);
  if (gaps.length > 0 && !options.allowGaps && !options.allowIncomplete) {
    const rest = topics[0]!.isAttached ? 'attach the records after the last gap' : 'restore the other records';
    throw cannotRestore(someOf(gaps), `Put the objects back, or ${rest} with --allow-gaps.`);
  }
  for (const gap of gaps) job.note(gap);
}

async function checkSource(job: PlanningJob, scope: RestoreScope): Promise<void> {
  const { source, topics } = scope;
  const { id, missing = [], parts = {} } = source.manifest;
  for (const text of missing) job.missing(`backup ${id} is incomplete (${text})`, 'Choose another one with --backup.');
  for (const name of Object.keys(parts).filter((each) => !BACKUP_PARTS.some((part) => part.name === each)))
    job.missing(`backup ${id} has the unknown part ${name}`, 'Use the release that has written the backup.');
  // The original cluster still has the other partitions of the transactions.
  if (isOriginalCluster(job, scope)) return;
  for (const topic of topics) {
    if (!(await endsLaterTransaction(job, source, topic))) continue;
    job.missing(
      `${topic.savedName} has transactions from after backup ${id}, whose other partitions and offsets may be missing`,
      'For whole transactions, restore the backup alone: sluice backup restore, without --tier.',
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
    `there are no offsets of ${someOf(unknown) || 'any group'} to restore in these topics`,
    'Check the names, or choose an older backup with --backup.',
  );
}

function withChanges(job: PlanningJob, topic: RestoredTopic, options: RestoreOptions): RestoredTopic {
  const isKept = (name: string): boolean => !options.resetConfigs.includes(name);
  const unknown = Object.keys(topic.configs).filter((name) => !isTopicOption(name) && isKept(name));
  if (unknown.length > 0)
    job.missing(
      `Sluice does not have these configs of topic ${topic.name}: ${someOf(unknown)}`,
      'Leave them out with --reset.',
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
