/**
 * Restores a backup. Topics are created with `sluice.restore.id`, which keeps out all other writers and lets a second run
 * continue. Every step can be repeated.
 */
import { SluiceError } from '../base/errors.ts';
import { inParallel } from '../base/scheduling/semaphore.ts';
import { partitionName } from '../base/units.ts';
import { createAcls } from '../client/admin/acls.ts';
import { alterConfigs, type ConfigChange } from '../client/admin/configs.ts';
import { commitGroupOffsets } from '../client/admin/groups.ts';
import { allOrThrow } from '../client/admin/outcome.ts';
import { alterQuotas } from '../client/admin/quotas.ts';
import { createTopics } from '../client/admin/topics.ts';
import { brokerError } from '../client/errors.ts';
import { isTopicOption } from '../config/topic-options.ts';
import { RESTORE_ID_CONFIG } from '../config/topic-policy.ts';
import { sluiceImportUsers } from '../protocol/apis/sluice-import-users.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import { type ClusterJob, inChunks, type Job, MAX_PARALLEL, someOf } from './job.ts';
import { type Manifest, recordFileName, recordFilesOf } from './manifest.ts';
import { type ReadFile, type RestorePlan, restorePartition } from './restore-partition.ts';
import { MAX_TOPICS_PER_REQUEST, planRestore, type RestoreOptions } from './restore-plan.ts';
import { describeAll } from './save-settings.ts';
import { readRecordFile, verifyFiles } from './verify.ts';

const MAX_CHANGES_PER_REQUEST = 1000;

/** Where the records of a restore come from. */
export interface RecordSource {
  /** Rejects if it finds damage in the files of `manifest`. Resolves with their size. */
  verify(manifest: Manifest): Promise<number>;
  readonly read: ReadFile;
  /** The flags with which the command continues after a failure. */
  readonly flagsToContinue: string;
}

/** Resolves with the part of the backup that it has restored. */
export function restoreBackup(job: Job, backup: Manifest, options: RestoreOptions): ReturnType<typeof restoreFrom> {
  const settings = options.topics.length === 0 && options.settings === undefined ? ' --settings' : '';
  return restoreFrom(job, backup, options, {
    flagsToContinue: `--backup ${backup.id} --skip-existing${settings}`,
    async verify({ topics }) {
      const { problems, bytes } = await verifyFiles(job, recordFilesOf(topics));
      if (problems.length === 0) return bytes;
      const files = someOf(problems.map(({ file, problem }) => `${file} (${problem})`));
      throw new SluiceError('BACKUP_DAMAGED', `backup ${backup.id} is damaged: ${files}; nothing was changed`, {
        remedy: 'Choose another backup with --backup, or the other topics with --topic.',
      });
    },
    async *read(plan, file) {
      const name = recordFileName(plan, file);
      const content = await readRecordFile(job.store, name, file);
      if (typeof content === 'string') throw new SluiceError('BACKUP_DAMAGED', `${name}: ${content}`);
      yield content;
    },
  });
}

export async function restoreFrom(
  job: ClusterJob,
  backup: Manifest,
  options: RestoreOptions,
  source: RecordSource,
): Promise<{ manifest: Manifest; copiedBytes: number }> {
  const { cluster, signal } = job;
  const { manifest, newTopics, continuedTopics } = await planRestore(job, backup, options);
  const total = await source.verify(manifest);
  if (options.dryRun) return { manifest, copiedBytes: 0 };
  try {
    await restoreConfigs(job, manifest);
    for (const chunk of inChunks(newTopics, MAX_TOPICS_PER_REQUEST))
      allOrThrow(await createTopics(cluster, chunk, { signal }));
    await changeContinuedTopics(job, continuedTopics, options);
    const copiedBytes = await restoreRecords(job, await preparePartitions(job, manifest), total, source.read);
    await restoreGroups(job, manifest);
    await restoreUsers(job, manifest);
    await openTopics(job, manifest);
    // Quotas and ACLs come last, because they can apply to the user of this restore.
    await restoreQuotas(job, manifest);
    await restoreAcls(job, manifest);
    return { manifest, copiedBytes };
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    const again = `Run the command again with ${source.flagsToContinue} to continue.`;
    throw new SluiceError(error.code, error.message, { cause: error, remedy: [error.remedy, again].join(' ').trim() });
  }
}

async function restoreConfigs({ cluster, signal, note }: ClusterJob, { configs }: Manifest): Promise<void> {
  // One at a time, because a backup of Kafka can have configs that Sluice refuses.
  for (const { type, name, set } of configs) {
    if ((await alterConfigs(cluster, [{ type, name, set }], { signal }))[0]!.ok) continue;
    for (const [key, value] of Object.entries(set)) {
      const outcome = (await alterConfigs(cluster, [{ type, name, set: { [key]: value } }], { signal }))[0]!;
      if (outcome.ok) continue;
      if (outcome.error.code !== 'INVALID_CONFIG' && outcome.error.code !== 'INVALID_REQUEST') throw outcome.error;
      note(`Config ${key} is not restored: ${outcome.error.message}`);
    }
  }
}

/** The interrupted restore may have had other options. */
async function changeContinuedTopics(
  job: ClusterJob,
  names: readonly string[],
  options: RestoreOptions,
): Promise<void> {
  const { configs: set } = options;
  const remove = options.resetConfigs.filter(
    (name) => isTopicOption(name) && name !== RESTORE_ID_CONFIG && !(name in set),
  );
  if (Object.keys(set).length + remove.length === 0) return;
  await alterAll(
    job,
    names.map((name) => ({ type: 'topic', name, set, remove })),
  );
}

/** Waits until the brokers know the topics, and sets the configs in which their defaults differ from those of the old cluster. */
async function preparePartitions(job: ClusterJob, { id: restoreId, topics }: Manifest): Promise<RestorePlan[]> {
  const { cluster, signal } = job;
  const described = await cluster.retrying(signal, () => describeAll(job, 'topic', topics));
  const changes = topics.flatMap(({ name, effectiveConfigs }, at) => {
    const differing = described[at]!.entries.filter(
      (entry) => entry.source !== 'topic' && (effectiveConfigs[entry.name] ?? entry.value) !== entry.value,
    );
    const set = Object.fromEntries(differing.map((entry) => [entry.name, effectiveConfigs[entry.name]!]));
    return differing.length === 0 ? [] : [{ type: 'topic' as const, name, set }];
  });
  await alterAll(job, changes);
  if (changes.length > 0) {
    const names = someOf(changes.map(({ name }) => name));
    job.note(
      `The brokers have other defaults for retention or cleanup. These topics get the old ones as configs: ${names}`,
    );
  }
  const plans: RestorePlan[] = [];
  for (const [at, { name: topic, partitions }] of topics.entries()) {
    // `cluster.topic` gives up after a few requests, and a broker may need longer to learn of the topic.
    const topicId = await cluster.retrying(signal, async () => {
      const found =
        cluster.knownTopic(topic)?.id ??
        (await cluster.fetchMetadata([topic]).then(() => cluster.knownTopic(topic)?.id));
      if (found === undefined) throw brokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${topic}`);
      return found;
    });
    // A policy that was changed just now may not have reached the leaders, so only one that stays counts.
    const policies = [
      described[at]!.entries.find(({ name }) => name === 'cleanup.policy')?.value,
      topics[at]!.effectiveConfigs['cleanup.policy'],
    ];
    const isCompacted = policies.every((policy) => policy?.includes('compact'));
    for (const [partition, saved] of partitions.entries())
      plans.push({ topic, topicId, partition, restoreId, isCompacted, saved });
  }
  return plans;
}

async function restoreRecords(
  job: ClusterJob,
  plans: readonly RestorePlan[],
  total: number,
  read: ReadFile,
): Promise<number> {
  const progress = { step: 'restoring' as const, done: 0, total, bytes: 0 };
  const aborted: string[] = [];
  await inParallel(plans, { limit: MAX_PARALLEL, signal: job.signal }, async (plan, signal) => {
    const hasAborted = await restorePartition({ ...job, signal }, plan, read, (bytes, sentBytes) => {
      progress.done += bytes;
      progress.bytes += sentBytes;
      job.onProgress(progress);
    });
    if (hasAborted) aborted.push(partitionName(plan.topic, plan.partition));
  });
  if (aborted.length > 0) {
    job.note(
      `Open transactions are aborted in ${someOf(aborted.sort())}. One that committed during the backup can be committed in other partitions.`,
    );
  }
  return progress.bytes;
}

/** The offsets have no leader epochs: those of the old cluster would look like a truncation to consumers. */
async function restoreGroups({ cluster, signal }: ClusterJob, { groups }: Manifest): Promise<void> {
  await inParallel(groups, { limit: MAX_PARALLEL, signal }, ({ id, offsets }, stop) =>
    cluster.retrying(
      stop,
      async () => void allOrThrow(await commitGroupOffsets(cluster, id, offsets, { signal: stop })),
    ),
  );
}

async function restoreUsers({ cluster, signal, note }: ClusterJob, manifest: Manifest): Promise<void> {
  for (const chunk of inChunks(manifest.credentials, MAX_CHANGES_PER_REQUEST)) {
    const credentials = chunk.map(({ salt, storedKey, serverKey, ...credential }) => ({
      ...credential,
      salt: Buffer.from(salt, 'base64'),
      storedKey: Buffer.from(storedKey, 'base64'),
      serverKey: Buffer.from(serverKey, 'base64'),
    }));
    const kept = await cluster.retrying(signal, async () => {
      const connection = await cluster.connection('any');
      const { errorCode, errorMessage, keptUsers } = await connection.request(sluiceImportUsers, { credentials });
      if (errorCode !== ErrorCode.NONE) throw brokerError(errorCode, 'the users', errorMessage);
      return keptUsers;
    });
    if (kept.length > 0) note(`These users exist and keep their passwords: ${someOf(kept)}`);
  }
}

function openTopics(job: ClusterJob, { topics }: Manifest): Promise<void> {
  return alterAll(
    job,
    topics.map(({ name }) => ({ type: 'topic', name, remove: [RESTORE_ID_CONFIG] })),
  );
}

async function alterAll({ cluster, signal }: ClusterJob, changes: readonly ConfigChange[]): Promise<void> {
  for (const chunk of inChunks(changes, MAX_CHANGES_PER_REQUEST)) {
    await cluster.retrying(signal, async () => allOrThrow(await alterConfigs(cluster, chunk, { signal })));
  }
}

async function restoreQuotas({ cluster, signal }: ClusterJob, { quotas }: Manifest): Promise<void> {
  const changes = quotas.map(({ entity, quotas: set }) => ({ entity, set }));
  for (const chunk of inChunks(changes, MAX_CHANGES_PER_REQUEST))
    allOrThrow(await alterQuotas(cluster, chunk, { signal }));
}

/** Only ACLs on the cluster can take away the right to create ACLs, so they share the last request. */
async function restoreAcls({ cluster, signal }: ClusterJob, { acls }: Manifest): Promise<void> {
  const others = inChunks(
    acls.filter(({ resourceType }) => resourceType !== 'cluster'),
    MAX_CHANGES_PER_REQUEST,
  );
  for (const chunk of [...others, acls.filter(({ resourceType }) => resourceType === 'cluster')]) {
    if (chunk.length > 0) allOrThrow(await createAcls(cluster, chunk, { signal }));
  }
}
